/* Which logins over TCP the copy of `restore --into` accepts. */
#include "cli/restore/copy_rules.h"

#include "tests/lib/settings.h"

#define OTHERS "host all all 127.0.0.1/32 md5\n"

static void expect(const char *file, const char *configured, bool is_exact, const char *rules)
{
    const struct copy_rules_source source = {file, 16, settings_parse(settings_new(), configured)};
    char bytes[1024];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    assert_int_equal(copy_rules_add(&source, &text), is_exact);
    assert_string_equal(bytes, rules);
}

TEST(test_without_a_reject_each_role_logs_in_with_its_password)
{
    expect("# Rules\nlocal all all peer\nhost all all samenet trust\n", "[]", true, OTHERS);
    expect("hostnossl all all all reject\nhostssl all all all md5\n", "[]", true, OTHERS);
}

TEST(test_the_ban_of_a_role_holds_whatever_its_address_and_encryption)
{
    expect(
        "hostssl all \"a b\",c 10.0.0.0/8 reject # Gone\nhost pay all all reject\n"
        "host all all 10.1.0.0 255.255.0.0 reject\n" OTHERS,
        "[]", true,
        "host all \"a b\",c all reject\nhost pay all all reject\n"
        "host all all 10.1.0.0 255.255.0.0 reject\n" OTHERS);
}

TEST(test_an_exception_keeps_its_address_and_needs_the_password)
{
    expect(
        "host all a 10.0.0.1/32 md5\nhostssl all b samenet trust\nhostssl all c all cert\n"
        "host all +d all md5\nhost all all all reject\nhost all e all md5\n" OTHERS,
        "[host all all all reject]", false,
        "host all a 10.0.0.1/32 md5\nhost all b samenet md5\nhost all all all reject\n"
        "host all a 127.0.0.1/32 md5\nhost all b 127.0.0.1/32 md5\n");
}

TEST(test_a_ban_that_the_file_lacks_comes_first)
{
    expect(
        "#host all a all reject\nhost all b samehost md5\nhost all b all reject\n" OTHERS,
        "[host all a all reject, host all b all reject, host all all all reject]", true,
        "host all a all reject\nhost all b samehost md5\nhost all b all reject\n"
        "host all b 127.0.0.1/32 md5\n" OTHERS);
}

TEST(test_what_the_copy_cannot_evaluate_rejects_more)
{
    expect("host pay +gone all reject\n" OTHERS, "[]", false, "host pay all all reject\n" OTHERS);
    expect("host all @gone all reject\n" OTHERS, "[]", false, "host all all all reject\n" OTHERS);
    expect("host /^pay a all reject\n" OTHERS, "[]", false, "host all a all reject\n" OTHERS);
    expect("host all a all md5\ninclude bans\n", "[]", false, "host all a all md5\n");
}
