/*
 * pgctl/local/monitor/backup/backup_task_uv.h - runs one task of the schedule of backups.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_BACKUP_TASK_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_BACKUP_TASK_UV_H

#include "backup/pgbackrest/output.h"
#include "backup/schedule/schedule.h"
#include "pgctl/local/local_impl_uv.h"

struct backup_task;

struct backup_task_events {
    void (*printed)(struct backup_task *task, const char *bytes, size_t count);
    /* It comes exactly once. The callee may keep `output` or the items of `backups`, and then sets
     * that pointer to NULL. The task frees itself afterwards. */
    void (*ended)(struct backup_task *task, const struct schedule_result *result);
};

struct backup_task {
    struct local *local;
    uint32_t part; /* See backup/schedule/repositories.h. */
    enum schedule_task kind;
    bool is_killed;
    char *output;
    struct backups backups;

    /* Only backup_task_uv.c uses the rest. */
    const struct backup_task_events *events;
    struct run *run;
    uint64_t limit_ms;
    bool limits_standstill;
    size_t output_bytes;
    struct schedule_result result;
    char failure[PG_TEXT_SIZE];
    char errors[1024]; /* Their beginning. */
    /* For SCHEDULE_COMMIT, and for a call that hides repositories: */
    struct backups_call call;
    uint32_t hides;
    char segment[BACKUPS_SEGMENT_SIZE];
    char dir[FILES_PATH_SIZE];
    struct backups_piece line;
};

struct backup_task *backup_task_start(
    struct local *local, uint32_t part, const struct schedule_update *update,
    const struct backup_task_events *events);

void backup_task_kill(struct backup_task *task);

#endif
