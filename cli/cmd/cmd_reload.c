#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "base/words.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/member.h"
#include "cli/select.h"

static const char *without(const char *body, const char *beginning)
{
    return text_starts_with(body, beginning) ? &body[strlen(beginning)] : body;
}

/* The daemon may have found a broken certificate before this reload, whose purpose is to load it.
 * Other commands reload for other reasons, and continue. */
static bool has_failed(struct client_answer *answer)
{
    return ctl_answer_code(answer) == ANSWER_RELOAD_FAILED ||
           (ctl_answer_code(answer) == ANSWER_RELOAD_IN_PART &&
            strstr(ctl_answer_text(answer), WORDS_TLS_FILES) != NULL);
}

/* The code is 202 even if the member has refused its settings, because Patroni's is. */
static int reload_member(struct ctl *ctl, const struct node *member)
{
    const struct ctl_request request = {
        .method = "POST", .path = "/reload", .timeout_ms = CTL_ACTION_MS};
    const char *name = member_field(member, "name");
    struct client_answer answer;
    int status = CTL_FAILED;
    const char *body;
    struct err err;

    if (ctl_send_to(ctl, member, &request, &answer, &err) != STATUS_OK) {
        (void)printf("Failed: reload for member %s, (%s)\n", name, err.text);
        client_answer_deinit(&answer);
        return status;
    }
    body = ctl_answer_text(&answer);
    if (answer.code != 200 && answer.code != 202) {
        (void)printf(
            "Failed: reload for member %s, status code=%ld, (%s)\n", name, answer.code, body);
        if (answer.code == 401) {
            (void)fflush(stdout);
            (void)fprintf(
                stderr,
                "If you changed the REST API password, %s still uses the old one. Run `sudo "
                "systemctl reload " PRODUCT_NAME "` there, or send SIGHUP to its daemon.\n",
                name);
        }
    } else if (has_failed(&answer)) {
        (void)printf(
            "Failed: reload for member %s: %s\n", name,
            without(without(body, WORDS_RELOAD_FAILED), WORDS_RELOAD_IN_PART));
    } else {
        (void)printf(
            "%s member %s\n",
            answer.code == 200 ? "No changes to apply on" : "Reload request received for", name);
        if (ctl_answer_code(&answer) == ANSWER_RELOAD_IN_PART) {
            (void)printf("Warning: on member %s %s\n", name, without(body, WORDS_RELOAD_IN_PART));
        }
        status = CTL_OK;
    }
    client_answer_deinit(&answer);
    return status;
}

int cmd_reload(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "reload [OPTION]... [CLUSTER] [MEMBER...]";
    const char *role = NULL;
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("role", 'r', &role, "leader|replica|any", "only members with this role"),
        OPTION_FLAG("force", 0, &force, "do not ask for confirmation"),
    };
    struct node *cluster = NULL;
    struct selection selection;
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct select_arguments arguments;

    if (!call.ok) {
        return ctl_call_usage(&call, usage);
    }
    arguments = (struct select_arguments){call.words, call.count};
    status = select_show_cluster(ctl, &arguments, &cluster);
    if (status == CTL_OK) {
        status = select_members(cluster, arguments.words, arguments.count, role, &selection);
    }
    status = status != CTL_OK ? status : select_confirm("reload", &selection, force);
    if (status != CTL_OK) {
        return status;
    }
    for (uint32_t i = 0; i < selection.count; i++) {
        status = reload_member(ctl, selection.members[i]) == CTL_OK ? status : CTL_FAILED;
    }
    return status;
}
