#include "pgctl/pgctl.h"

#include <string.h>

#include "tests/lib/test.h"

static void assert_slot(const char *member, const char *expected)
{
    char slot[PG_NAME_SIZE];

    pg_slot_name(member, slot, sizeof slot);
    assert_string_equal(slot, expected);
}

TEST(test_slot_names_are_patronis)
{
    assert_slot("n1", "n1");
    assert_slot("N1-East.example", "n1_east_example");
    assert_slot("a b", "au0032b");
    assert_slot("p\xc3\xa9", "pu0233");         /* e with acute accent */
    assert_slot("\xe2\x82\xac", "u8364");       /* euro sign */
    assert_slot("\xf0\x9f\x98\x80", "u128512"); /* outside of the first plane */
    assert_slot("x\xff", "xu0255");             /* no UTF-8 */
    assert_slot("x\xc3", "xu0195");             /* cut off */
    assert_slot("\xed\xa1\xb0", "u55408");      /* a surrogate, which libunistring refuses */
    assert_slot("", "");
}

TEST(test_long_slot_names_are_cut_to_an_identifier)
{
    char member[200];
    char slot[PG_NAME_SIZE];

    memset(member, 'a', sizeof member - 1);
    member[sizeof member - 1] = '\0';
    pg_slot_name(member, slot, sizeof slot);
    assert_int_equal(strlen(slot), 63);
}

TEST(test_everything_has_a_name)
{
    assert_string_equal(pg_data_name(PG_DATA_PARTIAL), "partial");
    assert_string_equal(pg_run_name(PG_RUN_UP), "running");
    assert_string_equal(pg_result_name(PG_RESULT_REFUSED), "refused");
    for (int kind = PG_ACTION_NONE; kind <= PG_ACTION_TAKE_BACK; kind++) {
        assert_true(strlen(pg_action_name((enum pg_action_kind)kind)) > 0);
    }
}

TEST(test_synchronous_standbys_are_sorted_by_name)
{
    static const char *const orders[][3] = {
        {"a", "b", "c"},
        {"c", "b", "a"},
        {"b", "c", "a"}
    };

    for (size_t i = 0; i < ARRAY_SIZE(orders); i++) {
        struct pg_sync sync = {.wanted = 2, .any = true, .count = 3};
        char names[64];
        struct text text;

        for (uint32_t j = 0; j < sync.count; j++) {
            text_copy_cut(sync.standbys[j].name, sizeof sync.standbys[j].name, orders[i][j]);
        }
        text_init(&text, names, sizeof names);
        pg_sync_names(&sync, &text);
        assert_string_equal(names, "ANY 2 (\"a\",\"b\",\"c\")");
    }
}
