/*
 * base/amount.h - sizes and spans of time, as people read them. Pure.
 */
#ifndef PGBATON_BASE_AMOUNT_H
#define PGBATON_BASE_AMOUNT_H

#include <stdint.h>

#include "base/text.h"

/* Adds "120 bytes", "812 kB", "45 MB" or "12 GB". The units are those of PostgreSQL. */
void amount_add_bytes(struct text *out, uint64_t bytes);

/* Adds "0.25 s", "92.0 s", "12 min 5 s" or "3 h 20 min". */
void amount_add_span(struct text *out, uint64_t span_ms);

#endif
