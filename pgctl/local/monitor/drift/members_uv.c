#include "pgctl/local/monitor/drift/members_uv.h"

#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_members_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/service/hba_uv.h"

struct member_list {
    char text[MEMBERS_TEXT_SIZE]; /* "": this node is no member yet. */
    bool is_written;              /* Or a job is about to write it. */
    bool has_failed;
};
LOCAL_STATE(member_list);

struct write_args {
    pid_t pid;
    char text[MEMBERS_TEXT_SIZE];
};

static enum status work_write(struct job *job, struct err *err)
{
    const struct write_args *args = job_args(job, sizeof *args);

    return files_write_members(&job->files, args->pid, args->text, err);
}

static void after_write(struct local *local, struct job *job)
{
    struct member_list *list = local->member_list;

    list->is_written = list->is_written && job->status == STATUS_OK;
    if (job->status == STATUS_NOT_FOUND) {
        return; /* The server is still starting. */
    }
    if (job->status != STATUS_OK && !list->has_failed) {
        log_warning("could not record the members, and will try again: %s", job->err.text);
    }
    list->has_failed = job->status != STATUS_OK;
}

void local_set_members(struct local *local, const struct members *members)
{
    hba_set_members(local, members);
    members_print(members, local->member_list->text);
    local->member_list->is_written = false;
}

void members_tick(struct local *local)
{
    struct member_list *list = local->member_list;
    struct write_args *args;
    struct job *job;

    if (list->text[0] == '\0' || list->is_written) {
        return;
    }
    list->is_written = true;
    job = job_new(local, work_write, after_write);
    args = job_args(job, sizeof *args);
    args->pid = (pid_t)local->status.server_pid;
    text_copy_cut(args->text, sizeof args->text, list->text);
    job_submit(job);
}

void members_forget(struct local *local)
{
    local->member_list->is_written = false;
}
