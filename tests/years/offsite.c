/*
 * Drives backup/schedule/repositories.h as pgctl/local/monitor/backup/backup_uv.c does.
 */
#include "tests/years/offsite.h"

#include <stdlib.h>
#include <string.h>

#include "backup/schedule/repositories.h"
#include "tests/years/archive_daemon.h"
#include "tests/years/check_archive.h"

#define EAGER_TICKS 16 /* After this many ticks without any work, further ones are routine. */
#define PARTS       3  /* The search, repo1 and repo2. */

struct task {
    enum schedule_task kind;
    bool is_killed;
    uint64_t end_ms;
    uint64_t gives_up_ms; /* A backup has stopped, and waits for its WAL until then; or 0. */
    struct fake_server at_stop;
    struct fake_process process;
};

static struct part {
    struct task worker;
    struct task verifier;
    struct backups_item *items;
    uint32_t history_count;
    char *histories[SURVEY_ANSWERS_MAX];
} parts[PARTS];

static struct repositories all;
static uint64_t tick_ms;
static uint32_t idle_ticks;

uint32_t offsite_several(const struct fake_node *node)
{
    return site.has_offsite && node == site.primary ? repositories_several(&all) : 0;
}

static struct schedule_facts collect_facts(void)
{
    static struct schedule_answer answer;
    const struct fake_cluster *cluster = &world.cluster;

    answer = (struct schedule_answer){
        .history = cluster->timelines[cluster->server.at.timeline].history,
        .archives = cluster->archives,
        .archiver_fails = site.primary->archiver.has_failed,
        .last_backup = cluster->backup_count,
        .verified = "",
        .tablespaces = "",
    };
    return (struct schedule_facts){
        .now_ms = now_ms(),
        .now_wall_ms = now_wall_ms(),
        .conf = &world.conf,
        .is_paused = world.is_paused,
        .cluster = cluster->number,
        .node = "n1",
        .server = {"/data", 5432, "postgres", "postgres"},
        .system_id = cluster->server.system_id,
        .segment_bytes = SEGMENT_BYTES,
        .is_primary = true,
        .timeline = cluster->server.at.timeline,
        .written_lsn = cluster->server.at.lsn,
        .unarchived = site.primary->shown.oldest,
        .gap = archive_daemon_gap(site.primary),
        .gap_spares = archive_daemon_gap_spares(site.primary),
        .answer = &answer,
    };
}

/* --- The beginning of a task --- */

static void free_histories(struct part *part)
{
    while (part->history_count > 0) {
        free(part->histories[--part->history_count]);
    }
}

static bool has_word(const struct task *task, const char *word)
{
    for (const char *const *at = task->process.argv; *at != NULL; at++) {
        if (text_equal(*at, word)) {
            return true;
        }
    }
    return false;
}

static void check_call(uint32_t number, const struct task *task, uint32_t hides)
{
    if (task->process.has_lock && offsite_repository(3 - number)->is_locked) {
        fail("the schedule of repo%u runs into the lock of the other one", number);
    }
    if (has_word(task, number == 1 ? "--repo=2" : "--repo=1") ||
        (task->kind == SCHEDULE_CREATE && hides != REPOS_BIT(3 - number))) {
        fail("the schedule of repo%u works on the other repository", number);
    }
    if (task->kind == SCHEDULE_BACKUP && number == 2 && world.conf.offsite_every_ms == 0) {
        fail("the daemon makes a backup in repo2, and nobody has asked for that");
    }
}

static void start_task(uint32_t number, const struct schedule_update *update)
{
    struct part *part = &parts[number];
    struct task *task = update->task == SCHEDULE_VERIFY ? &part->verifier : &part->worker;

    ASSERT(task->kind == SCHEDULE_NOTHING);
    task->kind = update->task;
    task->is_killed = false;
    task->gives_up_ms = 0;
    task->end_ms = now_ms() + draw(20, 400);
    if (task->kind == SCHEDULE_COMMIT) {
        return;
    }
    if (task->kind == SCHEDULE_INFO) {
        free_histories(part);
    }
    fake_begin(offsite_repository(number), &world.cluster.server, &task->process, &update->call);
    if (number != REPOSITORIES_SEARCH) {
        check_call(number, task, update->hides);
    }
    if (task->process.makes_backup) {
        world.cluster.running_backups++;
        task->end_ms += draw(SECOND, number == 2 && site.is_slow ? 3 * HOUR : 20 * MINUTE);
    }
}

static void kill_task(uint32_t number, struct task *task)
{
    if (task->kind != SCHEDULE_NOTHING && !task->is_killed) {
        world.cluster.running_backups -= task->process.makes_backup && task->gives_up_ms == 0;
        fake_kill(offsite_repository(number), &task->process);
        task->is_killed = true;
        task->end_ms = now_ms() + 1;
    }
}

static void step(uint32_t number, struct schedule_event event)
{
    const struct schedule_facts facts = collect_facts();
    struct schedule_update update;

    repositories_step(&all, number, &facts, &event, &update);
    for (uint32_t i = 0; i < update.message_count; i++) {
        tell("log: %s", update.messages[i].text);
    }
    if (update.kills) {
        kill_task(number, &parts[number].worker);
        kill_task(number, &parts[number].verifier);
    }
    if (update.task != SCHEDULE_NOTHING) {
        start_task(number, &update);
    }
}

void offsite_send(enum schedule_event_kind kind)
{
    for (uint32_t number = 0; number < PARTS; number++) {
        step(number, (struct schedule_event){.kind = kind});
    }
}

/* --- The end of a task --- */

static void report_end(
    uint32_t number, struct task *task, enum fake_exit status, struct schedule_result result)
{
    const enum schedule_task kind = task->kind;

    result.exit_code = (int)status;
    result.failure = fake_failure(status);
    result.errors = "";
    result.output = result.output == NULL ? "" : result.output;
    task->kind = SCHEDULE_NOTHING;
    step(number, (struct schedule_event){.kind = SCHEDULE_ENDED, .task = kind, .result = &result});
}

static void end_info(uint32_t number, struct task *task)
{
    struct backups found;

    fake_info(offsite_repository(number), &found);
    found.is_locked |= offsite_repository(3 - number)->is_locked; /* They have one lock. */
    report_end(number, task, FAKE_OK, (struct schedule_result){.backups = &found});
    if (schedule_items(repositories_schedule(&all, number)) == found.items) {
        free(parts[number].items);
        parts[number].items = found.items;
    } else {
        free(found.items);
    }
}

/* False while it waits for its last segment. */
static bool stop_backup(uint32_t number, struct task *task)
{
    struct fake_repository *repository = offsite_repository(number);

    if (task->gives_up_ms == 0) {
        task->at_stop = world.cluster.server;
        task->gives_up_ms = now_ms() + (has_word(task, "--archive-timeout=900") ? 15 : 1) * MINUTE;
        postgres_note_backup(site.primary, task->process.backup.item.start_lsn);
        cluster_switch_segment();
        site.promised = world.cluster.server.at;
        world.cluster.running_backups--;
        world.cluster.backup_count++;
        world.cluster.backup_ms = now_ms();
    }
    task->end_ms = now_ms() + 5 * SECOND;
    return now_ms() >= task->gives_up_ms ||
           fake_find_segment(repository, repository->database, task->at_stop.at) != NULL;
}

static void end_program(uint32_t number, struct task *task)
{
    struct fake_process *process = &task->process;
    const struct backups_item *item = &process->backup.item;
    const bool makes_backup = process->makes_backup;
    const bool writes = process->has_lock;
    struct part *part = &parts[number];
    struct schedule_result result = {.output = process->output};

    if (makes_backup && !stop_backup(number, task)) {
        return;
    }
    fake_end(
        offsite_repository(number), makes_backup ? &task->at_stop : &world.cluster.server, process);
    if (process->status != FAKE_OK) {
        report_end(number, task, process->status, result);
        return;
    }
    if (makes_backup) {
        tally(number == 1 ? "daemon: a backup beside repo2" : "daemon: a backup in repo2");
        check_note_backup((struct pg_position){item->timeline, item->start_lsn});
    }
    if (writes) {
        idle_ticks = 0;
        cluster_archive();
        archive_daemon_send(site.primary, ARCHIVE_REPAIRED);
    }
    if (task->kind == SCHEDULE_INFO) {
        end_info(number, task);
        return;
    }
    if (task->kind == SCHEDULE_HISTORY) {
        part->histories[part->history_count] = strdup(process->output);
        result.output = part->histories[part->history_count++];
    }
    step(
        number, (struct schedule_event){
                    .kind = SCHEDULE_PRINTED,
                    .task = task->kind,
                    .bytes = process->output,
                    .count = process->out.length});
    report_end(number, task, FAKE_OK, result);
}

static void end_if_due(uint32_t number, struct task *task)
{
    const struct schedule_result nothing = {.output = ""};

    if (task->kind == SCHEDULE_NOTHING || task->end_ms > now_ms()) {
        return;
    }
    if (task->is_killed || task->kind == SCHEDULE_COMMIT) {
        report_end(number, task, FAKE_FALSE, nothing);
    } else if (number == REPOSITORIES_SEARCH) {
        report_end(number, task, has_word(task, "--repo=2") ? FAKE_OK : FAKE_FALSE, nothing);
    } else {
        end_program(number, task);
    }
    if (task->kind == SCHEDULE_NOTHING) {
        tick_ms = now_ms();
    }
}

/* --- Ticks --- */

static uint64_t next_end_ms(void)
{
    uint64_t next_ms = NEVER;

    for (const struct part *part = parts; part < parts + PARTS; part++) {
        if (part->worker.kind != SCHEDULE_NOTHING) {
            next_ms = u64_min(next_ms, part->worker.end_ms);
        }
        if (part->verifier.kind != SCHEDULE_NOTHING) {
            next_ms = u64_min(next_ms, part->verifier.end_ms);
        }
    }
    return next_ms;
}

static void tick(void)
{
    struct schedule_facts facts;
    uint64_t wake_ms;

    offsite_send(SCHEDULE_ANSWERED);
    offsite_send(SCHEDULE_TICK);
    facts = collect_facts();
    wake_ms = repositories_wake_ms(&all, &facts);
    if (wake_ms < now_ms() + 5 * MINUTE && ++idle_ticks <= EAGER_TICKS) {
        tick_ms = u64_max(wake_ms, now_ms() + 1);
        return;
    }
    tick_ms = now_ms() + draw(OFFSITE_DOZE_MS / 2, OFFSITE_DOZE_MS);
    if (next_end_ms() == NEVER) {
        struct findings found = {0};
        struct pg_backups shown;

        repositories_report(&all, &facts, &shown, &found);
        check_offsite_backups(&found);
    }
}

uint64_t offsite_run(void)
{
    for (uint32_t number = 0; number < PARTS; number++) {
        end_if_due(number, &parts[number].worker);
        end_if_due(number, &parts[number].verifier);
    }
    if (tick_ms <= now_ms()) {
        tick();
    }
    return u64_min(tick_ms, next_end_ms());
}

void offsite_wake(void)
{
    tick_ms = now_ms();
    idle_ticks = 0;
}

void offsite_replace_daemon(void)
{
    if (!site.has_offsite) {
        return;
    }
    for (uint32_t number = 0; number < PARTS; number++) {
        struct part *part = &parts[number];

        kill_task(number, &part->worker);
        kill_task(number, &part->verifier);
        part->worker.kind = part->verifier.kind = SCHEDULE_NOTHING;
        free_histories(part);
        free(part->items);
        part->items = NULL;
    }
    memset(&all, 0, sizeof all);
    offsite_wake();
}
