/*
 * The disk of the primary's WAL. backup/overflow.h judges it after each segment.
 */
#include "backup/overflow.h"
#include "tests/years/world.h"

#define DISK_SEGMENTS 15

static struct overflow_pace pace;
static uint64_t slot_lsn = NEVER;

static uint64_t bytes_of(uint64_t segments)
{
    return segments * SEGMENT_BYTES;
}

static void give_up(const struct overflow_facts *facts, uint64_t end_lsn)
{
    if (!world.conf.allow_gap || world.is_paused) {
        fail("WAL is given up, and nobody has allowed that");
    }
    if (facts->room_bytes > facts->total_bytes / 3) {
        fail("WAL is given up while the disk has room");
    }
    if (end_lsn > slot_lsn || end_lsn > facts->kept_lsn) {
        fail("WAL is given up that stays on the disk all the same");
    }
    happen("daemon: WAL is given up");
    cluster_give_up(end_lsn);
    world.truth.harmed_ms = now_ms();
    world.truth.changed_ms = now_ms();
}

void wal_disk_watch(uint32_t waiting_count, uint64_t second_lsn)
{
    const struct overflow_facts facts = {
        .now_ms = now_ms(),
        .allows_gap = world.conf.allow_gap && !world.is_paused,
        .segment_bytes = SEGMENT_BYTES,
        .total_bytes = bytes_of(DISK_SEGMENTS),
        .room_bytes = bytes_of(DISK_SEGMENTS - u64_min(waiting_count, DISK_SEGMENTS)),
        .waiting_lsn = second_lsn,
        .waiting_bytes = bytes_of(u64_max(waiting_count, 1) - 1),
        .kept_lsn = world.cluster.server.at.lsn - SEGMENT_BYTES,
        .slot_lsn = slot_lsn,
    };
    const struct overflow_verdict verdict = overflow_judge(&pace, &facts);

    if (verdict.kind == OVERFLOW_GIVE_UP) {
        give_up(&facts, verdict.end_lsn);
        return;
    }
    if (facts.room_bytes > 0) {
        return;
    }
    if (verdict.kind == OVERFLOW_NONE || (facts.allows_gap && slot_lsn == NEVER)) {
        fail("waiting WAL has filled the disk");
    }
    tally("excuse: the disk is full, and a warning has named the key or the slot");
}

void wal_disk_write_batch(void)
{
    if (one_in(4)) {
        happen("event: a slot keeps the WAL of a batch");
        slot_lsn = world.cluster.server.at.lsn;
    }
    happen("event: a batch writes twice the size of the disk");
    for (uint32_t i = 0; i < 2 * DISK_SEGMENTS; i++) {
        cluster_switch_segment();
    }
    slot_lsn = NEVER;
}
