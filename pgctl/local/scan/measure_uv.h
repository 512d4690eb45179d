/*
 * pgctl/local/scan/measure_uv.h - the end of the WAL of a stopped server.
 */
#ifndef PGBATON_PGCTL_LOCAL_SCAN_MEASURE_UV_H
#define PGBATON_PGCTL_LOCAL_SCAN_MEASURE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* The search for the end of WAL. It runs beside actions. */
struct measure {
    bool running;
    bool again;  /* Something changed meanwhile. */
    bool failed; /* It is tried again and again, and the log says so only once. */
    struct run *run;
    struct controldata control;
    struct wal_shape shape;
    struct pg_position start;
    uint64_t end_lsn;           /* Of the last segment. */
    struct pg_position flushed; /* The last word of a primary that this daemon saw running. */
    uint64_t cut_off_lsn; /* The WAL ends here, and the rest of the segments is half a record. */
    uint64_t least_lsn;   /* The search begins near this end, and must get there; 0: at `start`. */

    /* For measure_confirm(). */
    uint64_t told_lsn;  /* The end on which the action was decided. */
    uint64_t found_lsn; /* 0: the search has failed. */
    local_step *confirmed;
};

/* True if the directory was last a primary's. Then it can go on as one, on the same timeline. */
bool measure_was_primary(const struct local *local);

/* Fills in the command that prints the control file. */
void measure_control_spec(const struct local *local, struct run_spec *spec);

void measure_start(struct local *local);
/* A step before any recovery (rules 34 and 35). Recovery takes damaged WAL for the end, and the
 * quick search begins behind most damage. So this reads all WAL since the checkpoint, unless that
 * was done. If it ends earlier, the action fails, and the facts tell the true end. */
void measure_confirm(struct local *local, local_step *next);

#endif
