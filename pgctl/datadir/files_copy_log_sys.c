#include "pgctl/datadir/files_copy_log_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_log_sys.h"
#include "pgctl/os/spawn_sys.h"

#define OPEN_FLAGS (O_NONBLOCK | O_CLOEXEC | O_NOCTTY)

static void name_path(char path[FILES_PATH_SIZE], const char *begin, const char *end)
{
    if (!path_print(path, FILES_PATH_SIZE, "%s%s", begin, end)) {
        path[0] = '\0';
    }
}

/* PostgreSQL's user opens the inlet, and may not enter the directory of a daemon that is root. */
void files_name_copy_log(
    const struct files *files, const char *own_dir, const char *program,
    struct files_copy_log *copy)
{
    own_dir = own_dir != NULL ? own_dir : ".";
    name_path(copy->program, program, "");
    name_path(copy->outlet, own_dir, "/log.out");
    if (files->change_user) {
        name_path(copy->inlet, files->data_dir, ".log.in");
    } else {
        name_path(copy->inlet, own_dir, "/log.in");
    }
}

static void close_if_open(int fd)
{
    if (fd != -1) {
        (void)close(fd);
    }
}

/* -1 with errno if it is no named pipe. */
static int open_pipe(const char *path, int access)
{
    const int fd = open(path, access | OPEN_FLAGS | O_NOFOLLOW);
    struct stat info;

    if (fd != -1 && (fstat(fd, &info) == -1 || !S_ISFIFO(info.st_mode))) {
        (void)close(fd);
        errno = EEXIST;
        return -1;
    }
    return fd;
}

/* It gets no environment, because ours may have passwords. Returns 0 or an errno. */
static int spawn_reader(const char *program, int inlet, int outlet, pid_t *pid)
{
    const uint64_t kept = proc_keep_capabilities();
    char name[FILES_PATH_SIZE];
    char option[] = "--copy-log";
    char *const args[] = {name, option, NULL};
    char *const env[] = {NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t process;
    int rc;

    text_copy_cut(name, sizeof name, program);
    (void)posix_spawn_file_actions_init(&actions); /* These only fill in the structs. */
    (void)posix_spawnattr_init(&process);
    (void)posix_spawnattr_setflags(&process, POSIX_SPAWN_SETSID);
    rc = posix_spawn_file_actions_adddup2(&actions, inlet, STDIN_FILENO);
    rc = rc != 0 ? rc : posix_spawn_file_actions_adddup2(&actions, outlet, STDOUT_FILENO);
    rc = rc != 0 ? rc : posix_spawn(pid, program, &actions, &process, args, env);
    proc_lend_capabilities(kept);
    (void)posix_spawnattr_destroy(&process);
    (void)posix_spawn_file_actions_destroy(&actions);
    return rc;
}

static enum status start_reader(const struct files_copy_log *copy, int inlet, struct err *err)
{
    int outlet;
    pid_t pid;
    int rc;

    if (mkfifo(copy->outlet, 0600) == -1 && errno != EEXIST) {
        return files_sys_err(err, "create the pipe", copy->outlet);
    }
    outlet = open_pipe(copy->outlet, O_RDWR);
    if (outlet == -1) {
        return files_sys_err(err, "open the pipe", copy->outlet);
    }
    (void)fcntl(outlet, F_SETPIPE_SZ, (int)FILES_LOG_BYTES); /* Otherwise more is skipped. */
    rc = spawn_reader(copy->program, inlet, outlet, &pid);
    (void)close(outlet);
    if (rc != 0) {
        return ERR(err, IO, "could not run \"%s\": %s", copy->program, strerror(rc));
    }
    spawn_await(pid); /* It goes into the background at once. */
    rc = spawn_reap(pid);
    return rc == 0 ? STATUS_OK
                   : ERR(err, IO, "\"%s --copy-log\" exited with status %d", copy->program, rc);
}

/* PostgreSQL would soon wait for a reader that somebody has stopped. One that runs is not affected.
 */
static void wake_reader(int inlet)
{
    struct flock lock = {.l_type = F_WRLCK};
    int waiting = 0;

    if (ioctl(inlet, FIONREAD, &waiting) == 0 && waiting > 0 && fcntl(inlet, F_GETLK, &lock) == 0 &&
        lock.l_type != F_UNLCK && lock.l_pid > 0) {
        (void)kill(lock.l_pid, SIGCONT); /* If it has ended, the next look starts another one. */
    }
}

/* The reader holds a lock on the inlet for as long as it lives. */
static enum status keep_reader(
    const struct files *files, const struct files_copy_log *copy, bool *is_started, struct err *err)
{
    enum status status = STATUS_OK;
    int inlet;

    files_act_begin(files);
    inlet = open_pipe(copy->inlet, O_RDONLY);
    if (inlet == -1) {
        status = files_sys_err(err, "open the pipe", copy->inlet);
    }
    files_act_end(files);
    if (inlet != -1 && flock(inlet, LOCK_EX | LOCK_NB) == 0) {
        status = start_reader(copy, inlet, err);
        *is_started = status == STATUS_OK;
    } else if (inlet != -1) {
        wake_reader(inlet);
    }
    close_if_open(inlet);
    return status;
}

/* The reader of the last server may be about to end, so this one gets a pipe of its own. */
enum status files_begin_copy_log(
    const struct files *files, struct files_copy_log *copy, struct err *err)
{
    enum status status = STATUS_OK;
    bool is_started = false;
    char *real;

    files_act_begin(files);
    (void)unlink(copy->inlet); /* If it stays, the next call says so. */
    if (mkfifo(copy->inlet, 0600) == -1) {
        status = files_sys_err(err, "create the pipe", copy->inlet);
    }
    real = realpath(copy->inlet, NULL);
    if (status == STATUS_OK &&
        (real == NULL || !text_copy(copy->inlet, sizeof copy->inlet, real))) {
        status = ERR(err, IO, "could not find the full path of the pipe for PostgreSQL's log");
    }
    free(real);
    files_act_end(files);
    status = status == STATUS_OK ? keep_reader(files, copy, &is_started, err) : status;
    return status == STATUS_OK && !is_started
               ? ERR(err, IO, "could not lock the pipe \"%s\"", copy->inlet)
               : status;
}

static bool writes_to_inlet(
    const struct files *files, const struct files_copy_log *copy, pid_t server)
{
    struct stat inlet;
    struct stat output;
    char path[48];
    bool writes;

    (void)snprintf(path, sizeof path, "/proc/%ld/fd/%d", (long)server, STDERR_FILENO);
    files_act_begin(files);
    /* If the reader was killed before the server could open the inlet, the server waits for this.
     */
    close_if_open(open_pipe(copy->inlet, O_RDONLY));
    writes = stat(path, &output) == 0 && S_ISFIFO(output.st_mode) &&
             stat(copy->inlet, &inlet) == 0 && inlet.st_ino == output.st_ino &&
             inlet.st_dev == output.st_dev;
    files_act_end(files);
    return writes;
}

static void begin_lines(struct files_log_lines *lines, enum files_log_source source)
{
    lines->source = source;
    lines->bytes = malloc(FILES_LOG_BYTES + 1);
    ASSERT(lines->bytes != NULL);
}

static void read_outlet(
    const struct files_copy_log *copy, struct files_log_place *place, struct files_log_lines *lines)
{
    const int fd = open_pipe(copy->outlet, O_RDONLY);
    ssize_t count;

    if (fd == -1) {
        return;
    }
    begin_lines(lines, FILES_LOG_PREFIXED);
    count = read(fd, lines->bytes, FILES_LOG_BYTES);
    lines->size = count > 0 ? (size_t)count : 0;
    /* A pipe is full when each of its pages is in use, and a page may be half empty. */
    lines->is_cut = lines->size >= FILES_LOG_BYTES / 2;
    if (place->outlet != 0) {
        (void)close(place->outlet);
    }
    place->outlet = fd;
}

void files_drain_log(const struct files_copy_log *copy, char *end, size_t size)
{
    const int fd = open_pipe(copy->outlet, O_RDONLY);
    const ssize_t count = fd == -1 ? 0 : read(fd, end, size - 1);

    end[count > 0 ? count : 0] = '\0';
    close_if_open(fd);
}

/* It reads whole lines, and of too many the newest. The first look begins at the end. */
static void read_file(
    int fd, const struct stat *info, struct files_log_place *place, struct files_log_lines *lines)
{
    const uint64_t size = (uint64_t)info->st_size;
    const char *end;
    ssize_t count;

    if (place->inode != info->st_ino || place->offset > size) {
        place->offset = place->inode == 0 ? size : 0;
        place->inode = info->st_ino;
    }
    lines->is_cut = size - place->offset > FILES_LOG_BYTES;
    place->offset = lines->is_cut ? size - FILES_LOG_BYTES : place->offset;
    count = pread(fd, lines->bytes, FILES_LOG_BYTES, (off_t)place->offset);
    end = count > 0 ? memrchr(lines->bytes, '\n', (size_t)count) : NULL;
    lines->size = end != NULL ? (size_t)(end - lines->bytes) + 1 : 0;
    place->offset += lines->size;
}

static void read_collected(
    const struct files *files, struct files_log_place *place, struct files_log_lines *lines)
{
    char path[FILES_PATH_SIZE];
    struct stat info;
    bool is_csv;
    int fd = -1;

    files_act_begin(files);
    is_csv = files_find_log(files, "csvlog ", path);
    if (is_csv || files_find_log(files, "stderr ", path)) {
        /* It may be a pipe whose lines belong to another program. */
        fd = stat(path, &info) == 0 && S_ISREG(info.st_mode) ? open(path, O_RDONLY | OPEN_FLAGS)
                                                             : -1;
    }
    files_act_end(files);
    if (fd != -1 && fstat(fd, &info) == 0) {
        begin_lines(lines, is_csv ? FILES_LOG_CSV : FILES_LOG_PREFIXED);
        read_file(fd, &info, place, lines);
    }
    close_if_open(fd);
}

enum status files_read_log(
    const struct files *files, const struct files_copy_log *copy, pid_t server,
    struct files_log_place *place, struct files_log_lines *lines, struct err *err)
{
    enum status status = STATUS_OK;

    *lines = (struct files_log_lines){.source = FILES_LOG_NONE};
    if (writes_to_inlet(files, copy, server)) {
        status = keep_reader(files, copy, &lines->was_revived, err);
        if (status == STATUS_OK) {
            read_outlet(copy, place, lines);
        }
    } else {
        read_collected(files, place, lines);
    }
    if (lines->bytes != NULL) {
        lines->bytes[lines->size] = '\0';
    }
    return status;
}
