/*
 * cli/restore/table_names_sys.h - asks the primary for the names of tables, which WAL lacks.
 *
 * The functions run as the owner of the data directory. They read only catalogs, so they wait for
 * no lock on a table.
 */
#ifndef PGBATON_CLI_RESTORE_TABLE_NAMES_SYS_H
#define PGBATON_CLI_RESTORE_TABLE_NAMES_SYS_H

#include "cli/pitr/changes.h"
#include "cli/pitr/transactions.h"
#include "cli/restore/restore.h"

/* The relations of one database, by their OIDs. */
struct table_names {
    size_t count;
    struct table_name {
        uint32_t oid;
        uint32_t file; /* The number of its present file; 0: it has none. */
        bool is_table;
        char *name;
    } * items;
};

/* Always call table_names_free() afterwards. */
MUST_CHECK enum status table_names_ask(
    const struct restore *restore, const char *database, struct table_names *names,
    struct err *err);
void table_names_free(struct table_names *names);

/* Prints one indented line with what this transaction has locked, if that is anything. */
void table_names_print(
    const struct table_names *names, const struct transactions *all,
    const struct transaction *ended);

/* Prints one indented line with the other tables whose rows this commit has changed, if any. */
void table_names_print_others(const struct table_names *names, const struct change *change);

/* Finds a table by its name as in SQL, with its partitions and heirs. The error says what to type
 * instead. Always call table_names_free_table() afterwards. */
MUST_CHECK enum status table_names_find_table(
    const struct restore *restore, const char *database, const char *typed, struct table *table,
    struct err *err);
void table_names_free_table(struct table *table);

#endif
