/*
 * WAL that only this node had: copies of its segments, and reports of its transactions.
 *
 * "<data_dir>.lost" has a directory for each time that this node was rewound or cloned and lost
 * transactions. Its name begins with the time, so the names are in order.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_lost_sys.h"
#include "pgctl/format/lost.h"

#define REPORT_NAME    "report"
#define LIST_NAME      "transactions"
#define BLOCK_BYTES    32768
#define LIST_BYTES_MAX (8 << 20) /* A list is larger than its WAL, and stays when that goes. */
#define LIST_BYTES     (UINT64_C(1) << 20) /* Some thousand transactions. */

static enum status root_path(
    const struct files *files, bool is_spare, char path[FILES_PATH_SIZE], struct err *err)
{
    struct text text;

    text_init(&text, path, FILES_PATH_SIZE);
    if (is_spare) {
        text_add(&text, files->spare_lost_dir);
    } else {
        text_addf(&text, "%s.lost", files->data_dir);
    }
    return text_overflowed(&text) ? ERR(err, INVALID, "\"%s\" is too long", path) : STATUS_OK;
}

/* --- Copies of WAL. --- */

static bool is_segment(const char *name)
{
    uint32_t timeline = 0;

    return strlen(name) == WAL_SEGMENT_NAME_SIZE - 1 && wal_segment_timeline(name, &timeline);
}

static int is_segment_entry(const struct dirent *entry)
{
    return is_segment(entry->d_name) ? 1 : 0;
}

/* See name_report(). People keep other things there too, and rename a report that has to stay. */
static int is_report(const struct dirent *entry)
{
    return fnmatch("[0-9]*Z-timeline-*[0-9]", entry->d_name, 0) == 0 ? 1 : 0;
}

static void free_names(struct dirent **names, int count)
{
    for (int i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
}

/* How many segments this directory has. */
static uint64_t count_segments(const char *dir)
{
    struct dirent **names = NULL;
    const int count = scandir(dir, &names, is_segment_entry, NULL);

    free_names(names, count);
    return count > 0 ? (uint64_t)count : 0;
}

static enum status remove_segment(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)context;
    return is_segment(name) ? file_remove(path, err) : STATUS_OK;
}

/* The reports of the oldest copies stay, the WAL goes. */
static enum status make_room(const char *root, uint64_t segments_max, struct err *err)
{
    struct dirent **names = NULL;
    const int count = scandir(root, &names, is_report, alphasort);
    enum status status = STATUS_OK;
    uint64_t kept = 0;

    for (int i = count - 1; i >= 0 && status == STATUS_OK; i--) {
        char dir[FILES_PATH_SIZE];
        uint64_t segments;

        status = files_path(dir, root, names[i]->d_name, err);
        segments = status == STATUS_OK ? count_segments(dir) : 0;
        kept += segments;
        if (segments > 0 && kept > segments_max) {
            log_warning(
                "removing the saved WAL of older lost transactions in \"%s\" to stay within "
                "lost_wal_keep_size",
                dir);
            status = files_each(dir, remove_segment, NULL, err);
        }
    }
    free_names(names, count);
    return status;
}

static enum status copy_bytes(int from, int to, const char *path, struct err *err)
{
    char block[BLOCK_BYTES];

    for (;;) {
        const ssize_t got = read(from, block, sizeof block);

        if (got == 0) {
            return fsync(to) == -1 ? files_sys_err(err, "sync", path) : STATUS_OK;
        }
        errno = got == -1 ? errno : ENOSPC; /* A write that ends early does not say why. */
        if (got == -1 || write(to, block, (size_t)got) != got) {
            return files_sys_err(err, "copy WAL to", path);
        }
    }
}

enum status files_copy(const char *source, const char *target, struct err *err)
{
    enum status status;
    int from;
    int to;

    from = open(source, O_RDONLY | O_CLOEXEC);
    to = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, files_mode_at(target));
    status = from == -1 ? files_sys_err(err, "open", source)
             : to == -1 ? files_sys_err(err, "create", target)
                        : copy_bytes(from, to, target, err);
    if (from != -1) {
        (void)close(from);
    }
    if (to != -1) {
        (void)close(to);
    }
    return status;
}

static enum status copy_segment(
    const char *wal_dir, const char *name, const char *dir, struct err *err)
{
    char source[FILES_PATH_SIZE];
    char target[FILES_PATH_SIZE];
    enum status status = files_path(source, wal_dir, name, err);

    if (status == STATUS_OK) {
        status = files_path(target, dir, name, err);
    }
    return status == STATUS_OK ? files_copy(source, target, err) : status;
}

/* The timeline may have begun behind `from_lsn`, and its first segment repeats what was before. */
static enum status find_first(const char *wal_dir, struct files_lost *lost, struct err *err)
{
    const uint64_t segment_bytes = lost->shape.segment_bytes;
    uint64_t lsn = lost->report.from_lsn - lost->report.from_lsn % segment_bytes;

    for (; lsn < lost->report.to_lsn; lsn += segment_bytes) {
        char name[WAL_SEGMENT_NAME_SIZE];
        char path[FILES_PATH_SIZE];
        enum status status;

        wal_segment_print(lost->report.timeline, lsn, lost->shape, name);
        status = files_path(path, wal_dir, name, err);
        if (status != STATUS_OK) {
            return status;
        }
        if (file_exists(path)) {
            lost->first_lsn = lsn;
            return STATUS_OK;
        }
    }
    return ERR(err, NOT_FOUND, "the WAL no longer exists");
}

static enum status copy_segments(
    const char *wal_dir, const struct files_lost *lost, struct err *err)
{
    const uint64_t segment_bytes = lost->shape.segment_bytes;
    const uint64_t count =
        (lost->report.to_lsn - lost->first_lsn + segment_bytes - 1) / segment_bytes;
    const uint64_t count_max = lost->keep_bytes / segment_bytes;
    enum status status = STATUS_OK;

    if (count > count_max) {
        return STATUS_OK; /* The report has to do. */
    }
    for (uint64_t i = 0; i < count && status == STATUS_OK; i++) {
        char name[WAL_SEGMENT_NAME_SIZE];

        wal_segment_print(
            lost->report.timeline, lost->first_lsn + i * segment_bytes, lost->shape, name);
        status = copy_segment(wal_dir, name, lost->dir, err);
    }
    return status;
}

/* Without a copy, on a full disk for example, there is still the report. */
static enum status copy_wal(const char *wal_dir, const struct files_lost *lost, struct err *err)
{
    if (copy_segments(wal_dir, lost, err) == STATUS_OK) {
        return STATUS_OK;
    }
    log_warning("could not save the WAL that exists only on this node: %s", err->text);
    return files_each(lost->dir, remove_segment, NULL, err);
}

/* --- A report. --- */

static void name_report(struct pg_lost_wal *report)
{
    const time_t seconds = (time_t)(report->wall_ms / 1000);
    struct tm utc;
    char stamp[32];

    (void)gmtime_r(&seconds, &utc);
    (void)strftime(stamp, sizeof stamp, "%Y-%m-%dT%H%M%SZ", &utc);
    (void)snprintf(
        report->name, sizeof report->name, "%s-timeline-%" PRIu32, stamp, report->timeline);
}

static enum status set_paths(
    const struct files *files, struct files_lost *lost, char root[FILES_PATH_SIZE],
    char wal_dir[FILES_PATH_SIZE], struct err *err)
{
    enum status status = root_path(files, lost->report.is_spare, root, err);

    name_report(&lost->report);
    if (status == STATUS_OK) {
        status = files_path(wal_dir, files->data_dir, "pg_wal", err);
    }
    if (status == STATUS_OK) {
        status = files_path(lost->dir, root, lost->report.name, err);
    }
    return status == STATUS_OK ? files_path(lost->list, lost->dir, LIST_NAME, err) : status;
}

static enum status begin(const struct files *files, struct files_lost *lost, struct err *err)
{
    char root[FILES_PATH_SIZE];
    char wal_dir[FILES_PATH_SIZE];
    enum status status = set_paths(files, lost, root, wal_dir, err);

    if (status == STATUS_OK && !file_exists(root)) {
        status = files_make_private_dir(files, root, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = find_first(wal_dir, lost, err);
    if (status == STATUS_OK) {
        status = file_remove_tree(lost->dir, err); /* Tried before, in the same second. */
    }
    if (status == STATUS_OK) {
        status = file_make_dirs(lost->dir, 0700, err);
    }
    if (status == STATUS_OK) {
        status = copy_wal(wal_dir, lost, err);
    }
    /* pg_waldump would not say that it cannot write its list. */
    if (status == STATUS_OK && !lost->report.is_spare && files_lacks_room(lost->dir, LIST_BYTES)) {
        (void)rmdir(lost->dir); /* It stays if it has a copy of the WAL. */
        status = ERR(err, FULL, "not enough disk space in \"%s\" for a report", lost->dir);
    }
    files_act_end(files);
    return status;
}

/* The parent of the data directory often belongs to root, and a volume may be full or read-only. */
enum status files_begin_lost(const struct files *files, struct files_lost *lost, struct err *err)
{
    const enum status status = begin(files, lost, err);

    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        return status;
    }
    log_warning(
        "%s; writing the report to \"%s\" instead, without WAL", err->text, files->spare_lost_dir);
    lost->report.is_spare = true;
    lost->keep_bytes = 0; /* WAL must not fill the disk of the Raft store. */
    return begin(files, lost, err);
}

static void cut_list(FILE *lines, long size, const char *path)
{
    if (ftruncate(fileno(lines), size) == -1 || fseek(lines, size, SEEK_SET) == -1 ||
        fputs(
            "The list is too long, and ends here. The report counts all transactions.\n", lines) ==
            EOF ||
        fflush(lines) == EOF) {
        log_warning("could not truncate \"%s\": %s", path, strerror(errno));
    }
}

static enum status count_transactions(struct files_lost *lost, struct err *err)
{
    FILE *lines = fopen(lost->list, "r+e");
    long read_bytes = 0;
    long kept_bytes = 0;
    ssize_t length;
    struct lost_own own = {0};
    char *line = NULL;
    size_t size = 0;

    if (lines == NULL) {
        return files_sys_err(err, "open", lost->list);
    }
    while ((length = getline(&line, &size, lines)) != -1) {
        lost_count_line(&lost->report, &own, line);
        read_bytes += length;
        kept_bytes = read_bytes <= LIST_BYTES_MAX ? read_bytes : kept_bytes;
    }
    free(line);
    if (kept_bytes < read_bytes) {
        cut_list(lines, kept_bytes, lost->list);
    }
    /* pg_waldump does not sync its list, and the WAL may be gone soon. The count is still good. */
    if (fsync(fileno(lines)) == -1) {
        log_warning("could not sync \"%s\": %s", lost->list, strerror(errno));
    }
    (void)fclose(lines);
    return STATUS_OK;
}

static enum status remove_oldest(const char *root, struct err *err)
{
    struct dirent **names = NULL;
    const int count = scandir(root, &names, is_report, alphasort);
    enum status status = STATUS_OK;

    for (int i = 0; i < count - PG_LOST_MAX && status == STATUS_OK; i++) {
        char dir[FILES_PATH_SIZE];

        status = files_path(dir, root, names[i]->d_name, err);
        if (status == STATUS_OK) {
            log_warning("removing \"%s\", because only %d reports are kept", dir, PG_LOST_MAX);
            status = file_remove_tree(dir, err);
        }
    }
    free_names(names, count);
    return status;
}

static enum status write_report(const struct files_lost *lost, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char text[LOST_REPORT_SIZE];
    const enum status status = files_path(path, lost->dir, REPORT_NAME, err);

    lost_print(&lost->report, text);
    return status == STATUS_OK ? file_replace(path, text, strlen(text), 0600, err) : status;
}

enum status files_finish_lost(const struct files *files, struct files_lost *lost, struct err *err)
{
    char root[FILES_PATH_SIZE];
    enum status status = root_path(files, lost->report.is_spare, root, err);
    struct err why;

    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = count_transactions(lost, err);
    /* Older copies give way only to one that may have commits. */
    if ((lost->is_unlisted || lost->report.transactions > 0) && count_segments(lost->dir) > 0 &&
        make_room(root, lost->keep_bytes / lost->shape.segment_bytes, &why) != STATUS_OK) {
        log_warning("%s", why.text);
    }
    if (status == STATUS_OK && lost->is_unlisted && lost->report.transactions == 0) {
        status = ERR(err, IO, "pg_waldump failed; a copy of the WAL may be in \"%s\"", lost->dir);
    }
    if (status == STATUS_OK) {
        status = lost->report.transactions > 0 ? write_report(lost, err)
                                               : file_remove_tree(lost->dir, err);
    }
    if (status == STATUS_OK) {
        status = remove_oldest(root, err);
    }
    files_act_end(files);
    return status;
}

/* --- All reports. --- */

static bool read_report(const char *root, const char *name, struct pg_lost_wal *report)
{
    char text[LOST_REPORT_SIZE];
    char dir[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    struct err err;

    if (files_path(dir, root, name, &err) != STATUS_OK ||
        files_path(path, dir, REPORT_NAME, &err) != STATUS_OK ||
        file_read(path, text, sizeof text, NULL, &err) != STATUS_OK || !lost_parse(text, report)) {
        return false;
    }
    text_copy_cut(report->name, sizeof report->name, name);
    report->wal_kept = count_segments(dir) > 0;
    return true;
}

static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.' ? 1 : 0;
}

/* The newest ones. Returns their number. */
static uint32_t list_in(
    const struct files *files, bool is_spare, struct pg_lost_wal reports[PG_LOST_MAX])
{
    struct dirent **names = NULL;
    char root[FILES_PATH_SIZE];
    uint32_t found = 0;
    struct err err;
    int count;

    if (root_path(files, is_spare, root, &err) != STATUS_OK) {
        return 0;
    }
    files_act_begin(files);
    count = scandir(root, &names, is_visible, alphasort);
    for (int i = count - 1; i >= 0 && found < PG_LOST_MAX; i--) {
        if (read_report(root, names[i]->d_name, &reports[found])) {
            reports[found++].is_spare = is_spare;
        }
    }
    free_names(names, count);
    files_act_end(files);
    return found;
}

static int newest_first(const void *a, const void *b)
{
    return strcmp(((const struct pg_lost_wal *)b)->name, ((const struct pg_lost_wal *)a)->name);
}

uint32_t files_list_lost(const struct files *files, struct pg_lost_wal reports[PG_LOST_MAX])
{
    struct pg_lost_wal all[2 * PG_LOST_MAX];
    uint32_t count = list_in(files, false, all);

    count += list_in(files, true, &all[count]);
    qsort(all, count, sizeof all[0], newest_first);
    count = count < PG_LOST_MAX ? count : PG_LOST_MAX;
    memcpy(reports, all, count * sizeof all[0]);
    return count;
}
