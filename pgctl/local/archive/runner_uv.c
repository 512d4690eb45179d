#include "pgctl/local/archive/runner_uv.h"

#include "backup/repos.h"
#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/backup.h"
#include "conf/pgparams.h"
#include "pgctl/local/archive/tasks_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/version.h"

LOCAL_STATE(archiving);

static archive_run *const runs[] = {
    [ARCHIVE_READ_NOTE] = archive_run_on_files,
    [ARCHIVE_WRITE_NOTE] = archive_run_on_files,
    [ARCHIVE_ASK] = archive_run_ask,
    [ARCHIVE_SWITCH_WAL] = archive_run_switch,
    [ARCHIVE_PAUSE_ARCHIVER] = archive_run_pause,
    [ARCHIVE_RESUME_ARCHIVER] = archive_run_pause,
    [ARCHIVE_KEEP] = archive_run_keep,
    [ARCHIVE_FIND_BACKLOG] = archive_run_on_files,
    [ARCHIVE_QUEUE] = archive_run_on_files,
    [ARCHIVE_FIND_WAITING] = archive_run_on_files,
    [ARCHIVE_MARK_DONE] = archive_run_on_files,
    [ARCHIVE_MARK_ALL_DONE] = archive_run_on_files,
    [ARCHIVE_MEASURE] = archive_run_measure,
    [ARCHIVE_MEASURE_FULL] = archive_run_measure_full,
    [ARCHIVE_GIVE_UP] = archive_run_give_up,
    [ARCHIVE_REMOVE_OLDEST] = archive_run_give_up,
    [ARCHIVE_MOVE_SLOT] = archive_run_move_slot,
    [ARCHIVE_PUSH] = archive_run_push,
    [ARCHIVE_RELAY] = archive_run_relay,
    [ARCHIVE_COMPARE] = archive_run_compare,
    [ARCHIVE_ASK_RETURN] = archive_run_ask_return,
};

/* --- Facts. --- */

static struct archive_action find_action(const struct local *local)
{
    const struct pg_action *action = &local->action;

    return (struct archive_action){
        .id = action->id,
        .kind = action->kind,
        .is_running = local->busy && !local->next_waits && !local->closing,
        .leaves_site = action->leaves_site,
        .is_switchover = action->upstream.node != 0, /* Only that names its next upstream. */
        .has_successor = action->successor.node != 0,
        .successor_archives = action->successor.can_archive,
        .restarts = action->restarts && !action->upstream.remote,
        .hurries = action->hurries,
        .until_ms = action->until_ms,
    };
}

static bool has_settled_files(const struct local *local)
{
    return local->control_known && local->control.backup_start_lsn == 0 && !local->is_backup &&
           !watch_makes_directory(local) &&
           !(local->busy && local->action.kind == PG_ACTION_REWIND);
}

/* One that pgbackrest.conf lacks here is like one that is unreachable. */
static uint32_t find_repositories(const struct local *local)
{
    const struct backup_repositories *known = &local->conf_files->repositories;
    const uint32_t set = known->own | backup_find_required(&local->dynamic.backup, known);

    return set == 0 ? 0 : set | REPOS_BIT(1);
}

static struct archive_facts find_facts(const struct local *local)
{
    const struct conf_dynamic *dynamic = &local->dynamic;
    const struct pg_facts *facts = &local->facts;

    return (struct archive_facts){
        .data_dir_id = facts->record.data_dir_id,
        .shape = archive_shape(local),
        .control_timeline = local->control.timeline,
        .is_being_made = watch_makes_directory(local),

        .start_id = facts->start_id,
        .position = facts->position,
        .end_lsn =
            u64_max(facts->position.lsn, u64_max(facts->wal_end.lsn, facts->control_end.lsn)),
        .is_primary = facts->writable,
        .was_primary = facts->was_primary,
        .is_gone = watch_is_gone(local),
        .answers = facts->sql_ok && watch_is_up(local),
        .follows = local->following,
        .follows_site = local->upstream.unproven,
        .switches_without_command = pg_switches_without_command(local->data_version),

        .checkpoint_runs = local->checkpoint->sql != NULL,
        .misses_member = slots_misses_member(local),
        .has_full_member = slots_has_full_member(local),
        .is_full = problem_stands(local, TOPIC_ROOM),
        .has_settled_files = has_settled_files(local),

        .keep_bytes = (uint64_t)pgparams_wal_keep_bytes(local->conf_files->dynamic_parameters),
        .repositories = find_repositories(local),
        .has_auto_backup = dynamic->backup.stanza != NULL,
        .are_backups_off = dynamic->backup.stanza == NULL &&
                           tree_get(dynamic->root, BACKUP_SECTION ".stanza") == NULL,
        .allows_gap = dynamic->backup.allow_gap,
        .hands_over = dynamic->hand_over_archiving,
        .is_paused = dynamic->pause,
        .is_standby_cluster = dynamic->standby_cluster.active,
        .reads_other_archive = dynamic->standby_cluster.restore_command != NULL,

        .is_in_haste = local_is_in_haste(local),
        .awaits_stanza = local->archiving->awaits_stanza,
        .action = find_action(local),
    };
}

/* A standby that is about to be promoted has a tick every few milliseconds, and no time to lose. */
static uint64_t find_call(const struct local *local)
{
    const bool may_archive = local->status.server_pid != 0 &&
                             local->archiving->command[0] != '\0' &&
                             (local->facts.writable || !local_is_in_haste(local));
    const pid_t archiver = may_archive ? children_find(local, "archiver", NULL) : 0;

    return archiver == 0 ? 0 : (uint64_t)proc_first_child(archiver);
}

/* --- An update. --- */

static void write_message(const struct archive_message *message)
{
    static const enum log_level levels[] = {
        [ARCHIVE_LOG_DEBUG] = LOG_DEBUG,
        [ARCHIVE_LOG_INFO] = LOG_INFO,
        [ARCHIVE_LOG_WARNING] = LOG_WARNING,
        [ARCHIVE_LOG_ERROR] = LOG_ERROR,
    };

    if (message->level == ARCHIVE_RECORD_WAL) {
        act_record(ACT_WAL, "%s", message->text);
    } else if (message->level == ARCHIVE_RECORD_SETTINGS) {
        act_record("settings", "%s", message->text);
    } else {
        ASSERT((size_t)message->level < ARRAY_SIZE(levels));
        log_write(levels[message->level], "%s", message->text);
    }
}

static void tell(struct local *local, const struct archive_topic *topic)
{
    struct findings found = {0};

    if (topic->topic == TOPIC_ARCHIVE && local->archiving->is_topic_lent) {
        return;
    }
    if (topic->is_unknown) {
        (void)problem_forget(local, topic->topic);
        return;
    }
    for (uint32_t i = 0; i < topic->count; i++) {
        struct finding finding;

        finding_make(&finding, topic->findings[i].code, topic->findings[i].argument);
        repos_name_in(&finding, topic->findings[i].repositories, 0);
        findings_put(&found, &finding);
    }
    (void)problem_tell(local, topic->topic, &found);
}

static void take_news(struct local *local, const struct archive_update *update)
{
    struct pg_position *unarchived = &local->facts.unarchived;
    const char *gap = archive_told_gap(&local->archiving->core);

    if (unarchived->timeline != update->note.oldest.timeline ||
        unarchived->lsn != update->note.oldest.lsn || !text_equal(local->facts.archive_gap, gap)) {
        *unarchived = update->note.oldest;
        text_copy_cut(local->facts.archive_gap, sizeof local->facts.archive_gap, gap);
        local_flush(local);
    }
    for (uint32_t i = 0; i < update->message_count; i++) {
        write_message(&update->messages[i]);
    }
    for (uint32_t i = 0; i < update->topic_count; i++) {
        tell(local, &update->topics[i]);
    }
}

static void begin_and_kill(struct local *local, const struct archive_update *update)
{
    struct archive_work *works = local->archiving->works;

    for (size_t lane = 0; lane < ARCHIVE_LANES; lane++) {
        if (works[lane].run != NULL && update->kills_ms[lane] == ARCHIVE_AT_ONCE) {
            works[lane].is_killed = true;
            run_kill(works[lane].run);
        } else if (works[lane].run != NULL && update->kills_ms[lane] != 0) {
            run_limit(works[lane].run, update->kills_ms[lane]);
        }
    }
    for (uint32_t i = 0; i < update->task_count; i++) {
        const struct archive_task *task = &update->tasks[i];

        ASSERT((size_t)task->kind < ARRAY_SIZE(runs) && runs[task->kind] != NULL);
        works[task->lane] = (struct archive_work){.local = local, .task = *task};
        runs[task->kind](&works[task->lane]);
    }
}

static void let_action_wait(struct local *local, uint64_t wake_ms)
{
    if (local->facts.preparing[0] != '\0' &&
        archive_waits(&local->archiving->core, local->action.id) == ARCHIVE_WAITS_FOR_CALL) {
        step_tell_preparing(local, "%s", "the archiver is finishing its current file");
    }
    step_poll(local, time_since(wake_ms, clock_boot_ms()), archive_on_tick);
}

static void carry_out_verdict(struct local *local, const struct archive_update *update)
{
    switch (update->verdict) {
    case ARCHIVE_NO_VERDICT:
        return;
    case ARCHIVE_GO_ON:
        local->archiving->next(local);
        return;
    case ARCHIVE_GO_ON_LATE:
        local->archiving->refill(local);
        return;
    case ARCHIVE_REFUSE:
        local_fail(local, "%s", update->refusal);
        return;
    }
    UNREACHABLE();
}

/* A task that fails at once, and the step after a verdict, come here again. So they are last. */
static enum archive_drops step(struct local *local, struct archive_event event)
{
    struct archive_facts facts = find_facts(local);
    struct archive_update update;

    facts.call_id = event.kind == ARCHIVE_TICK ? find_call(local) : 0;
    event.facts = &facts;
    archive_step(&local->archiving->core, &event, clock_boot_ms(), &update);
    take_news(local, &update);
    if (update.wake_ms != 0) {
        let_action_wait(local, update.wake_ms);
    }
    if (update.begins_checkpoint) {
        checkpoint_begin(local);
    }
    begin_and_kill(local, &update);
    carry_out_verdict(local, &update);
    return update.drops;
}

static void feed(struct local *local, enum archive_event_kind kind)
{
    (void)step(local, (struct archive_event){.kind = kind});
}

void archive_end_work(struct archive_work *work, const struct archive_result *result)
{
    work->run = NULL;
    work->take_answer = NULL;
    (void)step(
        work->local,
        (struct archive_event){.kind = ARCHIVE_ENDED, .lane = work->task.lane, .result = result});
}

void archive_fail_work(struct archive_work *work, const char *why)
{
    archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_FAILED, .why = why});
}

/* --- Events. --- */

void archive_on_tick(struct local *local)
{
    archive_end_lost_queries(local);
    feed(local, ARCHIVE_TICK);
}

void archive_on_status(struct local *local, bool awaits_stanza)
{
    local->archiving->awaits_stanza = awaits_stanza;
    feed(local, ARCHIVE_STATUS);
}

void archive_on_server_gone(struct local *local)
{
    local->conf_files->pauses_archiver = false;
    local->archiving->is_topic_lent = false;
    if (!local->closing) {
        feed(local, ARCHIVE_SERVER_GONE);
    }
}

void archive_on_news(struct local *local, const struct pg_slots *slots)
{
    struct backup_repositories known = local->conf_files->repositories;

    backup_hear_repositories(
        &local->dynamic.backup, slots->repositories, slots->knows_repositories, &known);
    archive_take_repositories(local, known);
    (void)step(
        local, (struct archive_event){
                   .kind = ARCHIVE_NEWS,
                   .file = slots->unarchived,
                   .gap = slots->archive_gap,
                   .primary_serves = !slots->is_primary_away});
}

void archive_on_repaired(struct local *local)
{
    if (!local->closing) {
        feed(local, ARCHIVE_REPAIRED);
    }
}

enum archive_drops archive_on_promoting(struct local *local)
{
    return step(local, (struct archive_event){.kind = ARCHIVE_PROMOTING});
}

bool archive_on_starting(struct local *local)
{
    feed(local, ARCHIVE_TICK);
    return archive_may_start(&local->archiving->core);
}

void archive_on_closing(struct local *local)
{
    feed(local, ARCHIVE_CLOSING);
}

void local_note_stop_signal(struct local *local)
{
    feed(local, ARCHIVE_TOLD_TO_STOP);
}

static void await_verdict(
    struct local *local, enum archive_event_kind kind, local_step *next, local_step *refill)
{
    local->archiving->next = next;
    local->archiving->refill = refill;
    feed(local, kind);
}

void archive_on_drain(struct local *local, local_step *next)
{
    await_verdict(local, ARCHIVE_DRAIN, next, next);
}

void archive_on_demoting(struct local *local, local_step *next)
{
    await_verdict(local, ARCHIVE_DEMOTING, next, next);
}

void archive_on_pause(struct local *local, local_step *next, local_step *refill)
{
    await_verdict(local, ARCHIVE_PAUSE, next, refill);
}

/* --- Questions. --- */

bool archive_is_draining(const struct local *local)
{
    return local->busy &&
           archive_waits(&local->archiving->core, local->action.id) == ARCHIVE_WAITS_FOR_QUEUE;
}

const char *archive_find_gap(const struct local *local)
{
    return archive_gap(&local->archiving->core);
}

uint32_t archive_find_gap_spares(const struct local *local)
{
    return archive_gap_spares(&local->archiving->core);
}

void archive_set_repositories(struct local *local, uint32_t several, uint32_t plain)
{
    struct backup_repositories known = local->conf_files->repositories;

    local->archiving->plain_repositories = plain;
    known.own = several;
    archive_take_repositories(local, known);
}

void archive_lend_topic(struct local *local, bool is_lent)
{
    const bool comes_back = local->archiving->is_topic_lent && !is_lent;

    local->archiving->is_topic_lent = is_lent;
    if (comes_back) {
        archive_on_repaired(local);
    }
}
