#include "cli/check/check_cluster.h"

#include <string.h>

#include "base/address.h"
#include "base/assert.h"
#include "base/name.h"
#include "base/number.h"
#include "cli/member.h"
#include "cli/nodes.h"
#include "cli/told_findings.h"
#include "findings/collect/layout.h"

/* Leases do not need the same time everywhere. People who compare logs do, and certificates. */
#define CLOCK_WARN_MS 1000

#define PARTNERS_SIZE (FINDING_REMEDY_SIZE - 160) /* The rest is for the words around them. */

/* ", n2" */
static void add_name(struct text *text, const char *name)
{
    text_addf(text, "%s%s", text->length == 0 ? "" : ", ", name);
}

/* --- The cluster as a whole. --- */

static bool is_standby_cluster(const struct node *cluster)
{
    return member_has_role(member_find_leader(cluster), "standby-leader");
}

static void check_primary(struct check *check, const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);

    check_told(check, cluster, NULL);
    if (member_field(cluster, "problem")[0] != '\0') {
        return; /* Its findings say it. */
    }
    if (leader == NULL) {
        check_find(check, "primary", "", FINDING_NO_PRIMARY, "see the daemons' logs");
    } else if (text_equal(member_field(leader, "problem_level"), "wrong")) {
        check_find(
            check, "primary", member_field(leader, "name"), FINDING_PRIMARY_IMPAIRED,
            is_standby_cluster(cluster) ? "leads this standby cluster, but is not fully functional"
                                        : "is not serving all of its clients");
    } else {
        check_ok(
            check, "primary", member_field(leader, "name"), "%s%s%s",
            is_standby_cluster(cluster) ? "leads this standby cluster" : "serves",
            member_field(leader, "vip")[0] == '\0' ? "" : ", and has the virtual IP ",
            member_field(leader, "vip"));
    }
}

/* Without a forecast: no node is primary. */
static void check_failover(struct check *check, const struct node *cluster)
{
    const struct node *member = member_first(cluster, "members");
    char names[FINDING_TEXT_SIZE];
    char reasons[FINDING_TEXT_SIZE];
    struct text can;
    struct text cannot;

    text_init(&can, names, sizeof names);
    text_init(&cannot, reasons, sizeof reasons);
    for (; member != NULL; member = member->next) {
        const char *why = member_why_no_candidate(member);

        if (member_is_leader(member)) {
            continue;
        }
        if (why[0] == '\0') {
            add_name(&can, member_field(member, "name"));
        } else {
            add_name(&cannot, member_field(member, "name"));
            text_addf(&cannot, " %s", why);
        }
    }
    if (can.length == 0) {
        text_print(
            names, sizeof names, "no node can take over: %s",
            cannot.length == 0 ? "there is no other node" : reasons);
        check_find(
            check, "failover", "", FINDING_FAILOVER_IMPOSSIBLE, names,
            "add a node, or repair a replica if there is one");
    } else if (member_flag(member_find_leader(cluster), "no_synchronous_replica")) {
        text_add(&can, " can take over only manually, because no replica is synchronous");
        check_find(check, "failover", "", FINDING_FAILOVER_IMPOSSIBLE, names, "");
    } else {
        check_ok(check, "failover", "", "%s can take over", names);
    }
}

static const struct node *any_state(const struct check_member members[], uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (members[i].state != NULL) {
            return members[i].state;
        }
    }
    return NULL;
}

static uint32_t count_votes(const struct check_member members[], uint32_t count)
{
    const struct node *member = member_first(any_state(members, count), "members");
    uint32_t votes = 0;

    for (; member != NULL; member = member->next) {
        votes += member_flag(member, "voter");
    }
    return votes;
}

/* Members with a vote, or without one, whose daemon does not answer. */
static uint32_t count_lost(const struct check_member members[], uint32_t count, bool has_vote)
{
    const struct node *member = member_first(any_state(members, count), "members");
    uint32_t lost = 0;

    for (; member != NULL; member = member->next) {
        for (uint32_t i = 0; i < count; i++) {
            lost += member_flag(member, "voter") == has_vote && members[i].state == NULL &&
                    text_equal(members[i].name, member_field(member, "name"));
        }
    }
    return lost;
}

static void check_votes(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count)
{
    const uint32_t votes = count_votes(members, count);
    const uint32_t lost = count_lost(members, count, true);

    if (votes == 0) {
        return; /* Nobody tells. */
    }
    if (votes < 3) {
        check_find(
            check, "votes", "",
            count_lost(members, count, false) > 0 || (lost > 0 && count > votes)
                ? FINDING_VOTES_GIVEN_UP
                : FINDING_FEW_VOTES,
            finding_number(votes));
        return;
    }
    if (lost > 0) {
        check_find(
            check, "votes", "", FINDING_VOTERS_SILENT, finding_number(votes),
            finding_number(votes - lost), finding_number(votes / 2 + 1));
        return;
    }
    if (told_has(cluster, NULL, FINDING_SYNC_COUNT_LOW)) {
        check_ok(
            check, "votes", "",
            "%u nodes have a vote, and %u may fail one after the other, but not at the same time",
            votes, (votes - 1) / 2);
        return;
    }
    check_ok(check, "votes", "", "%u nodes have a vote, and %u may fail", votes, (votes - 1) / 2);
}

static bool has_synchronous(const struct node *cluster)
{
    const struct node *member = member_first(cluster, "members");

    for (; member != NULL; member = member->next) {
        if (strstr(member_field(member, "role"), "_standby") != NULL) {
            return true;
        }
    }
    return false;
}

/* --- ttl --- */

/* One node that is cut off changes no primary. So this is the longest silence that most nodes have
 * seen. False if none tells. */
static bool find_silence(
    const struct check_member members[], uint32_t count, uint64_t *silence_ms, uint64_t *watched_ms)
{
    static const char key[] = "longest_silence_ms";
    uint32_t tellers = 0;

    *silence_ms = *watched_ms = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct node *lease = tree_child(members[i].state, "lease");
        uint32_t as_long = 0;

        tellers = 0;
        for (uint32_t k = 0; k < count; k++) {
            const struct node *other = tree_child(members[k].state, "lease");

            tellers += tree_child(other, key) != NULL;
            as_long += tree_child(other, key) != NULL &&
                       member_number(other, key) >= member_number(lease, key);
        }
        if (as_long * 2 > tellers) {
            *silence_ms = u64_max(*silence_ms, member_number(lease, key));
        }
        *watched_ms = u64_max(*watched_ms, member_number(lease, "watched_ms"));
    }
    return tellers > 0;
}

/* It only informs: each failover is a long silence, and would be a warning for a day. */
static void check_ttl(
    struct check *check, bool is_proven, const struct check_member members[], uint32_t count)
{
    const double ttl =
        (double)member_number(tree_child(any_state(members, count), "lease"), "ttl_ms") / 1000;
    const double limit = ttl * (is_proven ? 0.3 : 0.5);
    uint64_t silence_ms;
    uint64_t watched_ms;
    char bytes[256];
    struct text seen;

    if (ttl <= 0) {
        return;
    }
    text_init(&seen, bytes, sizeof bytes);
    if (find_silence(members, count, &silence_ms, &watched_ms)) {
        const unsigned minutes = (unsigned)(watched_ms / 60000) + 1;

        text_add(&seen, "; the longest gap in the last ");
        if (minutes > 24 * 60) {
            text_add(&seen, "day");
        } else {
            text_addf(
                &seen, minutes < 120 ? "%u min" : "%u h", minutes < 120 ? minutes : minutes / 60);
        }
        text_addf(&seen, " was %.1f s, and %.3g s is normal", (double)silence_ms / 1000, ttl / 10);
        if ((double)silence_ms / 1000 > limit) {
            text_add(
                &seen, "; `" CTL_NAME " why --all` shows whether that gap caused a failover; if it "
                       "caused an unnecessary one, raise ttl");
        }
    }
    check_ok(
        check, "ttl", "",
        "%g s: with this ttl, a failover starts when the primary has not responded for %g s%s", ttl,
        limit, bytes);
}

void check_synchronous(
    struct check *check, const struct node *cluster, const struct node *config,
    const struct check_member members[], uint32_t count)
{
    const uint32_t votes = count_votes(members, count);
    const uint32_t wanted = tree_child(config, "synchronous_node_count") == NULL
                                ? 1
                                : (uint32_t)member_number(config, "synchronous_node_count");
    struct findings found = {0};

    check_ttl(
        check, has_synchronous(cluster) && !member_flag(config, "strict_reads"), members, count);
    if (member_flag(config, "synchronous_mode_strict") &&
        tree_child(config, "synchronous_mode") == NULL) {
        check_find(check, "synchronous", "", FINDING_STRICT_MODE_IN_VAIN);
    }
    if (has_synchronous(cluster)) {
        layout_collect_sync(votes, wanted, &found);
        check_add_all(check, "synchronous", "", &found);
    }
}

/* --- Versions, which should be the same on all nodes. --- */

static void check_version(
    struct check *check, const char *what, enum finding_code code,
    const struct layout_value values[], uint32_t count)
{
    struct findings found = {0};
    const char *same = layout_compare(code, values, count, &found);

    check_add_all(check, "version", "", &found);
    if (same != NULL && same[0] != '\0') {
        check_ok(check, "version", "", "%s %s on all nodes", what, same);
    }
}

static void check_versions(struct check *check, const struct check_member members[], uint32_t count)
{
    struct layout_value daemons[NODES_MAX];
    struct layout_value servers[NODES_MAX];
    struct layout_value libraries[NODES_MAX];

    ASSERT(count <= NODES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const struct node *state = members[i].state;
        const char *revision = member_field(state, "revision"); /* A build may have none. */

        daemons[i].member = servers[i].member = libraries[i].member = members[i].name;
        text_print(
            daemons[i].text, sizeof daemons[i].text, "%s%s%s", member_field(state, "version"),
            revision[0] == '\0' ? "" : "+", revision);
        layout_set_server_version(
            &servers[i], member_number(tree_child(state, "postgresql"), "server_version"));
        text_copy_cut(
            libraries[i].text, sizeof libraries[i].text,
            member_field(tree_child(state, "machine"), "libc"));
    }
    check_version(check, PRODUCT_NAME, FINDING_DAEMON_VERSIONS_DIFFER, daemons, count);
    check_version(check, "PostgreSQL", FINDING_SERVER_VERSIONS_DIFFER, servers, count);
    check_version(check, "the C library", FINDING_C_LIBRARIES_DIFFER, libraries, count);
}

/* --- Clocks. --- */

/* How far the clock of the member is ahead of ours. What the way may have taken does not count. */
static int64_t offset_ms(const struct check_member *member)
{
    const int64_t there = (int64_t)member_number(member->state, "time_ms");
    const int64_t here = (int64_t)member->here_wall_ms;

    if (there > here) {
        return there - here;
    }
    return there < here - (int64_t)member->took_ms ? there - here + (int64_t)member->took_ms : 0;
}

static void check_clocks(struct check *check, const struct check_member members[], uint32_t count)
{
    const struct check_member *slowest = NULL;
    const struct check_member *fastest = NULL;
    char seconds[FINDING_NUMBER_SIZE];
    int64_t apart_ms;
    uint32_t answers = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].state == NULL || tree_child(members[i].state, "time_ms") == NULL) {
            continue;
        }
        answers++;
        if (slowest == NULL || offset_ms(&members[i]) < offset_ms(slowest)) {
            slowest = &members[i];
        }
        if (fastest == NULL || offset_ms(&members[i]) > offset_ms(fastest)) {
            fastest = &members[i];
        }
    }
    if (answers < 2) {
        return;
    }
    apart_ms = offset_ms(fastest) - offset_ms(slowest);
    if (apart_ms < CLOCK_WARN_MS) {
        check_ok(check, "clocks", "", "agree on all nodes");
        return;
    }
    text_print(seconds, sizeof seconds, "%.1f", (double)apart_ms / 1000);
    check_find(check, "clocks", "", FINDING_CLOCKS_DIFFER, fastest->name, seconds, slowest->name);
}

/* --- The checks of HAProxy. --- */

/* The addresses of two members may lead to one daemon, for example if they are loopback ones. */
static bool has_answered_before(const struct check_member members[], uint32_t place)
{
    const char *node = member_field(members[place].state, "node");

    for (uint32_t i = 0; i < place && node[0] != '\0'; i++) {
        if (text_equal(member_field(members[i].state, "node"), node)) {
            return true;
        }
    }
    return false;
}

static void check_haproxy(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count)
{
    char primaries[256];
    char replicas[256];
    struct text primary;
    struct text replica;
    uint32_t primary_count = 0;

    text_init(&primary, primaries, sizeof primaries);
    text_init(&replica, replicas, sizeof replicas);
    for (uint32_t i = 0; i < count; i++) {
        if (members[i].primary_code == 200 && !has_answered_before(members, i)) {
            add_name(&primary, members[i].name);
            primary_count++;
        }
        if (members[i].replica_code == 200) {
            add_name(&replica, members[i].name);
        }
    }
    if (primary_count == 1) {
        check_ok(
            check, "HAProxy", "", "would send writes to %s, and reads to %s", primaries,
            replica.length == 0 ? "no node" : replicas);
    } else if (primary_count == 0 && is_standby_cluster(cluster)) {
        check_ok(
            check, "HAProxy", "",
            "would send reads to %s, and no writes until this standby cluster is promoted",
            replica.length == 0 ? "no node" : replicas);
    } else if (primary_count == 0) {
        check_find(check, "HAProxy", "", FINDING_HEALTH_CHECKS_FIND_NONE);
    } else {
        check_find(check, "HAProxy", "", FINDING_HEALTH_CHECKS_FIND_TWO, primaries);
    }
}

/* A settings file that was copied has the name of another node in it. */
static void check_names(struct check *check, const struct check_member members[], uint32_t count)
{
    char names[512];
    struct text text;
    bool is_unique = true;

    text_init(&text, names, sizeof names);
    for (uint32_t i = 0; i < count; i++) {
        add_name(&text, members[i].name);
        for (uint32_t k = 0; k < i; k++) {
            if (text_equal(members[i].name, members[k].name)) {
                is_unique = false;
                check_find(
                    check, "names", members[i].name, FINDING_NAME_SHARED,
                    check_address_of(&members[k]), check_address_of(&members[i]));
            }
        }
    }
    if (is_unique) {
        check_ok(check, "names", "", "%s", names);
    }
}

/* Adds the value of raft.partner_addrs that fits the member `own`. False if a part is missing. */
static bool add_partners(
    struct text *out, const struct check_member members[], uint32_t count, const char *own)
{
    for (uint32_t i = 0; i < count; i++) {
        if (members[i].entry == NULL || text_equal(members[i].name, own)) {
            continue;
        }
        if (check_address_of(&members[i])[0] == '\0') {
            return false;
        }
        text_addf(out, "%s%s", out->length == 0 ? "" : ",", check_address_of(&members[i]));
    }
    text_add(out, out->length == 0 ? "[]" : "");
    return !text_overflowed(out);
}

/* One that never came is missed by nobody else. A removed one stays in the others' settings. */
static void check_size(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count, uint32_t wanted, const char *own)
{
    const uint32_t size = tree_child(cluster, "members")->count;
    char partners[PARTNERS_SIZE];
    struct finding one;
    struct text text;
    bool has_command;

    text_init(&text, partners, sizeof partners);
    has_command = member_find(cluster, own) != NULL && add_partners(&text, members, count, own);
    if (wanted == 1 && size > 1 && has_command) {
        check_find(check, "members", "", FINDING_PARTNERS_UNLISTED, partners);
    }
    if (size >= wanted) {
        return;
    }
    finding_make(
        &one, FINDING_MEMBERS_MISSING, finding_number(wanted), finding_number(size), partners);
    if (!has_command) { /* Somebody would run a command with half of the list. */
        text_copy_cut(
            one.remedy, sizeof one.remedy,
            "if a node has not joined yet, start its daemon; if one was permanently removed, "
            "delete it from raft.partner_addrs on each member");
    }
    check_add(check, "members", "", &one);
}

void check_cluster(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count, uint32_t wanted, const char *own)
{
    struct finding operation;

    check_primary(check, cluster);
    if (told_operation(cluster, &operation)) {
        check_add_told(check, "pause", "", &operation);
    } else if (
        member_flag(cluster, "pause") && !told_anywhere(cluster, FINDING_RESTORE_UNFINISHED)) {
        check_find(check, "pause", "", FINDING_CLUSTER_PAUSED);
    }
    check_names(check, members, count);
    if (member_first(cluster, "members") != NULL) {
        /* While a problem keeps all nodes from leading, its line says what to do. */
        if (!check_forecast(check, cluster) && member_field(cluster, "problem")[0] == '\0') {
            check_failover(check, cluster);
        }
        check_losses(check, cluster);
        check_votes(check, cluster, members, count);
        check_sites(check, cluster);
        check_size(check, cluster, members, count, wanted, own);
        check_haproxy(check, cluster, members, count);
        check_address(check, cluster, members, count);
    }
    check_versions(check, members, count);
    check_clocks(check, members, count);
    for (uint32_t i = 0; i < count; i++) {
        check_one_member(check, cluster, &members[i], members, count);
    }
    if (member_number(cluster, "findings_left_out") > 0) {
        check_find(
            check, "cluster", "", FINDING_FINDINGS_LEFT_OUT,
            member_field(cluster, "findings_left_out"));
    }
}

void check_own_name(
    struct check *check, const char *name, const char *address, const struct check_member members[],
    uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const char *other = check_address_of(&members[i]);

        if (text_equal(members[i].name, name) && other[0] != '\0' &&
            !address_same(other, address)) {
            check_find(check, "names", name, FINDING_NAME_IN_USE, other, address);
        }
    }
}

/* "10.0.0.1:5432", and no digit after it. */
static bool names_server(const char *text, const struct node *member)
{
    char address[300];

    if (member_field(member, "host")[0] == '\0') {
        return false;
    }
    text_print(
        address, sizeof address, "%s:%s", member_field(member, "host"),
        member_field(member, "port"));
    for (const char *at = strstr(text, address); at != NULL; at = strstr(at + 1, address)) {
        const char before = at == text ? ' ' : at[-1];
        const char after = at[strlen(address)];

        if (strchr(" \t[@", before) != NULL && (after < '0' || after > '9')) {
            return true;
        }
    }
    return false;
}

/* By HTTP, or by a program. Otherwise each server that listens is good enough. */
static bool asks_for_primary(const char *text)
{
    static const char *const words[] = {"httpchk",  "http-check", "external-check", "agent-check",
                                        "/primary", "/master",    "/leader"};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strstr(text, words[i]) != NULL) {
            return true;
        }
    }
    return false;
}

void check_proxy_file(struct check *check, const struct node *cluster, const char *text)
{
    const struct node *first = member_first(cluster, "members");
    bool names_any = false;
    bool names_all = true;

    for (const struct node *member = first; member != NULL; member = member->next) {
        names_any = names_any || names_server(text, member);
    }
    for (const struct node *member = first; member != NULL && names_any; member = member->next) {
        if (member_field(member, "host")[0] == '\0' || names_server(text, member)) {
            continue; /* A witness has no PostgreSQL. */
        }
        names_all = false;
        check_find(
            check, "HAProxy", member_field(member, "name"), FINDING_HAPROXY_LACKS_NODE,
            member_field(member, "host"), member_field(member, "port"));
    }
    if (names_any && !asks_for_primary(text)) {
        check_find(check, "HAProxy", "", FINDING_HAPROXY_ASKS_NO_ROLE);
    } else if (names_any && names_all) {
        check_ok(check, "HAProxy", "", "its configuration on this machine lists all nodes");
    }
}
