/*
 * cli/pgbouncer/watch_sys.h - the watcher: it looks, lets watch.h decide, and acts.
 *
 * It needs neither the daemon nor root. To close or open the port it writes a file that PgBouncer
 * includes, and ends PgBouncer, which systemd then starts again. So it never starts a PgBouncer
 * that somebody has stopped, and no restart of PgBouncer opens a closed port.
 */
#ifndef PGBATON_CLI_PGBOUNCER_WATCH_SYS_H
#define PGBATON_CLI_PGBOUNCER_WATCH_SYS_H

#include <sys/types.h>

#include "base/hosts_sys.h"
#include "cli/client_curl.h"
#include "cli/kit/node_sys.h"
#include "cli/pgbouncer/watch.h"
#include "pgctl/sql/sql_pq.h"

#define WATCH_ANSWER_MS 2000
#define WATCH_KNOCK_MS  1000
#define WATCH_NAME_SIZE 256

struct watch_server {
    char host[HOSTS_NAME_SIZE]; /* "": there is none. */
    char port[8];
};

struct watcher {
    /* These are replaced when the settings file changes. */
    const struct this_node *node;
    struct client *client;
    const char *scope;

    /* Sessions stay open, because PgBouncer logs each login. NULL: there is none. */
    struct sql_pq *through;
    struct sql_pq *console;
    char informant[WATCH_NAME_SIZE]; /* The other member that has named the leader last. */

    /* Of the last look. */
    struct watch_server server; /* Where PgBouncer leads, by databases_file. */
    struct err trouble;
    char leader[WATCH_NAME_SIZE];
    char last_packet[64]; /* When PgBouncer had last heard from a silent server; "": not known. */
};

/* --- watch_sys.c --- */

/* `path` is that of the node's settings. It returns an exit status, and only if it cannot begin. */
int watch_run(const char *path);

/* --- watch_way_sys.c --- */

/* Fills `server`, and `trouble` if the way does not serve. With `is_closed` it also judges the
 * server of a PgBouncer that does not run. */
enum watch_way watch_look_at_way(struct watcher *watcher, bool is_closed);

/* Whether PgBouncer's open connections have heard from its server since the last call. */
bool watch_sees_traffic(struct watcher *watcher);

/* Logs in at this server as PgBouncer would. */
enum watch_way watch_look_at_server(
    const struct watcher *watcher, const struct watch_server *server, struct err *err);

/* The process at PgBouncer's socket, if it runs with the settings of `pgbouncer enable`; else 0. */
pid_t watch_find_process(const struct watcher *watcher);

/* Whether that process listens on TCP. False if its console does not tell. */
MUST_CHECK bool watch_ask_port(struct watcher *watcher, bool *is_open);

void watch_hang_up(struct watcher *watcher);

/* --- watch_members_sys.c --- */

/* Fills the rest of `look`, and `leader` of the watcher. */
void watch_ask_members(struct watcher *watcher, struct watch_look *look);

#endif
