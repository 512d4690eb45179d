#include "cli/check/check_outlook.h"

#include <string.h>

#include "cli/member.h"
#include "cli/output/outlook.h"

/* Whoever has chosen asynchronous commits has accepted that the last ones may be lost. */
bool check_forecast(struct check *check, const struct node *cluster)
{
    const struct node *forecast = tree_child(cluster, "forecast");
    const char *text = member_field(forecast, "text");
    const bool takes_over = member_field(forecast, "successor")[0] != '\0';
    const bool loses_slots = member_flag(forecast, "slots_at_risk");
    const bool is_slow = member_flag(forecast, "slow_replay");
    const bool is_flawed = member_flag(tree_child(cluster, "verdict"), "successor_is_flawed");

    if (member_field(forecast, "primary")[0] == '\0') {
        return false;
    }
    check_add(
        check, takes_over && !loses_slots && !is_slow && !is_flawed ? CHECK_OK : CHECK_WARNING,
        "failover", "", "%.*s", (int)(strlen(text) - (text_ends_with(text, ".") ? 1 : 0)), text);
    if (!takes_over) {
        check_help(check, "%s", member_field(forecast, "help"));
    } else if (loses_slots) {
        check_help(
            check, "name each logical slot in `slots`, or make it with failover (PostgreSQL 17 and "
                   "later), and wait until its copies are ready");
    } else if (is_slow) {
        check_help(check, OUTLOOK_REPLAY_HELP);
    }
    return true;
}

void check_losses(struct check *check, const struct node *cluster)
{
    const struct node *losses = tree_child(cluster, "losses");

    for (const struct node *loss = losses == NULL ? NULL : losses->first; loss != NULL;
         loss = loss->next) {
        check_add(
            check, CHECK_WARNING, "loss", member_field(loss, "node"), "%s",
            member_field(loss, "text"));
        check_help(check, OUTLOOK_LOSS_HELP);
    }
}
