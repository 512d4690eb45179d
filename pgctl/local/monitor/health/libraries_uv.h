/*
 * pgctl/local/monitor/health/libraries_uv.h - whether log-ins succeed.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_LIBRARIES_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_LIBRARIES_UV_H

#include "pgctl/local/local_impl_uv.h"

/* The log-in that loads libraries. */
struct libraries {
    struct sql *sql;      /* NULL: none is under way. */
    int64_t conf_wall_ms; /* With the settings that were read then it was last tried; 0: never. */
    uint64_t asked_ms;
    uint64_t upstream_changed_ms; /* Since then this replica follows another node; 0: never. */
    uint32_t timeouts;            /* Of the last log-ins, in a row. */
    const struct conf_user *user; /* A replica logs in at the primary as this one. */
    bool locked_out;              /* It was the log-in of the daemon itself that failed. */
    bool refuses_clients;         /* It was a log-in as that of clients. */
    char why[PG_TEXT_SIZE];       /* The error of the log-in whose cause is being looked for. */
    bool are_unloadable;  /* The files of this node name a library that no session can load. */
    bool took_back;       /* What ALTER SYSTEM had set, and that is not in effect yet. */
    int64_t told_wall_ms; /* The facts tell of it since then; 0: they do not. */
};

/* It keeps TOPIC_LOGIN, and is called with each answer to the
 * status query. */
void libraries_watch(struct local *local);
/* This replica begins to follow another node than before. */
void libraries_note_other_upstream(struct local *local);
/* The next status brings another log-in. */
void libraries_ask_soon(struct local *local);
/* PostgreSQL has refused something that a superuser may do. */
void libraries_tell_no_superuser(struct local *local);
/* Call this when the server is gone, or when the daemon ends. */
void libraries_forget(struct local *local);

#endif
