/*
 * Whether this replica gets WAL, and what is done if it never will.
 *
 * A replica that gets none while the primary writes answers reads with old data: it is no longer
 * healthy. While there is no primary nobody gets any, and the replicas go on serving reads. In a
 * standby cluster the replicas are measured against their leader. A replica that is isolated cannot
 * know whether a primary writes, so it is healthy only for a limited time.
 *
 * If the primary has removed WAL that a replica needs, nothing but a new copy helps. The replica
 * holds nothing that the primary lacks, so it is cloned without being asked. One node at a time
 * does it: the copy loads the primary, and the others still serve and may still take over. A node
 * that fails or needs the next copy soon waits longer each time. The same goes for a replica whose
 * files are damaged, see damage.c, or whose disk stays full, see space.c.
 *
 * No clone that nobody has asked for begins in a pause. It keeps the old files until the new ones
 * are whole. If it cannot, it begins only while two other nodes run with whole data.
 */
#include "base/assert.h"
#include "base/name.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "ha/member/member.h"
#include "ha/member/space_wait.h"
#include "ha/wal_loss.h"

#define STARVED_MS 10000 /* Statuses and facts are a second old, and a receiver may reconnect. */

#define ISOLATED_MS 30000

#define FIRST_STATUS_MS 2000 /* By then a new daemon has heard where the primary's WAL ends. */

/* A new copy has to be up before the next node is cloned. One that does not start is not waited for
 * any longer. */
#define START_MS 60000

#define SPARE_COPIES 2 /* One may be lost during the clone. */

#define MINUTE_MS      60000
#define PAUSE_FIRST_MS 60000
#define PAUSE_MOST_MS  3600000
#define FORGET_MS      (UINT64_C(24) * PAUSE_MOST_MS)

/* A standby leader may lack WAL like any other standby. */
static bool serves(const struct ha *ha)
{
    return ha_is_granted(ha) && !ha->cluster.last.standby;
}

static bool is_replica(const struct ha *ha)
{
    return ha->cluster.phase == CLUSTER_SERVING && !serves(ha) && ha->facts.run == PG_RUN_UP &&
           ha->facts.in_recovery;
}

static bool lacks_wal(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, cluster_grantee(&ha->cluster));

    /* The archive gets whole segments. */
    const bool is_patient = ha->settings.nostream && ha->facts.restores_wal;

    return is_replica(ha) && !ha_is_granted(ha) && !is_patient && primary != NULL &&
           (primary->writable || (ha->cluster.last.standby && primary->run == PG_RUN_UP)) &&
           primary->position.lsn > ha->facts.position.lsn;
}

/* What a backup brought may need WAL of the primary before it accepts connections. */
static bool lacks_wal_for_ever(const struct ha *ha)
{
    return ha->facts.wal_missing &&
           (is_replica(ha) || (ha->cluster.phase == CLUSTER_SERVING && !serves(ha) &&
                               ha->facts.run == PG_RUN_STARTING));
}

static uint64_t pause_left_ms(const struct ha *ha)
{
    return turn_backoff_ms(&ha->supply.turn, PAUSE_FIRST_MS, PAUSE_MOST_MS, ha->now_ms);
}

/* A replica that streams is on the line of the primary, and lacks no WAL for ever. */
bool supply_runs_with_whole_data(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && !ha_is_absent(ha, node) && status->data == PG_DATA_VALID &&
           status->state == HA_STATE_RUNNING && !status->leaving && !status->wants_clone &&
           status->why_unfit[0] == '\0' &&
           (node == cluster_grantee(&ha->cluster) ||
            (status->streaming && status->follows_epoch == ha->cluster.epoch));
}

/* A stop makes the server forget why it was stuck, but all else is checked until the files go. */
static bool is_cloned_for_space(const struct ha *ha)
{
    const bool has_begun = supply_needs_copy(ha) && ha->supply.is_for_space;

    return (has_begun || space_is_overdue(ha)) && space_why_kept(ha) == NULL;
}

bool supply_has_spare_copies(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;

        count += id != 0 && id != ha->self && supply_runs_with_whole_data(ha, id) ? 1 : 0;
    }
    return count >= SPARE_COPIES || is_cloned_for_space(ha);
}

bool supply_keeps_commits(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;

    return record->kept_epoch != 0 && record->kept_epoch == record->marker_epoch &&
           ha->facts.data != PG_DATA_PARTIAL;
}

const char *supply_why_held_back(const struct ha *ha, enum pg_action_kind kind)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha->reinit.wanted || facts->data == PG_DATA_EMPTY) {
        return NULL;
    }
    if (wal_loss_holds(ha)) {
        return "it may have the only copy of some commits, because a primary has lost WAL: run "
               "`" WORDS_REINIT "` to discard them";
    }
    if (supply_keeps_commits(ha)) {
        return facts->record.is_kept_alone
                   ? "it may have the only copy of commits that it acknowledged without a replica: "
                     "see `" CTL_NAME " lost`, copy its data directory, and then run `" WORDS_REINIT
                     "`"
                   : "it may have the only copy of commits that the primary lost in a revert to a "
                     "snapshot: copy its data directory, and then run `" WORDS_REINIT "`";
    }
    if (ha->dynamic.pause && ha->dynamic.operation.kind[0] != '\0') {
        return "it cannot follow the primary until the command that paused the cluster has "
               "finished";
    }
    if (ha->dynamic.pause) {
        return "it cannot follow the primary, and is not rebuilt while the cluster is paused: run "
               "`" CTL_NAME " resume` or `" WORDS_REINIT "`";
    }
    return kind == PG_ACTION_CLONE && facts->why_not_kept[0] != '\0' &&
                   facts->data != PG_DATA_PARTIAL && !supply_has_spare_copies(ha)
               ? facts->why_not_kept
               : NULL;
}

bool supply_holds_back(struct ha *ha, enum pg_action_kind kind)
{
    const char *why = supply_why_held_back(ha, kind);

    if (why != NULL) {
        text_copy_cut(ha->why_failed, sizeof ha->why_failed, why);
    }
    return why != NULL;
}

static bool needs_clone(const struct ha *ha)
{
    return ((lacks_wal_for_ever(ha) && !space_forbids_clone(ha)) || damage_is_found(ha) ||
            is_cloned_for_space(ha)) &&
           ha->dynamic.clone_without_wal;
}

static bool wants_clone(const struct ha *ha)
{
    return needs_clone(ha) && pause_left_ms(ha) == 0 &&
           supply_why_held_back(ha, PG_ACTION_CLONE) == NULL;
}

/* People read it as long as the replica does not stream. */
static void explain(struct ha *ha)
{
    struct text text;

    if (needs_clone(ha) && supply_holds_back(ha, PG_ACTION_CLONE)) {
        if (supply_why_held_back(ha, PG_ACTION_CLONE) == ha->facts.why_not_kept) {
            space_wait_explain(ha, pause_left_ms(ha));
        }
        return;
    }
    if (!lacks_wal_for_ever(ha)) {
        return;
    }
    text_init(&text, ha->why_failed, sizeof ha->why_failed);
    text_add(&text, "the primary has removed WAL that it needs; ");
    if (!ha->dynamic.clone_without_wal) {
        text_add(&text, "`pgbatonctl reinit` rebuilds the node");
    } else if (space_forbids_clone(ha)) {
        text_addf(
            &text, "it ran out of disk space, and is not cloned automatically while %s",
            space_why_kept(ha));
    } else if (pause_left_ms(ha) > 0) {
        text_addf(
            &text,
            "it was cloned recently, so the next clone is delayed by up to %u min, unless you run "
            "`pgbatonctl reinit`",
            (unsigned)((pause_left_ms(ha) - 1) / MINUTE_MS + 1));
    } else {
        text_add(&text, "it is waiting to be cloned");
    }
}

static bool is_clone_over(const struct ha *ha)
{
    const struct ha_supply *supply = &ha->supply;

    if (!supply->is_copied && ha->action.kind != PG_ACTION_CLONE &&
        supply_why_held_back(ha, PG_ACTION_CLONE) != NULL) {
        return true; /* Things have changed while its server stopped. */
    }
    if (!supply->is_copied && ha->action.kind != PG_ACTION_CLONE && supply->is_for_space &&
        space_why_kept(ha) != NULL) {
        return true;
    }
    /* The next primary may still have what the last one has removed. */
    return supply->clone_epoch != ha->cluster.epoch ||
           (supply->is_copied && ((ha->facts.run == PG_RUN_UP && ha->facts.sql_ok) ||
                                  time_since(ha->now_ms, supply->turn.last_ms) >= START_MS));
}

/* A receiver says that it streams before the primary has refused it. It asks for a whole segment,
 * so one that is served soon has all that was replayed. */
static bool is_fed(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool has_more = ha->supply.lsn != 0 && facts->position.lsn > ha->supply.lsn;
    const bool is_served = pg_is_streaming(facts) && facts->received_lsn >= facts->replayed_lsn;

    return (is_served && (has_more || !lacks_wal(ha))) || (facts->restores_wal && has_more);
}

/* A former primary that is cut off together with this replica is frozen or stopped by now. */
static bool hears_primary(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, cluster_grantee(&ha->cluster));

    return primary != NULL && !ha_is_granted(ha) && primary->state == HA_STATE_RUNNING &&
           (primary->writable || ha->cluster.last.standby);
}

static bool hears_majority(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        count += member->voter && ha_is_connected(ha, member->id);
    }
    return 2 * count > ha_count_voters(ha);
}

/* A receiver says that it streams for a minute after its link is gone, so only new WAL counts. */
static bool has_contact(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool has_more = ha->supply.lsn != 0 && facts->position.lsn > ha->supply.lsn;

    return (has_more && (pg_is_streaming(facts) || facts->restores_wal)) || hears_primary(ha) ||
           hears_majority(ha);
}

void supply_tick(struct ha *ha)
{
    struct ha_supply *supply = &ha->supply;

    if (!lacks_wal(ha)) {
        supply->hungry_ms = 0;
    } else if (supply->hungry_ms == 0 || ha->facts.position.lsn != supply->lsn) {
        supply->hungry_ms = ha->now_ms;
    }
    if (is_fed(ha)) {
        supply->fed_start_id = ha->facts.start_id;
    }
    if (has_contact(ha)) {
        supply->contact_ms = ha->now_ms;
    }
    supply->lsn = ha->facts.position.lsn;
    if (damage_holds(ha) || ha->facts.writable) { /* What serves as the primary was a good copy. */
        supply->copy_count = 0;
    }
    space_tick(ha, lacks_wal_for_ever(ha));
    explain(ha);
    time_watch(&supply->turn.wish_ms, wants_clone(ha), ha->now_ms);
    if (is_clone_over(ha)) {
        supply->clone_epoch = 0;
    }
}

bool supply_is_cut_off(const struct ha *ha, uint64_t now_ms)
{
    return time_has_lasted(ha->supply.hungry_ms, STARVED_MS, now_ms);
}

bool supply_is_stale(const struct ha *ha, uint64_t now_ms)
{
    const struct pg_facts *facts = &ha->facts;
    const bool was_fed = ha->supply.fed_start_id == facts->start_id;
    const bool cannot_know = time_since(now_ms, ha->start_ms) < FIRST_STATUS_MS &&
                             ha_fresh_status(ha, cluster_grantee(&ha->cluster)) == NULL;

    /* A replica that has diverged may be ahead of the primary, so it does not seem to lack WAL. */
    return supply_is_cut_off(ha, now_ms) || (cannot_know && !was_fed) ||
           ha->standby.diverged_epoch != 0 ||
           (ha->supply.hungry_ms != 0 && (facts->wal_missing || !was_fed));
}

/* A new daemon does not know for how long this has lasted, so a restart grants no new period. */
bool supply_is_isolated(const struct ha *ha, uint64_t now_ms)
{
    return ha->supply.contact_ms == 0 ? time_since(now_ms, ha->start_ms) >= FIRST_STATUS_MS
                                      : time_since(now_ms, ha->supply.contact_ms) >= ISOLATED_MS;
}

bool supply_wishes(const struct ha *ha)
{
    return ha->supply.turn.wish_ms != 0;
}

bool supply_is_being_cloned(const struct ha *ha)
{
    return ha->supply.clone_epoch != 0;
}

bool supply_needs_copy(const struct ha *ha)
{
    return ha->supply.clone_epoch != 0 && !ha->supply.is_copied;
}

/* Whoever is being cloned, and among those that wait the one with the lowest id. */
static bool is_another_first(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;
        const struct ha_status *status = id == 0 ? NULL : ha_fresh_status(ha, id);

        if (status != NULL && id != ha->self &&
            (status->state == HA_STATE_CREATING_REPLICA ||
             (status->wants_clone && id < ha->self))) {
            return true;
        }
    }
    return false;
}

bool supply_has_turn(const struct ha *ha)
{
    return turn_is_announced(&ha->supply.turn, ha->now_ms) && !is_another_first(ha);
}

void supply_begin_clone(struct ha *ha)
{
    struct ha_supply *supply = &ha->supply;

    ASSERT(supply->clone_epoch == 0);
    if (time_since(ha->now_ms, supply->turn.last_ms) >= FORGET_MS) {
        supply->turn.count = 0;
    }
    turn_begin(&supply->turn, ha->now_ms);
    supply->is_for_space = is_cloned_for_space(ha);
    supply->clone_epoch = ha->cluster.epoch;
    supply->is_copied = false;
}

const char *supply_why_cloned(const struct ha *ha, const char *otherwise)
{
    return ha->supply.is_for_space ? "it has had no disk space to replay WAL for five minutes"
                                   : otherwise;
}

void supply_clone_ended(struct ha *ha, bool succeeded)
{
    ASSERT(supply_needs_copy(ha));
    ha->supply.turn.last_ms = ha->now_ms;
    ha->supply.is_copied = succeeded;
    if (!succeeded) {
        ha->supply.clone_epoch = 0; /* It is the turn of the others. */
    }
    if (!succeeded && ha->facts.why_not_kept[0] != '\0') {
        ha->supply.turn.count = 0; /* It waits for room or for spare copies, and for no time. */
    }
}

/* The pauses are for copies that the daemon makes by itself. An operator begins anew. */
void supply_note_copy(struct ha *ha)
{
    ha->supply.copy_count = ha->reinit.wanted ? 1 : ha->supply.copy_count + 1;
    ha->supply.copied_epoch = ha->action.epoch;
    ha->supply.copied_ms = ha->now_ms;
}

/* The second one is made at once: another method of the settings may have its turn. */
bool supply_may_copy(const struct ha *ha)
{
    const struct ha_supply *supply = &ha->supply;

    return supply->copy_count < 2 ||
           time_since(ha->now_ms, supply->copied_ms) >=
               time_pause(PAUSE_FIRST_MS, supply->copy_count - 1, PAUSE_MOST_MS);
}
