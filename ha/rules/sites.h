/*
 * ha/rules/sites.h - what synchronous_cross_site says about a replica. Pure.
 *
 * It only filters and orders the replicas for which commits could wait. The proof that no commit is
 * lost knows nothing of sites. A site is a text, and "" is none.
 */
#ifndef PGBATON_HA_RULES_SITES_H
#define PGBATON_HA_RULES_SITES_H

#include <stdbool.h>
#include <stdint.h>

enum sites_mode { /* In the order of the setting's words. */
    SITES_ANY,
    SITES_LOCAL_ONLY,
    SITES_REMOTE_ONLY,
    SITES_PREFER_LOCAL,
    SITES_PREFER_REMOTE,
    SITES_BALANCED,
};

/* Two nodes without a site are not in the same one. */
bool sites_are_same(const char *a, const char *b);

/* True if commits of a primary in the site `own` may wait for a replica in `site`. */
bool sites_allow(enum sites_mode mode, const char *own, const char *site);

/* False if commits wait for such a replica only to fill up to synchronous_node_count. */
bool sites_prefer(enum sites_mode mode, const char *own, const char *site);

/* Replicas with a lower turn are taken first. `place` replicas of its site go before this one. */
uint32_t sites_turn(enum sites_mode mode, const char *own, const char *site, uint32_t place);

#endif
