#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/journal_sys.h"
#include "base/log_sys.h"
#include "tests/lib/test.h"

#define DEADLINE_MS 60000

static void assert_content(const char *path, const char *wanted)
{
    char data[512];
    struct err err;

    test_ok(file_read(path, data, sizeof data, NULL, &err), &err);
    assert_string_equal(data, wanted);
}

static void open_log(const char *dir)
{
    const struct log_settings settings = {.level = LOG_DEBUG, .format = "%(message)s", .dir = dir};
    struct err err;

    test_ok(log_sys_open(&settings, &err), &err);
    assert_true(log_sys_flush(DEADLINE_MS));
}

TEST(only_the_journal_gets_the_priority_of_a_line)
{
    const int saved = dup(STDERR_FILENO);
    char dir[TEST_PATH_SIZE];
    char journal[TEST_PATH_SIZE];
    char file[TEST_PATH_SIZE];
    char stream[48];
    struct stat info;
    int fd;

    test_dir_make(dir);
    test_path(journal, dir, "journal");
    test_path(file, dir, "pgbaton.log");
    fd = open(journal, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(fstat(fd, &info), 0);
    (void)snprintf(
        stream, sizeof stream, "%ju:%ju", (uintmax_t)info.st_dev, (uintmax_t)info.st_ino);
    assert_int_equal(setenv("JOURNAL_STREAM", stream, 1), 0);
    assert_false(journal_reads_stderr()); /* The variable is inherited, and the stream is not. */

    assert_int_equal(dup2(fd, STDERR_FILENO), STDERR_FILENO);
    log_set_journal(journal_reads_stderr());
    log_error("before the settings are read");
    open_log(NULL);
    log_debug("a");
    log_info("b");
    log_warning("c");
    log_error("<7>d");
    log_critical("e");
    assert_true(log_sys_flush(DEADLINE_MS));
    open_log(dir);
    log_warning("<1>in a file");
    assert_true(log_sys_flush(DEADLINE_MS));
    assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);

    assert_content(
        journal, "<3>ERROR: before the settings are read\n<7>a\n<6>b\n<4>c\n<3><7>d\n<2>e\n");
    assert_content(file, "<1>in a file\n");
    assert_int_equal(close(fd), 0);
    assert_int_equal(close(saved), 0);
    test_dir_remove(dir);
}
