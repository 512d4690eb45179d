#include "cli/cmd.h"
#include "cli/edit.h"
#include "conf/tree_yaml.h"

int cmd_show_config(struct ctl *ctl, int argc, char **argv)
{
    struct node *cluster = NULL;
    struct node *config = NULL;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, NULL, 0);

    if (!call.ok || call.count > 1) {
        return ctl_call_usage(&call, "show-config [CLUSTER]");
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    edit_sort(config);
    if (tree_yaml_print(config, &ctl->text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return ctl_print(ctl);
}
