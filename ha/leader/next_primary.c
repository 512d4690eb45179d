/*
 * While the grant is revoked: the leader collects pledges, chooses the next primary and grants.
 */

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "ha/leader/leader.h"
#include "ha/wal_loss.h"

#define PLEDGE_GRACE_MS      100 /* For the rest, when a majority has pledged. */
#define OLD_PRIMARY_AGAIN_MS 60000
#define KILL_MS              1000 /* To kill a server takes no longer. */

/* Why a grant does no harm to the lease before it. */
enum basis {
    BASIS_GONE,  /* The old primary is gone, and so is everything that is older. */
    BASIS_TIME,  /* The waits of the voters are over, or it is the old primary again. */
    BASIS_PROOF, /* The old primary can acknowledge no commit any more. */
};

static bool are_others_heard(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;

        if (id != 0 && id != node && ha_fresh_status(ha, id) == NULL) {
            return false;
        }
    }
    return true;
}

/* It has not told yet where its WAL ends, and nothing says that it will not. */
static bool is_coming(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && status->pledged_epoch != ha->cluster.epoch && !status->leaving &&
           (status->data == PG_DATA_VALID || status->data == PG_DATA_UNKNOWN) &&
           !status->member.witness && !status->lost_wal && status->state != HA_STATE_START_FAILED;
}

/* The last primary has all the data, unless the cluster went on without it. Beside that, the node
 * that is nearest to being chosen tells what helps. */
static void add_what_helps(
    const struct ha *ha, const struct choose_input *input, const struct choose_candidate *nearest,
    struct text *text)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct choose_candidate *ahead = choose_ahead_of(input, nearest->node);

    if (served != NULL && ha_is_voter(ha, served->node) &&
        ha_fresh_status(ha, served->node) == NULL) {
        text_addf(text, "start \"%s\", the last primary, or ", served->name);
    } else if (served != NULL && is_coming(ha, served->node)) {
        text_addf(text, "wait for \"%s\", the last primary; if it fails, ", served->name);
    }
    if (nearest->why_not != CHOOSE_UNPROVEN ||
        !are_others_heard(ha, served == NULL ? 0 : served->node)) {
        text_addf(text, "%s: ", choose_why_not_help(nearest->why_not));
    } else if (ahead != NULL && ahead->pledged && (ahead->watchdog_failed || ahead->failed)) {
        text_addf(text, "fix \"%s\", which has the most WAL: ", ha_name(ha, ahead->node));
    } else if (ahead != NULL && ahead->pledged) {
        text_addf(text, "fail over to \"%s\", which has the most WAL: ", ha_name(ha, ahead->node));
    } else {
        text_add(text, "run a failover with a candidate: ");
    }
}

static void add_reason(
    const struct ha *ha, const struct choose_candidate *candidate, struct text *text)
{
    const struct ha_status *status = ha_known_status(ha, candidate->node);

    text_addf(
        text, "\"%s\" %s", ha_name(ha, candidate->node), choose_why_not_text(candidate->why_not));
    if (candidate->why_not == CHOOSE_FAILED && status != NULL) {
        char why[200]; /* Each member may have one. */

        text_copy_short(why, sizeof why, status->why_failed);
        text_addf(text, " (%s)", why);
    }
}

/* One sentence: what helps, and why none of the members can be chosen. */
static void explain_no_candidate(struct ha *ha, const struct choose_input *input)
{
    char reason[HA_WHY_SIZE];
    struct text text;

    text_init(&text, reason, sizeof reason);
    for (uint32_t why_not = CHOOSE_WHY_NOTS - 1; why_not > CHOOSE_ELIGIBLE; why_not--) {
        for (uint32_t i = 0; i < input->count; i++) {
            const struct choose_candidate *candidate = &input->candidates[i];

            if (candidate->why_not != why_not || (why_not == CHOOSE_WITNESS && reason[0] != '\0')) {
                continue;
            }
            if (reason[0] == '\0') {
                add_what_helps(ha, input, candidate, &text);
            } else {
                text_add(&text, "; ");
            }
            add_reason(ha, candidate, &text);
        }
    }
    leader_say_no_grant(ha, reason);
}

static void explain_no_majority(struct ha *ha)
{
    char reason[HA_WHY_SIZE];
    struct text text;
    uint32_t missing = 0;

    text_init(&text, reason, sizeof reason);
    text_add(&text, "no majority of the voters has agreed to a new primary");
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;

        if (ha->raft.members[i].voter && ha_fresh_status(ha, node) == NULL) {
            text_addf(
                &text, "%s\"%s\"",
                missing++ == 0 ? ": start these nodes, or fix the network to them: " : ", ",
                ha_name(ha, node));
        }
    }
    leader_say_no_grant(ha, reason);
}

/* The old primary is back, and says that it is gone as soon as the revocation is on its disk. With
 * a grant that is not fenced it would have to wait for a whole ttl after its start (rule 4). */
static bool is_about_to_fence(const struct ha *ha, uint64_t node, const struct ha_status *status)
{
    return node == ha->cluster.last.node && status->log_epoch < ha->cluster.epoch &&
           status->wait_left_ms > 0;
}

static void grant(struct ha *ha, uint64_t node, enum basis basis, const char *reason)
{
    const struct ha_status *status = ha_fresh_status(ha, node);
    struct command command = {
        .kind = COMMAND_GRANT,
        .epoch = ha->cluster.epoch,
        .node = node,
        .fenced = basis == BASIS_GONE,
        .proven = basis == BASIS_PROOF,
        .standby = ha->dynamic.standby_cluster,
    };

    ASSERT(status != NULL && node != 0);
    ASSERT(ha->cluster.phase == CLUSTER_REVOKED);
    if (basis == BASIS_TIME && is_about_to_fence(ha, node, status)) {
        return;
    }
    command.data_dir_id = status->member.data_dir_id;
    command.parent = status->marker_epoch;
    command.promotes = status->run == PG_RUN_UP && status->in_recovery;
    command.torn = status->torn;
    command.position =
        status->pledged_epoch == ha->cluster.epoch ? status->pledged_position : status->position;
    command.system_identifier = status->system_identifier;
    text_copy_short(command.reason, sizeof command.reason, reason);
    sync_choose_for_grant(ha, node, &command.sync);
    if (command.proven &&
        !(sync_may_be_proven(ha, &command.sync) && sync_has_everything(ha, node))) {
        return; /* Then it needs the time. */
    }
    command.cover = sync_describe_proof(ha, node, command.proof, sizeof command.proof);
    if (wal_loss_divides_from_served(ha, status)) {
        command.cover = CLUSTER_COVER_NONE; /* Each proof rests on positions. */
        text_print(
            command.proof, sizeof command.proof,
            WORDS_PROOF_NONE "\"%s\" has different WAL than \"%s\", because a primary lost WAL",
            ha_name(ha, node), ha->cluster.served.name);
    }
    if (leader_propose(ha, &command)) {
        leader_say_no_grant(ha, "");
        ha_note(
            ha, HA_NOTE_CHOSEN, command.epoch, node,
            "\"%s\"%s, WAL epoch %llu, timeline %u, lsn %llu: %s", ha_name(ha, node),
            command.fenced   ? " (fenced)"
            : command.proven ? " (proven)"
                             : "",
            (unsigned long long)command.parent, command.position.timeline,
            (unsigned long long)command.position.lsn, reason);
    }
}

/* The old primary has been lost, and so will not pledge. */
static bool old_is_lost(const struct ha *ha)
{
    const struct ha_status *old = ha_fresh_status(ha, ha->cluster.last.node);

    return ha_is_voter(ha, ha->cluster.last.node) && rounds_ceased(ha) &&
           (old == NULL || old->log_epoch < ha->cluster.epoch);
}

/* Counts the voters that have pledged and, among them, those whose own wait is over. */
static void count_voters(const struct ha *ha, uint32_t *voters, uint32_t *pledged, uint32_t *waited)
{
    *voters = *pledged = *waited = 0;
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (!ha->raft.members[i].voter) {
            continue;
        }
        (*voters)++;
        if (status != NULL && status->log_epoch >= ha->cluster.epoch) {
            (*pledged)++;
            *waited += status->wait_left_ms == 0 ? 1 : 0;
        }
    }
}

/* "The grantee of e has reported, pledged to e + 1, that it is gone." A standby leader was never
 * writable, and the log has this report of a primary that was shut down. */
static bool old_is_gone(const struct ha *ha)
{
    const struct ha_status *old = ha_known_status(ha, ha->cluster.last.node);

    if (ha->cluster.last.standby || ha->cluster.shutdown_epoch == ha->cluster.last.epoch) {
        return true;
    }
    return old != NULL && old->log_epoch >= ha->cluster.epoch &&
           old->stopped.epoch == ha->cluster.last.epoch;
}

/* Its writable server is still on its way down. After the fence only a disk holds that up. */
static bool is_still_ending(const struct ha *ha, const struct ha_status *old)
{
    return old->stopped.epoch != ha->cluster.last.epoch &&
           (old->run == PG_RUN_STOPPING || old->run == PG_RUN_DYING);
}

/* It never served, and its replay may hang again before it finds the end of its WAL. */
static bool has_failed_promotion(const struct ha *ha, const struct ha_status *old)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    return old->failed_epoch == ha->cluster.last.epoch && served != NULL &&
           served->node != ha->cluster.last.node;
}

static uint64_t patience_with(const struct ha *ha, const struct ha_status *status, uint64_t node)
{
    if (status->log_epoch < ha->cluster.epoch) {
        return ha_ttl(ha); /* It is heard; the revocation does not get to it. */
    }
    /* Before the first epoch any of them may have been the primary. Afterwards, one that shuts out
     * its own daemon is not coming up: its volume is full, say. Nor is one without a guard. */
    if (ha->cluster.last.epoch == 0 ||
        (node == ha->cluster.last.node && !status->shut_out && status->run != PG_RUN_UNKNOWN &&
         !is_still_ending(ha, status) && !has_failed_promotion(ha, status))) {
        return leader_time_to_start(ha);
    }
    return 2 * ha_ttl(ha) + 1000;
}

/* The old primary is gone, and somebody has pledged all that it had: what it would pledge itself,
 * should it ever come up, adds nothing. */
static bool is_replaceable(
    const struct ha *ha, const struct choose_input *input, const struct ha_status *old)
{
    const struct cluster_grant *last = &ha->cluster.last;

    /* Only the old primary can bring its last WAL into the archive of a cluster that is demoted. */
    if (last->epoch == 0 || old->stopped.epoch != last->epoch || !old->stopped.end_final ||
        input->prefers_old) {
        return false;
    }
    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *candidate = &input->candidates[i];

        if (!candidate->old_primary && !candidate->replay_hangs &&
            candidate->marker_epoch == old->marker_epoch &&
            candidate->position.lsn >= old->stopped.end.lsn &&
            choose_judge(input, candidate) == CHOOSE_ELIGIBLE) {
            return true;
        }
    }
    return false;
}

static bool is_suspended(const struct ha_status *status)
{
    return status->suspension.state == HA_SUSPENSION_FROZEN;
}

/* Somebody that is reachable has WAL and is still on its way to tell where it ends. */
static bool worth_waiting(const struct ha *ha, const struct choose_input *input)
{
    const uint64_t revoked_for_ms = time_since(ha->now_ms, ha->log.phase_since_ms);

    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *candidate = &input->candidates[i];
        const struct ha_status *status = ha_fresh_status(ha, candidate->node);

        if (choose_judge(input, candidate) != CHOOSE_NO_PLEDGE ||
            status->state == HA_STATE_START_FAILED) {
            continue;
        }
        /* A suspended one ends soon, and may have asynchronous commits that no replica has. */
        if (status->writable && candidate->old_primary && !is_suspended(status)) {
            continue; /* It is cut off from its voters or about to be granted again. */
        }
        if (candidate->old_primary &&
            (is_replaceable(ha, input, status) || leader_hopeless_in_place(ha, &status->stopped))) {
            continue;
        }
        if (revoked_for_ms < patience_with(ha, status, candidate->node)) {
            return true;
        }
    }
    return false;
}

static bool has_been_ended(const struct ha *ha, uint64_t node)
{
    return ha_silent_ms(ha, node) > time_lengthen(2 * cluster_ttl_max(&ha->cluster)) + KILL_MS;
}

/* A member other than `except` on which a writable server without a guard may still run; 0: none.
 * See ha/member/unguarded.c. */
static uint64_t find_unguarded(const struct ha *ha, uint64_t except)
{
    const bool has_served = ha_some_epoch_served(ha);

    ASSERT(ha->raft.leader);
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_known_status(ha, node);

        if (node != except && status != NULL && status->writable && status->writable_epoch == 0 &&
            !(has_served && has_been_ended(ha, node))) {
            return node;
        }
    }
    return 0;
}

/* Rule 45: a running server has less WAL than it has reported only after a return to a snapshot
 * with memory. A position before its marker is that of its start, which stands in for an unknown
 * one. A new daemon that cannot log in knows only the last checkpoint. */
static bool has_gone_back(const struct ha *ha, const struct ha_status *old)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_peer *peer = ha_peer(ha, last->node);

    return peer != NULL && peer->flushed_start_id == old->start_id &&
           old->position.lsn >= last->served_at.lsn &&
           old->position.lsn < ha_told_lsn(ha, last->node, last->epoch);
}

/* Under its lease, or suspended: most often the others could not hear it for a moment. */
static bool serves_still(const struct ha *ha, const struct ha_status *old)
{
    const struct cluster_grant *last = &ha->cluster.last;
    /* The revocation that begins an era is no fault of the primary. */
    const bool lately = ha->leader.regranted_ms != 0 &&
                        ha->cluster.epoch != ha->cluster.era_epoch &&
                        time_since(ha->now_ms, ha->leader.regranted_ms) < OLD_PRIMARY_AGAIN_MS;

    return old->writable && old->writable_epoch == last->epoch && last->served &&
           (is_suspended(old) ? old->position.lsn != 0 : !lately) &&
           old->unfit_epoch != last->epoch && !has_gone_back(ha, old);
}

static bool grant_old_again(struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *old = ha_fresh_status(ha, last->node);
    /* Its node has seen to it that it may; see unguarded.c. */
    const bool runs_unguarded = old != NULL && old->writable && old->writable_epoch == 0 &&
                                old->pledged_epoch == ha->cluster.epoch;

    if (old == NULL || candidates_judge_again(ha, old) != CHOOSE_ELIGIBLE ||
        find_unguarded(ha, last->node) != 0 || old->log_epoch < ha->cluster.epoch ||
        old->stopped.epoch == last->epoch || old->failed_epoch == last->epoch ||
        !(runs_unguarded || serves_still(ha, old))) {
        return false;
    }
    grant(
        ha, last->node, BASIS_TIME,
        runs_unguarded ? "the primary keeps running: its automatic fencing was off for a while, "
                         "and is now on again"
        : is_suspended(old) ? "the primary was suspended, and continues"
                            : "the primary is still serving");
    return true;
}

/* An operator may name a node that lacks WAL. Then the history says which node had more. */
static void describe_choice(
    const struct ha *ha, const struct choose_input *input, char *reason, size_t size, uint64_t node)
{
    const struct choose_candidate *ahead = choose_ahead_of(input, node);
    char basis[HA_WHY_SIZE];
    struct text text;

    text_init(&text, basis, sizeof basis);
    if (node != request_named(ha)) {
        text_add(&text, "best candidate; ");
    } else if (ha_known_status(ha, node)->torn) {
        text_add(&text, "named by an operator although its tables may be damaged; ");
    } else if (ahead == NULL) {
        text_add(&text, "named by an operator; ");
    } else {
        text_addf(
            &text, "named by an operator although \"%s\" has more WAL; ", ha_name(ha, ahead->node));
    }
    text_print(reason, size, "%s%s", basis, ha->cluster.revoke_reason);
}

static bool has_lost_its_store(const struct ha *ha, uint64_t member)
{
    const struct ha_stranger *stranger = ha_find_stranger(ha, member);

    return stranger != NULL && stranger->empty;
}

/*
 * With failsafe_mode a lease runs on without a majority while every member that runs PostgreSQL
 * answers; and whether the mode is on for its holder, which may be cut off, is not known here. When
 * one of them has pledged, or has lost its store, only rounds that are under way extend it.
 */
static bool failsafe_ends(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);
        const bool has_pledged = status != NULL && status->log_epoch >= ha->cluster.epoch;

        if (!ha_is_witness(ha, node) && (has_pledged || has_lost_its_store(ha, node))) {
            return true;
        }
    }
    return false;
}

#define LONG_AGO_MS 1

/* The membership may be changed when the last lease has run out; see may_change_members(). */
static void nobody_can(struct ha *ha, bool fenced)
{
    ASSERT(ha->cluster.phase == CLUSTER_REVOKED);
    if (fenced && !ha->cluster.last.standby) {
        ha->leader.nobody_ms = LONG_AGO_MS; /* There is no lease that would have to run out. */
    } else if (ha->leader.nobody_ms == 0 && (fenced || failsafe_ends(ha))) {
        ha->leader.nobody_ms = ha->now_ms;
    }
}

/* A primary that ran before the first epoch is under no lease: silent, it may still accept commits.
 */
static uint64_t find_silent_writable(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_known_status(ha, node);

        if (status != NULL && status->writable && ha_fresh_status(ha, node) == NULL) {
            return node;
        }
    }
    return 0;
}

/* What ran before the first epoch: a server that still runs, or the data of the last primary. The
 * others are measured against it. */
static uint64_t find_from_before(const struct ha *ha, struct choose_input *input)
{
    const uint64_t running = cluster_last_served(&ha->cluster) == NULL ? find_unguarded(ha, 0) : 0;
    const uint64_t primary =
        running == 0 && ha->cluster.last.epoch == 0 ? first_epoch_find_primary(ha) : 0;

    if (running != 0) {
        input->named = running;
        input->maximum_lag_bytes = UINT64_MAX;
    } else if (primary != 0) {
        const struct ha_status *status = ha_known_status(ha, primary);

        input->named = input->named != 0 ? input->named : primary;
        input->last_marker = status->marker_epoch;
        input->last_lsn = status->pledged_position.lsn;
    }
    return running != 0 ? running : primary;
}

/* An operator has named a node while a primary could still hand over all its WAL, or the grant to
 * that node has failed since. Then nobody has chosen a loss, so a node that needs no operator goes
 * first. */
static uint64_t find_next(const struct ha *ha, struct choose_input *input)
{
    const struct cluster_request *request = &ha->cluster.request;
    const uint64_t named = input->named;

    /* Only in a standby cluster does a switchover come this way. */
    if (request->site[0] != '\0' && ha->cluster.last.standby && ha->dynamic.standby_cluster &&
        request_is_due(ha)) {
        struct choose_input site;
        uint64_t node;

        candidates_find_asked(ha, CHOOSE_REVOKED, request, &site);
        node = choose_primary(&site);
        if (node != 0) {
            return node;
        }
    }
    if (named != 0 && named == request_named(ha) && !ha->cluster.last.standby &&
        (request->granted_epoch != 0 || request_met_primary(ha))) {
        uint64_t node;

        input->named = 0;
        node = choose_primary(input);
        for (uint32_t i = 0; i < input->count; i++) {
            if (input->candidates[i].node == named && request->granted_epoch == 0 &&
                input->candidates[i].why_not == CHOOSE_ELIGIBLE) {
                node = named;
            }
        }
        input->named = named;
        if (node != 0) {
            return node;
        }
    }
    return choose_primary(input);
}

static void choose(struct ha *ha, struct choose_input *input, enum basis basis)
{
    const bool fenced = basis == BASIS_GONE;
    const uint64_t from_before = find_from_before(ha, input);
    const uint64_t silent = ha->cluster.last.epoch == 0 ? find_silent_writable(ha) : 0;
    uint64_t unguarded;
    char reason[HA_WHY_SIZE];
    uint64_t node;

    if (silent != 0) {
        text_print(
            reason, sizeof reason,
            "start the daemon of \"%s\", or fix the network to it: the primary is running on that "
            "node",
            ha_name(ha, silent));
        leader_say_no_grant(ha, reason);
        return;
    }
    node = find_next(ha, input);
    if (node == 0 && basis == BASIS_PROOF) {
        return; /* Others may still pledge. */
    }
    if (node == 0) {
        explain_no_candidate(ha, input);
        nobody_can(ha, fenced);
        return;
    }
    if (ha->cluster.last.epoch == 0 && !ha->dynamic.standby_cluster && from_before == 0 &&
        node != input->named && first_epoch_misses_primary(ha, reason, sizeof reason)) {
        leader_say_no_grant(ha, reason);
        nobody_can(ha, fenced); /* It may have to become a member first. */
        return;
    }
    unguarded = find_unguarded(ha, node);
    if (unguarded != 0) {
        text_print(
            reason, sizeof reason,
            "start the daemon of \"%s\", or stop its PostgreSQL, which may still accept writes and "
            "cannot be fenced automatically",
            ha_name(ha, unguarded));
        leader_say_no_grant(ha, reason);
        nobody_can(ha, fenced); /* It may have stopped, and its node be out of the membership. */
        return;
    }
    if (ha->dynamic.standby_cluster && ha->cluster.last.epoch == 0 && !ha_knows_all_voters(ha)) {
        leader_say_no_grant(ha, "start all nodes: a new standby cluster waits for every voter");
        nobody_can(ha, fenced); /* One that lost its store has to become a member first. */
        return;
    }
    describe_choice(ha, input, reason, sizeof reason, node);
    grant(ha, node, basis, reason);
}

/* What a grant can build upon now. */
static enum basis find_basis(const struct ha *ha, uint32_t waited, uint32_t voters)
{
    if (ha->cluster.last.epoch == 0 || (old_is_gone(ha) && cluster_older_is_over(&ha->cluster))) {
        return BASIS_GONE;
    }
    return waited * 2 > voters ? BASIS_TIME : BASIS_PROOF;
}

void next_primary_tick(struct ha *ha)
{
    uint32_t voters;
    uint32_t pledged;
    uint32_t waited;
    struct choose_input input;
    enum basis basis;

    ASSERT(ha->raft.leader && ha->cluster.phase == CLUSTER_REVOKED);
    count_voters(ha, &voters, &pledged, &waited);
    ASSERT(waited <= pledged && pledged <= voters);
    if (pledged * 2 <= voters) {
        ha->leader.majority_ms = 0;
        if (time_since(ha->now_ms, ha->log.phase_since_ms) >= PLEDGE_GRACE_MS) {
            explain_no_majority(ha);
        }
        return;
    }
    if (ha->leader.majority_ms == 0) {
        ha->leader.majority_ms = ha->now_ms;
    }
    if (time_since(ha->now_ms, ha->leader.majority_ms) < PLEDGE_GRACE_MS &&
        pledged + (old_is_lost(ha) ? 1 : 0) < voters) {
        return;
    }
    if (ha->cluster.request.kind != CLUSTER_REQUEST_FAILOVER && !ha->dynamic.standby_cluster &&
        grant_old_again(ha)) {
        return;
    }
    if (outage_awaits_primary(ha)) {
        return;
    }
    basis = find_basis(ha, waited, voters);
    if (basis == BASIS_PROOF && (ha->dynamic.standby_cluster || !sync_covers_all(ha))) {
        /* Until the time is over, the old primary may come back, and the standbys that still reach
         * it go on receiving what it commits. */
        return;
    }
    candidates_find(ha, CHOOSE_REVOKED, &input);
    if (!worth_waiting(ha, &input)) {
        choose(ha, &input, basis);
    } else if (ha->leader.no_grant_reason[0] != '\0' && choose_primary(&input) == 0) {
        explain_no_candidate(ha, &input); /* A node has come back, so the advice is old. */
    }
}
