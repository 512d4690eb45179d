/*
 * cli/settings_sys.h - reads the settings of the command line from a file and the environment.
 *
 * The file can be that of the daemon, or a short one with the same keys: scope, ctl, restapi, raft.
 * The variables count as they do for the daemon; see conf_load().
 */
#ifndef PGBATON_CLI_SETTINGS_SYS_H
#define PGBATON_CLI_SETTINGS_SYS_H

#include <stdbool.h>

#include "base/status.h"
#include "cli/client_curl.h"
#include "cli/nodes.h"
#include "conf/tree.h"

/* The texts are in the tree or in the environment. A text that is not set is "", but for `path`. */
struct settings {
    const char *path; /* The file that was read; NULL: there is none. */
    const char *scope;
    /* The node that a command for one node acts on, as the base of a URL; "": nothing names one. */
    char own_url[NODES_URL_SIZE];
    const char *own_name;          /* The name that it must have; "": any. */
    const struct node *postgresql; /* The section of a node's file; NULL: there is none. */
    const char *username;
    const char *password;
    const char *cacert;
    bool only_https; /* The cluster has its own authority, and all its nodes speak HTTPS. */
    const char *certfile;
    const char *keyfile;
    const char *keyfile_password;
    bool insecure;
    bool verbose;  /* The environment asks for the level DEBUG. */
    bool no_nodes; /* Nothing names a node, so the one on this machine is asked. */
};

/*
 * Reads `path`, or the first default file that exists if `path` is NULL. It puts the addresses of
 * the nodes into `nodes`. They come from `hosts`, a list with commas, or from the file if `hosts`
 * is NULL. The status is NOT_FOUND if `path` does not exist. A missing default file is no error.
 */
MUST_CHECK enum status settings_read(
    struct tree *tree, const char *path, const char *hosts, struct settings *settings,
    struct nodes *nodes, struct err *err);

/* The same for settings that are in a tree already. `settings->path` stays. */
MUST_CHECK enum status settings_take(
    struct tree *tree, const struct node *root, const char *hosts, struct settings *settings,
    struct nodes *nodes, struct err *err);

/* What the client of HTTP needs of them. */
struct client_settings settings_of_client(const struct settings *settings);

#endif
