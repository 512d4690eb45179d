/*
 * cli/help.h - what --help says of a command beside its options. Pure.
 *
 * `command` is one of the table in main.c. Each of them has a text here.
 */
#ifndef PGBATON_CLI_HELP_H
#define PGBATON_CLI_HELP_H

#include "base/text.h"

#define HELP_SIZE 1024 /* Each of the two parts fits into this. */

/* Adds a paragraph: what the command does, and when to use it. */
void help_add_about(const char *command, struct text *out);

/* Adds its examples, and what harm it can do. */
void help_add_advice(const char *command, struct text *out);

#endif
