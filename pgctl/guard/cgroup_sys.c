#include "pgctl/guard/cgroup_sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/name.h"
#include "base/text.h"

/* Finds where cgroup v2 is mounted: the line's fifth word, if the type behind " - " is cgroup2. */
static bool find_mount(char *path, size_t size)
{
    char line[2 * PATH_MAX];
    bool found = false;
    FILE *mounts = fopen("/proc/self/mountinfo", "re");

    if (mounts == NULL) {
        return false;
    }
    while (!found && fgets(line, sizeof line, mounts) != NULL) {
        char mount_point[PATH_MAX];

        found = strstr(line, " - cgroup2 ") != NULL &&
                sscanf(line, "%*s %*s %*s %*s %4095s", mount_point) == 1 &&
                text_copy(path, size, mount_point);
    }
    (void)fclose(mounts);
    return found;
}

/* The cgroup v2 this process is in, from the line that begins with "0::". */
static bool find_own(char *path, size_t size)
{
    char line[PATH_MAX];
    bool found = false;
    FILE *groups = fopen("/proc/self/cgroup", "re");

    if (groups == NULL) {
        return false;
    }
    while (!found && fgets(line, sizeof line, groups) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        found = text_starts_with(line, "0::/") && text_copy(path, size, line + 3);
    }
    (void)fclose(groups);
    return found;
}

/* A process that was reaped may stay in its cgroup for a moment. */
static void remove_cgroup(const char *path)
{
    const struct timespec moment = {.tv_nsec = 5000000};

    for (int tries = 0; tries < 50 && rmdir(path) == -1 && errno == EBUSY; tries++) {
        (void)nanosleep(&moment, NULL);
    }
}

static int open_below(const char *dir, const char *name, int flags)
{
    char path[PATH_MAX];
    struct text text;

    text_init(&text, path, sizeof path);
    text_addf(&text, "%s/%s", dir, name);
    return text_overflowed(&text) ? -1 : open(path, flags | O_CLOEXEC);
}

static bool is_frozen(const char *path)
{
    const int fd = open_below(path, "cgroup.freeze", O_RDONLY);
    char state = '0';

    if (fd != -1) {
        (void)!read(fd, &state, 1);
        (void)close(fd);
    }
    return state == '1';
}

/* What runs there may be something that PostgreSQL has started and left, such as a backup. */
static void remove_stale_one(const char *path)
{
    int fd;

    if (!is_frozen(path)) {
        (void)rmdir(path); /* It fails unless it is empty. */
        return;
    }
    fd = open_below(path, "cgroup.kill", O_WRONLY);
    if (fd == -1 || write(fd, "1", 1) != 1) {
        log_error("could not kill the frozen processes in \"%s\": %s", path, strerror(errno));
    } else {
        log_warning("killed the processes that an earlier guard had left frozen in \"%s\"", path);
        remove_cgroup(path);
    }
    if (fd != -1) {
        (void)close(fd);
    }
}

/* Removes what guards left behind that were killed. One of them may have had our pid. */
static void remove_stale(const char *parent)
{
    static const char prefix[] = PRODUCT_NAME "-";
    DIR *dir = opendir(parent);
    const struct dirent *entry;

    if (dir == NULL) {
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        char path[PATH_MAX];
        struct text text;
        char *end;
        long pid;

        if (!text_starts_with(entry->d_name, prefix)) {
            continue;
        }
        pid = strtol(entry->d_name + sizeof prefix - 1, &end, 10);
        text_init(&text, path, sizeof path);
        text_addf(&text, "%s/%s", parent, entry->d_name);
        if (pid > 0 && *end == '\0' && !text_overflowed(&text) &&
            (pid == getpid() || (kill((pid_t)pid, 0) == -1 && errno == ESRCH))) {
            remove_stale_one(path);
        }
    }
    (void)closedir(dir);
}

static void forget(struct cgroup *cgroup)
{
    if (cgroup->procs_fd != -1) {
        (void)close(cgroup->procs_fd);
    }
    if (cgroup->kill_fd != -1) {
        (void)close(cgroup->kill_fd);
    }
    if (cgroup->freeze_fd != -1) {
        (void)close(cgroup->freeze_fd);
    }
    cgroup->procs_fd = cgroup->kill_fd = cgroup->freeze_fd = -1;
}

void cgroup_open(struct cgroup *cgroup)
{
    char parent[2 * PATH_MAX];
    char mount_point[PATH_MAX];
    char own[PATH_MAX];
    struct text text;

    cgroup->procs_fd = cgroup->kill_fd = cgroup->freeze_fd = -1;
    if (!find_mount(mount_point, sizeof mount_point) || !find_own(own, sizeof own)) {
        return;
    }
    text_init(&text, parent, sizeof parent);
    text_addf(&text, "%s%s", mount_point, text_equal(own, "/") ? "" : own);
    remove_stale(parent);

    text_init(&text, cgroup->path, sizeof cgroup->path);
    text_addf(&text, "%s/" PRODUCT_NAME "-%d", parent, (int)getpid());
    if (text_overflowed(&text) || (mkdir(cgroup->path, 0755) == -1 && errno != EEXIST)) {
        return; /* Not delegated to us, which is the usual case outside of root. */
    }
    cgroup->procs_fd = open_below(cgroup->path, "cgroup.procs", O_WRONLY);
    cgroup->kill_fd = open_below(cgroup->path, "cgroup.kill", O_WRONLY);
    cgroup->freeze_fd = open_below(cgroup->path, "cgroup.freeze", O_WRONLY);
    if (cgroup->procs_fd == -1 || cgroup->kill_fd == -1) {
        forget(cgroup);
        remove_cgroup(cgroup->path);
    }
}

bool cgroup_usable(const struct cgroup *cgroup)
{
    return cgroup->kill_fd != -1;
}

/* systemd removes the empty cgroups below a service whenever it replaces the daemon. The files that
 * we hold are dead then, and those of the cgroup that cgroup_enter() has made anew count. False
 * with errno, which is ENOENT if there is no such cgroup at the moment. */
static bool put(const struct cgroup *cgroup, int held_fd, const char *name, const char *digit)
{
    bool is_written = write(held_fd, digit, 1) == 1;
    const int fd = !is_written && errno == ENODEV ? open_below(cgroup->path, name, O_WRONLY) : -1;

    if (fd != -1) {
        is_written = write(fd, digit, 1) == 1;
        (void)close(fd);
    }
    return is_written;
}

bool cgroup_enter(const struct cgroup *cgroup)
{
    (void)mkdir(cgroup->path, 0755); /* It is usually there. If not, the write fails. */
    return put(cgroup, cgroup->procs_fd, "cgroup.procs", "0");
}

void cgroup_kill(const struct cgroup *cgroup)
{
    if (cgroup->kill_fd != -1 && !put(cgroup, cgroup->kill_fd, "cgroup.kill", "1") &&
        errno != ENOENT) {
        log_warning("could not kill \"%s\": %s", cgroup->path, strerror(errno));
    }
}

bool cgroup_freeze(const struct cgroup *cgroup, bool frozen)
{
    if (!put(cgroup, cgroup->freeze_fd, "cgroup.freeze", frozen ? "1" : "0") &&
        (frozen || errno != ENOENT)) {
        log_error(
            "could not %s \"%s\": %s", frozen ? "freeze" : "thaw", cgroup->path, strerror(errno));
        return false;
    }
    return true;
}

void cgroup_close(struct cgroup *cgroup)
{
    if (cgroup->procs_fd != -1) {
        forget(cgroup);
        remove_cgroup(cgroup->path);
    }
}
