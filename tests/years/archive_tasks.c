/*
 * Carries the tasks of backup/archive/task.h out on a fake node. It decides nothing.
 */
#include <string.h>

#include "pgctl/format/history.h"
#include "tests/years/archive_daemon.h"
#include "tests/years/check_archive.h"
#include "tests/years/offsite.h"

/* The file <raft.data_dir>/unarchived of each node. */
static struct {
    uint64_t data_dir_id;
    struct archive_note note;
} stored[NODE_COUNT];

static const struct archive_result done = {.outcome = ARCHIVE_DONE};
static const struct archive_result needless = {.outcome = ARCHIVE_NEEDLESS};

static struct archive_result failure(const char *why)
{
    return (struct archive_result){.outcome = ARCHIVE_FAILED, .why = why};
}

struct wal_name archive_tasks_name(const struct archive_task *task)
{
    const struct wal_shape shape = {.segment_bytes = SEGMENT_BYTES};
    struct wal_name name = {.is_partial = text_ends_with(task->name, ".partial")};

    if (!wal_file_parse(task->name, shape, &name.begin.timeline, &name.begin.lsn)) {
        fail("a task names \"%s\", which is no file", task->name);
    }
    return name;
}

/* --- The note --- */

static struct archive_result read_note(
    const struct fake_node *node, const struct archive_task *task)
{
    struct archive_result result = done;

    if (stored[node - nodes].data_dir_id == task->data_dir_id) {
        result.note = stored[node - nodes].note;
    }
    return result;
}

static struct archive_result write_note(
    const struct fake_node *node, const struct archive_task *task)
{
    stored[node - nodes].data_dir_id = task->data_dir_id;
    stored[node - nodes].note = task->note;
    return done;
}

/* --- The server --- */

static void describe_marks(const struct fake_node *node, struct archive_archiver *answer)
{
    const struct archiver *archiver = &node->archiver;

    for (uint32_t i = 0; i < node->wal.count && node->wal.ready_count > 0; i++) {
        const struct wal_file *file = &node->wal.files[i];

        if (file->mark != MARK_READY) {
            continue;
        }
        if (!file->name.is_partial && answer->oldest_waiting.timeline == 0) {
            answer->oldest_waiting = file->name.begin;
        }
        if (is_segment(file->name)) {
            answer->waiting_count++;
            answer->newest_waiting = file->name.begin;
        }
        answer->is_stalled |= u64_max(file->marked_ms, archiver->archived_ms) + MINUTE < now_ms();
        answer->failed_waits |= wal_compare(file->name, archiver->failed) == 0;
    }
    if (node->wal.backup.timeline != 0) {
        memcpy(answer->newest_backup, node->wal.backup_name, sizeof node->wal.backup_name);
    }
}

static enum archive_command find_command(const struct fake_node *node)
{
    if (!archiver_has_command(node)) {
        return ARCHIVE_COMMAND_EMPTY;
    }
    return site.has_user_command ? ARCHIVE_COMMAND_USERS : ARCHIVE_COMMAND_OWN;
}

static struct archive_result ask(const struct fake_node *node, const struct archive_task *task)
{
    const struct archiver *archiver = &node->archiver;
    struct archive_result result = done;

    if (node->role != ROLE_PRIMARY && node->role != ROLE_STANDBY) {
        return failure("the server does not answer");
    }
    result.archiver = (struct archive_archiver){
        .mode = world.cluster.archives ? ARCHIVE_MODE_ON : ARCHIVE_MODE_OFF,
        .is_standby = node->role == ROLE_STANDBY,
        .command = find_command(node),
        .locks = find_command(node) == ARCHIVE_COMMAND_OWN && offsite_several(node) != 0,
        .command_hash = (uint32_t)find_command(node),
        .keep_bytes = kept_bytes(node),
        .archived_count = archiver->archived_count,
        .fails = archiver->has_failed,
        .failed_just_now = archiver->failed_ms != 0 && now_ms() < archiver->failed_ms + 5 * SECOND,
        .backup_runs =
            task->is_thorough && node == site.primary && world.cluster.running_backups > 0,
    };
    memcpy(result.archiver.failed, archiver->failed_name, sizeof archiver->failed_name);
    describe_marks(node, &result.archiver);
    return result;
}

static struct archive_result switch_wal(struct fake_node *node)
{
    if (node != site.primary) {
        return failure("the server is not writable");
    }
    happen("daemon: it ends a segment to try the archive");
    postgres_switch_segment(node);
    return done;
}

static struct archive_result set_pause(struct fake_node *node, bool is_paused)
{
    node->archiver.is_paused = is_paused && node->role != ROLE_DOWN;
    archiver_wake(node);
    return done;
}

/* --- Files --- */

static void mark_done(struct fake_node *node, struct wal_file *file)
{
    check_mark(node, file);
    wal_mark(node, file, MARK_DONE);
}

static void mark_older(struct fake_node *node, const struct archive_task *task)
{
    for (uint32_t i = 0; i < node->wal.count; i++) {
        struct wal_file *file = &node->wal.files[i];

        if (is_segment(file->name) && file->mark != MARK_DONE &&
            wal_compare(file->name, (struct wal_name){.begin = task->file}) < 0 &&
            !(task->spares_waiting && file->mark == MARK_READY)) {
            mark_done(node, file);
        }
    }
}

static struct archive_result find_backlog(struct fake_node *node, const struct archive_task *task)
{
    const struct timeline *timeline = &world.cluster.timelines[task->timeline];
    struct archive_result result = {.file = task->file, .begin_lsn = timeline->begin_lsn};
    const struct wal_file *file;

    if (task->marks_older) {
        mark_older(node, task);
    }
    if (task->with_own) {
        result.file =
            archive_next_file(timeline->history, task->timeline, SEGMENT_BYTES, task->file);
    } else if (!history_next_file(timeline->history, SEGMENT_BYTES, &result.file)) {
        result.file = (struct pg_position){0};
        return result;
    }
    file = wal_find(node, (struct wal_name){.begin = result.file});
    if (file == NULL) {
        result.place = ARCHIVE_IS_REMOVED;
    } else {
        result.place = file->mark == MARK_READY ? ARCHIVE_IS_WAITING : ARCHIVE_IS_THERE;
    }
    return result;
}

static struct archive_result queue(struct fake_node *node, const struct archive_task *task)
{
    const char *history = world.cluster.timelines[task->timeline].history;
    struct pg_position at = task->file;

    for (; history_next_file(history, SEGMENT_BYTES, &at); at.lsn += SEGMENT_BYTES) {
        struct wal_file *file = wal_find(node, (struct wal_name){.begin = at});

        if (at.lsn != 0 && file == NULL) {
            return failure("a segment has been removed");
        }
        if (at.lsn != 0) {
            wal_mark(node, file, MARK_READY);
        }
    }
    tell("%s: the segments from %s on wait again", node->name, task->name);
    archiver_wake(node);
    pulse_quicken();
    return done;
}

static struct archive_result find_waiting(
    const struct fake_node *node, const struct archive_task *task)
{
    for (uint32_t i = 0; i < node->wal.count; i++) {
        const struct wal_name name = node->wal.files[i].name;

        if (node->wal.files[i].mark == MARK_READY && !name.is_partial &&
            (name.begin.lsn != 0 || task->with_histories) &&
            (task->timeline == 0 || name.begin.timeline == task->timeline)) {
            return (struct archive_result){.outcome = ARCHIVE_DONE, .file = name.begin};
        }
    }
    return done;
}

static struct archive_result mark_one(struct fake_node *node, const struct archive_task *task)
{
    struct wal_file *file = wal_find(node, archive_tasks_name(task));

    if (file != NULL) {
        mark_done(node, file);
    } else { /* A checkpoint has removed it while the command ran. */
        check_mark(node, &(struct wal_file){.name = archive_tasks_name(task)});
    }
    return done;
}

static void mark_waiting_files(struct fake_node *node, bool spares_segments)
{
    for (uint32_t i = 0; i < node->wal.count; i++) {
        struct wal_file *file = &node->wal.files[i];

        if (file->mark == MARK_READY && !file->name.is_partial &&
            !(spares_segments && is_segment(file->name))) {
            mark_done(node, file);
        }
    }
}

static struct archive_result mark_all(struct fake_node *node, const struct archive_task *task)
{
    if (task->bytes != 0 && bytes_of(disk_free_segments(node)) >= task->bytes) {
        return needless;
    }
    tell("%s: no file waits any more", node->name);
    mark_waiting_files(node, false);
    return done;
}

void archive_tasks_drop_marks(struct fake_node *node, enum archive_drops drops)
{
    if (drops != ARCHIVE_DROPS_NOTHING) {
        mark_waiting_files(node, drops == ARCHIVE_DROPS_HISTORIES);
    }
}

/* --- Programs --- */

static struct archive_result compare(struct fake_node *node, const struct archive_task *task)
{
    const struct wal_name name = archive_tasks_name(task);
    const struct wal_file *own = wal_find(node, name);
    const struct wal_file *fetched = site.hangs ? NULL : archive_fetch(name);

    if (site.has_user_command && !site.has_restore_command) {
        return needless;
    }
    if (fetched == NULL) {
        return failure("the file does not come");
    }
    if (own == NULL || own->end_lsn != fetched->end_lsn) {
        return (struct archive_result){.outcome = ARCHIVE_DIFFERS, .why = "it has other contents"};
    }
    return done;
}

struct archive_result archive_tasks_run(struct fake_node *node, const struct archive_task *task)
{
    switch (task->kind) {
    case ARCHIVE_READ_NOTE:
        return read_note(node, task);
    case ARCHIVE_WRITE_NOTE:
        return write_note(node, task);
    case ARCHIVE_ASK:
        return ask(node, task);
    case ARCHIVE_SWITCH_WAL:
        return switch_wal(node);
    case ARCHIVE_PAUSE_ARCHIVER:
        return set_pause(node, true);
    case ARCHIVE_RESUME_ARCHIVER:
        return set_pause(node, false);
    case ARCHIVE_KEEP:
        tally("daemon: it changes wal_keep_size");
        node->raised_bytes = task->bytes;
        return done;
    case ARCHIVE_FIND_BACKLOG:
        return find_backlog(node, task);
    case ARCHIVE_QUEUE:
        return queue(node, task);
    case ARCHIVE_FIND_WAITING:
        return find_waiting(node, task);
    case ARCHIVE_MARK_DONE:
        return mark_one(node, task);
    case ARCHIVE_MARK_ALL_DONE:
        return mark_all(node, task);
    case ARCHIVE_COMPARE:
        return compare(node, task);
    case ARCHIVE_ASK_RETURN:
        return site.restarts_daemon ? done : needless;
    case ARCHIVE_MEASURE:
    case ARCHIVE_MEASURE_FULL:
    case ARCHIVE_GIVE_UP:
    case ARCHIVE_REMOVE_OLDEST:
    case ARCHIVE_MOVE_SLOT:
        return room_tasks_run(node, task);
    case ARCHIVE_NOTHING:
    case ARCHIVE_PUSH:
    case ARCHIVE_RELAY:
        break;
    }
    UNREACHABLE();
}
