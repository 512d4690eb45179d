/*
 * The command tune: fits PostgreSQL to the smallest node, and uses the watchdog of this machine.
 */
#include <stdio.h>

#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/provision/tuner.h"

int cmd_tune(struct ctl *ctl, int argc, char **argv)
{
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("force", 0, &force, "do not ask for confirmation"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct survey survey;
    struct err err;

    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, "tune [OPTION]... [CLUSTER]");
    }
    if (tuner_survey(ctl, call.words[0], &survey, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (tuner_apply(ctl, &survey, force) != CTL_OK) {
        return CTL_FAILED;
    }
    if (ctl->settings.path == NULL || ctl->settings.postgresql == NULL) {
        (void)printf(
            "To set up the watchdogs, run this command on each node that has PostgreSQL.\n");
        return CTL_OK;
    }
    return tuner_give_watchdog(ctl);
}
