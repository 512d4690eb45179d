#include "pgfiles/hba_line.h"

#include <string.h>

/* Up to this version a carriage return separates words, even within a line. It also does so for an
 * unknown version, because the stored IDs of rules depend on that. */
#define MAJOR_SPLITS_AT_RETURN 18

/* --- Bytes --- */

static void advance(struct hba_span *span, size_t count)
{
    span->text += count;
    span->length -= count;
}

static struct hba_span up_to(struct hba_span span, const char *end)
{
    span.length = (size_t)(end - span.text);
    return span;
}

/* The length of the backslash and the line break at the beginning of `rest`; 0 if there is none. */
static size_t continuation_length(struct hba_span rest)
{
    size_t length = 1;

    if (rest.major < HBA_MAJOR_JOINS_LINES || rest.length == 0 || rest.text[0] != '\\') {
        return 0;
    }
    length += strspn(&rest.text[1], "\r");
    if (rest.text[length] != '\n' && rest.text[length] != '\0') {
        return 0;
    }
    return length < rest.length ? length + 1 : rest.length;
}

/* Passes continuations, and returns the byte that `rest` then begins with; NUL at its end. */
static char peek(struct hba_span *rest)
{
    for (size_t length = continuation_length(*rest); length > 0;) {
        advance(rest, length);
        length = continuation_length(*rest);
    }
    if (rest->length == 0) {
        return '\0';
    }
    return rest->text[0];
}

static bool begins_with_blank(struct hba_span rest)
{
    return rest.text[0] == ' ' || rest.text[0] == '\t' ||
           (rest.text[0] == '\r' &&
            (rest.major <= MAJOR_SPLITS_AT_RETURN || rest.major == HBA_MAJOR_UNKNOWN));
}

static bool begins_with_separator(struct hba_span rest)
{
    return begins_with_blank(rest) || rest.text[0] == ',';
}

static void skip_separators(struct hba_span *rest)
{
    while (peek(rest) != '\0' && begins_with_separator(*rest)) {
        advance(rest, 1);
    }
}

/* --- Lines --- */

struct hba_reader hba_reader_begin(const char *text, uint32_t major)
{
    return (struct hba_reader){.rest = text, .major = major};
}

bool hba_next_line(struct hba_reader *reader, struct hba_line *line)
{
    const char *begin = reader->rest;
    bool goes_on = *begin != '\0';

    *line = (struct hba_line){
        .span = {.text = begin, .major = reader->major},
        .number = reader->lines_read + 1,
    };
    while (goes_on) {
        const char *part = reader->rest;
        size_t length = strcspn(part, "\n");
        const bool has_break = part[length] == '\n';

        reader->rest += length + has_break;
        reader->lines_read++;
        while (length > 0 && part[length - 1] == '\r') {
            length--;
        }
        line->span = up_to(line->span, &part[length]);
        line->is_open =
            reader->major >= HBA_MAJOR_JOINS_LINES && length > 0 && part[length - 1] == '\\';
        goes_on = line->is_open && has_break;
    }
    return reader->rest != begin;
}

struct hba_line hba_first_line(const char *text, uint32_t major)
{
    struct hba_reader reader = hba_reader_begin(text, major);
    struct hba_line line;

    (void)hba_next_line(&reader, &line);
    return line;
}

void hba_join(struct hba_span span, char *to)
{
    for (; peek(&span) != '\0'; advance(&span, 1)) {
        *to++ = span.text[0];
    }
    *to = '\0';
}

struct hba_span hba_without_comment(struct hba_span line)
{
    struct hba_span rest = line;
    const char *end = line.text;
    bool is_in_quotes = false;

    for (; peek(&rest) != '\0' && (is_in_quotes || rest.text[0] != '#'); advance(&rest, 1)) {
        is_in_quotes = is_in_quotes != (rest.text[0] == '"');
        if (is_in_quotes || !begins_with_blank(rest)) {
            end = &rest.text[1];
        }
    }
    return up_to(line, end);
}

/* --- Fields and words --- */

struct hba_span hba_take_word(struct hba_span *rest)
{
    bool is_in_quotes = false;
    struct hba_span word;

    skip_separators(rest);
    word = up_to(*rest, rest->text);
    while (peek(rest) != '\0' &&
           (is_in_quotes || (!begins_with_separator(*rest) && rest->text[0] != '#'))) {
        is_in_quotes = is_in_quotes != (rest->text[0] == '"');
        advance(rest, 1);
        word = up_to(word, rest->text);
    }
    return word;
}

/* Only a comma directly behind a word continues a list. */
struct hba_span hba_take_field(struct hba_span *rest)
{
    struct hba_span field = hba_take_word(rest);

    while (peek(rest) == ',') {
        const struct hba_span word = hba_take_word(rest);

        if (word.length > 0) {
            field = up_to(field, &word.text[word.length]);
        }
    }
    return field;
}

bool hba_is_list(struct hba_span field)
{
    (void)hba_take_word(&field);
    return hba_take_word(&field).length > 0;
}

struct letters {
    struct hba_span rest;
    bool is_in_quotes;
};

/* The next byte of a word without its quotes; NUL at its end. */
static char take_letter(struct letters *letters)
{
    while (peek(&letters->rest) != '\0') {
        const char byte = letters->rest.text[0];

        advance(&letters->rest, 1);
        if (byte != '"') {
            return byte;
        }
        if (letters->is_in_quotes && peek(&letters->rest) == '"') {
            advance(&letters->rest, 1);
            return byte;
        }
        letters->is_in_quotes = !letters->is_in_quotes;
    }
    return '\0';
}

static bool take_prefix(struct letters *letters, const char *prefix)
{
    while (*prefix != '\0' && take_letter(letters) == *prefix) {
        prefix++;
    }
    return *prefix == '\0';
}

bool hba_is(struct hba_span field, const char *word)
{
    struct letters letters = {.rest = field};

    return field.length > 0 && take_prefix(&letters, word) && take_letter(&letters) == '\0' &&
           !hba_is_list(field);
}

bool hba_is_keyword(struct hba_span field, const char *keyword)
{
    return !hba_is_quoted(field) && hba_is(field, keyword);
}

bool hba_is_quoted(struct hba_span word)
{
    return peek(&word) == '"';
}

bool hba_words_equal(struct hba_span a, struct hba_span b)
{
    struct letters of_a = {.rest = a};
    struct letters of_b = {.rest = b};
    char letter;

    do {
        letter = take_letter(&of_a);
        if (letter != take_letter(&of_b)) {
            return false;
        }
    } while (letter != '\0');
    return true;
}

bool hba_word_starts_with(struct hba_span word, const char *prefix)
{
    return take_prefix(&(struct letters){.rest = word}, prefix);
}

bool hba_word_has(struct hba_span word, char byte)
{
    struct letters letters = {.rest = word};
    char letter;

    do {
        letter = take_letter(&letters);
    } while (letter != '\0' && letter != byte);
    return letter != '\0';
}

void hba_add_word(struct text *out, struct hba_span word)
{
    struct letters letters = {.rest = word};

    for (char letter = take_letter(&letters); letter != '\0'; letter = take_letter(&letters)) {
        text_add_bytes(out, &letter, 1);
    }
}

/* --- Other files --- */

bool hba_names_file(struct hba_span span)
{
    for (struct hba_span word = hba_take_word(&span); word.length > 0;
         word = hba_take_word(&span)) {
        if (peek(&word) == '@' && !hba_is(word, "@")) {
            return true;
        }
    }
    return false;
}

/* Of a list in either field, PostgreSQL takes the first word. */
bool hba_read_include(struct hba_span line, struct hba_include *include)
{
    struct hba_span first = hba_take_field(&line);
    struct hba_span second = hba_take_field(&line);
    const struct hba_span directive = hba_take_word(&first);

    *include = (struct hba_include){
        .path = hba_take_word(&second),
        .is_dir = hba_is(directive, "include_dir"),
    };
    return line.major >= HBA_MAJOR_INCLUDES && include->path.length > 0 &&
           hba_take_field(&line).length == 0 &&
           (include->is_dir || hba_is(directive, "include") ||
            hba_is(directive, "include_if_exists"));
}
