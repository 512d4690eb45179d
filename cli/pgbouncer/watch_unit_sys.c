/*
 * The service of the watcher. The drop-in of PgBouncer's unit wants it, so it starts whenever
 * PgBouncer does. It is ordered after nothing, and nothing waits for it.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/kit/await.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/pgbouncer/pooling.h"
#include "pgctl/pgbouncer/port_file_sys.h"

#define UNIT_SIZE (4 * PATH_MAX)

/* The directory is that of PostgreSQL's user, so root writes and removes nothing in it. */
static int work_make_port_file(void *argument)
{
    const int fd = open(POOLER_PORT_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

    (void)argument;
    if (fd == -1) {
        return ctl_error("could not create " POOLER_PORT_FILE ": %s", strerror(errno));
    }
    (void)close(fd);
    return CTL_OK;
}

static int work_empty_directory(void *argument)
{
    struct err err;

    (void)argument;
    return file_remove(POOLER_PORT_FILE, &err) == STATUS_OK &&
                   file_remove(POOLER_LOCK_FILE, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int run_as_postgres(int (*work)(void *argument))
{
    const struct run run = {.work = work, .user = RUN_POSTGRES};
    struct err err;
    const int status = run_process(&run, &err);

    return status < 0 ? ctl_fail(&err) : status;
}

int pooling_make_port_file(void *argument)
{
    struct place_user user;
    struct err err;

    (void)argument;
    if (place_find_user(&user, &err) != STATUS_OK ||
        place_make_dirs(POOLER_RUN_DIR, &user, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return run_as_postgres(work_make_port_file);
}

static enum status find_path(const char *given, char path[PATH_MAX], struct err *err)
{
    if (realpath(given, path) == NULL) {
        return ERR(err, IO, "could not find \"%s\": %s", given, strerror(errno));
    }
    if (strpbrk(path, "\"'\\%$\n") != NULL) {
        return ERR(
            err, INVALID,
            "the path \"%s\" contains a character that is special to systemd; use a path without "
            "it",
            path);
    }
    return STATUS_OK;
}

/*
 * The unit has no option that gives it mounts of its own, such as ProtectSystem. In a container new
 * mounts may not reach those, and the watcher would judge by the files of a volume that has gone.
 */
static void print_unit(const char *program, const char *settings, struct text *text)
{
    text_addf(
        text,
        "#" POOLING_MADE_BY "[Unit]\n"
        "Description=Closes the port of PgBouncer while it does not lead to the primary\n"
        "ConditionPathExists=%s\n"
        "StartLimitIntervalSec=0\n\n"
        "[Service]\n"
        "User=" LAYOUT_USER "\n"
        "Group=" LAYOUT_USER "\n"
        "ExecStart=\"%s\" -c \"%s\" pgbouncer watch\n"
        "Restart=always\n"
        "RestartSec=2s\n"
        "# A release without the watcher ends with this status.\n"
        "SuccessExitStatus=2\n"
        "RestartPreventExitStatus=2\n"
        "RuntimeDirectory=" POOLER_RUN_NAME "\n"
        "RuntimeDirectoryPreserve=yes\n"
        "NoNewPrivileges=yes\n",
        program, program, settings);
}

/* A restart of the watcher changes nothing for clients, and gives it the program of today. */
int pooling_start_watcher(void *argument)
{
    struct pooling *job = argument;
    struct await await = await_begin(NULL, POOLING_WAIT_MS, POOLING_POLL_MS);
    char program[PATH_MAX];
    char settings[PATH_MAX];
    char unit[UNIT_SIZE];
    struct text text;
    struct err err;

    if (find_path("/proc/self/exe", program, &err) != STATUS_OK ||
        find_path(job->node.path, settings, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_init(&text, unit, sizeof unit);
    print_unit(program, settings, &text);
    if (pooling_keep_file(job, POOLING_WATCH_UNIT_FILE, unit, &err) != STATUS_OK ||
        pooling_systemctl("daemon-reload", NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job->has_changed = job->has_changed || !port_file_has_watcher();
    if (pooling_systemctl("restart", POOLER_WATCH_UNIT, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    while (!port_file_has_watcher()) {
        if (!await_more(&await)) {
            return ctl_error(
                "the PgBouncer watcher did not start; `journalctl -u " POOLER_WATCH_UNIT
                "` shows why. Fix that, and run this command again");
        }
    }
    return CTL_OK;
}

int pooling_stop_watcher(void *argument)
{
    struct pooling *job = argument;
    struct err err;

    if (!file_exists(POOLING_WATCH_UNIT_FILE)) {
        return CTL_OK;
    }
    job->has_changed = true;
    if (pooling_systemctl("stop", POOLER_WATCH_UNIT, &err) != STATUS_OK ||
        file_remove(POOLING_WATCH_UNIT_FILE, &err) != STATUS_OK ||
        pooling_systemctl("daemon-reload", NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

int pooling_remove_port_file(void *argument)
{
    const int status = file_exists(POOLER_RUN_DIR) ? run_as_postgres(work_empty_directory) : CTL_OK;

    (void)argument;
    (void)rmdir(POOLER_RUN_DIR); /* It stays if it has files of the user. */
    return status;
}
