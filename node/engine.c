/*
 * An event from outside goes to the core that it is for. Then ha/ looks until nothing moves any
 * more, because each step of it may move the log, and a moved log may be a reason for another step.
 */
#include "node/engine.h"

#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "ha/state/command_msgpack.h"
#include "ha/state/message_msgpack.h"
#include "node/engine_impl.h"
#include "node/raft_view.h"
#include "raft/wire.h"

#define STEPS_MAX 32 /* For one event. What is left then waits for a millisecond. */

/* --- Making one --- */

static size_t align(size_t size)
{
    return (size + alignof(max_align_t) - 1) / alignof(max_align_t) * alignof(max_align_t);
}

size_t engine_size(void)
{
    return sizeof(struct engine) + align(raft_size()) + ha_size();
}

struct engine *engine_init(
    void *memory, const struct engine_settings *settings, struct engine_time time)
{
    struct engine *engine = memory;

    memset(engine, 0, offsetof(struct engine, update));
    engine->ops = settings->ops;
    engine->owner = settings->owner;
    engine->witness = settings->ha->witness;
    engine->snapshot_entries = settings->snapshot_entries;
    engine->time = time;
    engine->raft = raft_init(engine->cores, settings->raft, settings->loaded, time.now_ms);
    engine->ha = ha_init(&engine->cores[align(raft_size())], settings->ha, time.now_ms);
    driver_init(
        &engine->driver, engine->raft, settings->store, &engine_driver_ops, engine, engine->held);
    engine->raft_stepped = true; /* By its start. */
    return engine;
}

/* --- Events --- */

/* False if the engine has ended: nothing may come of the event any more. */
static bool begin(struct engine *engine, struct engine_time time)
{
    ASSERT(!engine->busy);
    ASSERT(time.now_ms >= engine->time.now_ms);
    if (engine->has_ended) {
        return false;
    }
    engine->busy = true;
    engine->time = time;
    return true;
}

/* What ha/ has to hear besides the event that came. */
static bool find_news(struct engine *engine, struct ha_event *news)
{
    if (engine->raft_stepped) {
        struct ha_raft view;

        engine->raft_stepped = false;
        raft_view_fill(engine->raft, &view);
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c) */
        if (memcmp(&view, &engine->raft_view, sizeof view) != 0) {
            memcpy(&engine->raft_view, &view, sizeof view);
            *news = (struct ha_event){.kind = HA_EVENT_RAFT, .raft = &engine->raft_view};
            return true;
        }
    }
    *news = (struct ha_event){.kind = HA_EVENT_TICK};
    return engine->log_moved;
}

static void finish(struct engine *engine)
{
    struct ha_event news;
    uint32_t steps = 0;

    while (!engine->has_ended && steps < STEPS_MAX && find_news(engine, &news)) {
        engine_step_ha(engine, news);
        steps++;
    }
    if (steps == STEPS_MAX) {
        engine->ha_wake_ms = engine->time.now_ms + 1;
    }
    engine->busy = false;
    if (engine->has_ended) {
        engine->ops->ended(engine->owner, engine->end);
    }
}

void engine_tick(struct engine *engine, struct engine_time time)
{
    if (!begin(engine, time)) {
        return;
    }
    if (time.now_ms >= engine->driver.wake_ms ||
        raft_heartbeat_is_near(engine->raft, time.now_ms)) {
        engine_feed_raft(engine, (struct raft_event){.kind = RAFT_EVENT_TICK}, NULL);
    }
    engine->log_moved = true;
    finish(engine);
}

void engine_persisted(struct engine *engine, struct engine_time time, uint64_t number)
{
    if (!begin(engine, time)) {
        return;
    }
    driver_persisted(&engine->driver, number, time.now_ms);
    engine_raft_stepped(engine);
    finish(engine);
}

void engine_peer_up(struct engine *engine, struct engine_time time, uint64_t id)
{
    if (begin(engine, time)) {
        engine_feed_raft(
            engine, (struct raft_event){.kind = RAFT_EVENT_PEER_FOUND, .member_id = id}, NULL);
        finish(engine);
    }
}

void engine_peer_down(struct engine *engine, struct engine_time time, uint64_t id)
{
    if (begin(engine, time)) {
        engine_feed_raft(
            engine, (struct raft_event){.kind = RAFT_EVENT_PEER_LOST, .member_id = id}, NULL);
        engine_step_ha(engine, (struct ha_event){.kind = HA_EVENT_PEER_DOWN, .node = id});
        finish(engine);
    }
}

void engine_partner_renamed(
    struct engine *engine, struct engine_time time, const char *listed, const char *own)
{
    struct raft_event event = {.kind = RAFT_EVENT_SEED_RENAMED, .member_id = raft_id(listed)};

    text_copy_cut(event.member.address, sizeof event.member.address, own);
    if (begin(engine, time)) {
        engine_feed_raft(engine, event, NULL);
        finish(engine);
    }
}

enum raft_proposal_result engine_recover(
    struct engine *engine, struct engine_time time, const struct command *command,
    const struct ha_era *era)
{
    struct driver_result result = {.proposal = RAFT_PROPOSAL_NONE};
    struct command recovered = *command;

    if (begin(engine, time)) {
        recovered.epoch = cluster_next_era(era->after_epoch, command->id);
        recovered.wall_ms = time.wall_ms;
        ha_describe_era(engine->ha, era, &recovered);
        engine_feed_raft(
            engine,
            (struct raft_event){
                .kind = RAFT_EVENT_RECOVER,
                .kept = era->kept,
                .kept_count = era->kept_count,
                .data = engine->frame,
                .size_bytes =
                    (uint32_t)command_encode(&recovered, engine->frame, RAFT_ENTRY_BYTES_MAX)},
            &result);
        if (result.proposal == RAFT_PROPOSAL_TAKEN) {
            ha_era_began(engine->ha, era);
        }
        finish(engine);
    }
    return result.proposal;
}

enum raft_proposal_result engine_form(struct engine *engine, struct engine_time time)
{
    struct driver_result result = {.proposal = RAFT_PROPOSAL_NONE};

    if (begin(engine, time)) {
        engine_feed_raft(engine, (struct raft_event){.kind = RAFT_EVENT_FORM}, &result);
        finish(engine);
    }
    return result.proposal;
}

void engine_feed(struct engine *engine, struct engine_time time, struct ha_event event)
{
    ASSERT(event.kind != HA_EVENT_RAFT && event.kind != HA_EVENT_MESSAGE);
    if (begin(engine, time)) {
        engine_step_ha(engine, event);
        finish(engine);
    }
}

/* --- Messages --- */

static void receive_raft(struct engine *engine, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    const struct raft_message *message = &engine->raft_message;
    struct err err;

    if (wire_decode(bytes, size, &engine->raft_message, &err) != STATUS_OK) {
        engine_note(engine, ENGINE_NOTE_MESSAGE_UNREADABLE, 0, err.text);
        return;
    }
    /* Else the sender is not the node that it says it is. */
    if (message->from == from) {
        engine_feed_raft(
            engine, (struct raft_event){.kind = RAFT_EVENT_MESSAGE, .message = message}, NULL);
    }
}

static void receive_ha(struct engine *engine, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    const bool is_member = raft_config_find(raft_config(engine->raft), from) != NULL;
    struct ha_message *message = &engine->ha_message;
    struct err err;

    /* Raft listens to strangers. What they say of leases and pledges does not count. But a node
     * without a cluster wants to know why none takes it in. */
    if (!is_member && raft_cluster_id(engine->raft) != 0) {
        return;
    }
    if (ha_message_decode(bytes, size, message, engine->message_config, &err) != STATUS_OK) {
        engine_note(engine, ENGINE_NOTE_MESSAGE_UNREADABLE, 0, err.text);
        return;
    }
    if (!is_member && message->kind != HA_MESSAGE_REFUSED) {
        return;
    }
    message->from = from;
    message->to = raft_self(engine->raft);
    ENGINE_TELL(engine, receives_ha, message);
    engine_step_ha(engine, (struct ha_event){.kind = HA_EVENT_MESSAGE, .message = message});
}

void engine_received(
    struct engine *engine, struct engine_time time, uint64_t from, enum frame_channel channel,
    const uint8_t *bytes, uint32_t size)
{
    if (!begin(engine, time)) {
        return;
    }
    if (channel == FRAME_CHANNEL_RAFT) {
        receive_raft(engine, from, bytes, size);
    } else if (channel == FRAME_CHANNEL_HA) {
        receive_ha(engine, from, bytes, size);
    }
    finish(engine);
}

/* --- The end, and views --- */

void engine_end(struct engine *engine, enum engine_end end)
{
    ASSERT(engine->busy);
    if (!engine->has_ended) {
        engine->has_ended = true;
        engine->end = end;
    }
}

void engine_note(
    struct engine *engine, enum engine_note_kind kind, uint64_t index, const char *detail)
{
    engine->ops->note(
        engine->owner, &(struct engine_note){.kind = kind, .index = index, .detail = detail});
}

uint64_t engine_wake_ms(const struct engine *engine)
{
    return u64_min(engine->driver.wake_ms, engine->ha_wake_ms);
}

const struct raft *engine_raft(const struct engine *engine)
{
    return engine->raft;
}

const struct ha *engine_ha(const struct engine *engine)
{
    return engine->ha;
}
