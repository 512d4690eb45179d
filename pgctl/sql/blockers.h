/*
 * pgctl/sql/blockers.h - decides whether sessions that are in the way may be ended. Pure.
 *
 * If a change of primary waits for it, every session is ended: nobody can write meanwhile. In a
 * pause there is such a change only if an operator has asked for it.
 *
 * Otherwise only the sessions of ordinary users are ended, and none in a pause or if
 * end_blocking_sessions is off. A superuser is taken to know what the work costs, and a role that
 * we do not know counts as one. pgctl/local/service/sessions_uv.c sends the signals.
 */
#ifndef PGBATON_PGCTL_SQL_BLOCKERS_H
#define PGBATON_PGCTL_SQL_BLOCKERS_H

#include "pgctl/pgctl.h"

struct blocker_role {
    char name[PG_NAME_SIZE];
    bool is_superuser; /* Or a member of one. */
};

/* A session, as the title of its process shows it. The texts are borrowed. */
struct blocker {
    const char *client;   /* "role database address activity" */
    const char *activity; /* Such as "idle"; "" if no title tells. */
    bool is_autovacuum;
    bool is_own; /* It is a session of the daemon. */
};

/* The node on which the sessions run. */
struct blocker_scene {
    const struct blocker_role *roles;
    uint32_t role_count;
    bool ends_sessions;         /* end_blocking_sessions */
    bool is_paused;             /* The settings say so. */
    bool is_free;               /* PostgreSQL is left to its users. */
    enum pg_action_kind action; /* The one that runs; NONE: none does. */
    bool in_recovery;
    bool is_cut;       /* No receiver may run. */
    bool follows;      /* This daemon has given it an upstream. */
    bool has_conninfo; /* Its files or its settings in effect name one. */
    bool has_receiver;
    bool has_sync_rule;   /* The daemon was told for which standbys commits wait. */
    bool holds_commits;   /* That rule lets no commit be acknowledged. */
    bool primary_changes; /* The owner has said so. */
    uint32_t timeline;
    uint32_t upstream_timeline;
};

/* True if the cluster has no primary, or needs this server for the first commits of a new one. */
bool blockers_change_is_under_way(const struct blocker_scene *scene);

/* Why no session at all may be ended; NULL if some may. The text is static. */
const char *blockers_why_all_stay(const struct blocker_scene *scene, bool holds_change);

/* True for autovacuum, and for a session whose role is known to be no superuser. */
bool blocker_is_ordinary(const struct blocker_scene *scene, const struct blocker *session);

/* True if a superuser may lose work when this session ends. */
bool blocker_is_superusers_work(const struct blocker_scene *scene, const struct blocker *session);

/* True if `client` may be a session of this role. */
bool blocker_has_role(const char *client, const char *role);

/* True for the activity of a client that has not finished its log-in. */
bool blocker_is_login(const char *activity);

#endif
