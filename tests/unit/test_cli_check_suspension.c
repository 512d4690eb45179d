#include "cli/check/check_cluster.h"

#include <stdio.h>
#include <string.h>

#include "conf/tree_json.h"
#include "tests/lib/test.h"

static struct node *parse(struct tree *tree, const char *json)
{
    struct node *root = NULL;
    struct err err;

    test_ok(tree_json_parse(tree, json, strlen(json), &root, &err), &err);
    return root;
}

TEST(test_a_guard_that_cannot_freeze_is_named_with_what_it_costs)
{
    static const struct {
        const char *config;
        const char *guard;
        enum check_state worst;
        const char *words; /* NULL: there is no line. */
    } cases[] = {
        {"{}",                     "\"ok\": true, \"can_freeze\": true, \"rings\": [\"timer\", \"cgroup\"]",  CHECK_OK,
         NULL                                                                                                                              },
        {"{}",                     "\"ok\": true, \"can_freeze\": false, \"rings\": [\"timer\"]",             CHECK_WARNING,
         "Delegate=yes"                                                                                                                    },
        {"{}",                     "\"ok\": true, \"can_freeze\": false, \"rings\": [\"timer\"]",             CHECK_WARNING,
         "restart"                                                                                                                         },
        {"{\"retry_timeout\": 0}", "\"ok\": true, \"can_freeze\": false, \"rings\": [\"timer\"]",
         CHECK_OK,                                                                                                           NULL          },
        {"{}",                     "\"ok\": true, \"can_freeze\": false, \"rings\": []",                      CHECK_OK,      "is restarted"},
        {"{}",                     "\"ok\": true, \"can_freeze\": false, \"rings\": [\"timer\", \"cgroup\"]", CHECK_OK,
         "is restarted"                                                                                                                    },
        {"{}",                     "\"ok\": false, \"can_freeze\": false, \"rings\": []",                     CHECK_OK,      NULL          },
    };
    static char memory[1 << 16];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct check_member members[] = {{.name = "n1"}, {.name = "silent"}};
        char json[256];
        char out[1024];
        struct check check;
        struct tree tree;
        struct text text;

        tree_init(&tree, memory, sizeof memory);
        check_init(&check, &tree);
        (void)snprintf(json, sizeof json, "{\"guard\": {%s}}", cases[i].guard);
        members[0].state = parse(&tree, json);
        check_suspension(&check, parse(&tree, cases[i].config), members, ARRAY_SIZE(members));
        text_init(&text, out, sizeof out);
        check_print(&check, false, &text);
        assert_int_equal(check_worst(&check), cases[i].worst);
        assert_int_equal(check.rows->count, cases[i].words != NULL);
        assert_true(cases[i].words == NULL || strstr(out, cases[i].words) != NULL);
    }
}
