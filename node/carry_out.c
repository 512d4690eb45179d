/*
 * A step of ha/, and what it asks for: messages first, because others wait for them, then
 * PostgreSQL, then what moves the log.
 */
#include "base/assert.h"
#include "ha/state/command_msgpack.h"
#include "ha/state/message_msgpack.h"
#include "node/engine_impl.h"

static void send_messages(struct engine *engine)
{
    const struct ha_update *update = &engine->update;
    const struct raft_config *config = raft_config(engine->raft);

    for (uint32_t i = 0; i < update->message_count; i++) {
        const struct ha_message *message = &update->messages[i];
        const size_t size = ha_message_encode(message, engine->frame, sizeof engine->frame);

        ASSERT(size > 0);
        ENGINE_TELL(engine, sends_ha, message);
        if (message->kind == HA_MESSAGE_REFUSED) { /* Perhaps a node that wants to join. */
            engine->ops->send(
                engine->owner, message->to, FRAME_CHANNEL_HA, engine->frame, (uint32_t)size);
            continue;
        }
        for (uint32_t j = 0; j < config->count; j++) {
            const uint64_t id = config->members[j].id;

            if (id != raft_self(engine->raft) && (message->to == 0 || message->to == id)) {
                engine->ops->send(
                    engine->owner, id, FRAME_CHANNEL_HA, engine->frame, (uint32_t)size);
            }
        }
    }
}

/* Before the step: no decision may come of the log with the configuration of before. */
static void take_configuration(struct engine *engine)
{
    const struct cluster *cluster = ha_cluster(engine->ha);
    struct ha_dynamic dynamic = {0};

    if (ha_config_is_new(engine->ha)) {
        const bool is_read =
            cluster->config_version != 0 &&
            engine->ops->configure(engine->owner, cluster->config, cluster->config_size, &dynamic);

        ha_take_config(engine->ha, is_read ? &dynamic : NULL);
    }
}

static void drive_postgres(struct engine *engine)
{
    const struct ha_update *update = &engine->update;
    const struct engine_ops *ops = engine->ops;

    if (engine->witness) {
        return;
    }
    if (update->renew) {
        ops->renew(engine->owner, update->guard_epoch, update->fence_at_ms, update->deadline_ms);
    }
    if (update->order.kind != PG_ORDER_NONE) {
        ops->order(engine->owner, &update->order);
    }
    if (update->sync_changed) {
        ops->set_sync(engine->owner, &update->sync);
    }
    if (update->action != NULL) {
        ops->start(engine->owner, update->action);
    }
    if (update->slots_changed) {
        ENGINE_TELL(engine, set_slots, &update->slots);
    }
    if (update->callback != PG_CALLBACK_NONE) {
        ENGINE_TELL(engine, call_back, update->callback, update->callback_role);
    }
    if (update->mark_forked && ops->mark_forked != NULL) {
        ops->mark_forked(engine->owner);
    }
    if (update->wal_loss.wall_ms != 0) {
        ENGINE_TELL(engine, note_wal_loss, &update->wal_loss);
    }
    ops->watch_closely(engine->owner, update->watch_closely);
}

static void propose(struct engine *engine, const struct command *command)
{
    const size_t size = command_encode(command, engine->frame, RAFT_ENTRY_BYTES_MAX);
    struct driver_result result = {.proposal = RAFT_PROPOSAL_NONE};

    ASSERT(size > 0);
    ENGINE_TELL(engine, proposes, command);
    engine_feed_raft(
        engine,
        (struct raft_event){
            .kind = RAFT_EVENT_PROPOSE, .data = engine->frame, .size_bytes = (uint32_t)size},
        &result);
    if (result.proposal != RAFT_PROPOSAL_TAKEN) {
        engine_note(engine, ENGINE_NOTE_PROPOSAL_REFUSED, 0, command_name(command->kind));
        ha_proposal_refused(engine->ha, command->kind);
    }
}

static void add_learner(struct engine *engine, uint64_t id)
{
    struct raft_stranger strangers[RAFT_MEMBERS_MAX];
    const uint32_t count = raft_strangers(engine->raft, strangers, RAFT_MEMBERS_MAX);

    for (uint32_t i = 0; i < count; i++) {
        if (strangers[i].member.id == id) {
            engine_feed_raft(
                engine,
                (struct raft_event){.kind = RAFT_EVENT_ADD_LEARNER, .member = strangers[i].member},
                NULL);
            return;
        }
    }
}

/* Of leadership or membership; `id` 0: nothing is asked for. */
static void change_raft(struct engine *engine, enum raft_event_kind kind, uint64_t id)
{
    if (id != 0 && !engine->has_ended) {
        engine_feed_raft(engine, (struct raft_event){.kind = kind, .member_id = id}, NULL);
    }
}

static void move_log(struct engine *engine)
{
    const struct ha_update *update = &engine->update;

    for (uint32_t i = 0; i < update->proposal_count && !engine->has_ended; i++) {
        propose(engine, &update->proposals[i]);
    }
    if (update->add_learner != 0 || update->promote_voter != 0 || update->demote_voter != 0 ||
        update->remove_member != 0) {
        ENGINE_TELL(engine, changes_members, update->promote_voter);
    }
    change_raft(engine, RAFT_EVENT_TRANSFER, update->transfer_to);
    if (update->add_learner != 0 && !engine->has_ended) {
        add_learner(engine, update->add_learner);
    }
    change_raft(
        engine, update->promotes_absent ? RAFT_EVENT_PROMOTE_ABSENT : RAFT_EVENT_PROMOTE,
        update->promote_voter);
    change_raft(engine, RAFT_EVENT_DEMOTE, update->demote_voter);
    change_raft(engine, RAFT_EVENT_REMOVE, update->remove_member);
}

void engine_step_ha(struct engine *engine, struct ha_event event)
{
    const struct ha_update *update = &engine->update;

    event.now_ms = engine->time.now_ms;
    event.wall_ms = engine->time.wall_ms;
    engine->log_moved = false;
    take_configuration(engine);
    ha_step(engine->ha, &event, &engine->update);

    for (uint32_t i = 0; i < update->note_count; i++) {
        engine->ops->ha_note(engine->owner, &update->notes[i]);
    }
    send_messages(engine);
    drive_postgres(engine);
    move_log(engine);
    for (uint32_t i = 0; i < update->reply_count; i++) {
        engine->ops->reply(engine->owner, &update->replies[i]);
    }
    engine->ha_wake_ms = update->wake_ms;
    if (update->fatal || update->left) {
        engine_end(engine, update->fatal ? ENGINE_GAVE_UP : ENGINE_LEFT);
    } else if (update->start_over) {
        engine_end(engine, ENGINE_REJOINS);
    }
}
