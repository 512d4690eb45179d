/*
 * Which node keeps the WAL that the archive lacks, how much of it, and for how long.
 */
#include <string.h>

#include "backup/archive/state.h"
#include "tests/lib/test.h"

#define SEGMENT (UINT64_C(16) << 20)
#define GIB     (UINT64_C(1) << 30)
#define GAP     "000000020000000000000020"

static struct archive archive;
static struct archive_facts facts;
static struct archive_note stored;
static uint64_t kept_segments; /* Of the last ARCHIVE_KEEP. */
static uint64_t free_bytes;    /* Of 100 GB. */
static uint64_t now_ms;

static struct pg_position file(uint64_t segment)
{
    return (struct pg_position){.timeline = 2, .lsn = segment * SEGMENT};
}

static void step(struct archive_event event)
{
    struct archive_update update;

    event.facts = &facts;
    archive_step(&archive, &event, now_ms, &update);
}

static bool end_task(enum archive_lane lane)
{
    const struct archive_task task = archive.running[lane];
    struct archive_result result = {.outcome = ARCHIVE_DONE, .note = stored};

    if (task.kind == ARCHIVE_NOTHING) {
        return false;
    }
    kept_segments = task.kind == ARCHIVE_KEEP ? task.bytes / SEGMENT : kept_segments;
    stored = task.kind == ARCHIVE_WRITE_NOTE ? task.note : stored;
    room_look_begin(&result.room, SEGMENT, facts.end_lsn, 0);
    room_look_set_volume(&result.room, 100 * GIB, free_bytes);
    result.room.cycle_bytes = GIB;
    step((struct archive_event){.kind = ARCHIVE_ENDED, .lane = lane, .result = &result});
    return true;
}

/* A second passes, and the WAL ends in this segment. Returns how many segments are kept. */
static uint64_t reach(uint64_t segment)
{
    now_ms += 1000;
    facts.end_lsn = facts.position.lsn = segment * SEGMENT;
    step((struct archive_event){.kind = facts.is_gone ? ARCHIVE_TICK : ARCHIVE_STATUS});
    while (end_task(ARCHIVE_LANE_NOTE) || end_task(ARCHIVE_LANE_RETAIN)) {
    }
    return kept_segments;
}

static void hear(struct pg_position oldest, const char *gap)
{
    step((struct archive_event){
        .kind = ARCHIVE_NEWS, .file = oldest, .gap = gap, .primary_serves = true});
}

/* A replica without allow_gap. The archive lacks the segment 40. */
static void reset(void)
{
    memset(&archive, 0, sizeof archive);
    facts = (struct archive_facts){
        .data_dir_id = 7,
        .shape = {.segment_bytes = SEGMENT, .page_bytes = 8192},
        .position = file(40),
        .answers = true,
        .follows = true,
        .keep_bytes = 8 * SEGMENT,
    };
    stored = (struct archive_note){.oldest = file(40)};
    kept_segments = 0;
    free_bytes = 50 * GIB;
    now_ms = 1000000;
    hear(file(40), "");
}

AROUND_EACH_TEST(reset, NULL);

TEST(test_a_replica_keeps_twice_the_lag_until_the_archive_catches_up)
{
    assert_int_equal(reach(44), 0);
    assert_int_equal(reach(45), 16);
    assert_int_equal(reach(48), 16);
    assert_int_equal(reach(140), 256);
    hear(file(100), "");
    assert_int_equal(reach(140), 256);
    hear(file(140), "");
    assert_int_equal(reach(140), 0);
}

TEST(test_short_space_ends_it_until_the_archive_has_caught_up)
{
    free_bytes = 17 * GIB;
    assert_int_equal(reach(50), 32);
    free_bytes = 15 * GIB;
    assert_int_equal(reach(50), 0);
    free_bytes = 50 * GIB;
    assert_int_equal(reach(60), 0);
    hear(file(60), "");
    assert_int_equal(reach(60), 0);
    assert_int_equal(reach(70), 32);
}

TEST(test_a_stopped_node_keeps_it_from_its_next_start_on)
{
    memset(&archive, 0, sizeof archive);
    facts.is_gone = true;
    facts.answers = facts.follows = false;
    step((struct archive_event){.kind = ARCHIVE_TICK});
    assert_false(archive_may_start(&archive));
    assert_int_equal(reach(50), 32);
    assert_true(archive_may_start(&archive));
}

/* Its own segments wait for its archiver, and allow_gap must be able to drop them. */
TEST(test_a_primary_keeps_only_the_wal_of_earlier_timelines)
{
    facts.is_primary = true;
    assert_int_equal(reach(50), 0);
    facts.position.timeline = 3;
    assert_int_equal(reach(50), 32);
}

TEST(test_nothing_is_kept_if_nobody_will_archive_it)
{
    assert_int_equal(reach(50), 32);
    facts.is_standby_cluster = true;
    assert_int_equal(reach(50), 0);
    facts.is_standby_cluster = false;
    hear((struct pg_position){0}, "");
    for (int i = 0; i < 10; i++) {
        (void)reach(50);
    }
    assert_int_equal(kept_segments, 0);
}

TEST(test_a_replica_stores_the_gap_of_its_primary_until_that_one_ends_it)
{
    hear(file(40), GAP);
    (void)reach(40);
    step((struct archive_event){.kind = ARCHIVE_NEWS}); /* The primary is gone. */
    (void)reach(40);
    assert_string_equal(stored.gap, GAP);
    hear(file(40), "no name");
    (void)reach(40);
    assert_string_equal(stored.gap, "");
}
