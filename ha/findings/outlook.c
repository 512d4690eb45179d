#include "ha/findings/outlook.h"

#include <string.h>

#include "base/text.h"
#include "findings/judge.h"
#include "ha/report/view.h"

static void hand_over(const struct outlook *outlook, const char *member, struct finding *one)
{
    judge_one(&(struct party){.name = member, .accepted = outlook->view->accepted}, one);
    outlook->take(outlook->owner, member, one);
}

/* A site has advice only if its loss would stop the writes. */
static void collect_site(const struct outlook *outlook, const struct forecast_site *site)
{
    struct finding one;

    if (site->forecast.help != NULL && site->forecast.help[0] != '\0') {
        finding_make(&one, FINDING_SITE_AT_RISK, site->forecast.text, site->forecast.help);
        text_copy_cut(one.subject, sizeof one.subject, site->name);
        if (text_ends_with(one.text, ".")) {
            one.text[strlen(one.text) - 1] = '\0';
        }
        hand_over(outlook, "", &one);
    }
}

static void collect_from_member(const struct outlook *outlook, const struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;
    const bool is_stopped =
        status->state == HA_STATE_STOPPED || status->state == HA_STATE_STOP_FAILED;
    struct finding one;

    if (!member->fresh || member->member.witness) {
        return;
    }
    if (is_stopped && member->level == VERDICT_OK) {
        finding_make(
            &one, FINDING_MEMBER_NOT_READY, ha_role_name(status->role),
            ha_state_name(status->state));
        hand_over(outlook, member->member.name, &one);
    }
    if (status->pending_restart) {
        finding_make(&one, FINDING_RESTART_PENDING, "", outlook->scope, member->member.name);
        hand_over(outlook, member->member.name, &one);
    }
}

void outlook_collect(const struct outlook *outlook)
{
    const struct ha_view *view = outlook->view;
    struct finding one;

    if (view->operation.kind[0] != '\0') {
        finding_make(
            &one, FINDING_OPERATION_UNFINISHED, view->operation.kind, view->operation.node,
            view->operation.back);
        hand_over(outlook, "", &one);
    } else if (outlook->is_paused) {
        finding_make(&one, FINDING_CLUSTER_PAUSED);
        hand_over(outlook, "", &one);
    } else if (view->forecast.state == FORECAST_NONE) {
        finding_make(&one, FINDING_FAILOVER_IMPOSSIBLE, view->forecast.reason, view->forecast.help);
        hand_over(outlook, "", &one);
    }
    /* If nobody would take over anyway, that says enough. */
    for (uint32_t i = 0; i < view->sites.count && view->forecast.successor != 0; i++) {
        collect_site(outlook, &view->sites.sites[i]);
    }
    for (uint32_t i = 0; i < view->member_count; i++) {
        collect_from_member(outlook, &view->members[i]);
    }
}

void outlook_collect_loss(
    const struct outlook *outlook, const char *member, const char *text, bool is_certain)
{
    struct finding one;

    finding_make(&one, FINDING_LOSS_UNACKNOWLEDGED, text);
    one.traits |= is_certain ? FINDING_URGENT : 0;
    hand_over(outlook, member, &one);
}
