/*
 * cli/era.h - what `recover` and a `failover` without a quorum share. Both begin a new era on one
 * node, and both are safe only if the other side is off.
 */
#ifndef PGBATON_CLI_ERA_H
#define PGBATON_CLI_ERA_H

#include "cli/ctl.h"

/* Sends a POST, and prints what the node answers unless that is 200. Returns an exit status. */
int era_ask(struct ctl *ctl, const char *path, const struct node *body);

/* Whether PostgreSQL of this member runs. `leads` says as what it leads the cluster; NULL: it does
 * not. */
bool era_runs(struct ctl *ctl, const char *name, const char **leads);

/* Says what must be true of the other side, and asks whether this member is to do `what`. */
bool era_confirm(const char *name, const char *what);

/* The options of `recover` and `failover`. */
struct era_options {
    bool force;
    bool without_quorum; /* The operator says that the last primary is off. */
    bool discards;       /* --discard-newer-data */
};

#define ERA_DISCARD_HELP "continue even if another node has newer data"

/* Says what a failover without a quorum loses, and asks. With `force` it asks nothing, and refuses
 * unless the last primary is said or seen to be harmless. `cluster` is the answer to GET /cluster.
 */
bool era_is_meant(
    struct ctl *ctl, const struct node *cluster, const char *candidate,
    const struct era_options *options);

/* If the options give up newer data, says what that loses and puts it into `body`. */
void era_put_discard(
    struct ctl *ctl, struct node *body, const char *name, const struct era_options *options);

/* Begins the era on the candidate, and waits until it leads. Returns an exit status. */
int era_fail_over(struct ctl *ctl, const char *candidate, const struct era_options *options);

#endif
