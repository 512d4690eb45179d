/*
 * pgctl/local/archive/tasks_uv.h - what the files of this folder share. backup/archive/task.h says
 * what each task does.
 */
#ifndef PGBATON_PGCTL_LOCAL_ARCHIVE_TASKS_UV_H
#define PGBATON_PGCTL_LOCAL_ARCHIVE_TASKS_UV_H

#include "backup/archive/state.h"
#include "backup/pgbackrest/shell.h"
#include "pgctl/local/local_impl_uv.h"

/* A task that runs. It is the owner of its query or program. */
struct archive_work {
    struct local *local;
    struct archive_task task;
    struct run *run;
    bool is_killed; /* `run` may have ended too early to notice. */
    void (*take_answer)(struct archive_work *work, const struct sql_result *answer);
    uint64_t hang_ups; /* local->hang_ups when its query was sent. */
};

struct archiving {
    struct archive core;
    struct archive_work works[ARCHIVE_LANES];
    char command[RUN_STRINGS_SIZE]; /* The last archive_command that was not empty. */
    uint32_t plain_repositories;
    bool awaits_stanza;
    bool is_topic_lent;
    local_step *next; /* The action that waits for a verdict goes on with one of these. */
    local_step *refill;
};

/* Begins the task of `work`, and sees to it that one of the next two functions ends it. */
typedef void archive_run(struct archive_work *work);

/* --- runner_uv.c --- */

void archive_end_work(struct archive_work *work, const struct archive_result *result);
void archive_fail_work(struct archive_work *work, const char *why);

/* --- server_uv.c --- */

/* Asks the server. `take_answer` is called only after a success, and otherwise the task fails. */
void archive_query(
    struct archive_work *work, const char *query,
    void (*take_answer)(struct archive_work *work, const struct sql_result *answer));
/* Ends the tasks whose connection was closed before their answer came. */
void archive_end_lost_queries(struct local *local);
archive_run archive_run_ask;
archive_run archive_run_switch;
archive_run archive_run_pause; /* PAUSE_ARCHIVER and RESUME_ARCHIVER */
archive_run archive_run_keep;
/* Writes archive_command again if this changes it. */
void archive_take_repositories(struct local *local, struct backup_repositories known);

/* --- files_uv.c --- */

archive_run archive_run_on_files;

/* --- room_uv.c --- */

archive_run archive_run_measure;
archive_run archive_run_measure_full;
archive_run archive_run_give_up; /* GIVE_UP and REMOVE_OLDEST */
archive_run archive_run_move_slot;

/* --- programs_uv.c --- */

archive_run archive_run_push;
archive_run archive_run_relay;
archive_run archive_run_compare;
archive_run archive_run_ask_return;

#endif
