/*
 * The old files of a data directory and the files of its node, while a clone replaces it. The
 * daemon dies before each single change on the disk in turn, and the next one has to find a whole
 * database.
 */
#include <fcntl.h>
#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_old_sys.h"
#include "pgctl/datadir/files_own_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_verify_sys.h"
#include "tests/lib/test.h"

#define DIED       42
#define STEPS_MAX  1000
#define SPACE      "space/PG_15_202209061"
#define LARGE_SIZE (8 << 20)

static int changes_left; /* The process dies when this reaches 0 from above. */

static void count_change(void)
{
    if (changes_left > 0 && --changes_left == 0) {
        _exit(DIED);
    }
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library has its own. */
int rename(const char *from, const char *to)
{
    count_change();
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int unlink(const char *path)
{
    count_change();
    return unlinkat(AT_FDCWD, path, 0);
}

int mkdir(const char *path, mode_t mode)
{
    count_change();
    return mkdirat(AT_FDCWD, path, mode);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

struct world {
    char dir[TEST_PATH_SIZE];
    struct files files;
    struct files_plan plan;
    struct err err;
};

static struct world world;

#define OK(call) test_ok(call, &world.err)

/* Valid until the fourth call after this one. */
static const char *at(const char *name)
{
    static char paths[4][TEST_PATH_SIZE];
    static size_t count;
    char *path = paths[count++ % ARRAY_SIZE(paths)];

    test_path(path, world.dir, name);
    return path;
}

static void put_bytes(const char *name, const void *bytes, size_t size)
{
    char dir[FILES_PATH_SIZE];

    files_dir_of(at(name), dir);
    files_act_begin(&world.files);
    OK(file_make_dirs(dir, 0700, &world.err));
    OK(file_replace(at(name), bytes, size, 0600, &world.err));
    files_act_end(&world.files);
}

static void put(const char *name, const char *text)
{
    put_bytes(name, text, strlen(text));
}

static void expect(const char *name, const char *expected)
{
    char text[64];

    OK(file_read(at(name), text, sizeof text, NULL, &world.err));
    assert_string_equal(text, expected);
}

static void put_link(const char *name, const char *target)
{
    files_act_begin(&world.files);
    assert_int_equal(symlink(target, at(name)), 0);
    files_act_end(&world.files);
}

/* As pg_basebackup does if `new` is FILES_NEW_NAME, and a command of the user's if it is ".". */
static void put_database(const char *new, const char *word)
{
    static const uint32_t control[2048] = {1, 2, 1300, 202209061};
    const char *const files[][3] = {
        {"data",  "PG_VERSION",               "15\n"                          },
        {"data",  "base/rows",                word                            },
        {"data",  "pg_tblspc/.keep",          ""                              },
        {"wal",   "000000010000000000000001", word                            },
        {"space", "PG_15_202209061/rows",     word                            },
        {"data",  "server.crt",               word                            },
        {"data",  "tls/key",                  word                            },
        {"data",  "engine/rows",              word                            },
        {"data",  "conf.d/tls.conf",          "ssl_key_file = 'tls/key'"      },
        {"data",  "pg_hba.conf",              "include_dir \\\n\"hba.d\""     },
        {"data",  "hba.d/a.conf",             "host all @roles/admins all md5"},
        {"data",  "roles/admins",             word                            },
        {"data",  "postgresql.conf",          "include_dir 'conf.d'"          },
    };
    const char *const end = text_equal(new, ".") ? "" : "/" FILES_NEW_NAME;
    char name[96];
    char target[96];

    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        (void)snprintf(name, sizeof name, "%s/%s/%s", files[i][0], new, files[i][1]);
        put(name, files[i][2]);
    }
    (void)snprintf(name, sizeof name, "data/%s/pg_wal", new);
    (void)snprintf(target, sizeof target, "wal%s", end);
    put_link(name, at(target));
    (void)snprintf(name, sizeof name, "data/%s/pg_tblspc/1", new);
    (void)snprintf(target, sizeof target, "space%s", end);
    put_link(name, at(target));
    (void)snprintf(name, sizeof name, "data/%s/global/pg_control", new);
    put_bytes(name, control, sizeof control);
}

static void make_volume(const char *path, const char *size)
{
    char options[96];

    (void)snprintf(
        options, sizeof options, "mode=700,uid=%u,size=%s", (unsigned)world.files.user.uid, size);
    OK(file_make_dirs(path, 0700, &world.err));
    assert_int_equal(mount("none", path, "tmpfs", 0, options), 0);
}

/* With `has_mounts` the data directory and both places elsewhere are mount points. */
static void make_node(bool has_mounts)
{
    world.plan = (struct files_plan){.tablespace_count = 0};
    make_volume(world.dir, "200m");
    if (has_mounts) {
        make_volume(at("data"), "12m");
        make_volume(at("wal"), "64m");
        make_volume(at("space"), "12m");
    }
    put_database(".", "old");
    put("data/log/monday", "ours");
    put("data/notes/first", "ours");
    put("space/PG_14_202107181/rows", "another server");
    assert_int_equal(chmod(world.files.data_dir, 0750), 0);
    OK(files_keep_places(&world.files, &world.err));
}

static void end_node(void)
{
    assert_int_equal(umount2(world.dir, MNT_DETACH), 0);
}

static void set_up(void)
{
    const struct passwd *user = getpwnam("postgres");
    struct files *files = &world.files;

    assert_non_null(user);
    *files = (struct files){.change_user = true, .base_name = "postgresql"};
    files->user.uid = user->pw_uid;
    files->user.gid = user->pw_gid;
    test_dir_make(world.dir);
    text_copy_cut(files->data_dir, sizeof files->data_dir, at("data"));
    text_copy_cut(files->config_dir, sizeof files->config_dir, at("data"));
    text_copy_cut(files->marker_path, sizeof files->marker_path, at("partial"));
    text_copy_cut(files->places_path, sizeof files->places_path, at("places"));
    text_copy_cut(files->volume_path, sizeof files->volume_path, at("volume"));
}

static void tear_down(void)
{
    (void)umount2(world.dir, MNT_DETACH); /* A test has failed, or it is not mounted. */
    test_dir_remove(world.dir);
}

AROUND_EACH_TEST(set_up, tear_down);

/* --- What the daemon does. --- */

static void begin_clone(void)
{
    OK(files_stash_own(&world.files, "", true, &world.err));
    OK(files_keep_old(&world.files, &world.plan, false, &world.err));
    OK(files_wipe(&world.files, &world.plan, &world.err));
    OK(files_lend_own(&world.files, &world.err));
    put_database(FILES_NEW_NAME, "new");
    put("data/" FILES_NEW_NAME "/log/tuesday", "theirs");
    OK(files_settle(&world.files, &world.err));
}

static void clone_well(void)
{
    begin_clone();
    OK(files_clear_partial(&world.files, &world.err));
    OK(files_drop_old(&world.files, &world.err));
    OK(files_return_own(&world.files, &world.err));
}

static void restore(void)
{
    OK(files_put_back_old(&world.files, false, &world.err));
    OK(files_return_own(&world.files, &world.err));
}

static void clone_in_vain(void)
{
    begin_clone();
    restore();
}

/* True if it came to its end. */
static bool run_until(void (*work)(void), int changes)
{
    const pid_t child = fork();
    int how = 0;

    if (child == 0) {
        (void)setenv("CMOCKA_TEST_ABORT", "1", 1);
        changes_left = changes;
        work();
        _exit(0);
    }
    assert_int_equal(waitpid(child, &how, 0), child);
    assert_true(WIFEXITED(how));
    return WEXITSTATUS(how) != DIED;
}

/* Returns whether the database is the new one. */
static bool expect_whole(void)
{
    struct files_look look;
    char word[8];

    files_look_at(&world.files, &look);
    assert_int_equal(look.data, PG_DATA_VALID);
    OK(file_read(at("data/base/rows"), word, sizeof word, NULL, &world.err));
    expect("data/pg_wal/000000010000000000000001", word);
    expect("data/pg_tblspc/1/PG_15_202209061/rows", word);
    expect("data/engine/rows", word);
    expect("data/server.crt", "old");
    expect("data/tls/key", "old");
    expect("data/roles/admins", "old");
    expect("data/log/monday", "ours");
    expect("data/notes/first", "ours");
    expect("space/PG_14_202107181/rows", "another server");
    assert_false(file_exists(at("data/log/tuesday")));
    assert_false(file_exists(at("wal/" FILES_NEW_NAME)));
    assert_false(file_exists(at("space/" FILES_NEW_NAME)));
    return text_equal(word, "new");
}

static void expect_tidy(void)
{
    static const char *const names[] = {
        "data.pgbaton-old", "wal.pgbaton-old", "space.pgbaton-old", "data.pgbaton-own",
        "data/pgbaton.old", "wal/pgbaton.old", "space/pgbaton.old", "own",
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        assert_false(file_exists(at(names[i])));
    }
}

static void die_at_each_step(void (*work)(void), bool has_mounts, bool brings_new)
{
    bool has_ended = false;

    for (int step = 1; !has_ended; step++) {
        assert_true(step < STEPS_MAX);
        make_node(has_mounts);
        has_ended = run_until(work, step);
        if (has_ended) {
            assert_true(step > 50);
            assert_int_equal(expect_whole(), brings_new);
            expect_tidy();
        } else {
            restore();
            assert_true(!expect_whole() || brings_new);
        }
        end_node();
    }
}

/* --- Tests. --- */

TEST(test_a_crash_during_a_clone_leaves_the_old_or_the_new_database)
{
    die_at_each_step(clone_well, false, true);
    die_at_each_step(clone_well, true, true);
}

TEST(test_a_crash_on_the_way_back_leaves_the_old_database)
{
    die_at_each_step(clone_in_vain, false, false);
    die_at_each_step(clone_in_vain, true, false);
}

static enum status refuse_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)name;
    (void)context;
    return ERR(err, INVALID, "\"%s\" is there", path);
}

TEST(test_a_command_finds_empty_folders_and_may_remove_them)
{
    struct stat info;

    make_node(false);
    OK(files_stash_own(&world.files, "", true, &world.err));
    OK(files_keep_old(&world.files, &world.plan, true, &world.err));
    OK(files_each(at("data"), refuse_entry, NULL, &world.err));
    OK(files_each(at("wal"), refuse_entry, NULL, &world.err));
    assert_false(file_exists(at(SPACE)));
    OK(file_remove_tree(at("data"), &world.err));
    OK(file_remove_tree(at("wal"), &world.err));
    restore();
    assert_false(expect_whole());
    assert_int_equal(stat(at("data"), &info), 0);
    assert_int_equal(info.st_mode & 0777, 0750);
}

TEST(test_a_mount_point_cannot_be_emptied_for_a_command)
{
    make_node(true);
    assert_int_equal(files_keep_old(&world.files, &world.plan, true, &world.err), STATUS_REFUSED);
    assert_false(expect_whole());
    expect_tidy();
}

TEST(test_a_command_that_keeps_data_works_on_a_copy)
{
    atomic_bool is_cancelled = true;

    make_node(false);
    OK(files_keep_old(&world.files, &world.plan, true, &world.err));
    assert_int_equal(files_lend_old(&world.files, &is_cancelled, &world.err), STATUS_REFUSED);
    is_cancelled = false;
    OK(files_lend_old(&world.files, &is_cancelled, &world.err));
    expect("data/pg_tblspc/1/PG_15_202209061/rows", "old");
    assert_int_equal(truncate(at("data/base/rows"), 0), 0);
    assert_int_equal(truncate(at(SPACE "/rows"), 0), 0);
    restore();
    assert_false(expect_whole());
    expect(SPACE "/rows", "old");
}

TEST(test_each_volume_needs_room_for_its_own_part)
{
    static char large[LARGE_SIZE];
    struct files_room room;

    make_node(true);
    put_bytes("wal/000000010000000000000002", large, sizeof large);
    OK(files_check_room(&world.files, &world.plan, &room, &world.err));
    put_bytes(SPACE "/more", large, sizeof large);
    assert_int_equal(files_check_room(&world.files, &world.plan, &room, &world.err), STATUS_FULL);
    assert_string_equal(room.dir, at("space"));
    assert_false(files_has_room(&room));
    OK(file_remove(at(SPACE "/more"), &world.err));
    assert_true(files_has_room(&room));
}

TEST(test_old_files_wait_for_a_volume_that_is_not_mounted)
{
    make_node(true);
    begin_clone();
    OK(file_make_dirs(at("away"), 0700, &world.err));
    assert_int_equal(mount(at("space"), at("away"), "", MS_MOVE, NULL), 0);
    assert_int_equal(files_put_back_old(&world.files, false, &world.err), STATUS_INVALID);
    assert_int_equal(mount(at("away"), at("space"), "", MS_MOVE, NULL), 0);
    restore();
    assert_false(expect_whole());
}

TEST(test_a_database_that_somebody_has_put_there_meanwhile_stays)
{
    make_node(false);
    OK(files_keep_old(&world.files, &world.plan, true, &world.err));
    assert_int_equal(rename(at("data"), at("half")), 0);
    put_database(".", "restored");
    restore();
    expect("data/base/rows", "restored");
    expect("data.pgbaton-old/files/base/rows", "old");
}

TEST(test_what_a_rewind_has_left_half_done_comes_back_as_that)
{
    struct files_look look;

    make_node(false);
    OK(files_set_partial(&world.files, &world.err));
    clone_in_vain();
    expect("data/base/rows", "old");
    files_look_at(&world.files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);
}

TEST(test_a_data_directory_that_was_moved_away_gets_its_other_parts_back)
{
    make_node(false);
    assert_int_equal(rename(at("data"), at("saved")), 0);
    OK(files_make_dir(&world.files, &world.err));
    clone_in_vain();
    expect("saved/pg_wal/000000010000000000000001", "old");
    expect("saved/pg_tblspc/1/PG_15_202209061/rows", "old");
}

TEST(test_wal_in_a_directory_of_the_data_directory_is_not_the_nodes)
{
    make_node(false);
    put("data/notes/000000010000000000000001", "old");
    OK(file_remove(at("data/pg_wal"), &world.err));
    put_link("data/pg_wal", at("data/notes"));
    OK(files_stash_own(&world.files, "/notes/x", true, &world.err));
    assert_false(file_exists(at("data/server.crt")));
    expect("data/pg_wal/000000010000000000000001", "old");
}

TEST(test_a_link_is_lent_as_a_file_and_comes_back_as_a_link)
{
    struct stat info;

    make_node(false);
    put("etc/key", "secret");
    put_link("data/server.key", "../etc/key");
    OK(files_stash_own(&world.files, "", true, &world.err));
    OK(files_lend_own(&world.files, &world.err));
    expect("data/server.key", "secret");
    assert_int_equal(truncate(at("data/server.key"), 0), 0); /* As pg_rewind does. */
    restore();
    expect("data/server.key", "secret");
    assert_int_equal(lstat(at("data/server.key"), &info), 0);
    assert_true(S_ISLNK(info.st_mode));
}

TEST_WITH(test_only_root_can_make_the_volumes_of_these_tests, NULL, NULL)
{
    skip();
}

/* --- Places that lie inside each other. --- */

#define INNER      "data/inner"
#define INNER_ROWS "data/pg_tblspc/2/PG_15_202209061/rows"

/* As pg_basebackup copies a tablespace in the data directory. */
static void copy_with_inner_tablespace(void)
{
    OK(files_keep_old(&world.files, &world.plan, false, &world.err));
    OK(files_wipe(&world.files, &world.plan, &world.err));
    OK(files_lend_own(&world.files, &world.err));
    put_database(FILES_NEW_NAME, "new");
    put("data/" FILES_NEW_NAME "/inner/beside", "new");
    put(INNER "/" FILES_NEW_NAME "/PG_15_202209061/rows", "new");
    put_link("data/" FILES_NEW_NAME "/pg_tblspc/2", at(INNER "/" FILES_NEW_NAME));
    OK(files_settle(&world.files, &world.err));
}

/* The node has not replayed CREATE TABLESPACE yet, so the folder passes for one of its own. */
TEST(test_nothing_replaces_a_tablespace_in_the_data_directory)
{
    make_node(false);
    put(INNER "/note", "ours");
    OK(files_stash_own(&world.files, "default_tablespace = 'inner'", true, &world.err));
    copy_with_inner_tablespace();
    expect(INNER_ROWS, "new");
    expect(INNER "/beside", "new");
    OK(files_clear_partial(&world.files, &world.err));
    OK(files_drop_old(&world.files, &world.err));
    OK(files_return_own(&world.files, &world.err));
    assert_true(expect_whole());
    expect(INNER_ROWS, "new");
    expect(INNER ".pgbaton-own/note", "ours");
    end_node();
}

static void expect_refusal(const char *words)
{
    assert_int_equal(files_check_wipe(&world.files, &world.plan, &world.err), STATUS_INVALID);
    assert_non_null(strstr(world.err.text, words));
}

TEST(test_no_clone_empties_the_place_of_the_store_or_of_the_data_directory)
{
    static const char *const stores[] = {"wal/raft", "data/raft", SPACE "/raft"};

    make_node(false);
    text_copy_cut(world.files.marker_path, sizeof world.files.marker_path, at("store/partial"));
    for (size_t i = 0; i < ARRAY_SIZE(stores); i++) {
        OK(file_make_dirs(at(stores[i]), 0700, &world.err));
        put_link("store", at(stores[i]));
        expect_refusal("raft.data_dir is inside");
        assert_int_equal(files_wipe(&world.files, &world.plan, &world.err), STATUS_INVALID);
        assert_int_equal(unlink(at("store")), 0);
    }
    text_copy_cut(world.files.marker_path, sizeof world.files.marker_path, "/elsewhere/partial");
    text_copy_cut(world.plan.wal_dir, sizeof world.plan.wal_dir, world.dir);
    expect_refusal("postgresql.data_dir is inside");
    assert_false(expect_whole());
    end_node();
}

TEST(test_a_volume_inside_is_found_before_the_old_files_go)
{
    static const char *const volumes[] = {"data/base/fast", "wal/archive"};

    make_node(true);
    OK(files_check_wipe(&world.files, &world.plan, &world.err));
    for (size_t i = 0; i < ARRAY_SIZE(volumes); i++) {
        make_volume(at(volumes[i]), "1m");
        expect_refusal(volumes[i]);
        assert_int_equal(umount(at(volumes[i])), 0);
    }
    end_node();
}

TEST(test_a_copy_that_lacks_a_file_or_a_tablespace_is_not_whole)
{
    make_node(false);
    OK(files_verify_copy(&world.files, true, 0, &world.err));
    put("data/backup_manifest",
        "{ \"PostgreSQL-Backup-Manifest-Version\": 1,\n\"Files\": [\n"
        "{ \"Path\": \"postgresql.auto.conf\", \"Size\": 88, \"Last-Modified\": \"\" },\n"
        "{ \"Path\": \"pg_tblspc/1/PG_15_202209061/rows\", \"Size\": 3, \"Checksum\": \"\" "
        "}\n],\n");
    OK(files_verify_copy(&world.files, true, 0, &world.err));
    put(SPACE "/rows", "ol");
    assert_int_equal(files_verify_copy(&world.files, true, 0, &world.err), STATUS_CORRUPT);
    OK(file_remove(at(SPACE "/rows"), &world.err));
    assert_int_equal(files_verify_copy(&world.files, true, 0, &world.err), STATUS_CORRUPT);
    OK(files_verify_copy(
        &world.files, false, 0, &world.err)); /* Its manifest may be an older one. */
    OK(file_remove_tree(at(SPACE), &world.err));
    assert_int_equal(files_verify_copy(&world.files, false, 0, &world.err), STATUS_CORRUPT);
    OK(files_verify_copy(&world.files, false, files_tablespace_bit("1"), &world.err));
    end_node();
}

/* The sandbox of a service mounts directories on themselves, and the next start may have none. */
TEST(test_a_bind_mount_is_a_volume_if_it_brings_another_directory)
{
    static const char *const sources[] = {"data", "disk"};
    struct files_look look;

    for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
        make_node(false);
        OK(file_rename(at("data"), at(sources[i]), &world.err));
        OK(file_make_dirs(at("data"), 0700, &world.err));
        assert_int_equal(mount(at(sources[i]), at("data"), NULL, MS_BIND, NULL), 0);
        OK(files_keep_places(&world.files, &world.err));
        assert_int_equal(umount(at("data")), 0);
        OK(file_remove_tree(at("data"), &world.err));
        files_look_at(&world.files, &look);
        assert_int_equal(look.lost, i == 0 ? PG_LOST_NOTHING : PG_LOST_DISK);
        end_node();
    }
}

int main(void)
{
    static const char without_root[] = "test_only_root_can_make_the_volumes_of_these_tests";

    if (unshare(CLONE_NEWNS) == 0 && mount("none", "/", "", MS_REC | MS_PRIVATE, NULL) == 0) {
        cmocka_set_skip_filter(without_root);
    } else if (setenv("TEST_ONLY", without_root, 1) == -1) {
        return EXIT_FAILURE;
    }
    return test_run_all();
}
