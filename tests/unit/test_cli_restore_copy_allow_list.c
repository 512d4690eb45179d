/* The copy of `restore --into` admits over TCP only whom a present rule admits. */
#include "cli/restore/copy_rules.h"

#include "tests/lib/test.h"

static void expect(const char *file, bool is_exact, const char *rules)
{
    const struct copy_rules_source source = {file, 16, NULL};
    char bytes[1024];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    assert_int_equal(copy_rules_add(&source, &text), is_exact);
    assert_string_equal(bytes, rules);
}

TEST(test_only_the_listed_databases_and_roles_log_in)
{
    expect(
        "local all all peer\nhostssl shop app,\"a b\" 10.0.0.0/24 scram-sha-256\n"
        "host replication replicator samenet md5\nhost all postgres 10.0.0.1/32 trust\n"
        "hostssl all admin all cert\n",
        true, "host shop app,\"a b\" 127.0.0.1/32 md5\nhost all postgres 127.0.0.1/32 md5\n");
    expect("local all all peer\n", true, "");
}

TEST(test_a_rule_that_a_reject_hides_admits_nobody)
{
    expect(
        "host all all 10.1.0.0/16 reject\nhost all a 10.1.2.0/24 md5\nhost all b 10.0.0.0/8 md5\n",
        true, "host all all 10.1.0.0/16 reject\nhost all b 127.0.0.1/32 md5\n");
}

TEST(test_the_past_members_of_a_group_need_a_rule_for_everybody)
{
    expect("host all +staff all md5\nhost all a all md5\n", false, "host all a 127.0.0.1/32 md5\n");
    expect(
        "host all +staff all md5\nhost all all samenet md5\nhost all a all md5\n", true,
        "host all all 127.0.0.1/32 md5\n");
}
