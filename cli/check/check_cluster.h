/*
 * cli/check/check_cluster.h - judges what the members of a cluster tell. Pure.
 */
#ifndef PGBATON_CLI_CHECK_CLUSTER_H
#define PGBATON_CLI_CHECK_CLUSTER_H

#include <stdint.h>

#include "cli/check/check_member.h"

/* `wanted` is how many nodes the settings name; 0: they do not say. `own` is the name of their
 * node. */
void check_cluster(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count, uint32_t wanted, const char *own);

/* Tells which silence changes the primary, which depends on the mode of the commits. Warns if the
 * cluster may lose more nodes than have each synchronous commit. `config` is that of the cluster.
 */
void check_synchronous(
    struct check *check, const struct node *cluster, const struct node *config,
    const struct check_member members[], uint32_t count);

/*
 * For a node that has not started yet: another one may have its name already. `address` is its
 * raft.self_addr.
 */
void check_own_name(
    struct check *check, const char *name, const char *address, const struct check_member members[],
    uint32_t count);

/*
 * Warns of members that the settings of HAProxy lack: when such a node becomes the primary, nobody
 * finds it. And of settings that ask no node for its role. Nothing is said if the file names no
 * member at all, because it may use host names.
 */
void check_proxy_file(struct check *check, const struct node *cluster, const char *text);

/* Adds the forecast of GET /cluster. False if it has none, because no node is primary. */
MUST_CHECK bool check_forecast(struct check *check, const struct node *cluster);

/* Adds a line for each loss that nobody has acknowledged. */
void check_losses(struct check *check, const struct node *cluster);

/* Says whether the cluster outlasts the loss of each site, and names the members without a site.
 * Adds nothing if no member has a site, or if all have the same. */
void check_sites(struct check *check, const struct node *cluster);

/* Says what the clients of the floating address meet in a failover. These are only notes: clients
 * are served, and a script may rely on the exit status. */
void check_address(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count);

/* Names each member whose guard cannot freeze PostgreSQL, so that it could not sit out a short loss
 * of its majority. Adds nothing if `config`, the answer to GET /config, turns suspension off. */
void check_suspension(
    struct check *check, const struct node *config, const struct check_member members[],
    uint32_t count);

/* Names auto_backup.allow_gap if the cluster makes backups, and nobody has set that key. */
void check_archive(struct check *check, const struct node *config);

#endif
