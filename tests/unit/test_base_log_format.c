#include "base/log_format.h"

#include <string.h>

#include "tests/lib/test.h"

static const struct log_record stop = {
    .time = "2024-05-06 07:08:09,123",
    .wall_ms = UINT64_C(1714979289123),
    .level = "ERROR",
    .process = 4711,
    .message = "stop",
};

TEST(test_every_field_and_width_is_known)
{
    static const struct {
        const char *format;
        const char *want;
    } cases[] = {
        {LOG_FORMAT_DEFAULT,              "2024-05-06 07:08:09,123 ERROR: stop"},
        {"%(message)s",                   "stop"                               },
        {"%(levelname)s %(message)s",     "ERROR stop"                         },
        {"%(levelname)-8s|%(message)6s|", "ERROR   |  stop|"                   },
        {"%(name)s: %(message)s",         "pgbaton: stop"                      },
        {"%(process)d %(process)6s",      "4711   4711"                        },
        {"%(levelname:severity)s",        "ERROR"                              },
        {"%(message).2s|",                "st|"                                },
        {"%(levelno)s %(levelno)04d",     "40 0040"                            },
        {"%(created)f",                   "1714979289.123"                     },
        {"%(created).3f %(msecs)03d",     "1714979289.123 123"                 },
        {"%(thread)d %(threadName)s",     "4711 pgbaton"                       },
        {"%(module)s:%(lineno)d",         "pgbaton:0"                          },
        {"%(filename)s %(funcName)-9s|",  "pgbaton pgbaton  |"                 },
        {"%(pathname)s %(processName)s",  "pgbaton pgbaton"                    },
        {"%(relativeCreated)d",           "0"                                  },
        {"%(taskName)s",                  "pgbaton"                            },
        {"100%% %(message)s",             "100% stop"                          },
        {"no field",                      "no field"                           },
        {"",                              ""                                   },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct log_format format;
        char line[256];
        struct text text;
        struct err err;

        test_ok(log_format_parse(&format, cases[i].format, &err), &err);
        text_init(&text, line, sizeof line);
        log_format_add(&format, &stop, &text);
        assert_string_equal(line, cases[i].want);
    }
}

TEST(test_formats_that_are_not_understood_are_refused)
{
    static const struct {
        const char *format;
        const char *want;
    } cases[] = {
        {"%(colour)s",      "unknown field at \"%(colour)s\""},
        {"%(message",       "unknown field at \"%(message\"" },
        {"%()s",            "unknown field at \"%()s\""      },
        {"%(message)",      "expected \"s\" at \"\""         },
        {"%(message)d",     "expected \"s\" at \"d\""        },
        {"%(message)9999s", "expected \"s\" at \"9s\""       },
        {"50% of it",       "at \"% of it\""                 },
        {"%",               "at \"%\""                       },
        {"%s",              "at \"%s\""                      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct log_format format;
        struct err err;

        assert_int_equal(log_format_parse(&format, cases[i].format, &err), STATUS_INVALID);
        assert_non_null(strstr(err.text, cases[i].want));
    }
}

/* Each "%%" is a part. */
TEST(test_formats_of_too_many_parts_are_refused)
{
    struct log_format format;
    char percents[128];
    struct err err;

    memset(percents, '%', sizeof percents);
    percents[2 * LOG_FORMAT_PARTS_MAX] = '\0';
    test_ok(log_format_parse(&format, percents, &err), &err);
    percents[2 * LOG_FORMAT_PARTS_MAX] = '%';
    percents[2 * LOG_FORMAT_PARTS_MAX + 2] = '\0';
    assert_int_equal(log_format_parse(&format, percents, &err), STATUS_INVALID);
    assert_non_null(strstr(err.text, "more than 48 parts"));
}

TEST(test_long_formats_are_refused)
{
    struct log_format format;
    char longer[LOG_FORMAT_SIZE + 1];
    struct err err;

    memset(longer, 'f', sizeof longer);
    longer[LOG_FORMAT_SIZE] = '\0';
    assert_int_equal(log_format_parse(&format, longer, &err), STATUS_INVALID);
    longer[LOG_FORMAT_SIZE - 1] = '\0';
    test_ok(log_format_parse(&format, longer, &err), &err);
}

/* As when the settings of a daemon are read again. */
TEST(test_a_copy_does_not_need_its_original)
{
    struct log_format format;
    struct log_format copy;
    char line[64];
    struct text text;
    struct err err;

    test_ok(log_format_parse(&format, "<%(message)s>", &err), &err);
    copy = format;
    memset(&format, 'x', sizeof format);
    text_init(&text, line, sizeof line);
    log_format_add(&copy, &stop, &text);
    assert_string_equal(line, "<stop>");
}
