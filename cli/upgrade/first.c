/*
 * The steps of the first node: that of the primary, or for the way back the one with whole old
 * data. The tables are at the end.
 */

#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/rolling.h"
#include "cli/told_findings.h"
#include "cli/upgrade/compare_sys.h"
#include "cli/upgrade/consumers_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/job.h"
#include "cli/upgrade/reuse_sys.h"

#define DISMISS_MS 5000
#define STATUS_MS  5000 /* A daemon asks its PostgreSQL once a second. */

/* --- Before anything stops --- */

/* Each replica is cloned from the upgraded primary, which no longer has the warning. */
static int check_rows(const struct job *job)
{
    static const enum finding_code codes[] = {FINDING_ROWS_IN_DOUBT, FINDING_PAGES_DAMAGED};
    const struct node *primary = member_find(job->node.cluster, job->first);
    struct finding one;

    for (size_t i = 0; i < ARRAY_SIZE(codes) && !job_is_back(job); i++) {
        if (told_unaccepted(job->node.cluster, primary, codes[i], &one)) {
            return ctl_error(
                "the upgrade would copy the data of %s to every replica, and %s reports: %s. "
                "Switch over to an undamaged node first, or add %s to accept_findings",
                job->first, job->first, one.text, one.name);
        }
    }
    return CTL_OK;
}

/* The new cluster begins without the events, which keep this warning. */
static int check_subscribers(const struct job *job)
{
    const struct node *primary = member_find(job->node.cluster, job->first);
    struct finding one;

    return !job_is_back(job) &&
                   told_unaccepted(job->node.cluster, primary, FINDING_SUBSCRIBERS_MAY_LACK, &one)
               ? ctl_error(
                     "the upgrade would remove a warning that nothing has answered: %s. Compare "
                     "the "
                     "subscribers' tables, and add %s:%s to accept_findings",
                     one.text, one.name, one.subject)
               : CTL_OK;
}

static int check_members(void *argument)
{
    struct job *job = argument;
    const struct node *members = tree_child(job->node.cluster, "members");
    bool has_replica = false;
    bool has_keeper = job->no_way_back || job_is_back(job);

    for (const struct node *member = members == NULL ? NULL : members->first; member != NULL;
         member = member->next) {
        const char *name = member_field(member, "name");

        if (text_equal(member_field(member, "state"), "unknown")) {
            return ctl_error(
                "%s is not responding. Start it, or remove it: member remove %s", name, name);
        }
        if (!text_equal(name, job->first) && !member_is_witness(member)) {
            has_replica = true;
            has_keeper |= !member_flag(tree_child(member, "tags"), "nofailover");
        }
    }
    if (check_subscribers(job) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!has_replica) {
        return CTL_OK;
    }
    return has_keeper
               ? check_rows(job)
               : ctl_error("every replica has the tag nofailover, so you could not go back to the "
                           "old version. Remove the tag from one of them, or add --no-way-back");
}

static int check_files(void *argument)
{
    struct job *job = argument;

    return upgrade_node_check(&job->node, true);
}

static int remove_new(void *argument)
{
    struct job *job = argument;

    return job->node.has_logs ? CTL_OK : upgrade_node_do(&job->node, dirs_remove_new);
}

/* No directory stays while the command waits for people, because no journal would know of it. */
static int prepare(void *argument)
{
    struct job *job = argument;
    const int status = upgrade_node_prepare(&job->node);

    return remove_new(job) == CTL_OK ? status : CTL_FAILED;
}

static int gather(void *argument)
{
    struct job *job = argument;
    struct meeting_call call = {.arrived = "is ready"};
    static char greeting[2 * JOB_WORD_SIZE];
    char options[JOB_WORD_SIZE];
    struct err err;

    (void)snprintf(
        options, sizeof options, "%s%s%s--from", job_is_back(job) ? "--back " : "",
        job->no_way_back ? "--no-way-back " : "", job->force ? "--force " : "");
    (void)snprintf(greeting, sizeof greeting, "%s:%s %s", job->direction, job->to, job->first);
    call.command = job_command(job, options);
    if (meeting_add_members(&job->meeting, job->node.cluster, job->first, &err) == STATUS_OK) {
        meeting_tell_all(&job->meeting, greeting);
        if (meeting_open(&job->meeting, &call, &err) == STATUS_OK) {
            return CTL_OK;
        }
    }
    (void)ctl_fail(&err);
    return ctl_error("nothing was changed");
}

static int meet(struct job *job, uint64_t patience_ms, const char *help)
{
    struct err err;

    return meeting_repeat(&job->meeting, patience_ms, help, &err) == STATUS_OK ? CTL_OK
                                                                               : ctl_fail(&err);
}

static int confirm(void *argument)
{
    struct job *job = argument;
    const char *question =
        job_is_back(job)
            ? "Everything written since the upgrade will be lost. Go back to the old version?"
            : "Writes will be unavailable for a short time. Continue?";

    return job->force || prompt_confirm(question) ? CTL_OK : CTL_FAILED;
}

static int dismiss(void *argument)
{
    struct job *job = argument;

    meeting_tell_all(&job->meeting, JOB_STAY);
    (void)meet(job, DISMISS_MS, ""); /* A node that does not hear it gives up by itself. */
    return CTL_OK;
}

/* From here on the new directories count as ours, and somebody may have made one meanwhile. */
static int check_place(void *argument)
{
    struct job *job = argument;

    return upgrade_node_do(&job->node, dirs_check);
}

static int make_new(void *argument)
{
    struct job *job = argument;

    return upgrade_node_do(&job->node, upgrade_make_new);
}

/* The others may have taken minutes to come. Meanwhile somebody may have ended the command on one
 * of them, switched over, changed the configuration, or stopped the consumer of a slot. */
static int call_roll(void *argument)
{
    struct job *job = argument;
    struct node *cluster = NULL;
    struct node *config = NULL;
    struct err err;

    if (!job_is_back(job) && upgrade_node_do(&job->node, consumers_check) != CTL_OK) {
        return CTL_FAILED;
    }
    meeting_tell_all(&job->meeting, JOB_WAIT);
    if (meet(
            job, JOB_PRESENT_MS,
            "If the command on that node has exited, run it there again. Nothing has been stopped "
            "yet") != CTL_OK) {
        return CTL_FAILED;
    }
    if (ctl_cluster(job->ctl, NULL, &cluster, &err) != STATUS_OK ||
        ctl_get_config(job->ctl, &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job->node.config = config;
    return job_is_back(job) ||
                   text_equal(member_field(member_find_leader(cluster), "name"), job->first)
               ? CTL_OK
               : ctl_error("this node is no longer the primary");
}

/* --- The old version can still go on --- */

/* The way back may be repeated on another node, and then takes over the note. */
static int hold(void *argument)
{
    struct job *job = argument;
    const struct cluster_note any = {.kind = "upgrade"};
    const struct cluster_note note = {
        .kind = "upgrade", .node = job->first, .back = job_command(job, "--back")};
    const bool stands =
        member_flag(job->node.cluster, "pause") && member_flag(job->node.config, "pause");
    struct err err;

    return (!job_is_back(job) || cluster_release(job->ctl, &any, false, &err) == STATUS_OK) &&
                   cluster_hold(job->ctl, &note, &err) == STATUS_OK &&
                   (stands ||
                    cluster_await_pause(job->ctl, job->node.cluster, true, &err) == STATUS_OK)
               ? CTL_OK
               : ctl_fail(&err);
}

/* A pause of the operator stays. Release 0.4.0 has paused without a note. */
static int release(void *argument)
{
    struct job *job = argument;
    const struct cluster_note note = {
        .kind = "upgrade",
        .node = job->first,
        .spares_bare_pause = !job->operation.is_recalled || job->operation.version > 0};
    struct await await = await_begin(job->ctl, JOB_START_MS, JOB_POLL_MS);
    struct err err;

    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    while (cluster_release(job->ctl, &note, !member_flag(job->node.config, "pause"), &err) !=
           STATUS_OK) {
        await_tell(&await, "Waiting to resume the cluster: %s", err.text);
        if (!await_more(&await)) {
            return ctl_error("the cluster is still paused, so start its nodes: %s", err.text);
        }
    }
    if (member_flag(job->node.config, "pause")) {
        (void)printf(
            "The cluster stays paused, as it was before. If its primary is stopped, `" CTL_NAME
            " resume` starts it\n");
    }
    return CTL_OK;
}

static int run_pg_upgrade(void *argument)
{
    struct job *job = argument;

    job->stopped_ms = clock_boot_ms();
    job_say_what_helps(job);
    (void)printf("Stopping PostgreSQL and running pg_upgrade --link\n");
    return upgrade_node_run(&job->node, &job->can_reuse);
}

static int undo_pg_upgrade(void *argument)
{
    struct job *job = argument;

    return upgrade_node_undo(&job->node, false);
}

static bool has_received(struct ctl *ctl, const struct node *member, struct pg_position checkpoint)
{
    struct node *status = NULL;
    struct err err;

    return checkpoint.lsn != 0 &&
           ctl_get_from(ctl, member, "/patroni", &status, &err) == STATUS_OK &&
           member_number(status, "timeline") == checkpoint.timeline &&
           member_number(tree_child(status, "xlog"), "received_location") > checkpoint.lsn;
}

/* One replica copies everything, so that its old data stay as they are: they are the way back. It
 * needs all WAL of the old version. One that may not take over would follow another one, with less.
 */
static int choose_keeper(void *argument)
{
    struct job *job = argument;
    const struct pg_position checkpoint = reuse_old_checkpoint(&job->node.upgrade);
    struct await await = await_begin(job->ctl, STATUS_MS, JOB_POLL_MS);
    bool is_wanted = false;

    do {
        for (uint32_t i = 0; i < job->meeting.count && !job->no_way_back; i++) {
            const struct node *member = member_find(job->node.cluster, job->meeting.guests[i].name);

            is_wanted |= !member_is_witness(member);
            if (!member_flag(tree_child(member, "tags"), "nofailover") &&
                !member_is_witness(member) && has_received(job->ctl, member, checkpoint)) {
                job->keeper = member_field(member, "name");
                return CTL_OK;
            }
        }
    } while (is_wanted && await_more(&await));
    return !is_wanted ? CTL_OK
                      : ctl_error("no replica that can be promoted received the last commits, so "
                                  "you could not go back to the old version. Repair a replica and "
                                  "try again, or add --no-way-back");
}

/* --- The change of the version --- */

/* This node leaves before it tells the others. So when they hear its daemon, it is the new one. */
static int leave(void *job)
{
    return job_leave(job, true, false);
}

/* At the second of these meetings all have stopped their servers, and left. */
static int tell(void *argument)
{
    struct job *job = argument;

    for (uint32_t i = 0; i < job->meeting.count; i++) {
        struct handout_item *guest = &job->meeting.guests[i];

        guest->text = job->keeper != NULL && text_equal(guest->name, job->keeper) ? JOB_KEEP
                      : job->can_reuse                                            ? JOB_REUSE
                                                                                  : JOB_COPY;
    }
    return meet(job, MEETING_MS, job_help_there(job)) == CTL_OK
               ? meet(job, MEETING_MS, job_help_there(job))
               : CTL_FAILED;
}

static void name_silent(const struct job *job)
{
    for (uint32_t i = 0; i < job->meeting.count; i++) {
        const char *name = job->meeting.guests[i].name;

        if (cluster_health(job->ctl, member_find(job->node.cluster, name), "/health") == 0) {
            (void)printf("Waiting for %s. %s\n", name, job_help_there(job));
        }
    }
}

/* On the way back this node may become a replica, if another one had whole old data too. */
static int start(void *argument)
{
    struct job *job = argument;
    const struct node *own = member_find(job->node.cluster, job->first);
    struct await await = await_begin(job->ctl, JOB_START_MS, JOB_POLL_MS);

    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    while (cluster_health(job->ctl, own, "/primary") != 200 && !rolling_streams(job->ctl, own)) {
        if (await_is_late(&await)) {
            name_silent(job);
        }
        if (!await_more(&await)) {
            return ctl_error(
                "PostgreSQL is not accepting connections yet; `" CTL_NAME
                " list` shows why. The upgrade was to version %s",
                job->to);
        }
    }
    if (job_is_back(job)) {
        (void)printf("The old version is running again\n");
    }
    return CTL_OK;
}

/* Only the run that has stopped the old version knows its facts. */
static int sum_up(void *argument)
{
    struct job *job = argument;

    if (job->stopped_ms == 0) {
        (void)printf("PostgreSQL %s is running\n", job->to);
    } else {
        (void)printf(
            "PostgreSQL %s is running. Writes were unavailable for %.0f s\n", job->to,
            (double)(clock_boot_ms() - job->stopped_ms) / 1000);
        (void)upgrade_node_do(&job->node, compare_tell); /* A failure is only told. */
    }
    (void)printf(
        "Now run on this node: vacuumdb --all --analyze-in-stages\n"
        "When you are sure that you want to keep the new version, run on every node:\n"
        "sudo " CTL_NAME " %s\n",
        job_command(job, "--done"));
    return CTL_OK;
}

static const struct operation_step steps_on[] = {
    {"members",    check_members,  NULL,            OPERATION_CHECK, 0},
    {"files",      check_files,    NULL,            OPERATION_CHECK, 0},
    {"prepare",    prepare,        NULL,            OPERATION_CHECK, 0},
    {"gather",     gather,         NULL,            OPERATION_ASK,   0},
    {"confirm",    confirm,        dismiss,         OPERATION_ASK,   0},
    {"place",      check_place,    NULL,            OPERATION_ASK,   0},
    {"initdb",     make_new,       remove_new,      OPERATION_WORK,  0},
    {"roll-call",  call_roll,      NULL,            OPERATION_WORK,  0},
    {"pause",      hold,           release,         OPERATION_WORK,  0},
    {"pg_upgrade", run_pg_upgrade, undo_pg_upgrade, OPERATION_WORK,  0},
    {"keeper",     choose_keeper,  NULL,            OPERATION_WORK,  0},
    {"leave",      leave,          NULL,            OPERATION_FINAL, 1},
    {"tell",       tell,           NULL,            OPERATION_FINAL, 2},
    {"start",      start,          NULL,            OPERATION_FINAL, 3},
    {"sum-up",     sum_up,         NULL,            OPERATION_FINAL, 3},
    {NULL,         NULL,           NULL,            OPERATION_FINAL, 0},
};

static const struct operation_step steps_back[] = {
    {"members",   check_members, NULL,    OPERATION_CHECK, 0},
    {"gather",    gather,        NULL,    OPERATION_ASK,   0},
    {"confirm",   confirm,       dismiss, OPERATION_ASK,   0},
    {"roll-call", call_roll,     NULL,    OPERATION_WORK,  0},
    {"pause",     hold,          release, OPERATION_WORK,  0},
    {"leave",     leave,         NULL,    OPERATION_FINAL, 1},
    {"tell",      tell,          NULL,    OPERATION_FINAL, 2},
    {"start",     start,         NULL,    OPERATION_FINAL, 3},
    {NULL,        NULL,          NULL,    OPERATION_FINAL, 0},
};

const struct operation_step *first_steps(const struct job *job)
{
    return job_is_back(job) ? steps_back : steps_on;
}
