#include "base/sparse.h"

#include <string.h>

#define BLOCK_BYTES ((size_t)4096)

static size_t block_at(size_t at, size_t size)
{
    return size - at < BLOCK_BYTES ? size - at : BLOCK_BYTES;
}

void sparse_clear(void *target, size_t size)
{
    char *bytes = target;

    for (size_t at = 0; at < size; at += BLOCK_BYTES) {
        const size_t count = block_at(at, size);

        /* All bytes are 0 if the first one is, and each equals the next. */
        if (bytes[at] != 0 || memcmp(&bytes[at], &bytes[at + 1], count - 1) != 0) {
            memset(&bytes[at], 0, count);
        }
    }
}

void sparse_copy(void *target, const void *source, size_t size)
{
    char *to = target;
    const char *from = source;

    for (size_t at = 0; at < size; at += BLOCK_BYTES) {
        const size_t count = block_at(at, size);

        if (memcmp(&to[at], &from[at], count) != 0) {
            memcpy(&to[at], &from[at], count);
        }
    }
}
