#include "cli/member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "conf/tree_json.h"
#include "tests/lib/test.h"

struct fixture {
    struct tree tree;
    char memory[1 << 14];
};

static void set_up(void)
{
    test_state = calloc(1, sizeof(struct fixture));
    assert_non_null(test_state);
}

static void tear_down(void)
{
    free(test_state);
}

AROUND_ALL_TESTS(set_up, tear_down);

static struct node *parse(struct fixture *fixture, const char *json)
{
    struct node *root = NULL;
    struct err err = {.text = ""};

    tree_init(&fixture->tree, fixture->memory, sizeof fixture->memory);
    if (tree_json_parse(&fixture->tree, json, strlen(json), &root, &err) != STATUS_OK) {
        fail_msg("%s: %s", json, err.text);
    }
    return root;
}

TEST(test_roles_users_name_match_roles_members_have)
{
    static const struct {
        const char *asked;
        const char *member;
        bool want;
    } cases[] = {
        {"leader",         "{\"role\": \"leader\"}",         true },
        {"leader",         "{\"role\": \"standby_leader\"}", true },
        {"leader",         "{\"role\": \"replica\"}",        false},
        {"primary",        "{\"role\": \"leader\"}",         true },
        {"master",         "{\"role\": \"leader\"}",         true },
        {"primary",        "{\"role\": \"standby_leader\"}", false},
        {"standby-leader", "{\"role\": \"standby_leader\"}", true },
        {"standby-leader", "{\"role\": \"leader\"}",         false},
        {"replica",        "{\"role\": \"sync_standby\"}",   true },
        {"standby",        "{\"role\": \"quorum_standby\"}", true },
        {"replica",        "{\"role\": \"leader\"}",         false},
        {"replica",        "{\"role\": \"witness\"}",        false},
        {"any",            "{\"role\": \"witness\"}",        true },
        {"leader",         "{}",                             false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_true(member_is_role(cases[i].asked));
        assert_int_equal(
            member_has_role(parse(test_state, cases[i].member), cases[i].asked), cases[i].want);
    }
    assert_false(member_is_role("master of the house"));
    assert_false(member_is_role(""));
}

TEST(test_the_nodes_say_which_member_is_no_candidate)
{
    static const struct {
        const char *member;
        const char *want;
    } cases[] = {
        {"{\"role\": \"replica\"}",                                             ""                     },
        {"{\"role\": \"replica\", \"tags\": {\"nofailover\": true}}",           ""                     },
        {"{\"role\": \"replica\", \"cannot_take_over\": \"is not reachable\"}", "is not reachable"     },
        {"{\"role\": \"leader\"}",                                              "is already the leader"},
        {"{\"role\": \"standby_leader\"}",                                      "is already the leader"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(
            member_why_no_candidate(parse(test_state, cases[i].member)), cases[i].want);
    }
}

TEST(test_members_are_found_by_name_and_lease)
{
    const struct node *cluster = parse(
        test_state, "{\"members\": [{\"name\": \"a\", \"role\": \"replica\"},"
                    " {\"name\": \"b\", \"role\": \"leader\"}]}");

    assert_string_equal(member_field(member_find_leader(cluster), "name"), "b");
    assert_string_equal(member_field(member_find(cluster, "a"), "role"), "replica");
    assert_null(member_find(cluster, "c"));
    assert_string_equal(member_field(member_find(cluster, "a"), "state"), "");
    assert_string_equal(member_field(NULL, "state"), "");
}

TEST(test_a_member_with_more_wal_is_found_while_no_primary_runs)
{
    static const struct {
        const char *members;
        const char *ahead;
    } cases[] = {
        {"{\"name\": \"a\", \"lag\": 20}, {\"name\": \"b\", \"lag\": 10}",                          "b"},
        {"{\"name\": \"a\", \"lag\": 20}, {\"name\": \"b\", \"lag\": 10, \"torn\": true}",          "" },
        {"{\"name\": \"a\", \"lag\": 10}, {\"name\": \"b\", \"lag\": 10}",                          "" },
        {"{\"name\": \"a\", \"lag\": 10}, {\"name\": \"b\", \"lag\": \"unknown\"}",                 "" },
        {"{\"name\": \"a\", \"lag\": \"unknown\"}, {\"name\": \"b\", \"lag\": 10}",                 "" },
        {"{\"name\": \"a\", \"lag\": 0, \"timeline\": 1},"
         " {\"name\": \"b\", \"lag\": 9, \"timeline\": 2}",                                "b"},
        {"{\"name\": \"a\", \"lag\": 0, \"timeline\": 1, \"wal_epoch\": 1},"
         " {\"name\": \"b\", \"lag\": 9, \"timeline\": 2, \"wal_epoch\": 1}",              "" },
        {"{\"name\": \"a\", \"lag\": 9, \"timeline\": 2, \"wal_epoch\": 1},"
         " {\"name\": \"b\", \"lag\": 0, \"timeline\": 1, \"wal_epoch\": 1}",              "b"},
        {"{\"name\": \"a\", \"lag\": 20}, {\"name\": \"b\", \"lag\": 10},"
         " {\"name\": \"c\", \"lag\": 5}, {\"role\": \"leader\", \"state\": \"unknown\"}", "c"},
        {"{\"name\": \"a\", \"lag\": 20}, {\"name\": \"b\", \"lag\": 10},"
         " {\"role\": \"leader\", \"state\": \"running\"}",                                "" },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct node *cluster;
        char json[512];

        (void)snprintf(json, sizeof json, "{\"members\": [%s]}", cases[i].members);
        cluster = parse(test_state, json);
        assert_string_equal(
            member_field(member_ahead_of(cluster, member_find(cluster, "a")), "name"),
            cases[i].ahead);
    }
}

TEST(test_answers_of_an_unexpected_shape_have_no_members)
{
    static const char *const cases[] = {
        "{}",
        "[]",
        "{\"members\": null}",
        "{\"members\": 7}",
        "{\"members\": []}",
        "{\"members\": [1, [2], null]}",
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct node *cluster = parse(test_state, cases[i]);

        assert_null(member_find_leader(cluster));
        assert_null(member_find(cluster, "a"));
    }
}
