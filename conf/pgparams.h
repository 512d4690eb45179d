/*
 * conf/pgparams.h - makes PostgreSQL's parameters, access lines and recovery settings from our
 * settings, for this node and its role. Pure.
 *
 * The same input always gives the same files. So files are written and PostgreSQL is reloaded only
 * when something has changed.
 *
 * The daemon owns some parameters and never takes them from the user. The list `own` in pgparams.c
 * has them, with what people can do instead. Other code of the daemon writes some of them, such as
 * primary_conninfo. synchronous_standby_names is the user's while there is no synchronous_mode.
 */
#ifndef PGBATON_CONF_PGPARAMS_H
#define PGBATON_CONF_PGPARAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "conf/limits.h"
#include "conf/problem.h"
#include "conf/tree.h"

/* The maps of the cluster, of the node and of a role, and what the daemon adds. */
#define PGPARAMS_MAX          (3 * LIMITS_PARAMETERS + 32)
#define PGPARAMS_RECOVERY_MAX (LIMITS_RECOVERY_SETTINGS + 16)

enum pgparams_role {
    PGPARAMS_ROLE_REPLICA, /* Also a server that was demoted or does not run yet. */
    PGPARAMS_ROLE_PRIMARY, /* Also a server that is being promoted. */
    PGPARAMS_ROLE_STANDBY_LEADER,
};

/* The values that pg_controldata shows. A standby must not have lower ones. 0: unknown. */
struct pgparams_control {
    int64_t max_connections;
    int64_t max_worker_processes;
    int64_t max_wal_senders;
    int64_t max_prepared_transactions;
    int64_t max_locks_per_transaction;
};

struct pgparams_input {
    const struct conf_postgresql *postgresql; /* From conf_postgresql_read(). */
    const struct node *dynamic_parameters;    /* postgresql.parameters of the cluster-wide */
                                              /* settings alone; may be NULL. */
    const struct conf_standby_cluster *standby_cluster; /* May be NULL. */
    const char *scope;
    enum pgparams_role role;
    const char *default_max_locks; /* For max_locks_per_transaction. It depends on the version. */
    bool starts_as_standby;        /* The server starts in recovery, so `control` counts. */
    struct pgparams_control control;
    bool needs_feedback; /* This node or one that follows it has logical slots, so
                            hot_standby_feedback must be on. */
    bool is_synchronous; /* There is a synchronous_mode, so the daemon names the standbys. */

    /* True if the server knows this parameter. Only names without a dot are asked for. If the
     * function is NULL, all parameters are known. */
    bool (*is_known)(const void *owner, const char *name);
    /* The value that takes the place of one that is not known, or NULL to leave it out. It has to
     * live as long as `tree`. If the function is NULL, all of them are left out. */
    const char *(*value_before)(const void *owner, const char *name, struct tree *tree);
    const void *owner;
};

struct pgparam {
    const char *name;
    const char *value;    /* Not quoted. */
    bool on_command_line; /* At a start it must also be given as -c name=value. */
};

/* A parameter that was raised to the value in the control file. It is shown as a pending
 * restart. */
struct pgparams_raised {
    const char *name;
    const char *configured;
    const char *used;
};

struct pgparams {
    uint32_t count;
    struct pgparam items[PGPARAMS_MAX]; /* In the order of the file. */
    uint32_t recovery_count;            /* Recovery settings. From version 12 on they are in the
                                           same file. */
    struct pgparam recovery[PGPARAMS_RECOVERY_MAX];
    uint32_t raised_count;
    struct pgparams_raised raised[5];
    bool hba_managed;         /* The daemon writes pg_hba.conf, unless `hba` is NULL. */
    bool ident_managed;       /* The same for pg_ident.conf. */
    const struct node *hba;   /* List of lines; NULL: leave the file as it is. */
    const struct node *ident; /* The same. */
};

/*
 * Texts of `pgparams` are constants, or they are in `tree` or in the tree of the settings. The
 * structs of `input` may be gone. `problems` gets a warning for each parameter that was replaced,
 * moved or dropped.
 */
void pgparams_compute(
    struct pgparams *pgparams, struct tree *tree, const struct pgparams_input *input,
    struct problems *problems);

/*
 * Checks a change of the cluster-wide settings. It gives an error for a value that
 * pgparams_compute() would replace, and a warning for one that it would drop. `parameters` may be
 * NULL.
 */
void pgparams_check(const struct node *parameters, struct problems *problems);

/*
 * Adds an error for each parameter that a change of the cluster-wide settings would set in vain,
 * because the daemon sets it, and says what to do instead. What is the same in `before` does not
 * speak against a change of something else. Both are maps or NULL. `is_common` is true for
 * postgresql.parameters, and false for the parameters of one role and for recovery_conf.
 */
void pgparams_check_change(
    const struct node *parameters, const struct node *before, bool is_common,
    struct problems *problems);

/*
 * Warns of the parameters of one node that have no effect, because the cluster or the daemon
 * decides them. Nothing is said of a value that counts anyway: `cluster` has those of a new
 * cluster, or is NULL. Both are maps. With `is_all`, those are named too of which the daemon warns
 * when it makes its files.
 */
void pgparams_check_local(
    const struct node *parameters, const struct node *cluster, bool is_all,
    struct problems *problems);

/*
 * Adds a mistake for each parameter that would keep PostgreSQL from starting, from serving, or from
 * being managed, whoever gives it, and a warning for each that undoes `synchronous_mode`.
 * `for_primary` is true for those that a primary has. `is_synchronous`: see pgparams_input.
 */
void pgparams_check_names(
    const struct node *parameters, bool for_primary, bool is_synchronous,
    struct problems *problems);

/* True if a standby needs the parameters of the primary before it is promoted, because its own
 * default isolation is weaker. */
bool pgparams_primary_is_serializable(const struct conf_postgresql *postgresql);

/* The synchronous_standby_names of the settings, whether they count or not; "" if there are none.
 */
const char *pgparams_given_standby_names(const struct conf_postgresql *postgresql);

/* True for each parameter that counts only in the cluster-wide settings. */
bool pgparams_is_shared(const char *name);

/* True for each parameter that only the daemon's own files or command line may set. */
bool pgparams_is_daemons(const char *name);

/* True for each parameter with which a standby may end its recovery, and so become a writer. */
bool pgparams_ends_recovery(const char *name);

/* The value of a parameter, NULL if it is not set. */
const char *pgparams_find(const struct pgparams *pgparams, const char *name);

/* The wal_keep_size that all nodes get with these parameters of the cluster, which may be NULL. */
int64_t pgparams_wal_keep_bytes(const struct node *parameters);

#endif
