/*
 * What the files about replication slots and their readers share. Begin to read in slots_uv.c.
 */
#ifndef PGBATON_PGCTL_LOCAL_SLOTS_UV_H
#define PGBATON_PGCTL_LOCAL_SLOTS_UV_H

#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/sql/slot_plan.h"

void slots_tend(struct local *local);
/* On a primary: NULL if this is not the slot of a member. */
const struct pg_slot *slots_find(const struct local *local, const char *name);

/* --- slots_uv.c --- */

/* Takes what local_set_slots() has got. */
void slots_take(struct local *local, const struct pg_slots *slots);

/* Takes a message of pgctl/slot_places.h. False if the bytes are no such message. */
bool slots_receive(struct local *local, uint64_t peer, const uint8_t *bytes, uint32_t size);

/* True if max_replication_slots left no room for another slot at the last look. */
bool slots_lack_room(const struct local *local);

/* What max_replication_slots leaves beside the physical slots of the members and of the settings;
 * UINT32_MAX before the first look. */
uint32_t slots_room_for_logical(const struct local *local);

/* True if the settings name a physical slot of this name that this cluster keeps. */
bool slots_is_permanent(const struct local *local, const char *name);

/* The same for a logical slot. logical_uv.c looks after it, and after a physical one of its name.
 */
bool slots_is_logical_setting(const struct local *local, const char *name);

/* True if a rule of ignore_slots names this slot. `plugin` and `database` are NULL for a physical
 * slot. */
bool slots_is_ignored(
    const struct local *local, const char *name, const char *plugin, const char *database);

/* True if the daemon of any member that has a slot here is silent. */
bool slots_misses_member(const struct local *local);
/* True if another member lacks the disk space to follow. */
bool slots_has_full_member(const struct local *local);
/* True if this slot is kept only for such a member. */
bool slots_is_of_full_member(const struct local *local, const char *name);

/* True if the daemon keeps this slot only for such a member. */
bool slots_is_of_silent_member(const struct local *local, const char *name);

/* The statement that takes this step. It returns one row if it has done so. */
void slots_add_statement(const struct slot_step *step, struct text *sql);

void slots_free(struct local *local);

/* --- logical_compare_uv.c --- */

/* A step of PREPARE_STOP. A switchover fails if its successor lacks a copy of a logical slot as it
 * is now. Otherwise the action goes on with `next`, without a connection of its own. */
void slots_compare(struct local *local, local_step *next);
/* The same for an earlier step, before facts.may_stop, and only if the last comparison has failed.
 * Otherwise each new attempt would renew the patience of a request that cannot succeed. */
void slots_compare_again(struct local *local, local_step *next);

/* --- slots_stopped_uv.c --- */

/* Reads the slots from the files of a stopped primary. `next` has to call slots_stopped_take(). */
void slots_stopped_read(struct local *local, job_next *next);
/* Sets facts.uncopied_slot and facts.unmade_slots. */
void slots_stopped_take(struct local *local, struct job *job);
/* Sets them again. A daemon that has just started reads the files before it has the settings of the
 * cluster. */
void slots_stopped_judge(struct local *local);
/* Names the slot that is about to go with the files of a former primary, if there is one. */
void slots_stopped_warn(const struct local *local);

/* --- subscribers_uv.c --- */

/* Writes the configuration files again if local_lacks_slot_lines(). */
void subscribers_tend_files(struct local *local);
/* After each look. `subscriber` is a slot with `failover` that is being read, or NULL, and `list`
 * is synchronized_standby_slots. */
void subscribers_note_wait(
    struct local *local, const struct slot_scene *scene, const char *subscriber, const char *list);

/* --- wal_readers_uv.c --- */

/* Before a fast stop: asks which WAL senders serve members. False if there is no session. */
bool readers_ask(struct local *local);
/* True while the stop should wait for that answer. */
bool readers_await_answer(const struct local *local);
/* Ends all other WAL senders if the stop has waited long enough for them. Call it regularly. */
void readers_end(struct local *local);

/* For the job of slots_stopped_read(): the oldest WAL that a slot keeps for somebody other than a
 * member; UINT64_MAX: none does. */
uint64_t slots_stopped_users_lsn(const struct local *local, const struct job *job);

#endif
