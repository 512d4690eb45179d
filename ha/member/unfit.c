/*
 * A primary that lives and cannot serve, or that dies again and again: another node is better.
 *
 * pgctl/local/monitor/health/probe_uv.c tells what is wrong with the server, and here we decide for
 * how long that is borne. It gives way only if a node can replace it that lacks no more than may be
 * lost. If there is none, it stays: some sessions may still get their answers.
 *
 * No signal ends a process that waits for its disk. So the next primary has to wait for the end of
 * the lease anyway, and the server is not killed before that. It only sends no more rounds. If the
 * disk comes back before the grant is revoked, the rounds go on, and nothing has happened.
 *
 * A server that only refuses log-ins still serves its old sessions. So a primary counts as unfit
 * for that only when it does give way, and a standby stays a candidate: one cause may hit them all.
 */
#include <stdio.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

/* Even if nothing is to be started in place: a disk may stand still for some seconds. */
#define SILENT_LEAST_MS 10000

#define DEATHS_MS 300000 /* Three deaths within this time are too many. */

/* A refusal that begins so soon after a primary gave way may have followed the clients here. */
#define SAME_CAUSE_MS 3600000

#define TURN_MS 5000  /* Between the restarts of standbys that one cause has hit. */
#define AWAY_MS 60000 /* A standby that does not stream is not waited for any longer. */

/* How long it has refused beyond the time that is borne; 0: it has not. A new role starts anew. */
static uint64_t refused_too_long_ms(const struct ha *ha, uint64_t now_ms)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t timeout_ms = ha->dynamic.primary_probe_timeout_ms;
    const uint64_t since_ms =
        u64_max(facts->unfit_since_ms, facts->in_recovery ? 0 : ha->log.phase_since_ms);

    return facts->unfit != PG_UNFIT_REFUSING || timeout_ms == 0
               ? 0
               : time_since(now_ms, since_ms + timeout_ms);
}

bool unfit_refuses(const struct ha *ha, uint64_t now_ms)
{
    return refused_too_long_ms(ha, now_ms) > 0;
}

/* The status of the member in this place if it is another standby; else NULL. */
static const struct ha_status *other_standby(const struct ha *ha, uint32_t place)
{
    const uint64_t id = ha->cluster.members[place].id;
    const struct ha_status *status = id == 0 || id == ha->self ? NULL : ha_fresh_status(ha, id);

    return status != NULL && !status->member.witness && id != cluster_grantee(&ha->cluster) ? status
                                                                                            : NULL;
}

static bool has_open_standby(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct ha_status *status = other_standby(ha, i);

        if (status != NULL && status->run == PG_RUN_UP && !status->nofailover &&
            !status->clients.are_shut_out) {
            return true;
        }
    }
    return false;
}

/* Why a primary that refuses every log-in stays; NULL: it gives way. */
static const char *why_refusal_is_borne(const struct ha *ha)
{
    if (ha->dynamic.pause || pause_is_set(ha)) {
        return "the cluster is paused";
    }
    if (ha->unfit.moved_ms != 0 &&
        time_since(ha->facts.unfit_since_ms, ha->unfit.moved_ms) < SAME_CAUSE_MS) {
        return "another primary stepped down less than an hour before, possibly for the same cause";
    }
    if (!candidates_have_replacement(ha)) {
        return "no other node may take over";
    }
    return has_open_standby(ha) ? NULL : "the replicas also refuse clients";
}

bool unfit_restart_cures(const struct ha *ha)
{
    const uint64_t over_ms = refused_too_long_ms(ha, ha->now_ms);
    uint64_t wait_ms = 0;

    /* With another cause, such as a limit of processes, it might not even start again. */
    if (over_ms == 0 || !ha->facts.lost_shared_memory || ha->dynamic.pause || ha_is_moving(ha)) {
        return false;
    }
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct ha_status *status = other_standby(ha, i);

        if (status != NULL && !status->streaming && !status->nostream) {
            wait_ms += AWAY_MS;
        }
        if (status != NULL && status->member.id < ha->self && status->clients.are_shut_out) {
            wait_ms += TURN_MS;
        }
    }
    return over_ms > wait_ms;
}

static bool has_whole_standby(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct ha_status *status = other_standby(ha, i);

        if (status != NULL && status->run == PG_RUN_UP && !status->nofailover &&
            status->lacked_tablespaces == PG_LACKS_NONE) {
            return true;
        }
    }
    return false;
}

/* A tablespace that no possible primary has, as one on a scratch disk, speaks against no node. */
static bool lacks_more_than_others(const struct ha *ha)
{
    const uint64_t primary_lacks = ha->unfit.primary_lacks;

    return has_whole_standby(ha) ||
           (primary_lacks != 0 && (ha->facts.lacked_tablespaces & ~primary_lacks) != 0);
}

/* A primary that can make no temporary tables serves all the rest. So it counts as unfit only when
 * it does give way, and that needs a standby which lacks nothing. A new role starts anew. */
static bool gives_way_for_lack(const struct ha *ha, uint64_t now_ms)
{
    const uint64_t timeout_ms = ha->dynamic.primary_probe_timeout_ms;
    const uint64_t since_ms = u64_max(ha->facts.unfit_since_ms, ha->log.phase_since_ms);

    if (!ha_is_mine(ha)) {
        return false;
    }
    return ha->unfit.epoch == ha->cluster.last.epoch ||
           (timeout_ms != 0 && time_since(now_ms, since_ms) >= timeout_ms && !ha->dynamic.pause &&
            !pause_is_set(ha) && has_whole_standby(ha) && candidates_have_replacement(ha));
}

bool unfit_is_known(const struct ha *ha, uint64_t now_ms)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t timeout_ms = ha->dynamic.primary_probe_timeout_ms;

    if (facts->unfit == PG_FIT || facts->unfit == PG_UNFIT_SHUTTING) {
        return facts->unfit != PG_FIT; /* No smart shutdown is taken back. */
    }
    if (facts->unfit == PG_UNFIT_BROKEN && facts->in_recovery) {
        return true; /* No standby is granted in the hope that its files come back. */
    }
    if (facts->unfit == PG_UNFIT_REFUSING) {
        return !facts->in_recovery && ha_is_mine(ha) && unfit_refuses(ha, now_ms) &&
               (ha->unfit.epoch == ha->cluster.last.epoch || why_refusal_is_borne(ha) == NULL);
    }
    if (facts->unfit == PG_UNFIT_LACKING) {
        return facts->in_recovery ? lacks_more_than_others(ha) : gives_way_for_lack(ha, now_ms);
    }
    if (facts->unfit == PG_UNFIT_BROKEN && facts->data == PG_DATA_BROKEN) {
        return timeout_ms != 0; /* Files that are gone do not come back. */
    }
    /* Storage does not recover on all nodes at once, and then it has work waiting. */
    if (facts->unfit == PG_UNFIT_SILENT && ha->unfit.excused_ms != 0 &&
        time_since(now_ms, ha->unfit.excused_ms) < timeout_ms) {
        return false;
    }
    return timeout_ms != 0 && time_since(now_ms, facts->unfit_since_ms) >= timeout_ms;
}

static void give_way(struct ha *ha, const char *why)
{
    ASSERT(ha->cluster.last.node == ha->self && ha->cluster.last.epoch != 0);
    ha->unfit.epoch = ha->cluster.last.epoch;
    text_copy_cut(ha->unfit.why, sizeof ha->unfit.why, why);
}

/* Nobody gets an answer out of it: a new start may help, even if it is the only server. */
static bool is_silent_for_long(const struct ha *ha)
{
    const uint64_t patience_ms = u64_max(ha->dynamic.primary_start_timeout_ms, SILENT_LEAST_MS);

    return ha->facts.unfit == PG_UNFIT_SILENT && unfit_is_known(ha, ha->now_ms) &&
           time_since(ha->now_ms, ha->facts.unfit_since_ms) >= patience_ms;
}

static bool is_unkillable(const struct ha *ha)
{
    return ha->facts.unfit == PG_UNFIT_SILENT && ha->facts.waits_for_disk;
}

bool unfit_lets_lease_end(const struct ha *ha)
{
    return is_unkillable(ha) && !ha->dynamic.pause && !pause_is_set(ha) &&
           unfit_is_known(ha, ha->now_ms) && candidates_have_replacement(ha);
}

enum unfit_remedy unfit_choose_remedy(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    ASSERT(ha_is_mine(ha) && ha->cluster.phase == CLUSTER_SERVING);
    if (facts->unfit == PG_UNFIT_SHUTTING) {
        return UNFIT_STOP;
    }
    if (unfit_lets_lease_end(ha)) {
        give_way(ha, facts->why_unfit); /* Otherwise it would be granted again. */
    } else if (ha->unfit.epoch == ha->cluster.last.epoch && !unfit_is_known(ha, ha->now_ms)) {
        ha->unfit.epoch = 0; /* Its disk is back in time. */
    }
    /* People may want a pause that has not begun yet. */
    if (is_unkillable(ha) || ha->dynamic.pause) {
        return UNFIT_BEAR;
    }
    if (unfit_is_known(ha, ha->now_ms) && candidates_have_replacement(ha)) {
        give_way(ha, facts->why_unfit);
        return facts->unfit == PG_UNFIT_SILENT ? UNFIT_KILL : UNFIT_STOP;
    }
    return is_silent_for_long(ha) ? UNFIT_KILL : UNFIT_BEAR;
}

bool unfit_note_death(struct ha *ha)
{
    const uint64_t first_ms = ha->unfit.died_ms[0];
    const bool too_often = first_ms != 0 && time_since(ha->now_ms, first_ms) < DEATHS_MS;
    char why[PG_TEXT_SIZE];

    ha->unfit.died_ms[0] = ha->unfit.died_ms[1];
    ha->unfit.died_ms[1] = ha->now_ms;
    if (too_often) {
        (void)snprintf(
            why, sizeof why, "it died or did not start three times within %llu s",
            (unsigned long long)(time_since(ha->now_ms, first_ms) / 1000));
        give_way(ha, why);
    }
    return too_often;
}

/* Each node keeps this itself, because the node that gave way may be rebooted. */
static void note_moves(struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;
        const struct ha_status *status = id == 0 ? NULL : ha_known_status(ha, id);

        if (status != NULL && status->unfit_epoch > ha->unfit.moved_epoch &&
            status->unfit_epoch < ha->cluster.last.epoch) {
            ha->unfit.moved_epoch = status->unfit_epoch;
            ha->unfit.moved_ms = ha->now_ms;
        }
    }
}

static void tell_borne_refusal(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha_is_mine(ha) && !facts->in_recovery && unfit_refuses(ha, ha->now_ms) &&
        ha->unfit.told_ms != facts->unfit_since_ms && !unfit_is_known(ha, ha->now_ms)) {
        ha->unfit.told_ms = facts->unfit_since_ms;
        ha_note(
            ha, HA_NOTE_UNFIT, facts->start_epoch, ha->self, "it stays primary, because %s; %s",
            why_refusal_is_borne(ha), facts->why_unfit);
    }
}

static void note_slow_disks(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    /* One that gives way is being stopped, or has let its lease go. */
    if (ha->unfit.epoch == ha->cluster.last.epoch || !slow_disks_excuse(ha)) {
        return;
    }
    ha->unfit.excused_ms = ha->now_ms;
    if (ha->unfit.told_ms != facts->unfit_since_ms &&
        time_since(ha->now_ms, facts->unfit_since_ms) >= ha->dynamic.primary_probe_timeout_ms) {
        ha->unfit.told_ms = facts->unfit_since_ms;
        ha_note(
            ha, HA_NOTE_UNFIT, facts->start_epoch, ha->self,
            "it stays primary, because a sync on its disk takes %llu ms, and no node with a faster "
            "disk may take over; %s",
            (unsigned long long)facts->disk_sync_took_ms, facts->why_unfit);
    }
}

/* What people and the leader are told. It stays until the server is fit again, or another epoch has
 * begun. The files of initdb are not started before the first grant, so nothing would end it there.
 */
void unfit_tick(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t last = ha->cluster.last.node;
    const struct ha_status *primary = last == 0 ? NULL : ha_known_status(ha, last);

    if (primary != NULL && primary->lacked_tablespaces != 0) {
        ha->unfit.primary_lacks = primary->lacked_tablespaces;
    }
    note_moves(ha);
    tell_borne_refusal(ha);
    note_slow_disks(ha);
    if (unfit_is_known(ha, ha->now_ms)) {
        if (!text_equal(ha->unfit.why, facts->why_unfit)) {
            text_copy_cut(ha->unfit.why, sizeof ha->unfit.why, facts->why_unfit);
            ha_note(
                ha, HA_NOTE_UNFIT, facts->start_epoch, ha->self, "%s%s", facts->why_unfit,
                facts->in_recovery || facts->unfit == PG_UNFIT_SHUTTING ||
                        candidates_have_replacement(ha)
                    ? ""
                    : "; it stays primary, because no other node may take over");
        }
    } else if (
        (facts->run == PG_RUN_UP || ha->cluster.last.epoch == 0) &&
        (ha->unfit.epoch == 0 || ha->unfit.epoch != ha->cluster.last.epoch)) {
        ha->unfit.why[0] = '\0';
    }
}
