#include "conf/login_advice.h"

#include "tests/lib/settings.h"

#define WRONG "FATAL:  28P01: password authentication failed"

static const struct conf_postgresql *read_roles(const char *yaml)
{
    static struct conf conf;
    struct settings *settings = settings_new();

    conf_read(
        &conf, &settings->tree, settings_parse(settings, yaml), "s.yaml", CONF_CHECK_CTL,
        &settings->problems);
    return &conf.postgresql;
}

TEST(test_the_advice_names_the_section_that_the_file_has)
{
    const struct conf_postgresql *roles =
        read_roles("postgresql: {authentication: {superuser: {password: a}}}");
    char advice[LOGIN_ADVICE_SIZE];

    assert_non_null(
        strstr(login_advise(roles, &roles->rewind_user, WRONG, advice), "n.superuser.password"));
    assert_non_null(strstr(advice, "`pgbatonctl secrets repair`"));
    assert_non_null(
        strstr(login_advise(roles, &roles->replication, WRONG, advice), "n.replication.password"));
    roles = read_roles("postgresql: {authentication: {rewind: {username: postgres, password: b}}}");
    assert_non_null(
        strstr(login_advise(roles, &roles->rewind_user, WRONG, advice), "n.rewind.password"));
}

TEST(test_only_a_wrong_password_is_to_be_repaired)
{
    const struct conf_postgresql *roles = read_roles("postgresql: {data_dir: /data}");
    char advice[LOGIN_ADVICE_SIZE];

    assert_string_equal(
        login_advise(roles, &roles->superuser, "FATAL:  28000: no pg_hba.conf entry", advice),
        "see postgresql.authentication.superuser");
}
