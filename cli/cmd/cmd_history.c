#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/events.h"
#include "cli/output/show.h"
#include "cli/output/why.h"

/* If no node gives its events, the table is all. */
static int show_history(struct ctl *ctl, const struct node *history, enum rows_form form)
{
    const int status = show_history_table(ctl, history, form);
    struct node *root = NULL;
    struct err err;

    if (status != CTL_OK || form != ROWS_PRETTY || events_get(ctl, &root, &err) != STATUS_OK) {
        return status;
    }
    why_add_interruptions(tree_child(root, "events"), &ctl->text);
    return ctl_print(ctl);
}

int cmd_history(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "history [OPTION]... [CLUSTER]";
    enum rows_form form = ROWS_PRETTY;
    bool verbose = false;
    const char *format = "pretty";
    const struct options_spec specs[] = {
        OPTION_VALUE("format", 'f', &format, "pretty|tsv|json|yaml", "output format"),
        OPTION_FLAG(
            "verbose", 'v', &verbose,
            "show each election of a primary, and whether commits were safe"),
    };
    struct node *cluster = NULL;
    struct node *history = NULL;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1) || !show_form(format, &form)) {
        return ctl_call_usage(&call, usage);
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, verbose ? "/state" : "/history", &history, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return verbose ? show_grants_table(ctl, history, form) : show_history(ctl, history, form);
}
