/*
 * What the files about logical slots share. Begin to read in logical_uv.c.
 */
#ifndef PGBATON_PGCTL_LOCAL_LOGICAL_UV_H
#define PGBATON_PGCTL_LOCAL_LOGICAL_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Returns NULL if the settings do not name such a slot. */
struct logical_slot *logical_find(struct logical *logical, const char *name);

/* Takes the slots from the settings. What is known of a slot stays known while they name it. */
void logical_take_settings(struct local *local);

/* Notes in the facts whether this primary lacks the slot. */
void logical_set_unmade(struct local *local, const struct logical_slot *slot, bool is_unmade);
/* True if `unmade` says that its primary lacked the slot. */
bool logical_was_unmade(
    const struct logical *logical, const struct pg_unmade_slots *unmade,
    const struct logical_slot *slot);

/* The next round begins at once, and until its end no copy counts as ready. */
void logical_look_again(struct local *local);

/* True if a failover to this node would keep the slot. */
bool logical_is_ready(const struct logical_slot *slot);

/* True for a logical slot whose subscriber can go on. One that has lost its WAL is lost already,
 * and no failover has to wait for a copy of it. */
bool logical_is_alive(const struct logical_side *side);

/* True for a physical slot that keeps the WAL for a copy. */
bool logical_keeps_wal(const struct logical_side *side);
/* This standby follows another one, which keeps WAL for a copy and has none yet. So the primary has
 * the slot. */
bool logical_is_awaited(const struct local *local, const struct logical_slot *slot);

/* Adds the statements that put a physical slot in the place of whatever has this name. The name is
 * from the settings, so it needs no quoting. */
#define LOGICAL_PLACE_BYTES 640
void logical_add_place(const char *name, bool keeps_wal, struct text *sql);

/* The events of a connection that one round makes. */
extern const struct sql_events logical_events;

/* Closes this connection, if there is one. */
void logical_hang_up(struct local *local);

/* Tends the slots from `logical.at` on, one after the other. Then it ends the round. */
void logical_next_slot(struct local *local);
/* On a standby a round asks for the work that holds a restart up, then for the upstream's slots. */
void logical_ask_work(struct local *local);
void logical_ask_there(struct local *local);

void logical_end_round(struct local *local);

/* Ends the round and returns true if an action has begun, or if the server is gone. */
bool logical_is_over(struct local *local);

#endif
