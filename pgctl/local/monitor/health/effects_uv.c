/*
 * Every two seconds a thread counts the errors in the log, and then one query looks at the
 * sessions. If either fails or takes long, there is no sample, and nothing else follows from that.
 */
#include "pgctl/local/monitor/health/effects_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/datadir/files_copy_log_sys.h"
#include "pgctl/effects/long_work.h"
#include "pgctl/effects/tell.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/sql/effects_pq.h"
#include "pgctl/version.h"

#define EARLY_MS       100   /* A tick may come a little early. */
#define LOST_MS        10000 /* The query of a session that was closed gets no answer. */
#define STALE_MS       20000 /* Without a sample for this long, no finding stands. */
#define WORK_STALE_MS  10000 /* An older look at the long work says nothing. */
#define COUNTERS_MS    30000 /* After the statistics collector has not answered, it is left alone. */
#define BULK_BYTES_MS  1000  /* Of WAL. */
#define QUERY_CANCELED "57014"

struct effects {
    bool is_reading;
    uint64_t read_ms;
    uint64_t asked_ms; /* 0: no query waits for its answer. */
    struct files_log_place place;
    enum files_log_source source;
    struct ended_process ended;
    uint64_t ended_ms;
    bool has_failed; /* The log has said why the last look failed. */

    struct effects_pq memory;
    struct sample sample; /* The last one. Its log is being filled for the next one. */
    uint64_t lsn;         /* These two are as they were at the last query. */
    uint32_t session_count;
    uint64_t counters_failed_ms;
    struct past past;
    enum effect_kind logged; /* The worst one. */
    uint64_t outage_ms;      /* See tell_outage(). */
    uint64_t work_ms;        /* When the long work was last seen. */

    uint64_t changes_ms;
    uint64_t changes_lsn;
    int64_t conf_wall_ms;       /* The files were read with the settings of this time, ... */
    int64_t asked_conf_wall_ms; /* ... and this will be the next one. */
    struct changes changes;
};
LOCAL_STATE(effects);

/* --- Long work. --- */

/* NULL: it is not known. A server in recovery has none, because its clients cannot write. The look
 * has begun at `began_ms` or later. */
static void tell_work(struct local *local, const struct sample_work *work, uint64_t began_ms)
{
    struct pg_long_work told = {.state = work != NULL ? PG_LONG_WORK_KNOWN : PG_LONG_WORK_UNKNOWN};

    if (work != NULL && !local->facts.in_recovery) {
        told.count = work->count;
        told.index_count = work->index_count;
        long_work_describe(work, told.text, sizeof told.text);
    }
    local->effects->work_ms = work != NULL ? clock_boot_ms() : 0;
    if (began_ms != local->facts.clients.long_work_ms ||
        memcmp(&told, &local->facts.clients.long_work, sizeof told) != 0) {
        local->facts.clients.long_work_ms = began_ms;
        local->facts.clients.long_work = told;
        local_flush(local);
    }
}

static void on_work(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const uint64_t asked_ms = local->effects->asked_ms;

    local->effects->asked_ms = 0;
    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known which long work runs: %s", result->text);
        return;
    }
    effects_pq_read_work(result, &local->effects->sample.work);
    tell_work(local, &local->effects->sample.work, asked_ms);
}

static void ask_work(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();
    char query[EFFECTS_PQ_QUERY_SIZE];
    struct text text;

    text_init(&text, query, sizeof query);
    effects_pq_work_query(&text);
    ASSERT(!text_overflowed(&text));
    local->effects->asked_ms = watch_ask(local, query, on_work) ? now_ms : 0;
}

/* --- The verdict. --- */

static bool can_count(const struct effects *effects)
{
    return effects->memory.logs_errors &&
           (effects->source == FILES_LOG_CSV ||
            (effects->source == FILES_LOG_PREFIXED && effects->memory.logs_to_stderr &&
             logline_prefix_is_usable(effects->memory.prefix)));
}

/* The numbers of a finding change all the time, so only another kind is worth a line. */
static void log_worst(
    struct effects *effects, enum effect_kind kind, const struct findings *findings)
{
    char sentence[FINDING_SENTENCE_SIZE];

    if (kind != effects->logged && kind > EFFECT_LOCK_WAIT) {
        findings_print(findings, sentence, sizeof sentence);
        log_warning("%s", sentence);
    } else if (kind != effects->logged && effects->logged > EFFECT_LOCK_WAIT) {
        log_info("clients are no longer failing or stalling in large numbers");
    }
    effects->logged = kind;
}

static void record_outage(struct local *local, const struct effect *worst)
{
    char sentence[FINDING_TEXT_SIZE];
    struct text text;

    text_init(&text, sentence, sizeof sentence);
    if (!local->closing && tell_outage(&local->effects->outage_ms, worst, clock_boot_ms(), &text)) {
        act_record(ACT_OUTAGE, "%s", sentence);
    }
}

static void judge(struct local *local)
{
    struct effects *effects = local->effects;
    struct effect found[EFFECTS_MAX];
    struct findings findings = {0};
    uint32_t count;
    bool lacks_writes;

    effects->sample.now_ms = clock_boot_ms();
    effects->sample.is_primary = !local->facts.in_recovery;
    effects->sample.log.is_read = can_count(effects);
    past_add(&effects->past, &effects->sample);
    /* The daemon's own first commit after a promotion is in only one of the periods. */
    lacks_writes = past_count_bits(effects->past.writes & 0x3F) < 2;
    if (lacks_writes != local->facts.clients.lacks_writes) {
        local->facts.clients.lacks_writes = lacks_writes;
        local_flush(local);
    }
    count = judge_effects(&effects->past, found);
    for (uint32_t i = 0; i < count; i++) {
        tell_effect(&found[i], &effects->changes, &findings);
    }
    /* The replicas have the same settings, and one note is enough. */
    if (!effects->sample.log.is_read && effects->sample.is_primary) {
        findings_add(
            &findings,
            effects->source == FILES_LOG_NONE ? FINDING_LOG_NOT_READ : FINDING_LOG_NOT_COUNTABLE);
    }
    log_worst(effects, count != 0 ? found[0].kind : EFFECT_NONE, &findings);
    record_outage(local, count != 0 && effects->sample.is_primary ? &found[0] : NULL);
    problem_tell(local, TOPIC_EFFECTS, &findings);
    effects->sample.log.count = 0;
    effects->sample.log.is_cut = false;
}

/* --- The queries. --- */

static void on_changes(void *owner, const struct sql_result *result)
{
    struct effects *effects = ((struct local *)owner)->effects;
    struct change_item items[CHANGES_ITEMS_MAX];

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known what has changed: %s", result->text);
        return;
    }
    changes_take(
        &effects->changes, items, effects_pq_read_changes(result, items),
        effects->conf_wall_ms != effects->asked_conf_wall_ms, clock_boot_ms());
    effects->conf_wall_ms = effects->asked_conf_wall_ms;
}

static void ask_changes(struct local *local)
{
    struct effects *effects = local->effects;
    const bool has_reloaded = effects->conf_wall_ms != local->up.memory.conf_load_wall_ms;
    char query[EFFECTS_PQ_QUERY_SIZE];
    struct text text;

    if (time_since(clock_boot_ms(), effects->changes_ms) < CHANGES_EVERY_MS - EARLY_MS ||
        (!has_reloaded && effects->changes_lsn == local->facts.position.lsn)) {
        return;
    }
    effects->changes_ms = clock_boot_ms();
    effects->changes_lsn = local->facts.position.lsn;
    effects->asked_conf_wall_ms = local->up.memory.conf_load_wall_ms;
    text_init(&text, query, sizeof query);
    effects_pq_changes_query(has_reloaded, &text);
    (void)watch_ask(local, query, on_changes);
}

static void on_sample(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct effects *effects = local->effects;
    const uint64_t asked_ms = effects->asked_ms;

    effects->asked_ms = 0;
    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known what sessions wait for: %s", result->text);
        if (pg_has_stats_collector(local->data_version) && effects->sample.has_counters &&
            text_equal(result->sqlstate, QUERY_CANCELED)) {
            effects->counters_failed_ms = clock_boot_ms();
        }
        effects->lsn = 0; /* It is asked again, even if it is idle. */
        return;
    }
    effects_pq_read_sample(&effects->memory, result, &effects->sample);
    tell_work(local, &effects->sample.work, asked_ms);
    judge(local);
}

/* A server without clients is not asked. The status query tells for free when that ends. */
static bool is_idle(const struct local *local)
{
    const struct effects *effects = local->effects;

    return effects->sample.group_count == 0 && effects->sample.work.count == 0 &&
           effects->sample.log.count == 0 && effects->sample.committed == 0 &&
           effects->lsn == local->facts.position.lsn &&
           effects->session_count == local->up.memory.session_count &&
           effects->conf_wall_ms == local->up.memory.conf_load_wall_ms &&
           effects->counters_failed_ms == 0;
}

static void ask_sample(struct local *local)
{
    struct effects *effects = local->effects;
    const uint64_t now_ms = clock_boot_ms();
    struct effects_pq_options options = {.span_ms = time_since(now_ms, effects->sample.now_ms)};
    char query[EFFECTS_PQ_QUERY_SIZE];
    struct text text;

    if (is_idle(local)) {
        effects->sample.aborted = 0;
        /* Here the last status query is the look, and only the time of its answer is known. */
        tell_work(local, &effects->sample.work, time_since(local->query_ms, LOCAL_TICK_MS));
        judge(local);
        return;
    }
    if (time_has_lasted(effects->counters_failed_ms, COUNTERS_MS, now_ms)) {
        effects->counters_failed_ms = 0;
    }
    options.span_ms = options.span_ms > STALE_MS ? SAMPLE_EVERY_MS : options.span_ms;
    options.with_counters = effects->sample.has_counters = effects->counters_failed_ms == 0;
    options.writes_bulk =
        local->facts.position.lsn > effects->lsn + BULK_BYTES_MS * options.span_ms;
    effects->lsn = local->facts.position.lsn;
    effects->session_count = local->up.memory.session_count;
    text_init(&text, query, sizeof query);
    effects_pq_sample_query(&effects->memory, options, &text);
    ASSERT(!text_overflowed(&text));
    effects->asked_ms = watch_ask(local, query, on_sample) ? now_ms : 0;
}

/* --- The log. --- */

struct read_args {
    struct files_copy_log copy;
    pid_t server;
    pid_t own_session;
    char prefix[LOGLINE_PREFIX_SIZE];
    struct files_log_place place;
    struct sample_log log;
    enum files_log_source source;
    bool was_revived;
    struct ended_process ended;
};

static enum status work_read(struct job *job, struct err *err)
{
    struct read_args *args = job_args(job, sizeof *args);
    struct files_log_lines lines;
    const enum status status =
        files_read_log(&job->files, &args->copy, args->server, &args->place, &lines, err);

    args->source = lines.source;
    args->was_revived = lines.was_revived;
    args->log.is_cut = args->log.is_cut || lines.is_cut;
    if (lines.source == FILES_LOG_CSV || logline_prefix_is_usable(args->prefix)) {
        logline_count(
            lines.bytes, lines.size, lines.source == FILES_LOG_CSV ? NULL : args->prefix,
            args->own_session, &args->log);
    }
    if (lines.bytes != NULL) {
        args->ended = ended_find_process(lines.bytes);
    }
    free(lines.bytes);
    return status;
}

static bool may_ask(const struct local *local)
{
    return local->watch_up && local->facts.sql_ok && !local->up.is_locked &&
           !local->facts.freeze.is_frozen && !local_is_in_haste(local);
}

static void after_read(struct local *local, struct job *job)
{
    const struct read_args *args = job_args(job, sizeof *args);
    struct effects *effects = local->effects;

    effects->is_reading = false;
    if (local->closing) {
        return;
    }
    if (args->was_revived) {
        log_warning("the process that forwards PostgreSQL's log exited, and was restarted; the "
                    "lines logged in between are lost");
    } else if (job->status != STATUS_OK && !effects->has_failed) {
        log_error("PostgreSQL's log output is lost until this is fixed: %s", job->err.text);
    }
    effects->has_failed = job->status != STATUS_OK;
    if (args->ended.signal != 0) {
        effects->ended = args->ended;
        effects->ended_ms = clock_boot_ms();
    }
    effects->place = args->place;
    effects->source = args->source;
    effects->sample.log = args->log;
    if (may_ask(local) && !local->busy) {
        ask_sample(local);
        ask_changes(local);
    } else if (may_ask(local) && local->action.kind == PG_ACTION_PREPARE_STOP) {
        ask_work(local); /* That may take minutes, and work that ends meanwhile is not cut off. */
    }
}

void effects_tick(struct local *local)
{
    struct effects *effects = local->effects;
    const uint64_t now_ms = clock_boot_ms();
    struct read_args *args;
    struct job *job;

    if (time_has_lasted(effects->sample.now_ms, STALE_MS, now_ms)) {
        record_outage(local, NULL);
        problem_tell(local, TOPIC_EFFECTS, NULL);
        effects->sample.log.count = 0;
    }
    if (effects->work_ms == 0 || time_has_lasted(effects->work_ms, WORK_STALE_MS, now_ms)) {
        tell_work(local, NULL, 0);
    }
    if (effects->is_reading || time_since(now_ms, effects->read_ms) < SAMPLE_EVERY_MS - EARLY_MS ||
        (effects->asked_ms != 0 && time_since(now_ms, effects->asked_ms) < LOST_MS)) {
        return;
    }
    effects->is_reading = true;
    effects->read_ms = now_ms;
    job = job_new(local, work_read, after_read);
    args = job_args(job, sizeof *args);
    files_name_copy_log(&local->files, local->conf->raft.data_dir, local->guard_path, &args->copy);
    args->server = (pid_t)local->status.server_pid;
    args->own_session = local->watch != NULL ? sql_backend_pid(local->watch) : 0;
    text_copy_cut(args->prefix, sizeof args->prefix, effects->memory.prefix);
    args->place = effects->place;
    args->log = effects->sample.log;
    job_submit_aside(job);
}

struct ended_process effects_ended(const struct local *local, uint64_t span_ms)
{
    return time_since(clock_boot_ms(), local->effects->ended_ms) < span_ms
               ? local->effects->ended
               : (struct ended_process){.signal = 0};
}

const struct sample *effects_sample(const struct local *local)
{
    const struct sample *sample = &local->effects->sample;

    return time_since(clock_boot_ms(), sample->now_ms) < WORK_STALE_MS ? sample : NULL;
}

void effects_forget(struct local *local)
{
    local->effects->asked_ms = local->effects->lsn = local->effects->memory.next_xid = 0;
    local->effects->work_ms = 0;
    local->facts.clients.long_work = (struct pg_long_work){.state = PG_LONG_WORK_UNKNOWN};
    record_outage(local, NULL);
    problem_tell(local, TOPIC_EFFECTS, NULL);
}
