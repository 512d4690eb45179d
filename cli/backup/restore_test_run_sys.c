/*
 * The restore of `backup test`, and the watch over it.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/http/listen_sys.h"
#include "base/clock_sys.h"
#include "base/name.h"
#include "base/time.h"
#include "cli/backup/restore_test.h"
#include "cli/kit/run_sys.h"

#define FIRST_PORT 15532 /* Above those of `restore --into`. */
#define PORT_TRIES 100
#define WAL_BYTES  (UINT64_C(256) << 20) /* The max_wal_size of the recovery. */

/* As `nice ionice -c 2 -n 7`. In the idle class a test on a busy disk would never end. */
#define LOW_NICE        10
#define LOW_IO_PRIORITY (2 << 13 | 7)
#define IO_OF_PROCESS   1

#define NO_ROOM    "there is not enough disk space"
#define NO_PROGRAM "a program is missing or too old"
#define DAMAGED    "the newest backup is damaged"
#define NEW_BACKUP "; find the cause, and run `" CTL_NAME " backup now --full`"

static volatile sig_atomic_t is_stopped;

static void note_stop(int number)
{
    (void)number;
    is_stopped = 1;
}

/* What nohup ignores stays so. */
static void handle_stops(void (*handler)(int))
{
    static const int stops[] = {SIGINT, SIGQUIT, SIGHUP, SIGTERM};

    for (size_t i = 0; i < ARRAY_SIZE(stops); i++) {
        if (signal(stops[i], handler) == SIG_IGN) {
            (void)signal(stops[i], SIG_IGN);
        }
    }
}

enum status restore_test_end(
    struct restore_test *test, enum restore_test_verdict verdict, const char *cause)
{
    test->outcome.verdict = verdict;
    text_copy_short(test->outcome.cause, sizeof test->outcome.cause, cause);
    return test->outcome.err.status;
}

/* --- The child --- */

static void lower_priority(void)
{
    if ((getpriority(PRIO_PROCESS, 0) < LOW_NICE && setpriority(PRIO_PROCESS, 0, LOW_NICE) != 0) ||
        syscall(SYS_ioprio_set, IO_OF_PROCESS, 0, LOW_IO_PRIORITY) != 0) {
        (void)printf("Warning: the test could not lower its priority: %s\n", strerror(errno));
    }
}

/* A real restore would quietly take an older backup in the place of a damaged one. */
static enum status judge_catalogue(
    struct restore_test *test, const struct backups *backups, struct err *err)
{
    const struct backups_item *newest = backups_newest(backups);
    const char *stanza = test->recovery.backup.stanza;

    if (backups->count == 0 && test->expects_backups) {
        (void)ERR(
            err, NOT_FOUND,
            "stanza \"%s\" had backups, but this machine finds none; check that the repository is "
            "mounted",
            stanza);
        return restore_test_end(test, RESTORE_TEST_FAILED, "the backups are missing");
    }
    if (newest == NULL) {
        (void)ERR(
            err, NOT_FOUND,
            "wait for the first backup in stanza \"%s\". If it should already have one, check the "
            "stanza name, and that the repository is mounted",
            stanza);
        return restore_test_end(test, RESTORE_TEST_REFUSED, "there is no backup yet");
    }
    if (newest->is_broken) {
        (void)ERR(err, CORRUPT, "%s failed the last verification" NEW_BACKUP, newest->label);
        return restore_test_end(test, RESTORE_TEST_FAILED, DAMAGED);
    }
    if (newest->has_bad_pages) {
        (void)ERR(err, CORRUPT, "%s has pages with wrong checksums" NEW_BACKUP, newest->label);
        return restore_test_end(test, RESTORE_TEST_FAILED, DAMAGED);
    }
    return STATUS_OK;
}

static enum status plan(struct restore_test *test, struct err *err)
{
    const struct repository repository = {.backup = test->recovery.backup};
    struct backups backups;
    enum status status;

    if (repository_check_program(&repository, 0, err) != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_REFUSED, NO_PROGRAM);
    }
    if (repository_read(&repository, &backups, err) != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_FAILED, "the repository cannot be read");
    }
    status = judge_catalogue(test, &backups, err);
    backups_free(&backups);
    if (status == STATUS_OK && recovery_plan(&test->recovery, err) != STATUS_OK) {
        return restore_test_end(
            test, RESTORE_TEST_FAILED, "no backup can be recovered to the end of the archive");
    }
    if (status == STATUS_OK && test->recovery.plan.has_passed_over) {
        (void)ERR(err, CORRUPT, "only an older backup can be read" NEW_BACKUP);
        return restore_test_end(test, RESTORE_TEST_FAILED, DAMAGED);
    }
    return status;
}

static enum status find_port(uint32_t *found, struct err *err)
{
    struct listen_sockets sockets;

    for (uint32_t port = FIRST_PORT; port < FIRST_PORT + PORT_TRIES; port++) {
        if (listen_open("127.0.0.1", (uint16_t)port, 1, &sockets, err) == STATUS_OK) {
            listen_close(&sockets);
            *found = port;
            return STATUS_OK;
        }
    }
    return err->status;
}

static enum status check_machine(struct restore_test *test, struct err *err)
{
    struct recovery *recovery = &test->recovery;
    const uint32_t major = recovery->plan.major;

    if (!this_node_find_programs(&test->job->node.postgresql, major, test->programs)) {
        (void)ERR(
            err, NOT_FOUND, "install PostgreSQL %u, which the backup requires", (unsigned)major);
        return restore_test_end(test, RESTORE_TEST_REFUSED, NO_PROGRAM);
    }
    recovery->programs = test->programs;
    if (scratch_check_room(&test->scratch, recovery->plan.bytes + WAL_BYTES, err) != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_REFUSED, NO_ROOM);
    }
    if (find_port(&recovery->port, err) != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_REFUSED, "no port is free");
    }
    return STATUS_OK;
}

static enum status restore(struct restore_test *test, struct err *err)
{
    const struct recovery_plan first = test->recovery.plan;
    const enum status status = recovery_run(&test->recovery, err);

    if (status == STATUS_FULL) {
        return restore_test_end(test, RESTORE_TEST_REFUSED, NO_ROOM);
    }
    if (status != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_FAILED, "the restore does not work");
    }
    if (!text_equal(first.label, test->recovery.plan.label)) {
        (void)ERR(
            err, CORRUPT, "%s cannot be restored, although %s still can" NEW_BACKUP, first.label,
            test->recovery.plan.label);
        return restore_test_end(test, RESTORE_TEST_FAILED, DAMAGED);
    }
    return STATUS_OK;
}

static enum status rehearse(struct restore_test *test, struct err *err)
{
    const uint64_t begun_ms = clock_boot_ms();

    if (plan(test, err) != STATUS_OK || check_machine(test, err) != STATUS_OK ||
        restore(test, err) != STATUS_OK) {
        return err->status;
    }
    test->outcome.took_ms = time_since(clock_boot_ms(), begun_ms);
    if (checks_read_databases(&test->recovery, err) != STATUS_OK ||
        checks_read_last_commit(&test->recovery, &test->outcome.commit_wall_ms, err) != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_FAILED, "a restored database cannot be read");
    }
    if (checks_run(&test->checks, &test->recovery, err) != STATUS_OK) {
        return restore_test_end(test, RESTORE_TEST_FAILED, "a --sql check did not pass");
    }
    return STATUS_OK;
}

static int be_child(void *argument)
{
    struct restore_test *test = argument;

    handle_stops(SIG_DFL);
    (void)setvbuf(stdout, NULL, _IOLBF, BUFSIZ); /* The journal gets the progress at once too. */
    /* With one of the first two, libpq would send the checks to another server. */
    if (unsetenv("PGHOSTADDR") != 0 || unsetenv("PGSERVICE") != 0 ||
        setenv("TMPDIR", test->scratch.dir, 1) != 0) {
        return ctl_error("out of memory");
    }
    if (test->is_node) {
        lower_priority();
    }
    if (rehearse(test, &test->outcome.err) == STATUS_OK) {
        test->outcome.verdict = RESTORE_TEST_PASSED;
    }
    return CTL_OK;
}

/* --- The watch --- */

static bool gives_up(void *argument, int pid, struct err *err)
{
    struct restore_test *test = argument;

    test->child = pid;
    return is_stopped != 0 || scratch_check_room(&test->scratch, 0, err) != STATUS_OK;
}

void restore_test_try(struct restore_test *test)
{
    struct restore_test_outcome *outcome = &test->outcome;
    const struct run run = {
        .work = be_child,
        .argument = test,
        .dir = "/",
        .environment = test->job->repository.environment,
        .variable = SCRATCH_VARIABLE,
        .value = test->scratch.dir,
        .gives_up = gives_up,
        .result = outcome,
        .result_size = sizeof *outcome};
    int status;

    test->recovery.use = RECOVERY_COPY;
    test->recovery.is_test = true;
    dirs_copy_path(test->recovery.dir, DIRS_PATH("%s/" SCRATCH_DATA, test->scratch.dir));
    handle_stops(note_stop);
    (void)signal(SIGPIPE, SIG_IGN); /* The copy is removed even if nobody reads the output. */
    status = run_process(&run, &outcome->err);
    if (status == RUN_TIMED_OUT) {
        (void)waitpid(test->child, NULL, 0); /* It is killed, and must start nothing more. */
    }
    if (is_stopped != 0 && outcome->verdict != RESTORE_TEST_PASSED) {
        (void)ERR(&outcome->err, REFUSED, "it was terminated by a signal; run it again");
        (void)restore_test_end(test, RESTORE_TEST_REFUSED, "it was stopped");
    } else if (status == RUN_TIMED_OUT) {
        (void)restore_test_end(test, RESTORE_TEST_REFUSED, NO_ROOM);
    } else if (status != 0) {
        (void)restore_test_end(test, RESTORE_TEST_REFUSED, "its process exited early");
    }
}
