/*
 * cli/options_released.h - which options each release has added to each command.
 *
 * Scripts may shorten a long option as far as their release allowed. So a later option never takes
 * a prefix from an earlier one, and for that the parser must know which one came first.
 */
#ifndef PGBATON_CLI_OPTIONS_RELEASED_H
#define PGBATON_CLI_OPTIONS_RELEASED_H

#include <stddef.h>

/*
 * Of two options of one command, the earlier one has the lower rank, and those of one release have
 * the same. An option that no release has comes last. `name` is without dashes, and `command` is ""
 * for the options of the program itself.
 */
size_t options_rank(const char *command, const char *name);

#endif
