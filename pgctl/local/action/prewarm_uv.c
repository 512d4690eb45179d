/*
 * A replica has cached what was written, and not what was read. So the primary lists the parts of
 * its files that it has in memory, and the daemon of its successor reads the same parts there.
 *
 * The list has two sources. The kernel knows what was read lately. But it drops the hottest pages
 * first, because PostgreSQL keeps those in its buffers and never reads them again. So these buffers
 * come first in the list.
 *
 * The successor keeps no state, and reads for a moment after each question. So its reads end when
 * the primary stops asking, and no failover waits for them.
 */
#include "pgctl/local/action/prewarm_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/amount.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/time.h"
#include "pgctl/datadir/files_prewarm_sys.h"
#include "pgctl/format/prewarm_ranges.h"
#include "pgctl/local/action/catch_up_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define LIST_BYTES (8u << 20) /* Some 250,000 ranges. Only what is used of it takes memory. */
#define SLICE_MS   300        /* The successor reads for this long before it answers. */
#define ANSWER_MS  5000       /* Then its disk or its daemon stands still. */
#define POLL_MS    100

struct warm {
    local_step *next;
    char *list; /* On the heap; NULL while a job has it. */
    uint64_t list_bytes;
    uint64_t done_bytes; /* Of the list. */
    uint64_t read_bytes;
    uint64_t since_ms;
    uint64_t until_ms;
    uint32_t question; /* The number of the last one ... */
    uint64_t asked_ms; /* ... and when it was sent; 0: it has its answer. */
    _Atomic uint64_t lists_until_ms;
    bool is_full;
    bool has_job; /* It lists or reads. */
};
LOCAL_STATE(warm);

/*
 * The function is that of the extension pg_buffercache. It exists only in this transaction, which
 * is never committed, so nobody's database needs the extension. A range lies in 16 blocks.
 */
static const char ask_buffers[] =
    "BEGIN; SET LOCAL session_replication_role = replica;"
    " CREATE FUNCTION pg_temp.buffers() RETURNS SETOF record"
    " AS '$libdir/pg_buffercache', 'pg_buffercache_pages' LANGUAGE C;"
    " SELECT string_agg(format(E'%s/%s%s%s %s %s\\n', CASE space WHEN 1664 THEN 'global'"
    " WHEN 1663 THEN 'base/' || db ELSE format('pg_tblspc/%s/PG_%s_%s/%s', space,"
    " current_setting('server_version_num')::int / 10000, catalog_version_no, db) END,"
    " file, (ARRAY['_fsm', '_vm', '_init'])[fork], '.' || nullif(low / blocks_per_segment, 0),"
    " low % blocks_per_segment * database_block_size, (high - low + 1) * database_block_size), ''"
    " ORDER BY uses < 2, space, db, file, fork, low)"
    " FROM pg_control_init(), pg_control_system(),"
    " (SELECT space, db, file, fork, min(block) AS low, max(block) AS high, max(uses) AS uses"
    " FROM pg_temp.buffers() AS (id int, file oid, space oid, db oid, fork int2, block int8,"
    " is_dirty bool, uses int2, pins int) WHERE file IS NOT NULL"
    " GROUP BY space, db, file, fork, block / 16 ORDER BY 7 DESC LIMIT 80000) AS ranges";

/* Event triggers that would see this function being made. From version 17 on none runs for us. */
static const char ask_triggers[] =
    "SELECT evtname FROM pg_event_trigger WHERE evtenabled IN ('A', 'R')"
    " AND current_setting('event_triggers', true) IS NULL";

/* --- The primary. --- */

void warm_cancel(struct local *local)
{
    free(local->warm->list);
    local->warm->list = NULL;
    local->warm->asked_ms = 0;
    local->warm->lists_until_ms = 0;
}

/* A user who has set the key has given this time, in addition to that of the action. */
static bool has_own_time(const struct local *local)
{
    return tree_get(local->dynamic.root, "prewarm_timeout") != NULL;
}

static void end(struct local *local, const char *how)
{
    struct warm *warm = local->warm;
    char size[32];
    struct text text;

    text_init(&text, size, sizeof size);
    amount_add_bytes(&text, warm->read_bytes);
    log_info("\"%s\" loaded %s into its cache, %s", local->action.successor.name, size, how);
    if (has_own_time(local) && local->action.until_ms != 0) {
        local->action.until_ms += time_since(clock_boot_ms(), warm->since_ms);
    }
    warm_cancel(local);
    warm->next(local);
}

static void ask(struct local *local)
{
    struct warm *warm = local->warm;
    const uint64_t bytes = u64_min(warm->list_bytes - warm->done_bytes, RANGES_PIECE_BYTES);
    uint8_t question[RANGES_HEADER_BYTES + RANGES_PIECE_BYTES];

    step_tell_preparing(
        local, "\"%s\" is prewarming its cache: %" PRIu64 " %%", local->action.successor.name,
        warm->done_bytes * 100 / warm->list_bytes);
    put_u32(&question[0], RANGES_QUESTION);
    put_u32(&question[4], ++warm->question);
    memcpy(&question[RANGES_HEADER_BYTES], &warm->list[warm->done_bytes], bytes);
    warm->asked_ms = clock_boot_ms();
    local->events->send(
        local->owner, local->action.successor.node, question,
        (uint32_t)(RANGES_HEADER_BYTES + bytes));
}

static void watch(struct local *local)
{
    struct warm *warm = local->warm;

    if (warm->list != NULL && warm->done_bytes >= warm->list_bytes) {
        end(local, "and now has what the primary has cached");
    } else if (warm->is_full) {
        end(local, "which is now full");
    } else if (clock_boot_ms() >= warm->until_ms || local->facts.run != PG_RUN_UP) {
        end(local, "and ran out of time; see prewarm_timeout");
    } else if (time_has_lasted(warm->asked_ms, ANSWER_MS, clock_boot_ms())) {
        end(local, "and then stopped responding");
    } else {
        step_poll(local, POLL_MS, watch);
        if (warm->list != NULL && warm->asked_ms == 0) {
            ask(local);
        }
    }
}

static void take_answer(struct local *local, const uint8_t *answer)
{
    struct warm *warm = local->warm;
    const uint64_t line_bytes = get_u64(&answer[8]);

    warm->asked_ms = 0;
    warm->done_bytes += u64_min(line_bytes, RANGES_PIECE_BYTES);
    warm->read_bytes += get_u64(&answer[16]);
    warm->is_full = line_bytes == 0 || warm->read_bytes >= get_u64(&answer[24]);
    step_poll_now(local);
}

struct list_args {
    struct text list;
    const _Atomic uint64_t *until_ms;
};

static enum status work_list(struct job *job, struct err *err)
{
    struct list_args *args = job_args(job, sizeof *args);

    return files_list_cached(&job->files, args->until_ms, &args->list, err);
}

static void after_list(struct local *local, struct job *job)
{
    const struct list_args *args = job_args(job, sizeof *args);
    struct warm *warm = local->warm;

    warm->has_job = false;
    if (job->status != STATUS_OK) {
        log_warning("part of the cache was not prewarmed: %s", job->err.text);
    }
    if (warm->lists_until_ms != 0) {
        warm->list = job->memory;
        warm->list_bytes = args->list.length;
        job->memory = NULL;
        step_poll_now(local);
    }
}

static void list_cached(struct local *local, const char *buffers)
{
    struct warm *warm = local->warm;
    struct job *job = job_new(local, work_list, after_list);
    struct list_args *args = job_args(job, sizeof *args);

    job->memory = malloc(LIST_BYTES);
    ASSERT(job->memory != NULL);
    text_init(&args->list, job->memory, LIST_BYTES);
    text_add(&args->list, buffers);
    args->until_ms = &warm->lists_until_ms;
    warm->lists_until_ms = clock_boot_ms() + time_since(warm->until_ms, clock_boot_ms()) / 2;
    warm->has_job = true;
    job_submit_aside(job);
    step_disconnect(local);
    watch(local);
}

static void on_buffers(struct local *local, const struct sql_result *result)
{
    const bool has_list = result->failure == SQL_FAILURE_NONE && sql_cell(result, 0, 0) != NULL;

    if (!has_list) {
        log_info("prewarming without the list of shared buffers: %s", result->text);
    }
    list_cached(local, has_list ? sql_cell(result, 0, 0) : "");
}

static void on_triggers(struct local *local, const struct sql_result *result)
{
    const uint32_t limit_ms = (uint32_t)((local->warm->until_ms - local->warm->since_ms) / 2);

    if (result->failure != SQL_FAILURE_NONE) {
        on_buffers(local, result);
    } else if (result->row_count > 0) {
        log_info(
            "prewarming without the list of shared buffers, because reading it requires a "
            "temporary function, which would fire the event trigger \"%s\"",
            sql_cell(result, 0, 0));
        list_cached(local, "");
    } else {
        step_sql(local, local->work, ask_buffers, limit_ms, on_buffers);
    }
}

static void list_buffers(struct local *local)
{
    step_sql(local, local->work, ask_triggers, LOCAL_QUERY_MS, on_triggers);
}

static void skip_buffers(struct local *local)
{
    list_cached(local, "");
}

void warm_begin(struct local *local, local_step *next)
{
    struct warm *warm = local->warm;
    /* The last third is for the checkpoints and the WAL segment. */
    const uint64_t share_ms = has_own_time(local) ? UINT64_MAX : catch_up_time_left(local) / 3 * 2;
    const uint64_t limit_ms = u64_min((uint64_t)local->dynamic.prewarm_timeout_ms, share_ms);

    if (local->action.successor.node == 0 || limit_ms < POLL_MS || warm->has_job) {
        next(local);
        return;
    }
    warm->next = next;
    warm->done_bytes = warm->read_bytes = 0;
    warm->is_full = false;
    warm->since_ms = clock_boot_ms();
    warm->until_ms = time_add(warm->since_ms, limit_ms);
    step_tell_preparing(local, "%s", "the primary is listing the contents of its cache");
    step_try_here(local, list_buffers, skip_buffers);
}

/* --- Its successor. --- */

struct read_args {
    uint64_t peer;
    uint32_t question;
    uint32_t size;
    char lines[RANGES_PIECE_BYTES];
    struct files_warmed warmed;
};

static enum status work_read(struct job *job, struct err *err)
{
    struct read_args *args = job_args(job, sizeof *args);

    (void)err;
    files_warm(&job->files, args->lines, args->size, clock_boot_ms() + SLICE_MS, &args->warmed);
    return STATUS_OK;
}

static void after_read(struct local *local, struct job *job)
{
    const struct read_args *args = job_args(job, sizeof *args);
    uint8_t answer[RANGES_ANSWER_BYTES];

    local->warm->has_job = false;
    put_u32(&answer[0], RANGES_ANSWER);
    put_u32(&answer[4], args->question);
    put_u64(&answer[8], args->warmed.line_bytes);
    put_u64(&answer[16], args->warmed.read_bytes);
    put_u64(&answer[24], args->warmed.memory_bytes);
    if (!local->closing) {
        local->events->send(local->owner, args->peer, answer, sizeof answer);
    }
}

static void begin_read(struct local *local, uint64_t peer, const uint8_t *bytes, uint32_t size)
{
    struct job *job = job_new(local, work_read, after_read);
    struct read_args *args = job_args(job, sizeof *args);

    args->peer = peer;
    args->question = get_u32(&bytes[4]);
    args->size = (uint32_t)u64_min(size - RANGES_HEADER_BYTES, sizeof args->lines);
    memcpy(args->lines, &bytes[RANGES_HEADER_BYTES], args->size);
    local->warm->has_job = true;
    job_submit_aside(job);
}

bool warm_receive(struct local *local, uint64_t peer, const uint8_t *bytes, uint32_t size)
{
    const struct warm *warm = local->warm;
    const uint32_t kind = size < RANGES_HEADER_BYTES ? 0 : get_u32(bytes);

    if (kind == RANGES_QUESTION && !warm->has_job && local->facts.in_recovery) {
        begin_read(local, peer, bytes, size);
    } else if (
        kind == RANGES_ANSWER && size >= RANGES_ANSWER_BYTES && warm->asked_ms != 0 &&
        peer == local->action.successor.node && get_u32(&bytes[4]) == warm->question) {
        take_answer(local, bytes);
    }
    return kind == RANGES_QUESTION || kind == RANGES_ANSWER;
}
