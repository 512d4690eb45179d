/*
 * PostgreSQL says that its disk is full only in its log. Its WAL receiver or its replay then ends,
 * and is started again and again. A server that works may use segments again and need no room, so
 * the disks are only looked at while it does not.
 */
#include "pgctl/local/monitor/health/disk_full_uv.h"

#include "base/clock_sys.h"
#include "base/time.h"
#include "pgctl/datadir/files_ballast_sys.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"

#define EVERY_MS 500

struct room {
    bool is_looking;
    uint64_t looked_ms;
};
LOCAL_STATE(room);

struct look_args {
    uint64_t segment_bytes;
    bool has_crashed; /* No server runs. It may need space for a rewind before its next start. */
    const char *full; /* The place that has no room; NULL: all have some. */
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);

    (void)err;
    if (args->has_crashed) {
        files_release_ballast(&job->files, args->segment_bytes);
    }
    args->full = files_find_full(&job->files, args->segment_bytes);
    return STATUS_OK;
}

static void set_full(struct local *local, bool is_full)
{
    if (local->facts.space.is_full != is_full) {
        local->facts.space.is_full = is_full;
        local_flush(local);
    }
}

static void after_look(struct local *local, struct job *job)
{
    const struct look_args *args = job_args(job, sizeof *args);

    local->room->is_looking = false;
    set_full(local, args->full != NULL);
    if (args->full == NULL) {
        (void)problem_end(local, TOPIC_ROOM);
        return;
    }
    (void)problem_set(local, FINDING_DISK_FULL, args->full);
}

void room_watch(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    struct room *room = local->room;

    if (facts->writable || facts->data != PG_DATA_VALID) {
        (void)problem_forget(local, TOPIC_ROOM); /* A primary and a clone tell it themselves. */
        set_full(local, false);
        return;
    }
    /* A receiver streams for a moment before it fails again, so that ends no problem. */
    if ((pg_is_streaming(facts) && !problem_stands(local, TOPIC_ROOM)) || room->is_looking ||
        time_since(clock_boot_ms(), room->looked_ms) < EVERY_MS) {
        return;
    }
    room->is_looking = true;
    room->looked_ms = clock_boot_ms();
    job_submit_aside(JOB_NEW(
        local, work_look, after_look,
        (struct look_args){
            .segment_bytes = local->control.segment_bytes,
            .has_crashed = facts->run == PG_RUN_STOPPED && !facts->shut_down_cleanly}));
}
