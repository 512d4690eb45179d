/*
 * This node's PostgreSQL and its guard: what they report, and what the engine asks of them.
 */
#include "base/clock_sys.h"
#include "base/text.h"
#include "conf/sample_passwords.h"
#include "daemon/bans_uv.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "daemon/vip/tickle_uv.h"
#include "ha/report/view.h"
#include "pgctl/local/freeze_uv.h"

static void on_facts(void *owner, const struct pg_facts *facts)
{
    tickle_note_addresses(owner, facts->clients.vip_here);
    daemon_feed(owner, (struct ha_event){.kind = HA_EVENT_FACTS, .facts = facts});
}

static void on_done(void *owner, const struct pg_action_done *done)
{
    struct daemon *daemon = owner;

    events_done(daemon, done);
    daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_DONE, .done = done});
    if (!daemon->closing) {
        daemon_await_calm(daemon);
    }
}

static void on_send(void *owner, uint64_t node, const uint8_t *bytes, uint32_t size)
{
    peers_send(owner, node, FRAME_CHANNEL_WAL, bytes, size);
}

/* WAL has the rows of the database, so only members get it. */
void postgres_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    const struct cluster_member *member = cluster_find(ha_cluster(engine_ha(daemon->engine)), from);

    if (daemon->local != NULL && !daemon->closing && member != NULL && !member->witness) {
        local_receive(daemon->local, from, bytes, size);
    }
}

static void on_local_closed(void *owner)
{
    daemon_close_stop_signals(owner);
    daemon_closed_part(owner);
}

static bool refuses_initdb(void *owner, char why[PG_TEXT_SIZE])
{
    const struct daemon *daemon = owner;
    struct problems problems;

    problems_init(&problems);
    sample_passwords_check(&daemon->conf.conf, true, &problems);
    for (uint32_t i = 0; i < problems.count; i++) {
        if (problems.items[i].is_error) {
            text_print(
                why, PG_TEXT_SIZE, "%s; fix this, then restart the daemons",
                problems.items[i].text);
            return true;
        }
    }
    return false;
}

static const struct local_events local_events = {
    .facts = on_facts,
    .done = on_done,
    .send = on_send,
    .refuses_initdb = refuses_initdb,
    .store_bans = bans_store,
    .closed = on_local_closed,
};

/* The log may name two values of ttl for a while, and the lease has the shorter one. */
static void limit_lease(const struct daemon *daemon)
{
    local_limit_lease(daemon->local, cluster_ttl_max(ha_cluster(engine_ha(daemon->engine))));
}

void postgres_renew(void *owner, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms)
{
    const struct daemon *daemon = owner;

    limit_lease(daemon);
    local_renew(daemon->local, epoch, fence_at_ms, deadline_ms);
}

void postgres_order(void *owner, const struct pg_order *order)
{
    const struct daemon *daemon = owner;

    limit_lease(daemon);
    local_order(daemon->local, order);
}

void postgres_act(void *owner, const struct pg_action *action)
{
    const struct daemon *daemon = owner;

    limit_lease(daemon);
    local_start(daemon->local, action);
}

void postgres_watch_closely(void *owner, bool closely)
{
    const struct daemon *daemon = owner;

    local_watch_closely(daemon->local, closely);
    if (ha_primary_stops_soon(engine_ha(daemon->engine))) {
        local_expect_upstream_stop(daemon->local);
    }
}

void postgres_mark_forked(void *owner)
{
    const struct daemon *daemon = owner;

    local_mark_forked(daemon->local);
}

void postgres_note_wal_loss(void *owner, const struct pg_wal_loss *loss)
{
    const struct daemon *daemon = owner;

    local_note_wal_loss(daemon->local, loss);
}

void postgres_set_slots(void *owner, const struct pg_slots *slots)
{
    const struct daemon *daemon = owner;

    local_set_slots(daemon->local, slots);
}

void postgres_set_sync(void *owner, const struct pg_sync *sync)
{
    const struct daemon *daemon = owner;

    local_set_sync(daemon->local, sync);
}

void postgres_call_back(void *owner, enum pg_callback callback, const char *role)
{
    const struct daemon *daemon = owner;

    local_callback(daemon->local, callback, role, daemon->conf.conf.scope);
}

void postgres_keep_address(const struct daemon *daemon)
{
    const struct ha *ha = engine_ha(daemon->engine);
    struct ha_health health;

    if (daemon->conf.conf.vip != NULL && daemon->local != NULL && !daemon->closing) {
        ha_health(ha, clock_boot_ms(), &health);
        local_set_address(daemon->local, health.primary ? ha_cluster(ha)->epoch : 0);
    }
}

enum status postgres_open(struct daemon *daemon, struct err *err)
{
    return daemon->conf.conf.witness
               ? STATUS_OK
               : local_open(
                     &daemon->local, &daemon->loop, &daemon->conf.conf, daemon->effective,
                     daemon->guard_path, &local_events, daemon, err);
}
