#include "conf/role.h"

#include "base/text.h"
#include "tests/lib/test.h"

TEST(test_options_of_create_role)
{
    static const struct {
        const char *text;
        const char *subject; /* NULL: it is none. */
        enum role_option_kind kind;
        bool denies;
    } cases[] = {
        {"login",                             "login",            ROLE_OPTION_PLAIN,   false},
        {"NoLogin",                           "login",            ROLE_OPTION_PLAIN,   true },
        {" superuser ",                       "superuser",        ROLE_OPTION_PLAIN,   false},
        {"bypassrls",                         "bypassrls",        ROLE_OPTION_PLAIN,   false},
        {"connection  limit -1",              "connection limit", ROLE_OPTION_PLAIN,   false},
        {"CONNECTION LIMIT 5",                "connection limit", ROLE_OPTION_PLAIN,   false},
        {"valid until '2030-01-01 00:00+02'", "valid until",      ROLE_OPTION_PLAIN,   false},
        {"valid until 'infinity'",            "valid until",      ROLE_OPTION_PLAIN,   false},
        {"in role a, b",                      "in role",          ROLE_OPTION_IN_ROLE, false},
        {"role a",                            "role",             ROLE_OPTION_ROLE,    false},
        {"admin a,b",                         "admin",            ROLE_OPTION_ADMIN,   false},
        {"",                                  NULL,               ROLE_OPTION_PLAIN,   false},
        {"no",                                NULL,               ROLE_OPTION_PLAIN,   false},
        {"login nologin",                     NULL,               ROLE_OPTION_PLAIN,   false},
        {"connection limit",                  NULL,               ROLE_OPTION_PLAIN,   false},
        {"connection limit -2",               NULL,               ROLE_OPTION_PLAIN,   false},
        {"connection limit many",             NULL,               ROLE_OPTION_PLAIN,   false},
        {"valid until 2030-01-01",            NULL,               ROLE_OPTION_PLAIN,   false},
        {"valid until '2030'; drop role a",   NULL,               ROLE_OPTION_PLAIN,   false},
        {"in role",                           NULL,               ROLE_OPTION_PLAIN,   false},
        {"in role a,",                        NULL,               ROLE_OPTION_PLAIN,   false},
        {"in role a b",                       NULL,               ROLE_OPTION_PLAIN,   false},
        {"in role 1a",                        NULL,               ROLE_OPTION_PLAIN,   false},
        {"in",                                NULL,               ROLE_OPTION_PLAIN,   false},
        {"password 'x'",                      NULL,               ROLE_OPTION_PLAIN,   false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct role_option option;

        print_message("%s\n", cases[i].text);
        assert_int_equal(role_option_read(cases[i].text, &option), cases[i].subject != NULL);
        if (cases[i].subject != NULL) {
            assert_string_equal(option.subject, cases[i].subject);
            assert_int_equal(option.kind, cases[i].kind);
            assert_int_equal(option.denies, cases[i].denies);
        }
    }
}

TEST(test_names_are_read_as_postgresql_reads_them)
{
    const char *names = "Staff , pg_monitor,_x";
    char name[ROLE_NAME_SIZE];

    assert_true(role_next_name(&names, name));
    assert_string_equal(name, "staff");
    assert_true(role_next_name(&names, name));
    assert_string_equal(name, "pg_monitor");
    assert_true(role_next_name(&names, name));
    assert_string_equal(name, "_x");
    assert_false(role_next_name(&names, name));
}
