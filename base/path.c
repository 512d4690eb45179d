#include "base/path.h"

#include <string.h>

#include "base/assert.h"
#include "base/text.h"

bool path_print(char *path, size_t size, const char *format, ...)
{
    va_list args;
    bool fits;

    va_start(args, format);
    fits = path_printv(path, size, format, args);
    va_end(args);
    return fits;
}

bool path_printv(char *path, size_t size, const char *format, va_list args)
{
    struct text text;

    ASSERT(size >= sizeof PATH_TOO_LONG);
    text_init(&text, path, size);
    text_addv(&text, format, args);
    if (text_overflowed(&text)) {
        memcpy(path, PATH_TOO_LONG, sizeof PATH_TOO_LONG);
    }
    return !text_overflowed(&text);
}
