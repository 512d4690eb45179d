#include "conf/load_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "conf/sample.h"
#include "conf/table.h"
#include "tests/lib/settings.h"

struct world {
    char dir[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    struct settings *settings; /* For its problems. */
    struct conf_file file;
};

static const char *const no_environment[] = {NULL};

static void set_up(void)
{
    static struct world world;

    test_dir_make(world.dir);
    test_path(world.path, world.dir, "pgbaton.yaml");
    world.settings = settings_new();
    world.file = (struct conf_file){.memory = NULL};
    test_state = &world;
}

static void tear_down(void)
{
    struct world *world = test_state;

    conf_unload(&world->file);
    conf_unload(&world->file);
    test_dir_remove(world->dir);
}

AROUND_EACH_TEST(set_up, tear_down);

static void write_file(const struct world *world, const char *name, const char *text)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, world->dir, name);
    test_ok(file_replace(path, text, strlen(text), 0600, &err), &err);
}

static enum status load(struct world *world, const char *path, const char *const *environment)
{
    conf_unload(&world->file);
    problems_init(&world->settings->problems);
    return conf_load(&world->file, path, environment, CONF_CHECK_CTL, &world->settings->problems);
}

TEST(test_a_file)
{
    struct world *world = test_state;

    write_file(world, "pgbaton.yaml", "scope: demo\nname: n1\n");
    assert_int_equal(load(world, world->path, no_environment), STATUS_OK);
    assert_string_equal(world->file.conf.scope, "demo");
    settings_assert_counts(world->settings, 0, 0);
}

TEST(test_a_directory_in_the_order_of_names)
{
    struct world *world = test_state;

    write_file(world, "10-base.yml", "scope: demo\nname: n1\nlog: {level: DEBUG, file_num: 9}\n");
    write_file(world, "20-node.yaml", "name: n2\nlog: {file_num: null, dir: /x}\n");
    write_file(world, "99-other.txt", "name: wrong\n");
    write_file(world, ".hidden.yml", "name: wrong\n");
    assert_int_equal(load(world, world->dir, no_environment), STATUS_OK);
    assert_string_equal(world->file.conf.name, "n2");
    assert_string_equal(world->file.conf.scope, "demo");
    assert_int_equal(world->file.conf.log.level, 0);
    assert_int_equal(world->file.conf.log.file_num, 4);
    assert_string_equal(world->file.conf.log.dir, "/x");
}

TEST(test_a_bad_file_does_not_hide_the_next_one)
{
    struct world *world = test_state;

    write_file(world, "a.yml", "a: 1\na: 2\n");
    write_file(world, "b.yml", "b: [\n");
    assert_int_equal(load(world, world->dir, no_environment), STATUS_INVALID);
    settings_assert_error(world->settings, "/a.yml:2: \"a\" appears twice");
    settings_assert_error(world->settings, "/b.yml:2: not valid YAML");
    settings_assert_counts(world->settings, 2, 0);
}

TEST(test_what_is_not_there_is_said_and_nothing_else)
{
    struct world *world = test_state;

    assert_int_equal(load(world, world->path, no_environment), STATUS_NOT_FOUND);
    settings_assert_counts(world->settings, 1, 0);
    settings_assert_error(world->settings, world->path);
    assert_int_equal(load(world, world->dir, no_environment), STATUS_NOT_FOUND);
    settings_assert_error(world->settings, "no *.yml or *.yaml");
    assert_null(world->file.memory);
}

TEST(test_a_file_that_is_no_map_is_refused)
{
    struct world *world = test_state;

    write_file(world, "pgbaton.yaml", "- a\n- b\n");
    assert_int_equal(load(world, world->path, no_environment), STATUS_INVALID);
    settings_assert_error(world->settings, "settings must be a map");
}

TEST(test_variables_stand_over_the_file)
{
    struct world *world = test_state;
    const char *const environment[] = {
        "PATH=/bin",
        "PGBATON_NAME=winner",
        "PATRONI_NAME=loser",
        "PATRONI_SCOPE=",
        "PATRONI_RAFT_PARTNER_ADDRS='10.0.0.2:2222','10.0.0.3:2222'",
        "PATRONI_RESTAPI_ALLOWLIST=10.0.0.0/8, host",
        "PATRONI_RESTAPI_HTTP_EXTRA_HEADERS=X-A: b, X-C: d",
        "PATRONI_SUPERUSER_PASSWORD=1234",
        "PATRONI_LOGLEVEL=ERROR",
        NULL,
    };

    write_file(world, "pgbaton.yaml", "scope: demo\nname: n1\n");
    assert_int_equal(load(world, world->path, environment), STATUS_OK);
    settings_assert_counts(world->settings, 0, 0);
    assert_string_equal(world->file.conf.name, "winner");
    assert_string_equal(world->file.conf.scope, "demo");
    assert_int_equal(world->file.conf.raft.partner_addrs.count, 2);
    assert_string_equal(world->file.conf.raft.partner_addrs.items[1].host, "10.0.0.3");
    assert_int_equal(world->file.conf.restapi.allowlist->count, 2);
    assert_string_equal(
        node_text(tree_child(world->file.conf.restapi.http_extra_headers, "X-C")), "d");
    assert_string_equal(world->file.conf.postgresql.superuser.password, "1234");
    assert_int_equal(world->file.conf.log.level, 3);
}

TEST(test_a_wrong_variable_is_named)
{
    struct world *world = test_state;
    const char *const environment[] = {
        "PATRONI_RAFT_HEARTBEAT=never",
        "PATRONI_ETCD_HOSTS=h:2379",
        "PGBATON_COLOUR=blue",
        "PATRONI_LOG_LOGGERS=a: [",
        "PATRONI_admin_PASSWORD=secret",
        "PATRONI_SUPERUSER_PASSWORD=\"secret\"",
        NULL};

    assert_int_equal(load(world, NULL, environment), STATUS_INVALID);
    settings_assert_error(world->settings, "PATRONI_LOG_LOGGERS:1: not valid YAML");
    settings_assert_warning(
        world->settings, "PATRONI_admin_PASSWORD: is ignored, because roles cannot");
    settings_assert_warning(world->settings, "PATRONI_SUPERUSER_PASSWORD: has quotes around");
    settings_assert_warning(world->settings, "options in bootstrap.users");
    settings_assert_warning(
        world->settings, "PATRONI_ETCD_HOSTS: is ignored, because pgbaton uses no external store");
    settings_assert_warning(
        world->settings, "PGBATON_COLOUR: is ignored, because there is no such setting");
    assert_int_equal(
        load(world, NULL, (const char *const[]){"PGBATON_RAFT_SELFADR=h:1", NULL}), STATUS_OK);
    settings_assert_warning(world->settings, "did you mean \"PGBATON_RAFT_SELF_ADDR\"?");

    assert_int_equal(
        load(world, NULL, (const char *const[]){"PATRONI_RAFT_HEARTBEAT=never", NULL}),
        STATUS_INVALID);
    settings_assert_error(
        world->settings, "PATRONI_RAFT_HEARTBEAT: raft.heartbeat: \"never\" is not valid");
}

TEST(test_one_variable_may_hold_everything)
{
    struct world *world = test_state;
    const char *const environment[] = {
        "PATRONI_NAME=ignored", "PATRONI_CONFIGURATION=scope: s\nname: inner\n", NULL};

    assert_int_equal(load(world, NULL, environment), STATUS_OK);
    assert_string_equal(world->file.conf.name, "inner");

    /* With a file named on the command line it does not count. */
    write_file(world, "pgbaton.yaml", "name: outer\n");
    assert_int_equal(load(world, world->path, environment), STATUS_OK);
    assert_string_equal(world->file.conf.name, "ignored");
}

TEST(test_without_a_file_variables_are_enough)
{
    struct world *world = test_state;

    assert_int_equal(load(world, NULL, (const char *const[]){"PATRONI_NAME=n1", NULL}), STATUS_OK);
    assert_string_equal(world->file.conf.name, "n1");
}

TEST(test_a_path_of_a_shell_is_refused)
{
    struct world *world = test_state;

    write_file(world, "pgbaton.yaml", "name: n1\npostgresql:\n  data_dir: ~/data\n");
    assert_int_equal(load(world, world->path, no_environment), STATUS_INVALID);
    settings_assert_counts(world->settings, 1, 0);
    settings_assert_error(
        world->settings, "pgbaton.yaml:3: postgresql.data_dir: \"~/data\" is not a valid path");
}

TEST(test_a_file_that_is_too_long_is_refused)
{
    struct world *world = test_state;
    static char text[CONF_FILE_BYTES + 16];

    memset(text, '#', sizeof text - 1);
    write_file(world, "pgbaton.yaml", text);
    assert_int_equal(load(world, world->path, no_environment), STATUS_INVALID);
    settings_assert_counts(world->settings, 1, 0);
}

TEST(test_a_file_that_fills_the_memory_is_refused)
{
    struct world *world = test_state;
    static char text[CONF_FILE_BYTES];

    /* Short entries: each costs a node, many times its own length. */
    for (size_t i = 0; i + 5 < sizeof text; i += 4) {
        memcpy(&text[i], i == 0 ? "a: [" : "1,1,", 5);
    }
    memcpy(&text[strlen(text)], "]", 2);
    write_file(world, "pgbaton.yaml", text);
    assert_int_equal(load(world, world->path, no_environment), STATUS_FULL);
    settings_assert_error(world->settings, "the settings are larger than");
}

/* Standard error of conf_check_main() into a file; returns its exit status. */
static int check_into(const char *settings, const char *output)
{
    const int saved = dup(STDERR_FILENO);
    int status = 0;

    assert_int_not_equal(saved, -1);
    assert_non_null(freopen(output, "w", stderr));
    status = conf_check_main(settings, no_environment, NULL, false);
    assert_int_equal(fflush(stderr), 0);
    assert_int_not_equal(dup2(saved, STDERR_FILENO), -1);
    assert_int_equal(close(saved), 0);
    return status;
}

TEST(test_checking_prints_one_line_per_problem)
{
    struct world *world = test_state;
    char output[TEST_PATH_SIZE];
    char text[4096];
    struct err err;

    test_path(output, world->dir, "stderr");
    write_file(world, "pgbaton.yaml", "scope: demo\nname: n1\nlog: {level: LOUD}\nodd: 1\n");
    assert_int_equal(check_into(world->path, output), 1);
    test_ok(file_read(output, text, sizeof text, NULL, &err), &err);
    assert_non_null(strstr(text, "pgbaton.yaml:3: log.level: \"LOUD\" is not valid"));
    assert_non_null(strstr(text, "warning: "));
    assert_non_null(strstr(text, "raft.self_addr: missing"));
    assert_int_equal(text[strlen(text) - 1], '\n');
}

/* What is left to do is the one thing that nobody can do for the user: the passwords. */
TEST(test_the_shipped_samples_lack_only_passwords)
{
    struct world *world = test_state;
    static const char *const samples[] = {
        "conf/n1.yaml", "conf/n2.yaml", "conf/n3.yaml", "conf/pgbaton.yaml"};
    char output[TEST_PATH_SIZE];
    char text[4096];
    char *sample;
    struct err err;

    test_path(output, world->dir, "stderr");
    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        test_ok(file_read_alloc(samples[i], CONF_FILE_BYTES, &sample, NULL, &err), &err);
        write_file(world, "pgbaton.yaml", sample);
        free(sample);
        assert_int_equal(check_into(world->path, output), 1);
        test_ok(file_read(output, text, sizeof text, NULL, &err), &err);
        assert_non_null(strstr(text, "raft.password: is the publicly known sample"));
        assert_non_null(strstr(text, "superuser.password: is a publicly known sample password"));
        assert_non_null(strstr(text, "replication.password: is a publicly known sample password"));
        for (char *rest = NULL, *line = strtok_r(text, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            assert_non_null(strstr(line, "password: is "));
        }
    }
}

/*
 * REWRITE=1 in the environment writes the example anew; `make docs` does that. Without it
 * the test fails when keys.h has changed and the example has not.
 */
TEST(test_the_example_is_what_the_list_of_keys_says)
{
    static const char path[] = "conf/pgbaton.yaml";
    static char want[SAMPLE_BYTES];
    static char have[SAMPLE_BYTES];
    struct text text;
    struct err err;

    text_init(&text, want, sizeof want);
    sample_add_all(&text);
    assert_false(text_overflowed(&text));
    if (getenv("REWRITE") != NULL) {
        test_ok(file_replace_if_changed(path, want, strlen(want), 0644, NULL, &err), &err);
    }
    test_ok(file_read(path, have, sizeof have, NULL, &err), &err);
    if (strcmp(want, have) != 0) {
        fail_msg("%s is stale: run \"make docs\"", path);
    }
}

static void append(char *text, size_t size, const char *more)
{
    const size_t length = strlen(text);

    assert_true(length + strlen(more) < size);
    memcpy(text + length, more, strlen(more) + 1);
}

static enum status load_strictly(struct world *world, const char *text)
{
    write_file(world, "pgbaton.yaml", text);
    conf_unload(&world->file);
    problems_init(&world->settings->problems);
    return conf_load(
        &world->file, world->path, no_environment, CONF_CHECK_STRICT, &world->settings->problems);
}

/*
 * tests/io/tutorials has files in the style of what people find, each with the section of a store.
 * With that of raft beside it they are accepted as they are; without it they say what to write.
 */
TEST(test_files_of_tutorials_need_the_section_raft_and_nothing_else)
{
    static const char three[] = "partner_addrs: ['10.9.0.1', '10.9.0.2', '10.9.0.3']";
    static const char one[] = "partner_addrs: ['127.0.0.1:2223', '127.0.0.1:2224']";
    static const struct {
        const char *file;
        const char *store;
        const char *self;
        const char *partners;
    } cases[] = {
        {"debian.yml",       "etcd",       "10.9.0.1",  three},
        {"redhat.yml",       "etcd3",      "10.9.0.1",  three},
        {"containers.yml",   "etcd",       "10.9.0.1",  three},
        {"backups.yml",      "etcd",       "10.9.0.1",  three},
        {"consul.yml",       "consul",     "10.9.0.1",  three},
        {"certificates.yml", "etcd3",      "10.9.0.1",  three},
        {"wrapped.yml",      "zookeeper",  "10.9.0.1",  three},
        {"operator.yml",     "kubernetes", "10.9.0.1",  three},
        {"one-machine.yml",  "etcd",       "127.0.0.1", one  },
    };
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        static char text[16384];
        char path[TEST_PATH_SIZE];
        char raft[256];
        char warning[64];
        struct err err;

        test_path(path, "tests/io/tutorials", cases[i].file);
        test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
        print_message("%s\n", path);

        assert_int_equal(load_strictly(world, text), STATUS_INVALID);
        (void)snprintf(warning, sizeof warning, ": %s: is ignored", cases[i].store);
        settings_assert_warning(world->settings, warning);
        settings_assert_warning(world->settings, "replace it with a raft: section");

        (void)snprintf(
            raft, sizeof raft,
            "\nraft: {self_addr: %s, %s, data_dir: /var/lib/pgbaton, password: "
            "VjM1kK0a9Qx2u7Zp4LrT8sWd}\n",
            cases[i].self, cases[i].partners);
        append(text, sizeof text, raft);
        if (load_strictly(world, text) != STATUS_OK) {
            settings_print(world->settings);
            fail_msg("%s is refused", cases[i].file);
        }
        settings_assert_warning(world->settings, warning);
        settings_assert_warning(world->settings, "remove this section");
        if (strstr(text, "directories: '.'") != NULL) {
            settings_assert_warning(world->settings, "pg_rewind fails if the socket is in the");
        }
    }
}

/* Each "#key: value" of the example is a setting that is known and a value that is right. */
TEST(test_everything_in_the_example_may_be_set)
{
    struct world *world = test_state;
    static char sample[SAMPLE_BYTES];
    static char all[SAMPLE_BYTES];
    struct text text;
    size_t length = 0;

    text_init(&text, sample, sizeof sample);
    sample_add_all(&text);
    for (const char *at = sample; *at != '\0'; at++) {
        const bool comment = at[0] == '#' && at[1] != ' ';

        if (!comment) {
            all[length++] = *at;
        }
    }
    write_file(world, "pgbaton.yaml", all);
    assert_int_equal(
        conf_load(
            &world->file, world->path, no_environment, CONF_CHECK_STRICT,
            &world->settings->problems),
        STATUS_INVALID); /* Not everything that is known can be had in this version. */
    for (uint32_t i = 0; i < world->settings->problems.count; i++) {
        const char *line = world->settings->problems.items[i].text;

        assert_true(
            strstr(line, "has no effect") != NULL || strstr(line, "in this version") != NULL ||
            strstr(line, "raft.password: is the publicly known sample") != NULL ||
            strstr(line, ": is a publicly known sample password") != NULL ||
            strstr(line, "authority_secret: is not a valid CA key") !=
                NULL); /* No example may be one. */
    }
    assert_true(world->settings->problems.warning_count > 0);
    assert_true(world->settings->problems.warning_count < PROBLEMS_MAX);
}

/* `yaml` and `variable` have one %s each, or none. It stands for the path of the file "secret". */
static enum status load_with_secret(struct world *world, const char *yaml, const char *variable)
{
    const char *const forms[] = {yaml, variable};
    char texts[2][2 * TEST_PATH_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
        const char *mark = strstr(forms[i], "%s");
        struct text text;

        text_init(&text, texts[i], sizeof texts[i]);
        text_add_bytes(
            &text, forms[i], mark == NULL ? strlen(forms[i]) : (size_t)(mark - forms[i]));
        if (mark != NULL) {
            text_addf(&text, "%s/secret%s", world->dir, &mark[2]);
        }
    }
    write_file(world, "pgbaton.yaml", texts[0]);
    return load(world, world->path, (const char *const[]){texts[1], NULL});
}

static void assert_secret_has_twins(
    struct world *world, const char *prefix, const struct conf_key *key)
{
    char path[TREE_PATH_MAX];
    char form[2 * TREE_PATH_MAX];
    struct text text;
    size_t depth = 0;

    (void)snprintf(path, sizeof path, "%s%s", prefix, key->path);
    text_init(&text, form, sizeof form);
    for (const char *at = path; *at != '\0'; at++) {
        text_add_bytes(&text, *at == '.' ? ": {" : at, *at == '.' ? 3 : 1);
        depth += *at == '.';
    }
    text_addf(&text, "_file: %%s%.*s", (int)depth, "}}}}");
    assert_int_equal(load_with_secret(world, form, ""), STATUS_OK);
    settings_assert_counts(world->settings, 0, 0);
    assert_string_equal(node_text(tree_get(world->file.root, path)), "a:b");
    if (key->env[0] != '\0') {
        (void)snprintf(form, sizeof form, "PGBATON_%s_FILE=%%s", key->env);
        assert_int_equal(load_with_secret(world, "", form), STATUS_OK);
        assert_string_equal(node_text(tree_get(world->file.root, path)), "a:b");
    }
}

TEST(test_each_password_can_come_from_a_file)
{
    struct world *world = test_state;

    write_file(world, "secret", "a:b\n");
    for (enum conf_table_id id = CONF_TABLE_LOCAL; id < CONF_TABLE_DYNAMIC; id++) {
        const struct conf_table table = conf_table(id);

        for (size_t i = 0; i < table.count; i++) {
            if (table.keys[i].type == CONF_TYPE_SECRET) {
                assert_secret_has_twins(
                    world, id == CONF_TABLE_LOCAL ? "" : "postgresql.", &table.keys[i]);
            }
        }
    }
    assert_int_equal(
        load_with_secret(world, "bootstrap: {users: {app: {password_file: %s}}}", ""), STATUS_OK);
    assert_string_equal(
        node_text(tree_get(world->file.conf.bootstrap.users, "app.password")), "a:b");
}

TEST(test_the_file_of_a_password_loses_its_line_breaks_and_a_variable_wins)
{
    static const struct {
        const char *content;
        const char *yaml;
        const char *variable;
        const char *password;
        uint32_t warnings;
    } cases[] = {
        {" null ",            "raft: {password_file: %s}",               "",                              " null ", 1},
        {"x\t\n",             "raft: {password_file: %s}",               "",                              "x\t",    1},
        {"\xef\xbb\xbfx\r\n", "raft: {password_file: %s}",               "",                              "x",      0},
        {"",                  "raft: {password: y}",                     "PATRONI_RAFT_PASSWORD_FILE=%s", "y",      1},
        {"x\r\n\r\n",         "raft: {password_file: %s, password: ''}", "",                              "x",      0},
        {"x",                 "raft: {password_file: , password: y}",    "",                              "y",      0},
        {"x",                 "raft: {password_file: %s, password: y}",  "",                              "y",      1},
        {"",                  "raft: {password_file: %s}",               "PATRONI_RAFT_PASSWORD=y",       "y",      0},
        {"x",                 "raft: {password: y}",                     "PATRONI_RAFT_PASSWORD_FILE=%s", "x",      0},
    };
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        write_file(world, "secret", cases[i].content);
        assert_int_equal(load_with_secret(world, cases[i].yaml, cases[i].variable), STATUS_OK);
        assert_string_equal(world->file.conf.raft.password, cases[i].password);
        settings_assert_counts(world->settings, 0, cases[i].warnings);
    }
}

TEST(test_what_an_editor_hides_in_the_file_of_a_password_is_named)
{
    struct world *world = test_state;

    write_file(world, "secret", "x \n");
    assert_int_equal(load_with_secret(world, "raft: {password_file: %s}", ""), STATUS_OK);
    settings_assert_warning(world->settings, "/secret\" ends with a space");
    write_file(world, "secret", "\tx");
    assert_int_equal(load_with_secret(world, "raft: {password_file: %s}", ""), STATUS_OK);
    settings_assert_warning(world->settings, "/secret\" begins with a tab");
    write_file(world, "secret", "\xef\xbb\xbf\n");
    assert_int_equal(load_with_secret(world, "ctl: {auth_file: %s}", ""), STATUS_INVALID);
    settings_assert_error(world->settings, "/secret\" is empty");
}

TEST(test_a_file_of_a_password_that_all_can_read_is_named)
{
    struct world *world = test_state;
    char path[TEST_PATH_SIZE + 16];

    write_file(world, "secret", "x");
    (void)snprintf(path, sizeof path, "%s/secret", world->dir);
    assert_int_equal(chmod(path, 0644), 0);
    assert_int_equal(load_with_secret(world, "raft: {password_file: %s}", ""), STATUS_OK);
    settings_assert_counts(world->settings, 0, 1);
}

TEST(test_a_bad_file_of_a_password_is_named)
{
    static const char api[] = "restapi: {authentication: {username: u, password_file: %s}}";
    struct world *world = test_state;

    assert_int_equal(load_with_secret(world, api, ""), STATUS_INVALID);
    settings_assert_error(
        world->settings, "pgbaton.yaml:1: restapi.authentication.password_file: ");
    settings_assert_error(world->settings, "/secret\": No such file");
    write_file(world, "secret", "one\ntwo\n");
    assert_int_equal(load_with_secret(world, "", "PGBATON_CTL_PASSWORD_FILE=%s"), STATUS_INVALID);
    settings_assert_error(world->settings, "/secret\" has more than one line");
    write_file(world, "secret", "\n");
    assert_int_equal(load_with_secret(world, "", "PGBATON_CTL_PASSWORD_FILE=%s"), STATUS_INVALID);
    settings_assert_error(world->settings, "/secret\" is empty");
    assert_int_equal(load_with_secret(world, "ctl: {auth_file: .}", ""), STATUS_INVALID);
    settings_assert_error(world->settings, "\".\" is not a regular file");
    assert_int_equal(load_with_secret(world, "ctl: {auth_file: [a]}", ""), STATUS_INVALID);
    settings_assert_error(world->settings, "a list is not valid");

    /* The command line can do without this one, and the daemon cannot. */
    assert_int_equal(load_with_secret(world, "raft: {password_file: %s}", ""), STATUS_OK);
    conf_unload(&world->file);
    assert_int_equal(
        conf_load(
            &world->file, world->path, no_environment, CONF_CHECK_START,
            &world->settings->problems),
        STATUS_INVALID);
    settings_assert_error(world->settings, "/secret\" is empty");
}
