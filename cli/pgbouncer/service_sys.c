/*
 * PgBouncer on this machine: its program, and a drop-in for the unit of its package.
 * The package's own files stay as they are, so an upgrade of it asks nothing.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/pgbouncer/pooling.h"
#include "pgctl/pgbouncer/local_ini_sys.h"

#define UNIT         LAYOUT_PGBOUNCER_UNIT
#define DROP_IN_DIR  "/etc/systemd/system/" UNIT ".d"
#define DROP_IN      DROP_IN_DIR "/" PRODUCT_NAME ".conf"
#define MADE_BY      POOLING_MADE_BY
#define WAS_DISABLED "# The unit was disabled before.\n"
#define WAS_RUNNING  "# It ran before, all the same.\n"
#define WAS_STOPPED  "# It was enabled before, and did not run.\n"
#define BY_HAND      "docs/pgbouncer.md explains how to set up PgBouncer manually"
#define FILE_SIZE    16384
#define FIRST_MINOR  24

enum status pooling_systemctl(const char *verb, const char *unit, struct err *err)
{
    const char *const arguments[] = {"systemctl", verb, unit, NULL};
    char output[1024];

    if (run_program(arguments, output, sizeof output) != 0) {
        return ERR(err, REFUSED, "systemctl %s failed: %s", verb, output);
    }
    return STATUS_OK;
}

static const char *show(const char *property, char output[64])
{
    const char *const arguments[] = {"systemctl", "show", "--value", "-p", property, UNIT, NULL};

    if (run_program(arguments, output, 64) != 0) {
        output[0] = '\0';
    }
    output[strcspn(output, "\n")] = '\0';
    return output;
}

static bool unit_has(const char *property, const char *value)
{
    char output[64];

    return text_equal(show(property, output), value);
}

static bool file_has(const char *path, const char *words)
{
    char bytes[FILE_SIZE];
    size_t length = 0;
    struct err err;

    return file_read(path, bytes, sizeof bytes, &length, &err) == STATUS_OK &&
           memmem(bytes, length, words, strlen(words)) != NULL;
}

static bool runs_with_our_file(void)
{
    char pid[64];
    char path[128];

    path_print(path, sizeof path, "/proc/%s/cmdline", show("MainPID", pid));
    return file_has(path, POOLING_INI);
}

bool pooling_is_set_up(void)
{
    return file_has(POOLING_INI, MADE_BY) || file_has(DROP_IN, MADE_BY);
}

/* --- What speaks against it --- */

static int check_version(const struct layout *layout)
{
    static const char name[] = "PgBouncer ";
    const char *const arguments[] = {layout->pgbouncer_program, "--version", NULL};
    char output[512];
    char *end;
    unsigned long major;

    if (run_program(arguments, output, sizeof output) != 0 || !text_starts_with(output, name)) {
        return ctl_error(
            "could not run %s; install the package pgbouncer: sudo %s install pgbouncer",
            layout->pgbouncer_program, layout->installer);
    }
    output[strcspn(output, "\n")] = '\0';
    major = strtoul(&output[strlen(name)], &end, 10);
    if (major < 2 && (*end != '.' || strtoul(&end[1], NULL, 10) < FIRST_MINOR)) {
        return ctl_error(
            "%s is installed, but this command requires 1.24 or later. Add the PostgreSQL package "
            "repository (PGDG), and run `sudo %s install pgbouncer`. Before 1.21, a client can run "
            "another client's prepared statement",
            output, layout->installer);
    }
    return CTL_OK;
}

/* The file of the package names no database. */
static bool names_databases(const char *text)
{
    bool is_in_section = false;

    for (const char *at = text; *at != '\0'; at += strcspn(at, "\n")) {
        at += strspn(at, " \t\r\n");
        if (*at == '[') {
            is_in_section = text_starts_with(at, "[databases]");
        } else if (*at == '%' || (is_in_section && strchr(";#", *at) == NULL)) {
            return true;
        }
    }
    return false;
}

static int check_unused(void)
{
    char *text = NULL;
    size_t length;
    struct err err;
    const enum status status = file_read_alloc(POOLING_PACKAGE_INI, 1 << 24, &text, &length, &err);
    const bool is_used = status == STATUS_OK && names_databases(text);

    free(text);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return ctl_fail(&err);
    }
    if (is_used) {
        return ctl_error(POOLING_PACKAGE_INI
                         " defines your own databases. With --force that file is kept, but "
                         "PgBouncer restarts without it, which disconnects its clients");
    }
    return CTL_OK;
}

/* The drop-in replaces the user of the package, but no user that somebody has chosen. */
static int check_unit(const struct layout *layout)
{
    char user[64];

    if (!unit_has("LoadState", "loaded")) {
        return ctl_error("systemd has no " UNIT ", or it is masked; " BY_HAND);
    }
    if (!text_equal(show("User", user), LAYOUT_USER) && !text_equal(user, layout->pgbouncer_user)) {
        return ctl_error(
            UNIT " runs as %s, not as %s as in its package. `systemctl cat pgbouncer` shows what "
                 "sets User; " BY_HAND,
            user[0] == '\0' ? "root" : user, layout->pgbouncer_user);
    }
    if (unit_has("Type", "forking")) {
        return ctl_error(UNIT " has Type=forking, but PgBouncer must stay in the foreground, as in "
                              "its package. `systemctl cat pgbouncer` shows what sets Type");
    }
    return CTL_OK;
}

/* A directory that was meant for another user would keep PgBouncer from starting again. */
static int work_try_reading(void *argument)
{
    const char *closed = access(LAYOUT_PGBOUNCER_DIR, X_OK) != 0 ? LAYOUT_PGBOUNCER_DIR
                         : access(POOLER_LOCAL_INI, R_OK) != 0   ? POOLER_LOCAL_INI
                                                                 : NULL;

    (void)argument;
    if (closed != NULL && errno == EACCES) {
        return ctl_error(
            "PgBouncer will run as " LAYOUT_USER
            ", which cannot read %s; grant read access to that user or its group",
            closed);
    }
    return CTL_OK;
}

static int check_readable(void)
{
    const struct run trying = {.work = work_try_reading, .user = RUN_POSTGRES};
    struct err err;
    const int status = run_process(&trying, &err);

    return status < 0 ? ctl_fail(&err) : status;
}

static int check_local_ini(void)
{
    char place[LOCAL_INI_PLACE_SIZE];

    if (local_ini_find_heading(POOLER_LOCAL_INI, place)) {
        return ctl_error(
            "%s repeats the section header [pgbouncer], which would make PgBouncer reset all "
            "settings and refuse every login. Delete that line, and keep its settings above any "
            "other section header",
            place);
    }
    return CTL_OK;
}

int pooling_look_at_machine(void *argument)
{
    static const char *const ours[] = {POOLING_INI, DROP_IN, POOLING_WATCH_UNIT_FILE};
    const struct pooling *job = argument;
    const uint16_t port = (uint16_t)job->node.file.conf.pgbouncer.port;

    if (geteuid() != 0) {
        return ctl_error("this command changes a systemd unit; run it with sudo");
    }
    if (job->enables && check_version(job->layout) != CTL_OK) {
        return CTL_FAILED;
    }
    for (size_t i = 0; i < ARRAY_SIZE(ours); i++) {
        if (file_exists(ours[i]) && !file_has(ours[i], MADE_BY)) {
            return ctl_error("%s was not created by this command; rename it", ours[i]);
        }
    }
    if (!job->enables) {
        return CTL_OK;
    }
    if (check_unit(job->layout) != CTL_OK || check_readable() != CTL_OK ||
        check_local_ini() != CTL_OK) {
        return CTL_FAILED;
    }
    if (unit_has("MainPID", "0") && place_knock("127.0.0.1", port, 1000) == 0) {
        return ctl_error(
            "another program is listening on port %u; stop it, or set pgbouncer.port",
            (unsigned)port);
    }
    return job->force || file_exists(DROP_IN) ? CTL_OK : check_unused();
}

/* --- Its unit --- */

static bool changes_user(const struct layout *layout)
{
    return !text_equal(layout->pgbouncer_user, LAYOUT_USER);
}

static void print_drop_in(const struct layout *layout, struct text *text)
{
    text_add(
        text, "#" MADE_BY "[Unit]\n"
              "# At a shutdown it stops after the daemon has handed the primary over.\n"
              "Before=" PRODUCT_NAME ".service\n"
              "Wants=" POOLER_WATCH_UNIT "\n"
              "StartLimitIntervalSec=0\n\n"
              "[Service]\n");
    if (changes_user(layout)) {
        text_add(
            text, "# It reads the daemon's files, and the daemon logs in at its socket.\n"
                  "User=" LAYOUT_USER "\n"
                  "Group=" LAYOUT_USER "\n"
                  "# A package may reload by starting a second one, with its own file.\n"
                  "ExecReload=\n"
                  "ExecReload=/bin/kill -HUP $MAINPID\n"
                  "RemainAfterExit=no\n");
    }
    text_addf(
        text,
        "RuntimeDirectory=" POOLER_RUN_NAME "\n"
        "RuntimeDirectoryPreserve=yes\n"
        "ExecStartPre=/bin/touch " POOLER_PORT_FILE "\n"
        "ExecStart=\n"
        "ExecStart=%s " POOLING_INI "\n"
        "Restart=always\n"
        "RestartSec=500ms\n"
        "LimitNOFILE=65536\n"
        "TimeoutStopSec=10\n",
        layout->pgbouncer_program);
}

/* Debian enables and starts a unit together. An rpm does neither, so there one can be without the
 * other. Only the first run sees how it was. */
static const char *recall_activity(const struct layout *layout, bool was_disabled)
{
    if (file_exists(DROP_IN)) {
        return file_has(DROP_IN, WAS_RUNNING)   ? WAS_RUNNING
               : file_has(DROP_IN, WAS_STOPPED) ? WAS_STOPPED
                                                : "";
    }
    if (!changes_user(layout) || unit_has("MainPID", "0") == was_disabled) {
        return "";
    }
    return was_disabled ? WAS_RUNNING : WAS_STOPPED;
}

int pooling_start(void *argument)
{
    struct pooling *job = argument;
    const bool runs = runs_with_our_file();
    const bool was_disabled =
        file_has(DROP_IN, WAS_DISABLED) || unit_has("UnitFileState", "disabled");
    char drop_in[FILE_SIZE];
    struct text text;
    struct err err;

    text_init(&text, drop_in, sizeof drop_in);
    print_drop_in(job->layout, &text);
    text_add(&text, was_disabled ? WAS_DISABLED : "");
    text_add(&text, recall_activity(job->layout, was_disabled));
    job->has_changed = job->has_changed || !runs;
    if (file_make_dirs(DROP_IN_DIR, 0755, &err) != STATUS_OK ||
        pooling_keep_file(job, DROP_IN, drop_in, &err) != STATUS_OK ||
        (was_disabled && pooling_systemctl("enable", UNIT, &err) != STATUS_OK) ||
        pooling_systemctl("daemon-reload", NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!unit_has("User", LAYOUT_USER)) {
        return ctl_error("PgBouncer would not run as " LAYOUT_USER ", so it was not restarted; "
                         "`systemctl cat pgbouncer` shows what else sets User");
    }
    if (pooling_systemctl(runs ? "reload" : "restart", UNIT, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!runs_with_our_file()) {
        return ctl_error("PgBouncer is not running with " POOLING_INI
                         "; `systemctl cat pgbouncer` shows what else sets ExecStart");
    }
    return CTL_OK;
}

int pooling_stop(void *argument)
{
    struct pooling *job = argument;
    const bool was_disabled = file_has(DROP_IN, WAS_DISABLED);
    const bool was_stopped =
        was_disabled ? !file_has(DROP_IN, WAS_RUNNING) : file_has(DROP_IN, WAS_STOPPED);
    struct err err;

    if (!file_exists(DROP_IN) && !runs_with_our_file()) {
        return CTL_OK;
    }
    job->has_changed = true;
    if (unit_has("LoadState", "loaded") &&
        ((was_disabled && pooling_systemctl("disable", UNIT, &err) != STATUS_OK) ||
         (was_stopped && pooling_systemctl("stop", UNIT, &err) != STATUS_OK))) {
        return ctl_fail(&err);
    }
    if (file_remove(DROP_IN, &err) != STATUS_OK ||
        pooling_systemctl("daemon-reload", NULL, &err) != STATUS_OK ||
        (runs_with_our_file() && pooling_systemctl("restart", UNIT, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    (void)rmdir(DROP_IN_DIR); /* It stays if it has files of the user. */
    return CTL_OK;
}

/* The directory is that of PostgreSQL's user, so root removes nothing in it. */
static int work_empty_directory(void *argument)
{
    const struct pooling *job = argument;
    struct err err;

    if (file_remove(job->files.users, &err) != STATUS_OK ||
        file_remove(job->files.members, &err) != STATUS_OK ||
        file_remove(job->files.greeting, &err) != STATUS_OK ||
        file_remove(job->files.hba, &err) != STATUS_OK ||
        file_remove(job->files.databases, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)rmdir(job->files.directory); /* It stays if it has files of the user. */
    return CTL_OK;
}

int pooling_remove_files(void *argument)
{
    const struct pooling *job = argument;
    const struct run emptying = {
        .work = work_empty_directory, .argument = argument, .user = RUN_POSTGRES};
    char local[sizeof POOLING_LOCAL_HEAD];
    struct err err;
    const bool is_untouched =
        file_read(POOLER_LOCAL_INI, local, sizeof local, NULL, &err) == STATUS_OK &&
        text_equal(local, POOLING_LOCAL_HEAD);

    if ((is_untouched && file_remove(POOLER_LOCAL_INI, &err) != STATUS_OK) ||
        file_remove(POOLING_INI, &err) != STATUS_OK ||
        (file_exists(job->files.directory) && run_process(&emptying, &err) != 0)) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}
