/*
 * The worker holds a lock on its log, by which others find it. Its last line there has its exit
 * status, because a second run is not its parent.
 */
#include "cli/kit/worker_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/kit/await.h"

#define POLL_MS    20
#define KILL_MS    10000
#define SILENT_MS  30000
#define FIRST_LINE "From here on, process "
#define LAST_LINE  "The exit status is "

enum status worker_open_own(const char *path, int flags, int *fd, struct err *err)
{
    struct stat info;

    *fd = open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    if (*fd == -1) {
        return errno == ENOENT ? ERR(err, NOT_FOUND, "\"%s\" does not exist", path)
                               : ERR(err, IO, "could not open \"%s\": %s", path, strerror(errno));
    }
    if (fstat(*fd, &info) == 0 && S_ISREG(info.st_mode) && info.st_uid == geteuid() &&
        info.st_nlink == 1) {
        return STATUS_OK;
    }
    (void)close(*fd);
    return ERR(
        err, REFUSED,
        "\"%s\" was created by another user; run this command as that user, or remove the file",
        path);
}

/* --- The worker --- */

/* 0: there is none, or it is this process. */
static pid_t find_worker(int log)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    return fcntl(log, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK ? lock.l_pid : 0;
}

static bool is_worker; /* It must not open its log again: close() would take its lock away. */

static pid_t find_other_worker(const char *path)
{
    struct err none;
    pid_t pid = 0;
    int log;

    if (!is_worker && worker_open_own(path, O_RDONLY, &log, &none) == STATUS_OK) {
        pid = find_worker(log);
        (void)close(log);
    }
    return pid;
}

bool worker_is_running(const char *log)
{
    return find_other_worker(log) > 0;
}

enum status worker_kill(const char *log, struct err *err)
{
    const pid_t pid = find_other_worker(log);
    struct await await = await_begin(NULL, KILL_MS, POLL_MS);

    while (pid > 1 && find_other_worker(log) == pid) {
        if (kill(-pid, SIGKILL) != 0 && errno != ESRCH) {
            return ERR(err, IO, "could not terminate process %ld: %s", (long)pid, strerror(errno));
        }
        if (!await_more(&await)) {
            return ERR(err, TIMEOUT, "process %ld of an earlier run did not exit", (long)pid);
        }
    }
    return STATUS_OK;
}

static const int interrupts[] = {SIGINT, SIGHUP, SIGTERM};

/* It leaves the session first. What came from the terminal until then is blocked, and is dropped.
 */
static bool become_worker(int log, const sigset_t *mask)
{
    const struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

    is_worker = true;
    if (setsid() == -1 || fcntl(log, F_SETLK, &lock) != 0 || dup2(nothing, STDIN_FILENO) == -1 ||
        dup2(log, STDOUT_FILENO) == -1 || dup2(log, STDERR_FILENO) == -1) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)signal(interrupts[i], SIG_IGN);
        (void)signal(interrupts[i], SIG_DFL);
    }
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)setvbuf(stdout, NULL, _IOLBF, BUFSIZ);
    return true;
}

static int do_work(const struct worker *worker)
{
    int status;

    (void)printf(
        FIRST_LINE "%ld continues even after Ctrl-C or a lost connection. It logs to %s\n",
        (long)getpid(), worker->log);
    status = worker->work(worker->argument);
    (void)printf(LAST_LINE "%d\n", status);
    (void)fflush(stdout);
    return status;
}

/* --- The command that shows it --- */

static volatile sig_atomic_t interrupt;

static void on_interrupt(int number)
{
    interrupt = number;
}

/* The first line of a run is of no use to a person whose command is over at once. */
struct notice {
    bool is_held;
    char *line; /* NULL until it has come. */
};

static void release_notice(struct notice *notice)
{
    if (notice->line != NULL) {
        (void)fputs(notice->line, stdout);
        (void)fflush(stdout);
    }
    free(notice->line);
    *notice = (struct notice){0};
}

/* Shows the whole lines that have come. The last one is not shown, but sets `status`. */
static void show(FILE *log, struct notice *notice, int *status)
{
    char *line = NULL;
    size_t size = 0;
    ssize_t length;

    while ((length = getline(&line, &size, log)) > 0 && line[length - 1] == '\n') {
        if (text_starts_with(line, LAST_LINE)) {
            *status = (int)strtol(line + strlen(LAST_LINE), NULL, 10);
        } else if (notice->is_held && notice->line == NULL && text_starts_with(line, FIRST_LINE)) {
            notice->line = line;
            line = NULL;
            size = 0;
        } else {
            FILE *stream = text_starts_with(line, "Error: ") ? stderr : stdout;

            (void)fputs(line, stream); /* The log has it, even if nobody reads here. */
            (void)fflush(stream);
        }
    }
    (void)fseek(log, length > 0 ? -length : 0, SEEK_CUR); /* This also forgets the end. */
    free(line);
}

/* `child` is 0 if an earlier run has started the worker. Returns -1 if that has left no status. */
static int watch(const struct worker *worker, FILE *log, pid_t child)
{
    struct await silence = await_begin(NULL, SILENT_MS, POLL_MS);
    struct notice notice = {.is_held = child != 0 && isatty(STDOUT_FILENO) == 1};
    const uint64_t since_ms = clock_boot_ms();
    int status = -1;

    for (bool runs = true; runs && interrupt == 0;) {
        const long shown = ftell(log);
        const bool is_silent = !await_more(&silence) && !silence.is_interrupted;

        if (is_silent) {
            worker->tell(worker->argument);
        }
        runs = child != 0 ? waitpid(child, NULL, WNOHANG) == 0 : find_worker(fileno(log)) != 0;
        show(log, &notice, &status);
        if (status == -1 && runs && time_since(clock_boot_ms(), since_ms) >= worker->quiet_ms) {
            release_notice(&notice);
        }
        if (is_silent || ftell(log) != shown) {
            await_extend(&silence);
        }
    }
    free(notice.line);
    return status;
}

/* The log may have earlier runs. */
static void seek_last_run(FILE *log)
{
    char line[sizeof FIRST_LINE];
    long found = 0;

    for (long at = 0; fgets(line, sizeof line, log) != NULL; at = ftell(log)) {
        found = text_equal(line, FIRST_LINE) ? at : found;
    }
    (void)fseek(log, found, SEEK_SET);
}

/* What is ignored already, as by nohup, stays so. */
static int watch_until_signal(
    const struct worker *worker, FILE *log, pid_t child, const sigset_t *mask)
{
    const struct sigaction action = {.sa_handler = on_interrupt};
    struct sigaction before[ARRAY_SIZE(interrupts)];
    int status;

    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)sigaction(interrupts[i], NULL, &before[i]);
        if (before[i].sa_handler != SIG_IGN) {
            (void)sigaction(interrupts[i], &action, NULL);
        }
    }
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    status = watch(worker, log, child);
    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)sigaction(interrupts[i], &before[i], NULL);
    }
    if (status == -1 && interrupt != 0) {
        (void)fprintf(
            stderr,
            "\n"
            "The work continues in the background. Its output is in %s; run the same command to "
            "follow it again.\n",
            worker->log);
        (void)raise(interrupt);
    }
    return status != -1
               ? status
               : ctl_error(
                     "the background process exited before it finished. Run this command again");
}

int worker_run(const struct worker *worker)
{
    struct err err;
    sigset_t blocked;
    sigset_t mask;
    pid_t child = 0;
    FILE *log;
    int status;
    int out;
    int in;

    if (worker_open_own(worker->log, O_WRONLY | O_APPEND | O_CREAT, &out, &err) != STATUS_OK ||
        worker_open_own(worker->log, O_RDONLY, &in, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    log = fdopen(in, "r");
    ASSERT(log != NULL);
    (void)sigemptyset(&blocked);
    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)sigaddset(&blocked, interrupts[i]);
    }
    (void)fflush(NULL); /* Or both print it. */
    (void)sigprocmask(SIG_BLOCK, &blocked, &mask);
    if (find_worker(in) != 0) {
        seek_last_run(log);
    } else {
        (void)lseek(in, 0, SEEK_END);
        child = fork();
        if (child == 0) {
            (void)close(in); /* Without stdio, which would move the position that both share. */
            _exit(become_worker(out, &mask) ? do_work(worker) : CTL_FAILED);
        }
    }
    status = child == -1 ? ctl_error("could not start a process: %s", strerror(errno))
                         : watch_until_signal(worker, log, child, &mask);
    (void)sigprocmask(SIG_SETMASK, &mask, NULL);
    (void)fclose(log); /* Was only read. */
    (void)close(out);
    return status;
}
