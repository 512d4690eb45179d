#include "cli/act/pause.h"

#include <stdio.h>
#include <string.h>

#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"

#define POLL_MS   100
#define RESUME_MS 2000

static int send_pause(struct ctl *ctl, bool pause)
{
    struct node *patch = tree_map(&ctl->tree);
    const char *word = pause ? "pause" : "resume";
    struct err err;
    long code;

    tree_put(
        &ctl->tree, patch, "pause",
        tree_scalar(&ctl->tree, pause ? NODE_BOOL : NODE_NULL, pause ? "true" : ""));
    if (cluster_patch(ctl, patch, NULL, &code, &err) == STATUS_OK) {
        (void)printf("Success: cluster management is %sd\n", word);
        return CTL_OK;
    }
    if (code == 0) {
        return ctl_fail(&err);
    }
    (void)printf(
        "Failed: %s cluster management status code=%ld, (%s)\n", word, code,
        &err.text[strlen("503, ")]);
    return CTL_FAILED;
}

/* Usually this takes a moment. A primary that is lost, or busy with a slow stop, holds it up. */
static void tell_if_pause_stays(struct ctl *ctl, const char *scope)
{
    struct await await = await_begin(ctl, RESUME_MS, POLL_MS);
    struct node *cluster = NULL;
    struct err err;

    do {
        if (ctl_cluster(ctl, scope, &cluster, &err) == STATUS_OK &&
            !member_flag(cluster, "pause")) {
            return;
        }
    } while (await_more(&await));
    (void)printf("However, the cluster is still paused, so there is no automatic failover yet. You "
                 "do not need to repeat the command. A primary that is down or stopping can delay "
                 "the resume; see `list`\n");
}

int pause_change(struct ctl *ctl, const char *scope, bool pause, bool wait)
{
    struct node *cluster = NULL;
    struct node *config = NULL;
    struct err err;
    bool seems_so;

    if (ctl_cluster(ctl, scope, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    /* The cluster may not have followed yet: a pause whose primary is lost does not end, and people
     * may want it back. And a node that has just started may not know of the pause. */
    seems_so = member_flag(cluster, "pause") == pause;
    if (ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK && seems_so) {
        return ctl_fail(&err);
    }
    if (seems_so && member_flag(config, "pause") == pause) {
        return ctl_error("Cluster is %s paused", pause ? "already" : "not");
    }
    if (send_pause(ctl, pause) != CTL_OK) {
        return CTL_FAILED;
    }
    if (wait && cluster_await_pause(ctl, cluster, pause, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (wait) {
        (void)printf(
            "Success: cluster management is %s on all members\n", pause ? "paused" : "resumed");
    } else if (!pause) {
        tell_if_pause_stays(ctl, scope);
    }
    return CTL_OK;
}
