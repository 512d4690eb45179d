#include "cli/support/log_formats_json.h"

#include <jansson.h>
#include <string.h>

enum part {
    PART_TIME,
    PART_PID,
    PART_SEVERITY,
    PART_MESSAGE,
    PART_DETAIL,
    PART_HINT,
    PART_CONTEXT,
    PART_COUNT,
};

static const struct {
    size_t column;   /* In csvlog. */
    const char *key; /* In jsonlog. */
    const char *label;
} parts[PART_COUNT] = {
    [PART_TIME] = {0,  "timestamp",      NULL     },
      [PART_PID] = {3,  "pid",            NULL     },
    [PART_SEVERITY] = {11, "error_severity", NULL     },
      [PART_MESSAGE] = {13, "message",        NULL     },
    [PART_DETAIL] = {14, "detail",         "DETAIL" },
      [PART_HINT] = {15, "hint",           "HINT"   },
    [PART_CONTEXT] = {18, "context",        "CONTEXT"},
};

/* A part that is missing is NULL. */
static void add_entry(const char *const values[PART_COUNT], struct text *out)
{
    if (values[PART_TIME] == NULL || values[PART_PID] == NULL || values[PART_SEVERITY] == NULL) {
        return;
    }
    for (size_t i = PART_MESSAGE; i < PART_COUNT; i++) {
        if (values[i] == NULL || values[i][0] == '\0') {
            continue;
        }
        text_addf(
            out, "%s [%s] %s:  ", values[PART_TIME], values[PART_PID],
            i == PART_MESSAGE ? values[PART_SEVERITY] : parts[i].label);
        for (const char *at = values[i]; *at != '\0'; at++) {
            text_add_bytes(out, at, 1);
            text_add(out, *at == '\n' ? "\t" : "");
        }
        text_add(out, "\n");
    }
}

/* --- csvlog --- */

static bool begins_with_time(const char *line)
{
    static const char form[] = "0000-00-00 00:00:00.000 ";

    for (size_t i = 0; form[i] != '\0'; i++) {
        if (form[i] == '0' ? line[i] < '0' || line[i] > '9' : line[i] != form[i]) {
            return false;
        }
    }
    return true;
}

/* Makes a string of the field at `*at`, and moves on. Returns the byte that has ended it. */
static char cut_field(char **at)
{
    char *from = *at;
    char *to = *at;
    bool is_quoted = false;
    char last;

    for (; *from != '\0' && (is_quoted || (*from != ',' && *from != '\n')); from++) {
        if (*from != '"') {
            *to++ = *from;
        } else if (is_quoted && from[1] == '"') {
            *to++ = *from++;
        } else {
            is_quoted = !is_quoted;
        }
    }
    last = *from;
    *to = '\0';
    *at = from + (last != '\0');
    return last;
}

static char *add_record(char *at, struct text *out)
{
    const char *values[PART_COUNT] = {NULL};
    char last = ',';

    for (size_t column = 0; last == ','; column++) {
        const char *field = at;

        last = cut_field(&at);
        for (size_t i = 0; i < PART_COUNT; i++) {
            values[i] = parts[i].column == column ? field : values[i];
        }
    }
    /* A line of a statement may begin with a time too. */
    if (values[PART_CONTEXT] != NULL &&
        values[PART_PID][strspn(values[PART_PID], "0123456789")] == '\0') {
        add_entry(values, out);
    }
    return at;
}

void log_formats_add_csv(char *log, struct text *out)
{
    while (*log != '\0') {
        if (begins_with_time(log)) {
            log = add_record(log, out);
        } else {
            log += strcspn(log, "\n");
            log += *log == '\n';
        }
    }
}

/* --- jsonlog --- */

void log_formats_add_json(const char *log, struct text *out)
{
    while (*log != '\0') {
        const size_t length = strcspn(log, "\n");
        json_t *entry = json_loadb(log, length, 0, NULL);
        const char *values[PART_COUNT];
        char pid[24];

        for (size_t i = 0; i < PART_COUNT; i++) {
            values[i] = json_string_value(json_object_get(entry, parts[i].key));
        }
        text_print(
            pid, sizeof pid, "%" JSON_INTEGER_FORMAT,
            json_integer_value(json_object_get(entry, parts[PART_PID].key)));
        values[PART_PID] = pid;
        add_entry(values, out);
        json_decref(entry);
        log += length + (log[length] == '\n');
    }
}
