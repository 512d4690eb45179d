/*
 * cli/pgbouncer/pooling.h - what the steps of `pgbouncer enable` and `disable` share.
 *
 * There is no journal. Each step looks at what is there, so either command finishes or takes back
 * a run that was killed. Functions that return an int are steps, and get a struct pooling.
 */
#ifndef PGBATON_CLI_PGBOUNCER_POOLING_H
#define PGBATON_CLI_PGBOUNCER_POOLING_H

#include "base/layout.h"
#include "base/name.h"
#include "cli/ctl.h"
#include "cli/kit/node_sys.h"
#include "cli/pgbouncer/pool_sizes.h"
#include "pgctl/pgbouncer/names.h"

#define POOLING_PACKAGE_INI     LAYOUT_PGBOUNCER_DIR "/pgbouncer.ini"
#define POOLING_INI             LAYOUT_PGBOUNCER_DIR "/pgbaton.ini"
#define POOLING_WATCH_UNIT_FILE "/etc/systemd/system/" POOLER_WATCH_UNIT

/* The first line of each file that the command owns, behind the sign for a comment. */
#define POOLING_MADE_BY " Made by `" CTL_NAME " pgbouncer enable`.\n"
#define POOLING_LOCAL_HEAD \
    "; Your own settings, which win. They continue the section [pgbouncer].\n"

#define POOLING_WAIT_MS 60000
#define POOLING_POLL_MS 250

/* What the daemon keeps for the PgBouncer of this command. */
struct pooling_files {
    char directory[THIS_NODE_PATH_SIZE];
    char databases[THIS_NODE_PATH_SIZE];
    char hba[THIS_NODE_PATH_SIZE];
    char users[THIS_NODE_PATH_SIZE];
    char members[THIS_NODE_PATH_SIZE];
    char greeting[THIS_NODE_PATH_SIZE];
};

struct pooling {
    struct ctl *ctl;
    bool force;
    bool enables;
    bool has_changed;
    bool has_new_settings; /* This run has written the settings file. */
    bool is_local;         /* This `disable` leaves the cluster's configuration alone. */
    bool is_last;          /* No node has PgBouncer after this `disable`. */
    struct this_node node;
    const struct layout *layout; /* That of PgBouncer's package. */
    struct pooling_files files;
    struct node *cluster;
    struct node *config;
    struct pool_sizes sizes;
    /* What this node's server shows to clients; "": it has no TLS. */
    char certificate[THIS_NODE_PATH_SIZE];
    char key[THIS_NODE_PATH_SIZE];
};

/* --- places_sys.c --- */

/* Fills `layout` and `files`, when `node` is loaded. */
void pooling_find_places(struct pooling *job);

/* --- survey_sys.c --- */

int pooling_look_at_cluster(void *argument);
int pooling_look_at_server(void *argument);

/* It waits, because a daemon that has just started does not know the configuration yet. */
MUST_CHECK enum status pooling_read_config(struct pooling *job, struct err *err);

/* Asks this node's server whether the role of auth_query exists. */
MUST_CHECK enum status pooling_find_role(const struct pooling *job, bool *exists, struct err *err);

/* --- config.c --- */

/* True if pgbouncer_nodes of the cluster's configuration has this member. */
bool pooling_is_enabled(const struct node *config, const char *name);

/* Enters this node in pgbouncer_nodes, with the role's lines of pg_hba, or takes it out. */
int pooling_change_config(void *argument);

/* After the last node: waits until the primary has dropped the role, and removes the key. */
int pooling_finish_config(void *argument);

/* Prints the lines that the user may have to add to pg_hba. */
void pooling_print_lines(const struct pooling *job, const char *who);

/* --- ini_sys.c --- */

/* Writes a file that all may read, unless it has that text already. A write sets `has_changed`. */
MUST_CHECK enum status pooling_keep_file(
    struct pooling *job, const char *path, const char *text, struct err *err);

int pooling_write_ini(void *argument);

/* --- cmd_pgbouncer.c --- */

/* For `setup --undo`, when the daemon has ended: takes back what `enable` has done to this machine.
 * The settings of the node stay, and need not be valid. */
int pooling_take_back(struct ctl *ctl, const struct node *settings);

/* --- watch_unit_sys.c --- */

/* The file that pgbaton.ini includes. After a boot the unit of PgBouncer makes it. */
int pooling_make_port_file(void *argument);
int pooling_remove_port_file(void *argument);

/* Writes the unit of the watcher and starts it, or stops it and removes the unit. */
int pooling_start_watcher(void *argument);
int pooling_stop_watcher(void *argument);

/* --- service_sys.c --- */

/* `unit` may be NULL. */
MUST_CHECK enum status pooling_systemctl(const char *verb, const char *unit, struct err *err);

/* True if this machine has the settings that `enable` writes for PgBouncer. */
bool pooling_is_set_up(void);

int pooling_look_at_machine(void *argument);
int pooling_start(void *argument);
int pooling_stop(void *argument);
int pooling_remove_files(void *argument);

#endif
