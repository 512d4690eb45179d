#include "pgctl/datadir/hba_inherit_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/log.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgfiles/hba_overlap.h"
#include "tests/lib/settings.h"

#define TEXT_SIZE 8192

static struct conf conf;
static struct text logged;

static void keep_message(enum log_level level, const char *message)
{
    (void)level;
    text_addf(&logged, "%s\n", message);
}

/* The nodes are 10.2.0.1 and 10.2.0.2, and their roles are su and rep. */
static void set_up(void)
{
    static char messages[TEXT_SIZE];

    text_init(&logged, messages, sizeof messages);
    log_set_sink(keep_message);
    conf.raft.self_addr = (struct conf_address){"10.2.0.1", 2222};
    conf.raft.partner_addrs.items[0] = (struct conf_address){"10.2.0.2", 2222};
    conf.raft.partner_addrs.count = 1;
    conf.postgresql.connect_address = (struct conf_address){"10.2.0.1", 5432};
    conf.postgresql.superuser.username = "su";
    conf.postgresql.rewind_user.username = "su";
    conf.postgresql.replication.username = "rep";
}

AROUND_EACH_TEST(set_up, NULL);

static struct hba_heir *heir_with(const char *yaml)
{
    conf.bootstrap.pg_hba = settings_parse(settings_new(), yaml);
    return hba_heir_new(&conf);
}

/* The lines of the joined file that are no comments. */
static const char *joined(const char *own_yaml, const char *source)
{
    static char lines[TEXT_SIZE];
    char file[TEXT_SIZE];
    struct hba_heir *heir = heir_with(own_yaml);
    struct text text;

    text_init(&text, file, sizeof file);
    hba_inherit(heir, source, HBA_MAJOR_UNKNOWN, &text);
    free(heir);
    assert_false(text_overflowed(&text));
    text_init(&text, lines, sizeof lines);
    for (char *rest = file; rest != NULL;) {
        const char *line = strsep(&rest, "\n");

        if (line[0] != '\0' && line[0] != '#') {
            text_addf(&text, "%s\n", line);
        }
    }
    return lines;
}

static void assert_narrowed(
    const char *line, const char *to, enum hba_overlap overlap, const char *want)
{
    const struct hba_rule rule = hba_rule_of(line, HBA_MAJOR_UNKNOWN);
    const struct hba_rule scope = hba_rule_of(to, HBA_MAJOR_UNKNOWN);
    char bytes[TEXT_SIZE];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    assert_int_equal(hba_rule_narrow(&rule, &scope, &text), overlap);
    if (want != NULL) {
        assert_string_equal(bytes, want);
    }
}

TEST_WITH(test_a_backslash_hides_no_reject_from_postgresql_13, NULL, NULL)
{
    const char *source = "# See c:\\\nhost all intern all reject\n";

    assert_true(hba_has_reject(source, 13));
    assert_false(hba_has_reject(source, 14));
}

TEST_WITH(test_quotes_hide_no_method_and_a_file_may_have_any, NULL, NULL)
{
    const char *own = "[local all app md5, local all all reject]";

    assert_string_equal(
        joined("[host all all samenet \"trust\"]", ""), "host all all samenet \"trust\"\n");
    assert_string_equal(
        joined(own, "local all +a @method"), "local all all reject\nlocal all +a @method\n");
}

TEST_WITH(test_a_line_is_narrowed_to_what_it_shares_with_another, NULL, NULL)
{
    assert_narrowed(
        "host all all all ldap a=\"b c\"", "hostssl d u 10.0.0.0/8 md5", HBA_SHARED,
        "hostssl d u 10.0.0.0/8 ldap a=\"b c\"");
    assert_narrowed(
        "local\ta, \"b #\",c \"u\" peer", "local c,\"b #\" u,v md5", HBA_SHARED,
        "local \"b #\",c \"u\" peer");
    assert_narrowed(
        "host d u 10.1.0.0 255.255.0.0 md5", "host d u 10.1.0.0/17 md5", HBA_SHARED,
        "host d u 10.1.0.0/17 md5");
    assert_narrowed(
        "host d u 10.1.0.0 255.255.0.0 md5", "host d u 0.0.0.0/0 md5", HBA_SHARED,
        "host d u 10.1.0.0 255.255.0.0 md5");
    assert_narrowed(
        "host d u fd00::/64 md5", "host d u fd00::7/128 md5", HBA_SHARED,
        "host d u fd00::7/128 md5");
    assert_narrowed(
        "host all +g a.example md5", "host d u ::1/128 md5", HBA_UNCERTAIN,
        "host d +g a.example md5");
    assert_narrowed(
        "host all u all md5", "host @file u all md5", HBA_UNCERTAIN, "host all u all md5");
    assert_narrowed("host d u ::/0 md5", "host d u 10.0.0.1/32 md5", HBA_APART, NULL);
    assert_narrowed("host d u 10.0.0.0/25 md5", "host d u 10.0.0.128/32 md5", HBA_APART, NULL);
    assert_narrowed("host all u all md5", "host replication u all md5", HBA_APART, NULL);
    assert_narrowed("host d \"all\" all md5", "host d u all md5", HBA_APART, NULL);
    assert_narrowed("hostssl d u all md5", "hostnossl d u all md5", HBA_APART, NULL);
    assert_narrowed("host d u all md5", "local d u md5", HBA_APART, NULL);
}

TEST(test_only_the_nodes_and_our_rejects_come_before_the_source)
{
    assert_string_equal(
        joined(
            "[host all guest all reject, hostssl replication rep 10.2.0.0/24 cert,"
            " host all all 10.2.0.0/24 md5, local all all peer]",
            "host all intern all reject"),
        "host all guest all reject\n"
        "hostssl replication rep 10.2.0.1/32 cert\n"
        "hostssl replication rep 10.2.0.2/32 cert\n"
        "host all \"su\" 10.2.0.1/32 md5\n"
        "host all \"su\" 10.2.0.2/32 md5\n"
        "local all \"su\" peer\n"
        "host all intern all reject\n"
        "hostssl replication rep 10.2.0.0/24 cert\n"
        "host all all 10.2.0.0/24 md5\n"
        "local all all peer\n");
    assert_non_null(strstr(logged.data, "/24 md5\" in bootstrap.pg_hba also allows"));
    assert_non_null(strstr(logged.data, "intern all reject\" from the source comes before"));
}

TEST(test_an_exception_stays_above_our_reject_and_below_those_of_the_source)
{
    assert_string_equal(
        joined(
            "[host shop all 10.9.0.0/16 md5, host all all all reject]",
            "host all intern \\\nall reject\n"
            "hostssl all admin 10.0.0.0/8 cert\n"),
        "host shop intern 10.9.0.0/16 reject\n"
        "hostssl shop admin 10.9.0.0/16 cert\n"
        "host shop all 10.9.0.0/16 md5\n"
        "host all all all reject\n"
        "host all intern \\\nall reject\n"
        "hostssl all admin 10.0.0.0/8 cert\n");
}

TEST(test_a_doubt_admits_nobody_and_is_named)
{
    const char *own = "[local all app md5, local all all reject]";

    assert_string_equal(
        joined(own, "local all +staff trust\nlocal all +interns reject\n"),
        "local all +interns reject\n"
        "local all app md5\n"
        "local all all reject\n"
        "local all +staff trust\n"
        "local all +interns reject\n");
    assert_non_null(strstr(logged.data, "may match the same logins"));
    assert_string_equal(joined(own, "include more"), "local all all reject\ninclude more\n");
    assert_non_null(strstr(logged.data, "is commented out"));
    assert_string_equal(
        joined("[host all +staff all trust, host all all samenet trust]", ""),
        "host all +staff all trust\nhost all all samenet trust\n");
}

TEST(test_an_included_file_of_ours_comes_first_and_is_named)
{
    assert_string_equal(joined("[include more]", "local a b md5"), "include more\nlocal a b md5\n");
    assert_non_null(strstr(logged.data, "may contain reject rules"));
}

TEST(test_replicas_get_in_if_the_source_rejects_all_others)
{
    const char *own = "[host replication all samenet md5]";
    const char *source = "host replication all all reject\n";

    assert_non_null(
        strstr(joined(own, source), "\"rep\" 10.2.0.2/32 md5\nhost replication all all"));
    assert_null(strstr(joined("[host all all all md5]", source), "localhost"));
    conf.postgresql.connect_address = (struct conf_address){"192.168.0.1", 5432};
    assert_non_null(strstr(joined(own, source), "\"rep\" samenet md5\nhost replication all all"));
}

TEST(test_a_file_is_joined_once_and_one_that_is_too_long_is_refused)
{
    static struct files files;
    static char comment[HBA_HEIR_BYTES - 10];
    struct hba_heir *heir = heir_with("[local all all peer]");
    char path[TEST_PATH_SIZE];
    char texts[2][TEXT_SIZE];
    struct err err;

    test_dir_make(files.config_dir);
    test_path(path, files.config_dir, "pg_hba.conf");
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        test_ok(files_inherit_access(&files, heir, &err), &err);
        test_ok(file_read(path, texts[i], TEXT_SIZE, NULL, &err), &err);
    }
    assert_true(text_ends_with(texts[0], "local all all peer\n"));
    assert_string_equal(texts[0], texts[1]);

    /* Without a reject, the lines that a bootstrap method has left come last. */
    test_ok(files_extend_restored_hba(&files, heir, &err), &err);
    test_ok(file_read(path, texts[0], TEXT_SIZE, NULL, &err), &err);
    assert_true(text_starts_with(texts[0], "local all all peer\n"));

    memset(comment, '#', sizeof comment);
    test_ok(file_replace(path, comment, sizeof comment, 0600, &err), &err);
    assert_int_equal(files_inherit_access(&files, heir, &err), STATUS_FULL);
    test_dir_remove(files.config_dir);
    free(heir);
}
