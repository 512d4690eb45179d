/*
 * While there is space, a look costs a few system calls, however many tables there are. Sizes are
 * read only while a disk of this node is low, or while a member waits for them.
 */
#include "pgctl/local/monitor/health/space_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/time.h"
#include "findings/collect/machine.h"
#include "pgctl/datadir/files_ballast_sys.h"
#include "pgctl/datadir/files_space_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/health/slot_space_uv.h"

#define EVERY_MS   5000
#define REST_TIMES 50 /* So the sizes take at most 2 % of one processor. */

struct space_look {
    bool is_looking;
    bool has_warned; /* Of the reserve. */
    uint64_t next_ms;
};
LOCAL_STATE(space_look);

struct space_args {
    uint64_t segment_bytes;
    uint64_t data_dir_id;
    bool wants_sizes;
    uint64_t took_ms; /* To read the sizes. */
    struct pg_space space;
};

static bool is_low(uint64_t free_bytes, uint64_t size_bytes)
{
    const struct machine_disk disk = {.free_bytes = free_bytes, .size_bytes = size_bytes};

    return machine_judge_disk(&disk) != MACHINE_ROOM_ENOUGH;
}

static void measure(const struct files *files, struct space_args *args)
{
    const uint64_t begun_ms = clock_boot_ms();
    struct pg_space space = args->space;
    struct err err;

    space.files_have_delay = files_may_delay_replay(files);
    if (files_measure_space(files, args->segment_bytes, &space, &err) == STATUS_OK) {
        space.sizes.measured_ms = begun_ms;
        args->space = space;
    } else {
        log_debug("it is not known what takes the disk space: %s", err.text); /* It is repeated. */
    }
    args->took_ms = time_since(clock_boot_ms(), begun_ms);
}

static enum status work_look(struct job *job, struct err *err)
{
    struct space_args *args = job_args(job, sizeof *args);

    args->space.is_low = files_has_low_volume(&job->files, is_low);
    if (args->space.is_low || args->wants_sizes) {
        measure(&job->files, args);
    }
    return files_keep_ballast(&job->files, args->segment_bytes, err);
}

/* The other two flags have monitors of their own. */
static void tell(struct local *local, struct pg_space found)
{
    struct pg_space *space = &local->facts.space;
    const bool is_news =
        found.is_low != space->is_low || found.sizes.measured_ms != space->sizes.measured_ms;

    found.is_full = space->is_full;
    found.was_full_at_crash = space->was_full_at_crash;
    *space = found;
    if (is_news) {
        local_flush(local);
    }
}

static void after_look(struct local *local, struct job *job)
{
    struct space_args *args = job_args(job, sizeof *args);
    struct space_look *look = local->space_look;

    look->is_looking = false;
    look->next_ms = clock_boot_ms() + u64_max(EVERY_MS, args->took_ms * REST_TIMES);
    if (job->status != STATUS_OK && !look->has_warned) {
        log_info("there is no reserve file for recovery on a full disk: %s", job->err.text);
    }
    look->has_warned = job->status != STATUS_OK;
    args->space.sizes.bytes[SIZE_SLOT] =
        u64_max(local->facts.clients.uses[PG_USE_SLOT].used, slot_space_most_bytes(local));
    if (args->data_dir_id == local->facts.record.data_dir_id) {
        tell(local, args->space);
    }
}

void space_watch(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    struct space_look *look = local->space_look;

    if (facts->data != PG_DATA_VALID) {
        tell(local, (struct pg_space){.is_low = false});
        return;
    }
    if (look->is_looking || !local->control_known || clock_boot_ms() < look->next_ms) {
        return;
    }
    look->is_looking = true;
    job_submit_aside(JOB_NEW(
        local, work_look, after_look,
        (struct space_args){
            .segment_bytes = local->control.segment_bytes,
            .data_dir_id = facts->record.data_dir_id,
            .wants_sizes = facts->space.is_full || local->slots.wants_size,
        }));
}

const struct sizes *local_sizes(const struct local *local)
{
    return &local->facts.space.sizes;
}
