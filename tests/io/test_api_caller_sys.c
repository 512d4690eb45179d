#include <sched.h>
#include <stdlib.h>

#include "tests/lib/test.h"

#include "api/allow_sys.h"
#include "api/caller_sys.h"

/* A machine without any address, whatever that of the test has. */
static void set_up(void)
{
    assert_int_equal(unshare(CLONE_NEWNET), 0);
}

AROUND_ALL_TESTS(set_up, NULL);

static struct ip address_of(const char *text)
{
    struct auth_net net;

    assert_true(allow_parse(text, &net));
    return net.address;
}

static struct caller make_caller(const char *from, const char *to, const char *host)
{
    return (struct caller){
        .from = address_of(from),
        .to = address_of(to),
        .to_port = 8008,
        .host = host,
    };
}

TEST(test_only_this_machine_is_local)
{
    static const struct {
        const char *from;
        const char *to;
        bool want;
    } cases[] = {
        {"127.0.0.1",        "127.0.0.1",       true },
        {"127.8.9.10",       "127.0.0.1",       true },
        {"::1",              "::1",             true },
        {"::ffff:127.0.0.1", "127.0.0.1",       true }, /* One socket serves both families. */
        {"10.0.0.1",         "10.0.0.1",        true }, /* By the address that others use. */
        {"fd00::1",          "fd00::1",         true },
        {"10.0.0.2",         "10.0.0.1",        false},
        {"::ffff:10.0.0.2",  "10.0.0.1",        false},
        {"fd00::2",          "fd00::1",         false},
        {"126.255.255.255",  "127.0.0.1",       false},
        {"::2",              "::1",             false},
        {"::127.0.0.1",      "::ffff:10.0.0.1", false},
        {"0.0.0.0",          "10.0.0.1",        false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct caller caller = make_caller(cases[i].from, cases[i].to, NULL);

        assert_int_equal(caller_is_local(&caller, "n1.example"), cases[i].want);
    }
}

TEST(test_a_call_from_another_address_of_this_machine_is_local)
{
    const struct caller caller = make_caller("10.9.8.1", "10.9.8.2", "10.9.8.2:8008");

    assert_false(caller_is_local(&caller, "n1.example"));
    assert_int_equal(system("ip address add 10.9.8.1/24 dev lo"), 0);
    assert_true(caller_is_local(&caller, "n1.example"));
}

TEST(test_a_call_under_a_strange_name_is_not_local)
{
    static const struct {
        const char *host;
        bool want;
    } cases[] = {
        {"127.0.0.1:8008",         true },
        {"127.0.0.1",              true },
        {"localhost:8008",         true },
        {"n1",                     true },
        {"N1.Example:8008",        true }, /* restapi.connect_address */
        {"[::1]:8008",             true },
        {"10.0.0.1:8008",          true }, /* The address that was reached. */
        {"10.0.0.9:8008",          false}, /* That of a proxy. */
        {"10.0.0.1:5002",          false}, /* Its port. */
        {"evil.example:8008",      false}, /* A name that was rebound to our address. */
        {"127.0.0.1.evil.example", false},
        {"[::1",                   false},
        {"",                       false},
        {":8008",                  false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct caller caller = make_caller("127.0.0.1", "10.0.0.1", cases[i].host);

        if (caller_is_local(&caller, "n1.example") != cases[i].want) {
            fail_msg("\"%s\" is%s local", cases[i].host, cases[i].want ? " not" : "");
        }
    }
}

TEST(test_a_call_through_a_proxy_is_not_local)
{
    struct caller caller = make_caller("127.0.0.1", "127.0.0.1", "localhost:8008");

    caller.forwarded = true;
    assert_false(caller_is_local(&caller, "n1.example"));
}

TEST(test_browsers_say_for_whom_they_call)
{
    static const struct {
        const char *origin;
        const char *site;
        enum auth_page want;
    } cases[] = {
        {NULL,                      NULL,          AUTH_PAGE_NONE   },
        {NULL,                      "none",        AUTH_PAGE_NONE   }, /* Typed by the user. */
        {"http://n1:8008",          NULL,          AUTH_PAGE_OWN    },
        {"http://n1:8008",          "same-origin", AUTH_PAGE_OWN    },
        {NULL,                      "same-origin", AUTH_PAGE_OWN    },
        {"http://n1:8008",          "same-site",   AUTH_PAGE_FOREIGN},
        {"http://n1:80080",         NULL,          AUTH_PAGE_FOREIGN},
        {"http://n1",               NULL,          AUTH_PAGE_FOREIGN},
        {"http://evil/?://n1:8008", NULL,          AUTH_PAGE_FOREIGN},
        {"null",                    NULL,          AUTH_PAGE_FOREIGN},
        {"",                        NULL,          AUTH_PAGE_FOREIGN},
        {NULL,                      "cross-site",  AUTH_PAGE_FOREIGN},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct caller caller = make_caller("127.0.0.1", "127.0.0.1", "n1:8008");

        caller.origin = cases[i].origin;
        caller.fetch_site = cases[i].site;
        assert_int_equal(caller_page(&caller), cases[i].want);
    }
}
