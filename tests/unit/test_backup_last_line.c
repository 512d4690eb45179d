#include "backup/line.h"
#include "tests/lib/test.h"

/* A restore has begun timeline 2 in the middle of timeline 1, and its history is lost. */
TEST(test_a_backup_by_cron_does_not_hide_where_the_cluster_went_on)
{
    static const struct backups_archive archive = {
        .segment_bytes = 0x1000000,
        .run_count = 1,
        .runs = {{.timeline = 1, .end_lsn = 0x9000000}}};
    struct backups_item items[] = {
        {.is_current = true,
         .timeline = 1,
         .cluster = 7,
         .start_segment = "000000010000000000000002"},
        {.is_current = true,
         .timeline = 2,
         .cluster = 7,
         .start_segment = "000000020000000000000004"},
        {.is_current = true,
         .timeline = 2,
         .cluster = 0,
         .start_segment = "000000020000000000000005"},
    };
    const struct backups backups = {
        .count = ARRAY_SIZE(items), .items = items, .archive_max = "000000020000000000000009"};
    const struct backups_source source = {.backups = &backups, .archive = &archive};

    assert_int_equal(line_find_last(&source, UINT32_MAX), 2);
    items[1].cluster = 8;
    assert_int_equal(line_find_last(&source, UINT32_MAX), 1);
}

TEST(test_a_restore_is_followed_although_it_left_a_timeline_without_history)
{
    static const struct backups_archive archive = {.history_count = 1, .histories = {3}};
    struct line_seen seen = {.timeline = 2};

    line_follow(&seen, &archive, 5, "1\t0/4000000\t\n" BACKUPS_RESTORED "3 at 5\n");
    assert_int_equal(seen.timeline, 2);
    line_follow(&seen, &archive, 5, "1\t0/4000000\t\n" BACKUPS_RESTORED "4 at 5\n");
    assert_int_equal(seen.timeline, 5);
}
