#include "cli/act/pause.h"
#include "cli/call.h"
#include "cli/cmd.h"

int cmd_pause(struct ctl *ctl, int argc, char **argv)
{
    bool wait = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("wait", 0, &wait, "wait until all members are paused"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    return ctl_call_has(&call, 0, 1) ? pause_change(ctl, call.words[0], true, wait)
                                     : ctl_call_usage(&call, "pause [OPTION]... [CLUSTER]");
}
