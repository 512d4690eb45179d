/*
 * If one process of PostgreSQL is killed, the postmaster ends all others, and only its log names
 * the signal. That the kernel has killed it for lack of memory, not even that log can say.
 *
 * The count is that of the whole machine, and any user can write lines into the log. So people are
 * told what was seen, and no act depends on it or waits for it.
 */
#include "pgctl/local/monitor/health/crash_uv.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_ballast_sys.h"
#include "pgctl/datadir/files_copy_log_sys.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/datadir/files_log_sys.h"
#include "pgctl/format/ended.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/health/effects_uv.h"

/* The postmaster gives its other processes five seconds to end. */
#define RECENT_MS 10000

#define VMSTAT_BYTES ((size_t)64 << 10)
#define LOG_BYTES                                                                  \
    ((size_t)1 << 20) /* The statement and the other sessions come after the line. \
                       */

#define UNKNOWN UINT64_MAX

struct crash {
    bool counts; /* A job of each kind runs. */
    bool explains;
    bool knows_kills;
    uint64_t kills;
    uint64_t rose_ms; /* When the count was last seen to rise; 0: never. */
};
LOCAL_STATE(crash);

struct crash_args {
    uint64_t epoch; /* See act_log_crash(). */
    uint64_t kills;
    struct ended_process process;
    uint64_t segment_bytes;
    const char *full;          /* The place that has no room; NULL: all have some. */
    bool log_blames_space;     /* The crash itself may have freed space, as of temporary files. */
    char log[FILES_PATH_SIZE]; /* "": PostgreSQL has no file of its own. */
    struct files_copy_log copy;
};

static enum status work_count(struct job *job, struct err *err)
{
    static const char name[] = "\noom_kill ";
    struct crash_args *args = job_args(job, sizeof *args);
    char *text = NULL;
    const enum status status = file_read_alloc("/proc/vmstat", VMSTAT_BYTES, &text, NULL, err);
    const char *line = status == STATUS_OK ? strstr(text, name) : NULL;

    args->kills = line == NULL ? UNKNOWN : strtoull(&line[strlen(name)], NULL, 10);
    free(text);
    return STATUS_OK; /* The event says that the count is not known. */
}

/* Two jobs may end in another order than they have read. */
static void note_count(struct crash *crash, uint64_t kills)
{
    if (kills != UNKNOWN && (!crash->knows_kills || kills > crash->kills)) {
        crash->rose_ms = crash->knows_kills ? clock_boot_ms() : 0;
        crash->knows_kills = true;
        crash->kills = kills;
    }
}

static void after_count(struct local *local, struct job *job)
{
    const struct crash_args *args = job_args(job, sizeof *args);

    local->crash->counts = false;
    note_count(local->crash, args->kills);
}

void crash_tick(struct local *local)
{
    if (!local->crash->counts) {
        local->crash->counts = true;
        job_submit(job_new(local, work_count, after_count));
    }
}

static enum status work_explain(struct job *job, struct err *err)
{
    struct crash_args *args = job_args(job, sizeof *args);
    char *end = malloc(LOG_BYTES);

    ASSERT(end != NULL);
    args->full = files_find_full(&job->files, args->segment_bytes);
    if (args->full == NULL && files_has_just_released_ballast(&job->files, args->segment_bytes)) {
        args->full = "its data or its WAL";
    }
    files_read_log_end(&job->files, args->log, end, LOG_BYTES);
    if (args->log[0] == '\0') {
        files_drain_log(&args->copy, end, LOG_BYTES);
    }
    if (args->process.signal == 0) {
        args->process = ended_find_process(end);
    }
    args->log_blames_space = ended_lacks_space(end);
    free(end);
    return work_count(job, err);
}

static void add_process(struct ended_process process, struct text *out)
{
    if (process.signal == 0) {
        text_add(out, "PostgreSQL crashed, because one of its processes was killed or failed");
    } else if (process.pid == 0) {
        text_addf(out, "the postmaster was killed by signal %d", process.signal);
    } else {
        text_addf(
            out, "PostgreSQL crashed, because its process %ld was killed by signal %d", process.pid,
            process.signal);
    }
}

static void after_explain(struct local *local, struct job *job)
{
    const struct crash_args *args = job_args(job, sizeof *args);
    const struct ended_process process =
        args->process.signal != 0 ? args->process : effects_ended(local, RECENT_MS);
    struct crash *crash = local->crash;
    const bool knew_kills = crash->knows_kills && args->kills != UNKNOWN;
    char sentence[PG_TEXT_SIZE + FILES_PATH_SIZE];
    struct text text;
    bool has_risen;

    crash->explains = false;
    note_count(crash, args->kills);
    has_risen = crash->rose_ms != 0 && time_since(clock_boot_ms(), crash->rose_ms) < RECENT_MS;
    text_init(&text, sentence, sizeof sentence);
    /* A process that cannot write WAL aborts itself. The log may have had no room to say so. */
    local->facts.space.was_full_at_crash =
        (args->full != NULL || args->log_blames_space) &&
        (process.signal == SIGABRT || (process.signal == 0 && !has_risen));
    local_flush(local);
    if (local->facts.space.was_full_at_crash) {
        text_addf(
            &text, "PostgreSQL crashed, and the disk of %s was full",
            args->full != NULL ? args->full : "its data or its WAL");
        act_log_crash(ACT_CRASH, args->epoch, sentence);
        return;
    }
    add_process(process, &text);
    text_add(&text, "; the kernel's count of OOM kills ");
    text_add(
        &text, has_risen    ? "increased at that time"
               : knew_kills ? "did not increase"
                            : "is unknown");
    if (process.signal == 0 || process.pid != 0) {
        text_addf(
            &text,
            "; to find the statement that was running, search for \"terminated by signal\" in %s",
            args->log[0] != '\0' ? args->log : "the journal or the container's log");
    }
    /* The kernel kills with this signal and no other. */
    act_log_crash(
        has_risen && (process.signal == 0 || process.signal == SIGKILL) ? ACT_OOM_KILL : ACT_CRASH,
        args->epoch, sentence);
}

void crash_explain(struct local *local, int signal)
{
    struct crash_args args = {
        .epoch = local->facts.writable_start ? local->facts.start_epoch : 0,
        .process.signal = signal,
        .segment_bytes = local->control.segment_bytes,
    };
    uint64_t *times = local->facts.clients.crash_ms;

    if (signal == 0) {
        memmove(&times[1], times, (PG_CRASH_LOOP - 1) * sizeof *times);
        times[0] = clock_boot_ms();
    }
    /* The last one still waits for the disk of the log, and so would this one. */
    if (!local->crash->explains) {
        local->crash->explains = true;
        files_name_copy_log(
            &local->files, local->conf->raft.data_dir, local->guard_path, &args.copy);
        job_submit_aside(JOB_NEW(local, work_explain, after_explain, args));
    }
}
