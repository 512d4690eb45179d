/*
 * cli/adopt/trial_sys.h - tries what the daemon will need on this machine, while Patroni still
 * runs.
 */
#ifndef PGBATON_CLI_TRIAL_SYS_H
#define PGBATON_CLI_TRIAL_SYS_H

#include "cli/kit/place_sys.h"
#include "conf/conf.h"

struct adopt_trial {
    const struct conf *conf;
    const struct conf_postgresql *postgresql; /* With the cluster-wide part. */
    const struct conf_standby_cluster *standby;
    const struct node *cluster; /* GET /cluster of Patroni. */
    const struct place_user *user;
    bool frees_raft_port; /* Patroni's own Raft has it until Patroni stops. */
};

/*
 * Tries the port of Raft here and at the other members, and each login at each server, as the user
 * of the daemon. It prints a line for each thing that fails. Returns false if the cluster would not
 * work with one of them. It changes nothing.
 */
MUST_CHECK bool trial_passes(const struct adopt_trial *trial);

#endif
