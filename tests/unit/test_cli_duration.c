#include "cli/duration.h"

#include "tests/lib/test.h"

TEST(test_durations_are_read_as_people_type_them)
{
    static const struct {
        const char *typed;
        uint64_t ms;
    } cases[] = {
        {"0",         0        },
        {"90",        90000    },
        {"0.3",       300      },
        {".5",        500      },
        {"500ms",     500      },
        {"2000us",    2        },
        {"30m",       1800000  },
        {"5min",      300000   },
        {"1h30m",     5400000  },
        {"1.5h",      5400000  },
        {" 2 Hours ", 7200000  },
        {"1 day 1 s", 86401000 },
        {"1W",        604800000},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        uint64_t ms = 1;

        assert_true(duration_parse(cases[i].typed, &ms));
        assert_int_equal(ms, cases[i].ms);
    }
}

TEST(test_other_text_is_refused)
{
    static const char *const wrong[] = {
        "",
        "h",
        "-1",
        "1h30",
        "1,5h",
        "1.h",
        "1.2.3",
        "1e3",
        "nan",
        "1 month",
        "1h ago",
        "1:30",
        "99999999999999999999999",
        "99999999 weeks"};

    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
        uint64_t ms;

        assert_false(duration_parse(wrong[i], &ms));
    }
}
