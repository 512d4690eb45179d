#include "cli/check/check_member.h"

#include <string.h>

#include "base/name.h"
#include "base/words.h"
#include "cli/check/check_machine.h"
#include "cli/member.h"
#include "cli/output/outlook.h"

/* A commit of the Raft store is one sync of the disk. */
#define SLOW_COMMIT_MS 200

bool check_has_members(const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");

    return members != NULL && members->count > 0;
}

static bool is_well(const struct node *entry)
{
    const char *state = member_field(entry, "state");

    return text_equal(state, "streaming") || text_equal(state, "in archive recovery") ||
           (text_equal(state, "running") && member_is_leader(entry)) ||
           (member_is_witness(entry) && !text_equal(state, "unknown"));
}

static void check_entry(struct check *check, const struct check_member *member, const char *scope)
{
    const char *state = member_field(member->entry, "state");
    const char *problem = member_field(member->entry, "problem");
    const char *replay = member_field(tree_child(member->entry, "slow_replay"), "text");
    const char *level = member_field(member->entry, "problem_level");
    /* A daemon of an older version does not judge its problems. */
    const bool serves =
        level[0] != '\0' ? !text_equal(level, "wrong")
                         : is_well(member->entry) && !text_starts_with(problem, WORDS_COMMITS_WAIT);

    if (problem[0] != '\0') {
        check_add(
            check, serves ? CHECK_WARNING : CHECK_WRONG, "member", member->name, "%s", problem);
    } else if (is_well(member->entry)) {
        check_add(
            check, CHECK_OK, "member", member->name, "%s, %s", member_field(member->entry, "role"),
            state);
    } else if (text_equal(state, "unknown")) {
        check_add(check, CHECK_WRONG, "member", member->name, "the other nodes do not hear it");
        check_help(
            check,
            "run `systemctl start pgbaton` there; if it is gone for good: `" CTL_NAME
            " member remove %s`",
            member->name);
    } else {
        check_add(
            check, CHECK_WARNING, "member", member->name, "%s, %s",
            member_field(member->entry, "role"), state);
        check_help(check, "ask again later; `" CTL_NAME " list -w 2` shows how it goes on");
    }
    if (replay[0] != '\0') {
        check_add(check, CHECK_WARNING, "replay", member->name, "%s", replay);
        check_help(check, OUTLOOK_REPLAY_HELP);
    }
    if (member_flag(member->entry, "pending_restart")) {
        check_add(
            check, CHECK_WARNING, "restart", member->name,
            "new settings wait for a restart of PostgreSQL");
        check_help(
            check, "%s`" CTL_NAME " restart %s %s`",
            strstr(problem, "will not start again") != NULL
                ? "first correct what keeps it from starting, as the line about this member says; "
                  "then "
                : "",
            scope, member->name);
    }
}

const char *check_address_of(const struct check_member *member)
{
    return member_field(tree_child(member->state, "raft"), "address");
}

/* The other side may be down, which its own line says. */
static bool is_there(const char *address, const struct check_member members[], uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (text_equal(check_address_of(&members[i]), address)) {
            return true;
        }
    }
    return false;
}

static void help_with_peer(
    struct check *check, const char *why, const char *name, const char *address)
{
    if (text_starts_with(why, WORDS_PEER_IS_WRONG)) {
        check_help(check, "give both the same scope and the same raft.password");
    } else if (text_starts_with(why, WORDS_PEER_CERTIFICATE)) {
        check_help(check, "renew it, or correct raft.cafile");
    } else if (strstr(why, "connection refused") != NULL) {
        /* That daemon runs, so it listens elsewhere. Debian's installer makes such a name. */
        check_help(
            check,
            "nothing listens at %s: on that machine /etc/hosts must not give this name as "
            "127.0.1.1; or correct its raft.bind_addr, or a firewall that rejects the port",
            address);
    } else {
        check_help(check, "let %s reach %s through the firewalls", name, address);
    }
}

static void check_peers(
    struct check *check, const struct check_member *member, const struct check_member members[],
    uint32_t count)
{
    const struct node *peers = tree_get(member->state, "raft.peers");
    const struct node *peer = peers == NULL ? NULL : peers->first;
    bool reaches_some = false;
    bool lacks_some = false;

    for (; peer != NULL; peer = peer->next) {
        const char *address = member_field(peer, "address");

        reaches_some = reaches_some || member_flag(peer, "connected");
        if (member_flag(peer, "connected") || !is_there(address, members, count)) {
            continue;
        }
        lacks_some = true;
        check_add(
            check, CHECK_WRONG, "network", member->name, "has no connection to %s: %s", address,
            member_field(peer, "why"));
        help_with_peer(check, member_field(peer, "why"), member->name, address);
    }
    if (reaches_some && !lacks_some) {
        check_add(
            check, CHECK_OK, "network", member->name, "reaches the daemons of the other nodes");
    }
}

static void check_store(struct check *check, const struct check_member *member)
{
    const uint64_t last_ms =
        member_number(tree_child(member->state, "raft"), "store_commit_last_ms");

    if (last_ms >= SLOW_COMMIT_MS) {
        check_add(
            check, CHECK_WARNING, "sync latency", member->name,
            "the disk under raft.data_dir took %llu ms for the last write",
            (unsigned long long)last_ms);
        check_help(check, "move raft.data_dir to a quicker disk");
    }
}

/* The others hear it, and we do not: its daemon runs, and something is in between. */
static void check_silent(struct check *check, const struct check_member *member)
{
    if (!text_equal(member_field(member->entry, "state"), "unknown") &&
        !text_starts_with(member_field(member->entry, "problem"), WORDS_DAEMON_STOPPED)) {
        check_add(check, CHECK_WRONG, "HTTP", member->name, "%s", member->why);
        check_help(
            check, "let this machine reach the port of its restapi.connect_address, which HAProxy "
                   "needs too");
    }
}

/* The cluster may have the same node as a member, with another store. */
static bool is_left_out(const struct check_member *member)
{
    return member_flag(tree_child(member->state, "raft"), "left_out");
}

static void check_stranger(
    struct check *check, const struct node *cluster, const struct check_member *member)
{
    const bool is_removed = is_left_out(member);

    if (!check_has_members(cluster)) {
        check_add(check, CHECK_OK, "member", member->name, "its daemon runs");
        return;
    }

    check_add(
        check, CHECK_WRONG, "member", member->name,
        is_removed ? "its daemon runs, but it was removed from the cluster"
                   : "its daemon runs, but the cluster does not have it as a member");
    if (is_removed) {
        check_help(check, "stop it; to let it join again, empty its raft.data_dir and start it");
    } else {
        check_help(check, "see the lines about the network, and `journalctl -u pgbaton` there");
    }
}

void check_one_member(
    struct check *check, const struct node *cluster, const struct check_member *member,
    const struct check_member members[], uint32_t count)
{
    struct machine machine;

    if (member->entry != NULL && !is_left_out(member)) {
        check_entry(check, member, member_field(cluster, "scope"));
    } else {
        check_stranger(check, cluster, member);
    }
    if (member->state == NULL) {
        check_silent(check, member);
        return;
    }
    check_peers(check, member, members, count);
    check_store(check, member);
    check_read_machine(tree_child(member->state, "machine"), &machine);
    if (machine.is_known) {
        check_machine(check, member->name, &machine, member->here_wall_ms);
    }
}
