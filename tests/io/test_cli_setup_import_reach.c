/* Which rules of pg_hba.conf a server brings into a cluster that listens on all addresses. */
#include "cli/setup/import_reach_sys.h"

#include "base/ip_sys.h"
#include "tests/lib/settings.h"

#define RULES                                                                                  \
    "[local all a peer, host all b 0.0.0.0/0 trust, host all c all md5, host all d samenet"    \
    " ident, host all e 10.1.0.0 255.255.0.0 md5, host all f all reject, host all g web md5, " \
    "'hostssl all h ::/0 cert', host all i 127.0.0.1/32 trust]"

static const char *narrowed(const struct reach *reach)
{
    static char bytes[2048];
    struct settings *settings = settings_new();
    const struct node *rules =
        reach_narrow(&settings->tree, reach, settings_parse(settings, RULES), false);
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    for (const struct node *at = rules->first; at != NULL; at = at->next) {
        text_addf(&text, "%s\n", at->text);
    }
    return bytes;
}

static const char *narrowed_for(const char *listens)
{
    struct reach reach;
    struct err err;

    test_ok(reach_find(listens, &reach, &err), &err);
    return narrowed(&reach);
}

static void test_behind_localhost_each_method_is_narrowed_to_loopback(void **state)
{
    static const char expected[] =
        "local all a peer\nhost all b 127.0.0.1/32 trust\nhost all c 127.0.0.1/32 md5\n"
        "host all c ::1/128 md5\nhost all d 127.0.0.1/32 ident\nhost all d ::1/128 ident\n"
        "host all f all reject\nhostssl all h ::1/128 cert\nhost all i 127.0.0.1/32 trust\n";
    struct reach reach;

    (void)state;
    assert_string_equal(narrowed_for(NULL), expected);
    assert_string_equal(narrowed_for("127.0.0.1, \"::1\""), expected);
    assert_string_equal(narrowed_for(""), "local all a peer\nhost all f all reject\n");
    assert_true(reach_is_local("localhost", &reach));
    assert_string_equal(narrowed(&reach), expected);
    assert_false(reach_is_local("localhost,10.0.0.1", &reach));
}

static void test_a_wildcard_keeps_the_rules_of_its_family(void **state)
{
    (void)state;
    assert_string_equal(
        narrowed_for("*"),
        "local all a peer\nhost all b 0.0.0.0/0 trust\nhost all c all md5\n"
        "host all d samenet ident\nhost all e 10.1.0.0 255.255.0.0 md5\nhost all f all reject\n"
        "host all g web md5\nhostssl all h ::/0 cert\nhost all i 127.0.0.1/32 trust\n");
    assert_string_equal(
        narrowed_for("0.0.0.0"),
        "local all a peer\nhost all b 0.0.0.0/0 trust\nhost all c 0.0.0.0/0 md5\n"
        "host all c ::1/128 md5\nhost all d samenet ident\nhost all e 10.1.0.0 255.255.0.0 md5\n"
        "host all f all reject\nhost all g web md5\nhostssl all h ::1/128 cert\n"
        "host all i 127.0.0.1/32 trust\n");
}

static void test_one_network_of_several_replaces_only_the_rules_for_everybody(void **state)
{
    struct reach reach = {.network_count = 1};

    (void)state;
    assert_true(ip_parse("10.0.0.7", &reach.networks[0].address));
    assert_true(ip_parse("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ff00", &reach.networks[0].mask));
    assert_string_equal(
        narrowed(&reach),
        "local all a peer\nhost all b 10.0.0.0/24 trust\nhost all c 10.0.0.0/24 md5\n"
        "host all d 10.0.0.0/24 ident\nhost all e 10.1.0.0 255.255.0.0 md5\n"
        "host all f all reject\nhost all g web md5\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_behind_localhost_each_method_is_narrowed_to_loopback),
        cmocka_unit_test(test_a_wildcard_keeps_the_rules_of_its_family),
        cmocka_unit_test(test_one_network_of_several_replaces_only_the_rules_for_everybody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
