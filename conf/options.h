/*
 * conf/options.h - the options that users give for initdb, pg_basebackup and pg_rewind. Pure.
 *
 * An option is a flag, or {name: value}. People also write it as on a command line: "--verbose",
 * "--max-rate=100M".
 */
#ifndef PGBATON_CONF_OPTIONS_H
#define PGBATON_CONF_OPTIONS_H

#include "conf/problem.h"
#include "conf/tree.h"

enum options_program {
    OPTIONS_INITDB,
    OPTIONS_BASEBACKUP,
    OPTIONS_REWIND,
};

/*
 * Returns the options without dashes: `options` itself, which may be NULL, or a new list in `tree`.
 * A short option such as "-v" is left out. options_check() says so.
 */
const struct node *options_without_dashes(struct tree *tree, const struct node *options);

/* Judges the options as they were written. `options` is a list, a map, or NULL. */
void options_check(
    const struct node *options, enum options_program program, struct problems *problems);

/* Adds a mistake for each option of initdb that is misspelt, or with which it makes no database. */
void options_check_initdb(const struct node *options, struct problems *problems);

#endif
