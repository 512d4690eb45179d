#include "cli/act/switchover.h"
#include "cli/cmd.h"

int cmd_switchover(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "switchover [OPTION]... [CLUSTER]";
    struct switchover change = {.action = "switchover", .planned = true};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "leader", 0, &change.leader, "MEMBER", "switch over only if this member is the leader"),
        OPTION_VALUE("primary", 0, &change.leader, "MEMBER", NULL),
        OPTION_VALUE("master", 0, &change.leader, "MEMBER", NULL), /* In old scripts. */
        OPTION_VALUE(
            "candidate", 0, &change.candidate, "MEMBER",
            "the replica to promote (default: chosen automatically)"),
        OPTION_VALUE("site", 0, &change.site, "SITE", "choose the candidate from this site"),
        OPTION_VALUE(
            "scheduled", 0, &change.scheduled, "TIME",
            "switch over at this time, such as 2026-12-24T03:00+01:00"),
        OPTION_VALUE("defer", 0, &change.defer.typed, "SECONDS", LONG_WORK_PURPOSE),
        OPTION_FLAG(
            "allow-different-sort-order", 0, &change.allows_different_sort_order,
            "accept a candidate that sorts text differently; rebuild the indexes afterwards"),
        OPTION_FLAG("force", 0, &change.options.force, "do not ask for confirmation"),
    };

    return switchover_parse_and_run(ctl, argc, argv, usage, specs, ARRAY_SIZE(specs), &change);
}
