/*
 * Once for each start of a writable server, this reads its newest checkpoint, and the first record
 * of its oldest segment. pg_resetwal removes all segments and writes a record without a
 * predecessor. That record shows the reset even if no daemon ran at the time.
 */
#include "pgctl/local/monitor/replication/wal_start_uv.h"

#include "base/log.h"
#include "pgctl/datadir/files_segments_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/format/wal_compare.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define HEAD_BYTES 512 /* The page header and the first record of a segment. */

struct wal_start {
    uint64_t asked_wall_ms; /* The start of the server that got the last query. */
    bool is_reading;
};
LOCAL_STATE(wal_start);

struct read_args {
    struct wal_shape shape;
    struct pg_wal_start start;
};

static enum status work_find_reset(struct job *job, struct err *err)
{
    struct read_args *args = job_args(job, sizeof *args);
    struct files_segments *segments = NULL;
    struct files_piece piece = {.shape = args->shape, .size_bytes = HEAD_BYTES};
    uint8_t head[HEAD_BYTES] = {0};
    enum status status = files_list_segments(&job->files, args->shape, &segments, err);

    job->memory = segments;
    if (status != STATUS_OK || segments->count == 0) {
        return status;
    }
    piece.at = segments->items[0].begin;
    status = files_peek_piece(&job->files, piece, 0, head, err);
    if (status == STATUS_OK && wal_has_no_predecessor(head, piece.at.lsn, sizeof head)) {
        args->start.reset_lsn = piece.at.lsn;
    }
    return status;
}

static void after_find_reset(struct local *local, struct job *job)
{
    const struct read_args *args = job_args(job, sizeof *args);

    /* A checkpoint may have just removed that segment, so this is not tried again. */
    if (job->status != STATUS_OK) {
        log_info("could not check the oldest WAL segment for pg_resetwal: %s", job->err.text);
    }
    local->wal_start->is_reading = false;
    local->facts.wal_start = args->start;
    local_flush(local);
}

static void on_checkpoint(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct read_args args = {
        .shape = archive_shape(local), .start.wall_ms = local->wal_start->asked_wall_ms};

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 || local->closing ||
        local->wal_start->is_reading ||
        !pg_lsn_parse(sql_cell(result, 0, 0), &args.start.checkpoint_lsn)) {
        return; /* It is asked again. */
    }
    local->wal_start->is_reading = true;
    job_submit_aside(JOB_NEW(local, work_find_reset, after_find_reset, args));
}

void wal_start_watch(struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    if (facts->in_recovery || local->wal_start->is_reading || !local->control_known ||
        facts->wal_start.wall_ms == facts->postmaster_start_wall_ms ||
        promote_is_under_way(local)) {
        return;
    }
    local->wal_start->asked_wall_ms = facts->postmaster_start_wall_ms;
    (void)watch_ask(
        local, "SELECT checkpoint_lsn FROM pg_catalog.pg_control_checkpoint()", on_checkpoint);
}
