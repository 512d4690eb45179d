/*
 * A writable PostgreSQL that no guard would end. There are two ways to get one: somebody started it
 * past the daemon, for example a service of the system; or it was taken over while it ran, and then
 * its guard was killed. No lease protects from such a server, so it must not stay like this.
 *
 * If it is the last primary and has all that this primary wrote, its node pledges. The next grant
 * is for the server as it runs, and it gets a guard again. In every other case its own daemon ends
 * it. The cluster waits for that, but not for ever: if a node is not heard for long enough, its
 * daemon has ended the server, unless the daemon is dead too.
 *
 * A cluster can begin with a primary that ran before. So such a server is never ended while no
 * epoch has served.
 */
#include "base/time.h"
#include "ha/member/member.h"

bool unguarded_runs(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    /* If all its connections are taken, its files say what it is. */
    return facts->run == PG_RUN_UP && !facts->writable_start &&
           (facts->sql_ok ? !facts->in_recovery : facts->in_production);
}

bool unguarded_may_go_on(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct pg_record *record = &ha->facts.record;
    /* Where it is granted already, it continues what it wrote in the epoch before. */
    const uint64_t newest = ha->cluster.phase == CLUSTER_GRANTED ? last->parent : last->epoch;
    const uint64_t named = request_named(ha);
    struct ha_status status = {0};
    enum choose_why_not why_not;

    if (!ha_some_epoch_served(ha)) {
        return true;
    }
    if (last->node != ha->self || last->standby) {
        return false;
    }
    postgres_fill_standing(ha, &status);
    why_not = candidates_judge_again(ha, &status);
    /* A daemon that leaves stops the server itself, and more gently. */
    return (why_not == CHOOSE_ELIGIBLE || why_not == CHOOSE_LEAVING) &&
           record->marker_epoch == newest && record->follow_epoch == 0 &&
           (last->data_dir_id == 0 || record->data_dir_id == last->data_dir_id) &&
           ha->stopped.epoch != last->epoch && (named == 0 || named == ha->self);
}

/* The server may wait for a grant for one ttl, and then for its lease for two, because the voters
 * may have to wait as well. */
static bool has_waited_too_long(const struct ha *ha)
{
    const uint64_t ttl_ms = cluster_ttl_max(&ha->cluster);
    const bool is_granted = ha_is_mine(ha) && ha->cluster.phase == CLUSTER_GRANTED;

    return is_granted ? time_since(ha->now_ms, ha->log.granted_ms) >= 2 * ttl_ms
                      : time_since(ha->now_ms, ha->unguarded_ms) >= ttl_ms;
}

/* It has a guard again, or has ended. A server that only does not answer may still write. */
static bool is_over(const struct pg_facts *facts)
{
    return facts->writable_start || facts->run == PG_RUN_STOPPED ||
           (facts->sql_ok && facts->in_recovery);
}

void unguarded_tick(struct ha *ha)
{
    if (pause_stands(ha) && (ha->cluster.last.node == ha->self || !ha_settled(ha))) {
        ha->unguarded_ms = 0;
        return;
    }
    if (unguarded_runs(ha) && ha->unguarded_ms == 0) {
        ha->unguarded_ms = ha->now_ms;
    }
    if (ha->unguarded_ms == 0) {
        return;
    }
    if (is_over(&ha->facts)) {
        ha->unguarded_ms = 0;
        if (ha->cluster.phase == CLUSTER_REVOKED) {
            ha->pledged.epoch = 0; /* It wrote on after it had pledged. */
        }
    } else if (
        ha_some_epoch_served(ha) &&
        ((ha_settled(ha) && !unguarded_may_go_on(ha)) || has_waited_too_long(ha))) {
        action_stop_server(
            ha, PG_STOP_KILL,
            "it accepted writes outside of pgbaton's control, which risks split brain");
    }
}
