/*
 * api/mask_tag.h - the tag in a mask, which tells one value of a secret from another.
 *
 * Everybody may read a tag, so it must not allow a test of a guess. It is an HMAC whose key comes
 * from raft.password, which all nodes share and keep through restarts. A node without a long
 * raft.password has no such key. Its tags depend on no secret, and last for one version of the
 * configuration.
 */
#ifndef PGBATON_API_MASK_TAG_H
#define PGBATON_API_MASK_TAG_H

#include <stdint.h>

#include "conf/conf.h"
#include "conf/secrets.h"

struct mask_key {
    bool is_secret;
    uint8_t bytes[32];
    uint64_t cluster_id; /* The caller keeps these two up to date. */
    uint64_t config_version;
};

/* It takes tens of milliseconds, so call it only at the start. */
void mask_key_derive(struct mask_key *key, const struct conf *conf);

/* The result borrows `key`. */
struct secrets_tagger mask_key_tagger(const struct mask_key *key);

#endif
