/* What is hidden in settings, and in the texts that quote them. */
#include "conf/secrets.h"

#include <string.h>

#include "conf/tree_yaml.h"
#include "tests/lib/test.h"

#define TEXT_SIZE 4096

static char memory[1 << 20];
static struct tree tree;
static struct secrets secrets;

static void set_up(void)
{
    tree_init(&tree, memory, sizeof memory);
    secrets_init(&secrets, &tree);
}

AROUND_EACH_TEST(set_up, NULL);

static const char *scrub(const char *original)
{
    static char result[TEXT_SIZE];
    bool marks[TEXT_SIZE] = {false};
    struct text text;

    text_init(&text, result, sizeof result);
    secrets_scrub(&secrets, original, marks, &text);
    return result;
}

static const char *hide(const char *yaml, enum secrets_source source)
{
    char printed[TEXT_SIZE];
    struct node *root = NULL;
    struct text text;
    struct err err;

    assert_int_equal(tree_yaml_parse(&tree, yaml, strlen(yaml), NULL, &root, &err), STATUS_OK);
    secrets_hide(&secrets, root, source);
    text_init(&text, printed, sizeof printed);
    assert_int_equal(tree_yaml_print(root, &text, &err), STATUS_OK);
    return scrub(printed);
}

TEST(test_settings_keep_only_the_values_that_are_known_to_be_harmless)
{
    const char *shown = hide(
        "scope: demo\n"
        "restapi: {listen: '0.0.0.0:8008', auth: 'admin:HIDE-1'}\n"
        "raft: {password: HIDE-2}\n"
        "ours: {webhook: 'https://example.org/HIDE', list: [HIDE], retries: 77}\n"
        "bootstrap:\n"
        "  users: {app: {password: HIDE-3}}\n"
        "  dcs: {synchronous_mode: quorum, postgresql: {callbacks: {on_start: 'X=HIDE y'}}}\n"
        "postgresql:\n"
        "  data_dir: /data\n"
        "  environment: {ANY: HIDE}\n"
        "  authentication: {superuser: {username: dba, password: 4711}}\n"
        "  pg_hba: ['host all all all ldap ldapbindpasswd=\"a HIDE\"']\n"
        "  parameters: {work_mem: 4MB, archive_command: 'push HIDE', app.signing: HIDE}\n"
        "  own_method: {command: fetch HIDE}\n",
        SECRETS_IN_SETTINGS);
    static const char *const kept[] = {"demo",   "0.0.0.0:8008", "77",
                                       "quorum", "/data",        "dba",
                                       "4MB",    "app.signing",  "host all all all ldap"};

    assert_null(strstr(shown, "HIDE"));
    assert_null(strstr(shown, "4711"));
    for (size_t i = 0; i < ARRAY_SIZE(kept); i++) {
        assert_non_null(strstr(shown, kept[i]));
    }
}

TEST(test_a_hidden_value_is_replaced_wherever_it_is_quoted)
{
    (void)hide(
        "standby_cluster: {restore_command: 'fetch -u 0a1b2c3d4e /srv/wal1234/%f'}\n"
        "postgresql: {authentication: {rewind: {password: 'two words'}}}",
        SECRETS_IN_CONFIG);
    assert_string_equal(
        scrub("refused 0a1b2c3d4e and two words at /srv/wal1234/"),
        "refused ***** and ***** at /srv/wal1234/");
}

TEST(test_stars_do_not_show_that_a_common_word_is_the_password)
{
    (void)hide(
        "postgresql: {authentication: {superuser: {password: postgres}}}", SECRETS_IN_SETTINGS);
    assert_string_equal(scrub("user postgres"), "user postgres");
}

TEST(test_values_behind_telling_names_are_replaced_in_logs)
{
    static const char *const cases[][2] = {
        {"ALTER ROLE a PASSWORD 'x''y';\nnext",    "ALTER ROLE a PASSWORD *****\nnext"    },
        {"alter role a password E'x'",             "alter role a password *****"          },
        {"host=a password = x",                    "host=a password = *****"              },
        {"AWS_SECRET_ACCESS_KEY=x wal-g",          "AWS_SECRET_ACCESS_KEY=*****"          },
        {"tool --token x",                         "tool --token *****"                   },
        {"{\"api_token\": \"x\"}",                 "{\"api_token\": *****"                },
        {"-H Authorization: Bearer x",             "-H Authorization: *****"              },
        {"at postgres://a:x@y@host/db now",        "at postgres://a:*****@host/db now"    },
        {"The failed archive command was: a x",    "The failed archive command was: *****"},
        {"\"archive_command\" changed to \"a x\"", "\"archive_command\" changed to *****" },
        {"SET primary_conninfo TO 'x'",            "SET primary_conninfo TO *****"        },
        {"not in name=value format: x",            "not in name=value format: *****"      },
        {"password authentication failed",         "password authentication failed"       },
        {"a wrong password: correct it",           "a wrong password: correct it"         },
        {"see http://a:8008/ui, or mail a@b",      "see http://a:8008/ui, or mail a@b"    },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(scrub(cases[i][0]), cases[i][1]);
    }
}

TEST(test_a_password_in_the_next_line_of_a_statement_is_replaced)
{
    assert_string_equal(scrub("PASSWORD\r\n\t\n\t 'x';\nnext"), "PASSWORD\r\n\t\n\t *****\nnext");
    assert_string_equal(
        scrub("PASSWORD\ndb1 pgbaton[7]: $$x$$"), "PASSWORD\ndb1 pgbaton[7]: *****");
    assert_string_equal(scrub("PASSWORD -- new\n\t'x'"), "PASSWORD -- new\n\t*****");
    assert_string_equal(scrub("PASSWORD\\n 'x'"), "PASSWORD\\n *****");
    assert_string_equal(scrub("PASSWORD\t'x'"), "PASSWORD\t*****");
    assert_string_equal(scrub("primary_conninfo =\n\t'x'"), "primary_conninfo =\n\t*****");
    assert_string_equal(scrub("primary_conninfo TO\n\t'x'"), "primary_conninfo TO\n\t*****");
    assert_string_equal(scrub("no password\nnext\n'a'"), "no password\nnext\n'a'");
}

TEST(test_each_format_of_the_log_hides_the_same_values)
{
    static const char *const lines[] = {
        /* stderr */
        "LOG:  parameter \"ssl_passphrase_command\" changed to \"echo HIDE\"",
        "STATEMENT:  ALTER SYSTEM SET ssl_passphrase_command TO E'echo HIDE'",
        "STATEMENT:  ALTER SYSTEM SET ssl_passphrase_command TO $$echo HIDE$$",
        "STATEMENT:  ALTER SYSTEM SET ssl_passphrase_command\n\tTO 'echo HIDE'",
        "LOG:  command \"echo HIDE; false\" failed",
        "ERROR:  invalid value for parameter \"primary_conninfo\": \"HIDE\"",
        /* csvlog */
        "00000,\"parameter \"\"ssl_passphrase_command\"\" changed to \"\"echo HIDE\"\"\",,",
        "XX000,\"command \"\"echo HIDE; false\"\" failed\",,",
        /* jsonlog */
        "{\"message\":\"parameter \\\"ssl_passphrase_command\\\" changed to \\\"echo HIDE\\\"\"}",
        "{\"message\":\"command \\\"echo HIDE; false\\\" failed\"}",
        "{\"message\":\"invalid value for parameter \\\"primary_conninfo\\\": \\\"HIDE\\\"\"}",
        "{\"statement\":\"ALTER SYSTEM SET\\nssl_passphrase_command\\nTO 'echo HIDE'\"}",
    };

    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        if (strstr(scrub(lines[i]), "HIDE") != NULL) {
            fail_msg("the secret stays in: %s", lines[i]);
        }
    }
}
