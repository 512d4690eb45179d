#include "daemon/init_sys.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"

/* A daemon that is killed sooner cannot start. Then the container ends, so that people see it. */
#define SHORTEST_LIFE_MS 1000

#define LEAVE_MS 1000  /* The guard and a callback may end just after the daemon. */
#define STOP_MS  30000 /* In a pause the daemon leaves PostgreSQL running. */

/* Returns how the daemon has ended, as waitpid() tells it. */
static int serve(pid_t daemon_pid, const sigset_t *signals, bool *is_stopping)
{
    for (;;) {
        const int number = sigwaitinfo(signals, NULL);
        pid_t pid;
        int how;

        if (number != -1 && number != SIGCHLD) {
            *is_stopping = *is_stopping || number != SIGHUP;
            (void)kill(daemon_pid, number); /* It is our child, and was not collected yet. */
        }
        while ((pid = waitpid(-1, &how, WNOHANG)) > 0) {
            if (pid == daemon_pid) {
                return how;
            }
        }
    }
}

static bool all_end_within(uint64_t span_ms)
{
    static const struct timespec moment = {.tv_nsec = 10000000};
    const uint64_t begin_ms = clock_boot_ms();
    pid_t pid;

    while ((pid = waitpid(-1, NULL, WNOHANG)) != -1) {
        if (time_since(clock_boot_ms(), begin_ms) >= span_ms) {
            return false;
        }
        if (pid == 0) {
            (void)nanosleep(&moment, NULL);
        }
    }
    return true;
}

/* As a machine does that shuts down. The guard answers it with a fast stop of PostgreSQL. */
static void end_the_rest(void)
{
    if (all_end_within(LEAVE_MS)) {
        return;
    }
    log_info("the daemon exited; sending SIGTERM to all other processes in this container");
    (void)kill(-1, SIGTERM); /* It fails only if they have ended meanwhile. */
    if (!all_end_within(STOP_MS)) {
        log_warning(
            "some processes are still running after %d s, and will be terminated with the "
            "container",
            STOP_MS / 1000);
    }
}

void init_if_first_process(void)
{
    bool is_stopping = false;
    sigset_t signals;
    sigset_t before;

    if (getpid() != 1) {
        return;
    }
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGCHLD);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)sigaddset(&signals, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    (void)signal(SIGCHLD, SIG_DFL); /* If it were ignored, no child would leave a status. */
    for (;;) {
        const uint64_t begin_ms = clock_boot_ms();
        const pid_t pid = fork();
        int how;

        if (pid == 0) {
            (void)sigprocmask(SIG_SETMASK, &before, NULL);
            return;
        }
        if (pid == -1) {
            log_critical("could not start the daemon: %s", strerror(errno));
            end_the_rest();
            _exit(EXIT_FAILURE);
        }
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* Our environment may have passwords. */
        how = serve(pid, &signals, &is_stopping);
        if (WIFEXITED(how) || is_stopping ||
            time_since(clock_boot_ms(), begin_ms) < SHORTEST_LIFE_MS) {
            end_the_rest();
            _exit(WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how));
        }
        log_warning("the daemon was killed by signal %d; starting a new one", WTERMSIG(how));
    }
}
