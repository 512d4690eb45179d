/*
 * vip_switchover: a primary whose floating address has no link asks for an ordinary switchover.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "ha/report/view.h"
#include "ha/repositories.h"
#include "ha/request.h"

#define PATIENCE_MS 10000   /* If a switch has failed, all nodes have told of it by then. */
#define AGAIN_MS    60000   /* After a switchover that was refused. */
#define REST_MS     3600000 /* Links that come and go must not chase the primary around. */

/* From the worst to the best. As in a failover, any candidate is better than none. */
enum demand {
    DEMAND_NONE,
    DEMAND_SORT_ORDER,
    DEMAND_REPOSITORIES
};

/* Fills `request` for a candidate that has the same addresses, and nothing that keeps clients out.
 */
static bool find_request(
    const struct daemon *daemon, enum demand demand, struct cluster_request *request)
{
    const struct ha *ha = engine_ha(daemon->engine);
    struct ha_view *view = calloc(1, sizeof *view);
    char refusal[CLUSTER_REASON_SIZE];
    bool found = false;

    ASSERT(view != NULL);
    ha_view(ha, clock_boot_ms(), view);
    for (uint32_t i = 0; i < view->member_count && !found; i++) {
        const struct ha_member_view *one = &view->members[i];

        found =
            one->candidate && !one->status.nofailover && !one->status.clients.are_shut_out &&
            (demand < DEMAND_SORT_ORDER || !one->status.clients.sorts_differently) &&
            (demand < DEMAND_REPOSITORIES || ha_find_lacked_repository(ha, one->member.id) == 0) &&
            text_equal(one->status.clients.vip, view->facts->clients.vip) &&
            ha_check_request(
                ha, CLUSTER_REQUEST_SWITCHOVER, daemon->conf.conf.name, one->member.name, NULL, 0,
                clock_wall_ms(), request, refusal, sizeof refusal) == 0;
    }
    free(view);
    return found;
}

static bool find_best_request(const struct daemon *daemon, struct cluster_request *request)
{
    return find_request(daemon, DEMAND_REPOSITORIES, request) ||
           find_request(daemon, DEMAND_SORT_ORDER, request) ||
           find_request(daemon, DEMAND_NONE, request);
}

/* `why` names the caller of this note as the cause. */
static void record_request(const struct daemon *daemon, uint64_t id)
{
    struct event_note note = {
        .head = {.node = raft_id(daemon->self_address), .id = id, .wall_ms = clock_wall_ms()},
        .rank = 1,
        .epoch = daemon->carrier_epoch,
        .kind = EVENT_REQUEST,
        .caller = "vip_switchover",
        .text = "the VIP's interface has no link, so a switchover was requested",
    };

    text_copy_cut(note.name, sizeof note.name, daemon->conf.conf.name);
    event_merge_note(events_store(daemon), &note, true);
    log_warning("%s", note.text);
}

void carrier_watch(struct daemon *daemon)
{
    const uint64_t now_ms = clock_boot_ms();
    const uint64_t epoch = ha_cluster(engine_ha(daemon->engine))->epoch;
    struct command command = {.kind = COMMAND_REQUEST_SET};
    struct ha_health health;

    if (daemon->carrier_epoch != 0 && daemon->carrier_epoch != epoch) {
        daemon->carrier_epoch = 0;
        daemon->carrier_due_ms = now_ms + REST_MS;
    }
    ha_health(engine_ha(daemon->engine), now_ms, &health);
    if (!daemon->conf.conf.vip_switchover || !health.primary || health.pause_wanted ||
        !local_lacks_link(daemon->local) || !find_best_request(daemon, &command.request)) {
        daemon->carrier_due_ms = u64_max(daemon->carrier_due_ms, now_ms + PATIENCE_MS);
    } else if (now_ms >= daemon->carrier_due_ms) {
        daemon->carrier_due_ms = now_ms + AGAIN_MS;
        daemon->carrier_epoch = epoch;
        command.id = command.request.id = clock_random_u64() | 1;
        record_request(daemon, command.id);
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_ASK, .ask = &command});
    }
}
