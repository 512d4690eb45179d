/*
 * What the files about logical slots share. Begin to read in logical_uv.c.
 */
#ifndef PGBATON_PGCTL_LOCAL_LOGICAL_UV_H
#define PGBATON_PGCTL_LOCAL_LOGICAL_UV_H

#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/slot_care.h"

/* A copy of a logical slot, see logical_uv.c. */
struct slot_copy {
    char name[PG_NAME_SIZE];
    bool is_ready;
    bool is_of_site; /* PostgreSQL has copied it from the primary of another cluster. */
    struct slot_state state;
};

#define LOGICAL_IDENTITY_SIZE (PG_NAME_SIZE + 32)

/* SQL for a row of pg_get_replication_slots(). */
#define LOGICAL_DATABASE \
    "(SELECT datname FROM pg_catalog.pg_database WHERE oid OPERATOR(pg_catalog.=) datoid)"
#define LOGICAL_SLOT_DIR "pg_catalog.concat('pg_replslot/', slot_name, '/"
#define LOGICAL_HAS_NOTE(name) \
    "(pg_catalog.pg_stat_file(" LOGICAL_SLOT_DIR name "'), true)).size IS NOT NULL"
#define LOGICAL_IS_UNREADY LOGICAL_HAS_NOTE(FILES_UNREADY_NAME)
/* It is physical, and has replaced a logical slot that was filling the primary's disk. */
#define SLOT_DROPPED_FILE   PRODUCT_NAME ".disk_full"
#define LOGICAL_WAS_DROPPED LOGICAL_HAS_NOTE(SLOT_DROPPED_FILE)
/* It is logical and finished, and has its WAL. */
#define LOGICAL_IS_USABLE                               \
    "NOT temporary AND confirmed_flush_lsn IS NOT NULL" \
    " AND wal_status OPERATOR(pg_catalog.<>) 'lost'"

/* Logical slots that survive a failover; see logical_uv.c. */
enum logical_kind {
    LOGICAL_KIND_NONE,
    LOGICAL_KIND_PHYSICAL,
    LOGICAL_KIND_LOGICAL,
};

/* What was last noted beside the copy, see files_mark_slot(). */
enum logical_mark {
    LOGICAL_MARK_UNKNOWN,
    LOGICAL_MARK_UNREADY,
    LOGICAL_MARK_READY,
};

/* The file of the original, for the next start of this standby. */
struct logical_file {
    struct slot_state state; /* Size 0: there is none. */
    uint64_t confirmed_lsn;
};

struct logical_slot {
    char name[PG_NAME_SIZE];
    char database[PG_NAME_SIZE];
    char plugin[PG_NAME_SIZE];
    /* The slot of this name on this server, and on the one that is followed. */
    struct logical_side {
        enum logical_kind kind;
        char identity[LOGICAL_IDENTITY_SIZE]; /* Its plugin, database and two_phase. */
        char plugin[PG_NAME_SIZE];
        char database[PG_NAME_SIZE];
        uint32_t catalog_xmin;
        uint64_t restart_lsn;
        uint64_t confirmed_lsn;
        bool is_lost;      /* PostgreSQL has removed WAL that it needs. */
        bool was_dropped;  /* See LOGICAL_WAS_DROPPED. */
        bool is_blocked;   /* It stands for a slot that a user had created on that node. */
        bool is_unready;   /* Nobody may use it yet. */
        bool is_synced;    /* PostgreSQL itself keeps it ... */
        bool is_temporary; /* ... and has not finished it. */
        bool is_active;
        bool is_expiring; /* idle_replication_slot_timeout invalidates it unless it is used. */
        bool has_two_phase;
        bool has_failover;
        bool lacks_flag; /* Only a note says that it has `failover`; see logical_flag_uv.c. */
        bool may_keep;   /* See logical_may_keep(). */
        /* It has `failover`, or is ordinary, or is a physical slot that stands for such a one. */
        bool is_tracked;
        enum slot_care care;
        char word[SLOT_CARE_WORD_SIZE]; /* What `care` was read from. */
    } here, there;
    struct logical_file file;      /* This standby has replayed the WAL to which it refers ... */
    struct logical_file next_file; /* ... and this one waits for that. */
    uint64_t first_lsn; /* Where the original stood when this standby first saw it as it is now. */
    uint64_t failed_ms; /* When its seed could not be copied; `why` has the reason. */
    uint64_t listed_ms; /* When it was first seen in the settings. */
    uint32_t barrier;   /* The copy is ready when its catalog_xmin reaches this; 0: not known. */
    bool is_ready;
    enum logical_mark mark;
    uint64_t unready_ms;    /* Since when it is not ready; 0: it is. */
    char why[PG_TEXT_SIZE]; /* Why it is not, or why the primary has none. */
    bool was_passed;        /* Primary: its subscriber has confirmed WAL that was not here yet. */
    bool must_block;        /* Primary: it was lost, and the promotion could not block its name. */
    bool flag_has_failed;   /* Primary: see logical_flag_uv.c. */
    bool tried_to_keep;     /* Primary: see keep_and_block(). */
    /* Standby: it has dropped its copy for disk space when the consumer was here; 0: it has not. */
    uint64_t yielded_lsn;
    /* For logical_found_uv.c and logical_site_uv.c. */
    bool is_found;       /* The settings do not name it. Such slots come last. */
    bool is_let_go;      /* Standby: slots_uv.c is to drop what has this name here. */
    uint64_t seen_epoch; /* In this epoch the upstream last had it. */
    uint64_t orphan_ms;  /* Since when the upstream lacks it; 0: it has it. */
    /* For logical_ordinary_uv.c. */
    bool is_ordinary; /* It is found, and lacks `failover`. */
    bool notes_have_failed;
    uint32_t pending_notes; /* This many jobs are about to write its notes. */
    uint64_t noted_round;   /* The last of them ended during or after this round. */
    enum slot_care care;    /* Primary: the last decision. */
    uint64_t first_ms;      /* Primary: see slot_care_judge(). */
    uint64_t lost_ms;       /* Standby: since when the original is lost; 0: it is not. */
};

/* For subscribers_uv.c. */
struct logical_wait {
    uint64_t since_ms; /* The primary had `lsn` then; 0: nobody subscribes. */
    uint64_t lsn;
    struct findings found; /* For whom they wait, if that lasts. */
};

/* For logical_ordinary_uv.c. */
struct logical_probe {
    bool is_running;
    uint64_t asked_ms;
    uint64_t lsn; /* The end of WAL at that time. */
    uint32_t sum; /* Of the answer. */
};

/* See logical_seed_uv.c. */
struct logical_seed {
    struct logical_seed *next;
    struct local *local;
    uint32_t holds; /* The list has one, and so has each session until it is closed. */
    struct sql *sql;
    char database[PG_NAME_SIZE];
    char name[PG_NAME_SIZE];
    uint64_t lsn; /* It has all commits after this position; 0: it is not created. */
    bool is_wanted;
    char why[PG_TEXT_SIZE]; /* Why it could not be created. */
    uint64_t failed_ms;
    uint32_t failure_count;
};

/* The standbys that have told their primary that they are ready for the slots of the settings. */
struct logical_seeded {
    uint32_t names_crc;
    uint32_t count;
    uint64_t nodes[PG_SLOTS_MAX];
};

/* See logical_copy_uv.c. A daemon that has just started does not know what the last one left. */
enum logical_claims {
    LOGICAL_CLAIMS_POSSIBLE,
    LOGICAL_CLAIMS_SETTLING,
    LOGICAL_CLAIMS_NONE,
};

struct logical {
    uint32_t count;
    struct logical_slot *slots;
    bool running;   /* A round is under way. */
    uint64_t round; /* Its number. */
    uint64_t began_ms;
    uint32_t at;          /* The slot that it looks after. */
    uint64_t ended_ms;    /* When the last one ended; 0: the next one is due. */
    uint64_t promoted_ms; /* When this server became the primary; 0: under another daemon. */
    uint64_t making_ms;   /* Since when the slot `at` is being made; 0: it is not. */
    uint64_t epoch;       /* Of the server that is followed. */
    uint64_t node;
    struct sql *sql;             /* To that server, or to the database of a slot. */
    char trouble[PG_TEXT_SIZE];  /* Why that server does not tell its slots; "" if it does. */
    uint64_t trouble_ms;         /* Since when. */
    bool stays_ready;            /* That server may have died, which does the copies no harm. */
    char database[PG_NAME_SIZE]; /* That of `sql`; "" if `sql` goes to another server. */
    uint32_t names_crc;          /* See struct pg_unmade_slots. */
    bool has_placed;             /* This round has begun a copy, so a restart waits for the next. */
    uint32_t working_pid;        /* A session that the restart for copies waits for; 0: none. */
    uint64_t wanted_ms;          /* Since when the copies need a restart; 0: they do not. */
    uint64_t loaded_ms;          /* When a start last loaded copies in this epoch; 0: none did. */
    uint64_t change_ms;          /* Since when a switchover waits; 0: none does. */
    bool is_change_seen;         /* Primary: see struct slot_sight. */
    bool is_calm;                /* No copy is about to become ready, so rounds are rare. */
    bool has_lacked_room;        /* In this round a name could not be held. */
    bool has_seeds;              /* This standby can create logical slots. */
    bool is_naming;              /* A name may be free for a moment, so a promotion waits. */
    enum logical_claims claims;
    struct logical_seed *seeds;
    struct logical_seeded seeded;
    uint64_t snapshot_ms; /* When this primary last logged its running transactions. */
    void (*settled)(struct local *local); /* The action's; called when the slots are settled. */
    bool has_looked;      /* All slots to be found that this server has are in the list ... */
    bool has_ignored;     /* ... but those that logical_may_keep() refuses, and there are some. */
    bool postgres_copies; /* sync_replication_slots is on. */
    bool is_asked;        /* A round is due, even if no slot is known. */
    bool is_hurried; /* It also asks the upstream, which may have a slot that it has not told. */
    bool files_refuse_feedback; /* A configuration file sets hot_standby_feedback to off. */
    struct logical_probe probe;
    struct logical_wait wait;
    struct stopped_slots *stopped; /* Private to slots_stopped_uv.c, on the heap. */
    struct comparison *comparison; /* Private to logical_compare_uv.c, on the heap. */
    uint64_t site_asked_ms;        /* When logical_site_uv.c last asked the upstream; 0: never. */
    bool has_led; /* This daemon has seen its server as a standby leader with such slots. */
};

bool logical_is_in_standby_cluster(const struct local *local);

/* SQL for `identity` of a row of pg_get_replication_slots(). */
const char *logical_identity(const struct local *local);

/* 0 if the cell holds no position. */
uint64_t logical_read_lsn(const struct sql_result *result, uint32_t row, uint32_t column);

/* Logs once why the upstream does not tell its slots. */
void logical_note_trouble(struct local *local, const char *why);

/* True if this slot of the settings is a logical one that this cluster keeps. */
bool logical_is_kept(const struct local *local, const struct conf_slot *slot);

/* Makes the logical slots of a primary, and copies them to a standby. It is called with each answer
 * to the status query. */
void logical_tend(struct local *local);
/* Call this when the server is gone, or when the daemon ends. */
void logical_forget(struct local *local);
void logical_free(struct local *local);

/* Returns NULL if the list has no such slot. */
struct logical_slot *logical_find(struct logical *logical, const char *name);

/* Takes the slots from the settings. What is known of a slot stays known while they name it. */
void logical_take_settings(struct local *local);

/* The question for the slots of this server, which the caller frees, and what takes its answer. */
char *logical_question_here(const struct local *local);
void logical_take_here(struct local *local, const struct sql_result *result);

/* Notes in the facts whether this primary lacks the slot. */
void logical_set_unmade(struct local *local, const struct logical_slot *slot, bool is_unmade);
/* True if `unmade` says that its primary lacked the slot. */
bool logical_was_unmade(
    const struct logical *logical, const struct pg_unmade_slots *unmade,
    const struct logical_slot *slot);

/* The next round begins at once, and until its end no copy counts as ready. */
void logical_look_again(struct local *local);
/* The next round begins at once, and so does that of PostgreSQL, because a switchover waits. */
void logical_hurry(struct local *local);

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

/* True if this standby is to have a copy that the daemon makes. */
bool logical_gets_copy(const struct local *local, const struct logical_slot *slot);
void logical_forget_files(struct logical_slot *slot);

/* The slot `logical.at`. */
struct logical_slot *logical_current(struct local *local);

/* Why a statement has failed, as a user should read it. */
const char *logical_words_of(const struct sql_result *result);
extern const char logical_lacks_room[];
/* Sets `why` of the current slot, and logs it once. */
void logical_note_failure(struct local *local, const char *why);

/* Sends a statement for the current slot in the session of the round. If that fails, it notes why
 * in the slot, and returns false. A timeout of 0 is none. */
bool logical_ask_database(
    struct local *local, const char *database, const char *statement, uint32_t timeout_ms,
    sql_callback *callback);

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

/* --- logical_report_uv.c --- */

#define LOGICAL_EVERY_MS   5000
#define LOGICAL_PATIENT_MS 30000 /* A copy that is not ready for this long is worth a word. */

/* Sets the facts and the findings at the end of a round. */
void logical_report(struct local *local);

/* --- logical_seed_uv.c --- */

/* True if a copy of this slot can come from a seed. */
bool logical_uses_seed(const struct local *local, const struct logical_slot *slot);
/* The seed of this slot's database, or NULL. */
struct logical_seed *logical_find_seed(const struct local *local, const struct logical_slot *slot);
/* Why that seed is not created yet; NULL if it is, or if there is to be none. */
const char *logical_why_unseeded(const struct local *local, const struct logical_slot *slot);
/* On a standby, after it has tended all slots: creates and ends seeds. */
void logical_tend_seeds(struct local *local);
void logical_close_seeds(struct local *local);

/* A standby calls the first with each status, and its primary answers with the second. */
void logical_ask_for_snapshot(struct local *local);
void logical_log_snapshot(struct local *local);

/* On a primary: a standby has its seeds; and true while a slot of the settings waits for more. */
void logical_note_seeded(struct local *local, uint64_t node, uint32_t names_crc);
bool logical_awaits_seeds(const struct local *local, const struct logical_slot *slot);

/* --- logical_copy_uv.c and logical_flag_uv.c --- */

#define LOGICAL_RETRY_MS 30000 /* After a copy from a seed has failed. */
bool logical_has_failed(const struct logical_slot *slot);

/* These two return true if they have begun, and then continue the round themselves. */
bool logical_copy_from_seed(struct local *local, const struct logical_slot *slot);
bool logical_set_failover(struct local *local, const struct logical_slot *slot);

/* True if no claim is left. Otherwise it takes care of that. No round may be under way. */
bool logical_settle_claims(struct local *local);

/* --- logical_found_uv.c --- */

/* SQL that is true for a row of pg_get_replication_slots() if the slot is logical, finished, and
 * not only for the copy of one table. */
#define LOGICAL_IS_FINISHED                                  \
    "(NOT temporary AND confirmed_flush_lsn IS NOT NULL AND" \
    " slot_name::pg_catalog.text OPERATOR(pg_catalog.!~) '^pg_[0-9]+_sync_')"
#define LOGICAL_HAS_FAILOVER \
    "((failover OR " LOGICAL_HAS_NOTE(FILES_FAILOVER_NAME) ") AND " LOGICAL_IS_FINISHED ")"

/* True if this cluster keeps slots that the settings do not name, and if it keeps this one. */
bool logical_keeps_found(const struct local *local);
bool logical_may_keep(
    const struct local *local, const char *name, const char *plugin, const char *database);
/* True if this server may have such slots that are not in the list. */
bool logical_must_look(const struct local *local);
/* True if the primary tells of other such slots than this standby has found. */
bool logical_lacks_news(const struct local *local);

/* Both make all pointers into the list invalid. The second one takes out the slots that are gone,
 * and sets facts.failover_slots. */
struct logical_slot *logical_add_found(struct logical *logical, const char *name);
void logical_sum_up_found(struct local *local);
/* Sets facts.slots_need_feedback. */
void logical_judge_feedback(struct local *local);

/* On a standby: true if PostgreSQL makes and moves this copy. */
bool logical_is_postgres_job(const struct local *local, const struct logical_slot *slot);
/* On a standby: decides `is_let_go`, and returns it. */
bool logical_is_let_go(struct local *local, struct logical_slot *slot);
/* On a standby: writes `fault` if this copy keeps WAL and does not move. */
void logical_explain_found(
    const struct local *local, const struct logical_slot *slot, struct findings *found);

/* --- logical_ordinary_uv.c --- */

/* SQL for the argument of slot_care_read(). Only on a primary is a slot without a word ordinary. */
#define LOGICAL_CARE                                                                             \
    "coalesce(pg_catalog.encode(pg_catalog.pg_read_binary_file(" LOGICAL_SLOT_DIR SLOT_CARE_FILE \
    "'), 0, 32, true), 'escape'), CASE WHEN " LOGICAL_IS_FINISHED                                \
    " AND NOT pg_catalog.pg_is_in_recovery() THEN '' END)"

/* The value that the settings give a parameter on a replica; NULL: none. */
const struct node *logical_find_parameter(const struct local *local, const char *name);
/* True if the user has set hot_standby_feedback to off for this node. */
bool logical_refuses_feedback(const struct local *local);

/* On a primary: asks for a round if a slot has appeared. It is called between two rounds. */
void logical_probe(struct local *local);
/* On a primary, after its look: decides `care` of each slot, and writes it. */
void logical_judge_ordinary(struct local *local);
/* See files_note_slot(). */
void logical_write_notes(
    struct local *local, struct logical_slot *slot, const char *word, bool lacks_flag);
/* On a standby: writes what the upstream says of its slot beside the slot here. */
void logical_mirror_notes(struct local *local, struct logical_slot *slot);
/* On a standby: true if the slot here is no copy, and only has the name of one of the upstream. */
bool logical_is_foreign(const struct logical_slot *slot);

/* --- logical_site_uv.c --- */

/* In a standby cluster this takes the place of logical_ask_there(), and ends the round. */
void logical_site_tend(struct local *local);
/* True if the next start of the server removes this copy. PostgreSQL refuses to drop it. */
bool logical_site_removes(const struct local *local, const struct logical_slot *slot);
/* Writes `fault` if this slot is left over. True if the daemon should restart the server for it. */
bool logical_site_explain(
    const struct local *local, const struct logical_slot *slot, struct findings *found);

#endif
