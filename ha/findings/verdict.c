#include "ha/findings/verdict.h"

#include <string.h>

#include "base/text.h"
#include "findings/accept.h"
#include "findings/judge.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/report/view.h"

static bool gets_wal(const struct ha_status *status)
{
    return status->in_recovery && (status->streaming || status->restores_wal);
}

/* Whether its PostgreSQL does for clients what its role asks for. */
static bool is_at_work(const struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;

    if (!member->fresh || member->member.witness) {
        return member->fresh && !status->leaving;
    }
    return status->state == HA_STATE_RUNNING && (member->leader || gets_wal(status));
}

/* True if it is the primary, and serves its clients. */
static bool judge_member(const struct ha *ha, struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;
    const bool is_standby_cluster = ha->cluster.last.standby;
    const bool cannot_serve =
        member->leader && (status->why_unfit[0] != '\0' ||
                           (status->left_alone && status->in_recovery && !is_standby_cluster));
    /* A standby leader without WAL still serves reads, but protects the other cluster no more. */
    const bool is_starved = member->leader && is_standby_cluster && !gets_wal(status);
    struct party party = {
        .name = member->member.name,
        .accepted = ha->dynamic.accepted,
        .has_clients = member->leader,
        .is_down = !is_at_work(member) || cannot_serve || is_starved,
    };
    struct findings found = {0};

    collect_member(ha, member, &found);
    judge_all(&party, &found, &member->findings);
    findings_print(&member->findings, member->problem, sizeof member->problem);
    if (party.has_problem) {
        member->level = party.is_down || party.has_outage ? VERDICT_WRONG : VERDICT_WARNING;
    }
    return member->leader && is_at_work(member) && !party.has_outage &&
           !(cannot_serve && party.has_problem);
}

static void amend_forecast(const struct ha *ha, struct ha_view *view)
{
    struct forecast *forecast = &view->forecast;
    const struct ha_status *primary = ha_fresh_status(ha, forecast->primary);
    const struct ha_status *next = ha_fresh_status(ha, forecast->successor);
    const size_t length = strlen(forecast->text);
    struct text rest;

    text_init(&rest, &forecast->text[length], sizeof forecast->text - length);
    if (next != NULL && peers_find_flawed(ha, forecast->successor, next)) {
        view->verdict.successor_is_flawed = true;
        forecast->state = FORECAST_RISK;
        text_addf(
            &rest, " But clients may then be refused: fix the problem on %s first.",
            next->member.name);
    } else if (
        primary != NULL && forecast->successor == 0 && ha->cluster.pause_index == 0 &&
        peers_find_closed(ha, forecast->primary, primary)) {
        forecast->help = "make the primary's PostgreSQL port reachable from the replicas";
    }
    /* Nothing may advise to end the pause of an operation. */
    for (uint32_t i = 0; i <= view->sites.count && view->operation.kind[0] != '\0'; i++) {
        forecast = i == 0 ? &view->forecast : &view->sites.sites[i - 1].forecast;
        if (forecast->state == FORECAST_NONE && ha->cluster.pause_index != 0) {
            forecast->help = "finish the command that paused the cluster";
        }
    }
}

void verdict_make(const struct ha *ha, struct ha_view *view)
{
    struct party cluster = {.name = "", .accepted = ha->dynamic.accepted, .has_clients = true};
    struct findings found = {0};
    bool serves = false;
    bool has_problem = false;

    collect_cluster(ha, view->now_ms, &found);
    /* Programs take this field for the lack of a primary, so it gets no other findings. */
    findings_print(&found, view->problem, sizeof view->problem);
    accept_collect_unknown(ha->dynamic.accepted, &found);
    collect_setup(ha, view, &found);
    for (uint32_t i = 0; i < view->member_count; i++) {
        serves |= judge_member(ha, &view->members[i]);
        has_problem |= view->members[i].level != VERDICT_OK;
    }
    cluster.is_down = !serves;
    judge_all(&cluster, &found, &view->findings);
    view->operation = ha_find_operation(ha);
    view->accepted = ha->dynamic.accepted;
    view->verdict = (struct ha_verdict){
        .level = !serves || cluster.has_outage        ? VERDICT_WRONG
                 : has_problem || cluster.has_problem ? VERDICT_WARNING
                                                      : VERDICT_OK,
    };
    amend_forecast(ha, view);
}

const char *verdict_level_name(enum verdict_level level)
{
    return level == VERDICT_OK ? "ok" : level == VERDICT_WARNING ? "warning" : "wrong";
}
