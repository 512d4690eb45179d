/*
 * pgctl/slot_care.h - decides what the replicas do for an ordinary logical slot. Pure.
 *
 * A slot is ordinary if the settings do not name it and it lacks `failover`. Nobody has asked for
 * its copies, and these cost a restart of each replica, WAL, and hot_standby_feedback. So the
 * primary watches the slot, and writes its decision as one word into the directory of the slot.
 * The replicas read the word there, and keep it beside their own slot of that name.
 */
#ifndef PGBATON_PGCTL_SLOT_CARE_H
#define PGBATON_PGCTL_SLOT_CARE_H

#include <stdbool.h>
#include <stdint.h>

#define SLOT_CARE_FILE      "pgbaton.care"
#define SLOT_CARE_WORD_SIZE 32

#define SLOT_CARE_NEW_MS    60000 /* A slot that is dropped sooner restarts no replica. */
#define SLOT_CARE_READER_MS 60000 /* A reader may reconnect, or poll. */

enum slot_care {
    SLOT_CARE_NONE,     /* It is no ordinary slot. */
    SLOT_CARE_UNJUDGED, /* The primary has not written a word yet. */
    /* The replicas keep WAL for a copy, but do not restart yet. */
    SLOT_CARE_NEW,
    SLOT_CARE_NEW_READ,
    /* The replicas copy it. */
    SLOT_CARE_IDLE,
    SLOT_CARE_READ,
    /* The replicas only hold its name, which a promotion then blocks. */
    SLOT_CARE_ABANDONED,
    SLOT_CARE_NO_FEEDBACK,
    SLOT_CARE_LOST, /* It has lost its WAL, or a physical slot blocks its name. */
    /* Even its name would take the place of a member's slot. */
    SLOT_CARE_NO_ROOM,
};

/* The words are stored. NONE and UNJUDGED have none, and give "". */
const char *slot_care_word(enum slot_care care);
/* NULL is NONE. An unknown word is UNJUDGED, so the primary replaces it. */
enum slot_care slot_care_read(const char *word);

/* Why the slot has no copies, for the log; NULL if it has some, or gets them soon. */
const char *slot_care_why_left_out(enum slot_care care);

bool slot_care_keeps_wal(enum slot_care care);
/* A replica restarts to load its copy. */
bool slot_care_is_copied(enum slot_care care);
/* A switchover waits for the copy, or is refused. */
bool slot_care_is_needed(enum slot_care care);
/* A replica without a ready copy reports that. */
bool slot_care_expects_copy(enum slot_care care);

/* One look of the primary at the slot. */
struct slot_sight {
    enum slot_care written; /* What its file says. */
    bool is_active;
    bool is_lost;
    uint64_t confirmed_lsn;
    uint64_t now_ms;
    uint64_t patience_ms; /* member_slots_ttl */
    bool is_awaited;      /* A switchover is due. */
    bool refuses_feedback;
};

/* What the primary remembers between two looks. All zero: it has not looked yet. */
struct slot_watch {
    uint64_t first_ms;
    uint64_t read_ms; /* When it last had a reader; 0: none was seen. */
    uint64_t confirmed_lsn;
    bool was_written;
};

/* It never returns NONE, UNJUDGED or NO_ROOM. */
enum slot_care slot_care_judge(struct slot_watch *watch, const struct slot_sight *sight);

/* Sets NO_ROOM for all but `room` slots. Those with a reader get room first, then those that have
 * or await a copy. NONE takes no room. */
void slot_care_fit(enum slot_care *cares, uint32_t count, uint32_t room);

#endif
