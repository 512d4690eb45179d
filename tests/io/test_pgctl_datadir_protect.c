/*
 * Whoever starts PostgreSQL on a managed directory, beside the daemon, gets no second primary:
 * whatever the daemon was just doing there, and however it is started.
 */
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_sys.h"
#include "tests/lib/postgres.h"
#include "tests/lib/query.h"

struct world {
    struct postgres postgres;
    struct files files;
    struct err err;
};

static struct world world;

/* As PostgreSQL's user. What it prints goes to a file, or a server would hold the test's pipe. */
static int run(const char *words)
{
    char command[2048];

    (void)snprintf(
        command, sizeof command, "cd %.250s && %s %s >>log 2>&1", world.postgres.dir,
        geteuid() == 0 ? "setpriv --reuid postgres --regid postgres --clear-groups" : "env", words);
    return system(command); /* NOLINT(cert-env33-c): fixed words. */
}

static void pg_ctl(const char *words, bool must_succeed)
{
    char command[1024];
    int result;

    (void)snprintf(
        command, sizeof command, TEST_POSTGRES "/bin/pg_ctl -s -w -l log -D data %s", words);
    result = run(command);
    assert_true(result == 0 || !must_succeed);
}

static bool is_up(void)
{
    return run(TEST_POSTGRES "/bin/pg_ctl -s -D data status") == 0;
}

static void fill_files(void)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam("postgres") : getpwuid(geteuid());
    struct files *files = &world.files;

    assert_non_null(user);
    *files = (struct files){
        .change_user = geteuid() == 0, .user = {.uid = user->pw_uid, .gid = user->pw_gid}
    };
    text_copy_cut(files->data_dir, sizeof files->data_dir, world.postgres.data);
    text_copy_cut(files->config_dir, sizeof files->config_dir, files->data_dir);
    text_copy_cut(files->base_name, sizeof files->base_name, "postgresql");
}

static void set_up(void)
{
    postgres_create(&world.postgres);
    fill_files();
    assert_int_equal(run("cp data/postgresql.conf other.conf"), 0);
}

static void tear_down(void)
{
    pg_ctl("-m immediate stop", false);
    postgres_destroy(&world.postgres);
}

AROUND_ALL_TESTS(set_up, tear_down);

/* --- What the daemon may have been doing. --- */

static void remove_signal(void)
{
    assert_int_equal(run("rm -f data/standby.signal"), 0);
}

static void protect(void)
{
    test_ok(files_protect(&world.files, &world.err), &world.err);
}

/* The server served as the primary, and was shut down. */
static void stopped(void)
{
    pg_ctl("start", true);
    protect();
    pg_ctl("-m fast stop", true);
}

/* The same, and it was killed: by somebody, or with the machine. */
static void killed(void)
{
    pg_ctl("start", true);
    protect();
    query_run(world.postgres.port, "CREATE TABLE IF NOT EXISTS t (n int)", NULL, 0);
    pg_ctl("-m immediate stop", true);
}

/* The files are ready for a start as primary, which has not come yet. */
static void starting(void)
{
    const struct files_settings settings = {.signal = FILES_SIGNAL_NONE, .closed = true};

    stopped();
    test_ok(files_write_settings(&world.files, &settings, &world.err), &world.err);
}

/* PostgreSQL has taken standby.signal away, and died before the daemon could put it back. */
static void promoted(void)
{
    stopped();
    test_ok(files_make_promote(&world.files, &world.err), &world.err);
    remove_signal();
}

static const struct {
    const char *name;
    void (*make)(void);
} states[] = {
    {"stopped",  stopped },
    {"killed",   killed  },
    {"starting", starting},
    {"promoted", promoted},
};

static const char *const ways[] = {
    "start",
    "-o '-c work_mem=5MB -c archive_mode=on' start",
    "-o '-c config_file=other.conf' start",
};

static void assert_cannot_write(const char *state, const char *way)
{
    char cell[16] = "";

    pg_ctl(way, false);
    if (!is_up()) {
        print_message("    %s, %s: it does not start\n", state, way);
        return;
    }
    query_run(world.postgres.port, "SELECT pg_is_in_recovery()", cell, sizeof cell);
    print_message("    %s, %s: in recovery: %s\n", state, way, cell);
    assert_string_equal(cell, "t");
    pg_ctl("-m fast stop", true);
}

TEST(test_whoever_starts_it_cannot_write)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        for (size_t j = 0; j < ARRAY_SIZE(ways); j++) {
            remove_signal();
            states[i].make();
            assert_cannot_write(states[i].name, ways[j]);
            test_ok(
                files_write_settings(&world.files, &(struct files_settings){0}, &world.err),
                &world.err);
        }
    }
}

/* It stops ours, and starts one with the same command line. */
TEST(test_a_restart_by_hand_makes_the_primary_a_standby)
{
    char cell[16] = "";

    remove_signal();
    pg_ctl("start", true);
    protect();
    pg_ctl("restart", true);
    query_run(world.postgres.port, "SELECT pg_is_in_recovery()", cell, sizeof cell);
    assert_string_equal(cell, "t");
    pg_ctl("-m fast stop", true);
}

static bool is_in_recovery(void)
{
    char cell[16] = "";

    query_run(world.postgres.port, "SELECT pg_is_in_recovery()", cell, sizeof cell);
    return text_equal(cell, "t");
}

TEST(test_only_the_daemon_promotes_a_standby)
{
    stopped();
    pg_ctl("start", true);
    assert_true(is_in_recovery());
    test_ok(files_block_promotion(&world.files, &world.err), &world.err);
    test_ok(files_block_promotion(&world.files, &world.err), &world.err); /* It is there already. */
    assert_int_not_equal(run(TEST_POSTGRES "/bin/pg_ctl -s -D data promote"), 0);
    assert_int_equal(run("sh -c 'kill -USR1 $(head -n 1 data/postmaster.pid)'"), 0);
    assert_true(is_in_recovery());
    test_ok(files_make_promote(&world.files, &world.err), &world.err);
    assert_int_equal(run("sh -c 'kill -USR1 $(head -n 1 data/postmaster.pid)'"), 0);
    while (is_in_recovery()) { /* The runner has a limit for the whole program. */
    }
    pg_ctl("-m fast stop", true);
}
