/*
 * conf/plain.h - says which texts need quotes in YAML, whatever program reads it. Pure.
 *
 * We keep the text of 0123, 12:30 and 2030-01-01. PyYAML reads 83, 750 and a date, and a reader of
 * YAML 1.2 reads a number in 1e3. So we quote all that any of them would not read as text.
 */
#ifndef PGBATON_CONF_PLAIN_H
#define PGBATON_CONF_PLAIN_H

#include <stdbool.h>

/* True if some reader takes this text without quotes for a number, a date, a truth value or null.
 */
bool plain_is_not_text(const char *text);

#endif
