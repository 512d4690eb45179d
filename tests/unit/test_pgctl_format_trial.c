#include "pgctl/format/trial.h"

#include <string.h>

#include "tests/lib/test.h"

#define PASSED                                                         \
    "LOG:  database system was shut down at 2026-12-18 16:44:32 GMT\n" \
    "FATAL:  required WAL directory \"pg_wal\" does not exist\n"       \
    "LOG:  startup process (PID 2761) exited with exit code 1\n"
#define STARTS                                                 \
    "LOG:  starting PostgreSQL 15.18 on x86_64-pc-linux-gnu\n" \
    "LOG:  listening on Unix socket \"/run/.s.PGSQL.40000\"\n"
#define DIR "/data.pgpass." TRIAL_DIR "/"

/* What PostgreSQL 15 wrote for each of these mistakes. */
TEST(test_complaints_are_found_in_what_postgresql_writes)
{
    static const struct {
        const char *output;
        bool passes;
        uint32_t count;
        enum trial_subject subject; /* Of the first. */
        const char *text;
        const char *last;
    } cases[] = {
        {STARTS PASSED,                                                                              true,  0, TRIAL_PARAMETERS, NULL,                                                          NULL},
        {"postgres: superuser_reserved_connections (100) must be less than max_connections (100)\n",
         false,                                                                                             1, TRIAL_PARAMETERS,
         "superuser_reserved_connections (100) must be less than max_connections (100)",                                                                                                        NULL},
        {"LOG:  unrecognized configuration parameter \"foo\" in file \"" DIR
         "postgresql.conf\" line 2\n"
         "LOG:  invalid value for parameter \"work_mem\": \"much\"\n"
         "FATAL:  configuration file \"" DIR "postgresql.conf\" contains errors\n",
         false,                                                                                             2, TRIAL_PARAMETERS, "unrecognized configuration parameter \"foo\"",
         "invalid value for parameter \"work_mem\": \"much\""                                                                                                                                       },
        {"LOG:  unrecognized configuration parameter \"foo\" in file \"/etc/base.conf\" line 2\n"
         "FATAL:  configuration file \"" DIR "postgresql.conf\" contains errors\n",
         false,                                                                                             1, TRIAL_PARAMETERS,
         "unrecognized configuration parameter \"foo\" in file \"/etc/base.conf\" line 2",                                                                                                      NULL},
        {"FATAL:  could not access file \"nope\": No such file or directory\n"
         "LOG:  database system is shut down\n",                                            false, 1, TRIAL_PARAMETERS, "could not access file \"nope\": No such file or directory",
         NULL                                                                                                                                                                                       },
        {STARTS "LOG:  invalid connection type \"loca\"\n"
                "CONTEXT:  line 1 of configuration file \"" DIR "pg_hba.conf\"\n"
                "LOG:  invalid CIDR mask in address \"10.0.0.0/40\"\n"
                "CONTEXT:  line 2 of configuration file \"" DIR "pg_hba.conf\"\n"
                "FATAL:  could not load pg_hba.conf\n",                                     false, 2, TRIAL_HBA,        "pg_hba, line 1: invalid connection type \"loca\"",
         "pg_hba, line 2: invalid CIDR mask in address \"10.0.0.0/40\""                                                                                                                             },
        {STARTS "LOG:  configuration file \"" DIR "pg_hba.conf\" contains no entries\n"
                "FATAL:  could not load pg_hba.conf\n",                                     false, 1, TRIAL_HBA,        NULL,                                                          NULL},
        {STARTS "LOG:  invalid connection type \"x\"\n"
                "CONTEXT:  line 1 of configuration file \"/etc/hba\"\n"
                "FATAL:  could not load pg_hba.conf\n",                                     false, 1, TRIAL_PARAMETERS,
         "invalid connection type \"x\" (line 1 of configuration file \"/etc/hba\")",                                                                                                           NULL},
        {STARTS "LOG:  could not open file \"/etc/hba\": No such file or directory\n"
                "FATAL:  could not load /etc/hba\n",                                        false, 1, TRIAL_PARAMETERS, "could not open file \"/etc/hba\": No such file or directory",
         NULL                                                                                                                                                                                       },
        {STARTS "LOG:  multiple values specified for host address\n"
                "HINT:  Specify one address range per line.\n"
                "CONTEXT:  line 3 of configuration file \"" DIR "pg_hba.conf\"\n"
                "FATAL:  could not load " DIR "pg_hba.conf\n",
         false,                                                                                             1, TRIAL_HBA,        "pg_hba, line 3: multiple values specified for host address",  NULL},
        {STARTS "LOG:  missing entry at end of line\n"
                "CONTEXT:  line 7 of configuration file \"" DIR "pg_ident.conf\"\n" PASSED,
         true,                                                                                              1, TRIAL_IDENT,      "pg_ident, line 7: missing entry at end of line",              NULL},
        {STARTS "LOG:  missing entry in file \"" DIR "pg_ident.conf\" at end of line 1\n" PASSED,
         true,                                                                                              1, TRIAL_IDENT,      "pg_ident: missing entry at end of line 1",                    NULL},
        {STARTS "LOG:  invalid regular expression \"(\": parentheses () not balanced\n" PASSED,
         true,                                                                                              1, TRIAL_IDENT,
         "pg_ident: invalid regular expression \"(\": parentheses () not balanced",                                                                                                             NULL},
        {"",                                                                                         false, 1, TRIAL_PARAMETERS, "it exits without reporting a reason",                         NULL},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];

        print_message("%s\n", cases[i].output);
        assert_int_equal(trial_passed(cases[i].output), cases[i].passes);
        assert_int_equal(trial_read(cases[i].output, complaints), cases[i].count);
        if (cases[i].count > 0) {
            assert_int_equal(complaints[0].subject, cases[i].subject);
        }
        if (cases[i].text != NULL) {
            assert_string_equal(complaints[0].text, cases[i].text);
        }
        if (cases[i].last != NULL) {
            assert_string_equal(complaints[cases[i].count - 1].text, cases[i].last);
        }
    }
}

TEST(test_a_file_that_may_be_absent_is_no_complaint)
{
    static const char output[] =
        "LOG:  skipping missing configuration file \"/run/more.conf\"\n" STARTS
        "LOG:  skipping missing authentication file \"/run/more.hba\"\n"
        "CONTEXT:  line 1 of configuration file \"" DIR "pg_hba.conf\"\n" PASSED;
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];

    assert_int_equal(trial_read(output, complaints), 0);
}

/* As PostgreSQL 15 and 17 write it. */
TEST(test_why_a_server_cannot_listen_is_told_with_what_helps)
{
    static const struct {
        const char *output;
        const char *why;
    } cases[] = {
        {STARTS "LOG:  could not bind IPv4 address \"0.0.0.0\": Address already in use\n"
                "HINT:  Is another postmaster already running on port 5432? If not, wait.\n"
                "WARNING:  could not create listen socket for \"*\"\n"
                "FATAL:  could not create any TCP/IP sockets\n",                             "could not bind IPv4 address \"0.0.0.0\": Address already in use; stop the program that "
         "uses port 5432, or change postgresql.listen"        },
        {"LOG:  could not bind IPv4 address \"10.0.0.9\": Cannot assign requested address\n"
         "FATAL:  could not create any TCP/IP sockets\n",                                    "could not bind IPv4 address \"10.0.0.9\": Cannot assign requested address; change "
         "postgresql.listen"                                         },
        {"FATAL:  lock file \"/run/.s.PGSQL.5432.lock\" already exists\n"
         "HINT:  Is another postmaster (PID 7) using socket file \"/run/.s.PGSQL.5432\"?\n", "lock file \"/run/.s.PGSQL.5432.lock\" already exists; stop that server, or change "
         "unix_socket_directories"},
        {"FATAL:  could not access file \"nope\": No such file or directory\n",                       ""                               },
        {"FATAL:  could not write lock file \"/s.lock\": No space left on device\n",
         "lock file \"/s.lock\": No space left on device; free some disk space"                                                        },
        {"FATAL:  could not create lock file \"/run/pg/s.lock\": No such file or directory\n",
         "lock file \"/run/pg/s.lock\": No such file or directory; create this directory, owned by "
         "PostgreSQL's user"                                                                                                           },
        {"FATAL:  could not create lock file \"/run/pg/s.lock\": Permission denied\n",
         "lock file \"/run/pg/s.lock\": Permission denied; make PostgreSQL's user the owner of "
         "this directory"                                                                                                              },
 /* One of two addresses is enough. */
        {"LOG:  could not bind IPv6 address \"::1\": Cannot assign requested address\n" PASSED,       ""                               },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char why[PG_TEXT_SIZE];

        trial_explain_listen(cases[i].output, 5432, why);
        assert_string_equal(why, cases[i].why);
    }
}

TEST(test_a_complaint_is_about_one_parameter)
{
    static const char params[] = "max_connections = '100'\n"
                                 "huge_pages = 'on'\n"
                                 "shared_buffers = '900GB'\n"
                                 "shared_preload_libraries = 'pg_stat_statements,nope'\n"
                                 "ssl = 'on'\n"
                                 "superuser_reserved_connections = '100'\n"
                                 "unix_socket_directories = '/nope'\n"
                                 "work_mem = 'much'\n"
                                 "include = 'missing.conf'\n"
                                 "hba_file = '/etc/hba'\n";
    static const struct {
        const char *complaint;
        const char *name; /* NULL: none of them. */
    } cases[] = {
        {"invalid value for parameter \"work_mem\": \"much\"",                              "work_mem"                },
        {"superuser_reserved_connections (100) must be less than max_connections (100)",
         "superuser_reserved_connections"                                                                             },
        {"could not access file \"nope\": No such file or directory",                       "shared_preload_libraries"},
        {"could not create lock file \"/nope/.s.PGSQL.4.lock\": No such file or directory",
         "unix_socket_directories"                                                                                    },
        {"could not open configuration file \"/etc/hba\": No such file or directory",       "hba_file"                },
        {"could not map anonymous shared memory: Cannot allocate memory",                   "huge_pages"              },
        {"could not load server certificate file \"server.crt\": No such file",             "ssl"                     },
        {"unrecognized configuration parameter \"foo\" in file \"/etc/base.conf\" line 2",  NULL                      },
        {"configuration file \"/nope/data/pg_hba.conf\" contains no entries",               NULL                      },
        {"the moon is full",                                                                NULL                      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char name[PG_NAME_SIZE];

        print_message("%s\n", cases[i].complaint);
        assert_int_equal(trial_blame(params, cases[i].complaint, name), cases[i].name != NULL);
        if (cases[i].name != NULL) {
            assert_string_equal(name, cases[i].name);
        }
    }
    assert_int_equal(trial_missing_memory(PASSED), 0);
    assert_int_equal(
        trial_missing_memory("FATAL:  could not map anonymous shared memory: Cannot allocate\n"
                             "HINT:  To reduce the request size (currently 984228790272 bytes)"),
        984228790272);
}
