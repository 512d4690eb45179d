#include "ha/report/view.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/crowd.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

/* People see a member as it last said it was for one ttl, within these limits. A status comes at
 * least once a second. */
#define FRESH_MIN_MS 2000
#define FRESH_MAX_MS 5000

#define LATE_STATUS_MS 1200

const char *ha_replication_state(bool streaming, bool restores_wal)
{
    if (streaming) {
        return "streaming";
    }
    return restores_wal ? "in archive recovery" : "";
}

static const char *replication_state(const struct pg_facts *facts)
{
    return facts->run == PG_RUN_UP && facts->in_recovery
               ? ha_replication_state(pg_is_streaming(facts), facts->restores_wal)
               : "";
}

/* Without a primary the lag is measured from the last one, because then somebody has to choose. */
static uint64_t leader_lsn(const struct ha *ha)
{
    const struct ha_status *primary =
        ha->cluster.phase == CLUSTER_SERVING ? ha_known_status(ha, ha->cluster.last.node) : NULL;

    return u64_max(candidates_last_lsn(ha), primary == NULL ? 0 : primary->position.lsn);
}

static bool is_suspect(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_known_status(ha, node);

    return status != NULL && status->clients.wrong_rows >= HA_ROWS_SUSPECT;
}

/* A clone inherits the doubts of the primary, and then no node has better rows. A primary of an
 * older version does not tell its own. Without a primary, the last word of the last one counts. */
static bool has_worse_rows(const struct ha *ha)
{
    const uint64_t primary = ha->cluster.last.node;

    return is_suspect(ha, ha->self) && (primary == ha->self || !is_suspect(ha, primary)) &&
           leader_all_have_level(ha, CLUSTER_LEVEL_SAFE_DEFAULTS);
}

void ha_health(const struct ha *ha, uint64_t now_ms, struct ha_health *health)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t epoch = ha->cluster.epoch;
    const bool serving = ha->cluster.phase == CLUSTER_SERVING && ha_is_granted(ha);
    /* Another node may have taken over with a proof while the lease here still runs. */
    const bool is_left = sync_standbys_prove(ha) &&
                         time_since(now_ms, ha->holder.completed_sent_ms) >= rounds_soon(ha);
    const bool has_lease = ha->holder.epoch == epoch && lease_holder_runs(&ha->holder, now_ms) &&
                           !is_left && !standstill_is_in_doubt(ha) && facts->guard_fenced < epoch &&
                           !facts->freeze.is_frozen;
    const bool lease =
        serving && !ha->raft.retired && (has_lease || (pause_stands(ha) && pause_is_free(ha)));
    const bool fit = !unfit_is_known(ha, now_ms);
    const bool cluster_known =
        time_since(now_ms, u64_max(ha->rounds.seen_ms, ha->start_ms)) < ha_ttl(ha) ||
        ha->raft.leader_id != 0;
    /* A standby that is cut off does not hear that commits wait for another one. */
    const bool is_waited_for = cluster_known && sync_waits_for(ha, ha->self);

    *health = (struct ha_health){
        .lease = lease,
        .primary = lease && fit && facts->run == PG_RUN_UP && facts->writable_start &&
                   facts->start_epoch == epoch && !facts->in_recovery &&
                   ha->grant.stopping_epoch != epoch && !sync_keeps_clients_off(ha, now_ms),
        .standby_leader =
            lease && ha->cluster.last.standby && facts->run == PG_RUN_UP && facts->in_recovery,
        .running = facts->run == PG_RUN_UP && !facts->mute && !facts->freeze.is_frozen &&
                   ha->action.kind != PG_ACTION_STOP,
        .awaits_replicas = crowd_is_to_wait(ha, now_ms),
        .ends_soon = logins_keep_balancers_off(ha),
        .replica = fit && facts->run == PG_RUN_UP && facts->in_recovery && !facts->mute &&
                   !facts->keeps_clients_out && !unfit_refuses(ha, now_ms) &&
                   ha->action.kind != PG_ACTION_PROMOTE && !snapshot_forbids_reads(ha),
        .streaming = pg_is_streaming(facts),
        .sync_standby = is_waited_for && !sync_is_quorum(ha),
        .quorum_standby = is_waited_for && sync_is_quorum(ha),
        .cut_off = supply_is_stale(ha, now_ms),
        .isolated = supply_is_isolated(ha, now_ms),
        .replay_stale = ha->pace.hung_ms >= REPLAY_STALE_MS,
        .wrong_rows = has_worse_rows(ha),
        .noloadbalance = status_takes_no_reads(ha),
        /* A daemon that has just started has not applied its log yet. */
        .pause_wanted = ha->dynamic.pause || (ha->cluster.pause_index == 0 && pause_is_set(ha)),
        .paused = ha->cluster.pause_index != 0 &&
                  (!serving || facts->run != PG_RUN_UP || pause_is_free(ha) ||
                   (pause_is_guarded(ha) && !(ha->dynamic.pause && ha->pause.free_refusals > 0))),
        .cluster_known = cluster_known,
        .unlocked = ha->cluster.phase != CLUSTER_SERVING,
        .witness = ha->settings.witness,
        .failsafe = lease && ha->holder.by_failsafe,
        .received_lsn = facts->received_lsn,
        .replayed_lsn = facts->replayed_lsn,
        .leader_lsn = leader_lsn(ha),
        .maximum_lag_bytes = ha->dynamic.maximum_lag_bytes,
        .replication_state = replication_state(facts),
        .tags = ha->settings.tags,
    };
}

/* A single node is synchronous only for the replica that it may get, so it lacks none. */
static bool has_other_server(const struct ha *ha, uint64_t id)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id != id && !ha_is_witness(ha, ha->raft.members[i].id)) {
            return true;
        }
    }
    return false;
}

/* A failover can take less time than a status stays fresh. The last word of the lost primary, that
 * it runs, is out of date as soon as another node has the grant. */
static bool was_replaced_unheard(const struct ha *ha, const struct ha_peer *peer, uint64_t now_ms)
{
    /* A standby leader keeps running through a switchover, so only its silence shows a loss. */
    const bool led = peer->status.writable || (peer->status.role == HA_ROLE_STANDBY_LEADER &&
                                               time_since(now_ms, peer->heard_ms) > LATE_STATUS_MS);

    return led && peer->status.run == PG_RUN_UP && peer->id != ha->self &&
           peer->id != ha->cluster.last.node && peer->heard_ms < ha->log.granted_ms &&
           ha->cluster.last.wall_ms >= ha->settings.start_wall_ms;
}

static void fill_member(
    const struct ha *ha, uint64_t id, uint64_t now_ms, struct ha_member_view *view)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, id);
    const uint64_t awaited = era_find_awaited(ha); /* This node may not know of taken votes. */

    *view = (struct ha_member_view){.id = id, .self = id == ha->self};
    if (member != NULL) {
        view->member = *member;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id == id) {
            view->in_raft = true;
            view->voter = awaited != 0 ? id == awaited : ha->raft.members[i].voter;
        }
    }
    view->leader = ha->cluster.phase == CLUSTER_SERVING && cluster_grantee(&ha->cluster) == id;
    view->sync_standby = sync_waits_for(ha, id) && !sync_is_quorum(ha);
    view->quorum_standby = sync_waits_for(ha, id) && sync_is_quorum(ha);
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_peer *peer = &ha->peers[i];

        if (peer->id == id && peer->heard_ms != 0) {
            view->known = true;
            view->heard_ago_ms = time_since(now_ms, peer->heard_ms);
            view->fresh =
                view->heard_ago_ms <= u64_min(u64_max(ha_ttl(ha), FRESH_MIN_MS), FRESH_MAX_MS) &&
                !was_replaced_unheard(ha, peer, now_ms);
            view->status = peer->status;
            if (member == NULL) {
                view->member = peer->status.member;
            }
        }
    }
    text_copy_cut(view->member.site, sizeof view->member.site, ha_site(ha, id));
    view->waits_for_none = view->leader && sync_waits_for_nobody(ha) && has_other_server(ha, id);
    if (view->self) { /* Only this node has the details, which no status carries. */
        view->status.findings = (struct findings){0};
        collect_own(ha, true, &view->status.findings);
    }
}

/* A node that has joined and never said its name. It is shown by its address, so that people can
 * remove it. */
static void add_unnamed(const struct ha *ha, uint64_t now_ms, struct ha_view *view)
{
    for (uint32_t i = 0; i < ha->raft.member_count && ha_settled(ha); i++) {
        const struct ha_raft_member *one = &ha->raft.members[i];
        struct ha_member_view *member = &view->members[view->member_count];

        if (view->member_count < CLUSTER_MEMBERS_MAX &&
            cluster_find(&ha->cluster, one->id) == NULL) {
            fill_member(ha, one->id, now_ms, member);
            text_copy_cut(member->member.name, sizeof member->member.name, one->address);
            view->member_count++;
        }
    }
}

static void sort_members(struct ha_view *view)
{
    ASSERT(view->member_count <= CLUSTER_MEMBERS_MAX);
    for (uint32_t i = 1; i < view->member_count; i++) {
        for (uint32_t j = i;
             j > 0 && strcmp(view->members[j - 1].member.name, view->members[j].member.name) > 0;
             j--) {
            const struct ha_member_view swap = view->members[j];

            view->members[j] = view->members[j - 1];
            view->members[j - 1] = swap;
        }
    }
}

/* As the leader would judge if it had to choose now. */
static void judge_members(const struct ha *ha, struct ha_view *view)
{
    struct choose_input input;
    enum choose_why_not why_not;

    candidates_begin(ha, candidates_moment(ha), &input);
    for (uint32_t i = 0; i < view->member_count; i++) {
        candidates_add(ha, &input, view->members[i].id);
        why_not = choose_judge(&input, &input.candidates[i]);
        view->members[i].takeover = choose_why_not_text(why_not);
        view->members[i].candidate = choose_why_not_lasts(why_not) == CHOOSE_PASSES;
    }
}

static bool has_newer_config(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_CONFIG_SET) {
            return true;
        }
    }
    return false;
}

void ha_view(const struct ha *ha, uint64_t now_ms, struct ha_view *view)
{
    view->cluster = &ha->cluster;
    view->self = ha->self;
    view->now_ms = now_ms;
    view->is_raft_leader = ha->raft.leader;
    view->raft_leader = ha->raft.leader_id;
    view->raft_term = ha->raft.term;
    view->log_epoch = ha_log_epoch(ha);
    view->applied_index = ha->log.applied_index;
    view->config_may_be_old = has_newer_config(ha);
    view->primary = ha->cluster.phase == CLUSTER_SERVING ? cluster_grantee(&ha->cluster) : 0;
    view->lease_runs = lease_holder_runs(&ha->holder, now_ms);
    view->lease_left_ms = time_since(ha->holder.expires_ms, now_ms);
    view->wanted_ttl_ms = ha->dynamic.ttl_ms;
    view->round_number = ha->holder.number;
    view->completed_number = ha->holder.completed_number;
    view->completed_ago_ms = time_since(now_ms, u64_max(ha->rounds.seen_ms, ha->start_ms));
    view->longest_silence_ms = silence_longest_ms(&ha->silence, now_ms, ha_ttl(ha));
    view->watched_ms = u64_min(time_since(now_ms, ha->start_ms), SILENCE_HOURS * SILENCE_HOUR_MS);
    view->no_grant_reason = explain_no_grant(ha, now_ms);
    view->needs_failover = era_needs_failover(ha);
    view->emptied_primary = era_find_emptied_primary(ha);
    view->names_newest = alone_is_unserved_behind(ha);
    view->facts = &ha->facts;
    view->wal_epoch = postgres_marker(ha);
    view->wal_end =
        ha->facts.run == PG_RUN_STOPPED ? ha->facts.wal_end.lsn : ha->facts.position.lsn;
    view->member_count = 0;
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (ha->cluster.members[i].id != 0) {
            fill_member(
                ha, ha->cluster.members[i].id, now_ms, &view->members[view->member_count++]);
        }
    }
    add_unnamed(ha, now_ms, view);
    sort_members(view);
    judge_members(ha, view);
    forecast_make(ha, &view->forecast);
    forecast_for_sites(ha, &view->sites);
    verdict_make(ha, view);
}

int64_t ha_server_reload_wall_ms(const struct ha *ha)
{
    return ha->facts.clients.reload_wall_ms;
}

bool ha_has_safe_defaults(const struct ha *ha)
{
    return leader_all_have_level(ha, CLUSTER_LEVEL_SAFE_DEFAULTS);
}

uint32_t ha_primary_libraries(const struct ha *ha)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    return primary == NULL ? 0 : primary->clients.libraries_sum;
}
