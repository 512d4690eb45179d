/*
 * upgrade --back. Until the new version has served, each node goes back by itself, into the old
 * cluster. Afterwards the nodes do it together, and begin a new one.
 */
#include <stdlib.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/swap_sys.h"
#include "cli/member.h"
#include "cli/upgrade/job.h"

#define NOTE_MS 20000

/* The major version of the primary; 0 if there is none. The nodes may be in two clusters, so each
 * of them is asked. */
static unsigned long find_primary(struct job *job, const char **name)
{
    const struct nodes *nodes = &job->ctl->nodes;
    struct node *root = NULL;
    struct err err;

    for (uint32_t i = 0; i < nodes->count; i++) {
        if (ctl_health(job->ctl, nodes->urls[i], "/primary") == 200 &&
            ctl_get_at(job->ctl, nodes->urls[i], "/patroni", &root, NULL, &err) == STATUS_OK) {
            *name = member_field(tree_child(root, "patroni"), "name");
            return (unsigned long)member_number(root, "server_version") / 10000;
        }
    }
    return 0;
}

/* True if the daemon of this node answers, and too few others do to decide anything. */
static bool lacks_majority(const struct job *job)
{
    const struct node *members = tree_child(job->node.cluster, "members");
    uint32_t count = 0;

    if (cluster_health(job->ctl, member_find(job->node.cluster, job->first), "/health") == 0) {
        return false;
    }
    for (const struct node *at = members->first; at != NULL; at = at->next) {
        count += cluster_health(job->ctl, at, "/health") != 0;
    }
    return 2 * count <= members->count;
}

/* The old store has the pause and its note. The node that brings the majority back can remove the
 * note, so no other one waits. Without a log this node has taken no part. */
static bool drop_note(const struct job *job)
{
    struct await await =
        await_begin(job->ctl, file_exists(job->operation.log) ? NOTE_MS : 0, JOB_POLL_MS);
    struct err err;

    while (cluster_release(job->ctl, &(struct cluster_note){.kind = "upgrade"}, false, &err) !=
           STATUS_OK) {
        if (!await_more(&await) || lacks_majority(job)) {
            return false;
        }
    }
    return true;
}

/* An upgrade has stopped half way. Each node goes back by itself. */
static int undo(struct job *job)
{
    if (swap_is_done(job->node.settings)) {
        const char *primary = "";

        if (find_primary(job, &primary) >= strtoul(job->to, NULL, 10)) {
            return ctl_error(
                "%s is already running PostgreSQL %s. To make this node follow it, run: sudo "
                "systemctl enable --now " PRODUCT_NAME,
                primary, job->to);
        }
        if (upgrade_node_back(&job->node) != CTL_OK) {
            return CTL_FAILED;
        }
    } else if (job->is_back_already) {
        if (upgrade_node_do(&job->node, upgrade_end_servers) != CTL_OK) {
            return CTL_FAILED;
        }
        (void)printf("This node is on the old version\n");
    } else if (upgrade_node_undo(&job->node, true) != CTL_OK) {
        return CTL_FAILED;
    }
    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "When every node is back on the old version, run on one of them: " CTL_NAME " resume%s\n",
        drop_note(job) ? ""
                       : "\n"
                         "If that command reports this upgrade, add --force");
    return CTL_OK;
}

/* The others have gone back, and this node was away. Nobody has to follow its data. */
static int return_alone(struct job *job, const char *primary)
{
    if (job_leave(job, false, false) != CTL_OK || upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("%s is already running the old version, and this node follows it\n", primary);
    return CTL_OK;
}

int back_run(struct job *job, bool has_prepared)
{
    const char *primary = "";
    unsigned long serving;
    const bool has_left = swap_is_done(job->node.settings);

    if (!has_left && !job->node.witness &&
        server_read_version(job->node.upgrade.old_data) >= strtoul(job->to, NULL, 10)) {
        return ctl_error(
            "this node has no data from an older version. If it joined after the upgrade, run "
            "`" CTL_NAME " member remove %s`, run --back on the other nodes, and add this node "
            "again with empty directories",
            job->node.self.file.conf.name);
    }
    job->is_back_already = !has_left && (job->meeting.from != NULL ||
                                         !(has_prepared || upgrade_node_has_run(&job->node)));
    if (!job->is_back_already &&
        upgrade_node_find(job->to, job->bin_dir, job->data_dir, &job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (job->meeting.from == NULL && (!has_left || !upgrade_node_is_in_use(&job->node))) {
        job->node.upgrade.is_ours |= has_prepared;
        return undo(job);
    }
    serving = job->meeting.from == NULL ? find_primary(job, &primary) : 0;
    if (serving != 0 && serving < strtoul(job->to, NULL, 10)) {
        return return_alone(job, primary);
    }
    if (upgrade_node_ask(&job->node, NULL) != CTL_OK) {
        return ctl_error("--back requires a running cluster. Start the daemon here, then on every "
                         "other node that has switched to the new version, and run this command "
                         "again. To start it: sudo systemctl enable --now " PRODUCT_NAME);
    }
    if (upgrade_node_check_free(&job->node, NULL) != CTL_OK) {
        return CTL_FAILED;
    }
    if (job->meeting.from == NULL && !upgrade_node_is_whole(&job->node)) {
        return ctl_error("the new version has modified the old data on this node. Run --back first "
                         "on the replica that made a full copy. If that node is already back on "
                         "the old version, wait until it is running: see `" CTL_NAME
                         " list` there");
    }
    return operation_begin(&job->operation);
}
