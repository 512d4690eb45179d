/*
 * pgfiles/waldump.h - reads a line of pg_waldump, for the records that end a transaction.
 */
#ifndef PGBATON_PGFILES_WALDUMP_H
#define PGBATON_PGFILES_WALDUMP_H

#include "base/attr.h"
#include "pgfiles/wal_record.h"

#define WALDUMP_TIME_SIZE 40

struct waldump_record {
    const char *description; /* The rest of the line, from "desc: " on. */
    enum wal_kind kind;      /* A commit, a rollback or a PREPARE TRANSACTION, or else OTHER. */
    uint32_t xid;
    uint32_t prepared_xid;        /* Of the prepared transaction that it ends; 0: none. */
    char time[WALDUMP_TIME_SIZE]; /* Such as "2026-12-23 21:58:08.123456 UTC"; "": none. */
};

/* False if the line is not that of a record. pg_waldump must have run with TZ=UTC. */
MUST_CHECK bool waldump_read_line(const char *line, struct waldump_record *record);

#endif
