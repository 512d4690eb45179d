#include "pgctl/standby_name.h"

#include "base/text.h"
#include "tests/lib/test.h"

TEST(test_commits_wait_for_the_name_under_which_a_member_streams)
{
    static const struct {
        const char *member;
        const char *name;
        const char *rule;
    } cases[] = {
        {"Node-1.a",        "Node-1.a",           "\"Node-1.a\""          },
        {"z\xc3\xbcrich-1", "zu0252rich_1",       "\"zu0252rich_1\""      },
        {"*",               "u0042",              "\"u0042\""             },
        {"Not_Primary",     "member not_primary", "\"member not_primary\""},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct pg_sync sync = {.wanted = 1, .count = 1};
        char rule[PG_SYNC_SIZE];
        char name[PG_NAME_SIZE];
        struct text text;

        assert_string_equal(standby_name_of(cases[i].member, name), cases[i].name);
        assert_true(standby_name_is_of(cases[i].name, cases[i].member));
        assert_false(standby_name_is_of(STANDBY_NAME_NOBODY, cases[i].member));
        text_copy_cut(sync.standbys[0].name, sizeof sync.standbys[0].name, cases[i].member);
        text_init(&text, rule, sizeof rule);
        pg_sync_names(&sync, &text);
        assert_string_equal(rule, cases[i].rule);
    }
}

TEST(test_without_a_replica_they_wait_for_the_name_that_patroni_documents)
{
    static const char twin[] = "__Patroni_strict_sync_replica_placeholder__";
    char rule[PG_SYNC_SIZE];
    struct text text;

    text_init(&text, rule, sizeof rule);
    pg_sync_names(&(struct pg_sync){.wanted = 1}, &text);
    assert_string_equal(rule, "__patroni_strict_sync_replica_placeholder__");
    assert_false(standby_name_is_of(rule, twin));
    text_init(&text, rule, sizeof rule);
    pg_sync_names(&(struct pg_sync){.wanted = 1, .any = true}, &text);
    assert_string_equal(rule, "ANY 1 (__patroni_strict_sync_replica_placeholder__)");
}
