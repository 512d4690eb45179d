/*
 * WAL that is given up leaves the disk only with the next checkpoint, so the room must last that
 * long.
 */
#include "backup/overflow.h"

#include "base/number.h"
#include "base/time.h"

#define CHECKPOINT_SECONDS 60
#define PACE_MS            5000 /* The pace is the average of about this time. */
#define LEAST_SEGMENTS     4
#define AMPLE_BYTES        (UINT64_C(2) << 30) /* A tenth of a large volume would be far too much. */
#define WORTHWHILE_PARTS   8                   /* A gap must enlarge the room by an eighth. */

static void note_pace(struct overflow_pace *pace, const struct overflow_facts *facts)
{
    const uint64_t passed_ms = time_since(facts->now_ms, pace->looked_ms);
    const uint64_t gained = pace->bytes_per_second * (PACE_MS / 1000) + facts->waiting_bytes;

    if (pace->looked_ms != 0) {
        pace->bytes_per_second =
            (gained - u64_min(gained, pace->waiting_bytes)) * 1000 / (PACE_MS + passed_ms);
    }
    pace->looked_ms = facts->now_ms;
    pace->waiting_bytes = facts->waiting_bytes;
}

uint64_t overflow_least_room(uint64_t total_bytes, uint32_t segment_bytes)
{
    return u64_max(
        u64_min(total_bytes / 10, AMPLE_BYTES), (uint64_t)LEAST_SEGMENTS * segment_bytes);
}

/* At any pace, a volume has room while a third of it is free. */
static bool has_room(const struct overflow_pace *pace, const struct overflow_facts *facts)
{
    const uint64_t wanted = u64_max(
        overflow_least_room(facts->total_bytes, facts->segment_bytes),
        pace->bytes_per_second * CHECKPOINT_SECONDS);

    return facts->room_bytes >= u64_min(wanted, facts->total_bytes / 3);
}

/* The end of the waiting segments that lie wholly before `kept_lsn`. */
static uint64_t find_end(const struct overflow_facts *facts, uint64_t kept_lsn)
{
    return u64_min(
        kept_lsn - kept_lsn % facts->segment_bytes, facts->waiting_lsn + facts->waiting_bytes);
}

static bool frees_room(const struct overflow_facts *facts, uint64_t end_lsn)
{
    return end_lsn > facts->waiting_lsn + facts->room_bytes / WORTHWHILE_PARTS;
}

struct overflow_verdict overflow_judge(
    struct overflow_pace *pace, const struct overflow_facts *facts)
{
    const uint64_t end_lsn = find_end(facts, u64_min(facts->kept_lsn, facts->slot_lsn));

    note_pace(pace, facts);
    if (has_room(pace, facts) || !frees_room(facts, find_end(facts, facts->kept_lsn))) {
        return (struct overflow_verdict){.kind = OVERFLOW_NONE};
    }
    if (!frees_room(facts, end_lsn)) {
        return (struct overflow_verdict){.kind = OVERFLOW_HELD_BY_SLOT};
    }
    if (!facts->allows_gap) {
        return (struct overflow_verdict){.kind = OVERFLOW_NOT_ALLOWED};
    }
    /* What goes now is no work of the archiver, so it must not lower the pace. */
    pace->waiting_bytes -= end_lsn - facts->waiting_lsn;
    return (struct overflow_verdict){.kind = OVERFLOW_GIVE_UP, .end_lsn = end_lsn};
}
