/*
 * cli/output/colour_sys.h - whether the output may have colours.
 */
#ifndef PGBATON_CLI_COLOUR_SYS_H
#define PGBATON_CLI_COLOUR_SYS_H

#include <stdbool.h>
#include <stdio.h>

/* True if a terminal that understands escape sequences shows this stream. */
bool colour_has_terminal(FILE *stream);

/* True if such a terminal shows standard output, and the variable NO_COLOR is unset or empty. */
bool colour_is_wanted(void);

#endif
