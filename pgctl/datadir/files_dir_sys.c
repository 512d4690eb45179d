/*
 * The data directory as a directory: synced and cleaned after a copy, searched for WAL.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"
#include "pgfiles/wal_page.h"

static bool is_dot(const char *name)
{
    return text_equal(name, ".") || text_equal(name, "..");
}

enum status files_each(
    const char *dir_path, files_visitor *visit, const void *context, struct err *err)
{
    enum status status = STATUS_OK;
    const struct dirent *entry;
    DIR *dir = opendir(dir_path);

    if (dir == NULL) {
        return errno == ENOENT ? STATUS_OK : files_sys_err(err, "open directory", dir_path);
    }
    while (status == STATUS_OK) {
        char path[FILES_PATH_SIZE];

        entry = file_next_entry(dir);
        if (entry == NULL) {
            status = errno == 0 ? STATUS_OK : files_sys_err(err, "read directory", dir_path);
            break;
        }
        if (is_dot(entry->d_name)) {
            continue;
        }
        status = files_path(path, dir_path, entry->d_name, err);
        if (status == STATUS_OK) {
            status = visit(path, entry->d_name, context, err);
        }
    }
    (void)closedir(dir);
    return status;
}

static enum status remove_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)name;
    (void)context;
    return file_remove_tree(path, err);
}

static enum status sync_file_system(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)context;
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status status = STATUS_OK;

    (void)name;
    if (fd == -1) {
        return errno == ENOENT ? STATUS_OK : files_sys_err(err, "open directory", path);
    }
    if (syncfs(fd) == -1) {
        status = files_sys_err(err, "sync the file system of", path);
    }
    (void)close(fd);
    return status;
}

enum status files_sync_volume(const char *dir, struct err *err)
{
    return sync_file_system(dir, "", NULL, err);
}

static enum status sync_all(const struct files *files, struct err *err)
{
    static const char *const elsewhere[] = {"", "pg_wal"};
    char path[FILES_PATH_SIZE];
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(elsewhere) && status == STATUS_OK; i++) {
        status = files_path(path, files->data_dir, elsewhere[i], err);
        if (status == STATUS_OK) {
            status = sync_file_system(path, elsewhere[i], NULL, err);
        }
    }
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, "pg_tblspc", err);
    }
    return status == STATUS_OK ? files_each(path, sync_file_system, NULL, err) : status;
}

enum status files_sync(const struct files *files, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = sync_all(files, err);
    files_act_end(files);
    return status;
}

bool files_syncfs_reports(void)
{
    struct utsname kernel;

    return uname(&kernel) == 0 && strverscmp(kernel.release, "5.8") >= 0;
}

/* With unix_socket_directories = '.' the lock of a socket is a file like any other. */
static enum status remove_socket(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)context;
    return text_starts_with(name, ".s.PGSQL.") ? file_remove(path, err) : STATUS_OK;
}

enum status files_clean_copied(const struct files *files, struct err *err)
{
    char conf_copy[112];
    const char *const names[] = {"promote", "recovery.signal", "backup_label.old", conf_copy};
    char path[FILES_PATH_SIZE];
    enum status status;

    /* With the paths and sizes of another node. */
    (void)snprintf(conf_copy, sizeof conf_copy, "%s.conf.backup", files->base_name);
    files_act_begin(files);
    status = files_path(path, files->data_dir, "pg_replslot", err);
    if (status == STATUS_OK) {
        status = files_each(path, remove_entry, NULL, err);
    }
    if (status == STATUS_OK) {
        status = files_each(files->data_dir, remove_socket, NULL, err);
    }
    for (size_t i = 0; i < ARRAY_SIZE(names) && status == STATUS_OK; i++) {
        status = files_path(path, files->data_dir, names[i], err);
        if (status == STATUS_OK) {
            status = file_remove(path, err);
        }
    }
    files_act_end(files);
    return status;
}

/*
 * Is there WAL at `lsn`, where a page begins? A segment that was made beforehand is all zeroes, and
 * one that was recycled still has the place of its old name.
 */
static bool has_page(int dir_fd, const char *name, struct wal_shape shape, uint64_t lsn)
{
    uint8_t header[WAL_PAGE_HEADER_BYTES];
    const int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);
    const ssize_t length =
        fd == -1 ? -1 : pread(fd, header, sizeof header, (off_t)(lsn % shape.segment_bytes));

    if (fd != -1) {
        (void)close(fd);
    }
    return length > 0 && wal_page_was_begun(header, (size_t)length, lsn);
}

/* The history of a timeline, in a heap block; NULL if it is not known here. */
static char *read_history(const char *wal_dir, uint32_t timeline)
{
    char path[FILES_PATH_SIZE + 24];
    char *history = NULL;
    struct err err;

    path_print(path, sizeof path, "%s/%08" PRIX32 ".history", wal_dir, timeline);
    return file_read_alloc(path, HISTORY_BYTES_MAX, &history, NULL, &err) == STATUS_OK ? history
                                                                                       : NULL;
}

/* Where a timeline begins. 0 for the first one, and if its history is not known here. */
static uint64_t find_begin(const char *wal_dir, uint32_t timeline)
{
    char *history = read_history(wal_dir, timeline);
    const uint64_t lsn = history != NULL ? history_begin(history) : 0;

    free(history);
    return lsn;
}

/*
 * A timeline begins within a segment, and this segment repeats what the timeline before had in it.
 * A WAL receiver gets it from its first byte. If it was killed before it came to the page on which
 * the timeline begins, there is nothing of this timeline in the segment.
 */
static bool is_cut_short(
    int dir_fd, const char *name, struct wal_shape shape, uint64_t lsn, uint64_t begin)
{
    return begin >= lsn && begin - lsn < shape.segment_bytes &&
           !has_page(dir_fd, name, shape, begin - begin % shape.page_bytes);
}

/* Finds where a timeline begins that continues these files. False if it does not. */
static bool goes_on(
    const char *wal_dir, const struct controldata *control, uint32_t timeline, uint64_t *begin)
{
    /* PostgreSQL replays no timeline without its history file either. */
    char *history = read_history(wal_dir, timeline);
    const bool continues = history != NULL && history_continues_files(control, timeline, history);

    *begin = continues ? history_begin(history) : 0;
    free(history);
    return continues;
}

/*
 * A newer timeline that continues these files makes the older ones uninteresting. The first segment
 * of it begins before the timeline does, and repeats WAL of the older one.
 */
static bool find_start(
    DIR *dir, const char *path, const struct controldata *control, struct wal_shape shape,
    struct files_wal *wal)
{
    const struct dirent *entry;
    uint64_t least = 0; /* Where the timeline begins. */

    while ((entry = file_next_entry(dir)) != NULL) {
        uint32_t timeline = 0;
        uint64_t lsn = 0;

        if (!wal_segment_parse(entry->d_name, shape, &timeline, &lsn) || timeline < wal->timeline ||
            !has_page(dirfd(dir), entry->d_name, shape, lsn)) {
            continue;
        }
        if (timeline > wal->timeline) {
            uint64_t begin = 0;

            if (!goes_on(path, control, timeline, &begin) || lsn + shape.segment_bytes <= begin ||
                is_cut_short(dirfd(dir), entry->d_name, shape, lsn, begin)) {
                continue;
            }
            *wal = (struct files_wal){.timeline = timeline, .start_lsn = lsn};
            least = begin;
        } else if (lsn < wal->start_lsn && lsn + shape.segment_bytes > least) {
            wal->start_lsn = lsn;
        }
    }
    return errno == 0;
}

/* Those without WAL count here: at the first of them a reader sees that WAL has ended. */
static bool find_end(DIR *dir, struct wal_shape shape, struct files_wal *wal)
{
    const uint64_t first_lsn = wal->start_lsn - wal->start_lsn % shape.segment_bytes;
    const struct dirent *entry;
    uint64_t found_bytes = 0;

    while ((entry = file_next_entry(dir)) != NULL) {
        uint32_t timeline = 0;
        uint64_t lsn = 0;

        if (wal_segment_parse(entry->d_name, shape, &timeline, &lsn) && timeline == wal->timeline) {
            wal->end_lsn = u64_max(wal->end_lsn, lsn + shape.segment_bytes);
            found_bytes += lsn >= first_lsn ? shape.segment_bytes : 0;
        }
    }
    wal->is_whole = first_lsn + found_bytes == wal->end_lsn;
    return errno == 0;
}

static enum status find_wal(
    const char *path, const struct controldata *control, struct files_wal *wal, struct err *err)
{
    const struct wal_shape shape = {
        .segment_bytes = control->segment_bytes, .page_bytes = control->page_bytes};
    enum status status = STATUS_OK;
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return files_sys_err(err, "open directory", path);
    }
    if (!find_start(dir, path, control, shape, wal)) {
        status = files_sys_err(err, "read directory", path);
    }
    rewinddir(dir);
    if (status == STATUS_OK && !find_end(dir, shape, wal)) {
        status = files_sys_err(err, "read directory", path);
    }
    (void)closedir(dir);
    if (status == STATUS_OK && wal->end_lsn == 0) {
        status = ERR(err, NOT_FOUND, "there is no WAL in \"%s\"", path);
    }
    return status;
}

enum status files_find_wal(
    const struct files *files, const struct controldata *control, struct files_wal *wal,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_wal", err);

    *wal = (struct files_wal){.timeline = control->timeline, .start_lsn = control->redo_lsn};
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = find_wal(path, control, wal, err);
    files_act_end(files);
    return status;
}

struct aside {
    struct wal_shape shape;
    const char *wal_dir;
    uint32_t own;
    uint32_t *count;
};

static bool lacks_history(const char *wal_dir, uint32_t timeline)
{
    char path[FILES_PATH_SIZE + 24];

    path_print(path, sizeof path, "%s/%08" PRIX32 ".history", wal_dir, timeline);
    return access(path, F_OK) == -1 && errno == ENOENT;
}

static enum status set_aside(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct aside *aside = context;
    char to[FILES_PATH_SIZE + 16];
    uint32_t timeline = 0;
    uint64_t lsn = 0;
    uint64_t begin;

    if (!wal_segment_parse(name, aside->shape, &timeline, &lsn)) {
        return STATUS_OK;
    }
    begin = find_begin(aside->wal_dir, timeline);
    if (!is_cut_short(AT_FDCWD, path, aside->shape, lsn, begin) &&
        !(timeline > aside->own && lacks_history(aside->wal_dir, timeline))) {
        return STATUS_OK;
    }
    (void)snprintf(to, sizeof to, "%s.partial", path);
    if (rename(path, to) == -1) {
        return files_sys_err(err, "rename", path);
    }
    ++*aside->count;
    return STATUS_OK;
}

enum status files_set_aside_wal(
    const struct files *files, struct wal_shape shape, uint32_t own, uint32_t *count,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    const struct aside aside = {.shape = shape, .wal_dir = path, .own = own, .count = count};
    enum status status = files_path(path, files->data_dir, "pg_wal", err);

    *count = 0;
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = files_each(path, set_aside, &aside, err);
    files_act_end(files);
    return status;
}

static enum status read_bytes(const char *path, off_t offset, uint32_t *bytes, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got;

    if (fd == -1) {
        return files_sys_err(err, "open", path);
    }
    got = pread(fd, bytes, sizeof *bytes, offset);
    (void)close(fd);
    if (got == -1) {
        return files_sys_err(err, "read", path);
    }
    if (got != sizeof *bytes || *bytes < WAL_RECORD_BYTES_MIN || *bytes > WAL_RECORD_BYTES_MAX) {
        return ERR(
            err, CORRUPT, "there is no record at byte %lld of \"%s\"", (long long)offset, path);
    }
    return STATUS_OK;
}

enum status files_read_record_bytes(
    const struct files *files, struct pg_position at, struct wal_shape shape, uint32_t *bytes,
    struct err *err)
{
    char segment[WAL_SEGMENT_NAME_SIZE];
    char name[WAL_SEGMENT_NAME_SIZE + 8];
    char path[FILES_PATH_SIZE];
    enum status status;

    wal_segment_print(at.timeline, at.lsn, shape, segment);
    (void)snprintf(name, sizeof name, "pg_wal/%s", segment);
    status = files_path(path, files->data_dir, name, err);
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = read_bytes(path, (off_t)(at.lsn % shape.segment_bytes), bytes, err);
    files_act_end(files);
    return status;
}
