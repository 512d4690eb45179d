#include "pgfiles/postmaster_pid.h"

#include <limits.h>
#include <string.h>

#include "tests/lib/test.h"

#define HEAD  "4711\n/srv/my data\n1700000000\n5433\n"
#define TAIL  "\n127.0.0.1\n  5432001     32768\n"
#define WHOLE HEAD "/run/postgresql" TAIL "ready   \n"

static void assert_line(struct postmaster_line line, const char *expected)
{
    assert_int_equal(line.length, strlen(expected));
    assert_true(text_starts_with(line.start, expected));
}

TEST(test_each_line_is_read)
{
    const struct postmaster_pid file = postmaster_pid_parse(WHOLE);

    assert_int_equal(file.pid, 4711);
    assert_false(file.is_single);
    assert_line(file.data_dir, "/srv/my data");
    assert_int_equal(file.start_wall_ms, 1700000000000);
    assert_int_equal(file.port, 5433);
    assert_line(file.socket_dir, "/run/postgresql");
    assert_line(file.address, "127.0.0.1");
    assert_int_equal(file.state, POSTMASTER_READY);
    assert_int_equal(postmaster_pid_parse(HEAD TAIL "standby \n").state, POSTMASTER_STANDBY);
    assert_int_equal(postmaster_pid_parse(HEAD TAIL "stopping\n").state, POSTMASTER_STOPPING);
    assert_int_equal(postmaster_pid_parse(HEAD TAIL "starting\n").state, POSTMASTER_STARTING);
}

TEST(test_a_file_that_is_cut_short_is_that_of_a_starting_server)
{
    char text[] = WHOLE;
    struct postmaster_pid file;

    for (size_t size = sizeof text - sizeof "   \n"; size > 0; size--) {
        text[size - 1] = '\0';
        file = postmaster_pid_parse(text);
        assert_int_equal(file.state, POSTMASTER_STARTING);
        assert_false(file.has_relative_socket);
    }
    assert_int_equal(file.pid, 0);
    assert_int_equal(file.port, 0);
    assert_line(file.data_dir, "");
    assert_int_equal(postmaster_pid_parse("1\nready\n").state, POSTMASTER_STARTING);
    assert_int_equal(postmaster_pid_parse("1\n/d\n\n5432\n").start_wall_ms, 0);
}

TEST(test_the_pid_is_never_negative_and_does_not_wrap_around)
{
    assert_int_equal(postmaster_pid_parse("-4711\n").pid, 4711);
    assert_true(postmaster_pid_parse("-4711\n").is_single);
    assert_int_equal(postmaster_pid_parse("4294967298\n").pid, INT_MAX);
    assert_int_equal(postmaster_pid_parse("-99999999999999999999\n").pid, INT_MAX);
    assert_int_equal(postmaster_pid_parse("rubbish\n").pid, 0);
}

TEST(test_a_relative_socket_begins_in_the_data_directory)
{
    static const char *const cases[][2] = {
        {HEAD "." TAIL,     "/data/."},
        {HEAD "/tmp" TAIL,  "/tmp"   },
        {HEAD "@name" TAIL, "@name"  },
        {HEAD TAIL,         ""       },
        {"",                ""       },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct postmaster_pid file = postmaster_pid_parse(cases[i][0]);
        char bytes[64];
        struct text out;

        text_init(&out, bytes, sizeof bytes);
        postmaster_pid_add_socket_dir(&file, "/data", &out);
        assert_string_equal(bytes, cases[i][1]);
    }
}

TEST(test_a_copy_differs_only_in_the_socket)
{
    static const char *const cases[][2] = {
        {HEAD "." TAIL "ready   \n", WHOLE                 },
        {HEAD ".",                   HEAD "/run/postgresql"},
        {"4711\n",                   "4711\n"              },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char bytes[256];
        struct text out;

        text_init(&out, bytes, sizeof bytes);
        postmaster_pid_replace_socket_dir(cases[i][0], "/run/postgresql", &out);
        assert_string_equal(bytes, cases[i][1]);
    }
}
