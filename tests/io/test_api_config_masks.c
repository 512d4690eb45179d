/* Who sees the secrets of the configuration, and what a mask means in a change. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "api/auth.h"
#include "api/route.h"
#include "tests/fake/api_node.h"

#define LDAP(password) "\"host all all all ldap ldapserver=a ldapbindpasswd=" password "\""
#define REJECT         "\"host all guest all reject\""
#define HBA(lines)     "{\"postgresql\": {\"pg_hba\": [" lines "]}}"
#define WHOLE(command, secret, password)                                                \
    "{\"ttl\": 5, \"slots\": {\"cdc_key\": {\"type\": \"physical\"}}, \"postgresql\": " \
    "{\"parameters\": {\"work_mem\": \"8MB\", \"archive_command\": " command            \
    ", \"app.jwt_secret\": " secret ", \"app.limit\": 7}, \"pg_hba\": [" LDAP(password) "]}}"
#define STORED WHOLE("\"push KEY\"", "4711", "one")
#define MASKED WHOLE("\"*****\"", "\"*****\"", "*****")

#define RAFT_PASSWORD "4be07c19d2a6f358"

static struct api_node node;
static struct api *api;
static struct api_answer answer;
static struct api_action action;

static void set_up(void)
{
    api_node_init(&node);
    for (size_t i = 0; i < ARRAY_SIZE(node.cluster.members); i++) {
        node.cluster.members[i].level = CLUSTER_LEVEL_SAFE_DEFAULTS;
    }
    api_node_set_config(&node, STORED);
    node.conf.raft.password = RAFT_PASSWORD;
    api = api_create(&api_node_ops, &node, &node.conf);
    answer = (struct api_answer){0};
}

static void tear_down(void)
{
    free(answer.body);
    api_destroy(api);
}

AROUND_EACH_TEST(set_up, tear_down);

/* Returns the body of the answer. After a change that is the configuration to be stored. */
static const char *call(const char *method, const char *path, const char *body, bool sees_secrets)
{
    const struct api_call api_call = {
        .route = route_find(method, path),
        .path = path,
        .body = body,
        .body_bytes = strlen(body),
        .has_body = true,
        .sees_secrets = sees_secrets,
    };

    free(answer.body);
    api_handle(api, &api_call, &answer, &action);
    return answer.body;
}

static const char *change(const char *method, const char *body)
{
    return call(method, "/config", body, false);
}

/* What a reader without a login gets for this configuration, which is the stored one afterwards. */
static const char *save(const char *config)
{
    static char saved[1024];

    api_node_set_config(&node, config);
    text_copy_cut(saved, sizeof saved, call("GET", "/config", "", false));
    return saved;
}

static const char *without_tags(char *text)
{
    for (char *at = strstr(text, "*("); at != NULL; at = strstr(at, "*(")) {
        assert_int_equal(strspn(&at[2], "0123456789abcdef"), 8);
        memmove(&at[1], &at[11], strlen(&at[11]) + 1);
    }
    return text;
}

static const char *edited(const char *text, const char *old, const char *fresh)
{
    static char result[1024];
    const char *at = strstr(text, old);

    assert_non_null(at);
    text_print(result, sizeof result, "%.*s%s%s", (int)(at - text), text, fresh, &at[strlen(old)]);
    return result;
}

static void restart_with(const char *raft_password)
{
    api_destroy(api);
    node.conf.raft.password = raft_password;
    api = api_create(&api_node_ops, &node, &node.conf);
}

static void assert_refused(const char *body, const char *place)
{
    static const char *const methods[] = {"PUT", "PATCH"};

    for (size_t i = 0; i < ARRAY_SIZE(methods); i++) {
        assert_true(text_starts_with(change(methods[i], body), place));
        assert_non_null(strstr(answer.body, "specify the real value"));
        assert_int_equal(answer.code, 400);
        assert_int_equal(action.kind, API_ACTION_NONE);
    }
}

TEST(test_only_a_caller_with_rights_sees_the_secrets)
{
    (void)save(STORED);
    assert_string_equal(without_tags(answer.body), MASKED);
    assert_int_equal(answer.meaning, ANSWER_MASKED);
    assert_string_equal(call("GET", "/config", "", true), STORED);
    assert_int_equal(answer.meaning, ANSWER_PLAIN);
    api_node_set_config(&node, "{\"ttl\": 7}");
    assert_string_equal(call("GET", "/config", "", false), "{\"ttl\": 7}");
    assert_int_equal(answer.meaning, ANSWER_PLAIN);
}

TEST(test_the_rights_are_those_for_a_change_or_those_of_root_on_a_node)
{
    const struct auth_rules none = {.username = NULL};
    const struct auth_rules login = {.username = "admin", .password = "right"};
    const struct auth_caller stranger = {.has_login = true, .username = "admin", .password = "x"};
    const struct auth_caller admin = {.has_login = true, .username = "admin", .password = "right"};
    const struct auth_caller root = {.local = true};
    const struct auth_caller browser = {.local = true, .page = AUTH_PAGE_FOREIGN};

    assert_true(auth_sees_secrets(&none, &root) && auth_sees_secrets(&login, &root));
    assert_true(auth_sees_secrets(&login, &admin));
    assert_false(auth_sees_secrets(&login, &stranger) || auth_sees_secrets(&none, &admin));
    assert_false(auth_sees_secrets(&none, &browser) || auth_sees_secrets(&login, &browser));
}

TEST(test_no_mask_is_handed_out_while_a_member_would_store_it)
{
    node.cluster.members[1].level = CLUSTER_LEVEL_SAFE_DEFAULTS - 1;
    assert_string_equal(call("GET", "/config", "", false), STORED);
    node.view.config_may_be_old = true;
    (void)save(STORED);
    assert_string_equal(without_tags(answer.body), MASKED);
}

TEST(test_a_mask_keeps_the_stored_value)
{
    const char *saved = save(STORED);

    restart_with(RAFT_PASSWORD);
    node.cluster.config_version++;
    assert_string_equal(change("PUT", saved), STORED);
    assert_int_equal(action.kind, API_ACTION_NONE);
    assert_string_equal(change("PATCH", saved), STORED);
    assert_int_equal(action.kind, API_ACTION_NONE);
    assert_string_equal(
        answer.kept, "postgresql.parameters.archive_command, postgresql.parameters.app.jwt_secret, "
                     "postgresql.pg_hba[0]");
    (void)change("PUT", edited(saved, "8MB", "9MB"));
    assert_string_equal(action.command.config, edited(STORED, "8MB", "9MB"));
    saved = save(HBA(LDAP("one")));
    assert_string_equal(
        change("PUT", edited(saved, "[", "[" REJECT ", ")), HBA(REJECT ", " LDAP("one")));
    saved = save("{\"a\\r\\nb\": \"https://me:word@host/\"}");
    assert_non_null(strstr(change("PUT", saved), "me:word@"));
    assert_string_equal(answer.kept, "a??b");
}

TEST(test_a_mask_whose_value_has_changed_is_refused)
{
    const char *saved = save(STORED);

    api_node_set_config(&node, WHOLE("\"push BAD\"", "4711", "two"));
    assert_refused(saved, "postgresql.parameters.archive_command, postgresql.pg_hba[0]: ");
    assert_refused(MASKED, "postgresql.parameters.archive_command, postgresql.parameters.app.");
    saved = save("{\"a\": \"x\"}");
    assert_refused(edited(saved, "\"a\"", "\"b\""), "b: ");
}

TEST(test_a_tag_allows_no_guess_without_the_password_of_raft)
{
    static const char *const weak[] = {NULL, "short", "change-me-to-a-long-random-text"};
    char first[1024];

    text_copy_cut(first, sizeof first, save(STORED));
    restart_with(RAFT_PASSWORD "x");
    assert_string_not_equal(save(STORED), first);
    for (size_t i = 0; i < ARRAY_SIZE(weak); i++) {
        uint64_t version;

        restart_with(weak[i]);
        text_copy_cut(first, sizeof first, save(WHOLE("\"other\"", "1", "two")));
        version = node.cluster.config_version;
        api_node_set_config(&node, STORED);
        node.cluster.config_version = version;
        assert_string_equal(call("GET", "/config", "", false), first);
        assert_string_equal(change("PUT", first), STORED);
        node.cluster.config_version++;
        assert_refused(first, "postgresql.parameters.archive_command, ");
    }
}

TEST(test_a_mask_that_matches_no_stored_value_is_refused)
{
    assert_refused(
        "{\"postgresql\": {\"parameters\": {\"app.other\": \"*****\"}}}",
        "postgresql.parameters.app.other: ");
    assert_refused(
        "{\"postgresql\": {\"parameters\": {\"work_mem\": \"*****\"}}}",
        "postgresql.parameters.work_mem: ");
    assert_refused(
        "{\"postgresql\": {\"parameters\": {\"archive_command\": \"***** && true\"}}}",
        "postgresql.parameters.archive_command: ");
    assert_refused("{\"ours\": [{\"token\": \"*****\"}]}", "ours[0].token: ");
    assert_refused(HBA(REJECT ", " LDAP("***** ldaptls=1")), "postgresql.pg_hba[1]: ");
    node.cluster.config_size = 0;
    assert_non_null(strstr(change("PUT", MASKED), "specify the real value"));
}

TEST(test_lines_that_look_alike_are_told_apart)
{
    const char *saved = save(HBA(LDAP("two") ", " LDAP("one")));

    api_node_set_config(&node, HBA(LDAP("one") ", " LDAP("three") ", " LDAP("two")));
    assert_string_equal(change("PUT", saved), HBA(LDAP("two") ", " LDAP("one")));
    api_node_set_config(&node, HBA(LDAP("two")));
    assert_refused(saved, "postgresql.pg_hba[1]: ");
}

TEST(test_stars_that_are_no_mask_are_stored)
{
    static const char comment[] = HBA("\"# ***** clients *****\", " REJECT);
    static const char own[] = "{\"banner\": \"a ***** b\", \"ttl\": 5}";

    assert_string_equal(change("PUT", comment), comment);
    api_node_set_config(&node, "{\"banner\": \"a ***** b\"}");
    assert_string_equal(change("PATCH", "{\"ttl\": 5}"), own);
}

TEST(test_a_value_that_waits_for_a_restart_is_masked_too)
{
    text_copy_cut(
        node.facts.pending_restart_reason, sizeof node.facts.pending_restart_reason,
        "{\"vault.root\": {\"old_value\": \"KEY-1\", \"new_value\": \"KEY-2\"},"
        " \"vault.workers\": {\"old_value\": \"31\", \"new_value\": \"32\"}}");
    assert_null(strstr(call("GET", "/patroni", "", false), "KEY"));
    assert_non_null(strstr(answer.body, "\"new_value\": \"*****\""));
    assert_non_null(strstr(answer.body, "\"new_value\": \"32\""));
}
