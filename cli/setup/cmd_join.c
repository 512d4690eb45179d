/*
 * The command join: fetches the settings of this machine from a node on which `setup`, `adopt` or
 * `member add` waits, and starts the daemon.
 */
#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/firewall/firewall.h"
#include "cli/kit/meet/meeting.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/rivals_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/provision/backup_access.h"
#include "cli/provision/clone_progress.h"
#include "cli/provision/same_version.h"
#include "cli/provision/settle_node.h"
#include "cli/provision/tuner.h"
#include "cli/setup/from_server.h"
#include "conf/tree_yaml.h"

struct join {
    struct ctl *ctl;
    struct meeting meeting;
    struct node *root;         /* The settings that have come; NULL: an earlier run has got them. */
    const struct node *config; /* What they tell of the configuration of the cluster. */
};

static enum status keep(void *owner, char *text, struct err *err)
{
    struct join *job = owner;
    struct ctl *ctl = job->ctl;

    if (tree_yaml_parse(&ctl->tree, text, strlen(text), NULL, &job->root, err) != STATUS_OK ||
        same_version_check(job->root, text, err) != STATUS_OK ||
        backup_access_read(ctl, job->root, text, &job->config, err) != STATUS_OK ||
        backup_access_other(ctl, job->root, job->config, err) != STATUS_OK) {
        return err->status;
    }
    return server_join(ctl, job->root, text, err);
}

static bool is_same_machine(const char *host, const char *other)
{
    char address[PLAN_ADDRESS_SIZE];
    char other_address[PLAN_ADDRESS_SIZE];

    return text_equal(host, other) ||
           (place_find_address(host, address, sizeof address) &&
            place_find_address(other, other_address, sizeof other_address) &&
            text_equal(address, other_address));
}

/* Settings from that machine name it as a partner. */
static enum status keep_own(struct ctl *ctl, const char *from, struct err *err)
{
    struct node *root = NULL;

    if (settle_read_own(ctl, &root, err) != STATUS_OK) {
        return err->status;
    }
    SERVER_EACH (root, "raft.partner_addrs") {
        struct conf_address partner;

        if (node_text(at) != NULL && value_address(node_text(at), 1, &partner) &&
            is_same_machine(from, partner.host)) {
            return settle_check_free(ctl, root, err) == STATUS_OK ? settle_equip(root, err)
                                                                  : err->status;
        }
    }
    return ERR(
        err, REFUSED,
        "\"%s\" already exists and was not changed: %s is not in its raft.partner_addrs. To reset "
        "this machine, run: sudo " CTL_NAME " setup --undo",
        settle_path(ctl), from);
}

static int fetch_settings(void *argument)
{
    struct join *job = argument;
    const char *path = settle_path(job->ctl);
    const bool is_again = job->meeting.code_file != NULL && file_exists(path);
    struct node *own = NULL;
    struct place_user user;
    struct err err;

    if (place_find_user(&user, &err) != STATUS_OK ||
        meeting_read_code(&job->meeting, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (meeting_ask_code(&job->meeting, &err) != STATUS_OK) {
        return CTL_FAILED; /* The prompt has said so. */
    }
    if ((is_again ? keep_own(job->ctl, job->meeting.from, &err)
                  : meeting_come(&job->meeting, keep, job, &err)) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("This machine is%s configured in %s.\n", is_again ? " already" : "", path);
    /* The file tells, because this machine may have got another data directory than was sent. */
    if (settle_read_own(job->ctl, &own, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    backup_access_warn_of_archive(own, job->config);
    rivals_warn(&job->ctl->tree, own);
    firewall_advise_node(own);
    return CTL_OK;
}

static void name_pgbouncer(const struct join *job)
{
    if (member_first(job->config, "pgbouncer_nodes") != NULL) {
        (void)printf(
            "The cluster uses PgBouncer, which is not set up on this machine yet. When `list` "
            "shows this node as streaming, install the pgbouncer package and run: sudo " CTL_NAME
            " pgbouncer enable\n"
            "Then run that command again on the other nodes, so that all pools fit within "
            "max_connections.\n");
    }
}

static int start(void *argument)
{
    const struct join *job = argument;

    if (settle_start(job->ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    name_pgbouncer(job);
    return tree_get(job->config, TUNING_KEY) == NULL ? CTL_OK : tuner_give_watchdog(job->ctl);
}

/* The first nodes of a cluster have little to copy, and wait for each other. Scripts go on. */
static int show_clone(void *argument)
{
    const struct join *job = argument;
    const bool clones =
        tree_get(job->root, "postgresql") != NULL && tree_get(job->root, "bootstrap") == NULL;

    return clones && prompt_is_terminal() ? clone_progress_watch(job->ctl) : CTL_OK;
}

static const struct operation_step table[] = {
    {"settings", fetch_settings, NULL, OPERATION_ASK, 0},
    {"start",    start,          NULL, OPERATION_ASK, 0},
    {"clone",    show_clone,     NULL, OPERATION_ASK, 0},
    {NULL,       NULL,           NULL, OPERATION_ASK, 0},
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return table;
}

static const struct operation_kind kind = {.name = "join", .steps = steps};

int cmd_join(struct ctl *ctl, int argc, char **argv)
{
    struct join job = {.ctl = ctl};
    const struct options_spec specs[] = {MEETING_OPTION(&job.meeting)};
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct operation operation;

    if (!ctl_call_has(&call, 1, 1)) {
        return ctl_call_usage(&call, "join [OPTION]... ADDRESS");
    }
    job.meeting.from = call.words[0];
    operation_init(&operation, &kind, ctl, NULL, &job);
    return operation_begin(&operation);
}
