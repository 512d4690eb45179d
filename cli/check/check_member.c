#include "cli/check/check_member.h"

#include "cli/check/check_machine.h"
#include "cli/member.h"
#include "cli/output/outlook.h"
#include "cli/told_findings.h"

/* A commit of the Raft store is one sync of the disk. */
#define SLOW_COMMIT_MS 200

void check_told(struct check *check, const struct node *cluster, const struct node *entry)
{
    /* A member that is not at work is wrong, whatever its worst finding is. */
    bool is_wrong = text_equal(member_field(entry, "problem_level"), "wrong");
    struct findings found;
    struct finding one;

    told_read(cluster, entry, &found);
    for (size_t at = 0; findings_next(&found, &at, &one); is_wrong = false) {
        const char *what = entry != NULL                ? "member"
                           : one.level == FINDING_WRONG ? "primary"
                                                        : "cluster";

        one.level = is_wrong ? FINDING_WRONG : one.level;
        check_add_told(
            check, what,
            one.code == FINDING_SITE_MISSING ? one.subject : member_field(entry, "name"), &one);
    }
}

static void check_role(struct check *check, const struct check_member *member)
{
    const char *state = member_field(member->entry, "state");
    const char *role = member_field(member->entry, "role");

    if (member_is_well(member->entry)) {
        check_ok(check, "member", member->name, "%s, %s", role, state);
    } else if (text_equal(state, "unknown")) {
        check_find(check, "member", member->name, FINDING_MEMBER_UNHEARD, member->name);
    } else {
        check_find(check, "member", member->name, FINDING_MEMBER_NOT_READY, role, state);
    }
}

static void check_entry(
    struct check *check, const struct node *cluster, const struct check_member *member)
{
    const char *replay = member_field(tree_child(member->entry, "slow_replay"), "text");

    if (member_field(member->entry, "problem")[0] == '\0') {
        check_role(check, member);
    }
    check_told(check, cluster, member->entry);
    if (replay[0] != '\0') {
        check_find(check, "replay", member->name, FINDING_REPLAY_LONG, replay, OUTLOOK_REPLAY_HELP);
    }
    if (member_flag(member->entry, "pending_restart")) {
        check_find(
            check, "restart", member->name, FINDING_RESTART_PENDING,
            told_has(cluster, member->entry, FINDING_LINE_STOPS_START)
                ? "first fix what prevents PostgreSQL from starting (see this member's finding); "
                  "then "
                : "",
            member_field(cluster, "scope"), member->name);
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
        check_find(
            check, "network", member->name, FINDING_PEER_UNCONNECTED, address,
            member_field(peer, "why"));
    }
    if (reaches_some && !lacks_some) {
        check_ok(check, "network", member->name, "reaches the daemons of the other nodes");
    }
}

static void check_store(struct check *check, const struct check_member *member)
{
    const uint64_t last_ms =
        member_number(tree_child(member->state, "raft"), "store_commit_last_ms");

    if (last_ms >= SLOW_COMMIT_MS) {
        check_find(
            check, "sync latency", member->name, FINDING_RAFT_DISK_SLOW, finding_number(last_ms));
    }
}

/* The others hear it, and we do not: its daemon runs, and something is in between. */
static void check_silent(
    struct check *check, const struct node *cluster, const struct check_member *member)
{
    if (!text_equal(member_field(member->entry, "state"), "unknown") &&
        !told_has(cluster, member->entry, FINDING_DAEMON_STOPPED)) {
        check_find(check, "HTTP", member->name, FINDING_API_UNREACHABLE, member->why);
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
    if (member_first(cluster, "members") != NULL) {
        check_find(
            check, "member", member->name,
            is_left_out(member) ? FINDING_MEMBER_REMOVED : FINDING_NOT_A_MEMBER);
    } else {
        check_ok(check, "member", member->name, "its daemon is running");
    }
}

void check_one_member(
    struct check *check, const struct node *cluster, const struct check_member *member,
    const struct check_member members[], uint32_t count)
{
    struct machine machine;

    if (member->entry != NULL && !is_left_out(member)) {
        check_entry(check, cluster, member);
    } else {
        check_stranger(check, cluster, member);
    }
    if (member->state == NULL) {
        check_silent(check, cluster, member);
        return;
    }
    check_peers(check, member, members, count);
    check_store(check, member);
    check_read_machine(tree_child(member->state, "machine"), &machine);
    if (machine.is_known) {
        check_machine(check, member->name, &machine, member->here_wall_ms);
    }
}
