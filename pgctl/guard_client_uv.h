/*
 * pgctl/guard_client_uv.h - the daemon's connection to the guard. It comes back by itself.
 *
 * The client connects to the Unix socket of the guard and tries again every 50 ms, for ever. It is
 * up when the guard has sent its status. While it is not up, requests are not sent and get the
 * number 0. The messages of the guard come as events, never from inside a call of the owner.
 *
 * A request that was sent gets exactly one answer, unless the connection is lost first. Then the
 * status that comes with the next connection shows what happened (start_id, armed_epoch).
 *
 * The buffer of the socket has room for hundreds of renewals. If it is full, the guard does not
 * run. Then the connection is dropped, and the owner gets the event `down`. The process must ignore
 * SIGPIPE, like every program that uses the streams of libuv.
 */
#ifndef PGBATON_PGCTL_GUARD_CLIENT_UV_H
#define PGBATON_PGCTL_GUARD_CLIENT_UV_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/status.h"
#include "pgctl/guard_proto.h"

struct guard_client_events {
    /* The guard has answered; its status follows at once. */
    void (*up)(void *owner);

    /*
     * The connection was lost, or an attempt to connect failed. NOT_FOUND: no guard listens, so the
     * owner may start one. INVALID: the guard speaks another version of the protocol.
     */
    void (*down)(void *owner, const struct err *err);

    /* The status has changed, or somebody asked for it. It is valid during the call. */
    void (*status)(void *owner, const struct guard_status *status);

    /* The answer to the request with this number. `refused` is NULL if the guard accepted it. */
    void (*answer)(
        void *owner, uint32_t request, enum guard_type type, const struct guard_refused *refused);

    /* A guard that this client started has ended. Exit code 3: another guard has the lock. */
    void (*exited)(void *owner, int64_t exit_code, int term_signal);

    /* This comes after guard_client_close(). Now the struct may be freed. */
    void (*closed)(void *owner);
};

enum guard_client_state {
    GUARD_CLIENT_WAITING,
    GUARD_CLIENT_CONNECTING,
    GUARD_CLIENT_GREETING, /* Connected; no status yet. */
    GUARD_CLIENT_UP,
    GUARD_CLIENT_RESETTING,
};

/* The struct must not move while it is open. */
struct guard_client {
    uv_timer_t retry;
    uv_pipe_t pipe;
    uv_connect_t connect;
    uv_process_t process;
    const struct guard_client_events *events;
    void *owner;
    enum guard_client_state state;
    bool closing;
    bool process_open; /* The handle of a started guard is in use. */
    uint32_t handles_open;
    uint32_t last_request;
    struct err down_err; /* Why it is RESETTING. */
    char path[GUARD_PATH_MAX];
    size_t filled;
    uint8_t bytes[GUARD_BYTES_MAX];
    struct guard_message message;
};

/* `events` is borrowed until `closed`. The status is INVALID if `path` is too long. */
MUST_CHECK enum status guard_client_open(
    struct guard_client *client, uv_loop_t *loop, const char *path,
    const struct guard_client_events *events, void *owner, struct err *err);

/* Ends the connection, but not the guard. The event `closed` follows. */
void guard_client_close(struct guard_client *client);

bool guard_client_is_up(const struct guard_client *client);

/* How to start a guard. */
struct guard_spawn {
    const char *program;     /* Path of pgbaton-guard. */
    uint64_t kill_margin_ms; /* 0: the default of the guard. */
    bool no_realtime;
    bool no_cgroup;
    int out_fd; /* The stdout and stderr of guard and PostgreSQL; -1: those of the caller. */
    int err_fd;
};

/*
 * Starts a guard for the socket of this client. The guard has its own session, so that it outlives
 * the caller. If a guard that was started here still runs, the function does nothing. The client
 * connects by itself.
 */
MUST_CHECK enum status guard_client_spawn(
    struct guard_client *client, const struct guard_spawn *spawn, struct err *err);

/*
 * These send requests. guard_proto.h says what they mean. Each returns the number that the answer
 * will have, or 0 if the request was not sent. The answer to a start comes when the program runs,
 * or when it is known that it cannot run.
 */
uint32_t guard_client_start(struct guard_client *client, const struct guard_start *start);
uint32_t guard_client_adopt(struct guard_client *client, const struct guard_adopt *adopt);
uint32_t guard_client_promoted(
    struct guard_client *client, uint64_t epoch, struct guard_deadline deadline);
uint32_t guard_client_renew(
    struct guard_client *client, uint64_t epoch, struct guard_deadline deadline);
uint32_t guard_client_hold(struct guard_client *client, const struct guard_hold *hold);
uint32_t guard_client_thaw(struct guard_client *client, const struct guard_thaw *thaw);
uint32_t guard_client_stop(struct guard_client *client, enum guard_stop_mode mode);
uint32_t guard_client_watchdog(struct guard_client *client, const struct guard_watchdog *watchdog);
uint32_t guard_client_limit(struct guard_client *client, uint64_t lease_ms);
uint32_t guard_client_free(struct guard_client *client, const struct guard_free *free);
uint32_t guard_client_address(struct guard_client *client, const struct guard_address *address);
uint32_t guard_client_shutdown(struct guard_client *client);

#endif
