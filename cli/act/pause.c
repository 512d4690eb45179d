#include <stdio.h>

#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/act/pause.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/prompt_sys.h"

#define POLL_SECONDS 0.5
#define WAIT_MS      11000 /* Members hear of it within a second, unless they are cut off. */
#define RESUME_MS    2000

/* Lists the members that have not followed; true if there are none. */
static bool all_follow(struct ctl *ctl, const struct node *cluster, bool pause, struct text *behind)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;

    behind->length = 0;
    behind->data[0] = '\0';
    for (; member != NULL; member = member->next) {
        struct node *status = NULL;
        struct err err;
        bool paused = false;
        const bool answers = ctl_get_from(ctl, member, "/patroni", &status, &err) == STATUS_OK;

        if (!answers || (node_bool(tree_child(status, "pause"), &paused) && paused) != pause) {
            text_addf(
                behind, "%s%s", behind->length == 0 ? "" : ", ", member_field(member, "name"));
        }
        if (!answers) {
            text_addf(behind, " (%s)", err.text);
        }
    }
    return behind->length == 0;
}

static int wait_for_members(struct ctl *ctl, const struct node *cluster, bool pause)
{
    const char *word = pause ? "paused" : "resumed";
    const uint64_t deadline_ms = time_add(clock_boot_ms(), WAIT_MS);
    const struct tree before = ctl->tree;
    char names[1024];
    struct text behind;

    text_init(&behind, names, sizeof names);
    while (!all_follow(ctl, cluster, pause, &behind)) {
        if (clock_boot_ms() >= deadline_ms || !prompt_pause(POLL_SECONDS)) {
            return ctl_error("these members have not %s yet: %s", word, names);
        }
        ctl->tree = before;
    }
    (void)printf("Success: cluster management is %s on all members\n", word);
    return CTL_OK;
}

static int send_pause(struct ctl *ctl, bool pause)
{
    struct node *body = tree_map(&ctl->tree);
    const struct ctl_request request = {
        .method = "PATCH", .path = "/config", .body = body, .timeout_ms = CTL_ACTION_MS};
    const char *word = pause ? "pause" : "resume";
    struct client_answer answer;
    struct err err;
    int status = CTL_OK;

    tree_put(
        &ctl->tree, body, "pause",
        pause ? tree_scalar(&ctl->tree, NODE_BOOL, "true")
              : tree_scalar(&ctl->tree, NODE_NULL, ""));
    if (ctl_send(ctl, &request, &answer, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (answer.code == 200) {
        (void)printf("Success: cluster management is %sd\n", word);
    } else {
        (void)printf(
            "Failed: %s cluster management status code=%ld, (%s)\n", word, answer.code,
            ctl_answer_text(&answer));
        status = CTL_FAILED;
    }
    client_answer_deinit(&answer);
    return status;
}

/* The cluster may not have followed yet: a pause whose primary is lost does not end, and people may
 * want it back. And a node that has just started may not know of the pause. */
static enum status ask_wanted(struct ctl *ctl, bool *pause, struct err *err)
{
    struct node *config = NULL;
    const enum status status = ctl_get(ctl, "/config", &config, NULL, err);

    *pause = status == STATUS_OK && node_bool(tree_child(config, "pause"), pause) && *pause;
    return status;
}

/* Usually this takes a moment. A primary that is lost, or busy with a slow stop, holds it up. */
static void tell_if_pause_stays(struct ctl *ctl, const char *scope)
{
    const uint64_t deadline_ms = time_add(clock_boot_ms(), RESUME_MS);
    const struct tree before = ctl->tree;

    do {
        struct node *cluster = NULL;
        struct err err;
        bool paused = false;

        ctl->tree = before;
        if (ctl_cluster(ctl, scope, &cluster, &err) == STATUS_OK &&
            !(node_bool(tree_child(cluster, "pause"), &paused) && paused)) {
            return;
        }
    } while (clock_boot_ms() < deadline_ms && prompt_pause(POLL_SECONDS / 5));
    (void)printf("But the pause has not ended yet, so there is no automatic failover. You need not "
                 "repeat the command. A primary that is down or is stopping can delay the end of "
                 "the pause: see `list`\n");
}

int pause_change(struct ctl *ctl, const char *scope, bool pause, bool wait)
{
    struct node *cluster = NULL;
    struct err err;
    bool paused = false;
    int status;

    if (ctl_cluster(ctl, scope, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    paused = node_bool(tree_child(cluster, "pause"), &paused) && paused;
    if (paused == pause && ask_wanted(ctl, &paused, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (paused == pause) {
        return ctl_error("Cluster is %s paused", pause ? "already" : "not");
    }
    status = send_pause(ctl, pause);
    if (status == CTL_OK && !pause && !wait) {
        tell_if_pause_stays(ctl, scope);
    }
    return status != CTL_OK || !wait ? status : wait_for_members(ctl, cluster, pause);
}
