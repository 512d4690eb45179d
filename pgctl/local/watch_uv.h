/*
 * pgctl/local/watch_uv.h - facts from the guard and from the status query.
 */
#ifndef PGBATON_PGCTL_LOCAL_WATCH_UV_H
#define PGBATON_PGCTL_LOCAL_WATCH_UV_H

#include "pgctl/local/local_impl_uv.h"

/* The session of the watch, and the search for a server. */
struct watcher {
    char role[PG_NAME_SIZE]; /* As which the session has logged in. */
    bool find_running;
    uint64_t adopt_ms; /* When the guard was last asked to take one over. */
    uint64_t eager_ms; /* See watch_eagerly(). */
    bool failed;       /* The connection failed and can be opened again. */
    bool switches;     /* A new connection is made at once, perhaps by TCP. */
    uint64_t tried_ms; /* When a connection was tried last. */
    char trouble[448]; /* The last warning: why the status is not known; "": it is known. */
    uint64_t trouble_ms;
    bool query_running;
    uint64_t seen_start_id; /* The facts below are about this start. */
    uint64_t left_ms;       /* When our session was closed for that. */
    bool adopts_foreign;    /* The server that the guard was asked to take over is a foreign one. */
    int32_t streaming_pid;  /* The receiver that says that it streams; 0: none does. */
    uint64_t streaming_ms;  /* Since when. */
};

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
/* What the server said: "..." of "connection to ... failed: FATAL:  28000: ...". */
const char *watch_words_of_server(const char *why);
bool watch_is_up(const struct local *local);
bool watch_is_gone(const struct local *local);
/* The primary of a paused cluster is in recovery. New configuration files would take its
 * restore_command away, and so end that recovery too early. */
bool watch_is_recovered_by_hand(const struct local *local);

#endif
