#include "cli/settings/keys.h"

#include <string.h>

#include "conf/tree_yaml.h"
#include "tests/lib/test.h"

static char memory[(size_t)1 << 20];
static struct tree tree;
static struct err err;

static struct node *parse(const char *yaml)
{
    struct node *root = NULL;

    assert_int_equal(tree_yaml_parse(&tree, yaml, strlen(yaml), NULL, &root, &err), STATUS_OK);
    return root;
}

/* A NULL as `text` removes the key. */
static enum status change(struct node *root, const char *key, const char *text)
{
    struct node *changes = tree_map(&tree);
    struct node *value = tree_scalar(&tree, NODE_NULL, "");

    if (text != NULL && keys_parse(&tree, key, text, &value, &err) != STATUS_OK) {
        return err.status;
    }
    tree_put(&tree, changes, key, value);
    return keys_change(&tree, root, changes, &err);
}

static void assert_change(const char *before, const char *key, const char *text, const char *after)
{
    struct node *root = parse(before);

    for (int run = 0; run < 2; run++) {
        assert_int_equal(change(root, key, text), STATUS_OK);
        assert_true(tree_equal(root, parse(after)));
    }
}

static void assert_refused(const char *key, const char *text, const char *words)
{
    assert_int_equal(change(parse("site: a"), key, text), STATUS_INVALID);
    if (strstr(err.text, words) == NULL) {
        fail_msg("%s", err.text);
    }
}

static void set_up(void)
{
    tree_init(&tree, memory, sizeof memory);
}

AROUND_ALL_TESTS(set_up, NULL);

TEST(test_a_value_gets_the_type_of_its_key)
{
    assert_change("", "on_event", "[ -e a ] # b: c", "on_event: '[ -e a ] # b: c'");
    assert_change("vip: [a]", "vip", "fd00::1/64, b", "vip: ['fd00::1/64', b]");
    assert_change(
        "", "raft.partner_addrs", "[fd00::1]:2222", "raft: {partner_addrs: ['[fd00::1]:2222']}");
    assert_change("", "log.static_fields", "{a: b}", "log: {static_fields: {a: b}}");
    assert_change("", "postgresql.parameters.a.b", "1", "postgresql: {parameters: {a.b: 1}}");
}

TEST(test_a_section_goes_with_its_last_key)
{
    assert_change("{site: a, tags: {b: 1}}", "tags.b", NULL, "site: a");
    assert_change("{site: a, tls: {verify: no}}", "tls", NULL, "site: a");
}

TEST(test_a_password_and_its_file_replace_each_other)
{
    assert_change("raft: {password: a}", "raft.password_file", "/b", "raft: {password_file: /b}");
    assert_change("raft: {password_file: /b}", "raft.password", "a", "raft: {password: a}");
    assert_change("raft: {password_file: /b}", "raft.password", NULL, "");
}

TEST(test_the_two_authorities_swap_only_once)
{
    assert_change(
        "tls: {authority_secret: a, other_authority_secret: b}", "tls.authority_secret", "b",
        "tls: {authority_secret: b, other_authority_secret: a}");
    assert_change(
        "tls: {authority_secret_file: a, other_authority_secret_file: b}",
        "tls.authority_secret_file", "b",
        "tls: {authority_secret_file: b, other_authority_secret_file: a}");
}

TEST(test_a_key_without_an_effect_is_refused_with_the_right_way)
{
    assert_refused("bootstrap.dcs.ttl", "5", "edit-config -s ttl=");
    assert_refused("postgresql.parameters.max_connections", "9", "-p max_connections=");
    assert_refused("work_mem", "9MB", "-p work_mem=");
    assert_refused("postgresql.bin_dri", NULL, "did you mean postgresql.bin_dir?");
    assert_refused("namespace", "a", "has no effect");
    assert_refused("log", "a", "is a section");
    assert_refused("site.a", "b", "not a map");
    assert_refused("tags.", "b", "is not a valid key");
    assert_refused("site", "", "settings unset");
}

TEST(test_yaml_is_merged_key_by_key)
{
    struct node *root = parse("{site: a, postgresql: {bin_dir: b}}");
    struct node *changes = tree_map(&tree);

    keys_flatten(
        &tree, parse("{site: null, postgresql: {m: {command: c}, create_replica_methods: [m]}}"),
        changes);
    assert_int_equal(keys_change(&tree, root, changes, &err), STATUS_OK);
    assert_true(tree_equal(
        root, parse("postgresql: {bin_dir: b, m: {command: c}, create_replica_methods: [m]}")));
}
