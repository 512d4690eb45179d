#include "base/status.h"

#include <stdarg.h>
#include <string.h>

#include "base/text.h"

#define WHOLE_SIZE 8192 /* Twice the longest path. */

/* A text that fits keeps its lines. A longer one keeps its end, which names the remedy. */
static void keep(struct err *err, const char *whole)
{
    if (strlen(whole) < sizeof err->text) {
        text_copy_cut(err->text, sizeof err->text, whole);
    } else {
        text_copy_short(err->text, sizeof err->text, whole);
    }
}

enum status err_set(struct err *err, enum status status, const char *format, ...)
{
    /* Formatted aside, because an argument may be the text that is being replaced. */
    char whole[WHOLE_SIZE];
    struct text text;
    va_list args;

    text_init(&text, whole, sizeof whole);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);

    err->status = status;
    keep(err, whole);
    return status;
}

void err_add_context(struct err *err, const char *format, ...)
{
    char whole[WHOLE_SIZE];
    struct text text;
    va_list args;

    text_init(&text, whole, sizeof whole);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    text_add(&text, ": ");
    text_add(&text, err->text);
    keep(err, whole);
}
