/*
 * pgctl/sql/slot_plan.h - decides which replication slots are dropped, made and moved. Pure.
 *
 * A slot that nobody needs would keep WAL until the disk is full, so it is dropped. But a drop
 * cannot be undone. So no slot is dropped in a pause, and an unknown slot that is new or had a
 * reader gets as much time as the slot of an absent member. A logical slot that a user has created
 * on a standby stays, because its consumer would create a new one and skip changes. The logical
 * slots of the settings are not planned here; see pgctl/local/slots/logical_uv.c.
 */
#ifndef PGBATON_PGCTL_SLOT_PLAN_H
#define PGBATON_PGCTL_SLOT_PLAN_H

#include "pgctl/pgctl.h"

/* A slot that the server has. */
struct slot_found {
    char name[PG_NAME_SIZE];
    bool is_logical;
    bool is_active;
    bool is_lost; /* PostgreSQL has removed WAL that it needs. */
    bool has_xmin;
    bool is_let_go;  /* It is a copy, or holds the name of one, and is no longer needed. */
    bool is_spared;  /* It is never dropped here: ignore_slots names it, for example. */
    bool is_blocked; /* It stands for a slot that a user had created on this node; never dropped. */
    /* It is logical, its version can decode on a standby, and nothing marks it as a copy or as the
     * slot of a former primary. So on a standby a user has created it there, unless `was_ours`. */
    bool is_unmarked;
    bool is_for_changes; /* It is a lasting logical slot, or blocks the name of the primary's. */
    uint64_t restart_lsn;

    /* slot_plan_remember() carries these from one look to the next. */
    bool was_ours;    /* It has been the slot of a member, or one of the settings. */
    uint64_t used_ms; /* When it was new, or had a reader that is not ours; 0: never. */
    bool has_failed;  /* The last statement for it has failed, and the log has said so. */
};

/* The name of a physical slot of a member, or of the settings. */
struct slot_wish {
    char name[PG_NAME_SIZE];
    bool is_kept;      /* Otherwise the slot is dropped. */
    bool is_made;      /* It is made if it is missing. */
    bool is_elsewhere; /* Its member or reader does not stream from this server. */
    uint64_t lsn;      /* It moves forward to here; 0: it does not move. */
};

struct slot_scene {
    struct slot_found *found;
    uint32_t found_count;
    const struct slot_wish *wishes; /* If there is no room for all, the first ones are made. */
    uint32_t wish_count;
    uint32_t most;    /* max_replication_slots */
    uint64_t end_lsn; /* No slot moves past this. */
    uint64_t now_ms;
    uint64_t patience_ms; /* member_slots_ttl */
    bool use_slots;       /* Otherwise physical slots without a wish are somebody else's. */
    bool in_recovery;
    bool follows; /* Another server is the primary. Until then this one may become it again. */
    bool is_paused;
};

enum slot_verb {
    SLOT_DROP,
    SLOT_MAKE,
    SLOT_MOVE,
};

struct slot_step {
    enum slot_verb verb;
    char name[PG_NAME_SIZE];
    const char *why; /* DROP: the reason, for the log. It is static. */
    uint64_t lsn;    /* MOVE */
};

struct slot_plan {
    struct slot_step *steps; /* The caller gives room for found_count + wish_count steps. */
    uint32_t count;
    uint32_t needed; /* This max_replication_slots would be enough. */
};

#define SLOT_OF_CONFLICTS "pg_conflict_detection"

/* True for a slot that PostgreSQL makes for itself, and refuses to drop. */
bool slot_is_builtin(const char *name);

/* True for the slot with which a subscriber copies one table. It makes a new one if it is gone. */
bool slot_is_of_one_table(const char *name);

/* True if this would be the slot of a member that never streams from this server. */
bool slot_is_of_slotless(const struct pg_slots *slots, const char *name);

/* NULL if the server has no such slot. */
struct slot_found *slot_plan_find(const struct slot_scene *scene, const char *name);

/* Fills in what is known from the last look, and from the plan that followed it. `before` is NULL
 * at the first look of a daemon, and `planned` is empty then. */
void slot_plan_remember(
    struct slot_scene *scene, const struct slot_scene *before, const struct slot_plan *planned);

/* Drops come first, because they make room. */
void slot_plan_make(const struct slot_scene *scene, struct slot_plan *plan);

#endif
