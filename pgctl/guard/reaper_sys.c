#include "pgctl/guard/reaper_sys.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/time.h"
#include "pgctl/guard/note_sys.h"
#include "pgctl/guard/rings_sys.h"
#include "pgctl/guard/tree_sys.h"

/* The guard gets SIGTERM, whichever of the two processes somebody has sent it to. */
static int wait_for_end(pid_t guard_pid, const sigset_t *signals)
{
    int exit_status;

    while (waitpid(guard_pid, &exit_status, WNOHANG) == 0) {
        if (sigwaitinfo(signals, NULL) == SIGTERM) {
            (void)kill(guard_pid, SIGTERM);
        }
    }
    return exit_status;
}

static bool some_are_left(void)
{
    pid_t pid;

    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
    }
    return pid == 0;
}

static void drop_addresses(struct address *address)
{
    if (address->is_here) {
        address_drop(address, &address->wanted);
    }
}

/* The processes get their signal first: they could still acknowledge commits. But one that cannot
 * die must not keep the addresses here. */
static void kill_rest(struct tree *tree, const struct cgroup *cgroup, struct address *address)
{
    static const struct timespec moment = {.tv_nsec = 5000000}; /* The dying need the processor. */
    struct tree_count count;

    cgroup_kill(cgroup);
    while (some_are_left()) {
        tree_sweep(tree, true, TIME_NEVER, &count);
        drop_addresses(address);
        (void)nanosleep(&moment, NULL);
    }
    drop_addresses(address);
}

static void say_nothing(enum log_level level, const char *message)
{
    (void)level;
    (void)message;
}

int reaper_run(pid_t guard_pid, struct cgroup *cgroup, struct address *address, bool want_realtime)
{
    static struct tree tree; /* Large, and needed for as long as the process lives. */
    struct rings rings;
    sigset_t signals;
    struct err err;
    int exit_status;

    (void)sigfillset(&signals);
    (void)sigprocmask(SIG_SETMASK, &signals, NULL);
    if (tree_open(&tree, &err) != STATUS_OK) {
        log_error("%s", err.text);
        return EXIT_FAILURE;
    }
    log_set_sink(say_nothing); /* The guard says the same. */
    rings_open(&rings, want_realtime);
    note_open();
    exit_status = wait_for_end(guard_pid, &signals);
    if (WIFEXITED(exit_status)) {
        cgroup_close(cgroup);
        return WEXITSTATUS(exit_status);
    }
    kill_rest(&tree, cgroup, address);
    cgroup_close(cgroup);
    log_error("the guard was killed, so its parent killed the remaining PostgreSQL processes");
    note_flush(true);
    (void)signal(WTERMSIG(exit_status), SIG_DFL);
    (void)sigemptyset(&signals);
    (void)sigprocmask(SIG_SETMASK, &signals, NULL);
    (void)raise(WTERMSIG(exit_status));
    return EXIT_FAILURE;
}
