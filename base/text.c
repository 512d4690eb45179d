#include "base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"

#define GAP        "[...]"
#define WORD_MAX   24   /* Anything longer is a path or a value. */
#define WHOLE_SIZE 4096 /* Several times the longest sentence, with the error that it quotes. */

void text_init(struct text *text, char *data, size_t size)
{
    ASSERT(size > 0);
    *text = (struct text){.data = data, .size = size};
    data[0] = '\0';
}

void text_add(struct text *text, const char *string)
{
    text_add_bytes(text, string, strlen(string));
}

void text_add_bytes(struct text *text, const char *bytes, size_t count)
{
    const size_t room = text->size - 1 - text->length;
    const size_t kept = count < room ? count : room;

    ASSERT(text->length < text->size);
    if (text->overflow || count == 0) {
        return; /* What follows a gap would read as if there were none. */
    }
    memcpy(&text->data[text->length], bytes, kept);
    text->length += kept;
    text->data[text->length] = '\0';
    text->overflow = kept < count;
}

void text_addf(struct text *text, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text_addv(text, format, args);
    va_end(args);
}

void text_addv(struct text *text, const char *format, va_list args)
{
    const size_t room = text->size - text->length;
    int wanted;

    ASSERT(text->length < text->size);
    if (text->overflow) {
        return;
    }
    wanted = vsnprintf(&text->data[text->length], room, format, args);
    ASSERT(wanted >= 0); /* Only a wide character that has no encoding fails, and we print none. */
    text->overflow = (size_t)wanted >= room;
    text->length += text->overflow ? room - 1 : (size_t)wanted;
}

bool text_overflowed(const struct text *text)
{
    return text->overflow;
}

bool text_copy(char *target, size_t size, const char *source)
{
    const size_t length = strlen(source);

    ASSERT(size > 0);
    if (length >= size) {
        target[0] = '\0';
        return false;
    }
    memcpy(target, source, length + 1);
    return true;
}

void text_copy_cut(char *target, size_t size, const char *source)
{
    size_t length = 0;

    ASSERT(size > 0);
    for (; length < size - 1 && source[length] != '\0'; length++) {
        target[length] = source[length];
    }
    target[length] = '\0';
}

static bool continues_character(char byte)
{
    return ((unsigned char)byte & 0xc0) == 0x80; /* In UTF-8. */
}

/* True if a clause of `string` begins at this place, which is not its first. */
static bool begins_clause(const char *string, size_t at)
{
    return at >= 2 && string[at - 1] == ' ' && strchr(".,:;", string[at - 2]) != NULL;
}

/* The length of the first clauses, as far as they fit into `room`. */
static size_t fit_clauses(const char *string, size_t room)
{
    while (room > 0 && !begins_clause(string, room)) {
        room--;
    }
    return room;
}

/* The beginning tells what has happened, and the last clause what helps. False if a clause is so
 * long that too little would be left. */
static bool leave_out_clauses(char *target, size_t size, const char *source)
{
    const size_t length = strlen(source);
    const size_t room = size - sizeof GAP " ";
    size_t last = fit_clauses(source, length - 1);
    size_t head = length - last < room ? fit_clauses(source, room - (length - last)) : 0;

    if (head < room / 3) {
        last = length;
        head = fit_clauses(source, room);
    }
    if (head < room / 3) {
        return false;
    }
    (void)snprintf(
        target, size, "%.*s" GAP "%s%s", (int)head, source, last < length ? " " : "",
        &source[last]);
    return true;
}

/* For a path or a value, which has no clauses. It cuts between words if there are some. */
static void leave_out_middle(char *target, size_t size, const char *source)
{
    const size_t room = size - sizeof GAP;
    size_t head = room / 2;
    size_t tail = strlen(source) - (room - head);
    size_t word = head;

    while (word > 0 && source[word - 1] != ' ') {
        word--;
    }
    head = head - word < WORD_MAX && word > 0 ? word : head;
    word = strcspn(&source[tail], " ");
    tail += word < WORD_MAX && source[tail + word] != '\0' ? word : 0;
    while (head > 0 && continues_character(source[head])) {
        head--;
    }
    while (continues_character(source[tail])) {
        tail++;
    }
    (void)snprintf(target, size, "%.*s" GAP "%s", (int)head, source, &source[tail]);
}

void text_copy_short(char *target, size_t size, const char *source)
{
    if (strlen(source) < size || size < 2 * sizeof GAP) {
        text_copy_cut(target, size, source);
    } else if (!leave_out_clauses(target, size, source)) {
        leave_out_middle(target, size, source);
    }
    text_flatten(target);
}

void text_print(char *target, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text_printv(target, size, format, args);
    va_end(args);
}

void text_printv(char *target, size_t size, const char *format, va_list args)
{
    char whole[WHOLE_SIZE];
    struct text text;

    text_init(&text, whole, sizeof whole);
    text_addv(&text, format, args);
    text_copy_short(target, size, whole);
}

size_t text_line_length(const char *message)
{
    bool is_quoted = false;
    size_t length = 0;

    for (; message[length] != '\0' && (is_quoted || message[length] != '\n'); length++) {
        is_quoted = is_quoted != (message[length] == '"');
    }
    return is_quoted ? strcspn(message, "\n") : length;
}

void text_flatten(char *string)
{
    for (char *at = string; *at != '\0'; at++) {
        const unsigned char c = (unsigned char)*at;

        if ((c < ' ' && c != '\t') || c == 0x7f) {
            *at = ' ';
        } else if (c == 0xc2 && ((unsigned char)at[1] & 0xe0) == 0x80) { /* U+0080 to U+009F */
            at[0] = at[1] = ' ';
        }
    }
}

bool text_equal(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

bool text_equal_nocase(const char *a, const char *b)
{
    return strcasecmp(a, b) == 0;
}

bool text_starts_with(const char *string, const char *prefix)
{
    return strncmp(string, prefix, strlen(prefix)) == 0;
}

bool text_ends_with(const char *string, const char *suffix)
{
    const size_t length = strlen(string);
    const size_t suffix_length = strlen(suffix);

    return suffix_length <= length && strcmp(&string[length - suffix_length], suffix) == 0;
}

const char *text_after_bom(const char *string)
{
    static const char bom[] = "\xef\xbb\xbf";

    return text_starts_with(string, bom) ? &string[sizeof bom - 1] : string;
}

static void keep_letters(const char *name, char letters[64])
{
    size_t length = 0;

    for (; *name != '\0' && length < 63; name++) {
        if (*name != '-' && *name != '_') {
            letters[length++] = (char)tolower((unsigned char)*name);
        }
    }
    letters[length] = '\0';
}

bool text_is_near(const char *typed, const char *name)
{
    char typed_letters[64];
    char name_letters[64];
    const char *a = typed_letters;
    const char *b = name_letters;

    keep_letters(typed, typed_letters);
    keep_letters(name, name_letters);
    while (*a != '\0' && *a == *b) {
        a++;
        b++;
    }
    if (*a == '\0' || *b == '\0') {
        return true;
    }
    return text_equal(a + 1, b) || text_equal(a, b + 1) || text_equal(a + 1, b + 1) ||
           (a[0] == b[1] && a[1] == b[0] && text_equal(a + 2, b + 2));
}
