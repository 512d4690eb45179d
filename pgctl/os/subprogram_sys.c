/*
 * A subprogram has one thread and no loop, so it may fork and wait.
 */
#include "pgctl/os/subprogram_sys.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/text.h"

#define NOT_STARTED 127 /* As RUN_NOT_STARTED. */

static const struct {
    const char *option;
    const char *process_name; /* It is not the daemon's, by which people and scripts find that. */
    int (*run)(const char *path, char *const program[]);
} subprograms[] = {
    {SUBPROGRAM_RECOVER,   "watch-recovery", subprogram_recover  },
    {SUBPROGRAM_LIST_LOST, "list-lost",      subprogram_list_lost},
    {SUBPROGRAM_RESUME,    "resume-clients", subprogram_resume   },
    {SUBPROGRAM_LOCKED,    "await-lock",     subprogram_locked   },
};

void subprogram_run_if_named(int argc, char *argv[])
{
    for (size_t i = 0; argc >= 4 && i < ARRAY_SIZE(subprograms); i++) {
        if (text_equal(argv[1], subprograms[i].option)) {
            (void)prctl(PR_SET_NAME, subprograms[i].process_name, 0, 0, 0); /* Never refused. */
            _exit(subprograms[i].run(argv[2], &argv[3]));
        }
    }
}

void subprogram_complain(const char *verb, const char *name)
{
    (void)fprintf(stderr, "could not %s \"%s\": %s\n", verb, name, strerror(errno));
}

bool subprogram_await_daemon_end(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO}; /* A pipe without a reader has POLLERR. */

    if (poll(&output, 1, -1) == -1) { /* No signal has a handler, so none interrupts it. */
        subprogram_complain("wait for", "the daemon");
        return false;
    }
    return true;
}

pid_t subprogram_start_child(char *const args[], int out_fd, int err_fd, int last_signal)
{
    const pid_t parent = getpid();
    const pid_t child = fork();
    sigset_t none;

    if (child == -1) {
        subprogram_complain("start", args[0]);
    }
    if (child != 0) {
        return child;
    }
    /* These fail only for wrong arguments. */
    (void)prctl(PR_SET_PDEATHSIG, last_signal, 0, 0, 0);
    (void)sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
    if (getppid() != parent) {
        _exit(NOT_STARTED); /* It ended too early for that signal. */
    }
    if (dup2(out_fd, STDOUT_FILENO) != -1 && dup2(err_fd, STDERR_FILENO) != -1) {
        (void)execvp(args[0], args); /* It also runs a wrapper without "#!". */
    }
    subprogram_complain("start", args[0]);
    _exit(NOT_STARTED);
}

int subprogram_exit_code(int how)
{
    return WIFSIGNALED(how) ? 128 + WTERMSIG(how) : WEXITSTATUS(how);
}
