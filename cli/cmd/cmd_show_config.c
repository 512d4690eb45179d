#include <stdio.h>

#include "base/mask.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/edit.h"
#include "conf/tree_yaml.h"

int cmd_show_config(struct ctl *ctl, int argc, char **argv)
{
    struct node *cluster = NULL;
    struct node *config = NULL;
    bool is_masked = false;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, NULL, 0);

    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, "show-config [CLUSTER]");
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK ||
        ctl_get_config(ctl, &config, &is_masked, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (is_masked) {
        (void)fputs(
            "Note: " MASK_STARS " masks a value that may be secret; to see it, " CTL_UNMASK ".\n",
            stderr);
    }
    edit_sort(config);
    if (tree_yaml_print(config, &ctl->text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return ctl_print(ctl);
}
