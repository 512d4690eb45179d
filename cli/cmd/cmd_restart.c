#include "cli/act/restart.h"
#include "cli/call.h"
#include "cli/cmd.h"

int cmd_restart(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "restart [OPTION]... [CLUSTER] [MEMBER...]";
    struct restart restart = {.force = false};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "role", 'r', &restart.role, "leader|replica|any", "only members with this role"),
        OPTION_FLAG("any", 0, &restart.any, "restart only one member, chosen at random"),
        OPTION_VALUE(
            "scheduled", 0, &restart.scheduled, "TIME",
            "restart at this time, such as 2026-12-24T03:00+01:00"),
        OPTION_VALUE(
            "pg-version", 0, &restart.version, "VERSION",
            "only members with an older PostgreSQL than this, such as 16.4"),
        OPTION_FLAG("pending", 0, &restart.pending, "only members with a pending restart"),
        OPTION_VALUE(
            "timeout", 0, &restart.timeout, "SECONDS", "how long PostgreSQL may take to start"),
        OPTION_FLAG(
            "switchover", 0, &restart.switches_over,
            "switch over before restarting the leader, so that writes resume sooner"),
        OPTION_VALUE("defer", 0, &restart.defer.typed, "SECONDS", LONG_WORK_PURPOSE),
        OPTION_FLAG("force", 0, &restart.force, "do not ask for confirmation"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!call.ok) {
        return ctl_call_usage(&call, usage);
    }
    if (!long_work_parse(&restart.defer, restart.scheduled)) {
        return CTL_USAGE;
    }
    return restart_run(ctl, (struct select_arguments){call.words, call.count}, &restart);
}
