/*
 * Keeps the addresses of all host names that this node may need. After a failover it needs names
 * that it has never used, and the name server may have failed together with the primary.
 */
#include "api/auth.h"
#include "base/assert.h"
#include "base/hosts_sys.h"
#include "base/log.h"
#include "daemon/daemon_impl_uv.h"
#include "pgctl/datadir/hba_names_sys.h"

#define KEEP_EVERY_MS 1000 /* It finds new names. hosts_keep() asks the name server less often. */

static void keep_settings(const struct conf *conf)
{
    const struct node *poolers = conf->pgbouncer.hosts;

    hosts_keep(conf->raft.bind_addr.host);
    hosts_keep(conf->restapi.listen.host);
    hosts_keep(conf->restapi.connect_address.host);
    hosts_keep(conf->postgresql.listen.host);
    for (const struct node *at = poolers == NULL ? NULL : poolers->first; at != NULL;
         at = at->next) {
        hosts_keep(node_text(at));
    }
}

static void keep_members(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];
        char host[HOSTS_NAME_SIZE];

        if (member->id == 0) {
            continue;
        }
        hosts_keep(member->pg_host);
        if (auth_url_host(member->api_url, host, sizeof host)) {
            hosts_keep(host); /* pgbatonctl reads the same file. */
        }
    }
}

static void keep_all(const struct daemon *daemon)
{
    struct mesh_peer peers[MESH_PEERS_MAX];
    const uint32_t peer_count = daemon->mesh == NULL ? 0 : mesh_list(daemon->mesh, peers);

    keep_settings(&daemon->conf.conf);
    keep_members(ha_cluster(engine_ha(daemon->engine)));
    hosts_keep(daemon->effective->dynamic.standby_cluster.host);
    for (uint32_t i = 0; i < peer_count; i++) {
        hosts_keep(peers[i].host);
    }
}

static uint64_t find_hba_names(const struct conf_postgresql *postgresql)
{
    return hba_names_fingerprint(postgresql->pg_hba) +
           hba_names_fingerprint(postgresql->pg_hba_primary) +
           hba_names_fingerprint(postgresql->pg_hba_replica) +
           hba_names_fingerprint(postgresql->pg_hba_standby_leader);
}

static void keep_hba(struct daemon *daemon)
{
    const uint64_t names = find_hba_names(&daemon->effective->postgresql) +
                           hba_names_fingerprint(daemon->effective->dynamic.manual_rejects);

    if (names == daemon->hba_names || !local_renew_hba_names(daemon->local)) {
        return;
    }
    daemon->hba_names = names;
    log_info("DNS has failed or recovered, so pg_hba.conf is rewritten: a host name that cannot be "
             "resolved is replaced by its last known addresses, because clients would otherwise "
             "wait and be refused");
}

static void on_timer(uv_timer_t *timer)
{
    struct daemon *daemon = container_of(timer, struct daemon, keep_hosts);

    keep_all(daemon);
    if (daemon->local != NULL) {
        keep_hba(daemon);
    }
}

void daemon_open_hosts(struct daemon *daemon)
{
    int rc = uv_timer_init(&daemon->loop, &daemon->keep_hosts);

    ASSERT(rc == 0);
    rc = uv_timer_start(&daemon->keep_hosts, on_timer, KEEP_EVERY_MS, KEEP_EVERY_MS);
    ASSERT(rc == 0);
    hosts_open(daemon->data_dir, true);
    keep_all(daemon); /* The look-ups run side by side, so the start waits only once. */
}
