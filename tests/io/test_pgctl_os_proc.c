/*
 * proc_sys.c with real processes: this program, copied under the names that PostgreSQL's may have.
 *
 * Called with "--wait" it is one of them.
 */
#include "pgctl/os/proc_sys.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "pgctl/os/census_sys.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000

/* Where a process works, and what it can see. */
enum place {
    PLACE_HERE,
    PLACE_BY_A_LINK,
    PLACE_BY_ANOTHER_MOUNT,
    PLACE_COVERED,           /* Another directory, with the same path. */
    PLACE_CONTAINER_COVERED, /* The same in a PID namespace of its own. */
    PLACE_CONTAINER,         /* The very same directory. */
    PLACE_OTHER_MOUNTS,      /* All directories are the same, as in a service of systemd. */
};

struct world {
    char data_dir[PATH_MAX];
    char bin_dir[TEST_PATH_SIZE];
    char dir[TEST_PATH_SIZE];
    pid_t pid;         /* 0: none is left. */
    enum place place;  /* Of the next one to be started ... */
    const char *other; /* ... and the other path of the directory. */
    struct err err;
};

static void set_up(void)
{
    static struct world world;
    char path[TEST_PATH_SIZE];

    world = (struct world){0};
    test_dir_make(world.dir);
    test_path(world.bin_dir, world.dir, "bin");
    test_path(path, world.dir, "data");
    assert_int_equal(mkdir(world.bin_dir, 0700), 0);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_non_null(realpath(path, world.data_dir));
    test_state = &world;
}

static void end_child(struct world *world)
{
    if (world->pid != 0) {
        (void)kill(world->pid, SIGKILL);
        (void)waitpid(world->pid, NULL, 0);
        world->pid = 0;
    }
}

static void tear_down(void)
{
    struct world *world = test_state;

    end_child(world);
    test_dir_remove(world->dir);
}

AROUND_EACH_TEST(set_up, tear_down);

/* Makes a copy of this program, and returns its path. */
static const char *copy_program(struct world *world, const char *name)
{
    static char path[TEST_PATH_SIZE];
    const int from = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    char bytes[65536];
    ssize_t count;
    int to;

    test_path(path, world->bin_dir, name);
    (void)unlink(path); /* The kernel may still count the last copy as running. */
    to = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);
    assert_true(from != -1 && to != -1);
    while ((count = read(from, bytes, sizeof bytes)) > 0) {
        assert_int_equal(write(to, bytes, (size_t)count), count);
    }
    assert_int_equal(close(to), 0);
    (void)close(from);
    return path;
}

/* In the child. What it mounts is gone with it. */
static bool mount_for(enum place place, const char *data_dir, const char *other)
{
    switch (place) {
    case PLACE_HERE:
    case PLACE_CONTAINER:
        return true;
    case PLACE_BY_A_LINK:
        return symlink(data_dir, other) == 0;
    case PLACE_BY_ANOTHER_MOUNT:
    case PLACE_COVERED:
    case PLACE_CONTAINER_COVERED:
    case PLACE_OTHER_MOUNTS:
        break;
    }
    if (unshare(CLONE_NEWNS) == -1 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1) {
        return false;
    }
    if (place == PLACE_OTHER_MOUNTS) {
        return true;
    }
    return place == PLACE_BY_ANOTHER_MOUNT
               ? mkdir(other, 0700) == 0 && mount(data_dir, other, NULL, MS_BIND, NULL) == 0
               : mount("none", data_dir, "tmpfs", 0, NULL) == 0;
}

/*
 * Returns when the program says that it runs. A pipe that exec closes tells too early: the kernel
 * closes it before the process has its title and its environment.
 */
static void start(struct world *world, const char *program, const char *title, const char *dir)
{
    int fds[2];
    char byte;

    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    world->pid = fork();
    assert_int_not_equal(world->pid, -1);
    if (world->pid == 0) {
        if (mount_for(world->place, world->data_dir, world->other) && chdir(dir) == 0 &&
            dup2(fds[1], STDOUT_FILENO) != -1) {
            (void)execl(program, title, "--wait", (char *)NULL);
        }
        _exit(127);
    }
    (void)close(fds[1]);
    assert_int_equal(read(fds[0], &byte, 1), 1);
    (void)close(fds[0]);
}

/* Its end is awaited as a descriptor that becomes readable. */
static bool has_ended(pid_t pid)
{
    struct pollfd fd = {.fd = pidfd_open(pid, 0), .events = POLLIN};
    const bool ended = poll(&fd, 1, PATIENCE_MS) == 1;

    (void)close(fd.fd);
    return ended;
}

static void assert_ended_by_sigkill(struct world *world)
{
    int status;

    assert_true(has_ended(world->pid));
    assert_int_equal(waitpid(world->pid, &status, WNOHANG), world->pid);
    world->pid = 0;
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGKILL);
}

TEST(test_every_process_of_a_server_is_ended_whatever_became_of_its_program)
{
    static const struct {
        const char *name;
        const char *title;
        const char *known_as; /* In the settings. */
        bool replaced;
    } cases[] = {
        {"postgres",     "/usr/lib/postgresql/bin/postgres", "postgres",     false},
        {"postgres",     "/usr/lib/postgresql/bin/postgres", "postgres",     true },
        {"edb-postgres", "edb-postgres",                     "edb-postgres", false},
        {"edb-postgres", "edb-postgres",                     "edb-postgres", true },
        {"wrapped",      "postgres: main: alice db [local]", "postgres",     false},
        {"wrapped",      "postgres: checkpointer",           "postgres",     true },
    };
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *program = copy_program(world, cases[i].name);

        start(world, program, cases[i].title, world->data_dir);
        if (cases[i].replaced) {
            assert_int_equal(unlink(program), 0);
        }
        test_ok(
            proc_end_all(world->data_dir, cases[i].known_as, PATIENCE_MS, &world->err),
            &world->err);
        assert_ended_by_sigkill(world);
    }
}

static void note_pid(void *context, pid_t pid)
{
    *(pid_t *)context = pid;
}

TEST(test_the_newest_children_are_found_and_streams_among_them)
{
    struct world *world = test_state;
    const char *program = copy_program(world, "postgres");
    char title[PROC_TITLE_SIZE];
    pid_t receiver;
    pid_t last = 0;

    start(world, program, "postgres: demo: walreceiver ", world->data_dir);
    receiver = world->pid;
    start(world, program, "postgres: walsender repl ::1(4711) authentication", world->data_dir);
    proc_each_newest(getpid(), 1, note_pid, &last);
    assert_int_equal(last, world->pid);
    proc_each_newest(getpid(), UINT32_MAX, note_pid, &last);
    assert_int_equal(last, receiver);
    assert_true(proc_read_title(receiver, title));
    assert_true(proc_title_is_stream(title, "repl"));
    assert_true(proc_read_title(world->pid, title));
    assert_true(proc_title_is_stream(title, "repl"));
    assert_false(proc_title_is_stream(title, "rep"));
    end_child(world);
    world->pid = receiver;
}

TEST(test_a_census_tells_sessions_from_the_rest_and_keeps_to_its_limit)
{
    static const char *const titles[] = {
        "postgres: demo (eu): startup recovering 000000010000000000000003",
        "postgres: demo (eu): walreceiver x: y [local] idle",
        "postgres: demo (eu): walsender repl ::1(4711) streaming 0/30",
        "postgres: tenant db ::1(4711) idle",
    };
    struct world *world = test_state;
    const char *program = copy_program(world, "postgres");
    struct census census = {.parent = 0};
    pid_t pids[ARRAY_SIZE(titles)];
    char title[PROC_TITLE_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(titles); i++) {
        start(world, program, titles[i], world->data_dir);
        pids[i] = world->pid;
    }
    assert_false(census_take(&census, getpid(), 3));
    assert_int_equal(census.parent, 0);
    assert_true(census_take(&census, getpid(), 4));
    assert_int_equal(census.session_count, 2);
    assert_int_equal(census.sessions[0], pids[1]);
    assert_int_equal(census.sessions[1], pids[3]);
    assert_int_equal(census_find(&census, "startup", title), pids[0]);
    assert_string_equal(title, titles[0]);
    assert_int_equal(census_find(&census, "walsender", NULL), pids[2]);
    assert_int_equal(census_find(&census, "walreceiver", NULL), 0);
    census_free(&census);
    for (size_t i = 0; i < ARRAY_SIZE(titles); i++) {
        world->pid = pids[i];
        end_child(world);
    }
}

TEST(test_others_are_left_alone)
{
    struct world *world = test_state;
    const struct {
        const char *name;
        const char *title;
        const char *dir;
    } cases[] = {
        {"psql",     "psql",                  world->data_dir}, /* Somebody looks around there. */
        {"postgres", "postgres",              world->dir     }, /* Another server. */
        {"postgres", "postgres: startup",     world->bin_dir },
        {"psql",     "my postgres: a script", world->data_dir},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        start(world, copy_program(world, cases[i].name), cases[i].title, cases[i].dir);
        test_ok(proc_end_all(world->data_dir, "postgres", PATIENCE_MS, &world->err), &world->err);
        assert_int_equal(waitpid(world->pid, NULL, WNOHANG), 0);
        end_child(world);
    }
}

TEST(test_a_process_is_known_by_what_it_has_inherited)
{
    static const struct {
        const char *directory;
        const char *daemon;
        bool is_ended;
    } cases[] = {
        {"/data",   "1", true },
        {"/data",   "2", false}, /* Our own. */
        {"/data/2", "1", false},
        {"/dat",    "1", false},
    };
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(setenv("TEST_DIRECTORY", cases[i].directory, 1), 0);
        assert_int_equal(setenv("TEST_DAEMON", cases[i].daemon, 1), 0);
        start(world, copy_program(world, "copier"), "copier", world->dir);
        assert_int_equal(unsetenv("TEST_DIRECTORY") | unsetenv("TEST_DAEMON"), 0);
        test_ok(
            proc_end_marked(
                "/data", "TEST_DIRECTORY=/data", "TEST_DAEMON=2", PATIENCE_MS, &world->err),
            &world->err);
        if (cases[i].is_ended) {
            assert_ended_by_sigkill(world);
        } else {
            assert_int_equal(waitpid(world->pid, NULL, WNOHANG), 0);
            end_child(world);
        }
    }
}

static void start_in(struct world *world, enum place place)
{
    const bool in_container = place == PLACE_CONTAINER || place == PLACE_CONTAINER_COVERED;
    const bool by_other = place == PLACE_BY_A_LINK || place == PLACE_BY_ANOTHER_MOUNT;
    const int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
    char other[TEST_PATH_SIZE];

    test_path(other, world->dir, place == PLACE_BY_A_LINK ? "link" : "mount");
    world->place = place;
    world->other = other;
    assert_true(!in_container || unshare(CLONE_NEWPID) == 0); /* Of children only. */
    start(world, copy_program(world, "postgres"), "postgres", by_other ? other : world->data_dir);
    assert_int_equal(setns(own, CLONE_NEWPID), 0);
    (void)close(own);
    world->place = PLACE_HERE;
}

TEST(test_a_directory_is_known_by_itself_and_not_by_its_path)
{
    static const struct {
        const char *name;
        enum place place;
        enum status status;
        bool is_ended;
    } cases[] = {
        {"the directory",                      PLACE_HERE,              STATUS_OK,      true },
        {"by a symbolic link",                 PLACE_BY_A_LINK,         STATUS_OK,      true },
        {"by a bind mount",                    PLACE_BY_ANOTHER_MOUNT,  STATUS_OK,      true },
        {"another one with the same path",     PLACE_COVERED,           STATUS_OK,      false},
        {"another one, in a container",        PLACE_CONTAINER_COVERED, STATUS_OK,      false},
        {"the same directory, in a container", PLACE_CONTAINER,         STATUS_REFUSED, false},
    };
    struct world *world = test_state;

    if (geteuid() != 0) {
        skip();
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        print_message("%s\n", cases[i].name);
        start_in(world, cases[i].place);
        assert_int_equal(
            proc_is_postmaster(world->pid, world->data_dir, "postgres"), cases[i].is_ended);
        assert_int_equal(
            proc_end_all(world->data_dir, "postgres", PATIENCE_MS, &world->err), cases[i].status);
        if (cases[i].is_ended) {
            assert_ended_by_sigkill(world);
        } else {
            assert_int_equal(waitpid(world->pid, NULL, WNOHANG), 0);
            end_child(world);
        }
    }
}

TEST(test_a_marked_process_with_another_directory_of_that_path_is_left_alone)
{
    static const struct {
        enum place place;
        const char *below;
        bool is_ended;
    } cases[] = {
        {PLACE_OTHER_MOUNTS, "",              true },
        {PLACE_OTHER_MOUNTS, "/not/made/yet", true },
        {PLACE_COVERED,      "",              false},
        {PLACE_COVERED,      "/not/made/yet", false},
    };
    struct world *world = test_state;
    char dir[PATH_MAX + 32];

    if (geteuid() != 0) {
        skip();
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        text_print(dir, sizeof dir, "%s%s", world->data_dir, cases[i].below);
        assert_int_equal(setenv("TEST_PLACE", "marked", 1), 0);
        start_in(world, cases[i].place);
        assert_int_equal(unsetenv("TEST_PLACE"), 0);
        test_ok(
            proc_end_marked(dir, "TEST_PLACE=marked", "TEST_DAEMON=2", PATIENCE_MS, &world->err),
            &world->err);
        if (cases[i].is_ended) {
            assert_ended_by_sigkill(world);
        } else {
            assert_int_equal(waitpid(world->pid, NULL, WNOHANG), 0);
            end_child(world);
        }
    }
}

TEST(test_a_server_is_known_although_its_directory_was_replaced)
{
    static const enum place places[] = {PLACE_HERE, PLACE_OTHER_MOUNTS};
    struct world *world = test_state;

    if (geteuid() != 0) {
        skip();
    }
    for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
        start_in(world, places[i]);
        assert_int_equal(rmdir(world->data_dir), 0);
        assert_int_equal(mkdir(world->data_dir, 0700), 0);
        assert_true(proc_is_postmaster(world->pid, world->data_dir, "postgres"));
        end_child(world);
    }
}

/* A user can have a process whose directory seems to have this path. If it is in a container, it
 * would keep PostgreSQL from starting. */
TEST(test_another_users_process_is_no_server_of_a_replaced_directory)
{
    static const struct {
        uid_t owner;
        enum status status;
    } cases[] = {
        {0,     STATUS_REFUSED},
        {65534, STATUS_OK     }
    };
    struct world *world = test_state;

    if (geteuid() != 0) {
        skip();
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        start_in(world, PLACE_CONTAINER);
        assert_int_equal(rmdir(world->data_dir), 0);
        assert_int_equal(mkdir(world->data_dir, 0700), 0);
        assert_int_equal(chown(world->data_dir, cases[i].owner, (gid_t)-1), 0);
        assert_int_equal(
            proc_end_all(world->data_dir, "postgres", PATIENCE_MS, &world->err), cases[i].status);
        end_child(world);
    }
}

/* The number in postmaster.pid may be anybody's after a reboot. */
TEST(test_only_a_postmaster_is_taken_for_one)
{
    struct world *world = test_state;
    const struct {
        const char *name;
        const char *title;
        const char *dir;
        bool is_one;
    } cases[] = {
        {"postgres",     "/usr/lib/postgresql/bin/postgres", world->data_dir, true },
        {"edb-postgres", "edb-postgres",                     world->data_dir, true },
        {"postgres",     "postgres",                         world->bin_dir,  false},
        {"postgres",     "postgres: checkpointer",           world->data_dir, false},
        {"bash",         "bash",                             world->data_dir, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        start(world, copy_program(world, cases[i].name), cases[i].title, cases[i].dir);
        assert_int_equal(
            proc_is_postmaster(world->pid, world->data_dir, "edb-postgres"), cases[i].is_one);
        end_child(world);
    }
    assert_false(proc_is_postmaster(getpid(), world->data_dir, "postgres"));
}

TEST(test_a_link_tells_what_was_there_before_it_was_replaced)
{
    struct world *world = test_state;
    const char *program = copy_program(world, "postgres");
    char real[PATH_MAX];
    char target[PATH_MAX];

    assert_non_null(realpath(program, real));
    start(world, program, "postgres", world->data_dir);
    assert_true(proc_read_link(world->pid, "exe", target));
    assert_string_equal(target, real);
    assert_int_equal(unlink(program), 0);
    assert_true(proc_read_link(world->pid, "exe", target));
    assert_string_equal(target, real);
    assert_true(proc_read_link(world->pid, "cwd", target));
    assert_string_equal(target, world->data_dir);

    /* A zombie has neither. */
    assert_int_equal(kill(world->pid, SIGKILL), 0);
    assert_int_equal(waitid(P_PID, (id_t)world->pid, NULL, WEXITED | WNOWAIT), 0);
    assert_false(proc_read_link(world->pid, "exe", target));
    assert_false(proc_read_link(world->pid, "cwd", target));
}

/* A client says in its first packet what it is called, and needs no password for that. */
TEST(test_a_client_does_not_pass_for_a_process_of_the_server)
{
    static const struct {
        const char *kind;
        const char *title;
        bool is_one;
    } cases[] = {
        {"walreceiver", "postgres: walreceiver",                                        true },
        {"walreceiver", "postgres: demo: walreceiver streaming 0/3000060",              true },
        {"walreceiver", "postgres: demo: walreceiver x 10.0.0.9(4711) authentication",  false},
        {"walreceiver", "postgres: walreceiver streaming 0/3000060 [local] idle",       false},
        {"walreceiver", "postgres: demo: x: walreceiver x ::1(4711) idle",              false},
        {"walreceiver", "postgres: demo: autovacuum worker : walreceiver x",            false},
        {"startup",     "postgres: demo: startup recovering 000000010000000000000003",  true },
        {"startup",     "postgres: demo: startup x [local] startup",                    false},
        {"archiver",    "postgres: archiver last was 000000010000000000000003",         true },
        {"archiver",    "postgres: archiver x host(4711) idle",                         false},
        {"walsender",   "postgres: demo: walsender repl 10.0.0.2(4711) streaming 0/30", true },
        {"walsender",   "postgres: demo: walsenders x 10.0.0.2(4711) idle",             false},
    };
    struct world *world = test_state;
    char program[TEST_PATH_SIZE];

    text_copy_cut(program, sizeof program, copy_program(world, "postgres"));
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        print_message("%s\n", cases[i].title);
        start(world, program, cases[i].title, world->data_dir);
        assert_int_equal(
            proc_find_child(getpid(), cases[i].kind, NULL), cases[i].is_one ? world->pid : 0);
        end_child(world);
    }
}

#define NAME_63 "a_name_may_have_no_more_than_63_bytes_in_postgresql_and_has_all"

TEST(test_only_sessions_of_clients_are_ended)
{
    static const struct {
        const char *cluster;
        const char *title;
        bool is_ended;
    } cases[] = {
        {"demo (eu)", "postgres: demo (eu): tenant db [local] idle",                  true },
        {"demo",      "postgres: tenant db ::1(4711) idle in transaction",            true },
        {"demo",      "postgres: demo: postgresql db 10.0.0.2(4711) idle",            true },
        {"demo",      "postgres: demo: postgres postgres [local] idle",               false},
        {"demo",      "postgres: demo: autovacuum worker db",                         true },
        {"demo",      "postgres: demo: parallel worker for PID 4711",                 true },
        {"demo",      "postgres: demo: autovacuum launcher",                          false},
        {"demo (eu)", "postgres: demo (eu): checkpointer",                            false},
        {"demo",      "postgres: demo: startup recovering 000000010000000000000003",  false},
        {"demo",      "postgres: demo: walsender repl 10.0.0.2(4711) streaming 0/30", false},
        {NAME_63,
         "postgres: " NAME_63 ": " NAME_63 " " NAME_63
         " 2001:db8:1111:2222:3333:4444:5555:6666(54321) idle in transaction",        true },
 /* Users who may create databases choose such names. */
        {"demo",      "postgres: demo: tenant x: postgres y [local] idle",            true },
        {"demo",      "postgres: demo: tenant x: walsender y [local] idle",           true },
    };
    struct world *world = test_state;
    char program[TEST_PATH_SIZE];

    text_copy_cut(program, sizeof program, copy_program(world, "postgres"));
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        siginfo_t info = {.si_pid = 0};

        print_message("%s\n", cases[i].title);
        start(world, program, cases[i].title, world->data_dir);
        assert_int_equal(
            proc_end_clients(getpid(), cases[i].cluster, "postgres"),
            cases[i].is_ended ? world->pid : 0);
        /* The signal was sent before the function returned: a process that got it will end. */
        assert_int_equal(
            waitid(
                P_PID, (id_t)world->pid, &info,
                WEXITED | WNOWAIT | (cases[i].is_ended ? 0 : WNOHANG)),
            0);
        assert_int_equal(info.si_pid, cases[i].is_ended ? world->pid : 0);
        end_child(world);
    }
}

TEST(test_a_title_that_was_cut_is_nobodys)
{
    struct world *world = test_state;
    char title[PROC_TITLE_SIZE + 64];

    memset(title, 'x', sizeof title);
    memcpy(title, "postgres: walreceiver ", strlen("postgres: walreceiver "));
    (void)snprintf(&title[PROC_TITLE_SIZE], 64, " x 10.0.0.9(4711) idle");
    start(world, copy_program(world, "postgres"), title, world->data_dir);
    assert_int_equal(proc_find_child(getpid(), "walreceiver", NULL), 0);
}

#define CONNECTIONS 20000 /* Anybody who opens and closes some leaves so many for a minute. */
#define SOME        (CONNECTIONS / 20)

/* In processor time, `count` connections in each list. */
static clock_t read_lists(uint32_t count, uint32_t *hash)
{
    char *list = malloc((size_t)count * 100 + 1);
    struct proc_connections all = {.server_port = 0x1538};
    clock_t spent = 0;

    assert_non_null(list);
    memset(all.client_ports, 0xFF, sizeof all.client_ports);
    for (uint32_t done = 0; done < CONNECTIONS; done += count) {
        struct text text;
        clock_t began;

        text_init(&text, list, (size_t)count * 100 + 1);
        for (uint32_t i = 0; i < count; i++) {
            text_addf(
                &text, "%s%5u: 0100007F:1538 0100007F:%04X 01 %08X:00000000", i == 0 ? "" : "\n", i,
                done + i + 1, i % 2);
        }
        assert_false(text_overflowed(&text));
        began = clock();
        proc_add_unsent(list, &all, hash);
        spent += clock() - began;
    }
    free(list);
    return spent;
}

/* The daemon reads it several times a second while the server stops. */
TEST(test_twenty_times_the_connections_take_about_twenty_times_as_long_to_read)
{
    uint32_t in_one = 0;
    uint32_t in_parts = 0;
    const clock_t parts = read_lists(SOME, &in_parts);

    assert_true(read_lists(CONNECTIONS, &in_one) < 5 * parts);
    assert_int_not_equal(in_one, 0);
    assert_int_equal(in_one, in_parts);
}

static uint32_t hash_unsent_to(const char *title)
{
    char list[] = "0: 0100007F:1538 0100007F:1267 01 0000A2F0:00000000";
    struct proc_connections connections = {.server_port = 0x1538};
    uint32_t hash = 0;

    proc_add_connection(&connections, title);
    proc_add_unsent(list, &connections, &hash);
    return hash;
}

TEST(test_unsent_data_count_only_for_the_connections_that_were_named)
{
    assert_int_not_equal(hash_unsent_to("postgres: (a): walsender r ::1(4711) streaming 0/3"), 0);
    assert_int_equal(hash_unsent_to("postgres: walsender r 127.0.0.1(4712) streaming 0/3"), 0);
    assert_int_equal(hash_unsent_to("postgres: walsender r [local] streaming 0/3"), 0);
}

static int listen_at(const char *address, uint16_t *port)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(*port)};
    socklen_t size = sizeof in;

    assert_int_not_equal(fd, -1);
    assert_int_equal(inet_pton(AF_INET, address, &in.sin_addr), 1);
    assert_int_equal(bind(fd, (const struct sockaddr *)&in, sizeof in), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&in, &size), 0);
    *port = ntohs(in.sin_port);
    return fd;
}

static bool reaches(pid_t pid, const char *address, uint16_t port)
{
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(port)};

    assert_int_equal(inet_pton(AF_INET, address, &in.sin_addr), 1);
    return proc_listens(pid, (const struct sockaddr *)&in);
}

TEST(test_who_gets_a_connection_is_known_before_anything_is_said)
{
    struct world *world = test_state;
    uint16_t port = 0;
    int fd = listen_at("127.0.0.2", &port);

    assert_true(reaches(getpid(), "127.0.0.2", port));
    assert_false(reaches(getpid(), "127.0.0.1", port));
    assert_false(reaches(getpid(), "127.0.0.2", port == 65535 ? 1 : port + 1));
    start(world, copy_program(world, "postgres"), "postgres", world->data_dir);
    assert_false(reaches(world->pid, "127.0.0.2", port));
    (void)close(fd);
    assert_false(reaches(getpid(), "127.0.0.2", port));

    port = 0;
    fd = listen_at("0.0.0.0", &port);
    assert_true(reaches(getpid(), "127.0.0.1", port));
    (void)close(fd);
}

static int wait_for_end_of_pipe(void *fd)
{
    char byte;

    return (int)read(*(const int *)fd, &byte, 1);
}

/* The kernel shows the wait of CLONE_VFORK as it shows one for a disk. */
TEST(test_a_process_that_stays_in_a_wait_for_its_disk_is_found)
{
    static char stack[65536];
    struct world *world = test_state;
    const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;
    uint64_t switches = 0;
    pid_t found = 0;
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    world->pid = fork();
    if (world->pid == 0) {
        (void)close(ends[1]);
        (void)clone(wait_for_end_of_pipe, &stack[sizeof stack], CLONE_VFORK | SIGCHLD, &ends[0]);
        _exit(0);
    }
    while (!proc_disk_stands_still(getpid(), &found, &switches)) {
        assert_true(clock_boot_ms() < until_ms);
    }
    assert_int_equal(found, world->pid);
    (void)close(ends[1]);
    (void)close(ends[0]);
    assert_int_equal(waitpid(world->pid, NULL, 0), world->pid);
    world->pid = 0;
    assert_false(proc_disk_stands_still(getpid(), &found, &switches));
}

TEST(test_an_open_segment_and_work_are_seen_without_a_title)
{
    const struct world *world = test_state;
    char name[PROC_SEGMENT_SIZE];
    char path[TEST_PATH_SIZE];
    uint32_t work;
    int fd;

    assert_false(proc_find_open_wal(getpid(), name));
    test_path(path, world->dir, "000000020000000A000000FE");
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(proc_find_open_wal(getpid(), name));
    assert_string_equal(name, "000000020000000A000000FE");
    work = proc_hash_work(getpid());
    assert_int_equal(write(fd, "x", 1), 1);
    assert_int_not_equal(proc_hash_work(getpid()), work);
    assert_int_equal(close(fd), 0);
}

int main(int argc, char **argv)
{
    if (argc == 2 && text_equal(argv[1], "--wait")) {
        (void)!write(STDOUT_FILENO, "x", 1);
        for (;;) {
            (void)pause();
        }
    }
    return test_run_all();
}
