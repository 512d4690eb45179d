/*
 * pgctl/local/local_impl_uv.h - what the files of this folder share. Only they include it.
 * README.md lists them.
 *
 * An action is a chain of steps. Each step starts one thing that takes time: work on files in a
 * worker thread, a child program, a query, a request to the guard, or the wait for a condition. The
 * step also names the function that continues afterwards.
 *
 * Every step belongs to the generation of its action. If the action has ended or was cancelled, the
 * result of a step that is still running is ignored. Facts may change at any time. The owner gets
 * them together, once per turn of the loop.
 */
#ifndef PGBATON_PGCTL_LOCAL_LOCAL_IMPL_UV_H
#define PGBATON_PGCTL_LOCAL_LOCAL_IMPL_UV_H

#include <uv.h>

#include "conf/conf.h"
#include "conf/pgparams.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/format/controldata.h"
#include "pgctl/format/slot_state.h"
#include "pgctl/format/wal.h"
#include "pgctl/guard_client_uv.h"
#include "pgctl/local/local_uv.h"
#include "pgctl/os/run_uv.h"
#include "pgctl/sql/facts_pq.h"
#include "pgctl/sql/sql_uv.h"

#define LOCAL_TICK_MS       1000 /* Normally. */
#define LOCAL_TICK_CLOSE_MS 30   /* While the primary changes. */
#define LOCAL_TICK_START_MS 20   /* While a server starts. */
#define LOCAL_POLL_MS       10
#define LOCAL_QUERY_MS      3000  /* Deadline of a small query. */
#define LOCAL_PROGRAM_MS    20000 /* Deadline of a program that only looks. */
#define LOCAL_CONNINFO_SIZE 1536

/* Without a logging collector PostgreSQL writes where the daemon does. */
#define LOCAL_SEE_LOG "its last lines in its log, or in the log of pgbaton, say why"

/*
 * Work on files, which a worker thread does. Jobs run one after the other, so two of them never
 * write the same file. Each kind of work has a struct of its own for its inputs and outputs.
 */
struct job;
typedef enum status job_work(struct job *job, struct err *err);
typedef void job_next(struct local *local, struct job *job);

/* What is done with postgresql.auto.conf after a start that failed, see failed_uv.c. */
enum auto_step {
    AUTO_STAYS,
    AUTO_TAKE_BACK,
    AUTO_GIVE_BACK, /* It was not the reason. */
};

/* A copy of a logical slot, see logical_uv.c. */
struct slot_copy {
    char name[PG_NAME_SIZE];
    bool is_ready;
    struct slot_state state;
};

struct job {
    uv_work_t request;
    struct local *local;
    struct job *behind;  /* The next one in the queue. */
    uint64_t generation; /* 0: not of an action. */
    bool may_fail;       /* The action goes on with `next` even if the work has failed. */
    job_work *work;
    job_next *next;
    struct files files;
    uint64_t mount_id; /* Of the last look; see files_check_mount(). */
    struct files_settings settings;
    struct pg_record record;
    char *text;         /* Freed with the job. */
    bool writes_record; /* record_begin() sets it. */
    bool writes_conf;   /* local_conf_job() sets it. */
    void *memory;       /* Whatever else is freed with it. */
    void *args;         /* See job_args(). */
    size_t args_bytes;
    enum status status;
    struct err err;
};

/* A work function that only passes on an earlier error, which is already in job->err. */
enum status job_keep_error(struct job *job, struct err *err);

typedef void run_next(struct local *local, const struct run_result *result);
typedef void sql_next(struct local *local, const struct sql_result *result);
typedef void guard_next(struct local *local, const struct guard_refused *refused);
typedef void local_step(struct local *local);

/* A running query, and the function that gets its result. */
struct ticket {
    struct local *local;
    struct sql *sql;
    uint64_t generation; /* 0: free. */
    sql_next *next;
};

/* The search for the end of WAL. It runs beside actions; see measure_uv.c. */
struct measure {
    bool running;
    bool again;  /* Something changed meanwhile. */
    bool failed; /* It is tried again and again, and the log says so only once. */
    struct run *run;
    struct controldata control;
    struct wal_shape shape;
    struct pg_position start;
    uint64_t end_lsn;           /* Of the last segment. */
    struct pg_position flushed; /* The last word of a primary that this daemon saw running. */
    uint64_t cut_off_lsn; /* The WAL ends here, and the rest of the segments is half a record. */
    uint64_t least_lsn;   /* The search begins near this end, and must get there; 0: at `start`. */

    /* For measure_confirm(). */
    uint64_t told_lsn;  /* The end on which the action was decided. */
    uint64_t found_lsn; /* 0: the search has failed. */
    local_step *confirmed;
};

/* A stop that is under way; see stop_uv.c. */
struct stop {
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

/* Settings of another PostgreSQL may have many that this one does not know. */
#define CHECK_REFUSED_MAX (PGPARAMS_MAX + PGPARAMS_RECOVERY_MAX)

/* The settings with which PostgreSQL does not start. */
struct check_refused {
    uint32_t count;
    struct check_name {
        char name[PG_NAME_SIZE];
        bool is_out; /* PostgreSQL does not start with the value of before either. */
    } names[CHECK_REFUSED_MAX];
    bool hba; /* These lines are not written. */
    bool ident;
    char *live; /* The generated postgresql.conf that was there, on the heap; NULL: none. */
};

/* A question to PostgreSQL about settings; see check_uv.c. */
struct check {
    struct local *local;
    struct check *behind;                   /* The next one in the queue. */
    const struct conf_effective *candidate; /* NULL: the settings in effect. */
    local_checked *answer;                  /* For a candidate. */
    void *owner;
    bool running; /* It runs, or waits in the queue. */
    bool again;   /* The settings have changed meanwhile. */
    bool is_due;  /* The check is still to be made. It needs a data directory. */
    struct run *run;
    enum pgparams_role role; /* The role whose settings are on trial. */
    bool is_second;          /* Those of the other role were on trial before. */
    bool without_memory;     /* It may get its memory only when no other server runs. */
    bool has_socket;         /* In the directory of the trial, because it has no other. */
    bool listens;            /* Where the server of this node does, see check_listen(). */
    bool restarts;           /* With all that the next start has, see check_restart(). */
    bool was_asked;
    bool is_void;      /* The settings that the candidate was made with may be gone. */
    bool is_as_before; /* The settings are those of the last check, and so is what was found. */
    uint32_t round;
    uint64_t hash; /* Of the settings for both roles; 0: PostgreSQL could not be asked. */
    char *params;
    struct check_refused found; /* What this check has found so far. */
    char reasons[2048];         /* A line for each. */
    char stuck[PG_TEXT_SIZE];   /* Why no trial has passed, whatever was left out; "" if one has. */
    char no_log[PG_TEXT_SIZE];  /* Why a server could not write its log; "" if it could. */
};

/* Whether the server serves clients; see probe_uv.c. */
struct probe {
    /* The look at the data directory. */
    bool look_running;
    uint64_t look_ms; /* When it began. */
    bool shuts_down;
    char lost[PG_NAME_SIZE]; /* A file that has to be there and is not; "" if all are. */
    /* The disks of the tablespaces. */
    bool sync_running;
    uint64_t sync_ms;              /* When they were last tried. */
    char why_failed[PG_TEXT_SIZE]; /* "" if they work. */
    /* The log-in, and the commit if there was a sign of trouble. */
    struct sql *sql; /* NULL: none is under way. */
    bool writes;
    uint64_t began_ms;
    uint64_t ended_ms;     /* The last one. */
    enum sql_failure last; /* How it ended. */
    char why[PG_TEXT_SIZE];
    /* WAL that waits to be flushed. */
    uint64_t flushed_lsn;
    uint64_t stalled_ms; /* Since when it does not move; 0: nothing waits. */
    uint64_t stuck_ms;   /* The same while a process tries to flush it. */
    /* See facts.waits_for_disk. */
    pid_t disk_pid;
    uint64_t disk_switches;
    bool is_blocked;     /* The log-in waits for a lock, which is no fault of the server. */
    uint64_t blocked_ms; /* When it last did; 0: never. */
};

/* The first of the sessions that were told to end, and since when it is told so. */
struct told {
    pid_t pid;
    uint64_t since_ms;
};

/* Sessions that keep others from logging in; see held_uv.c. */
struct held {
    uint64_t since_ms;     /* One waits for the catalogue since then; 0: none, as far as we know. */
    uint64_t signalled_ms; /* When we ended the last one, or its statement; 0: never. */
    uint64_t asked_ms;     /* The question for such sessions has no answer since then; 0: it has. */
    bool by_prepared;      /* The last answer: our log-in waits for a prepared transaction. */
    struct told told;
    struct told busy;     /* See held_watch_primary() ... */
    uint64_t busy_ms;     /* ... which began to end clients then; 0: it has not. */
    struct told unread;   /* See held_watch_standby(). */
    uint64_t unread_ms;   /* When it last looked for them; TIME_NEVER: it looks now. */
    bool has_blocker;     /* The last answer: readers of the catalogue wait for a session. */
    uint64_t answered_ms; /* When the server last answered a status query, even with an error. */
};

/* Sessions that hold up the replay of a standby; see replay_uv.c. */
struct replay {
    uint64_t lsn;         /* Replay stands here ... */
    uint64_t since_ms;    /* ... since then, or it has a reason to. */
    uint64_t freed_ms;    /* PROMOTE: when such sessions were last ended ... */
    local_step *next;     /* ... and what comes after that. */
    uint64_t streamed_ms; /* When it last had a WAL receiver. */
    uint64_t logins_ms;   /* When it was last looked for log-ins that hold it up. */
    uint64_t looked_ms;   /* When replay_end_clients() last looked. */
    uint64_t held_ms;     /* For how long clients have held up this change of the primary. */
    struct told told;
};

/* A standby that lets no clients in; see keep_out_uv.c. */
struct keep_out {
    uint64_t start_id; /* The server of this start was killed. */
    uint64_t lsn;      /* Replay of the next one stands here ... */
    uint64_t moved_ms; /* ... since then. */
};

/* The WAL that a standby fetches from the daemon of a dead primary; see tail_uv.c. */
struct tail {
    uint64_t next_lsn; /* The next piece begins here; 0: none was asked for yet. */
    bool waits;        /* For this piece. */
    bool has_written;
    uint64_t woken_ms;   /* When replay was last told to look for more. */
    uint32_t idle_looks; /* Answers to the status query through which replay has slept, ... */
    uint64_t looked_ms;  /* ... and when the last one came. */
};

/* Commits that did not wait for standbys; see unconfirmed_uv.c. */
struct unconfirmed {
    uint32_t answers;                     /* In a row, up to 2, ... */
    uint64_t sync_id;                     /* ... with these names in effect ... */
    char confirmed[3 * PG_LSN_TEXT_SIZE]; /* ... and these positions of the standbys. */
    uint64_t first_xid;
    uint64_t commits; /* From there on, in the last answer. */
    uint64_t asked_ms;
    uint64_t warned_ms;
};

/* See drain_uv.c. */
struct drain {
    local_step *next;
    uint64_t action_id; /* This action waits for the archiver; 0: none does. */
    uint64_t least;     /* The fewest segments that have waited, ... */
    uint64_t fallen_ms; /* ... and since when. */
};

/* WAL that an earlier primary has not archived; see backlog_uv.c. */
struct backlog {
    uint64_t data_dir_id;       /* facts.unarchived is about this one. */
    struct pg_position written; /* What the note on disk says. */
    bool has_successor;         /* Another node is the primary, and looks after the backlog. */
    bool is_running;            /* A question, a job or the command. */
    uint64_t asked_ms;
    bool is_unused;                /* This server archives nothing, or by a library. */
    struct pg_position own_oldest; /* The oldest file that it has not archived. */
    char *command;
    struct run *run;
    struct pg_position file; /* The command runs for this one. */
    char name[WAL_SEGMENT_NAME_SIZE];
    bool has_failed; /* The log has said so. */
    enum backlog_refusal {
        BACKLOG_NO_REFUSAL,
        BACKLOG_REFUSED,
        BACKLOG_TRYING,        /* We wait until PostgreSQL has more than `archived_count`. */
        BACKLOG_ARCHIVE_WORKS, /* It has, since the last answer. */
    } refusal;
    uint64_t archived_count;
    uint32_t misses;                 /* How often in a row restore_command got no refused file. */
    uint32_t done_timeline;          /* Nothing is left of the timelines before it; 0: not known. */
    char gap[WAL_SEGMENT_NAME_SIZE]; /* The newest file that was not there any more; "": none. */
    local_step *next;                /* See backlog_await(). */
};

/* The log-in that loads libraries; see libraries_uv.c. */
struct libraries {
    struct sql *sql;      /* NULL: none is under way. */
    int64_t conf_wall_ms; /* With the settings that were read then it was last tried; 0: never. */
    uint64_t asked_ms;
    uint32_t timeouts;            /* Of the last log-ins, in a row. */
    const struct conf_user *user; /* A replica logs in at the primary as this one. */
    bool refuses_clients;         /* That is what its problem says. */
    bool locked_out;              /* It was the log-in of the daemon itself that failed. */
    bool took_back;               /* What ALTER SYSTEM had set, and that is not in effect yet. */
    int64_t told_wall_ms;         /* The facts tell of it since then; 0: they do not. */
};

/* What people change in the configuration files; see edits_uv.c. */
struct edits {
    bool running;      /* The question, or the work that follows from its answer. */
    bool needs_reload; /* Since the last question the daemon has asked for one that it needs ... */
    bool mends;        /* ... or it had before that question. */
    uint64_t asked_ms;
    int64_t conf_wall_ms; /* The settings that were read then have been compared with ours. */
    bool has_written;     /* This daemon has written the files, ... */
    uint64_t written_ms;
    char conninfo[LOCAL_CONNINFO_SIZE]; /* ... with this primary_conninfo. */
    char mended[PG_TEXT_SIZE];          /* Which line it has made a comment; "" if none. */
    char wrong_access[PG_TEXT_SIZE];    /* A wrong line of pg_hba.conf; "" if there is none. */
};

/* The question to the server that is followed, if its WAL does not arrive; see missing_uv.c. */
struct missing {
    struct sql *sql;       /* NULL: nothing is being asked. */
    uint64_t lsn;          /* Where the WAL of this standby ended when it was looked at last, ... */
    bool streamed;         /* ... and whether a receiver streamed then. */
    uint64_t replayed_lsn; /* Where replay stood then. */
    uint64_t since_ms;
    uint64_t asked_ms;
    uint32_t answers; /* How many answers in a row said that the WAL is removed. */
    struct pg_position need;
    uint32_t newest;        /* Timeline of that server. */
    uint32_t history;       /* The timeline whose history is asked for next. */
    char why[PG_TEXT_SIZE]; /* Why the other server did not answer that; "" if it did. */
    /* It has this WAL: while this receiver ran its own WAL ended at `end_lsn`. 0: not known. */
    pid_t idle_pid;
    uint64_t end_lsn;
};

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

struct logical_slot {
    char name[PG_NAME_SIZE];
    char database[PG_NAME_SIZE];
    char plugin[PG_NAME_SIZE];
    /* The slot of this name on this server, and on the one that is followed. */
    struct logical_side {
        enum logical_kind kind;
        char identity[PG_NAME_SIZE + 16]; /* Its plugin and database. */
        char database[PG_NAME_SIZE];
        uint32_t catalog_xmin;
        uint64_t restart_lsn;
        uint64_t confirmed_lsn;
        bool is_lost;    /* PostgreSQL has removed WAL that it needs. */
        bool is_unready; /* Nobody may use it yet. */
        bool is_synced;  /* PostgreSQL itself keeps it. */
    } here, there;
    struct slot_state copy; /* Of the primary, for the next start; size 0: none. */
    uint64_t copy_epoch;
    uint32_t barrier; /* The copy is ready when its catalog_xmin reaches this; 0: not known. */
    bool is_ready;
    enum logical_mark mark;
    uint64_t unready_ms;    /* Since when it is not ready; 0: it is. */
    char why[PG_TEXT_SIZE]; /* Why it is not, or why the primary has none. */
    bool was_passed;        /* Primary: its subscriber has confirmed WAL that was not here yet. */
    bool must_block;        /* Primary: it was lost, and the promotion could not block its name. */
};

struct logical {
    uint32_t count;
    struct logical_slot *slots;
    bool running;         /* A round is under way. */
    uint32_t at;          /* The slot that it looks after. */
    uint64_t ended_ms;    /* When the last one ended; 0: the next one is due. */
    uint64_t promoted_ms; /* When this server became the primary; 0: under another daemon. */
    uint64_t making_ms;   /* Since when the slot `at` is being made; 0: it is not. */
    uint64_t epoch;       /* Of the server that is followed. */
    uint64_t node;
    struct sql *sql;             /* To that server, or to the database of a slot. */
    char trouble[PG_TEXT_SIZE];  /* Why that server does not tell its slots; "" if it does. */
    uint64_t trouble_ms;         /* Since when. */
    char database[PG_NAME_SIZE]; /* That of `sql`; "" if `sql` goes to another server. */
    uint32_t names_crc;          /* See struct pg_unmade_slots. */
    bool has_placed;             /* This round has begun a copy, so a restart waits for the next. */
    uint32_t working_pid;        /* A session that the restart for copies waits for; 0: none. */
    void (*settled)(struct local *local); /* The action's; called when the slots are settled. */
};

struct callback_run {
    struct local *local;
    struct run *run;
};

#define LOCAL_DONES_MAX 4

/*
 * The files with state of their own. Each defines its struct and writes LOCAL_STATE(name) below it.
 * local_open() makes the struct, filled with zeros, and it lives as long as the daemon.
 */
#define LOCAL_STATES(X)   X(monitors) X(sessions)
#define LOCAL_STATE(name) const size_t name##_state_bytes = sizeof(struct name)
#define X(name)           extern const size_t name##_state_bytes;
LOCAL_STATES(X)
#undef X

struct local {
    uv_loop_t *loop;
    const struct conf *conf;
    const struct local_events *events;
    void *owner;
    bool closing;
    uint32_t holds; /* Handles, jobs, runs and connections that must end before `closed`. */
    char guard_path[FILES_PATH_SIZE];

    /* Settings in effect; set by local_take_settings(). */
    struct conf_postgresql pg;
    struct conf_dynamic dynamic;
    const struct node *dynamic_parameters;
    struct tree tree; /* For values that are made from the settings and then printed. */
    void *tree_memory;
    struct files files; /* They are set once. A change of these paths needs a restart. */
    bool warn;          /* The next look at the parameters logs what is wrong with them. */
    bool following;     /* `upstream` goes into the files. */
    bool holds_writes;  /* Clients are read only for now, see promote_hold_writes(). */
    bool hurry;         /* The server is about to be promoted, so nothing may delay replay. */
    bool restore_ends;  /* Its restore_command has ended the server, and is left out. */
    /* While archive_put_off() leaves restore_command out: when WAL last came, and the sum of the
     * received and the replayed position then. The time is 0 if the command is not left out. */
    uint64_t put_off_ms;
    uint64_t put_off_sum;
    struct pg_forks forks; /* Those that this standby has still to pass. */
    bool restore_hangs; /* Its restore_command has held up a change of primary, and is left out. */
    char *rest_command; /* Reads the archive of the site that we have followed; see promote_uv.c. */
    struct pg_upstream upstream;
    bool keeps_passfile;               /* A look at the password file is under way. */
    uint64_t passfile_ms;              /* When the last one ended. */
    char wanted[FACTS_PQ_WANTED_SIZE]; /* See facts_pq_settings_query(). */
    bool wanted_changed;               /* Since the last query was sent. */

    /* Guard. */
    struct guard_client guard;
    bool guard_open;
    uint32_t spawns;   /* How often one was started since the last one was up, ... */
    uint64_t spawn_ms; /* ... and when last. */
    uint64_t lease_ms; /* The longest lease; 0: not known yet. */
    bool guard_is_old; /* It was started by an older version of the daemon. */
    bool adopt_tried;  /* We have looked for a server that the guard did not start. */
    bool find_running;
    uint64_t adopt_ms;      /* When the guard was last asked to take one over. */
    uint32_t adopt_request; /* Until its answer comes, a status without a server means nothing. */
    struct guard_status status;
    uint32_t guard_request; /* The request of the action; 0: none. */
    uint64_t guard_generation;
    guard_next *guard_next;
    local_step *renewed; /* What the action does when the guard was replaced. */
    uint64_t renew_ms;

    /* Facts. */
    struct pg_facts facts;
    struct pg_facts pushed;
    bool pushed_once;
    uv_timer_t flush;
    uint32_t done_count;
    struct pg_action_done dones[LOCAL_DONES_MAX];

    /* Watch. */
    uv_timer_t tick;
    bool closely;
    uint64_t eager_ms;          /* See watch_eagerly(). */
    struct files_socket socket; /* Of the server. */
    uint64_t opened_wall_ms;    /* When this daemon was started. */
    bool by_tcp;                /* The server refuses us at its socket. */
    char socket_trouble[160];   /* Why. */
    bool locked_out;            /* The server does not let the daemon's role in. */
    uint64_t let_in_ms;         /* When local_let_in() last wrote; 0: never. */
    uint64_t template_ms;       /* We use template1 since then, because the database of the settings
                                   cannot be used. 0: we use the database of the settings. */
    struct sql *watch;
    bool watch_up;
    bool watch_failed;   /* The connection failed and can be opened again. */
    bool watch_refused;  /* The server lives but refused us, so we wait before we try again. */
    bool watch_switches; /* A new connection is made at once, perhaps by TCP. */
    uint64_t tried_ms;   /* When a connection was tried last. */
    char trouble[448];   /* The last warning: why the status is not known; "": it is known. */
    uint64_t trouble_ms;
    bool query_running;
    struct probe probe;
    bool look_running;
    bool places_failed; /* The places of its tablespaces could not be written down. */
    struct facts_pq memory;
    uint64_t seen_start_id; /* The facts below are about this start. */
    bool was_up;            /* This start has accepted connections. */
    bool is_locked;         /* A standby without upstream whose sessions hang; see mute_uv.c. */
    uint64_t left_ms;       /* When our session was closed for that. */
    bool stop_asked;
    bool cut;               /* No receiver may run: after a CUT, or before the first FOLLOW. */
    pid_t cut_receiver;     /* The one that ran when the last CUT began. */
    int32_t stale_receiver; /* Pid of a receiver from before the last FOLLOW. */
    uint64_t query_ms;      /* When the last status query succeeded. */
    struct missing missing;
    struct held held;
#define X(name) struct name *name;
    LOCAL_STATES(X)
#undef X
    struct clone *clone; /* Private to clone_uv.c, on the heap; NULL before the first clone. */
    struct replay replay;
    struct keep_out keep_out;
    uint64_t mute_ms;          /* For mute_uv.c: since when nothing is left to replay; 0: something
                                * is ... */
    uint64_t mute_lsn;         /* ... and the segment that was replayed last. */
    pid_t mute_pid;            /* The idle receiver for which its WAL was measured; 0: none. */
    uint64_t mute_measured_ms; /* When its WAL was last measured because no title tells its end. */
    bool mute_is_outdated;     /* The measurement that runs began before the last cut. */
    bool was_mute;             /* It let nobody in when its promotion began. */
    uint64_t first_sync_id;    /* The pg_sync with which the server was started. */
    struct libraries libraries;
    struct edits edits;
    uint64_t reloaded_ms; /* When we last asked for a reload. */
    struct unconfirmed unconfirmed;
    struct backlog backlog;
    struct drain drain;
    uint64_t archive_ms;                  /* When we last looked whether WAL is archived. */
    uint64_t archive_lsn;                 /* The WAL of a standby leader ends here ... */
    uint64_t archive_moved_ms;            /* ... since then. */
    struct told restore;                  /* The restore_command that runs, and since when. */
    char *archive_command;                /* The one that archive_last_wal() runs. */
    char archived[WAL_SEGMENT_NAME_SIZE]; /* It runs for this file. */
    struct {
        struct pg_high_water written; /* What the file has. */
        bool is_running;              /* The file is being written. */
        bool has_failed;
        uint64_t written_ms;
        local_step *judged; /* See high_water_judge_promotion(). */
    } high_water;
    struct {
        uint64_t start_wall_ms;
        uint64_t data_dir_id;
        struct pg_position flushed;
        bool was_free;
    } last_primary; /* As the last status query has shown it, see old_copy_uv.c. */
    bool rights_checked;
    uint64_t skipped_ms; /* When skipped timelines were last looked at; 0: not yet. */
    uint64_t paused_ms;  /* Replay is paused, and we looked for the cause then; 0: it runs. */
    int64_t control_mtime_ns;
    uint64_t mount_id; /* Of the last look; see files_check_mount(). */
    bool has_record;
    enum files_signal signal;
    bool wants_recovery; /* See files_look. */
    bool is_own_backup;  /* That backup was made by a clone or a rewind, or has got its own id. */
    bool is_backup; /* It is first started as a standby, even if the control file says otherwise. */
    /* The server was started or promoted, and standby.signal may still be missing. Before its end
     * is reported, the file has to be there, and we have to know that nobody else has started a
     * server meanwhile. */
    bool unprotected;
    bool is_left_behind;     /* The record is to say so. */
    bool is_free;            /* PostgreSQL is left to its users, see free_uv.c. */
    bool keeps_signals;      /* watch_keep_signals() is at work. */
    uint32_t origin_asked;   /* The timeline whose origin was read last, or is being read. */
    uint32_t history_copied; /* See files_keep_history(). */
    bool adopts_foreign; /* The server that the guard was asked to take over is a foreign one. */
    bool stays_closed;   /* A foreign server was ended. The next one has to be ours. */
    bool conninfo_in_files;
    uint32_t data_version; /* Of PostgreSQL, as 15; 0 unknown. local_set_version() sets it. */
    char bin_dir[FILES_PATH_SIZE]; /* Of its programs; "" if they are not found. */
    bool keeps_bin_dir;            /* That of newer settings has no programs. */
    bool control_known;
    struct controldata control;
    struct measure measure;
    struct check *checks;         /* The one that runs, and those that wait behind it. */
    struct check check;           /* Of the settings in effect. */
    struct check_refused refused; /* What the last of these checks has refused. */
    bool went_back;               /* The settings are those of an older start, see failed_uv.c. */
    bool comes_up;                /* We have started it, and it has not answered yet. */
    bool auto_is_old;    /* The next start has what ALTER SYSTEM set before the last one. */
    bool was_observed;   /* The last start that came up was. So the daemon follows it by another. */
    uint64_t sound;      /* The hash of the last candidate with which PostgreSQL would start. */
    local_step *checked; /* The action's; called when a check has ended. */
    local_step *tried; /* The action's; called when check_listen() or check_restart() has ended. */
    /* What it or a checkpoint has found; "" if the server could listen, start and let us in. */
    char why_not[PG_TEXT_SIZE];
    char why_no_trial[PG_TEXT_SIZE]; /* See check_listen(). */
    char why_not_auto[PG_TEXT_SIZE]; /* So a start has failed without the newest ALTER SYSTEM. */
    local_step *measured;            /* The action's; called when a measurement has ended. */
    local_step *recovered;           /* The action's; called when a restored backup is recovered. */
    const struct node *recovery_conf; /* Of the settings, for this; NULL: the backup's own. */
    bool recovers_all;                /* To the end of the archive, see recover_all(). */
    bool backup_restores;             /* The files of the backup have a restore_command. */
    local_step *resumed;              /* The action's; called when replay is no longer paused. */
    local_step *checkpointed;         /* The action's; called when a checkpoint has ended. */

    /* Action. */
    bool busy;
    struct pg_action action;
    bool next_waits; /* The current action is being cancelled for `next`. */
    struct pg_action next;
    struct stop stop;
    struct tail tail;
    uint64_t generation;   /* From 1. */
    struct job *job_first; /* The one that runs, and those that wait behind it. */
    struct job *job_last;
    uint32_t jobs_in_flight; /* Jobs of actions, even of actions that have ended. */
    struct run *run;
    run_next *run_next;
    uint64_t run_generation;
    uv_timer_t poll;
    local_step *poll_check;
    uint64_t step_ms; /* Notes of the running action, down to last_replayed. */
    uint32_t attempt;
    bool recovery_seen;        /* START_PRIMARY: the server has read its signal files. */
    uint64_t promised_lsn;     /* PROMOTE: replay has to get here, to the last whole record ... */
    uint64_t promised_for_lsn; /* ... of the WAL that was received up to here. */
    uint64_t kept_lsn;         /* The last promotion that was checked has replayed up to here. */
    uint64_t last_replayed;
    struct sql *work;
    uint64_t work_ms; /* Since when the connection is tried. */
    local_step *work_next;
    local_step *work_else; /* Called if there is no connection; NULL: the action fails. */
    struct ticket tickets[SQL_QUEUE_MAX * 2];
    struct pg_record record;     /* Its value after all jobs. The facts have the synced one. */
    uint32_t record_jobs;        /* How many jobs write the record. */
    struct pg_record old_record; /* Before a rewind or clone. */
    bool rewind_writes; /* pg_rewind has said what it will copy. It writes nothing before that. */
    bool rewind_has_marked;   /* The directory is marked as partial. */
    bool rewind_recovered;    /* Recovery before it has written a checkpoint of its own. */
    uint32_t rewind_timeline; /* That recovery has to end on this timeline. */
    bool rewind_restores;     /* pg_rewind may fetch WAL by the restore_command. */
    char rewind_failed[256];  /* Why it ended before. */

    /* For which epoch the guard was told that this node has the addresses of the primary; 0: it has
     * none. */
    uint64_t address_told;
    uint64_t address_told_ms;
    bool address_missing; /* No interface was found for one of them. */
    bool address_done;    /* The guard has done all that it was told. */

    struct pg_lost_wal lost[PG_LOST_MAX]; /* See lost_uv.c. */
    uint32_t lost_count;
    struct files_lost lost_wal; /* What the running action keeps. */
    local_step *lost_next;      /* The action's; called when this has ended. */

    struct files_plan plan; /* Of the data directory that is being made. */
    uint32_t remote_turn;   /* Which host of the primary outside the next action asks. */
    uint32_t remote_timeline;
    uint64_t remote_lsn; /* Where its WAL ended when it was first asked, or where it leaves ours. */
    bool has_checkpointed; /* The checkpoint before a stop has succeeded. */
    void (*remote_next)(struct local *local);
    uint32_t next_method;  /* Of the methods to clone. 0 again when the node streams. */
    int32_t streaming_pid; /* The receiver that says that it streams; 0: none does. */
    uint64_t streaming_ms; /* Since when. */

    /* The checkpoint after a promotion, or before a stop. */
    struct sql *checkpoint; /* NULL: none runs. */
    uint64_t checkpoint_ms;
    uint64_t checkpoint_look_ms; /* When it was last asked whether any checkpoint waits ... */
    uint32_t checkpoint_waits;   /* ... and how often in a row one did. */
    bool checkpoint_due; /* This server was promoted, and its checkpoint was not requested yet. */

    struct {
        struct pg_sync wanted;         /* id 0: nobody has said anything yet. */
        uint64_t checked_id;           /* Of names that are checked again. */
        bool was_on;                   /* It was not empty at some time. */
        bool was_off;                  /* This server did not wait for a standby until now. */
        bool has_checkpointed;         /* For that, since this daemon knows this server. */
        bool is_bypassed;              /* Names of somebody else may be in effect. */
        bool was_holding;              /* With the names in effect no commit is acknowledged. */
        bool login_hangs;              /* The last one did not come back, or found no place. */
        uint64_t written_id;           /* Of the names that were written last. */
        uint64_t roles_ms;             /* When the settings of roles were last asked for. */
        bool writes;                   /* The files are being written. */
        char why_failed[PG_TEXT_SIZE]; /* Why they could not be; "" if they were. */
        uint32_t tries;
        uint64_t tried_ms;
        struct sql *sql;     /* NULL: nothing is being asked. */
        uint64_t alone_ms;   /* Since when too few of the standbys get WAL; 0: enough do. */
        bool has_nobody;     /* None of them does. */
        bool tries_disk;     /* See facts.disk_in_doubt. */
        uint64_t alone_lsn;  /* What enough of them have, or are to have next. */
        struct told stale;   /* A WAL sender that goes by other names. */
        uint32_t apply_xid;  /* A commit that waits although they do; 0: none does. */
        uint64_t apply_ms;   /* Since when. */
        uint64_t forged_lsn; /* The most that somebody has confirmed in the name of a standby. */
        char why_forged[PG_TEXT_SIZE];
        uint64_t watched_ms;  /* When the last status came. */
        int64_t conf_wall_ms; /* When the files were read, as the last status has shown it. */
        uint64_t passed_ms;   /* See is_passed_for_long(); 0: no member is passed. */
    } sync;                   /* sync_uv.c */

    struct {
        uv_timer_t timer; /* It runs until all processes have their usual priority again. */
        uint64_t since_ms;
        uint32_t streams; /* WAL senders and receivers that were raised since then. */
    } priority;           /* priority_uv.c */

    /* Callbacks and slots. */
    struct callback_run *callback;
    struct callback_run *callback_reload;
    bool reload_asked;
    uint64_t reload_hash; /* Of the settings that the last on_reload was about, see check.hash. */
    struct logical logical;
    struct pg_slots slots;
    bool slots_known;
    struct slot_round *slot_round; /* Private to slots_uv.c. */
    bool slots_running;
    uint64_t slots_ms;
};

/* --- local_uv.c --- */

/* Facts have changed, or something is done: tell the owner in the next turn of the loop. */
void local_flush(struct local *local);

/* Ends the action. `position` may be zero. */
PRINTF(4, 5)
void local_finish(
    struct local *local, enum pg_result result, struct pg_position position, const char *format,
    ...);
PRINTF(2, 3) void local_fail(struct local *local, const char *format, ...);
void local_ok(struct local *local);

/* These count the things that must end before this struct can be freed. */
void local_hold(struct local *local);
void local_unhold(struct local *local);

/* --- step_uv.c --- */

struct job *job_new(struct local *local, job_work *work, job_next *next);
/* The struct of this kind of work. The first call makes it, filled with zeros. */
void *job_args(struct job *job, size_t bytes);
/* The action goes on with `next`. If the work fails, the action fails; see job.may_fail. */
void job_submit_action(struct job *job);
/* Beside the action: `next` is called whatever the action does, and even if the work has failed. */
void job_submit(struct job *job);

/* Runs it beside the other jobs, so that a disk which hangs does not hold them up. It keeps a
 * thread meanwhile, so each kind of such work may have only one job at a time. */
void job_submit_aside(struct job *job);

/* Says what the action does now, in facts.progress. People read it if the step takes long. */
void step_tell(struct local *local, const char *what);

/* Submits a job of local_conf_job(), or fails the action if it could not be made. */
void step_files(struct local *local, struct job *job, const struct err *err);

/* Starts the child program of the action. `next` is not called if the action was cancelled. */
void step_run(struct local *local, struct run_spec *spec, run_next *next);
void step_run_line(struct local *local, struct run_spec *spec, run_next *next);

/* Sends a query over a connection. If it cannot be sent, the action fails. */
void step_sql(
    struct local *local, struct sql *sql, const char *text, uint32_t limit_ms, sql_next *next);

/* Forgets the queries of a connection that is being closed. */
void tickets_drop(struct local *local, const struct sql *sql);

/*
 * Opens the action's own connection: to the server of this node as its superuser, or to the
 * action's upstream. A connection of the replication user takes replication commands, and no SQL.
 */
void step_connect_here(struct local *local, local_step *next);
void step_connect_there(struct local *local, const struct conf_user *user, local_step *next);
/* Closes the action's connection to the upstream and opens another one. If that fails, the action
 * continues with `otherwise`. */
void step_try_there(
    struct local *local, const struct conf_user *user, local_step *next, local_step *otherwise);

/* Waits for the answer to a request. `request` is 0 if the request could not be sent. */
void step_guard(struct local *local, uint32_t request, guard_next *next);

/* Calls `check` once, after this time. It looks whether the action can continue, and otherwise
 * polls again. */
void step_poll(struct local *local, uint64_t every_ms, local_step *check);

/* Has the check look again in the next turn of the loop, because something may have changed. */
void step_poll_now(struct local *local);

/* True if nothing that the action has started is still running. */
bool step_is_idle(const struct local *local);

/* Ends everything that the action has started. */
void step_cancel(struct local *local);

/* --- remote_uv.c --- */

/* False if a standby cluster gets its WAL only from an archive. */
bool remote_has_server(const struct local *local);
/* Fills in the host of an action whose upstream is outside of the cluster. */
void remote_choose(struct local *local);
/* Asks a server whether it is a standby, even in a session for replication. The answer is "on" or
 * "off". */
const char *remote_standby_question(const struct local *local);
/* The action continues with `next` if the WAL of its upstream goes on from that of this node, or if
 * nobody has to ask. Otherwise the action ends. */
void remote_ask(struct local *local, local_step *next);
/* Goes on if the action has no upstream, or if that lets this node log in for replication and is of
 * this cluster. Otherwise the action has failed. */
void remote_try(struct local *local, local_step *next);
/* Goes on when the standby that remote_try() has asked has got more WAL, or if it cannot be asked.
 * If it gets none for some seconds, the action has failed. */
void remote_await_wal(struct local *local, local_step *next);

/* --- connect_uv.c --- */

struct connect_limits {
    uint32_t connect_ms;   /* How long a log-in may take. */
    uint32_t statement_ms; /* statement_timeout; 0: none */
    bool loads_libraries;  /* As the sessions of clients do. */
    const char *database;  /* NULL: any will do. */
};

/*
 * These open connections like those above. `events` gets `local` as its owner, and its `closed` is
 * connect_on_closed(). After a failure `sql` is NULL.
 */
MUST_CHECK enum status connect_here(
    struct local *local, struct connect_limits limits, const struct sql_events *events,
    struct sql **sql, struct err *err);

/*
 * Call this from the event of every connection of connect_here() that fails. True if another
 * attempt may succeed at once, because connect_here() will go the other way (socket or TCP). If
 * PostgreSQL refuses the daemon both ways, this function begins to let it in.
 */
bool connect_other_way(
    struct local *local, const struct sql *sql, enum sql_failure failure, const char *why);

/* Call this for every such connection that succeeds. */
void connect_note_success(struct local *local);

MUST_CHECK enum status connect_there(
    struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const struct sql_events *events, struct sql **sql, struct err *err);

/* Closes the connection, if there is one, and sets `*sql` to NULL. */
void connect_close(struct sql **sql);
/* The event `closed` of each of these connections. */
void connect_on_closed(void *owner);

/* --- let_in_uv.c --- */

/* Call this if the server refuses the daemon. It writes a line with which the daemon can log in,
 * but not more often than once in a while. */
void local_let_in(struct local *local);

/* --- conf_uv.c --- */

/* Takes new settings. The status is INVALID if a path in them cannot be used. */
MUST_CHECK enum status local_take_settings(
    struct local *local, const struct conf *conf, const struct conf_effective *effective,
    struct err *err);

/*
 * The role that the running action gives to the server. If no action changes the role, it is the
 * present role of the server, even if the daemon found the server running.
 */
enum pgparams_role local_role(const struct local *local);

/*
 * Makes a job that writes all files for the present role and upstream. If they are too large, `err`
 * is filled and the job's `next` is NULL.
 */
struct job *local_conf_job(struct local *local, job_next *next, struct err *err);

/* Makes such a job and submits it beside the action. `next` also gets it if it has failed. */
void local_write_files(struct local *local, job_next *next);

/*
 * Computes the parameters for the command line and files of this role, without those that are
 * refused. `pgparams` lives until the next refresh. `candidate` is NULL for the settings in effect.
 */
void local_conf_params(
    struct local *local, const struct conf_effective *candidate, enum pgparams_role role,
    const struct check_refused *refused, struct pgparams *pgparams);

/* Adds the lines of pg_hba or pg_ident. */
void local_conf_lines(const struct node *list, struct text *out);

/* Adds the line that includes postgresql.custom_conf, with its whole path, if there is one. */
void local_conf_include(
    const struct local *local, const struct conf_effective *candidate, struct text *out);

/* Writes the password file again if it is missing, because it may be in a directory that is cleaned
 * up. Call this regularly. */
void local_keep_passfile(struct local *local);

const char *local_superuser(const struct local *local);

/* True if `user`, which is one of the settings, logs in as the superuser's role. Several users of
 * the settings may have the same role. */
bool local_is_superuser(const struct local *local, const struct conf_user *user);

/* The database for our sessions. */
const char *local_database(const struct local *local);

/* True if the settings want passwords in the old form, which every client knows. */
bool local_wants_md5(const struct local *local);

/* Adds "key='value' ..." for a program, without the password. */
void local_conninfo(
    const struct local *local, const char *host, uint16_t port, const struct conf_user *user,
    const char *dbname, struct text *out);
/* The same for a server that is followed or copied. */
void local_conninfo_there(
    const struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const char *dbname, struct text *out);

/* The address at which the server of this node can be reached from here. */
void local_host(const struct local *local, char *host, size_t size);
uint16_t local_port(const struct local *local);

/* Notes the version of the data directory. If programs of several versions are installed, those of
 * this version are used. */
void local_set_version(struct local *local, uint32_t version);

/* Adds a program of PostgreSQL as the first argument. `name` is its name in the settings, or
 * NULL. */
void local_program(
    const struct local *local, const char *name, const char *plain, struct run_spec *spec);

/* Sets the user and the time limit, and the environment for programs that connect to a server. */
void local_spec(const struct local *local, struct run_spec *spec, uint64_t limit_ms);
/* The same for a command of the settings: PostgreSQL's user, the daemon's environment. */
void local_script_spec(const struct local *local, struct run_spec *spec);
/* The section of the password file that has the password of this user's key; NULL: none. */
const char *local_service(const struct local *local, const struct conf_user *user);

/* Adds what a program needs to log in to another node as `user`. */
void local_spec_login(
    const struct local *local, struct run_spec *spec, const struct conf_user *user);

/* --- watch_uv.c, look_uv.c --- */

void watch_open(struct local *local);
void watch_close(struct local *local);
void watch_soon(struct local *local);
/* Sends the query of a monitor in the session of the watch. `answer` gets `local` as its owner.
 * False if the query could not be sent: the monitor asks again with a later status. */
bool watch_ask(struct local *local, const char *query, sql_callback *answer);
/* The same, and again every few milliseconds for a moment: all clients wait for what it shows. */
void watch_eagerly(struct local *local);
/* A query or a log-in has failed. This may set is_locked. */
void watch_note_failure(struct local *local, enum sql_failure failure);
/* If is_locked is set, it closes the session. No step of an action may wait for an answer. */
void watch_leave_locked(struct local *local);
void watch_guard_status(struct local *local, const struct guard_status *status);
/* Monitors: parameters that wait for a restart, replay during a start, and a broken directory. */
void watch_ask_settings(struct local *local);
void watch_show_replay(struct local *local);
void watch_look_again(struct local *local);
void watch_adopt(struct local *local); /* For a server that the guard does not know. */
void watch_adoption_answered(struct local *local, const struct guard_refused *refused);
void watch_look(struct local *local);
/* Kills a server for which files_are_covered() is true. */
void watch_end_covered(struct local *local);
void watch_look_done(struct local *local, const struct files_look *look);
void watch_note_places(
    struct local *local, const struct job *job); /* Logs why they are not kept. */

/* True if the action at hand makes or remakes the data directory: what is in it means nothing yet.
 */
bool watch_makes_directory(const struct local *local);

/*
 * Begins a change of the record. Call this before you submit a job that writes job->record. When
 * the job has ended, step_uv.c calls record_written().
 */
void record_begin(struct job *job);
void record_written(struct local *local, const struct job *job);

/* If the first commit of the epoch that is followed stands before `end`, the record says from now
 * on that this WAL contains the epoch. */
void watch_note_epoch(struct local *local, struct pg_position end);

/* Notes in the record that these files have WAL which no other server has. While an action runs, it
 * does nothing. The caller will find the same again later. */
void watch_mark_forked(struct local *local, const char *why);
/* A step of an action: gives the data directory another id there. If that fails, so does the
 * action. */
void watch_renew_id(struct local *local, job_next *next);
/* Notes there that the cluster went on without this node, if it did. */
void watch_mark_left_behind(struct local *local);

/* Keeps facts.high_water and its file. It is called after each status query. */
void high_water_watch(struct local *local);
/* These files are known to have lost WAL. No end of WAL reaches the mark any more in this epoch. */
void high_water_put_out_of_reach(struct local *local);
/* Does so if the stopped server was promoted before it had replayed all its WAL. If nobody has seen
 * whether it had, its files tell. Then this calls `next`. */
void high_water_judge_promotion(struct local *local, local_step *next);

/* Keeps facts.old_copy_wall_ms. It is called after each status query. */
void old_copy_watch(struct local *local);
/* What the server said: "..." of "connection to ... failed: FATAL:  28000: ...". */
const char *watch_words_of_server(const char *why);
bool watch_is_up(const struct local *local);
bool watch_is_gone(const struct local *local);
/* The primary of a paused cluster is in recovery. New configuration files would take its
 * restore_command away, and so end that recovery too early. */
bool watch_is_recovered_by_hand(const struct local *local);

/*
 * True if the data directory has WAL of an epoch of this cluster. Before that, a server that we
 * find is taken over as it is, and we leave standby.signal as its owner left it.
 */
bool watch_is_managed(const struct local *local);

/* Makes standby.signal again if it is missing. Then it lets others start a server in the directory,
 * because such a server is a standby. */
void watch_protect(struct local *local);

/*
 * Call this regularly while the server runs. A primary gets its standby.signal back, in case
 * somebody has removed it. On a standby this makes sure that only the daemon can promote; see
 * files_block_promotion().
 */
void watch_keep_signals(struct local *local);
/* Reads `facts.origin` if the timeline has changed. */
void watch_read_origin(struct local *local);

/* --- probe_uv.c --- */

/* Call this often while a server is up. It looks only when it is time. */
void probe_tick(struct local *local);
/* Call this when a status query was answered. */
void probe_note_status(struct local *local);
/* Call this when the server is gone, or when the daemon ends. */
void probe_forget(struct local *local);

/* --- held_uv.c --- */

/* Ends the wait of sessions that hold up all log-ins. It is called with each answer to the status
 * query. */
void held_watch(struct local *local);

/* Forgets what held_watch() has found. */
void held_forget(struct local *local);

/* At each tick: if a lock keeps us from asking a primary who has it, its busy clients are ended,
 * and later the idle ones too. */
void held_watch_primary(struct local *local);

/* At each tick: if a standby stands still, the sessions whose clients read nothing are ended. */
void held_watch_standby(struct local *local);

/* Call this if one of our queries found no room for another lock. It ends the sessions that have
 * most of the locks. */
void held_make_room(struct local *local);

/* Call this if the configuration files found no room. Without them no standby can pledge or follow.
 * It ends the sessions that have temporary files. */
void held_free_disk(struct local *local);

/* Some sessions got SIGTERM, and `first` is the first of them; 0: there are none. True if it has
 * been the same one for seconds: then only SIGKILL ends it. */
bool held_is_deaf(struct told *told, pid_t first);

/* --- replay_uv.c --- */

/* Replay waits for a lock or a page, or until all sessions have closed their files. */
#define REPLAY_IS_HELD_UP                                           \
    "EXISTS (SELECT FROM pg_catalog.pg_stat_get_activity(NULL)"     \
    " WHERE backend_type OPERATOR(pg_catalog.=) 'startup'"          \
    " AND (wait_event_type OPERATOR(pg_catalog.~) '^(Lock|Buffer)'" \
    " OR wait_event OPERATOR(pg_catalog.~) '^(RecoveryConflict|ProcSignalBarrier)'))"

/*
 * Where the last whole record ends that a standby has received. A primary sends whole records or
 * whole pages, so the rest may be half a record, which is never replayed. If the result is NULL,
 * `whole_lsn` has the answer. Otherwise the files have to tell: submit this job, and `next` gets
 * the answer from replay_found_whole().
 */
struct job *replay_find_whole(
    struct local *local, uint64_t received, uint64_t replayed, uint64_t *whole_lsn, job_next *next);
uint64_t replay_found_whole(struct job *job);

/* A step of a promotion: if replay is held up, the sessions that may do so are ended. Then comes
 * `next`, which has to look again. */
void replay_free(struct local *local, local_step *next);

/* Ends sessions that hold up replay for longer than the settings allow. It is called with each
 * answer to the status query. */
void replay_watch(struct local *local);
/* Call this when the server is gone. */
void replay_forget(struct local *local);
/* With each tick: it ends log-ins that replay waits for. It needs no session. */
void replay_end_logins(struct local *local);
/* With each tick: it ends all clients if they hold up replay for seconds, and a change of the
 * primary waits for that. It needs no session. */
void replay_end_clients(struct local *local);
/* A promotion, a pledge or the commits of a new primary wait for the replay of this standby. */
bool replay_keeps_next_primary(const struct local *local);

/* --- keep_out_uv.c --- */

/* The name of the library that keeps clients out. They see it in their error. */
#define KEEP_OUT_LIBRARY "pgbaton lets no clients in while this standby catches up"

/* A session is being killed. If this is a standby, it lets no clients in after its next start. */
void keep_out_begin(struct local *local);
/* True if the last server that was started is such a standby. Its end is no crash. */
bool keep_out_has_killed(const struct local *local);
/* Ends it. If the result is true, the caller has to write the files and reload. */
bool keep_out_end(struct local *local);
/* The daemon before this one has left the server so. */
void keep_out_take_over(struct local *local);
/* With each answer to the status query: it lets clients in if nobody waits for replay any more. */
void keep_out_watch(struct local *local);

/* --- backlog_uv.c --- */

/* Keeps facts.unarchived, and has a primary archive the backlog. It is called with each answer to
 * the status query. */
void backlog_watch(struct local *local);
/* `oldest` is what the primary says; its timeline is 0 if it says nothing. */
void backlog_take(struct local *local, struct pg_position oldest);
/* The action of a primary goes on with `next` when the backlog is archived, or it fails. */
void backlog_await(struct local *local, local_step *next);

/* drain_uv.c: goes on with `next` when the archiver has caught up, or fails the action. */
void drain_begin(struct local *local, local_step *next);
bool drain_waits(const struct local *local);
void backlog_close(struct local *local);

/* --- libraries_uv.c, archive_uv.c --- */

struct wal_shape archive_shape(const struct local *local);
/* To run a command as PostgreSQL would, but with a time limit. See quote_archive_command(). */
void archive_make_spec(
    struct local *local, const char *command, const char *name, const char *target,
    struct run_spec *spec);

/* These keep PG_PROBLEM_LOGIN and PG_PROBLEM_ARCHIVE. They are called with each answer to the
 * status query. */
void libraries_watch(struct local *local);
void archive_watch(struct local *local);
/* Call this when the server is gone. */
void archive_forget(struct local *local);
/* True if the settings have a restore_command, even if it is not in effect. */
bool archive_has_restore(const struct local *local);
/* That command, which the caller frees; NULL: there is none. */
char *archive_find_restore(struct local *local);
/* For the action FOLLOW: leaves restore_command out while the stream brings a new timeline. */
void archive_put_off(struct local *local);
/* Adds the setting restore_command. Until this standby is on the timeline of its upstream, the
 * command refuses the segments in which an earlier primary went on alone. */
void archive_add_restore(const struct local *local, const char *command, struct text *out);
/* Watches restore_command. It needs no session, and is called with each tick. */
void archive_tick(struct local *local);
/* A former primary that is to follow an archive first puts its last WAL there. No other node can do
 * that in its place. Then the action goes on with `next`, or it fails. */
void archive_last_wal(struct local *local, local_step *next);
/* PostgreSQL has refused something that a superuser may do. */
void libraries_tell_no_superuser(struct local *local);
/* Call this when the server is gone, or when the daemon ends. */
void libraries_forget(struct local *local);

/* --- edits_uv.c --- */

/* Keeps PG_PROBLEM_EDIT, and the parameters of the daemon in effect. It is called with each answer
 * to the status query. */
void edits_watch(struct local *local);
/* Call this when the server is gone. */
void edits_forget(struct local *local);
/* A reload that has to take effect, even if people have left an error in a file. */
void edits_reload(struct local *local);
/* Call this when `conf` has become the generated postgresql.conf. */
void edits_note_written(struct local *local, const char *conf);
/* The facts tell no more of the lines that were made comments. */
void edits_forget_mended(struct local *local);

/* --- rights_uv.c --- */

/* Warns once if everybody may end all servers. It is called when the watch is connected. */
void rights_check(struct local *local);

/* --- locales_uv.c --- */

/* Sets PG_PROBLEM_LOCALE from time to time. It is called after each status query. */
void locales_watch(struct local *local);
/* Call this when the server is gone. */
void locales_forget(struct local *local);

/* --- measure_uv.c --- */

/* True if the directory was last a primary's. Then it can go on as one, on the same timeline. */
bool measure_was_primary(const struct local *local);

/* Fills in the command that prints the control file. */
void measure_control_spec(const struct local *local, struct run_spec *spec);

void measure_start(struct local *local);
/* A step before any recovery (rules 34 and 35). Recovery takes damaged WAL for the end, and the
 * quick search begins behind most damage. So this reads all WAL since the checkpoint, unless that
 * was done. If it ends earlier, the action fails, and the facts tell the true end. */
void measure_confirm(struct local *local, local_step *next);

/* --- mute_uv.c --- */

/* Call this when a standby that starts has refused a session. */
void mute_watch(struct local *local);
/* Where the segment begins that is replayed or waited for, and its timeline. Needs no session. */
bool mute_read_replay(const struct local *local, struct pg_position *position);
/* Call this before it gets another upstream, or none. */
void mute_forget(struct local *local);
/* Call this when the server is gone. */
void mute_forget_replay(struct local *local);
/* True if its WAL is to be measured, although the server runs. */
bool mute_wants_end(const struct local *local);
/* Call this when the end of WAL was found. */
void mute_take_end(struct local *local);

/* --- missing_uv.c --- */

/* Keeps facts.wal_missing. It is called with each answer to the status query. */
void missing_watch(struct local *local);
/* The same for a server that accepts no connections yet. It is called often. */
void missing_watch_start(struct local *local);
void missing_forget(struct local *local);

/* --- pause_uv.c --- */

/* These two keep facts.replay_blocked up to date. Call the first one with each answer to the status
 * query, and the second one when the control file was read. */
void pause_watch(struct local *local);
void pause_control_is_read(struct local *local);
/* Call this when the server is gone. */
void pause_forget(struct local *local);

/* Resumes replay, which is paused, and continues the action with `next`. The action fails if this
 * would end the server. */
void pause_end(struct local *local, local_step *next);

/* --- guard_uv.c --- */

MUST_CHECK enum status local_guard_open(struct local *local, struct err *err);
void local_guard_close(struct local *local);
void local_guard_configure(struct local *local);
/* Keeps facts.watchdog_failed. It is called with each status of the guard, and each tick. */
void local_guard_judge_watchdog(struct local *local);
/* True if the guard is of another version than the installed one. It runs nothing now, so it is
 * replaced first, and then the action goes on with `next`. */
bool local_renew_guard(struct local *local, local_step *next);

/* --- check_uv.c --- */

/* Call this when settings have changed. Candidates that were made before are not used again. */
void check_start(struct local *local);

/* True if the action has to wait for a check. After the check it continues with `next`. */
bool check_holds_up(struct local *local, local_step *next);

/*
 * Refuses all values that differ from those of `live`, the text of an older postgresql.conf. If the
 * function keeps this text, `live` becomes NULL. False if no value differs.
 */
bool check_go_back(struct local *local, char **live);

/*
 * Finds out whether the server of this node, which has ended, could not listen at its addresses.
 * Then the action goes on with `next`, and local->why_not says why. This trial is without what
 * ALTER SYSTEM has set. If it fails, for whatever reason, local->why_no_trial has the complaint.
 */
void check_listen(struct local *local, local_step *next);

/* The same for the next start of a server that runs, with what ALTER SYSTEM has set and what
 * somebody has written into files by hand. */
void check_restart(struct local *local, local_step *next);

/* Forgets what was found. PostgreSQL will be asked again before the next start. */
void check_forget(struct local *local);

/* What PostgreSQL has refused may be there by now. So check_holds_up() asks it again. */
void check_again(struct local *local);

/* These are for pgparams_input, with a struct check_refused. They tell whether a parameter may be
 * written, and which value replaces one that may not. */
bool check_is_known(const void *refused, const char *name);
const char *check_value_before(const void *refused, const char *name, struct tree *tree);

/* --- address_uv.c --- */

#define ADDRESS_UNTOLD UINT64_MAX /* This guard has not heard of them from us. */

/* There is a connection to a guard: it may have addresses that are not in the settings any more. */
void address_begin(struct local *local);

/* The guard's answer; NULL: it has done so. */
void address_answered(struct local *local, const struct guard_refused *refused);

/* --- lost_uv.c --- */

/* Reads the reports that are there. */
void lost_read(struct local *local);

/* Reports and copies what only this node has behind action.shared_lsn. Then the action goes on with
 * `next`, whether this has succeeded or not. */
void lost_keep(struct local *local, local_step *next);

/* --- recover_uv.c --- */

/*
 * Recovers a restored backup to its target and stops PostgreSQL there. Then the action goes on with
 * `next`, or it fails. `settings` is a map like recovery_conf; NULL: as the files of the backup
 * say.
 */
void recover_begin(struct local *local, const struct node *settings, local_step *next);

/*
 * Recovers a restored backup with all WAL that the archive has, and leaves it a standby. Then the
 * control file is known, and the action goes on with `next`. `restores`: the files of the backup
 * have a restore_command, which counts if the settings have none.
 */
void recover_all(struct local *local, bool restores, local_step *next);

/* --- failed_uv.c --- */

/* Call this if the server has ended before it was up. It ends the action. */
void start_failed(struct local *local);

/* Call this with each answer of the server. The first one after a start shows that the server has
 * come up. */
void start_watch(struct local *local);

/*
 * --- Actions, each begun by local_start(): initdb_uv.c, bootstrap_uv.c, start_uv.c, promote_uv.c,
 * follow_uv.c, tail_uv.c, stop_uv.c, rewind_uv.c, clone_uv.c ---
 */

void action_initdb(struct local *local);
void action_bootstrap_sql(struct local *local);
void action_free(struct local *local);
void action_take_back(struct local *local);
void action_start_standby(struct local *local);
void action_start_primary(struct local *local);
void action_promote(struct local *local);
bool promote_reads_rest(const struct local *local);
/* True while the action PROMOTE runs. */
bool promote_is_under_way(const struct local *local);
void action_follow(struct local *local);
void action_cut(struct local *local);
void action_fetch(struct local *local);
void action_reload(struct local *local);
void action_prepare_stop(struct local *local);
void action_stop(struct local *local);
void action_rewind(struct local *local);
void action_clone(struct local *local);

/* Has a primary archive the timelines that it skipped. It is called with each answer to the status
 * query. */
void promote_archive_skipped(struct local *local);

/* How many segments of WAL a new primary leaves out because of its logical subscribers. If there
 * are too many, no subscriber may go on here. */
uint32_t promote_count_skipped(const struct local *local);
#define PROMOTE_SKIPPED_MAX 64

/*
 * Call it before the server becomes writable. If WAL is to be left out, the next configuration
 * files make clients read only until that is done: a subscriber would take their commits for ones
 * that it has already. Returns whether this is so.
 */
bool promote_hold_writes(struct local *local);

/* Ends START_PRIMARY and PROMOTE: it writes the record and the marker, and reports the position. */
void action_write_marker(struct local *local);

/* Ends INITDB, CLONE and REWIND. Before that, the facts get the present state of the directory. */
void action_end_with_look(struct local *local);

/* PostgreSQL's programs have flags without a value. A script gets the value "true" or "false". */
enum action_options {
    ACTION_OPTIONS_PROGRAM,
    ACTION_OPTIONS_SCRIPT,
};

/* Adds options of the settings as arguments: flags and {option: value}, except those that `skip`
 * names. */
void action_add_options(
    const struct node *options, bool (*skip)(const char *option), enum action_options kind,
    struct run_spec *spec);

/* Begins the plan of a new data directory; `options` are those of the program that makes it. */
void action_plan(struct local *local, const struct node *options);

/* The user as which pg_rewind reads the files of its source. */
const struct conf_user *action_rewind_user(const struct local *local);

/* Tells a program that makes a data directory not to sync it, because files_sync() does this
 * faster. It does nothing on a kernel whose syncfs() reports no errors. */
void action_leave_sync(struct run_spec *spec);

/* Sends SIGHUP to the postmaster. */
void local_signal_reload(struct local *local);

/* --- unconfirmed_uv.c --- */

/* Keeps facts.unconfirmed_commits. It is called after each status query. */
void unconfirmed_watch(struct local *local);

/* --- priority_uv.c --- */

/* The processes that a change of primary needs go first: for a second, and during a promotion. */
void local_raise_priority(struct local *local);
/* Ends that now. False: the kernel has put off a part of it. */
bool local_restore_priority(struct local *local);
/* True for a moment after local_raise_priority(). Queries that only inform people wait then. */
bool local_is_in_haste(const struct local *local);
/* Ends what a daemon before this one may have left of that. */
void local_tidy_priority(struct local *local);

/* --- checkpoint_uv.c --- */

/* Begins a checkpoint on a connection of its own. Only one runs at a time. When it has ended, the
 * result is logged and local->checkpointed is called. */
void checkpoint_begin(struct local *local);
void checkpoint_cancel(struct local *local);
/* Begins the one that a new primary owes, if it is time. It is called after each status query. */
void checkpoint_after_promotion(struct local *local);
/* Finds out whether a server that another daemon has promoted still owes it. */
void checkpoint_take_over(struct local *local);
/* Keeps facts.checkpoint_stuck, and lets no stop wait for such a checkpoint. It is called after
 * each status query. */
void checkpoint_watch(struct local *local);
/* Call this when the server is gone. */
void checkpoint_forget(struct local *local);

/* --- slots_uv.c --- */

void slots_tend(struct local *local);
/* On a primary: NULL if this is not the slot of a member. */
const struct pg_slot *slots_find(const struct local *local, const char *name);

/* --- logical_uv.c --- */

/* True if this slot of the settings is a logical one that this cluster keeps. */
bool logical_is_kept(const struct local *local, const struct conf_slot *slot);

/* Makes the logical slots of a primary, and copies them to a standby. It is called with each answer
 * to the status query. */
void logical_tend(struct local *local);
/* Call this when the server is gone, or when the daemon ends. */
void logical_forget(struct local *local);
void logical_free(struct local *local);

/* --- logical_promote_uv.c --- */

/* Before a start: the copies that PostgreSQL shall find. The caller frees them. */
struct slot_copy *logical_take_copies(struct local *local, uint32_t *count);

/* Before a promotion: takes care that no subscriber can use a slot that lacks something. Then the
 * action goes on with `next`, whether this has succeeded or not. */
void logical_settle(struct local *local, local_step *next);

/* --- sync_uv.c, callback_uv.c --- */

/* Makes sure that commits wait for the standbys that were named last. */
void sync_tend(struct local *local);
/* The same for a standby that lets nobody in, see mute_uv.c. */
void sync_tend_mute(struct local *local);
/* `names` is the synchronous_standby_names in effect. If somebody else has set it, the standbys
 * that were named last are put into effect again. */
void sync_take_back(struct local *local, const char *names);
/* Asks a new session for the names, and puts them into effect again if it has other ones. */
void sync_check_again(struct local *local);
/* Does so because names of somebody else were seen, and sets facts.bypassed_lsn. */
void sync_suspect(struct local *local);
/* Checks again if the newest status shows WAL senders that go by other names. */
void sync_watch(struct local *local);
/* Why every commit waits; "" if they do not, or only for a moment. Call it with each answer to the
 * status query. */
const char *sync_explain(struct local *local);
/* Call this when the server is gone, or when the daemon leaves it. */
void sync_forget(struct local *local);
void callbacks_close(struct local *local);

#endif
