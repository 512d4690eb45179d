/*
 * ha/member/space.h - a replica that lacks the disk space to follow its primary. Pure.
 */
#ifndef PGBATON_HA_MEMBER_SPACE_H
#define PGBATON_HA_MEMBER_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "ha/state/message.h"

struct ha;

struct ha_space {
    uint64_t since_ms; /* Since when it has lacked space without progress; 0: it does not. */
    uint64_t end_lsn;  /* These two are as they were at that time. */
    uint64_t replayed_lsn;
    uint64_t data_dir_id; /* The files that all this is about. */
    bool was_full;        /* Since it last kept up with the primary. */
};

/* `lacks_wal`: the primary has removed WAL that this replica needs. */
void space_tick(struct ha *ha, bool lacks_wal);

/* True if it has been stuck for so long that it is cloned, unless space_why_kept() objects. */
bool space_is_overdue(const struct ha *ha);

/* True while it is stopped for such a clone, until its files have shown where its WAL ends. */
bool space_awaits_end(const struct ha *ha);

/* Why the files of a stuck replica must not be deleted for a clone; NULL: they may. */
const char *space_why_kept(const struct ha *ha);

/* True if a stuck replica is not cloned even if its WAL is gone, because it is delayed or the clone
 * would not fit. The primary may have dropped that WAL only because the replica was full. */
bool space_forbids_clone(const struct ha *ha);

/* Tells people why an overdue replica is not cloned; NULL: it is not overdue, or it is cloned. */
const char *space_explain(const struct ha *ha);

void space_report(const struct ha *ha, struct ha_status *status);

/* True if this node is stuck, or is the primary of one that is. Both sizes decide the clone. */
bool space_is_size_wanted(const struct ha *ha);

#endif
