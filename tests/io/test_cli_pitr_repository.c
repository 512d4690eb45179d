#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "backup/pgbackrest/output.h"
#include "base/file_sys.h"
#include "base/layout_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "tests/lib/test.h"

static char dir[TEST_PATH_SIZE];
static char said[1024];
static struct err err;

static void install_fake(const char *lines)
{
    const char *script = DIRS_PATH("#!/bin/sh\n%s\n", lines);

    test_ok(
        file_replace(DIRS_PATH("%s/pgbackrest", dir), script, strlen(script), 0755, &err), &err);
}

struct question {
    struct repository repository;
    uint32_t major;
};

static int ask(void *argument)
{
    const struct question *question = argument;

    return (int)repository_check_program(&question->repository, question->major, &err);
}

/* The stanza has a backup of PostgreSQL 19. `upgrade` asks without a stanza. */
static int check(const char *version, const char *stanza, uint32_t major)
{
    static const char info[] =
        "[{\"status\":{\"code\":0},\"db\":[{\"id\":1,\"system-id\":7,\"version\":\"19\"}],"
        "\"backup\":[{\"label\":\"F\",\"database\":{\"id\":1},\"timestamp\":{\"stop\":1}}]}]";
    struct question question = {.repository.backup.stanza = stanza, .major = major};
    struct text output;

    install_fake(DIRS_PATH("[ $1 = version ] && echo pgBackRest %s || echo '%s'", version, info));
    text_init(&output, said, sizeof said);
    return run_process(&(struct run){.work = ask, .argument = &question, .output = &output}, &err);
}

static void set_up(void)
{
    test_dir_make(dir);
    assert_int_equal(chmod(dir, 0755), 0);
    assert_int_equal(setenv("PATH", DIRS_PATH("%s:/usr/bin:/bin", dir), 1), 0);
}

static void tear_down(void)
{
    test_dir_remove(dir);
}

AROUND_ALL_TESTS(set_up, tear_down);

TEST(test_an_old_pgbackrest_is_refused_unless_the_backups_exist)
{
    assert_int_equal(check("2.55.1", NULL, 19), STATUS_INVALID);
    assert_int_equal(check("2.55.1", "ha", 20), STATUS_INVALID);
    assert_int_equal(check("2.55.1", "ha", 19), STATUS_OK);
    assert_non_null(strstr(said, "may be too old"));
}

TEST(test_only_a_version_that_cannot_back_up_this_postgresql_is_refused)
{
    assert_int_equal(check("2.33", NULL, 13), STATUS_OK);
    assert_int_equal(check("2.33", NULL, 14), STATUS_INVALID);
    assert_int_equal(check("2.37", NULL, 14), STATUS_OK);
    assert_int_equal(check("2.37", NULL, 15), STATUS_INVALID);
    assert_int_equal(check("2.39", NULL, 15), STATUS_OK);
}

TEST(test_the_advice_has_the_installer_of_this_machine)
{
    const struct layout *layout = layout_find("");
    const char *end = layout == NULL ? "repository (PGDG)"
                                     : DIRS_PATH(": sudo %s install pgbackrest", layout->installer);

    assert_true(text_ends_with(repository_advise_install(0), end));
    assert_true(text_ends_with(repository_advise_install(39), end));
    assert_non_null(strstr(repository_advise_install(39), "2.39 or later from the PostgreSQL"));
}

TEST(test_a_postgresql_beyond_the_table_gets_a_warning)
{
    assert_int_equal(check("2.60.0", NULL, 19), STATUS_OK);
    assert_string_equal(said, "");
    assert_int_equal(check("2.60.0", NULL, 99), STATUS_OK);
    assert_non_null(strstr(said, "which pgBackRest version PostgreSQL 99 requires"));
}

TEST(test_a_scan_tries_again_after_an_outage)
{
    const struct recovery recovery = {.backup.stanza = "ha"};
    char *bytes = NULL;

    install_fake("mkdir $0.tried && exit 49; for last; do :; done; echo wal >$last");
    test_ok(fetch_wal(&recovery, dir, "00000002.history", &bytes, NULL, &err), &err);
    assert_string_equal(bytes, "wal\n");
    free(bytes);
}

TEST(test_a_missing_or_damaged_segment_is_no_outage)
{
    assert_false(backups_is_outage(1, ""));
    assert_false(backups_is_outage(42, "repo1: 15-1/0001.gz [FormatError] unexpected eof"));
    assert_false(backups_is_outage(103, "WARN: repo1: [ArchiveMismatchError] unable to retrieve"));
    assert_true(backups_is_outage(42, "repo1: 15-1/0001.gz [HostConnectError] unable to connect"));
}
