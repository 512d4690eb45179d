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

TEST(test_a_stanza_alone_asks_for_daily_backups_and_for_no_expiry)
{
    const struct backups_order order = {
        .program = &(struct backups_program){0          },
           .server = { "/data", 5432, "postgres", "postgres"}
    };
    struct backups_call call;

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

TEST(test_a_section_backup_stays_the_users_own)
{
    struct tree tree;
    struct node *root;

    tree_init(&tree, memory, sizeof memory);
    root = tree_map(&tree);
    tree_put_path(&tree, root, "backup.stanza", tree_string(&tree, "main"));
    problems_init(&problems);
    conf_dynamic_read(&dynamic, &tree, root, &problems);
    assert_null(dynamic.backup.stanza);
    assert_true(conf_dynamic_validate(&tree, root, NULL, &problems));
}

TEST(test_a_wrong_value_is_an_error_and_turns_backups_off)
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

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        read_with(cases[i][0], cases[i][1]);
        assert_int_equal(problems.error_count, 1);
        assert_non_null(strstr(problems.items[0].text, cases[i][0]));
        assert_null(dynamic.backup.stanza);
    }
}

TEST(test_odd_paths_pass_the_shell_and_postgresql_unchanged)
{
    char command[BACKUP_COMMAND_SIZE];

    read_with("auto_backup.directory", "/srv/100%p of $HOME");
    backup_print_wal_command(&dynamic.backup, "/it's", BACKUP_PUSH, command);
    assert_string_equal(
        command, "pgbackrest --stanza=ha --repo1-path='/srv/100%%p of $HOME' "
                 "--pg1-path='/it'\\''s' archive-push %p");
}

TEST(test_the_key_that_asked_for_the_mark_still_loads)
{
    read_with("auto_backup.require_mark", "true");
    assert_int_equal(problems.count, 0);
    assert_non_null(dynamic.backup.stanza);
}

TEST(test_wal_waits_only_for_repositories_that_other_members_may_use)
{
    static const struct {
        const char *every;
        struct backup_repositories known;
        uint32_t required;
    } cases[] = {
        {"24h", {.knows_others = false},                 REPOS_BIT(2)               },
        {"24h", {.knows_others = true},                  0                          },
        {"24h", {.own = REPOS_BIT(1) | REPOS_BIT(3)},    0                          },
        {"24h", {.others = REPOS_BIT(3) | REPOS_BIT(4)}, REPOS_BIT(3) | REPOS_BIT(4)},
        {"0",   {.others = REPOS_BIT(2)},                0                          },
    };
    char command[BACKUP_COMMAND_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const bool locks = (cases[i].required | cases[i].known.own) != 0;

        read_with("auto_backup.offsite_every", cases[i].every);
        assert_int_equal(backup_find_required(&dynamic.backup, &cases[i].known), cases[i].required);
        backup_print_push_command(&dynamic.backup, "/data", &cases[i].known, command);
        assert_int_equal(strstr(command, "--repo=") != NULL, cases[i].required != 0);
        assert_true(backup_is_push_command(&dynamic.backup, "/data", locks, command));
        assert_false(backup_is_push_command(&dynamic.backup, "/data", !locks, command));
    }
}

TEST(test_a_silent_member_takes_back_nothing_that_was_known_about_repositories)
{
    struct backup_repositories known = {0};

    read_with("auto_backup.offsite_every", "24h");
    backup_hear_repositories(&dynamic.backup, REPOS_BIT(3), true, &known);
    backup_hear_repositories(&dynamic.backup, 0, false, &known);
    assert_int_equal(backup_find_required(&dynamic.backup, &known), REPOS_BIT(3));
    backup_hear_repositories(&dynamic.backup, 0, true, &known);
    backup_hear_repositories(&dynamic.backup, 0, false, &known);
    assert_int_equal(backup_find_required(&dynamic.backup, &known), 0);
}

TEST(test_only_the_default_of_an_error_for_damaged_pages_is_overridden)
{
    assert_true(backups_refuses_bad_pages("disabled.\n\ndefault: y\n"));
    assert_false(backups_refuses_bad_pages("disabled.\n\ncurrent: true\ndefault: y\n"));
    assert_false(backups_refuses_bad_pages(""));
}
