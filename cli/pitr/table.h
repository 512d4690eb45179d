/*
 * cli/pitr/table.h - a table and its partitions, by the numbers that WAL has for them. Pure.
 */
#ifndef PGBATON_CLI_PITR_TABLE_H
#define PGBATON_CLI_PITR_TABLE_H

#include "pgfiles/records.h"

#define FIRST_USER_OID 16384 /* The catalogs have lower OIDs. */

/* A lock names the OID, which stays. A change of a row names the file, which each TRUNCATE and each
 * rewrite replaces. Both arrays are borrowed, and ascend by their numbers. */
struct table {
    uint32_t database;
    size_t oid_count;
    uint32_t *oids;
    size_t file_count;
    struct table_file {
        uint32_t number;
        uint32_t tablespace; /* 0: no other file of the database has this number. */
        bool is_successor;   /* Before it was made, the rows may have been in another file. */
    } * files;
};

bool table_has_oid(const struct table *table, uint32_t database, uint32_t oid);

/* NULL if it is not a file of this table. */
const struct table_file *table_find_file(const struct table *table, struct records_file file);

#endif
