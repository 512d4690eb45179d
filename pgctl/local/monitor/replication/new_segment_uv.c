#include "pgctl/local/monitor/replication/new_segment_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/service/conf_uv.h"

#define SPARSE_MS 3000 /* A change that takes longer gains nothing by it. */

/* On a nearly full disk, a write into a sparse segment would end the server. */
static bool may_be_sparse(const struct local *local)
{
    return local->facts.run == PG_RUN_UP && !local->upstream.remote &&
           !local->facts.wal_lacks_room && !local->dynamic.pause;
}

static void after_files(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        local->conf_files->sparse_ms = clock_boot_ms(); /* So it is set back later. */
        local->conf_files->awaits_stop = true;
        return;
    }
    edits_reload(local);
}

void local_expect_upstream_stop(struct local *local)
{
    struct conf_files *files = local->conf_files;
    const bool was_sparse = files->sparse_ms != 0;

    if (!local->following || local->busy || local->closing || !may_be_sparse(local)) {
        return;
    }
    files->sparse_ms = clock_boot_ms();
    files->awaits_stop = true;
    if (!was_sparse) {
        local_write_files(local, after_files);
    }
}

void new_segment_follow(struct local *local)
{
    const uint32_t own = local->action.end.timeline;
    const bool is_behind = own != 0 && own < local->action.upstream.timeline;

    local->conf_files->sparse_ms = is_behind && may_be_sparse(local) ? clock_boot_ms() : 0;
    local->conf_files->awaits_stop = false;
}

void new_segment_tick(struct local *local)
{
    struct conf_files *files = local->conf_files;
    const struct pg_position at = local->facts.position;
    const bool has_arrived = !files->awaits_stop && at.timeline >= local->upstream.timeline &&
                             at.lsn >= local->upstream.marker_lsn;

    if (files->sparse_ms == 0 ||
        (!has_arrived && time_since(clock_boot_ms(), files->sparse_ms) < SPARSE_MS)) {
        return;
    }
    files->sparse_ms = 0;
    if (local->following) { /* Whatever has ended that has written files without the parameter. */
        local_write_files(local, after_files);
    }
}
