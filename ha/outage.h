/*
 * ha/outage.h - after an outage of the network, the old primary gets a moment to be heard.
 *
 * The links come back one by one. Two replicas may find each other first, and would replace a
 * suspended primary that can go on with all its sessions. An ordinary failover has its Raft leader
 * sooner, so it does not wait.
 */
#ifndef PGBATON_HA_OUTAGE_H
#define PGBATON_HA_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

struct ha;

struct ha_outage {
    uint64_t leaderless_ms; /* Since when this node knows of no Raft leader; 0: it knows one. */
    uint64_t over_ms;       /* When the last long time without a leader ended; 0: there was none. */
};

/* True if the settings allow a suspension, and every member knows what that is. */
bool outage_may_suspend(const struct ha *ha);

/* Call it in each step. */
void outage_watch(struct ha *ha);

/* True if the leader must not yet replace a primary for its silence. */
bool outage_awaits_primary(const struct ha *ha);

#endif
