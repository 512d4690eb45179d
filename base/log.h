/*
 * base/log.h - the levels of the log, and the functions that write a message.
 *
 * A message is one sentence in lower case, or it has `key=value` pairs. It has no full stop at the
 * end, and names are in quotes. Never put a secret into a message. Quoted settings and the words of
 * other programs may have one anyway, so each message passes through mask.h. The levels mean:
 *
 *   error     somebody has to act
 *   warning   something is wrong, but the program continues
 *   info      a role, a lease, the configuration or the membership changed, and why
 *   debug     details of the protocol
 *
 * log_write() uses the sink that the process has set (log_sys.h). Without a sink, as in tests, it
 * writes to standard error.
 */
#ifndef PGBATON_BASE_LOG_H
#define PGBATON_BASE_LOG_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"

enum log_level {
    LOG_DEBUG,
    LOG_INFO,
    LOG_WARNING,
    LOG_ERROR,
    LOG_CRITICAL, /* The process is about to end for this reason. */
};

const char *log_level_name(enum log_level level); /* "DEBUG" ... "CRITICAL" */

typedef void log_sink(enum log_level level, const char *message);

void log_set_sink(log_sink *sink);
void log_set_level(enum log_level level);

/* Says whether the journal reads standard error (journal_sys.h). Call it before the first line. */
void log_set_journal(bool is_read);

/* What a line on standard error begins with, so that the journal knows its priority: "<4>" for a
 * warning. It is "" if no journal reads it. */
const char *log_priority(enum log_level level);

/* How many bytes at the beginning of this line are such a priority. */
size_t log_priority_bytes(const char *line, size_t length);

/* In bytes, NUL included. A longer message is cut. */
#define LOG_MESSAGE_SIZE 4096

PRINTF(2, 3) void log_write(enum log_level level, const char *format, ...);

#define log_debug(...)    log_write(LOG_DEBUG, __VA_ARGS__)
#define log_info(...)     log_write(LOG_INFO, __VA_ARGS__)
#define log_warning(...)  log_write(LOG_WARNING, __VA_ARGS__)
#define log_error(...)    log_write(LOG_ERROR, __VA_ARGS__)
#define log_critical(...) log_write(LOG_CRITICAL, __VA_ARGS__)

#endif
