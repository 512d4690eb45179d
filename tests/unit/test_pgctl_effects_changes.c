#include "pgctl/effects/changes.h"

#include "base/attr.h"
#include "tests/lib/test.h"

#define MINUTE UINT64_C(60000)
#define TAKE(changes, has_files, now_ms, ...)                                                      \
    changes_take(                                                                                  \
        changes, (const struct change_item[]){__VA_ARGS__},                                        \
        sizeof((const struct change_item[]){__VA_ARGS__}) / sizeof(struct change_item), has_files, \
        now_ms)

static const struct change_item role = {CHANGE_ROLE, 1, "app"};
static const struct change_item access = {CHANGE_ACCESS, 1, ""};
static const struct change_item work_mem = {CHANGE_PARAMETER, 1, "work_mem"};

static const char *said(const struct changes *changes, uint64_t time_ms)
{
    static char words[200];
    const struct change *change =
        changes_before(changes, (struct suspects){UINT32_MAX, "", ""}, time_ms);
    struct text text;

    text_init(&text, words, sizeof words);
    if (change != NULL) {
        changes_describe(change, &text);
    }
    return words;
}

TEST(test_the_first_look_and_one_without_files_find_no_change)
{
    static struct changes changes;

    TAKE(&changes, true, MINUTE, role, access, work_mem);
    TAKE(&changes, false, 2 * MINUTE, role);
    TAKE(&changes, true, 3 * MINUTE, role, access, work_mem);
    assert_string_equal(said(&changes, 4 * MINUTE), "");
}

TEST(test_the_last_change_before_the_trouble_is_named_and_not_the_repairs)
{
    static struct changes changes;

    TAKE(&changes, true, MINUTE, role, access, work_mem);
    TAKE(&changes, false, 2 * MINUTE, {CHANGE_ROLE, 2, "app"});
    TAKE(&changes, true, 4 * MINUTE, {CHANGE_ROLE, 2, "app"}, access);
    TAKE(&changes, true, 6 * MINUTE, {CHANGE_ROLE, 3, "app"}, {CHANGE_ACCESS, 2, ""});
    assert_string_equal(said(&changes, MINUTE), "");
    assert_string_equal(said(&changes, 3 * MINUTE), "the role \"app\" was created or changed");
    assert_string_equal(said(&changes, 5 * MINUTE), "the parameter work_mem was changed");
    assert_string_equal(said(&changes, 6 * MINUTE - 5000), "pg_hba.conf was changed");
    assert_string_equal(said(&changes, 70 * MINUTE), "");
}
