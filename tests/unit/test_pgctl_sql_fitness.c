#include "pgctl/sql/fitness.h"

#include "base/attr.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define SHUTS   "it is being shut down externally, and accepts no logins"
#define GONE    "\"global/pg_control\" is missing from its data directory"
#define SILENT  "a test login does not complete"
#define NO_WAL  "no WAL is being written to its disk"
#define CONTROL "global/pg_control"

struct row {
    enum pg_unfit unfit;
    const char *why;
    struct fitness_signs signs;
};

static void assert_rows(const struct row rows[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct fitness_signs signs = rows[i].signs;
        char why[PG_TEXT_SIZE] = "an older reason";
        enum pg_unfit unfit;

        signs.lost = signs.lost != NULL ? signs.lost : "";
        signs.disk_error = signs.disk_error != NULL ? signs.disk_error : "";
        signs.error = "its error";
        unfit = fitness_judge(&signs, why);
        if (unfit != rows[i].unfit || !text_equal(why, rows[i].why)) {
            fail_msg("row %zu is judged %d: \"%s\"", i, (int)unfit, why);
        }
    }
}

/* clang-format off */
TEST(test_a_server_that_is_slow_or_waits_for_a_session_is_fit)
{
    static const struct row rows[] = {
        {PG_FIT, "", {.has_status = true}},
        {PG_FIT, "", {.has_status = false}},
        {PG_FIT, "", {.commits = true}},
        {PG_FIT, "", {.is_silent = true, .is_blocked = true}},
        {PG_FIT, "", {.is_full = true, .is_blocked = true}},
        {PG_FIT, "", {.has_status = true, .wal_stood_ms = 2999}},
        {PG_FIT, "", {.has_status = false, .wal_stood_ms = 60000}},
    };

    assert_rows(rows, ARRAY_SIZE(rows));
}

TEST(test_each_sign_of_trouble_makes_it_unfit_and_is_named)
{
    static const struct row rows[] = {
        {PG_UNFIT_SHUTTING, SHUTS, {.shuts_down = true}},
        {PG_UNFIT_BROKEN, GONE, {.lost = CONTROL}},
        {PG_UNFIT_BROKEN, "the files of a tablespace are missing from \"/mnt\"", {.lost = "/mnt"}},
        {PG_UNFIT_BROKEN, "I/O error", {.disk_error = "I/O error"}},
        {PG_UNFIT_SILENT, SILENT, {.is_silent = true}},
        {PG_UNFIT_SILENT, "a test login and commit do not complete",
         {.is_silent = true, .commits = true}},
        {PG_UNFIT_SILENT, NO_WAL, {.has_status = true, .wal_stood_ms = 3000}},
        {PG_UNFIT_BROKEN, "its error", {.is_damaged = true}},
        {PG_UNFIT_BROKEN, "its error", {.is_full = true}},
        {PG_UNFIT_REFUSING, "all logins fail: no fork", {.refusal = "no fork"}},
    };

    assert_rows(rows, ARRAY_SIZE(rows));
}

TEST(test_a_lock_is_no_excuse_for_files_or_disks)
{
    static const struct row rows[] = {
        {PG_UNFIT_BROKEN, GONE, {.is_blocked = true, .lost = CONTROL}},
        {PG_UNFIT_BROKEN, "I/O error", {.is_blocked = true, .disk_error = "I/O error"}},
        {PG_UNFIT_BROKEN, "its error", {.is_blocked = true, .is_damaged = true}},
        {PG_UNFIT_SILENT, NO_WAL,
         {.is_blocked = true, .is_silent = true, .has_status = true, .wal_stood_ms = 3000}},
    };

    assert_rows(rows, ARRAY_SIZE(rows));
}

TEST(test_of_several_signs_the_cause_is_named_before_what_follows_from_it)
{
    static const struct row rows[] = {
        {PG_UNFIT_SHUTTING, SHUTS, {.shuts_down = true, .lost = CONTROL, .is_silent = true}},
        {PG_UNFIT_BROKEN, GONE, {.lost = CONTROL, .disk_error = "I/O error", .is_silent = true}},
        {PG_UNFIT_BROKEN, "I/O error", {.disk_error = "I/O error", .is_silent = true}},
        {PG_UNFIT_SILENT, SILENT, {.is_silent = true, .has_status = true, .wal_stood_ms = 3000}},
        {PG_UNFIT_SILENT, NO_WAL, {.has_status = true, .wal_stood_ms = 3000, .is_full = true}},
        {PG_UNFIT_BROKEN, "its error", {.is_damaged = true, .refusal = "no file"}},
    };

    assert_rows(rows, ARRAY_SIZE(rows));
}
/* clang-format on */

TEST(test_a_failure_without_explanation_counts_only_if_both_ways_have_it)
{
    assert_true(fitness_logins_count(FITNESS_LOGIN_UNEXPLAINED, FITNESS_LOGIN_UNEXPLAINED));
    assert_true(fitness_logins_count(FITNESS_LOGIN_HARMLESS, FITNESS_LOGIN_FAULT));
    assert_true(fitness_logins_count(FITNESS_LOGIN_FAULT, FITNESS_LOGIN_HARMLESS));
    assert_false(fitness_logins_count(FITNESS_LOGIN_UNEXPLAINED, FITNESS_LOGIN_HARMLESS));
    assert_false(fitness_logins_count(FITNESS_LOGIN_HARMLESS, FITNESS_LOGIN_UNEXPLAINED));
    assert_false(fitness_logins_count(FITNESS_LOGIN_HARMLESS, FITNESS_LOGIN_HARMLESS));
}

TEST(test_an_error_of_libpq_is_not_one_of_the_server)
{
    assert_false(fitness_is_servers_error("failed: root certificate file \"/ca\" does not exist"));
    assert_false(fitness_is_servers_error("failed: SSL error: certificate verify failed"));
    assert_false(fitness_is_servers_error("failed: server does not support SSL"));
    assert_true(fitness_is_servers_error("failed: FATAL:  42501: could not open file"));
    assert_true(fitness_is_servers_error("failed: could not fork new process for connection"));
    assert_true(fitness_is_servers_error("server sent an error response during SSL exchange"));
}
