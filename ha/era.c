/*
 * Whether this node may begin an era, whether it joins one, and when it knows that there is none.
 */
#include "ha/era.h"

#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

/* A vote has begun by then, even if a node that lacks its own had to wait before it voted. A new
 * term shows that a majority can vote, so on slow disks the time counts anew from each one. */
#define STUCK_MS 10000

/* An era begins only if no member has heard a primary for this long. A member allows for half of it
 * as the delay of the status that tells the age of the era. */
#define HEARD_MS 3000

#define ANSWER_MS    500  /* The answer to the operator may pass through this node. */
#define LEFT_MARK_MS 3000 /* For the record in the data directory. */

/* --- What is heard. --- */

static bool is_emptied(const struct ha *ha, uint64_t node)
{
    const struct ha_stranger *stranger = ha_find_stranger(ha, node);

    return stranger != NULL && stranger->empty;
}

/* Rule 42. A member that says it has just heard a primary joins no era that has begun before. */
static bool answers(const struct ha *ha, const struct ha_raft_member *member)
{
    const struct ha_status *status = ha_fresh_status(ha, member->id);

    return member->id == ha->self ||
           (member->answers && status != NULL && status->heard_primary_ms == HEARD_MS);
}

static bool runs(const struct ha *ha, const struct ha_raft_member *member)
{
    return ha_is_connected(ha, member->id) || is_emptied(ha, member->id);
}

static bool holds_for_majority(
    const struct ha *ha, bool (*holds)(const struct ha *, const struct ha_raft_member *))
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        count += ha_votes_when_whole(ha, &ha->raft.members[i]) && holds(ha, &ha->raft.members[i]);
    }
    return count * 2 > ha_count_whole(ha);
}

bool era_majority_answers(const struct ha *ha)
{
    return holds_for_majority(ha, answers);
}

static bool has_leader(const struct ha *ha)
{
    return ha->raft.leader_id != 0 && !(ha->raft.leader_id == ha->self && ha_must_ask_members(ha));
}

/* The node that leads or serves, as far as this one hears; 0: none does. */
static uint64_t find_heard_primary(const struct ha *ha)
{
    const uint64_t primary = ha->cluster.last.node;
    const struct ha_status *status = ha_fresh_status(ha, primary);

    if (has_leader(ha)) {
        return ha->raft.leader_id;
    }
    return status != NULL && status->writable && ha_is_connected(ha, primary) ? primary : 0;
}

/* What its last daemon has heard is not known, so the start counts too. */
static uint64_t find_heard_ms(const struct ha *ha)
{
    return u64_max(ha->alone.primary_ms, ha->start_ms);
}

uint64_t era_heard_primary_ms(const struct ha *ha)
{
    return time_since(find_heard_ms(ha) + HEARD_MS, ha->now_ms);
}

uint64_t era_age_ms(const struct ha *ha)
{
    return ha->alone.era_needs == 0 ? 0 : time_since(ha->now_ms, ha->alone.era_ms) + 1;
}

/* A leader that has to ask the members is itself the one that they hear. */
static bool somebody_heard_primary(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count && ha->raft.leader_id != ha->self; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);

        if (status != NULL && ha_is_connected(ha, node) && status->heard_primary_ms != 0) {
            return true;
        }
    }
    return false;
}

uint64_t era_find_own_awaited(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count && ha->raft.leader_id == 0; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (member->voter && ha_count_voters(ha) == 1 && member->id != ha->self &&
            ha_fresh_status(ha, member->id) == NULL) {
            return member->id;
        }
    }
    return 0;
}

static bool knows_better(const struct ha_status *a, const struct ha_status *b)
{
    if (a->log_epoch != b->log_epoch) {
        return a->log_epoch > b->log_epoch;
    }
    return a->log_index == b->log_index || a->log_index == 0 || b->log_index == 0
               ? a->awaited_voter != 0
               : a->log_index > b->log_index;
}

uint64_t era_find_awaited(const struct ha *ha)
{
    const struct ha_status *best = NULL;

    for (uint32_t i = 0; i < ha->raft.member_count && ha->raft.leader_id == 0; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && (best == NULL || knows_better(status, best))) {
            best = status;
        }
    }
    return best == NULL || ha_fresh_status(ha, best->awaited_voter) != NULL ? 0
                                                                            : best->awaited_voter;
}

static bool is_stuck(const struct ha *ha)
{
    return ha->alone.stuck_ms != 0 &&
           (era_find_awaited(ha) != 0 || time_since(ha->now_ms, ha->alone.stuck_ms) >= STUCK_MS);
}

bool era_is_electing(const struct ha *ha)
{
    return ha->alone.stuck_ms != 0 && ha->alone.has_voted;
}

/* The new era counts its members by their marks. */
static bool are_all_marked(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct cluster_member *member = cluster_find(&ha->cluster, ha->raft.members[i].id);

        if (ha->raft.members[i].voter && (member == NULL || !member->has_voted)) {
            return false;
        }
    }
    return true;
}

bool era_needs_failover(const struct ha *ha)
{
    return is_stuck(ha) && are_all_marked(ha);
}

static uint64_t find_highest_epoch(const struct ha *ha)
{
    uint64_t epoch = ha_log_epoch(ha);

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        epoch = u64_max(epoch, status == NULL ? 0 : status->log_epoch);
    }
    return epoch;
}

/* A later epoch in another log may have had another primary. */
uint64_t era_find_emptied_primary(const struct ha *ha)
{
    const uint64_t primary = ha->cluster.last.node;

    return is_emptied(ha, primary) && find_highest_epoch(ha) == ha->cluster.epoch ? primary : 0;
}

/* --- An operator begins an era. --- */

/* The lost nodes take no part any more when they come back. So what this node lacks, such as the
 * rest of a clone, nobody could give it. */
static const char *judge_data(const struct ha *ha, struct ha_era *era)
{
    const enum pg_data data = ha->facts.data;

    if (ha->settings.witness) {
        return "a witness has no data from which a cluster could continue";
    }
    if (!ha->facts_known || data == PG_DATA_UNKNOWN) {
        era->is_early = true;
        return "the daemon has not examined its data directory yet; " WORDS_TRY_AGAIN;
    }
    if (data == PG_DATA_VALID && datadir_has(ha, FLAW_FORKED)) {
        return "it was started manually as a primary, so its data directory has WAL that no other "
               "node has: if the other nodes are lost and you want this data, delete the file "
               "pgbaton.record in that directory, restart the daemon, and rerun this command";
    }
    if (data == PG_DATA_VALID || (data == PG_DATA_EMPTY && ha->dynamic.clone_without_primary)) {
        return NULL;
    }
    return "this node has no usable data directory; run the command on a node that has one";
}

#define NOT_QUIET                                                                              \
    "nothing was changed, because the old primary may still be running: a member has just "    \
    "started and cannot tell yet, or was just in contact with that primary or a Raft leader; " \
    "check `" CTL_NAME " list`, and " WORDS_TRY_AGAIN

static const char *plan_failover(const struct ha *ha, struct ha_era *era)
{
    if (!era_needs_failover(ha)) {
        return "nothing was changed: the candidate cannot reach a majority of the members (start "
               "more nodes), or they may still elect a leader (wait); `" CTL_NAME
               " list` shows what to do";
    }
    if (somebody_heard_primary(ha)) {
        era->is_early = true;
        return NOT_QUIET;
    }
    if (ha->settings.novote) {
        return "a node with the tag novote cannot become the primary: specify another node";
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id != ha->self) {
            era->kept[era->kept_count++] = ha->raft.members[i].id;
        }
    }
    return NULL;
}

static bool may_elect(const struct ha *ha)
{
    uint32_t heard = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        heard += ha->raft.members[i].voter && ha_is_connected(ha, ha->raft.members[i].id);
    }
    return heard * 2 > ha_count_voters(ha) && !is_stuck(ha) && era_find_awaited(ha) == 0 &&
           !ha_must_ask_members(ha);
}

/* Raft refuses while a voter answers that is not kept. So a cluster that can help itself does. */
static const char *plan_recovery(const struct ha *ha, struct ha_era *era)
{
    if (ha_is_alone(ha)) {
        return "nothing was changed: this node alone is a majority, so there is nothing to recover";
    }
    for (uint32_t i = 0; i < ha->raft.member_count && !may_elect(ha); i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);

        if (node != ha->self && status != NULL && ha_is_connected(ha, node)) {
            era->kept[era->kept_count++] = node;
        }
    }
    era->is_early = era->kept_count > 0 && somebody_heard_primary(ha);
    return era->is_early ? NOT_QUIET : NULL;
}

const char *ha_plan_era(const struct ha *ha, bool is_failover, struct ha_era *era)
{
    const char *why_not;

    *era = (struct ha_era){.is_failover = is_failover, .after_epoch = find_highest_epoch(ha)};
    why_not = judge_data(ha, era);
    why_not = why_not != NULL ? why_not : era_judge_successor(ha, era);
    if (why_not != NULL) {
        return why_not;
    }
    /* Beside a leader the other refusals say more, and no option overrides them. */
    if (!has_leader(ha) || !ha_is_connected(ha, ha->raft.leader_id)) {
        era_judge_newer(ha, era);
    }
    return is_failover ? plan_failover(ha, era) : plan_recovery(ha, era);
}

static bool is_kept(const struct ha_era *era, uint64_t node)
{
    for (uint32_t i = 0; i < era->kept_count; i++) {
        if (era->kept[i] == node) {
            return true;
        }
    }
    return false;
}

static void describe_lost(const struct ha *ha, const struct ha_era *era, struct text *reason)
{
    const char *between = "";

    text_add(reason, "the majority was lost, and an operator ran `recover` without ");
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && member->id != ha->self && !is_kept(era, member->id)) {
            text_addf(reason, "%s%s", between, member->name);
            between = ", ";
        }
    }
    if (between[0] == '\0') {
        text_add(reason, "the others"); /* A daemon that was just started has no names yet. */
    }
}

void ha_describe_era(const struct ha *ha, const struct ha_era *era, struct command *command)
{
    char whole[HA_WHY_SIZE];
    struct text reason;

    text_init(&reason, whole, sizeof whole);
    if (era->discards) {
        text_add(&reason, "an operator used " ERA_DISCARD_OPTION ": later commits are lost");
    } else if (era->is_failover) {
        text_add(&reason, "a failover without a quorum: what only the last primary had is lost");
    } else {
        describe_lost(ha, era, &reason);
    }
    text_copy_short(command->reason, sizeof command->reason, whole);
    /* Otherwise a kept node could join, and be chosen in place of the one that the operator means.
     */
    if (era->kept_count > 0) {
        command->request = (struct cluster_request){
            .kind = CLUSTER_REQUEST_FAILOVER, .id = ~command->id, .to = ha->self};
    }
}

/* Rule 43. Until a kept member has started over, it could still answer the old primary. */
void ha_era_began(struct ha *ha, const struct ha_era *era)
{
    uint32_t marked = 0;

    for (uint32_t i = 0; i < era->kept_count; i++) {
        const struct cluster_member *member = cluster_find(&ha->cluster, era->kept[i]);

        marked += member != NULL && member->has_voted;
    }
    ha->alone.era_ms = ha->now_ms;
    ha->alone.era_needs = (uint32_t)u64_min(marked, ha_count_whole(ha) / 2);
    ha->alone.has_asked = ha->alone.era_needs == 0;
    ha->alone.stuck_ms = 0;
}

/* --- In each step. --- */

static uint32_t count_emptied(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        count += ha_votes_when_whole(ha, member) && is_emptied(ha, member->id);
    }
    return count;
}

/* Until the log is applied, this node does not know which members there are. */
static void ask_members(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    struct ha_alone *alone = &ha->alone;

    if (alone->has_asked || !ha->raft.member) {
        return;
    }
    if (alone->era_needs == 0) {
        alone->has_asked = facts->writable || (facts->writable_start && facts->run == PG_RUN_UP) ||
                           (ha_has_applied_all(ha) && era_majority_answers(ha));
    } else if (count_emptied(ha) >= alone->era_needs) {
        alone->has_asked = true;
        alone->era_needs = 0;
        ha->voter.start_ms = ha->now_ms; /* They may have answered rounds until now (rule 4). */
    }
}

/* The era counts an empty store as the word that this node has not answered the old primary since
 * the operator's confirmation. If that is not sure, it waits until the era serves without it. */
static bool may_join(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);
    const uint64_t heard_ms = ha->alone.primary == node ? ha->start_ms : find_heard_ms(ha);

    if (status == NULL || node == ha->self) {
        return false;
    }
    if (status->era_age_ms == 0) {
        return cluster_era(status->ready_epoch) > cluster_era(ha_log_epoch(ha));
    }
    return time_since(ha->now_ms, heard_ms) >=
           ha_silent_ms(ha, node) + status->era_age_ms + HEARD_MS / 2;
}

/* The record in the data directory comes first, because it keeps emptied nodes from forming a
 * cluster of their own. */
static void join_era(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool is_marked = facts->record.left_behind || facts->data != PG_DATA_VALID;
    const bool may_write =
        facts->run != PG_RUN_STOPPED && (facts->writable_start || facts->writable);

    if (!ha->raft.kept) {
        return;
    }
    ha->alone.kept_ms = ha->alone.kept_ms == 0 ? ha->now_ms : ha->alone.kept_ms;
    if (ha->leaving || may_write || !(ha->settings.witness || ha->facts_known) ||
        time_since(ha->now_ms, ha->alone.kept_ms) < (is_marked ? ANSWER_MS : LEFT_MARK_MS)) {
        return;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        ha->update->start_over = ha->update->start_over || may_join(ha, ha->raft.members[i].id);
    }
}

static void watch_elections(struct ha *ha)
{
    struct ha_alone *alone = &ha->alone;
    const bool is_new_term = alone->term != 0 && alone->term != ha->raft.term;

    alone->term = ha->raft.term;
    alone->has_voted = ha->raft.leader_id == 0 && (alone->has_voted || is_new_term);
    if (has_leader(ha) || !ha->raft.member || !holds_for_majority(ha, runs)) {
        alone->stuck_ms = 0;
    } else if (alone->stuck_ms == 0 || is_new_term) {
        alone->stuck_ms = ha->now_ms;
    }
}

void era_tick(struct ha *ha)
{
    const uint64_t primary = find_heard_primary(ha);
    struct ha_alone *alone = &ha->alone;

    if (primary != 0 && !ha->raft.retired) {
        alone->primary = primary;
        alone->primary_ms = ha->now_ms;
    }
    /* Rule 42: from now on an era may begin, and this node may never hear of it. */
    if (era_heard_primary_ms(ha) == 0 && !ha_is_alone(ha)) {
        alone->has_asked = false;
    }
    ask_members(ha);
    watch_elections(ha);
    join_era(ha);
}
