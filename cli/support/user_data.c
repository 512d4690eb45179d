#include "cli/support/user_data.h"

#include <string.h>

#include "base/mask.h"

#define LABEL_END ":  "
#define DIGITS    "0123456789"

/* The journal or a pipe may cut a line of this length, and its rest then has no label. */
#define LONG_LINE 4000

enum label {
    LABEL_NONE,    /* The line is of another program. */
    LABEL_MORE,    /* It continues the line before it. */
    LABEL_MESSAGE, /* The first line of an entry. */
    LABEL_FATAL,   /* The same, and the process ends: its details say why. */
    LABEL_DETAIL,
    LABEL_OTHER, /* A statement, a context, or a label in another language. */
};

struct line {
    enum label label;
    const char *start;
    const char *text; /* What follows the label. */
    const char *end;
    const char *next;
};

/* --- Lines. --- */

static const char *find(const char *from, const char *end, const char *wanted)
{
    const size_t length = strlen(wanted);

    for (; (size_t)(end - from) >= length; from++) {
        if (memcmp(from, wanted, length) == 0) {
            return from;
        }
    }
    return NULL;
}

static bool ends_with(const char *from, const char *end, const char *word)
{
    const size_t length = strlen(word);

    return (size_t)(end - from) >= length && memcmp(end - length, word, length) == 0;
}

static enum label label_of(const char *from, const char *end)
{
    static const struct {
        const char *word;
        enum label label;
    } labels[] = {
        {"LOG",     LABEL_MESSAGE},
        {"WARNING", LABEL_MESSAGE},
        {"ERROR",   LABEL_MESSAGE},
        {"FATAL",   LABEL_FATAL  },
        {"PANIC",   LABEL_FATAL  },
        {"DETAIL",  LABEL_DETAIL },
        {"HINT",    LABEL_DETAIL },
    };

    for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
        if (ends_with(from, end, labels[i].word)) {
            return labels[i].label;
        }
    }
    return LABEL_OTHER;
}

/* With syslog, "[7-2] " begins the second line of an entry. */
static bool is_later_line_of_syslog(const char *at)
{
    const char *dash = at[0] == '[' ? &at[1 + strspn(&at[1], DIGITS)] : at;

    return dash != at && dash[0] == '-' && !text_starts_with(dash, "-1]");
}

static struct line read_line(const char *start, bool is_journal)
{
    const char *end = start + strcspn(start, "\n");
    const char *own = is_journal ? find(start, end, "]: ") : NULL;
    const char *body = own == NULL ? start : own + strlen("]: ");
    const char *colon = find(body, end, LABEL_END);
    struct line line = {LABEL_NONE, start, end, end, end + (*end == '\n')};

    if (*body == '\t' || *body == ' ' || (own != NULL && is_later_line_of_syslog(body))) {
        line.label = LABEL_MORE;
    } else if (colon != NULL) {
        line.label = label_of(body, colon);
        line.text = colon + strlen(LABEL_END);
    }
    return line;
}

/* A function can raise any text, and only the context of the entry shows that it did. */
static bool is_from_function(const struct line *first, bool is_journal)
{
    for (const char *at = first->next; *at != '\0';) {
        const struct line line = read_line(at, is_journal);

        if (line.label == LABEL_MESSAGE || line.label == LABEL_FATAL) {
            break;
        }
        if (find(line.start, line.end, "PL/") != NULL) {
            return true;
        }
        at = line.next;
    }
    return false;
}

/* --- Messages. --- */

/* Quotes of other languages are not ASCII. */
static bool is_quote(const struct line *line, const char *at)
{
    return *at == '"' || (*at == '\'' && !ends_with(line->text, at, "this server")) ||
           (unsigned char)*at >= 0x80;
}

/* The length of the quoted name of a file, a role or the like at `at`; 0 if it may be a value. */
static size_t name_length(const struct line *line, const char *at)
{
    static const char *const kinds[] = {
        "file ",     "directory ", "parameter ", "library ", "address ",    "socket ",
        "host ",     "server at ", "slot ",      "user ",    "role ",       "database ",
        "relation ", "table ",     "index ",     "column ",  "constraint ", "standby ",
    };
    const size_t length = 1 + strcspn(at + 1, "\" \n");

    for (size_t i = 0; i < ARRAY_SIZE(kinds) && at[0] == '"' && at[length] == '"'; i++) {
        if (ends_with(line->text, at, kinds[i])) {
            return length + 1;
        }
    }
    return 0;
}

/* After a colon come statements, plans, parameters and values, except in the server's reports. */
static bool keeps_what_follows_colons(const char *text)
{
    static const char *const beginnings[] = {
        "could not ", "checkpoint ", "restartpoint ", "invalid record ", "connection ",
    };

    for (size_t i = 0; i < ARRAY_SIZE(beginnings); i++) {
        if (text_starts_with(text, beginnings[i])) {
            return true;
        }
    }
    return false;
}

/* With log_error_verbosity = verbose, "22P02: " comes first. */
static const char *after_sqlstate(const char *text)
{
    const size_t length = strspn(text, DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    const bool has_digit = strcspn(text, DIGITS) < length;

    return length == strlen("22P02") && has_digit && text_starts_with(&text[length], ": ")
               ? &text[length + strlen(": ")]
               : text;
}

/* A value may have quotes of its own, so it reaches to the last quote of the entry. */
static const char *after_value(const char *quote, const char *end, bool is_continued)
{
    const char *last = end - 1;

    while (last > quote && *last != *quote) {
        last--;
    }
    return is_continued || last == quote || (unsigned char)*quote >= 0x80 ? end : last + 1;
}

static void add_message(const struct line *line, bool is_fatal, bool is_continued, struct text *out)
{
    const char *at = after_sqlstate(line->text);
    const bool keeps_rest = is_fatal || keeps_what_follows_colons(at);

    text_add_bytes(out, line->text, (size_t)(at - line->text));
    while (at < line->end) {
        const size_t length = is_quote(line, at) ? name_length(line, at) : 1;

        if (length == 0) {
            text_add(out, MASK_STARS);
            at = after_value(at, line->end, is_continued);
        } else if (!keeps_rest && text_starts_with(at, ": ")) {
            text_add(out, ": " MASK_STARS);
            return;
        } else {
            text_add_bytes(out, at, length);
            at += length;
        }
    }
}

void user_data_leave_out(const char *log, bool is_journal, struct text *out)
{
    bool is_fatal = false;
    bool is_cut = false;

    while (*log != '\0') {
        const struct line line = read_line(log, is_journal);
        const bool is_first = line.label == LABEL_MESSAGE || line.label == LABEL_FATAL;
        const bool is_long = line.end - line.start >= LONG_LINE;
        const bool is_raised = is_first && is_from_function(&line, is_journal);
        const bool is_rest = is_cut && line.label == LABEL_NONE;

        log = line.next;
        is_cut = is_long && (is_cut || line.label != LABEL_NONE);
        is_fatal = is_first ? line.label == LABEL_FATAL && !is_raised : is_fatal;
        if (line.label == LABEL_MORE || is_rest) {
            continue;
        }
        text_add_bytes(out, line.start, (size_t)(line.text - line.start));
        if ((is_first && !is_raised) || (line.label == LABEL_DETAIL && is_fatal)) {
            add_message(
                &line, is_fatal, is_long || read_line(log, is_journal).label == LABEL_MORE, out);
        } else if (line.label != LABEL_NONE) {
            text_add(out, MASK_STARS);
        }
        text_add(out, "\n");
    }
}
