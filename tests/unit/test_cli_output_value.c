#include "cli/output/value.h"

#include "tests/lib/test.h"

enum {
    BOOL = 16,
    INT8 = 20,
    TEXT = 25,
    FLOAT8 = 701,
    TIMESTAMP = 1114,
    TIMESTAMPTZ = 1184,
    NUMERIC = 1700,
};

TEST(test_values_look_as_scripts_know_them)
{
    static const struct {
        uint32_t type;
        const char *value;
        const char *want;
    } cases[] = {
        {BOOL,        "t",                             "True"                            },
        {BOOL,        "f",                             "False"                           },
        {TEXT,        "t",                             "t"                               },
        {TEXT,        NULL,                            ""                                },
        {INT8,        "-5",                            "-5"                              },
        {FLOAT8,      "17",                            "17.0"                            },
        {FLOAT8,      "1.5",                           "1.5"                             },
        {FLOAT8,      "1e+20",                         "1e+20"                           },
        {TIMESTAMPTZ, "2026-08-01 03:00:00.25+02",     "2026-08-01 03:00:00.250000+02:00"},
        {TIMESTAMPTZ, "2026-08-01 03:00:00.123456-08", "2026-08-01 03:00:00.123456-08:00"},
        {TIMESTAMPTZ, "2026-08-01 03:00:00+05:45",     "2026-08-01 03:00:00+05:45"       },
        {TIMESTAMPTZ, "2026-08-01 03:00:00+00",        "2026-08-01 03:00:00+00:00"       },
        {TIMESTAMP,   "2026-08-01 03:00:00.1",         "2026-08-01 03:00:00.100000"      },
        {TIMESTAMP,   "2026-08-01 03:00:00",           "2026-08-01 03:00:00"             },
        {TIMESTAMP,   "infinity",                      "infinity"                        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char out[64];
        struct text text;

        text_init(&text, out, sizeof out);
        value_add(cases[i].type, cases[i].value, &text);
        assert_string_equal(out, cases[i].want);
    }
}

TEST(test_data_has_numbers_and_truth_values)
{
    static const struct {
        uint32_t type;
        const char *value;
        enum node_kind kind;
        const char *want;
    } cases[] = {
        {BOOL,      "f",                      NODE_BOOL,   "false"                     },
        {INT8,      "42",                     NODE_INT,    "42"                        },
        {NUMERIC,   "1.50",                   NODE_REAL,   "1.50"                      },
        {FLOAT8,    "NaN",                    NODE_STRING, "NaN"                       },
        {TEXT,      "42",                     NODE_STRING, "42"                        },
        {TEXT,      NULL,                     NODE_NULL,   ""                          },
        {TIMESTAMP, "2026-08-01 03:00:00.25", NODE_STRING, "2026-08-01 03:00:00.250000"},
    };
    char memory[4096];
    struct tree tree;

    tree_init(&tree, memory, sizeof memory);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct node *node = value_node(&tree, cases[i].type, cases[i].value);

        assert_non_null(node);
        assert_int_equal(node->kind, cases[i].kind);
        assert_string_equal(node->text, cases[i].want);
    }
}
