#include "cli/act/standby.h"
#include "cli/call.h"
#include "cli/cmd.h"

int cmd_promote_cluster(struct ctl *ctl, int argc, char **argv)
{
    struct standby_change change = {.demotes = false};
    const struct options_spec specs[] = {
        OPTION_FLAG("force", 0, &change.force, "do not ask for confirmation"),
        OPTION_FLAG(
            "lose-commits", 0, &change.loses_commits,
            "promote even if WAL is missing from the archive"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, "promote-cluster [OPTION]... [CLUSTER]");
    }
    return standby_run(ctl, call.words[0], &change);
}
