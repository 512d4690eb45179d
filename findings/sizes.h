/*
 * findings/sizes.h - what takes the disk space of a node's PostgreSQL. Pure.
 */
#ifndef PGBATON_FINDINGS_SIZES_H
#define PGBATON_FINDINGS_SIZES_H

#include <stdint.h>

enum size_kind {
    SIZE_TABLES, /* With their indexes, in all tablespaces. */
    SIZE_TEMPORARY,
    SIZE_LOGS, /* In the data directory. */
    SIZE_WAL,
    SIZE_QUEUE, /* The part of the WAL that waits for the archive. */
    SIZE_SLOT,  /* The part of the WAL that a slot keeps. */
    SIZE_KINDS,
};

struct sizes {
    uint64_t measured_ms; /* 0: they are not known. */
    uint64_t bytes[SIZE_KINDS];
};

#endif
