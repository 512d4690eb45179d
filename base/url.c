#include "base/url.h"

#include <string.h>

void url_add_escaped(struct text *text, const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";

    for (const char *c = name; *c != '\0'; c++) {
        if (strchr(plain, *c) != NULL) {
            text_add_bytes(text, c, 1);
        } else {
            text_addf(text, "%%%02x", (unsigned)(unsigned char)*c);
        }
    }
}
