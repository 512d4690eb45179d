#include "cli/edit.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "conf/tree_json.h"
#include "tests/lib/settings.h"
#include "tests/lib/test.h"

struct fixture {
    struct tree tree;
    char memory[1 << 17];
    char out[1 << 14];
};

static void set_up(void)
{
    test_state = calloc(1, sizeof(struct fixture));
    assert_non_null(test_state);
}

static void tear_down(void)
{
    free(test_state);
}

AROUND_ALL_TESTS(set_up, tear_down);

static void start(struct fixture *fixture)
{
    tree_init(&fixture->tree, fixture->memory, sizeof fixture->memory);
}

static struct node *parse(struct fixture *fixture, const char *json)
{
    struct node *root = NULL;
    struct err err = {.text = ""};

    if (tree_json_parse(&fixture->tree, json, strlen(json), &root, &err) != STATUS_OK) {
        fail_msg("%s: %s", json, err.text);
    }
    return root;
}

static const char *print(struct fixture *fixture, const struct node *root)
{
    struct text text;
    struct err err;

    text_init(&text, fixture->out, sizeof fixture->out);
    assert_int_equal(tree_json_print(root, 0, &text, &err), STATUS_OK);
    assert_false(tree_full(&fixture->tree));
    return fixture->out;
}

TEST(test_keys_are_sorted_at_every_level)
{
    static const struct {
        const char *json;
        const char *want;
    } cases[] = {
        {"{}",                                                                   "{}"                                      },
        {"{\"a\": 1}",                                                           "{\"a\": 1}"                              },
        {"{\"c\": 1, \"b\": 2, \"a\": 3}",                                       "{\"a\": 3, \"b\": 2, \"c\": 1}"          },
        {"{\"b\": 1, \"a\": 2, \"d\": 3, \"c\": 4}",                             "{\"a\": 2, \"b\": 1, \"c\": 4, \"d\": 3}"},
        {"{\"z\": {\"y\": 1, \"x\": [{\"b\": 1, \"a\": 2}, 3, {}]}, \"a\": {}}",
         "{\"a\": {}, \"z\": {\"x\": [{\"a\": 2, \"b\": 1}, 3, {}], \"y\": 1}}"                                            },
        {"[{\"b\": 1, \"a\": 2}]",                                               "[{\"a\": 2, \"b\": 1}]"                  },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct node *root;

        start(test_state);
        root = parse(test_state, cases[i].json);
        edit_sort(root);
        assert_string_equal(print(test_state, root), cases[i].want);
    }
}

TEST(test_a_sorted_map_can_be_added_to)
{
    struct fixture *fixture = test_state;
    struct node *root;

    start(fixture);
    root = parse(fixture, "{\"b\": 1, \"c\": 2, \"a\": 3}");
    edit_sort(root);
    tree_put(&fixture->tree, root, "z", tree_string(&fixture->tree, "new"));
    assert_string_equal(print(fixture, root), "{\"a\": 3, \"b\": 1, \"c\": 2, \"z\": \"new\"}");
}

TEST(test_keys_without_value_are_dropped)
{
    struct node *root;

    start(test_state);
    root = parse(
        test_state, "{\"a\": null, \"b\": {\"c\": null, \"d\": 1, \"e\": null}, \"f\": [null],"
                    " \"g\": null}");
    edit_drop_nulls(root);
    assert_string_equal(print(test_state, root), "{\"b\": {\"d\": 1}, \"f\": [null]}");
}

TEST(test_values_are_set_by_their_path)
{
    static const struct {
        const char *before;
        const char *path;
        const char *value;
        const char *want;
    } cases[] = {
        {"{}",                                               "ttl",                                                 "{\"v\": 20}",           "{\"ttl\": 20}"               },
        {"{\"ttl\": 30, \"a\": 1}",                          "ttl",                                                 "{\"v\": 20}",           "{\"ttl\": 20, \"a\": 1}"     },
        {"{}",                                               "a.b.c",                                               "{\"v\": 1}",            "{\"a\": {\"b\": {\"c\": 1}}}"},
        {"{\"a\": null}",                                    "a.b",                                                 "{\"v\": 1}",            "{\"a\": {\"b\": 1}}"         },
        {"{}",                                               "postgresql.parameters.auto_explain.log_min_duration", "{\"v\": 7}",
         "{\"postgresql\": {\"parameters\": {\"auto_explain.log_min_duration\": 7}}}"                                                                                      },
        {"{}",                                               "slots.a.type",                                        "{\"v\": \"physical\"}",
         "{\"slots\": {\"a\": {\"type\": \"physical\"}}}"                                                                                                                  },
 /* Null deletes, and what it leaves empty with it. */
        {"{\"a\": {\"b\": {\"c\": 1}}, \"d\": 2}",           "a.b.c",                                               "{\"v\": null}",         "{\"d\": 2}"                  },
        {"{\"a\": {\"b\": {\"c\": 1}, \"e\": 2}}",           "a.b.c",                                               "{\"v\": null}",         "{\"a\": {\"e\": 2}}"         },
        {"{\"a\": 1}",                                       "a",                                                   "{\"v\": null}",         "{}"                          },
        {"{\"a\": 1}",                                       "b.c",                                                 "{\"v\": null}",         "{\"a\": 1}"                  },
        {"{\"a\": {\"b\": 1}}",                              "a.c",                                                 "{\"v\": null}",         "{\"a\": {\"b\": 1}}"         },
        {"{\"postgresql\": {\"parameters\": {\"x.y\": 1}}}", "postgresql.parameters.x.y",
         "{\"v\": null}",                                                                                                                    "{}"                          },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct fixture *fixture = test_state;
        struct node *root;
        struct node *holder;

        start(fixture);
        root = parse(fixture, cases[i].before);
        holder = parse(fixture, cases[i].value);
        assert_true(edit_set(&fixture->tree, root, cases[i].path, tree_child_mutable(holder, "v")));
        assert_string_equal(print(fixture, root), cases[i].want);
    }
}

TEST(test_paths_that_lead_nowhere_are_refused)
{
    static const char *const paths[] = {
        "", ".", "a.", ".a", "a..b", "scalar.b", "list.b", "postgresql.parameters.",
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        struct node *root;

        start(fixture);
        root = parse(fixture, "{\"scalar\": 1, \"list\": [1]}");
        assert_false(edit_set(&fixture->tree, root, paths[i], tree_string(&fixture->tree, "x")));
    }
}

TEST(test_the_difference_is_as_small_as_can_be)
{
    static const struct {
        const char *before;
        const char *after;
        const char *want;
    } cases[] = {
        {"{}",                                     "{}",                                     "{}"                    },
        {"{\"a\": 1}",                             "{\"a\": 1}",                             "{}"                    },
        {"{\"a\": 1}",                             "{\"a\": \"1\"}",                         "{}"                    },
        {"{\"a\": 1, \"b\": 2}",                   "{\"a\": 3, \"b\": 2}",                   "{\"a\": 3}"            },
        {"{\"a\": 1, \"b\": 2}",                   "{\"b\": 2}",                             "{\"a\": null}"         },
        {"{\"b\": 2}",                             "{\"a\": {\"c\": 1}, \"b\": 2}",          "{\"a\": {\"c\": 1}}"   },
        {"{\"a\": {\"x\": 1, \"y\": 2}}",          "{\"a\": {\"x\": 1, \"z\": 3}}",
         "{\"a\": {\"y\": null, \"z\": 3}}"                                                                          },
        {"{\"a\": {\"x\": 1}}",                    "{\"a\": {}}",                            "{\"a\": {\"x\": null}}"},
        {"{\"a\": {\"x\": 1}}",                    "{\"a\": 7}",                             "{\"a\": 7}"            },
        {"{\"a\": 7}",                             "{\"a\": {\"x\": 1}}",                    "{\"a\": {\"x\": 1}}"   },
        {"{\"a\": [1, 2]}",                        "{\"a\": [2, 1]}",                        "{\"a\": [2, 1]}"       },
        {"{\"a\": {\"b\": {\"c\": 1}}, \"d\": 1}", "{\"a\": {\"b\": {\"c\": 2}}, \"d\": 2}",
         "{\"a\": {\"b\": {\"c\": 2}}, \"d\": 2}"                                                                    },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct node *before;
        struct node *after;
        struct node *patch;

        start(fixture);
        before = parse(fixture, cases[i].before);
        after = parse(fixture, cases[i].after);
        patch = edit_difference(&fixture->tree, before, after);
        assert_string_equal(print(fixture, patch), cases[i].want);

        /* And it does what it is for. */
        (void)tree_merge(&fixture->tree, before, patch);
        assert_true(tree_equal(before, after));
    }
}

TEST(test_two_changes_are_compatible_unless_they_concern_the_same_settings)
{
    static const char before[] = "{\"ttl\": 2, \"postgresql\": {\"parameters\": {\"a\": 1}}}";
    static const struct {
        const char *newest;
        const char *difference;
        bool want;
    } cases[] = {
        {"{\"ttl\": 3, \"postgresql\": {\"parameters\": {\"a\": 1}}}",
         "{\"postgresql\": {\"parameters\": {\"a\": 2}}}",                                                                         true },
        {"{\"ttl\": 2, \"postgresql\": {\"parameters\": {\"a\": 1, \"b\": 1}}}",
         "{\"postgresql\": {\"parameters\": {\"a\": null}}}",                                                                      true },
        {"{\"ttl\": 3, \"postgresql\": {\"parameters\": {\"a\": 1}}}",           "{\"ttl\": 3}",                                   true },
        {"{\"ttl\": 3, \"postgresql\": {\"parameters\": {\"a\": 1}}}",           "{\"ttl\": 4}",                                   false},
        {"{\"postgresql\": {\"parameters\": {\"a\": 1}}}",                       "{\"ttl\": 4}",                                   false},
        {"{\"ttl\": 2}",                                                         "{\"postgresql\": {\"parameters\": {\"a\": 2}}}", false},
        {"{\"ttl\": 2, \"postgresql\": {\"parameters\": {\"a\": 1, \"b\": 1}}}",
         "{\"postgresql\": null}",                                                                                                 false},
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        start(fixture);
        assert_int_equal(
            edit_is_compatible(
                &fixture->tree, parse(fixture, before), parse(fixture, cases[i].newest),
                parse(fixture, cases[i].difference)),
            cases[i].want);
    }
}

TEST(test_what_a_file_of_a_node_overrules_is_told)
{
    static const struct {
        const char *patch;
        const char *told; /* NULL: nothing. */
    } cases[] = {
        {"{\"postgresql\": {\"pg_hba\": [\"b\"]}}",                            "postgresql.pg_hba has"},
        {"{\"postgresql\": {\"pg_hba\": [\"a\"]}}",                            NULL                   },
        {"{\"postgresql\": {\"pg_hba\": null}}",                               NULL                   },
        {"{\"postgresql\": {\"parameters\": {\"Work_Mem\": \"8MB\"}}}",
         "postgresql.parameters.work_m"                                                               },
        {"{\"postgresql\": {\"parameters\": {\"max_connections\": \"200\"}}}", NULL                   },
        {"{\"postgresql\": {\"parameters\": {\"jit\": \"off\"}}}",             NULL                   },
        {"{\"ttl\": 20}",                                                      NULL                   },
    };
    struct fixture *fixture = test_state;
    const struct node *own = settings_parse(
        settings_new(),
        "postgresql: {pg_hba: [a], parameters: {work_mem: 4MB, max_connections: 100}}");

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct text text;

        start(fixture);
        text_init(&text, fixture->out, sizeof fixture->out);
        edit_tell_overruled(parse(fixture, cases[i].patch), tree_child(own, "postgresql"), &text);
        assert_int_equal(text.length != 0, cases[i].told != NULL);
        assert_true(cases[i].told == NULL || text_starts_with(fixture->out, cases[i].told));
        assert_true(text.length == 0 || strstr(fixture->out, "as s.yaml does in line 1") != NULL);
    }
}

TEST(test_a_value_that_is_not_used_is_told)
{
    static const struct {
        const char *wanted;
        const char *told; /* NULL: nothing. */
    } cases[] = {
        {"{\"ttl\": 0}",                                                   "ttl: 0 is too low"       },
        {"{\"postgresql\": {\"parameters\": {\"max_connections\": 20}}}",  "the default is used"     },
        {"{\"postgresql\": {\"parameters\": {\"max_connections\": 200}}}", NULL                      },
        {"{\"ttl\": 30, \"loop_wait\": null}",                             NULL                      },
        {"{\"ttl\": \"ten\"}",                                             NULL                      },
        {"{\"accept_findings\": [\"client_fail:shop\"]}",                  "contains \"client_fail\""},
        {"{\"accept_findings\": [\"clients_fail:shop\"]}",                 NULL                      },
        {"{\"owner\": \"shop\"}",                                          "Warning: owner"          },
        {"{\"synchronous_node_count\": 0}",                                NULL                      },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct text text;

        start(fixture);
        text_init(&text, fixture->out, sizeof fixture->out);
        edit_tell_warnings(
            &fixture->tree, parse(fixture, "{\"synchronous_node_count\": 0}"),
            parse(fixture, cases[i].wanted), &text);
        if (cases[i].told == NULL) {
            assert_string_equal(fixture->out, "");
        } else {
            assert_non_null(strstr(fixture->out, cases[i].told));
        }
    }
}
