#include "ha/report/forecast.h"

#include "base/amount.h"
#include "base/assert.h"
#include "base/name.h"
#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/sync_proof.h"
#include "pgctl/standby_name.h"

/* A working archive lacks the segment that is being written, and a few more under load. */
#define BACKLOG_BYTES (UINT64_C(128) << 20)

void forecast_tell(const struct ha *ha, struct ha_status *status)
{
    const struct pg_facts *facts = &ha->facts;

    for (uint32_t i = 0; i < facts->replica_count && facts->writable; i++) {
        for (uint32_t place = 0; place < CLUSTER_MEMBERS_MAX; place++) {
            const struct cluster_member *member = &ha->cluster.members[place];

            if (member->id != 0 &&
                standby_name_is_of(facts->replicas[i].application_name, member->name)) {
                status->confirmed[place] = facts->replicas[i].flushed_lsn;
            }
        }
    }
}

static void list_candidates(const struct choose_input *input, struct forecast *forecast)
{
    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *candidate = &input->candidates[i];
        const bool has_end = candidate->pledged && candidate->has_data;

        if (!candidate->witness && candidate->node != forecast->primary) {
            forecast->candidates[forecast->count++] = (struct forecast_candidate){
                .node = candidate->node,
                .lsn = has_end ? candidate->position.lsn : 0,
                .lag_bytes = has_end ? choose_lag(input, candidate) : 0,
                .replay_ms = candidate->replay_ms,
                .why_not = candidate->why_not == CHOOSE_ELIGIBLE
                               ? NULL
                               : choose_why_not_text(candidate->why_not),
            };
        }
    }
}

/* Returns how many voters beside the primary are heard, and are not being stopped. */
static uint32_t count_voters(const struct ha *ha, struct forecast *forecast)
{
    uint32_t heard = 0;
    uint32_t others = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];
        const struct ha_status *status = ha_fresh_status(ha, member->id);
        const bool is_heard = member->voter && status != NULL && !status->leaving;

        forecast->voters += member->voter ? 1 : 0;
        heard += is_heard ? 1 : 0;
        others += is_heard && member->id != forecast->primary ? 1 : 0;
    }
    if (heard > forecast->voters / 2) {
        forecast->nodes_may_fail = heard - (forecast->voters / 2 + 1);
    }
    return others;
}

/* The node that comes nearest to being chosen; NULL: there is no other node with PostgreSQL. */
static const struct choose_candidate *find_nearest(const struct choose_input *input)
{
    const struct choose_candidate *nearest = NULL;

    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *one = &input->candidates[i];

        if (!one->witness && !one->old_primary &&
            (nearest == NULL || one->why_not > nearest->why_not ||
             (one->why_not == nearest->why_not &&
              choose_lag(input, one) < choose_lag(input, nearest)))) {
            nearest = one;
        }
    }
    return nearest;
}

/* Returns what helps while the primary still serves. */
static const char *explain_nearest(
    const struct ha *ha, const struct choose_input *input, const struct choose_candidate *nearest,
    struct text *reason)
{
    const char *name = ha_name(ha, nearest->node);

    if (nearest->why_not == CHOOSE_TOO_FAR_BEHIND) {
        text_addf(reason, "the best replica, %s, lags ", name);
        amount_add_bytes(reason, choose_lag(input, nearest));
        text_add(reason, ", which is more than maximum_lag_on_failover");
        return "find out why the replicas lag, or raise maximum_lag_on_failover";
    }
    if (nearest->why_not == CHOOSE_UNPROVEN) {
        text_addf(
            reason, "%s %s, because %s", name, choose_why_not_text(nearest->why_not),
            sync_waits_for_nobody(ha) ? "commits wait for no replica"
                                      : "a replica for which commits wait is not ready");
        return "repair the replicas; until then only `" CTL_NAME " failover` changes the primary";
    }
    text_addf(reason, "%s %s", name, choose_why_not_text(nearest->why_not));
    return "add a node, or repair one of the replicas";
}

/* False if a node takes over. */
static bool find_obstacle(
    const struct ha *ha, const struct choose_input *input, uint32_t other_voters,
    struct forecast *forecast)
{
    const struct choose_candidate *nearest = find_nearest(input);
    struct text reason;

    text_init(&reason, forecast->reason, sizeof forecast->reason);
    if (nearest == NULL) {
        text_add(&reason, "there is no other node with PostgreSQL");
        forecast->help = "add a node";
    } else if (ha->cluster.pause_index != 0) {
        text_add(&reason, "the cluster is paused");
        forecast->help = "`" CTL_NAME " resume`";
    } else if (forecast->voters == 1 && !ha_is_connected(ha, nearest->node)) {
        text_add(&reason, "no other node has a vote while their daemons are stopped");
        forecast->help = "start the nodes that are down";
    } else if (other_voters * 2 <= forecast->voters) {
        text_addf(
            &reason, "%u of %u voters would be left, which is no majority", other_voters,
            forecast->voters);
        forecast->help = forecast->voters < 3
                             ? "add a node; one without PostgreSQL is enough: `witness: true`"
                             : "start the nodes that are down, or repair the network";
    } else if (forecast->successor == 0) {
        forecast->help = explain_nearest(ha, input, nearest, &reason);
    }
    return reason.length > 0;
}

static void weigh_risks(
    const struct ha *ha, const struct choose_input *input, struct forecast *forecast)
{
    const struct ha_status *primary = ha_known_status(ha, forecast->primary);
    const struct choose_candidate *best = find_nearest(input);

    for (uint32_t i = 0; i < input->count; i++) {
        best = input->candidates[i].node == forecast->successor ? &input->candidates[i] : best;
    }
    forecast->synchronous =
        forecast->successor != 0 && input->covered && !sync_some_commit_alone(ha);
    if (best != NULL && best->pledged && !forecast->synchronous) {
        forecast->bytes_at_risk = choose_lag(input, best);
    }
    if (forecast->successor != 0) {
        forecast->replay_bytes = replay_left_bytes(ha_known_status(ha, forecast->successor));
        forecast->replay_ms = replay_left_ms(ha_known_status(ha, forecast->successor));
    }
    if (primary != NULL) {
        text_copy_cut(forecast->slot, sizeof forecast->slot, primary->lone_slot);
        if (primary->unarchived.timeline != 0 && primary->position.lsn > primary->unarchived.lsn) {
            forecast->unarchived_bytes = primary->position.lsn - primary->unarchived.lsn;
        }
    }
    forecast->slots_at_risk = forecast->slot[0] != '\0' || (best != NULL && best->lacks_slots);
}

static void add_cost(const struct ha *ha, const struct forecast *forecast, struct text *out)
{
    if (ha->cluster.last.standby) {
        text_add(out, ", and gets what it lacks from the other site.");
    } else if (forecast->synchronous) {
        text_add(out, ", and no commit is lost.");
    } else if (forecast->bytes_at_risk == 0) {
        text_add(out, ". It lacks nothing now, but the last commits may be lost.");
    } else {
        text_add(out, ", and the commits in the last ");
        amount_add_bytes(out, forecast->bytes_at_risk);
        text_add(out, " of WAL may be lost.");
    }
    if (forecast->replay_ms >= REPLAY_LONG_MS) {
        text_add(out, " It first has to replay ");
        replay_describe(forecast->replay_bytes, forecast->replay_ms, out);
        text_add(out, ".");
    }
    if (forecast->slot[0] != '\0') {
        text_addf(out, " The logical slot \"%s\" is lost.", forecast->slot);
    } else if (forecast->slots_at_risk) {
        text_add(out, " A logical slot is lost, because its copy there is not ready.");
    }
}

static void describe(const struct ha *ha, struct forecast *forecast)
{
    struct text out;

    text_init(&out, forecast->text, sizeof forecast->text);
    text_addf(&out, "If %s is lost now, ", ha_name(ha, forecast->primary));
    if (forecast->successor == 0) {
        text_addf(&out, "no node takes over: %s.", forecast->reason);
    } else {
        text_addf(&out, "%s takes over", ha_name(ha, forecast->successor));
        add_cost(ha, forecast, &out);
    }
    if (forecast->unarchived_bytes >= BACKLOG_BYTES) {
        text_add(&out, " The archive lacks ");
        amount_add_bytes(&out, forecast->unarchived_bytes);
        text_add(&out, " of WAL, and gets only what a replica still has of it.");
    }
}

/* The log names the last primary until a majority decides on the next one. */
static bool has_primary(const struct ha *ha)
{
    const uint64_t node = ha->cluster.last.node;
    const struct ha_status *status = ha_known_status(ha, node);

    return ha->cluster.phase == CLUSTER_SERVING && status != NULL &&
           ha_silent_ms(ha, node) < ha_ttl(ha) && status->suspension.state != HA_SUSPENSION_FROZEN;
}

void forecast_make(const struct ha *ha, struct forecast *forecast)
{
    const bool serves = has_primary(ha);
    struct choose_input input;
    uint32_t other_voters;
    uint64_t chosen;

    *forecast = (struct forecast){.primary = serves ? ha->cluster.last.node : 0, .help = ""};
    if (ha->cluster.phase == CLUSTER_REVOKED) {
        candidates_find(ha, CHOOSE_REVOKED, &input);
    } else {
        candidates_foresee(ha, &input);
    }
    chosen = choose_primary(&input);
    list_candidates(&input, forecast);
    other_voters = count_voters(ha, forecast);
    if (!serves) {
        text_copy_cut(
            forecast->text, sizeof forecast->text,
            ha->cluster.phase == CLUSTER_SERVING ? "No node is known to serve as primary now."
                                                 : "No node is primary now.");
        return;
    }
    forecast->successor = chosen;
    if (find_obstacle(ha, &input, other_voters, forecast)) {
        forecast->successor = 0;
    }
    weigh_risks(ha, &input, forecast);
    forecast->state = forecast->successor == 0                            ? FORECAST_NONE
                      : forecast->synchronous && !forecast->slots_at_risk ? FORECAST_OK
                                                                          : FORECAST_RISK;
    describe(ha, forecast);
}

const char *forecast_state_name(enum forecast_state state)
{
    switch (state) {
    case FORECAST_NO_PRIMARY:
        return "no_primary";
    case FORECAST_OK:
        return "ok";
    case FORECAST_RISK:
        return "risk";
    case FORECAST_NONE:
        return "none";
    }
    UNREACHABLE();
}
