/*
 * What shows only when the members are compared: ports that the others find closed, and settings
 * that should be the same. A member of an older version tells nothing, and is taken as sound.
 */
#include <string.h>

#include "base/text.h"
#include "findings/collect/collect.h"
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

/* --- Settings that should be the same. --- */

/* Whether each address of `wanted` is in `list`. */
static bool has_addresses(const char *list, const char *wanted)
{
    for (; *wanted != '\0'; wanted += strspn(wanted, ", ")) {
        const size_t length = strcspn(wanted, ",");
        const char *at = list;

        while (*at != '\0' && (strcspn(at, ",") != length || strncmp(at, wanted, length) != 0)) {
            at += strcspn(at, ",");
            at += strspn(at, ", ");
        }
        if (*at == '\0') {
            return false;
        }
        wanted += length;
    }
    return true;
}

/* A member with an address that this one lacks; NULL: none. The primary has the address that the
 * clients use. Another site may have another network, and so another address or none. */
static const struct ha_status *find_other_vip(const struct ha *ha, const struct ha_status *status)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && status->clients.knows_vip; i++) {
        const uint64_t node = ha->cluster.members[i].id;
        const struct ha_status *other = node == 0 ? NULL : ha_known_status(ha, node);

        if (other != NULL && text_equal(other->member.site, status->member.site) &&
            (node == ha->cluster.last.node || status->clients.vip[0] == '\0') &&
            !has_addresses(status->clients.vip, other->clients.vip)) {
            return other;
        }
    }
    return NULL;
}

/* The last primary, if its pg_hba.conf has other lines for clients; else NULL. */
static const struct ha_status *find_other_access(
    const struct ha *ha, const struct ha_status *status)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    return primary != NULL && primary->clients.access_sum != 0 && status->clients.access_sum != 0 &&
                   primary->clients.access_sum != status->clients.access_sum &&
                   text_equal(primary->member.site, status->member.site)
               ? primary
               : NULL;
}

/* --- For the choice of a primary. --- */

bool peers_find_closed(const struct ha *ha, uint64_t node, const struct ha_status *status)
{
    const struct reach reach = find_reach(ha, node, status);

    return is_closed_to_all(&reach);
}

bool peers_find_flawed(const struct ha *ha, uint64_t node, const struct ha_status *status)
{
    const struct ha_status *primary = find_other_access(ha, status);

    /* With more lines than the primary it may well have all of them. */
    return status->clients.ranks_last || peers_find_closed(ha, node, status) ||
           find_other_vip(ha, status) != NULL ||
           (primary != NULL && status->clients.access_count <= primary->clients.access_count);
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

static void collect_differences(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_clients *clients = &member->status.clients;
    const struct ha_status *vip = find_other_vip(ha, &member->status);
    const struct ha_status *primary = find_other_access(ha, &member->status);
    char own[PG_VIP_SIZE + 8];

    if (vip != NULL) {
        text_print(
            own, sizeof own, "%s%s", clients->vip[0] == '\0' ? "no vip" : "vip ", clients->vip);
        findings_add(
            found, FINDING_VIP_DIFFERS, own, vip->member.name, vip->clients.vip,
            member->leader ? "now" : "after a failover to it");
    }
    if (primary != NULL) {
        findings_add(
            found, FINDING_HBA_DIFFERS, primary->member.name, finding_number(clients->access_count),
            finding_number(primary->clients.access_count));
    }
}

/* The clocks differ, and NFS shows a new file to other machines only after up to a minute. */
#define BACKUP_SEEN_MS 120000

static void collect_backups(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct ha_status *primary = ha_fresh_status(ha, ha->cluster.last.node);
    const struct pg_backups *own = &member->status.backups;

    if (primary != NULL && own->last_wall_ms < primary->backups.last_wall_ms &&
        own->looked_wall_ms > primary->backups.last_wall_ms + BACKUP_SEEN_MS) {
        findings_add(found, FINDING_BACKUP_REPOSITORY_DIFFERS, primary->member.name);
    }
}

static void collect_names(
    const struct ha *ha, const struct ha_status *status, struct findings *found)
{
    const struct ha_status *primary = ha_fresh_status(ha, ha->cluster.last.node);
    const char *wanted = primary == NULL ? "" : primary->clients.tls_names;

    if (primary != NULL && !status->member.witness && status->clients.libc[0] != '\0' &&
        !text_equal(wanted, "*") && !text_equal(status->clients.tls_names, "*") &&
        text_equal(primary->member.site, status->member.site) &&
        !has_addresses(status->clients.tls_names, wanted)) {
        findings_add(found, FINDING_TLS_NAMES_DIFFER, wanted);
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
        collect_differences(ha, member, found);
        collect_backups(ha, member, found);
        collect_names(ha, &member->status, found);
        collect_crashes(ha, member, found);
    }
}
