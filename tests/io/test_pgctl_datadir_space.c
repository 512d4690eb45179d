/* The sizes of a data directory, its reserve files, and a delay in its settings, on real volumes.
 */
#include "pgctl/datadir/files_space_sys.h"

#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "pgctl/datadir/files_ballast_sys.h"
#include "tests/lib/test.h"

#define KB      (UINT64_C(1) << 10)
#define MB      (UINT64_C(1) << 20)
#define SEGMENT MB
#define RESERVE "data.pgbaton-reserve"

static char top[] = "/tmp/pgbaton-space-XXXXXX";
static struct files files;
static struct err err;

/* Two results may be in use at once. */
static const char *at(const char *name)
{
    static char paths[2][FILES_PATH_SIZE];
    static size_t turn;

    turn ^= 1;
    path_print(paths[turn], FILES_PATH_SIZE, "%s/%s", top, name);
    return paths[turn];
}

static void make_dir(const char *name)
{
    assert_int_equal(mkdir(at(name), 0700), 0);
}

static void make_volume(const char *name, const char *options)
{
    make_dir(name);
    assert_int_equal(mount("none", at(name), "tmpfs", 0, options), 0);
}

static void make_file(const char *name, uint64_t bytes)
{
    const int fd = open(at(name), O_WRONLY | O_CREAT, 0600);

    assert_int_equal(fallocate(fd, 0, 0, (off_t)bytes), 0);
    assert_int_equal(close(fd), 0);
}

static void write_text(const char *name, const char *text)
{
    assert_int_equal(file_replace(at(name), text, strlen(text), 0600, &err), STATUS_OK);
}

static uint64_t size_of(const char *name)
{
    struct stat info;

    return stat(at(name), &info) == 0 ? (uint64_t)info.st_blocks * 512 : 0;
}

static uint64_t free_bytes(const char *name)
{
    struct statvfs volume;

    assert_int_equal(statvfs(at(name), &volume), 0);
    return (uint64_t)volume.f_bavail * volume.f_frsize;
}

static void resize(uint64_t mebibytes)
{
    char options[32];

    text_print(options, sizeof options, "size=%llum", (unsigned long long)mebibytes);
    assert_int_equal(mount("none", top, "tmpfs", MS_REMOUNT, options), 0);
}

/* The mounts end with this process. */
static void begin(void)
{
    if (unshare(CLONE_NEWNS) == -1 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1) {
        skip(); /* Only root may. */
    }
    assert_int_equal(mount("none", top, "tmpfs", 0, "size=500m"), 0);
    files = (struct files){.base_name = "postgresql"};
    text_copy_cut(files.data_dir, sizeof files.data_dir, at("data"));
    text_copy_cut(files.config_dir, sizeof files.config_dir, at("data"));
    make_dir("data");
    make_dir("data/base");
    make_dir("data/pg_wal");
    make_dir("data/pg_tblspc");
    write_text("data/PG_VERSION", "15\n");
}

static void tear_down(void)
{
    (void)umount2(top, MNT_DETACH); /* A test that was skipped has no mount. */
}

AROUND_EACH_TEST(NULL, tear_down);

static void keep(void)
{
    assert_int_equal(files_keep_ballast(&files, SEGMENT, &err), STATUS_OK);
}

static void make_top(void)
{
    assert_non_null(mkdtemp(top));
}

static void remove_top(void)
{
    assert_int_equal(rmdir(top), 0);
}

AROUND_ALL_TESTS(make_top, remove_top);

TEST(test_the_reserve_has_a_hundredth_of_the_volume_and_nine_segments_at_most)
{
    begin();
    resize(90);
    keep();
    assert_int_equal(size_of(RESERVE), 0);
    resize(500);
    keep();
    assert_int_equal(size_of(RESERVE), 5 * MB);
    resize(5000);
    keep();
    assert_int_equal(size_of(RESERVE), 9 * MB);
}

TEST(test_it_is_released_in_parts_on_a_full_disk_and_made_again)
{
    begin();
    keep();
    files_release_ballast(&files, SEGMENT);
    assert_int_equal(size_of(RESERVE), 5 * MB);
    assert_false(files_has_just_released_ballast(&files, SEGMENT));
    resize(6);
    files_release_ballast(&files, SEGMENT);
    assert_true(files_has_just_released_ballast(&files, SEGMENT));
    files_release_ballast(&files, SEGMENT);
    assert_int_equal(size_of(RESERVE), 2 * MB);
    resize(300);
    make_file("filler", 285 * MB);
    keep();
    assert_int_equal(size_of(RESERVE), 2 * MB);
    assert_int_equal(unlink(at("filler")), 0);
    keep();
    assert_int_equal(size_of(RESERVE), 3 * MB);
}

static void move_wal(const char *options)
{
    make_volume("fast", options);
    make_dir("fast/wal");
    assert_int_equal(rmdir(at("data/pg_wal")), 0);
    assert_int_equal(symlink(at("fast/wal"), at("data/pg_wal")), 0);
}

TEST(test_a_volume_for_wal_gets_its_own_reserve)
{
    begin();
    move_wal("size=200m");
    keep();
    assert_int_equal(size_of(RESERVE), 5 * MB);
    assert_int_equal(size_of("fast/wal.pgbaton-reserve"), 2 * MB);
}

TEST(test_a_mount_point_gets_none)
{
    begin();
    assert_int_equal(mount("none", at("data"), "tmpfs", 0, "size=500m"), 0);
    make_dir("data/pg_wal");
    keep();
    assert_int_equal(size_of(RESERVE), 0);
}

TEST(test_a_link_in_its_place_is_not_followed)
{
    begin();
    make_file("precious", 4 * MB);
    assert_int_equal(symlink(at("precious"), at(RESERVE)), 0);
    assert_int_not_equal(files_keep_ballast(&files, SEGMENT, &err), STATUS_OK);
    resize(5);
    files_release_ballast(&files, SEGMENT);
    assert_int_equal(size_of("precious"), 4 * MB);
}

static struct pg_space measure(void)
{
    struct pg_space space = {.is_full = false};

    assert_int_equal(files_measure_space(&files, SEGMENT, &space, &err), STATUS_OK);
    return space;
}

TEST(test_a_clone_frees_tables_and_wal_but_no_logs)
{
    struct pg_space space;

    begin();
    make_dir("data/base/pgsql_tmp");
    make_dir("data/log");
    make_dir("data/pg_wal/archive_status");
    make_file("data/base/1", 8 * MB);
    make_file("data/base/pgsql_tmp/sort", 4 * MB);
    make_file("data/log/today", 2 * MB);
    make_file("data/pg_wal/segment", MB);
    write_text("data/pg_wal/archive_status/segment.ready", "");
    space = measure();
    assert_int_equal(space.sizes.bytes[SIZE_TABLES], 8 * MB);
    assert_int_equal(space.sizes.bytes[SIZE_TEMPORARY], 4 * MB);
    assert_int_equal(space.sizes.bytes[SIZE_LOGS], 2 * MB);
    assert_int_equal(space.sizes.bytes[SIZE_WAL], MB);
    assert_int_equal(space.sizes.bytes[SIZE_QUEUE], MB);
    assert_in_range(space.size.data_bytes, 10 * MB, 10 * MB + 64 * KB);
    assert_int_equal(space.room.data_bytes, free_bytes("data") + 13 * MB - 4 * SEGMENT);
    assert_true(space.room.has_tablespace_beside_data);
}

static bool is_below_ten_mb(uint64_t bytes, uint64_t size_bytes)
{
    (void)size_bytes;
    return bytes < 10 * MB;
}

TEST(test_a_tablespace_counts_for_its_own_volume)
{
    struct pg_space space;

    begin();
    make_volume("space", "size=20m");
    make_dir("space/PG_15_1");
    make_dir("space/PG_13_1");
    assert_int_equal(symlink(at("space"), at("data/pg_tblspc/16384")), 0);
    make_file("space/PG_15_1/1", 8 * MB);
    assert_false(files_has_low_volume(&files, is_below_ten_mb));
    make_file("space/PG_13_1/1", 5 * MB);
    assert_true(files_has_low_volume(&files, is_below_ten_mb));
    space = measure();
    assert_int_equal(space.size.tablespace_bytes, 8 * MB);
    assert_int_equal(space.room.tablespace_bytes, 15 * MB);
    assert_false(space.room.has_tablespace_beside_data);
}

TEST(test_no_clone_fits_if_its_wal_does_not)
{
    begin();
    move_wal("size=3m");
    assert_int_equal(measure().room.data_bytes, 0);
}

TEST(test_a_delay_is_found_in_any_file_of_the_settings)
{
    begin();
    make_dir("data/conf.d");
    write_text("data/postgresql.conf", "include 'base.conf'\ninclude_if_exists 'none'\n");
    write_text("data/base.conf", "include_dir 'conf.d'\nrecovery_min_apply_delay = '0ms'\n");
    write_text("data/conf.d/a.conf", "# recovery_min_apply_delay = 1h\n");
    assert_false(files_may_delay_replay(&files));
    write_text("data/conf.d/a.conf", "Recovery_Min_Apply_Delay = 1h\n");
    assert_true(files_may_delay_replay(&files));
    write_text("data/conf.d/a.conf", "include 'a.conf'\n");
    assert_true(files_may_delay_replay(&files));
    write_text("data/conf.d/a.conf", "");
    write_text("data/postgresql.auto.conf", "recovery_min_apply_delay = '5min'\n");
    assert_true(files_may_delay_replay(&files));
}
