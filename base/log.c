/*
 * base/log.c - from a call to a finished message.
 *
 * The sink, the level and the note of the journal are the only variables of the program that are
 * global. A log line can be wanted anywhere, also where a failure is being handled, and there is
 * one log for a process: handing it down through every call would put a parameter on each function
 * and choose between no two logs. They are atomic, because the thread of the store logs too. Pure
 * code does not log at all.
 */
#include "base/log.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/mask.h"
#include "base/text.h"

static void log_to_stderr(enum log_level level, const char *message)
{
    (void)fprintf(stderr, "%s%s: %s\n", log_priority(level), log_level_name(level), message);
}

static _Atomic(log_sink *) current_sink = log_to_stderr;
static _Atomic(enum log_level) current_level = LOG_INFO;
static _Atomic(bool) has_journal = false;

static const char *const level_names[] = {
    [LOG_DEBUG] = "DEBUG", [LOG_INFO] = "INFO",         [LOG_WARNING] = "WARNING",
    [LOG_ERROR] = "ERROR", [LOG_CRITICAL] = "CRITICAL",
};

const char *log_level_name(enum log_level level)
{
    ASSERT((size_t)level < ARRAY_SIZE(level_names));
    return level_names[level];
}

void log_set_sink(log_sink *sink)
{
    ASSERT(sink != NULL);
    atomic_store(&current_sink, sink);
}

void log_set_level(enum log_level level)
{
    ASSERT((size_t)level < ARRAY_SIZE(level_names));
    atomic_store(&current_level, level);
}

void log_set_journal(bool is_read)
{
    atomic_store(&has_journal, is_read);
}

const char *log_priority(enum log_level level)
{
    static const char *const priorities[] = {
        [LOG_DEBUG] = "<7>", [LOG_INFO] = "<6>",     [LOG_WARNING] = "<4>",
        [LOG_ERROR] = "<3>", [LOG_CRITICAL] = "<2>",
    };

    ASSERT((size_t)level < ARRAY_SIZE(priorities));
    return atomic_load(&has_journal) ? priorities[level] : "";
}

size_t log_priority_bytes(const char *line, size_t length)
{
    return atomic_load(&has_journal) && length > 3 && line[0] == '<' && line[2] == '>' ? 3 : 0;
}

static bool is_enabled(enum log_level level)
{
    return level >= atomic_load(&current_level);
}

/* A record is one line: what libpq and child programs say ends in a line feed and may hold more. */
static void flatten(struct text *text)
{
    while (text->length > 0 && text->data[text->length - 1] == '\n') {
        text->length--;
    }
    text->data[text->length] = '\0';
    text_flatten(text->data);
}

void log_write(enum log_level level, const char *format, ...)
{
    char written[LOG_MESSAGE_SIZE];
    char buffer[LOG_MESSAGE_SIZE];
    struct text text;
    va_list args;
    log_sink *sink;

    if (!is_enabled(level)) {
        return;
    }
    text_init(&text, written, sizeof written);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    text_init(&text, buffer, sizeof buffer);
    mask_add(&text, written);
    flatten(&text);
    sink = atomic_load(&current_sink);
    sink(level, buffer);
}
