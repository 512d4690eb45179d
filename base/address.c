#include "base/address.h"

static const char *skip_final_dot(const char *at)
{
    return at[0] == '.' && (at[1] == ':' || at[1] == '\0') ? &at[1] : at;
}

static int lower(char letter)
{
    return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter;
}

bool address_same(const char *a, const char *b)
{
    for (;; a++, b++) {
        a = skip_final_dot(a);
        b = skip_final_dot(b);
        if (lower(*a) != lower(*b) || *a == '\0') {
            return *a == *b;
        }
    }
}
