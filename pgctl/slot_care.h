/*
 * pgctl/slot_care.h - decides what the replicas do for an ordinary logical slot. Pure.
 *
 * Each lasting slot has a copy on each replica that may take over, whether it is read or not. A
 * slot is ordinary if the settings do not name it and it lacks `failover`. Nobody has asked for its
 * copies, so it gives way to a written hot_standby_feedback and to the slots of the members. The
 * primary writes its decision as one word into the directory of the slot. The replicas read the
 * word there, and keep it beside their own slot of that name.
 */
#ifndef PGBATON_PGCTL_SLOT_CARE_H
#define PGBATON_PGCTL_SLOT_CARE_H

#include <stdbool.h>
#include <stdint.h>

#define SLOT_CARE_FILE      "pgbaton.care"
#define SLOT_CARE_WORD_SIZE 32

#define SLOT_CARE_NEW_MS     60000  /* A slot that is dropped sooner restarts no replica. */
#define SLOT_CARE_RESTART_MS 600000 /* Slots that come and go share one restart in this time. */
#define SLOT_CARE_SEED_MS    3000   /* A streaming consumer has passed the seed by then. */

enum slot_care {
    SLOT_CARE_NONE, /* It is no ordinary slot. */
    /* The replicas copy it. */
    SLOT_CARE_LATE, /* It has no word yet, or is newer than the switchover that waits. */
    SLOT_CARE_NEW,  /* A replica restarts for it only if a switchover waits. */
    SLOT_CARE_COPIED,
    /* The replicas only hold its name, which a promotion then blocks. */
    SLOT_CARE_NO_FEEDBACK,
    SLOT_CARE_LOST, /* It has lost its WAL, or a physical slot blocks its name. */
    /* Even its name would take the place of a member's slot. */
    SLOT_CARE_NO_ROOM,
};

/* The words are stored. NONE has none, and gives "". */
const char *slot_care_word(enum slot_care care);
/* NULL is NONE. An empty or unknown word is LATE, so the primary replaces it. */
enum slot_care slot_care_read(const char *word);

bool slot_care_is_copied(enum slot_care care);
/* Why the slot has no copies; NULL if it has some, or gets them soon. */
const char *slot_care_why_left_out(enum slot_care care);

/* One look of the primary at the slot. */
struct slot_sight {
    enum slot_care written; /* What its file says. */
    uint64_t now_ms;
    bool is_lost;
    bool refuses_feedback;
    bool needs_restart;  /* This version of PostgreSQL loads a copy only when it starts. */
    bool is_change_seen; /* A switchover waits, and did so at the look before. */
};

/* `first_ms` is when this primary saw the slot appear, or 0. The result is never NONE or NO_ROOM.
 */
enum slot_care slot_care_judge(uint64_t *first_ms, const struct slot_sight *sight);

/* Sets NO_ROOM for all but `room` slots. Those that have a copy get room first, then those that
 * await one. NONE takes no room. */
void slot_care_fit(enum slot_care *cares, uint32_t count, uint32_t room);

/* A standby could load the copy of a slot with a restart. */
struct slot_restart {
    enum slot_care care; /* NONE: the user has asked for the copies, by `slots` or by `failover`. */
    bool has_seed;       /* The copy also comes without a restart, once its consumer confirms. */
    bool is_active;
    uint64_t now_ms;
    uint64_t change_ms; /* Since when a switchover waits; 0: none does. */
    uint64_t loaded_ms; /* When a start last loaded copies of this primary's slots; 0: none did. */
};

bool slot_care_is_worth_restart(const struct slot_restart *restart);

#endif
