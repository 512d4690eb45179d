/*
 * tests/fake/pg_model.h - a model of a PostgreSQL with its data directory and its guard. It uses
 * the words of pgctl/pgctl.h and keeps the contract of pgctl/local/local_uv.h.
 *
 * WAL is an array of records of one size. Each record has an id that no other record ever had, so
 * the model can compare two histories exactly. PostgreSQL itself compares only timelines and
 * positions, which may be the same although the histories differ. This can happen here too. The
 * guard uses its real core, pgctl/guard/deadline.c. If the daemon dies, the files, the server and
 * the guard stay. A crash of the node ends the server and the guard.
 *
 * The model is pure, except that it uses the heap: time and randomness come from the caller. Only
 * pg_model_tick() reports facts and results, and no other call does. Times are those of the node's
 * clock.
 */
#ifndef PGBATON_TESTS_FAKE_PG_MODEL_H
#define PGBATON_TESTS_FAKE_PG_MODEL_H

#include "base/attr.h"
#include "base/prng.h"
#include "pgctl/guard/deadline.h"
#include "pgctl/pgctl.h"

#define PG_MODEL_RECORD_BYTES 100
#define PG_MODEL_BATCH        64 /* Records in one packet of a WAL sender. */

struct pg_model_record {
    uint64_t id;
    uint32_t timeline;
    uint32_t cluster; /* In the name of that timeline; 0: it has none. */
};

struct pg_model_wal {
    uint64_t count;
    uint64_t space;
    struct pg_model_record *records; /* On the heap. */
};

enum pg_model_server {
    PG_MODEL_GONE,
    PG_MODEL_STARTING,
    PG_MODEL_RECOVERY,
    PG_MODEL_PROMOTING,
    PG_MODEL_WRITABLE,
    PG_MODEL_SHUTTING, /* Fast: no session is left, the checkpoint is to be written and sent. */
    PG_MODEL_QUITTING, /* Immediate: sessions are being ended. */
    PG_MODEL_ORPHANS,  /* The postmaster is gone, its children are not. */
};

/* How long things take, and how often they fail. This stays the same for a whole run. Times are in
 * milliseconds, and the other values are percentages. */
struct pg_model_weather {
    uint32_t start_ms; /* Each span is drawn from a quarter of it to all of it. */
    uint32_t promote_ms;
    uint32_t checkpoint_ms; /* Before a planned stop: any span up to it. */
    uint32_t stop_ms;
    uint32_t kill_ms;
    uint32_t copy_ms;        /* Clone and rewind. */
    uint32_t stream_ms;      /* From a WAL sender to the disk of a standby. */
    uint32_t replay_records; /* In each 10 ms. */
    uint32_t fail_start;
    uint32_t fail_promote;
    uint32_t fail_copy;
    uint32_t fail_cut;
    uint32_t fail_freeze;
    uint32_t hang_stop; /* A stop does not end before the server is killed. */
    uint32_t no_end;    /* The end of WAL cannot be found in the files. */
    uint32_t kill_margin_ms;
};

/* Things that fail for a while, each time the daemon tries them. */
enum pg_model_defect {
    PG_MODEL_NO_START,   /* For example, a file is damaged. */
    PG_MODEL_NO_STOP,    /* A fast stop does not get through. */
    PG_MODEL_NO_PROMOTE, /* The server dies of it. */
    PG_MODEL_DEFECTS,
};

struct pg_model;

/* What the model needs from its surroundings. */
struct pg_model_ops {
    void (*facts)(void *owner, const struct pg_facts *facts);
    void (*done)(void *owner, const struct pg_action_done *done);
    /* The server of another node if it answers, else NULL. 0: the primary outside of the cluster.
     */
    const struct pg_model *(*reach)(void *owner, uint64_t node);
    /* Tells the standbys that are connected to this server. */
    void (*senders)(void *owner, struct pg_facts *facts);
    uint64_t (*new_id)(void *owner);
    /* These are for observers: the guard was armed for the first start or promotion of `epoch`, the
     * server became writable, its fence began, it was frozen or thawed, or a server streams WAL
     * that does not continue its own history. */
    void (*armed)(void *owner, uint64_t epoch);
    void (*writable)(void *owner, uint64_t epoch);
    void (*fenced)(void *owner, uint64_t epoch);
    void (*frozen)(void *owner, uint64_t epoch);
    void (*thawed)(void *owner, uint64_t epoch);
    void (*diverged)(void *owner, uint64_t upstream);
    /* It streams, or is rewound, although it is `torn`. */
    void (*torn)(void *owner);
    PRINTF(2, 3) void (*trace)(void *owner, const char *format, ...);
};

struct pg_model {
    const struct pg_model_ops *ops;
    void *owner;
    const struct pg_model_weather *weather;
    struct prng prng;
    uint64_t now_ms;

    /* Files. */
    enum pg_data data;
    uint64_t system_identifier;
    struct pg_record record;
    struct pg_model_wal wal;
    uint64_t checkpoint;     /* Records behind it are replayed after a crash. */
    uint64_t replayed;       /* Records; for a writable server all. */
    uint32_t known_timeline; /* Newest that any history file names. */
    uint32_t next_cluster;   /* In the name that the next promotion gives its timeline. */
    bool clean;
    bool standby_signal;
    bool was_recovery;               /* The control file says "in recovery". */
    struct pg_high_water high_water; /* The daemon's note. */
    bool notes_high_water;           /* The settings have a synchronous_mode. */
    uint64_t tear; /* The last epoch in which its tables were promoted although they were torn. */
    bool torn; /* It has lost WAL of its own, as its mark shows. Its tables have those changes. */
    /* Its timeline has other WAL than elsewhere: somebody made the standby writable, or it has
     * streamed from a twin of its timeline while its daemon was away. */
    bool split;
    bool has_returned; /* To a snapshot. */
    bool conninfo;
    struct pg_upstream upstream; /* With `conninfo`. */
    bool keeps_old; /* A clone runs. If it does not succeed, this record and this much WAL are back.
                     */
    struct pg_record old_record;
    uint64_t old_count;
    uint64_t room_ms; /* Until then there is no room for old and new files; 0: there is. */

    /* Server. */
    enum pg_model_server server;
    uint64_t start_id;
    uint64_t server_due_ms; /* When its state changes by itself; 0: not. */
    bool will_fail;
    bool observed;
    bool sessions;       /* Some sessions are left that can write. */
    bool writable_start; /* It was started writable, or its promotion was asked for. */
    bool frozen;         /* None of its processes runs. */
    bool stop_hangs;
    bool checkpoint_written; /* SHUTTING. */
    uint64_t replay_ms;
    uint64_t replay_stuck_ms;             /* Until. */
    uint64_t replay_slow_ms;              /* Until. */
    uint64_t sql_stuck_ms;                /* Until. */
    uint64_t defect_ms[PG_MODEL_DEFECTS]; /* Until. */
    enum pg_unfit unfit;                  /* This server lives and cannot serve ... */
    uint64_t unfit_ms;                    /* ... until then. */
    bool received_any;                    /* A receiver brought something since this start. */
    bool unguarded;   /* It is or becomes writable, and no guard has a deadline for it. */
    bool unfound;     /* The daemon does not know of it either, ... */
    uint64_t find_ms; /* ... but will find it at this time. */

    /* Synchronous commits. */
    struct pg_sync sync;      /* In effect. */
    struct pg_sync sync_told; /* What the daemon wants; id 0: it has not said anything yet. */
    uint64_t sync_due_ms;     /* When that comes into effect; 0: it is. */
    bool bypassed;            /* Somebody has emptied the names, and they are not set back yet. */

    /* Receiver. */
    bool receiver;
    bool receiver_stuck; /* It does not end when it is told to. */
    bool streaming;
    uint64_t receiver_heard_ms;
    uint64_t receiver_due_ms;
    uint64_t batch_due_ms; /* 0: nothing on its way. */
    uint64_t batch_from;
    uint32_t batch_count;
    uint32_t batch_timeline; /* Newest one of the sender's. */
    struct pg_model_record batch[PG_MODEL_BATCH];
    const void *sender;       /* The owner of the server that the receiver is connected to, ... */
    uint64_t sender_start_id; /* ... and which start of it. */
    uint64_t source_start_id; /* The start of the server that a clone or a rewind copies. */

    /* Guard. */
    bool guard_up;
    struct deadline guard;
    uint64_t guard_wake_ms;
    uint64_t guard_timer_ms;             /* When the kernel kills the guard. */
    uint64_t guard_paused_ms;            /* It is stopped until then; 0: it runs. */
    struct deadline_event guard_waiting; /* A renewal that it will find when it runs again. */
    struct deadline_event order_waiting; /* The same for a hold or a thaw. */
    bool has_freezer;                    /* What it starts has a cgroup. The owner sets this. */
    uint64_t wall_ahead_ms; /* Of the wall clock. Only a guard with a freezer looks at it. */
    uint64_t kill_due_ms;   /* Every process is gone; 0: nobody kills. */
    uint64_t fenced_told;   /* As told to the owner. */

    /* The daemon's side. It is lost when the daemon ends. */
    bool attached;
    uint64_t look_ms; /* When the data directory will have been looked at; 0: it is known. */
    uint64_t poll_ms;
    uint64_t measure_ms; /* When the end of WAL is known; 0: nobody looks. */
    bool closely;
    bool was_up;
    bool stop_asked;
    uint64_t seen_start_id;
    bool has_news; /* The guard has done something since the daemon was told the facts. */
    struct pg_facts facts;
    struct pg_facts facts_told;
    bool busy;
    struct pg_action action;
    uint32_t step;
    uint64_t step_ms;
    uint64_t begun_ms;
    uint32_t done_count;
    struct pg_action_done dones[4];
};

static inline uint64_t pg_model_lsn(uint64_t count)
{
    return 1000 + PG_MODEL_RECORD_BYTES * count;
}

/* Begins with an empty data directory. The memory belongs to the caller, and `weather` and `ops`
 * are borrowed. */
void pg_model_init(
    struct pg_model *model, const struct pg_model_ops *ops, void *owner,
    const struct pg_model_weather *weather, uint64_t seed, uint64_t now_ms);
void pg_model_deinit(struct pg_model *model);

/* A daemon starts or ends. The server and the guard keep running. */
void pg_model_attach(struct pg_model *model, uint64_t now_ms);
void pg_model_detach(struct pg_model *model);

/* Requests of the daemon, as in local_uv.h. */
void pg_model_start(struct pg_model *model, const struct pg_action *action, uint64_t now_ms);
void pg_model_renew(
    struct pg_model *model, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms,
    uint64_t now_ms);
void pg_model_order(struct pg_model *model, const struct pg_order *order, uint64_t now_ms);
void pg_model_watch_closely(struct pg_model *model, bool closely);
void pg_model_set_sync(struct pg_model *model, const struct pg_sync *sync, uint64_t now_ms);

/* Time has passed. Call this when pg_model_wake_ms() is reached, or earlier. */
void pg_model_tick(struct pg_model *model, uint64_t now_ms);
uint64_t pg_model_wake_ms(const struct pg_model *model);
/* The same for the guard and the server alone, while the daemon is stopped. */
void pg_model_tick_apart(struct pg_model *model, uint64_t now_ms);
uint64_t pg_model_wake_apart_ms(const struct pg_model *model);

/* True if the server could acknowledge a commit now. */
bool pg_model_can_acknowledge(const struct pg_model *model);
/* True if a process is left of a server that was started writable or is being promoted. */
bool pg_model_has_writable_process(const struct pg_model *model);
/* True if the server was started without its guard, or has outlived it. Then no lease protects from
 * it. */
bool pg_model_is_unguarded(const struct pg_model *model);
/* Writes a record and returns its id, or 0 if no server can take it. */
uint64_t pg_model_commit(struct pg_model *model);
/* True if as many standbys have the record as the primary waits for. Then its commit is
 * acknowledged. */
bool pg_model_is_replicated(const struct pg_model *model, uint64_t at, uint64_t id);
bool pg_model_contains(const struct pg_model *model, uint64_t at, uint64_t id);
/* True if one WAL is the beginning of the other. */
bool pg_model_same_history(const struct pg_model *a, const struct pg_model *b);
uint32_t pg_model_timeline(const struct pg_model *model);

/* Faults. */
void pg_model_crash_node(
    struct pg_model *model, uint64_t now_ms); /* The node starts again at once. */
void pg_model_crash_server(struct pg_model *model, uint64_t now_ms); /* All processes at once. */
void pg_model_kill_postmaster(struct pg_model *model, uint64_t now_ms);
/* Somebody starts the stopped server without the daemon and the guard. If there is no signal file,
 * it becomes writable. If it cannot be started, nothing happens. */
void pg_model_start_by_hand(struct pg_model *model, bool remove_signal, uint64_t now_ms);
/* The server follows the names that were set last, and the facts do not show it yet. */
void pg_model_reload_sync(struct pg_model *model);

/* As ALTER SYSTEM SET synchronous_standby_names = '' and a reload do, if commits wait for some. */
void pg_model_empty_sync_names(struct pg_model *model);
void pg_model_stick_sql(struct pg_model *model, uint64_t until_ms);
void pg_model_stick_replay(struct pg_model *model, uint64_t until_ms);
/* A standby replays one record in a second. */
void pg_model_slow_replay(struct pg_model *model, uint64_t until_ms);
void pg_model_spoil(struct pg_model *model, enum pg_model_defect defect, uint64_t until_ms);
/* The server lives, but nobody can log in. Open sessions continue. */
void pg_model_make_unfit(struct pg_model *model, enum pg_unfit unfit, uint64_t until_ms);
/* The guard is stopped until this time, as by SIGSTOP; 0: it runs again. */
void pg_model_pause_guard(struct pg_model *model, uint64_t until_ms);
/* The wall clock is this far ahead of the boot clock from now on. That wakes the guard. */
void pg_model_set_wall_clock(struct pg_model *model, uint64_t ahead_ms);
void pg_model_kill_guard(struct pg_model *model, uint64_t now_ms);
/* The WAL loses up to `count` records at its end, but none before `least_lsn`. No server may run.
 */
void pg_model_lose_wal(struct pg_model *model, uint64_t count, uint64_t least_lsn);
/* The WAL and the high-water mark go back to `lsn`, and then the server has written `count` other
 * records. No server may run. */
void pg_model_return_to_snapshot(struct pg_model *model, uint64_t lsn, uint64_t count);
/* The frozen server, and what its daemon knows of it, go back to their first `count` records. */
void pg_model_return_with_memory(struct pg_model *model, uint64_t count);
void pg_model_wipe(struct pg_model *model); /* Empties the data directory. No server may run. */
/* Somebody removes pgbaton.record from the data directory, and the daemon makes a new one. */
void pg_model_remove_record(struct pg_model *model);
/* Replaces the data directory by that of another cluster. No server may run. */
void pg_model_replace(struct pg_model *model);
/* Replaces the data directory by a new copy of that of `from`. No server may run. */
void pg_model_copy(struct pg_model *model, const struct pg_model *from);

/* Makes this the primary of another cluster: a copy of the first `count` records of `from`, and
 * then a promotion. It needs no ticks and no daemon. */
void pg_model_found(struct pg_model *model, const struct pg_model *from, uint64_t count);

const char *pg_model_server_name(enum pg_model_server server);

/* Somebody has promoted a copy of the cluster, and this standby gets `count` records of its
 * timeline from an archive. An archive has only one history for each timeline, so each copy has
 * another `number`, from 1. */
void pg_model_replay_test_copy(struct pg_model *model, uint32_t number, uint64_t count);
bool pg_model_has_test_copy(const struct pg_model *model);
void pg_model_mark_forked(struct pg_model *model);

#endif
