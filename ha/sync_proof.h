/*
 * ha/sync_proof.h - how far the proofs of sync.c go. Only forecasts and events ask this.
 */
#ifndef PGBATON_HA_SYNC_PROOF_H
#define PGBATON_HA_SYNC_PROOF_H

#include "ha/ha.h"

/* True if a role, a database or a file says that commits wait for no standby. */
bool sync_some_commit_alone(const struct ha *ha);

/* As sync_would_have_everything(), if all members of the site were lost with the primary. */
bool sync_has_everything_without(const struct ha *ha, const char *site, uint64_t node);

/* True if commits of this primary could wait for a standby outside the site. */
bool sync_finds_standby_without(const struct ha *ha, const char *site, uint64_t primary);

/* True if the proof of this grant covers every commit that a client was told of. */
bool sync_proof_holds(const struct cluster_grant *grant);

#endif
