/*
 * cli/pitr/drops.h - finds the commits in WAL that have removed tables, a database or rows. Pure.
 *
 * A commit lists the files that it removes, but not why. So DROP, TRUNCATE and each rewrite of a
 * table or an index look alike.
 */
#ifndef PGBATON_CLI_PITR_DROPS_H
#define PGBATON_CLI_PITR_DROPS_H

#include "cli/pitr/transactions.h"

#define DROPS_OPEN_MAX 64

enum drop_kind {
    DROP_FILES,
    DROP_DATABASE,
    DROP_LOCK,   /* It removes no file, but has locked the table of `transactions` exclusively. */
    DROP_UNREAD, /* The list of files lies behind more subtransactions than are kept of a record. */
};

struct drop {
    enum drop_kind kind;
    uint64_t lsn; /* A replay that stops before this position still has the data. */
    uint64_t wall_us;
    uint32_t xid;
    uint32_t database;                     /* Its OID; 0: the record names none. */
    uint32_t files;                        /* Only DROP_FILES has this. */
    const struct transaction *transaction; /* Valid during the call; NULL: it is not known. */
};

/* Set the first group of fields, and leave the others zero. */
struct drops_search {
    uint32_t major;
    void (*take)(void *owner, const struct drop *drop);
    void *owner;
    struct transactions *transactions; /* NULL: only the commits are read. */
    /* With a table in `transactions`, this gets each commit that has changed rows of it. */
    void (*take_rows)(void *owner, uint64_t lsn, uint64_t wall_us, const struct transaction *ended);

    uint64_t replaced_wall_us; /* The table's rows were in an unknown file until then; or 0. */
    uint64_t last_wall_us;     /* Of the latest commit or rollback. */
    uint32_t open_count;
    struct drop open[DROPS_OPEN_MAX]; /* These databases are gone, and their commits will follow. */
    struct records records;
};

/* Takes the pages in their order. */
void drops_read_page(struct drops_search *search, struct records_page page);

/* Reports each dropped database whose commit has not come, with the time of the commit before. */
void drops_finish(struct drops_search *search);

#endif
