/*
 * pgctl/format/slot_names.h - a set of names of replication slots, as text and back. Pure.
 */
#ifndef PGBATON_PGCTL_FORMAT_SLOT_NAMES_H
#define PGBATON_PGCTL_FORMAT_SLOT_NAMES_H

#include "base/text.h"
#include "pgctl/pgctl.h"

#define SLOT_NAMES_MAX       4096
#define SLOT_NAMES_TEXT_SIZE ((size_t)SLOT_NAMES_MAX * PG_NAME_SIZE + 1)

/*
 * Backups contain no slots. So the primary records the names of its logical slots in this setting
 * of template0, which travels with the WAL. No session gets the setting, and no dump contains it.
 * The SQL gives its value, or "".
 */
#define SLOT_NAMES_SETTING "pgbaton.logical_slots"
#define SLOT_NAMES_RECORDED_SQL                                                               \
    "coalesce((SELECT split_part(item, '=', 2) FROM pg_db_role_setting"                       \
    " JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) AS item"                   \
    " WHERE datname = 'template0' AND setrole = 0 AND starts_with(item, '" SLOT_NAMES_SETTING \
    "=')), '')"

/* It is too large for the stack. All zero is the empty set. */
struct slot_names {
    uint32_t count;
    char items[SLOT_NAMES_MAX][PG_NAME_SIZE];
};

bool slot_names_has(const struct slot_names *names, const char *name);

/* False if this is no name of a slot, or if the set is full. */
bool slot_names_add(struct slot_names *names, const char *name);

/* Adds the names between the blanks and line feeds of `text`. False if one of them was not added.
 */
bool slot_names_parse(struct slot_names *names, const char *text);

/* Writes the names with a blank between them. */
void slot_names_print(const struct slot_names *names, struct text *out);

#endif
