/*
 * Drives backup/schedule/ as pgctl/local/monitor/backup/backup_uv.c does, and calls the checks.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/schedule/state.h"
#include "pgctl/format/wal.h"
#include "tests/years/archive_daemon.h"
#include "tests/years/offsite.h"

#define EAGER_LOOKS   4 /* After this many looks without any work, further ones are routine. */
#define TICKS_PER_DAY 2000

struct task {
    enum schedule_task kind;
    bool is_killed;
    char segment[BACKUPS_SEGMENT_SIZE];
    struct job job;
};

static struct truth *const truth = &world.truth;
static struct task worker;
static struct task verifier;

/* What a new daemon forgets. */
static struct {
    struct schedule schedule;
    struct backups seen; /* By the last `info`. The schedule borrows its items. */
    bool has_seen;       /* PostgreSQL has run since then. */
    uint64_t info_ms;
    uint64_t tick_ms;
    bool has_ticked;
    uint32_t idle_looks;
    uint32_t expiry_events;
    bool has_news; /* The checks have not seen the result of the last look. */
    uint32_t history_count;
    char *histories[SURVEY_ANSWERS_MAX];
} node;

static struct schedule_facts collect_facts(void)
{
    static struct schedule_answer answer;
    const struct fake_cluster *cluster = &world.cluster;

    answer = (struct schedule_answer){
        .history = cluster->timelines[cluster->server.at.timeline].history,
        .archives = cluster->archives,
        .last_backup = cluster->backup_count,
        .verified = cluster->verified,
        .tablespaces = "",
    };
    return (struct schedule_facts){
        .now_ms = now_ms(),
        .now_wall_ms = now_wall_ms(),
        .conf = &world.conf,
        .is_paused = world.is_paused,
        .cluster = cluster->number,
        .node = "n1",
        .processors = 4,
        .server = {"/data", 5432, "postgres", "postgres"},
        .system_id = cluster->server.system_id,
        .segment_bytes = SEGMENT_BYTES,
        .is_primary = true,
        .timeline = cluster->server.at.timeline,
        .written_lsn = cluster->server.at.lsn,
        .unarchived = site.primary->shown.oldest,
        .gap = archive_daemon_gap(site.primary),
        .answer = &answer,
    };
}

/* --- Updates --- */

static void free_histories(void)
{
    while (node.history_count > 0) {
        free(node.histories[--node.history_count]);
    }
}

static void kill_task(struct task *task)
{
    if (task->kind != SCHEDULE_NOTHING && !task->is_killed) {
        happen("daemon: a task is killed");
        job_kill(&task->job);
        task->is_killed = true;
        task->job.end_ms = now_ms() + 1;
    }
}

static void start_task(const struct schedule_update *update)
{
    struct task *task = update->task == SCHEDULE_VERIFY ? &verifier : &worker;

    ASSERT(task->kind == SCHEDULE_NOTHING);
    task->kind = update->task;
    task->is_killed = false;
    if (task->kind == SCHEDULE_COMMIT) {
        memcpy(task->segment, update->segment, sizeof task->segment);
        task->job.end_ms = now_ms() + 100;
        return;
    }
    if (task->kind == SCHEDULE_INFO) {
        free_histories();
    }
    if (world.is_paused && (task->kind == SCHEDULE_BACKUP || task->kind == SCHEDULE_EXPIRE)) {
        fail("a paused cluster begins a backup or an expiry");
    }
    job_begin(&task->job, &update->call);
    if (task->kind == SCHEDULE_VERIFY) {
        task->job.end_ms += draw(MINUTE, HOUR);
    }
    if (task->kind == SCHEDULE_VERIFY || task->job.process.has_lock) {
        events_aim(task->job.end_ms - now_ms() + 2 * SECOND);
    }
}

static void step(struct schedule_event event)
{
    const struct schedule_facts facts = collect_facts();
    struct schedule_update update;

    schedule_step(&node.schedule, &facts, &event, &update);
    for (uint32_t i = 0; i < update.message_count; i++) {
        tell("log: %s", update.messages[i].text);
        node.expiry_events += update.messages[i].level == SCHEDULE_RECORD_EXPIRY;
    }
    if (update.kills) {
        kill_task(&worker);
        kill_task(&verifier);
    }
    if (update.task != SCHEDULE_NOTHING) {
        start_task(&update);
    }
}

/* --- The end of a task --- */

static void report_end(struct task *task, enum fake_exit status, struct schedule_result result)
{
    const enum schedule_task kind = task->kind;

    result.exit_code = (int)status;
    result.failure = fake_failure(status);
    result.errors = "";
    task->kind = SCHEDULE_NOTHING;
    task->job.end_ms = 0;
    step((struct schedule_event){.kind = SCHEDULE_ENDED, .task = kind, .result = &result});
}

static void end_commit_search(struct task *task)
{
    const struct wal_shape shape = {.segment_bytes = SEGMENT_BYTES};
    struct schedule_result result = {.output = ""};
    const struct fake_segment *segment = NULL;
    struct pg_position at;

    if (wal_segment_parse(task->segment, shape, &at.timeline, &at.lsn)) {
        segment = readable_segment(at);
    }
    if (segment == NULL || world.repository.is_absent) {
        report_end(task, FAKE_MISSING, result);
        return;
    }
    if (world.cluster.commits[segment->commit].at.lsn >= at.lsn) {
        result.commit_wall_ms = world.cluster.commits[segment->commit].wall_ms / SECOND * SECOND;
    }
    report_end(task, FAKE_OK, result);
}

static void check_expiry_event(void)
{
    uint32_t wanted = 0;

    for (uint32_t i = 0; i < node.seen.count; i++) {
        if (fake_find_backup(&world.repository, node.seen.items[i].label) == NULL) {
            wanted = 1;
        }
    }
    if (node.expiry_events != wanted) {
        fail("a look gives %u events of an expiry, and not %u", node.expiry_events, wanted);
    }
}

/* Only the backup behind a gap says that the gap was expected. Without it the loss counts as new.
 */
static void watch_gap_backups(const struct backups *found)
{
    static uint32_t last_count;
    uint32_t count = 0;

    for (uint32_t i = 0; i < found->count; i++) {
        count += found->items[i].follows_gap;
    }
    if (count < last_count) {
        tally("excuse: the backup that explained a gap has expired");
        truth->unexplained_ms = now_ms();
    }
    last_count = count;
}

static void end_info(struct task *task)
{
    struct backups found;

    fake_info(&world.repository, &found);
    watch_gap_backups(&found);
    node.expiry_events = 0;
    report_end(task, FAKE_OK, (struct schedule_result){.output = "", .backups = &found});
    if (schedule_items(&node.schedule) != found.items) {
        free(found.items);
        return;
    }
    if (node.has_seen) {
        check_expiry_event();
    }
    free(node.seen.items);
    node.seen = found;
    node.has_seen = true;
    node.info_ms = now_ms();
}

static void note_success(const struct task *task)
{
    const struct fake_process *process = &task->job.process;

    if (task->kind == SCHEDULE_LISTING) {
        truth->surveyed_ms = node.info_ms;
    } else if (task->kind == SCHEDULE_VERIFY) {
        tally("daemon: a verification");
        truth->verified_ms = u64_max(truth->verified_ms, process->begun_ms);
        truth->changed_ms = now_ms();
        if (strstr(process->output, "invalid") != NULL) {
            truth->troubled_ms = now_ms();
        }
    } else if (task->kind == SCHEDULE_ANNOTATE && truth->changed_ms < node.info_ms) {
        truth->stored_ms = truth->verified_ms;
    } else if (task->kind == SCHEDULE_BACKUP) {
        check_new_backup(&process->backup);
    } else if (text_equal(process->argv[0], "stat")) {
        truth->free_bytes = fake_free_bytes(&world.repository);
    }
}

static void end_program(struct task *task)
{
    const struct fake_process *process = &task->job.process;
    const bool writes = process->has_lock;
    struct schedule_result result = {.output = process->output};

    if (writes) {
        check_before_expiry();
    }
    job_end(&task->job);
    if (process->status == FAKE_LOCKED) {
        happen("daemon: another backup wins the race for the lock");
    }
    if (process->status != FAKE_OK) {
        report_end(task, process->status, result);
        return;
    }
    if (writes) {
        check_after_expiry();
        node.idle_looks = 0;
    }
    note_success(task);
    if (writes) {
        archive_daemon_send(site.primary, ARCHIVE_REPAIRED);
    }
    if (task->kind == SCHEDULE_INFO) {
        end_info(task);
        return;
    }
    if (task->kind == SCHEDULE_HISTORY) {
        ASSERT(node.history_count < SURVEY_ANSWERS_MAX);
        node.histories[node.history_count] = strdup(process->output);
        result.output = node.histories[node.history_count++];
    }
    if (task->kind == SCHEDULE_MANIFEST || task->kind == SCHEDULE_LISTING ||
        task->kind == SCHEDULE_VERIFY) {
        step((struct schedule_event){
            .kind = SCHEDULE_PRINTED,
            .task = task->kind,
            .bytes = process->output,
            .count = process->out.length});
    }
    report_end(task, FAKE_OK, result);
}

static void end_if_due(struct task *task)
{
    if (task->kind == SCHEDULE_NOTHING || task->job.end_ms > now_ms()) {
        return;
    }
    if (task->kind == SCHEDULE_FIND_DIRECTORY) {
        node.idle_looks++;
        node.has_news = true;
    }
    if (task->is_killed) {
        report_end(task, FAKE_FALSE, (struct schedule_result){.output = ""});
    } else if (task->kind == SCHEDULE_COMMIT) {
        end_commit_search(task);
    } else {
        end_program(task);
    }
    if (worker.kind == SCHEDULE_NOTHING) {
        node.tick_ms = now_ms();
    }
}

/* --- Ticks --- */

static void check_report(void)
{
    const struct schedule_facts facts = collect_facts();
    struct findings found = {0};
    struct pg_backups shown;

    schedule_report(&node.schedule, &facts, &shown, &found);
    check_windows(&shown.windows);
    check_due_backups();
    check_bounds();
    if (truth->harmed_ms == 0 && shown.is_damaged && truth->surveyed_ms > truth->changed_ms) {
        fail("the daemon reports damage, and nothing has harmed the repository");
    }
}

static uint64_t choose_next_tick_ms(void)
{
    const struct schedule_facts facts = collect_facts();
    const uint64_t wake_ms = schedule_wake_ms(&node.schedule, &facts);
    const uint64_t slot_wall_ms = last_slot_wall_ms(now_wall_ms()) + (uint64_t)world.conf.every_ms;

    if (wake_ms == NEVER || (wake_ms < now_ms() + 5 * MINUTE && node.idle_looks <= EAGER_LOOKS)) {
        return u64_max(wake_ms, now_ms() + 1);
    }
    return u64_max(
        wake_ms, now_ms() + u64_min(draw(DOZE_MS / 2, DOZE_MS), slot_wall_ms - now_wall_ms()));
}

static void check_rest(void)
{
    static uint64_t day;
    static uint32_t ticks;

    if (day != now_ms() / DAY) {
        day = now_ms() / DAY;
        ticks = 0;
    }
    if (++ticks > TICKS_PER_DAY) {
        fail("the daemon never comes to rest");
    }
}

void daemon_run(void)
{
    end_if_due(&worker);
    end_if_due(&verifier);
    if (node.tick_ms > now_ms()) {
        return;
    }
    if (node.has_news && worker.kind == SCHEDULE_NOTHING) {
        node.has_news = false;
        check_report();
    }
    check_rest();
    step((struct schedule_event){.kind = SCHEDULE_ANSWERED});
    step((struct schedule_event){.kind = SCHEDULE_TICK});
    node.has_ticked = true;
    node.tick_ms = choose_next_tick_ms();
}

uint64_t daemon_next_ms(void)
{
    uint64_t next_ms = node.tick_ms;

    if (worker.kind != SCHEDULE_NOTHING) {
        next_ms = u64_min(next_ms, worker.job.end_ms);
    }
    if (verifier.kind != SCHEDULE_NOTHING) {
        next_ms = u64_min(next_ms, verifier.job.end_ms);
    }
    return next_ms;
}

void daemon_wake(void)
{
    offsite_wake();
    node.tick_ms = now_ms();
    node.idle_looks = 0;
    node.has_news = true;
}

void daemon_note_jump(void)
{
    if (node.has_ticked) {
        truth->jumped_ms = now_ms();
    }
}

void daemon_reload(void)
{
    if (site.has_offsite) {
        offsite_send(SCHEDULE_RELOADED);
    } else {
        step((struct schedule_event){.kind = SCHEDULE_RELOADED});
    }
}

void daemon_stop_postgres(void)
{
    if (site.has_user_command) {
        return;
    }
    if (site.has_offsite) {
        offsite_send(SCHEDULE_STOPPED);
        return;
    }
    people_kill_job();
    step((struct schedule_event){.kind = SCHEDULE_STOPPED});
    node.has_seen = false;
    world.cluster.verified[0] = '\0';
    truth->verified_ms = truth->stored_ms;
}

void daemon_replace(void)
{
    offsite_replace_daemon();
    kill_task(&worker);
    kill_task(&verifier);
    worker.kind = SCHEDULE_NOTHING;
    verifier.kind = SCHEDULE_NOTHING;
    free_histories();
    free(node.seen.items);
    memset(&node, 0, sizeof node);
    truth->verified_ms = truth->stored_ms;
    truth->jumped_ms = 0;
}
