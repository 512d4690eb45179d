#include <string.h>

#include "pgctl/format/members.h"
#include "tests/lib/test.h"

#define HEAD "scope: ha\nname: n1\n"

TEST(test_the_largest_list_is_read_back)
{
    struct members members = {.count = MEMBERS_MAX};
    struct members back = {.count = 0};
    char text[MEMBERS_TEXT_SIZE];

    memset(members.scope, 's', sizeof members.scope - 1);
    memset(members.name, 'n', sizeof members.name - 1);
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        memset(members.addresses[i], 'a' + (int)i, MEMBERS_ADDRESS_SIZE - 1);
    }
    members_print(&members, text);
    assert_true(members_parse(text, &back));
    assert_memory_equal(&members, &back, sizeof back);
    memcpy(&text[strlen(text)], "member: x:1\n", sizeof "member: x:1\n");
    assert_false(members_parse(text, &back));
}

TEST(test_a_damaged_list_is_refused)
{
    static const char *const texts[] = {"", HEAD, HEAD "member: a:22", "name: n1\nmember: a:1\n"};
    struct members members;

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        assert_false(members_parse(texts[i], &members));
    }
}

TEST(test_a_list_is_only_about_its_own_cluster)
{
    struct members members;

    assert_true(members_parse(HEAD "member: a:1\nnewer: key\nmember: b:1\n", &members));
    assert_true(members_have(&members, "ha", "B.:1"));
    assert_false(members_have(&members, "ha", "b:2"));
    assert_false(members_have(&members, "other", "b:1"));
    assert_true(members_were_with(&members, "ha", "n1"));
    assert_false(members_were_with(&members, "ha", "s1"));
    assert_false(members_were_with(&members, "other", "n1"));
    members.count = 1;
    assert_false(members_were_with(&members, "ha", "n1"));
}
