#include "conf/tls.h"

#include "base/text.h"
#include "tests/lib/settings.h"

#define TLS "raft: {data_dir: /store}\ntls: {authority_secret: s}\n"

static struct conf conf;

/* The section postgresql that is in effect. */
static struct conf_postgresql in_effect(const char *node, const char *shared, bool is_standby)
{
    struct settings *settings = settings_new();
    struct conf_postgresql postgresql;

    conf_read(
        &conf, &settings->tree, settings_parse(settings, node), "s.yaml", CONF_CHECK_CTL,
        &settings->problems);
    conf_postgresql_read(
        &postgresql, &settings->tree, &conf, settings_parse(settings, shared), &settings->problems);
    conf_tls_imply(&conf, is_standby, &settings->tree, &postgresql);
    return postgresql;
}

static const char *certificate_of(const struct conf_postgresql *postgresql)
{
    const char *path = node_text(tree_child_nocase(postgresql->parameters, "ssl_cert_file"));

    return path == NULL ? "" : path;
}

TEST(test_the_authority_gives_postgresql_a_certificate_that_all_roles_verify)
{
    struct conf_postgresql found = in_effect(TLS, "parameters: {work_mem: 1MB, SSL: on}", false);

    assert_string_equal(certificate_of(&found), "/store/tls-node.pem");
    assert_int_equal(found.parameters->count, 4);
    assert_string_equal(found.replication.sslmode, "verify-full");
    assert_string_equal(found.superuser.sslmode, "verify-full");
    assert_string_equal(found.rewind_user.sslrootcert, "/store/tls-ca.crt");
    assert_string_equal(conf_tls_scheme(&conf), "http");

    found = in_effect("raft: {data_dir: /store}", "{}", false);
    assert_null(found.parameters);
    assert_null(found.replication.sslmode);
    assert_false(conf_tls_serves_api(&conf));
}

TEST(test_what_the_user_has_set_stays)
{
    static const char *const own[] = {
        "parameters: {SSL_cert_file: own.crt}", "parameters: {ssl: off}",
        "parameters_primary: {ssl_key_file: own.key}"};
    struct conf_postgresql found;

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        found = in_effect(TLS, own[i], false);
        assert_string_equal(certificate_of(&found), i == 0 ? "own.crt" : "");
        assert_null(found.replication.sslmode);
    }
    found = in_effect(
        TLS "restapi: {certfile: own.crt}\n"
            "postgresql: {authentication: {replication: {sslmode: require}}}",
        "{}", false);
    assert_string_equal(found.replication.sslmode, "require");
    assert_null(found.replication.sslrootcert);
    assert_false(conf_tls_serves_api(&conf));
}

TEST(test_no_login_verifies_a_server_that_may_have_no_such_certificate)
{
    struct conf_postgresql found = in_effect(TLS, "{}", true);

    assert_string_equal(certificate_of(&found), "/store/tls-node.pem");
    assert_null(found.replication.sslrootcert);
    found = in_effect("raft: {data_dir: /s}\ntls: {authority_secret: s, verify: no}", "{}", false);
    assert_string_equal(certificate_of(&found), "/s/tls-node.pem");
    assert_null(found.replication.sslrootcert);
}

static struct settings *read_node(const char *yaml, enum conf_check level)
{
    struct settings *settings = settings_new();

    conf_read(
        &conf, &settings->tree, settings_parse(settings, yaml), "s.yaml", level,
        &settings->problems);
    return settings;
}

static bool is_unverified(const char *yaml)
{
    (void)read_node(yaml, CONF_CHECK_CTL);
    return conf_tls_is_unverified(&conf);
}

TEST(test_a_node_whose_roles_verify_is_not_reported_as_unverified)
{
#define PLAIN "raft: {data_dir: /s}\ntls: {authority_secret: s, verify: false}\n"
#define ROLES "postgresql:\n  authentication:\n    replication: {sslmode: verify-full}\n"
#define BOTH  ROLES "    superuser: {sslmode: verify-full}\n"
    assert_false(is_unverified(TLS));
    assert_true(is_unverified(PLAIN));
    assert_true(is_unverified(TLS "postgresql: {parameters: {ssl_cert_file: own.crt}}"));
    assert_true(is_unverified(PLAIN ROLES "    superuser: {sslmode: require}\n"));
    assert_false(is_unverified(PLAIN BOTH));
    assert_true(is_unverified(PLAIN BOTH "    rewind: {username: rewind}\n"));
    assert_true(is_unverified(PLAIN "witness: true"));
    assert_false(is_unverified(PLAIN "witness: true\nrestapi: {certfile: own.crt}"));
}

TEST(test_wrong_settings_are_named)
{
    settings_assert_error(
        read_node("tls: {authority_secret: s}", CONF_CHECK_START), "requires a raft.data_dir");
    settings_assert_counts(
        read_node(
            "raft: {data_dir: /s}\ntls: {authority_secret: s, names: "
            "[db.example, 10.0.0.1, 'fd00::1', 'db:5432', '*.example', 'a b', ad:80, '']}",
            CONF_CHECK_CTL),
        5, 0);
}

/* Releases ignored such a section, so other programs may have one there. */
TEST(test_a_foreign_section_with_this_name_stops_no_daemon)
{
    assert_int_equal(read_node("tls: true", CONF_CHECK_CTL)->problems.error_count, 0);
    assert_int_equal(
        read_node("tls: {verify: full, names: {a: b}}", CONF_CHECK_CTL)->problems.error_count, 0);
}
