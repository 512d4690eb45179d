/*
 * A replica whose disk is full cannot replay the DROP TABLE that would free its space. So it stays
 * full, however small the database has become, and only a clone in place of its files helps.
 *
 * Such a clone deletes the files first, so it is the last resort. This file says when it may;
 * supply.c gives the replica its turn, and holds each clone back in a pause.
 */
#include "ha/member/space.h"

#include "base/number.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/member/space_wait.h"

/* A server that ends again and again is seen at slightly different positions. */
#define PROGRESS_BYTES (UINT64_C(16) << 20)

#define SPARE_PARTS  10
#define SPARE_COPIES 2

static bool is_replica(const struct ha *ha)
{
    return !ha_is_granted(ha) && ha->facts.data == PG_DATA_VALID;
}

static uint64_t end_lsn(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return u64_max(facts->position.lsn, u64_max(facts->wal_end.lsn, ha->standby.started_end.lsn));
}

/* A start or a replay that is still at work may free space. */
static bool has_come_to_its_end(const struct pg_facts *facts)
{
    return facts->run == PG_RUN_STOPPED || (facts->run == PG_RUN_UP && facts->replay_idle);
}

/* The first position that a server tells is no progress. */
static bool has_passed(uint64_t *before_lsn, uint64_t lsn)
{
    *before_lsn = *before_lsn == 0 ? lsn : *before_lsn;
    return lsn >= *before_lsn + PROGRESS_BYTES;
}

static bool has_got_on(struct ha *ha)
{
    return has_passed(&ha->space.end_lsn, end_lsn(ha)) ||
           has_passed(&ha->space.replayed_lsn, ha->facts.replayed_lsn);
}

/* The reserve or a restartpoint may free some space after the primary has dropped the WAL. A new
 * daemon knows only that the disk is still low. */
static bool is_stuck(const struct ha *ha, bool lacks_wal)
{
    const struct pg_facts *facts = &ha->facts;

    return (facts->space.is_full && has_come_to_its_end(facts)) ||
           (lacks_wal && (ha->space.was_full || facts->space.is_low));
}

void space_tick(struct ha *ha, bool lacks_wal)
{
    const struct pg_facts *facts = &ha->facts;
    struct ha_space *space = &ha->space;

    if (!is_replica(ha) || damage_holds(ha) || space->data_dir_id != facts->record.data_dir_id) {
        *space = (struct ha_space){.data_dir_id = facts->record.data_dir_id};
        return;
    }
    space->was_full = space->was_full || facts->space.is_full;
    if (space->since_ms != 0 && has_got_on(ha)) {
        space->since_ms = 0;
    } else if (space->since_ms == 0 && is_stuck(ha, lacks_wal)) {
        space->since_ms = ha->now_ms;
        space->end_lsn = end_lsn(ha);
        space->replayed_lsn = facts->replayed_lsn;
    }
}

bool space_is_overdue(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return time_has_lasted(ha->space.since_ms, SPACE_STUCK_MS, ha->now_ms) &&
           (facts->wal_missing || (facts->space.is_full && facts->run != PG_RUN_STARTING));
}

/* --- Whether its files may go. --- */

static bool fits(uint64_t bytes, uint64_t room_bytes)
{
    return bytes + bytes / SPARE_PARTS <= room_bytes;
}

/* Only the sum of the tablespaces is known, so it has to fit on each volume that has one. */
static bool has_room_for(const struct pg_clone_room *room, const struct pg_clone_size *size)
{
    const uint64_t beside_bytes = room->has_tablespace_beside_data ? size->tablespace_bytes : 0;

    return fits(size->data_bytes + beside_bytes, room->data_bytes) &&
           fits(size->tablespace_bytes, room->tablespace_bytes);
}

static const char *why_no_fit(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, cluster_grantee(&ha->cluster));

    if (primary == NULL || primary->clone_size.data_bytes == 0) {
        return "the primary has not reported the size of its data";
    }
    return has_room_for(&ha->facts.space.room, &primary->clone_size)
               ? NULL
               : "the primary's data would not fit on its disk with 10 % to spare";
}

static bool is_delayed(const struct pg_facts *facts)
{
    return facts->has_apply_delay || facts->space.files_have_delay;
}

bool space_forbids_clone(const struct ha *ha)
{
    return ha->space.since_ms != 0 && (is_delayed(&ha->facts) || why_no_fit(ha) != NULL);
}

static bool runs_undamaged(const struct ha *ha, uint64_t node)
{
    return supply_runs_with_whole_data(ha, node) &&
           ha_fresh_status(ha, node)->clients.wrong_rows == HA_ROWS_SOUND;
}

/* The replica with the least WAL goes first, so that no commit loses a copy. If it has let its turn
 * pass, it is delayed or too small. Then this one goes, unless synchronous commits count on it. */
static bool may_pass_laggard(const struct ha *ha)
{
    return time_has_lasted(ha->space.since_ms, 2 * SPACE_STUCK_MS, ha->now_ms) &&
           !sync_counts_on_data(ha);
}

static bool is_full_copy(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && status->is_full_but_whole && !status->leaving &&
           status->state != HA_STATE_CREATING_REPLICA &&
           status->clients.wrong_rows == HA_ROWS_SOUND &&
           (status->position.lsn >= end_lsn(ha) || may_pass_laggard(ha));
}

static uint32_t count_other_copies(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;

        count += id != 0 && id != ha->self && (runs_undamaged(ha, id) || is_full_copy(ha, id));
    }
    return count;
}

bool space_awaits_end(const struct ha *ha)
{
    return supply_needs_copy(ha) && ha->supply.is_for_space && !ha->reinit.wanted &&
           ha->facts.data == PG_DATA_VALID &&
           (ha->facts.run != PG_RUN_STOPPED || !postgres_is_measured(ha));
}

const char *space_why_kept(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (is_delayed(facts)) {
        return "it is a delayed replica";
    }
    if (facts->run == PG_RUN_UP && (facts->replay_paused || facts->replay_conflicts)) {
        return "its replay is paused, or blocked by a query";
    }
    if (!runs_undamaged(ha, cluster_grantee(&ha->cluster))) {
        return "no primary with undamaged data is running";
    }
    if (!space_awaits_end(ha) && !standby_has_nothing_of_its_own(ha)) {
        return "it may have commits that the primary is missing";
    }
    if (why_no_fit(ha) != NULL) {
        return why_no_fit(ha);
    }
    if (count_other_copies(ha) < SPARE_COPIES) {
        return "fewer than two other nodes have undamaged data and all of its WAL";
    }
    return NULL;
}

const char *space_explain(const struct ha *ha)
{
    if (!space_is_overdue(ha) || supply_is_being_cloned(ha)) {
        return NULL;
    }
    if (!ha->dynamic.clone_without_wal) {
        return "remove_data_directory_on_missing_wal is off";
    }
    return ha->dynamic.pause ? "the cluster is paused" : space_why_kept(ha);
}

/* --- What the members tell each other. --- */

void space_report(const struct ha *ha, struct ha_status *status)
{
    const struct pg_facts *facts = &ha->facts;
    const bool is_still_stuck =
        ha->space.since_ms != 0 &&
        (facts->space.is_low || facts->wal_missing || supply_needs_copy(ha));

    status->lacks_space =
        is_replica(ha) && !damage_holds(ha) && (facts->space.is_full || is_still_stuck);
    status->is_full_but_whole = status->lacks_space && !facts->files_at_fault &&
                                facts->unfit != PG_UNFIT_BROKEN &&
                                facts->unfit != PG_UNFIT_LACKING &&
                                !datadir_has(ha, FLAW_TORN | FLAW_RESET | FLAW_DIVERGED) &&
                                standby_has_nothing_of_its_own(ha);
    status->clone_size = facts->space.size;
}

bool space_is_size_wanted(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && ha_is_granted(ha); i++) {
        const uint64_t id = ha->cluster.members[i].id;
        const struct ha_status *status = id == 0 || id == ha->self ? NULL : ha_fresh_status(ha, id);

        if (status != NULL && status->lacks_space) {
            return true;
        }
    }
    return ha->space.since_ms != 0;
}
