/*
 * The majority is lost for good: one node goes on alone. Or no node that is left has a Raft store,
 * and they begin a new cluster without their missing partners.
 */
#include <stdio.h>

#include "base/name.h"
#include "cli/act/pause.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/era.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/prompt_sys.h"

#define LOOK_MS   250
#define LOOKS_MAX 60 /* The old lease may have to run out first. */

#define FIRST_PRIMARY_MS 60000 /* initdb or a crash recovery may come first. */

/* The primary will let no client commit, although all seems to be well. */
static void warn_of_strict_mode(const struct node *config)
{
    const char *mode = member_field(config, "synchronous_mode");

    if (member_flag(config, "synchronous_mode_strict") && !text_equal(mode, "") &&
        !text_equal(mode, "off") && !text_equal(mode, "false")) {
        (void)printf(
            "All commits wait until there is a replica. To let them complete, run \"%s edit-config "
            "-s synchronous_mode_strict=false\".\n",
            CTL_NAME);
    }
}

/* In a pause nobody would start PostgreSQL, and without it this node cannot become the primary. */
static int end_pause(struct ctl *ctl)
{
    const struct nodes own = ctl->nodes;
    struct node *config = NULL;
    struct err err;
    int status;

    if (ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    warn_of_strict_mode(config);
    status = member_flag(config, "pause") ? pause_change(ctl, NULL, false, false) : CTL_OK;
    ctl->nodes = own; /* What an old member says does not count any more. */
    return status;
}

/* 0: the node does not tell. */
static uint32_t count_members(struct ctl *ctl)
{
    const struct node *members;
    struct node *state = NULL;
    uint32_t count = 0;
    struct err err;

    members = ctl_get(ctl, "/state", &state, NULL, &err) == STATUS_OK ? tree_child(state, "members")
                                                                      : NULL;
    for (const struct node *at = members == NULL ? NULL : members->first; at != NULL;
         at = at->next) {
        count += member_flag(at, "in_raft");
    }
    return count;
}

/*
 * The cluster may refuse to name this node by itself, because another one may have had more. Who
 * recovers a cluster has decided that this does not matter. If it has kept other members, the
 * daemon has named this node already.
 */
static int make_primary(struct ctl *ctl, const char *name)
{
    struct node *body = tree_map(&ctl->tree);
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, LOOK_MS);
    bool is_asked = false;
    const char *leads;
    bool is_up = era_runs(ctl, name, &leads);

    for (int i = 0; i < LOOKS_MAX && leads == NULL; i++) {
        if (i >= LOOKS_MAX / 4 && is_up && !is_asked && count_members(ctl) <= 1) {
            is_asked = true;
            ctl_put_text(ctl, body, "candidate", name);
            if (era_ask(ctl, "/failover", body) != CTL_OK) {
                (void)printf("Waiting to see whether %s becomes the primary anyway.\n", name);
            }
        }
        if (!await_more(&await)) {
            return CTL_FAILED;
        }
        is_up = era_runs(ctl, name, &leads);
    }
    if (leads == NULL) {
        return ctl_error("%s is not the primary yet; \"%s list\" shows why", name, CTL_NAME);
    }
    (void)printf(
        "%s is the %s. To add nodes, use \"%s member add\". A former node that was down cannot "
        "rejoin until you empty its raft.data_dir.\n",
        name, leads, CTL_NAME);
    return CTL_OK;
}

/* After a power cut PostgreSQL does not run, and no node knows what the others have. */
static bool is_meant(const struct node *state, const char *name)
{
    const struct node *postgresql = tree_child(state, "postgresql");
    const char *end = member_field(postgresql, "wal_end");

    (void)printf(
        "Use this only if a majority of the voters is permanently lost. Any of their data that %s "
        "does not have will be lost.\n",
        name);
    if (end[0] != '\0') {
        (void)printf(
            "The WAL of %s ends in epoch %s, at %s. If other nodes survive, start them first: \"%s "
            "list\" then shows which one has the newest data.\n",
            name, member_field(postgresql, "wal_epoch"), end, CTL_NAME);
    }
    return era_confirm(name, "continue alone");
}

/* --- A new cluster without the missing partners --- */

static bool is_new_cluster_meant(const struct node *state, const char *name, bool force)
{
    for (const struct node *at = member_first(tree_child(state, "raft"), "peers"); at != NULL;
         at = at->next) {
        if (!member_flag(at, "connected")) {
            (void)printf("%s is not responding.\n", member_field(at, "address"));
        }
    }
    (void)printf(
        "%s will start a new cluster with the reachable nodes and their data. If they have no "
        "data, the database will be empty.\n"
        "A missing node that was ever part of a cluster must stay off permanently, or there will "
        "be two primaries.\n",
        name);
    return force ||
           prompt_confirm("Are the missing nodes either permanently lost or never started?");
}

static int await_first_primary(struct ctl *ctl)
{
    struct await await = await_begin(ctl, FIRST_PRIMARY_MS, LOOK_MS);
    const char *why;
    struct err err;

    do {
        struct node *cluster = NULL;
        const struct node *leader;

        if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
            why = err.text;
            continue;
        }
        leader = member_find_leader(cluster);
        if (leader != NULL && (text_equal(member_field(leader, "state"), "running") ||
                               text_equal(member_field(leader, "state"), "streaming"))) {
            (void)printf(
                "%s is the leader of the new cluster. A missing node joins automatically when it "
                "starts with an empty raft.data_dir.\n",
                member_field(leader, "name"));
            return CTL_OK;
        }
        why = member_field(cluster, "problem");
        await_tell(&await, "Waiting for the first primary: %s", why);
    } while (await_more(&await));
    return ctl_error("the new cluster was created, but is not serving yet: %s", why);
}

static int begin_new_cluster(
    struct ctl *ctl, const struct node *state, struct node *body, bool force)
{
    const char *name = member_field(state, "name");

    if (count_members(ctl) > 0) {
        return ctl_error(
            "nothing was changed: %s already belongs to a cluster. If that cluster has lost its "
            "majority, run this command without --new-cluster",
            name);
    }
    ctl_put_true(ctl, body, "new_cluster");
    return is_new_cluster_meant(state, name, force) && era_ask(ctl, "/recover", body) == CTL_OK
               ? await_first_primary(ctl)
               : CTL_FAILED;
}

int cmd_recover(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "recover [OPTION]...";
    struct era_options options = {.force = false};
    bool is_new = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("force", 0, &options.force, "do not ask for confirmation"),
        OPTION_FLAG("discard-newer-data", 0, &options.discards, ERA_DISCARD_HELP),
        OPTION_FLAG(
            "new-cluster", 0, &is_new,
            "if this node has no Raft store, start a cluster without the nodes that it is waiting "
            "for"),
    };
    struct node *body = tree_map(&ctl->tree);
    struct node *state = NULL;
    const char *name;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 0)) {
        return ctl_call_usage(&call, usage);
    }
    if (ctl_choose_own_node(ctl, &state, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    name = member_field(state, "name");
    era_put_discard(ctl, body, name, &options);
    if (is_new) {
        return begin_new_cluster(ctl, state, body, options.force);
    }
    if ((!options.force && !is_meant(state, name)) ||
        era_ask(ctl, "/recover", options.discards ? body : NULL) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        count_members(ctl) <= 1
            ? "%s is now the only member.\n"
            : "%s continues the cluster. The members that it can reach rejoin automatically.\n",
        name);
    return end_pause(ctl) == CTL_OK ? make_primary(ctl, name) : CTL_FAILED;
}
