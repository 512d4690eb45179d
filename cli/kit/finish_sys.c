/*
 * The worker holds a lock on its log, by which others find it. Its last line there has its exit
 * status, because a second run is not its parent.
 */
#include "cli/kit/finish_sys.h"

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
#include "base/file_sys.h"
#include "cli/prompt_sys.h"
#include "conf/tree_json.h"

#define NOTE_BYTES   ((size_t)8 << 20)
#define POLL_SECONDS 0.02
#define KILL_POLLS   500
#define FIRST_LINE   "From here on, process "
#define LAST_LINE    "The exit status is "

void finish_init(struct finish *finish, const char *dir, const char *command)
{
    (void)snprintf(finish->log, sizeof finish->log, "%s/%s.log", dir, command);
    (void)snprintf(finish->note, sizeof finish->note, "%s/%s.json", dir, command);
}

/* The directory is PostgreSQL's user's, and this command is root's. NOT_FOUND: there is no file. */
static enum status open_own(const char *path, int flags, int *fd, struct err *err)
{
    struct stat info;

    *fd = open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    if (*fd == -1) {
        return errno == ENOENT ? ERR(err, NOT_FOUND, "there is no \"%s\"", path)
                               : ERR(err, IO, "could not open \"%s\": %s", path, strerror(errno));
    }
    if (fstat(*fd, &info) == 0 && S_ISREG(info.st_mode) && info.st_uid == geteuid() &&
        info.st_nlink == 1) {
        return STATUS_OK;
    }
    (void)close(*fd);
    return ERR(
        err, REFUSED, "another user has made \"%s\"; run this as that user, or remove the file",
        path);
}

/* --- The note --- */

enum status finish_read(
    const struct finish *finish, struct tree *tree, struct node **note, struct err *err)
{
    int fd;
    enum status status = open_own(finish->note, O_RDONLY, &fd, err);
    ssize_t length;
    char *text;

    *note = NULL;
    if (status != STATUS_OK) {
        return file_exists(finish->note) ? status : STATUS_OK;
    }
    text = malloc(NOTE_BYTES);
    ASSERT(text != NULL);
    length = read(fd, text, NOTE_BYTES);
    status = length < 0 ? ERR(err, IO, "%s", strerror(errno))
                        : tree_json_parse(tree, text, (size_t)length, note, err);
    if (status != STATUS_OK) {
        err_add_context(
            err,
            "nothing was done, because the progress file \"%s\" of an earlier run cannot be read "
            "(if you remove it, the command begins anew)",
            finish->note);
    }
    free(text);
    (void)close(fd);
    return status;
}

enum status finish_write(const struct finish *finish, const struct node *note, struct err *err)
{
    char *bytes = malloc(NOTE_BYTES);
    struct text text;
    enum status status;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, NOTE_BYTES);
    status = tree_json_print(note, 0, &text, err);
    if (status == STATUS_OK) {
        status = file_replace(finish->note, bytes, text.length, 0600, err);
    }
    free(bytes);
    return status;
}

/* --- The worker --- */

/* 0: there is none, or it is this process. */
static pid_t find_worker(int log)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    return fcntl(log, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK ? lock.l_pid : 0;
}

static bool is_worker; /* It must not open its log again: close() would take its lock away. */

static pid_t find_other_worker(const struct finish *finish)
{
    struct err none;
    pid_t pid = 0;
    int log;

    if (!is_worker && open_own(finish->log, O_RDONLY, &log, &none) == STATUS_OK) {
        pid = find_worker(log);
        (void)close(log);
    }
    return pid;
}

bool finish_is_running(const struct finish *finish)
{
    return find_other_worker(finish) > 0;
}

enum status finish_forget(const struct finish *finish, struct err *err)
{
    const pid_t pid = find_other_worker(finish);

    for (int polls = 0; pid > 1 && find_other_worker(finish) == pid; polls++) {
        if (kill(-pid, SIGKILL) != 0 && errno != ESRCH) {
            return ERR(err, IO, "could not end process %ld: %s", (long)pid, strerror(errno));
        }
        if (polls == KILL_POLLS || !prompt_pause(POLL_SECONDS)) {
            return ERR(err, TIMEOUT, "process %ld of an earlier run does not end", (long)pid);
        }
    }
    return file_remove(finish->note, err);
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

static int do_work(const struct finish *finish, int (*work)(void *argument), void *argument)
{
    struct err err;
    int status;

    (void)printf(
        FIRST_LINE "%ld goes on even after Ctrl-C or a lost connection. It writes to %s\n",
        (long)getpid(), finish->log);
    status = work(argument);
    if (status == CTL_OK && finish_forget(finish, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    }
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

/* Shows the whole lines that have come. The last one is not shown, but sets `status`. */
static void show(FILE *log, int *status)
{
    char *line = NULL;
    size_t size = 0;
    ssize_t length;

    while ((length = getline(&line, &size, log)) > 0 && line[length - 1] == '\n') {
        if (text_starts_with(line, LAST_LINE)) {
            *status = (int)strtol(line + strlen(LAST_LINE), NULL, 10);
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
static int watch(FILE *log, pid_t child)
{
    int status = -1;

    for (bool runs = true; runs && interrupt == 0;) {
        (void)!prompt_pause(POLL_SECONDS); /* A signal may cut it short. */
        runs = child != 0 ? waitpid(child, NULL, WNOHANG) == 0 : find_worker(fileno(log)) != 0;
        show(log, &status);
    }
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
    const struct finish *finish, FILE *log, pid_t child, const sigset_t *mask)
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
    status = watch(log, child);
    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)sigaction(interrupts[i], &before[i], NULL);
    }
    if (status == -1 && interrupt != 0) {
        (void)fprintf(
            stderr,
            "\nThe work goes on. Its output is in %s, and the same command shows it again.\n",
            finish->log);
        (void)raise(interrupt);
    }
    return status != -1
               ? status
               : ctl_error(
                     "the process that did the work has ended half way. Run this command again");
}

int finish_run(const struct finish *finish, int (*work)(void *argument), void *argument)
{
    struct err err;
    sigset_t blocked;
    sigset_t mask;
    pid_t child = 0;
    FILE *log;
    int status;
    int out;
    int in;

    if (open_own(finish->log, O_WRONLY | O_APPEND | O_CREAT, &out, &err) != STATUS_OK ||
        open_own(finish->log, O_RDONLY, &in, &err) != STATUS_OK) {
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
            _exit(become_worker(out, &mask) ? do_work(finish, work, argument) : CTL_FAILED);
        }
    }
    status = child == -1 ? ctl_error("could not start a process: %s", strerror(errno))
                         : watch_until_signal(finish, log, child, &mask);
    (void)sigprocmask(SIG_SETMASK, &mask, NULL);
    (void)fclose(log); /* Was only read. */
    (void)close(out);
    return status;
}
