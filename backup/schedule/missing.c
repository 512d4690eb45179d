/*
 * The primary makes what a look shows to be missing: the stanza, or a backup.
 */
#include <string.h>

#include "backup/calendar.h"
#include "backup/schedule/state.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define RETRY_MAX_MS 3600000 /* A backup may read all data before it fails. */
#define SETTLE_MS    60000 /* A new primary is busy, and the old one's pgBackRest may still write. */

/* --- What is missing --- */

/* The WAL of another cluster has gone to that cluster's archive, so ours may lack it. */
bool schedule_expects_gap(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct backups_item *newest = backups_newest(&schedule->look.found);

    if (newest == NULL) {
        return false;
    }
    return newest->stop_wall_ms < schedule->node.off_wall_ms ||
           history_changes_cluster(facts->answer->history, newest->timeline) ||
           (facts->gap[0] != '\0' && !text_equal(facts->gap, schedule->missing.gap_done));
}

/* Without an annotation a repair would count as a full backup, and let an older one expire. */
static bool is_repair_due(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct backups *found = &schedule->look.found;
    const struct backups_program *program = &schedule->survey.program;

    return schedule_find_need(schedule) == BACKUPS_NEED_FULL && program->annotates &&
           backups_find_room(found, program) != BACKUPS_ROOM_NONE &&
           backups_may_repair(found, facts->now_wall_ms);
}

/* A restore from such a backup may give that database wrong rows. It is repeated only once, because
 * some applications create databases all the time. */
static bool is_repeat_due(const struct schedule *schedule, const struct schedule_facts *facts)
{
    return facts->met_file_copy && !schedule->missing.has_repeated;
}

/* True if no restore from the newest backup reaches the present. */
static bool is_outdated(
    const struct schedule *schedule, const struct schedule_facts *facts,
    const struct backups_item *newest)
{
    const struct schedule_survey *survey = &schedule->survey;

    if (!backups_lead_to(newest, facts->timeline, facts->answer->history) ||
        schedule_expects_gap(schedule, facts) || schedule_tablespace_wall_ms(schedule) != 0) {
        return true;
    }
    /* Nothing is gained by one differential backup after the other on a broken full one. */
    return survey->damage.has_ended && survey->suspected.words[0] == '\0' && !newest->is_broken;
}

static bool is_backup_due(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct backups *found = &schedule->look.found;
    const struct backups_item *newest = backups_newest(found);

    if (newest == NULL ||
        backups_due_wall_ms(found, facts->conf, facts->now_wall_ms) <= facts->now_wall_ms) {
        return true;
    }
    if (schedule->survey.program.annotates && backups_belong_to_other(found, facts->cluster)) {
        return true; /* The first backup of this cluster takes the stanza over. */
    }
    return is_outdated(schedule, facts, newest) || is_repair_due(schedule, facts) ||
           is_repeat_due(schedule, facts) || schedule_find_need(schedule) == BACKUPS_NEED_ANY;
}

/* The mark of a further repository is its stanza, which `backup enable repo2` creates. The daemon
 * creates it only with the first backup, because later it could be a mount point. */
bool schedule_has_lost_stanza(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct schedule_look *look = &schedule->look;

    return facts->conf->other_repo != 0 && look->seen_wall_ms != 0 && !look->found.has_stanza &&
           (look->has_seen_stanza || !facts->is_new);
}

enum schedule_task schedule_find_missing(
    const struct schedule *schedule, const struct schedule_facts *facts)
{
    switch (schedule_owner(schedule, facts)) {
    case BACKUPS_NOBODYS:
        return schedule_has_lost_stanza(schedule, facts) ? SCHEDULE_NOTHING : SCHEDULE_CREATE;
    case BACKUPS_INHERITED:
        return SCHEDULE_UPGRADE;
    case BACKUPS_OURS:
        return facts->answer->archives && !facts->conf->only_archives &&
                       is_backup_due(schedule, facts)
                   ? SCHEDULE_BACKUP
                   : SCHEDULE_NOTHING;
    case BACKUPS_FOREIGN:
        return SCHEDULE_NOTHING;
    }
    UNREACHABLE();
}

/* In a pause people restore by hand, and a backup would let the one expire that they need. */
uint64_t schedule_missing_from_ms(
    const struct schedule *schedule, const struct schedule_facts *facts, enum schedule_task task)
{
    const struct schedule_missing *missing = &schedule->missing;
    uint64_t from_ms = 0;

    if (facts->is_paused || facts->must_wait || schedule->look.found.is_locked) {
        return TIME_NEVER;
    }
    if (task == SCHEDULE_BACKUP && backups_newest(&schedule->look.found) != NULL) {
        from_ms = schedule->node.primary_ms + schedule_in_step(facts, SETTLE_MS);
    }
    if (missing->tries > 0) {
        const uint64_t pause_ms = schedule_back_off(missing->tries, RETRY_MAX_MS);

        from_ms = u64_max(from_ms, missing->tried_ms + schedule_in_step(facts, pause_ms));
    }
    return from_ms;
}

/* --- The task --- */

/* If its options could not be read, only pgBackRest knows whether anything may expire. But it knows
 * neither keep_days nor which backup is sound. */
static bool leaves_expiry_to_program(
    const struct schedule *schedule, const struct schedule_facts *facts)
{
    return !schedule->survey.program.expires && facts->conf->keep_days == 0 &&
           !schedule_plan_expiry(schedule, facts).keeps_diffs;
}

static const char *find_reason(
    const struct schedule *schedule, const struct schedule_facts *facts, bool is_repair)
{
    if (is_repair) {
        return "repair";
    }
    if (schedule_expects_gap(schedule, facts)) {
        return "gap";
    }
    return schedule->missing.expires ? "schedule" : NULL;
}

static void begin_backup(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;
    const struct schedule_facts *facts = turn->facts;
    const bool is_full = backups_want_full(&schedule->look.found, facts->conf, facts->now_wall_ms);
    const bool is_repair = !is_full && is_repair_due(schedule, facts);
    const bool may_expire = !is_repair && schedule_may_expire(schedule, facts);
    struct backups_order order = {
        .program = &schedule->survey.program,
        .server = facts->server,
        .processors = facts->processors,
        .is_full = is_full || is_repair,
        .expires = may_expire && leaves_expiry_to_program(schedule, facts),
        .archiver_fails = facts->answer->archiver_fails,
        .cluster = facts->cluster,
        .node = facts->node,
        .notes = &schedule->look.found,
        .tablespace_wall_ms = schedule_tablespace_wall_ms(schedule),
    };

    schedule->missing.expires = may_expire && order.program->expires;
    order.reason = find_reason(schedule, facts, is_repair);
    if (order.expires) {
        schedule->chores.cause = SCHEDULE_BY_RETENTION;
    }
    schedule->missing.begun_lsn = facts->written_lsn;
    schedule->missing.repeats = is_repeat_due(schedule, facts);
    text_copy_cut(schedule->missing.gap, sizeof schedule->missing.gap, facts->gap);
    schedule_say(
        turn, SCHEDULE_LOG_INFO, "pgBackRest is starting a %s backup%s",
        order.is_full ? "full" : "differential",
        is_repair ? ", because the repository is damaged" : "");
    backups_call_backup(&turn->update->call, facts->conf, &order);
}

void schedule_begin_missing(const struct schedule_turn *turn, enum schedule_task task)
{
    if (task == SCHEDULE_BACKUP) {
        begin_backup(turn);
    } else {
        backups_call_stanza(
            &turn->update->call, turn->facts->conf, &turn->facts->server, schedule_task_name(task));
        turn->update->hides = turn->facts->others;
    }
    schedule_begin(turn, task);
}

/* A gap in older WAL leaves the backup sound, and it is the one that ends that gap. */
static bool has_lost_its_wal(
    const struct schedule_missing *missing, const struct schedule_facts *facts)
{
    uint32_t timeline = 0;

    return !text_equal(facts->gap, missing->gap) && wal_segment_timeline(facts->gap, &timeline) &&
           timeline == facts->timeline &&
           backups_segment_lsn(facts->gap, facts->segment_bytes) > missing->begun_lsn;
}

void schedule_end_futile_backup(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;

    if (schedule->running.task != SCHEDULE_BACKUP || schedule->running.is_stale ||
        !has_lost_its_wal(&schedule->missing, turn->facts)) {
        return;
    }
    schedule_say(
        turn, SCHEDULE_LOG_WARNING,
        "the backup is aborted, because WAL that it needs was dropped; the next one starts when "
        "the repository responds");
    turn->update->kills = true;
    schedule->running.is_stale = true;
    schedule->chores.is_verify_stale = true;
    schedule_retry_chores(&schedule->chores);
    schedule->look.is_current = false;
    schedule->missing.tries++;
    schedule->missing.tried_ms = turn->facts->now_ms;
}

static void end_backup(struct schedule *schedule)
{
    struct schedule_chores *chores = &schedule->chores;

    memcpy(schedule->missing.gap_done, schedule->missing.gap, sizeof schedule->missing.gap);
    schedule->missing.has_repeated = schedule->missing.repeats;
    schedule_retry_chores(chores);
    chores->has_verified &= chores->wants_expiry;
    chores->wants_expiry |= schedule->missing.expires;
}

void schedule_end_missing(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    struct schedule_missing *missing = &turn->schedule->missing;

    turn->schedule->look.is_current = false;
    missing->tries++;
    missing->tried_ms = turn->facts->now_ms;
    missing->failure[0] = '\0';
    if (result->exit_code == BACKUPS_EXIT_LOCKED && missing->tries == 1) {
        return; /* Somebody has just begun a backup by hand. */
    }
    if (result->failure[0] != '\0') {
        missing->failed = task;
        text_copy_short(missing->failure, sizeof missing->failure, result->failure);
        schedule_say(
            turn, SCHEDULE_LOG_WARNING, "pgBackRest's %s failed and will be retried: %s",
            schedule_task_name(task), result->failure);
        return;
    }
    schedule_say(turn, SCHEDULE_LOG_INFO, "pgBackRest's %s succeeded", schedule_task_name(task));
    turn->update->has_written = true;
    if (task == SCHEDULE_BACKUP) {
        end_backup(turn->schedule);
    }
}
