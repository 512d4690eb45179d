/*
 * While somebody is granted: the leader watches the grantee, decides that it serves, hands over to
 * the next one after a stop, and revokes the grant of one that failed or is not heard.
 */
#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/leader/leader.h"
#include "ha/wal_loss.h"

#define CATCH_UP_MS       150  /* A standby that has not yet all of a dead primary's WAL ... */
#define CATCH_UP_LEAST_MS 60   /* ... and its word that nothing comes in any more. */
#define END_PATIENCE_MS   2500 /* Its files are being read: for their end, or for a standby. */
#define PREPARED_MS       500  /* Then a node with a cold cache takes over. */
#define SWITCHOVER_MS     5000 /* Then the old primary goes on. */

/* A grant that repeats one which never served stands for the first time, and each further one for
 * twice as long as the one before. */
#define REPEAT_FIRST_MS 2000
#define REPEAT_MOST_MS  10000

static bool runs_postgres(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_known_status(ha, node);

    return status != NULL && !status->member.witness;
}

static void hand_over(
    struct ha *ha, uint64_t node, const struct ha_stopped *stopped, const char *reason)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *status = ha_known_status(ha, node);
    const struct ha_status *old = ha_known_status(ha, last->node);
    struct command command = {
        .kind = COMMAND_HANDOVER,
        .epoch = cluster_next_epoch(&ha->cluster),
        .from = last->node,
        .node = node,
        .position = stopped->end,
        .fenced = cluster_older_is_over(&ha->cluster),
        .standby = ha->dynamic.standby_cluster,
        .pause = ha->cluster.pause_index,
    };

    ASSERT(status != NULL && old != NULL);
    ASSERT(old->stopped.epoch == ha->cluster.epoch && leader_may_hand_over(ha));
    command.parent = old->marker_epoch;
    command.data_dir_id = status->member.data_dir_id;
    text_copy_short(command.reason, sizeof command.reason, reason);
    sync_choose_for_grant(ha, node, &command.sync);
    /* Whoever gets it has all that the old primary had, and that one had all that counts. */
    command.proven = !command.fenced;
    if (command.proven && !sync_may_be_proven(ha, &command.sync)) {
        leader_revoke(ha, "the previous primary's lease may still be valid");
        return;
    }
    if (leader_propose(ha, &command)) {
        ha_note(
            ha, HA_NOTE_HANDING_OVER, command.epoch, node,
            "from \"%s\" to \"%s\" at timeline %u, lsn %llu: %s", ha_name(ha, last->node),
            ha_name(ha, node), stopped->end.timeline, (unsigned long long)stopped->end.lsn, reason);
    }
}

/* Where the WAL of another data directory ends says nothing about what the primary had. */
static bool has_same_files(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;

    return last->data_dir_id == 0 ||
           ha_known_status(ha, last->node)->member.data_dir_id == last->data_dir_id;
}

/* A standby that has everything of it, among those that `only` allows. */
static uint64_t find_complete(
    const struct ha *ha, const struct ha_stopped *stopped, const struct cluster_request *only)
{
    struct choose_input input;

    candidates_find_asked(ha, CHOOSE_STOPPED, only, &input);
    return stopped->end_final && has_same_files(ha) ? choose_primary(&input) : 0;
}

/* One that could still get everything: it streams, or did a moment ago. */
static bool somebody_may_complete(const struct ha *ha, const struct cluster_request *only)
{
    struct choose_input input;

    candidates_find_asked(ha, CHOOSE_STOPPED, only, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        if (candidates_may_complete(&input, &input.candidates[i])) {
            return true;
        }
    }
    return false;
}

/* As far as their statuses tell: what is on its way from a dead primary still comes in. */
static bool somebody_streams(const struct ha *ha)
{
    struct choose_input input;

    candidates_find(ha, CHOOSE_STOPPED, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        if (input.candidates[i].streaming &&
            candidates_may_complete(&input, &input.candidates[i])) {
            return true;
        }
    }
    return false;
}

/* A standby that may take over gets the rest of the WAL from the primary's daemon; see tail.c. It
 * first replays what it has, and counts only if that takes less than `within_ms`. */
static bool somebody_fetches(const struct ha *ha, uint64_t within_ms)
{
    struct choose_input input;

    candidates_find(ha, CHOOSE_STOPPED, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        if (candidates_may_complete(&input, &input.candidates[i]) &&
            input.candidates[i].replay_ms < within_ms &&
            ha_known_status(ha, input.candidates[i].node)->may_fetch) {
            return true;
        }
    }
    return false;
}

static const char *why_handed_over(const struct ha *ha, const struct ha_status *old)
{
    if (!request_is_due(ha)) {
        return old->leaving                ? "the primary's daemon was stopped"
               : old->why_unfit[0] != '\0' ? old->why_unfit
                                           : "the primary was stopped, and is not fit to be the "
                                             "primary again: check its log";
    }
    return ha->cluster.request.kind == CLUSTER_REQUEST_FAILOVER ? "failover requested"
                                                                : "switchover";
}

/* Why the stopped primary may not be started again on the same node. */
static enum choose_why_not judge_again(const struct ha *ha)
{
    return candidates_judge_again(ha, ha_fresh_status(ha, ha->cluster.last.node));
}

/* It was to go on where it is, and it may not. */
static void revoke_instead(struct ha *ha, enum choose_why_not why_not)
{
    char reason[CLUSTER_REASON_SIZE];

    ASSERT(why_not != CHOOSE_ELIGIBLE);
    text_print(reason, sizeof reason, "the stopped primary %s", choose_why_not_text(why_not));
    leader_revoke(ha, reason);
}

static void break_off(struct ha *ha, const struct ha_stopped *stopped)
{
    char why[CLUSTER_REASON_SIZE];
    char reason[HA_WHY_SIZE];
    struct text text;

    text_init(&text, reason, sizeof reason);
    text_add(
        &text, request_is_due(ha)
                   ? "aborted, no candidate was ready in time"
                   : "restarting PostgreSQL on the same node, because no other node has all WAL");
    if (request_is_due(ha) &&
        request_judge(ha, &ha->cluster.request, why, sizeof why) != CHOOSE_ELIGIBLE) {
        text_addf(&text, ": %s", why);
    }
    hand_over(ha, ha->cluster.last.node, stopped, reason);
}

static void start_in_place(struct ha *ha, const struct ha_stopped *stopped, const char *why)
{
    char reason[CLUSTER_REASON_SIZE];

    text_print(
        reason, sizeof reason, "PostgreSQL exited; restarting it on the same node, because %s",
        why);
    hand_over(ha, ha->cluster.last.node, stopped, reason);
}

/* A replica that waits for its release fetches what its stream has not brought; see tail.c. */
static bool somebody_awaits_wal(const struct ha *ha, const struct ha_stopped *stopped)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->awaits_release && status->run == PG_RUN_UP &&
            status->in_recovery && status->position.lsn < stopped->end.lsn) {
            return true;
        }
    }
    return false;
}

/* Its daemon is being stopped, and no node takes over. */
static void after_leaving(struct ha *ha, const struct ha_stopped *stopped, uint64_t since_ms)
{
    const bool is_shutdown = ha_knows_all_voters(ha) &&
                             !ha_some_server_stays(ha, ha->cluster.last.node) && has_same_files(ha);

    if (is_shutdown && since_ms < END_PATIENCE_MS &&
        (!stopped->end_final || somebody_awaits_wal(ha, stopped))) {
        return;
    }
    if (is_shutdown && stopped->end_final) {
        leader_record_shutdown(ha, stopped->end);
    } else {
        leader_revoke(ha, "the primary's daemon was stopped");
    }
}

static void after_planned_stop(
    struct ha *ha, const struct ha_status *old, const struct ha_stopped *stopped)
{
    const uint64_t since_ms = time_since(ha->now_ms, ha->leader.handover_ms);
    const bool follows_request =
        request_is_due(ha) && !(old->leaving && request_is_slower_than_others(ha, CHOOSE_STOPPED));
    const struct cluster_request *asked_for = follows_request ? &ha->cluster.request : NULL;
    const struct cluster_request prepared = {.to = old->successor};
    const enum choose_why_not why_not = judge_again(ha);
    const bool may_stay = why_not == CHOOSE_ELIGIBLE;
    uint64_t complete = 0;

    ASSERT(stopped->planned && stopped->epoch == ha->cluster.epoch);
    if (may_stay && (stopped->restart || ha_is_changing_kind(ha))) {
        hand_over(
            ha, ha->cluster.last.node, stopped,
            ha_is_changing_kind(ha) ? "the cluster becomes a standby cluster"
            : request_is_due(ha) ? "the primary was being restarted, so the switchover or failover "
                                   "was not carried out: retry it"
                                 : "restart");
        return;
    }
    if (may_stay && leader_why_stay(ha, 0) != NULL) {
        start_in_place(ha, stopped, leader_why_stay(ha, 0));
        return;
    }
    /* The node that the primary has prepared may tell of its WAL a moment after another one. */
    if (prepared.to != 0 && request_allows(ha, asked_for, prepared.to)) {
        complete = find_complete(ha, stopped, &prepared);
        if (complete == 0 && since_ms < PREPARED_MS && somebody_may_complete(ha, &prepared)) {
            return;
        }
    }
    complete = complete != 0 ? complete : find_complete(ha, stopped, asked_for);
    if (complete == 0 && !may_stay) {
        complete = find_complete(ha, stopped, NULL); /* It goes in any case. */
    }
    if (complete != 0) {
        hand_over(ha, complete, stopped, why_handed_over(ha, old));
    } else if (since_ms < SWITCHOVER_MS && somebody_may_complete(ha, may_stay ? asked_for : NULL)) {
        return;
    } else if (may_stay) {
        break_off(ha, stopped);
    } else if (!old->leaving) {
        revoke_instead(ha, why_not);
    } else if (runs_postgres(ha, ha->cluster.last.node) && ha->raft.member_count > 1) {
        after_leaving(ha, stopped, since_ms);
    }
}

#define END_SIZE CLUSTER_REASON_SIZE

static void describe_end(const struct ha *ha, bool heard, char why[END_SIZE])
{
    const char *unfit = leader_why_unfit(ha);

    if (unfit != NULL) {
        text_print(why, END_SIZE, "the primary could not serve: %s", unfit);
    } else if (heard && ha_known_status(ha, ha->cluster.last.node)->stopped.fenced) {
        text_copy_cut(
            why, END_SIZE, "the primary was fenced, because it did not renew its lease in time");
    } else {
        text_copy_cut(
            why, END_SIZE,
            heard ? "PostgreSQL on the primary died"
                  : "the primary stopped, and then its node became unreachable");
    }
}

enum files {
    FILES_NEWEST,
    FILES_UNKNOWN, /* Not enough nodes have told yet where their WAL ends. */
    FILES_OLD,
    FILES_UNTOLD, /* A node that was removed may have more WAL, and may join again. */
};

/* Its daemon saw the server run and end. So the machine kept running, and these are the same files.
 */
static bool has_kept_watch(const struct ha *ha)
{
    const struct ha_peer *old = ha_peer(ha, ha->cluster.last.node);

    return old != NULL && old->writable_start_id == old->status.start_id;
}

/* What a node said before it knew of the stop may be a second old, and it may be down by now. The
 * network can hold a status up for longer, so one of a node that still gets WAL never counts. */
static bool has_told_since(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);
    const uint64_t primary = ha->cluster.last.node;
    const bool gets_wal =
        peer->status.streaming && (peer->status.upstream == 0 || peer->status.upstream == primary);

    return node == primary || (peer->heard_ms >= ha->leader.handover_ms + CATCH_UP_MS && !gets_wal);
}

/* A node leaves Raft first, and the member table a moment later. */
static bool was_some_node_removed(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && !member->witness && !ha_in_raft(ha, member->id)) {
            return true;
        }
    }
    return ha->cluster.has_removed_member;
}

/* After all nodes were down, the standbys are still on their way. Each one that is heard may show
 * that the files of the last primary are an old copy, or have lost WAL. If it went on with them on
 * the same timeline, nothing would show that a standby has other WAL there (rule 34). */
static enum files compare_files(const struct ha *ha)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct ha_status *old = ha_known_status(ha, ha->cluster.last.node);
    uint32_t voters = 0;
    uint32_t told = 0;

    ASSERT(old != NULL && old->stopped.end_final);
    if (served != NULL && served->node == ha->cluster.last.node &&
        old->marker_epoch < served->epoch) {
        return FILES_OLD;
    }
    if (ha->cluster.sync_count > 0 && !has_same_files(ha)) {
        return FILES_OLD; /* They need a proof, like those of any other node. */
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_known_status(ha, ha->raft.members[i].id);
        const bool has_data = status != NULL && status->data == PG_DATA_VALID &&
                              status->system_identifier == old->system_identifier;
        const bool has_looked =
            status != NULL && (status->data != PG_DATA_UNKNOWN || status->member.witness);

        if (!has_kept_watch(ha) && !ha_is_witness(ha, ha->raft.members[i].id) &&
            (!has_looked || !has_told_since(ha, ha->raft.members[i].id) ||
             status->data == PG_DATA_BROKEN || status->may_have_more ||
             (has_data && status->position.lsn == 0))) {
            return FILES_UNKNOWN;
        }
        voters += ha->raft.members[i].voter ? 1 : 0;
        if (has_looked && !(has_data && status->position.lsn == 0)) {
            told += ha->raft.members[i].voter ? 1 : 0;
        } else if (ha_fresh_status(ha, ha->raft.members[i].id) != NULL) {
            return FILES_UNKNOWN;
        }
    }
    if (!has_kept_watch(ha) && was_some_node_removed(ha)) {
        return FILES_UNTOLD;
    }
    return told * 2 > voters ? FILES_NEWEST : FILES_UNKNOWN;
}

/* A standby that only lacks the last WAL may serve long before the one that has it. */
static bool awaits_quicker(const struct ha *ha, uint64_t successor, uint64_t since_ms)
{
    const uint64_t left_ms = replay_left_ms(ha_known_status(ha, successor));

    return successor != request_named(ha) && since_ms < END_PATIENCE_MS &&
           somebody_fetches(ha, time_since(left_ms, END_PATIENCE_MS));
}

/* A standby that is to be preferred may tell of its WAL a moment after another one. */
static bool awaits_preferred(const struct ha *ha, uint64_t successor, uint64_t since_ms)
{
    struct choose_input input;

    candidates_find(ha, CHOOSE_STOPPED, &input);
    for (uint32_t i = 0; i < input.count && since_ms < CATCH_UP_MS; i++) {
        if (candidates_may_complete(&input, &input.candidates[i]) &&
            choose_prefers(&input, &input.candidates[i], successor)) {
            return successor != request_named(ha);
        }
    }
    return false;
}

static void after_death(struct ha *ha, const struct ha_stopped *stopped)
{
    const bool has_lost_wal = ha_known_status(ha, ha->cluster.last.node)->lost_wal;
    const bool is_outrun =
        has_lost_wal ||
        (stopped->end_final && candidates_outrun(ha, ha->cluster.last.node, stopped->end));
    const enum files files = is_outrun            ? FILES_OLD
                             : stopped->end_final ? compare_files(ha)
                                                  : FILES_UNKNOWN;
    const uint64_t since_ms = time_since(ha->now_ms, ha->leader.handover_ms);
    const bool heard = ha_fresh_status(ha, ha->cluster.last.node) != NULL;
    /* In a pause people have stopped it, and want another node in its place. */
    const bool is_unwanted =
        ha->dynamic.pause && request_named(ha) != 0 && request_named(ha) != ha->cluster.last.node;
    const bool in_place = judge_again(ha) == CHOOSE_ELIGIBLE &&
                          (ha->dynamic.primary_start_timeout_ms > 0 || ha->dynamic.keeps_primary) &&
                          !is_unwanted;
    const uint64_t named =
        request_named(ha) == 0 ? 0 : find_complete(ha, stopped, &ha->cluster.request);
    const uint64_t successor = find_complete(ha, stopped, NULL);
    /* If rule 34 forbids a start in place, a hand-over is better than a revocation. */
    const bool may_be_newest = has_kept_watch(ha) || files == FILES_NEWEST ||
                               (files == FILES_UNKNOWN && since_ms < END_PATIENCE_MS);
    const char *why_stay = in_place && may_be_newest ? leader_why_stay(ha, successor) : NULL;
    /* Only this node can bring its last WAL into the archive of a cluster that is demoted. */
    const bool stays = why_stay != NULL || (in_place && ha_is_changing_kind(ha));
    const uint64_t complete = named != 0 || stays ? named : successor;
    /* Nobody waits for a standby that still replays when a start in place would be over. */
    const uint64_t fetch_ms =
        in_place && leader_why_unfit(ha) == NULL ? leader_recovery_ms(stopped) : TIME_NEVER;
    /* A start in place needs to know the end as well. */
    const uint64_t patience_ms = (in_place && files == FILES_UNKNOWN) ||
                                         (stopped->end_final && somebody_fetches(ha, fetch_ms))
                                     ? END_PATIENCE_MS
                                 : somebody_streams(ha) ? CATCH_UP_MS
                                                        : CATCH_UP_LEAST_MS;
    char reason[CLUSTER_REASON_SIZE];
    char why[END_SIZE];

    describe_end(ha, heard, why);
    if (!leader_may_hand_over(ha)) {
        leader_revoke(ha, "PostgreSQL on the node that was chosen first died before it served");
    } else if (complete != 0 && !is_outrun) {
        text_print(reason, sizeof reason, "%s; a standby has all WAL", why);
        if (!awaits_quicker(ha, complete, since_ms) && !awaits_preferred(ha, complete, since_ms)) {
            hand_over(ha, complete, stopped, reason);
        }
    } else if (ha_known_status(ha, ha->cluster.last.node)->was_reset) {
        leader_revoke(ha, "pg_resetwal was run on the last primary");
    } else if (files == FILES_OLD) {
        leader_revoke(
            ha, has_lost_wal && !candidates_outrun(ha, ha->cluster.last.node, stopped->end)
                    ? "the last primary has less WAL than it had before"
                    : "the last primary came back with less WAL than a replica has");
    } else if (
        since_ms < patience_ms && (files == FILES_UNKNOWN || somebody_may_complete(ha, NULL))) {
        return;
    } else if (
        !in_place || (leader_why_unfit(ha) != NULL && leader_hopeless_in_place(ha, stopped))) {
        leader_revoke(ha, why);
    } else if (files == FILES_UNKNOWN && !has_kept_watch(ha)) {
        leader_revoke(
            ha, "the last primary was down and might be out of date, so the WAL of the nodes was "
                "compared first");
    } else if (files == FILES_UNTOLD) {
        leader_revoke(
            ha, "the last primary was down and a member was removed, so the WAL of the nodes was "
                "compared first");
    } else if (leader_hopeless_in_place(ha, stopped)) {
        text_print(
            reason, sizeof reason, "%s; its crash recovery of %llu MB would take too long", why,
            (unsigned long long)(stopped->redo_bytes / 1000000));
        leader_revoke(ha, reason);
    } else if (why_stay != NULL) {
        start_in_place(ha, stopped, why_stay);
    } else {
        text_print(reason, sizeof reason, "%s; starting it again on the same node", why);
        hand_over(ha, ha->cluster.last.node, stopped, reason);
    }
}

/* What a node has said in a pause does not count after it: no rounds were needed then. */
static bool suspects(const struct ha *ha, const struct ha_status *status)
{
    return status != NULL && status->suspects_epoch == ha->cluster.epoch && !status->left_alone;
}

static bool majority_suspects(const struct ha *ha)
{
    uint32_t voters = 0;
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].voter) {
            voters++;
            count += suspects(ha, ha_fresh_status(ha, ha->raft.members[i].id)) ? 1 : 0;
        }
    }
    return count * 2 > voters;
}

/*
 * Rule 7: slow replay is no failure. A new grantee has the time of the voters' waits, and more
 * while it reports progress; one that is at work without getting answers would stay without. For
 * how long it may prepare under a lease that runs is for itself to end (grantee.c).
 */
static bool is_preparing(const struct ha *ha)
{
    const struct ha_status *status = ha_fresh_status(ha, ha->cluster.last.node);
    const uint64_t granted_for_ms = time_since(ha->now_ms, ha->log.granted_ms);
    const uint64_t wait_ms = time_lengthen(cluster_ttl_max(&ha->cluster));

    if (ha->cluster.phase != CLUSTER_GRANTED || status == NULL) {
        return false;
    }
    return (!(ha->cluster.last.fenced || ha->cluster.last.proven) &&
            granted_for_ms < wait_ms + wait_ms / 2) ||
           (status->progressed_ago_ms < ha_ttl(ha) && granted_for_ms < ha_time_to_prepare(ha));
}

/*
 * Rule 7: the grantee is heard and gets no lease, and it was chosen again although it had got none
 * before. One more epoch would hardly help, and would push a grant that served out of the history.
 * This grant serves as soon as a majority answers.
 */
static bool was_repeated_in_vain(const struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    uint64_t patience_ms = 0;

    if (cluster->phase != CLUSTER_GRANTED || ha_fresh_status(ha, cluster->last.node) == NULL ||
        (request_named(ha) != 0 && request_named(ha) != cluster->last.node)) {
        return false;
    }
    for (uint32_t i = cluster->history_count; i > 0 && !cluster->history[i - 1].served; i--) {
        const struct cluster_grant *grant = &cluster->history[i - 1];

        if (grant->node == cluster->last.node && grant->epoch != cluster->epoch) {
            patience_ms = u64_min(u64_max(2 * patience_ms, REPEAT_FIRST_MS), REPEAT_MOST_MS);
        }
    }
    return time_since(ha->now_ms, ha->log.granted_ms) < patience_ms;
}

/* No deadline would end it: it is to have one again, under another epoch (unguarded.c). */
static bool runs_unguarded(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, ha->cluster.last.node);

    return primary != NULL && primary->writable && primary->writable_epoch == 0;
}

/* It answers 503 to /primary, and sees no request. Clients that ask no health check can write
 * there, so it stays if no other node could follow it. */
static bool never_begins_to_serve(const struct ha *ha)
{
    return stall_holds_grantee(ha) && candidates_have_replacement(ha) && !sync_waits_for_nobody(ha);
}

/* Nothing runs writable under its grant. So nobody has to wait, and every change of it is a new
 * choice. */
static bool replace_standby_leader(struct ha *ha, const struct ha_status *leader)
{
    char why_not[CLUSTER_REASON_SIZE];
    const char *why = NULL;

    if (ha_is_changing_kind(ha)) {
        why = "the cluster is promoted";
    } else if (
        request_is_due(ha) &&
        request_judge(ha, &ha->cluster.request, why_not, sizeof why_not) == CHOOSE_ELIGIBLE) {
        why = "switchover";
    } else if (leader != NULL && leader->leaving && ha->raft.member_count > 1) {
        why = "the daemon of the standby leader was stopped";
    }
    if (why != NULL) {
        leader_revoke(ha, why);
    }
    return why != NULL;
}

void watch_primary_tick(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    const struct cluster_grant *last = &cluster->last;
    const struct ha_status *grantee = ha_known_status(ha, last->node);
    char reason[CLUSTER_REASON_SIZE];

    ASSERT(ha->raft.leader && last->epoch == cluster->epoch && last->node != 0);
    leader_say_no_grant(ha, "");
    if (grantee != NULL &&
        (grantee->refused_epoch == cluster->epoch || grantee->failed_epoch == cluster->epoch)) {
        text_print(
            reason, sizeof reason, "\"%s\" could not become the primary: %s",
            ha_name(ha, last->node), grantee->why_failed);
        leader_revoke(ha, reason);
        return;
    }
    if (last->standby && replace_standby_leader(ha, grantee)) {
        return;
    }
    if (grantee != NULL && grantee->stopped.epoch == cluster->epoch &&
        (cluster->phase != CLUSTER_SERVING || pause_is_known_guarded(ha, grantee))) {
        if (ha->leader.handover_ms == 0) {
            ha->leader.handover_ms = ha->now_ms;
        }
        if (wal_loss_is_overruled(ha)) {
            leader_revoke(ha, "failover requested, because a primary had lost WAL");
        } else if (
            leader_stopped_as_planned(ha) && leader_may_hand_over(ha) &&
            leader_why_unfit(ha) == NULL && !grantee->lost_wal) {
            after_planned_stop(ha, grantee, &grantee->stopped);
        } else {
            after_death(ha, &grantee->stopped);
        }
        return;
    }
    if (cluster->phase == CLUSTER_GRANTED && grantee != NULL &&
        grantee->ready_epoch == cluster->epoch) {
        leader_propose(
            ha, &(struct command){
                    .kind = COMMAND_SERVING,
                    .epoch = cluster->epoch,
                    .position = grantee->ready_at,
                    .system_identifier = grantee->system_identifier,
                });
        return;
    }
    if (cluster->phase == CLUSTER_SERVING && runs_unguarded(ha)) {
        leader_revoke(
            ha, "the change was needed because the primary had no automatic fencing, as after a "
                "manual start");
        return;
    }
    /* It is granted again and keeps its sessions. Its files then have an epoch of the new era, so
     * that no lost node comes back with a newer one. */
    if (cluster->era_epoch > cluster->epoch && cluster->pause_index == 0) {
        leader_revoke(ha, "an operator ran `recover` on the primary");
        return;
    }
    if (cluster->pause_index != 0 && pause_is_overruled(ha)) {
        leader_revoke(ha, "failover requested, and the primary of the paused cluster is lost");
        return;
    }
    if (never_begins_to_serve(ha)) {
        leader_revoke(
            ha, "the node that was chosen first could not take over: check the disk of its "
                "raft.data_dir");
        return;
    }
    /* What was suspected of an older phase is told anew by then. */
    if (time_since(ha->now_ms, ha->log.phase_since_ms) < ha_ttl(ha) / 5 || is_preparing(ha) ||
        !majority_suspects(ha) || outage_awaits_primary(ha) || was_repeated_in_vain(ha)) {
        return;
    }
    text_print(
        reason, sizeof reason, "the primary \"%s\" did not renew its lease for %llu ms",
        ha_name(ha, last->node), (unsigned long long)rounds_silent_ms(ha));
    leader_revoke(ha, reason);
}
