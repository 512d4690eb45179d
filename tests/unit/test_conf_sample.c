#include "conf/sample.h"

#include <string.h>

#include "tests/lib/test.h"

static char file[SAMPLE_BYTES];

static void make(const struct sample_value values[], size_t count)
{
    struct text text;

    text_init(&text, file, sizeof file);
    sample_add_filled(values, count, &text);
    assert_false(text_overflowed(&text));
}

TEST(test_a_filled_file_has_the_values_in_their_sections)
{
    static const struct sample_value values[] = {
        {"scope",                    "orders"                            },
        {"postgresql.listen",        "*:5433"                            },
        {"bootstrap.dcs.postgresql", "{parameters: {max_connections: 5}}"},
    };

    make(values, ARRAY_SIZE(values));
    assert_non_null(strstr(file, "\nscope: \"orders\"\n"));
    assert_non_null(strstr(file, "\n  listen: \"*:5433\"\n"));
    assert_non_null(strstr(file, "\n    postgresql: {parameters: {max_connections: 5}}\n"));
    assert_non_null(strstr(file, "\n  password: change me\n")); /* An example: nobody gave one. */
    assert_null(strstr(file, "namespace"));                     /* Nothing that is not needed. */
}

TEST(test_a_text_may_have_any_character)
{
    static const struct sample_value values[] = {
        {"postgresql.authentication.superuser.password", "a\"b\\c: #d"},
    };

    make(values, ARRAY_SIZE(values));
    assert_non_null(strstr(file, "\n      password: \"a\\\"b\\\\c: #d\"\n"));
}
