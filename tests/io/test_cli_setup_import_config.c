#include <string.h>

#include "base/file_sys.h"
#include "cli/ctl.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/pgconf_sys.h"
#include "cli/member.h"
#include "cli/setup/import_parameters.h"
#include "tests/lib/test.h"

static struct ctl *ctl;
static char dir[TEST_PATH_SIZE];
static struct err err;

static void put(const char *name, const char *text)
{
    test_ok(file_replace(DIRS_PATH("%s/%s", dir, name), text, strlen(text), 0600, &err), &err);
}

static struct pgconf read_conf(const char *text)
{
    struct pgconf conf = {.tree = &ctl->tree, .within = dir};

    put("postgresql.conf", text);
    test_ok(pgconf_read(&conf, DIRS_PATH("%s/postgresql.conf", dir), &err), &err);
    return conf;
}

static void set_up(void)
{
    test_dir_make(dir);
    test_ok(ctl_create(&ctl, &err), &err);
}

static void tear_down(void)
{
    ctl_destroy(ctl);
    test_dir_remove(dir);
}

AROUND_ALL_TESTS(set_up, tear_down);

TEST(test_a_line_is_read_as_postgresql_reads_it)
{
    static const struct {
        const char *line;
        const char *value;
    } cases[] = {
        {" \tA.b = 1",                 "1"        },
        {"a.b 5MB# gr\xf6\xdfter\r\n", "5MB"      },
        {"a.b'it''s # on' # 'off'",    "it's # on"},
        {"a.b='\\t\\1011\\'\\\\'",     "\tA1'\\"  },
        {"a.b=1\na.b=''\n#a.b=3",      ""         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct pgconf conf = read_conf(cases[i].line);

        assert_int_equal(conf.parameters->count, 1);
        assert_string_equal(conf.parameters->first->key, "a.b");
        assert_string_equal(conf.parameters->first->text, cases[i].value);
    }
}

TEST(test_includes_are_followed_in_order_and_only_within_the_directory)
{
    struct pgconf conf;

    test_ok(file_make_dirs(DIRS_PATH("%s/conf.d/folder.conf", dir), 0700, &err), &err);
    put("conf.d/1.conf", "a = 1\nb = 1");
    put("conf.d/2.conf", "INCLUDE = 'more'");
    put("conf.d/more", "a = 2");
    put("conf.d/old.conf.bak", "a = 3");
    put("loop", "include loop");
    conf = read_conf("include_dir 'conf.d'\nb = 4\ninclude '/dev/null'\ninclude loop");
    assert_string_equal(member_field(conf.parameters, "a"), "2");
    assert_string_equal(member_field(conf.parameters, "b"), "4");
    assert_int_equal(conf.missing->count, 2);
    assert_string_equal(conf.missing->first->text, "/dev/null");
}

TEST(test_each_way_in_replaces_three_defaults_and_keeps_what_was_chosen)
{
    static const unsigned ways[] = {IMPORT_OF_SERVER, IMPORT_OF_BACKUP};

    for (size_t i = 0; i < ARRAY_SIZE(ways); i++) {
        const unsigned with_backups = ways[i] | IMPORT_GETS_BACKUPS;

        assert_false(import_keeps("wal_log_hints", "off", ways[i]));
        assert_false(import_keeps("WAL_log_hints", "F", ways[i]));
        assert_true(import_keeps("wal_log_hints", "on", ways[i]));
        assert_false(import_keeps("archive_timeout", "0min", with_backups));
        assert_true(import_keeps("archive_timeout", "0.5h", with_backups));
        assert_true(import_keeps("archive_timeout", "0", ways[i]));
        assert_false(import_keeps("log_line_prefix", "%m [%p] %q%u@%d ", ways[i]));
        assert_true(import_keeps("log_line_prefix", "%t [%p]: ", ways[i]));
        assert_true(import_keeps("wal_compression", "off", with_backups));
    }
}

TEST(test_only_a_backup_leaves_the_places_of_its_machine_behind)
{
    static const char name[] = "unix_socket_directories";

    assert_true(import_keeps(name, "/tmp , \"/tmp\",.", IMPORT_OF_BACKUP));
    assert_false(import_keeps(name, "/tmp, /no/such", IMPORT_OF_BACKUP));
    assert_true(import_keeps(name, "/no/such", IMPORT_OF_SERVER));
    assert_false(import_keeps("archive_command", "cp", IMPORT_OF_BACKUP));
    assert_true(import_keeps("archive_command", "cp", IMPORT_OF_SERVER));
}
