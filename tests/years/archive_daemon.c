/*
 * Drives the core backup/archive/ of each node, as pgctl/local/archive/ does.
 */
#include "tests/years/archive_daemon.h"

#include <string.h>

#include "backup/archive/state.h"
#include "tests/years/check_archive.h"
#include "tests/years/offsite.h"

#define HASTE_MS      (5 * SECOND)
#define LOCK_MS       (10 * SECOND)
#define EXIT_KILLED   137
#define TASKS_AT_ONCE 5000 /* More tasks in one moment are a circle. */

struct lane {
    struct archive_task task;
    uint64_t end_ms;
    uint64_t limit_ms;
    bool is_killed;
    bool meets_lock;
    struct push push;
};

static struct daemon {
    struct archive core;
    struct archive_action action;
    struct lane lanes[ARCHIVE_LANES];
    uint32_t task_count;
    enum archive_verdict verdict;
    uint64_t wake_ms;
    bool is_closing;
    char gap[WAL_SEGMENT_NAME_SIZE];
} daemons[NODE_COUNT];

static const struct wal_shape shape = {.segment_bytes = SEGMENT_BYTES};

static struct daemon *daemon_of(const struct fake_node *node)
{
    return &daemons[node - nodes];
}

static struct archive_facts collect_facts(const struct fake_node *node)
{
    const bool answers = node->role == ROLE_PRIMARY || node->role == ROLE_STANDBY;

    return (struct archive_facts){
        .data_dir_id = node->data_dir_id,
        .shape = shape,
        .control_timeline = node->redo_timeline,
        .start_id = node->start_id,
        .position = node->at,
        .end_lsn = node->at.lsn,
        .keep_bytes = bytes_of(site.kept_segments),
        .is_primary = node->role == ROLE_PRIMARY,
        .was_primary = node->role == ROLE_DOWN && node->was_primary,
        .is_gone = node->role == ROLE_DOWN,
        .answers = answers,
        .follows = node->follows,
        .switches_without_command = true,
        .call_id = node->archiver.push.runs ? node->archiver.push.begun_ms : 0,
        .repositories = offsite_several(node),
        .has_auto_backup = world.conf.stanza != NULL,
        .are_backups_off = world.conf.stanza == NULL,
        .allows_gap = world.conf.allow_gap,
        .hands_over = site.hands_over,
        .is_paused = world.is_paused,
        .is_in_haste = site.primary == NULL && now_ms() < site.lost_ms + HASTE_MS,
        .awaits_stanza = archive_awaits_stanza(),
        .checkpoint_runs = node->forced_ms != 0,
        .misses_member = misses_member(node),
        .is_full = node->role == ROLE_DOWN && !postgres_can_start(node),
        .has_settled_files = true,
        .action = daemon_of(node)->action,
    };
}

/* --- Updates --- */

static bool is_inherited(const struct fake_node *node, struct pg_position gap)
{
    return gap.timeline == node->heard_gap.timeline && gap.lsn == node->heard_gap.lsn;
}

static void take_note(struct fake_node *node, const struct archive_note *note)
{
    struct daemon *daemon = daemon_of(node);
    struct pg_position gap = {0};

    node->shown.oldest = note->oldest;
    if (strcmp(daemon->gap, note->gap) == 0) {
        return;
    }
    memcpy(daemon->gap, note->gap, sizeof daemon->gap);
    if (note->gap[0] != '\0' && !wal_file_parse(note->gap, shape, &gap.timeline, &gap.lsn)) {
        fail("%s notes the gap \"%s\", which is no file", node->name, note->gap);
    }
    node->shown.gap = gap;
    if (gap.timeline != 0 && !is_inherited(node, gap)) {
        check_gap(node, gap);
        pulse_quicken();
    }
}

static void take_topic(struct fake_node *node, const struct archive_topic *topic)
{
    bool *has = node->shown.has;

    for (uint32_t i = 0; i < topic->count; i++) {
        const struct archive_finding *told = &topic->findings[i];
        struct finding finding;

        if (!has[told->code]) {
            finding_make(&finding, told->code, told->argument);
            tell("%s: finding %s", node->name, finding.text);
        }
    }
    for (uint32_t i = 0; i < node->shown.count;) {
        if (finding_topic_of(node->shown.codes[i]) == topic->topic) {
            has[node->shown.codes[i]] = false;
            node->shown.codes[i] = node->shown.codes[--node->shown.count];
        } else {
            i++;
        }
    }
    for (uint32_t i = 0; i < topic->count; i++) {
        ASSERT(node->shown.count < ARRAY_SIZE(node->shown.codes));
        node->shown.codes[node->shown.count++] = topic->findings[i].code;
        has[topic->findings[i].code] = true;
        check_finding(node, topic->findings[i].code);
    }
}

static bool holds_lock(const struct push *push, struct wal_name name)
{
    return push->runs && wal_compare(push->file.name, name) == 0 &&
           push_end_ms(push) > now_ms() + LOCK_MS;
}

static void begin_relay(struct fake_node *node, struct lane *lane)
{
    const struct lane *offer = &daemon_of(node)->lanes[ARCHIVE_LANE_BACKLOG];
    const struct wal_name name = archive_tasks_name(&lane->task);

    lane->meets_lock = holds_lock(&offer->push, name) && offer->limit_ms > now_ms() + LOCK_MS;
    if (holds_lock(&node->archiver.push, name) &&
        lane->task.ends_call == node->archiver.push.begun_ms) {
        if (node->archiver.push.begun_ms + 30 * SECOND > now_ms() || world.is_paused) {
            fail("%s kills a call of the archiver without need", node->name);
        }
        happen("daemon: it kills a call of the archiver that hangs");
        push_kill(&node->archiver.push);
    } else {
        lane->meets_lock |= holds_lock(&node->archiver.push, name);
    }
    if (lane->meets_lock) {
        lane->end_ms += LOCK_MS;
    } else if (lane->task.repository == 2 && (site.hangs || site.is_slow)) {
        lane->end_ms = site.hangs ? NEVER : now_ms() + site.push_ms;
    }
}

static void begin_task(struct fake_node *node, const struct archive_task *task)
{
    struct daemon *daemon = daemon_of(node);
    struct lane *lane = &daemon->lanes[task->lane];
    const struct wal_file *file;

    ASSERT(lane->task.kind == ARCHIVE_NOTHING);
    daemon->task_count++;
    *lane = (struct lane){.task = *task, .end_ms = now_ms(), .limit_ms = NEVER};
    if (storm_is_under_way() && one_in(8)) {
        lane->end_ms += draw(1, 200);
    }
    if (task->limit_ms != 0) {
        lane->limit_ms = now_ms() + task->limit_ms;
    }
    file = task->kind == ARCHIVE_PUSH ? wal_find(node, archive_tasks_name(task)) : NULL;
    if (file != NULL) {
        push_begin(&lane->push, file);
    }
    if (task->kind == ARCHIVE_RELAY) {
        begin_relay(node, lane);
    }
}

static void step(struct fake_node *node, struct archive_event event)
{
    struct daemon *daemon = daemon_of(node);
    const struct archive_facts facts = collect_facts(node);
    struct archive_update update;

    event.facts = &facts;
    archive_step(&daemon->core, &event, now_ms(), &update);
    for (uint32_t i = 0; i < update.message_count; i++) {
        tell("%s: %s", node->name, update.messages[i].text);
    }
    take_note(node, &update.note);
    for (uint32_t i = 0; i < update.topic_count; i++) {
        take_topic(node, &update.topics[i]);
    }
    for (uint32_t i = 0; i < ARCHIVE_LANES; i++) {
        if (update.kills_ms[i] != 0) {
            daemon->lanes[i].limit_ms = now_ms() + update.kills_ms[i];
            daemon->lanes[i].is_killed = update.kills_ms[i] == ARCHIVE_AT_ONCE;
        }
    }
    archive_tasks_drop_marks(node, update.drops);
    if (update.begins_checkpoint) {
        checkpoint_force(node);
    }
    if (update.verdict == ARCHIVE_REFUSE) {
        tell("%s refuses: %s", node->name, update.refusal);
    }
    if (update.verdict != ARCHIVE_NO_VERDICT) {
        daemon->verdict = update.verdict;
    }
    if (update.wake_ms != 0) {
        daemon->wake_ms = update.wake_ms;
    }
    for (uint32_t i = 0; i < update.task_count; i++) {
        begin_task(node, &update.tasks[i]);
    }
}

/* --- The end of a task --- */

static uint64_t find_end_ms(const struct lane *lane)
{
    if (lane->push.runs) {
        return u64_min(u64_max(push_end_ms(&lane->push), lane->end_ms), lane->limit_ms);
    }
    if (lane->task.kind == ARCHIVE_RELAY) {
        return u64_min(lane->end_ms, lane->limit_ms);
    }
    return lane->task.kind == ARCHIVE_COMPARE && site.hangs ? lane->limit_ms : lane->end_ms;
}

static struct archive_result end_push(struct fake_node *node, struct lane *lane)
{
    struct archive_result result = {.outcome = ARCHIVE_FAILED, .exit_code = PUSH_REFUSED};

    if (!lane->push.runs) {
        result.why = "the file does not exist";
    } else if (push_end_ms(&lane->push) > now_ms()) {
        push_kill(&lane->push);
        result.why = "it was killed";
        result.exit_code = EXIT_KILLED;
        result.was_killed = lane->is_killed;
        result.has_timed_out = !lane->is_killed;
    } else {
        result.why = "the command has failed";
        result.exit_code = (int)push_end(&lane->push);
    }
    if (node->refused_ms == 0) {
        node->refused_ms = now_ms();
    }
    if (result.exit_code == PUSH_OK) {
        node->refused_ms = 0;
        tally("daemon: it sends a file itself");
        tell("%s: the daemon has sent %s", node->name, lane->task.name);
        pulse_quicken();
        result.outcome = ARCHIVE_DONE;
    }
    return result;
}

static struct archive_result end_relay(struct fake_node *node, const struct lane *lane)
{
    const struct wal_file *file = wal_find(node, archive_tasks_name(&lane->task));

    if (lane->meets_lock && lane->task.repository == 1 && !world.is_paused) {
        pulse_quicken();
    }
    if (lane->meets_lock) {
        return (struct archive_result){.outcome = ARCHIVE_NEEDLESS};
    }
    if (file != NULL && is_segment(file->name) &&
        file->end_lsn != file->name.begin.lsn + SEGMENT_BYTES) {
        fail("%s sends %s, and this copy is not whole", node->name, lane->task.name);
    }
    if (file == NULL || lane->end_ms > now_ms() ||
        !archive_deliver(offsite_repository(lane->task.repository), file)) {
        return (struct archive_result){.outcome = ARCHIVE_FAILED, .why = "the call has failed"};
    }
    tally("daemon: it sends a file to one repository");
    pulse_quicken();
    return (struct archive_result){.outcome = ARCHIVE_DONE};
}

static struct archive_result find_result(struct fake_node *node, struct lane *lane)
{
    if (lane->task.kind == ARCHIVE_RELAY) {
        return end_relay(node, lane);
    }
    return lane->task.kind == ARCHIVE_PUSH ? end_push(node, lane)
                                           : archive_tasks_run(node, &lane->task);
}

static void end_task(struct fake_node *node, struct lane *lane)
{
    const struct archive_result result = find_result(node, lane);

    lane->task.kind = ARCHIVE_NOTHING;
    daemon_of(node)->task_count--;
    step(
        node,
        (struct archive_event){.kind = ARCHIVE_ENDED, .lane = lane->task.lane, .result = &result});
}

static struct lane *find_first_to_end(struct daemon *daemon)
{
    struct lane *first = NULL;

    for (uint32_t i = 0; i < ARCHIVE_LANES && daemon->task_count > 0; i++) {
        struct lane *lane = &daemon->lanes[i];

        if (lane->task.kind != ARCHIVE_NOTHING &&
            (first == NULL || find_end_ms(lane) < find_end_ms(first))) {
            first = lane;
        }
    }
    return first;
}

uint64_t archive_daemon_run(struct fake_node *node)
{
    struct daemon *daemon = daemon_of(node);
    struct lane *lane;

    if (daemon->wake_ms <= now_ms() && !daemon->is_closing) {
        daemon->wake_ms = NEVER;
        archive_daemon_send(node, ARCHIVE_TICK);
    }
    lane = find_first_to_end(daemon);
    for (uint32_t count = 0; lane != NULL && find_end_ms(lane) <= now_ms(); count++) {
        if (count == TASKS_AT_ONCE) {
            fail("the daemon of %s goes round in a circle", node->name);
        }
        end_task(node, lane);
        lane = find_first_to_end(daemon);
    }
    return u64_min(
        daemon->is_closing ? NEVER : daemon->wake_ms, lane == NULL ? NEVER : find_end_ms(lane));
}

/* --- Events --- */

void archive_daemon_send(struct fake_node *node, enum archive_event_kind kind)
{
    struct daemon *daemon = daemon_of(node);

    if (node->has_daemon && (!daemon->is_closing || kind == ARCHIVE_TOLD_TO_STOP)) {
        daemon->is_closing |= kind == ARCHIVE_CLOSING;
        step(node, (struct archive_event){.kind = kind});
    }
}

static void send_news(struct fake_node *node)
{
    const struct fake_node *primary = site.primary;
    struct archive_event event = {.kind = ARCHIVE_NEWS};

    if (primary != NULL && primary != node && primary->has_daemon && !is_cut(node)) {
        event.file = primary->shown.oldest;
        event.primary_serves = true;
        event.gap = archive_told_gap(&daemon_of(primary)->core);
        if (event.file.timeline != 0 && !is_inherited(node, primary->shown.gap)) {
            node->heard_gap = primary->shown.gap;
            node->heard_gap_ms = now_ms();
        }
        node->has_heard |= event.file.timeline != 0 && node->role == ROLE_STANDBY &&
                           now_ms() > node->changed_ms + 2 * SECOND;
    }
    step(node, event);
}

void archive_daemon_look(struct fake_node *node)
{
    if (daemon_of(node)->is_closing) {
        return;
    }
    node->looked_lsn = node->at.lsn;
    send_news(node);
    archive_daemon_send(node, ARCHIVE_TICK);
    if (node->role == ROLE_PRIMARY || node->role == ROLE_STANDBY) {
        archive_daemon_send(node, ARCHIVE_STATUS);
    }
}

void archive_daemon_prepare_start(struct fake_node *node)
{
    if (node->has_daemon) {
        archive_daemon_send(node, ARCHIVE_TICK);
        (void)archive_daemon_run(node);
    }
}

void archive_daemon_start(struct fake_node *node)
{
    *daemon_of(node) = (struct daemon){.wake_ms = NEVER};
    node->has_daemon = true;
    node->daemon_ms = now_ms();
    node->raised_bytes = 0;
    node->refused_ms = 0;
    node->changed_ms = now_ms();
    node->archiver.is_paused = false; /* It writes the settings anew. */
    pulse_quicken();
}

void archive_daemon_end(struct fake_node *node)
{
    for (uint32_t i = 0; i < ARCHIVE_LANES; i++) {
        push_kill(&daemon_of(node)->lanes[i].push);
    }
    node->has_daemon = false;
    if (now_ms() < node->heard_gap_ms + SECOND) {
        node->heard_gap = (struct pg_position){0}; /* It may not have stored that. */
    }
    node->lost_ms = now_ms();
    node->shown = (struct shown){.count = 0};
    pulse_quicken();
}

bool archive_daemon_has_tasks(const struct fake_node *node)
{
    return daemon_of(node)->task_count > 0;
}

void archive_daemon_begin_action(struct fake_node *node, struct archive_action action)
{
    struct daemon *daemon = daemon_of(node);

    action.id = daemon->action.id + 1;
    action.is_running = true;
    daemon->action = action;
    daemon->verdict = ARCHIVE_NO_VERDICT;
}

void archive_daemon_end_action(struct fake_node *node)
{
    daemon_of(node)->action.is_running = false;
}

enum archive_verdict archive_daemon_take_verdict(struct fake_node *node)
{
    const enum archive_verdict verdict = daemon_of(node)->verdict;

    daemon_of(node)->verdict = ARCHIVE_NO_VERDICT;
    return verdict;
}

const char *archive_daemon_gap(const struct fake_node *node)
{
    return archive_gap(&daemon_of(node)->core);
}

uint32_t archive_daemon_gap_spares(const struct fake_node *node)
{
    return archive_gap_spares(&daemon_of(node)->core);
}
