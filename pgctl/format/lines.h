/*
 * pgctl/format/lines.h - reads texts that consist of lines like "key: value". Pure.
 */
#ifndef PGBATON_PGCTL_LINES_H
#define PGBATON_PGCTL_LINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

/* Copies the value of a key. The keys are in no order. False if there is no such key, or if the
 * value is too long. */
MUST_CHECK bool lines_value(const char *text, const char *key, char *value, size_t size);

/* The same for a number without a sign. False also if the number is above `maximum`. */
MUST_CHECK bool lines_number(
    const char *text, const char *key, int base, uint64_t maximum, uint64_t *number);

#endif
