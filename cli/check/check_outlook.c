#include "cli/check/check_cluster.h"

#include <string.h>

#include "cli/member.h"
#include "cli/output/outlook.h"

/* Whoever has chosen asynchronous commits has accepted that the last ones may be lost. */
bool check_forecast(struct check *check, const struct node *cluster)
{
    const struct node *forecast = tree_child(cluster, "forecast");
    const bool takes_over = member_field(forecast, "successor")[0] != '\0';
    const bool loses_slots = member_flag(forecast, "slots_at_risk");
    const bool is_slow = member_flag(forecast, "slow_replay");
    const bool is_flawed = member_flag(tree_child(cluster, "verdict"), "successor_is_flawed");
    char text[FINDING_TEXT_SIZE];

    if (member_field(forecast, "primary")[0] == '\0') {
        return false;
    }
    text_copy_short(text, sizeof text, member_field(forecast, "text"));
    if (text_ends_with(text, ".")) {
        text[strlen(text) - 1] = '\0';
    }
    if (!takes_over) {
        check_find(
            check, "failover", "", FINDING_FAILOVER_IMPOSSIBLE, text,
            member_field(forecast, "help"));
    } else if (loses_slots || is_slow || is_flawed) {
        check_find(
            check, "failover", "", FINDING_FAILOVER_AT_RISK, text,
            loses_slots ? "wait until the copies of the logical slots are ready; if this persists, "
                          "`list` shows why"
            : is_slow   ? OUTLOOK_REPLAY_HELP
                        : "");
    } else {
        check_ok(check, "failover", "", "%s", text);
    }
    return true;
}

void check_losses(struct check *check, const struct node *cluster)
{
    for (const struct node *loss = member_first(cluster, "losses"); loss != NULL;
         loss = loss->next) {
        check_find(
            check, "loss", member_field(loss, "node"), FINDING_LOSS_UNACKNOWLEDGED,
            member_field(loss, "text"));
    }
}
