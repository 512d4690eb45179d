#include "cli/adopt/adopt.h"

#include "conf/conf.h"
#include "tests/lib/settings.h"

/* GET /cluster and GET /config of Patroni. */
static const char cluster[] = "{members: ["
                              "{name: a, role: leader, api_url: 'http://10.0.0.1:8008/patroni'},"
                              "{name: b, api_url: 'http://10.0.0.2:8008/patroni'},"
                              "{name: c, api_url: 'https://[fd00::3]:8008/patroni'}]}";
static const char config[] = "{ttl: 30, loop_wait: 10, retry_timeout: 10, pause: true,"
                             " maximum_lag_on_failover: 1048576,"
                             " postgresql: {parameters: {max_connections: 200}}}";
static const char file[] =
    "scope: demo\nname: b\nsite: dc2\n"
    "restapi: {listen: '0.0.0.0:8008', connect_address: '10.0.0.2:8008'}\n"
    "etcd3: {hosts: '10.0.0.9:2379'}\n"
    "bootstrap: {dcs: {ttl: 30}, pg_hba: [host replication r all scram-sha-256],"
    " users: {admin: {options: [rewind]}}}\n"
    "postgresql: {listen: '*:5432', connect_address: '10.0.0.2:5432',"
    " data_dir: /data, authentication: {superuser: {password: x},"
    " replication: {username: r, password: y}}}\n";

static struct node *make(struct settings *settings, const char *text, struct err *err)
{
    struct node *root = settings_parse(settings, text);
    const struct adopt_source source = {
        settings_parse(settings, cluster), settings_parse(settings, config), "k3mzp7wq9xw2vtnc",
        "2222", NULL};
    const struct node *shared = adopt_shared(&settings->tree, &source);

    assert_non_null(shared);
    return adopt_settings(&settings->tree, root, shared, err) == STATUS_OK ? root : NULL;
}

static void assert_text(const struct node *root, const char *path, const char *expected)
{
    assert_string_equal(node_text(tree_get(root, path)), expected);
}

TEST(test_a_file_of_patroni_becomes_a_file_of_a_node)
{
    static struct conf conf;
    struct settings *settings = settings_new();
    struct err err;
    const struct node *root = make(settings, file, &err);
    const struct node *partners;

    assert_non_null(root);
    assert_null(tree_get(root, "etcd3"));
    assert_text(root, "site", "dc2");
    assert_text(root, "raft.self_addr", "10.0.0.2:2222");
    partners = tree_get(root, "raft.partner_addrs");
    assert_int_equal(partners->count, 2);
    assert_string_equal(partners->first->text, "10.0.0.1:2222");
    assert_string_equal(partners->last->text, "[fd00::3]:2222");
    conf_read(&conf, &settings->tree, root, "s.yaml", CONF_CHECK_STRICT, &settings->problems);
    for (uint32_t i = 0; i < settings->problems.count; i++) {
        fail_msg("%s", settings->problems.items[i].text);
    }
}

TEST(test_the_configuration_comes_along_without_the_pause)
{
    struct settings *settings = settings_new();
    struct err err;
    const struct node *root = make(settings, file, &err);

    assert_text(root, "bootstrap.dcs.postgresql.parameters.max_connections", "200");
    assert_text(root, "bootstrap.dcs.maximum_lag_on_failover", "1048576");
    assert_text(root, "bootstrap.dcs.ttl", "30");
    assert_text(root, "bootstrap.dcs.retry_timeout", "10");
    assert_null(tree_get(root, "bootstrap.dcs.pause"));
    assert_null(tree_get(root, "bootstrap.users"));
}

TEST(test_a_file_of_another_cluster_is_refused)
{
    struct settings *settings = settings_new();
    struct err err;

    assert_null(make(settings, "restapi: {connect_address: '10.0.0.7:8008'}", &err));
    assert_non_null(strstr(err.text, "no member of the cluster has this address"));
    assert_null(make(settings, "scope: demo", &err));
    assert_string_equal(err.text, "restapi.connect_address is missing");
}

TEST(test_a_witness_a_port_and_the_default_ttl_of_patroni_are_shared)
{
    struct settings *settings = settings_new();
    const struct adopt_source source = {
        settings_parse(settings, cluster), settings_parse(settings, "{}"), "x", "2300", "fd00::9"};
    struct node *root = settings_parse(settings, file);
    struct err err;

    test_ok(
        adopt_settings(&settings->tree, root, adopt_shared(&settings->tree, &source), &err), &err);
    assert_text(root, "raft.self_addr", "10.0.0.2:2300");
    assert_string_equal(tree_get(root, "raft.partner_addrs")->last->text, "[fd00::9]:2300");
    assert_text(root, "bootstrap.dcs.ttl", "30");
}

TEST(test_no_default_is_less_safe_than_under_patroni_and_written_values_stay)
{
    static const char *const cases[][3] = {
        {"{synchronous_mode: true}",                                 "true",  "false"},
        {"{postgresql: null}",                                       "true",  "false"},
        {"{strict_reads: false, postgresql: {use_pg_rewind: true}}", "false", "true" },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct adopt_source source = {
            settings_parse(settings, cluster), settings_parse(settings, cases[i][0]), "x", "2222",
            NULL};
        const struct node *shared = adopt_shared(&settings->tree, &source);

        assert_text(shared, "bootstrap.dcs.strict_reads", cases[i][1]);
        assert_text(shared, "bootstrap.dcs.postgresql.use_pg_rewind", cases[i][2]);
    }
}

TEST(test_a_cluster_that_would_lose_something_is_refused)
{
    static const char *const cases[][2] = {
        {"{members: [{name: a, group: 0}]}",                                                  "Citus"                   },
        {"{members: [{name: a, scheduled_restart: {schedule: x}}]}",                          "flush CLUSTER restart"   },
        {"{members: [{name: a}], scheduled_switchover: {at: x}}",                             "flush CLUSTER switchover"},
        {"{members: [{name: a, api_url: 'http://h:1/'}, {name: b, api_url: 'http://h:2/'}]}",
         "a and b are on the same host"                                                                                 },
    };
    struct settings *settings = settings_new();
    struct err err;

    test_ok(adopt_check_cluster(settings_parse(settings, cluster), &err), &err);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct node *view = settings_parse(settings, cases[i][0]);

        assert_true(
            adopt_check_cluster(view, &err) == STATUS_REFUSED ||
            adopt_check_schedules(view, &err) == STATUS_REFUSED);
        assert_non_null(strstr(err.text, cases[i][1]));
    }
}

TEST(test_a_change_while_the_machines_come_is_seen)
{
    static const struct {
        const char *cluster;
        const char *config;
        bool is_unchanged;
    } cases[] = {
        {"members: [{name: b}, {name: a, role: leader}]", "{ttl: 30, pause: true}", true },
        {"members: [{name: a}, {name: b, role: leader}]", "ttl: 30",                false},
        {"members: [{name: a, role: leader}, {name: c}]", "ttl: 30",                false},
        {"members: [{name: a, role: leader}, {name: b}]", "ttl: 20",                false},
    };
    struct settings *settings = settings_new();
    const struct node *before = settings_parse(settings, cases[0].cluster);

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(
            adopt_is_unchanged(
                &settings->tree, before, settings_parse(settings, "ttl: 30"),
                settings_parse(settings, cases[i].cluster),
                settings_parse(settings, cases[i].config)),
            cases[i].is_unchanged);
    }
}
