/*
 * NEW_DATA.rest on the node of the primary has four files: what pg_controldata said of the old
 * cluster and of the new one, the files with two names, and an archive of all others.
 */
#include "cli/upgrade/reuse_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/kit/run_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "pgctl/sql/sql_pq.h"
#include "pgfiles/controldata.h"

#define OLD_CONTROL "old"
#define NEW_CONTROL "new"
#define LINKS       "links" /* "OLD/PATH\tNEW/PATH\n" */
#define ARCHIVE     "archive.tar"
#define NAMES       "names"

#define REST(data, name) DIRS_PATH("%s.rest/%s", (data), (name))

#define PATH_SIZE     (UPGRADE_PATH_SIZE + 128)
#define LINE_SIZE     2048
#define CONTROL_BYTES 16384
#define PIECE_BYTES   (4 << 20)

static enum status run_controldata(
    const char *programs, const char *data, char output[CONTROL_BYTES], struct err *err)
{
    const char *program = DIRS_PATH("%s/pg_controldata", programs);

    return run_program((const char *const[]){program, data, NULL}, output, CONTROL_BYTES) == 0
               ? STATUS_OK
               : ERR(err, IO, "%s %s failed: %s", program, data, output);
}

static enum status keep_controldata(
    const char *programs, const char *data, const struct upgrade *upgrade, const char *name,
    struct err *err)
{
    char output[CONTROL_BYTES];
    enum status status = run_controldata(programs, data, output, err);

    return status == STATUS_OK
               ? file_replace(REST(upgrade->new_data, name), output, strlen(output), 0600, err)
               : status;
}

static enum status read_kept(
    const char *data, const char *name, struct controldata *control, struct err *err)
{
    char text[CONTROL_BYTES];
    const enum status status = file_read(REST(data, name), text, sizeof text, NULL, err);

    return status == STATUS_OK ? controldata_parse(text, control, err) : status;
}

/* --- On the node of the primary --- */

enum status reuse_begin(const struct upgrade *upgrade, struct err *err)
{
    enum status status = file_remove_tree(UPGRADE_REST(upgrade), err);

    status = status == STATUS_OK ? file_make_dirs(UPGRADE_REST(upgrade), 0700, err) : status;
    return status == STATUS_OK
               ? keep_controldata(
                     upgrade->old_programs, upgrade->old_data, upgrade, OLD_CONTROL, err)
               : status;
}

struct pg_position reuse_old_checkpoint(const struct upgrade *upgrade)
{
    struct controldata control;
    struct err err;

    return read_kept(upgrade->new_data, OLD_CONTROL, &control, &err) == STATUS_OK
               ? (struct pg_position){.timeline = control.timeline, .lsn = control.checkpoint_lsn}
               : (struct pg_position){.lsn = 0};
}

bool reuse_has_begun(const struct upgrade *upgrade)
{
    return file_exists(UPGRADE_REST(upgrade));
}

/* A server changes its control file when it starts. */
bool reuse_is_fresh(const struct upgrade *upgrade)
{
    char kept[CONTROL_BYTES];
    char now[CONTROL_BYTES];
    struct err err;

    return file_read(REST(upgrade->new_data, NEW_CONTROL), kept, sizeof kept, NULL, &err) ==
               STATUS_OK &&
           run_controldata(upgrade->new_programs, upgrade->new_data, now, &err) == STATUS_OK &&
           text_equal(kept, now);
}

struct file {
    ino_t inode;
    char path[]; /* Below the data directory. */
};

struct lists {
    const struct upgrade *upgrade;
    void *old; /* For tsearch(): the old files that have a second name. */
    FILE *links;
    FILE *names;
};

static int compare_files(const void *a, const void *b)
{
    const ino_t left = ((const struct file *)a)->inode;
    const ino_t right = ((const struct file *)b)->inode;

    return (left > right) - (left < right);
}

static enum status list_old(const char *path, const char *name, void *context, struct err *err)
{
    struct lists *lists = context;
    const char *below = path + strlen(lists->upgrade->old_data) + 1;
    struct stat info;

    (void)name;
    if (lstat(path, &info) != 0 || access(path, R_OK) != 0) {
        return STATUS_OK; /* Such as lost+found. A file that the list lacks goes into the archive.
                           */
    }
    if (S_ISREG(info.st_mode) && info.st_nlink > 1) {
        struct file *file = malloc(sizeof *file + strlen(below) + 1);
        struct file **found;

        ASSERT(file != NULL);
        file->inode = info.st_ino;
        memcpy(file->path, below, strlen(below) + 1);
        found = tsearch(file, &lists->old, compare_files);
        if (found == NULL || *found != file) {
            free(file);
        }
    }
    return S_ISDIR(info.st_mode) ? dirs_each(path, list_old, lists, err) : STATUS_OK;
}

/* Writes each name into one of the two lists. */
static enum status part_new(const char *path, const char *name, void *context, struct err *err)
{
    struct lists *lists = context;
    const char *below = path + strlen(lists->upgrade->new_data) + 1;
    struct file *const *found;
    struct stat info;

    if (text_equal(name, "pg_upgrade_output.d")) { /* Logs. */
        return STATUS_OK;
    }
    /* As in a base backup. The daemon would not know these slots for copies. */
    if (text_starts_with(below, "pg_replslot/")) {
        return STATUS_OK;
    }
    /* Each replica has its own place for the WAL, so that link counts as a directory. */
    if ((text_equal(below, "pg_wal") ? stat(path, &info) : lstat(path, &info)) != 0) {
        return ERR(err, IO, "could not read \"%s\"", path);
    }
    if (S_ISLNK(info.st_mode)) { /* What it leads to has files of both versions. */
        return ERR(err, REFUSED, "there are tablespaces");
    }
    found = tfind(&(struct file){.inode = info.st_ino}, &lists->old, compare_files);
    if (found != NULL && S_ISREG(info.st_mode) && info.st_nlink > 1) {
        (void)fprintf(lists->links, "%s\t%s\n", (*found)->path, below);
    } else {
        (void)fprintf(lists->names, "%s%c", below, '\0');
    }
    return S_ISDIR(info.st_mode) ? dirs_each(path, part_new, lists, err) : STATUS_OK;
}

/* 1 if something is missing in the file. */
static int close_list(FILE *file)
{
    const bool is_cut = file != NULL && ferror(file) != 0;

    return file != NULL && (fclose(file) != 0 || is_cut) ? 1 : 0;
}

static enum status write_lists(
    const struct upgrade *upgrade, const char *links_path, const char *names_path, struct err *err)
{
    FILE *links = fopen(links_path, "we");
    FILE *names = fopen(names_path, "we");
    struct lists lists = {.upgrade = upgrade, .links = links, .names = names};
    enum status status = links == NULL || names == NULL
                             ? ERR(err, IO, "could not write \"%s\"", links_path)
                             : dirs_each(upgrade->old_data, list_old, &lists, err);

    if (status == STATUS_OK) {
        status = dirs_each(upgrade->new_data, part_new, &lists, err);
    }
    if (close_list(links) + close_list(names) > 0 && status == STATUS_OK) {
        status = ERR(err, IO, "could not write \"%s\": %s", links_path, strerror(errno));
    }
    tdestroy(lists.old, free);
    return status;
}

/* An upgrade goes on after a power cut, and a list that is cut short would cost a replica tables.
 */
static enum status sync_file(const char *path, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const enum status status =
        fd != -1 && fsync(fd) == 0
            ? file_sync_parent(path, err)
            : ERR(err, IO, "could not sync \"%s\": %s", path, strerror(errno));

    if (fd != -1) {
        (void)close(fd);
    }
    return status;
}

enum status reuse_keep(const struct upgrade *upgrade, struct err *err)
{
    const char *links = REST(upgrade->new_data, LINKS);
    const char *names = REST(upgrade->new_data, NAMES);
    const char *archive = REST(upgrade->new_data, ARCHIVE);
    enum status status;

    status = keep_controldata(upgrade->new_programs, upgrade->new_data, upgrade, NEW_CONTROL, err);
    status = status != STATUS_OK ? status : write_lists(upgrade, links, names, err);
    if (status == STATUS_OK) {
        status = upgrade_run_program(
            (const char *const[]){
                "tar", "--create", "--file", archive, "--directory", upgrade->new_data,
                "--no-recursion", "--dereference", "--null", "--files-from", names, NULL},
            err);
    }
    status = status != STATUS_OK ? status : sync_file(links, err);
    return status != STATUS_OK ? status : sync_file(archive, err);
}

void reuse_command(const char *settings, const char *old_data, char *command, size_t size)
{
    char program[UPGRADE_PATH_SIZE] = CTL_NAME;
    char *path = realpath(settings, NULL);
    const ssize_t length = readlink("/proc/self/exe", program, sizeof program - 1);

    program[length > 0 ? (size_t)length : strlen(CTL_NAME)] = '\0';
    (void)snprintf(
        command, size, "%s -c '%s' upgrade --reuse '%s'", program, path == NULL ? settings : path,
        old_data);
    free(path);
}

/* --- On the node of a replica --- */

static enum status read_piece(
    struct query *query, const char *name, uint64_t offset, FILE *file, size_t *length,
    struct err *err)
{
    char sql[256];
    const char *digits;
    enum status status;

    sql_print(
        sql, sizeof sql,
        "SELECT pg_catalog.encode(pg_catalog.pg_read_binary_file(pg_catalog.concat("
        "pg_catalog.current_setting('data_directory'), '.rest/%s'), %" PRIu64 ", %d), 'hex')",
        name, offset, PIECE_BYTES);
    status = query_run(query, sql, err);
    digits = status == STATUS_OK ? query_value(query, 0, 0) : NULL;
    *length = digits == NULL ? 0 : strlen(digits) / 2;
    for (size_t i = 0; i < *length; i++) {
        const char pair[] = {digits[2 * i], digits[2 * i + 1], '\0'};

        if (fputc((int)strtoul(pair, NULL, 16), file) == EOF) {
            return ERR(err, IO, "could not write: %s", strerror(errno));
        }
    }
    return status;
}

static enum status fetch(struct query *query, const char *name, const char *data, struct err *err)
{
    const char *path = REST(data, name);
    size_t length = 1;
    enum status status = STATUS_OK;
    FILE *file;

    file = fopen(path, "we");
    if (file == NULL) {
        return ERR(err, IO, "could not write \"%s\": %s", path, strerror(errno));
    }
    for (uint64_t offset = 0; status == STATUS_OK && length > 0; offset += length) {
        status = read_piece(query, name, offset, file, &length, err);
    }
    if (fclose(file) != 0 && status == STATUS_OK) {
        status = ERR(err, IO, "could not write \"%s\": %s", path, strerror(errno));
    }
    return status;
}

/* The daemon goes on with its next replica method. */
#define MUST_COPY ", so the daemon copies everything to this replica with pg_basebackup"

/* Whether the files of the tables are the same, and the rest belongs to this cluster. */
static enum status compare(struct query *query, const struct upgrade *upgrade, struct err *err)
{
    const char *old_data = upgrade->old_data;
    const char *new_data = upgrade->new_data;
    struct controldata primary;
    struct controldata own;
    struct controldata upgraded;
    enum status status;

    if (upgrade->old_programs[0] == '\0') {
        return ERR(err, NOT_FOUND, "the binaries of the old version are missing");
    }
    if (fetch(query, OLD_CONTROL, new_data, err) != STATUS_OK ||
        fetch(query, NEW_CONTROL, new_data, err) != STATUS_OK ||
        read_kept(new_data, OLD_CONTROL, &primary, err) != STATUS_OK ||
        read_kept(new_data, NEW_CONTROL, &upgraded, err) != STATUS_OK ||
        server_read_control(upgrade->old_programs, old_data, &own, err) != STATUS_OK) {
        return err->status;
    }
    if (!controldata_has_all(&own, &primary)) {
        return ERR(
            err, REFUSED,
            "\"%s\" was not stopped at the same checkpoint as the primary before the "
            "upgrade" MUST_COPY,
            old_data);
    }
    status = query_run(query, "SELECT system_identifier FROM pg_catalog.pg_control_system()", err);
    return status != STATUS_OK ||
                   controldata_is_identifier(query_value(query, 0, 0), upgraded.system_identifier)
               ? status
               : ERR(err, REFUSED,
                     "the primary is not running the data that pg_upgrade created: the system "
                     "identifiers differ" MUST_COPY);
}

/*
 * A standby has no unlogged tables, only their empty form, and may lack the maps of free space and
 * of visible pages. It makes all of these anew.
 */
static bool may_be_missing(const char *path)
{
    const char *name = strrchr(path, '/') == NULL ? path : strrchr(path, '/') + 1;
    const size_t digits = strspn(name, "0123456789");
    const char *init = DIRS_PATH("%.*s_init", (int)((size_t)(name - path) + digits), path);

    return text_starts_with(name + digits, "_fsm") || text_starts_with(name + digits, "_vm") ||
           file_exists(init);
}

static enum status make_links(
    const char *list, const char *old_data, const char *new_data, struct err *err)
{
    char line[LINE_SIZE];
    FILE *file = fopen(list, "re");
    enum status status = file == NULL ? ERR(err, IO, "could not read \"%s\"", list) : STATUS_OK;

    while (status == STATUS_OK && fgets(line, sizeof line, file) != NULL) {
        char *name = line;
        const char *old_name = strsep(&name, "\t");
        char from[PATH_SIZE + LINE_SIZE];
        char to[PATH_SIZE + LINE_SIZE];

        if (name == NULL || name[strcspn(name, "\n")] != '\n') {
            status =
                ERR(err, INVALID,
                    "the list of files from the primary, \"%s\", is damaged" MUST_COPY, list);
            break;
        }
        name[strcspn(name, "\n")] = '\0';
        path_print(from, sizeof from, "%s/%s", old_data, old_name);
        path_print(to, sizeof to, "%s/%s", new_data, name);
        if (link(from, to) != 0 && (errno != ENOENT || !may_be_missing(from))) {
            status = ERR(err, IO, "could not link \"%s\" to \"%s\": %s", to, from, strerror(errno));
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return status;
}

static enum status make_dirs(const struct upgrade *upgrade, struct err *err)
{
    enum status status = dirs_make(upgrade->new_data, upgrade->old_data, err);

    if (status != STATUS_OK || upgrade->new_wal[0] == '\0') {
        return status;
    }
    status = dirs_make(upgrade->new_wal, upgrade->old_data, err);
    return status != STATUS_OK
               ? status
               : file_replace_by_link(
                     DIRS_PATH("%s/pg_wal", upgrade->new_data), upgrade->new_wal, err);
}

static enum status fill(struct query *query, const struct upgrade *upgrade, struct err *err)
{
    const char *old_data = upgrade->old_data;
    const char *new_data = upgrade->new_data;
    const char *archive = REST(new_data, ARCHIVE);
    struct err ignored;
    enum status status = fetch(query, ARCHIVE, new_data, err);

    status = status != STATUS_OK ? status : fetch(query, LINKS, new_data, err);
    status = status != STATUS_OK ? status : make_dirs(upgrade, err);
    if (status == STATUS_OK) {
        status = upgrade_run_program(
            (const char *const[]){
                "tar", "--extract", "--keep-directory-symlink", "--file", archive, "--directory",
                new_data, NULL},
            err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* Nobody may start the old version with files that the new one changes, or link them a second
     * time. */
    status = file_rename(
        DIRS_PATH("%s/global/pg_control", old_data),
        DIRS_PATH("%s/global/pg_control.old", old_data), err);
    if (status == STATUS_OK) {
        status = make_links(REST(new_data, LINKS), old_data, new_data, err);
        if (status != STATUS_OK && upgrade_undo(upgrade, &ignored) != STATUS_OK) {
            err_add_context(err, "%s", ignored.text);
        }
    }
    return status;
}

enum status reuse_take(
    const struct server_login *primary, const struct upgrade *upgrade, struct err *err)
{
    const char *dir = UPGRADE_REST(upgrade);
    struct query *query = NULL;
    struct err ignored;
    enum status status;

    status = file_make_dirs(dir, 0700, err);
    status = status != STATUS_OK ? status : server_query(primary, NULL, &query, err);
    status = status != STATUS_OK ? status : compare(query, upgrade, err);
    status = status != STATUS_OK ? status : fill(query, upgrade, err);
    query_close(query);
    if (file_remove_tree(dir, &ignored) != STATUS_OK && status == STATUS_OK) {
        (void)fprintf(stderr, "%s\n", ignored.text); /* It takes only room. */
    }
    return status;
}
