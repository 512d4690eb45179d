/* Which rules a pg_hba.conf has after the daemon has written it over an edit. */
#include "pgctl/datadir/hba_edits_sys.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/file_sys.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_shared_sys.h"
#include "pgctl/format/settings.h"
#include "tests/lib/test.h"

#define TEXT_SIZE 8192

#define LOCAL   "local all all peer\n"
#define CLIENTS "host all all samenet md5\n"
#define TLS     "hostssl all all samenet md5\n"
#define REPLICA "host replication rep samenet md5\n"
#define OTHERS  "host all all 10.9.0.0/16 md5\n"
#define BAN     "host all bob all reject\n"
#define HOLE    "host all bob,eve all trust\n"
#define CLOSE   "host all all all reject\n"
#define APP     "host all app 10.77.0.4/32 scram-sha-256\n"
#define TYPO    "host all eve all scram-sha256\n"
#define USUAL   LOCAL CLIENTS REPLICA

#define FOR_MEMBER "host replication rep 10.0.0.2/32 md5\n"

static struct files files;
static struct hba_edit edit;
static char path[FILES_PATH_SIZE];
static char file[TEXT_SIZE]; /* What the last write has left. */

static void set_up(void)
{
    static char logins[] = "host replication rep 10.0.0.2/32 reject\n";

    files = (struct files){.change_user = false};
    edit = (struct hba_edit){.logins = logins};
    text_copy_cut(edit.dir, sizeof edit.dir, "/tmp/pgbaton-hba-XXXXXX");
    assert_non_null(mkdtemp(edit.dir));
    text_copy_cut(files.config_dir, sizeof files.config_dir, edit.dir);
    text_copy_cut(files.data_dir, sizeof files.data_dir, edit.dir);
    text_print(path, sizeof path, "%s/pg_hba.conf", edit.dir);
}

static void tear_down(void)
{
    struct err err;

    test_ok(file_remove_tree(edit.dir, &err), &err);
}

AROUND_EACH_TEST(set_up, tear_down);

static char *generate(const char *rules, char bytes[TEXT_SIZE])
{
    struct text text;

    text_init(&text, bytes, TEXT_SIZE);
    text_addf(&text, SETTINGS_HBA_BANNER "%s", rules);
    hba_file_add_sum(&text);
    return bytes;
}

/* Writes the settings `next` over this text, and returns the rules of the result. */
static const char *write_over(const char *text, const char *next)
{
    static char rules[TEXT_SIZE];
    char generated[TEXT_SIZE];
    struct hba_file_rule rule;
    struct text out;
    struct err err;
    char *merged;

    test_ok(file_replace(path, text, strlen(text), 0600, &err), &err);
    test_ok(hba_edits_merge(&files, generate(next, generated), &edit, &merged, &err), &err);
    assert_true(text_copy(file, sizeof file, merged != NULL ? merged : generated));
    free(merged);
    text_init(&out, rules, sizeof rules);
    for (const char *at = file; hba_file_next(&at, &rule);) {
        text_addf(&out, "%.*s\n", (int)rule.length, rule.bytes);
    }
    return rules;
}

/* The file was written for `base`, and now has the lines `edited`. */
static const char *merge(const char *base, const char *edited, const char *next)
{
    char generated[TEXT_SIZE];
    char text[TEXT_SIZE];
    struct text out;

    text_init(&out, text, sizeof text);
    text_addf(&out, SETTINGS_BANNER "\n%s%s", edited, hba_file_find_sum(generate(base, generated)));
    return write_over(text, next);
}

static void assert_stable(const char *next)
{
    char before[TEXT_SIZE];

    assert_true(text_copy(before, sizeof before, file));
    (void)write_over(before, next);
    assert_string_equal(file, before);
    assert_false(edit.is_set_aside || edit.admits_members);
}

TEST(test_the_settings_change_around_an_edit)
{
    static const char *const cases[][4] = {
  /* clang-format off */
        /* base, edited, next, result */
        {USUAL, BAN USUAL, USUAL, BAN USUAL},
        {USUAL, LOCAL REPLICA, USUAL OTHERS, LOCAL REPLICA OTHERS},
        {USUAL OTHERS, BAN USUAL OTHERS, USUAL, BAN USUAL},
        {USUAL, LOCAL BAN CLIENTS REPLICA, LOCAL TLS REPLICA, LOCAL BAN TLS REPLICA},
        {USUAL, USUAL BAN, USUAL OTHERS, USUAL BAN OTHERS},
        {USUAL, USUAL CLOSE, USUAL OTHERS, USUAL OTHERS CLOSE},
        {USUAL, CLOSE USUAL, OTHERS USUAL, CLOSE OTHERS USUAL},
        {LOCAL OTHERS, LOCAL BAN OTHERS, OTHERS LOCAL, BAN OTHERS LOCAL},
        /* A new reject passes the user's line, but not an exception. */
        {USUAL, HOLE USUAL, LOCAL BAN CLIENTS REPLICA, BAN HOLE USUAL},
        {USUAL, HOLE USUAL, USUAL CLOSE, HOLE USUAL CLOSE},
        {USUAL, BAN USUAL, USUAL BAN, BAN USUAL},
        /* Both have changed one rule. */
        {USUAL, LOCAL REPLICA, LOCAL TLS REPLICA, LOCAL REPLICA},
        {USUAL, LOCAL "host all all samenet trust\n" REPLICA, LOCAL REPLICA, LOCAL REPLICA},
        {USUAL, LOCAL "host all all samenet password\n" REPLICA, LOCAL TLS REPLICA,
         LOCAL TLS REPLICA},
        {USUAL, LOCAL "hostssl all all samenet cert\n" REPLICA, LOCAL TLS REPLICA,
         LOCAL "hostssl all all samenet cert\n" REPLICA},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(merge(cases[i][0], cases[i][1], cases[i][2]), cases[i][3]);
        assert_stable(cases[i][2]);
    }
}

TEST(test_an_edit_that_the_settings_have_taken_is_none)
{
    (void)merge(USUAL, "host  all\tbob \\\n all reject # Why\n" REPLICA LOCAL, BAN REPLICA LOCAL);
    assert_int_equal(hba_file_judge(file), HBA_FILE_AS_WRITTEN);
}

TEST(test_the_habits_of_editors_lose_no_line)
{
    char generated[TEXT_SIZE];
    char text[TEXT_SIZE];
    struct text out;

    text_init(&out, text, sizeof text);
    text_add(&out, "\xef\xbb\xbfhost all bob all reject\r\n");
    for (const char *at = generate(USUAL, generated); *at != '\0'; at++) {
        text_addf(&out, "%s%c", *at == '\n' ? "\r" : "", *at);
    }
    text_add(&out, "host all eve all reject \\");
    assert_string_equal(write_over(text, USUAL), BAN USUAL "host all eve all reject\n");
    assert_true(settings_is_generated(file));
    assert_stable(USUAL);
}

TEST(test_the_daemons_own_lines_are_not_the_users)
{
    assert_string_equal(
        merge(
            LOCAL "host all all web.invalid md5\n",
            BAN HBA_LET_IN_MARK "local a a peer\n" LOCAL HBA_ORIGINAL_MARK
                                "host all all web.invalid md5\n"
                                "host all all ::2/128 md5" HBA_ADDRESS_MARK "\n",
            LOCAL),
        BAN LOCAL);
    assert_true(text_starts_with(file, HBA_LET_IN_MARK "local a a peer\n" SETTINGS_BANNER));
}

TEST(test_a_mistake_spares_the_lines_above_it_and_the_rejects)
{
    static const char *const cases[][3] = {
  /* clang-format off */
        /* settings, edited, result */
        {USUAL, USUAL APP CLOSE TYPO, USUAL APP CLOSE},
        {USUAL, APP TYPO HOLE BAN TYPO USUAL, APP BAN USUAL},
        /* The mistake has replaced a rule of the settings. */
        {USUAL, HOLE LOCAL BAN "host all all samenet mdd5\n" REPLICA,
         HOLE LOCAL BAN CLIENTS REPLICA},
        {USUAL, LOCAL TYPO BAN REPLICA, LOCAL BAN CLIENTS REPLICA},
        {USUAL CLOSE, USUAL APP "host all all all rejct\n", USUAL APP CLOSE},
  /* clang-format on */
    };

    for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
        const char *const *one = cases[i / 2];

        edit.was_refused = i % 2 == 1;
        assert_string_equal(merge(one[0], one[1], one[0]), one[2]);
        assert_true(edit.is_set_aside && file_exists(edit.copy));
        assert_int_equal(hba_file_judge(file), HBA_FILE_SET_ASIDE);
        assert_stable(one[0]);
    }
}

TEST(test_a_line_that_is_set_aside_has_its_reason_until_it_is_corrected)
{
#define NO_MASK "\"10.77.0.4\" needs a mask, such as 10.77.0.4/32"
#define REASON  "# pgbaton cannot use the next line: " NO_MASK ".\n"
    (void)merge(USUAL, LOCAL "host all app 10.77.0.4 reject\n" CLIENTS REPLICA, USUAL);
    assert_string_equal(edit.why, "line 5: " NO_MASK);
    assert_non_null(strstr(file, REASON HBA_SET_ASIDE_MARK "host all app 10.77.0.4 reject\n"));
    (void)merge(USUAL, REASON BAN USUAL REASON, USUAL);
    assert_true(text_starts_with(file, SETTINGS_HBA_BANNER BAN USUAL));
    assert_null(strstr(file, REASON));
    (void)merge(USUAL, "host all app all md5 ldapbindpasswd=secret\n" USUAL, USUAL);
    assert_true(text_starts_with(edit.why, "line 4: an option is "));
}

TEST(test_a_reject_is_the_last_line_to_be_blamed_for_a_failed_start)
{
    edit.was_refused = true;
    assert_string_equal(merge(USUAL, BAN HOLE USUAL, USUAL), BAN HOLE USUAL);
    assert_string_equal(
        merge(USUAL, BAN "host all @banned all reject\n" USUAL "host all eve all ldap\n", USUAL),
        BAN "host all @banned all reject\n" USUAL);
    assert_string_equal(merge(USUAL, BAN "host all @banned all reject\n" USUAL, USUAL), BAN USUAL);
}

TEST(test_the_members_get_in_above_an_edit_that_may_refuse_them)
{
    static const char *const edits[] = {
        "host replication all 10.0.0.0/24 reject\n" USUAL, "include_dir more\n" USUAL,
        "hostssl replication all all cert\n" USUAL, LOCAL CLIENTS};
    char expected[TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        (void)snprintf(expected, sizeof expected, FOR_MEMBER "%s", edits[i]);
        assert_string_equal(merge(USUAL, edits[i], USUAL), expected);
        assert_true(edit.admits_members);
        assert_stable(USUAL);
    }
    (void)merge(USUAL, "host replication all 10.0.0.3/32 reject\n" USUAL, USUAL);
    assert_false(edit.admits_members);
}

TEST(test_members_of_unknown_addresses_get_each_rule_and_no_wider_one)
{
#define RULES "host replication rep 10.1.0.1/32 md5\nhost replication rep samenet trust\n"
    static char logins[] = "host replication rep all reject\n";

    edit.logins = logins;
    assert_string_equal(merge(LOCAL RULES, LOCAL, LOCAL RULES), RULES LOCAL);
}

TEST(test_a_file_of_0_7_0_keeps_its_edit)
{
    char text[TEXT_SIZE];

    (void)snprintf(
        text, sizeof text,
        SETTINGS_BANNER "\n" BAN LOCAL REPLICA
                        "# By this checksum pgbaton notices edited rules: %08x\n" HOLE,
        (unsigned)hba_file_sum(USUAL));
    assert_string_equal(write_over(text, USUAL), BAN LOCAL REPLICA HOLE);
    /* By these two lines a node of 0.7.0 recognises the file after a clone or a rewind. */
    assert_true(text_starts_with(
        file, "# Do not edit this file: it is written by pgbaton, and your changes are lost.\n"
              "# Cluster-wide settings: pgbatonctl edit-config.\n"
              "# This file is an exception"));
    /* If the settings have changed too, any line that admits may be one that they have dropped. */
    assert_string_equal(write_over(text, LOCAL REPLICA OTHERS), BAN LOCAL REPLICA OTHERS);
    assert_true(edit.is_set_aside);
}

TEST(test_a_file_without_marks_is_an_edit_only_under_a_running_server)
{
    char generated[TEXT_SIZE];

    assert_string_equal(write_over(HOLE, USUAL), USUAL);
    edit.written = generate(USUAL OTHERS, generated);
    assert_string_equal(write_over(BAN USUAL OTHERS, USUAL), BAN USUAL);
    assert_string_equal(write_over("", USUAL), USUAL);
}

TEST(test_a_tools_file_stays_as_it_is_until_a_rule_must_change)
{
    static const char own[] = "# Managed by a tool.\n" BAN USUAL OTHERS;
    char generated[TEXT_SIZE];

    edit.written = generate(USUAL OTHERS, generated);
    (void)write_over(own, USUAL OTHERS);
    assert_string_equal(file, own);
    edit.written = NULL; /* The copy tells a new daemon what the base is. */
    (void)write_over(own, USUAL OTHERS);
    assert_string_equal(file, own);
    assert_string_equal(write_over(own, USUAL APP), BAN USUAL APP);
}

TEST(test_only_the_newest_copies_stay)
{
    char pattern[FILES_PATH_SIZE];
    char text[TEXT_SIZE];
    glob_t found;

    for (int i = 0; i < 20; i++) {
        (void)snprintf(text, sizeof text, "host all u%d all reject\n" TYPO USUAL, i);
        (void)merge(USUAL, text, USUAL);
    }
    text_print(pattern, sizeof pattern, "%s/pg_hba.conf.edited-*", edit.dir);
    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    assert_int_equal(found.gl_pathc, 5);
    assert_true(file_exists(edit.copy));
    globfree(&found);
}

static void assert_file(const char *name, const char *expected)
{
    char text[TEXT_SIZE];
    struct err err;

    test_ok(file_read(name, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, expected);
}

TEST(test_a_file_that_somebody_is_writing_is_left_alone)
{
    char generated[TEXT_SIZE];
    char ident[] = SETTINGS_BANNER "map a b\n";
    char ident_path[FILES_PATH_SIZE];
    const struct files_settings settings = {
        .hba = generate(USUAL BAN, generated),
        .ident = ident,
        .hba_edit = &edit,
        .keep_signal = true};
    FILE *scripts[2];
    struct err err;

    text_print(ident_path, sizeof ident_path, "%s/pg_ident.conf", edit.dir);
    scripts[0] = fopen(path, "we");
    scripts[1] = fopen(ident_path, "we");
    for (size_t i = 0; i < 2; i++) {
        assert_true(scripts[i] != NULL && fputs(LOCAL, scripts[i]) >= 0 && fflush(scripts[i]) == 0);
    }
    for (int is_closed = 0; is_closed < 2; is_closed++) {
        edit.is_ident_deferred = false;
        test_ok(files_write_settings(&files, &settings, &err), &err);
        assert_true(edit.is_deferred && edit.is_ident_deferred);
        assert_file(path, LOCAL);
        assert_file(ident_path, LOCAL);
        assert_true(is_closed || (fclose(scripts[0]) == 0 && fclose(scripts[1]) == 0));
        edit.rest_ms = is_closed ? 0 : 3600000;
    }
    test_ok(files_write_settings(&files, &settings, &err), &err);
    assert_file(path, generated);
    assert_file(ident_path, ident);
}

TEST(test_a_file_is_compared_again_before_it_is_replaced)
{
    struct err err;

    test_ok(file_replace(path, USUAL BAN, strlen(USUAL BAN), 0600, &err), &err);
    assert_int_equal(
        files_shared_replace(path, files_shared_sum(USUAL), LOCAL, 0600, &err), STATUS_REFUSED);
    assert_file(path, USUAL BAN);
    test_ok(files_shared_replace(path, files_shared_sum(USUAL BAN), LOCAL, 0600, &err), &err);
    assert_file(path, LOCAL);
}

/* The processor time for a merge of that many new rejects, below a manual line that they pass. */
static clock_t time_rejects(int count)
{
    static char next[1 << 20];
    clock_t began;
    struct text text;
    struct err err;
    char *merged;

    (void)merge(USUAL, "host all all 10.9.0.0/16 trust\n" USUAL, USUAL);
    test_ok(file_replace(path, file, strlen(file), 0600, &err), &err);
    text_init(&text, next, sizeof next);
    for (int i = 0; i < count; i++) {
        text_addf(&text, "%shost all u%d all reject\n", i == 0 ? LOCAL : "", i);
    }
    text_add(&text, CLIENTS REPLICA);
    hba_file_add_sum(&text);
    began = clock();
    test_ok(hba_edits_merge(&files, next, &edit, &merged, &err), &err);
    began = clock() - began;
    assert_null(strstr(strstr(merged, " trust\n"), " reject\n"));
    free(merged);
    return began;
}

/* Sixteen times the lines take 16 times as long in a linear merge, and 256 in a quadratic one. */
TEST(test_the_work_grows_with_the_lines_and_not_with_their_square)
{
    const clock_t few = time_rejects(125);

    assert_in_range(time_rejects(2000), 0, 64 * few);
}
