#include "cli/output/bar.h"
#include "tests/lib/test.h"

#define MB ((uint64_t)1 << 20)

static const char *printed(const struct bar *bar)
{
    static char line[128];
    struct text text;

    text_init(&text, line, sizeof line);
    bar_print(bar, &text);
    return line;
}

TEST(sizes_are_found_in_the_lines_of_postgresql)
{
    static const char *const without[] = {
        "",       "waiting for checkpoint",      "0/1 tablespace", "at 0/3000028",
        "12/ kB", "1/99999999999999999999999 kB"};
    uint64_t done = 0;
    uint64_t total = 0;

    assert_true(bar_parse("1024/4096 kB (25%), 0/1 tablespace", &done, &total));
    assert_int_equal(done, MB);
    assert_int_equal(total, 4 * MB);
    assert_true(bar_parse("n2 0/1:   2048/3072 kB (66%) copied", &done, &total));
    assert_int_equal(done, 2 * MB);
    for (size_t i = 0; i < ARRAY_SIZE(without); i++) {
        assert_false(bar_parse(without[i], &done, &total));
    }
}

TEST(the_time_left_follows_the_recent_speed)
{
    struct bar bar = {0};

    bar_note(&bar, 1000, 0, 4096 * MB);
    assert_string_equal(printed(&bar), "[--------------------]   0%  0.0 of 4.0 GB");
    bar_note(&bar, 31000, 1024 * MB, 4096 * MB);
    assert_string_equal(
        printed(&bar), "[#####---------------]  25%  1.0 of 4.0 GB, 1 min 30 s left");
    bar_note(&bar, 61000, 1040 * MB, 4096 * MB);
    assert_string_equal(
        printed(&bar), "[#####---------------]  25%  1.0 of 4.0 GB, 1 h 35 min left");
    bar_note(&bar, 91000, 1040 * MB, 4096 * MB);
    assert_string_equal(printed(&bar), "[#####---------------]  25%  1.0 of 4.0 GB, stalled");
}

TEST(work_may_begin_again_or_outgrow_its_estimate)
{
    struct bar bar = {0};

    bar_note(&bar, 0, 0, 0);
    assert_string_equal(printed(&bar), "[--------------------]   0%  0.0 of 0.0 kB");
    bar_note(&bar, 5000, 12 * MB, 10 * MB);
    assert_string_equal(printed(&bar), "[####################] 100%  12.0 of 12.0 MB");
    bar_note(&bar, 9000, MB, 10 * MB);
    bar_note(&bar, 13000, 5 * MB, 10 * MB);
    assert_string_equal(printed(&bar), "[##########----------]  50%  5.0 of 10.0 MB, 5 s left");
}
