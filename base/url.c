#include "base/url.h"

#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

bool url_is_user(const char *name)
{
    const size_t length = name == NULL ? 0 : strspn(name, PLAIN ".@\\$");

    return length > 0 && length <= URL_USER_MAX && name[length] == '\0';
}

void url_add_escaped(struct text *text, const char *name)
{
    for (const char *c = name; *c != '\0'; c++) {
        if (strchr(PLAIN, *c) != NULL) {
            text_add_bytes(text, c, 1);
        } else {
            text_addf(text, "%%%02x", (unsigned)(unsigned char)*c);
        }
    }
}
