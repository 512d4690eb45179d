/*
 * node/engine.h - joins the cores of raft/ and ha/. It makes all decisions of one node. Pure.
 *
 * The daemon and the simulator run the same object code. The engine owns both cores and the driver
 * between Raft and its store. It also turns entries, snapshots and messages into bytes, and back.
 *
 * The engine keeps things in order. First it tells ha/ what has changed in the log. Then ha/ looks
 * at everything else. The engine carries out what ha/ asks for before it takes the next event. Then
 * ha/ looks again, until nothing changes any more.
 *
 * The time comes with each event, and the caller provides the memory. The engine reaches its
 * surroundings through a struct of functions, engine_ops.
 */
#ifndef PGBATON_NODE_ENGINE_H
#define PGBATON_NODE_ENGINE_H

#include "ha/ha.h"
#include "peer/frame.h"
#include "raft/raft.h"
#include "raft/store.h"

struct engine;

/* Both clocks at the time when an event comes in. */
struct engine_time {
    uint64_t now_ms; /* It never goes back. */
    uint64_t wall_ms;
};

/* Why an engine has ended. */
enum engine_end {
    ENGINE_LEFT,        /* Somebody asked it to leave, and PostgreSQL is stopped. */
    ENGINE_GAVE_UP,     /* A person has to help. A critical note says why. */
    ENGINE_LOST_MEMORY, /* The store must be emptied. Then the node starts again. */
    ENGINE_REJOINS,     /* The same, because the cluster has begun a new era with this node. */
};

#define ENGINE_NOTE_MAP(X)                                                              \
    X(ENTRY_UNREADABLE, ERROR, "a log entry cannot be decoded, so every node skips it") \
    X(SNAPSHOT_UNREADABLE, CRITICAL, "a snapshot cannot be decoded")                    \
    X(MESSAGE_UNREADABLE, WARNING, "a peer's message cannot be decoded")                \
    X(PROPOSAL_REFUSED, DEBUG, "Raft does not take a proposal now")

enum engine_note_kind {
#define X(code, level, text) ENGINE_NOTE_##code,
    ENGINE_NOTE_MAP(X)
#undef X
    ENGINE_NOTE_KINDS
};

struct engine_note {
    enum engine_note_kind kind;
    uint64_t index;     /* Of the entry or the snapshot; 0: the note is about neither. */
    const char *detail; /* It lives until the callback returns. */
};

/*
 * The surroundings of the engine. These functions may read its views, but they must not hand in an
 * event. If one of them leads to an event, hand it in later. All arguments live until the function
 * returns.
 */
struct engine_ops {
    /* Sends to a member, or to a node of which Raft has heard. If a message cannot be sent now,
     * drop it. A newer one will follow. */
    void (*send)(
        void *owner, uint64_t to, enum frame_channel channel, const uint8_t *bytes, uint32_t size);

    /* Raft has taken a step. The membership, strangers, leader or cluster id may be new. */
    void (*raft_stepped)(void *owner);

    /* The dynamic configuration is new. The function fills `dynamic`. False if the text cannot
     * be used. Then the old configuration stays in effect. */
    bool (*configure)(void *owner, const char *json, size_t size, struct ha_dynamic *dynamic);

    /* These are for PostgreSQL and its guard. They are never called on a witness. */
    void (*renew)(void *owner, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms);
    void (*order)(void *owner, const struct pg_order *order); /* If the facts allow a freeze. */
    void (*start)(void *owner, const struct pg_action *action);
    void (*watch_closely)(void *owner, bool closely);
    void (*note_wal_loss)(void *owner, const struct pg_wal_loss *loss); /* Or NULL. */
    void (*mark_forked)(void *owner);                                   /* Or NULL. */
    void (*set_sync)(void *owner, const struct pg_sync *sync);    /* Before a start of that time. */
    void (*set_slots)(void *owner, const struct pg_slots *slots); /* Or NULL. */
    void (*call_back)(void *owner, enum pg_callback callback, const char *role); /* Or NULL. */

    void (*reply)(void *owner, const struct ha_reply *reply);
    void (*note)(void *owner, const struct engine_note *note);
    void (*raft_note)(void *owner, const struct raft_note *note);
    void (*ha_note)(void *owner, const struct ha_note *note);

    /* This is the last call. The engine drops every event that still comes in. */
    void (*ended)(void *owner, enum engine_end end);

    /*
     * These are for observers, and each of them may be NULL. With them the simulator checks what
     * must always hold. A name in the present tense is called just before the thing happens, and a
     * name in the past tense just after it.
     */
    void (*sends_raft)(void *owner, const struct raft_message *message);
    void (*sends_ha)(void *owner, const struct ha_message *message); /* If `to` is 0: to all. */
    void (*receives_ha)(void *owner, const struct ha_message *message);
    void (*proposes)(void *owner, const struct command *command);
    void (*changes_members)(void *owner, uint64_t promoted); /* 0: no node is promoted. */
    void (*truncated)(void *owner, uint64_t from_index);
    void (*durable)(void *owner, uint64_t index);
    void (*restored)(void *owner, const struct raft_snapshot *snapshot);
    void (*applied)(
        void *owner, const struct raft_entry *entry, const struct command *command); /* Or NULL. */
    void (*took_snapshot)(void *owner, uint64_t index, const uint8_t *bytes, uint32_t size);
};

struct engine_settings {
    const struct raft_settings *raft;
    const struct raft_loaded *loaded; /* The content of the store. */
    const struct ha_settings *ha;
    struct store *store; /* `store`, `ops` and `owner` are borrowed for the life of the engine. */
    const struct engine_ops *ops;
    void *owner;
    uint32_t snapshot_entries; /* The next snapshot is taken after this many entries. */
};

/* The number of bytes that an engine needs, with the alignment of malloc(). Most pages are never
 * touched. */
size_t engine_size(void);

/* `memory` must never move. Nothing happens before the first event, which is a tick. */
struct engine *engine_init(
    void *memory, const struct engine_settings *settings, struct engine_time time);

/* --- Events. None may come from inside a function of engine_ops. --- */

/* Time has passed. Call this when engine_wake_ms() is reached, or earlier. */
void engine_tick(struct engine *engine, struct engine_time time);

/* The store has finished the persist with this number. */
void engine_persisted(struct engine *engine, struct engine_time time, uint64_t number);

/* A message has arrived. `from` is the node whose connection brought the bytes. */
void engine_received(
    struct engine *engine, struct engine_time time, uint64_t from, enum frame_channel channel,
    const uint8_t *bytes, uint32_t size);

void engine_peer_up(struct engine *engine, struct engine_time time, uint64_t id);
void engine_peer_down(struct engine *engine, struct engine_time time, uint64_t id);

/* The partner that is listed as `listed` spells its address as `own`: RAFT_EVENT_SEED_RENAMED. */
void engine_partner_renamed(
    struct engine *engine, struct engine_time time, const char *listed, const char *own);

/* A person has said that the cluster is to go on without a quorum: RAFT_EVENT_RECOVER. `command` is
 * the COMMAND_RECOVERED that tells of it, and `era` is what ha_plan_era() has allowed. */
enum raft_proposal_result engine_recover(
    struct engine *engine, struct engine_time time, const struct command *command,
    const struct ha_era *era);

/* A person has said that a new cluster is to begin without the missing nodes: RAFT_EVENT_FORM. */
enum raft_proposal_result engine_form(struct engine *engine, struct engine_time time);

/* An event from PostgreSQL, a user or the settings. The engine makes the events MESSAGE and RAFT
 * itself. It also makes DYNAMIC when the configuration changes. The caller hands DYNAMIC in if new
 * settings give the same configuration another effect. */
void engine_feed(struct engine *engine, struct engine_time time, struct ha_event event);

/* --- Views. They are valid until the next event. --- */

uint64_t engine_wake_ms(const struct engine *engine);
const struct raft *engine_raft(const struct engine *engine);
const struct ha *engine_ha(const struct engine *engine);

#endif
