/*
 * ha/sync_proof.h - how far the proofs of sync.c go. Only forecasts and events ask this.
 */
#ifndef PGBATON_HA_SYNC_PROOF_H
#define PGBATON_HA_SYNC_PROOF_H

#include "ha/ha.h"

/* True if a role, a database or a file says that commits wait for no standby. */
bool sync_some_commit_alone(const struct ha *ha);

/* True if the proof of this grant covers every commit that a client was told of. */
bool sync_proof_holds(const struct cluster_grant *grant);

#endif
