#include "tests/lib/test.h"

#include <string.h>

#include "api/auth.h"

static const struct auth_rules with_password = {.username = "admin", .password = "sesame"};

static enum auth_verdict judge_login(const char *username, const char *password)
{
    const struct auth_caller caller = {
        .has_login = username != NULL, .username = username, .password = password};

    return auth_judge(&with_password, &caller);
}

TEST(test_only_the_right_name_and_password_pass)
{
    assert_int_equal(judge_login("admin", "sesame"), AUTH_OK);
    assert_int_equal(judge_login("admin", "\xef\xbb\xbfsesame"), AUTH_OK);
    assert_int_equal(judge_login(NULL, NULL), AUTH_NO_LOGIN);
    assert_int_equal(judge_login("admin", NULL), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("admin", ""), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("", "sesame"), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("admin", "sesamE"), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("admin", "sesam"), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("admin", "sesamesesame"), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("admin", "sesame sesame"), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("Admin", "sesame"), AUTH_WRONG_LOGIN);
    assert_int_equal(judge_login("sesame", "admin"), AUTH_WRONG_LOGIN);
}

TEST(test_a_name_without_a_password_is_asked_for_the_name)
{
    const struct auth_rules rules = {.username = "admin"};
    const struct auth_caller right = {.has_login = true, .username = "admin", .password = ""};
    const struct auth_caller wrong = {.has_login = true, .username = "admin", .password = "x"};

    assert_int_equal(auth_judge(&rules, &right), AUTH_OK);
    assert_int_equal(auth_judge(&rules, &wrong), AUTH_WRONG_LOGIN);
}

TEST(test_a_sample_password_counts_only_where_no_login_would_be_needed)
{
    struct auth_rules rules = {
        .check_address = true, .username = "admin", .password = "change-me-api"};
    struct auth_caller caller = {
        .address_allowed = true,
        .has_login = true,
        .username = "admin",
        .password = "change-me-api"};

    assert_int_equal(auth_code(auth_judge(&rules, &caller)), 403);
    assert_false(auth_sees_secrets(&rules, &caller));
    caller.password = "\xef\xbb\xbf"
                      "change-me-api";
    assert_int_equal(auth_judge(&rules, &caller), AUTH_SAMPLE);
    caller.local = true;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_OK);
    caller.page = AUTH_PAGE_OWN;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_SAMPLE);
    caller.page = AUTH_PAGE_NONE;
    caller.local = false;
    rules.check_certificate = caller.certificate_ok = true;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_OK);
    rules.check_certificate = false;

    /* During a rotation, the real one of the two passwords counts. */
    rules.next_password = caller.password = "sesame";
    assert_int_equal(auth_judge(&rules, &caller), AUTH_OK);
    rules.password = "sesame";
    rules.next_password = caller.password = "secret";
    assert_int_equal(auth_judge(&rules, &caller), AUTH_SAMPLE);
}

TEST(test_checks_come_in_their_order)
{
    const struct auth_rules rules = {
        .check_address = true,
        .check_certificate = true,
        .username = "admin",
        .password = "sesame",
    };
    struct auth_caller caller = {0};

    assert_int_equal(auth_judge(&rules, &caller), AUTH_ADDRESS);
    caller.address_allowed = true;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_CERTIFICATE);
    caller.certificate_ok = true;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_NO_LOGIN);
    caller.has_login = true;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_WRONG_LOGIN);
    caller.username = "admin";
    caller.password = "sesame";
    assert_int_equal(auth_judge(&rules, &caller), AUTH_OK);
}

TEST(test_without_rules_only_this_machine_may_change_something)
{
    const struct auth_rules rules = {0};
    struct auth_caller caller = {.address_allowed = true, .certificate_ok = true};

    assert_int_equal(auth_judge(&rules, &caller), AUTH_NOT_LOCAL);
    assert_non_null(strstr(auth_text(AUTH_NOT_LOCAL), "restapi.authentication"));
    caller.local = true;
    assert_int_equal(auth_judge(&rules, &caller), AUTH_OK);
}

TEST(test_any_one_rule_lets_others_in)
{
    static const struct auth_rules rules[] = {
        {.check_address = true},
        {                   .check_certificate = true                    },
        { .username = "admin",                     .password = "sesame"},
    };
    const struct auth_caller caller = {
        .address_allowed = true,
        .certificate_ok = true,
        .has_login = true,
        .username = "admin",
        .password = "sesame",
    };

    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        assert_int_equal(auth_judge(&rules[i], &caller), AUTH_OK);
    }
}

TEST(test_a_web_page_needs_a_login_and_to_be_our_own)
{
    const struct auth_rules open = {0};
    const struct auth_rules allowlist = {.check_address = true};
    const struct auth_rules login = {.username = "admin", .password = "sesame"};
    struct auth_caller caller = {
        .local = true,
        .page = AUTH_PAGE_FOREIGN,
        .address_allowed = true,
        .has_login = true,
        .username = "admin",
        .password = "sesame",
    };

    assert_int_equal(auth_judge(&open, &caller), AUTH_PAGE);
    assert_int_equal(auth_judge(&allowlist, &caller), AUTH_PAGE);
    assert_int_equal(auth_judge(&login, &caller), AUTH_PAGE); /* Browsers remember passwords. */
    caller.page = AUTH_PAGE_OWN;
    assert_int_equal(auth_judge(&open, &caller), AUTH_PAGE);
    assert_int_equal(auth_judge(&allowlist, &caller), AUTH_PAGE);
    assert_int_equal(auth_judge(&login, &caller), AUTH_OK);
}

TEST(test_verdicts_have_codes_and_words)
{
    assert_int_equal(auth_code(AUTH_OK), 200);
    assert_int_equal(auth_code(AUTH_ADDRESS), 403);
    assert_int_equal(auth_code(AUTH_CERTIFICATE), 403);
    assert_int_equal(auth_code(AUTH_NO_LOGIN), 401);
    assert_int_equal(auth_code(AUTH_WRONG_LOGIN), 401);
    for (int verdict = AUTH_OK; verdict <= AUTH_WRONG_LOGIN; verdict++) {
        assert_true(strlen(auth_text((enum auth_verdict)verdict)) > 0);
    }
    assert_string_not_equal(auth_text(AUTH_NO_LOGIN), auth_text(AUTH_WRONG_LOGIN));
}

TEST(test_a_network_contains_what_shares_its_first_bits)
{
    struct auth_net net = {.address = {{0x20, 0x01, 0xff}}, .prefix_bits = 0};
    struct ip address = {{0}};

    assert_true(auth_net_contains(&net, &address));
    for (uint8_t bits = 1; bits <= 128; bits++) {
        net.prefix_bits = bits;
        address = net.address;
        assert_true(auth_net_contains(&net, &address));
        /* Its last bit counts, the one behind it does not. */
        address.bytes[(bits - 1) / 8] ^= (uint8_t)(0x80u >> ((bits - 1) % 8));
        assert_false(auth_net_contains(&net, &address));
        address = net.address;
        if (bits < 128) {
            address.bytes[bits / 8] ^= (uint8_t)(0x80u >> (bits % 8));
            assert_true(auth_net_contains(&net, &address));
        }
    }
}

TEST(test_the_host_of_a_url)
{
    static const struct {
        const char *url;
        const char *want; /* NULL: none. */
    } cases[] = {
        {"http://10.0.0.1:8008/patroni",                  "10.0.0.1"  },
        {"https://n1.example/patroni",                    "n1.example"},
        {"https://n1",                                    "n1"        },
        {"http://[fd00::1]:8008/x",                       "fd00::1"   },
        {"http://:8008/",                                 NULL        },
        {"n1:8008",                                       NULL        },
        {"",                                              NULL        },
        {"http://a-name-that-is-longer-than-the-buffer/", NULL        },
    };
    char host[32];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(auth_url_host(cases[i].url, host, sizeof host), cases[i].want != NULL);
        if (cases[i].want != NULL) {
            assert_string_equal(host, cases[i].want);
        }
    }
}
