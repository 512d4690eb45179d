#include "daemon/replace_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "api/http/kept_sys.h"
#include "api/http/listen_sys.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/log_sys.h"
#include "base/notify_sys.h"
#include "base/text.h"
#include "pgctl/os/priority_sys.h"
#include "pgctl/os/proc_sys.h"

/* The numbers of the listening sockets, with spaces. Later versions must be able to read it. */
#define VARIABLE "_PGBATON_SOCKETS"

#define FIRST_FD      3 /* As sd_listen_fds(3) says. */
#define CHILDREN_MAX  4096
#define LAST_LINES_MS 100 /* The lease is not renewed meanwhile. */

static char *const *arguments;
static char **variables; /* The first place is free for VARIABLE. */
static pid_t *children;
static uint32_t child_count;

static void set_number(const char *name, long number)
{
    char text[24];
    int rc;

    (void)snprintf(text, sizeof text, "%ld", number);
    rc = setenv(name, text, 1);
    ASSERT(rc == 0); /* It fails only without memory. */
}

/* Arranges the files as systemd does for a new daemon. The numbers ascend, so that no socket lands
 * on one that has yet to move. No program may inherit a socket by its old number. */
static void take_sockets(const char *numbers)
{
    int next = FIRST_FD;
    char *rest;

    for (long fd = strtol(numbers, &rest, 10); fd >= next; fd = strtol(rest, &rest, 10)) {
        next += dup2((int)fd, next) == next;
    }
    closefrom(next);
    set_number("LISTEN_FDS", next - FIRST_FD);
    set_number("LISTEN_PID", getpid());
}

void replace_prepare(char *const argv[])
{
    const char *numbers = getenv(VARIABLE);
    size_t count = 0;

    if (numbers != NULL) {
        take_sockets(numbers);
        (void)unsetenv(VARIABLE); /* It fails only for a wrong name. */
    }
    children = proc_list_children(getpid(), CHILDREN_MAX, &child_count);
    while (environ[count] != NULL) {
        count++;
    }
    arguments = argv;
    variables = calloc(count + 2, sizeof *variables);
    ASSERT(variables != NULL);
    memcpy(&variables[1], environ, count * sizeof *variables); /* glibc frees no variable. */
}

void replace_offer(void)
{
    struct timespec now = {0};
    struct tm parts = {0};
    char second[32];
    char state[80];

    (void)clock_gettime(CLOCK_REALTIME, &now); /* It fails only for a wrong clock. */
    (void)gmtime_r(&now.tv_sec, &parts);
    (void)strftime(second, sizeof second, "%Y-%m-%d %H:%M:%S", &parts);
    (void)snprintf(
        state, sizeof state, "STATUS=running since %s.%06ld UTC", second, now.tv_nsec / 1000);
    notify_state(state);
}

static int compare_numbers(const void *left, const void *right)
{
    return *(const int *)left - *(const int *)right;
}

void replace_now(void)
{
    static char sockets[sizeof VARIABLE + LISTEN_MAX * sizeof " 2147483647"];
    struct listen_sockets kept = kept_all();
    struct text text;

    /* The loop turns no more, so its handler would swallow the signal. */
    (void)signal(SIGTERM, SIG_DFL);
    log_info("replacing this daemon by \"%s\"; PostgreSQL keeps running", arguments[0]);
    notify_state("STATUS=replacing the daemon\nWATCHDOG=1");
    (void)log_sys_flush(LAST_LINES_MS);
    (void)priority_set_urgent(false); /* At worst the next daemon keeps the higher priority. */
    qsort(kept.fds, kept.count, sizeof kept.fds[0], compare_numbers);
    text_init(&text, sockets, sizeof sockets);
    text_addf(&text, VARIABLE "=");
    for (uint32_t i = 0; i < kept.count; i++) {
        if (fcntl(kept.fds[i], F_SETFD, 0) == 0) {
            text_addf(&text, " %d", kept.fds[i]);
        }
    }
    variables[0] = sockets;
    environ = variables; /* Without postgresql.environment, which may have another PATH. */
    (void)execvp(arguments[0], arguments);
    log_critical("could not run \"%s\": %s", arguments[0], strerror(errno));
    _exit(EXIT_FAILURE);
}

bool replace_reap(void)
{
    for (uint32_t i = children == NULL ? 0 : child_count; i > 0; i--) {
        if (waitpid(children[i - 1], NULL, WNOHANG) != 0) {
            children[i - 1] = children[--child_count];
        }
    }
    return children != NULL && child_count > 0;
}
