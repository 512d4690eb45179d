/*
 * pgctl/local/monitor/edits_uv.h - what people change in the configuration files.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_EDITS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_EDITS_UV_H

#include "pgctl/local/local_impl_uv.h"

#define LOCAL_CONNINFO_SIZE 4096

/* What people change in the configuration files. */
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

#endif
