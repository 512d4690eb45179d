/*
 * The tasks that measure the room for WAL, and that give WAL up. None touches the repository.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/text.h"
#include "pgctl/datadir/files_segments_sys.h"
#include "pgctl/local/archive/tasks_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/slots/slots_uv.h"

/* --- Work on pg_wal. --- */

struct room_args {
    struct archive_task task;
    struct wal_shape shape;
    struct archive_result result;
};

static void count_segments(const struct files_segments *segments, struct room_look *look)
{
    room_look_set_volume(look, segments->total_bytes, segments->free_bytes);
    for (size_t i = 0; i < segments->count; i++) {
        room_look_add_segment(look, segments->items[i].begin.lsn, segments->items[i].waits);
    }
}

static enum status give_up_segment(
    const struct files *files, const struct files_segment *segment, struct room_args *args,
    struct err *err)
{
    char name[WAL_SEGMENT_NAME_SIZE];
    enum status status;

    wal_segment_print(segment->begin.timeline, segment->begin.lsn, args->shape, name);
    status = args->task.kind == ARCHIVE_GIVE_UP ? files_release_segment(files, name, err)
                                                : files_remove_segment(files, name, err);
    if (status == STATUS_OK) {
        args->result.count++;
        args->result.file = segment->waits ? segment->begin : args->result.file;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status; /* The archiver was quicker. */
}

static enum status give_up_segments(
    const struct files *files, const struct files_segments *segments, struct room_args *args,
    struct err *err)
{
    const struct archive_task *task = &args->task;
    enum status status = STATUS_OK;
    size_t waiting_count = 0;

    for (size_t i = 0; status == STATUS_OK && i < segments->count; i++) {
        const struct files_segment *segment = &segments->items[i];
        bool is_meant = i < task->bytes / args->shape.segment_bytes;

        if (task->kind == ARCHIVE_GIVE_UP) {
            waiting_count += segment->waits ? 1 : 0;
            is_meant = segment->waits && waiting_count > 1;
        }
        if (is_meant && segment->begin.lsn < task->end_lsn) {
            status = give_up_segment(files, segment, args, err);
        }
    }
    return status;
}

static enum status work_on_segments(struct job *job, struct err *err)
{
    struct room_args *args = job_args(job, sizeof *args);
    struct files_segments *segments = NULL;
    const enum status status = files_list_segments(&job->files, args->shape, &segments, err);

    job->memory = segments;
    if (status != STATUS_OK) {
        return status;
    }
    if (args->task.kind == ARCHIVE_GIVE_UP || args->task.kind == ARCHIVE_REMOVE_OLDEST) {
        return give_up_segments(&job->files, segments, args, err);
    }
    count_segments(segments, &args->result.room);
    return STATUS_OK;
}

static void after_segments(struct local *local, struct job *job)
{
    struct room_args *args = job_args(job, sizeof *args);

    args->result.outcome = job->status == STATUS_OK ? ARCHIVE_DONE : ARCHIVE_FAILED;
    args->result.why = job->err.text;
    archive_end_work(&local->archiving->works[args->task.lane], &args->result);
}

/* A running server must not wait for other jobs. A removal must not run beside those of an action.
 */
static void submit(const struct archive_work *work, struct room_look look)
{
    const struct room_args args = {
        .task = work->task, .shape = archive_shape(work->local), .result.room = look};
    struct job *job = JOB_NEW(work->local, work_on_segments, after_segments, args);

    if (work->task.lane != ARCHIVE_LANE_FULL) {
        job_submit_aside(job);
    } else {
        job_submit(job);
    }
}

void archive_run_give_up(struct archive_work *work)
{
    submit(work, (struct room_look){.segment_bytes = 0});
}

/* --- ARCHIVE_MEASURE --- */

enum column {
    COLUMN_KEEP_BYTES,
    COLUMN_SLOT, /* NULL in the only row of a server without slots. */
    COLUMN_SLOT_LSN,
    COLUMN_IS_UNREAD,
    COLUMN_CYCLE_BYTES,
};

/* A slot that has passed max_slot_wal_keep_size keeps nothing beyond the next checkpoint. */
static const char what_keeps_wal[] =
    "SELECT kept, slot_name, restart_lsn, plugin IS NULL AND NOT active,"
    " pg_catalog.pg_size_bytes(pg_catalog.current_setting('max_wal_size'))"
    " FROM pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_keep_size')) AS kept"
    " LEFT JOIN pg_catalog.pg_get_replication_slots() ON restart_lsn IS NOT NULL"
    " AND wal_status OPERATOR(pg_catalog.~) '^(reserved|extended)$'";

static void take_keepers(struct archive_work *work, const struct sql_result *answer)
{
    const struct local *local = work->local;
    struct room_look look;

    room_look_begin(
        &look, local->control.segment_bytes, local->facts.position.lsn,
        strtoull(sql_cell(answer, 0, COLUMN_KEEP_BYTES), NULL, 10));
    look.cycle_bytes = strtoull(sql_cell(answer, 0, COLUMN_CYCLE_BYTES), NULL, 10);
    for (uint32_t row = 0; row < answer->row_count; row++) {
        const char *name = sql_cell(answer, row, COLUMN_SLOT);
        uint64_t lsn = 0;
        bool is_unread;

        if (name == NULL || !pg_lsn_parse(sql_cell(answer, row, COLUMN_SLOT_LSN), &lsn)) {
            continue;
        }
        is_unread = text_equal(sql_cell(answer, row, COLUMN_IS_UNREAD), "t");
        if (is_unread && slots_is_of_full_member(local, name)) {
            room_look_add_full_slot(&look, name, lsn);
        } else {
            room_look_add_slot(
                &look, name, lsn, is_unread && slots_is_of_silent_member(local, name));
        }
    }
    submit(work, look);
}

void archive_run_measure(struct archive_work *work)
{
    archive_query(work, what_keeps_wal, take_keepers);
}

/* --- ARCHIVE_MEASURE_FULL --- */

static void after_stopped_slots(struct local *local, struct job *job)
{
    struct archive_work *work = &local->archiving->works[ARCHIVE_LANE_FULL];
    struct room_look look;

    if (job->status != STATUS_OK || !local->control_known) {
        archive_fail_work(
            work, job->status != STATUS_OK ? job->err.text : "the control file has not been read");
        return;
    }
    room_look_begin(&look, local->control.segment_bytes, local->control.redo_lsn, 0);
    room_look_add_slot(&look, "", slots_stopped_users_lsn(local, job), false);
    submit(work, look);
}

void archive_run_measure_full(struct archive_work *work)
{
    slots_stopped_read(work->local, after_stopped_slots);
}

/* --- ARCHIVE_MOVE_SLOT --- */

static void take_move(struct archive_work *work, const struct sql_result *answer)
{
    const struct archive_result result = {
        .outcome = answer->row_count == 1 ? ARCHIVE_DONE : ARCHIVE_NEEDLESS};

    archive_end_work(work, &result);
}

void archive_run_move_slot(struct archive_work *work)
{
    struct slot_step move = {.verb = SLOT_MOVE, .lsn = work->task.end_lsn};
    char data[1024];
    struct text sql;

    text_copy_cut(move.name, sizeof move.name, work->task.slot);
    text_init(&sql, data, sizeof data);
    slots_add_statement(&move, &sql);
    ASSERT(!text_overflowed(&sql));
    archive_query(work, data, take_move);
}
