#include "cli/setup/adopt.h"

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
    "scope: demo\nname: b\n"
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
    const struct node *shared = adopt_shared(
        &settings->tree, settings_parse(settings, cluster), settings_parse(settings, config),
        "k3mzp7wq9xw2vtnc");

    assert_non_null(shared);
    return adopt_settings(&settings->tree, root, shared, err) == STATUS_OK ? root : NULL;
}

static void assert_text(const struct node *root, const char *path, const char *expected)
{
    assert_string_equal(node_text(tree_get(root, path)), expected);
}

static void test_a_file_of_patroni_becomes_a_file_of_a_node(void **state)
{
    static struct conf conf;
    struct settings *settings = settings_new();
    struct err err;
    const struct node *root = make(settings, file, &err);
    const struct node *partners;

    (void)state;
    assert_non_null(root);
    assert_null(tree_get(root, "etcd3"));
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

/* With Patroni's ttl a lost node would be replaced only after 30 seconds. */
static void test_the_configuration_comes_along_without_what_was_for_the_store(void **state)
{
    struct settings *settings = settings_new();
    struct err err;
    const struct node *root = make(settings, file, &err);

    (void)state;
    assert_text(root, "bootstrap.dcs.postgresql.parameters.max_connections", "200");
    assert_text(root, "bootstrap.dcs.maximum_lag_on_failover", "1048576");
    assert_null(tree_get(root, "bootstrap.dcs.ttl"));
    assert_null(tree_get(root, "bootstrap.dcs.pause"));
    assert_null(tree_get(root, "bootstrap.users"));
}

static void test_a_file_of_another_cluster_is_refused(void **state)
{
    struct settings *settings = settings_new();
    struct err err;

    (void)state;
    assert_null(make(settings, "restapi: {connect_address: '10.0.0.7:8008'}", &err));
    assert_non_null(strstr(err.text, "no member of the cluster has this address"));
    assert_null(make(settings, "scope: demo", &err));
    assert_string_equal(err.text, "restapi.connect_address is missing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_of_patroni_becomes_a_file_of_a_node),
        cmocka_unit_test(test_the_configuration_comes_along_without_what_was_for_the_store),
        cmocka_unit_test(test_a_file_of_another_cluster_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
