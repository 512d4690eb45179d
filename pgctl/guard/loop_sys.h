/*
 * pgctl/guard/loop_sys.h - the main loop of the guard. It waits for requests, for the end of
 * processes, and for deadlines.
 */
#ifndef PGBATON_PGCTL_GUARD_LOOP_SYS_H
#define PGBATON_PGCTL_GUARD_LOOP_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "pgctl/guard/address_sys.h"
#include "pgctl/guard/cgroup_sys.h"
#include "pgctl/guard/clients_sys.h"
#include "pgctl/guard/deadline.h"
#include "pgctl/guard/rings_sys.h"
#include "pgctl/guard/server_sys.h"
#include "pgctl/guard/tree_sys.h"
#include "pgctl/guard/watchdog_sys.h"

struct loop_options {
    const char *socket_path;
    uint64_t kill_margin_ms; /* The killing begins at least this long before the end. */
    bool want_realtime;
    bool want_cgroup;
    struct cgroup cgroup; /* For PostgreSQL. The caller closes it. */
    pid_t reaper_pid;     /* 0: there is none. */
    struct address *address;
    int watchdog_shelf[2];
};

/* Everything that the guard has. It is made once, about 100 KiB, so that nothing is allocated
 * later. */
struct loop {
    struct deadline core;
    struct server server;
    struct tree tree;
    struct cgroup cgroup;
    struct rings rings;
    struct watchdog watchdog;
    struct address *address;
    struct clients clients;
    bool address_waits; /* The addresses were removed for a freeze, and come back with the thaw. */
    pid_t reaper_pid;
    uint64_t kill_margin_ms;
    uint64_t timed_epoch; /* The last epoch in whose fence a sweep was measured. */
    int signal_fd;
    int timer_fd;
    int clock_fd;         /* It becomes readable when somebody sets the wall clock. */
    uint64_t timer_fd_ms; /* The time to which it is set. */
    uint64_t wake_ms;
    bool exit;
    uint32_t tree_count;
    bool swept; /* A sweep has killed, and the core must still be told. */
    struct tree_count sweep;
    /* The client that waits for the answer to a start; serial 0: none. */
    uint64_t starter_serial;
    uint32_t starter_request;
    struct guard_message message; /* First the incoming message, then the outgoing one. */
    struct guard_message answer;
    uint8_t bytes[GUARD_BYTES_MAX];
    uint8_t told[1024]; /* The last status that all clients got, without its deadline. */
    size_t told_size;
};

/* The status is REFUSED if there is already a guard. */
MUST_CHECK enum status loop_open(
    struct loop *loop, const struct loop_options *options, struct err *err);

/* Runs until the guard is told to exit and no process of PostgreSQL is left. */
void loop_run(struct loop *loop);

void loop_close(struct loop *loop);

#endif
