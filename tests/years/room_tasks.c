/*
 * Carries out the tasks of backup/archive/task.h that are about the room for WAL.
 */
#include "tests/years/archive_daemon.h"
#include "tests/years/check_archive.h"

/* By its LSN alone. NULL: there is none. */
static struct wal_file *find_oldest_segment(struct fake_node *node)
{
    struct wal_file *oldest = NULL;

    for (uint32_t i = 0; i < node->wal.count; i++) {
        struct wal_file *file = &node->wal.files[i];

        if (is_segment(file->name) &&
            (oldest == NULL || file->name.begin.lsn < oldest->name.begin.lsn)) {
            oldest = file;
        }
    }
    return oldest;
}

static void add_volume(const struct fake_node *node, struct room_look *look)
{
    room_look_set_volume(
        look, bytes_of(disk_total_segments(node)), bytes_of(disk_free_segments(node)));
    for (uint32_t i = 0; i < node->wal.count; i++) {
        const struct wal_file *file = &node->wal.files[i];

        if (is_segment(file->name)) {
            room_look_add_segment(look, file->name.begin.lsn, file->mark == MARK_READY);
        }
    }
}

static struct archive_result measure(const struct fake_node *node)
{
    struct archive_result result = {.outcome = ARCHIVE_DONE};

    if (node->role != ROLE_PRIMARY && node->role != ROLE_STANDBY) {
        return (struct archive_result){.outcome = ARCHIVE_FAILED, .why = "there is no server"};
    }
    room_look_begin(&result.room, SEGMENT_BYTES, node->at.lsn, kept_bytes(node));
    result.room.cycle_bytes = bytes_of(2);
    if (node == site.primary) {
        room_look_add_slot(&result.room, "users", site.user_slot_lsn, false);
    }
    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        room_look_add_slot(
            &result.room, nodes[i].name, node->slot_lsns[i], is_silent_for(&nodes[i], node));
    }
    add_volume(node, &result.room);
    return result;
}

static struct archive_result measure_full(const struct fake_node *node)
{
    struct archive_result result = {.outcome = ARCHIVE_DONE};

    room_look_begin(&result.room, SEGMENT_BYTES, node->redo_lsn, 0);
    add_volume(node, &result.room);
    return result;
}

static struct archive_result give_up(struct fake_node *node, const struct archive_task *task)
{
    struct archive_result result = {.outcome = ARCHIVE_DONE};
    uint32_t waiting_count = 0;

    happen("daemon: WAL is given up");
    for (uint32_t i = 0; i < node->wal.count; i++) {
        struct wal_file *file = &node->wal.files[i];

        if (is_segment(file->name) && file->mark == MARK_READY && ++waiting_count > 1 &&
            file->name.begin.lsn < task->end_lsn) {
            check_give_up(node, file);
            wal_mark(node, file, MARK_DONE);
            result.file = file->name.begin;
        }
    }
    return result;
}

static struct archive_result remove_oldest(struct fake_node *node, const struct archive_task *task)
{
    struct archive_result result = {.outcome = ARCHIVE_DONE};

    happen("daemon: it removes WAL from a full disk");
    for (; bytes_of(result.count) < task->bytes; result.count++) {
        struct wal_file *file = find_oldest_segment(node);

        if (file == NULL || file->name.begin.lsn >= task->end_lsn) {
            break;
        }
        check_removal(node, file);
        if (file->mark == MARK_READY) {
            result.file = file->name.begin;
        }
        wal_remove(node, file);
    }
    pulse_quicken();
    return result;
}

static struct archive_result move_slot(struct fake_node *node, const struct archive_task *task)
{
    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        if (text_equal(nodes[i].name, task->slot) && node->slot_lsns[i] != NEVER &&
            !(nodes[i].follows && !is_cut(&nodes[i]) && !is_cut(node))) {
            happen("daemon: it moves the slot of a member that is down");
            check_slot_move(node, &nodes[i]);
            node->slot_lsns[i] = task->end_lsn;
            return (struct archive_result){.outcome = ARCHIVE_DONE};
        }
    }
    return (struct archive_result){.outcome = ARCHIVE_NEEDLESS};
}

struct archive_result room_tasks_run(struct fake_node *node, const struct archive_task *task)
{
    switch (task->kind) {
    case ARCHIVE_MEASURE:
        return measure(node);
    case ARCHIVE_MEASURE_FULL:
        return measure_full(node);
    case ARCHIVE_GIVE_UP:
        return give_up(node, task);
    case ARCHIVE_REMOVE_OLDEST:
        return remove_oldest(node, task);
    case ARCHIVE_MOVE_SLOT:
        return move_slot(node, task);
    default:
        UNREACHABLE();
    }
}
