#include <stdio.h>

#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/each.h"
#include "cli/member.h"

static int flush_restart(
    struct ctl *ctl, const struct node *cluster, char *const names[], int count, const char *role,
    bool force)
{
    static const struct each_meaning meanings[] = {
        {200, true, "flush scheduled restart for member", ANSWER_PLAIN},
        {404, true, "no scheduled restart for member",    ANSWER_PLAIN},
    };
    const struct each_call call = {
        .request = {.method = "DELETE", .path = "/restart", .timeout_ms = CTL_ACTION_MS},
        .action = "flush scheduled restart",
        .meanings = meanings,
        .meaning_count = ARRAY_SIZE(meanings),
    };
    struct selection selection;
    struct selection scheduled = {.count = 0};
    int status = select_members(cluster, names, count, role, &selection);

    if (status != CTL_OK) {
        return status;
    }
    for (uint32_t i = 0; i < selection.count; i++) {
        if (tree_get(selection.members[i], "scheduled_restart") != NULL) {
            scheduled.members[scheduled.count++] = selection.members[i];
        } else {
            (void)printf(
                "No scheduled restart for member %s\n", member_field(selection.members[i], "name"));
        }
    }
    if (scheduled.count == 0) {
        return CTL_OK;
    }
    status = select_confirm("flush the scheduled restart of", &scheduled, force);
    return status != CTL_OK ? status : each_send(ctl, &scheduled, &call);
}

static int flush_switchover(struct ctl *ctl, const struct node *cluster)
{
    const struct ctl_request request = {
        .method = "DELETE", .path = "/switchover", .timeout_ms = CTL_ACTION_MS};
    struct client_answer answer;
    struct err err;
    int status = CTL_OK;

    if (tree_get(cluster, "scheduled_switchover") == NULL &&
        tree_child(member_find_leader(cluster), "preparing") == NULL) {
        (void)printf("No scheduled switchover for cluster %s\n", member_field(cluster, "scope"));
        return CTL_OK;
    }
    if (ctl_send(ctl, &request, &answer, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (answer.code == 200 || answer.code == 404) {
        (void)printf("Success: %s\n", ctl_answer_text(&answer));
    } else {
        (void)printf("Failed: %ld, %s\n", answer.code, ctl_answer_text(&answer));
        status = CTL_FAILED;
    }
    client_answer_deinit(&answer);
    return status;
}

int cmd_flush(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "flush [OPTION]... [CLUSTER] [MEMBER...] restart|switchover";
    const char *role = NULL;
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("role", 'r', &role, "leader|replica|any", "only members with this role"),
        OPTION_FLAG("force", 0, &force, "do not ask for confirmation"),
    };
    struct node *cluster = NULL;
    struct select_arguments arguments;
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *target = call.count >= 1 ? call.words[call.count - 1] : "";
    const bool restart = text_equal(target, "restart");

    if (!restart && !text_equal(target, "switchover")) {
        return ctl_call_refuse(&call, usage, "the last argument must be restart or switchover");
    }
    arguments = (struct select_arguments){call.words, call.count - 1};
    status = select_ask_cluster(ctl, &arguments, &cluster);
    if (status != CTL_OK) {
        return status;
    }
    return restart ? flush_restart(ctl, cluster, arguments.words, arguments.count, role, force)
                   : flush_switchover(ctl, cluster);
}
