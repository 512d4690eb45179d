/*
 * cli/output/colour.h - the colours of the output, by what they mean. Pure.
 *
 * A colour never says anything that the words do not say.
 */
#ifndef PGBATON_CLI_COLOUR_H
#define PGBATON_CLI_COLOUR_H

#include <stddef.h>

#include "base/text.h"

enum colour {
    COLOUR_NONE,
    COLOUR_GOOD,
    COLOUR_WARNING,
    COLOUR_WRONG,
    COLOUR_STRONG,
    COLOUR_PLACE, /* A heading that says where something is. */
};

/* What is added between these two has the colour. For COLOUR_NONE they add nothing. */
void colour_begin(struct text *out, enum colour colour);
void colour_end(struct text *out, enum colour colour);

/* Adds `length` bytes of `string` in this colour. */
void colour_add(struct text *out, enum colour colour, const char *string, size_t length);

/* The colour of a value in this column of the table of members. */
enum colour colour_of_member_cell(const char *column, const char *value);

#endif
