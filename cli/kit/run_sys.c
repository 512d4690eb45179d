#include "cli/kit/run_sys.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"

#define ARGUMENTS_MAX 15
#define NOT_RUN       127

static void read_all(int fd, char *output, size_t size)
{
    size_t length = 0;
    char rest[512]; /* It must be read, or the program waits. */

    for (;;) {
        const size_t room = size - 1 - length;
        const ssize_t count =
            room > 0 ? read(fd, output + length, room) : read(fd, rest, sizeof rest);

        if (count == 0 || (count == -1 && errno != EINTR)) {
            break;
        }
        length += room > 0 && count > 0 ? (size_t)count : 0;
    }
    output[length] = '\0';
}

NORETURN static void run(const char *const arguments[])
{
    char *words[ARGUMENTS_MAX + 1] = {NULL};

    for (size_t i = 0; arguments[i] != NULL && i < ARGUMENTS_MAX; i++) {
        words[i] = strdup(arguments[i]); /* execvp() takes no constants. */
    }
    (void)setenv("LC_ALL", "C", 1); /* What it says is parsed. */
    if (words[0] != NULL) {
        (void)execvp(words[0], words);
    }
    _exit(NOT_RUN);
}

/* The exit status; -1: it was killed, or there is no such process. */
static int await(pid_t pid)
{
    int how = 0;

    while (pid != -1 && waitpid(pid, &how, 0) == -1) {
        if (errno != EINTR) {
            return -1;
        }
    }
    return pid != -1 && WIFEXITED(how) ? WEXITSTATUS(how) : -1;
}

static const int interrupts[] = {SIGINT, SIGHUP, SIGTERM};

static void do_nothing(int number)
{
    (void)number;
}

/* A program inherits what is ignored, but no handler. What is ignored already, as by nohup, stays
 * so. */
static void outlive(struct sigaction before[ARRAY_SIZE(interrupts)])
{
    const struct sigaction action = {.sa_handler = do_nothing};

    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)sigaction(interrupts[i], NULL, &before[i]);
        if (before[i].sa_handler != SIG_IGN) {
            (void)sigaction(interrupts[i], &action, NULL);
        }
    }
}

/* If the command is killed, pg_upgrade must not go on behind the back of the next one. */
static void end_with_parent(void)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* It fails only for a signal that does not exist. */
}

void run_become_owner(const char *path)
{
    const struct passwd *user;
    struct stat info;

    if (geteuid() != 0 || stat(path, &info) != 0 || info.st_uid == 0) {
        return;
    }
    user = getpwuid(info.st_uid);
    /* If any of these fails, we look as root, and are refused less. */
    if (user != NULL && initgroups(user->pw_name, user->pw_gid) == 0 &&
        setresgid(user->pw_gid, user->pw_gid, user->pw_gid) == 0) {
        (void)!setresuid(user->pw_uid, user->pw_uid, user->pw_uid);
        (void)setenv("HOME", user->pw_dir, 1); /* libpq looks for certificates there. */
    }
}

int run_as_owner(const char *path, int (*work)(void *argument), void *argument)
{
    struct sigaction before[ARRAY_SIZE(interrupts)];
    int result;
    pid_t pid;

    (void)fflush(NULL); /* Or both print it. */
    outlive(before);
    pid = fork();
    if (pid == 0) {
        int status;

        run_become_owner(path);
        end_with_parent(); /* A change of the user would undo it. */
        status = work(argument);
        (void)fflush(NULL);
        _exit(status);
    }
    result = await(pid);
    for (size_t i = 0; i < ARRAY_SIZE(interrupts); i++) {
        (void)sigaction(interrupts[i], &before[i], NULL);
    }
    return result;
}

int run_program(const char *const arguments[], char *output, size_t size)
{
    int ends[2];
    int status;
    pid_t pid;

    output[0] = '\0';
    if (pipe(ends) != 0) {
        return -1;
    }
    pid = fork();
    if (pid == 0) {
        end_with_parent();
        (void)dup2(ends[1], STDOUT_FILENO);
        (void)dup2(ends[1], STDERR_FILENO);
        (void)close(ends[0]);
        (void)close(ends[1]);
        run(arguments);
    }
    (void)close(ends[1]);
    if (pid != -1) {
        read_all(ends[0], output, size);
    }
    (void)close(ends[0]);
    status = await(pid);
    return status == NOT_RUN ? -1 : status;
}
