#include "cli/act/switchover.h"
#include "cli/cmd.h"

int cmd_failover(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "failover [OPTION]... [CLUSTER]";
    struct switchover change = {.action = "failover"};
    const struct options_spec specs[] = {
        OPTION_VALUE("candidate", 0, &change.candidate, "MEMBER", "the replica to promote"),
        OPTION_VALUE(
            "site", 0, &change.site, "SITE", "offer only members of this site as candidates"),
        OPTION_VALUE("leader", 0, &change.leader, "MEMBER", NULL), /* These are in old scripts. */
        OPTION_VALUE("primary", 0, &change.leader, "MEMBER", NULL),
        OPTION_VALUE("master", 0, &change.leader, "MEMBER", NULL),
        OPTION_FLAG("force", 0, &change.options.force, "do not ask for confirmation"),
        OPTION_FLAG(
            "without-quorum", 0, &change.options.without_quorum,
            "with --force: confirm that the old primary is off"),
        OPTION_FLAG("discard-newer-data", 0, &change.options.discards, ERA_DISCARD_HELP),
    };

    return switchover_parse_and_run(ctl, argc, argv, usage, specs, ARRAY_SIZE(specs), &change);
}
