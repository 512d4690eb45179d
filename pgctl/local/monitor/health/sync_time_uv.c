/*
 * All nodes time the same small sync, so that ha/member/slow_disks.c can compare their disks. One
 * runs at a time, on a thread of its own, because it may never return.
 */
#include "pgctl/local/monitor/health/sync_time_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/time.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"

static bool is_wanted(const struct local *local)
{
    return local->facts.run == PG_RUN_UP &&
           (local->facts.writable ? local->facts.unfit == PG_UNFIT_SILENT
                                  : local->slots.times_disk);
}

static enum status work_sync(struct job *job, struct err *err)
{
    return files_try_sync(&job->files, err);
}

/* A sync that fails says nothing about the speed. Other monitors report a full or failing disk. */
static void after_sync(struct local *local, struct job *job)
{
    struct pg_facts *facts = &local->facts;
    const uint64_t took_ms = u64_max(time_since(clock_boot_ms(), facts->disk_sync_began_ms), 1);

    if (job->status != STATUS_OK) {
        log_debug("could not time a sync: %s", job->err.text);
    }
    facts->disk_sync_took_ms = job->status == STATUS_OK && is_wanted(local) ? took_ms : 0;
    facts->disk_sync_began_ms = 0;
    local_flush(local);
}

void sync_time_tick(struct local *local)
{
    struct pg_facts *facts = &local->facts;

    if (!is_wanted(local) && facts->disk_sync_took_ms != 0) {
        facts->disk_sync_took_ms = 0;
        local_flush(local);
    } else if (is_wanted(local) && facts->disk_sync_began_ms == 0) {
        facts->disk_sync_began_ms = clock_boot_ms();
        job_submit_aside(job_new(local, work_sync, after_sync));
        local_flush(local);
    }
}
