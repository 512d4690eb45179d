/*
 * The port of a cluster that begins with a backup. The clients of a lost cluster still call its old
 * port, and only the recovered files tell that one.
 */
#include <stdio.h>

#include "cli/kit/run_sys.h"
#include "cli/provision/settle_node.h"
#include "cli/setup/import_config_sys.h"
#include "cli/setup/setup.h"

struct search {
    const struct setup *job;
    uint16_t port;
};

void from_backup_announce_port(const struct setup *job)
{
    if (job->choice.is_lost && job->choice.port == NULL) {
        (void)printf(
            "PostgreSQL will use its old port if the backup records it, and otherwise %d. Use "
            "--port to choose another.\n",
            IMPORT_USUAL_PORT);
    }
}

static int find_port(void *argument)
{
    struct search *search = argument;
    struct err err;

    if (import_read_port(&search->job->ctl->tree, &search->port, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

/* NULL if the new cluster takes the old port. */
static const char *why_not(const struct setup *job, uint16_t port)
{
    const struct conf_address address = {.host = "*", .port = port};

    if (job->choice.is_copy) {
        return "a copy has other clients";
    }
    if (choice_owner_of_port(&job->plan, port) != NULL || settle_is_port_used(&address)) {
        return "the old port is not available on this machine";
    }
    return NULL;
}

static enum status take_port(struct setup *job, uint16_t port, struct err *err)
{
    static const char *const paths[] = {"postgresql.listen", "postgresql.connect_address"};
    struct tree *tree = &job->ctl->tree;
    const struct node *planned;

    job->plan.port = tree_text(tree, DIRS_PATH("%d", port));
    planned = plan_first(tree, &job->plan);
    if (planned == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        tree_put_path(tree, job->root, paths[i], tree_copy(tree, tree_get(planned, paths[i])));
    }
    (void)printf("PostgreSQL will use port %d, as the old server did.\n", port);
    return STATUS_OK;
}

enum status from_backup_choose_port(struct setup *job, struct err *err)
{
    struct search old = {.job = job};
    const struct run run = {
        .work = find_port,
        .argument = &old,
        .user = RUN_POSTGRES,
        .dir = job->plan.data_dir,
        .result = &old.port,
        .result_size = sizeof old.port};
    const char *why;

    if (job->choice.port != NULL) {
        return STATUS_OK;
    }
    if (run_process(&run, err) != 0) {
        return ERR(err, IO, "could not read the port of the old server; specify one with --port");
    }
    if (old.port == IMPORT_USUAL_PORT) {
        return STATUS_OK;
    }
    if (old.port == 0) {
        (void)printf(
            "The backup does not record the old port, so PostgreSQL will use port %d.\n",
            IMPORT_USUAL_PORT);
        return STATUS_OK;
    }
    why = why_not(job, old.port);
    if (why == NULL) {
        return take_port(job, old.port, err);
    }
    (void)printf(
        "The old server used port %d. PostgreSQL will use port %d, because %s.\n", old.port,
        IMPORT_USUAL_PORT, why);
    return STATUS_OK;
}
