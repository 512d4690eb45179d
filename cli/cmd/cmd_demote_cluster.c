#include "cli/act/standby.h"
#include "cli/call.h"
#include "cli/cmd.h"

int cmd_demote_cluster(struct ctl *ctl, int argc, char **argv)
{
    struct standby_change change = {.demotes = true};
    const struct options_spec specs[] = {
        OPTION_VALUE("host", 0, &change.host, "HOST", "replicate from the primary at this host"),
        OPTION_VALUE("port", 0, &change.port, "PORT", "the port of that primary"),
        OPTION_VALUE(
            "restore-command", 0, &change.restore_command, "COMMAND",
            "fetch WAL from its archive with this command"),
        OPTION_VALUE(
            "primary-slot-name", 0, &change.primary_slot_name, "NAME",
            "use this replication slot on that primary"),
        OPTION_FLAG("force", 0, &change.force, "do not ask for confirmation"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, "demote-cluster [OPTION]... [CLUSTER]");
    }
    if (change.host == NULL && change.port == NULL && change.restore_command == NULL) {
        return ctl_error(
            "specify the cluster to replicate from with --host, --port or --restore-command");
    }
    return standby_run(ctl, call.words[0], &change);
}
