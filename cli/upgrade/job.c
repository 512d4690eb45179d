#include <string.h>

#include "base/name.h"
#include "cli/upgrade/job.h"

#define COMMAND_SIZE 16384

bool job_is_back(const struct job *job)
{
    return job->direction != NULL && text_equal(job->direction, "back");
}

/* As a shell reads it. */
static void add_option(struct text *text, const char *option, const char *value)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";

    if (value == NULL) {
        return;
    }
    if (value[0] != '\0' && value[strspn(value, plain)] == '\0') {
        text_addf(text, "%s %s ", option, value);
        return;
    }
    text_addf(text, "%s '", option);
    for (; *value != '\0'; value++) {
        text_addf(text, *value == '\'' ? "%c\\''" : "%c", *value);
    }
    text_add(text, "' ");
}

const char *job_command(const struct job *job, const char *last)
{
    static char command[COMMAND_SIZE];
    const char *settings = job->ctl->settings.path;
    struct text text;

    text_init(&text, command, sizeof command);
    add_option(&text, "-c", text_equal(settings, "/etc/pgbaton/pgbaton.yaml") ? NULL : settings);
    add_option(&text, "upgrade --to", job->to);
    if (!text_equal(last, "--done")) { /* By then the settings name them. */
        add_option(&text, "--bin-dir", job->bin_dir);
        add_option(&text, "--data-dir", job->data_dir);
    }
    text_add(&text, last);
    return command;
}

const char *job_help_there(const struct job *job)
{
    static char help[COMMAND_SIZE + 256];

    (void)snprintf(
        help, sizeof help,
        "If the command on that node has exited, run it there again. If that node is lost, %srun "
        "on every node: sudo " CTL_NAME " %s",
        job_is_back(job) && job->meeting.from == NULL ? "start the daemon here, and " : "",
        job_command(job, "--back"));
    return help;
}

static const char *help_here(const struct job *job)
{
    static char help[COMMAND_SIZE + 256];

    (void)snprintf(
        help, sizeof help, "run the same command again. %s run on every node: sudo " CTL_NAME " %s",
        job_is_back(job) ? "If a node is lost, start the daemon on the node where you started, and"
                         : "To go back to the old version instead,",
        job_command(job, "--back"));
    return help;
}

/* A power cut ends this process, so it says it before. */
void job_say_what_helps(const struct job *job)
{
    (void)printf("If this command is interrupted, %s\n", help_here(job));
}

int job_leave(struct job *job, bool is_first, bool reuses)
{
    const struct node *config = is_first ? job->node.config : NULL;

    if (job_is_back(job)) {
        return job->is_back_already ? upgrade_node_return_again(&job->node)
                                    : upgrade_node_return(&job->node, config);
    }
    return !job->operation.is_recalled || upgrade_node_unleave(&job->node, !is_first) == CTL_OK
               ? upgrade_node_leave(&job->node, config, reuses)
               : CTL_FAILED;
}

/* At the start of the daemons the upgrade is as good as done, and that step has its own advice. */
static void advise(const void *argument)
{
    const struct job *job = argument;

    if (!text_equal(operation_step(&job->operation)->name, "start")) {
        (void)ctl_error(
            "the operation stopped partway, and no rows were lost. To continue, %s",
            help_here(job));
    }
}

static const struct operation_step *choose_steps(const void *argument)
{
    const struct job *job = argument;

    return job->meeting.from != NULL ? follow_steps() : first_steps(job);
}

void job_init(struct job *job)
{
    static const struct operation_field fields[] = {
        OPERATION_FIELD("direction", TEXT, struct job, direction),
        OPERATION_FIELD("to", TEXT, struct job, to),
        OPERATION_FIELD("bin_dir", TEXT, struct job, bin_dir),
        OPERATION_FIELD("data_dir", TEXT, struct job, data_dir),
        OPERATION_FIELD("from", TEXT, struct job, meeting.from),
        OPERATION_FIELD("keeper", TEXT, struct job, keeper),
        OPERATION_FIELD("history", TEXT, struct job, node.history),
        OPERATION_FIELD("first", CHARS, struct job, first),
        OPERATION_FIELD("code", CHARS, struct job, meeting.code),
        OPERATION_FIELD("how", CHARS, struct job, how),
        OPERATION_FIELD("can_reuse", FLAG, struct job, can_reuse),
        OPERATION_FIELD("number", NUMBER, struct job, node.number),
        OPERATION_FIELD("cluster", TREE, struct job, node.cluster),
        OPERATION_FIELD("config", TREE, struct job, node.config),
        {.key = NULL},
    };
    static const struct operation_kind kind = {"upgrade", choose_steps, fields, advise};

    operation_init(&job->operation, &kind, job->ctl, job->node.self.file.conf.raft.data_dir, job);
}
