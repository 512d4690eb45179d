#include "cli/output/outlook.h"

#include "base/amount.h"
#include "base/words.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "cli/told_findings.h"

static const struct node *first_of(const struct node *list)
{
    return list == NULL || list->kind != NODE_LIST ? NULL : list->first;
}

void outlook_add_losses(const struct node *losses, const char *indent, struct text *out)
{
    for (const struct node *loss = first_of(losses); loss != NULL; loss = loss->next) {
        text_add(out, indent);
        visible_add(out, member_field(loss, "text"));
        text_add(out, ".\n");
    }
}

bool outlook_is_usual(const struct node *cluster)
{
    const struct node *forecast = tree_child(cluster, "forecast");
    const struct node *members = tree_child(cluster, "members");

    /* A standby cluster loses no commits, so its risk is always worth a line. */
    if (member_has_role(member_find_leader(cluster), "standby-leader") &&
        text_equal(member_field(forecast, "state"), "risk")) {
        return false;
    }
    return (members != NULL && members->count < 3) ||
           (member_field(forecast, "successor")[0] != '\0' &&
            !member_flag(forecast, "slots_at_risk") && !member_flag(forecast, "slow_replay") &&
            !member_flag(tree_child(cluster, "verdict"), "successor_is_flawed"));
}

static void add_tested(const struct node *tested, const char *indent, struct text *out)
{
    if (tested == NULL) {
        return;
    }
    text_addf(out, "%sThe last successful restore test was at ", indent);
    visible_add(out, member_field(tested, "time"));
    text_add(out, " on ");
    visible_add(out, member_field(tested, "member"));
    text_add(out, ", and the restore took ");
    amount_add_span(out, member_number(tested, "duration_ms"));
    text_add(out, ".\n");
}

void outlook_add_windows(const struct node *backup, const char *indent, struct text *out)
{
    const struct node *windows = backup == NULL ? NULL : tree_child(backup, "windows");

    add_tested(tree_child(backup, "tested"), indent, out);
    if (windows == NULL) {
        return;
    }
    for (const struct node *at = windows->first; at != NULL; at = at->next) {
        text_addf(
            out, "%s%s from ", indent,
            at == windows->first ? "You can restore to any time"
                                 : "After a gap, you can restore to any time");
        visible_add(out, member_field(at, "from"));
        text_add(
            out, member_flag(at, "open") ? " to the end of the archive, last checked at " : " to ");
        visible_add(out, member_field(at, "to"));
        text_add(out, ".\n");
    }
    text_addf(
        out, "%s%sThe repository was %s", indent,
        windows->count == 0 ? "No restore is possible. " : "",
        member_field(backup, "verified")[0] == '\0' ? "never verified" : "verified at ");
    visible_add(out, member_field(backup, "verified"));
    text_add(out, member_flag(backup, "damaged") ? ", and has damaged or missing files.\n" : ".\n");
}

static void add_backup(const struct node *backup, struct text *out)
{
    if (member_field(backup, "last")[0] != '\0') {
        const struct node *windows = tree_child(backup, "windows");
        const char *since = windows == NULL ? member_field(backup, "restorable_since")
                                            : member_field(windows->first, "from");

        text_add(out, " The last backup is from ");
        visible_add(out, member_field(backup, "last"));
        text_add(out, since[0] == '\0' ? "" : ", and a restore can go back to ");
        visible_add(out, since);
        text_add(out, ".\n");
        outlook_add_windows(backup, " ", out);
    }
    if (member_flag(backup, "running")) {
        text_add(out, " A backup is in progress.\n");
    }
}

void outlook_add_footer(const struct node *cluster, bool with_forecast, struct text *out)
{
    const struct node *forecast = tree_child(cluster, "forecast");
    const struct node *losses = tree_child(cluster, "losses");

    /* Without a primary it has advice only if the outage will not end automatically. */
    if (with_forecast && (member_field(forecast, "primary")[0] != '\0' ||
                          member_field(forecast, "help")[0] != '\0')) {
        text_add(out, " ");
        visible_add(out, member_field(forecast, "text"));
        text_add(out, "\n");
    }
    add_backup(tree_child(cluster, "backup"), out);
    if (first_of(losses) != NULL) {
        outlook_add_losses(losses, " ", out);
        text_add(out, " To clear this notice, " OUTLOOK_LOSS_HELP ".\n");
    }
}

static const struct node *find_candidate(const struct node *forecast, const char *name)
{
    const struct node *one = first_of(tree_child(forecast, "candidates"));

    while (one != NULL && !text_equal(member_field(one, "name"), name)) {
        one = one->next;
    }
    return one;
}

static bool is_beside_loss(const struct node *cluster, const struct node *member)
{
    return member != NULL && (told_has(cluster, member, FINDING_KEEPS_LOST_WAL) ||
                              told_has(cluster, member, FINDING_WROTE_AFTER_LOSS));
}

void outlook_add_failover(const struct node *cluster, const char *name, struct text *out)
{
    const struct node *forecast = tree_child(cluster, "forecast");
    const struct node *candidate = find_candidate(forecast, name);
    const uint64_t lag_bytes = member_number(candidate, "lag_bytes");

    if (is_beside_loss(cluster, member_find(cluster, name))) {
        text_add(out, "A failover to \"");
        visible_add(out, name);
        text_add(
            out, "\" discards everything that the primary has written since the WAL was lost. The "
                 "current primary keeps its data until you run `" WORDS_REINIT "` for it.\n");
        return;
    }
    if (member_field(candidate, "lsn")[0] == '\0') {
        return;
    }
    if (member_flag(candidate, "lacks_slot_copy")) {
        text_add(out, "This failover loses each logical slot of which that node has no ready copy");
        text_add(out, member_field(candidate, "slots_at_risk")[0] != '\0' ? ": " : "");
        visible_add(out, member_field(candidate, "slots_at_risk"));
        text_add(out, ".\n");
    }
    text_add(
        out, member_leader_hands_over(cluster) ? "No commit is lost if the primary is still "
                                                 "running and hands over. Otherwise a failover"
                                               : "A failover");
    text_add(out, " to \"");
    visible_add(out, name);
    if (member_flag(forecast, "synchronous") && member_flag(candidate, "eligible")) {
        text_add(out, "\" loses no commit.\n");
    } else if (lag_bytes == 0) {
        text_add(out, "\" loses 0 bytes of the WAL that the last primary reported.\n");
    } else {
        text_add(out, "\" loses at least ");
        amount_add_bytes(out, lag_bytes);
        text_add(out, " of WAL.\n");
    }
}
