/*
 * pgfiles/commit.h - reads the record that ends a transaction.
 *
 * A commit and a rollback have the same layout, which is that of PostgreSQL's xact.h.
 */
#ifndef PGBATON_PGFILES_COMMIT_H
#define PGBATON_PGFILES_COMMIT_H

#include "pgfiles/records.h"

struct commit {
    uint32_t xid;      /* For a prepared transaction it is 0 if it lies behind what is kept. */
    uint32_t database; /* 0: the record names none. */
    uint32_t subtransaction_count; /* Only those that are kept of the record. */
    uint32_t file_count;           /* 0 with `removes_files`: the list lies behind what is kept. */
    bool lacks_subtransactions;
    bool removes_files;
    uint64_t subtransactions_at;
    uint64_t files_at;
};

struct commit commit_read(const struct records *records, uint32_t major);

uint32_t commit_subtransaction(
    const struct records *records, const struct commit *commit, uint32_t index);

/* False if this file of the list lies behind what is kept of the record. */
MUST_CHECK bool commit_file(
    const struct records *records, const struct commit *commit, uint32_t index,
    struct records_file *file);

#endif
