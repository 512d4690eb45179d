/*
 * pgctl/format/inheritance.h - the parameters of ALTER SYSTEM that pass from a primary to its
 * successor: their record, and their lines in postgresql.auto.conf. Pure.
 *
 * The record is a setting of template0, so it travels with the WAL. No session gets it, and no dump
 * contains it. It has a word NAME=VALUE for each value of the primary, percent-encoded, and a word
 * NAME!CHECKSUM for each value that a primary has had and ended. The second kind tells the old line
 * of a former primary from a line that is meant for that node.
 *
 * An inherited value is an ordinary line, so ALTER SYSTEM RESET ends it. Beside it stands a mark, a
 * line with the checksum of that value and with the node's own value, if it had one. The mark is a
 * parameter, because ALTER SYSTEM drops comments.
 */
#ifndef PGBATON_PGCTL_FORMAT_INHERITANCE_H
#define PGBATON_PGCTL_FORMAT_INHERITANCE_H

#include <stdint.h>

#include "base/text.h"

#define INHERITANCE_SETTING "pgbaton.parameters"
#define INHERITANCE_MARK    "pgbaton.inherited_" /* The name of the parameter follows. */

/* Returns the record, or no row. */
#define INHERITANCE_QUERY                                                          \
    "SET LOCAL lock_timeout = '100ms'; SELECT substr(item, strpos(item, '=') + 1)" \
    " FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase,"          \
    " unnest(setconfig) AS item WHERE datname = 'template0' AND setrole = 0"       \
    " AND starts_with(item, '" INHERITANCE_SETTING "=')"

#define INHERITANCE_COUNT      21   /* Parameters. A set of them has one bit for each index. */
#define INHERITANCE_VALUE_SIZE 8192 /* A longer value does not pass. */
#define INHERITANCE_ENDED_MAX  64   /* The record forgets older ones. */

/* Enough for a record, and for what a function below adds to a file. */
#define INHERITANCE_BYTES ((size_t)INHERITANCE_COUNT * 8 * INHERITANCE_VALUE_SIZE)

const char *inheritance_name(uint32_t index);

/* Adds the names of a set, with commas between them. */
void inheritance_add_names(uint32_t set, struct text *out);

/* Adds the record that a primary with this postgresql.auto.conf puts in the place of `record`. It
 * has only bytes that need no quoting in SQL. The values in the set `missed` have never reached
 * this primary, so it has not ended them. */
void inheritance_renew(
    const char *auto_conf, const char *record, uint32_t missed, struct text *out);

/* Gets the primary's value of a parameter. False if the record has none that can be read. */
bool inheritance_find(const char *record, uint32_t index, char value[INHERITANCE_VALUE_SIZE]);

/*
 * Copies a postgresql.auto.conf with the values of the record, except those in `skipped`, and
 * without the values that have ended. With the record "", the result is the file of a replica:
 * inherited lines go and the node's own return, unless ALTER SYSTEM has changed them since.
 * Returns the set of the parameters whose values have changed.
 */
uint32_t inheritance_apply(
    const char *auto_conf, const char *record, uint32_t skipped, struct text *out);

#endif
