#include "cli/era.h"

#include <stdio.h>

#include "base/name.h"
#include "base/url.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"

#define LINE_SIZE 512
#define LOOK_MS   250
#define LOOKS_MAX 240

/* A node that has just started refuses for three seconds, and so does one that has heard the old
 * primary. So a try within less than this cannot succeed if that primary came back meanwhile. */
#define TRIES_MS 2500

int era_ask(struct ctl *ctl, const char *path, const struct node *body)
{
    const struct ctl_request request = {
        .method = "POST", .path = path, .body = body, .timeout_ms = CTL_ACTION_MS};
    struct await await = await_begin(NULL, TRIES_MS, LOOK_MS);
    bool is_early = true;
    int status = CTL_OK;

    while (is_early) {
        struct client_answer answer;
        struct err err;

        is_early = false;
        if (ctl_send(ctl, &request, &answer, &err) != STATUS_OK) {
            status = ctl_fail(&err);
        } else if (answer.code != 200) {
            is_early = ctl_answer_code(&answer) == ANSWER_TRY_AGAIN && await_more(&await);
            if (!is_early) {
                (void)printf("Failed: %ld, %s\n", answer.code, ctl_answer_text(&answer));
                status = CTL_FAILED;
            }
        }
        client_answer_deinit(&answer);
    }
    return status;
}

bool era_runs(struct ctl *ctl, const char *name, const char **leads)
{
    struct node *cluster = NULL;
    const struct node *member;
    struct err err;

    *leads = NULL;
    if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
        return false;
    }
    member = member_find(cluster, name);
    if (member == NULL || !(text_equal(member_field(member, "state"), "running") ||
                            text_equal(member_field(member, "state"), "streaming") ||
                            text_equal(member_field(member, "state"), "in archive recovery"))) {
        return false;
    }
    if (member == member_find_leader(cluster)) {
        *leads = text_equal(member_field(member, "role"), "standby_leader") ? "standby leader"
                                                                            : "primary";
    }
    return true;
}

bool era_confirm(const char *name, const char *what)
{
    char question[LINE_SIZE];

    (void)printf(
        "To avoid two primaries, make sure of both points:\n"
        "- Every unreachable member is powered off, or its service has been stopped for over a "
        "minute. A machine that is frozen or cut off from the network does not count as down.\n"
        "- No one has run `recover` or `failover` on those machines.\n");
    (void)snprintf(question, sizeof question, "Are both true, and should %.63s %s?", name, what);
    return prompt_confirm(question);
}

/* A node with an empty Raft store sends no status, so only its own API tells what it has. */
static bool is_last_primary_empty(struct ctl *ctl, const struct node *cluster)
{
    const char *name = member_field(cluster, "primary_without_store");
    const struct node *member = name[0] == '\0' ? NULL : member_find(cluster, name);
    struct node *state = NULL;
    struct err err;

    if (member == NULL) {
        return false;
    }
    if (ctl_get_from(ctl, member, "/state", &state, &err) != STATUS_OK) {
        (void)printf("Could not check whether the last primary %s has data: %s\n", name, err.text);
        return false;
    }
    if (!text_equal(member_field(tree_child(state, "postgresql"), "data"), "empty")) {
        (void)printf(
            "The last primary %s is running without its Raft store, and may still have the newest "
            "data. To keep that data, see \"The last primary has lost its Raft store\" in "
            "recover.md.\n",
            name);
        return false;
    }
    (void)printf("The last primary %s is running, and its data directory is empty.\n", name);
    return true;
}

bool era_is_meant(
    struct ctl *ctl, const struct node *cluster, const char *candidate,
    const struct era_options *options)
{
    const bool is_empty = is_last_primary_empty(ctl, cluster);

    if (options->force && !options->without_quorum && !is_empty) {
        (void)ctl_error("nothing was changed: the cluster has no quorum, and if its last primary "
                        "is only cut off from the network, a failover creates a second primary. "
                        "Make sure that its machine is powered off, and then add --without-quorum");
        return false;
    }
    (void)printf(
        "The cluster has no quorum, so it cannot know what the last primary committed while it was "
        "alone. Those commits will be lost, in every replication mode.\n"
        "Warning: if you replaced members while that primary was alone, it will not learn of this "
        "failover, and becomes a second primary when it boots. In that case keep its machine off "
        "the network until you have stopped its daemon and emptied its raft.data_dir.\n");
    return options->force || era_confirm(candidate, "take over");
}

void era_put_discard(
    struct ctl *ctl, struct node *body, const char *name, const struct era_options *options)
{
    if (options->discards) {
        (void)printf(
            "Commits on other nodes that are newer than the data of %s will be lost. A node that "
            "has such commits keeps them until you run \"%s reinit\" for it.\n",
            name, CTL_NAME);
        ctl_put_true(ctl, body, "discard_newer_data");
    }
}

/* The node that is asked may be one of those that start over, so it does not answer for a while. */
int era_fail_over(struct ctl *ctl, const char *candidate, const struct era_options *options)
{
    struct node *body = tree_map(&ctl->tree);
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, LOOK_MS);
    const char *leads = NULL;
    char path[LINE_SIZE];
    struct text text;

    text_init(&text, path, sizeof path);
    text_add(&text, "/members/");
    url_add_escaped(&text, candidate);
    text_add(&text, "/failover");
    ctl_put_text(ctl, body, "candidate", candidate);
    ctl_put_true(ctl, body, "without_quorum");
    era_put_discard(ctl, body, candidate, options);
    if (era_ask(ctl, path, body) != CTL_OK) {
        return CTL_FAILED;
    }
    for (int i = 0; i < LOOKS_MAX && !(era_runs(ctl, candidate, &leads) && leads != NULL); i++) {
        if (!await_more(&await)) {
            return CTL_FAILED;
        }
    }
    if (leads == NULL) {
        return ctl_error("%s is not the primary yet; \"%s list\" shows why", candidate, CTL_NAME);
    }
    (void)printf("Successfully failed over to \"%s\"\n", candidate);
    return CTL_OK;
}
