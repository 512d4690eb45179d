#include "pgctl/effects/logline.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/prng.h"
#include "tests/lib/test.h"

#define PREFIX "%m [%p] %e %qclient=%h,user=%u,db=%d "
#define TIME   "2026-01-31 12:00:00.123 UTC"
#define APP    " client=10.0.0.9,user=app,db=shop "
#define OWN    99

static const struct sample_log *count(const char *lines, const char *prefix)
{
    static struct sample_log log;

    memset(&log, 0, sizeof log);
    logline_count(lines, strlen(lines), prefix, OWN, &log);
    return &log;
}

/* clang-format off */
TEST(test_an_error_counts_once_and_other_lines_do_not)
{
    const struct sample_log *log = count(
        TIME " [1] 23505" APP "ERROR:  duplicate key\n"
        TIME " [1] 23505" APP "DETAIL:  Key (card)=(4111) already exists.\n"
        TIME " [1] 23505" APP "STATEMENT:  INSERT\n"
        "\t" TIME " [3] XX001" APP "ERROR:  a part of the statement\n"
        TIME " [2] 23505" APP "FEHLER:  doppelter Schlüsselwert\n"
        TIME " [2] 25P01" APP "WARNING:  there is no transaction in progress\n"
        TIME " [99] 57014" APP "ERROR:  of the daemon's own session\n"
        TIME " [5] XX001 ERROR:  of autovacuum\n"
        TIME " [6] x\"<b>" APP "ERROR:  forged\n"
        "the output of archive_command\n"
        TIME " [7] 28P01" APP "FATAL:  password authentication failed", PREFIX);

    assert_int_equal(log->count, 2);
    assert_string_equal(log->errors[0].sqlstate, "23505");
    assert_string_equal(log->errors[0].database, "shop");
    assert_string_equal(log->errors[0].role, "app");
    assert_int_equal(log->errors[0].count, 2);
    assert_int_equal(log->errors[0].pids, 6);
    assert_string_equal(log->errors[0].message, "duplicate key");
    assert_string_equal(log->errors[1].message, "");
    assert_true(log->errors[1].is_fatal);
    assert_string_equal(log->errors[1].address, "10.0.0.9");
}

TEST(test_csvlog_with_quotes_ipv6_and_a_message_of_two_lines)
{
    const struct sample_log *log = count(
        TIME ",\"a,\"\"b\",\"shop\",12,\"fd00::9:40312\",65a.1,1,\"authentication\"," TIME
        ",3/7,0,FATAL,28000,\"no pg_hba.conf entry\nfor, this, host\",,,,,,,,,\"\"\n"
        TIME ",,,13,,65a.2,1,," TIME ",,0,LOG,00000,\"checkpoint starting\",,,,,,,,,\"\"\n", NULL);

    assert_int_equal(log->count, 1);
    assert_string_equal(log->errors[0].role, "a,\"b");
    assert_string_equal(log->errors[0].address, "fd00::9");
    assert_string_equal(log->errors[0].sqlstate, "28000");
}
/* clang-format on */

TEST(test_the_prefix_of_a_user)
{
    static const char prefix[] = "%t %p-%l %r %q%u@%d %e 100%% ";
    const struct sample_log *log = count(
        "2026-01-31 12:00:00 CET 7-1 10.0.0.9(4031) app@shop 28P01 100% FATAL:  no\n", prefix);

    assert_true(logline_prefix_is_usable(prefix));
    assert_int_equal(log->count, 1);
    assert_string_equal(log->errors[0].address, "10.0.0.9");
    assert_false(logline_prefix_is_usable("%m [%p] %q%u@%d "));
    assert_false(logline_prefix_is_usable("%p %e %u%d "));
    assert_false(logline_prefix_is_usable("%p %e %-9u %d "));
    assert_false(logline_prefix_is_usable("%p %e %u %d %"));
    assert_false(logline_prefix_is_usable(""));
}

TEST(test_many_kinds_and_damaged_lines_stay_within_the_bounds)
{
    static const char line[] = TIME " [7] 28P01" APP "FATAL:  \"a\",,,,,,,,,,,,,\n";
    static struct sample_log log;
    struct prng prng;

    prng_init(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        char bytes[sizeof line];

        memcpy(bytes, line, sizeof line);
        bytes[prng_between(&prng, 0, sizeof line - 1)] = (char)prng_between(&prng, 0, 255);
        logline_count(
            bytes, prng_between(&prng, 0, sizeof line - 1), i % 2 ? PREFIX : NULL, OWN, &log);
    }
    assert_int_equal(log.count, SAMPLE_ERRORS_MAX);
    assert_true(log.is_cut);
}
