#include "base/path.h"

#include "tests/lib/test.h"

static void test_a_path_that_fits_keeps_each_byte(void **state)
{
    char path[sizeof "/srv/line\nbreak/PG_VERSION"];

    (void)state;
    assert_true(path_print(path, sizeof path, "%s/PG_VERSION", "/srv/line\nbreak"));
    assert_string_equal(path, "/srv/line\nbreak/PG_VERSION");
}

static void test_a_path_that_is_one_byte_too_long_names_no_file(void **state)
{
    char path[sizeof "/var/lib/postgresql/data"];

    (void)state;
    assert_false(path_print(path, sizeof path, "%s/%s", "/var/lib/postgresql", "data2"));
    assert_string_equal(path, PATH_TOO_LONG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_path_that_fits_keeps_each_byte),
        cmocka_unit_test(test_a_path_that_is_one_byte_too_long_names_no_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
