/*
 * The sink is global for the same reason as that of the log.
 */
#include "base/act.h"

#include <stdarg.h>
#include <stddef.h>

#include "base/log.h"
#include "base/mask.h"
#include "base/text.h"

static act_sink *current_sink;
static void *current_owner;

void act_set_sink(act_sink *sink, void *owner)
{
    current_sink = sink;
    current_owner = owner;
}

static void record(const char *kind, uint64_t epoch, const char *message)
{
    char masked[LOG_MESSAGE_SIZE];
    struct text text;

    if (current_sink != NULL) {
        text_init(&text, masked, sizeof masked);
        mask_add(&text, message);
        current_sink(current_owner, kind, epoch, masked);
    }
}

static PRINTF(3, 0) void tell(const char *kind, bool logs, const char *format, va_list args)
{
    char message[LOG_MESSAGE_SIZE];
    struct text text;

    text_init(&text, message, sizeof message);
    text_addv(&text, format, args);
    if (logs) {
        log_warning("%s", message);
    }
    record(kind, 0, message);
}

void act_record(const char *kind, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    tell(kind, false, format, args);
    va_end(args);
}

void act_log(const char *kind, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    tell(kind, true, format, args);
    va_end(args);
}

void act_log_crash(const char *kind, uint64_t epoch, const char *message)
{
    log_warning("%s", message);
    record(kind, epoch, message);
}
