/*
 * cli/kit/pgconf_sys.h - reads a postgresql.conf and the files that it includes, with the syntax of
 * PostgreSQL.
 */
#ifndef PGBATON_CLI_KIT_PGCONF_SYS_H
#define PGBATON_CLI_KIT_PGCONF_SYS_H

#include "base/status.h"
#include "conf/tree.h"

#define PGCONF_FILE_BYTES ((size_t)4 << 20)

struct pgconf {
    struct tree *tree;
    const char *within; /* An included file outside this directory counts as missing; NULL: any. */
    /* Chooses among the parameters of a file that a daemon or Patroni has written; NULL: all. */
    bool (*takes_generated)(const char *name);

    /* pgconf_read() fills these. */
    struct node *parameters; /* A map from each name, in lower case, to its last value. */
    struct node *missing;    /* A list of the includes that lead nowhere, as they are written. */
    bool has_generated;      /* A daemon or Patroni has written one of the files. */
};

/* Adds the parameters of the file to those of earlier calls. A missing file has none. `path` has a
 * slash. */
MUST_CHECK enum status pgconf_read(struct pgconf *conf, const char *path, struct err *err);

#endif
