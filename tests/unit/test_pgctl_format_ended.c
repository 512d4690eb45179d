#include "pgctl/format/ended.h"

#include "base/attr.h"
#include "tests/lib/test.h"

TEST(test_the_first_error_tells_whether_files_are_at_fault)
{
    static const struct {
        const char *log;
        const char *why;
        bool lies_in_files;
    } cases[] = {
        {"startup|00000|LOG:  entering standby mode\n"
         "client backend|57P03|FATAL:  the database system is starting up\n"
         "walreceiver|08006|FATAL:  could not connect to the primary server\n"
         "startup|XX000|FATAL:  according to history file, WAL location 0/4 belongs to timeline 7\n"
         "postmaster|00000|LOG:  startup process (PID 5) exited with exit code 1\n",                "according to history file, WAL location 0/4 belongs to timeline 7",            true },
        {"startup|XX000|PANIC:  could not locate a valid checkpoint record",
         "could not locate a "
         "valid checkpoint "
         "record",                                                                                                                                                                           true },
        {"startup|58P01|FATAL:  could not open file \"base/5/1259\": No such file or directory\n",
         "could not open file \"base/5/1259\": No such file or directory",                                                                                                                   true },
        {"postmaster|XX000|FATAL:  incorrect checksum in control file\n",
         "incorrect checksum in control file",                                                                                                                                               true },
 /* A copy would not help. */
        {"startup|53100|FATAL:  could not write to file \"pg_wal/xlogtemp.5\": No space left on "
         "device\nstartup|XX000|FATAL:  another\n",                                                 "could not write to file \"pg_wal/xlogtemp.5\": No space left on device",       false},
        {"startup|XX000|FATAL:  could not restore file \"2.history\" from archive: command not "
         "found\n",                                                                                 "could not restore file \"2.history\" from archive: command not found",         false},
        {"startup|58030|PANIC:  could not read file \"base/5/1\": Input/output error\n",
         "could not read file \"base/5/1\": Input/output error",                                                                                                                             false},
        {"startup|22023|FATAL:  recovery aborted because of insufficient parameter settings\n",
         "recovery aborted because of insufficient parameter settings",                                                                                                                      false},
        {"startup|XX000|FATAL:  required WAL directory \"pg_wal\" does not exist\n",
         "required WAL directory \"pg_wal\" does not exist",                                                                                                                                 false},
        {"startup|58P01|FATAL:  could not create directory \"pg_tblspc/1/PG_15\": No such file\n",
         "could not create directory \"pg_tblspc/1/PG_15\": No such file",                                                                                                                   false},
        {"startup|58P01|FATAL:  directory \"/mnt/fast\" does not exist\n",
         "directory \"/mnt/fast\" does not exist",                                                                                                                                           false},
        {"postmaster|58P01|FATAL:  could not access file \"timescaledb\": No such file\n",
         "could not access file \"timescaledb\": No such file",                                                                                                                              false},
        {"postmaster|22023|LOG:  invalid value for parameter \"lc_time\": \"de_DE.UTF-8\"\n"
         "postmaster|F0000|FATAL:  configuration file \"/data/postgresql.conf\" contains errors\n", "invalid value for parameter \"lc_time\": \"de_DE.UTF-8\"; install this locale "
         "with `dpkg-reconfigure locales` or `dnf install glibc-all-langpacks`", false},
        {"postmaster|42704|LOG:  unrecognized configuration parameter \"a\" in file \"/d/b.conf\" "
         "line 8\n"
         "postmaster|F0000|FATAL:  configuration file \"/d/b.conf\" contains errors\n",             "unrecognized configuration parameter \"a\" in file \"/d/b.conf\" line 8",      false},
        {"postmaster|42601|LOG:  syntax error in file \"/d/b.conf\" line 9, near token \"=\"\n"
         "postmaster|F0000|FATAL:  configuration file \"/d/b.conf\" contains errors\n",             "syntax error in file \"/d/b.conf\" line 9, near token \"=\"",                  false},
        {"postmaster|XX000|FATAL:  could not create any TCP/IP sockets\n",
         "could not create any TCP/IP sockets",                                                                                                                                              false},
 /* It was killed, or this is no such log. */
        {"postmaster|00000|LOG:  startup process (PID 5) was terminated by signal 9\n",                      "",                                                                             false},
        {"startup|XX\nstartup\nFATAL:  what\nstartup|XX000|FATAL: ",                                         "",                                                                             false},
        {"",                                                                                                 "",                                                                             false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char why[PG_TEXT_SIZE] = "before";

        assert_int_equal(ended_parse(cases[i].log, why), cases[i].lies_in_files);
        assert_string_equal(why, cases[i].why);
    }
}

TEST(test_replay_that_lacks_locks_names_the_setting)
{
    char why[PG_TEXT_SIZE];

    assert_false(ended_parse(
        "startup|53200|FATAL:  out of shared memory\n"
        "startup|53200|HINT:  You might need to increase max_locks_per_transaction.\n",
        why));
    assert_string_equal(
        why, "out of shared memory; replay needs more locks: raise max_locks_per_transaction with "
             "edit-config -p");
    assert_false(ended_parse("startup|53200|FATAL:  out of shared memory\n", why));
    assert_string_equal(why, "out of shared memory");
}

TEST(test_only_a_signal_to_the_last_server_counts)
{
#define KILLED "LOG:  server process (PID 4711) was terminated by signal 9: Killed\n"
#define READY  "LOG:  database system is ready to accept connections\n"
    const struct ended_process process =
        ended_find_process(READY KILLED "LOG:  worker (PID 12) exited with exit code 1\n");

    assert_int_equal(process.pid, 4711);
    assert_int_equal(process.signal, 9);
    assert_int_equal(ended_find_process(KILLED READY).signal, 0);
    assert_int_equal(ended_find_process("archive command was terminated by signal 9").signal, 0);
    assert_int_equal(ended_find_process("(PID 1) was terminated by signal 99999999999").signal, 0);
}

TEST(test_only_a_panic_of_the_last_server_blames_the_disk_space)
{
#define NO_SPACE "could not write to file \"pg_wal/xlogtemp.5\": No space left on device\n"
    assert_true(ended_lacks_space(READY "PANIC:  " NO_SPACE KILLED));
    assert_false(ended_lacks_space("PANIC:  " NO_SPACE READY KILLED));
    assert_false(ended_lacks_space(READY "PANIC:  stuck spinlock\nERROR:  " NO_SPACE));
}
