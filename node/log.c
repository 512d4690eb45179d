/*
 * The way of an entry. ha/ proposes a command, which becomes bytes and goes to Raft's core. The
 * core appends it, and ha/ is told at once: a member's epoch is the highest in its log. The core
 * sends it and has it stored. When it is decided the core hands it out, and ha/ applies it.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "ha/state/command_msgpack.h"
#include "node/engine_impl.h"
#include "raft/wire.h"

/* A snapshot that Raft does not take at once is tried again after so many entries. */
#define SNAPSHOT_AGAIN_ENTRIES 32

/* The command that an entry carries, until the next call; NULL for none. */
static const struct command *decode(struct engine *engine, const struct raft_entry *entry)
{
    struct err err;

    if (entry->kind != RAFT_ENTRY_DATA) {
        return NULL;
    }
    if (command_decode(
            entry->data, entry->size_bytes, &engine->command, engine->command_config, &err) !=
        STATUS_OK) {
        engine_note(engine, ENGINE_NOTE_ENTRY_UNREADABLE, entry->index, err.text);
        return NULL;
    }
    return &engine->command;
}

/* --- What the driver asks for --- */

static void on_send(void *owner, const struct raft_message *message)
{
    struct engine *engine = owner;
    const size_t size = wire_encode(message, engine->frame, sizeof engine->frame);

    ASSERT(size > 0);
    ENGINE_TELL(engine, sends_raft, message);
    engine->ops->send(
        engine->owner, message->to, FRAME_CHANNEL_RAFT, engine->frame, (uint32_t)size);
}

static void on_truncated(void *owner, uint64_t from_index)
{
    struct engine *engine = owner;

    ASSERT(from_index > ha_applied_index(engine->ha));
    engine->told_index = u64_min(engine->told_index, from_index - 1);
    ha_log_truncated(engine->ha, from_index);
    ENGINE_TELL(engine, truncated, from_index);
}

static void on_appended(void *owner, const struct raft_entry *entry)
{
    struct engine *engine = owner;

    ASSERT(entry->index > ha_applied_index(engine->ha));
    engine->told_index = entry->index;
    ha_log_appended(engine->ha, entry->index, entry->term, decode(engine, entry));
}

static void on_durable(void *owner, uint64_t index)
{
    struct engine *engine = owner;

    ha_log_durable(engine->ha, index);
    ENGINE_TELL(engine, durable, index);
}

static enum status read_snapshot(
    struct engine *engine, const struct raft_snapshot *snapshot, struct err *err)
{
    const struct cluster *now = ha_cluster(engine->ha);
    const struct cluster *next = &engine->restored;
    const enum status status =
        cluster_decode(snapshot->data, snapshot->size_bytes, &engine->restored, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (next->epoch < now->epoch || (next->epoch == now->epoch && next->phase < now->phase)) {
        return ERR(
            err, INVALID, "it goes back from epoch %llu to %llu", (unsigned long long)now->epoch,
            (unsigned long long)next->epoch);
    }
    return STATUS_OK;
}

static void on_restore(void *owner, const struct raft_snapshot *snapshot)
{
    struct engine *engine = owner;
    struct err err;

    if (read_snapshot(engine, snapshot, &err) != STATUS_OK) {
        engine_note(engine, ENGINE_NOTE_SNAPSHOT_UNREADABLE, snapshot->index, err.text);
        engine_end(engine, ENGINE_GAVE_UP);
        return;
    }
    engine->told_index = u64_max(engine->told_index, snapshot->index);
    ha_restore(engine->ha, snapshot->index, snapshot->term, &engine->restored);
    ENGINE_TELL(engine, restored, snapshot);
}

static void on_apply(void *owner, const struct raft_entry *entry)
{
    struct engine *engine = owner;
    const struct command *command;

    if (engine->has_ended) {
        return; /* The state in front of this entry could not be read. */
    }
    ASSERT(entry->index <= engine->told_index);
    command = decode(engine, entry);
    ha_apply(engine->ha, entry->index, entry->term, command);
    ENGINE_TELL(engine, applied, entry, command);
}

static void on_note(void *owner, const struct raft_note *note)
{
    struct engine *engine = owner;

    engine->ops->raft_note(engine->owner, note);
}

static void on_lost_memory(void *owner)
{
    engine_end(owner, ENGINE_LOST_MEMORY);
}

const struct driver_ops engine_driver_ops = {
    .send = on_send,
    .truncated = on_truncated,
    .appended = on_appended,
    .durable = on_durable,
    .restore = on_restore,
    .apply = on_apply,
    .note = on_note,
    .lost_memory = on_lost_memory,
};

/* --- Events --- */

static bool is_snapshot_due(const struct engine *engine, uint64_t applied_index)
{
    const struct raft *raft = engine->raft;
    /* A few large entries fill the log, so only a snapshot that was not taken makes the next wait.
     */
    const bool was_taken = raft_snapshot(raft)->index >= engine->snapshot_index;

    return (raft_log_entries(raft) >= engine->snapshot_entries ||
            raft_log_bytes(raft) >= RAFT_LOG_BYTES_MAX / 2) &&
           applied_index > raft_snapshot(raft)->index &&
           (was_taken || applied_index >= engine->snapshot_index + SNAPSHOT_AGAIN_ENTRIES);
}

static void take_snapshot(struct engine *engine)
{
    const uint64_t applied_index = ha_applied_index(engine->ha);
    size_t size;

    ASSERT(applied_index == raft_applied_index(engine->raft));
    if (!is_snapshot_due(engine, applied_index)) {
        return;
    }
    engine->snapshot_index = applied_index;
    size = cluster_encode(ha_cluster(engine->ha), engine->frame, sizeof engine->frame);
    ASSERT(size > 0 && size <= RAFT_SNAPSHOT_BYTES_MAX);
    ENGINE_TELL(engine, took_snapshot, applied_index, engine->frame, (uint32_t)size);
    driver_feed(
        &engine->driver,
        &(struct raft_event){
            .kind = RAFT_EVENT_SNAPSHOT_TAKEN,
            .now_ms = engine->time.now_ms,
            .index = applied_index,
            .data = engine->frame,
            .size_bytes = (uint32_t)size,
        },
        NULL);
}

void engine_raft_stepped(struct engine *engine)
{
    engine->raft_stepped = true;
    engine->log_moved = true;
    if (!engine->has_ended) {
        take_snapshot(engine);
    }
    if (!engine->has_ended) {
        engine->ops->raft_stepped(engine->owner);
    }
}

void engine_feed_raft(struct engine *engine, struct raft_event event, struct driver_result *result)
{
    event.now_ms = engine->time.now_ms;
    driver_feed(&engine->driver, &event, result);
    engine_raft_stepped(engine);
}
