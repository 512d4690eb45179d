/*
 * pgctl/local/monitor/health/slot_drop_uv.h - replaces a slot that fills the disk by a physical
 * slot of its name, which retains no WAL. slot_space_uv.c says which slot, and when.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SLOT_DROP_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SLOT_DROP_UV_H

#include "pgctl/local/local_impl_uv.h"

struct slot_victim {
    char name[PG_NAME_SIZE];
    bool is_copy;
    uint64_t restart_lsn; /* The slot stays if its consumer has advanced beyond this meanwhile. */
    uint64_t confirmed_lsn;
    uint64_t retained_bytes;
    uint64_t free_bytes;
};

/* `next` is called when the attempt has ended, unless the session of the watch is closed before.
 * False if nothing was sent. A failure is logged. */
bool slot_drop_begin(struct local *local, const struct slot_victim *victim, local_step *next);

/* The name of a slot whose attempt has ended without a known result; NULL: there is none. */
const char *slot_drop_in_doubt(const struct local *local);

enum slot_drop_found {
    SLOT_DROP_FOUND_NOTHING,
    SLOT_DROP_FOUND_PLACEHOLDER,
    SLOT_DROP_FOUND_SLOT,
};

/* Finishes that attempt with what a later look has found. True if a statement was sent, and then
 * `next` is called as above. */
bool slot_drop_settle(struct local *local, enum slot_drop_found found, local_step *next);

/* True once after each drop on a primary. Only a checkpoint removes the WAL. */
bool slot_drop_takes_checkpoint(struct local *local);

void slot_drop_forget(struct local *local);

#endif
