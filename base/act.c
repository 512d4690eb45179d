/*
 * The sink is global for the same reason as that of the log.
 */
#include "base/act.h"

#include <stdarg.h>
#include <stddef.h>

#include "base/log.h"
#include "base/text.h"

static act_sink *current_sink;
static void *current_owner;

void act_set_sink(act_sink *sink, void *owner)
{
    current_sink = sink;
    current_owner = owner;
}

void act_log(const char *kind, const char *format, ...)
{
    char message[LOG_MESSAGE_SIZE];
    struct text text;
    va_list args;

    text_init(&text, message, sizeof message);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    log_warning("%s", message);
    if (current_sink != NULL) {
        current_sink(current_owner, kind, message);
    }
}
