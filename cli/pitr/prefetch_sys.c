#include "cli/pitr/prefetch_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/number.h"
#include "cli/kit/await.h"
#include "cli/kit/run_sys.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/pitr/timelines_sys.h"

#define FIRST_BATCH     4 /* Batches grow, so that a short replay fetches little in vain. */
#define BATCH_BYTES_MAX ((uint64_t)256 << 20)
#define RESERVE_BYTES   ((uint64_t)1 << 30) /* With less room than this nothing is fetched ahead. */
#define ROOM_SHARE      32 /* A batch takes at most this part of the room beyond the reserve. */
#define REMOVE_MS       2000

/* --- Signals --- */

static const int signals[] = {SIGINT, SIGQUIT, SIGHUP, SIGTERM};
static struct sigaction usual[ARRAY_SIZE(signals)];
static volatile sig_atomic_t caught;

static void note_signal(int number)
{
    caught = number;
}

static void defer_signals(void)
{
    const struct sigaction action = {.sa_handler = note_signal};

    caught = 0;
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        (void)sigaction(signals[i], NULL, &usual[i]);
        if (usual[i].sa_handler != SIG_IGN) {
            (void)sigaction(signals[i], &action, NULL);
        }
    }
}

static void deliver_signals(void)
{
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        (void)sigaction(signals[i], &usual[i], NULL);
    }
    if (caught != 0) {
        (void)raise(caught);
    }
}

bool prefetch_is_interrupted(void)
{
    return caught != 0;
}

/* --- One batch --- */

void prefetch_name(const struct prefetch *prefetch, uint64_t lsn, char name[WAL_SEGMENT_NAME_SIZE])
{
    const uint32_t timeline = wal_history_timeline(
        prefetch->history, lsn + prefetch->shape.segment_bytes - 1, prefetch->recovery->plan.line);

    wal_segment_print(timeline, lsn, prefetch->shape, name);
}

/* pgBackRest allows one batch for each lock, so each has a directory of its own. */
#define BATCH_DIR(prefetch, batch) DIRS_PATH("%s/%" PRIX64, (prefetch)->spool, (batch)->begin_lsn)
#define BATCH_FILES(prefetch, batch) \
    DIRS_PATH(BACKUPS_SPOOL_FORMAT, BATCH_DIR(prefetch, batch), (prefetch)->recovery->backup.stanza)

/* This runs in the batch's own process. */
static int fetch_batch(const struct prefetch *prefetch, const struct prefetch_batch *batch)
{
    const struct repository repository = {.backup = prefetch->recovery->backup};
    const struct repository_reader reader = {.standstill_ms = RUN_SHORT_MS};
    const struct backups_fetch fetch = {
        .data_dir = prefetch->data,
        .spool_dir = BATCH_DIR(prefetch, batch),
        .processors = prefetch->processors,
    };
    struct backups_call call;
    struct err err;

    backups_call_get_batch(&call, &repository.backup, &fetch);
    for (uint64_t lsn = batch->begin_lsn; lsn < batch->end_lsn;
         lsn += prefetch->shape.segment_bytes) {
        char name[WAL_SEGMENT_NAME_SIZE];

        prefetch_name(prefetch, lsn, name);
        backups_call_add(&call, "%s", name);
    }
    if (file_make_dirs(BATCH_FILES(prefetch, batch), 0700, &err) == STATUS_OK &&
        repository_stream(&repository, &call, &reader, &err) == STATUS_OK) {
        return EXIT_SUCCESS;
    }
    if (!prefetch->has_warned) {
        (void)fprintf(
            stderr, "Some WAL is fetched one file at a time, because a batch failed: %s\n",
            err.text);
    }
    return EXIT_FAILURE;
}

/* A batch that cannot start brings nothing. Its process group lets one signal end all of it. */
static void start_batch(const struct prefetch *prefetch, struct prefetch_batch *batch)
{
    pid_t pid;

    (void)fflush(NULL);
    pid = fork();
    if (pid == 0) {
        if (setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ||
            signal(SIGTTOU, SIG_IGN) == SIG_ERR || signal(SIGTTIN, SIG_IGN) == SIG_ERR) {
            _exit(EXIT_FAILURE);
        }
        _exit(fetch_batch(prefetch, batch));
    }
    if (pid > 0) {
        (void)setpgid(pid, pid); /* The child may have been quicker. */
        batch->pid = pid;
    }
}

static void notice_end(struct prefetch *prefetch, struct prefetch_batch *batch)
{
    int how = 0;

    if (batch->pid != 0 && waitpid(batch->pid, &how, WNOHANG) != 0) {
        batch->pid = 0;
        prefetch->has_warned |= how != 0;
    }
}

/* A process that was just killed may still finish a file. */
static void remove_dir(const char *dir)
{
    struct await await = await_begin(NULL, REMOVE_MS, PREFETCH_POLL_MS);
    struct err err;

    while (file_remove_tree(dir, &err) != STATUS_OK) {
        if (!await_more(&await)) {
            (void)ctl_fail(&err);
            return;
        }
    }
}

static void kill_batch(const struct prefetch_batch *batch)
{
    if (batch->pid == 0) {
        return;
    }
    (void)kill(-batch->pid, SIGKILL);
    while (waitpid(batch->pid, NULL, 0) == -1 && errno == EINTR) {
    }
}

/* --- All batches --- */

static uint64_t count_next_batch(const struct prefetch *prefetch, uint64_t wanted_lsn)
{
    const uint64_t segment_bytes = prefetch->shape.segment_bytes;
    const uint64_t ahead = (prefetch->next_lsn - wanted_lsn) / segment_bytes;
    uint64_t count = u64_min(FIRST_BATCH + prefetch->taken_count, BACKUPS_BATCH_MAX);
    uint64_t room;

    if (prefetch->next_lsn > prefetch->last_lsn || ahead > 2 * (uint64_t)prefetch->taken_count) {
        return 0;
    }
    room = u64_max(links_free_bytes(prefetch->spool), RESERVE_BYTES) - RESERVE_BYTES;
    count = u64_min(count, u64_max(BATCH_BYTES_MAX / segment_bytes, 1));
    count = u64_min(count, room / ROOM_SHARE / segment_bytes);
    return u64_min(count, (prefetch->last_lsn - prefetch->next_lsn) / segment_bytes + 1);
}

/* Frees the batches that the reader has passed, and starts the next ones. */
static void advance(struct prefetch *prefetch, uint64_t wanted_lsn)
{
    prefetch->next_lsn = u64_max(prefetch->next_lsn, wanted_lsn);
    for (size_t i = 0; i < PREFETCH_BATCHES; i++) {
        struct prefetch_batch *batch = &prefetch->batches[i];
        uint64_t count;

        notice_end(prefetch, batch);
        if (batch->pid != 0 || batch->end_lsn > wanted_lsn) {
            continue;
        }
        if (batch->end_lsn != 0) {
            remove_dir(BATCH_DIR(prefetch, batch));
            batch->end_lsn = 0;
        }
        count = count_next_batch(prefetch, wanted_lsn);
        if (count != 0) {
            batch->begin_lsn = prefetch->next_lsn;
            batch->end_lsn = batch->begin_lsn + count * prefetch->shape.segment_bytes;
            prefetch->next_lsn = batch->end_lsn;
            start_batch(prefetch, batch);
        }
    }
}

enum prefetch_answer prefetch_take(struct prefetch *prefetch, const char *name, const char *path)
{
    char of_line[WAL_SEGMENT_NAME_SIZE];
    uint32_t timeline;
    uint64_t lsn;

    if (!wal_segment_parse(name, prefetch->shape, &timeline, &lsn) || lsn > prefetch->last_lsn) {
        return PREFETCH_LACKS;
    }
    prefetch_name(prefetch, lsn, of_line);
    if (!text_equal(name, of_line)) {
        return PREFETCH_LACKS;
    }
    advance(prefetch, lsn);
    for (size_t i = 0; i < PREFETCH_BATCHES; i++) {
        const struct prefetch_batch *batch = &prefetch->batches[i];

        if (lsn < batch->begin_lsn || lsn >= batch->end_lsn) {
            continue;
        }
        /* pgBackRest gives a file this name when it is whole. */
        if (rename(DIRS_PATH("%s/%s", BATCH_FILES(prefetch, batch), name), path) == 0) {
            prefetch->taken_count++;
            return PREFETCH_TAKEN;
        }
        return batch->pid != 0 ? PREFETCH_COMING : PREFETCH_LACKS;
    }
    return PREFETCH_LACKS;
}

/* Without a history the whole line is one timeline, as that of timeline 1 is. */
static enum status read_history(struct prefetch *prefetch, struct err *err)
{
    const struct recovery_plan *plan = &prefetch->recovery->plan;
    const uint32_t timeline = plan->lacks_history ? 1 : plan->line;
    char name[WAL_SEGMENT_NAME_SIZE];

    if (timelines_read(prefetch->data, timeline, &prefetch->history, err) == STATUS_OK) {
        return STATUS_OK;
    }
    wal_file_print(timeline, 0, (struct wal_shape){0}, name);
    return fetch_wal(prefetch->recovery, prefetch->data, name, &prefetch->history, NULL, err);
}

enum status prefetch_begin(
    struct prefetch *prefetch, const struct recovery *recovery, const char *data, const char *spool,
    struct err *err)
{
    struct controldata control;

    *prefetch = (struct prefetch){.recovery = recovery, .data = data, .last_lsn = UINT64_MAX};
    text_copy_cut(prefetch->spool, sizeof prefetch->spool, spool);
    defer_signals();
    if (server_read_control(recovery->programs, data, &control, err) != STATUS_OK) {
        return err->status;
    }
    prefetch->shape = (struct wal_shape){control.segment_bytes, control.page_bytes};
    prefetch->processors = fetch_count_processors(recovery, "archive-get");
    return read_history(prefetch, err);
}

void prefetch_end(struct prefetch *prefetch)
{
    for (size_t i = 0; i < PREFETCH_BATCHES; i++) {
        kill_batch(&prefetch->batches[i]);
    }
    remove_dir(prefetch->spool);
    free(prefetch->history);
    prefetch->history = NULL;
    deliver_signals();
}
