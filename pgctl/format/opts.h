/*
 * pgctl/format/opts.h - reads postmaster.opts, where PostgreSQL writes down how it was started.
 * Pure.
 *
 * The file is in the data directory, where only PostgreSQL's user can write. So no user of a
 * database can mislead us with it.
 */
#ifndef PGBATON_PGCTL_OPTS_H
#define PGBATON_PGCTL_OPTS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"

/*
 * Finds the configuration file that the command line names, with `config_file` or else with -D,
 * which may be the directory of this file. `dir` is the value of -D, or "" if there is none. False
 * if the command line names no absolute path, or one that is too long.
 */
MUST_CHECK bool opts_find_config(const char *text, char *path, char *dir, size_t size);

/* Removes the argument "--wal_level=..." from the text, if it has one. */
void opts_drop_wal_level(char *text);

#endif
