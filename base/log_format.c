#include "base/log_format.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"

static const struct {
    const char *name;
    enum log_field field;
} fields[] = {
    {"asctime",         LOG_FIELD_ASCTIME  },
    {"created",         LOG_FIELD_CREATED  },
    {"msecs",           LOG_FIELD_MSECS    },
    {"levelname",       LOG_FIELD_LEVELNAME},
    {"levelno",         LOG_FIELD_LEVELNO  },
    {"message",         LOG_FIELD_MESSAGE  },
    {"process",         LOG_FIELD_PROCESS  },
    {"thread",          LOG_FIELD_PROCESS  },
    {"name",            LOG_FIELD_NAME     },
    {"processName",     LOG_FIELD_NAME     },
    {"threadName",      LOG_FIELD_NAME     },
    {"taskName",        LOG_FIELD_NAME     },
    {"module",          LOG_FIELD_NAME     },
    {"filename",        LOG_FIELD_NAME     },
    {"pathname",        LOG_FIELD_NAME     },
    {"funcName",        LOG_FIELD_NAME     },
    {"lineno",          LOG_FIELD_NOTHING  },
    {"relativeCreated", LOG_FIELD_NOTHING  },
};

static bool find_field(const char *name, size_t length, enum log_field *field)
{
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        if (strlen(fields[i].name) == length && memcmp(fields[i].name, name, length) == 0) {
            *field = fields[i].field;
            return true;
        }
    }
    return false;
}

/* --- Parsing. --- */

static int read_digits(const char **at)
{
    int value = 0;

    while (**at >= '0' && **at <= '9' && value < 100) {
        value = value * 10 + (**at - '0');
        (*at)++;
    }
    return value;
}

/* What may stand between the name and the letter: "-8", "03", ".40". */
static void read_width(const char **at, struct log_part *part)
{
    bool left = false;

    for (; **at != '\0' && strchr("-0 +#", **at) != NULL; (*at)++) {
        left = left || **at == '-';
        part->zeros = part->zeros || **at == '0';
    }
    part->width = read_digits(at);
    part->width = left ? -part->width : part->width;
    part->precision = -1;
    if (**at == '.') {
        (*at)++;
        part->precision = read_digits(at);
    }
}

static bool is_text(enum log_field field)
{
    const struct log_record record = {.time = "", .level = "", .message = ""};
    char buffer[LOG_NUMBER_SIZE];
    bool is_number;

    (void)log_field_value(field, &record, buffer, &is_number);
    return !is_number;
}

/* `at` points behind "%("; moves it behind the field. */
static enum status parse_field(
    const struct log_format *format, const char **at, struct log_part *part, struct err *err)
{
    const char *name = *at;
    const size_t length = strcspn(name, ":)");
    const char *end = strchr(name, ')');

    *part = (struct log_part){.start = (size_t)(name - format->text), .length = length};
    if (end == NULL || !find_field(name, length, &part->field)) {
        return ERR(
            err, INVALID,
            "unknown field at \"%%(%s\"; use the fields of Python's logging, such as asctime, "
            "levelname, message",
            name);
    }
    if (name[length] == ':') {
        part->start += length + 1;
        part->length = (size_t)(end - name) - length - 1;
    }
    *at = end + 1;
    read_width(at, part);
    if (**at == '\0' || strchr(is_text(part->field) ? "sr" : "sdifr", **at) == NULL) {
        return ERR(err, INVALID, "expected \"s\" at \"%s\"", *at);
    }
    (*at)++;
    return STATUS_OK;
}

static struct log_part literal(const struct log_format *format, const char *at, size_t length)
{
    return (struct log_part){
        .field = LOG_FIELD_LITERAL,
        .start = (size_t)(at - format->text),
        .length = length,
    };
}

enum status log_format_parse(struct log_format *format, const char *text, struct err *err)
{
    const char *at = format->text;

    if (!text_copy(format->text, sizeof format->text, text)) {
        return ERR(err, INVALID, "longer than %d bytes", LOG_FORMAT_SIZE - 1);
    }
    format->part_count = 0;
    while (*at != '\0') {
        struct log_part *part = &format->parts[format->part_count];

        if (format->part_count == LOG_FORMAT_PARTS_MAX) {
            return ERR(err, INVALID, "more than %d parts", LOG_FORMAT_PARTS_MAX);
        }
        if (text_starts_with(at, "%(")) {
            at += 2;
            if (parse_field(format, &at, part, err) != STATUS_OK) {
                return err->status;
            }
        } else if (text_starts_with(at, "%%")) {
            *part = literal(format, at, 1);
            at += 2;
        } else if (*at == '%') {
            return ERR(err, INVALID, "expected \"%%(\" or \"%%%%\" at \"%s\"", at);
        } else {
            *part = literal(format, at, strcspn(at, "%"));
            at += part->length;
        }
        format->part_count++;
    }
    return STATUS_OK;
}

/* --- Lines. --- */

/* As Python counts them. */
static int level_number(const char *name)
{
    static const char *const names[] = {"DEBUG", "INFO", "WARNING", "ERROR", "CRITICAL"};

    for (int i = 0; i < (int)ARRAY_SIZE(names); i++) {
        if (text_equal(names[i], name)) {
            return (i + 1) * 10;
        }
    }
    return 0;
}

const char *log_field_value(
    enum log_field field, const struct log_record *record, char buffer[LOG_NUMBER_SIZE],
    bool *is_number)
{
    uint64_t number = 0;

    *is_number = false;
    switch (field) {
    case LOG_FIELD_ASCTIME:
        return record->time;
    case LOG_FIELD_LEVELNAME:
        return record->level;
    case LOG_FIELD_MESSAGE:
        return record->message;
    case LOG_FIELD_NAME:
        return PRODUCT_NAME;
    case LOG_FIELD_CREATED:
        *is_number = true;
        (void)snprintf(
            buffer, LOG_NUMBER_SIZE, "%" PRIu64 ".%03u", record->wall_ms / 1000,
            (unsigned)(record->wall_ms % 1000));
        return buffer;
    case LOG_FIELD_MSECS:
        number = record->wall_ms % 1000;
        break;
    case LOG_FIELD_LEVELNO:
        number = (uint64_t)level_number(record->level);
        break;
    case LOG_FIELD_PROCESS:
        number = (uint64_t)record->process;
        break;
    case LOG_FIELD_NOTHING:
        break;
    case LOG_FIELD_LITERAL:
        UNREACHABLE();
    }
    *is_number = true;
    (void)snprintf(buffer, LOG_NUMBER_SIZE, "%" PRIu64, number);
    return buffer;
}

static void add_field(
    const struct log_part *part, const struct log_record *record, struct text *line)
{
    char buffer[LOG_NUMBER_SIZE];
    bool is_number;
    const char *value = log_field_value(part->field, record, buffer, &is_number);

    if (!is_number) {
        text_addf(line, "%*.*s", part->width, part->precision, value);
        return;
    }
    for (int i = (int)strlen(value); part->zeros && i < part->width; i++) {
        text_add(line, "0");
    }
    text_addf(line, "%*s", part->zeros ? 0 : part->width, value);
}

void log_format_add(
    const struct log_format *format, const struct log_record *record, struct text *line)
{
    for (size_t i = 0; i < format->part_count; i++) {
        const struct log_part *part = &format->parts[i];

        if (part->field == LOG_FIELD_LITERAL) {
            text_add_bytes(line, format->text + part->start, part->length);
        } else {
            add_field(part, record, line);
        }
    }
}
