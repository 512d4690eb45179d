/*
 * What they do to a server is shown by tests/io/test_pgctl_sql_facts.c, on one with a hostile
 * tenant.
 */
#include "pgctl/sql/session.h"

#include <string.h>

#include "tests/lib/test.h"

static const char *options_of(uint32_t major, bool is_superuser)
{
    static char options[SESSION_OPTIONS_SIZE];
    const struct session session = {
        .server_major = major, .is_superuser = is_superuser, .statement_timeout_ms = UINT32_MAX};
    struct text text;

    text_init(&text, options, sizeof options);
    session_add_options(&session, &text);
    assert_false(text_overflowed(&text));
    return options;
}

static bool has(const char *options, const char *option)
{
    return strstr(options, option) != NULL;
}

/* A server ends a session that asks for a parameter it does not know. */
TEST(test_only_parameters_that_the_version_knows_are_set)
{
    for (uint32_t major = 13; major <= 19; major++) {
        const char *options = options_of(major, true);

        assert_true(has(options, "-c search_path= "));
        assert_int_equal(has(options, "-c idle_session_timeout=0"), major >= 14);
        assert_int_equal(has(options, "-c transaction_timeout=0"), major >= 17);
        assert_int_equal(has(options, "-c event_triggers=off"), major >= 17);
    }
}

TEST(test_who_is_no_superuser_does_not_set_what_only_superusers_may)
{
    assert_true(has(options_of(17, true), "-c session_preload_libraries="));
    assert_false(has(options_of(17, false), "-c session_preload_libraries="));
    assert_false(has(options_of(17, false), "event_triggers"));
    assert_true(has(options_of(17, false), "-c search_path= "));
}

TEST(test_a_session_may_load_what_those_of_clients_load)
{
    const struct session session = {
        .server_major = 17, .is_superuser = true, .loads_libraries = true};
    char options[SESSION_OPTIONS_SIZE];
    struct text text;

    text_init(&text, options, sizeof options);
    session_add_options(&session, &text);
    assert_false(has(options, "preload_libraries"));
    assert_true(has(options, "-c search_path= "));
}

TEST(test_a_script_finds_its_tables_and_nothing_limits_it)
{
    const struct session session = {.server_major = 17, .is_superuser = true};
    char options[SESSION_OPTIONS_SIZE];
    struct text text;

    text_init(&text, options, sizeof options);
    session_add_script_options(&session, &text);
    assert_false(has(options, "search_path"));
    assert_true(has(options, "-c statement_timeout=0 "));
    assert_true(has(options, "-c transaction_timeout=0"));
    assert_true(has(options, "-c synchronous_commit=local"));
}

TEST(test_a_program_loses_only_the_limits_that_its_server_knows)
{
    char options[SESSION_OPTIONS_SIZE];
    struct text text;

    for (uint32_t major = 13; major <= 17; major++) {
        text_init(&text, options, sizeof options);
        text_add(&text, "-c statement_timeout=5");
        session_add_limits(&(struct session){.server_major = major}, &text);
        assert_true(has(options, "-c statement_timeout=5 -c statement_timeout=0 "));
        assert_int_equal(has(options, "-c idle_session_timeout=0"), major >= 14);
        assert_int_equal(has(options, "-c transaction_timeout=0"), major >= 17);
        assert_false(has(options, "synchronous_commit"));
    }
}
