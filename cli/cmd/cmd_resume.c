#include "base/name.h"
#include "cli/act/pause.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/cluster.h"
#include "cli/told_findings.h"

int cmd_resume(struct ctl *ctl, int argc, char **argv)
{
    bool wait = false;
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("wait", 0, &wait, "wait until all members have resumed"),
        OPTION_FLAG(
            "force", 0, &force,
            "resume even during a restore or upgrade, or after a manual promotion"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct node *cluster = NULL;
    struct node *config = NULL;
    struct err err;

    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, "resume [OPTION]... [CLUSTER]");
    }
    if (!force && (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK ||
                   ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK ||
                   cluster_check_free(config, NULL, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    if (!force && told_anywhere(cluster, FINDING_PROMOTED_BY_HAND)) {
        return ctl_error(
            "a replica was promoted manually, and resuming would discard what was written to it. "
            "`" CTL_NAME
            " list` shows which replica. Save a copy of its data directory, and then run `" CTL_NAME
            " resume --force`");
    }
    return pause_change(ctl, call.words[0], false, wait);
}
