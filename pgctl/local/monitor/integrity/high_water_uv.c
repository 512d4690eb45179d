/*
 * The high-water mark: how far the WAL of this node has reached on its disk. A node that has less
 * after a start has lost some (docs/dev/decisions/0036-high-water-mark.md).
 */
#include "pgctl/local/monitor/integrity/high_water_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/record.h"

#define EVERY_MS 1000

/* The file with the high-water mark. */
struct high_water {
    struct pg_high_water written; /* What the file has. */
    bool is_running;              /* The file is being written. */
    bool has_failed;
    uint64_t written_ms;
    local_step *judged; /* See high_water_judge_promotion(). */
};
LOCAL_STATE(high_water);

struct write_args {
    struct files_look look;
};

static enum status work_write(struct job *job, struct err *err)
{
    struct write_args *args = job_args(job, sizeof *args);

    return files_write_high_water(&job->files, args->look.high_water, err);
}

static void after_write(struct local *local, struct job *job)
{
    struct write_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK && !local->high_water->has_failed) {
        log_warning("a loss of WAL on this node may go undetected: %s", job->err.text);
    }
    local->high_water->has_failed = job->status != STATUS_OK;
    local->high_water->is_running = false;
    if (job->status == STATUS_OK) {
        local->high_water->written = args->look.high_water;
    }
    /* That happened during this write. No status query may come soon, because the server ends. */
    if (local->facts.high_water.lsn == PG_OUT_OF_REACH_LSN &&
        args->look.high_water.lsn != PG_OUT_OF_REACH_LSN && !local->closing) {
        high_water_put_out_of_reach(local);
    }
}

/*
 * Only a proof needs it, so an asynchronous cluster is spared these writes. A daemon that has just
 * started has the default mode, until it has read its log. So it keeps the mark that it finds.
 */
static bool is_wanted(const struct local *local)
{
    return local->dynamic.synchronous_mode != CONF_SYNC_OFF ||
           (local->sync.id == 0 && local->facts.high_water.lsn != 0);
}

void high_water_watch(struct local *local)
{
    struct pg_high_water *mark = &local->facts.high_water;
    const struct pg_high_water *written = &local->high_water->written;

    record_raise_high_water(mark, &local->facts, is_wanted(local));
    if (local->high_water->is_running ||
        time_since(clock_boot_ms(), local->high_water->written_ms) < EVERY_MS ||
        (mark->lsn == 0 && written->lsn == 0) ||
        (mark->data_dir_id == written->data_dir_id && mark->marker_epoch == written->marker_epoch &&
         mark->lsn == written->lsn)) {
        return;
    }
    local->high_water->is_running = true;
    local->high_water->written_ms = clock_boot_ms();
    job_submit_aside(
        JOB_NEW(local, work_write, after_write, (struct write_args){.look.high_water = *mark}));
}

void high_water_put_out_of_reach(struct local *local)
{
    local->facts.high_water = (struct pg_high_water){
        .data_dir_id = local->facts.record.data_dir_id,
        .marker_epoch = local->facts.record.marker_epoch,
        .lsn = PG_OUT_OF_REACH_LSN,
    };
    local->high_water->written_ms = 0;
    high_water_watch(local);
}

struct history_args {
    struct controldata control;
    struct files_wal wal;
};

static enum status work_history(struct job *job, struct err *err)
{
    struct history_args *args = job_args(job, sizeof *args);
    const enum status status = files_find_wal(&job->files, &args->control, &args->wal, err);

    return status == STATUS_OK
               ? files_read_history(&job->files, args->wal.timeline, &job->text, err)
               : status;
}

/* The new timeline begins where replay has ended. */
static void after_history(struct local *local, struct job *job)
{
    struct history_args *args = job_args(job, sizeof *args);

    if (job->status == STATUS_OK && args->wal.timeline > local->record.follow_timeline) {
        local->kept_lsn = history_begin(job->text);
    }
    if (local->record.promised_lsn > local->kept_lsn) {
        log_warning("PostgreSQL exited during promotion, and may not have replayed all WAL");
        high_water_put_out_of_reach(local);
    }
    local->high_water->judged(local);
}

void high_water_judge_promotion(struct local *local, local_step *next)
{
    if (local->record.promised_lsn <= local->kept_lsn ||
        !controldata_is_primarys(&local->control) ||
        local->facts.high_water.lsn == PG_OUT_OF_REACH_LSN) {
        next(local);
        return;
    }
    local->high_water->judged = next;
    job_submit(JOB_NEW(
        local, work_history, after_history, (struct history_args){.control = local->control}));
}

void high_water_take(struct local *local, struct pg_high_water mark)
{
    local->facts.high_water = local->high_water->written = mark;
}
