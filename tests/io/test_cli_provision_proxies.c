#include "cli/provision/proxies.h"

#include <string.h>

#include "base/file_sys.h"
#include "tests/lib/settings.h"

/* People read the example, and `setup` writes the same for their own nodes. */
TEST(test_the_example_of_haproxy_is_what_setup_writes)
{
    const struct plan plan = {
        .nodes =
            {{.name = "n1", .address = "10.0.0.1"},
                    {.name = "n2", .address = "10.0.0.2"},
                    {.name = "w", .address = "10.0.0.9", .witness = true},
                    {.name = "n3", .address = "10.0.0.3"}},
        .node_count = 4,
    };
    static char want[PROXIES_BYTES];
    static char have[PROXIES_BYTES];
    struct text text;
    struct err err;

    text_init(&text, want, sizeof want);
    proxies_add_haproxy(&plan, &text);
    test_ok(file_read("conf/haproxy.cfg", have, sizeof have, NULL, &err), &err);
    assert_string_equal(want, have);
}

TEST(test_only_proxy_machines_open_the_ports_of_the_clients)
{
    struct plan plan = {.nodes = {{.name = "n1", .address = "10.0.0.1"}}, .node_count = 1};
    static char bytes[PROXIES_BYTES];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    proxies_add_haproxy(&plan, &text);
    assert_null(strstr(bytes, "bind *"));
    assert_true(proxies_haproxy_is_local(bytes));
    plan.has_proxy_machines = true;
    text_init(&text, bytes, sizeof bytes);
    proxies_add_haproxy(&plan, &text);
    assert_false(proxies_haproxy_is_local(bytes));
    assert_non_null(strstr(bytes, "\nlisten primary\n    bind *:5000\n    #"));
    assert_non_null(strstr(bytes, "\nlisten replicas\n    bind *:5001\n    balance"));
    assert_non_null(strstr(bytes, "\n    bind 127.0.0.1:7000\n"));
    assert_non_null(strstr(bytes, "\n    bind 127.0.0.1:7002\n"));
}

TEST(test_a_change_of_members_keeps_what_the_user_has_written)
{
    static const char before[] =
        "listen a\n  server n1 10.0.0.1:6432 weight 5\n  # far\n"
        "  server n11 db11:6432 backup\nlisten b\n\tserver n11 fd00::b:5432";
    static const struct {
        struct plan_node node;
        bool is_gone;
        const char *after;
    } cases[] = {
        {{.name = "n1", .address = "10.0.0.9", .host = "db9"},
         false, "listen a\n  server n1 db9:6432 weight 5\n  # far\n  server n11 db11:6432 backup\n"
         "listen b\n\tserver n11 fd00::b:5432\n\tserver n1 db9:5432\n"},
        {{.name = "n11"},
         true,  "listen a\n  server n1 10.0.0.1:6432 weight 5\n  # far\nlisten b\n"  },
    };
    char bytes[512];
    struct text text;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        text_init(&text, bytes, sizeof bytes);
        proxies_change_haproxy(before, &cases[i].node, cases[i].is_gone, &text);
        assert_string_equal(bytes, cases[i].after);
    }
}

/* The servers of its backend `waiting` are no nodes. */
TEST(test_a_change_of_members_gives_the_file_that_setup_would_write)
{
    struct plan plan = {.node_count = 0};
    static char before[PROXIES_BYTES];
    static char after[PROXIES_BYTES];
    static char changed[PROXIES_BYTES];
    struct text text;

    plan.nodes[plan.node_count++] = (struct plan_node){.name = "n1", .address = "fd00::1"};
    text_init(&text, before, sizeof before);
    proxies_add_haproxy(&plan, &text);
    plan.nodes[plan.node_count++] = (struct plan_node){.name = "again", .address = "fd00::2"};
    text_init(&text, after, sizeof after);
    proxies_add_haproxy(&plan, &text);
    assert_string_not_equal(before, after);
    assert_non_null(strstr(after, " downinter 50ms fall 1\n    server again 0.0.0.0 backup\n\n"));

    text_init(&text, changed, sizeof changed);
    proxies_change_haproxy(before, &plan.nodes[1], false, &text);
    assert_string_equal(changed, after);
    text_init(&text, changed, sizeof changed);
    proxies_change_haproxy(after, &plan.nodes[1], true, &text);
    assert_string_equal(changed, before);
}

TEST(test_pgbouncer_leads_to_the_vip_or_to_haproxy)
{
    struct plan plan = {.vip = "10.0.0.100/24"};
    static char bytes[PROXIES_BYTES];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\n* = host=10.0.0.100 port=5432\n"));
    plan.vip = NULL;
    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\n* = host=127.0.0.1 port=5000\n"));
    plan.has_pgbouncers = true;
    plan.databases_file = "/var/lib/pgsql/databases.ini";
    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\n%include /var/lib/pgsql/databases.ini\n"));
    assert_null(strstr(bytes, "\n[databases]"));
}

/* The init script of the packages before 1.17 gives -d, and looks for the process in this file. */
TEST(test_pgbouncer_verifies_the_primary_if_the_nodes_do)
{
    struct plan plan = {.has_pgbouncers = true, .databases_file = "/databases.ini"};
    static char bytes[PROXIES_BYTES];
    struct text text;

    plan.tls = settings_parse(settings_new(), "{authority_secret: s}");
    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\nserver_tls_sslmode = verify-ca\n"));
    assert_non_null(strstr(bytes, "\nclient_tls_sslmode = allow\n"));
    plan.tls = settings_parse(settings_new(), "{authority_secret: s, verify: false}");
    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\nserver_tls_sslmode = prefer\n"));
}

TEST(test_pgbouncer_can_start_in_the_background)
{
    const struct plan plan = {.vip = "10.0.0.100/24"};
    static char bytes[PROXIES_BYTES];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\npidfile = /var/run/postgresql/pgbouncer.pid\n"));
}
