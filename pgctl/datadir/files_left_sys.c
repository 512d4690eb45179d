/*
 * What a daemon leaves behind that was killed: the programs that it had started. And what a server
 * leaves behind that did not stop by itself: its other processes and its lock files.
 *
 * PostgreSQL replaces a lock file whose process is gone. But it does not start if the file is
 * empty, because the power was cut while a server created it. Nor does it start if the number in
 * the file has become another process's. That happens after a reboot, and in containers, where all
 * numbers are small. A dead process keeps its number until its parent collects it, and the first
 * process of a container may never do that.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/layout.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/format/settings.h"
#include "pgfiles/postmaster_pid.h"

#define ORPHANS_MS       10000
#define LOCK_TEXT_SIZE   4096
#define CONF_LIMIT_BYTES ((size_t)1024 * 1024)

/* A server writes its lock file at once after it has created it. */
#define EMPTY_LOCK_MS 5000

/* --- Lock files. --- */

struct lock {
    struct postmaster_pid file; /* It points into `text`. */
    uint64_t age_ms;
    char text[LOCK_TEXT_SIZE];
};

static bool read_lock(const char *path, struct lock *lock)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    const uint64_t now_ms = clock_wall_ms();
    struct stat info;
    uint64_t changed_ms;
    ssize_t length = -1;

    if (fd == -1) {
        return false;
    }
    if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) {
        length = read(fd, lock->text, sizeof lock->text - 1);
    }
    (void)close(fd); /* Was only read. */
    if (length < 0) {
        return false;
    }
    lock->text[length] = '\0';
    lock->file = postmaster_pid_parse(lock->text);
    changed_ms = (uint64_t)info.st_mtim.tv_sec * 1000;
    /* The clock may have been set back meanwhile. */
    lock->age_ms = now_ms > changed_ms ? now_ms - changed_ms : changed_ms - now_ms;
    return true;
}

/* PostgreSQL would not start because of this file. Its server is gone, so the number is no longer
 * that server's. */
static bool is_in_the_way(const struct lock *lock)
{
    return lock->file.pid == 0 || kill(lock->file.pid, 0) == 0;
}

static enum status remove_lock(const char *path, struct err *err)
{
    log_info("removed \"%s\": its server is gone, and it would keep a new one from starting", path);
    return file_remove(path, err);
}

static bool is_of_directory(const struct lock *lock, const struct files *files)
{
    char dir[FILES_PATH_SIZE];
    struct stat ours;
    struct stat theirs;

    path_print(dir, sizeof dir, "%.*s", lock->file.data_dir.length, lock->file.data_dir.start);
    return stat(files->data_dir, &ours) == 0 && stat(dir, &theirs) == 0 &&
           ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino;
}

/* Another cluster may have its sockets in the same directory. */
static enum status remove_socket_lock(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct files *files = context;
    struct lock lock;

    if (!text_starts_with(name, ".s.PGSQL.") || !text_ends_with(name, ".lock") ||
        !read_lock(path, &lock) || !is_in_the_way(&lock)) {
        return STATUS_OK;
    }
    if (lock.file.pid == 0 ? lock.age_ms < EMPTY_LOCK_MS : !is_of_directory(&lock, files)) {
        return STATUS_OK;
    }
    return remove_lock(path, err);
}

/* PostgreSQL is started all the same: if a file is in its way, its log names that file, too. */
static void clean_socket_dir(const struct files *files, const char *dir)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    if (dir[0] != '/' && files_path(path, files->data_dir, dir, &err) != STATUS_OK) {
        return;
    }
    if (files_each(dir[0] == '/' ? dir : path, remove_socket_lock, files, &err) != STATUS_OK) {
        log_warning("%s", err.text);
    }
}

/* `dirs` is a value of unix_socket_directories. */
static void clean_socket_dirs(const struct files *files, char *dirs)
{
    char *rest = NULL;

    for (char *dir = strtok_r(dirs, ", \"", &rest); dir != NULL;
         dir = strtok_r(NULL, ", \"", &rest)) {
        clean_socket_dir(files, dir);
    }
}

void files_make_socket_dirs(const struct files *files, const char *conf)
{
    char dirs[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    char *rest = NULL;
    struct text text;
    struct err err;

    text_init(&text, dirs, sizeof dirs);
    if (!settings_get(conf, "unix_socket_directories", &text)) {
        return;
    }
    files_act_begin(files);
    for (char *dir = strtok_r(dirs, ", \"", &rest); dir != NULL;
         dir = strtok_r(NULL, ", \"", &rest)) {
        const bool is_whole = dir[0] == '/';

        if (dir[0] != '@' &&
            (is_whole || files_path(path, files->data_dir, dir, &err) == STATUS_OK) &&
            !file_exists(is_whole ? dir : path) &&
            file_make_dirs(is_whole ? dir : path, 0755, &err) != STATUS_OK) {
            log_warning("unix_socket_directories: %s", err.text);
        }
    }
    files_act_end(files);
}

static void clean_dirs_of_conf(const struct files *files, const char *dir, const char *name)
{
    char path[FILES_PATH_SIZE];
    char dirs[FILES_PATH_SIZE];
    char *conf = NULL;
    struct text text;
    struct err err;

    text_init(&text, dirs, sizeof dirs);
    if (files_path(path, dir, name, &err) == STATUS_OK &&
        file_read_alloc(path, CONF_LIMIT_BYTES, &conf, NULL, &err) == STATUS_OK &&
        settings_get(conf, "unix_socket_directories", &text)) {
        clean_socket_dirs(files, dirs);
    }
    free(conf);
}

/*
 * We look wherever the sockets may be: only files that are nobody's, or this server's, are removed.
 * An empty postmaster.pid does not name their directory.
 */
static void remove_socket_locks(const struct files *files)
{
    char usual[] = "/tmp," LAYOUT_SOCKETS;
    char name[96];

    clean_socket_dirs(files, usual);
    (void)snprintf(name, sizeof name, "%s.base.conf", files->base_name);
    clean_dirs_of_conf(files, files->config_dir, name);
    (void)snprintf(name, sizeof name, "%s.conf", files->base_name);
    clean_dirs_of_conf(files, files->config_dir, name);
    clean_dirs_of_conf(files, files->data_dir, "postgresql.auto.conf");
}

/* Read again, because a server may have been started since. */
static enum status remove_locks(const struct files *files, const char *path, struct err *err)
{
    enum status status = STATUS_OK;
    struct lock lock;
    pid_t pid;

    files_act_begin(files);
    if (read_lock(path, &lock) && is_in_the_way(&lock) && !files_running_postmaster(files, &pid)) {
        status = remove_lock(path, err);
    }
    remove_socket_locks(files);
    files_act_end(files);
    return status;
}

/* --- Processes. --- */

/* A program may have waited for the network all the time, and a clone may be complete by now: it
 * must not write into that. */
static enum status end_programs(const struct files *files, uint64_t spared_id, struct err *err)
{
    char mark[FILES_PATH_SIZE + sizeof FILES_WORK_MARK];
    char own[sizeof FILES_WORK_ID + 16];
    enum status status;

    (void)snprintf(mark, sizeof mark, FILES_WORK_MARK, files->data_dir);
    (void)snprintf(own, sizeof own, FILES_WORK_ID, spared_id);
    files_act_begin(files); /* Root in a container may not read the environment of others. */
    status = proc_end_marked(files->data_dir, mark, own, ORPHANS_MS, err);
    files_act_end(files);
    return status;
}

enum status files_end_programs(const struct files *files, struct err *err)
{
    return end_programs(files, ~files->daemon_id, err); /* No daemon has this id. */
}

enum status files_clean_up(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char real[PATH_MAX];
    struct lock lock = {.age_ms = 0};
    enum status status = end_programs(files, files->daemon_id, err);

    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, "postmaster.pid", err);
    }
    if (status != STATUS_OK || realpath(files->data_dir, real) == NULL) {
        return status;
    }
    if (read_lock(path, &lock) && lock.file.is_single &&
        proc_is_postmaster(lock.file.pid, files->data_dir, files->program)) {
        return STATUS_OK; /* A person is working there. */
    }
    status = proc_end_all(real, files->program, ORPHANS_MS, err);
    return status == STATUS_OK ? remove_locks(files, path, err) : status;
}
