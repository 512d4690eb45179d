/* tests/io/test_pgfiles_conf.c compares the grammar with PostgreSQL's. These tests show the rest.
 */
#include "pgfiles/conf_line.h"

#include <stdlib.h>
#include <string.h>

#include "tests/lib/test.h"

static char data[256];

static struct text *fresh(void)
{
    static struct text text;

    text_init(&text, data, sizeof data);
    return &text;
}

TEST(test_an_invalid_line_has_what_it_seems_to_mean)
{
    static const struct {
        const char *text;
        const char *name;
        const char *value; /* NULL: none. */
    } cases[] = {
        {"Data_Directory = /var/lib # x", "data_directory", "/var/lib"},
        {"work_mem == 4 MB",              "work_mem",       "4"       },
        {"a.b.c = 'x'",                   "a.b.c",          "x"       },
        {"a = 'open\nb = 'c'",            "a",              "open"    },
        {"a = 'cut\\",                    "a",              "cut"     },
        {"port: 5432",                    "port",           NULL      },
        {"port = # none",                 "port",           NULL      },
        {"= 1",                           "",               NULL      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct conf_line line = conf_line_first(cases[i].text);

        assert_int_equal(line.kind, CONF_LINE_INVALID);
        conf_line_get_name(&line, fresh());
        assert_string_equal(data, cases[i].name);
        assert_int_equal(line.has_value, cases[i].value != NULL);
        conf_line_get_value(&line, fresh());
        assert_string_equal(data, line.has_value ? cases[i].value : "");
    }
}

TEST(test_only_a_whole_name_matches)
{
    const struct conf_line line = conf_line_first(" Port=1");

    assert_true(conf_line_has_name(&line, "pORT"));
    assert_false(conf_line_has_name(&line, "por"));
    assert_false(conf_line_has_name(&line, "ports"));
}

TEST(test_includes_are_found_in_each_spelling)
{
    static const struct {
        const char *text;
        enum conf_include include;
        const char *value;
    } cases[] = {
        {"include 'it''s.conf'",            CONF_INCLUDE_FILE,      "it's.conf"},
        {"  INCLUDE_DIR = 'a b'",           CONF_INCLUDE_DIR,       "a b"      },
        {"include_if_exists=/etc/x # Why.", CONF_INCLUDE_IF_EXISTS, "/etc/x"   },
        {"#include 'no'",                   CONF_INCLUDE_NONE,      ""         },
        {"include_dir",                     CONF_INCLUDE_NONE,      ""         },
        {"include_if_exists_not 'x'",       CONF_INCLUDE_NONE,      "x"        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct conf_line line = conf_line_first(cases[i].text);

        assert_int_equal(line.include, cases[i].include);
        conf_line_get_value(&line, fresh());
        assert_string_equal(data, cases[i].value);
    }
}

TEST(test_the_search_for_includes_goes_on_behind_each_one)
{
    const char *text = "#include 'no'\ninclude_dir 'a\\tb'\nincludes = 1\ninclude c\nd = 2";
    bool is_dir = false;

    text = conf_line_next_include(text, fresh(), &is_dir);
    assert_string_equal(data, "a\tb");
    assert_true(is_dir);
    text = conf_line_next_include(text, fresh(), &is_dir);
    assert_string_equal(data, "c");
    assert_false(is_dir);
    assert_string_equal(text, "d = 2");
    assert_null(conf_line_next_include(text, fresh(), &is_dir));
}

/* Other bytes would make each node write its file anew after an upgrade. */
TEST(test_the_written_form_stays_as_releases_have_it)
{
    struct text *out = fresh();

    conf_line_add_setting(out, "A.b", "it's \\ \"x\"\t#\r\n\xfc");
    conf_line_add_setting(out, "port", "5432");
    conf_line_add_include(out, "it's.conf");
    assert_string_equal(
        data, "A.b = 'it''s \\\\ \"x\"\t#\\r\\n\xfc'\nport = '5432'\ninclude 'it''s.conf'\n");
}

TEST(test_neither_a_file_nor_a_line_has_a_limit)
{
    enum {
        LINES = 20000,
        LONG_BYTES = 100000,
        SIZE = 1 << 20
    };
    char *bytes = malloc(SIZE);
    struct conf_reader reader;
    struct conf_line line;
    struct text file;

    assert_non_null(bytes);
    text_init(&file, bytes, SIZE);
    for (int i = 0; i < LINES; i++) {
        text_add(&file, "a = 1\r\n");
    }
    text_addf(&file, "b = '%*s'", LONG_BYTES, "x");
    reader = conf_line_begin(bytes);
    for (int i = 0; i <= LINES; i++) {
        assert_true(conf_line_next(&reader, &line));
        assert_int_equal(line.kind, CONF_LINE_VALID);
    }
    assert_int_equal(line.number, LINES + 1);
    assert_int_equal(line.value.length, LONG_BYTES);
    assert_false(conf_line_next(&reader, &line));
    free(bytes);
}
