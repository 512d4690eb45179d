/*
 * What shows only when the members are compared: ports that the others find closed, and crashes
 * on several nodes. A member that tells nothing is taken as sound.
 */
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

/* --- Ports. --- */

struct reach {
    uint32_t open_count; /* Members that get a connection to its PostgreSQL. */
    uint32_t closed_count;
    const char *closed_to; /* One of those that get none. */
    bool is_api_closed;
};

static struct reach find_reach(const struct ha *ha, uint64_t node, const struct ha_status *status)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);
    const uint32_t bit = member == NULL ? 0 : UINT32_C(1) << (member - ha->cluster.members);
    struct reach reach = {.closed_to = ""};

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *other = &ha->cluster.members[i];
        const struct ha_status *told = other->id == 0 ? NULL : ha_fresh_status(ha, other->id);

        if (told == NULL) {
            continue;
        }
        reach.open_count += (told->clients.ports_open & bit) != 0;
        if ((told->clients.ports_closed & bit) != 0 && status->run == PG_RUN_UP) {
            reach.closed_count++;
            reach.closed_to = other->name;
        }
        reach.is_api_closed |= (told->clients.apis_closed & bit) != 0 && !status->leaving;
    }
    return reach;
}

static bool is_closed_to_all(const struct reach *reach)
{
    return reach->closed_count > 0 && reach->open_count == 0;
}

/* --- For the choice of a primary. --- */

bool peers_find_closed(const struct ha *ha, uint64_t node, const struct ha_status *status)
{
    const struct reach reach = find_reach(ha, node, status);

    return is_closed_to_all(&reach);
}

bool peers_find_flawed(const struct ha *ha, uint64_t node, const struct ha_status *status)
{
    return status->clients.ranks_last || peers_find_closed(ha, node, status) ||
           drift_rank(ha, status) == DRIFT_KEEPS_OUT;
}

/* --- For people. --- */

static void collect_port(
    const struct ha_member_view *member, const struct reach *reach, struct findings *found)
{
    const struct cluster_member *own = &member->status.member;
    const char *consequence = member->leader
                                  ? "new clients may not reach the primary either"
                                  : "clients and replicas may not reach it after a failover";

    if (is_closed_to_all(reach)) {
        findings_add(
            found, FINDING_PORT_CLOSED, finding_number(own->pg_port), own->pg_host, consequence);
    } else if (reach->closed_count > 0) {
        findings_add(
            found, FINDING_PORT_CLOSED_TO_SOME, reach->closed_to, finding_number(own->pg_port),
            own->pg_host, consequence);
    }
}

/* The statement that crashes a backend follows the primary from node to node. */
static void collect_crashes(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        count += status == NULL ? 0 : status->clients.crashes;
    }
    if (member->leader && count >= PG_CRASH_LOOP) {
        findings_add(found, FINDING_CRASH_LOOP, finding_number(count));
    }
}

void collect_peers(const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct reach reach = find_reach(ha, member->id, &member->status);

    if (reach.is_api_closed) {
        findings_add(found, FINDING_API_CLOSED, member->status.member.api_url);
    }
    if (member->leader || !member->status.nofailover) {
        collect_port(member, &reach, found);
        collect_crashes(ha, member, found);
    }
    collect_alike(ha, member, found);
}
