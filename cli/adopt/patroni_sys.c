#include "cli/adopt/patroni_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"

#define PROC_BYTES ((size_t)4 << 20) /* The kernel allows no larger environment by default. */

static char buffer[PROC_BYTES];

/* Reads a file of the process into `buffer`, with two NULs after it. -1 if that fails. */
static ssize_t read_proc(pid_t pid, const char *name)
{
    ssize_t count = 0;
    size_t length = 0;
    const int fd = open(DIRS_PATH("/proc/%ld/%s", (long)pid, name), O_RDONLY | O_CLOEXEC);

    if (fd == -1) {
        return -1;
    }
    while ((count = read(fd, buffer + length, sizeof buffer - 2 - length)) > 0) {
        length += (size_t)count;
    }
    (void)close(fd);
    buffer[length] = buffer[length + 1] = '\0';
    return count == 0 && length < sizeof buffer - 2 ? (ssize_t)length : -1;
}

static bool is_same_file(const char *one, const char *other)
{
    struct stat a;
    struct stat b;

    return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

/* "python3 -u /usr/bin/patroni FILE" or "python3 -m patroni FILE": the words after the program. */
static const char *after_program(const char *word)
{
    if (text_starts_with(basename(word), "python") ||
        text_starts_with(basename(word), "platform-python")) {
        do {
            word += strlen(word) + 1;
        } while (word[0] == '-');
    }
    return text_equal(basename(word), "patroni") || text_equal(basename(word), "patroni.py")
               ? word + strlen(word) + 1
               : NULL;
}

/* The real user counts: a program with the bit setuid has root's files in /proc. */
static bool is_trusted(pid_t pid, const struct place_user *user)
{
    const char *line = read_proc(pid, "status") > 0 ? strstr(buffer, "\nUid:") : NULL;
    const unsigned long uid = line == NULL ? 0 : strtoul(line + strlen("\nUid:"), NULL, 10);

    return line != NULL && (uid == 0 || uid == user->uid);
}

/* Fills in `dir` and `file`. False if it is no Patroni of this machine. */
static bool look_at(pid_t pid, const struct place_user *user, struct patroni *patroni)
{
    const char *word;
    struct text file;
    ssize_t length;

    if (!is_same_file(DIRS_PATH("/proc/%ld/ns/net", (long)pid), "/proc/self/ns/net") ||
        !is_trusted(pid, user) || read_proc(pid, "cmdline") <= 0 ||
        (word = after_program(buffer)) == NULL) {
        return false;
    }
    length = readlink(DIRS_PATH("/proc/%ld/cwd", (long)pid), patroni->dir, sizeof patroni->dir - 1);
    patroni->dir[length < 0 ? 0 : length] = '\0';
    text_init(&file, patroni->file, sizeof patroni->file);
    if (word[0] != '\0' && word[0] != '/') {
        text_addf(&file, "%s/", patroni->dir);
    }
    text_add(&file, word);
    patroni->pid = pid;
    return word[0] != '-' && length > 0 && !text_overflowed(&file);
}

/* They are as they were at its start, although Patroni removes its own ones afterwards. */
static enum status read_variables(struct patroni *patroni, struct err *err)
{
    static char *texts;
    static const char **variables;
    const ssize_t length = read_proc(patroni->pid, "environ");
    size_t count = 0;

    if (length < 0) {
        return ERR(
            err, IO, "could not read the environment of Patroni (process %ld): %s",
            (long)patroni->pid, strerror(errno));
    }
    texts = malloc((size_t)length + 1);
    variables = calloc((size_t)length + 1, sizeof *variables);
    ASSERT(texts != NULL && variables != NULL);
    memcpy(texts, buffer, (size_t)length + 1);
    for (const char *at = texts; at < texts + length; at += strlen(at) + 1) {
        variables[count++] = at;
    }
    patroni->variables = variables;
    return STATUS_OK;
}

/* A Patroni that somebody started by hand is in the control group of another service, such as
 * that of ssh. */
static void find_service(struct patroni *patroni)
{
    char started[64];
    bool is_main = false;

    (void)snprintf(started, sizeof started, "SYSTEMD_EXEC_PID=%ld", (long)patroni->pid);
    for (const char *const *at = patroni->variables; *at != NULL; at++) {
        is_main = is_main || text_equal(*at, started);
    }
    if (read_proc(patroni->pid, "cgroup") <= 0) {
        return;
    }
    for (char *rest = NULL, *line = strtok_r(buffer, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *name = basename(line);

        if (text_ends_with(name, ".service") && (is_main || strstr(name, "patroni") != NULL)) {
            text_copy_cut(patroni->service, sizeof patroni->service, name);
        }
    }
}

/* As the first process of a container, Patroni runs as a parent and a child with one command. */
static uint32_t find_process(const char *file, const struct place_user *user, struct patroni *found)
{
    DIR *dir = opendir("/proc");
    const struct dirent *entry;
    uint32_t count = 0;

    while (dir != NULL && (entry = file_next_entry(dir)) != NULL) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        struct patroni one = *found;

        if (pid > 0 && look_at(pid, user, &one) && (file == NULL || is_same_file(file, one.file)) &&
            (count == 0 || !text_equal(one.file, found->file))) {
            *found = count++ == 0 ? one : *found;
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return count;
}

enum status patroni_find(
    const char *file, const struct place_user *user, struct patroni *patroni, struct err *err)
{
    enum status status;
    uint32_t count;

    *patroni = (struct patroni){.variables = this_node_environment(), .service = "patroni"};
    count = find_process(file, user, patroni);
    if (file == NULL && count != 1) {
        return ERR(
            err, NOT_FOUND,
            "%s Patroni is running on this machine; specify the path of its settings file",
            count == 0 ? "no" : "more than one");
    }
    if (file != NULL && !text_copy(patroni->file, sizeof patroni->file, file)) {
        return ERR(err, INVALID, "path too long: \"%s\"", file);
    }
    if (count == 0) {
        return getcwd(patroni->dir, sizeof patroni->dir) != NULL
                   ? STATUS_OK
                   : ERR(err, IO, "could not determine the current directory: %s", strerror(errno));
    }
    status = read_variables(patroni, err);
    if (status == STATUS_OK) {
        find_service(patroni);
    }
    return status;
}

enum status patroni_check_service(const struct patroni *patroni, struct err *err)
{
    const char *const show[] = {
        "systemctl", "show", "--property=KillMode,ActiveState", patroni->service, NULL};
    char said[256];
    const int code = run_program(show, said, sizeof said);

    if (code == -1 || strstr(said, "ActiveState=inactive") != NULL ||
        strstr(said, "not been booted") != NULL) {
        return ERR(
            err, NOT_FOUND,
            "this Patroni is not run by systemd, so this command cannot stop it; omit --take-over");
    }
    if (strstr(said, "KillMode=control-group") != NULL || strstr(said, "KillMode=mixed") != NULL) {
        return ERR(
            err, REFUSED,
            "stopping %s would also stop PostgreSQL; set KillMode=process with: sudo systemctl "
            "edit %s",
            patroni->service, patroni->service);
    }
    return STATUS_OK;
}

enum status patroni_stop(const struct patroni *patroni, struct err *err)
{
    const enum status status = place_stop(patroni->service, err);

    /* One that has ended has no command line any more, even if nobody has waited for it yet. */
    if (status == STATUS_OK && patroni->pid != 0 && read_proc(patroni->pid, "cmdline") > 0) {
        return ERR(
            err, REFUSED, "%s has stopped, but Patroni (process %ld) is still running",
            patroni->service, (long)patroni->pid);
    }
    return status;
}
