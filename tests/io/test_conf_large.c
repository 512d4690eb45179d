/* The work for a configuration grows with its size, and not with the square of it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cli/edit.h"
#include "cli/restarts.h"
#include "conf/effective_json.h"
#include "conf/limits.h"
#include "conf/limits_json.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"
#include "tests/lib/test.h"

#define PARTS      64 /* One large configuration is compared with this many small ones. */
#define TREE_BYTES ((size_t)256 << 20)
#define TEXT_BYTES ((size_t)8 << 20)

/* Items stand between `head` and `tail`. Each has a name of its own before `after_name`. */
struct shape {
    const char *head;
    const char *after_name;
    const char *tail;
    bool differs_by_case; /* The names are the same but for upper and lower case. */
};

static const struct shape shapes[] = {
    {"{",                                 ":1",         "}",       false},
    {"{\"own\":{",                        ":{\"a\":1}", "}}",      false},
    {"{\"own\":{\"a\":[{\"b\":[{\"c\":{", ":1",         "}}]}]}}", false},
    {"{\"postgresql\":{",                 ":1",         "}}",      false},
    {"{\"postgresql\":{\"parameters\":{", ":1",         "}}}",     false},
    {"{\"postgresql\":{\"parameters\":{", ":1",         "}}}",     true },
    {"{\"postgresql\":{\"pg_hba\":[",     ",1",         "]}}",     false},
    {"{\"slots\":{",                      ":{\"a\":1}", "}}",      false},
};

static struct {
    struct tree tree;
    struct problems problems;
    char json[2][LIMITS_CONFIG_BYTES + 1];
    char yaml[2][TEXT_BYTES];
    char out[TEXT_BYTES];
    char memory[TREE_BYTES];
} world;

/* The names fall, so that they have to be sorted. */
static void make_json(const struct shape *shape, size_t bytes, char *json)
{
    struct text text;

    text_init(&text, json, LIMITS_CONFIG_BYTES + 1);
    text_add(&text, shape->head);
    for (unsigned i = 0xffff; text.length + 64 < bytes; i--) {
        char name[17];

        (void)snprintf(name, sizeof name, "%x", i);
        for (unsigned bit = 0; shape->differs_by_case && bit < 16; bit++) {
            name[bit] = (i >> bit & 1) != 0 ? 'x' : 'X';
        }
        text_addf(&text, "%s\"%.16s\"%s", i == 0xffff ? "" : ",", name, shape->after_name);
    }
    text_add(&text, shape->tail);
}

static struct node *parse(const char *json)
{
    struct node *root = NULL;
    struct err err;

    test_ok(tree_json_parse(&world.tree, json, strlen(json), &root, &err), &err);
    return root;
}

static void do_as_the_daemon(const char *before_json, const char *patch_json)
{
    static const struct conf conf;
    struct node *wanted = parse(before_json);
    struct conf_effective *effective;
    bool is_valid;
    struct text text;
    struct err err;

    assert_true(tree_merge(&world.tree, wanted, parse(patch_json)));
    problems_init(&world.problems);
    limits_check(wanted, true, &world.problems);
    is_valid = conf_dynamic_validate(&world.tree, wanted, wanted, &world.problems);
    /* As the first configuration, each of its keys is new. That can only make it worse. */
    assert_true(!conf_dynamic_validate(&world.tree, wanted, NULL, &world.problems) || is_valid);
    text_init(&text, world.out, sizeof world.out);
    test_ok(tree_json_print(wanted, 0, &text, &err), &err);
    test_ok(
        conf_effective_create(
            &conf, patch_json, strlen(patch_json), &world.problems, &effective, &err),
        &err);
    conf_effective_destroy(effective);
}

static void do_as_edit_config(void)
{
    const struct node *cluster = parse("{\"members\": []}");
    struct node *sides[2];
    struct text text;
    struct err err;

    for (size_t i = 0; i < 2; i++) {
        sides[i] = parse(world.json[i]);
        edit_drop_nulls(sides[i]);
        edit_sort(sides[i]);
        text_init(&text, world.yaml[i], TEXT_BYTES);
        test_ok(tree_yaml_print(sides[i], &text, &err), &err);
    }
    test_ok(tree_yaml_parse(&world.tree, text.data, text.length, NULL, &sides[1], &err), &err);
    assert_true(tree_equal(sides[0], tree_copy(&world.tree, sides[0])));
    text_init(&text, world.out, sizeof world.out);
    restarts_tell(sides[0], sides[1], cluster, &text);
    assert_non_null(edit_difference(&world.tree, sides[0], sides[1])->first);
}

/* The time of the processor, which does not count while other programs run. */
static double work_s(const struct shape *shape, size_t bytes, unsigned times)
{
    const clock_t start = clock();

    make_json(shape, bytes, world.json[0]);
    for (size_t i = 0; i < bytes; i++) { /* The other side has 2 for each value. */
        const char *at = &world.json[0][i];

        world.json[1][i] = *at == '1' && (at[-1] == ':' || at[-1] == ',') ? (char)'2' : *at;
    }
    for (unsigned i = 0; i < times; i++) {
        tree_init(&world.tree, world.memory, sizeof world.memory);
        do_as_the_daemon(world.json[0], world.json[1]);
        do_as_edit_config();
        assert_false(tree_full(&world.tree));
    }
    return (double)(clock() - start) / CLOCKS_PER_SEC;
}

/* Linear work takes as long for both, and quadratic work takes PARTS times as long. */
TEST(test_one_large_configuration_costs_about_as_much_as_its_parts)
{
    for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
        const double parts_s = 8 * work_s(&shapes[i], LIMITS_CONFIG_BYTES / PARTS, PARTS / 8);
        const double whole_s = work_s(&shapes[i], LIMITS_CONFIG_BYTES, 1);

        if (whole_s > 6 * parts_s + 1) {
            fail_msg("%s took %.1f s, and its parts %.1f s", shapes[i].head, whole_s, parts_s);
        }
    }
}
