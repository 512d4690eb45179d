/*
 * The command upgrade: finds out whether this node begins, goes on, goes back or is done. job.h
 * says how the nodes work together.
 */
#include <stdlib.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/swap_sys.h"
#include "cli/member.h"
#include "cli/output/progress_sys.h"
#include "cli/provision/clone_progress.h"
#include "cli/upgrade/job.h"

/* Beside the exit statuses. */
#define BEGIN_ANEW (-1)

/* The worker has no terminal, so the command shows the copy. */
static int watch_copy(const struct job *job, int status)
{
    return status == CTL_OK && job->meeting.from != NULL && progress_is_seen() &&
                   upgrade_node_clones(&job->node)
               ? clone_progress_watch(job->ctl)
               : status;
}

static int begin(struct job *job, const char *name, bool only_check)
{
    const char *log = file_exists(job->operation.log) ? job->operation.log : "";
    const struct node *leader;
    bool is_primary;

    if (swap_is_done(job->node.settings)) {
        return ctl_error(
            "this node has already switched from its old version: use --back or --done%s%s",
            log[0] != '\0' ? ". The output of the upgrade is in " : "", log);
    }
    if (upgrade_node_ask(&job->node, name) != CTL_OK ||
        upgrade_node_check_free(&job->node, job->meeting.from != NULL ? NULL : job->first) !=
            CTL_OK ||
        upgrade_node_find(job->to, job->bin_dir, job->data_dir, &job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (upgrade_node_has_run(&job->node)) {
        return ctl_error(
            "an upgrade stopped partway. First run on every node: sudo " CTL_NAME
            " upgrade --to %s --back",
            job->to);
    }
    leader = member_find_leader(job->node.cluster);
    is_primary = text_equal(job->first, member_field(leader, "name"));
    if (is_primary || (job->meeting.from != NULL && !only_check)) {
        return only_check ? operation_check(&job->operation)
                          : watch_copy(job, operation_begin(&job->operation));
    }
    if (!only_check) {
        return leader == NULL
                   ? ctl_no_leader(job->node.cluster, "to upgrade")
                   : ctl_error(
                         "run this command on the primary, \"%s\"", member_field(leader, "name"));
    }
    if (upgrade_node_check(&job->node, false) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("This replica is ready for the upgrade. The databases can be checked only on the "
                 "primary\n");
    return CTL_OK;
}

static int stay(struct job *job)
{
    if (!swap_is_done(job->node.settings)) {
        return ctl_error("no files of an old version are left");
    }
    return upgrade_node_find(job->to, NULL, NULL, &job->node) == CTL_OK &&
                   upgrade_node_forget(&job->node, job->force) == CTL_OK
               ? operation_forget(&job->operation)
               : CTL_FAILED;
}

/* --- A second run --- */

/* A member that has been the primary with the old version since; NULL if there is none. It may have
 * commits that the new version lacks. */
static const char *find_gone_on(const struct job *job)
{
    const uint64_t timeline = member_number(member_find(job->node.cluster, job->first), "timeline");

    for (const struct node *at = tree_child(job->node.cluster, "members")->first; at != NULL;
         at = at->next) {
        struct node *status = NULL;
        struct err silent;

        if (ctl_get_from(job->ctl, at, "/patroni", &status, &silent) == STATUS_OK &&
            member_number(status, "server_version") != 0 &&
            member_number(status, "server_version") / 10000 < strtoul(job->to, NULL, 10) &&
            (text_equal(member_field(status, "role"), "primary") ||
             (timeline != 0 && member_number(status, "timeline") > timeline))) {
            return member_field(at, "name");
        }
    }
    return NULL;
}

static bool is_whole(const struct job *job)
{
    return job->to != NULL && job->direction != NULL && job->node.config != NULL &&
           member_find(job->node.cluster, job->first) != NULL;
}

/* Finds again what the journal does not keep. */
static int find_again(struct job *job)
{
    struct err err;

    if (job->meeting.from == NULL &&
        meeting_add_members(&job->meeting, job->node.cluster, job->first, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job->is_back_already = job_is_back(job) && !swap_is_done(job->node.settings);
    return job->is_back_already
               ? CTL_OK
               : upgrade_node_find(job->to, job->bin_dir, job->data_dir, &job->node);
}

/* pg_upgrade cannot go on where it was killed, and the old version serves soonest. */
static int go_on_as_first(struct job *job)
{
    struct operation *operation = &job->operation;

    if (operation_step(operation)->phase == OPERATION_FINAL || operation->had_worker) {
        return operation_go_on(operation);
    }
    if (operation->version == 0) {
        operation->at = operation_index(operation, "keeper"); /* It may have come this far. */
    }
    return operation_undo(operation) != CTL_OK
               ? CTL_FAILED
               : ctl_error("the upgrade was interrupted before pg_upgrade finished, so the cluster "
                           "continues with the old version, and no rows were lost. Run the command "
                           "again to start over");
}

static bool has_same_places(const struct job *job, const struct job *fresh)
{
    const char *command = tree_text(&job->ctl->tree, job_command(job, ""));

    return command != NULL && text_equal(command, job_command(fresh, ""));
}

/* The code of a file is the same for each try, so the options must tell them apart. */
static bool is_same_call(const struct job *job, const struct job *fresh)
{
    return fresh->meeting.from != NULL && text_equal(fresh->meeting.code, job->meeting.code) &&
           (fresh->meeting.code_file == NULL ||
            (text_equal(fresh->meeting.from, job->meeting.from) && has_same_places(job, fresh)));
}

/* `job` is that of the journal, and `fresh` that of the command line. */
static int go_on(struct job *job, struct job *fresh)
{
    const char *gone_on;
    struct err err;

    if (!is_whole(job)) {
        return ctl_error(
            "\"%s\" is damaged, so go back to the old version with --back", job->operation.journal);
    }
    gone_on = find_gone_on(job);
    if (gone_on != NULL && operation_step(&job->operation)->phase == OPERATION_FINAL) {
        return ctl_error(
            "%s continued with the old version, so this upgrade cannot continue. Run on every "
            "node: sudo " CTL_NAME " %s",
            gone_on, job_command(job, "--back"));
    }
    if (gone_on != NULL && job->meeting.from != NULL) { /* The first node may have begun anew. */
        if (fresh->meeting.from != NULL && meeting_ask_code(&fresh->meeting, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (!is_same_call(job, fresh)) {
            return BEGIN_ANEW;
        }
    }
    if (!text_equal(job->to, fresh->to)) {
        return ctl_error(
            "an upgrade to %s is in progress on this node. Continue it, or go back to the old "
            "version with --back",
            job->to);
    }
    if (find_again(job) != CTL_OK) {
        return CTL_FAILED;
    }
    if (job->meeting.from == NULL) {
        return go_on_as_first(job);
    }
    return gone_on == NULL || job->operation.had_worker || follow_wait(job) == CTL_OK
               ? watch_copy(job, operation_go_on(&job->operation))
               : CTL_FAILED;
}

/* This node has met the first one, and has heard nothing from it since. */
static bool awaits_roll_call(const struct job *job)
{
    return job->meeting.from != NULL && !job->operation.had_worker && job->how[0] == '\0' &&
           operation_step(&job->operation)->phase != OPERATION_FINAL;
}

/* Whether --back goes on with the journal of an earlier --back. An operator who has started the
 * first node's daemon has given that run up. */
static bool back_goes_on(const struct job *job, struct job *fresh)
{
    const struct operation_step *step = operation_step(&job->operation);
    const bool has_daemon = this_node_runs(job->node.store);
    struct err away;
    struct err no_code; /* A new run asks for it again, and tells this. */

    if (job->meeting.from == NULL) {
        return fresh->meeting.from == NULL &&
               (job->operation.had_worker ? !has_daemon || !text_equal(step->name, "tell")
                                          : !has_daemon && step->phase == OPERATION_FINAL);
    }
    if (meeting_visit(&job->meeting, NULL, NULL, &away) == STATUS_OK) {
        return true; /* The first node waits for this one. */
    }
    if (fresh->meeting.from == NULL || !text_equal(fresh->meeting.from, job->meeting.from)) {
        return false;
    }
    if (step->phase == OPERATION_FINAL) {
        return true;
    }
    /* A first node that refuses the code has begun anew. A silent one may be between two meetings,
     * as when it waits for "yes". */
    return away.status != STATUS_REFUSED &&
           (!awaits_roll_call(job) ||
            (meeting_ask_code(&fresh->meeting, &no_code) == STATUS_OK && is_same_call(job, fresh)));
}

static int go_on_back(struct job *job)
{
    return find_again(job) == CTL_OK && (!awaits_roll_call(job) || follow_wait(job) == CTL_OK)
               ? watch_copy(job, operation_go_on(&job->operation))
               : CTL_FAILED;
}

/* The way back also works without a journal, and then ends whatever else runs here. */
static int run(struct job *job, const char *name)
{
    static struct job earlier;
    struct err err;
    bool has_prepared;
    bool is_same;
    int status;

    earlier = *job;
    job_init(&earlier);
    if (operation_recall(&earlier.operation, &err) != STATUS_OK && !job_is_back(job)) {
        return ctl_fail(&err);
    }
    is_same = earlier.operation.is_recalled && job_is_back(&earlier) == job_is_back(job);
    if (!job_is_back(job)) {
        status = is_same ? go_on(&earlier, job) : BEGIN_ANEW;
        return status == BEGIN_ANEW ? begin(job, name, false) : status;
    }
    if (is_same && is_whole(&earlier) && back_goes_on(&earlier, job)) {
        return go_on_back(&earlier);
    }
    has_prepared = earlier.operation.is_recalled && !is_same && earlier.meeting.from == NULL &&
                   has_same_places(&earlier, job);
    job->node.cluster = earlier.node.cluster;
    return operation_forget(&job->operation) == CTL_OK
               ? watch_copy(job, back_run(job, has_prepared))
               : CTL_FAILED;
}

int cmd_upgrade(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "upgrade --to VERSION [OPTION]... [CLUSTER]";
    static struct job job;
    const char *reuse = NULL;
    bool only_check = false;
    bool back = false;
    bool done = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("to", 0, &job.to, "VERSION", "the major version, for example 18"),
        OPTION_FLAG("check", 0, &only_check, "only check whether the upgrade is possible"),
        OPTION_VALUE(
            "from", 0, &job.meeting.from, "ADDRESS", "the node where this command printed a code"),
        MEETING_OPTION(&job.meeting),
        OPTION_FLAG("back", 0, &back, "go back to the old version"),
        OPTION_FLAG("done", 0, &done, "stay with the new version, and remove the old data"),
        OPTION_FLAG(
            "no-way-back", 0, &job.no_way_back,
            "skip the full copy that keeps a replica's old data"),
        OPTION_VALUE("bin-dir", 0, &job.bin_dir, "DIR", "directory of the new version's binaries"),
        OPTION_VALUE("data-dir", 0, &job.data_dir, "DIR", "the new data directory"),
        OPTION_FLAG("force", 0, &job.force, "do not ask for confirmation"),
        OPTION_VALUE(
            "reuse", 0, &reuse, "DIR",
            "run by a replica's daemon, to reuse the tables in its old data"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct err err;

    if (call.ok && reuse != NULL && call.count == 0) {
        return upgrade_node_reuse(ctl, reuse);
    }
    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, usage);
    }
    if (job.to == NULL) {
        return ctl_call_refuse(&call, usage, "specify the new major version, as in --to 17");
    }
    if (upgrade_node_read(ctl, &job.node, &err) != STATUS_OK ||
        meeting_read_code(&job.meeting, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job.ctl = ctl;
    job.direction = back ? "back" : "on";
    text_copy_cut(job.first, sizeof job.first, job.node.self.file.conf.name);
    job_init(&job);
    if (done && !back) {
        return stay(&job);
    }
    return only_check && !back ? begin(&job, call.words[0], true) : run(&job, call.words[0]);
}
