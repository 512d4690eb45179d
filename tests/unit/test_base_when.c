#include "base/when.h"

#include "tests/lib/test.h"

static const char *format(const struct when *when)
{
    static char out[WHEN_SIZE];
    struct text text;

    text_init(&text, out, sizeof out);
    when_format(when, &text);
    assert_false(text_overflowed(&text));
    return out;
}

TEST(test_times_are_understood_as_people_write_them)
{
    static const struct {
        const char *typed;
        const char *want;
        bool has_date;
        bool has_zone;
    } cases[] = {
        {"2026-08-01T03:00:00+00:00",        "2026-08-01T03:00:00+00:00",        true,  true },
        {"2026-08-01T03:00Z",                "2026-08-01T03:00:00+00:00",        true,  true },
        {"2026-08-01 03:00",                 "2026-08-01T03:00:00+00:00",        true,  false},
        {"2026-08-01 03:00 UTC",             "2026-08-01T03:00:00+00:00",        true,  true },
        {"2026-08-01 3:00 gmt",              "2026-08-01T03:00:00+00:00",        true,  true },
        {"2026-08-01T03:00:30.25+02",        "2026-08-01T03:00:30.250000+02:00", true,  true },
        {"2026-08-01T03:00:30.1234567-0330", "2026-08-01T03:00:30.123456-03:30", true,  true },
        {"20260801T03:00",                   "2026-08-01T03:00:00+00:00",        true,  false},
        {"2026-08-01",                       "2026-08-01T00:00:00+00:00",        true,  false},
        {"2024-02-29 12:00",                 "2024-02-29T12:00:00+00:00",        true,  false},
        {"1 Aug 2026 03:00",                 "2026-08-01T03:00:00+00:00",        true,  false},
        {"August 1, 2026 23:59:59 +05:45",   "2026-08-01T23:59:59+05:45",        true,  true },
        {"03:00 1 Sept 2026",                "2026-09-01T03:00:00+00:00",        true,  false},
        {"03:00",                            "0000-00-00T03:00:00+00:00",        false, false},
        {"03:00:05-08:00",                   "0000-00-00T03:00:05-08:00",        false, true },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct when when;

        if (!when_parse(cases[i].typed, &when)) {
            fail_msg("\"%s\" was not understood", cases[i].typed);
        }
        assert_string_equal(format(&when), cases[i].want);
        assert_int_equal(when.has_date, cases[i].has_date);
        assert_int_equal(when.has_zone, cases[i].has_zone);
    }
}

TEST(test_what_is_wrong_or_ambiguous_is_refused)
{
    static const char *const cases[] = {
        "tomorrow",
        "01/08/2026 03:00",
        "01-08-2026",
        "2026-13-01",
        "2026-00-01",
        "2026-08-00",
        "2026-08-32",
        "2026-02-29",
        "1900-02-29 00:00",
        "2026-08-01 24:00",
        "2026-08-01 03:60",
        "2026-08-01 03:00:60",
        "2026-08-01 03",
        "2026-08-01 03:00 03:00",
        "2026-08-01 2026-08-02",
        "2026-08-01 03:00 UTC Z",
        "2026-08-01 03:00+",
        "2026-08-01 03:00+25:00",
        "2026-08-01 03:00+02:60",
        "2026-08-01 03:00+02:0",
        "2026-08-01 03:00.",
        "2026-08-01 03:00:00.",
        "2026-08-01 UTC 03:00",
        "1 Aug 03:00",
        "Aug 2026 03:00",
        "1 Au 2026 03:00",
        "1 Augustus 2026 03:00",
        "123456789012",
        ":",
        "2026-08-01T03:00:00+00:00;",
        "+02:00",
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct when when;

        if (when_parse(cases[i], &when)) {
            fail_msg("\"%s\" was taken for %s", cases[i], format(&when));
        }
    }
}

TEST(test_milliseconds_count_from_1970)
{
    static const struct {
        const char *want;
        uint64_t wall_ms;
        int zone_minutes;
    } cases[] = {
        {"1970-01-01T00:00:00+00:00",        0,             0   },
        {"1970-01-01T02:00:00+02:00",        0,             120 },
        {"2000-03-01T00:00:00+00:00",        951868800000,  0   },
        {"2026-08-01T03:00:00+00:00",        1785553200000, 0   },
        {"2026-07-31T21:30:00.500000-05:30", 1785553200500, -330},
        {"2100-03-01T00:00:00+00:00",        4107542400000, 0   },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct when when;

        uint64_t again;

        when_from_wall_ms(cases[i].wall_ms, cases[i].zone_minutes, &when);
        assert_string_equal(format(&when), cases[i].want);
        assert_true(when_to_wall_ms(&when, &again));
        assert_true(again == cases[i].wall_ms);
    }
}

TEST(test_a_time_is_printed_as_programs_know_it)
{
    static const struct {
        uint64_t wall_ms;
        char separator;
        const char *want;
    } cases[] = {
        {UINT64_C(1785553200000),       'T', "2026-08-01T03:00:00+00:00"       },
        {UINT64_C(1785553200250),       'T', "2026-08-01T03:00:00.250000+00:00"},
        {UINT64_C(1785553200000),       ' ', "2026-08-01 03:00:00.000000+00:00"},
        {UINT64_C(951782400000),        'T', "2000-02-29T00:00:00+00:00"       },
        {UINT64_C(253402300799) * 1000, 'T', "9999-12-31T23:59:59+00:00"       },
    };
    char text[WHEN_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        when_print(cases[i].wall_ms, cases[i].separator, text);
        assert_string_equal(text, cases[i].want);
    }
}

TEST(test_no_time_is_before_1970)
{
    static const char *const cases[] = {
        "1969-12-31T23:00:00Z", "1970-01-01T00:00:00+01:00", "0001-01-01 00:00 UTC"};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct when when;
        uint64_t wall_ms;

        assert_true(when_parse(cases[i], &when));
        assert_false(when_to_wall_ms(&when, &wall_ms));
    }
}

/* Every day of 400 years, which is when the calendar repeats. */
TEST(test_every_day_follows_the_one_before)
{
    const uint64_t day_ms = 86400000;
    struct when before = {0};

    for (uint64_t day = 0; day < 146097; day++) {
        struct when when;
        uint64_t again;

        when_from_wall_ms(day * day_ms, 0, &when);
        assert_true(when_to_wall_ms(&when, &again) && again == day * day_ms);
        assert_true(when.day == before.day + 1 || when.day == 1);
        before = when;
    }
    assert_int_equal(before.year, 2369);
    assert_int_equal(before.month, 12);
    assert_int_equal(before.day, 31);
}
