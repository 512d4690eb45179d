#include "base/path.h"

#include "tests/lib/test.h"

TEST(test_a_path_that_fits_keeps_each_byte)
{
    char path[sizeof "/srv/line\nbreak/PG_VERSION"];

    assert_true(path_print(path, sizeof path, "%s/PG_VERSION", "/srv/line\nbreak"));
    assert_string_equal(path, "/srv/line\nbreak/PG_VERSION");
}

TEST(test_a_path_that_is_one_byte_too_long_names_no_file)
{
    char path[sizeof "/var/lib/postgresql/data"];

    assert_false(path_print(path, sizeof path, "%s/%s", "/var/lib/postgresql", "data2"));
    assert_string_equal(path, PATH_TOO_LONG);
}
