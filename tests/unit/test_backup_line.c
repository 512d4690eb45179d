#include "backup/line.h"
#include "backup/plan.h"
#include "base/attr.h"
#include "tests/lib/test.h"

#define SECOND UINT64_C(1000)

/* A restore has left timeline 2 at 100 s, and its undo has left timeline 3 at 200 s. */
static const char after_undo[] = "1\t0/5000000\tno recovery target specified\n"
                                 "2\t0/9000000\tno recovery target specified\n"
                                 "# pgbaton left timeline 3 at 200000\n"
                                 "# pgbaton left timeline 2 at 100000\n";

TEST(test_a_time_is_on_the_line_that_served_then)
{
    assert_int_equal(line_at("", 1, 5).timeline, 1);
    assert_int_equal(line_at(after_undo, 4, 50 * SECOND).timeline, 2);
    assert_int_equal(line_at(after_undo, 4, 100 * SECOND).timeline, 2);
    assert_int_equal(line_at(after_undo, 4, 100 * SECOND + 1).timeline, 3);
    assert_int_equal(line_at(after_undo, 4, 201 * SECOND).timeline, 4);
    assert_int_equal(
        line_at("# pgbaton left timeline x\n# pgbaton left timeline 2", 4, 0).timeline, 4);
}

TEST(test_a_new_history_has_each_comment_once)
{
    char bytes[512];
    struct text history;

    text_init(&history, bytes, sizeof bytes);
    text_add(&history, "# pgbaton left timeline 2 at 100000\n3\t0/7000000\tbefore\n");
    line_add_left(&history, after_undo, (struct backups_left){4, 300 * SECOND, 0});
    line_add_left(&history, after_undo, (struct backups_left){4, 300 * SECOND, 0});
    assert_string_equal(
        bytes, "# pgbaton left timeline 2 at 100000\n3\t0/7000000\tbefore\n"
               "# pgbaton left timeline 3 at 200000\n# pgbaton left timeline 4 at 300000\n");
}

TEST(test_the_last_restore_names_its_node)
{
    char bytes[512];
    char node[8];
    struct text history;

    text_init(&history, bytes, sizeof bytes);
    text_add(&history, after_undo);
    assert_int_equal(line_last_kept(bytes, node, sizeof node), 0);
    line_add_kept(&history, 4, "n1");
    line_add_kept(&history, 6, "n2");
    text_add(&history, "7\t0/9000000\tno recovery target specified\n");
    assert_int_equal(line_last_kept(bytes, node, sizeof node), 6);
    assert_string_equal(node, "n2");
}

static struct backups_item made(uint32_t timeline, uint64_t stop_lsn, uint64_t seconds)
{
    return (struct backups_item){
        .system_id = 7,
        .major = 15,
        .timeline = timeline,
        .stop_lsn = stop_lsn,
        .stop_wall_ms = seconds * SECOND};
}

static const char *read_history(void *owner, uint32_t timeline)
{
    (void)owner;
    return timeline == 4 ? after_undo : "1\t0/5000000\tno recovery target specified\n";
}

static const struct backups_item *choose(
    struct backups_source source, const struct backups *backups, uint64_t wall_ms)
{
    const struct backups_target target = {
        .kind = wall_ms == UINT64_MAX ? BACKUPS_TO_LATEST : BACKUPS_TO_TIME,
        .wall_us = wall_ms * 1000,
        .avoids_bad_pages = true,
    };

    source.backups = backups;
    source.read_history = read_history;
    return backups_plan(&source, &target).backup;
}

TEST(test_the_backup_is_the_newest_one_of_the_line_before_the_time)
{
    struct backups_item items[] = {
        made(1, 0x1000000, 1),  made(1, 0x2000000, 10),  made(2, 0x6000000, 50),
        made(2, 0xA000000, 90), made(3, 0x7000000, 150), made(4, 0xB000000, 250),
    };
    const struct backups backups = {.count = ARRAY_SIZE(items), .items = items};
    struct backups_source line = {.system_id = 7, .major = 15, .present = 4};

    items[0].system_id = 6; /* From before a major upgrade. */
    assert_ptr_equal(choose(line, &backups, 300 * SECOND), &items[5]);
    assert_ptr_equal(choose(line, &backups, 251 * SECOND - 1), &items[2]);
    assert_ptr_equal(choose(line, &backups, 20 * SECOND), &items[1]);
    assert_ptr_equal(choose(line, &backups, 5 * SECOND), &items[1]);
    line.major = 16;
    assert_null(choose(line, &backups, 300 * SECOND));
}

TEST(test_a_backup_that_is_foreign_or_damaged_is_passed_over)
{
    struct backups_item items[] = {made(1, 10, 1), made(1, 20, 2), made(1, 30, 3)};
    const struct backups backups = {.count = ARRAY_SIZE(items), .items = items};
    struct backups_source line = {.system_id = 7, .major = 15, .present = 1, .cluster = 5};

    items[0].is_current = items[1].is_current = items[2].is_current = true;
    items[0].cluster = items[2].cluster = 9;
    assert_ptr_equal(choose(line, &backups, UINT64_MAX), &items[2]);
    items[1].cluster = 5;
    assert_ptr_equal(choose(line, &backups, UINT64_MAX), &items[1]);
    items[1].has_bad_pages = true;
    assert_ptr_equal(choose(line, &backups, UINT64_MAX), &items[0]);
    items[0].is_broken = true;
    assert_ptr_equal(choose(line, &backups, UINT64_MAX), &items[1]);
    items[1].is_broken = true;
    assert_null(choose(line, &backups, UINT64_MAX));
}

TEST(test_a_backup_from_before_the_beginning_of_its_timeline_is_foreign)
{
    struct backups_item item = made(2, 0x4000100, 1);
    const struct backups backups = {.count = 1, .items = &item};
    const struct backups_source line = {.system_id = 7, .major = 15, .present = 4};

    item.start_lsn = 0x4000028;
    assert_null(choose(line, &backups, UINT64_MAX));
}

#define NAMED "# pgbaton begins timeline 0000000700000001\n"

TEST(test_without_a_primary_only_the_own_timelines_are_followed)
{
    static const struct backups_archive archive = {
        .run_count = 1, .runs = {{.timeline = 1, .end_lsn = 0x5000000}}};
    static const struct {
        const char *history;
        struct line_seen seen;
        uint32_t wanted;
    } cases[] = {
        {NAMED "1\t0/5000100\tfailover\n",               {1, 0, 0, true},         2},
        {NAMED "1\t0/5000100\tclone\n",                  {1, 0, 0x5000200, true}, 1},
        {NAMED "1\t0/5000000\tstaging\n",                {1, 0, 0, true},         1},
        {NAMED "1\t0/4000000\twith a loss\n",            {1, 7, 0, true},         2},
        {"1\t0/5000100\tby hand\n",                      {1, 0, 0, true},         1},
        {"1\t0/5000100\tPatroni\n",                      {1, 0, 0, false},        2},
        {"1\t0/4000000\tcopy\n",                         {1, 0, 0, false},        1},
        {"1\t0/4000000\t\n" BACKUPS_RESTORED "1 at 5\n", {1, 0, 0, true},         2},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct line_seen seen = cases[i].seen;

        line_follow(&seen, &archive, 2, cases[i].history);
        assert_int_equal(seen.timeline, cases[i].wanted);
    }
}
