/*
 * Each file of the served history is in the archive, or waits on a node that will send it, or lies
 * in a gap that was told. And no planned change makes a gap.
 *
 * The simulator keeps its own list of what the archive lacks. Of a daemon it reads only what others
 * see: its status, its findings, and the gap that it notes.
 */
#include "tests/years/check_archive.h"

#define DEBTS_MAX   1024
#define START_MS    (5 * SECOND)  /* By then the status of a new primary names a file. */
#define PROGRESS_MS (15 * MINUTE) /* An archive that works gets a file within this time. */

/* A file of the served history that the archive lacks, and that lies in no gap. */
static struct debt {
    struct wal_name name;
    bool has_met_failure; /* A primary was lost since it was written, or it was given up. */
    uint64_t handed_ms;   /* The last planned change of primary since then; 0: there was none. */
    const char *excuse;   /* The daemon has taken it for archived, and could not know better. */
} debts[DEBTS_MAX];
static uint32_t debt_count;

static uint64_t arrived_ms;         /* The last file has arrived then. */
static uint64_t troubled_ms;        /* The archive has last been slow or out of order then. */
static uint64_t blocked_ms;         /* No file could arrive then. */
static struct pg_position last_gap; /* No backup has begun behind this gap; or none. */
static struct wal_name last_given_up;
static enum change last_change;
static bool was_behind; /* The archive was in trouble when the primary stopped for that change. */
static bool
    was_busy; /* Clients have ended a segment between the drain and the stop of that change. */

static struct debt *find(struct wal_name name)
{
    for (uint32_t i = 0; i < debt_count; i++) {
        if (wal_compare(debts[i].name, name) == 0) {
            return &debts[i];
        }
    }
    return NULL;
}

static void drop(struct debt *debt)
{
    *debt = debts[--debt_count];
}

static void note_harm(void)
{
    world.truth.harmed_ms = world.truth.changed_ms = world.truth.troubled_ms = now_ms();
}

bool check_is_served(struct wal_name name)
{
    const struct timeline *timelines = world.cluster.timelines;
    uint32_t timeline = world.cluster.server.at.timeline;

    if (name.begin.lsn != 0) {
        return !name.is_partial &&
               cluster_timeline_at(timeline, name.begin.lsn + SEGMENT_BYTES - 1) ==
                   name.begin.timeline;
    }
    while (timeline > name.begin.timeline) {
        timeline = timelines[timeline].parent;
    }
    return timeline == name.begin.timeline;
}

/* --- What the archive needs, and gets --- */

void check_owe(struct wal_name name)
{
    ASSERT(debt_count < DEBTS_MAX);
    if (debt_count == 0) {
        blocked_ms = now_ms();
    }
    debts[debt_count++] = (struct debt){.name = name};
}

void check_forgive_all(void)
{
    debt_count = 0;
    last_gap = (struct pg_position){0};
}

bool check_has_debts(void)
{
    return debt_count > 0;
}

bool check_is_owed(struct wal_name name)
{
    return find(name) != NULL && check_is_served(name);
}

bool check_is_excused(struct wal_name name)
{
    const struct debt *debt = find(name);

    return debt != NULL && debt->excuse != NULL;
}

bool check_has_backlog(void)
{
    for (uint32_t i = 0; i < debt_count; i++) {
        const struct pg_position begin = debts[i].name.begin;

        if (begin.lsn == 0 || begin.timeline != world.cluster.server.at.timeline) {
            return true;
        }
    }
    return false;
}

void check_arrival(const struct wal_file *file)
{
    struct debt *debt = find(file->name);

    if (is_segment(file->name) && check_is_served(file->name) &&
        file->end_lsn != file->name.begin.lsn + SEGMENT_BYTES) {
        fail("the archive gets %s, and this copy is not whole", wal_print(file->name));
    }
    if (is_segment(file->name) && !check_is_served(file->name)) {
        world.truth.branched_ms = now_ms();
        world.truth.branched_wall_ms = now_wall_ms();
    }
    arrived_ms = now_ms();
    if (debt != NULL) {
        drop(debt);
    }
}

void check_note_backup(struct pg_position start)
{
    if (wal_compare((struct wal_name){.begin = start}, (struct wal_name){.begin = last_gap}) >= 0) {
        last_gap = (struct pg_position){0};
    }
    check_end_of_backup(start);
}

/* --- Marks and gaps --- */

/* Without a restore_command nothing proves that the archive has a file that it refuses. */
static const char *excuse_refusal(const struct fake_node *node, struct wal_name name)
{
    if (!site.has_user_command || site.has_restore_command) {
        return NULL;
    }
    if (archive_has_orphan(name)) {
        return "excuse: without a restore_command, half a file passes for a whole one";
    }
    if (node->refused_ms != 0 && node->archiver.archived_ms >= node->refused_ms &&
        now_ms() < node->archiver.archived_ms + MINUTE) {
        return "excuse: without a restore_command, an archive that has just failed seems to refuse";
    }
    return NULL;
}

void check_mark(const struct fake_node *node, const struct wal_file *file)
{
    struct debt *debt = find(file->name);

    if (!site.has_user_command && world.cluster.archives && file->mark == MARK_READY &&
        is_segment(file->name) && check_is_served(file->name) && !archive_has_got(file->name)) {
        fail(
            "%s takes the mark off %s, which the archive lacks", node->name, wal_print(file->name));
    }
    if (debt != NULL && debt->excuse == NULL && node == site.primary) {
        debt->excuse = excuse_refusal(node, file->name);
    }
}

void check_note_given_up(struct wal_name name)
{
    struct debt *debt = find(name);

    last_given_up = name;
    if (debt != NULL) {
        debt->has_met_failure = true;
    }
}

/* The next primary had this file, but no mark kept it there. */
static void judge_late_loss(const struct debt *debt)
{
    if (debt->handed_ms == 0 || debt->has_met_failure || archive_has_orphan(debt->name)) {
        return;
    }
    if (troubled_ms + MINUTE < debt->handed_ms) {
        fail(
            "%s is lost after a planned change, although the archive works", wal_print(debt->name));
    }
    tally("excuse: after a planned change the archive stays behind for more than wal_keep_size");
}

/* "The archive may lack" is true if the node cannot find out. */
static void judge_suspicion(struct fake_node *node, struct wal_name gap)
{
    if (wal_find(node, gap) == NULL) {
        tally("excuse: a gap is suspected, because the node has removed a file that is archived");
    } else if (wal_compare(gap, last_given_up) == 0) {
        tally("excuse: a file is given up that an earlier primary has archived");
    } else if (archive_fetch(gap) == NULL || site.hangs) {
        tally("excuse: a gap is suspected, because a file that is refused cannot be fetched");
    } else {
        fail("%s tells of a gap up to %s, and there is none", node->name, wal_print(gap));
    }
}

void check_gap(struct fake_node *node, struct pg_position gap)
{
    const struct wal_name name = {.begin = gap};
    bool is_true = !archive_has_got(name);

    for (uint32_t i = debt_count; i > 0; i--) {
        if (wal_compare(debts[i - 1].name, name) <= 0) {
            tally("check: a file that is lost lies in a gap that was told");
            judge_late_loss(&debts[i - 1]);
            drop(&debts[i - 1]);
            is_true = true;
        }
    }
    if (check_remember_gap(node, gap) && !is_true) {
        judge_suspicion(node, name);
    }
    if (is_true && wal_compare(name, (struct wal_name){.begin = last_gap}) > 0) {
        last_gap = gap;
    }
    note_harm();
}

/* --- Changes of primary --- */

void check_hand_over(enum change change, bool has_written)
{
    was_busy = has_written;
    was_behind = now_ms() < troubled_ms + MINUTE;
    last_change = change;
}

/* The successor lacks this file. */
static void judge_planned_loss(const struct fake_node *node, struct debt *debt)
{
    if (last_gap.timeline != 0) {
        tally("excuse: a planned change loses WAL behind a gap, which no restore could use");
    } else if (last_change != CHANGE_SWITCHOVER && was_behind) {
        tally("excuse: a daemon that is told to stop goes ahead, although the archive is behind");
    } else if (debt->handed_ms != 0) {
        judge_late_loss(debt);
    } else if (debt->name.begin.lsn < node->cloned_lsn) {
        tally("excuse: the successor was cloned while the archive was behind");
    } else if (was_busy && was_behind) {
        tally("excuse: clients write more than wal_keep_size covers after the drain");
    } else {
        fail("a planned change leaves %s without %s", node->name, wal_print(debt->name));
    }
    debt->has_met_failure = true;
}

void check_promotion(struct fake_node *node, bool is_planned)
{
    if (node->heard_gap.timeline != 0) {
        tally("check: the next primary goes on telling of a gap");
        (void)check_remember_gap(node, node->heard_gap);
    }
    for (uint32_t i = debt_count; i > 0; i--) {
        struct debt *debt = &debts[i - 1];

        if (!check_is_served(debt->name)) {
            drop(debt);
        } else if (debt->name.begin.timeline == node->at.timeline) {
            continue;
        } else if (!node->has_heard) {
            debt->excuse =
                "excuse: a new copy is promoted before it has noted what the archive lacks";
            debt->has_met_failure = true;
        } else if (!is_planned) {
            debt->has_met_failure = true;
        } else if (!debt->has_met_failure && wal_find(node, debt->name) == NULL) {
            judge_planned_loss(node, debt);
        } else {
            debt->handed_ms = now_ms();
        }
    }
}

void check_refusal(const struct fake_node *node, enum change change)
{
    if (change != CHANGE_SWITCHOVER || debt_count + node->wal.ready_count == 0) {
        fail("%s refuses a planned change, and no WAL is at stake", node->name);
    }
}

/* Some segment waits on this node, and the archive needs it. */
static bool holds_debt(struct fake_node *node)
{
    for (uint32_t i = 0; i < debt_count; i++) {
        const struct wal_file *file = wal_find(node, debts[i].name);

        if (file != NULL && file->mark == MARK_READY && !archive_has_orphan(file->name)) {
            return true;
        }
    }
    return false;
}

static bool may_send_alone(void)
{
    return world.cluster.archives && (!site.has_user_command || site.hands_over);
}

void check_last_stop(struct fake_node *node, uint64_t begun_ms)
{
    const bool has_orphan = archiver_is_stuck(node);

    node->owes_last_wal =
        may_send_alone() && site.restarts_daemon && !has_orphan && !site.is_command_empty;
    if (may_send_alone() && !site.restarts_daemon && troubled_ms + MINUTE < begun_ms) {
        tally("check: the last node archives all before its daemon ends");
        if (holds_debt(node) && !has_orphan) {
            fail("the daemon of %s ends, and leaves WAL that the archive would take", node->name);
        }
    }
}

/* --- At each step --- */

/* The archiver sends a file that waits. For any other one the status must promise it. */
static void check_sender(struct fake_node *primary, struct debt *debt)
{
    const struct wal_name oldest = {.begin = primary->shown.oldest};
    const struct wal_file *file = wal_find(primary, debt->name);

    if ((file != NULL && file->mark == MARK_READY) ||
        (oldest.begin.timeline != 0 && wal_compare(oldest, debt->name) <= 0)) {
        return;
    }
    if (debt->excuse == NULL) {
        fail("nobody will send %s, and nobody has told of a gap", wal_print(debt->name));
    }
    happen(debt->excuse);
    note_harm();
    drop(debt);
}

/* A last node that was restarted has left its WAL to its next start. */
static bool sends_alone(struct fake_node *node)
{
    return node->owes_last_wal && node->has_daemon && holds_debt(node) && !archiver_is_stuck(node);
}

static void check_progress(void)
{
    const struct fake_node *primary = site.primary;
    bool has_sender = primary != NULL && !archiver_is_stuck(primary);

    EACH_NODE (node) {
        node->owes_last_wal = node->owes_last_wal && primary == NULL;
        has_sender |= sends_alone(node);
    }
    if (!has_sender || !archive_works() || site.hangs || site.is_command_empty) {
        blocked_ms = now_ms();
    }
    if (debt_count > 0 && now_ms() > u64_max(blocked_ms, arrived_ms) + PROGRESS_MS) {
        fail("the archive works, and %s does not get there", wal_print(debts[0].name));
    }
}

/* The schedule takes all files from the oldest one on for on their way, even those of a gap. */
static bool hides_hole(struct pg_position oldest)
{
    return oldest.timeline != 0 &&
           (oldest.timeline < world.cluster.server.at.timeline ||
            wal_compare((struct wal_name){.begin = oldest}, (struct wal_name){.begin = last_gap}) <=
                0);
}

void check_watch_archive(void)
{
    if (site.primary != NULL && hides_hole(site.primary->shown.oldest)) {
        world.truth.changed_ms = now_ms();
    }
    if (!archive_works() || site.is_slow || site.hangs || site.is_command_empty) {
        troubled_ms = now_ms();
    }
    EACH_NODE (node) {
        troubled_ms = archiver_is_stuck(node) ? now_ms() : troubled_ms;
    }
    if (!archive_works() || site.hangs || site.is_command_empty || site.primary == NULL) {
        check_progress();
    }
}

void check_debts(void)
{
    struct fake_node *primary = site.primary;

    if (debt_count == 0) {
        return;
    }
    tally("check: each file is archived, on its way, or in a gap that was told");
    check_progress();
    if (primary == NULL ||
        (primary->shown.oldest.timeline == 0 && now_ms() < primary->changed_ms + START_MS)) {
        return;
    }
    for (uint32_t i = debt_count; i > 0; i--) {
        check_sender(primary, &debts[i - 1]);
    }
}
