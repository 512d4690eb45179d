#include "pgctl/effects/logline.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/number.h"
#include "base/text.h"

#define HEAD_SIZE 640 /* Room for a prefix with all fields. */

/* The columns of csvlog. */
enum {
    CSV_ROLE = 1,
    CSV_DATABASE = 2,
    CSV_PID = 3,
    CSV_ADDRESS = 4,
    CSV_SEVERITY = 11,
    CSV_SQLSTATE = 12,
};

/* Both formats have the severity only in the language of lc_messages. These are the words of
 * PostgreSQL's translations, in UTF-8. */
static const char *const error_words[] = {"ERROR", "ERREUR", "ERRORE", "FEHLER",  "FEL",
                                          "오류",  "错误",   "ОШИБКА", "ПОМИЛКА", "შეცდომა"};
static const char *const fatal_words[] = {"FATAL",    "FATALE", "FATALT",   "치명적오류",
                                          "致命错误", "ВАЖНО",  "ФАТАЛЬНО", "ფატალური"};

struct line {
    struct sample_error error;
    char severity[SAMPLE_NAME_SIZE];
    int32_t pid;
};

static bool is_one_of(const char *word, const char *const words[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (text_equal(word, words[i])) {
            return true;
        }
    }
    return false;
}

static void copy_field(char *target, size_t size, const char *field, size_t length)
{
    const size_t kept = (size_t)u64_min(length, size - 1);

    memcpy(target, field, kept);
    target[kept] = '\0';
}

/* `escape` names the field as log_line_prefix does. */
static void take_field(struct line *line, char escape, const char *field, size_t length)
{
    struct sample_error *error = &line->error;

    if (escape == 'u') {
        copy_field(error->role, sizeof error->role, field, length);
    } else if (escape == 'd') {
        copy_field(error->database, sizeof error->database, field, length);
    } else if (escape == 'h' || escape == 'r') {
        copy_field(error->address, sizeof error->address, field, length);
        error->address[strcspn(error->address, "(")] = '\0';
    } else if (escape == 'e' && length == SAMPLE_SQLSTATE_SIZE - 1) {
        copy_field(error->sqlstate, sizeof error->sqlstate, field, length);
    } else if (escape == 'p') {
        line->pid = (int32_t)(strtoul(field, NULL, 10) & INT32_MAX);
    }
}

/* Copies the text up to the next field of a prefix, and returns where that field is. */
static const char *read_literal(const char *prefix, char literal[LOGLINE_PREFIX_SIZE])
{
    size_t length = 0;

    while (*prefix != '\0' && length < LOGLINE_PREFIX_SIZE - 1) {
        if (prefix[0] != '%') {
            literal[length++] = *prefix++;
        } else if (prefix[1] == '%') {
            literal[length++] = '%';
            prefix += 2;
        } else if (prefix[1] == 'q') {
            prefix += 2;
        } else {
            break;
        }
    }
    literal[length] = '\0';
    return prefix;
}

bool logline_prefix_is_usable(const char *prefix)
{
    char literal[LOGLINE_PREFIX_SIZE];
    char escapes[LOGLINE_PREFIX_SIZE] = "";
    size_t count = 0;

    if (strlen(prefix) >= LOGLINE_PREFIX_SIZE) {
        return false;
    }
    for (prefix = read_literal(prefix, literal); *prefix != '\0';) {
        if (prefix[1] == '\0' || strchr("-0123456789", prefix[1]) != NULL) {
            return false;
        }
        escapes[count++] = prefix[1];
        prefix = read_literal(&prefix[2], literal);
        if (literal[0] == '\0') {
            return false;
        }
    }
    return strspn("epud", escapes) == strlen("epud");
}

/* A time has two blanks of its own: "2026-01-31 12:00:00 UTC". */
static const char *find_end(const char *field, char escape, const char *literal)
{
    for (int blanks = strchr("mts", escape) != NULL ? 2 : 0; blanks > 0; blanks--) {
        field += strcspn(field, " ");
        field += *field == ' ';
    }
    return strstr(field, literal);
}

static bool read_prefixed(const char *at, const char *prefix, struct line *line)
{
    char literal[LOGLINE_PREFIX_SIZE];

    prefix = read_literal(prefix, literal);
    if (!text_starts_with(at, literal)) {
        return false;
    }
    at += strlen(literal);
    while (*prefix != '\0') {
        const char escape = prefix[1];
        const char *end;

        prefix = read_literal(&prefix[2], literal);
        end = find_end(at, escape, literal);
        if (end == NULL) {
            return false;
        }
        take_field(line, escape, at, (size_t)(end - at));
        at = &end[strlen(literal)];
    }
    copy_field(line->severity, sizeof line->severity, at, strcspn(at, ":"));
    at += strcspn(at, ":");
    text_copy_short(line->error.message, sizeof line->error.message, &at[strspn(at, ": ")]);
    return true;
}

/* Returns what follows the comma, or NULL if there is none. */
static const char *read_column(const char *at, char value[SAMPLE_MESSAGE_SIZE])
{
    bool is_quoted = false;
    size_t length = 0;

    for (; *at != '\0' && (is_quoted || *at != ','); at++) {
        if (*at == '"' && !(is_quoted && at[1] == '"')) {
            is_quoted = !is_quoted;
            continue;
        }
        at += *at == '"';
        if (length < SAMPLE_MESSAGE_SIZE - 1) {
            value[length++] = *at;
        }
    }
    value[length] = '\0';
    return *at == ',' ? &at[1] : NULL;
}

static bool read_csv(const char *at, struct line *line)
{
    static const char escapes[CSV_SQLSTATE + 1] = {
        [CSV_ROLE] = 'u',
        [CSV_DATABASE] = 'd',
        [CSV_PID] = 'p',
        [CSV_ADDRESS] = 'h',
        [CSV_SQLSTATE] = 'e'};

    for (size_t column = 0; column < ARRAY_SIZE(escapes); column++) {
        char value[SAMPLE_MESSAGE_SIZE];
        const char *port;

        at = read_column(at, value);
        if (at == NULL) {
            return false;
        }
        port = column == CSV_ADDRESS ? strrchr(value, ':') : NULL;
        take_field(
            line, escapes[column], value, port != NULL ? (size_t)(port - value) : strlen(value));
        if (column == CSV_SEVERITY) {
            text_copy_cut(line->severity, sizeof line->severity, value);
        }
    }
    (void)read_column(at, line->error.message); /* Its end may be cut off. */
    return true;
}

static bool is_same(const struct sample_error *a, const struct sample_error *b)
{
    return a->is_fatal == b->is_fatal && text_equal(a->sqlstate, b->sqlstate) &&
           text_equal(a->role, b->role) && text_equal(a->database, b->database) &&
           text_equal(a->address, b->address);
}

static void add_line(struct line *line, struct sample_log *log)
{
    struct sample_error *error = &line->error;
    uint32_t i = 0;

    error->is_fatal = is_one_of(line->severity, fatal_words, ARRAY_SIZE(fatal_words));
    if ((!error->is_fatal && !is_one_of(line->severity, error_words, ARRAY_SIZE(error_words))) ||
        error->role[0] == '\0' ||
        strspn(error->sqlstate, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") !=
            SAMPLE_SQLSTATE_SIZE - 1) {
        return;
    }
    if (!error->is_fatal) {
        error->address[0] = '\0'; /* Only a refused login depends on it. */
    } else {
        error->message[0] = '\0';
    }
    while (i < log->count && !is_same(&log->errors[i], error)) {
        i++;
    }
    if (i == SAMPLE_ERRORS_MAX) {
        log->is_cut = true;
        return;
    }
    if (i == log->count) {
        log->errors[log->count++] = *error;
    }
    log->errors[i].count++;
    log->errors[i].pids |= UINT32_C(1) << (line->pid % 32);
}

void logline_count(
    const char *bytes, size_t size, const char *prefix, int32_t own_pid, struct sample_log *log)
{
    for (size_t at = 0; at < size;) {
        const char *end = memchr(&bytes[at], '\n', size - at);
        const size_t length = end != NULL ? (size_t)(end - &bytes[at]) : size - at;
        struct line line = {.pid = 0};
        char head[HEAD_SIZE];

        copy_field(head, sizeof head, &bytes[at], length);
        /* A tab begins each further line of a message. */
        if (head[0] != '\t' &&
            (prefix != NULL ? read_prefixed(head, prefix, &line) : read_csv(head, &line)) &&
            line.pid != own_pid) {
            add_line(&line, log);
        }
        at += length + 1;
    }
}
