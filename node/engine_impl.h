/*
 * node/engine_impl.h - the struct behind node/engine.h. The files of this folder share it.
 */
#ifndef PGBATON_NODE_ENGINE_IMPL_H
#define PGBATON_NODE_ENGINE_IMPL_H

#include <stdalign.h>
#include <stddef.h>

#include "node/engine.h"
#include "raft/driver.h"

#define ENGINE_FRAME_BYTES (768u * 1024)

/* Calls an observer's function, unless it is NULL. */
#define ENGINE_TELL(engine, function, ...)                         \
    do {                                                           \
        if ((engine)->ops->function != NULL) {                     \
            (engine)->ops->function((engine)->owner, __VA_ARGS__); \
        }                                                          \
    } while (0)

struct engine {
    const struct engine_ops *ops;
    void *owner;
    struct raft *raft;
    struct driver driver;
    struct ha *ha;
    bool witness;
    uint32_t snapshot_entries;
    uint64_t snapshot_index; /* Of the newest snapshot that was taken on this node. */
    uint64_t told_index;     /* ha/ knows the log up to here. */

    struct engine_time time; /* Of the present event, or of the last one. */
    bool busy;               /* The engine is working on an event. */
    bool has_ended;
    enum engine_end end;

    /* What ha/ must hear when its present step is carried out. */
    struct ha_raft raft_view; /* The view that ha/ was told last. */
    bool raft_stepped;        /* Raft has taken a step since, so there may be another view. */
    bool log_moved;           /* The log has changed, or time has passed. */
    uint64_t ha_wake_ms;

    /* The fields from here on are not set before they are used. So most of this memory is not
     * touched for a long time. */
    struct ha_update update;
    struct raft_message raft_message;
    struct ha_message ha_message;
    char message_config[CLUSTER_CONFIG_SIZE];
    struct command command; /* The last entry that was decoded. */
    char command_config[CLUSTER_CONFIG_SIZE];
    struct cluster restored;
    uint8_t frame[ENGINE_FRAME_BYTES];
    struct driver_held held[DRIVER_HELD_MAX];
    alignas(max_align_t) uint8_t cores[]; /* Raft's memory, then that of ha/. */
};

/* --- engine.c --- */

/* Ends the engine after the present event. */
void engine_end(struct engine *engine, enum engine_end end);
void engine_note(
    struct engine *engine, enum engine_note_kind kind, uint64_t index, const char *detail);

/* --- log.c: Raft's side --- */

extern const struct driver_ops engine_driver_ops;

/* Hands one event to Raft's core. `result` may be NULL. */
void engine_feed_raft(struct engine *engine, struct raft_event event, struct driver_result *result);

/* Call this after each step of Raft's core. */
void engine_raft_stepped(struct engine *engine);

/* --- carry_out.c: the side of ha/ --- */

/* Takes one step of ha/ and carries out everything that it asks for. */
void engine_step_ha(struct engine *engine, struct ha_event event);

#endif
