#include "cli/backup/sql_file.h"

#include <string.h>

#include "base/text.h"
#include "tests/lib/test.h"

static char sql[256];
static struct err err;

static enum status prepare(const char *text)
{
    assert_true(text_copy(sql, sizeof sql, text));
    return sql_file_prepare(sql, &err);
}

TEST(test_what_a_server_takes_stays_as_it_is)
{
    static const char *const files[] = {
        "SELECT 'a' ~ '\\d', 'C:\\', 'it''s \\'",
        "SELECT E'\\'\\\\', e'a''\\'', date'\\'",
        "SELECT E'a' -- more\n'\\'', 'C:\\'",
        "SELECT 'it\\'s'", /* With standard_conforming_strings = off. */
        "SELECT 1 AS \"\\\", 2 AS \"a\"\"'\", 3 AS a$$b",
        "DO $a1$ \\ ' $$ $a $a1$; SELECT $$\\$$; PREPARE p AS SELECT $1, $2",
        "-- \\set it's\rSELECT /* \\ /* ' */ \" **/ 1 --",
        "\xef\xbb\xbfSELECT 'gr\xc3\xbcn' AS gr\xc3\xbcn; -- \xe2\x82\xac\r\n",
    };

    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        test_ok(prepare(files[i]), &err);
        assert_string_equal(sql, files[i]);
    }
}

TEST(test_a_comment_may_have_another_encoding)
{
    test_ok(
        prepare("-- Pr\xfc"
                "fung \xe9\nSELECT /* \xc3*/ true"),
        &err);
    assert_string_equal(sql, "-- Pr fung  \nSELECT /*  */ true");
}

TEST(test_what_no_server_takes_is_refused_with_its_line)
{
    static const char *const files[][2] = {
        {"SELECT 1;\r\n\\set ON_ERROR_STOP on\r\n", "line 2 has a backslash"       },
        {"SELECT 'C:\\'\n\n\\gset",                 "line 3 has a backslash"       },
        {"SELECT '\n-- gr\xfcn'",                   "line 2 is not UTF-8"          },
        {"SELECT 1 AS gr\xfcn",                     "line 1 is not UTF-8"          },
        {"SELECT 1;\nSELECT 'a;\nSELECT 2",         "quote that begins on line 2"  },
        {"SELECT E'\\",                             "quote that begins on line 1"  },
        {"DO $a$ $b$",                              "quote that begins on line 1"  },
        {"SELECT 1\n/* /* */",                      "comment that begins on line 2"},
        {"-- SELECT 1\n/* SELECT 2 */ ;\n",         "no statement"                 },
        {"\xef\xbb\xbf",                            "no statement"                 },
    };

    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        assert_int_equal(prepare(files[i][0]), STATUS_INVALID);
        assert_non_null(strstr(err.text, files[i][1]));
    }
}
