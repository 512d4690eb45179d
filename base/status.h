/*
 * base/status.h - the result of a function that can fail.
 *
 * The code says what the caller can do about the failure. The struct err says what happened, in
 * words for a log line. Only decoders and functions that touch the outside world return a status.
 * Other pure code asserts, or it cannot fail.
 *
 * The function that first sees a failure fills the err. Functions on the way up may add context,
 * and pass it on. The function that decides what to do logs it, once.
 */
#ifndef PGBATON_BASE_STATUS_H
#define PGBATON_BASE_STATUS_H

#include "base/attr.h"

enum status {
    STATUS_OK,
    STATUS_IO,      /* The operating system refused the operation. */
    STATUS_FULL,    /* There is no space left. */
    STATUS_CORRUPT, /* Stored data is damaged. */
    STATUS_INVALID, /* The input is not valid. */
    STATUS_TIMEOUT, /* No answer came in time. */
    STATUS_REFUSED, /* The other side said no. */
    STATUS_NOT_FOUND,
};

struct err {
    enum status status;
    char text[512];
};

/* Fills `err` and returns `status`. So a branch that fails needs only one line. */
PRINTF(3, 4)
enum status err_set(struct err *err, enum status status, const char *format, ...);

/* Puts "context: " before the text of the error. If that is too long, "[...]" shows a gap. */
PRINTF(2, 3) void err_add_context(struct err *err, const char *format, ...);

#define ERR(err, code, ...) err_set((err), STATUS_##code, __VA_ARGS__)

#endif
