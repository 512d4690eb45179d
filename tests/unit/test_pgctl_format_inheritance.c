/* What ALTER SYSTEM has set passes from one primary to the next. */
#include "pgctl/format/inheritance.h"

#include <stdio.h>
#include <string.h>

#include "pgctl/format/settings.h"
#include "tests/lib/test.h"

#define SIZE  ((size_t)4 * INHERITANCE_VALUE_SIZE)
#define TOKYO "timezone = 'Asia/Tokyo'\n"
#define ROME  "timezone = 'Europe/Rome'\n"

static char record[SIZE];

static void forget(void)
{
    record[0] = '\0';
}

AROUND_EACH_TEST(forget, NULL);

/* A second look of the same primary must find nothing to write. */
static void serve(const char *file)
{
    for (int look = 0; look < 2; look++) {
        char next[SIZE];
        struct text text;

        text_init(&text, next, sizeof next);
        inheritance_renew(file, record, 0, &text);
        assert_false(text_overflowed(&text));
        assert_true(look == 0 || text_equal(next, record));
        assert_null(strpbrk(next, "'\\\"\n"));
        text_copy_cut(record, sizeof record, next);
    }
}

static uint32_t rewrite(char file[SIZE], const char *from, uint32_t skipped)
{
    char next[SIZE];
    struct text text;
    uint32_t changed;

    text_init(&text, next, sizeof next);
    changed = inheritance_apply(file, from, skipped, &text);
    assert_false(text_overflowed(&text));
    text_copy_cut(file, SIZE, next);
    return changed;
}

static void promote(char file[SIZE])
{
    (void)rewrite(file, record, 0);
    assert_int_equal(rewrite(file, record, 0), 0);
    serve(file);
}

static void demote(char file[SIZE])
{
    (void)rewrite(file, "", 0);
}

static void assert_value(const char *file, const char *name, const char *expected)
{
    char value[INHERITANCE_VALUE_SIZE];
    struct text text;

    text_init(&text, value, sizeof value);
    assert_true(settings_get(file, name, &text));
    assert_string_equal(value, expected);
}

TEST(test_only_parameters_that_change_results_pass)
{
    serve("default_transaction_read_only = on\nshared_preload_libraries = 'x'\nwork_mem = 1GB\n"
          "session_preload_libraries = 'x'\nsynchronous_commit = off\nlog_timezone = 'UTC'\n");
    assert_string_equal(record, "");
    serve("timezone = 'UTC'\nTimeZone 'Asia/Tokyo' # The last line counts.\nsearch_path = ''\n");
    assert_string_equal(record, "search_path= timezone=Asia/Tokyo");
}

TEST(test_any_text_arrives_as_it_was)
{
    char file[SIZE] = "work_mem = '1MB'";

    serve("search_path = '\"$user\", \"it''s #1=\\\\ 100%41\\n\xe4!\"'\n");
    promote(file);
    assert_value(file, "search_path", "\"$user\", \"it's #1=\\ 100%41\n\xe4!\"");
    demote(file);
    assert_string_equal(file, "work_mem = '1MB'\n");
}

TEST(test_a_value_that_has_ended_leaves_the_node_that_first_had_it)
{
    char first[SIZE] = TOKYO;
    char second[SIZE] = "";

    serve(first);
    promote(second);
    serve(ROME);
    serve("");
    promote(first);
    assert_string_equal(first, "");
    demote(first);
    assert_string_equal(first, "");
}

TEST(test_a_replaced_value_of_a_former_primary_does_not_return)
{
    char first[SIZE] = TOKYO;

    serve(first);
    serve(ROME);
    promote(first);
    assert_value(first, "timezone", "Europe/Rome");
    demote(first);
    assert_string_equal(first, "");
}

TEST(test_an_own_value_stays_unless_the_primary_has_one_and_then_returns)
{
    char file[SIZE] = ROME;

    serve(TOKYO);
    assert_int_not_equal(rewrite(file, record, 0), 0);
    assert_value(file, "timezone", "Asia/Tokyo");
    demote(file);
    assert_string_equal(file, ROME);
    serve("");
    promote(file);
    assert_string_equal(file, ROME);
}

TEST(test_a_value_that_all_nodes_have_stays_theirs)
{
    char file[SIZE] = TOKYO;

    serve(TOKYO);
    serve("");
    serve(TOKYO);
    promote(file);
    demote(file);
    assert_string_equal(file, TOKYO);
}

TEST(test_a_later_change_on_the_successor_stays)
{
    static const char *const changes[] = {"", "timezone = 'UTC'\n"};

    serve(TOKYO);
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        char file[SIZE] = ROME;
        char changed[SIZE];

        promote(file);
        (void)snprintf(changed, sizeof changed, "%s%s", changes[i], strstr(file, INHERITANCE_MARK));
        demote(changed);
        assert_string_equal(changed, changes[i]);
    }
}

TEST(test_a_skipped_or_unreadable_value_changes_nothing)
{
    static const char *const records[] = {"timezone",     "timezone=a'b", "timezone=%4",
                                          "timezone=%00", "work_mem=1GB", " = ! "};
    char file[SIZE] = ROME;
    char line[SIZE];

    assert_int_equal(rewrite(file, "timezone=UTC", UINT32_MAX), 0);
    for (size_t i = 0; i < ARRAY_SIZE(records); i++) {
        assert_int_equal(rewrite(file, records[i], 0), 0);
    }
    assert_string_equal(file, ROME);
    (void)snprintf(line, sizeof line, "search_path = '%0*d'\n", INHERITANCE_VALUE_SIZE, 0);
    serve(line);
    assert_string_equal(record, "");
}

TEST(test_the_record_forgets_the_oldest_values)
{
    char oldest[SIZE] = "extra_float_digits = 0\n";
    char newest[SIZE];

    for (int i = 0; i <= INHERITANCE_ENDED_MAX; i++) {
        (void)snprintf(newest, sizeof newest, "extra_float_digits = %d\n", i);
        serve(newest);
    }
    serve("");
    assert_int_equal(rewrite(oldest, record, 0), 0);
    assert_int_not_equal(rewrite(newest, record, 0), 0);
}

TEST(test_a_value_that_a_primary_has_missed_does_not_end)
{
    char first[SIZE] = "lc_monetary = 'de_DE'\n";
    char next[SIZE];
    struct text text;

    serve(first);
    text_init(&text, next, sizeof next);
    inheritance_renew("", record, UINT32_MAX, &text);
    text_copy_cut(record, sizeof record, next);
    serve("");
    promote(first);
    assert_value(first, "lc_monetary", "de_DE");
}
