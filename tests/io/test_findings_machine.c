#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "findings/collect/certificate_gnutls.h"
#include "findings/collect/machine_sys.h"
#include "findings/collect/restore_sys.h"
#include "tests/lib/test.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

static bool is_read_only; /* Then no file system takes a new file. */

int open(const char *path, int flags, ...)
{
    mode_t mode = 0;

    if ((flags & O_TMPFILE) == O_TMPFILE && is_read_only) {
        errno = EROFS;
        return -1;
    }
    if ((flags & (O_CREAT | O_TMPFILE)) != 0) {
        va_list more;

        va_start(more, flags);
        mode = va_arg(more, mode_t);
        va_end(more);
    }
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

static void make_certificate(const char *path, int days)
{
    char command[2 * TEST_PATH_SIZE];

    (void)snprintf(
        command, sizeof command,
        "openssl req -x509 -newkey ed25519 -nodes -subj /CN=n1 -days %d -keyout %s.key "
        ">>%s 2>/dev/null",
        days, path, path);
    assert_int_equal(system(command), 0);
}

static void assert_days(uint64_t ends_ms, uint64_t days)
{
    const uint64_t wanted_ms = clock_wall_ms() + days * DAY_MS;

    assert_in_range(ends_ms, wanted_ms - DAY_MS, wanted_ms + DAY_MS);
}

TEST(test_a_file_ends_with_its_first_certificate_or_its_last_authority)
{
    char dir[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];

    test_dir_make(dir);
    test_path(path, dir, "chain.pem");
    assert_int_equal(certificate_ends(path, false), 0);
    make_certificate(path, 400);
    make_certificate(path, 30);
    assert_days(certificate_ends(path, false), 30);
    assert_days(certificate_ends(path, true), 400);
    assert_int_equal(certificate_ends("/proc/version", false), 0);
    test_dir_remove(dir);
}

static bool is_told_beside(const char *name)
{
    struct machine_places places = {.dir_count = 1, .dirs[0].setting = "postgresql.data_dir"};
    struct findings found;
    char dir[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];

    test_dir_make(dir);
    test_path(path, dir, name);
    assert_int_equal(mkdir(path, 0700), 0);
    test_path(path, dir, "ha");
    assert_int_equal(mkdir(path, 0700), 0);
    text_copy_cut(places.dirs[0].path, sizeof places.dirs[0].path, path);
    restore_collect(&places, &found);
    test_dir_remove(dir);
    return findings_find(&found, FINDING_RESTORE_KEEPS_DATA, &(struct finding){0});
}

TEST(test_what_setup_has_moved_aside_is_not_taken_for_data_of_a_restore)
{
    assert_true(is_told_beside("ha.undone-3"));
    assert_true(is_told_beside("ha.before-restore-12"));
    assert_false(is_told_beside("ha.undone-20270104-153632"));
}

TEST(test_a_machine_tells_each_disk_once)
{
    struct machine_places places = {
        .watchdog = "/nowhere/watchdog",
        .dir_count = 3,
        .dirs =
            {{"raft.data_dir", "/proc/1/not there yet", false},
                   {"postgresql.data_dir", "/", false},
                   {"pg_wal", "/not/there/yet", false}},
        .file_count = 1,
        .files = {{"raft.certfile", "/nowhere", false}              },
    };
    struct machine machine;

    machine_look(&places, &machine);
    assert_true(machine.is_known);
    assert_int_equal(machine.disk_count, 2);
    assert_string_equal(machine.disks[1].setting, "postgresql.data_dir");
    assert_in_range(machine.disks[1].free_bytes, 1, machine.disks[1].size_bytes);
    assert_int_equal(machine.certificate_count, 1);
    assert_int_equal(machine.certificates[0].ends_wall_ms, 0);
    assert_int_equal(machine.watchdog, MACHINE_WATCHDOG_MISSING);
    places.watchdog[0] = '\0';
    machine_look(&places, &machine);
    assert_int_equal(machine.watchdog, MACHINE_WATCHDOG_OFF);
}

TEST(test_a_disk_that_the_kernel_has_made_read_only_is_told)
{
    struct machine_places places = {.dir_count = 1, .dirs = {{"raft.data_dir", "/tmp", false}}};
    struct machine machine;

    machine_look(&places, &machine);
    assert_string_equal(machine.disks[0].error, "");
    is_read_only = true;
    machine_look(&places, &machine);
    assert_string_equal(machine.disks[0].error, "Read-only file system");
    text_copy_cut(places.dirs[0].path, sizeof places.dirs[0].path, "/not/there/yet");
    machine_look(&places, &machine);
    assert_string_equal(machine.disks[0].error, ""); /* It will not be made in "/". */
    is_read_only = false;
}

TEST(test_a_renewed_certificate_counts_when_its_user_has_read_it)
{
    const struct machine before = {
        .certificate_count = 2,
        .certificates = {{"raft.certfile", 1}, {MACHINE_SERVER_CERTIFICATE, 1}}
    };

    for (uint32_t reader = 0; reader < 2; reader++) {
        struct machine now = before;

        now.certificates[0].ends_wall_ms = now.certificates[1].ends_wall_ms = 9;
        machine_keep_in_use(&now, &before, reader == 0, reader == 1);
        assert_int_equal(now.certificates[reader].ends_wall_ms, 9);
        assert_int_equal(now.certificates[1 - reader].ends_wall_ms, 1);
    }
}
