/* Which manual rejects of the primary become the cluster's, and what the other nodes make of them.
 */
#include "pgctl/datadir/hba_bans_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "pgctl/datadir/hba_record_sys.h"
#include "pgctl/format/settings.h"
#include "tests/lib/test.h"

#define TEXT_SIZE 8192

#define LOCAL   "local all all peer\n"
#define OFFICE  "host all bob 10.1.0.0/16 md5\n"
#define CLIENTS "host all all samenet md5\n"
#define REPLICA "host replication rep samenet md5\n"
#define USUAL   LOCAL OFFICE CLIENTS REPLICA

#define BOB          "host all bob all reject"
#define BAN          BOB "\n"
#define STORED       BOB " # added on n1\n"
#define BELOW_OFFICE BOB " # added on n1 # below: host all bob 10.1.0.0/16 md5 # above: " CLIENTS

static struct files files;
static struct hba_edit edit;
static struct hba_spread result;
static char bans[TEXT_SIZE];
static char written[TEXT_SIZE];

/* The node n1 is the primary, and has written its file for these settings. */
static void set(const char *rules, const char *stored)
{
    struct text text;

    text_copy_cut(bans, sizeof bans, stored);
    text_init(&text, written, sizeof written);
    text_add(&text, SETTINGS_HBA_BANNER);
    hba_bans_insert(&edit, rules, &text);
    hba_file_add_sum(&text);
}

static void set_up(void)
{
    static char logins[] = "host replication rep 10.0.0.2/32 reject\n";
    static char roles[] = "\n+admins\npostgres\nrep\n";

    edit = (struct hba_edit){
        .dir = "/tmp/pgbaton-hba-XXXXXX",
        .logins = logins,
        .written = written,
        .bans = bans,
        .roles = roles,
        .node = "n1",
        .knows_groups = true,
        .has_written_bans = true,
        .leads = true,
        .may_lift = true};
    assert_non_null(mkdtemp(edit.dir));
    text_copy_cut(files.config_dir, sizeof files.config_dir, edit.dir);
    text_copy_cut(files.data_dir, sizeof files.data_dir, edit.dir);
    set(USUAL, "");
}

static void tear_down(void)
{
    struct err err;

    test_ok(file_remove_tree(edit.dir, &err), &err);
}

AROUND_EACH_TEST(set_up, tear_down);

/* These lines in place of the rules of the written file. */
static const char *edited(const char *lines)
{
    static char file[TEXT_SIZE];

    (void)snprintf(
        file, sizeof file, SETTINGS_HBA_BANNER "%s%s", lines, hba_file_find_sum(written));
    return file;
}

static const char *spread(const char *file)
{
    static char lines[TEXT_SIZE];
    struct text out;
    struct err err;
    char *local;

    text_init(&out, lines, sizeof lines);
    test_ok(hba_record_read(&edit, HBA_RECORD_LOCAL, &local, &err), &err);
    result = hba_bans_spread(&edit, file, 16, local, &out);
    free(local);
    assert_int_equal(result.changed + result.lifted > 0, !text_equal(lines, bans));
    return lines;
}

static const char *rules_of(const char *file)
{
    static char rules[TEXT_SIZE];
    struct hba_file_rule rule;
    struct text out;

    text_init(&out, rules, sizeof rules);
    while (hba_file_next(&file, &rule)) {
        const struct hba_span line = {rule.bytes, rule.length, 15};

        text_addf(&out, "%.*s\n", (int)hba_without_comment(line).length, line.text);
    }
    return rules;
}

/* The file after a write of the settings over it. */
static const char *merge(const char *file)
{
    static char text[TEXT_SIZE];
    char path[FILES_PATH_SIZE];
    struct err err;
    char *merged;

    text_print(path, sizeof path, "%s/pg_hba.conf", edit.dir);
    test_ok(file_replace(path, file, strlen(file), 0600, &err), &err);
    test_ok(hba_edits_merge(&files, written, &edit, &merged, &err), &err);
    text_copy_cut(text, sizeof text, merged != NULL ? merged : written);
    free(merged);
    return text;
}

TEST(test_a_reject_of_roles_gets_the_same_effect_on_each_node)
{
    static const char *const cases[][3] = {
  /* clang-format off */
        /* edited, stored, on another node */
        {"host\tall  bob all reject # Private.\n" USUAL, STORED, BAN USUAL},
        {LOCAL BAN OFFICE CLIENTS REPLICA, STORED, BAN USUAL},
        {LOCAL OFFICE BAN CLIENTS REPLICA, BELOW_OFFICE, LOCAL OFFICE BAN CLIENTS REPLICA},
        {USUAL BAN, BOB " # added on n1 # below: host all all samenet md5 # below: " OFFICE,
         LOCAL OFFICE CLIENTS BAN REPLICA},
        {"host all +temps all reject\n" USUAL, "host all +temps all reject # added on n1\n",
         "host all +temps all reject\n" USUAL},
        {"host all postgres 192.0.2.0/24 reject\n" USUAL,
         "host all postgres 192.0.2.0/24 reject # added on n1\n",
         "host all postgres 192.0.2.0/24 reject\n" USUAL},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char file[TEXT_SIZE];

        set(USUAL, "");
        text_copy_cut(file, sizeof file, edited(cases[i][0]));
        assert_string_equal(spread(file), cases[i][1]);
        set(USUAL, cases[i][1]);
        assert_string_equal(rules_of(written), cases[i][2]);
        assert_string_equal(merge(file), written);
        assert_string_equal(spread(written), cases[i][1]);
    }
}

TEST(test_other_edits_stay_local)
{
    static const char lines[] =
        "host all all 192.0.2.0/24 md5\n" BAN "host all all 10.9.0.0/16 reject\n" USUAL;
    char file[TEXT_SIZE];

    text_copy_cut(file, sizeof file, edited(lines));
    assert_string_equal(spread(file), STORED);
    assert_null(result.why_local);
    set(USUAL, STORED);
    assert_string_equal(rules_of(merge(file)), lines);
    set(BAN USUAL, ""); /* Such as a ban of `admit`. */
    assert_string_equal(spread(edited(USUAL)), "");
    text_copy_cut(file, sizeof file, written);
    set(USUAL, "");
    assert_string_equal(spread(file), "");
}

TEST(test_a_reject_that_could_harm_elsewhere_stays_local_and_says_why)
{
    static const char *const cases[][2] = {
  /* clang-format off */
        {"host replication rep all reject\n" USUAL, ""},
        {"local all postgres reject\n" USUAL, ""},
        {"host all +admins 10.0.0.0/8 reject\n" USUAL, ""},
        {"host all \"postgres\",bob all reject\n" USUAL, STORED},
        {"host all bob 10.2.0.5/32 md5\n" BAN USUAL, ""},
        {"host all @banned all reject\n" USUAL, ""},
        {"host all m\xfcller all reject\n" USUAL, ""},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(spread(edited(cases[i][0])), cases[i][1]);
        assert_non_null(result.why_local);
    }
    edit.knows_groups = false;
    assert_string_equal(spread(edited("host all +temps all reject\n" USUAL)), "");
    assert_true(result.needs_groups);
}

TEST(test_a_reject_with_the_local_mark_stays_local_without_a_warning)
{
    assert_string_equal(spread(edited(BOB " # this node only\n" USUAL)), "");
    assert_null(result.why_local);
}

TEST(test_a_reject_of_a_replica_stays_local_after_its_promotion)
{
#define EVE "host all eve all reject"
    edit.leads = false;
    (void)merge(written);
    assert_string_equal(spread(edited(BAN USUAL)), "");
    edit.leads = true;
    (void)merge(edited(BAN USUAL));
    (void)merge(edited(EVE "\n" BAN USUAL));
    assert_string_equal(spread(edited(EVE "\n" BAN USUAL)), EVE " # added on n1\n");
    assert_string_equal(result.local_roles, "bob");
}

TEST(test_a_node_takes_only_harmless_rejects_from_the_setting)
{
    set(USUAL, "host all eve all trust\nhost replication rep all reject\nnonsense\n" BAN);
    assert_string_equal(rules_of(written), BAN USUAL);
}

TEST(test_a_ban_follows_its_exception_or_comes_first)
{
#define TLS_OFFICE "hostssl all bob 10.1.0.0/16 scram-sha-256\n"
    set(TLS_OFFICE CLIENTS, BELOW_OFFICE);
    assert_string_equal(rules_of(written), TLS_OFFICE BAN CLIENTS);
    set(LOCAL CLIENTS, BELOW_OFFICE);
    assert_string_equal(rules_of(written), BAN LOCAL CLIENTS);
}

TEST(test_a_ban_stays_between_its_exceptions_and_the_rules_that_it_overrides)
{
#define BOB_AT(net) "host all bob 10." #net ".0.0/16 md5\n"
#define ALL_AT(net) "host all all 10." #net ".0.0/16 md5\n"
    static const char *const cases[][4] = {
  /* clang-format off */
        /* above and below the ban, then the same after a change of the settings */
        {BOB_AT(1) BOB_AT(2) BOB_AT(3), "", BOB_AT(1) BOB_AT(2), ""},
        {BOB_AT(1) BOB_AT(2) BOB_AT(3), CLIENTS, BOB_AT(1) BOB_AT(2) BOB_AT(4), CLIENTS},
        {BOB_AT(1) BOB_AT(2), CLIENTS, BOB_AT(2) BOB_AT(1), CLIENTS},
        {BOB_AT(1) BOB_AT(2), ALL_AT(3), BOB_AT(4) LOCAL BOB_AT(5), ALL_AT(6)},
        {ALL_AT(1) ALL_AT(2), CLIENTS, ALL_AT(1) ALL_AT(3), CLIENTS},
        {BOB_AT(1) BOB_AT(2), "", BOB_AT(1), CLIENTS},
        {BOB_AT(1) BOB_AT(2), BOB_AT(3), BOB_AT(1), BOB_AT(3)},
        {BOB_AT(1) BOB_AT(2), BOB_AT(3), BOB_AT(1), BOB_AT(4)},
        {BOB_AT(1) BOB_AT(2), CLIENTS, BOB_AT(1), CLIENTS BOB_AT(4)},
        {ALL_AT(1) BOB_AT(2), CLIENTS, BOB_AT(2), CLIENTS ALL_AT(1)},
        {BOB_AT(1) BOB_AT(2), BOB_AT(1) CLIENTS, BOB_AT(1) BOB_AT(3), CLIENTS},
        {"include a.conf\n", CLIENTS, "include a.conf\n", CLIENTS},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char rules[TEXT_SIZE];
        char banned[TEXT_SIZE];
        const char *stored;

        (void)snprintf(rules, sizeof rules, "%s%s", cases[i][0], cases[i][1]);
        (void)snprintf(banned, sizeof banned, "%s" BAN "%s", cases[i][0], cases[i][1]);
        set(rules, "");
        stored = spread(edited(banned));
        (void)snprintf(rules, sizeof rules, "%s%s", cases[i][2], cases[i][3]);
        (void)snprintf(banned, sizeof banned, "%s" BAN "%s", cases[i][2], cases[i][3]);
        set(rules, stored);
        assert_string_equal(rules_of(written), banned);
        set(rules, spread(written));
        assert_string_equal(rules_of(written), banned);
    }
}

TEST(test_a_ban_moves_with_its_line_only_on_the_primary)
{
    static const char moved[] = LOCAL OFFICE BAN CLIENTS REPLICA;

    set(USUAL, STORED);
    assert_string_equal(spread(edited(moved)), BELOW_OFFICE);
    assert_string_equal(rules_of(merge(edited(moved))), moved);
    edit.may_lift = false;
    assert_string_equal(spread(edited(moved)), STORED);
    assert_string_equal(merge(edited(moved)), written);
}

static void assert_ban_stays(const char *file)
{
    assert_string_equal(spread(file), STORED);
    assert_non_null(strstr(rules_of(merge(file)), BAN));
}

TEST(test_only_a_whole_file_of_the_primary_lifts_a_ban)
{
    char before[TEXT_SIZE];

    text_copy_cut(before, sizeof before, written);
    set(USUAL, STORED);
    assert_string_equal(spread(edited(USUAL)), "");
    assert_string_equal(rules_of(merge(edited(USUAL))), USUAL);
    assert_string_equal(spread(USUAL), "");
    assert_string_equal(spread(before), "");
    assert_string_equal(rules_of(merge(before)), USUAL);
    assert_ban_stays("");
    assert_ban_stays(SETTINGS_HBA_BANNER LOCAL OFFICE CLIENTS);
    assert_ban_stays(edited("host all bob all rejct\n" USUAL));

    text_copy_cut(edit.node, sizeof edit.node, "n2");
    assert_string_equal(spread(edited(USUAL)), "");
    assert_ban_stays(before);
    assert_ban_stays(USUAL);
    assert_true(result.lacks_ban);
    edit.may_lift = false;
    assert_ban_stays(edited(USUAL));
}

TEST(test_a_ban_that_is_changed_into_another_method_is_lifted)
{
    static const char lines[] = "host all bob all md5\n" USUAL;
    char file[TEXT_SIZE];

    set(USUAL, STORED);
    text_copy_cut(file, sizeof file, edited(lines));
    assert_string_equal(spread(file), "");
    set(USUAL, "");
    assert_string_equal(rules_of(merge(file)), lines);
}

TEST(test_a_tool_keeps_its_file_and_its_ban_on_the_next_primary)
{
    static const char own[] = LOCAL BAN OFFICE CLIENTS REPLICA;

    set(USUAL, STORED);
    text_copy_cut(edit.node, sizeof edit.node, "n2");
    assert_string_equal(merge(own), own);
    assert_string_equal(spread(own), BOB " # added on n2\n");
}
