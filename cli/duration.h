/*
 * cli/duration.h - reads a duration as people type it after an option. Pure.
 */
#ifndef PGBATON_CLI_DURATION_H
#define PGBATON_CLI_DURATION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

/* For the message about a wrong one. */
#define DURATION_ADVICE "specify seconds, or a duration such as 30m, 1.5h or '2 hours'"

/*
 * Reads numbers with units from the beginning of `text`, such as "1h30m", "1.5 h" or "2 Hours". The
 * units reach from us to weeks, and "m" means minutes. Returns what follows, without its leading
 * blanks; NULL if there is no such number, or the sum is over a thousand years. `ms` is rounded.
 */
MUST_CHECK const char *duration_take(const char *text, uint64_t *ms);

/* The whole text must be such a duration, or a number of seconds. */
MUST_CHECK bool duration_parse(const char *text, uint64_t *ms);

#endif
