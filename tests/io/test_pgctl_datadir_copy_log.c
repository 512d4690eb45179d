#include "pgctl/datadir/files_copy_log_sys.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/text.h"
#include "tests/lib/test.h"

TEST(test_the_server_gets_an_absolute_path_or_none)
{
    static const struct files files = {.change_user = false};
    char dir[] = "/tmp/pgbaton-copy-log-XXXXXX";
    struct files_copy_log copy;
    struct err err;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    files_name_copy_log(&files, ".", "/bin/true", &copy);
    assert_int_equal(files_begin_copy_log(&files, &copy, &err), STATUS_OK);
    assert_int_equal(copy.inlet[0], '/');
    assert_true(text_ends_with(copy.inlet, "/log.in"));

    /* The guard of an older release does not know the option. */
    files_name_copy_log(&files, ".", "/bin/false", &copy);
    assert_int_equal(files_begin_copy_log(&files, &copy, &err), STATUS_IO);
    assert_non_null(strstr(err.text, "exited with status 1"));

    assert_int_equal(unlink("log.in"), 0);
    assert_int_equal(unlink("log.out"), 0);
    assert_int_equal(rmdir(dir), 0);
}

/* A writer that has to wait in the middle of a line lets other writers in. Here nobody reads the
 * log during the burst, and each write of the copier is a packet. */
TEST(test_a_burst_of_long_lines_goes_in_and_comes_out_whole)
{
    enum {
        LINES = 40,
        LINE_BYTES = 20000
    };
    static const struct files files = {.change_user = false};
    static char line[LINE_BYTES];
    static char got[2 * LINE_BYTES];
    const int own_log = dup(STDERR_FILENO);
    char dir[] = "/tmp/pgbaton-copy-log-XXXXXX";
    char program[TEST_PATH_SIZE];
    struct files_copy_log copy;
    enum status status;
    struct err err;
    int journal[2];
    int inlet;

    assert_non_null(mkdtemp(dir));
    assert_non_null(getenv("PGBATON_BUILD"));
    test_path(program, getenv("PGBATON_BUILD"), "pgbaton-guard");
    files_name_copy_log(&files, dir, program, &copy);
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, journal), 0);
    assert_int_equal(dup2(journal[1], STDERR_FILENO), STDERR_FILENO);
    status = files_begin_copy_log(&files, &copy, &err);
    assert_int_equal(dup2(own_log, STDERR_FILENO), STDERR_FILENO);
    test_ok(status, &err);
    assert_int_equal(close(own_log) | close(journal[1]), 0);

    memset(line, 'x', sizeof line);
    line[sizeof line - 1] = '\n';
    inlet = open(copy.inlet, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    for (int i = 0; i < LINES; i++) {
        assert_int_equal(write(inlet, line, sizeof line), sizeof line);
    }
    assert_int_equal(close(inlet), 0);
    for (int i = 0; i < LINES; i++) {
        assert_int_equal(read(journal[0], got, sizeof got), sizeof line);
        assert_memory_equal(got, line, sizeof line);
    }
    assert_int_equal(read(journal[0], got, sizeof got), 0);
    assert_int_equal(close(journal[0]), 0);
    test_dir_remove(dir);
}
