/*
 * cli/output/value.h - values of PostgreSQL in the form that scripts know from `patronictl query`.
 * Pure.
 */
#ifndef PGBATON_CLI_VALUE_H
#define PGBATON_CLI_VALUE_H

#include <stdint.h>

#include "base/text.h"
#include "conf/tree.h"

/*
 * Adds the value as a text, in Python's form: True and False, times with all six digits of their
 * fraction and with the minutes of their zone, and 5.0 for a floating 5. `type` is the number in
 * pg_type. The session has the date style ISO. For NULL, which is a null, it adds nothing.
 */
void value_add(uint32_t type, const char *value, struct text *out);

/* The value for JSON and YAML: null, a truth value, a number or a text. NULL if the tree is full.
 */
struct node *value_node(struct tree *tree, uint32_t type, const char *value);

#endif
