#include "cli/member.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/text.h"
#include "pgfiles/position.h"

const char *member_field(const struct node *member, const char *key)
{
    const char *text = node_text(tree_child(member, key));

    return text == NULL ? "" : text;
}

uint64_t member_number(const struct node *member, const char *key)
{
    return strtoull(member_field(member, key), NULL, 10);
}

bool member_flag(const struct node *member, const char *key)
{
    bool value = false;

    return node_bool(tree_child(member, key), &value) && value;
}

const struct node *member_first(const struct node *member, const char *key)
{
    const struct node *list = tree_child(member, key);

    return list == NULL || list->kind != NODE_LIST ? NULL : list->first;
}

bool member_is_leader(const struct node *member)
{
    const char *role = member_field(member, "role");

    return text_equal(role, "leader") || text_equal(role, "standby_leader");
}

bool member_is_witness(const struct node *member)
{
    return text_equal(member_field(member, "role"), "witness");
}

bool member_is_well(const struct node *member)
{
    const char *state = member_field(member, "state");

    return text_equal(state, "streaming") || text_equal(state, "in archive recovery") ||
           (text_equal(state, "running") && member_is_leader(member)) ||
           (member_is_witness(member) && !text_equal(state, "unknown"));
}

const struct node *member_find_leader(const struct node *cluster)
{
    const struct node *member = member_first(cluster, "members");

    while (member != NULL && !member_is_leader(member)) {
        member = member->next;
    }
    return member;
}

const struct node *member_find(const struct node *cluster, const char *name)
{
    const struct node *member = member_first(cluster, "members");

    while (member != NULL && !text_equal(member_field(member, "name"), name)) {
        member = member->next;
    }
    return member;
}

bool member_is_role(const char *role)
{
    static const char *const roles[] = {
        "leader", "primary", "standby-leader", "replica", "standby", "any", "master",
    };

    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        if (text_equal(role, roles[i])) {
            return true;
        }
    }
    return false;
}

bool member_has_role(const struct node *member, const char *role)
{
    const char *has = member_field(member, "role");

    if (text_equal(role, "any")) {
        return true;
    }
    if (text_equal(role, "leader")) {
        return member_is_leader(member);
    }
    if (text_equal(role, "primary") || text_equal(role, "master")) {
        return text_equal(has, "leader");
    }
    if (text_equal(role, "standby-leader")) {
        return text_equal(has, "standby_leader");
    }
    ASSERT(text_equal(role, "replica") || text_equal(role, "standby"));
    return !member_is_leader(member) && !text_equal(has, "witness");
}

bool member_takes_no_reads(const struct node *member)
{
    return member_flag(member, "takes_no_reads") ||
           member_flag(tree_child(member, "tags"), "noloadbalance");
}

bool member_replay_hangs(const struct node *member)
{
    return member_flag(member, "replay_hangs");
}

bool member_serves_as(const struct node *member, const char *role)
{
    return member_has_role(member, role) &&
           (member_is_leader(member) ||
            !(member_takes_no_reads(member) || member_replay_hangs(member)));
}

const char *member_why_no_candidate(const struct node *member)
{
    return member_is_leader(member) ? "is already the leader"
                                    : member_field(member, "cannot_take_over");
}

bool member_has_lag(const struct node *member)
{
    const char *lag = member_field(member, "lag");

    return lag[0] >= '0' && lag[0] <= '9' && !text_equal(member_field(member, "lsn"), "unknown");
}

/* A promotion that has failed leaves a newer timeline and no newer WAL. The epoch is told only
 * while there is no primary. */
static bool has_more_wal(const struct node *a, const struct node *b)
{
    const char *key = tree_child(a, "wal_epoch") != NULL ? "wal_epoch" : "timeline";
    const uint64_t of_a = member_number(a, key);
    const uint64_t of_b = member_number(b, key);
    uint64_t a_lsn = 0;
    uint64_t b_lsn = 0;

    if (of_a != of_b) {
        return of_a > of_b;
    }
    /* Each node with more than the last primary was known to have has a lag of 0. */
    if (pg_lsn_parse(member_field(a, "lsn"), &a_lsn) &&
        pg_lsn_parse(member_field(b, "lsn"), &b_lsn)) {
        return a_lsn > b_lsn;
    }
    return member_number(a, "lag") < member_number(b, "lag");
}

bool member_leader_hands_over(const struct node *cluster)
{
    return text_equal(member_field(member_find_leader(cluster), "state"), "running") &&
           !member_flag(cluster, "pause");
}

const struct node *member_ahead_of(const struct node *cluster, const struct node *member)
{
    const struct node *leader = member_find_leader(cluster);
    const struct node *members = tree_child(cluster, "members");
    const struct node *most = member;

    if (!member_has_lag(member) || member_leader_hands_over(cluster) ||
        text_equal(member_field(leader, "role"), "standby_leader")) {
        return NULL;
    }
    for (const struct node *at = members->first; at != NULL; at = at->next) {
        most = member_has_lag(at) && !member_flag(at, "torn") && has_more_wal(at, most) ? at : most;
    }
    return most == member ? NULL : most;
}
