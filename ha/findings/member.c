/*
 * Why a member does not run as it should, as its status shows. A member is in one state, so one
 * finding tells of that. What the member has found itself comes beside it.
 */
#include "base/assert.h"
#include "base/revision.h"
#include "base/text.h"
#include "base/time.h"
#include "base/when.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/wal_loss.h"

#define STREAM_MS 5000
#define STEP_MS   10000

static const char *or_its_log(const char *why)
{
    return why[0] == '\0' ? "check its log" : why;
}

/* --- A server that does not run. --- */

/* A member with a timeline that no grant has begun, and that the primary lacks; NULL: none. */
static const struct ha_status *find_promoted_by_hand(const struct ha *ha)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    for (uint32_t i = 0; i < ha->raft.member_count && primary != NULL; i++) {
        const struct ha_status *status = ha_known_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->position.timeline > primary->position.timeline &&
            status->position.timeline > ha->cluster.served.served_at.timeline) {
            return status;
        }
    }
    return NULL;
}

static void collect_left_stopped(const struct ha *ha, struct findings *found)
{
    const struct ha_status *promoted = find_promoted_by_hand(ha);
    struct finding one;

    if (ha_find_operation(ha).kind[0] != '\0') {
        finding_make(&one, FINDING_STOPPED_IN_PAUSE);
        one.remedy[0] = '\0'; /* The operation has stopped it, and has its own advice. */
        findings_put(found, &one);
    } else if (promoted == NULL) {
        findings_add(found, FINDING_STOPPED_IN_PAUSE);
    } else {
        findings_add(found, FINDING_PROMOTED_BY_HAND, promoted->member.name);
    }
}

static void collect_stopped(const struct ha_status *status, struct findings *found)
{
    switch (status->state) {
    case HA_STATE_INITDB_FAILED:
    case HA_STATE_CUSTOM_BOOTSTRAP_FAILED:
        findings_add(found, FINDING_BOOTSTRAP_FAILED, or_its_log(status->why_failed));
        return;
    case HA_STATE_START_FAILED:
    case HA_STATE_RESTART_FAILED:
        findings_add(found, FINDING_START_FAILED, or_its_log(status->why_failed));
        return;
    case HA_STATE_CRASHED:
        findings_add(found, FINDING_SERVER_CRASHED, or_its_log(status->why_failed));
        return;
    case HA_STATE_STOPPED:
    case HA_STATE_STOP_FAILED:
        /* Without a step or a failure it only waits for a primary. */
        if (status->progress[0] != '\0' && status->progressed_ago_ms >= STEP_MS) {
            findings_add(
                found, FINDING_NO_PROGRESS, finding_number(status->progressed_ago_ms / 1000),
                status->progress);
        } else if (status->why_failed[0] != '\0') {
            findings_add(found, FINDING_SERVER_STOPPED, status->why_failed);
        }
        return;
    case HA_STATE_STARTING:
        if (status->why_failed[0] != '\0') {
            findings_add(found, FINDING_STARTS_AGAIN, status->why_failed);
        }
        return;
    case HA_STATE_INITDB:
    case HA_STATE_CUSTOM_BOOTSTRAP:
    case HA_STATE_CREATING_REPLICA:
    case HA_STATE_RUNNING:
    case HA_STATE_CUSTOM_BOOTSTRAP_STARTING:
    case HA_STATE_RESTARTING:
    case HA_STATE_STOPPING:
    case HA_STATE_SUSPENDED:
    case HA_STATE_UNKNOWN:
        return;
    }
    UNREACHABLE();
}

/* --- A standby. --- */

/* After a change of the primary it takes a moment until the replicas stream from the new one. */
static bool should_stream(const struct ha *ha)
{
    return ha->cluster.phase == CLUSTER_SERVING &&
           ha_fresh_status(ha, ha->cluster.last.node) != NULL &&
           time_since(ha->now_ms, ha->log.phase_since_ms) >= STREAM_MS;
}

/* An archive can be asked nothing. That the other site goes on from the WAL of this one shows only
 * when a timeline of that site arrives. */
static bool is_on_own_timeline(const struct ha *ha, const struct ha_status *status)
{
    for (uint32_t i = 0; i < ha->cluster.history_count; i++) {
        const struct cluster_grant *grant = &ha->cluster.history[i];

        if (!grant->standby && grant->served &&
            grant->served_at.timeline == status->position.timeline) {
            return true;
        }
    }
    return false;
}

static void collect_standby(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *status = &member->status;
    const bool has_failed = status->why_failed[0] != '\0';
    const bool leads_in_vain = member->leader && !status->streaming && !has_failed;

    if (ha->cluster.phase == CLUSTER_REVOKED && status->pledged_epoch != ha->cluster.epoch &&
        has_failed) {
        findings_add(found, FINDING_WAL_END_UNKNOWN, status->why_failed);
    } else if (status->replay_paused) {
        findings_add(
            found, status->left_alone ? FINDING_REPLAY_PAUSED_BY_HAND : FINDING_REPLAY_PAUSED);
    } else if (leads_in_vain && !status->restores_wal && should_stream(ha)) {
        findings_add(found, FINDING_NO_WAL_FROM_SITE);
    } else if (
        leads_in_vain && status->restores_wal && ha->cluster.last.standby &&
        is_on_own_timeline(ha, status)) {
        findings_add(found, FINDING_NO_WAL_SINCE_DEMOTION);
    } else if (should_stream(ha) && !status->streaming && (!status->restores_wal || has_failed)) {
        findings_add(found, FINDING_NOT_STREAMING, or_its_log(status->why_failed));
    }
}

/* --- Any server. --- */

/* `progress` may repeat a finding. */
static void collect_waiting(const struct ha_status *status, struct findings *found)
{
    char sentence[sizeof status->progress];
    struct finding one;

    for (size_t at = 0; findings_next(found, &at, &one);) {
        if (text_equal(finding_sentence(&one, sentence, sizeof sentence), status->progress)) {
            return;
        }
    }
    findings_add(found, FINDING_SERVER_WAITS, status->progress);
}

/* False if the pause has nothing to do with the state of this primary. */
static bool collect_pause(
    const struct ha *ha, const struct ha_status *status, struct findings *found)
{
    const bool is_up = status->run == PG_RUN_UP;

    if (status->left_alone && status->replay_paused) {
        findings_add(found, FINDING_PRIMARY_RECOVERY_PAUSED);
    } else if (status->left_alone && is_up && status->in_recovery) {
        findings_add(found, FINDING_PRIMARY_IN_RECOVERY);
    } else if (
        status->left_alone && (is_up || !ha->dynamic.pause) && status->why_failed[0] != '\0') {
        findings_add(
            found, FINDING_PAUSE_STUCK, ha->dynamic.pause ? "begin" : "end", status->why_failed);
    } else if (status->guard_refuses_pause) {
        findings_add(found, FINDING_PAUSE_NEEDS_NEW_GUARD);
    } else {
        return false;
    }
    return true;
}

static void collect_server(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *status = &member->status;
    const bool is_up = status->run == PG_RUN_UP;

    if (status->state == HA_STATE_SUSPENDED) {
        findings_add(
            found, FINDING_SUSPENDED,
            status->suspension.by_clock ? "its clock jumped" : "it lost its majority");
        return;
    }
    if (status->watchdog_failed) {
        findings_add(found, FINDING_WATCHDOG_FAILED);
        return;
    }
    if (findings_have_trait(found, FINDING_CAUSE)) {
        return; /* Its state shows another symptom each second. */
    }
    if (is_up && status->why_unfit[0] != '\0') {
        findings_add(
            found, FINDING_CANNOT_SERVE, status->why_unfit,
            status->left_alone ? "resume the cluster; if its disk is hung, power off its machine, "
                                 "and run a failover"
                               : "start a node that can take over");
    } else if (is_up && status->progress[0] != '\0') {
        collect_waiting(status, found);
    } else if (member->leader && collect_pause(ha, status, found)) {
        return;
    } else if (is_up && status->in_recovery) {
        collect_standby(ha, member, found);
    } else if (member->leader && ha_is_changing_kind(ha) && status->why_failed[0] != '\0') {
        findings_add(found, FINDING_DEMOTION_FAILS, status->why_failed);
    } else if (status->left_alone && status->run == PG_RUN_STOPPED) {
        collect_left_stopped(ha, found);
    } else {
        collect_stopped(status, found);
    }
}

/* --- The data. --- */

static void collect_broken(const struct ha_status *status, struct findings *found)
{
    struct finding fault;
    struct finding held;
    const bool knows_why = findings_find(found, FINDING_DATA_FAULT, &fault);

    findings_add(
        found, FINDING_DATA_BROKEN, or_its_log(knows_why ? fault.text : ""),
        status->wants_clone ? "it is waiting to be cloned"
        : findings_find(found, FINDING_CLONE_HELD_BACK, &held)
            ? held.text
            : "if this cannot be fixed, and you do not need that data, move the data directory "
              "away, and the node is cloned");
}

static void collect_data(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *status = &member->status;
    const bool is_to_follow = ha->cluster.phase == CLUSTER_SERVING && !member->leader;

    if (status->data == PG_DATA_BROKEN) {
        collect_broken(status, found);
    } else if (status->was_reset) {
        findings_add(found, is_to_follow ? FINDING_WAL_RESET : FINDING_WAL_RESET_CANDIDATE);
    } else {
        findings_add(found, status->torn ? FINDING_DATA_TORN : FINDING_WAL_LOST);
    }
}

static bool is_held_after_loss(const struct ha *ha, const struct ha_status *status)
{
    return ha->cluster.phase == CLUSTER_SERVING && status->wal_loss.wall_ms != 0 &&
           status->state != HA_STATE_CREATING_REPLICA && wal_loss_divides_from_served(ha, status);
}

/* It stands for as long as there is a choice. */
static void collect_lost_wal(
    const struct ha *ha, const struct ha_status *status, struct findings *found)
{
    const uint64_t keeper = status->wal_loss.wall_ms == 0 ? 0 : wal_loss_find_keeper(ha);
    char time[WHEN_SIZE];

    if (keeper != 0) {
        when_print(status->wal_loss.wall_ms, ' ', time);
        findings_add(found, FINDING_PRIMARY_LOST_WAL, ha_name(ha, keeper), time);
    }
}

/* --- The daemon. --- */

static bool claims_another_name(const struct ha *ha, const struct ha_member_view *member)
{
    const struct cluster_member *rival =
        cluster_find_name(&ha->cluster, member->status.member.name);

    return rival != NULL && rival->id != member->id;
}

static bool has_other_system(const struct ha *ha, const struct ha_status *status)
{
    return status->data == PG_DATA_VALID && !status->leaving && status->system_identifier != 0 &&
           ha->cluster.system_identifier != 0 &&
           status->system_identifier != ha->cluster.system_identifier;
}

static void collect_absent(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *status = &member->status;
    const struct cluster_member *stored = cluster_find(&ha->cluster, member->id);

    if (stored != NULL && stored->level < CLUSTER_LEVEL) {
        findings_add(found, FINDING_UPGRADE_AWAITS_MEMBER, stored->name);
    }
    if (ha_find_stranger(ha, member->id) != NULL) {
        findings_add(found, FINDING_STORE_LOST);
    } else if (has_other_system(ha, status)) {
        findings_add(found, FINDING_DATA_OF_OTHER_CLUSTER);
    } else if (status->leaving) {
        findings_add(found, FINDING_DAEMON_STOPPED);
    } else {
        findings_add(found, FINDING_DAEMON_UNREACHABLE);
        /* A daemon that leaves lets them go on, and one that starts does too. */
        if (status->held != 0) {
            findings_add(found, FINDING_POOLER_HELD);
        }
    }
}

static void collect_state(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *status = &member->status;

    if (claims_another_name(ha, member)) {
        findings_add(found, FINDING_NAME_TAKEN, status->member.name);
    } else if (member->member.witness) {
        return;
    } else if (is_held_after_loss(ha, status)) {
        findings_add(
            found, status->wal_loss.is_kept ? FINDING_KEEPS_LOST_WAL : FINDING_WROTE_AFTER_LOSS);
    } else if (status->data == PG_DATA_BROKEN || status->was_reset || status->lost_wal) {
        collect_data(ha, member, found);
    } else {
        collect_server(ha, member, found);
    }
}

static bool has_test_passed_since(const struct ha *ha, uint64_t wall_ms)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_known_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->restore_test.passed_wall_ms > wall_ms) {
            return true;
        }
    }
    return false;
}

/* The timer of `backup test` may never choose this node again, so a test on any node counts. */
static bool is_outdated(const struct ha *ha, const struct ha_status *status, enum finding_code code)
{
    if (code == FINDING_BACKUP_TEST_FAILED) {
        return has_test_passed_since(ha, status->restore_test.failed_wall_ms);
    }
    return (code == FINDING_BACKUP_TEST_REFUSED || code == FINDING_BACKUP_TEST_OVERDUE) &&
           has_test_passed_since(ha, status->restore_test.refused_wall_ms);
}

/* A member that is down has to be mended first. What its clients would meet can wait. */
static void take_own(
    const struct ha *ha, const struct ha_status *status, bool runs, struct findings *found)
{
    const struct findings *own = &status->findings;
    struct finding one;

    for (size_t at = 0; findings_next(own, &at, &one);) {
        if ((runs || (one.traits & FINDING_RISK) == 0) && !is_outdated(ha, status, one.code)) {
            findings_put(found, &one);
        }
    }
    findings_merge_left_out(found, own);
}

void collect_member(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *status = &member->status;
    const bool runs = member->member.witness || status->state == HA_STATE_RUNNING;

    if (member->fresh && product_is_too_old(status->version)) {
        findings_add(found, FINDING_VERSION_TOO_OLD, status->version, PRODUCT_PREVIOUS_VERSION);
    }
    /* systemd starts such a daemon again and again, so its status stays fresh. A node that only has
     * an unused initdb is cloned as soon as a primary serves without a pause. */
    if (has_other_system(ha, status) && !ha->dynamic.pause &&
        ha->cluster.phase == CLUSTER_SERVING && (status->state == HA_STATE_STOPPED || runs)) {
        findings_add(found, FINDING_DATA_OF_OTHER_CLUSTER);
        return;
    }
    if (member->in_raft && cluster_find(&ha->cluster, member->id) == NULL) {
        findings_add(found, member->fresh ? FINDING_MEMBER_JOINING : FINDING_MEMBER_UNNAMED);
        return;
    }
    if (!member->fresh || (status->leaving && !ha_is_connected(ha, member->id))) {
        collect_absent(ha, member, found); /* What it has told is out of date. */
        return;
    }
    if (status->data == PG_DATA_BROKEN && status->state == HA_STATE_CREATING_REPLICA) {
        return; /* The copy repairs them. */
    }
    take_own(ha, status, runs, found);
    if (member->id == ha->cluster.served.node) {
        collect_lost_wal(ha, status, found);
    }
    collect_state(ha, member, found);
    if (runs) {
        collect_failover(ha, member, found);
        collect_peers(ha, member, found);
    }
}
