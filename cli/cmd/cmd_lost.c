/* Transactions that failovers have lost, and how people acknowledge that. */
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/events.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/outlook.h"
#include "cli/output/show.h"
#include "conf/tree_json.h"

/* What this member has told the others while it ran. */
static void add_told(
    struct ctl *ctl, const struct node *events, const char *name, struct node *rows)
{
    for (const struct node *report = member_first(events, "reports");
         report != NULL && rows != NULL; report = report->next) {
        if (text_equal(member_field(report, "member"), name)) {
            tree_append(rows, tree_copy(&ctl->tree, report));
        }
    }
}

/* What the members report. False if nothing is known of one of them. */
static bool collect(
    struct ctl *ctl, const struct node *cluster, const struct node *events, struct node *rows)
{
    const struct node *member = member_first(cluster, "members");
    bool all = true;

    for (; member != NULL; member = member->next) {
        const char *name = member_field(member, "name");
        struct node *reports = NULL;
        struct err err;

        if (ctl_get_from(ctl, member, "/lost", &reports, &err) == STATUS_OK) {
            rows_add_lost(&ctl->tree, rows, name, reports);
        } else if (events != NULL) {
            add_told(ctl, events, name, rows);
            (void)fprintf(
                stderr,
                "\"%s\" is not responding, so this is what it last reported to the other nodes.\n",
                name);
        } else {
            (void)ctl_fail(&err);
            all = false;
        }
    }
    return all;
}

/* A member may have a report that it has never announced to the others. */
static bool has_report_of(const struct node *rows, const struct node *loss)
{
    for (const struct node *row = rows->first; row != NULL; row = row->next) {
        if (text_equal(member_field(row, "member"), member_field(loss, "node")) &&
            strcmp(member_field(row, "time"), member_field(loss, "time")) >= 0) {
            return true;
        }
    }
    return false;
}

/* False if a failover may have lost commits that no row names. A script must not take that for
 * "nothing was lost". */
static bool is_complete(const struct node *events, const struct node *rows)
{
    bool complete = true;

    for (const struct node *loss = member_first(events, "losses"); loss != NULL;
         loss = loss->next) {
        if (text_equal(member_field(loss, "state"), "possible") && !has_report_of(rows, loss)) {
            (void)ctl_error(
                "the list may be incomplete, because \"%s\" has not reported what was lost in the "
                "change to epoch %s. That node reports this when it is rewound, or rebuilt by "
                "`reinit`. Both save only the WAL, so if you need the rows, first copy its data "
                "directory. Commits that were removed by "
                "reverting to a snapshot are never listed. If that node's data is gone, run "
                "`" CTL_NAME " lost --acknowledge`",
                member_field(loss, "node"), member_field(loss, "epoch"));
            complete = false;
        }
    }
    return complete;
}

static void add_unacknowledged(struct ctl *ctl, const struct node *events)
{
    const struct node *losses = tree_child(events, "losses");

    if (losses != NULL && losses->first != NULL) {
        outlook_add_losses(losses, "", &ctl->text);
        text_add(
            &ctl->text,
            "`list` and `check` report this until you run `" CTL_NAME " lost --acknowledge`.\n");
    }
}

static int show_reports(struct ctl *ctl, const struct node *cluster, enum rows_form form)
{
    struct node *rows = tree_list(&ctl->tree);
    struct node *events = NULL;
    struct rows_layout layout;
    struct err err;
    const bool has_events = events_get(ctl, &events, &err) == STATUS_OK;
    const bool all = collect(ctl, cluster, has_events ? events : NULL, rows);
    int status = CTL_OK;

    if (rows == NULL || tree_full(&ctl->tree)) {
        return ctl_error("there are too many reports to show");
    }
    if (form == ROWS_PRETTY && rows->first == NULL) {
        text_add(
            &ctl->text, all ? "No member has reported a lost transaction.\n"
                            : "No reachable member has reported a lost transaction.\n");
        text_add(
            &ctl->text, "A member searches its remaining WAL for lost transactions when it is "
                        "rewound or rebuilt.\n");
    } else {
        rows_lost_layout(&layout);
        status = show_rows(ctl, rows, &layout, form);
    }
    if (status == CTL_OK && form == ROWS_PRETTY && rows->first != NULL) {
        text_add(
            &ctl->text, "The reports are stored on these members, usually in <data_dir>.lost, "
                        "together with the WAL\n"
                        "if it fits within postgresql.lost_wal_keep_size.\n"
                        "Clients may have seen these transactions commit, unless they were still "
                        "waiting for a synchronous replica.\n");
    }
    if (status == CTL_OK && form == ROWS_PRETTY) {
        add_unacknowledged(ctl, events);
        status = ctl_print(ctl);
    }
    return is_complete(events, rows) && all ? status : CTL_FAILED;
}

static int tell_acknowledged(struct ctl *ctl, struct client_answer *answer, enum rows_form form)
{
    const char *body = ctl_answer_text(answer);
    struct node *losses = NULL;
    struct err err;

    if (answer->code != 200) {
        return ctl_error("nothing was acknowledged: %ld, %s", answer->code, body);
    }
    if (tree_json_parse(&ctl->tree, body, strlen(body), &losses, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (form == ROWS_JSON || form == ROWS_YAML) {
        return show_data(ctl, losses, form);
    }
    text_add(
        &ctl->text,
        losses->first == NULL ? "There is no loss to acknowledge.\n" : "Acknowledged:\n");
    outlook_add_losses(losses, "  ", &ctl->text);
    return ctl_print(ctl);
}

static int acknowledge(struct ctl *ctl, enum rows_form form)
{
    const struct ctl_request request = {
        .method = "POST", .path = "/acknowledge", .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer;
    struct err err;
    const int status = ctl_send(ctl, &request, &answer, &err) == STATUS_OK
                           ? tell_acknowledged(ctl, &answer, form)
                           : ctl_fail(&err);

    client_answer_deinit(&answer);
    return status;
}

int cmd_lost(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "lost [OPTION]... [CLUSTER]";
    enum rows_form form = ROWS_PRETTY;
    const char *format = "pretty";
    bool acknowledges = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("format", 'f', &format, "pretty|tsv|json|yaml", "output format"),
        OPTION_FLAG(
            "acknowledge", 0, &acknowledges,
            "clear the warnings about past losses; the reports are kept"),
    };
    struct node *cluster = NULL;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1) || !show_form(format, &form)) {
        return ctl_call_usage(&call, usage);
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return acknowledges ? acknowledge(ctl, form) : show_reports(ctl, cluster, form);
}
