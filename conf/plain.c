#include "conf/plain.h"

#include <string.h>

#include "base/text.h"
#include "conf/tree.h"

#define DIGITS "0123456789"

static bool is_word(const char *text)
{
    static const char *const words[] = {"y", "n", "=", "<<", ".nan", ".inf", "+.inf", "-.inf"};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (text_equal_nocase(text, words[i])) {
            return true;
        }
    }
    return false;
}

/* 0x1f, 0o17 and 0b11. */
static bool has_radix(const char *at)
{
    return at[0] == '0' && at[1] != '\0' && strchr("xob", at[1]) != NULL && at[2] != '\0' &&
           at[2 + strspn(&at[2], DIGITS "abcdefABCDEF_")] == '\0';
}

/* 0123, 1_000, 12:30, .5, 1. and 1e3. */
static bool is_number(const char *at)
{
    if (strspn(at[0] == '.' ? &at[1] : at, DIGITS) == 0) {
        return false;
    }
    at += strspn(at, DIGITS "_");
    while (*at == ':' && (strspn(&at[1], DIGITS) == 1 || strspn(&at[1], DIGITS) == 2)) {
        at += 1 + strspn(&at[1], DIGITS);
    }
    if (*at == '.') {
        at += 1 + strspn(&at[1], DIGITS "_");
    }
    if (*at == 'e' || *at == 'E') {
        const char *exponent = at[1] == '+' || at[1] == '-' ? &at[2] : &at[1];

        at = strspn(exponent, DIGITS) == 0 ? at : exponent + strspn(exponent, DIGITS);
    }
    return *at == '\0';
}

/* 2030-01-01, with or without a time. */
static bool is_date(const char *at)
{
    return strspn(at, DIGITS) == 4 && at[4] == '-' && strspn(&at[5], DIGITS) > 0 &&
           at[strspn(at, DIGITS "-+:. \tTtZ")] == '\0';
}

bool plain_is_not_text(const char *text)
{
    const char *unsigned_text = text[0] == '+' || text[0] == '-' ? &text[1] : text;

    return tree_plain_kind(text) != NODE_STRING || is_word(text) || has_radix(unsigned_text) ||
           is_number(unsigned_text) || is_date(text);
}
