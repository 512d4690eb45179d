/*
 * The files in a data directory, as PostgreSQL's user where the test is root.
 */
#include "pgctl/datadir/files_sys.h"

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/datadir/files_layout_sys.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/datadir/files_log_sys.h"
#include "pgctl/datadir/files_lost_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/format/settings.h"
#include "pgctl/record.h"
#include "tests/lib/test.h"

#define GENERATED SETTINGS_BANNER "include 'postgresql.base.conf'\n"

static ino_t unsynced_inode; /* It becomes 0 when that file is synced. */

int fsync(int fd)
{
    struct stat about;

    if (fstat(fd, &about) == 0 && about.st_ino == unsynced_inode) {
        unsynced_inode = 0;
    }
    return (int)syscall(SYS_fsync, fd);
}

static bool is_disk_failing; /* Then no directory can be read. */

struct dirent *readdir(DIR *dir)
{
    static __typeof__(&readdir) real;

    if (real == NULL) {
        void *symbol = dlsym(RTLD_NEXT, "readdir");

        memcpy(&real, &symbol, sizeof real); /* C does not turn it into a function's pointer. */
    }
    if (is_disk_failing) {
        errno = EIO;
        return NULL;
    }
    return real(dir);
}

struct world {
    char dir[TEST_PATH_SIZE]; /* Of PostgreSQL's user. */
    struct files files;
    struct files_plan plan;
    struct err err;
};

static void give(const struct world *world, const char *path)
{
    assert_int_equal(lchown(path, world->files.user.uid, world->files.user.gid), 0);
}

static void set_up(void)
{
    static struct world world;
    const struct passwd *user = geteuid() == 0 ? getpwnam("postgres") : getpwuid(geteuid());
    struct files *files = &world.files;

    assert_non_null(user);
    world = (struct world){.files = {.change_user = geteuid() == 0}};
    files->user.uid = user->pw_uid;
    files->user.gid = user->pw_gid;
    test_dir_make(world.dir);
    give(&world, world.dir);
    (void)snprintf(files->data_dir, sizeof files->data_dir, "%s/data", world.dir);
    text_copy_cut(files->config_dir, sizeof files->config_dir, files->data_dir);
    text_copy_cut(files->base_name, sizeof files->base_name, "postgresql");
    (void)snprintf(files->marker_path, sizeof files->marker_path, "%s/partial", world.dir);
    (void)snprintf(files->places_path, sizeof files->places_path, "%s/places", world.dir);
    (void)snprintf(files->volume_path, sizeof files->volume_path, "%s/mounted-at", world.dir);
    (void)snprintf(files->high_water_path, sizeof files->high_water_path, "%s/replay", world.dir);
    (void)snprintf(files->passfile_path, sizeof files->passfile_path, "%s/data.pgpass", world.dir);
    test_ok(files_make_dir(files, &world.err), &world.err);
    test_state = &world;
}

static void tear_down(void)
{
    const struct world *world = test_state;

    (void)chmod(world->files.data_dir, 0700);
    test_dir_remove(world->dir);
}

AROUND_EACH_TEST(set_up, tear_down);

/* --- Files of the data directory, by name. --- */

static void path_of(const struct world *world, const char *name, char path[FILES_PATH_SIZE])
{
    (void)snprintf(path, FILES_PATH_SIZE, "%.900s/%s", world->files.data_dir, name);
}

static void put(struct world *world, const char *name, const char *text)
{
    char path[FILES_PATH_SIZE];

    path_of(world, name, path);
    test_ok(file_replace(path, text, strlen(text), 0600, &world->err), &world->err);
    give(world, path);
}

static void make_dir(const struct world *world, const char *name)
{
    char path[FILES_PATH_SIZE];

    path_of(world, name, path);
    assert_int_equal(mkdir(path, 0700), 0);
    give(world, path);
}

static bool has(const struct world *world, const char *name)
{
    char path[FILES_PATH_SIZE];

    path_of(world, name, path);
    return file_exists(path);
}

static void assert_text(struct world *world, const char *name, const char *expected)
{
    char path[FILES_PATH_SIZE];
    char text[1024];

    path_of(world, name, path);
    test_ok(file_read(path, text, sizeof text, NULL, &world->err), &world->err);
    assert_string_equal(text, expected);
}

static struct stat look_at(const struct world *world, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct stat info;

    path_of(world, name, path);
    assert_int_equal(lstat(path, &info), 0);
    return info;
}

static void put_control(struct world *world, const char *name, size_t size)
{
    /* System identifier, version of the format, of the catalog. */
    static const uint32_t control[2048] = {1, 2, 1300, 202209061};
    char path[FILES_PATH_SIZE];

    path_of(world, name, path);
    test_ok(file_replace(path, control, size, 0600, &world->err), &world->err);
    give(world, path);
}

/* What makes a directory look like PostgreSQL's. */
static void fill(struct world *world)
{
    put(world, "PG_VERSION", "15\n");
    make_dir(world, "global");
    put_control(world, "global/pg_control", 8192);
    make_dir(world, "pg_wal");
    put(world, "pg_wal/000000010000000000000001", "wal");
    make_dir(world, "pg_tblspc");
}

static void write_settings(struct world *world, struct files_settings settings)
{
    test_ok(files_write_settings(&world->files, &settings, &world->err), &world->err);
}

static void write_conf(struct world *world, char *text)
{
    write_settings(world, (struct files_settings){.conf = text, .keep_signal = true});
}

/* --- Configuration files. --- */

TEST(test_the_users_own_file_is_kept_once_as_the_base)
{
    struct world *world = test_state;

    put(world, "postgresql.conf", "work_mem = 5MB\n");
    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.base.conf", "work_mem = 5MB\n");
    assert_text(world, "postgresql.conf", GENERATED);
    write_conf(world, (char[]){GENERATED "port = '1'\n"});
    assert_text(world, "postgresql.base.conf", "work_mem = 5MB\n");
    put(world, "postgresql.conf", "jit = off\n");
    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.base.conf", "jit = off\n");
    assert_text(world, "postgresql.base.conf.before", "work_mem = 5MB\n");
}

TEST(test_lines_that_somebody_appends_move_to_the_base)
{
    struct world *world = test_state;

    put(world, "postgresql.base.conf", "work_mem = 5MB"); /* Without the end of a line. */
    put(world, "postgresql.conf", GENERATED "port = '1'\n" SETTINGS_END "work_mem = 7MB\n");
    write_conf(world, (char[]){GENERATED SETTINGS_END});
    assert_text(world, "postgresql.base.conf", "work_mem = 5MB\nwork_mem = 7MB\n");
    assert_text(world, "postgresql.conf", GENERATED SETTINGS_END);
    write_conf(world, (char[]){GENERATED SETTINGS_END});
    assert_text(world, "postgresql.base.conf", "work_mem = 5MB\nwork_mem = 7MB\n");
}

TEST(test_a_file_that_patroni_generated_is_not_the_users)
{
    struct world *world = test_state;

    put(world, "postgresql.base.conf", "work_mem = 5MB\n");
    put(world, "postgresql.conf",
        "# Do not edit this file manually!\n# It will be overwritten by Patroni!\n"
        "include 'postgresql.base.conf'\n");
    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.base.conf", "work_mem = 5MB\n");
    assert_text(world, "postgresql.conf", GENERATED);
}

TEST(test_what_is_included_is_there)
{
    struct world *world = test_state;

    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.base.conf", "");
}

TEST(test_a_custom_file_takes_the_place_of_the_base)
{
    struct world *world = test_state;

    write_settings(
        world,
        (struct files_settings){
            .conf = (char[]){GENERATED}, .custom_conf = "/etc/own.conf", .keep_signal = true});
    assert_false(has(world, "postgresql.base.conf"));
}

/* Between any two writes: each of them is whole, and the next attempt does the rest. */
TEST(test_a_crash_in_the_middle_is_made_good_by_the_next_write)
{
    struct world *world = test_state;

    put(world, "postgresql.conf", "work_mem = 5MB\n");
    put(world, "postgresql.base.conf", "work_mem = 5MB\n"); /* Kept, but not replaced yet. */
    put(world, "postgresql.conf.new", "half of a li");
    put(world, "postgresql.base.conf.new", "");
    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.base.conf", "work_mem = 5MB\n");
    assert_text(world, "postgresql.conf", GENERATED);
    assert_false(has(world, "postgresql.conf.new"));
}

TEST(test_a_file_that_is_right_is_not_written_again)
{
    struct world *world = test_state;
    struct stat before;

    write_conf(world, (char[]){GENERATED});
    before = look_at(world, "postgresql.conf");
    write_conf(world, (char[]){GENERATED});
    assert_int_equal(look_at(world, "postgresql.conf").st_ino, before.st_ino);
}

TEST(test_copies_bring_back_what_a_clone_lacks)
{
    static const char *const names[] = {
        "postgresql.conf", "postgresql.base.conf", "pg_hba.conf", "pg_ident.conf"};
    struct world *world = test_state;

    put(world, "postgresql.conf", "own\n");
    write_settings(
        world, (struct files_settings){
                   .conf = (char[]){GENERATED},
                   .hba = (char[]){"local all all trust\n"},
                   .ident = (char[]){"map a b\n"},
                   .keep_signal = true,
               });
    test_ok(files_keep_copies(&world->files, &world->err), &world->err);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        char path[FILES_PATH_SIZE];

        path_of(world, names[i], path);
        test_ok(file_remove(path, &world->err), &world->err);
    }
    test_ok(files_restore_backups(&world->files, "repl", &world->err), &world->err);
    assert_text(world, "postgresql.conf", GENERATED);
    assert_text(world, "postgresql.base.conf", "own\n");
    assert_text(world, "pg_hba.conf", "local all all trust\n");
    assert_text(world, "pg_ident.conf", "map a b\n");
}

/* Debian's package makes one that knows this machine only. */
TEST(test_a_clone_brings_access_lines_if_ours_let_no_replica_in)
{
#define LOCAL "local all all peer\nhost replication all 127.0.0.1/32 md5\n"
#define OWN   LOCAL "host replication repl 10.0.0.0/24 md5\n"
#define THEIR "host replication repl all md5\n"
    static const struct {
        const char *own;
        const char *their;
        const char *want;
    } cases[] = {
        {LOCAL, THEIR, THEIR},
        {OWN,   THEIR, OWN  },
        {LOCAL, "",    LOCAL},
    };
    struct world *world = test_state;
    struct files *files = &world->files;

    make_dir(world, "conf");
    path_of(world, "conf", files->config_dir);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        put(world, "conf/pg_hba.conf", cases[i].own);
        put(world, "pg_hba.conf.backup", cases[i].their);
        test_ok(files_restore_backups(files, "repl", &world->err), &world->err);
        assert_text(world, "conf/pg_hba.conf", cases[i].want);
    }
    assert_text(world, "conf/pg_hba.conf.before", LOCAL);
}

TEST(test_what_a_clone_brings_of_the_other_server_is_removed)
{
    struct world *world = test_state;

    make_dir(world, "pg_replslot");
    put(world, ".s.PGSQL.5432.lock", "1\n");
    put(world, "backup_label.old", "");
    put(world, "postgresql.conf.backup", "unix_socket_directories = '/there'\n");
    put(world, "PG_VERSION", "15\n");
    test_ok(files_clean_copied(&world->files, &world->err), &world->err);
    assert_false(has(world, ".s.PGSQL.5432.lock"));
    assert_false(has(world, "backup_label.old"));
    assert_false(has(world, "postgresql.conf.backup"));
    assert_true(has(world, "PG_VERSION"));
}

TEST(test_own_access_lines_come_back_when_the_settings_have_none)
{
    struct world *world = test_state;

    put(world, "pg_hba.conf", "host own\n");
    write_settings(world, (struct files_settings){.own_hba = true, .own_ident = true});
    assert_text(world, "pg_hba.conf", "host own\n");
    write_settings(world, (struct files_settings){.hba = (char[]){SETTINGS_BANNER "host a\n"}});
    write_settings(world, (struct files_settings){.hba = (char[]){SETTINGS_BANNER "host b\n"}});
    write_settings(world, (struct files_settings){.own_ident = true});
    assert_text(world, "pg_hba.conf", SETTINGS_BANNER "host b\n");
    write_settings(world, (struct files_settings){.own_hba = true});
    assert_text(world, "pg_hba.conf", "host own\n");
    /* Nobody knows what was there before these. */
    put(world, "pg_ident.conf", SETTINGS_BANNER "map a b\n");
    write_settings(world, (struct files_settings){.own_ident = true});
    assert_text(world, "pg_ident.conf", SETTINGS_BANNER "map a b\n");
}

TEST(test_the_line_that_lets_the_daemon_in_stays_until_it_is_deleted)
{
    struct world *world = test_state;
    char *text = NULL;
    char path[FILES_PATH_SIZE];

    put(world, "pg_hba.conf", "host a\n");
    test_ok(files_let_in(&world->files, "pg_hba.conf", "local a", &world->err), &world->err);
    test_ok(files_let_in(&world->files, "pg_hba.conf", "local b", &world->err), &world->err);
    write_settings(world, (struct files_settings){.hba = (char[]){"host b\n"}});
    path_of(world, "pg_hba.conf", path);
    test_ok(file_read_alloc(path, 4096, &text, NULL, &world->err), &world->err);
    assert_true(text_starts_with(text, "# PostgreSQL refused pgbaton"));
    assert_true(text_ends_with(text, "\nlocal b\nhost b\n"));
    assert_null(strstr(text, "local a"));
    free(text);
    put(world, "pg_hba.conf", "host a\n");
    write_settings(world, (struct files_settings){.hba = (char[]){"host b\n"}});
    assert_text(world, "pg_hba.conf", "host b\n");
}

TEST(test_the_log_of_postgresql_tells_why_a_start_failed)
{
    static const struct {
        const char *log;
        const char *why;
    } cases[] = {
        {"",                                                                       ""              },
        {"12:00 LOG:  starting PostgreSQL 15\n12:01 LOG:  ready\n",                ""              },
        {"FATAL:  old\nLOG:  starting PostgreSQL 15\nFATAL:  new\nFATAL:  last\n", "FATAL:  new"   },
        {"LOG:  starting PostgreSQL 15\nFATAL:  the database system is starting up\n"
         "[7] PANIC:  no WAL\n",                                          "PANIC:  no WAL"},
        {"LOG:  starting PostgreSQL 15\nLOG:  database system is ready to accept connections\n"
         "FATAL:  of a session\n",                                        ""              },
    };
    struct world *world = test_state;
    char why[64];

    files_explain_start(&world->files, why, sizeof why);
    assert_string_equal(why, "");
    put(world, "current_logfiles", "stderr pg.log\n");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        put(world, "pg.log", cases[i].log);
        files_explain_start(&world->files, why, sizeof why);
        assert_string_equal(why, cases[i].why);
    }
}

TEST(test_recovery_settings_leave_the_automatic_file_and_others_stay)
{
    struct world *world = test_state;

    put(world, "postgresql.auto.conf",
        "# Do not edit\nwork_mem = '9MB'\nprimary_conninfo = 'host=old'\n"
        "Restore_Command = 'cp'\njit = 'off'\n");
    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.auto.conf", "# Do not edit\nwork_mem = '9MB'\njit = 'off'\n");
}

static enum files_signal signal_of(struct world *world)
{
    struct files_look look;

    files_look_at(&world->files, &look);
    return look.signal;
}

TEST(test_signal_files_follow_the_role)
{
    struct world *world = test_state;

    put(world, "recovery.signal", "");
    write_settings(world, (struct files_settings){.signal = FILES_SIGNAL_STANDBY});
    assert_int_equal(signal_of(world), FILES_SIGNAL_STANDBY);
    assert_false(has(world, "recovery.signal"));
    write_settings(world, (struct files_settings){.keep_signal = true});
    assert_int_equal(signal_of(world), FILES_SIGNAL_STANDBY);
    write_settings(world, (struct files_settings){.signal = FILES_SIGNAL_PRIMARY});
    assert_int_equal(signal_of(world), FILES_SIGNAL_PRIMARY);
    write_settings(world, (struct files_settings){.signal = FILES_SIGNAL_NONE});
    assert_int_equal(signal_of(world), FILES_SIGNAL_NONE);
}

TEST(test_a_directory_without_a_signal_file_gets_one_and_others_keep_theirs)
{
    struct world *world = test_state;

    test_ok(files_protect(&world->files, &world->err), &world->err);
    assert_int_equal(signal_of(world), FILES_SIGNAL_PRIMARY);
    write_settings(world, (struct files_settings){.signal = FILES_SIGNAL_STANDBY});
    test_ok(files_protect(&world->files, &world->err), &world->err);
    assert_int_equal(signal_of(world), FILES_SIGNAL_STANDBY);
}

TEST(test_a_directory_is_closed_to_others_and_opened_again)
{
    struct world *world = test_state;
    struct files_look look;

    put(world, "postgresql.auto.conf", "jit = 'off'");
    test_ok(files_close(&world->files, true, &world->err), &world->err);
    test_ok(files_close(&world->files, true, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_true(look.is_closed);
    write_settings(world, (struct files_settings){.keep_signal = true});
    files_look_at(&world->files, &look);
    assert_false(look.is_closed);
    assert_text(world, "postgresql.auto.conf", "jit = 'off'\n");
}

TEST(test_passwords_are_for_postgresqls_user_alone)
{
    struct world *world = test_state;
    struct stat info;

    write_settings(
        world, (struct files_settings){.passfile = (char[]){"*:*:*:u:p\n"}, .keep_signal = true});
    assert_int_equal(stat(world->files.passfile_path, &info), 0);
    assert_int_equal(info.st_mode & 07777, 0600);
    assert_int_equal(info.st_uid, world->files.user.uid);
}

TEST(test_a_password_file_is_private_whatever_was_there)
{
    static const char text[] = "*:*:*:u:p\n";
    struct world *world = test_state;
    const char *path = world->files.passfile_path;
    struct stat info;

    assert_int_equal(mkfifo(path, 0666), 0);
    test_ok(files_write_passfile(&world->files, text, &world->err), &world->err);
    assert_int_equal(lstat(path, &info), 0);
    assert_int_equal(info.st_mode, S_IFREG | 0600);
    assert_int_equal(chmod(path, 0644), 0);
    test_ok(files_write_passfile(&world->files, text, &world->err), &world->err);
    assert_int_equal(lstat(path, &info), 0);
    assert_int_equal(info.st_mode, S_IFREG | 0600);
    assert_int_equal(info.st_uid, world->files.user.uid);
}

TEST(test_a_password_file_in_a_directory_of_root_is_given_away)
{
    struct world *world = test_state;
    struct stat info;

    assert_int_equal(chown(world->dir, geteuid(), getegid()), 0);
    test_ok(files_write_passfile(&world->files, "*:*:*:u:p\n", &world->err), &world->err);
    assert_int_equal(stat(world->files.passfile_path, &info), 0);
    assert_int_equal(info.st_mode & 07777, 0600);
    assert_int_equal(info.st_uid, world->files.user.uid);
}

/* As after `mkdir -p /data/pg; chown postgres /data/pg`, with a daemon that is not root. */
TEST(test_a_daemon_without_rights_beside_the_data_has_a_password_file)
{
    struct world *world = test_state;
    char own_dir[FILES_PATH_SIZE];
    int status;
    pid_t child;

    path_of(world, "raft", own_dir); /* Any directory of this user. */
    assert_int_equal(mkdir(own_dir, 0700), 0);
    give(world, own_dir);
    assert_int_equal(chown(world->dir, 0, 0), 0);
    assert_int_equal(chmod(world->dir, 0755), 0);
    child = fork();
    assert_int_not_equal(child, -1);
    if (child == 0) {
        struct files *files = &world->files;

        files->change_user = false;
        _exit(
            setgid(files->user.gid) == 0 && setuid(files->user.uid) == 0 &&
                    files_choose_passfile(files, own_dir, &world->err) == STATUS_OK &&
                    files_write_passfile(files, "*:*:*:u:p\n", &world->err) == STATUS_OK
                ? 0
                : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_true(has(world, "raft/pgpass"));
}

TEST(test_all_files_belong_to_postgresqls_user)
{
    static const char *const names[] = {"postgresql.conf",      "postgresql.conf.backup",
                                        "postgresql.base.conf", "pg_hba.conf",
                                        "standby.signal",       RECORD_FILE_NAME};
    const struct pg_record record = {.data_dir_id = 7};
    struct world *world = test_state;

    write_settings(
        world,
        (struct files_settings){
            .conf = (char[]){GENERATED}, .hba = (char[]){"\n"}, .signal = FILES_SIGNAL_STANDBY});
    test_ok(files_keep_copies(&world->files, &world->err), &world->err);
    test_ok(files_write_record(&world->files, &record, &world->err), &world->err);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        assert_int_equal(look_at(world, names[i]).st_uid, world->files.user.uid);
    }
}

/* --- Directories that are not as they should be. --- */

TEST(test_a_directory_that_cannot_be_written_is_named)
{
    struct world *world = test_state;
    const struct files_settings settings = {.conf = (char[]){GENERATED}, .keep_signal = true};

    put(world, "postgresql.conf", "own\n");
    assert_int_equal(chmod(world->files.data_dir, 0500), 0);
    assert_int_equal(files_write_settings(&world->files, &settings, &world->err), STATUS_IO);
    assert_non_null(strstr(world->err.text, world->files.data_dir));
    assert_non_null(strstr(world->err.text, "Permission denied"));
    assert_text(world, "postgresql.conf", "own\n");
}

TEST(test_a_directory_of_somebody_else_is_not_touched)
{
    struct world *world = test_state;
    struct files_look look;
    char path[TEST_PATH_SIZE];

    fill(world);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_VALID);
    if (geteuid() != 0) {
        skip();
    }
    /* It was copied by root, and is not lost. */
    test_path(path, world->files.data_dir, "PG_VERSION");
    assert_int_equal(chown(path, 0, 0), 0);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_BROKEN);
    assert_int_equal(look.lost, PG_LOST_NOTHING);
    assert_true(text_starts_with(look.broken, "its files belong to user 0, but PostgreSQL runs "));
    assert_int_equal(chown(world->files.data_dir, 0, 0), 0);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_BROKEN);
    assert_true(
        text_starts_with(look.broken, "it belongs to user 0, but PostgreSQL runs as user "));
}

TEST(test_root_runs_postgresql_as_the_owner_of_its_directory)
{
    struct world *world = test_state;
    struct files files = world->files;

    if (geteuid() != 0) {
        skip();
    }
    assert_int_equal(chown(files.data_dir, 4711, 4712), 0);
    test_ok(files_find_owner(&files, &world->err), &world->err);
    assert_int_equal(files.user.uid, 4711);
    assert_int_equal(files.user.gid, 4712);
    assert_int_equal(chown(files.data_dir, 0, 0), 0);
    test_ok(files_find_owner(&files, &world->err), &world->err);
    assert_int_equal(files.user.uid, world->files.user.uid); /* Of the directory above. */
}

TEST(test_a_link_that_postgresqls_user_laid_leads_nowhere)
{
    const struct pg_record record = {.data_dir_id = 7};
    struct world *world = test_state;
    char secret[TEST_PATH_SIZE];
    char link[FILES_PATH_SIZE];
    char text[32];
    enum status status;

    if (geteuid() != 0) {
        skip();
    }
    test_path(secret, world->dir, "secret");
    test_ok(file_replace(secret, "root's\n", 7, 0600, &world->err), &world->err);
    path_of(world, RECORD_FILE_NAME ".new", link);
    assert_int_equal(symlink(secret, link), 0);
    give(world, link);
    status = files_write_record(&world->files, &record, &world->err);
    assert_true(status == STATUS_OK || status == STATUS_IO);
    test_ok(file_read(secret, text, sizeof text, NULL, &world->err), &world->err);
    assert_string_equal(text, "root's\n");
}

TEST(test_a_data_directory_behind_a_link_is_one_like_any_other)
{
    struct world *world = test_state;
    char real[TEST_PATH_SIZE];
    struct files_look look;

    fill(world);
    test_path(real, world->dir, "volume");
    assert_int_equal(rename(world->files.data_dir, real), 0);
    assert_int_equal(symlink(real, world->files.data_dir), 0);
    give(world, world->files.data_dir);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_VALID);
    write_conf(world, (char[]){GENERATED});
    assert_text(world, "postgresql.conf", GENERATED);
    test_ok(files_wipe(&world->files, &world->plan, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_EMPTY);
    assert_true(file_exists(real));
}

/* A folder of tablespaces outside of the data directory, or inside, which PostgreSQL permits. */
static void make_tablespace(struct world *world, const char *folder, const char *link)
{
    static const char *const dirs[] = {
        "", "/PG_15_202209061", "/PG_14_202107181", "/PG_15_202205191", "/lost+found"};
    char path[FILES_PATH_SIZE + 32];

    for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
        (void)snprintf(path, sizeof path, "%s%s", folder, dirs[i]);
        assert_int_equal(mkdir(path, 0700), 0);
        give(world, path);
    }
    path_of(world, link, path);
    assert_int_equal(symlink(folder, path), 0);
    give(world, path);
}

static bool has_dir(const char *folder, const char *name)
{
    char path[TEST_PATH_SIZE];

    test_path(path, folder, name);
    return file_exists(path);
}

TEST(test_a_shared_tablespace_folder_loses_only_what_is_of_this_server)
{
    struct world *world = test_state;
    char folder[TEST_PATH_SIZE];
    char inside[FILES_PATH_SIZE];

    fill(world);
    test_path(folder, world->dir, "tablespace");
    make_tablespace(world, folder, "pg_tblspc/16400");
    path_of(world, "inside", inside);
    make_tablespace(world, inside, "pg_tblspc/16401");
    test_ok(files_wipe(&world->files, &world->plan, &world->err), &world->err);
    assert_false(has_dir(folder, "PG_15_202209061"));
    assert_true(has_dir(folder, "PG_14_202107181"));
    assert_true(has_dir(folder, "PG_15_202205191"));
    assert_true(has_dir(folder, "lost+found"));
    assert_false(file_exists(inside));
}

TEST(test_wal_on_another_disk_is_wiped_with_the_directory)
{
    struct world *world = test_state;
    char wal[TEST_PATH_SIZE];
    char segment[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];

    fill(world);
    test_path(wal, world->dir, "wal");
    path_of(world, "pg_wal", path);
    assert_int_equal(rename(path, wal), 0);
    assert_int_equal(symlink(wal, path), 0);
    give(world, path);
    put(world, "pg_wal/000000010000000000000001", "wal");
    make_dir(world, "pg_wal/lost+found");
    (void)snprintf(segment, sizeof segment, "%s/000000010000000000000001", wal);
    assert_true(file_exists(segment));
    test_ok(files_wipe(&world->files, &world->plan, &world->err), &world->err);
    assert_false(file_exists(segment));
    assert_true(has_dir(wal, "lost+found")); /* A mount point. */
}

TEST(test_a_lost_and_found_that_postgresql_cannot_read_goes_if_it_is_empty)
{
    static const char *const names[] = {
        "lost+found", "pg_wal/lost+found", "pg_tblspc/16400/lost+found"};
    struct world *world = test_state;
    char folder[TEST_PATH_SIZE];
    char path[FILES_PATH_SIZE];

    fill(world);
    test_path(folder, world->dir, "tablespace");
    make_tablespace(world, folder, "pg_tblspc/16400");
    make_dir(world, names[0]);
    make_dir(world, names[1]);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_true(has(world, names[0])); /* It can be read. */
    put(world, "pg_tblspc/16400/lost+found/#4711", "found by fsck");
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        path_of(world, names[i], path);
        assert_int_equal(chmod(path, 0), 0);
    }
    assert_int_equal(files_keep_places(&world->files, &world->err), STATUS_IO);
    assert_non_null(strstr(world->err.text, "16400/lost+found\", so clones and rewinds fail"));
    assert_false(has(world, names[0]));
    assert_false(has(world, names[1]));
    assert_int_equal(chmod(path, 0700), 0);
    assert_true(has(world, "pg_tblspc/16400/lost+found/#4711"));
}

/* --- Places elsewhere. --- */

/* A directory of PostgreSQL's user beside the data directory. */
static void make_beside(struct world *world, const char *name, char path[TEST_PATH_SIZE])
{
    test_path(path, world->dir, name);
    assert_int_equal(mkdir(path, 0700), 0);
    give(world, path);
}

static void make_link(struct world *world, const char *name, const char *target)
{
    char path[FILES_PATH_SIZE];

    path_of(world, name, path);
    if (file_exists(path)) {
        test_dir_remove(path);
    }
    assert_int_equal(symlink(target, path), 0);
    give(world, path);
}

static void assert_lost(const struct world *world, enum pg_lost lost)
{
    struct files_look look;

    files_look_at(&world->files, &look);
    assert_int_equal(look.lost, lost);
    assert_int_equal(look.data, lost == PG_LOST_NOTHING ? PG_DATA_VALID : PG_DATA_BROKEN);
}

/* After a power cut a file may be gone, empty, or full of zeroes, or a disk is not mounted. */
TEST(test_a_directory_that_has_lost_files_is_broken)
{
    static const char zeroes[8192];
    const struct pg_record record = {.data_dir_id = 7, .marker_epoch = 3};
    struct world *world = test_state;
    char path[FILES_PATH_SIZE];

    fill(world);
    test_ok(files_write_record(&world->files, &record, &world->err), &world->err);
    path_of(world, "global/pg_control", path);
    test_ok(file_replace(path, zeroes, sizeof zeroes, 0600, &world->err), &world->err);
    give(world, path);
    assert_lost(world, PG_LOST_FILES);
    put_control(world, "global/pg_control", 100);
    assert_lost(world, PG_LOST_FILES);
    test_ok(file_remove(path, &world->err), &world->err);
    assert_lost(world, PG_LOST_FILES);
    put_control(world, "global/pg_control", 8192);
    put(world, "PG_VERSION", "");
    assert_lost(world, PG_LOST_FILES);
    put(world, "PG_VERSION", "15\n");
    assert_lost(world, PG_LOST_NOTHING);

    path_of(world, "pg_wal/000000010000000000000001", path);
    test_ok(file_remove(path, &world->err), &world->err);
    put(world, "backup_label", "");
    assert_lost(world, PG_LOST_NOTHING); /* An archive may have its WAL. */
    path_of(world, "backup_label", path);
    test_ok(file_remove(path, &world->err), &world->err);
    assert_lost(world, PG_LOST_FILES);
    put(world, "pg_wal/RECOVERYXLOG", "wal");
    assert_lost(world, PG_LOST_NOTHING);
    path_of(world, "pg_wal", path);
    test_dir_remove(path);
    assert_lost(world, PG_LOST_FILES);
    make_link(world, "pg_wal", "/not/mounted");
    assert_lost(world, PG_LOST_DISK);
}

TEST(test_a_volume_that_is_not_mounted_is_no_empty_directory)
{
    struct world *world = test_state;
    const char *dir = world->files.data_dir;
    struct files_look look;

    if (mount("none", dir, "tmpfs", 0, "mode=700") == -1) {
        skip(); /* Only root may. */
    }
    give(world, dir);
    fill(world);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_int_equal(umount(dir), 0);
    assert_lost(world, PG_LOST_DISK);

    assert_int_equal(mount("none", dir, "tmpfs", 0, "mode=700"), 0); /* A new disk. */
    give(world, dir);
    files_look_at(&world->files, &look);
    assert_int_equal(umount(dir), 0);
    assert_int_equal(look.data, PG_DATA_EMPTY);

    world->plan.gives_up_volumes = true; /* reinit */
    test_ok(files_wipe(&world->files, &world->plan, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_EMPTY);
}

/* Nothing else tells of it, if the Raft store is on the same volume. */
TEST(test_a_volume_of_fstab_has_to_be_mounted)
{
    struct world *world = test_state;
    char fstab[TEST_PATH_SIZE];
    char store[TEST_PATH_SIZE];
    char text[2 * FILES_PATH_SIZE];
    const char *dir = world->files.data_dir;
    enum status status;

    test_path(fstab, world->dir, "fstab");
    test_path(store, dir, "not/there");
    test_ok(files_check_listed_volume(fstab, store, &world->err), &world->err);
    (void)snprintf(
        text, sizeof text, "a / ext4 rw 0 1\nb none swap sw\nc %s/ ext4 nofail\nd %s/dat xfs rw\n",
        dir, world->dir);
    test_ok(file_replace(fstab, text, strlen(text), 0600, &world->err), &world->err);
    test_ok(files_check_listed_volume(fstab, world->dir, &world->err), &world->err);
    assert_int_equal(files_check_listed_volume(fstab, store, &world->err), STATUS_INVALID);
    assert_non_null(strstr(world->err.text, "mount it"));
    if (mount("none", dir, "tmpfs", 0, "mode=700") == -1) {
        skip(); /* Only root may. */
    }
    status = files_check_listed_volume(fstab, store, &world->err);
    assert_int_equal(umount(dir), 0);
    test_ok(status, &world->err);
}

TEST(test_a_volume_that_was_mounted_since_the_last_look_is_noticed)
{
    struct world *world = test_state;
    struct files_look look;
    enum status status;

    assert_int_equal(rmdir(world->files.data_dir), 0);
    files_look_at(&world->files, &look);
    test_ok(files_make_dir(&world->files, &world->err), &world->err);
    test_ok(files_check_mount(&world->files, look.mount_id, &world->err), &world->err);
    if (mount("none", world->files.data_dir, "tmpfs", 0, "mode=700") == -1) {
        skip(); /* Only root may. */
    }
    status = files_check_mount(&world->files, look.mount_id, &world->err);
    assert_int_equal(umount(world->files.data_dir), 0);
    assert_int_equal(status, STATUS_INVALID);
}

/* The server that ran below the mount point has written its own control file there. */
TEST(test_a_database_with_a_control_file_of_another_is_marked)
{
    struct world *world = test_state;
    struct files_look look;
    bool is_spoilt;

    fill(world);
    for (int since = 0; since <= 1; since++) {
        const uint64_t start_wall_ms = since ? clock_wall_ms() - 60000 : clock_wall_ms() + 60000;

        test_ok(
            files_end_covered(&world->files, world->dir, start_wall_ms, &is_spoilt, &world->err),
            &world->err);
        files_look_at(&world->files, &look);
        assert_int_equal(is_spoilt, since);
        assert_int_equal(look.record.forked, since);
    }
}

static void fill_with_wal_on_a_volume(struct world *world, char volume[TEST_PATH_SIZE])
{
    test_path(volume, world->dir, "wal");
    assert_int_equal(mkdir(volume, 0700), 0);
    give(world, volume);
    if (mount("none", volume, "tmpfs", 0, "mode=700") == -1) {
        skip(); /* Only root may. */
    }
    give(world, volume);
    fill(world);
    make_link(world, "pg_wal", volume);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
}

/* It vanishes during a rewind or a clone. The next clone would write WAL below the mount point. */
TEST(test_a_broken_off_copy_waits_for_the_volume_of_its_wal)
{
    struct world *world = test_state;
    char volume[TEST_PATH_SIZE];
    struct files_look look;

    fill_with_wal_on_a_volume(world, volume);
    test_ok(files_wipe(&world->files, &world->plan, &world->err), &world->err);
    assert_int_equal(umount(volume), 0);
    assert_lost(world, PG_LOST_DISK);
    assert_int_equal(files_wipe(&world->files, &world->plan, &world->err), STATUS_INVALID);
    assert_non_null(strstr(world->err.text, "is not mounted"));
    put(world, "half", "a copy");
    assert_lost(world, PG_LOST_DISK);

    assert_int_equal(mount("none", volume, "tmpfs", 0, "mode=700"), 0);
    files_look_at(&world->files, &look);
    assert_int_equal(umount(volume), 0);
    assert_int_equal(look.data, PG_DATA_PARTIAL);
}

TEST(test_what_replay_writes_below_a_mount_point_is_no_tablespace)
{
    struct world *world = test_state;
    char volume[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];

    test_path(volume, world->dir, "volume");
    assert_int_equal(mkdir(volume, 0755), 0);
    if (mount("none", volume, "tmpfs", 0, "mode=755") == -1) {
        skip(); /* Only root may. */
    }
    fill(world);
    test_path(path, volume, "space");
    make_tablespace(world, path, "pg_tblspc/16400");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_int_equal(umount(volume), 0);
    make_tablespace(world, path, "pg_tblspc/16401"); /* The same directories once more. */
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_lost(world, PG_LOST_DISK);

    test_ok(file_remove(world->files.volume_path, &world->err), &world->err); /* On purpose. */
    assert_lost(world, PG_LOST_NOTHING);
}

static void mount_memory(const char *dir, const char *options)
{
    if (mount("none", dir, "tmpfs", 0, options) == -1) {
        skip(); /* Only root may. */
    }
}

/* If all nodes began with empty stores, they would make a cluster beside that of the old stores. */
TEST(test_the_data_directory_knows_that_the_volume_of_its_store_is_missing)
{
    struct world *world = test_state;
    const char *data_dir = world->files.data_dir;
    char store[TEST_PATH_SIZE];

    test_path(store, world->dir, "raft");
    assert_int_equal(mkdir(store, 0700), 0);
    mount_memory(store, "mode=700");
    (void)snprintf(world->files.volume_path, sizeof world->files.volume_path, "%s/volume", store);
    fill(world);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(files_check_store_volume(data_dir, store, &world->err), &world->err);
    assert_int_equal(umount(store), 0);
    assert_int_equal(files_check_store_volume(data_dir, store, &world->err), STATUS_INVALID);
    assert_non_null(strstr(world->err.text, "delete pgbaton.store"));
    test_ok(files_check_store_volume(data_dir, "/another/store", &world->err), &world->err);

    test_ok(files_keep_places(&world->files, &world->err), &world->err); /* It was moved. */
    test_ok(files_check_store_volume(data_dir, store, &world->err), &world->err);
}

TEST(test_a_note_of_a_bind_mount_counts_with_the_first_line_of_older_releases)
{
    static const char *const names[] = {"data", "raft", "disk-1", "disk-2"};
    struct world *world = test_state;
    struct files *files = &world->files;
    char dirs[ARRAY_SIZE(names)][TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    char note[4 * TEST_PATH_SIZE];
    char marked[5 * TEST_PATH_SIZE];

    test_path(path, world->dir, "disk");
    assert_int_equal(mkdir(path, 0755), 0);
    mount_memory(path, "mode=755");
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        test_path(dirs[i], path, names[i]);
        assert_int_equal(mkdir(dirs[i], 0700), 0);
        give(world, dirs[i]);
    }
    assert_int_equal(mount(dirs[2], dirs[0], NULL, MS_BIND, NULL), 0);
    assert_int_equal(mount(dirs[3], dirs[1], NULL, MS_BIND, NULL), 0);
    text_copy_cut(files->data_dir, sizeof files->data_dir, dirs[0]);
    test_path(files->volume_path, dirs[1], "volume");
    fill(world);
    test_ok(files_keep_places(files, &world->err), &world->err);

    test_path(path, files->data_dir, "pgbaton.store");
    test_ok(file_read(path, note, sizeof note, NULL, &world->err), &world->err);
    test_ok(files_check_store_volume(dirs[0], dirs[1], &world->err), &world->err);
    assert_int_equal(umount(dirs[1]), 0);
    assert_int_equal(files_check_store_volume(dirs[0], dirs[1], &world->err), STATUS_INVALID);
    (void)snprintf(marked, sizeof marked, "With bind mounts:\n%s", note);
    test_ok(file_replace(path, marked, strlen(marked), 0644, &world->err), &world->err);
    assert_int_equal(files_check_store_volume(dirs[0], dirs[1], &world->err), STATUS_INVALID);
    test_path(path, world->dir, "disk");
    assert_int_equal(umount2(path, MNT_DETACH), 0);
}

TEST(test_the_files_of_the_daemon_are_written_on_a_volume_that_is_full)
{
    struct world *world = test_state;
    char path[FILES_PATH_SIZE];
    uint32_t count = 0;

    mount_memory(world->files.data_dir, "size=64m,nr_inodes=200");
    give(world, world->files.data_dir);
    fill(world);
    write_conf(world, (char[]){GENERATED});
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    do {
        char name[16];

        (void)snprintf(name, sizeof name, "%u", count++);
        path_of(world, name, path);
    } while (mkdir(path, 0700) == 0);
    write_conf(world, (char[]){GENERATED "port = 1\n"});
    test_ok(files_keep_places(&world->files, &world->err), &world->err); /* It takes no room now. */
    test_ok(
        files_write_record(&world->files, &(struct pg_record){.data_dir_id = 7}, &world->err),
        &world->err);
    assert_int_equal(umount(world->files.data_dir), 0);
}

TEST(test_the_high_water_mark_is_known_after_a_restart)
{
    const struct pg_high_water high_water = {
        .data_dir_id = UINT64_MAX, .marker_epoch = 3, .lsn = UINT64_C(0x1060EB198)};
    struct world *world = test_state;
    struct files_look look;

    files_look_at(&world->files, &look);
    assert_int_equal(look.high_water.lsn, 0);
    test_ok(files_write_high_water(&world->files, high_water, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_memory_equal(&look.high_water, &high_water, sizeof high_water);
}

/* Running, PostgreSQL would seem to be on that timeline, and stopped it would not. */
TEST(test_the_segment_of_a_promotion_that_was_cut_off_is_set_aside)
{
    const struct wal_shape shape = {.segment_bytes = 16U << 20, .page_bytes = 8192};
    struct world *world = test_state;
    uint32_t count = 0;

    fill(world);
    put(world, "pg_wal/000000020000000000000004", "of the control file");
    put(world, "pg_wal/000000030000000000000004", "without a history");
    put(world, "pg_wal/000000040000000000000005", "with one");
    put(world, "pg_wal/00000004.history", "2\t0/4000100\tno recovery target specified\n");
    test_ok(files_set_aside_wal(&world->files, shape, 2, &count, &world->err), &world->err);
    assert_int_equal(count, 1);
    assert_true(has(world, "pg_wal/000000030000000000000004.partial"));
}

TEST(test_wal_that_could_not_be_listed_is_not_thrown_away)
{
    struct world *world = test_state;
    struct files_lost lost = {.is_unlisted = true};

    make_dir(world, "report");
    put(world, "report/list", "");
    path_of(world, "report", lost.dir);
    path_of(world, "report/list", lost.list);
    assert_int_equal(files_finish_lost(&world->files, &lost, &world->err), STATUS_IO);
    assert_true(has(world, "report"));
    lost.is_unlisted = false;
    test_ok(files_finish_lost(&world->files, &lost, &world->err), &world->err);
    assert_false(has(world, "report"));
}

#define FIRST_REPORT "../data.lost/2001-01-01T000000Z-timeline-1"
#define SEGMENT      "/000000010000000000000001"

static void report_lost(struct world *world, uint64_t second, const char *list)
{
    struct files_lost lost = {
        .shape = {.segment_bytes = 16U << 20, .page_bytes = 8192},
        .keep_bytes = 16U << 20,
        .report =
            { .wall_ms = (1700000000 + second) * 1000,
                  .timeline = 1,
                  .from_lsn = 16U << 20,
                  .to_lsn = 17U << 20},
    };

    test_ok(files_begin_lost(&world->files, &lost, &world->err), &world->err);
    test_ok(file_replace(lost.list, list, strlen(list), 0600, &world->err), &world->err);
    give(world, lost.list);
    test_ok(files_finish_lost(&world->files, &lost, &world->err), &world->err);
}

TEST(test_lost_wal_gives_way_only_to_commits_and_files_of_people_stay)
{
    struct world *world = test_state;

    fill(world);
    make_dir(world, "../data.lost");
    make_dir(world, "../data.lost/1-saved");
    put(world, "../data.lost/1-saved" SEGMENT, "wal");
    make_dir(world, FIRST_REPORT);
    put(world, FIRST_REPORT SEGMENT, "wal");
    report_lost(world, 0, "");
    assert_true(has(world, FIRST_REPORT SEGMENT));
    for (uint64_t i = 0; i < PG_LOST_MAX; i++) {
        assert_true(has(world, FIRST_REPORT));
        report_lost(world, i, "rmgr: Transaction tx: 742, desc: COMMIT 2026-12-23 21:58:08 UTC\n");
        assert_false(has(world, FIRST_REPORT SEGMENT));
    }
    assert_false(has(world, FIRST_REPORT));
    assert_true(has(world, "../data.lost/1-saved" SEGMENT));
}

TEST(test_the_list_of_lost_transactions_is_synced)
{
    struct world *world = test_state;
    struct files_lost lost = {0};
    struct stat about;

    make_dir(world, "report");
    put(world, "report/list", "rmgr: Transaction tx: 742, desc: COMMIT 2026-12-23 21:58:08 UTC\n");
    path_of(world, "report", lost.dir);
    path_of(world, "report/list", lost.list);
    assert_int_equal(stat(lost.list, &about), 0);
    unsynced_inode = about.st_ino;
    test_ok(files_finish_lost(&world->files, &lost, &world->err), &world->err);
    assert_int_equal(unsynced_inode, 0);
}

TEST(test_a_long_list_of_lost_transactions_is_counted_and_cut)
{
    struct world *world = test_state;
    struct files_lost lost = {0};
    struct stat about;
    FILE *list;

    make_dir(world, "report");
    put(world, "report/list", "");
    path_of(world, "report", lost.dir);
    path_of(world, "report/list", lost.list);
    list = fopen(lost.list, "we");
    assert_non_null(list);
    for (uint32_t i = 0; i < 200000; i++) {
        assert_true(
            fputs("rmgr: Transaction tx: 742, desc: COMMIT 2026-12-23 21:58:08 UTC\n", list) >= 0);
    }
    assert_int_equal(fclose(list), 0);
    test_ok(files_finish_lost(&world->files, &lost, &world->err), &world->err);
    assert_int_equal(lost.report.transactions, 200000);
    assert_int_equal(stat(lost.list, &about), 0);
    assert_in_range(about.st_size, 8000000, 9000000);
}

TEST(test_a_volume_without_inodes_has_no_room)
{
    struct world *world = test_state;
    char path[FILES_PATH_SIZE];
    bool lacks_room;

    make_dir(world, "pg_wal");
    path_of(world, "pg_wal", path);
    if (mount("none", path, "tmpfs", 0, "size=16m,nr_inodes=2") == -1) {
        skip(); /* Only root may. */
    }
    lacks_room = files_wal_lacks_room(&world->files, 1);
    assert_int_equal(umount(path), 0);
    assert_true(lacks_room);
}

/* A standby would confirm commits with WAL that vanishes when somebody mounts the volume. */
TEST(test_a_segment_below_a_mount_point_is_not_the_wal)
{
    struct world *world = test_state;
    char volume[TEST_PATH_SIZE];
    char name[PG_NAME_SIZE];
    char before[PATH_MAX];

    fill_with_wal_on_a_volume(world, volume);
    assert_int_equal(umount(volume), 0);
    put(world, "pg_wal/000000010000000000000002", "");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_lost(world, PG_LOST_DISK);

    assert_non_null(getcwd(before, sizeof before));
    assert_int_equal(chdir(world->files.data_dir), 0);
    (void)mkdir("base", 0700);
    (void)mkdir("pg_xact", 0700);
    files_find_lost(&world->files, getpid(), name); /* So it is while the server runs. */
    assert_int_equal(chdir(before), 0);
    assert_string_equal(name, "pg_wal");

    test_ok(file_remove(world->files.volume_path, &world->err), &world->err); /* On purpose. */
    assert_lost(world, PG_LOST_NOTHING);
}

static void put_table(struct world *world, const char *folder, const char *name)
{
    char database[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];

    test_path(database, folder, "PG_15_202209061/5");
    test_ok(file_make_dirs(database, 0700, &world->err), &world->err);
    give(world, database);
    test_path(path, database, name);
    test_ok(file_replace(path, "rows", 4, 0600, &world->err), &world->err);
}

TEST(test_a_tablespace_without_tables_may_be_emptied)
{
    struct world *world = test_state;
    char folder[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    struct files_missing missing;

    fill(world);
    test_path(folder, world->dir, "tablespace");
    test_path(path, folder, "PG_15_202209061");
    make_tablespace(world, folder, "pg_tblspc/16400");
    put_table(world, folder, "t3_16401");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(file_remove_tree(path, &world->err), &world->err);
    assert_lost(world, PG_LOST_NOTHING);
    test_ok(files_find_missing_tablespace(&world->files, 0, &missing, &world->err), &world->err);
    assert_string_equal(missing.folder, folder); /* That makes the finding. */
    test_ok(file_remove_tree(folder, &world->err), &world->err);
    assert_lost(world, PG_LOST_DISK); /* The folder may lie on a volume that comes back. */
}

TEST(test_only_an_unused_tablespace_on_its_volume_gets_its_directory_back)
{
    struct world *world = test_state;
    char folder[TEST_PATH_SIZE];
    char volume[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    struct stat info;

    fill(world);
    test_path(folder, world->dir, "tablespace");
    test_path(path, folder, "PG_15_202209061");
    make_tablespace(world, folder, "pg_tblspc/16400");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(file_remove_tree(path, &world->err), &world->err);
    test_ok(files_remake_tablespace(&world->files, 16400, &world->err), &world->err);
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0700);
    test_ok(files_remake_tablespace(&world->files, 16401, &world->err), &world->err); /* Dropped. */

    put_table(world, folder, "16402");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(file_remove_tree(path, &world->err), &world->err);
    assert_int_equal(files_remake_tablespace(&world->files, 16400, &world->err), STATUS_REFUSED);
    assert_false(file_exists(path));

    test_path(volume, world->dir, "volume");
    make_tablespace(world, volume, "pg_tblspc/16401");
    if (mount(volume, folder, NULL, MS_BIND, NULL) == -1) {
        skip(); /* Only root may. */
    }
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_int_equal(umount(folder), 0);
    assert_int_equal(files_remake_tablespace(&world->files, 16400, &world->err), STATUS_REFUSED);
    assert_string_equal(world->err.text, "its volume is not mounted");
    assert_false(file_exists(path));
}

TEST(test_a_tablespace_is_known_to_have_had_tables_after_their_files_went)
{
    struct world *world = test_state;
    char folder[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    char lost[FILES_PATH_SIZE];

    fill(world);
    test_path(folder, world->dir, "tablespace");
    make_tablespace(world, folder, "pg_tblspc/16400");
    assert_int_equal(files_check_never_used(&world->files, 16400, &world->err), STATUS_REFUSED);
    put_table(world, folder, "t3_16401"); /* A temporary one. */
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_path(path, folder, "PG_15_202209061");
    test_ok(file_remove_tree(path, &world->err), &world->err);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(files_check_never_used(&world->files, 16400, &world->err), &world->err);
    test_ok(files_remake_tablespace(&world->files, 16400, &world->err), &world->err);

    put_table(world, folder, "16402");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_path(path, folder, "PG_15_202209061/5");
    test_ok(file_remove_tree(path, &world->err), &world->err);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_path(path, folder, "PG_15_202209061");
    test_ok(file_remove_tree(path, &world->err), &world->err);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_int_equal(files_check_never_used(&world->files, 16400, &world->err), STATUS_REFUSED);
    assert_string_equal(world->err.text, "the tablespace once had tables");

    /* It keeps no server from starting, and the catalogues can still vouch for it. */
    test_ok(files_find_unmounted(&world->files, lost, &world->err), &world->err);
    assert_string_equal(lost, "");
    test_ok(files_remake_tablespace(&world->files, 16400, &world->err), &world->err);
}

/* A clock tick later, a file can be seen to be younger than the shutdown. */
static void shut_down_in_recovery(struct world *world)
{
    static const uint32_t control[2048] = {1, 2, 1300, 202209061, 2};
    char path[FILES_PATH_SIZE];
    struct stat shutdown;
    struct stat later;

    path_of(world, "global/pg_control", path);
    test_ok(file_replace(path, control, sizeof control, 0600, &world->err), &world->err);
    give(world, path);
    assert_int_equal(stat(path, &shutdown), 0);
    path_of(world, "PG_VERSION", path);
    do {
        assert_int_equal(utimensat(AT_FDCWD, path, NULL, 0), 0);
        assert_int_equal(stat(path, &later), 0);
    } while (memcmp(&later.st_mtim, &shutdown.st_mtim, sizeof later.st_mtim) == 0);
}

TEST(test_a_tablespace_that_was_copied_off_its_volume_waits_for_a_person)
{
    struct world *world = test_state;
    char volume[TEST_PATH_SIZE];
    char folder[TEST_PATH_SIZE];
    char from[TEST_PATH_SIZE];
    char to[TEST_PATH_SIZE];
    char link[FILES_PATH_SIZE];
    struct files_look look;

    fill(world);
    test_path(volume, world->dir, "volume");
    test_path(folder, world->dir, "tablespace");
    test_path(from, volume, "PG_15_202209061");
    make_tablespace(world, folder, "pg_tblspc/16400"); /* The volume covers this old copy. */
    make_tablespace(world, volume, "pg_tblspc/16401");
    path_of(world, "pg_tblspc/16401", link);
    assert_int_equal(unlink(link), 0);
    test_path(to, folder, "PG_15_202209061");
    put_table(world, volume, "16402");
    if (mount(volume, folder, NULL, MS_BIND, NULL) == -1) {
        skip(); /* Only root may. */
    }
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    shut_down_in_recovery(world);
    assert_int_equal(umount(folder), 0);
    give(world, to);
    assert_lost(world, PG_LOST_DISK);

    assert_int_equal(rename(from, to), 0);
    assert_lost(world, PG_LOST_DISK);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_non_null(strstr(look.broken, world->files.volume_path));
    test_ok(file_remove(world->files.volume_path, &world->err), &world->err);
    assert_lost(world, PG_LOST_NOTHING);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    put_control(world, "global/pg_control", 8192); /* The server has started. */
    assert_lost(world, PG_LOST_NOTHING);
}

/* PostgreSQL would start, and serve the tables of the tablespace without their rows. */
TEST(test_a_tablespace_that_is_not_mounted_is_missed)
{
    struct world *world = test_state;
    char folder[TEST_PATH_SIZE];
    char mounted[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    char link[FILES_PATH_SIZE];
    struct files_look look;

    fill(world);
    test_path(folder, world->dir, "tablespace");
    test_path(mounted, world->dir, "mounted");
    make_tablespace(world, folder, "pg_tblspc/16400");
    put_table(world, folder, "16401");
    test_path(path, folder, "PG_15_202209061");
    assert_int_equal(rename(path, mounted), 0);
    assert_lost(world, PG_LOST_NOTHING); /* It was never seen: WAL may make it. */
    assert_int_equal(rename(mounted, path), 0);
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_lost(world, PG_LOST_NOTHING);

    assert_int_equal(rename(path, mounted), 0);
    assert_lost(world, PG_LOST_DISK);
    files_look_at(&world->files, &look);
    assert_non_null(strstr(look.broken, folder)); /* People have to know which disk is meant. */
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    assert_lost(world, PG_LOST_DISK); /* Not forgotten, even if somebody else has started it. */
    assert_int_equal(rename(mounted, path), 0);
    assert_lost(world, PG_LOST_NOTHING);

    assert_int_equal(rename(path, mounted), 0);
    path_of(world, "pg_tblspc/16400", link);
    test_ok(file_remove(link, &world->err), &world->err);
    assert_lost(world, PG_LOST_NOTHING); /* It was dropped. */
}

/* A database with its WAL and a tablespace on other disks; then its own disk is lost. */
static void lose_data_disk(
    struct world *world, char wal[TEST_PATH_SIZE], char folder[TEST_PATH_SIZE])
{

    fill(world);
    make_beside(world, "wal", wal);
    make_link(world, "pg_wal", wal);
    put(world, "pg_wal/000000010000000000000001", "wal");
    test_path(folder, world->dir, "tablespace");
    make_tablespace(world, folder, "pg_tblspc/16400");
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_ok(file_remove_tree(world->files.data_dir, &world->err), &world->err);
    test_ok(files_make_dir(&world->files, &world->err), &world->err);
    text_copy_cut(world->plan.version_dir, sizeof world->plan.version_dir, "PG_15_202209061");
    world->plan.tablespace_count = 1;
    text_copy_cut(
        world->plan.tablespaces[0].target, sizeof world->plan.tablespaces[0].target, folder);
}

TEST(test_places_elsewhere_are_known_after_the_data_disk_is_lost)
{
    struct world *world = test_state;
    char wal[TEST_PATH_SIZE];
    char folder[TEST_PATH_SIZE];

    lose_data_disk(world, wal, folder);
    for (int i = 0; i < 2; i++) { /* The first clone breaks off. */
        world->plan.wal_dir[0] = '\0';
        test_ok(files_wipe(&world->files, &world->plan, &world->err), &world->err);
        assert_string_equal(world->plan.wal_dir, wal);
        assert_false(has_dir(wal, "000000010000000000000001"));
        assert_false(has_dir(folder, "PG_15_202209061"));
        assert_true(has_dir(folder, "PG_14_202107181"));
    }
}

TEST(test_files_that_may_be_another_servers_are_refused)
{
    struct world *world = test_state;
    struct stat info;
    char wal[TEST_PATH_SIZE];
    char folder[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    char aside[TEST_PATH_SIZE];

    lose_data_disk(world, wal, folder);
    test_path(path, folder, "PG_15_202209061");
    test_path(aside, folder, "aside");
    assert_int_equal(rename(path, aside), 0);
    assert_int_equal(mkdir(path, 0700), 0); /* By somebody else, since. */
    assert_int_equal(files_wipe(&world->files, &world->plan, &world->err), STATUS_INVALID);
    assert_non_null(strstr(world->err.text, path));
    assert_true(file_exists(path));
    assert_true(has_dir(wal, "000000010000000000000001"));
    assert_int_equal(lstat(world->files.marker_path, &info), -1);
}

TEST(test_a_new_directory_moves_up_with_its_places)
{
    struct world *world = test_state;
    char wal[TEST_PATH_SIZE];
    char folder[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    struct files_look look;

    make_dir(world, "lost+found");
    make_beside(world, "wal", wal);
    make_beside(world, "wal/" FILES_NEW_NAME, path);
    make_dir(world, FILES_NEW_NAME);
    make_dir(world, FILES_NEW_NAME "/global");
    make_dir(world, FILES_NEW_NAME "/pg_tblspc");
    put(world, FILES_NEW_NAME "/PG_VERSION", "15\n");
    put_control(world, FILES_NEW_NAME "/global/pg_control", 8192);
    make_link(world, FILES_NEW_NAME "/pg_wal", path);
    put(world, FILES_NEW_NAME "/pg_wal/000000010000000000000001", "wal");
    make_beside(world, "tablespace", folder);
    make_beside(world, "tablespace/PG_14_202107181", path);
    make_beside(world, "tablespace/" FILES_NEW_NAME, path);
    make_link(world, FILES_NEW_NAME "/pg_tblspc/16400", path);
    make_beside(world, "tablespace/" FILES_NEW_NAME "/PG_15_202209061", path);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);

    test_ok(files_settle(&world->files, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_VALID);
    assert_true(has(world, "lost+found"));
    assert_false(has(world, FILES_NEW_NAME));
    assert_true(has_dir(wal, "000000010000000000000001"));
    assert_true(has(world, "pg_wal/000000010000000000000001"));
    assert_true(has_dir(folder, "PG_14_202107181"));
    assert_true(has(world, "pg_tblspc/16400/PG_15_202209061"));
    assert_false(has_dir(folder, FILES_NEW_NAME));
    test_ok(files_settle(&world->files, &world->err), &world->err); /* There is none. */
}

TEST(test_a_directory_made_beforehand_is_as_good_as_none)
{
    static const mode_t modes[] = {0700, 0755, 02770};
    struct world *world = test_state;
    struct files_look look;

    make_dir(world, "lost+found"); /* A mount point. */
    for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
        assert_int_equal(chmod(world->files.data_dir, modes[i]), 0);
        files_look_at(&world->files, &look);
        assert_int_equal(look.data, PG_DATA_EMPTY);
        test_ok(files_make_dir(&world->files, &world->err), &world->err);
        assert_int_equal(look_at(world, "").st_mode & 07777, 0700);
    }
}

TEST(test_a_record_of_wal_begins_with_its_length)
{
    static const struct wal_shape shape = {.segment_bytes = 4096, .page_bytes = 512};
    struct world *world = test_state;
    const uint32_t words[] = {24, 114, 23, UINT32_MAX};
    struct pg_position at = {.timeline = 3, .lsn = 4096};
    char path[FILES_PATH_SIZE];
    uint32_t bytes = 0;

    fill(world);
    path_of(world, "pg_wal/000000030000000000000001", path);
    test_ok(file_replace(path, words, sizeof words, 0644, &world->err), &world->err);
    for (size_t i = 0; i < ARRAY_SIZE(words); i++, at.lsn += sizeof words[0]) {
        const enum status expected = i < 2 ? STATUS_OK : STATUS_CORRUPT;

        assert_int_equal(
            files_read_record_bytes(&world->files, at, shape, &bytes, &world->err), expected);
        assert_int_equal(bytes, words[i]);
    }
    /* Behind the end of the file, and no file. */
    assert_int_equal(
        files_read_record_bytes(&world->files, at, shape, &bytes, &world->err), STATUS_CORRUPT);
    at.timeline = 4;
    assert_int_equal(
        files_read_record_bytes(&world->files, at, shape, &bytes, &world->err), STATUS_IO);
}

TEST(test_all_file_systems_of_a_directory_are_synced)
{
    struct world *world = test_state;
    struct files missing = world->files;
    char target[TEST_PATH_SIZE];
    char path[FILES_PATH_SIZE];

    fill(world);
    test_ok(files_sync(&world->files, &world->err), &world->err);
    test_path(target, world->dir, "space");
    path_of(world, "pg_tblspc/16384", path);
    assert_int_equal(symlink(target, path), 0);
    test_ok(files_sync(&world->files, &world->err), &world->err); /* Not mounted: nothing to do. */
    assert_int_equal(mkdir(target, 0755), 0);
    test_ok(files_sync(&world->files, &world->err), &world->err);
    assert_int_equal(rmdir(target), 0);
    test_ok(file_replace(target, "no directory", 12, 0644, &world->err), &world->err);
    assert_int_equal(files_sync(&world->files, &world->err), STATUS_IO);
    (void)snprintf(missing.data_dir, sizeof missing.data_dir, "%s", target);
    assert_int_equal(files_sync(&missing, &world->err), STATUS_IO);
}

/* --- What is in the directory. --- */

TEST(test_a_directory_is_judged_by_what_is_in_it)
{
    struct world *world = test_state;
    struct files_look look;

    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_EMPTY);
    /* Somebody types `rm -rf` while the server runs, and the daemon puts its files there again. */
    test_ok(files_protect(&world->files, &world->err), &world->err);
    test_ok(files_block_promotion(&world->files, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);
    put(world, "notes.txt", "somebody's");
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_BROKEN);
    assert_string_equal(
        look.broken, "the directory has files such as \"notes.txt\", but no control file");
    put(world, "PG_VERSION", "15\n");
    put(world, "backup_label", "");
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);
}

TEST(test_a_mark_means_the_directory_that_it_was_made_for)
{
    struct world *world = test_state;
    char other[TEST_PATH_SIZE];
    struct files_look look;

    fill(world);
    test_ok(files_set_partial(&world->files, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);

    /* Somebody puts a copy in its place. */
    test_path(other, world->dir, "broken");
    assert_int_equal(rename(world->files.data_dir, other), 0);
    test_ok(files_make_dir(&world->files, &world->err), &world->err);
    fill(world);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_VALID);
}

/* The disks were found in another order after a power cut in the middle of a clone. */
TEST(test_a_mark_outlives_another_number_of_its_device)
{
    struct world *world = test_state;
    struct files_look look;
    char text[FILES_PATH_SIZE] = "";
    const char *rest;

    fill(world);
    test_ok(files_set_partial(&world->files, &world->err), &world->err);
    assert_true(readlink(world->files.marker_path, text, sizeof text - 8) > 0);
    rest = strchr(text, ':');
    assert_non_null(rest);
    if (strchr(text, ' ') == NULL) {
        skip(); /* This file system does not know when the directory was made. */
    }
    memmove(&text[5], rest, strlen(rest) + 1);
    memcpy(text, "98765", 5);
    test_ok(file_replace_by_link(world->files.marker_path, text, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);
}

/* The daemon was upgraded while it was killed in the middle of a clone. */
TEST(test_the_mark_of_an_older_daemon_counts)
{
    struct world *world = test_state;
    struct files_look look;
    struct stat info;
    char text[FILES_PATH_SIZE + 64];

    fill(world);
    assert_int_equal(stat(world->files.data_dir, &info), 0);
    (void)snprintf(
        text, sizeof text, "%ju:%ju %s\n", (uintmax_t)info.st_dev, (uintmax_t)info.st_ino,
        world->files.data_dir);
    test_ok(
        file_replace(world->files.marker_path, text, strlen(text), 0600, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_PARTIAL);
}

/* The command line, where @ stands for the folder of the test. */
static void put_opts(struct world *world, const char *template)
{
    char opts[TEST_PATH_SIZE * 3];
    struct text text;

    text_init(&text, opts, sizeof opts);
    for (const char *at = template; *at != '\0'; at++) {
        if (*at == '@') {
            text_add(&text, world->dir);
        } else {
            text_add_bytes(&text, at, 1);
        }
    }
    assert_false(text_overflowed(&text));
    put(world, "postmaster.opts", opts);
}

TEST(test_configuration_outside_of_the_data_directory_is_found)
{
    static const struct {
        const char *opts;
        const char *config_dir;
        const char *base_name; /* NULL: refused. */
    } cases[] = {
        {"postgres \"-D\" \"@/data\" \"-c\" \"config_file=@/etc/own.conf\"\n", "etc",  "own"       },
        {"postgres \"-D\" \"@/etc\"\n",                                        "etc",  "postgresql"},
        {"postgres \"-D\" \"@/data\" \"--config_file=@/data/own.conf\"\n",     "data", "postgresql"},
        {"postgres \"-D\" \"@/data\" \"--config_file=@/etc/gone.conf\"\n",     "data", "postgresql"},
        {"postgres \"-D\" \"@/data\" \"--config_file=@/etc/own\"\n",           "data", NULL        },
 /* Our directory is a copy of the other one. */
        {"postgres \"-D\" \"@/other\"\n",                                      "data", "postgresql"},
        {"postgres \"-D\" \"@/other\" \"--config_file=@/etc/own.conf\"\n",     "data", "postgresql"},
        {"",                                                                   "data", "postgresql"},
    };
    static const char *const names[] = {
        "../etc/own.conf",
        "../etc/own",
        "../etc/postgresql.conf",
        "../other/PG_VERSION",
        "../other/postgresql.conf",
        "postgresql.conf",
        "own.conf"};
    struct world *world = test_state;

    fill(world);
    make_dir(world, "../etc");
    make_dir(world, "../other");
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        put(world, names[i], "");
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct files files = world->files;
        char expected[TEST_PATH_SIZE];

        put_opts(world, cases[i].opts);
        assert_int_equal(
            files_find_config(&files, &world->err),
            cases[i].base_name == NULL ? STATUS_INVALID : STATUS_OK);
        if (cases[i].base_name != NULL) {
            test_path(expected, world->dir, cases[i].config_dir);
            assert_string_equal(files.config_dir, expected);
            assert_string_equal(files.base_name, cases[i].base_name);
        }
    }
}

/* Many settings name directories that nobody has made, or that a reboot has emptied. */
TEST(test_directories_that_the_settings_name_are_made)
{
    static const char *const made[] = {"conf/15/pg_hba.conf", "secret/own/file", "run/a", "run/b"};
    struct world *world = test_state;
    struct files *files = &world->files;
    char path[TEST_PATH_SIZE];
    struct stat info;

    (void)snprintf(files->config_dir, sizeof files->config_dir, "%s/conf/15", world->dir);
    test_ok(files_prepend_hba(files, "local all all peer\n", &world->err), &world->err);
    test_path(path, world->dir, "secret/own/file");
    test_ok(files_write_private(files, path, "text", &world->err), &world->err);
    files_make_socket_dirs(files, "unix_socket_directories = '../run/a, ../run/b,@abstract'\n");
    for (size_t i = 0; i < ARRAY_SIZE(made); i++) {
        test_path(path, world->dir, made[i]);
        assert_int_equal(stat(path, &info), 0);
        assert_int_equal(info.st_uid, files->user.uid);
    }
}

TEST(test_a_server_is_asked_for_by_its_number)
{
#define UP_TO_STATE "4711\n/data\n1700000000\n5432\n/tmp\n*\n  123  45\n"
    static const struct {
        const char *text;
        enum files_server server;
        const char *socket_dir;
    } cases[] = {
        {"",                                              FILES_SERVER_COMING,  ""    },
        {"4711\n/data\n",                                 FILES_SERVER_COMING,  ""    },
        {UP_TO_STATE,                                     FILES_SERVER_COMING,  "/tmp"},
        {UP_TO_STATE "starting\n",                        FILES_SERVER_COMING,  "/tmp"},
        {UP_TO_STATE "stopping\n",                        FILES_SERVER_ENDING,  "/tmp"},
        {UP_TO_STATE "ready   \n",                        FILES_SERVER_READY,   "/tmp"},
        {UP_TO_STATE "standby \n",                        FILES_SERVER_READY,   "/tmp"},
        {"4711\n/data\n1\n5432\n\n*\n  123  45\nready\n", FILES_SERVER_READY,   ""    },
        {"1" UP_TO_STATE "ready\n",                       FILES_SERVER_ANOTHER, ""    },
        {"-" UP_TO_STATE "ready\n",                       FILES_SERVER_ANOTHER, ""    }, /* Single-user. */
        {"nonsense",                                      FILES_SERVER_ANOTHER, ""    },
    };
    struct world *world = test_state;
    struct files_socket socket;
    char path[TEST_PATH_SIZE];

    fill(world);
    assert_int_equal(files_ask_server(&world->files, 4711, &socket), FILES_SERVER_COMING);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        put(world, "postmaster.pid", cases[i].text);
        assert_int_equal(files_ask_server(&world->files, 4711, &socket), cases[i].server);
        assert_string_equal(socket.dir, cases[i].socket_dir);
    }
    put(world, "postmaster.pid", "4711\n/data\n1\n5432\n..\n*\n  123  45\nready\n");
    assert_int_equal(files_ask_server(&world->files, 4711, &socket), FILES_SERVER_READY);
    test_path(path, world->files.data_dir, "..");
    assert_string_equal(socket.dir, path);
    assert_int_equal(socket.port, 5432);
    assert_int_equal(socket.since_wall_ms, 1000);
}

/* It has ended, and keeps its number until waitpid(). */
static pid_t start_zombie(void)
{
    const pid_t pid = fork();
    siginfo_t info;

    if (pid == 0) {
        _exit(0);
    }
    assert_true(pid > 0);
    assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
    return pid;
}

/* This process stands for one that has got the number of a server that is gone. */
TEST(test_lock_files_of_a_server_that_is_gone_do_not_stop_the_next)
{
    static const struct {
        const char *text; /* @ is this process, # a dead one, $ the data directory. */
        bool old;
        bool data_lock_stays;
        bool socket_lock_stays;
    } cases[] = {
        {"",                true,  false, false},
        {"",                false, false, true }, /* Another server may be about to write it. */
        {"nonsense",        true,  false, false},
        {"@\n$\n1\n5432\n", true,  false, false},
        {"-@\n$\n",         true,  false, false}, /* Of single-user mode. */
        {"#\n$\n1\n5432\n", true,  false, false}, /* Its parent does not collect it. */
        {"@\n/\n1\n5432\n", true,  false, true }, /* The socket is another cluster's. */
        {"999999999\n$\n",  true,  true,  true }, /* PostgreSQL itself replaces it. */
    };
    static const struct timespec long_ago[2] = {{.tv_sec = 1000000000}, {.tv_sec = 1000000000}};
    const pid_t zombie = start_zombie();
    struct world *world = test_state;
    char conf[TEST_PATH_SIZE + 64];

    fill(world);
    make_dir(world, "../sockets");
    (void)snprintf(
        conf, sizeof conf, "unix_socket_directories = '/gone, %s/sockets'\n", world->dir);
    put(world, "postgresql.base.conf", conf);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        static const char *const names[] = {"postmaster.pid", "../sockets/.s.PGSQL.5432.lock"};
        char buffer[TEST_PATH_SIZE + 64];
        struct text text;

        text_init(&text, buffer, sizeof buffer);
        for (const char *at = cases[i].text; *at != '\0'; at++) {
            if (*at == '@') {
                text_addf(&text, "%ld", (long)getpid());
            } else if (*at == '#') {
                text_addf(&text, "%ld", (long)zombie);
            } else if (*at == '$') {
                text_add(&text, world->files.data_dir);
            } else {
                text_add_bytes(&text, at, 1);
            }
        }
        for (size_t j = 0; j < ARRAY_SIZE(names); j++) {
            char path[FILES_PATH_SIZE];

            put(world, names[j], buffer);
            path_of(world, names[j], path);
            assert_int_equal(cases[i].old ? utimensat(AT_FDCWD, path, long_ago, 0) : 0, 0);
        }
        test_ok(files_clean_up(&world->files, &world->err), &world->err);
        assert_int_equal(has(world, names[0]), cases[i].data_lock_stays);
        assert_int_equal(has(world, names[1]), cases[i].socket_lock_stays);
    }
    assert_int_equal(waitpid(zombie, NULL, 0), zombie);
}

/* This process stands for the server: it works in its data directory. */
TEST(test_files_that_a_running_server_has_lost_are_found)
{
    static const char *const needed[] = {
        "base", "global/pg_control", "pg_xact", "pg_wal", "pg_wal/000000010000000000000001"};
    struct world *world = test_state;
    char name[PG_NAME_SIZE];
    char before[TEST_PATH_SIZE];
    char folder[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];

    fill(world);
    test_path(folder, world->dir, "tablespace");
    make_tablespace(world, folder, "pg_tblspc/16400");
    put_table(world, folder, "16401");
    assert_non_null(getcwd(before, sizeof before));
    assert_int_equal(chdir(world->files.data_dir), 0);
    for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
        (void)mkdir(needed[i], 0700);
    }
    files_find_lost(&world->files, getpid(), name);
    assert_string_equal(name, "");
    for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
        assert_int_equal(rename(needed[i], "away"), 0);
        files_find_lost(&world->files, getpid(), name);
        assert_string_equal(name, i < 3 ? needed[i] : "pg_wal");
        assert_int_equal(rename("away", needed[i]), 0);
    }
    test_ok(files_keep_places(&world->files, &world->err), &world->err);
    test_path(path, folder, "PG_15_202209061");
    assert_int_equal(rename(path, "away"), 0);
    files_find_lost(&world->files, getpid(), name);
    assert_string_equal(name, folder);
    assert_int_equal(chdir(before), 0);
    files_find_lost(&world->files, 0, name); /* A server that is gone has lost nothing. */
    assert_string_equal(name, "");
}

TEST(test_a_record_is_read_as_it_was_written)
{
    const struct pg_record record = {.data_dir_id = 7, .marker_epoch = 3};
    struct world *world = test_state;
    struct files_look look;

    fill(world);
    test_ok(files_write_record(&world->files, &record, &world->err), &world->err);
    files_look_at(&world->files, &look);
    assert_true(look.has_record);
    assert_int_equal(look.record.data_dir_id, 7);
    assert_int_equal(look.record.marker_epoch, 3);
    put(world, RECORD_FILE_NAME, "nonsense");
    files_look_at(&world->files, &look);
    assert_int_equal(look.record.data_dir_id, 0);
}

/* --- Histories of timelines. --- */

static void keep_history(struct world *world, struct files_history *history, bool is_restored)
{
    test_ok(files_keep_history(&world->files, history, &world->err), &world->err);
    assert_int_equal(history->is_restored, is_restored);
}

/* For example by a job that cleans up old files. */
TEST(test_a_history_that_somebody_removes_comes_back)
{
    static const char text[] = "1\t0/3000000\tno recovery target specified\n";
    struct files_history history = {.timeline = 2};
    struct world *world = test_state;
    char path[FILES_PATH_SIZE];

    fill(world);
    put(world, "pg_wal/00000002.history", text);
    keep_history(world, &history, false);
    assert_int_equal(history.copied, 2);
    path_of(world, "pg_wal/00000002.history", path);
    assert_int_equal(unlink(path), 0);
    keep_history(world, &history, true);
    assert_text(world, "pg_wal/00000002.history", text);
    history.timeline = 3; /* Of this one there is no copy. */
    keep_history(world, &history, false);
    assert_false(has(world, "pg_wal/00000003.history"));
    put(world, "pg_wal/00000003.history", text);
    keep_history(world, &history, false);
    assert_int_equal(history.copied, 3);
}

/* PostgreSQL would take it for the history of a first timeline, and replay nothing. */
TEST(test_a_history_that_a_power_cut_has_emptied_comes_back)
{
    static const char text[] = "1\t0/3000000\tno recovery target specified\n";
    struct files_history history = {.timeline = 2};
    struct world *world = test_state;

    fill(world);
    put(world, "pg_wal/00000002.history", text);
    keep_history(world, &history, false);
    history.copied = 0; /* The next daemon. */
    put(world, "pg_wal/00000002.history", "");
    keep_history(world, &history, true);
    assert_text(world, "pg_wal/00000002.history", text);

    put(world, "pg_wal/00000002.history", "");
    test_ok(files_refill_history(&world->files, &world->err), &world->err);
    assert_text(world, "pg_wal/00000002.history", text);
    put(world, "pg_wal/00000002.history", "another");
    test_ok(files_refill_history(&world->files, &world->err), &world->err);
    assert_text(world, "pg_wal/00000002.history", "another");
}

/* The daemon said that the archive may lack it, and asked for a new backup. */
TEST(test_the_name_of_the_next_timeline_makes_no_other_history)
{
    static const char text[] = "1\t0/3000000\tno recovery target specified\n";
    static const char *const others[] = {"", "1\t0/3000008\tno recovery target specified\n"};
    struct world *world = test_state;

    fill(world);
    put(world, "pg_wal/00000002.history", text);
    test_ok(files_name_timeline(&world->files, 2, 77, &world->err), &world->err);
    put(world, "pg_wal/" FILES_RESTORED, text);
    test_ok(files_compare_restored(&world->files, "00000002.history", &world->err), &world->err);
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        put(world, "pg_wal/" FILES_RESTORED, others[i]);
        assert_int_equal(
            files_compare_restored(&world->files, "00000002.history", &world->err), STATUS_REFUSED);
    }
}

/* --- Timelines that are skipped. --- */

static void archive_skipped(struct world *world, bool is_refused)
{
    bool refused = !is_refused;

    test_ok(files_archive_skipped(&world->files, 6, &refused, &world->err), &world->err);
    assert_int_equal(refused, is_refused);
}

TEST(test_skipped_timelines_are_archived_unless_the_archive_has_them)
{
    const struct files_timelines timelines = {.own = 2, .served = 3, .next = 6};
    const struct timeval long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char ready[FILES_PATH_SIZE];
    struct world *world = test_state;

    fill(world);
    make_dir(world, "pg_wal/archive_status");
    put(world, "pg_wal/00000004.history", "3\t0/3000000\tits own\n");
    test_ok(files_skip_timelines(&world->files, &timelines, &world->err), &world->err);
    assert_false(has(world, "pg_wal/00000002.history"));
    assert_true(has(world, "pg_wal/00000003.history"));
    assert_text(world, "pg_wal/00000004.history", "3\t0/3000000\tits own\n");
    assert_false(has(world, "pg_wal/00000006.history"));
    /* The primary of timeline 3 has served, and has archived this file. */
    assert_true(has(world, "pg_wal/archive_status/00000003.history.done"));

    archive_skipped(world, false); /* Nothing is archived before its own history. */
    assert_false(has(world, "pg_wal/archive_status/00000005.history.ready"));
    put(world, "pg_wal/archive_status/00000006.history.done", "");
    archive_skipped(world, false);
    archive_skipped(world, false);
    assert_true(has(world, "pg_wal/archive_status/00000005.history.ready"));
    path_of(world, "pg_wal/archive_status/00000005.history.ready", ready);
    assert_int_equal(utimes(ready, long_ago), 0);
    archive_skipped(world, true);
    archive_skipped(world, false);
    assert_false(file_exists(ready));
}

TEST(test_a_skipped_timeline_is_never_the_newest_of_a_standby)
{
    const struct files_timelines timelines = {.own = 0, .served = 3, .next = 6};
    char path[FILES_PATH_SIZE];
    struct world *world = test_state;

    fill(world);
    make_dir(world, "pg_wal/archive_status");
    test_ok(files_skip_timelines(&world->files, &timelines, &world->err), &world->err);
    assert_false(has(world, "pg_wal/00000001.history"));
    put(world, "pg_wal/00000004.history", "1\t0/3000000\tits own\n");
    test_ok(files_forget_skipped(&world->files, 1, &world->err), &world->err);
    assert_false(has(world, "pg_wal/00000005.history"));
    assert_true(has(world, "pg_wal/00000004.history"));
    assert_true(has(world, "pg_wal/00000003.history"));
    path_of(world, "pg_wal/00000004.history", path);
    assert_int_equal(unlink(path), 0);
    test_ok(files_forget_skipped(&world->files, 1, &world->err), &world->err);
    assert_false(has(world, "pg_wal/00000002.history"));
    assert_false(has(world, "pg_wal/archive_status/00000003.history.done"));
}

/* A standby had the history of a primary that was lost before it had sent WAL. */
TEST(test_a_timeline_without_wal_is_forgotten)
{
    struct world *world = test_state;

    fill(world);
    make_dir(world, "pg_wal/archive_status");
    put(world, "pg_wal/00000002.history", "1\t0/3000000\tits own\n");
    put(world, "pg_wal/00000003.history", "1\t0/3000000\tits own\n");
    put(world, "pg_wal/000000020000000000000003", "wal");
    test_ok(files_forget_skipped(&world->files, 1, &world->err), &world->err);
    assert_true(has(world, "pg_wal/00000003.history"));
    test_ok(files_forget_unreached(&world->files, 3, &world->err), &world->err);
    assert_true(has(world, "pg_wal/00000003.history"));
    test_ok(files_forget_unreached(&world->files, 1, &world->err), &world->err);
    assert_false(has(world, "pg_wal/00000003.history"));
    assert_true(has(world, "pg_wal/00000002.history"));
}

/* Else the node would be cloned, and rows that only this disk has would be removed. */
TEST(test_a_disk_that_cannot_be_read_is_no_empty_one)
{
    struct world *world = test_state;
    struct files_look look;
    enum status status;

    fill(world);
    is_disk_failing = true;
    files_look_at(&world->files, &look);
    status = files_wipe(&world->files, &world->plan, &world->err);
    is_disk_failing = false;
    assert_int_equal(look.data, PG_DATA_BROKEN);
    assert_non_null(strstr(look.broken, "cannot be read: Input/output error"));
    assert_int_equal(status, STATUS_IO);
}

TEST(test_a_control_file_that_cannot_be_looked_at_is_not_missing)
{
    struct world *world = test_state;
    struct files_look look;
    char path[FILES_PATH_SIZE];

    put(world, "PG_VERSION", "15\n");
    path_of(world, "global", path);
    assert_int_equal(symlink("global", path), 0);
    files_look_at(&world->files, &look);
    assert_int_equal(look.data, PG_DATA_BROKEN);
    assert_non_null(strstr(look.broken, "cannot be read: Too many levels"));
}

TEST(test_a_piece_of_wal_is_written_into_a_whole_segment)
{
    struct world *world = test_state;
    struct files_piece piece = {
        .at = {.timeline = 2,             .lsn = 0x300010   },
        .shape = {.segment_bytes = 0x100000, .page_bytes = 8192},
        .size_bytes = 3,
    };
    char path[FILES_PATH_SIZE];
    uint8_t wal[] = "abcdef";
    uint8_t read[sizeof wal] = {0};
    struct stat about;

    make_dir(world, "pg_wal");
    put(world, "pg_wal/xlogtemp.pgbaton", "left by a power cut");
    assert_int_not_equal(files_read_piece(&world->files, &piece, read, &world->err), STATUS_OK);
    test_ok(files_write_piece(&world->files, &piece, wal, &world->err), &world->err);
    piece.at.lsn += 3;
    test_ok(files_write_piece(&world->files, &piece, &wal[3], &world->err), &world->err);
    piece.at.lsn -= 3;
    piece.size_bytes = 6;
    test_ok(files_read_piece(&world->files, &piece, read, &world->err), &world->err);
    assert_memory_equal(read, wal, sizeof wal);

    path_of(world, "pg_wal/000000020000000000000003", path);
    assert_int_equal(stat(path, &about), 0);
    assert_int_equal(about.st_size, piece.shape.segment_bytes);
    assert_int_equal(about.st_uid, world->files.user.uid);
    assert_int_equal(about.st_nlink, 1);
    assert_int_equal(truncate(path, 0x12), 0);
    assert_int_not_equal(files_read_piece(&world->files, &piece, read, &world->err), STATUS_OK);
}

TEST(test_a_segment_that_is_too_short_is_filled)
{
    const struct wal_shape shape = {.segment_bytes = 0x100000, .page_bytes = 8192};
    struct world *world = test_state;

    make_dir(world, "pg_wal");
    put(world, "pg_wal/000000010000000000000003", "");
    put(world, "pg_wal/00000002.history", "1\t0/300000\tno segment\n");
    files_pad_wal(&world->files, shape);
    assert_int_equal(look_at(world, "pg_wal/000000010000000000000003").st_size, 0x100000);
    assert_text(world, "pg_wal/00000002.history", "1\t0/300000\tno segment\n");
}

TEST(test_the_segment_in_which_a_timeline_began_and_ended_keeps_its_name)
{
    const struct wal_shape shape = {.segment_bytes = 0x100000, .page_bytes = 8192};
    struct world *world = test_state;

    make_dir(world, "pg_wal");
    make_dir(world, "pg_wal/archive_status");
    put(world, "pg_wal/000000020000000000000004.partial", "WAL");
    put(world, "pg_wal/00000003.history", "1\t0/300100\tearlier\n2\t0/400200\tnow\n");
    test_ok(files_restore_partial(&world->files, 3, shape, &world->err), &world->err);
    assert_false(has(world, "pg_wal/000000020000000000000004"));
    put(world, "pg_wal/00000003.history", "1\t0/400100\tjust before\n2\t0/400200\tnow\n");
    test_ok(files_restore_partial(&world->files, 3, shape, &world->err), &world->err);
    assert_text(world, "pg_wal/000000020000000000000004", "WAL");
    assert_true(has(world, "pg_wal/000000020000000000000004.partial"));
    assert_true(has(world, "pg_wal/archive_status/000000020000000000000004.done"));
}

TEST(test_a_missing_segment_behind_the_checkpoint_is_noticed)
{
    struct world *world = test_state;
    const struct controldata control = {
        .timeline = 1, .redo_lsn = 0x3000028, .segment_bytes = 0x1000000, .page_bytes = 8192};
    struct files_wal wal;

    make_dir(world, "pg_wal");
    put(world, "pg_wal/000000010000000000000001", "");
    put(world, "pg_wal/000000010000000000000003", "");
    put(world, "pg_wal/000000010000000000000005", "");
    test_ok(files_find_wal(&world->files, &control, &wal, &world->err), &world->err);
    assert_int_equal(wal.end_lsn, 0x6000000);
    assert_false(wal.is_whole);
    put(world, "pg_wal/000000010000000000000004", "");
    test_ok(files_find_wal(&world->files, &control, &wal, &world->err), &world->err);
    assert_true(wal.is_whole);
}
