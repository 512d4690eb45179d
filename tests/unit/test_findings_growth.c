/* What disk_low says about the time that is left, and about what grows. */
#include "findings/collect/growth.h"

#include <string.h>

#include "base/text.h"
#include "tests/lib/test.h"

#define MB (UINT64_C(1) << 20)

static struct growth growth;
static struct machine machine;
static struct sizes sizes;
static uint64_t now_ms;

/* 12000 MB of 100000 are free. */
static void set_up(void)
{
    growth = (struct growth){0};
    machine = (struct machine){
        .disk_count = 1,
        .disks = {{"postgresql.data_dir", .free_bytes = 12000 * MB, .size_bytes = 100000 * MB}},
    };
    sizes = (struct sizes){.measured_ms = 0};
    now_ms = 1000;
}

AROUND_EACH_TEST(set_up, NULL);

/* Each look, five seconds after the last, finds `bytes` more in each kind of the mask. */
static const char *grow(uint32_t kinds, uint64_t bytes, uint32_t looks)
{
    for (uint32_t i = 0; i < looks; i++) {
        sizes.measured_ms = now_ms += 5000;
        machine.disks[0].free_bytes -= bytes;
        for (size_t kind = 0; kind < SIZE_KINDS; kind++) {
            sizes.bytes[kind] += (kinds >> kind & 1) != 0 ? bytes : 0;
        }
        growth_describe(&growth, &machine, &sizes, now_ms);
    }
    return machine.disks[0].outlook;
}

TEST(test_each_cause_is_named)
{
    static const struct {
        uint32_t kinds;
        const char *cause;
    } cases[] = {
        {1U << SIZE_TABLES,                 "tables are growing"                                   },
        {1U << SIZE_TEMPORARY,              "temporary files are growing"                          },
        {1U << SIZE_LOGS,                   "PostgreSQL's log files are growing"                   },
        {1U << SIZE_WAL,                    "WAL is growing"                                       },
        {1U << SIZE_WAL | 1U << SIZE_QUEUE, "WAL is waiting to be archived"                        },
        {1U << SIZE_WAL | 1U << SIZE_SLOT,  "a replication slot is retaining WAL"                  },
        {0,                                 "files outside the database, such as logs, are growing"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char expected[MACHINE_OUTLOOK_SIZE];

        set_up();
        text_print(
            expected, sizeof expected,
            "at the current rate it will be full in about 19 minutes, because %s", cases[i].cause);
        assert_string_equal(grow(cases[i].kinds, 50 * MB, 3), expected);
    }
}

TEST(test_slow_growth_is_seen_over_an_hour)
{
    assert_string_equal(
        grow(1U << SIZE_TABLES, MB / 50, 1000),
        "at the current rate it will be full in about 34 days, because tables are growing");
}

TEST(test_a_runaway_statement_is_not_averaged_away)
{
    assert_string_equal(grow(0, 0, 1000), "");
    assert_non_null(strstr(grow(1U << SIZE_TEMPORARY, 300 * MB, 30), "less than 2 minutes"));
}

TEST(test_a_disk_that_has_stopped_filling_gets_no_forecast)
{
    assert_non_null(strstr(grow(1U << SIZE_TABLES, 996 * MB, 12), "less than 2 minutes"));
    (void)grow(0, 0, 5);
    for (uint32_t i = 0; i < 50; i++) {
        assert_string_equal(grow(0, 0, 1), "it has stopped filling for now, but tables have grown");
    }
    assert_non_null(strstr(grow(1U << SIZE_TABLES, 10 * MB, 1), "it will be full in"));
}

TEST(test_growth_in_steps_keeps_its_forecast)
{
    (void)grow(0, 0, 1);
    for (uint32_t i = 0; i < 10; i++) {
        (void)grow(1U << SIZE_WAL, 16 * MB, 1);
        assert_non_null(strstr(grow(0, 0, 60), "it will be full in"));
    }
}

TEST(test_a_full_disk_gets_its_cause_and_no_forecast)
{
    static const char *const expected = "less than 1 MB is free, because tables have grown";

    assert_string_equal(grow(1U << SIZE_TABLES, 1000 * MB, 12), expected);
    assert_string_equal(grow(0, 0, 60), expected);
}

TEST(test_a_disk_that_was_full_at_the_first_look_names_its_largest_part)
{
    machine.disks[0].free_bytes = 0;
    sizes.bytes[SIZE_TABLES] = 40000 * MB;
    assert_string_equal(grow(0, 0, 1), "less than 1 MB is free");
    sizes = (struct sizes){.bytes[SIZE_TABLES] = 80000 * MB};
    growth = (struct growth){0};
    assert_string_equal(grow(0, 0, 1), "less than 1 MB is free, and most of the disk holds tables");
}

TEST(test_wal_on_another_volume_is_not_blamed)
{
    machine.disk_count = 2;
    machine.wal_disk = 1;
    assert_non_null(strstr(grow(1U << SIZE_WAL, 50 * MB, 3), "outside the database"));
}

TEST(test_only_a_low_disk_has_an_outlook_and_the_finding_shows_it)
{
    struct findings found = {0};
    struct finding one;

    machine.disks[0].free_bytes = 15200 * MB;
    assert_string_equal(grow(1U << SIZE_TABLES, 50 * MB, 3), "");
    (void)grow(1U << SIZE_TABLES, 50 * MB, 3);
    machine_collect(&machine, 0, &found);
    assert_true(findings_find(&found, FINDING_DISK_LOW, &one));
    assert_non_null(
        strstr(one.text, "stops this node; at the current rate it will be full in about"));
}
