/*
 * pgctl/guard/deadline.h - the decisions of the guard: what may start, and when everything must
 * end. Pure.
 *
 * An event with the time goes in, and the next actions come out. Deadlines that have passed are
 * handled before the event. So if the guard was stopped, a renewal that waited in the socket comes
 * too late, as it should.
 *
 * A writable start or a promotion arms an epoch. Each epoch can be armed only once, and it must be
 * higher than every epoch before it. An epoch is over for good when its PostgreSQL is gone or when
 * the next epoch is armed. The guard remembers nothing after its own end. The log of the caller
 * knows which epochs it may still use.
 *
 * While the cluster is paused, the guard is free: it has no deadline, and users may end and start
 * the PostgreSQL of the epoch as they like. Afterwards the same epoch is armed again. A guard that
 * was armed again does not become free for the same pause and epoch. Neither does one whose
 * PostgreSQL does not run, or was started by somebody else, unless the files say that they were
 * left to users in this epoch (rule 27).
 *
 * With a hold, the fence freezes PostgreSQL instead of stopping it, and so does a jump of the wall
 * clock. A frozen server runs again only after a THAW that names the newest freeze (rule 37).
 * Whatever else ends the freeze is a SIGKILL, and counts as the fence of its epoch.
 */
#ifndef PGBATON_PGCTL_GUARD_DEADLINE_H
#define PGBATON_PGCTL_GUARD_DEADLINE_H

#include <stdbool.h>
#include <stdint.h>

#include "pgctl/guard_proto.h"

enum deadline_event_kind {
    DEADLINE_EVENT_TICK,
    DEADLINE_EVENT_START,
    DEADLINE_EVENT_ADOPT,
    DEADLINE_EVENT_PROMOTED,
    DEADLINE_EVENT_RENEW,
    DEADLINE_EVENT_HOLD,
    DEADLINE_EVENT_THAW,
    DEADLINE_EVENT_FREE, /* The cluster is paused: drop the deadline until it is armed again. */
    DEADLINE_EVENT_STOP,
    DEADLINE_EVENT_SHUTDOWN,       /* Exit if nothing runs. */
    DEADLINE_EVENT_LEAVE,          /* The guard got SIGTERM: stop PostgreSQL and exit. */
    DEADLINE_EVENT_SERVER_GONE,    /* The postmaster has ended. */
    DEADLINE_EVENT_TREE,           /* The processes of PostgreSQL were counted. */
    DEADLINE_EVENT_FREEZER_FAILED, /* The freeze or thaw of the last update did not happen. */
};

/* Fields that the kind of event does not need are 0. */
struct deadline_event {
    enum deadline_event_kind kind;
    uint64_t now_ms;
    uint64_t wall_ms; /* The wall clock at that moment; 0: it is not watched. */
    uint64_t epoch;
    uint64_t pause;  /* FREE */
    uint64_t freeze; /* THAW */
    bool ends_free;  /* FREE: from now on it is not free for this pause any more. */
    bool recorded;   /* FREE: the files were left to users before, whatever the guard knows. */
    struct guard_deadline deadline; /* Of the lease, or of the hold. */
    enum guard_start_mode start_mode;
    enum guard_stop_mode stop_mode;
    bool by_signal;      /* SERVER_GONE: it crashed or was killed, so its children still run. */
    uint32_t tree_count; /* TREE */
    bool all_signalled;  /* TREE: none of the processes will ever run its own code again. */
};

/* Tests and the status may read this struct. Only deadline_*() may write it. */
struct deadline {
    enum guard_phase phase;
    uint64_t now_ms;
    uint64_t kill_margin_ms; /* The killing begins at least this long before the end. */
    uint64_t limit_ms;       /* The longest lease that is accepted. */
    uint64_t armed_epoch;
    struct guard_deadline armed;
    uint64_t lease_ms;          /* How long the lease still ran when the guard last heard of it. */
    struct guard_deadline hold; /* Of the armed epoch; 0: there is none. */
    struct guard_freeze freeze;
    bool watches_clocks;
    int64_t wall_ahead_ms; /* Wall clock minus boot clock, at the last event. */
    uint64_t highest_epoch;
    uint64_t ended_epoch;
    bool is_free;
    uint64_t free_epoch; /* The epoch and the pause for which it is free, or was the last time. */
    uint64_t free_pause;
    uint64_t fenced_epoch;
    uint64_t fenced_ms;
    uint64_t gone_ms;
    uint64_t sweep_ms;     /* When SWEEPING becomes KILLING. */
    uint64_t next_kill_ms; /* When KILLING kills again. */
    bool needs_thaw;       /* The cgroup was frozen, and stays so while its processes are killed. */
    bool adopted;
    bool all_signalled;
    bool leaving;
};

/* What the caller must do now, in the order of the fields, and when it must call again at the
 * latest. */
struct deadline_update {
    enum guard_refusal refusal; /* Why the request was refused. Then it has changed nothing. */
    bool freeze; /* Freeze all processes. If that fails, do nothing else but report it. */
    bool kill;   /* Send SIGKILL to all processes, then report EVENT_TREE. */
    bool signal; /* Send the signal of `signal_mode` to the postmaster. */
    enum guard_stop_mode signal_mode;
    uint64_t timer_ms; /* When the kernel must kill the guard itself; TIME_NEVER: not at all. */
    bool watchdog;     /* True if the watchdog must be open. */
    bool feed;         /* A lease or the hold of a frozen server has begun or was renewed. */
    bool thaw;         /* The cgroup may run again: under a new lease, or because it is empty. */
    bool exit;
    uint64_t wake_ms; /* TIME_NEVER if only an event can change anything. */
};

void deadline_init(struct deadline *deadline, uint64_t now_ms, uint64_t kill_margin_ms);

/* Sets how long before the end the killing begins. Call it when you know how long a sweep takes. */
void deadline_set_kill_margin(struct deadline *deadline, uint64_t kill_margin_ms);

/* From now on no deadline is accepted that is further away than `lease_ms`. */
void deadline_set_limit(struct deadline *deadline, uint64_t lease_ms);

/* Says whether PostgreSQL can be frozen. If it cannot, a hold changes nothing. */
void deadline_set_freezer(struct deadline *deadline, bool works);

/* Says what deadline_step() would answer to this request. */
enum guard_refusal deadline_check(
    const struct deadline *deadline, const struct deadline_event *event);

/* True while PostgreSQL may serve under this epoch or, without having ended, under a later one. A
 * frozen one does not. */
bool deadline_serves(const struct deadline *deadline, uint64_t epoch);

/* `event->now_ms` must never go back. */
void deadline_step(
    struct deadline *deadline, const struct deadline_event *event, struct deadline_update *update);

#endif
