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
#include "base/attr.h"
#include "base/log.h"
#include "base/log_sys.h"
#include "base/notify_sys.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "pgctl/os/priority_sys.h"
#include "pgctl/os/proc_sys.h"

/* The numbers of the listening sockets, with spaces. Later versions must be able to read it. */
#define VARIABLE "_PGBATON_SOCKETS"

#define FIRST_FD      3 /* As sd_listen_fds(3) says. */
#define CHILDREN_MAX  4096
#define LAST_LINES_MS 100 /* The lease is not renewed meanwhile. */
#define MOMENT_SIZE   64
#define STATE_SIZE    192

static char started[MOMENT_SIZE];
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

void replace_hold_signals(bool holds)
{
    sigset_t signals;

    /* These fail only for wrong arguments. */
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGHUP);
    (void)sigaddset(&signals, SIGUSR2);
    (void)pthread_sigmask(holds ? SIG_BLOCK : SIG_UNBLOCK, &signals, NULL);
}

void replace_ignore_signals(void)
{
    (void)signal(SIGHUP, SIG_IGN);
    (void)signal(SIGUSR2, SIG_IGN);
}

const char *replace_program(void)
{
    return arguments[0];
}

char *const *replace_environment(void)
{
    return &variables[1];
}

int replace_try_settings(void)
{
    const char *path = getenv(REPLACE_TRIAL);
    struct problems problems;
    struct conf_file file;

    if (path == NULL) {
        return 0;
    }
    problems_init(&problems);
    if (conf_load(
            &file, path[0] != '\0' ? path : NULL, (const char *const *)environ, CONF_CHECK_START,
            &problems) == STATUS_OK) {
        conf_unload(&file);
        return 0;
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        if (problems.items[i].is_error) {
            (void)fprintf(stderr, "%s\n", problems.items[i].text);
            break;
        }
    }
    return 1;
}

static void print_time(char moment[MOMENT_SIZE])
{
    struct timespec now = {0};
    struct tm parts = {0};
    char second[32];

    (void)clock_gettime(CLOCK_REALTIME, &now); /* It fails only for a wrong clock. */
    (void)gmtime_r(&now.tv_sec, &parts);
    (void)strftime(second, sizeof second, "%Y-%m-%d %H:%M:%S", &parts);
    (void)snprintf(moment, MOMENT_SIZE, "%s.%06ld UTC", second, now.tv_nsec / 1000);
}

void replace_offer(void)
{
    char state[STATE_SIZE];

    print_time(started);
    text_print(state, sizeof state, "STATUS=running since %s", started);
    notify_state(state);
}

void replace_announce(void)
{
    log_info("replacing this daemon by \"%s\"; PostgreSQL keeps running", arguments[0]);
    notify_state("STATUS=replacing the daemon");
}

/* `restart-daemon` tells this refusal from the one before by its time. */
void replace_refuse(const char *why)
{
    char moment[MOMENT_SIZE];
    char state[STATE_SIZE];

    log_error(
        "this daemon keeps running, because \"%s\" would not start: %s; fix the installation or "
        "the settings, and replace the daemon again",
        arguments[0], why);
    print_time(moment);
    text_print(state, sizeof state, "STATUS=running since %s; not replaced at %s", started, moment);
    notify_state(state);
}

static int compare_numbers(const void *left, const void *right)
{
    return *(const int *)left - *(const int *)right;
}

const char *replace_now(void)
{
    static const int numbers[] = {SIGTERM, SIGHUP, SIGUSR2};
    static char sockets[sizeof VARIABLE + LISTEN_MAX * sizeof " 2147483647"];
    struct listen_sockets kept = kept_all();
    struct sigaction handlers[ARRAY_SIZE(numbers)];
    char **const own_variables = environ;
    struct text text;
    int cause;

    for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
        (void)sigaction(numbers[i], NULL, &handlers[i]); /* It fails only for a wrong number. */
    }
    /* The loop turns no more, so its handler would swallow the signal. */
    (void)signal(SIGTERM, SIG_DFL);
    replace_ignore_signals();
    notify_state("WATCHDOG=1");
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
    cause = errno;
    environ = own_variables;
    for (uint32_t i = 0; i < kept.count; i++) {
        (void)fcntl(kept.fds[i], F_SETFD, FD_CLOEXEC); /* It fails only for a closed one. */
    }
    for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
        (void)sigaction(numbers[i], &handlers[i], NULL);
    }
    return strerror(cause);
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
