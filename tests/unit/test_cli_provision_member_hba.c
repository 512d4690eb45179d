#include "cli/provision/member_hba.h"

#include <stdio.h>

#include "tests/lib/settings.h"

static const struct plan_node model = {.address = "10.0.0.1", .host = "db1"};
static const struct plan_node old = {.address = "10.0.0.2", .host = "db2"};
static const struct plan_node node = {.address = "10.0.0.9", .host = "db9"};

TEST(test_lines_follow_the_nodes)
{
    static const struct {
        const struct plan_node *old;
        const char *before;
        const char *after; /* NULL: the same. */
    } cases[] = {
        {&old, "host all all 10.0.0.0/24 md5, local all all peer, host all all 10.0.0.22/32 md5",
         NULL                                                                                                                   },
        {&old, "hostssl \"my db\" app  10.0.0.2/32 cert map=a",
         "hostssl \"my db\" app  10.0.0.9/32 cert map=a"                                                                        },
        {&old, "host replication r db2 md5",                                                      "host replication r db9 md5"  },
        {&old, "host all all 10.0.0.2 255.255.255.255 md5",                                       "host all all 10.0.0.9/32 md5"},
        {&old, "host all all 10.0.0.1/32 md5, host all all 10.0.0.2/32 md5",
         "host all all 10.0.0.1/32 md5, host all all 10.0.0.9/32 md5"                                                           },
 /* Nothing names the lost one, or there is none. */
        {&old, "host replication r 10.0.0.1/32 md5",
         "host replication r 10.0.0.1/32 md5, host replication r 10.0.0.9/32 md5"                                               },
        {NULL, "'host all a,admin db1 md5', host all app db1 trust",
         "'host all a,admin db1 md5', 'host all a,admin db9 md5', host all app db1 trust"                                       },
        {NULL, "'host replication replicator, backup 10.0.0.1/32 md5'",
         "'host replication replicator, backup 10.0.0.1/32 md5',"
         " 'host replication replicator, backup 10.0.0.9/32 md5'"                                                               },
        {NULL, "host replication r \"10.0.0.1/32\" md5",
         "host replication r \"10.0.0.1/32\" md5, host replication r 10.0.0.9/32 md5"                                           },
        {NULL, "host app \"all\" db1 md5, host app \"no admin\" db1 md5",                         NULL                          },
        {NULL, "host replication r 10.0.0.1/32 md5, host replication r db9 md5",                  NULL                          },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct access_change change = {&node, cases[i].old, &model, "admin", NULL};
        struct settings *settings = settings_new();
        const struct node *changed;
        char text[512];

        (void)snprintf(text, sizeof text, "pg_hba_primary: [%s]", cases[i].before);
        changed = access_change(&settings->tree, settings_parse(settings, text), &change);
        (void)snprintf(
            text, sizeof text, "pg_hba_primary: [%s]",
            cases[i].after == NULL ? "" : cases[i].after);
        if (cases[i].after == NULL
                ? changed != NULL
                : changed == NULL || !tree_equal(changed, settings_parse(settings, text))) {
            fail_msg("%s", cases[i].before);
        }
    }
}

TEST(test_lines_for_the_application_are_named_until_the_node_has_them)
{
    struct settings *settings = settings_new();
    const struct access_change change = {.node = &node, .model = &model, .superuser = "postgres"};
    const struct node *root = settings_parse(
        settings, "lines: [host all postgres 10.0.0.1/32 md5, host a a 10.0.0.1/32 md5,\n"
                  "  host a a 10.0.0.9/32 scram-sha-256, hostssl b b db1 md5, host c c db2 md5]");
    const struct node *lacking =
        access_find_client_lines(&settings->tree, tree_child(root, "lines"), &change);

    assert_int_equal(lacking->count, 1);
    assert_string_equal(lacking->first->text, "hostssl b b db9 md5");
    assert_int_equal(access_find_client_lines(&settings->tree, NULL, &change)->count, 0);
}
