/* What `support` keeps of PostgreSQL's log, in each of its formats. */
#include "cli/support/user_data.h"

#include <stdio.h>
#include <string.h>

#include "cli/support/log_formats_json.h"
#include "tests/lib/test.h"

#define LOG_SIZE 16384
#define PREFIX   "2027-01-06 06:00:00.123 UTC [7] "
#define JOURNAL  "2027-01-06T06:00:00+0000 db1 pgbaton[5]: "

static const char *keep(const char *log, bool is_journal)
{
    static char kept[LOG_SIZE];
    struct text text;

    text_init(&text, kept, sizeof kept);
    user_data_leave_out(log, is_journal, &text);
    return kept;
}

TEST(test_no_statement_detail_or_value_stays)
{
    static const char *const entries[] = {
        "ERROR:  invalid input syntax for type integer: \"ROW\"",
        "ERROR:  22P02: malformed array literal: \"{\"a\": \"ROW\"}\"",
        "ERROR:  value \"ROW\" is out of range for type integer",
        "ERROR:  syntax error at or near \"'{\"a\": \"ROW\"}'\" at character 8",
        "ERROR:  time zone \"a\"ROW\n\tROW\" not recognized",
        "ERROR:  duplicate key\n" PREFIX "DETAIL:  Key (a)=(ROW) already exists.",
        "ERROR:  no customer ROW\n" PREFIX "CONTEXT:  PL/pgSQL function f() line 3 at RAISE",
        "WARNING:  ROW\n" PREFIX "CONTEXT:  SQL statement \"x\"\n\tPL/Python function \"f\"",
        "FATAL:  terminating connection\n" PREFIX "STATEMENT:  SELECT ROW\n\tLOG:  ROW",
        "FATAL:  invalid value for parameter \"a.b\": \"ROW\"",
        "LOG:  statement: SELECT ROW",
        "LOG:  00000: duration: 1.2 ms  execute <unnamed>: SELECT ROW",
        "LOG:  AUDIT: SESSION,1,1,READ,SELECT,,,select ROW",
        "LOG:  process 9 was terminated\n" PREFIX "DETAIL:  Failed process was running: ROW",
        "LOG:  Parameter \xc2\xbbx.y\xc2\xab auf \xc2\xbbROW\xc2\xab gesetzt",
        "FEHLER:  ung\xc3\xbcltiger Wert ROW",
        "QUERY:  ROW",
        "NOTICE:  ROW",
    };
    char log[LOG_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
        (void)snprintf(log, sizeof log, PREFIX "%s", entries[i]);
        if (strstr(keep(entries[i], false), "ROW") != NULL ||
            strstr(keep(log, false), "ROW") != NULL) {
            fail_msg("the value stays in: %s", entries[i]);
        }
    }
}

TEST(test_what_explains_a_failure_of_the_server_stays)
{
    static const char log[] = PREFIX
        "LOG:  could not open file \"pg_wal/1\": Permission denied\n" PREFIX
        "FATAL:  recovery aborted because of insufficient parameter settings\n" PREFIX
        "DETAIL:  max_connections = 50 is a lower setting than on the primary server\n" PREFIX
        "ERROR:  requested WAL segment 000000010000000000000003 has already been removed\n"
        "cp: cannot stat '/archive/1': No such file or directory\n"
        "2027-01-06 06:00:01,000 WARNING: \"n2\" does not stream: no route\n";

    assert_string_equal(keep(log, false), log);
    assert_string_equal(
        keep("ERROR:  value \"9\" is out of range\nSTATEMENT:  a\n\tb\n", false),
        "ERROR:  value ***** is out of range\nSTATEMENT:  *****\n");
}

TEST(test_the_journal_has_its_own_words_before_each_line)
{
    assert_string_equal(
        keep(JOURNAL "STATEMENT:  ROW\n" JOURNAL "        ROW\n" JOURNAL "INFO: next\n", true),
        JOURNAL "STATEMENT:  *****\n" JOURNAL "INFO: next\n");
    assert_string_equal(
        keep(JOURNAL "[7-1] LOG:  statement: a\n" JOURNAL "[7-2] #011ROW\n", true),
        JOURNAL "[7-1] LOG:  statement: *****\n");
}

TEST(test_the_rest_of_a_line_that_was_cut_is_left_out)
{
    char log[LOG_SIZE];

    (void)snprintf(log, sizeof log, "STATEMENT:  %05000d\n%05000d\nROW\nnext\n", 0, 0);
    assert_string_equal(keep(log, false), "STATEMENT:  *****\nnext\n");
}

TEST(test_csv_and_json_become_lines_with_labels)
{
    static const char wanted[] = PREFIX "ERROR:  bad \"a,\n\tb\"\n" PREFIX "CONTEXT:  COPY t\n";
    char csv[] = "the end of a ROW\",,\n"
                 "2027-01-06 06:00:00.123 UTC,\"app\",\"db\",7,,5f.7,1,\"SELECT\",,,0,ERROR,22P02,"
                 "\"bad \"\"a,\nb\"\"\",,,,,\"COPY t\",\"SELECT ROW\",8,,\"psql\"\n";
    static const char json[] =
        "ROW\"}\n{\"timestamp\":\"2027-01-06 06:00:00.123 UTC\",\"pid\":7,"
        "\"error_severity\":\"ERROR\",\"message\":\"bad \\\"a,\\nb\\\"\",\"context\":\"COPY t\","
        "\"statement\":\"SELECT ROW\"}\n";
    char plain[LOG_SIZE];
    struct text text;

    text_init(&text, plain, sizeof plain);
    log_formats_add_csv(csv, &text);
    assert_string_equal(plain, wanted);
    text_init(&text, plain, sizeof plain);
    log_formats_add_json(json, &text);
    assert_string_equal(plain, wanted);
}
