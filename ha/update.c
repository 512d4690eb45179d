/*
 * What the parts put into the update of a step: notes, messages, replies and proposals.
 */
#include <stdarg.h>

#include "base/assert.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/ha_impl.h"

void ha_note(
    struct ha *ha, enum ha_note_kind kind, uint64_t epoch, uint64_t node, const char *format, ...)
{
    struct ha_note *note;
    struct text text;
    va_list args;

    /* Between steps, when the log is fed, notes wait in the update of the step that follows. */
    if (ha->pending_notes.count >= HA_NOTES_MAX) {
        return;
    }
    note = &ha->pending_notes.notes[ha->pending_notes.count++];
    note->kind = kind;
    note->epoch = epoch;
    note->node = node;
    text_init(&text, note->text, sizeof note->text);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
}

struct ha_message *ha_message_new(struct ha *ha, enum ha_message_kind kind, uint64_t to)
{
    struct ha_message *message;

    ASSERT(ha->update->message_count < HA_MESSAGES_MAX);
    message = &ha->messages[ha->update->message_count++];
    *message = (struct ha_message){.kind = kind, .from = ha->self, .to = to};
    return message;
}

void asks_reply_as(
    struct ha *ha, uint64_t id, uint32_t code, enum answer_code meaning, const char *text)
{
    struct ha_reply *reply;

    ASSERT(ha->update != NULL);
    if (id == 0 || ha->update->reply_count == HA_REPLIES_MAX) {
        return;
    }
    reply = &ha->update->replies[ha->update->reply_count++];
    reply->id = id;
    reply->code = code;
    reply->meaning = meaning;
    text_copy_short(reply->text, sizeof reply->text, text);
}

void asks_reply(struct ha *ha, uint64_t id, uint32_t code, const char *text)
{
    asks_reply_as(ha, id, code, ANSWER_PLAIN, text);
}

bool leader_propose(struct ha *ha, const struct command *command)
{
    const uint64_t key = command->epoch != 0 ? command->epoch : command->node;
    const uint64_t at_ms = ha->proposed[command->kind].at_ms;

    ASSERT(ha->raft.leader && ha_settled(ha));
    ASSERT(command->kind > COMMAND_NONE && command->kind < COMMAND_KINDS);
    if ((at_ms != 0 && ha->proposed[command->kind].key == key &&
         time_since(ha->now_ms, at_ms) < HA_PROPOSE_AGAIN_MS) ||
        ha->update->proposal_count == HA_PROPOSALS_MAX) {
        return false;
    }
    ha->proposed[command->kind].key = key;
    ha->proposed[command->kind].at_ms = ha->now_ms;
    ha->proposals[ha->update->proposal_count] = *command;
    ha->proposals[ha->update->proposal_count].wall_ms = ha->wall_ms;
    ha->update->proposal_count++;
    return true;
}
