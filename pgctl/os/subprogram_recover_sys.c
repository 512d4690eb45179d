/*
 * Stops the server that recovers a restored backup, as soon as that recovery has ended.
 *
 * At its target this server promotes itself, and no guard knows it. So the process that stops it
 * must not be the daemon, which may be killed during a recovery of hours. If this process is killed
 * too, the kernel sends the server the signal for an immediate shutdown.
 */
#include <limits.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "pgctl/os/subprogram_sys.h"
#include "pgfiles/postmaster_pid.h"

#define LOOK_EVERY_NS 100000000
#define PID_FILE_SIZE (3 * PATH_MAX) /* It has two paths. */

/* What postmaster.pid says. It is all zeros if there is no such file. */
struct server {
    pid_t pid;
    uint64_t start_wall_ms;
    bool is_ready;
};

static struct server read_server(const char *path)
{
    char text[PID_FILE_SIZE];
    struct postmaster_pid file;
    struct err err;

    if (file_read(path, text, sizeof text, NULL, &err) != STATUS_OK) {
        return (struct server){0}; /* A server that cannot write this file ends, and says why. */
    }
    file = postmaster_pid_parse(text);
    return (struct server){
        .pid = file.pid,
        .start_wall_ms = file.start_wall_ms,
        .is_ready = file.state == POSTMASTER_READY,
    };
}

/* A backup may have the file of the server that it was taken from, which says "ready". */
static struct server read_new_server(const char *path, struct server stale)
{
    const struct server server = read_server(path);

    return server.pid == stale.pid && server.start_wall_ms == stale.start_wall_ms
               ? (struct server){0}
               : server;
}

/* Our child may be a wrapper. If that has put the server out of our process group, the number may
 * mean another process here, and the wrapper has to pass the signal on. */
static void signal_server(struct server server, pid_t child, int signal_number)
{
    const bool is_ours = server.pid != 0 && getpgid(server.pid) == getpgrp();

    (void)kill(is_ours ? server.pid : child, signal_number); /* It may have ended just now. */
}

static int watch(const char *path, struct server stale, pid_t child, const sigset_t *signals)
{
    const struct timespec pause = {.tv_nsec = LOOK_EVERY_NS};
    bool is_stopping = false;
    int how = 0;
    pid_t ended;

    while ((ended = waitpid(child, &how, WNOHANG)) == 0) {
        const bool is_cancelled = sigtimedwait(signals, NULL, &pause) == SIGTERM;
        const struct server server = read_new_server(path, stale);

        if (is_cancelled || (server.is_ready && !is_stopping)) {
            signal_server(server, child, is_cancelled ? SIGQUIT : SIGINT);
            is_stopping = true;
        }
    }
    return ended == child ? subprogram_exit_code(how) : 1;
}

int subprogram_recover(const char *data_dir, char *const server[])
{
    char path[PATH_MAX + sizeof "/postmaster.pid"];
    struct server stale;
    sigset_t signals;
    pid_t child;

    path_print(path, sizeof path, "%s/postmaster.pid", data_dir);
    stale = read_server(path);
    /* These fail only for wrong arguments. */
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGCHLD);
    (void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
    child = subprogram_start_child(server, STDOUT_FILENO, STDERR_FILENO, SIGQUIT);
    return child == -1 ? 1 : watch(path, stale, child, &signals);
}
