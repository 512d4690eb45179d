/*
 * cli/kit/node_sys.h - the node of this machine: its settings, its daemon and its programs.
 */
#ifndef PGBATON_CLI_KIT_NODE_SYS_H
#define PGBATON_CLI_KIT_NODE_SYS_H

#include "conf/load_sys.h"
#include "pgctl/format/trial.h"

#define THIS_NODE_PATH_SIZE 1024

struct this_node {
    const char *path; /* Of the settings. */
    struct conf_file file;
    struct conf_dynamic dynamic;       /* Zeros until this_node_apply(). */
    struct conf_postgresql postgresql; /* The section that is in effect, as far as that is known. */
};

/* The variables of this process, for conf_load() and conf_gather(). */
const char *const *this_node_environment(void);

/* `path` is usually ctl->settings.path. It fails with advice if there are no settings of a node. */
MUST_CHECK enum status this_node_load(const char *path, struct this_node *node, struct err *err);

/* The cluster's configuration while no daemon answers: the copy in the data directory, or else
 * bootstrap.dcs, or else NULL. */
const struct node *this_node_stored_config(const struct this_node *node, struct tree *tree);

/* Adds the cluster's configuration, which also decides whether logins verify the server. */
void this_node_apply(struct this_node *node, const struct node *config);

/* True if a daemon has this raft.data_dir at the moment, and if one has ever used it. */
bool this_node_runs(const char *store_dir);
bool this_node_was_member(const char *store_dir);

/* Deletes the list of the members in this data directory, which may be NULL or missing. Call this
 * when the nodes are to form a new cluster from bootstrap.dcs. */
MUST_CHECK enum status this_node_forget_members(const char *data_dir, struct err *err);

/* The directory of the programs for data of this version, or for new data if that is 0. False, and
 * "", if there is none. */
bool this_node_find_programs(
    const struct conf_postgresql *conf, uint32_t major, char dir[THIS_NODE_PATH_SIZE]);

/* The programs that the daemon would take, which looks in PATH first. */
struct this_node_programs {
    char dir[THIS_NODE_PATH_SIZE]; /* "": none was found. */
    char missing[64];              /* A program that is not there. If it is "", the rest is set. */
    char postgres[THIS_NODE_PATH_SIZE + 64];
    char version[64]; /* "postgres (PostgreSQL) 15.18" */
    uint32_t major;
};

void this_node_look_at_programs(
    const struct conf_postgresql *conf, uint32_t data_major, struct this_node_programs *programs);

/* Asks the program `postgres` what it has against the parameters, and returns how much that is. */
uint32_t this_node_try_parameters(
    const char *postgres, const struct conf_postgresql *postgresql,
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX]);

/* Where postgresql.conf is. The last start knows that even if the settings do not say it. */
struct this_node_config {
    char dir[THIS_NODE_PATH_SIZE]; /* "": it is the data directory. */
    char base_name[256];           /* "postgresql" */
    char file[THIS_NODE_PATH_SIZE + 512];
};

void this_node_find_config(
    const struct conf_postgresql *conf, const char *data_dir, struct this_node_config *config);

#endif
