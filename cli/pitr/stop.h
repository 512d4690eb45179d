/*
 * cli/pitr/stop.h - searches WAL for a record before which replay must stop. Pure.
 *
 * Replay to a time runs up to the next commit. DROP DATABASE and CREATE TABLESPACE act before their
 * commit, and no rollback takes that back. The layouts are those of PostgreSQL's xlogrecord.h.
 */
#ifndef PGBATON_CLI_PITR_STOP_H
#define PGBATON_CLI_PITR_STOP_H

#include "pgfiles/records.h"

/* The row of an invalid database in pg_database. */
struct stop_row {
    uint32_t file; /* The relfilenode of that table. */
    uint32_t block;
    uint32_t offset;
    uint32_t xmax; /* The transaction of the DROP, if that has deleted the row. */
};

/* Set the first group of fields, and leave the others zero. */
struct stop_search {
    struct wal_shape shape;
    uint64_t until_lsn;     /* The search ends at a record from here on, ... */
    uint64_t until_wall_us; /* ... or at a later commit or rollback. 0: there is no such limit. */
    struct stop_row row;    /* With a `file` it finds this DROP, and otherwise CREATE TABLESPACE. */

    uint64_t before_lsn; /* The record before the one that was found; 0: none was found. */
    bool loses_commits;  /* A commit within the limits follows the record that was found. */
    bool is_over;        /* The search has met a limit. */
    uint64_t last_lsn;   /* The last record within the limits, and the last commit or rollback. */
    uint64_t last_wall_us;

    bool is_dropping; /* The transaction of the DROP has deleted the row, and has not ended. */
    struct records records;
};

/* Takes the pages in their order. */
void stop_read_page(struct stop_search *search, const uint8_t *page, uint64_t page_lsn);

/* True if replay should stop before the DROP. One that has broken off is not worth later commits,
 * because the cluster itself has served with that invalid database. */
bool stop_avoids_drop(const struct stop_search *search);

#endif
