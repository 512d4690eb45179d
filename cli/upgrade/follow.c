/*
 * The steps of each node but the first one. They are the same for both directions.
 */
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/upgrade/job.h"

#define ASK_MS     500
#define GIVE_UP_MS (2 * (uint64_t)JOB_PRESENT_MS) /* By then the first node has paused. */
#define WAITING    "Waiting for %s; see the output there for progress. %s"

static int check_files(void *argument)
{
    struct job *job = argument;

    return job_is_back(job) ? CTL_OK : upgrade_node_check(&job->node, false);
}

static enum status keep_greeting(void *owner, char *text, struct err *err)
{
    struct job *job = owner;
    const char *name = strchr(text, ' ');
    const char *to = strchr(text, ':');

    if (name == NULL || to == NULL) {
        return ERR(
            err, INVALID,
            "the other node continued without this one. Stop the command there, and run on every "
            "node: sudo " CTL_NAME " upgrade --to %s --back",
            job->to);
    }
    if (!text_starts_with(text, job->direction)) {
        return ERR(
            err, INVALID,
            "--back was specified on only one of the two nodes; run exactly the command that the "
            "other node shows");
    }
    if (strtoul(to + 1, NULL, 10) != strtoul(job->to, NULL, 10)) {
        return ERR(
            err, INVALID,
            "the other node uses --to %lu, but this one uses --to %s; run exactly the command that "
            "the other node shows",
            strtoul(to + 1, NULL, 10), job->to);
    }
    text_copy_cut(job->first, sizeof job->first, name + 1);
    return member_find(job->node.cluster, job->first) != NULL
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the node at the --from address is %s, which is not a member of this node's "
                     "cluster; check that address",
                     job->first);
}

/* What this node has heard is on the disk before the first node learns that it has come. */
static enum status save_for(const struct job *job, const char *step, struct err *err)
{
    struct operation next = job->operation;

    next.at = operation_index(&next, step);
    if (operation_save(&next, err) == STATUS_OK) {
        return STATUS_OK;
    }
    (void)ctl_fail(err);
    return err->status;
}

static int meet(void *argument)
{
    struct job *job = argument;
    struct err err;

    if (meeting_come(&job->meeting, keep_greeting, job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return operation_forget(&job->operation) == CTL_OK && save_for(job, "hear", &err) == STATUS_OK
               ? CTL_OK
               : CTL_FAILED;
}

static bool is_order(const char *text)
{
    return text_equal(text, JOB_KEEP) || text_equal(text, JOB_COPY) || text_equal(text, JOB_REUSE);
}

/* The code of a file is also that of the next try, so a greeting may come at any time. */
static enum status keep_word(void *owner, char *text, struct err *err)
{
    struct job *job = owner;
    const char *step = operation_step(&job->operation)->name;

    if (operation_step(&job->operation)->phase == OPERATION_FINAL) {
        return !is_order(text)              ? ERR(err, REFUSED, "this node has left its cluster")
               : text_equal(step, "report") ? save_for(job, "start", err)
                                            : STATUS_OK;
    }
    text_copy_cut(job->how, sizeof job->how, text);
    if (strchr(text, ' ') != NULL && keep_greeting(job, text, err) != STATUS_OK) {
        (void)ctl_fail(err);
        text_copy_cut(job->how, sizeof job->how, JOB_STAY); /* The try of this node is over. */
        return err->status;
    }
    /* After the roll call the first node goes on, so a second run here must not begin anew. */
    return text_equal(text, JOB_STAY) ? STATUS_OK
                                      : save_for(job, is_order(text) ? "leave" : "hear", err);
}

static bool has_come(struct job *job)
{
    struct err away; /* Between two meetings nobody listens there. */

    return meeting_visit(&job->meeting, keep_word, job, &away) == STATUS_OK;
}

/* Comes to the next meeting. False if the cluster has had no pause for `limit_ms`. */
static bool come(struct job *job, uint64_t limit_ms, const char *help)
{
    struct await await = await_begin(job->ctl, limit_ms, ASK_MS);

    while (!has_come(job) && !text_equal(job->how, JOB_STAY)) {
        struct node *config = NULL;
        struct err silent;

        await_tell(&await, WAITING, job->first, help);
        if (limit_ms != AWAIT_FOR_EVER &&
            (ctl_get(job->ctl, "/config", &config, NULL, &silent) != STATUS_OK ||
             member_flag(config, "pause"))) {
            await_extend(&await);
        }
        if (!await_more(&await)) {
            return false;
        }
    }
    return true;
}

/* Until the first node has had its answer, Ctrl-C here calls everything off. */
int follow_wait(void *argument)
{
    struct job *job = argument;

    (void)printf("This node is ready, and is waiting for %s\n", job->first);
    (void)fflush(stdout);
    return come(job, AWAIT_FOR_EVER, "Press Ctrl-C to cancel") ? CTL_OK : CTL_FAILED;
}

/* This node may have missed the word to stay. */
static int hear(void *argument)
{
    struct job *job = argument;

    while (!is_order(job->how)) {
        if (text_equal(job->how, JOB_STAY) || !come(job, GIVE_UP_MS, job_help_there(job))) {
            return ctl_error("the operation was cancelled, and nothing was changed");
        }
    }
    return CTL_OK;
}

static bool reuses(const struct job *job)
{
    return text_equal(job->how, JOB_REUSE) && !job->node.witness;
}

static int leave(void *job)
{
    job_say_what_helps(job);
    return job_leave(job, false, reuses(job));
}

/* The first node starts only when all have reported. */
static int report(void *job)
{
    return come(job, AWAIT_FOR_EVER, job_help_there(job)) ? CTL_OK : CTL_FAILED;
}

static int start(void *argument)
{
    struct job *job = argument;
    struct await await = await_begin(job->ctl, JOB_START_MS, JOB_POLL_MS);

    while (cluster_health(job->ctl, member_find(job->node.cluster, job->first), "/health") == 0) {
        if (!await_more(&await)) {
            return ctl_error(
                "the daemon on %s is still not responding; check the output of the command there. "
                "%s",
                job->first,
                job_is_back(job)
                    ? "When that daemon is running, start this node: sudo systemctl enable "
                      "--now " PRODUCT_NAME
                    : "If that command has exited, run it there again. Then run the same command "
                      "here again");
        }
        (void)has_come(job); /* A second run there holds the meetings again. */
        await_tell(&await, WAITING, job->first, job_help_there(job));
    }
    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "This node follows the primary%s\n",
        reuses(job) ? ", and keeps its tables"
        : text_equal(job->how, JOB_KEEP)
            ? ". It makes a full copy, so its old data can be used to go back to the old version"
            : "");
    return CTL_OK;
}

static const struct operation_step steps[] = {
    {"files",  check_files, NULL, OPERATION_CHECK, 0},
    {"meet",   meet,        NULL, OPERATION_ASK,   0},
    {"wait",   follow_wait, NULL, OPERATION_ASK,   0},
    {"hear",   hear,        NULL, OPERATION_WORK,  0},
    {"leave",  leave,       NULL, OPERATION_FINAL, 1},
    {"report", report,      NULL, OPERATION_FINAL, 2},
    {"start",  start,       NULL, OPERATION_FINAL, 3},
    {NULL,     NULL,        NULL, OPERATION_FINAL, 0},
};

const struct operation_step *follow_steps(void)
{
    return steps;
}
