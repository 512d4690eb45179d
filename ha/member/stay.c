/*
 * A primary whose PostgreSQL has ended stays on its node, if a change of primary would lose what a
 * start in place keeps.
 *
 * A standby with all WAL serves sooner than a crash recovery ends. But WAL is not all that a
 * primary has: slots that are not copied, and segments that the archive lacks, are only there. So
 * the node of the primary says what it has, and the leader weighs that against the time for a
 * recovery (leader_why_stay()).
 */
#include "ha/member/member.h"

bool stay_is_by_hand(const struct ha *ha)
{
    return ha->by_hand_epoch != 0 && ha->by_hand_epoch >= ha->cluster.served.epoch;
}

/* The files tell it for a server that is no child of the guard. */
void stay_watch(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (facts->writable_start &&
        (facts->stopped_by_hand || (facts->crashed && facts->shut_down_cleanly) ||
         (facts->unfit == PG_UNFIT_SHUTTING && ha->grant.stopping_epoch != facts->start_epoch))) {
        ha->by_hand_epoch = facts->start_epoch;
    }
}

/* A reason holds through starts that fail, until this node gives way for them. */
enum ha_stay stay_find(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t epoch = ha->cluster.last.epoch;

    if (ha->cluster.served.node != ha->self || ha->unfit.epoch == epoch ||
        ha->grant.failed_epoch == epoch) {
        return HA_STAY_NO_REASON;
    }
    if (stay_is_by_hand(ha)) {
        return HA_STAY_BY_HAND;
    }
    if (ha->stopped.planned) {
        return HA_STAY_NO_REASON; /* People have asked this daemon for the stop. */
    }
    if (ha->dynamic.keeps_primary) {
        return HA_STAY_SETTING;
    }
    /* Until the files are read, the facts may be those of an earlier stop. */
    if (facts->run != PG_RUN_STOPPED || facts->wal_end.lsn == 0) {
        return HA_STAY_NO_REASON;
    }
    if (facts->uncopied_slot[0] != '\0') {
        return HA_STAY_SLOT;
    }
    return facts->wal_waits ? HA_STAY_ARCHIVE : HA_STAY_NO_REASON;
}
