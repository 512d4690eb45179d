/*
 * The order of things: an event is taken in, then every part looks at the whole once. No part
 * keeps a step half done: what it does next follows from the log, the facts and the reports.
 */
#include "ha/ha.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/sparse.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/ha_impl.h"
#include "ha/leader/leader.h"
#include "ha/member/member.h"

#define FIRST_REPLICAS_MS 5000

/* Before any entry names one. The same on every node, whatever its settings say: the state is
 * a function of the log alone. */
#define FIRST_TTL_MS 2000

size_t ha_size(void)
{
    return sizeof(struct ha);
}

struct ha *ha_init(void *memory, const struct ha_settings *settings, uint64_t now_ms)
{
    struct ha *ha = memory;

    ASSERT(settings->self != 0 && settings->start_id != 0);
    /* Requests and messages are most of it, and are begun anew one by one. */
    sparse_clear(ha, offsetof(struct ha, asks));
    for (uint32_t i = 0; i < HA_ASKS_MAX; i++) {
        ha->asks[i].id = 0;
    }
    ha->settings = *settings;
    ha->dynamic = settings->initial_dynamic;
    ha->self = settings->self;
    ha->now_ms = now_ms;
    ha->start_ms = now_ms;
    ha->alone.has_asked = settings->was_alone;
    ha->restart.scheduled = settings->schedule.restart;
    ha->restart.scheduled_start_id = settings->schedule.start_id;
    ha->restart.is_inherited = true;
    ha->log.phase_since_ms = now_ms;
    ha->log.granted_ms = now_ms;
    cluster_init(&ha->cluster, FIRST_TTL_MS);
    lease_voter_init(&ha->voter, now_ms);
    lease_holder_init(&ha->holder, settings->start_id);
    return ha;
}

/* Log view. */

static void after_change(struct ha *ha, uint64_t old_epoch, enum cluster_phase old_phase)
{
    const struct cluster *cluster = &ha->cluster;

    if (cluster->epoch == old_epoch && cluster->phase == old_phase) {
        return;
    }
    ha->log.phase_index = ha->log.applied_index;
    ha->log.phase_since_ms = ha->now_ms;
    ha->leader.majority_ms = 0;
    ha->leader.nobody_ms = 0;
    ha->leader.handover_ms = 0;
    if (cluster->phase == CLUSTER_GRANTED || cluster->epoch != old_epoch) {
        ha->log.granted_ms = ha->now_ms;
    }
    ha->rounds.seen_ms = ha->now_ms; /* Suspicion counts anew from each GRANT and SERVING. */
    postgres_applied(ha);
}

void ha_log_truncated(struct ha *ha, uint64_t from_index)
{
    while (ha->log.tail_count > 0 && ha->log.tail[ha->log.tail_count - 1].index >= from_index) {
        ha->log.tail_count--;
    }
    if (ha->log.durable_index >= from_index) {
        ha->log.durable_index = from_index - 1;
    }
    ha->log.appended_index = u64_min(ha->log.appended_index, from_index - 1);
}

void ha_log_appended(struct ha *ha, uint64_t index, uint64_t term, const struct command *command)
{
    struct ha_tail_entry *entry;

    ASSERT(ha->log.tail_count < HA_TAIL_MAX);
    ASSERT(ha->log.tail_count == 0 || ha->log.tail[ha->log.tail_count - 1].index < index);
    entry = &ha->log.tail[ha->log.tail_count++];
    *entry = (struct ha_tail_entry){.index = index, .term = term};
    ha->log.appended_index = index;
    if (command != NULL) {
        entry->kind = command->kind;
        entry->ask_id = asks_id(command);
        entry->epoch = command_epoch(command);
        entry->ttl_ms = command->ttl_ms;
        entry->server =
            command->kind == COMMAND_MEMBER_SET && !command->member.witness ? command->node : 0;
        entry->is_at_once = command->fenced || command->proven || command->kind == COMMAND_HANDOVER;
        entry->binding = command_is_binding(command);
    }
}

void ha_log_durable(struct ha *ha, uint64_t index)
{
    ASSERT(ha->log.tail_count == 0 || index <= ha->log.tail[ha->log.tail_count - 1].index);
    ha->log.durable_index = index;
}

static void drop_applied(struct ha *ha, uint64_t index)
{
    uint32_t keep = 0;

    while (keep < ha->log.tail_count && ha->log.tail[keep].index <= index) {
        keep++;
    }
    ha->log.tail_count -= keep;
    memmove(&ha->log.tail[0], &ha->log.tail[keep], ha->log.tail_count * sizeof ha->log.tail[0]);
}

static void note_request(struct ha *ha, const struct cluster_request *request)
{
    const char *kind = request->kind == CLUSTER_REQUEST_FAILOVER ? "failover" : "switchover";
    char line[HA_WHY_SIZE];
    struct text text;

    text_init(&text, line, sizeof line);
    text_add(&text, kind);
    if (request->from != 0) {
        text_addf(&text, " from \"%s\"", ha_name(ha, request->from));
    }
    if (request->to != 0) {
        text_addf(&text, " to \"%s\"", ha_name(ha, request->to));
    } else if (request->site[0] != '\0') {
        text_addf(&text, " to the site \"%s\"", request->site);
    }
    if (request->scheduled_wall_ms > ha->wall_ms) {
        text_addf(
            &text, " in %llu s",
            (unsigned long long)((request->scheduled_wall_ms - ha->wall_ms + 999) / 1000));
    }
    ha_note(ha, HA_NOTE_REQUEST, 0, request->to, "%s", line);
}

static bool is_first_of_another(const struct ha *ha)
{
    const char *const own[] = {ha->settings.initial_config, ha->settings.new_config};

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (own[i] != NULL && text_equal(own[i], ha->cluster.config)) {
            return false;
        }
    }
    return ha->cluster.config_version == 1 && ha->settings.initial_config != NULL &&
           ha->settings.kept_config == NULL;
}

static bool is_first_unlike_copy(const struct ha *ha)
{
    return ha->cluster.config_version == 1 && ha->settings.kept_config != NULL &&
           !text_equal(ha->settings.kept_config, ha->cluster.config);
}

/* The line that history and log show: what was decided, and why. */
static void note_applied(struct ha *ha, const struct command *command)
{
    const struct cluster_grant *last = &ha->cluster.last;

    if (command->wall_ms < ha->settings.start_wall_ms) {
        return; /* From the log as it was at the start of this daemon. */
    }
    switch (command->kind) {
    case COMMAND_REVOKE:
        ha_note(ha, HA_NOTE_REVOKED, command->epoch, last->node, "%s", command->reason);
        return;
    case COMMAND_GRANT:
        ha_note(
            ha, HA_NOTE_GRANT_SEEN, command->epoch, command->node, "to \"%s\"%s: %s",
            ha_name(ha, command->node),
            command->fenced   ? ", fenced"
            : command->proven ? ", proven"
                              : "",
            command->reason);
        return;
    case COMMAND_HANDOVER:
        ha_note(
            ha, HA_NOTE_HANDED_OVER, command->epoch, command->node, "from \"%s\" to \"%s\": %s",
            ha_name(ha, command->from), ha_name(ha, command->node), command->reason);
        return;
    case COMMAND_SERVING:
        ha_note(
            ha, HA_NOTE_SERVING, command->epoch, last->node, "\"%s\" on timeline %u",
            ha_name(ha, last->node), command->position.timeline);
        return;
    case COMMAND_CONFIG_SET:
        ha_note(
            ha, HA_NOTE_CONFIG_CHANGED, 0, 0, "version %llu%s",
            (unsigned long long)ha->cluster.config_version,
            is_first_of_another(ha)
                ? ", from the bootstrap.dcs of another node; this node's bootstrap.dcs differs and "
                  "has no effect: apply the missing settings with edit-config"
            : is_first_unlike_copy(ha)
                ? ", from the patroni.dynamic.json of a node with newer data; this node's copy "
                  "differed: check the result with show-config"
                : "");
        return;
    case COMMAND_REQUEST_SET:
        note_request(ha, &command->request);
        return;
    case COMMAND_REQUEST_CLEAR:
        ha_note(ha, HA_NOTE_REQUEST, 0, command->request.to, "%s", command->outcome.text);
        asks_cleared(ha, command);
        return;
    case COMMAND_PAUSE:
        ha_note(
            ha, HA_NOTE_PAUSE, command->epoch, last->node,
            "paused: no automatic actions are taken, and you manage PostgreSQL");
        return;
    case COMMAND_RESUME:
        ha_note(ha, HA_NOTE_PAUSE, command->epoch, last->node, "resumed");
        return;
    case COMMAND_RECOVERED:
        ha_note(ha, HA_NOTE_REQUEST, 0, command->node, "%s", command->reason);
        return;
    case COMMAND_NONE:
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_INIT:
    case COMMAND_TTL_BESIDE:
    case COMMAND_TTL_ALONE:
    case COMMAND_POSITION:
    case COMMAND_SYNC_BESIDE:
    case COMMAND_SYNC_ALONE:
    case COMMAND_OVER:
    case COMMAND_KINDS:
        return;
    }
    UNREACHABLE();
}

void ha_apply(struct ha *ha, uint64_t index, uint64_t term, const struct command *command)
{
    const uint64_t old_epoch = ha->cluster.epoch;
    const enum cluster_phase old_phase = ha->cluster.phase;
    const uint64_t old_config = ha->cluster.config_version;
    const uint64_t old_node = ha->cluster.last.node;

    ASSERT(index > ha->log.applied_index);
    ha->log.applied_index = index;
    drop_applied(ha, index);
    if (command == NULL) {
        ha->log.raft_entry_ms = ha->now_ms;
        return;
    }
    if (command->kind == COMMAND_NONE) {
        ha_note(
            ha, HA_NOTE_UNKNOWN_COMMAND, command->epoch, 0,
            "entry %llu is skipped: upgrade to the newest version that any member has run",
            (unsigned long long)index);
        return;
    }
    if (!cluster_apply(&ha->cluster, command, term, index)) {
        /* Proposed again at once, it would be void again: the log must not be filled with it. */
        ha_note(
            ha, HA_NOTE_VOID_COMMAND, command->epoch, command->node, "%s",
            command_name(command->kind));
        return;
    }
    ha->proposed[command->kind].at_ms = 0;
    if (command->kind == COMMAND_SERVING) {
        ha->log.serving_index = index;
    }
    if (command->kind == COMMAND_RESUME) {
        ha->rounds.seen_ms = ha->now_ms; /* In a pause the primary owed nobody a round. */
    }
    if (command->kind == COMMAND_GRANT && command->node == old_node && ha->raft.leader) {
        ha->leader.regranted_ms = ha->now_ms;
    }
    if (ha->cluster.config_version != old_config) {
        ha->log.config_ms = old_config == 0 ? 0 : ha->now_ms;
        ha->config_dirty = true;
        ha->reload_wanted = true;
    }
    after_change(ha, old_epoch, old_phase);
    note_applied(ha, command);
}

void ha_restore(struct ha *ha, uint64_t index, uint64_t term, const struct cluster *cluster)
{
    const uint64_t old_epoch = ha->cluster.epoch;
    const enum cluster_phase old_phase = ha->cluster.phase;

    (void)term;
    ASSERT(index >= ha->log.applied_index && cluster->epoch >= old_epoch);
    sparse_copy(&ha->cluster, cluster, sizeof *cluster);
    ha->log.applied_index = index;
    ha->log.serving_index = 0;
    ha->log.durable_index = u64_max(ha->log.durable_index, index);
    drop_applied(ha, index);
    ha->config_dirty = true;
    ha->reload_wanted = true;
    after_change(ha, old_epoch, old_phase);
}

/* The step. */

static void receive(struct ha *ha, const struct ha_message *message)
{
    outage_hear(ha);
    switch (message->kind) {
    case HA_MESSAGE_RENEW:
        rounds_receive(ha, message);
        return;
    case HA_MESSAGE_ANSWER:
        rounds_answer(ha, message);
        return;
    case HA_MESSAGE_STATUS:
        status_receive(ha, message);
        rounds_hear_status(ha, message);
        return;
    case HA_MESSAGE_FORWARD:
        asks_forwarded(ha, message);
        return;
    case HA_MESSAGE_REFUSED:
        asks_refused(ha, message);
        return;
    case HA_MESSAGE_RELEASE:
        leave_take_release(ha, message);
        return;
    case HA_MESSAGE_NONE:
    case HA_MESSAGE_KINDS:
        return;
    }
    UNREACHABLE();
}

static void take_raft(struct ha *ha, const struct ha_raft *raft)
{
    ASSERT(raft->term >= ha->raft.term);
    ASSERT(raft->member_count <= CLUSTER_MEMBERS_MAX && raft->decided_count <= CLUSTER_MEMBERS_MAX);
    ASSERT(raft->stranger_count <= CLUSTER_MEMBERS_MAX);
    if (raft->leader && (!ha->raft.leader || raft->term != ha->raft.term)) {
        ha->led_since_ms = ha->now_ms;
        ha->leader.majority_ms = 0;
        ha->leader.nobody_ms = 0;
        ha->leader.handover_ms = 0;
        memset(ha->proposed, 0, sizeof ha->proposed);
    }
    if (raft->member && !ha->raft.member) {
        /* No failsafe quorum before has asked it: it waits for those leases as after a start. */
        ha->voter.start_ms = ha->now_ms;
    }
    ha->was_removed = raft->leader_id == 0 && (ha->was_removed || raft->left_out);
    if (!raft->leader) {
        ha->leader.no_grant_reason[0] = '\0'; /* Another one knows better. */
    }
    ha->raft = *raft;
}

static void take_settings(struct ha *ha, const struct ha_settings *settings)
{
    const uint64_t start_id = ha->settings.start_id;
    const uint64_t start_wall_ms = ha->settings.start_wall_ms;

    ha->settings = *settings;
    ha->settings.self = ha->self;
    ha->settings.start_id = start_id;
    ha->settings.start_wall_ms = start_wall_ms;
    if (settings->fault[0] == '\0') {
        ha->reload_wanted = true; /* PostgreSQL's files are made of them too. */
    }
}

static void take(struct ha *ha, const struct ha_event *event)
{
    switch (event->kind) {
    case HA_EVENT_TICK:
        return;
    case HA_EVENT_MESSAGE:
        receive(ha, event->message);
        return;
    case HA_EVENT_FACTS:
        postgres_facts(ha, event->facts);
        return;
    case HA_EVENT_DONE:
        postgres_done(ha, event->done);
        return;
    case HA_EVENT_HELD:
        hold_done(ha);
        return;
    case HA_EVENT_POOLER_QUIET:
        logins_quiet(ha, HA_PORT_POOLER);
        return;
    case HA_EVENT_SERVER_QUIET:
        logins_quiet(ha, HA_PORT_SERVER);
        return;
    case HA_EVENT_CROWD_WAITS:
        ha->logins.are_many = ha->logins.since_ms[HA_PORT_SERVER] != 0;
        return;
    case HA_EVENT_SERVER_CROWDED:
        ha->crowded_ms = ha->now_ms;
        return;
    case HA_EVENT_RAFT:
        take_raft(ha, event->raft);
        return;
    case HA_EVENT_PEER_DOWN:
        status_peer_down(ha, event->node);
        return;
    case HA_EVENT_ASK:
        asks_add(ha, event->ask);
        return;
    case HA_EVENT_LOCAL:
        local_ask(ha, event->local);
        return;
    case HA_EVENT_SURROUNDINGS:
        ha->surroundings = *event->surroundings;
        return;
    case HA_EVENT_SETTINGS:
        take_settings(ha, event->settings);
        return;
    case HA_EVENT_DYNAMIC:
        ha->dynamic = *event->dynamic;
        return;
    }
    UNREACHABLE();
}

/* Something of this node alone is under way. */
static bool is_busy(const struct ha *ha)
{
    return ha->action.kind != PG_ACTION_NONE || ha->grant.stopping_epoch == ha->cluster.epoch ||
           ha->leaving || ha->restart.wanted || ha->reinit.wanted;
}

/* The commits of this new primary wait for its replicas. People are told for how long, and a look
 * each second would make that up to a second too long. */
static bool awaits_first_replicas(const struct ha *ha)
{
    return ha_is_granted(ha) && ha->sync.wanted > 0 && ha->covered_epoch != ha->cluster.epoch &&
           time_since(ha->now_ms, ha->log.phase_since_ms) < FIRST_REPLICAS_MS;
}

static uint64_t next_wake(const struct ha *ha)
{
    /* While something moves, conditions are looked at again soon; in peace, rounds and
     * statuses set the pace. */
    const uint64_t look_ms = ha_is_moving(ha) || is_busy(ha) ? 20 : ha_ttl(ha) / 8;

    return u64_min(
        u64_min(ha->now_ms + look_ms, ha->told.wake_ms), u64_min(rounds_wake(ha), outage_wake(ha)));
}

void ha_step(struct ha *ha, const struct ha_event *event, struct ha_update *update)
{
    ASSERT(event->now_ms >= ha->now_ms);
    ha->now_ms = event->now_ms;
    ha->wall_ms = event->wall_ms;
    update->message_count = 0;
    update->messages = ha->messages;
    update->proposal_count = 0;
    update->proposals = ha->proposals;
    update->action = NULL;
    update->wal_loss = (struct pg_wal_loss){.wall_ms = 0};
    update->renew = false;
    update->order.kind = PG_ORDER_NONE;
    update->slots_changed = false;
    update->sync_changed = false;
    update->callback = PG_CALLBACK_NONE;
    update->transfer_to = 0;
    update->add_learner = 0;
    update->promote_voter = 0;
    update->demote_voter = 0;
    update->remove_member = 0;
    update->reply_count = 0;
    update->promotes_absent = false;
    update->left = false;
    update->start_over = false;
    ha->update = update;

    standstill_watch_clocks(ha); /* Before the event, which may have waited while we were paused. */
    if (ha->cluster.phase == CLUSTER_SERVING && ha->cluster.pause_index == 0) {
        /* Before the event too, which may end the silence. */
        silence_note(&ha->silence, ha->now_ms, rounds_silent_ms(ha), ha_ttl(ha));
    }
    take(ha, event);
    era_tick(ha);
    rounds_tick(ha);
    suspension_tick(ha);
    hold_tick(ha);
    postgres_tick(ha);
    stall_tick(ha);
    cause_tick(ha);
    status_tick(ha); /* Before the leader looks: its own status is one of those it counts. */
    logins_tick(ha);
    if (outage_take_call(ha)) {
        status_tell(ha, 0);
    }
    if (ha->raft.leader) {
        leader_tick(ha);
        upkeep_tick(ha);
    }
    asks_tick(ha);

    update->watch_closely =
        ha_is_moving(ha) || is_busy(ha) || rounds_misses_some(ha) || awaits_first_replicas(ha);
    update->mark_forked = ha->standby.forked_dir_id != 0 && !ha->facts.record.forked &&
                          ha->standby.forked_dir_id == ha->facts.record.data_dir_id;
    update->fatal = ha->fatal_ms != 0 && ha->now_ms >= ha->fatal_ms;
    update->note_count = ha->pending_notes.count;
    memcpy(
        update->notes, ha->pending_notes.notes, ha->pending_notes.count * sizeof update->notes[0]);
    ha->pending_notes.count = 0;
    update->wake_ms = next_wake(ha);
    ASSERT(update->wake_ms > ha->now_ms);
    invariants_check(ha);
    ha->update = NULL;
}

bool ha_config_is_new(const struct ha *ha)
{
    return ha->config_dirty;
}

void ha_take_config(struct ha *ha, const struct ha_dynamic *dynamic)
{
    ASSERT(ha->config_dirty);
    ha->config_dirty = false;
    if (dynamic != NULL) {
        ha->dynamic = *dynamic;
    }
}

void ha_proposal_refused(struct ha *ha, enum command_kind kind)
{
    ha->proposed[kind].at_ms = time_since(ha->now_ms, HA_PROPOSE_AGAIN_MS - HA_REFUSED_AGAIN_MS);
}

const struct cluster *ha_cluster(const struct ha *ha)
{
    return &ha->cluster;
}

uint64_t ha_applied_index(const struct ha *ha)
{
    return ha->log.applied_index;
}

const char *ha_note_text(enum ha_note_kind kind)
{
    static const char *const texts[] = {
#define X(code, level, text) [HA_NOTE_##code] = text,
        HA_NOTE_MAP(X)
#undef X
    };

    ASSERT(kind < HA_NOTE_KINDS);
    return texts[kind];
}
