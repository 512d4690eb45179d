/*
 * The tasks that work on the note and on pg_wal. None of them touches the archive.
 */
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/datadir/files_segments_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/archive/command_uv.h"
#include "pgctl/local/archive/tasks_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"

struct work_args {
    struct archive_task task;
    struct wal_shape shape;
    struct archive_result result;
};

/* The command of a debt goes into job->text. A debt counts only with its note. */
static enum status read_note(struct job *job, struct work_args *args, struct err *err)
{
    struct archive_note *note = &args->result.note;
    enum status status =
        files_read_unarchived(&job->files, args->task.data_dir_id, &note->oldest, note->gap, err);

    if (status == STATUS_OK && note->oldest.timeline != 0) {
        status = files_read_owed_command(&job->files, &job->text, err);
        note->owes_last_wal = job->text != NULL;
    }
    return status;
}

static enum status write_note(struct job *job, struct work_args *args, struct err *err)
{
    const struct archive_note *note = &args->task.note;
    const enum status status =
        files_write_unarchived(&job->files, args->task.data_dir_id, note->oldest, note->gap, err);

    return status == STATUS_OK ? files_write_owed_command(&job->files, job->text, err) : status;
}

static enum status find_backlog(struct job *job, struct work_args *args, struct err *err)
{
    static const enum archive_place places[] = {
        [FILES_WAL_THERE] = ARCHIVE_IS_THERE,
        [FILES_WAL_WAITS] = ARCHIVE_IS_WAITING,
        [FILES_WAL_REMOVED] = ARCHIVE_IS_REMOVED,
    };
    const struct archive_task *task = &args->task;
    struct pg_position file = task->file;
    enum files_wal_file found = FILES_WAL_THERE;
    char name[WAL_SEGMENT_NAME_SIZE];
    enum status status = STATUS_OK;

    if (task->marks_older) {
        status = files_mark_archived_before(&job->files, task->name, task->spares_waiting, err);
    }
    if (status == STATUS_OK) {
        status = files_read_history(&job->files, task->timeline, &job->text, err);
    }
    if (status == STATUS_OK && task->with_own) {
        file = archive_next_file(job->text, task->timeline, args->shape.segment_bytes, file);
    } else if (
        status != STATUS_OK || !history_next_file(job->text, args->shape.segment_bytes, &file)) {
        return status;
    }
    wal_file_print(file.timeline, file.lsn, args->shape, name);
    status = files_look_at_wal(&job->files, name, &found, err);
    args->result.file = file;
    args->result.place = places[found];
    args->result.begin_lsn = history_begin(job->text);
    return status;
}

static enum status queue(struct job *job, struct work_args *args, struct err *err)
{
    const uint32_t bytes = args->shape.segment_bytes;
    struct pg_position file = args->task.file;
    char name[WAL_SEGMENT_NAME_SIZE];
    enum status status = files_read_history(&job->files, args->task.timeline, &job->text, err);

    for (; status == STATUS_OK && history_next_file(job->text, bytes, &file); file.lsn += bytes) {
        wal_file_print(file.timeline, file.lsn, args->shape, name);
        status = file.lsn == 0 ? STATUS_OK : files_mark_waiting(&job->files, name, err);
    }
    return status;
}

static enum status find_waiting_file(struct job *job, struct work_args *args, struct err *err)
{
    struct pg_position *file = &args->result.file;
    char name[WAL_SEGMENT_NAME_SIZE] = "";
    const enum status status = files_find_unarchived(&job->files, name, err);

    if (status == STATUS_OK && name[0] != '\0' &&
        !wal_file_parse(name, args->shape, &file->timeline, &file->lsn)) {
        return ERR(
            err, INVALID, "pg_wal/archive_status/%s.ready does not refer to a WAL file", name);
    }
    return status;
}

static enum status find_waiting_segment(struct job *job, struct work_args *args, struct err *err)
{
    const uint32_t timeline = args->task.timeline;
    struct files_segments *segments = NULL;
    const enum status status = files_list_segments(&job->files, args->shape, &segments, err);

    job->memory = segments;
    for (size_t i = 0; status == STATUS_OK && i < segments->count; i++) {
        const struct files_segment *segment = &segments->items[i];

        if (segment->waits && (timeline == 0 || segment->begin.timeline == timeline)) {
            args->result.file = segment->begin;
            break;
        }
    }
    return status;
}

/* To rename a mark needs no room on the disk. */
static enum status mark_done(struct job *job, struct work_args *args, struct err *err)
{
    const enum status status = files_release_segment(&job->files, args->task.name, err);

    return status == STATUS_NOT_FOUND ? files_mark_archived(&job->files, args->task.name, err)
                                      : status;
}

static enum status mark_all_done(struct job *job, struct work_args *args, struct err *err)
{
    if (args->task.bytes != 0 && !files_wal_lacks_room(&job->files, args->task.bytes)) {
        args->result.outcome = ARCHIVE_NEEDLESS;
        return STATUS_OK;
    }
    return files_give_up_archiving(&job->files, UINT32_MAX, err);
}

static enum status work_on_files(struct job *job, struct err *err)
{
    struct work_args *args = job_args(job, sizeof *args);
    const enum archive_task_kind kind = args->task.kind;

    if (kind == ARCHIVE_READ_NOTE || kind == ARCHIVE_WRITE_NOTE) {
        return kind == ARCHIVE_READ_NOTE ? read_note(job, args, err) : write_note(job, args, err);
    }
    if (kind == ARCHIVE_FIND_BACKLOG || kind == ARCHIVE_QUEUE) {
        return kind == ARCHIVE_QUEUE ? queue(job, args, err) : find_backlog(job, args, err);
    }
    if (kind == ARCHIVE_FIND_WAITING) {
        return args->task.with_histories ? find_waiting_file(job, args, err)
                                         : find_waiting_segment(job, args, err);
    }
    ASSERT(kind == ARCHIVE_MARK_DONE || kind == ARCHIVE_MARK_ALL_DONE);
    return kind == ARCHIVE_MARK_DONE ? mark_done(job, args, err) : mark_all_done(job, args, err);
}

static void after_files(struct local *local, struct job *job)
{
    const struct work_args *args = job_args(job, sizeof *args);
    struct archive_work *work = &local->archiving->works[args->task.lane];

    if (job->status != STATUS_OK) {
        archive_fail_work(work, job->err.text);
        return;
    }
    if (args->task.kind == ARCHIVE_QUEUE) {
        archive_wake(local);
    }
    if (args->result.note.owes_last_wal && local->archiving->command[0] == '\0') {
        text_copy_cut(local->archiving->command, sizeof local->archiving->command, job->text);
    }
    archive_end_work(work, &args->result);
}

/* A promotion is a job in the queue, and must not be overtaken by the end of all marks. */
void archive_run_on_files(struct archive_work *work)
{
    const struct work_args args = {
        .task = work->task, .shape = archive_shape(work->local), .result.outcome = ARCHIVE_DONE};
    struct job *job = JOB_NEW(work->local, work_on_files, after_files, args);

    if (work->task.note.owes_last_wal) {
        job->text = strdup(work->local->archiving->command);
        ASSERT(job->text != NULL);
    }
    if (work->task.kind == ARCHIVE_MARK_ALL_DONE) {
        job_submit(job);
    } else {
        job_submit_aside(job);
    }
}
