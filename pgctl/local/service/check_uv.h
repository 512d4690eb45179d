/*
 * pgctl/local/service/check_uv.h - whether PostgreSQL would start with some settings.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_CHECK_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_CHECK_UV_H

#include "pgctl/local/local_impl_uv.h"

/* A question to PostgreSQL about settings. */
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
    bool loads_for_sessions; /* This round has such libraries, see add_libraries() ... */
    uint32_t libraries_out;  /* ... except the first of them, this many. */
    bool listens;            /* Where the server of this node does, see check_listen(). */
    bool restarts;           /* With all that the next start has, see check_restart(). */
    bool was_asked;
    bool has_given_up; /* PostgreSQL could not be asked. */
    bool is_void;      /* The settings that the candidate was made with may be gone. */
    bool is_as_before; /* The settings are those of the last check, and so is what was found. */
    uint32_t round;
    uint64_t hash;      /* Of the settings for both roles; 0: PostgreSQL could not be asked. */
    uint64_t tls_seen;  /* See check_note_tls_files(): the last stamp, ... */
    uint64_t tls_tried; /* ... and the last one that has caused a check. */
    char *params;
    struct check_refused found; /* What this check has found so far. */
    struct findings refusals;   /* The same as `reasons`. */
    char reasons[2048];         /* A line for each. */
    char stuck[PG_TEXT_SIZE];   /* Why no trial has passed, whatever was left out; "" if one has. */
    char no_log[PG_TEXT_SIZE];  /* Why a server could not write its log; "" if it could. */
};

/* Call this when settings have changed. Candidates that were made before are not used again. */
void check_start(struct local *local);

/* True if the action has to wait for a check. After the check it continues with `next`. */
bool check_holds_up(struct local *local, local_step *next);

/*
 * Refuses the values that differ from those of `live`, the text of an older postgresql.conf, and
 * that can explain a start which has failed for `why`. The parameters for TLS and for the files
 * with access rules stay as they are. False if there is no such value, or if `live` is NULL.
 */
bool check_go_back(struct local *local, const char *live, const char *why);

/* `stamp` changes with the user's files for TLS that the running server names, and is 0 if there
 * are none. After a change, PostgreSQL is asked whether it can load them. */
void check_note_tls_files(struct local *local, uint64_t stamp);

/* True if there are such files. They may have changed although the settings have not. */
bool check_has_tls_files(const struct local *local);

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

#endif
