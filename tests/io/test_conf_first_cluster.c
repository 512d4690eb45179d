/*
 * What --validate-config accepts forms a cluster, and one run names all that is wrong.
 */
#include <string.h>

#include "tests/lib/node_file.h"

#define PG(yaml)        "postgresql: {" yaml "}\n"
#define USERS(yaml)     PG("authentication: {" yaml "}")
#define BOOTSTRAP(yaml) "bootstrap: {" yaml "}\n"
#define ALLOW(yaml)     "restapi: {allowlist: [" yaml "]}"
#define MD5             PG("parameters: {password_encryption: md5}")

static const struct {
    const char *yaml;
    const char *refusal; /* NULL: it is accepted. */
} cases[] = {
  /* clang-format off */
    {MD5, "with md5, the role \"rep\" cannot log in"},
    {BOOTSTRAP("dcs: {postgresql: {parameters: {password_encryption: MD5}}}"),
     "with md5, the role \"rep\""},
    {MD5 BOOTSTRAP("pg_hba: [host replication all all md5, host all all all scram-sha-256]"),
     "with md5, the role \"postgres\""},
    {MD5 BOOTSTRAP("pg_hba: [host replication all all md5, host all app all scram-sha-256]"), NULL},
    {MD5 BOOTSTRAP("method: own, own: {command: restore}"), NULL},
    {BOOTSTRAP("users: {pg_app: {}}"), "users.pg_app: PostgreSQL cannot create a role"},
    {BOOTSTRAP("users: {public: {}}"), "users.public: PostgreSQL cannot create a role"},
    {BOOTSTRAP("users: {'': {}}"), "PostgreSQL cannot create a role named \"\""},
    {BOOTSTRAP("users: {pgapp: {options: [in role pg_monitor]}}"), NULL},
    {USERS("replication: {username: pg_replicator}"), "replication.username: PostgreSQL cannot create"},
    {USERS("superuser: {username: pg_admin}"), "superuser.username: PostgreSQL cannot create"},
    {USERS("rewind: {username: none}"), "rewind.username: PostgreSQL cannot create"},
    {USERS("superuser: {password: \"a\\n\"}"), "superuser.password: contains a line break"},
    {USERS("replication: {password: \"a\\rb\"}"), "replication.password: contains a line break"},
    {USERS("replication: {username: \"rep\\n\"}"), "replication.username: contains a line break"},
    {"postgresql:\n  data_dir: >\n    /data\n", "data_dir: contains a line break"},
    {USERS("replication: {username: postgres}"), "can have only one password"},
    {USERS("replication: {username: postgres, password: a}"), NULL},
    {USERS("rewind: {username: rep, password: c}"), "can have only one password"},
    {USERS("replication: {password: null}"), "has no password, so no replica"},
    {USERS("replication: {password: null}") BOOTSTRAP("pg_hba: [host replication all all trust]"),
     NULL},
    {BOOTSTRAP("pg_hba: [host all all 10.0.0.2 md5]"), "PostgreSQL rejects this line"},
    {BOOTSTRAP("pg_hba: [\"local all all peer\\nhost all all all md5\"]"), NULL},
    {BOOTSTRAP("initdb: [data_checksums]"), "did you mean \"data-checksums\""},
    {BOOTSTRAP("initdb: [{encodeing: UTF8}]"), "did you mean \"encoding\""},
    {BOOTSTRAP("initdb: [pwprompt]"), "initdb does not create a database"},
    {BOOTSTRAP("initdb: [data-checksum, --locale=C, no-redwood-compat]"), NULL},
    {BOOTSTRAP("dcs: {postgresql: {pre_promote: '*****'}}"), "pre_promote: ***** is a masked secret"},
    {BOOTSTRAP("dcs: {postgresql: {pg_hba: ['host all all all ldap ldapbindpasswd=*****']}}"),
     "pg_hba[0]: ***** is a masked secret"},
    {"name: \"n\\e[2J\"", "is not a valid name"},
    {ALLOW("10.0.0.0/33"), "\"10.0.0.0/33\" matches no client"},
    {ALLOW("'fd00::/129'"), "matches no client"},
    {ALLOW("10.0.0.0/255.0.255.0"), "matches no client"},
    {ALLOW("10.0.0/24"), "matches no client"},
    {ALLOW("10.0.0.300"), "matches no client"},
    {ALLOW("10.0.0.*"), "matches no client"},
    {ALLOW("'10.0.0.1:8008'"), "matches no client"},
    {ALLOW("db1/24"), "matches no client"},
    {ALLOW("10.0.0.0/255.255.255.0, 10.0.0.1, '::1', db-1.example"), NULL},
    {"restapi: {http_extra_headers: {'X Y': a}}", "is not sent"},
  /* clang-format on */
};

TEST(test_a_new_node_is_told_what_would_fail_later)
{
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *said = node_file_validate(cases[i].yaml);

        if (cases[i].refusal == NULL ? said[0] != '\0' : strstr(said, cases[i].refusal) == NULL) {
            fail_msg("%s gives \"%s\"", cases[i].yaml, said);
        }
    }
}

/* A release has started with each of them. */
TEST(test_the_daemon_starts_all_the_same)
{
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(node_file_load(cases[i].yaml, CONF_CHECK_START, false), "");
    }
}

TEST(test_a_misspelt_key_is_named_beside_a_wrong_value)
{
    static const char *const misspelt[][2] = {
  /* clang-format off */
        {"restapi: {alowlist: []}", "did you mean \"allowlist\""},
        {BOOTSTRAP("dcs: {tll: 2}"), "did you mean \"ttl\""},
        {BOOTSTRAP("dcs: {slots: {a: {databse: b}}}"), "did you mean \"database\""},
        {BOOTSTRAP("dcs: {ignore_slots: [{nmae: b}]}"), "did you mean \"name\""},
        {BOOTSTRAP("users: {a: {pasword: b}}"), "users.a.pasword: is ignored"},
  /* clang-format on */
    };

    for (size_t i = 0; i < 2 * ARRAY_SIZE(misspelt); i++) {
        char yaml[256];
        const char *said;

        (void)snprintf(yaml, sizeof yaml, "watchdog: {mode: x}\n%s", misspelt[i / 2][0]);
        said = node_file_load(yaml, i % 2 == 0 ? CONF_CHECK_STRICT : CONF_CHECK_START, true);
        assert_non_null(strstr(said, "watchdog.mode"));
        assert_non_null(strstr(said, misspelt[i / 2][1]));
    }
}

TEST(test_neither_many_warnings_nor_a_long_value_hide_what_is_wrong)
{
    char yaml[8192];
    struct text text;

    text_init(&text, yaml, sizeof yaml);
    for (int i = 0; i < 2 * PROBLEMS_MAX; i++) {
        text_addf(&text, "own%d: 1\n", i);
    }
    text_addf(&text, "restapi: {allowlist: [\"\\e%01000d\"]}", 0);
    assert_non_null(strstr(node_file_validate(yaml), "such as 10.0.0.0/24"));
    assert_null(strchr(node_file_validate(yaml), '\033'));
}

TEST(test_tls_that_the_new_cluster_lacks_is_a_warning)
{
    static const char without[] = USERS("replication: {sslmode: verify-ca}");
    static const char self_signed[] = USERS("replication: {sslmode: require}");
    static const char with[] =
        PG("authentication: {replication: {sslmode: require}}, parameters: {ssl: on}");

    assert_string_equal(node_file_validate(without), "");
    assert_non_null(strstr(node_file_load(without, CONF_CHECK_STRICT, true), "required TLS"));
    assert_null(strstr(node_file_load(self_signed, CONF_CHECK_STRICT, true), "required TLS"));
    assert_null(strstr(node_file_load(with, CONF_CHECK_STRICT, true), "required TLS"));
}
