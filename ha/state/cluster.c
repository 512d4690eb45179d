/*
 * Each command has a function that first asks whether the state is the one the command
 * expects, and only then changes anything. The rules' numbers are those of
 * docs/dev/architecture.md.
 */
#include "ha/state/cluster.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/bytes.h"
#include "base/number.h"
#include "base/sparse.h"
#include "base/text.h"

void cluster_init(struct cluster *cluster, uint64_t ttl_ms)
{
    ASSERT(ttl_ms > 0);
    /* Not by assignment: encoded states are compared, and this leaves no byte undecided. */
    sparse_clear(cluster, sizeof *cluster);
    cluster->ttl_ms = ttl_ms;
}

/* Claims. */

/* Names that differ in case only are one. */
static uint64_t hash_nocase(const char *text)
{
    uint64_t hash = HASH64_SEED;

    for (; *text != '\0'; text++) {
        const char lower = *text >= 'A' && *text <= 'Z' ? (char)(*text - 'A' + 'a') : *text;

        hash = hash64(hash, &lower, 1);
    }
    return hash == HASH64_SEED ? 0 : hash;
}

void cluster_member_claims(const struct cluster_member *member, uint64_t claims[CLUSTER_CLAIMS])
{
    char postgres[CLUSTER_HOST_SIZE + 8] = "";

    if (member->pg_host[0] != '\0') {
        (void)snprintf(postgres, sizeof postgres, "%s:%u", member->pg_host, member->pg_port);
    }
    claims[CLUSTER_CLAIM_NAME] = hash_nocase(member->name);
    claims[CLUSTER_CLAIM_API] = hash_nocase(member->api_url);
    claims[CLUSTER_CLAIM_POSTGRES] = hash_nocase(postgres);
}

const char *cluster_claim_name(enum cluster_claim claim)
{
    static const char *const names[] = {
        [CLUSTER_CLAIM_NAME] = "name",
        [CLUSTER_CLAIM_API] = "restapi.connect_address",
        [CLUSTER_CLAIM_POSTGRES] = "postgresql.connect_address",
    };

    ASSERT(claim < CLUSTER_CLAIMS);
    return names[claim];
}

/* Finding. */

static struct cluster_member *find_member(struct cluster *cluster, uint64_t id)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (cluster->members[i].id == id) {
            return &cluster->members[i];
        }
    }
    return NULL;
}

const struct cluster_member *cluster_find(const struct cluster *cluster, uint64_t id)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (id != 0 && cluster->members[i].id == id) {
            return &cluster->members[i];
        }
    }
    return NULL;
}

void cluster_slot_name(
    const struct cluster *cluster, const struct cluster_member *member, char slot[PG_NAME_SIZE])
{
    pg_slot_name(member->name, slot, PG_NAME_SIZE);
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX && cluster->members[i].id != member->id; i++) {
        char other[PG_NAME_SIZE];

        if (cluster->members[i].id == 0) {
            continue;
        }
        pg_slot_name(cluster->members[i].name, other, sizeof other);
        if (text_equal(other, slot)) {
            (void)snprintf(slot, PG_NAME_SIZE, "%.50s_%08x", other, (unsigned)member->id);
            return;
        }
    }
}

const struct cluster_member *cluster_find_name(const struct cluster *cluster, const char *name)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];

        if (member->id != 0 && text_equal(member->name, name)) {
            return member;
        }
    }
    return NULL;
}

const struct cluster_grant *cluster_grant_of(const struct cluster *cluster, uint64_t epoch)
{
    if (epoch == 0) {
        return NULL;
    }
    if (cluster->last.epoch == epoch) {
        return &cluster->last;
    }
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        if (cluster->history[i].epoch == epoch) {
            return &cluster->history[i];
        }
    }
    return cluster->served.epoch == epoch ? &cluster->served : NULL;
}

const struct cluster_grant *cluster_parent_of(
    const struct cluster *cluster, const struct cluster_grant *grant)
{
    /* The first grant of a cluster may have found data with the marker of another one's epoch, of
     * any number: that is no grant of ours, and a walk must not come back up by it. */
    return grant->parent < grant->epoch ? cluster_grant_of(cluster, grant->parent) : NULL;
}

bool cluster_has_same_files(const struct cluster_grant *grant, const struct cluster_grant *parent)
{
    return !grant->standby && !parent->standby && grant->node == parent->node &&
           grant->data_dir_id == parent->data_dir_id;
}

static bool begins_era(const struct cluster *cluster, uint32_t i)
{
    return i > 0 &&
           cluster_era(cluster->history[i].epoch) != cluster_era(cluster->history[i - 1].epoch);
}

/* A standby cluster may have heard of timelines outside of which it has no WAL. Its promotion goes
 * past those, and only SERVING tells how far. It also leaves a gap for the timelines that the other
 * site begins when it comes back, because pg_rewind tells timelines apart only by their numbers. */
static bool took_unknown_timeline(const struct cluster *cluster, uint32_t i)
{
    const struct cluster_grant *grant = &cluster->history[i];

    return i > 0 && cluster->history[i - 1].standby && !grant->standby && !grant->served;
}

/*
 * The timeline that this grant begins if its server is promoted. A grant that did not serve may
 * have begun one all the same, and then died before any other node heard of it. So each of them
 * counts, and some more for what lost nodes or the primary outside may have begun.
 */
static uint32_t own_timeline(const struct cluster *cluster, const struct cluster_grant *grant)
{
    const bool is_forgotten =
        cluster->history_count == 0 || cluster->served.epoch < cluster->history[0].epoch;
    uint32_t newest = is_forgotten ? cluster->served.served_at.timeline : 0;

    if (grant->served) {
        return grant->served_at.timeline;
    }
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *one = &cluster->history[i];

        if (one->epoch <= grant->epoch) {
            newest = (uint32_t)u64_max(
                newest, one->served ? one->served_at.timeline : one->start.timeline);
            newest += one->served || one->standby ? 0 : 1;
            newest += begins_era(cluster, i) ? CLUSTER_ERA_TIMELINES : 0;
            newest += took_unknown_timeline(cluster, i) ? CLUSTER_ERA_TIMELINES : 0;
        }
    }
    return newest;
}

bool cluster_may_be_foreign(
    const struct cluster *cluster, const struct cluster_grant *grant, uint64_t epoch,
    const struct pg_record *record)
{
    const struct cluster_grant *followed =
        record == NULL ? NULL : cluster_grant_of(cluster, record->follow_epoch);

    if (record != NULL && record->data_dir_id == grant->data_dir_id) {
        return false;
    }
    if (cluster_era(epoch) != cluster_era(grant->epoch)) {
        return true;
    }
    /* A server that has got new files since may have got them from outside. */
    if (followed != NULL && followed->node == grant->node &&
        (followed->standby || followed->data_dir_id == grant->data_dir_id)) {
        return false;
    }
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *one = &cluster->history[i];

        if (one->standby && one->epoch >= epoch && one->epoch < grant->epoch) {
            return true;
        }
    }
    return false;
}

/* Two ways to have the WAL of a grant without having been told of it: the primary went on in place,
 * or the server that a standby followed was promoted again. */
static bool has_wal_of(
    const struct cluster *cluster, const struct cluster_grant *grant, uint64_t epoch,
    const struct pg_record *record, struct pg_position end)
{
    const struct cluster_grant *had = cluster_grant_of(cluster, epoch);
    /* If it did not serve, its first commit is somewhere behind the end of the WAL before. */
    const uint64_t lsn = grant->served ? grant->served_at.lsn : grant->start.lsn + 1;

    if (had == NULL || grant->epoch <= epoch || end.lsn < lsn) {
        return false;
    }
    if (had->standby && grant->standby) {
        return grant->parent == epoch; /* The next standby leader brings the same WAL. */
    }
    if (grant->parent == epoch && cluster_has_same_files(grant, had) &&
        end.timeline == had->served_at.timeline) {
        /* Behind the start of a promotion lies only old WAL, which the grantee has lost. */
        return grant->served ? grant->served_at.timeline == end.timeline : !grant->promotes;
    }
    return end.timeline != own_timeline(cluster, had) &&
           end.timeline == own_timeline(cluster, grant) &&
           (grant->standby || !cluster_may_be_foreign(cluster, grant, epoch, record));
}

uint64_t cluster_marker_at(
    const struct cluster *cluster, uint64_t epoch, const struct pg_record *record,
    struct pg_position end)
{
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        if (has_wal_of(cluster, &cluster->history[i], epoch, record, end)) {
            epoch = cluster->history[i].epoch;
        }
    }
    return epoch;
}

uint64_t cluster_shared_lsn(const struct cluster *cluster, uint64_t a, uint64_t b)
{
    const struct cluster_grant *one = cluster_grant_of(cluster, a);
    const struct cluster_grant *other = cluster_grant_of(cluster, b);
    uint64_t lsn = UINT64_MAX;

    while (one != other) {
        const bool is_newer = other == NULL || (one != NULL && one->epoch > other->epoch);
        const struct cluster_grant *newer = is_newer ? one : other;

        ASSERT(newer != NULL); /* They differ, so that one of them is there. */
        if (newer->start.lsn != 0 && newer->start.lsn < lsn) {
            lsn = newer->start.lsn;
        }
        *(is_newer ? &one : &other) = cluster_parent_of(cluster, newer);
    }
    return lsn;
}

/* The newest grant to torn files on the line of this one; NULL: there is none. */
static const struct cluster_grant *find_tear(
    const struct cluster *cluster, const struct cluster_grant *grant)
{
    while (grant != NULL && !grant->torn) {
        grant = cluster_parent_of(cluster, grant);
    }
    return grant;
}

bool cluster_has_tear_between(const struct cluster *cluster, uint64_t a, uint64_t b)
{
    const struct cluster_grant *one = cluster_grant_of(cluster, a);
    const struct cluster_grant *other = cluster_grant_of(cluster, b);

    return one != NULL && other != NULL && find_tear(cluster, one) != find_tear(cluster, other);
}

bool cluster_is_namesake(
    const struct cluster *cluster, uint32_t primary_timeline, uint64_t marker,
    struct pg_position end)
{
    const struct cluster_grant *first = &cluster->history[0];
    const struct cluster_grant *grant = cluster_grant_of(cluster, marker);

    /* WAL with the marker of our own epoch is on its timeline, or on a later one. */
    return grant != NULL && first->parent >= first->epoch && first->parent == marker &&
           end.timeline == first->start.timeline &&
           end.timeline < (grant->served ? grant->served_at.timeline : primary_timeline);
}

const struct cluster_grant *cluster_last_served(const struct cluster *cluster)
{
    return cluster->served.epoch != 0 ? &cluster->served : NULL;
}

uint64_t cluster_next_epoch(const struct cluster *cluster)
{
    return u64_max(cluster->epoch + 1, cluster->era_epoch);
}

bool cluster_has_branch_after(const struct cluster *cluster, uint64_t epoch)
{
    for (uint32_t i = 1; i < cluster->history_count; i++) {
        const struct cluster_grant *before = &cluster->history[i - 1];

        if (before->epoch > epoch && cluster->history[i].parent < before->epoch) {
            return true;
        }
    }
    return false;
}

uint32_t cluster_free_timeline(const struct cluster *cluster)
{
    return own_timeline(cluster, &cluster->last);
}

bool cluster_disowns_timeline(
    const struct cluster *cluster, const struct pg_record *record, uint32_t timeline,
    uint64_t unpromoted)
{
    if (record->follow_epoch == 0 || timeline <= record->follow_timeline ||
        cluster_grant_of(cluster, record->follow_epoch) == NULL ||
        cluster_era(record->follow_epoch) != cluster_era(cluster->epoch)) {
        return false;
    }
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *grant = &cluster->history[i];
        const bool may_have_begun =
            grant->node != unpromoted &&
            (grant->data_dir_id == record->data_dir_id || own_timeline(cluster, grant) == timeline);

        if (grant->epoch >= record->follow_epoch &&
            (grant->standby || may_have_begun || grant->start.timeline == timeline)) {
            return false;
        }
    }
    return true;
}

const struct cluster_outcome *cluster_outcome(const struct cluster *cluster, uint64_t id)
{
    for (size_t i = 0; id != 0 && i < CLUSTER_OUTCOMES_MAX; i++) {
        if (cluster->outcomes[i].id == id) {
            return &cluster->outcomes[i];
        }
    }
    return NULL;
}

uint64_t cluster_grantee(const struct cluster *cluster)
{
    switch (cluster->phase) {
    case CLUSTER_NONE:
    case CLUSTER_REVOKED:
        return 0;
    case CLUSTER_GRANTED:
    case CLUSTER_SERVING:
        return cluster->last.node;
    }
    UNREACHABLE();
}

static bool is_over_before(const struct cluster *cluster, const struct cluster_grant *grant)
{
    return grant->fenced || (grant->served && !grant->proven) ||
           cluster->over_epoch == grant->epoch;
}

bool cluster_older_is_over(const struct cluster *cluster)
{
    return cluster->last.epoch == 0 || is_over_before(cluster, &cluster->last);
}

bool cluster_goes_on(const struct cluster *cluster)
{
    const struct cluster_grant *last = &cluster->last;
    /* The epoch before the first one of an era has a much lower number. */
    const struct cluster_grant *before =
        cluster->history_count > 1 ? &cluster->history[cluster->history_count - 2] : NULL;

    return before != NULL && before->node == last->node && is_over_before(cluster, before);
}

bool cluster_same_member(const struct cluster_member *a, const struct cluster_member *b)
{
    return a->data_dir_id == b->data_dir_id && a->witness == b->witness &&
           a->pg_port == b->pg_port && a->level == b->level && a->has_voted == b->has_voted &&
           a->absent_wall_ms == b->absent_wall_ms && text_equal(a->name, b->name) &&
           text_equal(a->site, b->site) && text_equal(a->pg_host, b->pg_host) &&
           text_equal(a->api_url, b->api_url);
}

uint64_t cluster_ttl_max(const struct cluster *cluster)
{
    return cluster->ttl_ms > cluster->ttl_other_ms ? cluster->ttl_ms : cluster->ttl_other_ms;
}

uint64_t cluster_next_ttl(const struct cluster *cluster, uint64_t from_ms, uint64_t wanted_ms)
{
    return cluster->config_version == 1 ? wanted_ms : u64_min(wanted_ms, 2 * from_ms);
}

/* Outcomes. */

static void note_outcome(struct cluster *cluster, uint64_t id, uint32_t code, const char *text)
{
    struct cluster_outcome *outcome = &cluster->outcomes[cluster->outcome_next];

    if (id == 0) {
        return; /* Nobody waits. */
    }
    memset(outcome, 0, sizeof *outcome);
    outcome->id = id;
    outcome->code = code;
    text_copy_cut(outcome->text, sizeof outcome->text, text);
    cluster->outcome_next = (cluster->outcome_next + 1) % CLUSTER_OUTCOMES_MAX;
}

static const char *name_of(const struct cluster *cluster, uint64_t id)
{
    const struct cluster_member *member = cluster_find(cluster, id);

    return member != NULL ? member->name : "";
}

/* Members. */

/*
 * Two members whose names differ in case only are one to synchronous_standby_names and
 * share a replication slot.
 */
static bool name_is_taken(const struct cluster *cluster, const struct cluster_member *wanted)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];

        if (member->id != 0 && member->id != wanted->id &&
            text_equal_nocase(member->name, wanted->name)) {
            return true;
        }
    }
    return false;
}

static bool set_member(struct cluster *cluster, const struct command *command)
{
    const struct cluster_member *wanted = &command->member;
    struct cluster_member *place = find_member(cluster, wanted->id);

    if (wanted->id == 0 || wanted->name[0] == '\0' || name_is_taken(cluster, wanted)) {
        return false;
    }
    if (place == NULL) {
        place = find_member(cluster, 0);
    }
    if (place == NULL) {
        return false;
    }
    *place = *wanted;
    return true;
}

static bool remove_member(struct cluster *cluster, const struct command *command)
{
    struct cluster_member *member = find_member(cluster, command->node);

    if (command->node == 0 || member == NULL) {
        if (cluster_outcome(cluster, command->id) == NULL) {
            note_outcome(cluster, command->id, 404, "no such member");
        }
        return false;
    }
    cluster->has_removed_member = cluster->has_removed_member || !member->witness;
    memset(member, 0, sizeof *member);
    note_outcome(cluster, command->id, 200, "member removed");
    return true;
}

static bool init(struct cluster *cluster, const struct command *command)
{
    if (cluster->system_identifier != 0) {
        return false;
    }
    cluster->init_node = command->node;
    return true;
}

/* Requests. */

static const char *request_done_text(enum cluster_request_kind kind)
{
    return kind == CLUSTER_REQUEST_FAILOVER ? "failed over" : "switched over";
}

static void end_request(struct cluster *cluster, uint32_t code, const char *text)
{
    ASSERT(cluster->request.kind != CLUSTER_REQUEST_NONE);
    note_outcome(cluster, cluster->request.id, code, text);
    memset(&cluster->request, 0, sizeof cluster->request);
}

static void end_request_won(struct cluster *cluster, uint64_t winner)
{
    const struct cluster_request *request = &cluster->request;
    const struct cluster_member *member = cluster_find(cluster, winner);
    const char *done = request_done_text(request->kind);
    char line[CLUSTER_REASON_SIZE];
    struct text text;

    text_init(&text, line, sizeof line);
    if (request->kind == CLUSTER_REQUEST_SWITCHOVER && winner == request->from) {
        text_addf(&text, "Switchover failed: \"%s\" is the leader again", name_of(cluster, winner));
        end_request(cluster, 503, line);
        return;
    }
    if (request->site[0] != '\0' && (member == NULL || !text_equal(member->site, request->site))) {
        text_addf(
            &text, "Switched over to \"%s\" instead of a member in \"%s\"",
            name_of(cluster, winner), request->site);
    } else if (request->to == 0 || request->to == winner) {
        text_addf(&text, "Successfully %s to \"%s\"", done, name_of(cluster, winner));
    } else {
        /* The wish comes last: it may be cut off, the news may not. */
        text_addf(
            &text, "%s to \"%s\" instead of \"%s\"",
            request->kind == CLUSTER_REQUEST_FAILOVER ? "Failed over" : "Switched over",
            name_of(cluster, winner), name_of(cluster, request->to));
    }
    end_request(cluster, 200, line);
}

static void end_request_failed(struct cluster *cluster, const struct command *command)
{
    char line[CLUSTER_REASON_SIZE];

    text_print(
        line, sizeof line, "%s failed%s%s",
        cluster->request.kind == CLUSTER_REQUEST_FAILOVER ? "Failover" : "Switchover",
        command->reason[0] == '\0' ? "" : ": ", command->reason);
    end_request(cluster, 503, line);
}

/* What a grant in place of one to `old` means for the request that is pending. */
static void judge_request(struct cluster *cluster, const struct command *command, uint64_t old)
{
    struct cluster_request *request = &cluster->request;
    const bool concerns = request->from == 0 || request->from == old || request->granted_epoch != 0;

    if (request->kind == CLUSTER_REQUEST_NONE || !concerns) {
        return;
    }
    if (command->node != old || command->node == request->to) {
        request->granted_epoch = command->epoch;
        return;
    }
    /* Handed back to itself: broken off. One that is not due yet was not what was tried: a
     * restart of PostgreSQL must not drop the switchover that is planned for the night. */
    if (command->kind == COMMAND_HANDOVER && request->scheduled_wall_ms <= command->wall_ms) {
        end_request_failed(cluster, command);
    }
}

bool cluster_request_stands(const struct cluster *cluster, uint64_t wall_ms)
{
    return cluster->request.kind != CLUSTER_REQUEST_NONE &&
           cluster->request.scheduled_wall_ms <= wall_ms;
}

static bool set_request(struct cluster *cluster, const struct command *command, uint64_t index)
{
    const struct cluster_request *request = &command->request;

    if (request->kind == CLUSTER_REQUEST_NONE || request->id == 0) {
        return false;
    }
    if (cluster->request.id == request->id) {
        return true; /* A retry changes nothing. */
    }
    /* A late copy of one that has ended already. */
    if (cluster_outcome(cluster, request->id) != NULL ||
        cluster_request_stands(cluster, command->wall_ms)) {
        return false;
    }
    if (cluster->request.kind != CLUSTER_REQUEST_NONE) {
        end_request(cluster, 409, "replaced by another request");
    }
    cluster->request = *request;
    cluster->request.set_wall_ms = command->wall_ms;
    cluster->request.set_index = index;
    cluster->request.granted_epoch = 0;
    return true;
}

/* `outcome.id` names the request; `id`, if any, is of whoever asked to clear it. */
static bool clear_request(struct cluster *cluster, const struct command *command)
{
    const struct cluster_outcome *outcome = &command->outcome;

    if (cluster->request.kind == CLUSTER_REQUEST_NONE || outcome->id != cluster->request.id) {
        if (cluster_outcome(cluster, command->id) == NULL) {
            note_outcome(cluster, command->id, 404, "no such request is pending");
        }
        return false;
    }
    end_request(cluster, outcome->code, outcome->text);
    if (command->id != outcome->id) {
        note_outcome(cluster, command->id, 200, outcome->text);
    }
    return true;
}

/* Synchronous commits. */

const struct cluster_sync *cluster_newest_sync(const struct cluster *cluster)
{
    const uint32_t count = cluster->sync_count;

    return count > 0 && cluster->sync[count - 1].wanted > 0 ? &cluster->sync[count - 1] : NULL;
}

bool cluster_same_standbys(const struct cluster_sync *a, const struct cluster_sync *b)
{
    if (a->wanted != b->wanted || a->count != b->count) {
        return false;
    }
    for (uint32_t i = 0; i < a->count; i++) {
        if (a->standbys[i].node != b->standbys[i].node ||
            a->standbys[i].data_dir_id != b->standbys[i].data_dir_id) {
            return false;
        }
    }
    return true;
}

static bool same_rule(const struct cluster_sync *a, const struct cluster_sync *b)
{
    return a->owner == b->owner && a->data_dir_id == b->data_dir_id && cluster_same_standbys(a, b);
}

static void append_sync(struct cluster *cluster, const struct cluster_sync *rule)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < cluster->sync_count; i++) {
        if (!same_rule(&cluster->sync[i], rule)) {
            cluster->sync[kept++] = cluster->sync[i];
        }
    }
    ASSERT(kept < CLUSTER_SYNC_MAX);
    cluster->sync[kept++] = *rule;
    cluster->sync_count = kept;
}

/* A full list must keep no node from a grant. The owner of the new rule has all that was
 * acknowledged by the older ones. So one rule that only its data satisfy stands for all of them. */
static void merge_syncs(struct cluster *cluster, uint64_t owner, uint64_t data_dir_id)
{
    memset(cluster->sync, 0, sizeof cluster->sync);
    cluster->sync[0] = (struct cluster_sync){
        .owner = owner,
        .data_dir_id = data_dir_id,
        .wanted = 1,
        .count = 1,
        .standbys = {{.node = owner, .data_dir_id = data_dir_id}},
    };
    cluster->sync_count = 1;
}

/*
 * Rule 17: the older rules stay beside the new one. The list has each rule only once, so that
 * grants which fail do not fill it. If commits have waited for nobody until now, the list gets a
 * rule for that too.
 */
static void add_sync(struct cluster *cluster, const struct cluster_sync *rule)
{
    static const struct cluster_sync asynchronous = {.wanted = 0};

    if (cluster->sync_count == 0 && rule->wanted == 0) {
        return;
    }
    if (cluster->sync_count == 0) {
        append_sync(cluster, &asynchronous);
    } else if (cluster->sync_count == CLUSTER_SYNC_MAX) {
        merge_syncs(cluster, rule->owner, rule->data_dir_id);
    }
    append_sync(cluster, rule->wanted > 0 ? rule : &asynchronous);
    cluster->sync_version++;
}

static bool is_current_sync(const struct cluster *cluster, const struct command *command)
{
    return (cluster->phase == CLUSTER_GRANTED || cluster->phase == CLUSTER_SERVING) &&
           command->epoch == cluster->epoch && command->sync_version == cluster->sync_version;
}

/* Rule 20: a node that has not seen the newest rule changes nothing. Rule 24: while an older
 * primary may still run, no commit is acknowledged without a rule that keeps that one from it. */
static bool set_sync_beside(struct cluster *cluster, const struct command *command)
{
    struct cluster_sync rule = command->sync;

    if (!is_current_sync(cluster, command) || rule.count > CLUSTER_MEMBERS_MAX ||
        (rule.wanted == 0 && !cluster_older_is_over(cluster))) {
        return false;
    }
    rule.owner = cluster->last.node;
    rule.data_dir_id = cluster->last.data_dir_id;
    add_sync(cluster, &rule);
    return true;
}

/* Rules 18, 22: what was acknowledged by the other rules has reached the standbys of this one. */
static bool set_sync_alone(struct cluster *cluster, const struct command *command)
{
    if (!is_current_sync(cluster, command) || cluster->sync_count == 0) {
        return false;
    }
    cluster->sync[0] = cluster->sync[cluster->sync_count - 1];
    cluster->sync_count = cluster->sync[0].wanted > 0 ? 1 : 0;
    memset(
        &cluster->sync[cluster->sync_count], 0,
        (CLUSTER_SYNC_MAX - cluster->sync_count) * sizeof cluster->sync[0]);
    return true;
}

/* Epochs. */

/* A late one, of an epoch that another has followed, says nothing of the WAL that counts now. */
static bool note_position(struct cluster *cluster, const struct command *command)
{
    if (cluster->served.epoch == 0 || command->parent != cluster->served.epoch ||
        command->position.lsn <= cluster->flushed_lsn || cluster_was_shut_down(cluster)) {
        return false;
    }
    cluster->flushed_lsn = command->position.lsn;
    return true;
}

/* Rule 27: while the cluster is paused, its primary may run without a deadline. So only an operator
 * who knows that it is lost can take its grant, by a failover to another node. */
static bool is_held_by_pause(const struct cluster *cluster)
{
    return cluster->pause_index != 0 && cluster->phase == CLUSTER_SERVING &&
           cluster->request.kind != CLUSTER_REQUEST_FAILOVER;
}

static bool revoke(struct cluster *cluster, const struct command *command)
{
    if (cluster->phase == CLUSTER_REVOKED || command->epoch != cluster_next_epoch(cluster) ||
        is_held_by_pause(cluster)) {
        return false;
    }
    if (command->fenced && cluster->phase == CLUSTER_SERVING) {
        cluster->shutdown_epoch = cluster->epoch;
        cluster->flushed_lsn = command->position.lsn;
    }
    cluster->epoch = command->epoch;
    cluster->phase = CLUSTER_REVOKED;
    (void)note_position(cluster, command); /* As the leader has it from the primary. */
    text_copy_cut(cluster->revoke_reason, sizeof cluster->revoke_reason, command->reason);
    return true;
}

static void push_history(struct cluster *cluster)
{
    ASSERT(cluster->history_count <= CLUSTER_HISTORY_MAX);
    if (cluster->history_count == CLUSTER_HISTORY_MAX) {
        memmove(
            &cluster->history[0], &cluster->history[1],
            (CLUSTER_HISTORY_MAX - 1) * sizeof cluster->history[0]);
        cluster->history_count--;
    }
    cluster->history[cluster->history_count++] = cluster->last;
}

static void grant_to(
    struct cluster *cluster, const struct command *command, bool fenced, uint64_t term,
    uint64_t index)
{
    struct cluster_grant *grant = &cluster->last;
    const uint64_t old = grant->node;

    ASSERT(command->epoch > grant->epoch && command->node != 0);
    memset(grant, 0, sizeof *grant);
    grant->epoch = command->epoch;
    grant->node = command->node;
    grant->data_dir_id = command->data_dir_id;
    grant->grant_term = term;
    grant->grant_index = index;
    grant->parent = command->parent;
    grant->start = command->position;
    grant->fenced = fenced;
    grant->proven = command->proven && !fenced;
    grant->promotes = command->promotes;
    grant->torn = command->torn;
    grant->standby = command->standby;
    grant->wall_ms = command->wall_ms;
    text_copy_cut(grant->name, sizeof grant->name, name_of(cluster, command->node));
    text_copy_cut(grant->reason, sizeof grant->reason, command->reason);
    text_copy_cut(grant->proof, sizeof grant->proof, command->proof);
    grant->cover = command->cover;
    push_history(cluster);

    cluster->epoch = command->epoch;
    cluster->phase = CLUSTER_GRANTED;
    memset(cluster->revoke_reason, 0, sizeof cluster->revoke_reason);
    judge_request(cluster, command, old);
}

/* From this grant on the WAL is that of another cluster. What the last primary of this one
 * acknowledged is there too, or the operator has given it up. And there is no primary that a pause
 * could leave to its users. */
static void give_up_own_commits(struct cluster *cluster)
{
    cluster->sync_version += cluster->sync_count > 0 ? 1 : 0;
    cluster->sync_count = 0;
    memset(cluster->sync, 0, sizeof cluster->sync);
    cluster->pause_index = 0;
}

/* The rule that the grantee is to follow. */
static void add_grantees_sync(struct cluster *cluster, const struct command *command)
{
    struct cluster_sync rule = command->sync;

    if (command->standby) {
        give_up_own_commits(cluster);
        return;
    }
    rule.owner = command->node;
    rule.data_dir_id = command->data_dir_id;
    add_sync(cluster, &rule);
}

/* A rule that names its own owner is dropped when a standby has those commits, but also when an
 * operator has given them up. The owner may return much later, so its newest grant remembers it. */
static void note_ended_alone(struct cluster *cluster, const struct cluster_sync *rule)
{
    if (rule->count != 1 || rule->standbys[0].node != rule->owner) {
        return;
    }
    for (uint32_t i = cluster->history_count; i > 0; i--) {
        struct cluster_grant *owned = &cluster->history[i - 1];

        if (owned->node == rule->owner && owned->data_dir_id == rule->data_dir_id) {
            owned->ended_alone = true;
            return;
        }
    }
}

static bool grant(
    struct cluster *cluster, const struct command *command, uint64_t term, uint64_t index)
{
    if (cluster->phase != CLUSTER_REVOKED || command->epoch != cluster->epoch ||
        command->node == 0) {
        return false;
    }
    for (uint32_t i = 0; i < cluster->sync_count; i++) {
        note_ended_alone(cluster, &cluster->sync[i]);
    }
    add_grantees_sync(cluster, command);
    if (cluster->system_identifier == 0) {
        cluster->system_identifier = command->system_identifier;
    }
    grant_to(cluster, command, command->fenced, term, index);
    return true;
}

static bool serving(struct cluster *cluster, const struct command *command)
{
    struct cluster_grant *newest;

    if (cluster->phase != CLUSTER_GRANTED || command->epoch != cluster->epoch) {
        return false;
    }
    ASSERT(cluster->history_count > 0);
    newest = &cluster->history[cluster->history_count - 1];
    ASSERT(newest->epoch == cluster->last.epoch);
    cluster->last.served = true;
    cluster->last.served_at = command->position;
    newest->served = true;
    newest->served_at = command->position;
    cluster->served = *newest;
    cluster->flushed_lsn = command->position.lsn;
    cluster->phase = CLUSTER_SERVING;
    if (cluster->system_identifier == 0) {
        cluster->system_identifier = command->system_identifier; /* It was copied since. */
    }
    if (cluster->request.kind != CLUSTER_REQUEST_NONE &&
        cluster->request.granted_epoch == cluster->epoch) {
        end_request_won(cluster, cluster->last.node);
    }
    return true;
}

/* `from` has stopped. So the new grant is fenced if nothing older can still run either, that is if
 * `from` served or was granted fenced itself (rule 11). If `from` took over with a proof, older
 * leases may still run, and the new grant needs a proof too (rule 23). */
static bool hand_over(
    struct cluster *cluster, const struct command *command, uint64_t term, uint64_t index)
{
    const struct cluster_grant *last = &cluster->last;
    const bool has_begun =
        cluster->phase == CLUSTER_SERVING || (cluster->phase == CLUSTER_GRANTED && last->fenced);
    const bool older_is_over = cluster_older_is_over(cluster);

    /* What ended before a pause may run again in it (rule 27). */
    if (!has_begun || !(older_is_over || command->proven) ||
        command->epoch != cluster_next_epoch(cluster) || command->from != last->node ||
        command->node == 0 || command->pause != cluster->pause_index) {
        return false;
    }
    add_grantees_sync(cluster, command);
    grant_to(cluster, command, older_is_over, term, index);
    return true;
}

/* Rule 23. The leader has seen the epoch for as long as any older lease can last. */
static bool note_over(struct cluster *cluster, const struct command *command)
{
    if ((cluster->phase != CLUSTER_GRANTED && cluster->phase != CLUSTER_SERVING) ||
        command->epoch != cluster->epoch || cluster_older_is_over(cluster)) {
        return false;
    }
    cluster->over_epoch = command->epoch;
    return true;
}

static bool pause(struct cluster *cluster, const struct command *command, uint64_t index)
{
    if (cluster->phase != CLUSTER_SERVING || command->epoch != cluster->epoch ||
        cluster->pause_index != 0) {
        return false;
    }
    cluster->pause_index = index;
    return true;
}

static bool resume(struct cluster *cluster, const struct command *command)
{
    if (cluster->phase != CLUSTER_SERVING || command->epoch != cluster->epoch ||
        cluster->pause_index == 0 || command->pause != cluster->pause_index) {
        return false;
    }
    cluster->pause_index = 0;
    return true;
}

/*
 * If the node is the primary itself, it goes on, perhaps in a pause: its epoch is its own, until
 * watch_primary.c begins the era. Another primary is lost, also in a pause. And an epoch that has
 * not served the lost nodes may have given to somebody else: nobody knows whether the grant in the
 * log here was decided.
 */
static void begin_era(struct cluster *cluster, const struct command *command, uint64_t index)
{
    const bool serves = cluster->phase == CLUSTER_SERVING && cluster->last.node == command->node;

    cluster->era_epoch = u64_max(cluster->era_epoch, command->epoch);
    cluster->era_has_kept = command->request.kind != CLUSTER_REQUEST_NONE;
    cluster->shutdown_epoch = 0; /* The lost nodes may have started again since. */
    if (!serves && cluster->era_has_kept) {
        memset(&cluster->request, 0, sizeof cluster->request);
        (void)set_request(cluster, command, index);
    }
    if (!serves && command->epoch != 0) {
        cluster->epoch = cluster_next_epoch(cluster);
        cluster->phase = CLUSTER_REVOKED;
        cluster->pause_index = 0;
        text_copy_cut(
            cluster->revoke_reason, sizeof cluster->revoke_reason,
            cluster->era_has_kept ? "an operator ran `failover` or `recover` without a quorum"
                                  : "an operator ran `recover` without a quorum");
    }
}

static bool note_recovery(struct cluster *cluster, const struct command *command, uint64_t index)
{
    struct cluster_recovery *recovery = &cluster->recoveries[cluster->recovery_count];
    const uint64_t epoch = cluster->epoch;

    if (cluster_outcome(cluster, command->id) != NULL) {
        return false; /* A late copy. */
    }
    note_outcome(cluster, command->id, 200, "this node goes on alone");
    begin_era(cluster, command, index);
    if (cluster->recovery_count == CLUSTER_RECOVERIES_MAX) {
        return true;
    }
    cluster->recovery_count++;
    recovery->epoch = epoch;
    recovery->wall_ms = command->wall_ms;
    text_copy_cut(recovery->name, sizeof recovery->name, name_of(cluster, command->node));
    text_copy_cut(recovery->reason, sizeof recovery->reason, command->reason);
    return true;
}

/* Settings. */

static bool set_config(struct cluster *cluster, const struct command *command)
{
    ASSERT(command->config_size < CLUSTER_CONFIG_SIZE);
    ASSERT(command->config != NULL || command->config_size == 0);
    if (cluster_outcome(cluster, command->id) != NULL) {
        return false; /* A late copy. */
    }
    if (command->config_version != cluster->config_version) {
        note_outcome(cluster, command->id, 409, "the configuration was changed meanwhile");
        return false;
    }
    /* To the end, so that no longer text before it shows through. */
    sparse_clear(cluster->config, sizeof cluster->config);
    if (command->config_size > 0) {
        memcpy(cluster->config, command->config, command->config_size);
    }
    cluster->config_size = command->config_size;
    cluster->config_version++;
    note_outcome(cluster, command->id, 200, "configuration changed");
    return true;
}

static bool set_ttl_beside(struct cluster *cluster, const struct command *command, uint64_t index)
{
    if (cluster->ttl_other_ms != 0 || command->ttl_ms == 0 || command->ttl_ms == cluster->ttl_ms) {
        return false;
    }
    cluster->ttl_other_ms = command->ttl_ms;
    cluster->ttl_index = index;
    return true;
}

static bool set_ttl_alone(struct cluster *cluster, const struct command *command)
{
    if (cluster->ttl_other_ms == 0 || command->ttl_ms != cluster->ttl_other_ms) {
        return false;
    }
    cluster->ttl_ms = cluster->ttl_other_ms;
    cluster->ttl_other_ms = 0;
    cluster->ttl_index = 0;
    return true;
}

/* What must hold. */

static const char *phase_flaw(const struct cluster *cluster)
{
    const struct cluster_grant *last = &cluster->last;

    switch (cluster->phase) {
    case CLUSTER_NONE:
        return cluster->epoch == 0 && last->epoch == 0 && cluster->system_identifier == 0
                   ? NULL
                   : "\"phase\" does not fit to \"epoch\": there was a grant";
    case CLUSTER_REVOKED:
        return last->epoch < cluster->epoch ? NULL : "\"last\" is of an epoch that is revoked";
    case CLUSTER_GRANTED:
        return last->epoch == cluster->epoch && last->epoch != 0 && !last->served
                   ? NULL
                   : "\"last\" is not the grant of its epoch";
    case CLUSTER_SERVING:
        return last->epoch == cluster->epoch && last->epoch != 0 && last->served
                   ? NULL
                   : "\"last\" is not the grant that serves";
    }
    return "\"phase\" is none";
}

static const char *history_flaw(const struct cluster *cluster)
{
    const uint32_t count = cluster->history_count;
    const struct cluster_grant *last = &cluster->last;

    if (count > CLUSTER_HISTORY_MAX) {
        return "\"history\" is too long";
    }
    if ((last->epoch != 0) != (count > 0) ||
        (count > 0 && (cluster->history[count - 1].epoch != last->epoch ||
                       cluster->history[count - 1].served != last->served))) {
        return "\"last\" is not the newest of \"history\"";
    }
    for (uint32_t i = 1; i < count; i++) {
        if (cluster->history[i].epoch <= cluster->history[i - 1].epoch) {
            return "the epochs of \"history\" do not grow";
        }
    }
    return NULL;
}

static const char *served_flaw(const struct cluster *cluster)
{
    const struct cluster_grant *served = &cluster->served;

    if (served->served != (served->epoch != 0) || served->epoch > cluster->last.epoch ||
        (cluster->last.served && served->epoch != cluster->last.epoch)) {
        return "\"served\" is not the newest grant that served";
    }
    return cluster->unknown_size <= sizeof cluster->unknown ? NULL : "what is unknown is too long";
}

static const char *sync_flaw(const struct cluster *cluster)
{
    if (cluster->sync_count > CLUSTER_SYNC_MAX) {
        return "\"sync\" is too long";
    }
    if (cluster->sync_count == 1 && cluster->sync[0].wanted == 0) {
        return "\"sync\" has a rule that asks for nothing";
    }
    for (uint32_t i = 0; i < cluster->sync_count; i++) {
        if (cluster->sync[i].count > CLUSTER_MEMBERS_MAX) {
            return "one of \"sync\" has too many standbys";
        }
    }
    return NULL;
}

static const char *members_flaw(const struct cluster *cluster)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];

        if (member->id == 0) {
            continue;
        }
        if (member->name[0] == '\0') {
            return "one of \"members\" has no name";
        }
        if (cluster_find(cluster, member->id) != member || name_is_taken(cluster, member)) {
            return "two of \"members\" have one id or one name";
        }
    }
    return NULL;
}

static const char *rest_flaw(const struct cluster *cluster)
{
    const struct cluster_request *request = &cluster->request;

    if (cluster->ttl_ms == 0) {
        return "\"ttl\" is missing";
    }
    if (cluster->ttl_other_ms == cluster->ttl_ms) {
        return "both values of \"ttl\" are the same";
    }
    if ((request->kind == CLUSTER_REQUEST_NONE) != (request->id == 0) ||
        request->granted_epoch > cluster->epoch) {
        return "\"request\" is not complete";
    }
    if (cluster->outcome_next >= CLUSTER_OUTCOMES_MAX) {
        return "\"outcome.next\" is out of range";
    }
    if (cluster->recovery_count > CLUSTER_RECOVERIES_MAX) {
        return "\"recoveries\" is too long";
    }
    return cluster->config_size < CLUSTER_CONFIG_SIZE ? NULL : "\"config\" is too long";
}

const char *cluster_flaw(const struct cluster *cluster)
{
    const char *flaw = rest_flaw(cluster);

    flaw = flaw != NULL ? flaw : history_flaw(cluster);
    flaw = flaw != NULL ? flaw : phase_flaw(cluster);
    flaw = flaw != NULL ? flaw : served_flaw(cluster);
    flaw = flaw != NULL ? flaw : sync_flaw(cluster);
    return flaw != NULL ? flaw : members_flaw(cluster);
}

static bool apply(
    struct cluster *cluster, const struct command *command, uint64_t term, uint64_t index)
{
    switch (command->kind) {
    case COMMAND_MEMBER_SET:
        return set_member(cluster, command);
    case COMMAND_MEMBER_REMOVE:
        return remove_member(cluster, command);
    case COMMAND_INIT:
        return init(cluster, command);
    case COMMAND_REVOKE:
        return revoke(cluster, command);
    case COMMAND_GRANT:
        return grant(cluster, command, term, index);
    case COMMAND_SERVING:
        return serving(cluster, command);
    case COMMAND_HANDOVER:
        return hand_over(cluster, command, term, index);
    case COMMAND_REQUEST_SET:
        return set_request(cluster, command, index);
    case COMMAND_REQUEST_CLEAR:
        return clear_request(cluster, command);
    case COMMAND_CONFIG_SET:
        return set_config(cluster, command);
    case COMMAND_TTL_BESIDE:
        return set_ttl_beside(cluster, command, index);
    case COMMAND_TTL_ALONE:
        return set_ttl_alone(cluster, command);
    case COMMAND_POSITION:
        return note_position(cluster, command);
    case COMMAND_SYNC_BESIDE:
        return set_sync_beside(cluster, command);
    case COMMAND_SYNC_ALONE:
        return set_sync_alone(cluster, command);
    case COMMAND_PAUSE:
        return pause(cluster, command, index);
    case COMMAND_RESUME:
        return resume(cluster, command);
    case COMMAND_RECOVERED:
        return note_recovery(cluster, command, index);
    case COMMAND_OVER:
        return note_over(cluster, command);
    case COMMAND_NONE:
    case COMMAND_KINDS:
        return false;
    }
    UNREACHABLE();
}

bool cluster_apply(
    struct cluster *cluster, const struct command *command, uint64_t term, uint64_t index)
{
    const uint64_t epoch = cluster->epoch;
    const uint64_t config_version = cluster->config_version;
    const uint64_t next_epoch = cluster_next_epoch(cluster);
    const bool applied = apply(cluster, command, term, index);

    ASSERT(
        cluster->epoch == epoch || cluster->epoch == next_epoch ||
        (cluster->epoch > epoch && command->kind == COMMAND_RECOVERED));
    ASSERT(cluster->config_version - config_version <= 1);
    ASSERT(cluster_flaw(cluster) == NULL);
    return applied;
}

/* Facts about commands. */

uint64_t command_epoch(const struct command *command)
{
    switch (command->kind) {
    case COMMAND_NONE: /* Of a newer version: its epoch counts like any other. */
    case COMMAND_REVOKE:
    case COMMAND_GRANT:
    case COMMAND_SERVING:
    case COMMAND_HANDOVER:
        return command->epoch;
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_INIT:
    case COMMAND_REQUEST_SET:
    case COMMAND_REQUEST_CLEAR:
    case COMMAND_CONFIG_SET:
    case COMMAND_TTL_BESIDE:
    case COMMAND_TTL_ALONE:
    case COMMAND_POSITION:
    case COMMAND_SYNC_BESIDE:
    case COMMAND_SYNC_ALONE:
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
    case COMMAND_RECOVERED:
    case COMMAND_OVER:
    case COMMAND_KINDS:
        return 0;
    }
    UNREACHABLE();
}

/* Rule 19: the commands about epochs, pauses and the membership, and about the node that may run
 * initdb. Those about ttl are not among them, because code that waits for a ttl looks at the log
 * itself (rule 3). */
bool command_is_binding(const struct command *command)
{
    switch (command->kind) {
    case COMMAND_NONE: /* Of a newer version: nobody here knows what it binds. */
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_INIT:
    case COMMAND_REVOKE:
    case COMMAND_GRANT:
    case COMMAND_SERVING:
    case COMMAND_HANDOVER:
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
    case COMMAND_RECOVERED:
        return true;
    case COMMAND_REQUEST_SET:
    case COMMAND_REQUEST_CLEAR:
    case COMMAND_CONFIG_SET:
    case COMMAND_TTL_BESIDE:
    case COMMAND_TTL_ALONE:
    case COMMAND_POSITION:
    case COMMAND_SYNC_BESIDE:
    case COMMAND_SYNC_ALONE:
    case COMMAND_OVER:
    case COMMAND_KINDS:
        return false;
    }
    UNREACHABLE();
}

const char *cluster_phase_name(enum cluster_phase phase)
{
    switch (phase) {
    case CLUSTER_NONE:
        return "none";
    case CLUSTER_REVOKED:
        return "revoked";
    case CLUSTER_GRANTED:
        return "granted";
    case CLUSTER_SERVING:
        return "serving";
    }
    UNREACHABLE();
}

const char *command_name(enum command_kind kind)
{
    static const char *const names[] = {
        [COMMAND_NONE] = "none",
        [COMMAND_MEMBER_SET] = "member set",
        [COMMAND_MEMBER_REMOVE] = "member remove",
        [COMMAND_INIT] = "init",
        [COMMAND_REVOKE] = "revoke",
        [COMMAND_GRANT] = "grant",
        [COMMAND_SERVING] = "serving",
        [COMMAND_HANDOVER] = "handover",
        [COMMAND_REQUEST_SET] = "request set",
        [COMMAND_REQUEST_CLEAR] = "request clear",
        [COMMAND_CONFIG_SET] = "config set",
        [COMMAND_TTL_BESIDE] = "ttl beside",
        [COMMAND_TTL_ALONE] = "ttl alone",
        [COMMAND_POSITION] = "position",
        [COMMAND_SYNC_BESIDE] = "synchronous rule beside",
        [COMMAND_SYNC_ALONE] = "synchronous rule alone",
        [COMMAND_PAUSE] = "pause",
        [COMMAND_RESUME] = "resume",
        [COMMAND_RECOVERED] = "recovered",
        [COMMAND_OVER] = "older leases over",
    };

    _Static_assert(ARRAY_SIZE(names) == COMMAND_KINDS, "every command has a name");
    ASSERT(kind < COMMAND_KINDS);
    return names[kind];
}
