/*
 * conf/env.h - finds the setting for an environment variable.
 *
 * PATRONI_<NAME> is for people who come from Patroni. PGBATON_<NAME> means the same. If both are
 * set, PGBATON_<NAME> wins.
 */
#ifndef PGBATON_CONF_ENV_H
#define PGBATON_CONF_ENV_H

#include "conf/problem.h"
#include "conf/table.h"
#include "conf/tree.h"

/* The ending of a key, and of its variable, that names the file of a password (secret_sys.h). */
#define ENV_FILE_KEY      "_file"
#define ENV_FILE_VARIABLE "_FILE"

enum env_prefix {
    ENV_PREFIX_NONE, /* Not one of our variables. */
    ENV_PREFIX_PATRONI,
    ENV_PREFIX_PGBATON, /* Wins. */
};

struct env_variable {
    enum env_prefix prefix;
    char name[96];     /* As it is in the environment. */
    const char *value; /* Borrowed from the environment. */
};

/* Splits "NAME=value". */
struct env_variable env_split(const char *assignment);

/*
 * The setting for one of our variables, and its dotted path from the top of the file. NULL if there
 * is no such setting. For the file of a password it is the key of the password, and the path of its
 * twin.
 */
const struct conf_key *env_find(const struct env_variable *variable, char path[TREE_PATH_MAX]);

/* The kind of variable that has given this value. The greater one wins. */
enum env_prefix env_origin(const struct node *node);

/* The rest of the name of a variable that exists, if it is nearly that of this one:
 * "RAFT_SELF_ADDR". NULL: there is none. */
const char *env_near(const struct env_variable *variable);

/* True if the variable configures a store that is not used here (etcd, Consul, ...). */
bool env_is_dcs(const struct env_variable *variable);

/* True for PATRONI_<name>_PASSWORD and PATRONI_<name>_OPTIONS, which once made a role. Ask only
 * about a variable that is no setting. */
bool env_is_role(const struct env_variable *variable);

/* True if the variable contains or names all settings, and is not a setting itself. */
bool env_is_configuration(const struct env_variable *variable);

/* Checks the map postgresql.environment, which may be NULL. */
void env_check_variables(const struct node *variables, struct problems *problems);

#endif
