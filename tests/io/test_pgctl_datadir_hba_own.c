/* The bans in a pg_hba.conf that is the user's own. */
#include "pgctl/datadir/hba_own_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "pgctl/datadir/hba_bans_sys.h"
#include "tests/lib/test.h"

#define TEXT_SIZE 8192

#define HEAD    "# Ours. \r\n\n"
#define OFFICE  "host  all bob 10.1.0.0/16 md5 # The office.\n"
#define CLIENTS "host all all samenet md5\r\n"
#define BOB     "host all bob all reject"
#define BAN     BOB "\n"
#define ADDED   BOB HBA_BAN_MARK "\n"
#define LIFTED  "# This ban was lifted on the primary: "
#define STORED  BOB " # added on n1\n"
#define BELOW   BOB " # added on n1 # below: "

static struct files files;
static struct hba_edit edit;
static char path[TEST_PATH_SIZE];
static char bans[TEXT_SIZE];

static void set_up(void)
{
    static char logins[] = "host replication rep 10.0.0.2/32 reject\n";
    static char roles[] = "\npostgres\nrep\n";

    edit = (struct hba_edit){
        .logins = logins,
        .bans = bans,
        .roles = roles,
        .node = "n1",
        .is_own = true,
        .has_bans_key = true,
        .knows_groups = true,
        .has_written_bans = true};
    bans[0] = '\0';
    test_dir_make(edit.dir);
    test_path(path, edit.dir, "pg_hba.conf");
    text_copy_cut(files.config_dir, sizeof files.config_dir, edit.dir);
    text_copy_cut(files.data_dir, sizeof files.data_dir, edit.dir);
}

static void tear_down(void)
{
    free(edit.written);
    test_dir_remove(edit.dir);
}

AROUND_EACH_TEST(set_up, tear_down);

static void put(const char *text)
{
    struct err err;

    test_ok(file_replace(path, text, strlen(text), 0640, &err), &err);
}

/* The file after a write with these bans. */
static const char *update(const char *stored)
{
    static char text[TEXT_SIZE];
    struct err err;

    text_copy_cut(bans, sizeof bans, stored);
    hba_own_update(&files, &edit);
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    return text;
}

/* The bans that a primary stores for its file. */
static const char *spread(void)
{
    static char lines[TEXT_SIZE];
    struct text out;
    struct err err;
    char *file;

    text_init(&out, lines, sizeof lines);
    test_ok(hba_own_read(&files, INT64_MAX, &edit, &file, &err), &err);
    (void)hba_bans_spread(&edit, file, 16, "", &out);
    free(file);
    return lines;
}

TEST(test_a_ban_comes_and_goes_and_all_other_bytes_stay)
{
    static const char *const cases[][3] = {
  /* clang-format off */
        /* the primary's file, that of another node, the result */
        {BAN CLIENTS, HEAD CLIENTS "# End", HEAD ADDED CLIENTS "# End"},
        {OFFICE BAN CLIENTS, HEAD OFFICE CLIENTS, HEAD OFFICE ADDED CLIENTS},
        {"include a.conf\n" BAN, "include  a.conf\n" CLIENTS, "include  a.conf\n" ADDED CLIENTS},
        {"host all all 10.0.0.1/32 md5\n" BAN CLIENTS, CLIENTS, ADDED CLIENTS},
        {BAN, HBA_LET_IN_MARK "local all postgres peer\n" CLIENTS,
         HBA_LET_IN_MARK "local all postgres peer\n" ADDED CLIENTS},
        {OFFICE BAN CLIENTS, CLIENTS, CLIENTS},
        {OFFICE "host all bob ::1/128 md5\n" BAN CLIENTS, OFFICE CLIENTS, OFFICE CLIENTS},
        {BOB " # this node only\n" CLIENTS "host all all all reject\n", CLIENTS, CLIENTS},
        {"host all rep,bob all reject\nhost replication rep all reject\n", CLIENTS, CLIENTS},
  /* clang-format on */
    };
    struct stat info;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *stored;

        put(cases[i][0]);
        stored = spread();
        put(cases[i][1]);
        assert_string_equal(update(stored), cases[i][2]);
        assert_string_equal(update(stored), cases[i][2]);
        assert_false(edit.has_changed_own);
        assert_string_equal(update(""), cases[i][1]);
        assert_int_equal(stat(path, &info), 0);
        assert_int_equal(info.st_mode & ACCESSPERMS, 0640);
    }
}

TEST(test_an_added_line_follows_its_exception)
{
    put("host all all samenet md5");
    assert_string_equal(update(BELOW CLIENTS), "host all all samenet md5\n" ADDED);
    assert_string_equal(update(STORED), ADDED "host all all samenet md5\n");
}

TEST(test_an_added_line_stays_below_the_exceptions_that_remain)
{
#define HOME  "host all bob 10.2.0.0/16 md5\n"
#define MOVED "host all bob 10.3.0.0/16 md5\n"
    const char *stored;

    put(OFFICE HOME BAN CLIENTS);
    stored = spread();
    put(OFFICE ADDED CLIENTS);
    assert_string_equal(update(stored), OFFICE ADDED CLIENTS);
    put(OFFICE MOVED ADDED CLIENTS);
    assert_string_equal(update(stored), OFFICE MOVED ADDED CLIENTS);
}

TEST(test_only_a_lifted_ban_disables_a_line_of_the_user)
{
    put(BAN CLIENTS);
    assert_string_equal(update(""), BAN CLIENTS);
    assert_string_equal(update(STORED), BAN CLIENTS);
    edit.has_bans_key = false;
    assert_string_equal(update(""), BAN CLIENTS);
    edit.has_bans_key = true;
    assert_string_equal(update(""), BAN CLIENTS);

    assert_string_equal(update(STORED), BAN CLIENTS);
    edit.may_lift = true;
    assert_string_equal(update(""), BAN CLIENTS);
    assert_string_equal(spread(), STORED);

    edit.may_lift = false;
    assert_string_equal(update(STORED), BAN CLIENTS);
    assert_string_equal(update(""), LIFTED BAN CLIENTS);
}

TEST(test_only_a_sound_file_of_the_primary_lifts_a_ban)
{
    FILE *writer;

    put(CLIENTS);
    assert_string_equal(update(STORED), ADDED CLIENTS);
    put(CLIENTS);
    assert_string_equal(spread(), STORED);
    edit.may_lift = true;
    assert_string_equal(update(STORED), CLIENTS);
    assert_string_equal(spread(), "");
    writer = fopen(path, "ae");
    assert_string_equal(spread(), STORED);
    assert_int_equal(fclose(writer), 0);
    put("host all bob all rejct\n" CLIENTS);
    assert_string_equal(spread(), STORED);
    put(HEAD);
    assert_string_equal(spread(), STORED);
}

TEST(test_a_file_that_is_left_alone_lifts_no_ban)
{
    char target[TEST_PATH_SIZE];

    put(CLIENTS);
    edit.rest_ms = 60000;
    assert_string_equal(update(STORED), CLIENTS);
    assert_true(edit.is_deferred);
    edit.rest_ms = 0;
    assert_int_equal(chmod(path, 0440), 0);
    assert_string_equal(update(STORED), CLIENTS);
    assert_non_null(strstr(edit.why, "read-only"));

    put(CLIENTS);
    test_path(target, edit.dir, "target");
    assert_int_equal(rename(path, target), 0);
    assert_int_equal(symlink(target, path), 0);
    assert_string_equal(update(STORED), CLIENTS);
    edit.may_lift = true;
    assert_string_equal(spread(), STORED);
}
