/*
 * cli/output/visible.h - shows a text from outside so that it stays text. Pure.
 *
 * Users choose tags, names and values. A control character in them must not forge a row or send a
 * command to the terminal. It is written as YAML and Python write it: \t, \n, \r, \x1b, \u202e.
 * A byte that is not UTF-8 is written in the same way. All other characters stay as they are.
 */
#ifndef PGBATON_CLI_VISIBLE_H
#define PGBATON_CLI_VISIBLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/text.h"

/* Adds a text that stays in one line and in one column of a table. */
void visible_add(struct text *out, const char *string);

/* Does the same for the first `length` bytes. */
void visible_add_bytes(struct text *out, const char *bytes, size_t length);

/* Adds a text whose line feeds and tabs stay as they are. */
void visible_add_lines(struct text *out, const char *string);

/* True if visible_add() changes nothing in this text. */
bool visible_is_plain(const char *string);

/* The columns of a terminal that the result of visible_add_bytes() takes. */
uint32_t visible_width(const char *bytes, size_t length);

/* The bytes of the longest beginning of `string` that takes at most `width` columns. */
size_t visible_fit(const char *string, uint32_t width);

#endif
