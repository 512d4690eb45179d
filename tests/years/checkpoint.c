/*
 * Checkpoints and restartpoints, which remove old WAL, and the slots that keep it.
 */
#include "tests/years/check_archive.h"

#define TIMEOUT_MS   (5 * MINUTE) /* checkpoint_timeout */
#define MAX_SEGMENTS 2            /* So much WAL brings a checkpoint forward. */

uint64_t slots_oldest_lsn(const struct fake_node *node)
{
    uint64_t lsn = node == site.primary ? site.user_slot_lsn : NEVER;

    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        lsn = u64_min(lsn, node->slot_lsns[i]);
    }
    return lsn;
}

/* A primary keeps each file that has no ".done", and lets it wait. A standby ignores the marks. */
static void remove_old_wal(struct fake_node *node)
{
    const uint64_t kept_lsn = node->at.lsn - u64_min(node->at.lsn, kept_bytes(node));
    const uint64_t end_lsn =
        segment_lsn(u64_min(u64_min(node->redo_lsn, kept_lsn), slots_oldest_lsn(node)));
    const bool minds_marks = world.cluster.archives && node->role != ROLE_STANDBY;

    for (uint32_t i = node->wal.count; i > 0; i--) {
        struct wal_file *file = &node->wal.files[i - 1];

        if (file->name.begin.lsn == 0 || file->name.begin.lsn >= end_lsn) {
            continue;
        }
        if (!minds_marks || file->mark == MARK_DONE) {
            check_recycling(node, file);
            wal_remove(node, file);
        } else if (file->mark == MARK_NONE) {
            tell("%s: a checkpoint lets %s wait", node->name, wal_print(file->name));
            wal_mark(node, file, MARK_READY);
            archiver_wake(node);
            pulse_quicken();
        }
    }
}

static void end_checkpoint(struct fake_node *node)
{
    node->redo_lsn = node->next_redo_lsn;
    node->redo_timeline = node->at.timeline;
    node->checkpoint_end_ms = 0;
    if (node->forced_ms != 0 && !node->is_checkpoint_owed) {
        node->last_forced_span_ms = now_ms() - node->forced_ms;
        node->forced_ms = 0;
    }
    node->checkpointed_ms = now_ms();
    remove_old_wal(node);
}

void checkpoint_begin(struct fake_node *node)
{
    node->is_checkpoint_owed = false;
    node->next_redo_lsn = node->at.lsn;
    node->checkpoint_end_ms = now_ms() + draw(site.checkpoint_ms / 2, site.checkpoint_ms);
}

void checkpoint_force(struct fake_node *node)
{
    node->forced_ms = now_ms();
    node->is_checkpoint_owed = true;
}

void checkpoint_at_once(struct fake_node *node)
{
    node->next_redo_lsn = node->at.lsn;
    end_checkpoint(node);
}

static uint64_t find_due_ms(const struct fake_node *node)
{
    if (node->is_checkpoint_owed || node->at.lsn >= node->redo_lsn + bytes_of(MAX_SEGMENTS)) {
        return now_ms();
    }
    /* An idle server makes none. One that would remove nothing is left out here. */
    if (node->at.lsn > node->redo_lsn && node->wal.segment_count > site.kept_segments + 1) {
        return node->checkpointed_ms + TIMEOUT_MS;
    }
    return NEVER;
}

uint64_t checkpoint_run(struct fake_node *node)
{
    if (node->role != ROLE_PRIMARY && node->role != ROLE_STANDBY) {
        return NEVER;
    }
    if (node->checkpoint_end_ms != 0 && node->checkpoint_end_ms <= now_ms()) {
        end_checkpoint(node);
    }
    if (node->checkpoint_end_ms == 0 && find_due_ms(node) <= now_ms()) {
        checkpoint_begin(node);
    }
    return node->checkpoint_end_ms != 0 ? node->checkpoint_end_ms : find_due_ms(node);
}
