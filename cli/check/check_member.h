/*
 * cli/check/check_member.h - judges one node of a cluster: what it tells, and what the others tell
 * of it. Pure.
 */
#ifndef PGBATON_CLI_CHECK_MEMBER_H
#define PGBATON_CLI_CHECK_MEMBER_H

#include <stdint.h>

#include "cli/check/check.h"

/* A node, as it was asked a moment ago. It has an entry, or a state, or both. */
struct check_member {
    const char *name;
    const struct node *entry; /* Its place in GET /cluster; NULL: the cluster does not have it. */
    const struct node *state; /* Its answer to GET /state; NULL: there was none, `why` says why. */
    char why[512];
    /* Our own clock when the answer came, and how long it took. */
    uint64_t here_wall_ms;
    uint64_t took_ms;
    /* What it answers to the checks of HAProxy. 0: nothing. */
    long primary_code;
    long replica_code;
};

/* Adds the findings that `cluster` tells of a member, or of the cluster as a whole if `entry` is
 * NULL. */
void check_told(struct check *check, const struct node *cluster, const struct node *entry);

/* Its raft.self_addr, or "". */
const char *check_address_of(const struct check_member *member);

/* `members` are all of the cluster. */
void check_one_member(
    struct check *check, const struct node *cluster, const struct check_member *member,
    const struct check_member members[], uint32_t count);

#endif
