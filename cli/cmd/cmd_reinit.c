#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/colour_sys.h"
#include "cli/output/progress_sys.h"
#include "cli/prompt_sys.h"
#include "cli/select.h"
#include "cli/told_findings.h"
#include "cli/waiting.h"

#define QUESTION_SIZE 2048
#define POLL_MS       2000
#define STOPPED_LOOKS 3
#define STILL_MS      60000 /* It may have much WAL to replay first, so only standstill counts. */

struct reinit {
    bool force;
    bool from_leader;
    bool wait;
};

/* Sends it once; `busy` tells that the member is in the middle of something else. */
static int send_reinit(
    struct ctl *ctl, const struct node *member, const struct reinit *reinit, bool cancel,
    bool *busy)
{
    const char *name = member_field(member, "name");
    struct node *body = tree_map(&ctl->tree);
    const struct ctl_request request = {
        .method = "POST", .path = "/reinitialize", .body = body, .timeout_ms = CTL_ACTION_MS};
    struct client_answer answer = {0};
    struct err err;
    int status = CTL_FAILED;

    *busy = false;
    tree_put(
        &ctl->tree, body, "force", tree_scalar(&ctl->tree, NODE_BOOL, cancel ? "true" : "false"));
    tree_put(
        &ctl->tree, body, "from_leader",
        tree_scalar(&ctl->tree, NODE_BOOL, reinit->from_leader ? "true" : "false"));
    if (tree_full(&ctl->tree)) {
        return ctl_error("out of memory");
    }
    if (ctl_send_to(ctl, member, &request, &answer, &err) != STATUS_OK) {
        (void)printf("Failed: reinitialize for member %s, (%s)\n", name, err.text);
    } else if (answer.code == 200) {
        (void)printf("Success: reinitialize for member %s\n", name);
        status = CTL_OK;
    } else {
        *busy = ctl_answer_code(&answer) == ANSWER_BUSY;
        (void)printf(
            "Failed: reinitialize for member %s, status code=%ld, (%s)\n", name, answer.code,
            ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    return status;
}

static int reinit_member(struct ctl *ctl, const struct node *member, const struct reinit *reinit)
{
    bool busy = false;
    bool yes = false;
    int status = send_reinit(ctl, member, reinit, reinit->force, &busy);

    if (!busy || reinit->force) {
        return status;
    }
    if (!prompt_yes("Do you want to cancel it and reinitialize anyway?", &yes) || !yes) {
        return CTL_FAILED;
    }
    return send_reinit(ctl, member, reinit, true, &busy);
}

static int tell_failure(struct ctl *ctl, const char *name, const char *what)
{
    struct node *cluster = NULL;
    struct err err;
    const struct node *member = ctl_get(ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK
                                    ? member_find(cluster, name)
                                    : NULL;
    const char *problem = member == NULL ? "" : member_field(member, "problem");

    return ctl_error(
        "member %s %s, and its daemon is retrying: %s", name, what,
        problem[0] != '\0' ? problem : "see its log");
}

static bool is_under_way(const char *state)
{
    return text_equal(state, "creating replica") || text_equal(state, "starting");
}

/* Only GET /cluster tells how far the copy is, and only a terminal shows it. */
static void show_progress(struct ctl *ctl, const struct node *member, struct progress *progress)
{
    const char *name = member_field(member, "name");
    struct node *cluster = NULL;
    const struct node *now;
    struct err err;

    if (!colour_has_terminal(stderr)) {
        return;
    }
    if (ctl_get_from(ctl, member, "/cluster", &cluster, &err) != STATUS_OK) {
        progress_show_line(progress, name, err.text);
        return;
    }
    now = member_find(cluster, name);
    progress_show_line(
        progress, name,
        member_field(now, tree_child(now, "progress") != NULL ? "progress" : "state"));
}

enum rebuild {
    REBUILD_DONE,
    REBUILD_INTERRUPTED,
    REBUILD_LEADS,
    REBUILD_FAILED,
    REBUILD_NO_STREAM,
};

/* Two kinds of members may never stream, because the archive is their only source. */
static bool gets_wal(const struct node *member, const struct node *status)
{
    const char *state = member_field(status, "replication_state");

    return text_equal(state, "streaming") || member_flag(tree_child(member, "tags"), "nostream") ||
           (member_is_leader(member) && text_equal(state, "in archive recovery"));
}

/* Until the member streams; a member that does not answer is asked again. Between two
 * steps it is stopped for a moment, and after a failure for longer and longer. */
static enum rebuild watch_rebuild(
    struct ctl *ctl, const struct node *member, struct progress *progress)
{
    struct await await = await_begin(ctl, AWAIT_FOR_EVER, POLL_MS);
    struct waiting waiting;

    waiting_begin(&waiting, ctl, member);
    for (uint32_t stopped = 0; stopped < STOPPED_LOOKS;) {
        struct node *status = NULL;
        struct err err;

        show_progress(ctl, member, progress);
        if (!await_more(&await)) {
            return REBUILD_INTERRUPTED;
        }
        if (ctl_get_from(ctl, member, "/patroni", &status, &err) != STATUS_OK) {
            continue;
        }
        if ((member_is_leader(status) && !member_is_leader(member)) ||
            text_equal(member_field(status, "role"), "primary")) {
            return REBUILD_LEADS;
        }
        if (!text_equal(member_field(status, "state"), "running")) {
            stopped = is_under_way(member_field(status, "state")) ? 0 : stopped + 1;
            waiting_begin(&waiting, ctl, member);
        } else if (gets_wal(member, status)) {
            return REBUILD_DONE;
        } else if (time_since(clock_boot_ms(), waiting.moved_ms) >= STILL_MS) {
            return REBUILD_NO_STREAM;
        } else {
            progress_clear(progress);
            waiting_tell(&waiting);
        }
    }
    return REBUILD_FAILED;
}

/* A member whose source is damaged streams again too, but with its old data. */
static int check_source(struct ctl *ctl, const struct node *member)
{
    const char *name = member_field(member, "name");
    struct node *cluster = NULL;
    const struct node *now;
    struct err err;

    if (ctl_get_from(ctl, member, "/cluster", &cluster, &err) != STATUS_OK) {
        return ctl_error("could not check whether member %s was rebuilt: %s", name, err.text);
    }
    now = member_find(cluster, name);
    if (now != NULL && told_has(cluster, now, FINDING_CLONE_SOURCE_DAMAGED)) {
        return ctl_error("member %s was not rebuilt: %s", name, member_field(now, "problem"));
    }
    return CTL_OK;
}

static int wait_for_replica(struct ctl *ctl, const struct node *member)
{
    const char *name = member_field(member, "name");
    struct progress progress = {0};
    const enum rebuild end = watch_rebuild(ctl, member, &progress);

    progress_clear(&progress);
    if (end != REBUILD_INTERRUPTED && check_source(ctl, member) != CTL_OK) {
        return CTL_FAILED;
    }
    switch (end) {
    case REBUILD_DONE:
        (void)printf("Reinitialize is completed on: %s\n", name);
        return CTL_OK;
    case REBUILD_LEADS:
        return ctl_error("member %s is now the leader, and may not have been rebuilt", name);
    case REBUILD_FAILED:
        return tell_failure(ctl, name, "was not rebuilt");
    case REBUILD_NO_STREAM:
        return tell_failure(ctl, name, "has its new data, but is not streaming from the primary");
    case REBUILD_INTERRUPTED:
        break;
    }
    return CTL_FAILED;
}

static int select_replicas(
    const struct node *cluster, char *const names[], int count, struct selection *selection)
{
    for (int i = 0; i < count; i++) {
        const struct node *member = member_find(cluster, names[i]);

        /* A standby leader accepts it only if it waits for a clone. */
        if (member != NULL && !member_has_role(member, "replica") &&
            !member_has_role(member, "standby-leader")) {
            return ctl_error(
                "member \"%s\" is not a replica, so it cannot be reinitialized", names[i]);
        }
    }
    return select_members(cluster, names, count, count > 0 ? NULL : "replica", selection);
}

/* Only replicas; with nothing named, one is asked for rather than all taken. */
static int select_for_reinit(
    const struct node *cluster, char *const names[], int count, bool force,
    struct selection *selection)
{
    char typed[256];
    char *name = typed;
    struct selection replicas;
    char question[QUESTION_SIZE];
    struct text text;
    int status;

    if (member_find_leader(cluster) == NULL) {
        return ctl_no_leader(cluster, "to rebuild a replica from");
    }
    status = select_replicas(cluster, names, count, selection);
    if (status != CTL_OK || count > 0) {
        return status;
    }
    replicas = *selection;
    selection->count = 0;
    if (force) {
        /* As it always was: nothing was named, and nobody is to be asked. */
        (void)printf("No member was specified, so none was reinitialized\n");
        return CTL_OK;
    }
    text_init(&text, question, sizeof question);
    text_add(&text, "Which member do you want to reinitialize (");
    select_names(&replicas, &text);
    text_add(&text, ")?");
    do {
        if (!prompt_text(question, "", typed, sizeof typed)) {
            return CTL_FAILED;
        }
    } while (select_replicas(cluster, &name, 1, selection) != CTL_OK);
    return CTL_OK;
}

static int reinit_selected(
    struct ctl *ctl, const struct selection *selection, const struct reinit *reinit)
{
    struct selection started = {.count = 0};
    int status = CTL_OK;

    for (uint32_t i = 0; i < selection->count; i++) {
        if (reinit_member(ctl, selection->members[i], reinit) == CTL_OK) {
            started.members[started.count++] = selection->members[i];
        } else {
            status = CTL_FAILED;
        }
    }
    if (reinit->wait && started.count > 0) {
        text_add(&ctl->text, "Waiting for reinitialize to complete on: ");
        select_names(&started, &ctl->text);
        text_add(&ctl->text, "\n");
        status = ctl_print(ctl) == CTL_OK ? status : CTL_FAILED;
    }
    for (uint32_t i = 0; reinit->wait && i < started.count; i++) {
        if (wait_for_replica(ctl, started.members[i]) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    return status;
}

int cmd_reinit(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "reinit [OPTION]... [CLUSTER] [MEMBER...]";
    struct reinit reinit = {.force = false};
    const struct options_spec specs[] = {
        OPTION_FLAG(
            "force", 0, &reinit.force,
            "do not ask for confirmation, and cancel what the member is doing"),
        OPTION_FLAG("from-leader", 0, &reinit.from_leader, "copy the data from the leader"),
        OPTION_FLAG("wait", 0, &reinit.wait, "wait until the members are replicas again"),
    };
    struct node *cluster = NULL;
    struct selection selection = {.count = 0};
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct select_arguments arguments;

    if (!call.ok) {
        return ctl_call_usage(&call, usage);
    }
    arguments = (struct select_arguments){call.words, call.count};
    status = select_show_cluster(ctl, &arguments, &cluster);
    if (status == CTL_OK) {
        status =
            select_for_reinit(cluster, arguments.words, arguments.count, reinit.force, &selection);
    }
    status = status != CTL_OK ? status : select_confirm("reinitialize", &selection, reinit.force);
    return status != CTL_OK ? status : reinit_selected(ctl, &selection, &reinit);
}
