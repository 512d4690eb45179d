#include "cli/pitr/ago.h"
#include "tests/lib/test.h"

/* "" if it is refused. A time without a zone ends before its offset. */
static const char *read_at(const char *now_text, const char *typed)
{
    static char bytes[WHEN_SIZE];
    struct when now;
    struct when when;
    struct text text;

    assert_true(when_parse(now_text, &now));
    text_init(&text, bytes, sizeof bytes);
    if (ago_parse(typed, &now, &when)) {
        when_format(&when, &text);
        bytes[text.length - (when.has_zone ? 0 : sizeof "+00:00" - 1)] = '\0';
    }
    return bytes;
}

#define NOW "2028-03-01 00:30:10.5+02:00"

TEST(test_a_span_counts_back_in_whole_seconds)
{
    assert_string_equal(read_at(NOW, "6 hours ago"), "2028-02-29T18:30:10+02:00");
    assert_string_equal(read_at(NOW, "1h"), "2028-02-29T23:30:10+02:00");
    assert_string_equal(read_at(NOW, "1h30m"), "2028-02-29T23:00:10+02:00");
    assert_string_equal(read_at(NOW, "1.5h"), "2028-02-29T23:00:10+02:00");
    assert_string_equal(read_at(NOW, " 1 Week 2d 10 s AGO "), "2028-02-21T00:30:00+02:00");
}

TEST(test_a_day_is_that_of_the_clocks_and_leaves_the_zone_open)
{
    assert_string_equal(read_at(NOW, "yesterday"), "2028-02-29T00:00:00");
    assert_string_equal(read_at(NOW, "Today"), "2028-03-01T00:00:00");
    assert_string_equal(read_at(NOW, "yesterday 14:00"), "2028-02-29T14:00:00");
    assert_string_equal(read_at(NOW, "yesterday 14:00 UTC"), "2028-02-29T14:00:00+00:00");
}

TEST(test_any_other_text_is_refused)
{
    static const char *const wrong[] = {
        "",
        "ago",
        "6",
        "6 ago",
        "1,5h",
        "-1h",
        "1 month",
        "1h ago 2m",
        "1h later",
        "tomorrow",
        "yesterday 2028-01-01",
        "yesterday 25:00",
        "999999999 weeks",
        "99999999999999999999s"};

    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
        assert_string_equal(read_at(NOW, wrong[i]), "");
    }
}
