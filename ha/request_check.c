/*
 * Which requests for a switchover or failover are refused at once, and with which words.
 */
#include "base/assert.h"
#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/repositories.h"
#include "ha/request.h"

static uint32_t refuse(char *text, size_t size, uint32_t code, const char *why)
{
    text_copy_cut(text, size, why);
    return code;
}

/* What the words say by themselves, whatever the cluster is like. */
static uint32_t check_words(
    const struct ha *ha, const struct cluster_request *request, const char *from_name,
    const char *to_name, uint64_t now_wall_ms, char *text, size_t size)
{
    const bool has_to = to_name[0] != '\0';
    const bool scheduled = request->scheduled_wall_ms != 0;

    if (request->kind == CLUSTER_REQUEST_FAILOVER && !has_to) {
        return refuse(text, size, 400, "Failover could be performed only to a specific candidate");
    }
    if (request->kind == CLUSTER_REQUEST_SWITCHOVER && from_name[0] == '\0') {
        return refuse(text, size, 400, "Switchover could be performed only from a specific leader");
    }
    if (request->kind == CLUSTER_REQUEST_FAILOVER && scheduled) {
        return refuse(text, size, 400, "Failover can't be scheduled");
    }
    if (ha->dynamic.pause && scheduled) {
        return refuse(text, size, 400, "Can't schedule switchover in the paused state");
    }
    if (ha->dynamic.pause && !has_to) {
        return refuse(
            text, size, 400,
            "Switchover is possible only to a specific candidate in a paused state");
    }
    if (has_to && text_equal_nocase(from_name, to_name)) {
        return refuse(text, size, 400, "Switchover target and source are the same");
    }
    if (scheduled && request->scheduled_wall_ms <= now_wall_ms) {
        return refuse(text, size, 422, "Cannot schedule switchover in the past");
    }
    return 0;
}

/* The refusals begin with the words of Patroni, letter for letter, because scripts look for them.
 */
static uint32_t refuse_leader(const struct ha *ha, char *text, size_t size)
{
    const uint64_t leader = cluster_grantee(&ha->cluster);
    struct text answer;

    text_init(&answer, text, size);
    text_add(&answer, "leader name does not match");
    if (leader != 0) {
        text_addf(&answer, ": the leader is \"%s\"", ha_name(ha, leader));
    }
    return 412;
}

static uint32_t refuse_candidate(const struct ha *ha, char *text, size_t size)
{
    const struct cluster *cluster = &ha->cluster;
    const char *why_unknown = cluster->epoch == 0 ? explain_no_grant(ha, ha->now_ms) : "";
    const char *comma = ": the members are ";
    struct text answer;

    text_init(&answer, text, size);
    text_add(&answer, "candidate does not exists");
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (cluster->members[i].id != 0) {
            text_addf(&answer, "%s%s", comma, cluster->members[i].name);
            comma = ", ";
        }
    }
    if (why_unknown[0] != '\0') {
        text_addf(&answer, "; %s", why_unknown);
    }
    return 412;
}

static uint32_t check_site(const struct ha *ha, const char *site, char *text, size_t size)
{
    const char *comma = ": ";
    struct text answer;

    text_init(&answer, text, size);
    text_addf(&answer, "switchover is not possible: no member is in the site \"%.64s\"", site);
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const char *its = ha_site(ha, member->id);

        if (text_equal(its, site)) {
            text[0] = '\0';
            return 0;
        }
        if (its[0] != '\0') {
            text_addf(&answer, "%s%s is in %s", comma, member->name, its);
            comma = ", ";
        }
    }
    return 412;
}

static bool hears_replica(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status = member->id == 0 ? NULL : ha_fresh_status(ha, member->id);

        if (status != NULL && !status->leaving && !member->witness &&
            member->id != cluster_grantee(&ha->cluster)) {
            return true;
        }
    }
    return false;
}

/* What Patroni looks at first if the request names no candidate; "" if that is in order. */
static const char *what_is_missing(const struct ha *ha)
{
    if (ha->dynamic.sync_mode == HA_SYNC_ON && (!hears_replica(ha) || sync_waits_for_nobody(ha))) {
        return "can not find sync_standby; ";
    }
    return hears_replica(ha) ? "" : "cluster does not have members except leader; ";
}

/* A standby leader may differ from its upstream itself, and then nothing can get worse. */
static bool sorts_worse(const struct ha *ha, uint64_t node)
{
    const struct ha_status *leader = ha_known_status(ha, ha->cluster.last.node);
    const struct ha_status *status = ha_known_status(ha, node);

    return status != NULL && status->clients.sorts_differently &&
           !(ha->cluster.last.standby && leader != NULL && leader->clients.sorts_differently);
}

/* If some candidates are unsuited, the request gets the best of the others for which it could wait.
 * Returns an unsuited one if there is no other, and otherwise 0. */
static uint64_t steer_away(const struct ha *ha, struct cluster_request *request, bool any_order)
{
    struct choose_input input;
    uint64_t unsuited = 0;
    uint32_t kept = 0;
    uint64_t best;

    candidates_find_asked(ha, candidates_moment(ha), request, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        const struct choose_candidate candidate = input.candidates[i];
        const enum choose_lasts lasts = choose_why_not_lasts(choose_judge(&input, &candidate));

        if (lasts == CHOOSE_BY_RIGHT) {
            continue;
        }
        if (ha_find_lacked_repository(ha, candidate.node) != 0 ||
            (!any_order && sorts_worse(ha, candidate.node))) {
            unsuited = unsuited != 0 ? unsuited : candidate.node;
        } else if (lasts == CHOOSE_PASSES || request->scheduled_wall_ms != 0) {
            input.candidates[kept++] = candidate;
        }
    }
    input.count = kept;
    if (unsuited == 0 || kept == 0) {
        return unsuited;
    }
    best = choose_primary(&input);
    request->to = best != 0 ? best : input.candidates[0].node;
    request->site[0] = '\0';
    return 0;
}

uint32_t ha_check_request(
    const struct ha *ha, enum cluster_request_kind kind, const char *from_name, const char *to_name,
    const char *site, uint64_t scheduled_wall_ms, uint64_t now_wall_ms,
    struct cluster_request *request, char *text, size_t text_size)
{
    const struct cluster *cluster = &ha->cluster;
    const char *from = from_name == NULL ? "" : from_name;
    const char *to = to_name == NULL ? "" : to_name;
    const struct cluster_member *old = cluster_find_name(cluster, from);
    const struct cluster_member *new = cluster_find_name(cluster, to);
    char why[CLUSTER_MEMBERS_MAX * CLUSTER_REASON_SIZE];
    enum choose_lasts lasts;
    struct text answer;
    uint32_t code;

    *request = (struct cluster_request){.kind = kind, .scheduled_wall_ms = scheduled_wall_ms};
    code = check_words(ha, request, from, to, now_wall_ms, text, text_size);
    if (code != 0) {
        return code;
    }
    if (from[0] != '\0' && (old == NULL || old->id != cluster_grantee(cluster))) {
        return refuse_leader(ha, text, text_size);
    }
    if (to[0] != '\0' && new == NULL) {
        return refuse_candidate(ha, text, text_size);
    }
    if (to[0] == '\0' && site != NULL && site[0] != '\0') {
        code = check_site(ha, site, text, text_size);
        if (code != 0) {
            return code;
        }
        text_copy_cut(request->site, sizeof request->site, site);
    }
    request->from = old == NULL ? 0 : old->id;
    request->to = new == NULL ? 0 : new->id;
    lasts = choose_why_not_lasts(request_judge(ha, request, why, sizeof why));
    ASSERT(lasts == CHOOSE_PASSES || why[0] != '\0');
    if (lasts == CHOOSE_PASSES || (lasts == CHOOSE_FOR_NOW && scheduled_wall_ms != 0)) {
        return 0;
    }
    text_init(&answer, text, text_size);
    text_addf(
        &answer, "%s is not possible: %sno good candidates have been found: %s",
        kind == CLUSTER_REQUEST_FAILOVER ? "failover" : "switchover",
        request->to == 0 ? what_is_missing(ha) : "", why);
    return 412;
}

uint32_t ha_check_successor(
    const struct ha *ha, struct cluster_request *request, bool any_order, char *text,
    size_t text_size)
{
    const uint64_t node =
        request->kind == CLUSTER_REQUEST_SWITCHOVER ? steer_away(ha, request, any_order) : 0;

    if (node == 0) {
        return 0;
    }
    if (ha_find_lacked_repository(ha, node) != 0) {
        text_print(
            text, text_size,
            "switchover is not possible: pgbackrest.conf on \"%s\" does not define repo%u, so that "
            "backup repository would get no WAL; add it there, or to retire it, remove it on all "
            "nodes, set offsite_every to 0, and run `reload`. To change the primary anyway, run "
            "`failover`",
            ha_name(ha, node), (unsigned)ha_find_lacked_repository(ha, node));
        return 412;
    }
    text_print(
        text, text_size,
        "switchover is not possible: \"%s\" sorts text differently than the primary, "
        "so queries would miss rows and unique indexes would accept duplicates; to switch "
        "over anyway, run `switchover --allow-different-sort-order` (\"allow_different_sort_"
        "order\": true in the REST API), and rebuild the indexes immediately afterwards",
        ha_name(ha, node));
    return 412;
}
