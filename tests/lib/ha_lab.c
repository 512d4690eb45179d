/*
 * One step: the log to those who lag, the messages of the step before, what the toy servers did
 * meanwhile, a tick; then the updates are carried out. Every node in the order of its id.
 */
#include "tests/lib/ha_lab.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/crowd.h"
#include "ha/ha_impl.h"
#include "pgctl/record.h"

#define ELECTION_MS  500
#define FIRST_LSN    0x1000000u
#define MARKER_BYTES 200u
#define SYSTEM       7000000000000000001u
#define CONFIGS_MAX  8

static char *configs[CONFIGS_MAX];
static uint32_t config_count;

/* Who reaches whom. */

static bool is_connected(const struct lab_node *node)
{
    return node->up && !node->cut && !node->paused;
}

/* What the clocks of its machine say. */
static uint64_t clock_of(const struct lab *lab, const struct lab_node *node)
{
    return lab->now_ms - node->lag_ms;
}

static bool reaches(const struct lab *lab, uint64_t from, uint64_t to)
{
    const struct lab_node *a = &lab->nodes[from - 1];
    const struct lab_node *b = &lab->nodes[to - 1];
    const bool are_parted = (a->parted >> to & 1) != 0 || (b->parted >> from & 1) != 0;

    return from == to || (is_connected(a) && is_connected(b) && !are_parted);
}

static bool has_majority(const struct lab *lab, uint64_t from)
{
    uint32_t voters = 0;
    uint32_t reached = 0;

    for (uint32_t i = 0; i < lab->node_count; i++) {
        const struct lab_node *node = &lab->nodes[i];

        voters += !node->is_learner;
        reached += !node->is_learner && node->up && reaches(lab, from, node->id);
    }
    return reached * 2 > voters;
}

struct lab_node *lab_node(struct lab *lab, uint64_t id)
{
    assert_in_range(id, 1, lab->node_count);
    return &lab->nodes[id - 1];
}

static struct lab_node *server_at(struct lab *lab, uint64_t id)
{
    return id == LAB_OUTSIDE ? &lab->outside : lab_node(lab, id);
}

/* The toy server. */

static void set_running(struct lab_pg *pg, bool writable)
{
    struct pg_facts *facts = &pg->facts;

    facts->run = PG_RUN_UP;
    facts->sql_ok = true;
    facts->in_recovery = !writable;
    facts->writable = writable;
    facts->crashed = false;
    facts->control_end = facts->wal_end = (struct pg_position){.lsn = 0};
}

static uint64_t timeline_bit(uint32_t timeline)
{
    return timeline == 0 ? 0 : UINT64_C(1) << timeline;
}

static void new_start(struct lab_pg *pg)
{
    pg->facts.start_id = ++pg->start_count;
    pg->facts.foreign = pg->facts.stopped_by_hand = false;
    pg->facts.observed = pg->facts.files_at_fault = false;
    pg->facts.why_ended[0] = '\0';
    pg->facts.writable_start = false;
    pg->facts.start_epoch = 0;
    pg->upstream = 0;
    pg->aim = 0;
    pg->facts.conninfo_set = false;
    pg->facts.received_lsn = 0;
    pg->facts.replay_paused = pg->facts.replay_blocked = false;
    pg->facts.slots_wait = false;
}

static void set_stopped(struct lab *lab, struct lab_pg *pg, bool cleanly, bool asked)
{
    struct pg_facts *facts = &pg->facts;
    const bool primary =
        ((facts->run == PG_RUN_UP || facts->run == PG_RUN_STOPPING) && !facts->in_recovery) ||
        (facts->run == PG_RUN_STARTING && facts->writable_start);

    if (facts->run == PG_RUN_STOPPED) {
        return;
    }
    if (primary && cleanly) {
        pg->lsn += MARKER_BYTES; /* The shutdown checkpoint, which its standbys still get. */
    }
    facts->run = PG_RUN_STOPPED;
    facts->freeze.is_frozen = false;
    facts->unfit = PG_FIT;
    facts->was_primary = primary;
    facts->is_minimal = facts->was_reset = false;
    facts->crashed = !asked;
    facts->ended_from_outside = facts->stopped_by_hand = !asked && cleanly;
    facts->shut_down_cleanly = cleanly;
    facts->sql_ok = facts->in_recovery = facts->writable = false;
    facts->stopped_since_ms = lab->now_ms;
    facts->wal_end = (struct pg_position){.timeline = pg->timeline, .lsn = pg->lsn};
    facts->control_end = facts->wal_end;
    facts->control_end.lsn -= pg->unreplayed_bytes;
    if (pg->consistent_lsn != 0) {
        facts->control_end.lsn = pg->consistent_lsn;
    }
    facts->wal_end.lsn = pg->hides_end ? 0 : pg->lsn;
    pg->armed_epoch = 0;
    pg->unguarded_ms = 0;
}

static void die_of_files(struct lab *lab, struct lab_pg *pg)
{
    struct pg_facts *facts = &pg->facts;

    set_stopped(lab, pg, false, false);
    if (facts->observed) {
        facts->files_at_fault = pg->is_damaged;
        text_copy_cut(
            facts->why_ended, sizeof facts->why_ended,
            pg->is_damaged ? "invalid page" : "no space left");
    }
}

static void write_marker(struct lab_pg *pg, uint64_t epoch)
{
    pg->lsn += MARKER_BYTES;
    pg->facts.record.marker_epoch = epoch;
    pg->facts.record.follow_epoch = 0;
    pg->facts.record.restored = false;
    pg->facts.marker_lsn = pg->lsn;
    pg->facts.writable_start = true;
    pg->facts.start_epoch = epoch;
    set_running(pg, true);
}

static void fill(struct lab_node *node, struct pg_position end)
{
    struct lab_pg *pg = &node->pg;

    pg->lsn = end.lsn;
    pg->timeline = end.timeline;
    pg->facts.data = PG_DATA_VALID;
    pg->facts.lost = PG_LOST_NOTHING;
    pg->facts.record.data_dir_id = node->id * 1000 + ++pg->start_count;
    pg->facts.shut_down_cleanly = true;
    pg->facts.was_primary = pg->facts.is_minimal = pg->facts.was_reset = false;
    pg->facts.wal_end = pg->facts.control_end = end;
}

static void copy_from(struct lab *lab, struct lab_node *node, uint64_t upstream)
{
    const struct lab_pg *source = &server_at(lab, upstream)->pg;

    node->pg.facts.system_identifier = source->facts.system_identifier;
    node->pg.facts.record = source->facts.record;
    fill(node, (struct pg_position){.timeline = source->timeline, .lsn = source->lsn});
    node->pg.history = source->history;
}

static enum pg_result restore_backup(const struct lab *lab, struct lab_node *node)
{
    const struct pg_upstream *upstream = &node->pg.action.upstream;
    struct pg_facts *facts = &node->pg.facts;

    node->pg.restore_count++;
    if (lab->archive.lsn == 0) {
        return PG_RESULT_FAILED;
    }
    facts->system_identifier = SYSTEM;
    facts->record = (struct pg_record){
        .marker_epoch = lab->archive_marker,
        .follow_epoch = upstream->epoch,
        .follow_timeline = upstream->timeline,
        .follow_lsn = upstream->marker_lsn,
        .restored = true,
    };
    facts->record.marker_epoch = record_epoch_at(&facts->record, lab->archive);
    fill(node, lab->archive);
    return PG_RESULT_OK;
}

static enum pg_result carry_out(struct lab *lab, struct lab_node *node)
{
    struct lab_pg *pg = &node->pg;
    struct pg_facts *facts = &pg->facts;
    const struct pg_action *action = &pg->action;
    const uint64_t upstream = action->upstream.remote ? LAB_OUTSIDE : action->upstream.node;

    if (pg->start_deaths > 0 &&
        (action->kind == PG_ACTION_START_PRIMARY || action->kind == PG_ACTION_START_STANDBY)) {
        pg->start_deaths--;
        return PG_RESULT_FAILED;
    }
    switch (action->kind) {
    case PG_ACTION_INITDB:
        if (pg->fails_to_initialise) {
            return PG_RESULT_FAILED; /* And what it has begun is left. */
        }
        facts->data = PG_DATA_VALID;
        facts->system_identifier = SYSTEM;
        facts->record = (struct pg_record){.data_dir_id = node->id * 1000};
        pg->lsn = FIRST_LSN;
        pg->timeline = 1;
        facts->run = PG_RUN_UP;
        set_stopped(lab, pg, true, true);
        facts->was_primary = true;
        return PG_RESULT_OK;
    case PG_ACTION_START_STANDBY:
        pg->recover_count += action->recovers ? 1 : 0;
        new_start(pg);
        facts->observed = action->observed;
        set_running(pg, false);
        facts->run = pg->needs_wal ? PG_RUN_STARTING : PG_RUN_UP;
        facts->sql_ok = !pg->needs_wal && !pg->shuts_out;
        return PG_RESULT_OK;
    case PG_ACTION_START_PRIMARY:
        new_start(pg);
        write_marker(pg, action->epoch);
        return PG_RESULT_OK;
    case PG_ACTION_PROMOTE:
        if (pg->fails_to_promote || facts->run != PG_RUN_UP || facts->replay_blocked) {
            return PG_RESULT_FAILED;
        }
        if (facts->in_recovery) {
            pg->timeline = action->timeline > pg->timeline ? action->timeline : pg->timeline + 1;
            pg->history |= timeline_bit(pg->aim) | timeline_bit(pg->timeline);
            facts->conninfo_set = false;
            pg->upstream = 0;
        }
        write_marker(pg, action->epoch);
        return PG_RESULT_OK;
    case PG_ACTION_FOLLOW:
        pg->demotion = action->demotion != PG_DEMOTION_NONE ? action->demotion : pg->demotion;
        if (action->upstream.unproven && (upstream == 0 || server_at(lab, upstream)->cut)) {
            return PG_RESULT_FAILED;
        }
        if (action->upstream.unproven &&
            ((pg->has_strayed && (pg->unreplayed_bytes == 0 || action->end.lsn >= pg->lsn)) ||
             (action->end.timeline != 0 && action->end.timeline < pg->timeline))) {
            return PG_RESULT_DIVERGED;
        }
        if (pg->is_damaged || pg->machine_at_fault) {
            die_of_files(lab, pg);
            return PG_RESULT_FAILED;
        }
        set_running(pg, false);
        if (pg->needs_wal && (pg->wal_removed || pg->stalled)) {
            facts->run = PG_RUN_STARTING;
            facts->sql_ok = false;
        }
        pg->upstream = upstream;
        facts->conninfo_set = true;
        record_follow(&facts->record, &action->upstream, facts->position);
        return PG_RESULT_OK;
    case PG_ACTION_COMPARE:
        pg->compare_count++;
        if (pg->comparison == PG_RESULT_DIVERGED) {
            facts->high_water = (struct pg_high_water){
                .data_dir_id = facts->record.data_dir_id, .lsn = PG_OUT_OF_REACH_LSN};
        }
        return pg->comparison;
    case PG_ACTION_FETCH:
        if (!pg->fetches) {
            return PG_RESULT_FAILED;
        }
        pg->lsn = facts->position.lsn = facts->replayed_lsn = action->end.lsn;
        return PG_RESULT_OK;
    case PG_ACTION_CUT:
        if (pg->fails_to_cut) {
            return PG_RESULT_FAILED;
        }
        pg->upstream = 0;
        facts->conninfo_set = false;
        pg->delays_replay = pg->delays_replay && !action->hurries;
        return PG_RESULT_OK;
    case PG_ACTION_STOP:
        if (pg->fails_to_stop && action->stop == PG_STOP_FAST) {
            return PG_RESULT_FAILED;
        }
        set_stopped(lab, pg, action->stop == PG_STOP_FAST, true);
        return PG_RESULT_OK;
    case PG_ACTION_CLONE:
    case PG_ACTION_REWIND:
        if (upstream == 0) {
            return restore_backup(lab, node);
        }
        pg->rewind_count += action->kind == PG_ACTION_REWIND ? 1 : 0;
        if (action->kind == PG_ACTION_REWIND && pg->refuses_rewind) {
            return PG_RESULT_REFUSED;
        }
        if (!(upstream == LAB_OUTSIDE ? !lab->outside.cut : reaches(lab, node->id, upstream)) ||
            server_at(lab, upstream)->pg.facts.data != PG_DATA_VALID) {
            return PG_RESULT_FAILED;
        }
        if (action->kind == PG_ACTION_CLONE && server_at(lab, upstream)->pg.has_damaged_page) {
            return PG_RESULT_DAMAGED;
        }
        copy_from(lab, node, upstream);
        pg->has_strayed = false;
        if (action->kind == PG_ACTION_CLONE) {
            pg->clone_count++;
            if (pg->brings_branch) {
                facts->record.marker_epoch = 1;
                facts->record.follow_epoch = action->upstream.epoch;
                facts->wal_end.lsn += 100000;
                pg->lsn = facts->wal_end.lsn;
            }
            pg->wal_removed = pg->is_damaged = false;
        }
        return PG_RESULT_OK;
    case PG_ACTION_FREE:
        if (pg->fails_to_record || pg->has_old_guard) {
            return pg->has_old_guard ? PG_RESULT_REFUSED : PG_RESULT_FAILED;
        }
        pg->is_free = true;
        pg->armed_epoch = pg->unguarded_ms = 0;
        facts->free_pause = action->pause;
        if (facts->run == PG_RUN_UP && !facts->in_recovery) {
            facts->writable_start = true;
            facts->start_epoch = action->epoch;
        }
        return PG_RESULT_OK;
    case PG_ACTION_TAKE_BACK:
        if (pg->port_is_taken && facts->run == PG_RUN_STOPPED && !action->is_replaced) {
            return PG_RESULT_FAILED;
        }
        pg->is_free = false;
        pg->armed_epoch = facts->run == PG_RUN_STOPPED ? 0 : action->epoch;
        pg->fence_at_ms = action->fence_at_ms;
        pg->deadline_ms = action->deadline_ms;
        facts->free_pause = 0;
        return PG_RESULT_OK;
    case PG_ACTION_PREPARE_STOP:
        return pg->fails_to_prepare || (action->upstream.remote && lab->outside.cut)
                   ? PG_RESULT_FAILED
                   : PG_RESULT_OK;
    case PG_ACTION_NONE:
    case PG_ACTION_RELOAD:
    case PG_ACTION_BOOTSTRAP_SQL:
    default:
        return PG_RESULT_OK;
    }
}

static uint64_t time_for(enum pg_action_kind kind)
{
    switch (kind) {
    case PG_ACTION_INITDB:
    case PG_ACTION_CLONE:
        return 500;
    case PG_ACTION_REWIND:
        return 200;
    case PG_ACTION_START_STANDBY:
    case PG_ACTION_START_PRIMARY:
    case PG_ACTION_BOOTSTRAP_SQL:
        return 100;
    case PG_ACTION_NONE:
    case PG_ACTION_PROMOTE:
    case PG_ACTION_FOLLOW:
    case PG_ACTION_CUT:
    case PG_ACTION_PREPARE_STOP:
    case PG_ACTION_STOP:
    case PG_ACTION_RELOAD:
    default:
        return 30;
    }
}

static void guard_acts(struct lab *lab, struct lab_node *node)
{
    struct lab_pg *pg = &node->pg;

    if (pg->armed_epoch != 0 && clock_of(lab, node) >= pg->fence_at_ms && !pg->outlives_fence &&
        !pg->facts.freeze.is_frozen) {
        pg->facts.guard_fenced = pg->armed_epoch;
        set_stopped(lab, pg, false, true);
    }
    pg->facts.guard_epoch = pg->armed_epoch;
}

static void replay(const struct lab *lab, struct lab_pg *pg)
{
    struct pg_facts *facts = &pg->facts;
    const bool is_held = facts->replay_paused && pg->action.kind != PG_ACTION_PROMOTE;
    const uint64_t bytes = is_held ? 0 : pg->replay_rate * (lab->now_ms - pg->replayed_ms) / 1000;

    pg->replayed_ms = lab->now_ms;
    if (pg->replay_hangs && facts->in_recovery) {
        facts->whole_lsn = pg->lsn;
        facts->replay_idle = false;
        facts->worked_ms = pg->replay_works ? lab->now_ms : facts->worked_ms;
    } else if (pg->replay_rate != 0 && facts->in_recovery && facts->replayed_lsn != 0) {
        facts->replayed_lsn = u64_min(pg->lsn, facts->replayed_lsn + bytes);
        facts->replay_idle = facts->replay_idle && facts->replayed_lsn == pg->lsn;
    } else {
        facts->replayed_lsn = facts->in_recovery ? pg->lsn - pg->unreplayed_bytes : 0;
    }
    if (facts->run == PG_RUN_STARTING && facts->writable_start && !pg->recovery_stands) {
        facts->worked_ms = lab->now_ms;
    }
}

static void stream(struct lab *lab, struct lab_node *node)
{
    struct lab_pg *pg = &node->pg;
    struct pg_facts *facts = &pg->facts;
    const struct lab_node *from = pg->upstream != 0 ? server_at(lab, pg->upstream) : NULL;
    const struct lab_pg *source = from != NULL ? &from->pg : NULL;
    /* A server that stops sends all it has first, the last record too. */
    const bool connects = facts->run == PG_RUN_UP && facts->in_recovery && source != NULL &&
                          !node->cut && !from->cut && !pg->gets_no_wal && !pg->wal_removed &&
                          (timeline_bit(pg->aim) & ~source->history) == 0 &&
                          (source->facts.run == PG_RUN_UP || source->facts.run == PG_RUN_STOPPING ||
                           source->facts.shut_down_cleanly);
    /* A receiver whose WAL has left the line asks for more again and again, and gets none. */
    const bool streams = connects && source->lsn >= pg->lsn &&
                         (!pg->has_strayed || source->timeline == pg->timeline);

    /* It says that it streams before the upstream has refused it. */
    const bool says_so = streams || (connects && !facts->receiver_running);

    pg->aim = connects && source->timeline != 1 ? source->timeline : pg->aim;
    facts->receiver_running = connects;
    text_copy_cut(
        facts->receiver_state, sizeof facts->receiver_state,
        says_so    ? "streaming"
        : connects ? "waiting"
                   : "");
    if (streams && !pg->stalled) {
        pg->lsn = source->lsn;
        pg->timeline = source->timeline;
        pg->history = source->history;
        facts->received_lsn = pg->lsn;
        if (facts->record.follow_epoch != 0 && pg->lsn >= facts->record.follow_lsn) {
            facts->record.marker_epoch = facts->record.follow_epoch;
        }
    }
    facts->wal_missing = pg->wal_removed && facts->conninfo_set &&
                         (facts->run == PG_RUN_UP || facts->run == PG_RUN_STARTING);
    facts->replay_delayed = facts->in_recovery && pg->delays_replay;
    facts->received_lsn = facts->replay_delayed ? 0 : facts->received_lsn;
    facts->replay_idle =
        facts->in_recovery && !streams && !facts->replay_delayed && pg->unreplayed_bytes == 0;
    replay(lab, pg);
}

/* As pg_stat_replication of this node shows them. */
static void list_senders(const struct lab *lab, struct lab_node *node)
{
    struct pg_facts *facts = &node->pg.facts;

    facts->replica_count = 0;
    for (uint32_t i = 0; i < lab->node_count; i++) {
        const struct lab_node *to = &lab->nodes[i];

        if (to->pg.upstream == node->settings.member.id && !to->pg.reconnects &&
            text_equal(to->pg.facts.receiver_state, "streaming")) {
            struct pg_replica *replica = &facts->replicas[facts->replica_count++];

            text_copy_cut(
                replica->application_name, sizeof replica->application_name,
                to->settings.member.name);
            text_copy_cut(replica->state, sizeof replica->state, "streaming");
            replica->flushed_lsn = to->pg.lsn;
            replica->client_address[0] = '\0';
            if (to->pg.has_twin) {
                struct pg_replica *twin = &facts->replicas[facts->replica_count++];

                *twin = *replica;
                text_copy_cut(twin->client_address, sizeof twin->client_address, "elsewhere");
            }
        }
    }
}

static void server_runs(struct lab *lab, struct lab_node *node)
{
    struct lab_pg *pg = &node->pg;

    guard_acts(lab, node);
    stream(lab, node);
    list_senders(lab, node);
    if (pg->facts.run == PG_RUN_UP && pg->facts.writable && !pg->facts.freeze.is_frozen) {
        pg->lsn += lab->write_bytes;
    }
    pg->facts.position = (struct pg_position){.lsn = 0};
    if (pg->facts.run == PG_RUN_UP) {
        pg->facts.position =
            (struct pg_position){.timeline = pg->timeline, .lsn = pg->lsn - pg->unreplayed_bytes};
        if (pg->control_timeline != 0 && pg->facts.in_recovery && !pg->facts.receiver_running) {
            pg->facts.position.timeline = pg->control_timeline;
        }
    }
}

/* The log. */

static void decide(struct lab *lab, const struct command *command)
{
    struct lab_entry *entry = &lab->log[lab->log_count];

    assert_true(lab->log_count < LAB_LOG_MAX);
    *entry = (struct lab_entry){.term = lab->term, .at_ms = lab->now_ms, .command = *command};
    if (command->config != NULL) {
        assert_true(config_count < CONFIGS_MAX);
        free(configs[config_count]); /* Of an earlier lab. */
        configs[config_count] = strdup(command->config);
        assert_non_null(configs[config_count]);
        entry->command.config = configs[config_count++];
    }
    lab->log_count++;
}

static void append(struct lab *lab, struct lab_node *node, uint32_t to)
{
    for (uint32_t i = node->log_count; i < to; i++) {
        ha_log_appended(node->ha, i + 1, lab->log[i].term, &lab->log[i].command);
    }
    node->log_count = to;
    if (!node->syncs_no_log) {
        ha_log_durable(node->ha, to);
    }
}

static void apply(struct lab *lab, struct lab_node *node)
{
    if (node->started_apart && !is_connected(node)) {
        return; /* Its log does not say what is decided. */
    }
    node->started_apart = false;
    while (node->applied_count < node->log_count) {
        const struct lab_entry *entry = &lab->log[node->applied_count++];

        ha_apply(node->ha, node->applied_count, entry->term, &entry->command);
        if (node->applies_slowly) {
            return;
        }
    }
}

static bool may_lead(const struct lab *lab, uint64_t id)
{
    const struct lab_node *node = &lab->nodes[id - 1];

    return node->up && !node->deaf && !node->is_learner && has_majority(lab, id);
}

static void elect(struct lab *lab)
{
    const bool holds = lab->leader != 0 && !lab->log_stalled && may_lead(lab, lab->leader);

    if (holds) {
        lab->leaderless_since_ms = lab->now_ms;
        return;
    }
    lab->leader = 0;
    if (lab->log_stalled || time_since(lab->now_ms, lab->leaderless_since_ms) < ELECTION_MS) {
        return;
    }
    for (uint64_t id = 1; id <= lab->node_count && lab->leader == 0; id++) {
        if (may_lead(lab, id) && lab_node(lab, id)->log_count == lab->log_count) {
            lab->leader = id;
            lab->term++;
        }
    }
}

static struct ha_raft raft_of(const struct lab *lab, uint64_t node)
{
    struct ha_raft raft = {
        .leader = lab->leader == node,
        .leader_id = lab->leader != 0 && reaches(lab, node, lab->leader) ? lab->leader : 0,
        .term = lab->term,
        .cluster = LAB_CLUSTER,
        .position_checked = true,
        .member = !lab->nodes[node - 1].unnamed && !lab->nodes[node - 1].retired,
        .retired = lab->nodes[node - 1].retired,
        .kept = lab->nodes[node - 1].kept,
        .left_out = lab->nodes[node - 1].left_out,
        .member_count = lab->node_count,
        .decided_count = lab->node_count,
        .membership_settled = true,
    };

    for (uint32_t i = 0; i < lab->node_count; i++) {
        raft.members[i] = (struct ha_raft_member){
            .id = i + 1,
            .voter = !lab->nodes[i].is_learner && !raft.retired,
            .answers = reaches(lab, node, i + 1) && !lab->nodes[i].lost_its_store &&
                       !lab->nodes[i].retired,
            .caught_up = true,
            .address = "10.0.0.?:2222",
        };
        raft.members[i].address[strlen("10.0.0.")] = (char)('1' + i); /* Formatting is slow. */
        raft.decided_ids[i] = i + 1;
        if (lab->nodes[i].lost_its_store) {
            raft.strangers[raft.stranger_count++] =
                (struct ha_stranger){.id = i + 1, .empty = true};
        }
    }
    if (lab->visitor.id != 0) {
        raft.strangers[raft.stranger_count++] = lab->visitor;
    }
    raft.shared_setting = lab->shared_setting;
    text_copy_cut(raft.foreign_partner, sizeof raft.foreign_partner, lab->foreign_partner);
    return raft;
}

/* Updates. */

static void send(struct lab *lab, const struct ha_message *message, uint64_t to)
{
    const struct lab_node *sender = lab_node(lab, message->from);
    struct ha_message *copy = &lab->messages[lab->message_count];

    assert_true(lab->message_count < LAB_MESSAGES);
    lab->message_count++;
    *copy = *message;
    copy->to = to;
    if (sender->old_version != NULL) {
        text_copy_cut(copy->status.version, sizeof copy->status.version, sender->old_version);
        copy->status.member.level = sender->old_level;
    }
}

static void post(struct lab *lab, struct lab_node *node, const struct ha_message *message)
{
    if (message->kind == HA_MESSAGE_REFUSED && message->to == lab->visitor.id) {
        lab->refusal = message->refusal;
    }
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        if (id != node->id && (message->to == 0 || message->to == id) &&
            reaches(lab, node->id, id)) {
            send(lab, message, id);
        }
    }
}

static void begin_action(struct lab *lab, struct lab_node *node, const struct pg_action *action)
{
    struct lab_pg *pg = &node->pg;

    if (pg->hangs && action->kind == PG_ACTION_STOP) {
        return; /* Signals get nowhere; what was under way goes on. */
    }
    pg->action = *action;
    pg->action_ends_ms = pg->hangs ? TIME_NEVER : lab->now_ms + time_for(action->kind);
    if (action->kind == PG_ACTION_INITDB) {
        assert_int_not_equal(pg->facts.data, PG_DATA_VALID);
        pg->facts.data = PG_DATA_PARTIAL;
    }
    if (action->kind == PG_ACTION_START_PRIMARY || action->kind == PG_ACTION_PROMOTE) {
        assert_true(action->deadline_ms > clock_of(lab, node)); /* Only under a lease. */
        pg->armed_epoch = action->epoch;
        pg->unguarded_ms = 0;
        pg->fence_at_ms = action->fence_at_ms;
        pg->deadline_ms = action->deadline_ms;
        pg->facts.writable_start = true; /* As the guard sees it. */
        pg->facts.start_epoch = action->epoch;
    }
    if (action->kind == PG_ACTION_PROMOTE && pg->promote_ms != 0) {
        pg->action_ends_ms = lab->now_ms + pg->promote_ms;
    } else if (action->kind == PG_ACTION_START_PRIMARY && pg->recovery_ms != 0) {
        pg->action_ends_ms = lab->now_ms + pg->recovery_ms;
        pg->facts.run = PG_RUN_STARTING;
    } else if (action->kind == PG_ACTION_PREPARE_STOP && pg->prepare_ms != 0) {
        pg->action_ends_ms = lab->now_ms + pg->prepare_ms;
    } else if (action->kind == PG_ACTION_STOP && action->stop == PG_STOP_FAST && pg->stop_ms != 0) {
        pg->action_ends_ms = lab->now_ms + pg->stop_ms;
        pg->facts.run = PG_RUN_STOPPING; /* Nobody can write any more. */
        pg->facts.sql_ok = pg->facts.writable = false;
    }
}

static void propose_all(struct lab *lab, struct lab_node *node)
{
    for (uint32_t i = 0; i < node->update.proposal_count; i++) {
        const struct command *command = &node->update.proposals[i];

        if (lab->leader == node->id && has_majority(lab, node->id)) {
            decide(lab, command);
        } else {
            ha_proposal_refused(node->ha, command->kind);
        }
    }
}

static void note_callback(struct lab_node *node, const struct ha_update *update)
{
    static const char *const names[] = {
        [PG_CALLBACK_START] = "start",
        [PG_CALLBACK_STOP] = "stop",
        [PG_CALLBACK_RESTART] = "restart",
        [PG_CALLBACK_RELOAD] = "reload",
        [PG_CALLBACK_ROLE_CHANGE] = "role_change",
    };
    const size_t length = strlen(node->callbacks);

    if (update->callback != PG_CALLBACK_NONE && update->callback != PG_CALLBACK_RELOAD) {
        (void)snprintf(
            node->callbacks + length, sizeof node->callbacks - length, "%s%s %s",
            length > 0 ? ", " : "", names[update->callback], update->callback_role);
    }
}

static void take_update(struct lab *lab, struct lab_node *node)
{
    const struct ha_update *update = &node->update;
    struct lab_pg *pg = &node->pg;

    for (uint32_t i = 0; i < update->message_count; i++) {
        post(lab, node, &update->messages[i]);
    }
    if (update->promote_voter != 0) {
        lab_node(lab, update->promote_voter)->is_learner = false;
    }
    if (update->demote_voter != 0) {
        lab_node(lab, update->demote_voter)->is_learner = true;
    }
    lab->visitor_joined |= update->add_learner != 0 && update->add_learner == lab->visitor.id;
    propose_all(lab, node);
    if (update->sync_changed && !pg->ignores_sync) {
        pg->sync = update->sync;
        pg->facts.sync_id = update->sync.id;
        pg->facts.sync_lsn = pg->facts.writable ? pg->lsn : 0;
    }
    if (update->action != NULL) {
        begin_action(lab, node, update->action);
    }
    if (update->renew && update->guard_epoch == pg->armed_epoch) {
        pg->fence_at_ms = update->fence_at_ms;
        pg->deadline_ms = update->deadline_ms;
    }
    if (update->order.kind == PG_ORDER_THAW) {
        pg->facts.freeze.is_frozen = false;
        pg->armed_epoch = update->order.epoch;
        pg->fence_at_ms = update->order.fence_at_ms;
        pg->deadline_ms = update->order.deadline_ms;
    }
    if (update->transfer_to != 0 && may_lead(lab, update->transfer_to) &&
        lab_node(lab, update->transfer_to)->log_count == lab->log_count) {
        lab->leader = update->transfer_to;
        lab->term++;
    }
    note_callback(node, update);
    for (uint32_t i = 0; i < update->reply_count; i++) {
        assert_true(node->reply_count < LAB_REPLIES_MAX);
        node->replies[node->reply_count++] = update->replies[i];
    }
    for (uint32_t i = 0; i < update->note_count; i++) {
        const struct ha_note *note = &update->notes[i];

        node->noted[note->kind]++;
        if (getenv("LAB_VERBOSE") != NULL) {
            print_message(
                "# %6llu n%llu e%llu %s: %s\n", (unsigned long long)lab->now_ms,
                (unsigned long long)node->id, (unsigned long long)note->epoch,
                ha_note_text(note->kind), note->text);
        }
    }
    pg->facts.record.forked |= update->mark_forked;
    if (update->wal_loss.wall_ms != 0) {
        pg->facts.record.wal_loss = update->wal_loss;
    }
    node->left |= update->left;
    node->starts_over |= update->start_over;
    node->fatal |= update->fatal;
}

static void feed(struct lab *lab, struct lab_node *node, struct ha_event event)
{
    event.now_ms = clock_of(lab, node);
    event.wall_ms = node->wall_is_right ? lab->now_ms : event.now_ms;
    if (ha_config_is_new(node->ha)) {
        ha_take_config(node->ha, &lab->dynamic);
    }
    ha_step(node->ha, &event, &node->update);
    take_update(lab, node);
}

static void end_action(struct lab *lab, struct lab_node *node)
{
    struct lab_pg *pg = &node->pg;
    struct pg_action_done done;

    if (pg->action.kind == PG_ACTION_NONE || lab->now_ms < pg->action_ends_ms) {
        return;
    }
    if (pg->action.kind == PG_ACTION_PROMOTE && (pg->replay_rate != 0 || pg->replay_hangs) &&
        pg->facts.in_recovery && pg->facts.replayed_lsn < pg->lsn) {
        return;
    }
    done = (struct pg_action_done){.id = pg->action.id, .kind = pg->action.kind};
    done.result = carry_out(lab, node);
    done.position = (struct pg_position){.timeline = pg->timeline, .lsn = pg->lsn};
    text_copy_cut(done.text, sizeof done.text, done.result == PG_RESULT_OK ? "" : "it failed");
    pg->action.kind = PG_ACTION_NONE;
    server_runs(lab, node);
    if (node->up) {
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_FACTS, .facts = &pg->facts});
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_DONE, .done = &done});
    }
}

static void drive_pooler(struct lab *lab, struct lab_node *node)
{
    struct lab_pooler *pooler = &node->pooler;
    struct ha_pooler wanted;

    ha_pooler(node->ha, &wanted);
    if (wanted.holds && !pooler->clients_wait) {
        pooler->waits_from_ms = lab->now_ms;
    }
    pooler->clients_wait = wanted.holds;
    if (wanted.is_awaited && lab->now_ms - pooler->waits_from_ms >= pooler->transaction_ms) {
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_HELD});
    }
}

static void drive_logins(struct lab *lab, struct lab_node *node)
{
    static const enum ha_event_kind quiet[HA_PORTS] = {
        [HA_PORT_POOLER] = HA_EVENT_POOLER_QUIET,
        [HA_PORT_SERVER] = HA_EVENT_SERVER_QUIET,
    };
    struct ha_waiting_logins waiting;

    for (uint32_t port = 0; port < HA_PORTS; port++) {
        ha_waiting_logins(node->ha, &waiting);
        if (waiting.ports[port].is_awaited &&
            lab->now_ms - waiting.ports[port].since_ms >= node->login_ms) {
            feed(lab, node, (struct ha_event){.kind = quiet[port]});
        }
    }
    if (node->many_logins_wait && waiting.ports[HA_PORT_SERVER].since_ms != 0) {
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_CROWD_WAITS});
    }
    if (node->is_crowded && crowd_is_suspected(node->ha)) {
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_SERVER_CROWDED});
    }
}

static void node_step(struct lab *lab, struct lab_node *node)
{
    const struct ha_raft raft = raft_of(lab, node->id);

    if (node->log_count < lab->log_count && lab->leader != 0 && !node->deaf && !node->gets_no_log &&
        reaches(lab, node->id, lab->leader)) {
        append(lab, node, lab->log_count);
    }
    append(lab, node, node->log_count); /* A slow disk catches up. */
    apply(lab, node);
    feed(lab, node, (struct ha_event){.kind = HA_EVENT_RAFT, .raft = &raft});
    node->pg.facts.looks += node->update.watch_closely ? 1 : 0;
    node->pg.facts.origin = (struct pg_origin){
        .timeline = pg_facts_timeline(&node->pg.facts), .cluster = node->pg.named_by};
    feed(lab, node, (struct ha_event){.kind = HA_EVENT_FACTS, .facts = &node->pg.facts});
    drive_pooler(lab, node);
    drive_logins(lab, node);
}

/* The laws. */

static void check_unguarded(const struct lab *lab, struct lab_node *node)
{
    if (!node->up) {
        node->pg.unguarded_ms = lab->now_ms; /* There is nobody who could do anything. */
    }
    if (lab->now_ms > node->pg.unguarded_ms + LAB_UNGUARDED_MS) {
        fail_msg(
            "at %llu n%llu is still writable without a guard", (unsigned long long)lab->now_ms,
            (unsigned long long)node->id);
    }
}

static void check_laws(struct lab *lab)
{
    uint64_t writable = 0;

    for (uint32_t i = 0; i < lab->node_count; i++) {
        struct lab_node *node = &lab->nodes[i];
        const struct lab_pg *pg = &node->pg;

        if (pg->facts.run != PG_RUN_UP || pg->facts.in_recovery) {
            continue;
        }
        if (node->paused || pg->facts.freeze.is_frozen) {
            continue;
        }
        /* Rule 23: the older one of them can acknowledge nothing. */
        if (writable != 0 && (node->lag_ms != 0 || lab_node(lab, writable)->lag_ms != 0 ||
                              !cluster_older_is_over(lab_cluster(lab)))) {
            lab->overlap_ms += lab->step_ms / 2; /* The laws are checked twice in a step. */
        } else if (writable != 0) {
            fail_msg(
                "at %llu n%llu and n%llu are writable", (unsigned long long)lab->now_ms,
                (unsigned long long)writable, (unsigned long long)node->id);
        }
        if (pg->unguarded_ms != 0) {
            if (!pg->is_free) {
                check_unguarded(lab, node);
            }
            continue;
        }
        writable = node->id;
        if (pg->is_free) {
            continue;
        }
        if (pg->armed_epoch == 0 || pg->deadline_ms <= clock_of(lab, node)) {
            fail_msg(
                "at %llu n%llu is writable and no guard stands by", (unsigned long long)lab->now_ms,
                (unsigned long long)node->id);
        }
    }
    for (uint32_t i = 0; i < lab->node_count; i++) {
        struct lab_node *node = &lab->nodes[i];
        const bool runs = node->up && lease_holder_runs(&node->ha->holder, clock_of(lab, node));

        node->lease_from_ms = !runs                      ? 0
                              : node->lease_from_ms == 0 ? lab->now_ms
                                                         : node->lease_from_ms;
    }
}

static void deliver(struct lab *lab)
{
    static struct ha_message arriving[LAB_MESSAGES];
    const uint32_t count = lab->message_count;

    memcpy(arriving, lab->messages, count * sizeof arriving[0]);
    lab->message_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct lab_node *node = lab_node(lab, arriving[i].to);

        if (reaches(lab, arriving[i].from, node->id) && !node->deaf &&
            !(node->misses_statuses && arriving[i].kind == HA_MESSAGE_STATUS)) {
            feed(lab, node, (struct ha_event){.kind = HA_EVENT_MESSAGE, .message = &arriving[i]});
        }
    }
}

void lab_step(struct lab *lab)
{
    lab->now_ms += lab->step_ms;
    elect(lab);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        if (lab->nodes[i].paused) {
            lab->nodes[i].lag_ms += lab->step_ms;
        } else {
            server_runs(lab, &lab->nodes[i]);
        }
    }
    lab->outside.pg.lsn += lab->write_bytes;
    check_laws(lab);
    deliver(lab);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        struct lab_node *node = &lab->nodes[i];

        if (node->paused) {
            continue;
        }
        end_action(lab, node);
        if (node->up) {
            node_step(lab, node);
        }
    }
    check_laws(lab);
}

void lab_run(struct lab *lab, uint64_t span_ms)
{
    for (uint64_t i = 0; i < span_ms / LAB_STEP_MS; i++) {
        lab_step(lab);
    }
}

void lab_run_long(struct lab *lab, uint64_t span_ms)
{
    lab->step_ms = 10 * LAB_STEP_MS;
    for (uint64_t i = 0; i < span_ms / lab->step_ms; i++) {
        lab_step(lab);
    }
    lab->step_ms = LAB_STEP_MS;
}

void lab_until_(struct lab *lab, lab_condition condition, uint64_t within_ms, const char *words)
{
    const uint64_t end_ms = lab->now_ms + within_ms;

    while (!condition(lab)) {
        if (lab->now_ms >= end_ms) {
            fail_msg("not within %llu ms: %s", (unsigned long long)within_ms, words);
        }
        lab_step(lab);
    }
}

/* Looking. */

uint64_t lab_primary(const struct lab *lab)
{
    for (uint32_t i = 0; i < lab->node_count; i++) {
        struct ha_health health;

        if (lab->nodes[i].up && !lab->nodes[i].paused) {
            ha_health(lab->nodes[i].ha, clock_of(lab, &lab->nodes[i]), &health);
            if (health.primary) {
                return lab->nodes[i].id;
            }
        }
    }
    return 0;
}

bool lab_somebody_serves(const struct lab *lab)
{
    return lab_primary(lab) != 0;
}

bool lab_all_is_well(const struct lab *lab)
{
    const uint64_t primary = lab_primary(lab);

    for (uint32_t i = 0; i < lab->node_count; i++) {
        const struct lab_node *node = &lab->nodes[i];

        if (is_connected(node) && node->id != primary &&
            (node->pg.upstream != primary || !node->pg.facts.receiver_running ||
             node->log_count != lab->log_count)) {
            return false;
        }
    }
    return primary != 0 && lab->leader == primary;
}

uint64_t lab_standby_leader(const struct lab *lab)
{
    for (uint32_t i = 0; i < lab->node_count; i++) {
        struct ha_health health;

        if (lab->nodes[i].up && !lab->nodes[i].paused) {
            ha_health(lab->nodes[i].ha, clock_of(lab, &lab->nodes[i]), &health);
            if (health.standby_leader) {
                return lab->nodes[i].id;
            }
        }
    }
    return 0;
}

bool lab_all_follow_outside(const struct lab *lab)
{
    const uint64_t leader = lab_standby_leader(lab);

    for (uint32_t i = 0; i < lab->node_count; i++) {
        const struct lab_node *node = &lab->nodes[i];

        if (is_connected(node) &&
            (node->pg.upstream != (node->id == leader ? LAB_OUTSIDE : leader) ||
             !text_equal(node->pg.facts.receiver_state, "streaming"))) {
            return false;
        }
    }
    return leader != 0;
}

const struct cluster *lab_cluster(const struct lab *lab)
{
    const struct lab_node *best = NULL;

    for (uint32_t i = 0; i < lab->node_count; i++) {
        const struct lab_node *node = &lab->nodes[i];

        if (node->up && (best == NULL || node->log_count > best->log_count)) {
            best = node;
        }
    }
    if (best == NULL) {
        fail_msg("no node is up");
        return NULL;
    }
    return ha_cluster(best->ha);
}

const struct lab_entry *lab_newest(const struct lab *lab, enum command_kind kind)
{
    for (uint32_t i = lab->log_count; i > 0; i--) {
        if (lab->log[i - 1].command.kind == kind) {
            return &lab->log[i - 1];
        }
    }
    fail_msg("the log holds no \"%s\"", command_name(kind));
    return NULL;
}

uint32_t lab_count(const struct lab *lab, enum command_kind kind)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < lab->log_count; i++) {
        count += lab->log[i].command.kind == kind ? 1 : 0;
    }
    return count;
}

const struct ha_reply *lab_reply(const struct lab *lab, uint64_t at, uint64_t id)
{
    const struct lab_node *node = &lab->nodes[at - 1];

    for (uint32_t i = 0; i < node->reply_count; i++) {
        if (node->replies[i].id == id) {
            return &node->replies[i];
        }
    }
    return NULL;
}

/* Faults. */

static void end_daemon(struct lab_node *node)
{
    node->up = false;
    if (node->pg.action.kind != PG_ACTION_PROMOTE) { /* That goes on in the server. */
        node->pg.action.kind = PG_ACTION_NONE;
    }
}

void lab_daemon_dies(struct lab *lab, uint64_t id)
{
    for (uint32_t i = 0; i < lab->node_count; i++) { /* Its machine closes the connections. */
        if (lab->nodes[i].id != id && reaches(lab, id, lab->nodes[i].id)) {
            feed(lab, &lab->nodes[i], (struct ha_event){.kind = HA_EVENT_PEER_DOWN, .node = id});
        }
    }
    end_daemon(lab_node(lab, id));
}

void lab_daemon_starts(struct lab *lab, uint64_t id)
{
    struct lab_node *node = lab_node(lab, id);
    const uint32_t had = node->log_count;
    const struct ha_raft raft = raft_of(lab, id);

    node->up = true;
    node->started_apart = node->cut;
    node->settings.start_id = id * 100 + ++node->start_count;
    node->settings.initial_dynamic = lab->dynamic;
    node->settings.initial_dynamic.pause = false; /* bootstrap.dcs knows nothing of it. */
    node->ha = ha_init(node->memory, &node->settings, clock_of(lab, node));
    node->log_count = node->applied_count = 0;
    append(lab, node, had);
    /* What is decided it hears from the others, and knows its PostgreSQL by then. */
    if (had != 0) {
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_RAFT, .raft = &raft});
        feed(lab, node, (struct ha_event){.kind = HA_EVENT_FACTS, .facts = &node->pg.facts});
    }
    apply(lab, node);
}

void lab_postgres_dies(struct lab *lab, uint64_t id)
{
    set_stopped(lab, &lab_node(lab, id)->pg, false, false);
}

void lab_shut_down_by_hand(struct lab *lab, uint64_t id)
{
    set_stopped(lab, &lab_node(lab, id)->pg, true, false);
}

void lab_pause_machine(struct lab *lab, uint64_t id, uint64_t span_ms)
{
    struct lab_node *node = lab_node(lab, id);

    node->paused = true;
    node->wall_is_right = false;
    lab_run(lab, span_ms);
    node->paused = false;
}

void lab_restart_by_hand(struct lab *lab, uint64_t id)
{
    struct lab_pg *pg = &lab_node(lab, id)->pg;

    set_stopped(lab, pg, true, false);
    lab_step(lab); /* The daemon sees it go. */
    new_start(pg);
    set_running(pg, false);
    pg->facts.foreign = true;
}

static void lose_guard(struct lab *lab, struct lab_pg *pg)
{
    pg->armed_epoch = 0;
    pg->facts.writable_start = false;
    pg->facts.start_epoch = pg->facts.guard_fenced = 0;
    pg->unguarded_ms = lab->now_ms;
}

void lab_starts_by_hand(struct lab *lab, uint64_t id)
{
    struct lab_pg *pg = &lab_node(lab, id)->pg;

    assert_int_equal(pg->facts.run, PG_RUN_STOPPED);
    new_start(pg);
    set_running(pg, true);
    lose_guard(lab, pg);
}

void lab_guard_dies(struct lab *lab, uint64_t id)
{
    lose_guard(lab, &lab_node(lab, id)->pg);
}

void lab_power_off(struct lab *lab, uint64_t id)
{
    end_daemon(lab_node(lab, id));
    lab_node(lab, id)->pg.action.kind = PG_ACTION_NONE;
    lab_postgres_dies(lab, id);
    lab_node(lab, id)->pg.facts.guard_fenced = 0;
}

void lab_power_on(struct lab *lab, uint64_t id)
{
    lab_daemon_starts(lab, id);
}

/* Asking. */

void lab_ask(struct lab *lab, uint64_t at, const struct command *command)
{
    feed(lab, lab_node(lab, at), (struct ha_event){.kind = HA_EVENT_ASK, .ask = command});
}

void lab_switchover(struct lab *lab, uint64_t at, uint64_t from, uint64_t to, uint64_t id)
{
    lab_ask(
        lab, at,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_SWITCHOVER, .id = id, .from = from, .to = to},
    });
}

void lab_local(struct lab *lab, uint64_t at, enum ha_local_kind kind, uint64_t id)
{
    feed(
        lab, lab_node(lab, at),
        (struct ha_event){
            .kind = HA_EVENT_LOCAL, .local = &(struct ha_local){.kind = kind, .id = id}
    });
}

void lab_local_with(struct lab *lab, uint64_t at, const struct ha_local *local)
{
    feed(lab, lab_node(lab, at), (struct ha_event){.kind = HA_EVENT_LOCAL, .local = local});
}

static void end_those_that_have_left(struct lab *lab)
{
    for (uint32_t i = 0; i < lab->node_count; i++) {
        if (lab->nodes[i].up && lab->nodes[i].left) {
            lab_daemon_dies(lab, lab->nodes[i].id);
            lab->nodes[i].left = false;
        }
    }
}

uint64_t lab_stop(struct lab *lab, const char *nodes)
{
    const uint64_t begin_ms = lab->now_ms;

    for (const char *at = nodes; *at != '\0'; at++) {
        lab_local(lab, (uint64_t)(*at - '0'), HA_LOCAL_LEAVE, 0);
    }
    for (const char *at = nodes; *at != '\0'; at++) {
        while (lab_node(lab, (uint64_t)(*at - '0'))->up) {
            assert_true(lab->now_ms < begin_ms + 60000);
            lab_step(lab);
            end_those_that_have_left(lab);
        }
    }
    return lab->now_ms - begin_ms;
}

const char *lab_fail_over_without_quorum(struct lab *lab, uint64_t candidate)
{
    struct ha *ha = lab_node(lab, candidate)->ha;
    struct command command = {
        .kind = COMMAND_RECOVERED,
        .id = lab->now_ms,
        .node = candidate,
        .epoch = cluster_next_era(ha_log_epoch(ha), 0),
    };
    static struct ha_era era; /* The refusal may be in it. */
    const char *why_not = ha_plan_era(ha, true, &era);

    if (why_not != NULL) {
        return why_not;
    }
    for (uint32_t i = 0; i < lab->node_count; i++) {
        struct lab_node *node = &lab->nodes[i];

        node->is_learner = node->retired = node->kept = node->gets_no_log = node->id != candidate;
    }
    lab->leader = candidate;
    lab->term++;
    ha_describe_era(ha, &era, &command);
    decide(lab, &command);
    ha_era_began(ha, &era);
    feed(
        lab, lab_node(lab, candidate),
        (struct ha_event){
            .kind = HA_EVENT_RAFT, .raft = (struct ha_raft[]){raft_of(lab, candidate)}});
    return NULL;
}

struct lab *lab_new(uint32_t count)
{
    static struct lab lab;
    static void *memory[LAB_NODES_MAX];

    assert_in_range(count, 1, LAB_NODES_MAX);
    memset(&lab, 0, sizeof lab);
    config_count = 0;
    lab.now_ms = 100000;
    lab.step_ms = LAB_STEP_MS;
    lab.node_count = count;
    lab.write_bytes = 1000;
    lab.foreign_partner = "";
    lab.outside.pg = (struct lab_pg){.lsn = FIRST_LSN, .timeline = 1};
    lab.outside.pg.facts.data = PG_DATA_VALID;
    lab.outside.pg.facts.system_identifier = SYSTEM;
    lab.outside.pg.facts.run = PG_RUN_UP;
    lab.dynamic = (struct ha_dynamic){
        .ttl_ms = 2000,
        .maximum_lag_bytes = 1u << 20,
        .primary_start_timeout_ms = 300000,
        .use_pg_rewind = true,
        .clone_diverged = true,
        .clone_without_wal = true,
    };
    for (uint64_t id = 1; id <= count; id++) {
        struct lab_node *node = &lab.nodes[id - 1];

        if (memory[id - 1] == NULL) {
            memory[id - 1] = malloc(ha_size());
            assert_non_null(memory[id - 1]);
        }
        node->id = id;
        node->memory = memory[id - 1];
        node->settings = (struct ha_settings){
            .self = id,
            .can_bootstrap = true,
            .failover_priority = 1,
            .initial_config = "{\"ttl\":2}",
            .member = {.id = id, .pg_port = 5432, .name = "n?", .pg_host = "127.0.0.1"},
        };
        node->settings.member.name[1] = (char)('0' + id);
        node->pg.facts.data = PG_DATA_EMPTY;
        node->pg.facts.run = PG_RUN_STOPPED;
        node->pg.facts.guard_ok = true;
        lab_daemon_starts(&lab, id);
    }
    return &lab;
}
