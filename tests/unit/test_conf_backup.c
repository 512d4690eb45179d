#include "conf/backup.h"

#include <string.h>

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/shell.h"
#include "base/assert.h"
#include "tests/lib/test.h"

static char memory[1 << 16];
static struct conf_dynamic dynamic;
static struct problems problems;

static void read_with(const char *key, const char *value)
{
    struct tree tree;
    struct node *root;

    tree_init(&tree, memory, sizeof memory);
    root = tree_map(&tree);
    tree_put_path(&tree, root, "auto_backup.stanza", tree_string(&tree, "ha"));
    tree_put_path(&tree, root, key, value == NULL ? NULL : tree_string(&tree, value));
    problems_init(&problems);
    conf_dynamic_read(&dynamic, &tree, root, &problems);
}

static void test_a_stanza_alone_asks_for_daily_backups_and_for_no_expiry(void **state)
{
    const struct backups_order order = {
        .program = &(struct backups_program){0          },
           .server = { "/data", 5432, "postgres", "postgres"}
    };
    struct backups_call call;

    (void)state;
    read_with("ttl", "2");
    assert_int_equal(problems.count, 0);
    assert_int_equal(dynamic.backup.every_ms, 86400000);
    assert_int_equal(dynamic.backup.at_ms, 7200000);
    assert_int_equal(dynamic.backup.keep_days, 0);
    backups_call_backup(&call, &dynamic.backup, &order);
    assert_null(memmem(call.words, call.used, "retention", strlen("retention")));
    read_with("auto_backup.at", "23:59");
    assert_int_equal(dynamic.backup.at_ms, 86340000);
}

static void test_a_section_backup_stays_the_users_own(void **state)
{
    struct tree tree;
    struct node *root;

    (void)state;
    tree_init(&tree, memory, sizeof memory);
    root = tree_map(&tree);
    tree_put_path(&tree, root, "backup.stanza", tree_string(&tree, "main"));
    problems_init(&problems);
    conf_dynamic_read(&dynamic, &tree, root, &problems);
    assert_null(dynamic.backup.stanza);
    assert_true(conf_dynamic_validate(&tree, root, NULL, &problems));
}

static void test_a_wrong_value_is_an_error_and_turns_backups_off(void **state)
{
    static const char *const cases[][2] = {
        {"auto_backup.stanza",    "a b"        },
        {"auto_backup.stanza",    ".."         },
        {"auto_backup.directory", "srv/backup" },
        {"auto_backup.directory", "/srv//a"    },
        {"auto_backup.directory", "/srv/a\nb"  },
        {"auto_backup.at",        "24:00"      },
        {"auto_backup.at",        "2:60"       },
        {"auto_backup.at",        "2"          },
        {"auto_backup.at",        "02:00+01:00"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        read_with(cases[i][0], cases[i][1]);
        assert_int_equal(problems.error_count, 1);
        assert_non_null(strstr(problems.items[0].text, cases[i][0]));
        assert_null(dynamic.backup.stanza);
    }
}

static void test_odd_paths_pass_the_shell_and_postgresql_unchanged(void **state)
{
    char command[BACKUP_COMMAND_SIZE];

    (void)state;
    read_with("auto_backup.directory", "/srv/100%p of $HOME");
    backup_print_wal_command(&dynamic.backup, "/it's", BACKUP_PUSH, command);
    assert_string_equal(
        command, "pgbackrest --stanza=ha --repo1-path='/srv/100%%p of $HOME' "
                 "--pg1-path='/it'\\''s' archive-push %p");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stanza_alone_asks_for_daily_backups_and_for_no_expiry),
        cmocka_unit_test(test_a_section_backup_stays_the_users_own),
        cmocka_unit_test(test_a_wrong_value_is_an_error_and_turns_backups_off),
        cmocka_unit_test(test_odd_paths_pass_the_shell_and_postgresql_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
