/*
 * The operation that gives the first node its data, and then settings that fit them.
 */
#include <stdio.h>

#include "base/file_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/samenet_sys.h"
#include "cli/prompt_sys.h"
#include "cli/provision/settle_node.h"
#include "cli/setup/import_config.h"
#include "cli/setup/setup.h"
#include "conf/tree_json.h"

/* PostgreSQL's user reads the file, because that user could link it to one of root. */
static enum status read_config(const struct setup *job, struct node **config, struct err *err)
{
    struct text text = job->ctl->text;
    const char *const words[] = {"cat", IMPORT_FILE, NULL};
    const struct run run = {
        .argv = words, .user = RUN_POSTGRES, .dir = job->plan.data_dir, .output = &text};

    if (run_process(&run, err) != 0 ||
        tree_json_parse(&job->ctl->tree, text.data, text.length, config, err) != STATUS_OK) {
        return err->status;
    }
    return (*config)->kind == NODE_MAP ? STATUS_OK
                                       : ERR(err, INVALID, "the configuration is not a map");
}

/* The clients of production have no business in a copy. */
static void warn_of_network(const struct setup *job, const struct node *config)
{
    struct finding finding;

    if (job->choice.is_lost &&
        samenet_has_moved(tree_get(config, "postgresql.pg_hba"), NULL, NULL, &finding)) {
        (void)printf("Warning: %s: %s.\n", finding.text, finding.remedy);
    }
}

/* Puts what came with the data into job->root. */
static enum status inherit(struct setup *job, struct err *err)
{
    struct node *dcs = tree_child_mutable(tree_child_mutable(job->root, "bootstrap"), "dcs");
    struct node *config = NULL;

    if (read_config(job, &config, err) != STATUS_OK) {
        return err->status;
    }
    warn_of_network(job, config);
    if (import_merge(&job->ctl->tree, config, &job->choice, &job->plan, dcs, err) != STATUS_OK) {
        return err->status;
    }
    return from_backup_choose_port(job, err);
}

int source_try_settings(struct setup *job)
{
    struct err err;

    if (inherit(job, &err) != STATUS_OK ||
        settle_check_settings(job->ctl, job->root, &err) != STATUS_OK) {
        return ctl_error(
            "%s. Without --check, the command also stops at this point, and keeps the data while "
            "you fix the problem",
            err.text);
    }
    return CTL_OK;
}

static int write_settings(void *argument)
{
    static const char refusal[] =
        "sh -c 'echo the data are on the node where setup ran, so start its daemon >&2; exit 1'";
    struct setup *job = argument;
    struct tree *tree = &job->ctl->tree;
    struct node *bootstrap = tree_child_mutable(job->root, "bootstrap");
    struct err err;

    (void)tree_remove(bootstrap, "initdb");
    ctl_put_text(job->ctl, bootstrap, "method", SETUP_METHOD);
    tree_put_path(tree, bootstrap, SETUP_METHOD ".command", tree_string(tree, refusal));
    if (inherit(job, &err) != STATUS_OK ||
        settle_write(job->ctl, job->root, NULL, SETTLE_BESIDE, &err) != STATUS_OK) {
        return ctl_error(
            "%s. The data are kept, and their configuration is in %s/" IMPORT_FILE
            ". Correct that file or the command, and run the command again",
            err.text, job->plan.data_dir);
    }
    (void)printf(
        "The roles %s and replicator have new passwords, which are in the settings file.\n"
        "%s",
        job->plan.superuser,
        job->plan.tls == NULL
            ? ""
            : "The certificate authority is also new. Distribute the output of `" CTL_NAME
              " tls authority` to the clients.\n");
    return CTL_OK;
}

static const struct operation_step backup_steps[] = {
    {"fetch",   from_backup_fetch, from_backup_discard, OPERATION_WORK,  0},
    {"inherit", write_settings,    NULL,                OPERATION_FINAL, 0},
    {NULL,      NULL,              NULL,                OPERATION_FINAL, 0},
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return backup_steps;
}

static const struct operation_field fields[] = {
    OPERATION_FIELD("request", CHARS, struct setup, request),
    OPERATION_FIELD("superuser_password", TEXT, struct setup, plan.superuser_password),
    OPERATION_FIELD("replication_password", TEXT, struct setup, plan.replication_password),
    OPERATION_FIELD("data_dir", CHARS, struct setup, recovery.dir),
    OPERATION_FIELD("bin_dir", TEXT, struct setup, recovery.programs),
    OPERATION_FIELD("stanza", TEXT, struct setup, recovery.backup.stanza),
    OPERATION_FIELD("directory", TEXT, struct setup, recovery.backup.directory),
    OPERATION_FIELD("label", CHARS, struct setup, recovery.plan.label),
    {.key = NULL},
};

static const struct operation_kind kind = {.name = "setup", .steps = steps, .fields = fields};

int source_recall(struct setup *job)
{
    struct err err;

    operation_init(&job->source, &kind, job->ctl, PLAN_STORE_DIR, job);
    if (operation_recall(&job->source, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    /* With settings the data are the daemon's, and no later run may discard them. */
    if (job->source.is_recalled &&
        (file_exists(settle_path(job->ctl)) || this_node_was_member(PLAN_STORE_DIR))) {
        job->source.is_recalled = false;
        return job->choice.checks ? CTL_OK : operation_forget(&job->source);
    }
    return CTL_OK;
}

bool source_is_due(const struct setup *job)
{
    return job->choice.from_backup != NULL && job->choice.earlier == NULL;
}

int source_bring(struct setup *job)
{
    struct err err;

    if (settle_make_dirs(job->ctl, job->root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return job->source.is_recalled ? operation_go_on(&job->source) : operation_begin(&job->source);
}

int source_undo(struct setup *job)
{
    (void)printf(
        "`setup%s` did not finish. This deletes what it wrote to %s and to its tablespaces.\n",
        job->request, job->recovery.dir);
    return job->choice.force || prompt_confirm("Are you sure you want to reset this machine?")
               ? operation_undo(&job->source)
               : CTL_FAILED;
}
