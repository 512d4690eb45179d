#include "backup/plan.h"

#include "backup/line.h"
#include "base/number.h"
#include "base/time.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

struct planner {
    const struct backups_source *source;
    const struct backups_target *target;
    uint64_t wall_ms; /* Of the target; UINT64_MAX if that is no time. */
    uint32_t count;   /* Only this many backups count, from the oldest one on. */
    bool wants_sound_pages;
    struct backups_plan plan;
};

static uint64_t lsn_of(const struct planner *planner, const char *segment)
{
    return backups_segment_lsn(segment, planner->source->backups->segment_bytes);
}

static struct backups_reach reach_of(
    const struct planner *planner, const struct backups_item *backup, uint64_t last_lsn)
{
    const struct backups_plan *plan = &planner->plan;

    backups_source_list(planner->source, 0, lsn_of(planner, backup->start_segment), last_lsn);
    return backups_reach(
        planner->source->archive, backup, plan->timeline, plan->history, !plan->lacks_history);
}

/* --- The backup --- */

/* A copy may have used the number of one of our timelines, at other positions. */
static bool is_on_line(const struct planner *planner, const struct backups_item *backup)
{
    const struct backups_plan *plan = &planner->plan;

    if (backup->system_id != planner->source->system_id ||
        backup->major != planner->source->major ||
        !backups_lead_to(backup, plan->timeline, plan->history)) {
        return false;
    }
    return backup->start_lsn == 0 ||
           wal_history_timeline(plan->history, backup->start_lsn, plan->timeline) >=
               backup->timeline;
}

static bool is_foreign(const struct planner *planner, const struct backups_item *backup)
{
    const struct backups_source *source = planner->source;
    const struct backups_item *own;

    if (planner->target->timeline != 0 || backup->cluster == 0 ||
        backup->cluster == source->cluster) {
        return false;
    }
    own = backups_oldest_own(source->backups, source->cluster);
    return own != NULL && own < backup;
}

static bool is_usable(const struct planner *planner, const struct backups_item *backup)
{
    const struct backups_target *target = planner->target;

    if (backup->is_broken || (planner->wants_sound_pages && backup->has_bad_pages) ||
        (target->kind == BACKUPS_TO_LSN && backup->stop_lsn > target->lsn) ||
        is_foreign(planner, backup) || !is_on_line(planner, backup)) {
        return false;
    }
    return planner->source->archive == NULL ||
           reach_of(planner, backup, lsn_of(planner, backup->stop_segment)).is_consistent;
}

static bool is_early_enough(const struct planner *planner, const struct backups_item *backup)
{
    return backups_first_wall_ms(backup) <= planner->wall_ms;
}

/* The newest backup of the line that ends before the target, or else its oldest one, or NULL. */
static const struct backups_item *choose_backup(const struct planner *planner)
{
    const struct backups_item *items = planner->source->backups->items;

    for (uint32_t i = planner->count; i > 0; i--) {
        if (is_early_enough(planner, &items[i - 1]) && is_usable(planner, &items[i - 1])) {
            return &items[i - 1];
        }
    }
    for (uint32_t i = 0; i < planner->count; i++) {
        if (!is_early_enough(planner, &items[i]) && is_usable(planner, &items[i])) {
            return &items[i];
        }
    }
    return NULL;
}

/* --- The line --- */

static void take_timeline(struct planner *planner, uint32_t timeline)
{
    struct backups_plan *plan = &planner->plan;
    const char *history = backups_source_history(planner->source, timeline);

    plan->timeline = timeline;
    plan->lacks_history = history == NULL;
    plan->history = history == NULL ? "" : history;
}

/* A time means the data that the cluster served then, even if a restore has given them up. */
static void take_line_of_time(struct planner *planner, uint32_t present)
{
    struct backups_plan *plan = &planner->plan;
    struct backups_left left;

    take_timeline(planner, present);
    left = line_at(plan->history, present, planner->wall_ms);
    if (left.timeline != present) {
        plan->abandoned = left.timeline;
        plan->until_wall_ms = u64_min(plan->until_wall_ms, left.wall_ms);
        plan->end_lsn = left.end_lsn;
        plan->is_cut = false;
        take_timeline(planner, left.timeline);
    }
    plan->backup = choose_backup(planner);
}

/* Archiving may begin on any timeline, and PostgreSQL archives no history from before. Only its own
 * backups lead into such a timeline, so an earlier time lies on the line before it. */
static void go_back_before_missing_history(struct planner *planner)
{
    struct backups_plan *plan = &planner->plan;

    while (plan->lacks_history &&
           (plan->backup == NULL || !is_early_enough(planner, plan->backup))) {
        const uint32_t before = line_find_last(planner->source, plan->timeline - 1);

        if (before == 0) {
            return;
        }
        if (plan->backup != NULL) {
            plan->until_wall_ms =
                u64_min(plan->until_wall_ms, backups_first_wall_ms(plan->backup) - 1);
        }
        plan->is_cut = true;
        take_line_of_time(planner, before);
    }
}

/* A copy may have archived under the number of one of our timelines. pgBackRest then keeps the
 * segment that came first, and the history that came last. True if the line has become shorter. */
static bool cut_before_twin(struct planner *planner)
{
    const struct backups_source *source = planner->source;
    struct backups_plan *plan = &planner->plan;
    const char *rest = plan->history;

    if (source->is_twin == NULL || plan->backup == NULL) {
        return false;
    }
    for (struct pg_position end; history_next_end(&rest, &end);) {
        const uint32_t next = wal_history_timeline(plan->history, end.lsn, plan->timeline);

        if (end.timeline < plan->timeline && next >= plan->backup->timeline &&
            source->is_twin(source->owner, (struct pg_position){next, end.lsn})) {
            plan->twin = next;
            plan->is_cut = true;
            take_timeline(planner, end.timeline);
            return true;
        }
    }
    return false;
}

static void find_line(struct planner *planner)
{
    take_line_of_time(planner, planner->plan.present);
    if (planner->target->kind == BACKUPS_TO_TIME) {
        go_back_before_missing_history(planner);
    }
    while (cut_before_twin(planner)) {
        planner->plan.backup = choose_backup(planner);
    }
}

static uint32_t find_highest(const struct backups_source *source)
{
    uint64_t highest = u64_max(source->present, source->node_end.timeline);

    highest = line_highest(source->backups, (uint32_t)highest);
    for (uint32_t i = 0; source->archive != NULL && i < source->archive->history_count; i++) {
        highest = u64_max(highest, source->archive->histories[i]);
    }
    return (uint32_t)highest;
}

/* --- The WAL from the backup to the target --- */

/* Replay reads nothing behind this LSN, so that need not be listed. It ends at the first commit
 * after the target, which is why one more folder is added. */
static uint64_t find_last_needed_lsn(const struct planner *planner)
{
    const struct backups *backups = planner->source->backups;

    if (planner->source->list == NULL) {
        return UINT64_MAX;
    }
    if (planner->target->kind == BACKUPS_TO_LSN) {
        return time_add(planner->target->lsn, BACKUPS_FOLDER_BYTES);
    }
    for (const struct backups_item *later = planner->plan.backup + 1;
         later < backups->items + backups->count; later++) {
        if (later->start_wall_ms > planner->wall_ms && is_on_line(planner, later)) {
            return lsn_of(planner, later->stop_segment) + BACKUPS_FOLDER_BYTES;
        }
    }
    return UINT64_MAX;
}

static void find_reach(struct planner *planner)
{
    const struct backups_source *source = planner->source;
    const uint32_t segment_bytes = source->backups->segment_bytes;
    const uint64_t last_lsn = find_last_needed_lsn(planner);
    struct backups_plan *plan = &planner->plan;
    struct backups_reach *reach = &plan->reach;

    *reach = reach_of(planner, plan->backup, last_lsn);
    if (!reach->has_gap &&
        reach->end.lsn <= last_lsn) { /* Only later WAL tells a gap from the end. */
        *reach = reach_of(planner, plan->backup, UINT64_MAX);
    }
    reach->has_gap = (reach->has_gap || plan->is_cut) && reach->end.lsn <= last_lsn;
    if (planner->target->kind == BACKUPS_TO_LATEST) {
        reach->has_gap |= plan->timeline == plan->present && reach->end.lsn <= source->written_lsn;
        plan->least_lsn = reach->end.lsn - segment_bytes;
    }
    if (plan->end_lsn != 0 && reach->end.lsn >= plan->end_lsn && !plan->is_cut) {
        plan->closing_lsn = (plan->end_lsn - 1) / segment_bytes * segment_bytes;
    } else if (plan->abandoned != 0 && reach->end.lsn <= last_lsn) {
        reach->has_gap = true; /* The rest of that line will never come. */
    }
}

static bool is_before_gap(struct planner *planner)
{
    const struct backups_target *target = planner->target;
    struct backups_plan *plan = &planner->plan;

    if (planner->wall_ms == backups_first_wall_ms(plan->backup) ||
        (target->kind == BACKUPS_TO_LSN && target->lsn < plan->reach.end.lsn)) {
        return true;
    }
    plan->commit_us = planner->source->find_commit_us(planner->source->owner, plan);
    if (target->kind != BACKUPS_TO_TIME) {
        return false;
    }
    if (plan->commit_us == 0) {
        return planner->wall_ms <= plan->reach.arrived_wall_ms;
    }
    return target->wall_us <= plan->commit_us;
}

static enum backups_verdict judge(struct planner *planner)
{
    const struct backups_plan *plan = &planner->plan;

    if (plan->backup == NULL) {
        return plan->lacks_history ? BACKUPS_NO_HISTORY : BACKUPS_NO_BACKUP;
    }
    if (!is_early_enough(planner, plan->backup)) {
        return BACKUPS_TOO_EARLY;
    }
    if (planner->source->archive == NULL) {
        return BACKUPS_RESTORES;
    }
    find_reach(planner);
    return !plan->reach.has_gap || is_before_gap(planner) ? BACKUPS_RESTORES : BACKUPS_GAP;
}

/* Changes the plan only if a backup with sound pages reaches the target. */
static bool take_sound_backup(struct planner *planner)
{
    struct planner sound = *planner;

    sound.wants_sound_pages = true;
    sound.plan.backup = choose_backup(&sound);
    if (judge(&sound) != BACKUPS_RESTORES) {
        return false;
    }
    planner->plan = sound.plan;
    return true;
}

/* --- The whole plan --- */

static enum backups_verdict make_plan(struct planner *planner)
{
    const struct backups_target *target = planner->target;
    struct backups_plan *plan = &planner->plan;

    if (target->timeline == 0 && plan->present == 0) {
        plan->present = line_find_last(planner->source, UINT32_MAX);
        /* A time is reached only on a timeline that was written to afterwards, but each has an
         * end. */
        if (plan->present < plan->highest && target->kind == BACKUPS_TO_LATEST) {
            return BACKUPS_BRANCHES;
        }
    }
    if (target->timeline == 0) {
        find_line(planner);
    } else {
        take_timeline(planner, target->timeline);
        plan->backup = choose_backup(planner);
    }
    if (target->avoids_bad_pages && plan->backup != NULL && plan->backup->has_bad_pages) {
        plan->bad_pages = plan->backup;
        if (take_sound_backup(planner)) {
            return BACKUPS_RESTORES;
        }
    }
    return judge(planner);
}

static uint32_t count_before(const struct backups *backups, const char *label)
{
    for (uint32_t i = 0; i < backups->count && label != NULL; i++) {
        if (text_equal(backups->items[i].label, label)) {
            return i;
        }
    }
    return backups->count;
}

struct backups_plan backups_plan(
    const struct backups_source *source, const struct backups_target *target)
{
    struct planner planner = {
        .source = source,
        .target = target,
        .wall_ms = target->kind == BACKUPS_TO_TIME ? target->wall_us / 1000 : UINT64_MAX,
        .count = count_before(source->backups, target->before_label),
        .plan.present = source->present,
        .plan.highest = find_highest(source),
        .plan.history = "",
        .plan.until_wall_ms = UINT64_MAX,
    };

    planner.plan.verdict = make_plan(&planner);
    return planner.plan;
}

/* A segment may arrive long after its last commit, so its time promises nothing. */
uint64_t backups_plan_last_wall_ms(
    const struct backups_source *source, const struct backups_plan *plan)
{
    uint64_t commit_wall_ms;

    if (plan->closing_lsn != 0 && !plan->reach.has_gap) {
        return plan->until_wall_ms;
    }
    commit_wall_ms = source->find_commit_us(source->owner, plan) / 1000;
    return u64_min(
        u64_max(commit_wall_ms, backups_first_wall_ms(plan->backup)), plan->until_wall_ms);
}
