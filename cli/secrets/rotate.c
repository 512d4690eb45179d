#include "cli/secrets/rotate.h"

#include <stdio.h>

#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/secrets/plan.h"
#include "cli/secrets/roles_sys.h"
#include "cli/secrets/store_sys.h"
#include "cli/secrets/turns.h"

#define POLL_MS       1000
#define FIRST_LOOK_MS 5000
#define MEMBERS_MS    60000

static bool is_host(const struct rotation *rotation)
{
    return rotation->meeting.from == NULL;
}

static bool has_roles(const struct rotation *rotation)
{
    return secret_changes_roles(&rotation->secrets) && !rotation->secrets.node.file.conf.witness;
}

/* Returns when this node may take the step. The host is always the last one. */
static enum status await_turn(struct rotation *rotation, enum turns_pace pace, struct err *err)
{
    return is_host(rotation) ? turns_lead(rotation, pace, err) : turns_await(rotation, err);
}

/* --- The look --- */

/* All members must run, because one daemon after the other is away for a moment. */
static enum status check_all_run(struct ctl *ctl, struct err *err)
{
    struct node *state = NULL;

    if (ctl_get(ctl, "/state", &state, NULL, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = member_first(state, "members"); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");

        if (!member_flag(at, "fresh") && !text_equal(name, member_field(state, "name"))) {
            return ERR(
                err, REFUSED, "%s is not responding; start it, or remove it from the cluster",
                name);
        }
    }
    return STATUS_OK;
}

static enum status read_cluster(
    const struct rotation *rotation, struct node **cluster, struct err *err)
{
    struct ctl *ctl = rotation->secrets.ctl;
    const char *name = rotation->secrets.node.file.conf.name;
    struct node *config = NULL;

    if (ctl_get(ctl, "/config", &config, NULL, err) != STATUS_OK ||
        cluster_check_free(config, NULL, err) != STATUS_OK ||
        check_all_run(ctl, err) != STATUS_OK || ctl_cluster(ctl, NULL, cluster, err) != STATUS_OK) {
        return err->status;
    }
    if (member_flag(config, "pause")) {
        return ERR(err, REFUSED, "the cluster is paused; first run `" CTL_NAME " resume`");
    }
    if (member_find(*cluster, name) == NULL) {
        return ERR(err, REFUSED, "%s is not a member yet; wait until `list` shows it", name);
    }
    if (member_find_leader(*cluster) == NULL) {
        return ERR(err, REFUSED, "the cluster has no primary; `" CTL_NAME " list` shows why");
    }
    return STATUS_OK;
}

/* A daemon that was just replaced needs a moment to hear all others. */
static enum status await_members(
    const struct rotation *rotation, uint64_t limit_ms, struct node **cluster, struct err *err)
{
    struct await await = await_begin(rotation->secrets.ctl, limit_ms, POLL_MS);

    while (read_cluster(rotation, cluster, err) != STATUS_OK) {
        await_tell(&await, "Waiting: %s.", err->text);
        if (!await_more(&await)) {
            return err->status;
        }
    }
    return STATUS_OK;
}

static enum status await_cluster(
    const struct rotation *rotation, struct node **cluster, struct err *err)
{
    if (await_members(rotation, MEMBERS_MS, cluster, err) != STATUS_OK) {
        return err->status;
    }
    return rotation_check_members(rotation, *cluster, err);
}

static enum status learn_changes(struct rotation *rotation, struct node **cluster, struct err *err)
{
    if (rotation->secrets.daemon.pid == 0) {
        return ERR(err, REFUSED, "the daemon on this node is not running; start it");
    }
    if (is_host(rotation) && rotation->secrets.node.file.conf.witness && !rotation->check) {
        return ERR(
            err, REFUSED,
            "a witness has no roles; start the rotation on a node that runs PostgreSQL");
    }
    /* For --check a guest looks at itself, since no host waits for it. */
    if (is_host(rotation) || rotation->check) {
        if (await_members(rotation, FIRST_LOOK_MS, cluster, err) != STATUS_OK) {
            return err->status;
        }
        return rotation_plan(rotation, *cluster, err);
    }
    if (turns_await(rotation, err) != STATUS_OK || rotation_accept(rotation, err) != STATUS_OK) {
        return err->status;
    }
    return await_cluster(rotation, cluster, err);
}

static int look(void *argument)
{
    struct rotation *rotation = argument;
    struct node *cluster = NULL;
    struct err err;
    int status;

    if (learn_changes(rotation, &cluster, &err) != STATUS_OK ||
        store_check(&rotation->secrets, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!has_roles(rotation)) {
        return CTL_OK;
    }
    status = roles_survey(&rotation->secrets, cluster, rotation->addresses);
    rotation->is_in_use = status == ROLES_IN_USE;
    if (status != CTL_OK && !rotation->is_in_use) {
        return status;
    }
    status = roles_alter(&rotation->secrets, true); /* An extension may refuse hashed passwords. */
    return status == ROLES_STANDBY ? CTL_OK : status;
}

static int meet(void *argument)
{
    struct rotation *rotation = argument;
    struct err err;

    if (rotation->is_in_use && !rotation->force && !prompt_go_on()) {
        return CTL_FAILED;
    }
    if (is_host(rotation) && turns_lead(rotation, TURNS_FIRST, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

/* --- The change --- */

static int break_off(const struct err *err)
{
    return ctl_error(
        "%s. The rotation is not finished, but the cluster can keep running. To finish the "
        "rotation, run the same commands again",
        err->text);
}

static int store(void *argument)
{
    struct rotation *rotation = argument;
    struct node *cluster = NULL;
    struct err err;

    if (await_turn(rotation, TURNS_ONE_BY_ONE, &err) != STATUS_OK ||
        await_cluster(rotation, &cluster, &err) != STATUS_OK ||
        store_both(&rotation->secrets, &err) != STATUS_OK ||
        own_daemon_apply(&rotation->secrets.daemon, &err) != STATUS_OK) {
        return break_off(&err);
    }
    (void)printf("This node received the new passwords.\n");
    return CTL_OK;
}

static int alter(void *argument)
{
    struct rotation *rotation = argument;
    struct node *cluster = NULL;
    struct err err;
    int status;

    if (await_turn(rotation, TURNS_TOGETHER, &err) != STATUS_OK ||
        await_cluster(rotation, &cluster, &err) != STATUS_OK) {
        return break_off(&err);
    }
    if (!has_roles(rotation)) {
        return CTL_OK;
    }
    status = roles_alter(&rotation->secrets, false);
    if (status == CTL_OK) {
        (void)printf("The roles have their new passwords.\n");
    }
    return status == ROLES_STANDBY ? CTL_OK : status;
}

/* pg_hba may forbid a login whatever the password, but not the one by which this node streams. */
static bool is_proven(
    const struct secret_job *secrets, size_t id, const struct node *member, struct err *err)
{
    const struct secret_change *change = &secrets->changes[id];
    const enum sql_failure failure = roles_try(secrets, id, change->fresh, member, err);
    const struct conf *conf = &secrets->node.file.conf;
    const bool is_needed = id == SECRET_REPLICATION && member_is_leader(member) &&
                           !text_equal(member_field(member, "name"), conf->name);
    struct err refused;

    if (failure != SQL_FAILURE_AUTH || is_needed) {
        return failure == SQL_FAILURE_NONE;
    }
    return roles_try(secrets, id, change->old, member, &refused) == SQL_FAILURE_AUTH;
}

static enum status try_members(const struct rotation *rotation, struct err *err)
{
    const struct secret_job *secrets = &rotation->secrets;
    struct node *cluster = NULL;

    if (read_cluster(rotation, &cluster, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        for (size_t id = 0; id < SECRET_ROLES && !member_is_witness(at); id++) {
            if (secrets->changes[id].fresh != NULL && !is_proven(secrets, id, at, err)) {
                return err->status;
            }
        }
    }
    return STATUS_OK;
}

/* A replica that lacks the change could take over, with passwords that no node knows any more. */
static int prove(void *argument)
{
    struct rotation *rotation = argument;
    struct await await;
    struct err err;

    if (await_turn(rotation, TURNS_TOGETHER, &err) != STATUS_OK) {
        return break_off(&err);
    }
    await = await_begin(rotation->secrets.ctl, MEETING_MS, POLL_MS);
    while (has_roles(rotation) && try_members(rotation, &err) != STATUS_OK) {
        await_tell(&await, "Waiting until each member has replayed the change: %s.", err.text);
        if (!await_more(&await)) {
            return break_off(&err);
        }
    }
    return CTL_OK;
}

static int forget(void *argument)
{
    struct rotation *rotation = argument;
    struct node *cluster = NULL;
    struct err err;

    if (await_turn(rotation, TURNS_ONE_BY_ONE, &err) != STATUS_OK ||
        await_cluster(rotation, &cluster, &err) != STATUS_OK ||
        store_only_new(&rotation->secrets, &err) != STATUS_OK ||
        own_daemon_apply(&rotation->secrets.daemon, &err) != STATUS_OK ||
        (!is_host(rotation) && turns_finish(rotation, &err) != STATUS_OK)) {
        return break_off(&err);
    }
    (void)printf(
        "%s only the new passwords.\n",
        is_host(rotation) ? "All nodes accept" : "This node accepts");
    return CTL_OK;
}

/* The settings say how far a rotation has come, so it needs no journal. */
static const struct operation_step table[] = {
    {"look",   look,   NULL, OPERATION_CHECK, 0},
    {"meet",   meet,   NULL, OPERATION_ASK,   0},
    {"store",  store,  NULL, OPERATION_ASK,   0},
    {"alter",  alter,  NULL, OPERATION_ASK,   0},
    {"prove",  prove,  NULL, OPERATION_ASK,   0},
    {"forget", forget, NULL, OPERATION_ASK,   0},
    {NULL,     NULL,   NULL, OPERATION_ASK,   0},
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return table;
}

int rotate(struct rotation *rotation)
{
    static const struct operation_kind kind = {.name = "secrets", .steps = steps};
    struct err err;
    int status;

    if (meeting_read_code(&rotation->meeting, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    operation_init(&rotation->operation, &kind, rotation->secrets.ctl, NULL, rotation);
    if (!rotation->check) {
        return operation_begin(&rotation->operation);
    }
    status = operation_check(&rotation->operation);
    if (status == CTL_OK) {
        (void)printf("This node is ready. Nothing was changed.\n");
    }
    return status;
}
