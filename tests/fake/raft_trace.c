#include "tests/fake/raft_trace.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/attr.h"

/* --- Names --- */

const char *raft_role_name(enum raft_role role)
{
    static const char *const names[] = {
        [RAFT_FOLLOWER] = "follower",
        [RAFT_CANDIDATE] = "candidate",
        [RAFT_LEADER] = "leader",
    };

    ASSERT(role < ARRAY_SIZE(names));
    return names[role];
}

static const char *raft_entry_kind_name(enum raft_entry_kind kind)
{
    static const char *const names[] = {
        [RAFT_ENTRY_NOOP] = "noop",
        [RAFT_ENTRY_CONFIG] = "config",
        [RAFT_ENTRY_DATA] = "data",
    };

    ASSERT(kind < ARRAY_SIZE(names));
    return names[kind];
}

const char *raft_message_kind_name(enum raft_message_kind kind)
{
    static const char *const names[] = {
        [RAFT_HELLO] = "HELLO",
        [RAFT_HELLO_ANSWER] = "HELLO_ANSWER",
        [RAFT_PREVOTE] = "PREVOTE",
        [RAFT_PREVOTE_ANSWER] = "PREVOTE_ANSWER",
        [RAFT_VOTE] = "VOTE",
        [RAFT_VOTE_ANSWER] = "VOTE_ANSWER",
        [RAFT_APPEND] = "APPEND",
        [RAFT_APPEND_ANSWER] = "APPEND_ANSWER",
        [RAFT_SNAPSHOT] = "SNAPSHOT",
        [RAFT_SNAPSHOT_ANSWER] = "SNAPSHOT_ANSWER",
        [RAFT_TIMEOUT_NOW] = "TIMEOUT_NOW",
    };

    _Static_assert(ARRAY_SIZE(names) == RAFT_MESSAGE_KINDS, "every kind has a name");
    ASSERT(kind < RAFT_MESSAGE_KINDS);
    return names[kind];
}

static const char *raft_event_kind_name(enum raft_event_kind kind)
{
    static const char *const names[] = {
        [RAFT_EVENT_TICK] = "TICK",
        [RAFT_EVENT_MESSAGE] = "MESSAGE",
        [RAFT_EVENT_PERSISTED] = "PERSISTED",
        [RAFT_EVENT_PROPOSE] = "PROPOSE",
        [RAFT_EVENT_TRANSFER] = "TRANSFER",
        [RAFT_EVENT_ADD_LEARNER] = "ADD_LEARNER",
        [RAFT_EVENT_PROMOTE] = "PROMOTE",
        [RAFT_EVENT_DEMOTE] = "DEMOTE",
        [RAFT_EVENT_PROMOTE_ABSENT] = "promote absent",
        [RAFT_EVENT_REMOVE] = "REMOVE",
        [RAFT_EVENT_SNAPSHOT_TAKEN] = "SNAPSHOT_TAKEN",
        [RAFT_EVENT_PEER_LOST] = "PEER_LOST",
        [RAFT_EVENT_PEER_FOUND] = "PEER_FOUND",
        [RAFT_EVENT_SEED_RENAMED] = "SEED_RENAMED",
        [RAFT_EVENT_RECOVER] = "RECOVER",
        [RAFT_EVENT_FORM] = "FORM",
    };

    _Static_assert(ARRAY_SIZE(names) == RAFT_EVENT_KINDS, "every kind has a name");
    ASSERT(kind < RAFT_EVENT_KINDS);
    return names[kind];
}

/* --- Values: what is zero is left out --- */

static void add_number(struct text *text, const char *name, uint64_t value)
{
    if (value != 0) {
        text_addf(text, " %s=%" PRIu64, name, value);
    }
}

static void add_id(struct text *text, const char *name, uint64_t id)
{
    if (id != 0) {
        text_addf(text, " %s=%016" PRIx64, name, id);
    }
}

static void add_flag(struct text *text, const char *name, bool value)
{
    if (value) {
        text_addf(text, " %s", name);
    }
}

/* A position in the log, as term/index. */
static void add_position(struct text *text, const char *name, uint64_t term, uint64_t index)
{
    if (term != 0 || index != 0) {
        text_addf(text, " %s=%" PRIu64 "/%" PRIu64, name, term, index);
    }
}

/* --- Messages --- */

static void add_entries(struct text *text, const struct raft_message *message)
{
    add_position(text, "prev", message->prev_term, message->prev_index);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];

        text_addf(
            text, " %s(%" PRIu64 "/%" PRIu64 ")", raft_entry_kind_name(entry->kind), entry->term,
            entry->index);
    }
}

static void add_fields(struct text *text, const struct raft_message *message)
{
    switch (message->kind) {
    case RAFT_HELLO:
    case RAFT_HELLO_ANSWER:
        add_id(text, "cluster", message->cluster_id);
        add_id(text, "incarnation", message->from_incarnation);
        add_position(text, "last", message->last_term, message->last_index);
        add_number(text, "commit", message->commit_index);
        add_position(text, "prev", message->prev_term, message->prev_index);
        add_position(text, "seen", message->seen_term, message->seen_index);
        add_flag(text, "empty", message->empty);
        add_flag(text, "member", message->accepted);
        return;
    case RAFT_PREVOTE:
    case RAFT_VOTE:
        add_position(text, "last", message->last_term, message->last_index);
        add_flag(text, "transfer", message->transfer);
        return;
    case RAFT_PREVOTE_ANSWER:
    case RAFT_VOTE_ANSWER:
        add_number(text, "of", message->round);
        text_add(text, message->accepted ? " granted" : " refused");
        return;
    case RAFT_APPEND:
        add_number(text, "round", message->round);
        add_number(text, "commit", message->commit_index);
        add_entries(text, message);
        return;
    case RAFT_APPEND_ANSWER:
    case RAFT_SNAPSHOT_ANSWER:
        add_number(text, "round", message->round);
        add_number(text, "match", message->match_index);
        add_position(text, "hint", message->hint_term, message->hint_index);
        text_add(text, message->accepted ? " accepted" : " refused");
        return;
    case RAFT_SNAPSHOT:
        add_position(text, "snapshot", message->snapshot.term, message->snapshot.index);
        add_number(text, "bytes", message->snapshot.size_bytes);
        return;
    case RAFT_TIMEOUT_NOW:
        return;
    case RAFT_MESSAGE_KINDS:
        break;
    }
    UNREACHABLE();
}

void raft_describe_message(struct text *text, const struct raft_message *message)
{
    text_add(text, raft_message_kind_name(message->kind));
    add_id(text, "from", message->from);
    add_id(text, "to", message->to);
    add_number(text, "term", message->term);
    add_fields(text, message);
}

/* --- Events --- */

static void add_event_fields(struct text *text, const struct raft_event *event)
{
    switch (event->kind) {
    case RAFT_EVENT_RECOVER:
    case RAFT_EVENT_FORM:
    case RAFT_EVENT_TICK:
        return;
    case RAFT_EVENT_MESSAGE:
        text_add(text, " ");
        raft_describe_message(text, event->message);
        return;
    case RAFT_EVENT_PERSISTED:
        add_number(text, "number", event->persist_number);
        return;
    case RAFT_EVENT_PROPOSE:
        add_number(text, "bytes", event->size_bytes);
        return;
    case RAFT_EVENT_ADD_LEARNER:
        add_id(text, "member", event->member.id);
        add_id(text, "incarnation", event->member.incarnation);
        return;
    case RAFT_EVENT_SNAPSHOT_TAKEN:
        add_number(text, "index", event->index);
        add_number(text, "bytes", event->size_bytes);
        return;
    case RAFT_EVENT_TRANSFER:
    case RAFT_EVENT_PROMOTE:
    case RAFT_EVENT_PROMOTE_ABSENT:
    case RAFT_EVENT_DEMOTE:
    case RAFT_EVENT_REMOVE:
    case RAFT_EVENT_PEER_LOST:
    case RAFT_EVENT_PEER_FOUND:
    case RAFT_EVENT_SEED_RENAMED:
        add_id(text, "member", event->member_id);
        return;
    case RAFT_EVENT_KINDS:
        break;
    }
    UNREACHABLE();
}

void raft_describe_event(struct text *text, const struct raft_event *event)
{
    text_add(text, raft_event_kind_name(event->kind));
    add_event_fields(text, event);
}
