/*
 * pgctl/local/local_impl_uv.h - what the files of this folder share. Only they include it.
 * README.md shows their layers.
 *
 * An action is a chain of steps. Each step starts one thing that takes time: work on files in a
 * worker thread, a child program, a query, a request to the guard, or the wait for a condition. The
 * step also names the function that continues afterwards, or a table does; see step_begin().
 *
 * Every step belongs to the generation of its action. If the action has ended or was cancelled, the
 * result of a step that is still running is ignored. Facts may change at any time. The owner gets
 * them together, once per turn of the loop.
 *
 * State that one file owns is in a struct of that file, see LOCAL_STATES. What several files share
 * is here, and lives as long as the daemon unless it is in `up`, `start` or `awaits`.
 */
#ifndef PGBATON_PGCTL_LOCAL_LOCAL_IMPL_UV_H
#define PGBATON_PGCTL_LOCAL_LOCAL_IMPL_UV_H

#include <uv.h>

#include "conf/conf.h"
#include "conf/pgparams.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/format/slot_state.h"
#include "pgctl/format/wal.h"
#include "pgctl/guard_client_uv.h"
#include "pgctl/local/local_uv.h"
#include "pgctl/os/run_uv.h"
#include "pgctl/sql/facts_pq.h"
#include "pgctl/sql/sql_uv.h"
#include "pgfiles/controldata.h"

#define LOCAL_TICK_MS    1000 /* Normally. */
#define LOCAL_POLL_MS    10
#define LOCAL_QUERY_MS   3000  /* Deadline of a small query. */
#define LOCAL_PROGRAM_MS 20000 /* Deadline of a program that only looks. */

/* Without a logging collector PostgreSQL writes where the daemon does. */
#define LOCAL_SEE_LOG "see the last lines of its log, or of pgbaton's log, for the reason"

typedef void guard_next(struct local *local, const struct guard_refused *refused);
typedef void local_step(struct local *local);

/* Settings of another PostgreSQL may have many that this one does not know. */
#define CHECK_REFUSED_MAX 424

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

/* What is known while one server runs. It is zeroed when this server is gone. */
struct local_up {
    struct facts_pq memory;
    bool was_up;    /* This start has accepted connections. */
    bool is_locked; /* A standby without upstream whose sessions hang; see mute_standby_uv.c. */
    int64_t control_mtime_ns;
};

/* What holds from one start of the server to the next one, which zeroes it. */
struct local_start {
    bool by_tcp;          /* The server refuses us at its socket. */
    bool locked_out;      /* The server does not let the daemon's role in. */
    uint64_t let_in_ms;   /* When local_let_in() last wrote; 0: never. */
    uint64_t template_ms; /* We use template1 since then, because the database of the settings
                             cannot be used. 0: we use the database of the settings. */
    bool stop_asked;
    int32_t stale_receiver; /* Pid of a receiver from before the last FOLLOW. */
    bool checkpoint_due; /* This server was promoted, and its checkpoint was not requested yet. */
    bool stays_closed;   /* A foreign server was ended. The next one has to be ours. */
};

/* What the running action waits for. It is zeroed when the action ends or is cancelled. */
struct local_awaits {
    local_step *const *steps; /* The rest of its table; see step_begin(). */
    local_step *measured;     /* Called when a measurement has ended. */
    local_step *checked;      /* Called when a check has ended. */
    local_step *tried;        /* Called when check_listen() or check_restart() has ended. */
    local_step *checkpointed; /* Called when a checkpoint has ended. */
    local_step *lost_next;    /* Called when lost transactions are kept. */
    uint32_t guard_request;   /* The request of the action; 0: none. */
    local_step *work_next;    /* Called when its own connection is open. */
    local_step *work_else;    /* Called if there is no connection; NULL: the action fails. */
    uint64_t work_ms;         /* Since when the connection is tried. */
    local_step *renewed;      /* Called when the guard was replaced, ... */
    uint64_t renew_ms;        /* ... which began then. */
    bool hurry;               /* The server is about to be promoted, so nothing may delay replay. */
    bool holds_writes;        /* Clients are read only for now, see promote_hold_writes(). */
};

/*
 * The files with state of their own. Each defines its struct and writes LOCAL_STATE(name) below it.
 * local_open() makes the struct, filled with zeros, and it lives as long as the daemon.
 */
/* clang-format off */
#define LOCAL_STATES(X) \
    X(addresses) X(archiving) X(restore_look) X(callbacks) X(catch_up) X(check) X(checkpoint) \
    X(compare) X(crash) X(extensions) \
    X(backup) X(clients) X(doubts) X(file_copy) X(resent_wal) X(segment_end) \
    X(conf_files) X(demotion_wal) X(dynamic_copy) X(edits) X(failed_start) X(follow) X(guard_link) \
    X(held) X(high_water) X(keep_out) X(wal_start) X(libraries) X(logical) X(look) X(lost) \
    X(make_room) X(measure) X(member_list) X(passwords) X(replica_slots) X(slot_record) \
    X(missing) X(monitors) X(mute) X(own_sessions) X(priority) X(probe) X(promotion) X(receiver) \
    X(progress) X(push_look) X(space_look) X(tablespaces) X(slot_drop) X(slot_space) \
    X(by_hand) X(hba_state) X(inherit) X(inheritance) X(installed) X(sort_order) X(subscriptions) \
    X(bans) \
    X(records) X(recovery) X(replay) X(replay_pause) X(reports) X(rewind) X(rights) X(room) \
    X(sessions) X(sighting) X(signals) X(slot_keeping) X(steps) X(stop) X(sync_names) X(tail) \
    X(effects) X(unconfirmed) X(warm) X(watcher) X(children)
/* clang-format on */
#define LOCAL_STATE(name) const size_t name##_state_bytes = sizeof(struct name)
#define X(name)           extern const size_t name##_state_bytes;
LOCAL_STATES(X)
#undef X

struct local {
    uv_loop_t *loop;
    const struct conf *conf;
    const struct local_events *events;
    void *owner;
    const struct local_roof *roof;
    bool closing;
    uint32_t holds; /* Handles, jobs, runs and connections that must end before `closed`. */
    char guard_path[FILES_PATH_SIZE];

    /* Settings in effect; set by local_take_settings(). */
    struct conf_postgresql pg;
    struct conf_dynamic dynamic;
    struct tree tree; /* For values that are made from the settings and then printed. */
    void *tree_memory;
    struct files files; /* They are set once. A change of these paths needs a restart. */
    bool following;     /* `upstream` goes into the files; see local_follow(). */
    bool restore_ends;  /* Its restore_command has ended the server, and is left out. */
    /* While restore_put_off() leaves restore_command out: when WAL last came. Otherwise 0. */
    uint64_t put_off_ms;
    bool restore_hangs; /* Its restore_command has held up a change of primary, and is left out. */
    char *rest_command; /* Reads the archive of the site that we have followed; see promote_uv.c. */
    struct pg_upstream upstream;
    struct pg_sync sync; /* For which standbys commits are to wait; id 0: nobody has said so yet. */
    char wanted[FACTS_PQ_WANTED_SIZE]; /* See facts_pq_settings_query(). */
    bool wanted_changed;               /* Since the last query was sent. */

    /* Guard. */
    struct guard_client guard;
    uint64_t lease_ms;      /* The longest lease; 0: not known yet. */
    bool adopt_tried;       /* We have looked for a server that the guard did not start. */
    uint32_t adopt_request; /* Until its answer comes, a status without a server means nothing. */
    struct guard_status status;
    uint64_t guard_generation;
    guard_next *guard_next;

    /* Facts. */
    struct pg_facts facts;
    uv_timer_t flush;

    /* Watch. */
    uv_timer_t tick;
    uint64_t eager_ms; /* See watch_eagerly(). */
    bool closely;
    struct files_socket socket; /* Of the server. */
    uint64_t opened_wall_ms;    /* When this daemon was started. */
    char socket_trouble[160];   /* Why the server refuses us at its socket. */
    struct sql *watch;
    uint64_t hang_ups; /* How often `watch` was closed. Its queries get no answer then. */
    bool watch_up;
    bool edits_running;  /* The question of edits_uv.c, or the work that follows from its answer. */
    bool watch_refused;  /* The server lives but refused us, so we wait before we try again. */
    bool cut;            /* No receiver may run: after a CUT, or before the first FOLLOW. */
    uint64_t query_ms;   /* When the last status query succeeded. */
    struct clone *clone; /* Private to clone_uv.c, on the heap; NULL before the first clone. */
    bool was_mute;       /* It let nobody in when its promotion began. */
    uint64_t first_sync_id; /* The pg_sync with which the server was started. */
    uint64_t reloaded_ms;   /* When we last asked for a reload. */
    /* What the last promotion did not inherit, until the new primary has renewed the record. */
    uint32_t missed_parameters;

    /* The data directory. */
    uint64_t mount_id; /* Of the last look; see files_check_mount(). */
    enum files_signal signal;
    bool wants_recovery; /* See files_look. */
    bool is_own_backup;  /* That backup was made by a clone or a rewind, or has got its own id. */
    bool is_backup; /* It is first started as a standby, even if the control file says otherwise. */
    /* The server was started or promoted, and standby.signal may still be missing. Before its end
     * is reported, the file has to be there, and we have to know that nobody else has started a
     * server meanwhile. */
    bool unprotected;
    bool is_free; /* PostgreSQL is left to its users, see free_uv.c. */
    bool conninfo_in_files;
    uint32_t data_version; /* Of PostgreSQL, as 15; 0 unknown. local_set_version() sets it. */
    bool control_known;
    struct controldata control;

    /* Settings on trial. */
    struct check *checks;         /* The one that runs, and those that wait behind it. */
    struct check_refused refused; /* What the last of these checks has refused. */
    bool went_back;               /* The settings are those of an older start, see failed_uv.c. */
    bool comes_up;                /* We have started it, and it has not answered yet. */
    uint64_t sound; /* The hash of the last candidate with which PostgreSQL would start. */
    /* What a trial or a checkpoint has found; "" if the server could listen, start and let us in.
     */
    char why_not[PG_TEXT_SIZE];
    char why_no_trial[PG_TEXT_SIZE]; /* See check_listen(). */

    /* Action. */
    bool busy;
    struct pg_action action;
    bool next_waits; /* The current action is being cancelled for `next`. */
    struct pg_action next;
    uint64_t generation;     /* From 1. */
    struct job *job_first;   /* The one that runs, and those that wait behind it. */
    uint32_t jobs_in_flight; /* Jobs of actions, even of actions that have ended. */
    struct job *job_last;
    struct run *run;
    uv_timer_t poll;
    uint64_t step_ms; /* Notes of the running action, down to last_replayed. */
    uint32_t attempt;
    bool recovery_seen;        /* START_PRIMARY: the server has read its signal files. */
    uint64_t promised_for_lsn; /* PROMOTE: the WAL was received up to here. */
    uint64_t kept_lsn;         /* The last promotion that was checked has replayed up to here. */
    uint64_t last_replayed;
    struct sql *work;
    struct pg_record record; /* Its value after all jobs. The facts have the synced one. */
    bool rewind_has_marked;  /* The directory is marked as partial. */
    bool rewind_restores;    /* pg_rewind may fetch WAL by the restore_command. */

    struct files_plan plan; /* Of the data directory that is being made. */
    uint32_t remote_turn;   /* Which host of the primary outside the next action asks. */
    uint32_t remote_timeline;
    uint64_t remote_lsn; /* Where its WAL ended when it was first asked, or where it leaves ours. */
    bool has_checkpointed; /* The checkpoint before a stop has succeeded. */
    void (*remote_next)(struct local *local);
    uint32_t next_method; /* Of the methods to clone. 0 again when the node streams. */

    /* The slots that the server should have. */
    struct pg_slots slots;
    bool slots_known;
    bool slots_running;
    uint64_t slots_ms;

    struct local_up up;
    struct local_start start;
    struct local_awaits awaits;

#define X(name) struct name *name;
    LOCAL_STATES(X)
#undef X
};

#endif
