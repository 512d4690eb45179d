/*
 * cli/pgbouncer/watch.h - when the watcher closes and opens the port of PgBouncer. Pure.
 *
 * Drivers take the next host if a port is closed, and mostly not after an error of PgBouncer's. So
 * a PgBouncer that cannot serve must close its port. But that ends its sessions, so the cause must
 * belong to this node. A cause that all nodes share closes nothing.
 */
#ifndef PGBATON_CLI_PGBOUNCER_WATCH_H
#define PGBATON_CLI_PGBOUNCER_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#define WATCH_PATIENCE_MS 10000
/* For a PgBouncer that leads to the wrong server and has not served yet, as after a boot. */
#define WATCH_FIRST_PATIENCE_MS 2000

/* What a client of this PgBouncer meets. */
enum watch_way {
    WATCH_WAY_UNKNOWN,   /* PgBouncer does not run, or the watcher cannot look. */
    WATCH_WAY_WRITES,    /* Its server is a primary. The pool may be busy. */
    WATCH_WAY_READS,     /* Its server is in recovery. */
    WATCH_WAY_PAUSED,    /* By the daemon, or by hand. */
    WATCH_WAY_HANGS,     /* PgBouncer does not even answer on its console. */
    WATCH_WAY_UNREACHED, /* A connection to its server fails with an error. */
    WATCH_WAY_SILENT,    /* It times out: packets are lost, or the accept queue is full. */
    WATCH_WAY_CROWDED,   /* Its server is full, slow or starting. */
    WATCH_WAY_REFUSED,   /* The login at its server fails. */
};

/* What the members say. */
enum watch_leader {
    WATCH_LEADER_UNKNOWN,   /* Too few of their machines answer: this one is cut off. */
    WATCH_LEADER_NONE,      /* Nobody serves. */
    WATCH_LEADER_THERE,     /* The leader is the server of this PgBouncer. */
    WATCH_LEADER_ELSEWHERE, /* It is another one. */
};

struct watch_look {
    enum watch_way way;
    /* The rest counts only if watch_needs_members(). */
    enum watch_leader leader;
    bool is_standby_cluster;
    bool has_daemon; /* This node's daemon runs and is a member, so it keeps PgBouncer's files. */
    /* These count only for WATCH_WAY_SILENT and WATCH_LEADER_THERE. */
    bool leader_answers; /* The port of its REST API answers, at the address of its server. */
    bool has_traffic;    /* PgBouncer has heard from its server since the last look. */
};

/* Begin with zeros, and with `is_closed` as the last watcher has left it. */
struct watch {
    bool is_closed;
    bool has_served;
    uint32_t bad_count; /* Of the last looks in a row. */
    uint64_t bad_ms;    /* The first of them. */
};

enum watch_act {
    WATCH_LEAVE,
    WATCH_CLOSE,
    WATCH_OPEN,
};

bool watch_needs_members(enum watch_way way);

/* The caller changes `is_closed` when it has carried the act out. Until then the act is repeated.
 */
enum watch_act watch_step(struct watch *watch, const struct watch_look *look, uint64_t now_ms);

/* How long to rest before the next look. `closed_ms` is for how long the port has been closed. */
uint64_t watch_rest_ms(uint64_t closed_ms);

#endif
