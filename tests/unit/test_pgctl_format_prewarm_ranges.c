#include "pgctl/format/prewarm_ranges.h"

#include <string.h>

#include "tests/lib/test.h"

TEST(test_a_line_names_a_file_an_offset_and_a_length)
{
    static const char lines[] = "base/5/16384_vm.1 8192 65536\nglobal/1262 0 8192\n";
    struct range range;
    const size_t length = range_parse(lines, strlen(lines), &range);

    assert_string_equal(&lines[length], "global/1262 0 8192\n");
    assert_string_equal(range.path, "base/5/16384_vm.1");
    assert_int_equal(range.offset, 8192);
    assert_int_equal(range.bytes, 65536);
}

TEST(test_a_piece_may_end_inside_a_line)
{
    static const char line[] = "pg_tblspc/16400/PG_15_202209061/5/16384 0 1048576\n";
    struct range range;

    for (size_t size = 0; size < strlen(line); size++) {
        assert_int_equal(range_parse(line, size, &range), 0);
    }
    assert_int_equal(range_parse(line, strlen(line), &range), strlen(line));
}

TEST(test_only_ranges_of_tables_are_read)
{
    static const char *const lines[] = {
        "/etc/1 0 8192\n",
        "base/../../1 0 8192\n",
        "pg_wal/000000010000000000000001 0 8192\n",
        "base/5/t3_16384 0 8192\n",
        "base/5/ 0 8192\n",
        "base/5/16384 0 0\n",
        "base/5/16384 0 1048577\n",
        "base/5/16384 -1 8192\n",
        "base/5/16384 99999999999999999999 8192\n",
    };
    struct range range;

    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        assert_int_equal(range_parse(lines[i], strlen(lines[i]), &range), 0);
    }
}
