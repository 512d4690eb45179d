#include "cli/provision/plan.h"

#include <string.h>

#include "conf/conf.h"
#include "tests/lib/settings.h"

static struct plan example(void)
{
    struct plan plan = {
        .scope = "ha",
        .nodes =
            {{.name = "n1", .address = "10.0.0.1"},
                    {.name = "n2", .address = "10.0.0.2"},
                    {.name = "n3", .address = "fd00::3", .witness = true}},
        .node_count = 3,
        .is_synchronous = true,
        .vip = "10.0.0.100/24",
        .has_pgbouncers = true,
        .databases_file = "/var/lib/pgsql/databases.ini",
        .data_dir = "/data",
        .bin_dir = "/usr/lib/postgresql/15/bin",
        .raft_password = "k3mzp7wq9xw2vtnc",
        .superuser_password = "one",
        .replication_password = "two",
    };

    return plan;
}

/* As a file that somebody begins a cluster with. */
static void assert_valid(struct settings *settings, const struct node *root)
{
    static struct conf conf;

    conf_read(&conf, &settings->tree, root, "s.yaml", CONF_CHECK_STRICT, &settings->problems);
    for (uint32_t i = 0; i < settings->problems.count; i++) {
        fail_msg("%s", settings->problems.items[i].text);
    }
}

static void assert_text(const struct node *root, const char *path, const char *expected)
{
    assert_string_equal(node_text(tree_get(root, path)), expected);
}

TEST(test_the_first_node_has_valid_settings)
{
    struct settings *settings = settings_new();
    const struct plan plan = example();
    const struct node *root = plan_first(&settings->tree, &plan);

    assert_valid(settings, root);
    assert_text(root, "bootstrap.dcs.synchronous_mode", "quorum");
    assert_text(root, "bootstrap.dcs.postgresql.copy_log", "true");
    assert_int_equal(tree_get(root, "raft.partner_addrs")->count, 2);
}

TEST(test_another_node_differs_only_where_it_must)
{
    struct settings *settings = settings_new();
    const struct plan plan = example();
    struct node *root = plan_first(&settings->tree, &plan);
    const struct node *partners;
    struct err err;

    test_ok(plan_other(&settings->tree, root, &plan.nodes[1], &err), &err);
    assert_valid(settings, root);
    assert_text(root, "name", "n2");
    assert_text(root, "raft.self_addr", "10.0.0.2:2222");
    assert_text(root, "raft.password", "k3mzp7wq9xw2vtnc");
    assert_text(root, "postgresql.connect_address", "10.0.0.2:5432");
    assert_text(root, "postgresql.listen", "*:5432");
    assert_text(root, "pgbouncer.databases_file", "/var/lib/pgsql/databases.ini");
    assert_text(root, "vip_switchover", "true");
    assert_text(root, "vip_hold_logins", "true");
    assert_text(root, "pgbouncer.kill_on_failover", "true");
    partners = tree_get(root, "raft.partner_addrs");
    assert_int_equal(partners->count, 2);
    assert_string_equal(partners->first->text, "10.0.0.1:2222");
    assert_string_equal(partners->last->text, "[fd00::3]:2222");
}

TEST(test_a_witness_gets_no_password_of_the_database)
{
    struct settings *settings = settings_new();
    const struct plan plan = example();
    struct node *root = plan_first(&settings->tree, &plan);
    struct err err;

    test_ok(plan_other(&settings->tree, root, &plan.nodes[2], &err), &err);
    assert_valid(settings, root);
    assert_null(tree_get(root, "postgresql"));
    assert_null(tree_get(root, "bootstrap"));
    assert_null(tree_get(root, "pgbouncer"));
    assert_int_equal(plan_other(&settings->tree, root, &plan.nodes[1], &err), STATUS_INVALID);
}

TEST(test_an_address_of_the_node_itself_moves)
{
    struct settings *settings = settings_new();
    struct node *root = settings_parse(
        settings, "name: n1\n"
                  "tags: {nofailover: true}\n"
                  "restapi: {listen: '10.0.0.1:8009', connect_address: '10.0.0.1:8009'}\n"
                  "raft: {self_addr: '10.0.0.1:2300', partner_addrs: ['10.0.0.2:2300']}\n"
                  "postgresql: {listen: '10.0.0.1:5433', connect_address: '10.0.0.1:5433'}\n");
    const struct plan_node node = {.name = "n4", .address = "10.0.0.4", .reads_only = true};
    struct err err;

    test_ok(plan_other(&settings->tree, root, &node, &err), &err);
    assert_text(root, "restapi.listen", "10.0.0.4:8009");
    assert_text(root, "postgresql.listen", "10.0.0.4:5433");
    assert_text(root, "raft.self_addr", "10.0.0.4:2300");
    assert_int_equal(tree_get(root, "raft.partner_addrs")->count, 2);
    assert_null(tree_get(root, "tags.nofailover")); /* That was about the first node. */
    assert_text(root, "tags.novote", "true");
}

TEST(test_a_host_name_stands_wherever_an_address_does)
{
    struct settings *settings = settings_new();
    struct node *root = settings_parse(
        settings,
        "restapi: {listen: 'db1:8008', connect_address: 'db1:8008'}\n"
        "raft: {self_addr: 'db1:2222'}\n"
        "postgresql: {listen: '10.0.0.1,10.9.0.1,127.0.0.1:5433', connect_address: 'db1:5433'}\n");
    const struct plan_node node = {.name = "n4", .host = "db4", .address = "10.0.0.4"};
    struct err err;

    test_ok(plan_other(&settings->tree, root, &node, &err), &err);
    assert_text(root, "restapi.listen", "db4:8008");
    assert_text(root, "raft.self_addr", "db4:2222");
    assert_text(root, "postgresql.listen", "10.0.0.4,127.0.0.1:5433");
    assert_text(root, "postgresql.connect_address", "db4:5433");
}

TEST(test_a_failover_that_can_lose_commits_is_the_slower_one)
{
    struct settings *settings = settings_new();
    struct plan plan = example();

    assert_null(tree_get(plan_first(&settings->tree, &plan), "bootstrap.dcs.ttl"));
    plan.is_synchronous = false;
    assert_text(plan_first(&settings->tree, &plan), "bootstrap.dcs.ttl", "10");
    assert_valid(settings, plan_first(&settings->tree, &plan));
}

TEST(test_slots_with_failover_work_where_postgresql_has_them)
{
    static const char level[] = "bootstrap.dcs.postgresql.parameters.wal_level";
    static const char manage[] = "bootstrap.dcs.manage_synchronized_standby_slots";
    struct settings *settings = settings_new();
    struct plan plan = example();
    const struct node *root = plan_first(&settings->tree, &plan);

    assert_true(tree_get(root, level) == NULL && tree_get(root, manage) == NULL);
    plan.has_failover_slots = true;
    root = plan_first(&settings->tree, &plan);
    assert_text(root, level, "logical");
    assert_text(root, manage, "true");
    assert_valid(settings, root);
    plan.is_synchronous = false;
    root = plan_first(&settings->tree, &plan);
    assert_text(root, level, "logical");
    assert_valid(settings, root);
}

/* n2 and n3 were replaced since the settings of this node were made. */
TEST(test_a_new_node_knows_all_nodes_that_this_one_reaches)
{
    struct settings *settings = settings_new();
    struct node *root = settings_parse(
        settings, "name: n1\n"
                  "raft: {self_addr: '10.0.0.1:2222', partner_addrs: ['10.0.0.2:2222']}\n");
    const struct node *told = settings_parse(
        settings, "peers: [{address: '10.0.0.2:2222', connected: false},\n"
                  "  {address: '10.0.0.3:2222', connected: false},\n"
                  "  {address: '10.0.0.4:2222', connected: true},\n"
                  "  {address: '10.0.0.5:2222', connected: true}]\n");
    const struct plan_node node = {
        .name = "n5", .address = "10.0.0.5", .witness = true, .peers = tree_get(told, "peers")};
    const struct node *partners;
    struct err err;

    test_ok(plan_other(&settings->tree, root, &node, &err), &err);
    partners = tree_get(root, "raft.partner_addrs");
    assert_int_equal(partners->count, 3);
    assert_string_equal(partners->first->text, "10.0.0.1:2222");
    assert_string_equal(partners->last->text, "10.0.0.4:2222");
}

/* The cluster goes on to know its nodes by the old ones. */
TEST(test_addresses_that_have_moved_are_found_by_the_other_node)
{
    static const char settings_of_n1[] =
        "name: n1\n"
        "restapi: {listen: '*:8008', connect_address: '10.9.0.1:8008'}\n"
        "raft: {self_addr: '10.0.0.1:2222', bind_addr: '10.9.0.1:2222',\n"
        "  partner_addrs: ['10.0.0.2:2222', '10.0.0.3:2222'],\n"
        "  moved_addrs: {'10.0.0.2:2222': '10.9.0.2:2222', '10.0.0.3:2222': '10.9.0.3:2222'}}\n"
        "postgresql: {listen: '*:5432', connect_address: '10.9.0.1:5432'}\n";
    static const struct {
        struct plan_node node;
        const char *self;
        const char *bind; /* NULL: none. */
        uint32_t partners;
        uint32_t moves;
    } cases[] = {
        {{.name = "n4", .address = "10.9.0.4"}, "10.9.0.4:2222", NULL,            3, 3},
        {{.name = "n3", .address = "10.9.0.3"}, "10.0.0.3:2222", "10.9.0.3:2222", 2, 2},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        struct node *root = settings_parse(settings, settings_of_n1);
        const struct node *moves;
        struct err err;

        test_ok(plan_other(&settings->tree, root, &cases[i].node, &err), &err);
        assert_text(root, "raft.self_addr", cases[i].self);
        if (cases[i].bind == NULL) {
            assert_null(tree_get(root, "raft.bind_addr"));
        } else {
            assert_text(root, "raft.bind_addr", cases[i].bind);
        }
        assert_int_equal(tree_get(root, "raft.partner_addrs")->count, cases[i].partners);
        moves = tree_get(root, "raft.moved_addrs");
        assert_int_equal(moves->count, cases[i].moves);
        assert_string_equal(node_text(tree_child(moves, "10.0.0.1:2222")), "10.9.0.1:2222");
    }
}

TEST(test_a_node_that_takes_the_place_of_another_has_its_tags)
{
    struct settings *settings = settings_new();
    const struct plan plan = example();
    struct node *root = plan_first(&settings->tree, &plan);
    struct plan_node node = {.name = "n2", .address = "10.0.0.9", .joins = true};
    struct err err;

    node.tags = tree_get(settings_parse(settings, "tags: {novote: true, zone: b}\n"), "tags");
    test_ok(plan_other(&settings->tree, root, &node, &err), &err);
    assert_valid(settings, root);
    assert_text(root, "tags.novote", "true");
    assert_text(root, "tags.zone", "b");
    assert_null(tree_get(root, "bootstrap")); /* It never begins a cluster. */
}

TEST(test_a_node_is_a_name_and_an_address)
{
    static const char *const wrong[] = {"", "n1", "=10.0.0.1", "n1="};
    struct plan_node node;
    struct err err;

    test_ok(plan_read_node("n1=10.0.0.1", &node, &err), &err);
    assert_string_equal(node.name, "n1");
    assert_string_equal(node.host, "10.0.0.1");
    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
        assert_int_equal(plan_read_node(wrong[i], &node, &err), STATUS_INVALID);
    }
}

TEST(test_a_new_name_is_good_for_paths_and_for_postgresql)
{
    static const char *const bad[] = {"", "..", ".x", "a/b", "a b", "n\xc3\xb6", "a#b"};
    struct err err;

    assert_int_equal(plan_check_name("DB-1.example_a", &err), STATUS_OK);
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_int_equal(plan_check_name(bad[i], &err), STATUS_INVALID);
    }
}

TEST(test_a_site_follows_the_address)
{
    char text[128] = "n1=a@";
    struct plan_node node;
    struct err err;

    test_ok(plan_read_node("n1=fd00::1@eu-west-1a", &node, &err), &err);
    assert_string_equal(node.host, "fd00::1");
    assert_string_equal(node.site, "eu-west-1a");
    assert_int_equal(plan_read_node("n1=a@", &node, &err), STATUS_INVALID);
    assert_int_equal(plan_read_node("n1=@dc1", &node, &err), STATUS_INVALID);
    assert_int_equal(plan_read_node("n1=a@b@c", &node, &err), STATUS_INVALID);
    memset(&text[strlen(text)], 'x', PLAN_SITE_SIZE - 1);
    test_ok(plan_read_node(text, &node, &err), &err);
    text[strlen(text)] = 'x';
    assert_int_equal(plan_read_node(text, &node, &err), STATUS_INVALID);
}

TEST(test_a_node_never_gets_the_site_of_the_one_that_invites_it)
{
    struct settings *settings = settings_new();
    struct plan plan = example();
    struct node *root;
    struct err err;

    test_ok(plan_check_sites(&plan, &err), &err);
    plan.nodes[0] = (struct plan_node){.name = "n1", .address = "10.0.0.1", .site = "dc1"};
    plan.nodes[1] = (struct plan_node){.name = "n2", .address = "10.0.0.2", .site = "dc2"};
    assert_int_equal(plan_check_sites(&plan, &err), STATUS_INVALID);
    root = plan_first(&settings->tree, &plan);
    assert_valid(settings, root);
    assert_text(root, "site", "dc1");
    test_ok(plan_other(&settings->tree, root, &plan.nodes[1], &err), &err);
    assert_text(root, "site", "dc2");
    test_ok(plan_other(&settings->tree, root, &plan.nodes[2], &err), &err);
    assert_null(tree_get(root, "site"));
}

TEST(test_commits_wait_for_another_site_if_a_neighbour_could_confirm_them)
{
    struct settings *settings = settings_new();
    struct plan plan = example();

    assert_false(plan_waits_across_sites(&plan));
    plan.nodes[0] = (struct plan_node){.name = "n1", .address = "10.0.0.1", .site = "dc1"};
    plan.nodes[1] = (struct plan_node){.name = "n2", .address = "10.0.0.2", .site = "dc2"};
    plan.nodes[2] = (struct plan_node){.name = "n3", .address = "10.0.0.3", .site = "dc1"};
    assert_text(
        plan_first(&settings->tree, &plan), "bootstrap.dcs.synchronous_cross_site",
        "prefer_remote");
    plan.nodes[2].witness = true;
    assert_false(plan_waits_across_sites(&plan));
}
