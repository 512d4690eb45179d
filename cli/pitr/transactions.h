/*
 * cli/pitr/transactions.h - remembers what each open transaction of the WAL has done. Pure.
 *
 * A commit does not name its tables. But PostgreSQL logs each exclusive lock for its standbys, and
 * that record has the table's OID. A subtransaction has an ID of its own, and only the end of its
 * parent says that it counts. The memory is fixed, because a transaction is forgotten at its end.
 */
#ifndef PGBATON_CLI_PITR_TRANSACTIONS_H
#define PGBATON_CLI_PITR_TRANSACTIONS_H

#include "cli/pitr/table.h"
#include "pgfiles/commit.h"

#define TRANSACTIONS_SLOT_BITS     15
#define TRANSACTIONS_SLOTS         (1U << TRANSACTIONS_SLOT_BITS)
#define TRANSACTIONS_OPEN_MAX      (TRANSACTIONS_SLOTS / 4 * 3)
#define TRANSACTIONS_RELATIONS_MAX 16384

struct transaction {
    uint32_t xid;     /* 0: the slot is free. */
    uint32_t parent;  /* The topmost one; 0: there is none, or WAL has not named it yet. */
    uint64_t deleted; /* Rows of the table. */
    uint64_t updated;
    uint32_t first_relation; /* 0: there is none. */
    bool lacks_relations;    /* There was no room for some. */
    bool is_rough;           /* It has too many subtransactions for exact counts. */
    bool locks_table;
    bool replaces_file; /* It has made a successor among the table's files. */
};

enum transactions_use {
    TRANSACTIONS_LOCKED,
    TRANSACTIONS_NEW_FILE,
    TRANSACTIONS_OTHER_ROWS, /* Only with a table: another file of its database has changed rows. */
};

struct transactions_relation {
    uint32_t number; /* The OID of a locked relation, or else the number of a file. */
    uint32_t next;
    enum transactions_use use;
    uint64_t deleted; /* These two count the other rows. */
    uint64_t updated;
};

/* Set the first group of fields, and leave the others zero. */
struct transactions {
    uint32_t major;
    const struct table *table; /* Its rows are counted; NULL: none. */

    bool has_lost; /* Too many were open at once, or the ID of a commit could not be read. */
    bool has_skipped_others; /* There was no room for some rows of other tables. */
    bool can_fold;
    uint32_t open_count;
    uint32_t used_relations;
    uint32_t free_relation;
    struct transaction slots[TRANSACTIONS_SLOTS];
    struct transactions_relation relations[1 + TRANSACTIONS_RELATIONS_MAX];
};

/* Takes each whole record that ends no transaction. */
void transactions_read(struct transactions *all, const struct records *records);

/* Takes a commit or a rollback. Returns the sum of the transaction and its subtransactions, which
 * the caller gives to transactions_forget() afterwards. */
struct transaction transactions_end(
    struct transactions *all, const struct records *records, const struct commit *commit);
void transactions_forget(struct transactions *all, struct transaction *ended);

/* Walks from `first_relation` along `next`. NULL for 0. */
const struct transactions_relation *transactions_relation(
    const struct transactions *all, uint32_t index);

#endif
