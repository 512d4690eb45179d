/* Why the primary has changed, and what the daemons have done by themselves. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/events.h"
#include "cli/options_sys.h"
#include "cli/output/show.h"
#include "cli/output/why.h"
#include "cli/told_findings.h"

static bool is_number(const char *word)
{
    return word[0] != '\0' && word[strspn(word, "0123456789")] == '\0';
}

static int show_one(struct ctl *ctl, const struct node *events, uint64_t epoch, enum rows_form form)
{
    const struct node *event = why_find(events, epoch);

    if (event == NULL && epoch != 0) {
        return ctl_error(
            "no change to epoch %" PRIu64 " is recorded; `" CTL_NAME
            " why --all` lists the recorded ones",
            epoch);
    }
    if (event == NULL) {
        return ctl_error("the cluster has not had a primary yet; `" CTL_NAME " list` shows why");
    }
    if (form != ROWS_PRETTY) {
        return show_data(ctl, tree_copy(&ctl->tree, event), form);
    }
    why_add_story(events, event, &ctl->text);
    return ctl_print(ctl);
}

static int show_all(struct ctl *ctl, struct node *events, enum rows_form form)
{
    if (form != ROWS_PRETTY) {
        return show_data(ctl, events, form);
    }
    why_add_all(events, &ctl->text);
    return ctl_print(ctl);
}

int cmd_why(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "why [OPTION]... [CLUSTER] [EPOCH]";
    enum rows_form form = ROWS_PRETTY;
    const char *format = "pretty";
    bool all = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("all", 'a', &all, "list all recorded events, one per line"),
        OPTION_VALUE("format", 'f', &format, "pretty|json|yaml", "output format"),
    };
    struct node *cluster = NULL;
    struct node *root = NULL;
    uint64_t epoch = 0;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const bool has_epoch = call.count > 0 && is_number(call.words[call.count - 1]);
    const int names = call.count - (has_epoch ? 1 : 0);

    if (!call.ok || !show_form(format, &form)) {
        return ctl_call_usage(&call, usage);
    }
    if (names > 1) {
        return ctl_call_refuse(&call, usage, "specify at most a cluster name and an epoch number");
    }
    if (all && has_epoch) {
        return ctl_call_refuse(&call, usage, "specify either --all or an epoch");
    }
    if (form == ROWS_TSV) {
        return ctl_call_refuse(
            &call, usage, "this command has no tsv format; specify pretty, json or yaml");
    }
    errno = 0;
    epoch = has_epoch ? strtoull(call.words[call.count - 1], NULL, 10) : 0;
    if (has_epoch && (epoch == 0 || errno != 0)) {
        return ctl_error("there is no epoch %s: epochs start at 1", call.words[call.count - 1]);
    }
    if (ctl_cluster(ctl, names == 1 ? call.words[0] : NULL, &cluster, &err) != STATUS_OK ||
        events_get(ctl, &root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (form == ROWS_PRETTY) {
        told_add_operation(cluster, "Now ", &ctl->text);
    }
    return all ? show_all(ctl, tree_child_mutable(root, "events"), form)
               : show_one(ctl, tree_child(root, "events"), epoch, form);
}
