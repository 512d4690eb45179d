/*
 * pgctl/local/action/stop_uv.h - the stop of the server.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_STOP_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_STOP_UV_H

#include "pgctl/local/local_impl_uv.h"

/* A stop that is prepared or under way. */
struct stop {
    uint64_t dirty_ms;         /* For how long changes had gathered before the last checkpoint. */
    uint64_t asked_ms;         /* When the stop began. */
    enum guard_stop_mode mode; /* The mode for which the guard was asked last. */
    enum control_state state;  /* The last state in the control file. */
    uint64_t pressed_ms;       /* When a harder mode was last used. */
    uint64_t moved_ms;         /* When `state` or `progress` last changed. */
    uint32_t progress;         /* A hash of the positions of the WAL senders and the archiver. */
    bool knows_senders;        /* PostgreSQL has told which WAL senders must get to the end: */
    uint32_t sender_count;
    pid_t senders[PG_REPLICAS_MAX];
    bool has_ended_readers; /* The log has said that the other ones are ended. */
};

void action_prepare_stop(struct local *local);
void action_stop(struct local *local);

#endif
