/*
 * The PgBouncer of this machine does what the engine says.
 */
#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "conf/value.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/pgbouncer/auth_uv.h"
#include "ha/report/view.h"
#include "pgctl/os/vip_interface_sys.h"

static void name_others(const struct daemon *daemon, const struct cluster_member *primary)
{
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];
        struct hosts_found found = {.count = 0};

        if (member->id != 0 && member->id != primary->id && member->pg_host[0] != '\0') {
            hosts_peek(member->pg_host, &found);
        }
        for (uint32_t k = 0; k < found.count; k++) {
            pgbouncer_add_other(daemon->pgbouncer, found.addresses[k], member->pg_port);
        }
    }
}

/* PgBouncer keeps the name as long as it can look it up, because a certificate may be for it. */
static void lead_to(const struct daemon *daemon, const struct cluster_member *primary)
{
    struct hosts_found found;

    hosts_peek(primary->pg_host, &found);
    if (pgbouncer_lead_to(
            daemon->pgbouncer,
            found.is_stale && found.count > 0 ? found.addresses[0] : primary->pg_host,
            (uint16_t)primary->pg_port)) {
        name_others(daemon, primary);
    }
}

static void list_floating_addresses(const struct daemon *daemon, struct stuck_addresses *list)
{
    const struct node *vip = daemon->conf.conf.vip;

    list->count = 0;
    for (const struct node *at = vip == NULL ? NULL : vip->first; at != NULL; at = at->next) {
        char address[IP_TEXT_SIZE];
        uint32_t bits;

        if (list->count < STUCK_ADDRESSES_MAX &&
            value_network(node_text(at), address, sizeof address, &bits) &&
            ip_parse(address, &list->items[list->count])) {
            list->count++;
        }
    }
}

static void tell_lost_addresses(const struct daemon *daemon, const struct cluster_member *primary)
{
    struct stuck_addresses lost = {.count = 0};

    if (primary->id != raft_id(daemon->self_address)) {
        list_floating_addresses(daemon, &lost);
    }
    pgbouncer_set_lost(daemon->pgbouncer, &lost);
}

/* Their clients get an error now (vip/parting_uv.h), so what they have queued must not run. */
static void give_up_addresses(const struct daemon *daemon)
{
    struct stuck_addresses lost;

    list_floating_addresses(daemon, &lost);
    if (lost.count > 0 && !interface_may_have(&lost.items[0])) {
        pgbouncer_set_lost(daemon->pgbouncer, &lost);
    }
}

static void tell(const struct daemon *daemon, struct ha_pooler *wanted)
{
    ha_pooler(engine_ha(daemon->engine), wanted);
    if (wanted->primary != NULL) {
        tell_lost_addresses(daemon, wanted->primary);
        lead_to(daemon, wanted->primary);
    }
    if (wanted->is_after_crash) {
        pgbouncer_hold_at_once(daemon->pgbouncer);
    } else {
        pgbouncer_hold(daemon->pgbouncer, wanted->holds);
    }
}

bool clients_lead(struct daemon *daemon)
{
    struct ha_pooler wanted;

    pgbouncer_auth_keep(daemon);
    if (daemon->pgbouncer == NULL) {
        return false;
    }
    tell(daemon, &wanted);
    return wanted.is_awaited && pgbouncer_is_held(daemon->pgbouncer);
}

void clients_close(struct daemon *daemon)
{
    struct ha_pooler wanted;

    pgbouncer_auth_close(daemon);
    if (daemon->pgbouncer != NULL) {
        tell(daemon, &wanted); /* The last step may have brought another primary. */
        if (daemon_ends_for_good(daemon)) {
            give_up_addresses(daemon);
        }
        pgbouncer_close(daemon->pgbouncer);
        daemon->pgbouncer = NULL;
    }
}
