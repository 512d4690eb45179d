#include "cli/output/visible.h"

#include <stdio.h>
#include <string.h>
#include <unistr.h>
#include <uniwidth.h>

#define ESCAPE_SIZE sizeof "\\U00000000"

/* One character of a text, or one byte that is not part of any. */
struct character {
    size_t bytes;
    uint32_t width;
    char escape[ESCAPE_SIZE]; /* "": it is shown as it is. */
};

/* Controls, separators of lines, and the marks that turn the direction of the rest of a line. */
static bool is_control(ucs4_t code)
{
    return code <= 0x1f || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

static void write_escape(uint32_t code, char escape[ESCAPE_SIZE])
{
    if (code == '\t') {
        (void)snprintf(escape, ESCAPE_SIZE, "\\t");
    } else if (code == '\n' || code == '\r') {
        (void)snprintf(escape, ESCAPE_SIZE, "\\%c", code == '\n' ? 'n' : 'r');
    } else if (code <= 0xff) {
        (void)snprintf(escape, ESCAPE_SIZE, "\\x%02x", (unsigned)code);
    } else {
        (void)snprintf(escape, ESCAPE_SIZE, "\\u%04x", (unsigned)code);
    }
}

static struct character first_of(const char *bytes, size_t length)
{
    ucs4_t code = 0;
    const int count = u8_mbtoucr(&code, (const uint8_t *)bytes, length);
    struct character first = {.bytes = count < 0 ? 1 : (size_t)count};

    if (count < 0 || is_control(code)) {
        write_escape(count < 0 ? (unsigned char)bytes[0] : code, first.escape);
        first.width = (uint32_t)strlen(first.escape);
    } else {
        first.width = (uint32_t)uc_width(code, "UTF-8"); /* It is negative only for controls. */
    }
    return first;
}

void visible_add_bytes(struct text *out, const char *bytes, size_t length)
{
    for (size_t at = 0; at < length;) {
        const struct character next = first_of(&bytes[at], length - at);

        if (next.escape[0] == '\0') {
            text_add_bytes(out, &bytes[at], next.bytes);
        } else {
            text_add(out, next.escape);
        }
        at += next.bytes;
    }
}

void visible_add(struct text *out, const char *string)
{
    visible_add_bytes(out, string, strlen(string));
}

void visible_add_lines(struct text *out, const char *string)
{
    while (*string != '\0') {
        const size_t length = strcspn(string, "\n\t");
        const size_t kept = strspn(&string[length], "\n\t");

        visible_add_bytes(out, string, length);
        text_add_bytes(out, &string[length], kept);
        string += length + kept;
    }
}

bool visible_is_plain(const char *string)
{
    const size_t length = strlen(string);

    for (size_t at = 0; at < length;) {
        const struct character next = first_of(&string[at], length - at);

        if (next.escape[0] != '\0') {
            return false;
        }
        at += next.bytes;
    }
    return true;
}

uint32_t visible_width(const char *bytes, size_t length)
{
    uint32_t width = 0;

    for (size_t at = 0; at < length;) {
        const struct character next = first_of(&bytes[at], length - at);

        width += next.width;
        at += next.bytes;
    }
    return width;
}

size_t visible_fit(const char *string, uint32_t width)
{
    const size_t length = strlen(string);
    size_t at = 0;

    while (at < length) {
        const struct character next = first_of(&string[at], length - at);

        if (next.width > width) {
            break;
        }
        width -= next.width;
        at += next.bytes;
    }
    return at;
}
