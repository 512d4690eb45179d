/*
 * backup/archive/state.h - the state of the archive's core, and what its files call of each other.
 * Pure.
 *
 * Each part has a struct here, a function that may begin tasks, and one for the end of each of its
 * lanes. archive.c calls them.
 */
#ifndef PGBATON_BACKUP_ARCHIVE_STATE_H
#define PGBATON_BACKUP_ARCHIVE_STATE_H

#include "backup/archive/archive.h"
#include "base/attr.h"

/* note.c */
struct archive_keeping {
    uint64_t data_dir_id;        /* The note is about this one. */
    struct archive_note written; /* What the disk has. */
    uint64_t failed_ms;          /* When the last write has failed; 0: it has not. */
    bool is_foreign;          /* The backlog and its gap are from the time as a standby cluster. */
    struct pg_position heard; /* `oldest` of the primary, if that is another node and archives. */
    bool is_primary_away;     /* The last news was of no writable primary. */
    char heard_gap[WAL_SEGMENT_NAME_SIZE]; /* That of the last writable primary. */
};

/* backlog.c */
struct archive_backlog {
    uint64_t asked_ms;
    uint64_t asked_lsn;           /* The WAL ended here then. */
    bool is_unused;               /* This server archives nothing, or by a library. */
    enum archive_command command; /* As the primary has last answered. */
    uint32_t command_hash;
    struct pg_position own_oldest;  /* The oldest file that its archiver has not archived. */
    char failed[ARCHIVE_NAME_SIZE]; /* The archiver has just failed with this one; or "". */
    uint32_t done_timeline; /* Nothing is left of the timelines before it; 0: it is not known. */

    struct pg_position file; /* The one whose turn it is. */
    char name[WAL_SEGMENT_NAME_SIZE];
    bool file_waits;                 /* For PostgreSQL's archiver. */
    bool has_failed;                 /* The log has said so. */
    bool needs_ready;                /* This command takes only a file that has a ".ready". */
    char why[ARCHIVE_TEXT_SIZE / 2]; /* The archive has refused the file with these words. */
    enum archive_refusal {
        ARCHIVE_NO_REFUSAL,
        ARCHIVE_REFUSED,
        ARCHIVE_TRYING, /* We wait until PostgreSQL has archived more than `archived_count`. */
        ARCHIVE_WORKS,  /* It has, since the last answer. */
    } refusal;
    uint64_t archived_count;
    uint32_t misses;   /* How often in a row a refused file could not be fetched. */
    bool is_queued;    /* PostgreSQL's archiver has got all segments that are left. */
    bool cannot_queue; /* An attempt at that has failed. */
    bool is_outdated;  /* The task that runs is from an earlier time as the primary. */
};

/* former.c */
struct archive_former {
    uint64_t failed_ms;  /* 0: the last call has succeeded. */
    uint64_t unheard_ms; /* Since then it follows a primary that tells of no backlog. */
};

/* watch.c */
struct archive_watch {
    uint64_t looked_ms;
    bool says_waits;              /* It has told FINDING_OLD_WAL_WAITS. */
    enum archive_command command; /* The last one that was not empty, in any role. */
    bool locks;                   /* That command takes the lock of ARCHIVE_RELAY. */
    bool is_in_use;               /* The last answer had that command, and only a primary ran it. */
    uint64_t call_id;             /* The archiver's running call, ... */
    uint64_t call_ms;             /* ... and since when we see it. */
    bool has_hung;                /* A call has hung, and none has succeeded since. */
    uint64_t archived_count;
    char released[WAL_SEGMENT_NAME_SIZE]; /* Given up while backups were off; "": nothing was. */
};

/* stop.c */
struct archive_stop {
    enum archive_phase {
        ARCHIVE_IDLE,
        ARCHIVE_DRAINS,
        ARCHIVE_AWAITS_BACKLOG,
        ARCHIVE_ASKS_FOR_PAUSE,
        ARCHIVE_BEGINS_PAUSE,
        ARCHIVE_AWAITS_CALL,
    } phase;
    uint64_t action_id; /* This action waits for a verdict, ... */
    uint64_t begun_ms;  /* ... in this phase since then. */
    bool has_asked;     /* The question that runs is of this phase. */
    uint64_t asks_ms;   /* The next one is not asked before this time. */
    bool has_waited;    /* For the queue, or for a call. */
    uint64_t least;     /* The fewest segments that have waited, ... */
    uint64_t fallen_ms; /* ... and since when. */

    bool is_paused;           /* archive_command is empty, or is about to be. */
    bool must_resume;         /* The files are to get it back. */
    uint64_t pause_action_id; /* This action has begun the pause, ... */
    uint64_t pause_start_id;  /* ... for this start of the server; 0: there was no pause. */
    uint64_t used_ms;         /* When an action was last seen to run. */
    uint64_t limit_lsn;       /* Behind this position a replica may remove WAL that waits. */
};

/* last_wal.c */
struct archive_last_wal {
    uint64_t told_ms; /* When the daemon was first told to stop; 0: never. */
    uint64_t deadline_ms;
    bool returns; /* A restart or a reboot is queued. */
    enum archive_last_stage {
        ARCHIVE_LAST_WAL_IS_NOT_DUE,
        ARCHIVE_LAST_WAL_IS_DUE, /* The daemon ends, and no other node has taken over. */
        ARCHIVE_LAST_WAL_IS_SENT,
        ARCHIVE_LAST_WAL_IS_OWED, /* It is left to the next start. */
    } stage;
    uint64_t alone_ms; /* Since then this node has been idle, and has known of no primary. */
    uint64_t retry_ms; /* The WAL that it owes is not tried again before this time. */
};

/* overflow.c. It ends with the server. */
struct archive_overflow {
    uint64_t measured_ms;
    bool is_told;           /* A finding of TOPIC_OVERFLOW stands. */
    uint64_t failure_count; /* Of looks, in a row. */
    struct room_trend trend;
    bool has_moved_slot;      /* The members that are down have lost their WAL already. */
    uint64_t most_room_bytes; /* Since the last checkpoint of this shortage; 0: there was none. */
    bool owes_checkpoint;
    uint64_t checkpoint_began_ms; /* 0: none runs. */
    uint64_t checkpoint_ms;       /* How long the running one has taken so far, ... */
    uint64_t last_checkpoint_ms;  /* ... and the one before it. */
};

/* retain.c */
struct archive_retain {
    uint64_t bytes;     /* Of the last ARCHIVE_KEEP that has succeeded. */
    uint64_t failed_ms; /* When the last one has failed; 0: it has not. */
    uint64_t measured_ms;
    struct room_trend trend;
    bool is_short; /* The disk has no room for the WAL that the archive lacks now. */
};

/* full.c */
struct archive_full {
    uint64_t measured_ms;
    bool is_told; /* A finding says that old WAL fills the disk. */
};

/* relay.c. It ends with the time as the primary. */
struct archive_relay {
    uint32_t timeline;
    struct pg_position stuck; /* The note has stood at this whole file ... */
    uint64_t stuck_ms;        /* ... since then; 0: no file is whole. */
    uint64_t ripe_lsn; /* The segments before this position have been whole for a while, ... */
    uint64_t seen_lsn; /* ... and those before this one ... */
    uint64_t seen_ms;  /* ... since then. */
    uint32_t spares;   /* See archive_gap_spares(). */
    struct archive_target {
        struct pg_position next; /* It has got all files from the note up to this one, ... */
        uint64_t sent_lsn;       /* ... and so the segments before this position. */
        bool is_told;            /* The log has said that it gets WAL separately. */
        bool met_lock;           /* Another call has kept the last one from beginning. */
        bool is_unsafe;          /* The last one was ARCHIVE_UNSAFE. That sets `failed_ms` too. */
        uint64_t failed_ms;      /* 0: the last call has not failed. */
    } targets[BACKUPS_REPOSITORIES];
};

struct archive {
    struct archive_task running[ARCHIVE_LANES]; /* ARCHIVE_NOTHING: the lane is free. */
    bool is_closing;
    struct archive_note note;
    struct archive_keeping keeping;
    struct archive_backlog backlog;
    struct archive_former former;
    struct archive_watch watch;
    struct archive_stop stop;
    struct archive_last_wal last_wal;
    struct archive_overflow overflow;
    struct archive_full full;
    struct archive_retain retain;
    struct archive_relay relay;
};

/* One call of archive_step(). */
struct archive_turn {
    struct archive *archive;
    const struct archive_facts *facts;
    uint64_t now_ms;
    struct archive_update *update;
};

/* The end of a task. Its lane is free again. */
typedef void archive_end(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result);

/* --- turn.c --- */

bool archive_is_busy(const struct archive_turn *turn, enum archive_lane lane);
/* The lane must be free. If the task has a `file` and no `name`, it gets the name of that file. */
void archive_begin(const struct archive_turn *turn, struct archive_task task);
/* Kills the program of the lane, if one runs. The command of auto_backup leaves no half file, so it
 * ends at once. Any other gets a moment. */
void archive_end_call(const struct archive_turn *turn, enum archive_lane lane);
PRINTF(3, 4)
void archive_say(
    const struct archive_turn *turn, enum archive_level level, const char *format, ...);
/* Tells that the topic has no findings but those that are added to the result. */
struct archive_topic *archive_tell(const struct archive_turn *turn, enum finding_topic topic);
void archive_add_finding(struct archive_topic *topic, enum finding_code code, const char *argument);
/* True if the server is writable, and the daemon does not end. */
bool archive_is_primary(const struct archive_turn *turn);
bool archive_runs(const struct archive_facts *facts, enum pg_action_kind kind);
/* A call of archive_command that takes longer than this may hang. */
uint64_t archive_call_ms(const struct archive_facts *facts);
/* True if a stop may leave calls of this command to a daemon. */
bool archive_may_hand_over(const struct archive_facts *facts, enum archive_command command);

/* --- note.c --- */

void archive_set_oldest(const struct archive_turn *turn, struct pg_position oldest);
/* The archive may lack this file. The gap counts until a later backup. */
void archive_note_gap(const struct archive_turn *turn, const char *name);
/* The same for the segments up to this one, which were given up for lack of room. */
void archive_note_given_up(const struct archive_turn *turn, struct pg_position segment);
/* True if this primary has given WAL up. Any other gap is only a suspicion. */
bool archive_has_given_up(const struct archive_turn *turn);
/* True if another node is the primary, and looks after the backlog. */
bool archive_has_successor(const struct archive *archive);
bool archive_is_note_read(const struct archive_turn *turn);
void archive_take_news(const struct archive_turn *turn, const struct archive_event *event);
/* Drops what a change of role has made void. */
void archive_age_note(const struct archive_turn *turn);
/* Reads or writes it if that is due. A new `oldest` alone is written only with `is_leisure`. */
void archive_keep_note(const struct archive_turn *turn, bool is_leisure);
archive_end archive_end_note;

/* --- backlog.c --- */

void archive_tend_backlog(const struct archive_turn *turn);
/* True while there is a backlog that PostgreSQL's own stop would not archive. */
bool archive_backlog_holds_stop(const struct archive_turn *turn);
archive_end archive_end_backlog;
archive_end archive_end_partial;

/* --- former.c --- */

/* Begins to send the WAL that is left to this node, unless that is under way. */
void archive_send_former(const struct archive_turn *turn);
/* True if this standby knows of no primary that could take its WAL over. */
bool archive_lacks_primary(const struct archive_turn *turn);
/* True if it follows a primary that has told of no archiving for some seconds. */
bool archive_is_unheard(const struct archive_turn *turn);
void archive_tend_former(const struct archive_turn *turn);
/* For a standby on which segments wait: does what is due, and adds the finding that is true. */
void archive_judge_former(
    const struct archive_turn *turn, const struct archive_archiver *archiver,
    struct archive_topic *found);
void archive_prepare_promotion(const struct archive_turn *turn);
archive_end archive_end_former;

/* --- watch.c --- */

/* Each answer of the server goes through here, whichever lane has asked. */
void archive_take_answer(const struct archive_turn *turn, const struct archive_archiver *archiver);
void archive_watch_call(const struct archive_turn *turn);
bool archive_call_hangs(const struct archive_turn *turn);
void archive_tend_watch(const struct archive_turn *turn);
/* The next status brings a look. */
void archive_look_soon(const struct archive_turn *turn);
void archive_forget_watch(const struct archive_turn *turn);
/* True if the server was last seen with the archive_command of auto_backup. */
bool archive_has_own_command(const struct archive_turn *turn);
archive_end archive_end_watch;

/* --- stop.c --- */

void archive_begin_stop(const struct archive_turn *turn, enum archive_event_kind kind);
/* Goes on with what the action waits for. */
void archive_tend_stop(const struct archive_turn *turn);
/* Ends a pause that no stop has followed. */
void archive_tend_pause(const struct archive_turn *turn);
void archive_forget_pause(const struct archive_turn *turn);
/* True if the last action is a stop for which the archiver has paused. */
bool archive_has_stopped_in_pause(const struct archive_turn *turn);
void archive_close_stop(const struct archive_turn *turn);
archive_end archive_end_stop;
archive_end archive_end_pause;

/* --- last_wal.c --- */

void archive_take_stop_signal(const struct archive_turn *turn);
void archive_close_last_wal(const struct archive_turn *turn);
/* Sends what the last stop has left, if no primary comes. */
void archive_tend_owed_wal(const struct archive_turn *turn);
/* Begins the work of a daemon that ends, as soon as nothing is in its way. */
void archive_tend_last_wal(const struct archive_turn *turn);
archive_end archive_end_service;
archive_end archive_end_last_wal;

/* --- overflow.c --- */

/* True if people have allowed a gap, and the cluster is not paused. */
bool archive_allows_gap(const struct archive_facts *facts);
/* For each status of the server. */
void archive_tend_overflow(const struct archive_turn *turn);
void archive_forget_overflow(const struct archive_turn *turn);
archive_end archive_end_overflow;

/* --- retain.c --- */

/* After each event, even if no server runs. */
void archive_tend_retain(const struct archive_turn *turn);
/* The disk is short of room. True while wal_keep_size is still raised. */
bool archive_stop_retaining(const struct archive_turn *turn);
archive_end archive_end_retain;

/* --- relay.c --- */

void archive_tend_relay(const struct archive_turn *turn);
/* Kills its calls, and forgets what it has sent. */
void archive_forget_relay(const struct archive_turn *turn);
/* True if some repository may still get the waiting WAL separately. */
bool archive_may_relay(const struct archive_turn *turn);
/* The set of repositories whose last call has failed. */
uint32_t archive_relay_failures(const struct archive_turn *turn);
/* The set of repositories that have the waiting segments before this position. */
uint32_t archive_relay_holders(const struct archive_turn *turn, uint64_t end_lsn);
/* Some repository has the waiting segments before this position; 0: none has any. */
uint64_t archive_relayed_lsn(const struct archive_turn *turn);
archive_end archive_end_relay;

/* --- full.c --- */

/* For each tick, even if no server runs. */
void archive_tend_full(const struct archive_turn *turn);
archive_end archive_end_full;

#endif
