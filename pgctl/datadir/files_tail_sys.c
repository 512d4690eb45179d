/*
 * Pieces of WAL: read from the segments of a primary that has died, and written into those of a
 * standby that runs. And the end of the last whole record, if the segments end inside the next one.
 * And segments that PostgreSQL could not use as they are.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/path.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"

/* PostgreSQL removes files with such a name when it starts after a crash. */
#define NEW_SEGMENT "pg_wal/xlogtemp.pgbaton"

static enum status find_segment(
    const struct files *files, const struct files_piece *piece, char path[FILES_PATH_SIZE],
    struct err *err)
{
    char segment[WAL_SEGMENT_NAME_SIZE];
    char name[WAL_SEGMENT_NAME_SIZE + 8];

    ASSERT(
        piece->at.lsn % piece->shape.segment_bytes + piece->size_bytes <=
        piece->shape.segment_bytes);
    wal_segment_print(piece->at.timeline, piece->at.lsn, piece->shape, segment);
    (void)snprintf(name, sizeof name, "pg_wal/%s", segment);
    return files_path(path, files->data_dir, name, err);
}

enum transfer {
    TRANSFER_PEEK, /* Only this one does not sync the segment. */
    TRANSFER_READ,
    TRANSFER_WRITE,
};

/* Reads or writes the whole piece. */
static enum status transfer(
    const char *path, const struct files_piece *piece, uint8_t *wal, enum transfer how,
    struct err *err)
{
    const bool writes = how == TRANSFER_WRITE;
    const off_t offset = (off_t)(piece->at.lsn % piece->shape.segment_bytes);
    const int fd = open(path, (writes ? O_WRONLY : O_RDONLY) | O_CLOEXEC);
    enum status status = STATUS_OK;
    ssize_t count;

    if (fd == -1) {
        return files_sys_err(err, "open", path);
    }
    errno = writes ? ENOSPC : ENODATA; /* If it is only a part, nothing else says why. */
    count = writes ? pwrite(fd, wal, piece->size_bytes, offset)
                   : pread(fd, wal, piece->size_bytes, offset);
    if (count != (ssize_t)piece->size_bytes) {
        status = files_sys_err(err, writes ? "write" : "read", path);
    } else if (how != TRANSFER_PEEK && fdatasync(fd) == -1) {
        status = files_sys_err(err, "sync", path);
    }
    (void)close(fd); /* What was written is synced, or has failed already. */
    return status;
}

enum status files_read_piece(
    const struct files *files, const struct files_piece *piece, uint8_t *wal, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = find_segment(files, piece, path, err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = transfer(path, piece, wal, TRANSFER_READ, err);
        files_act_end(files);
    }
    return status;
}

/* The segment with a fork has the name of the later timeline, and its WAL behind the fork. */
static void follow_history(const char *history, uint32_t newest, struct files_piece *piece)
{
    struct pg_position fork;

    for (const char *line = history; history_next_end(&line, &fork);) {
        if (fork.timeline == piece->at.timeline) {
            piece->size_bytes =
                (uint32_t)u64_min(piece->size_bytes, fork.lsn - u64_min(fork.lsn, piece->at.lsn));
            piece->at.timeline = wal_history_timeline(
                history, piece->at.lsn | (piece->shape.segment_bytes - 1), newest);
            return;
        }
    }
}

enum status files_peek_piece(
    const struct files *files, struct files_piece piece, uint32_t newest, uint8_t *wal,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *history = NULL;
    enum status status =
        newest > piece.at.timeline ? files_read_history(files, newest, &history, err) : STATUS_OK;

    if (status == STATUS_OK && history != NULL) {
        follow_history(history, newest, &piece);
    }
    free(history);
    status = status != STATUS_OK ? status : find_segment(files, &piece, path, err);
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = transfer(path, &piece, wal, TRANSFER_PEEK, err);
        files_act_end(files);
    }
    return status;
}

/* A segment has its whole size from the moment at which it has its name. PostgreSQL may give this
 * name to an old segment at any time, and then that one stays. */
static enum status make_segment(
    const struct files *files, const char *path, uint32_t segment_bytes, struct err *err)
{
    char made[FILES_PATH_SIZE];
    enum status status = files_path(made, files->data_dir, NEW_SEGMENT, err);
    int fd;

    if (status == STATUS_OK) {
        status = file_remove(made, err); /* One that was left may be a link to a segment. */
    }
    if (status != STATUS_OK) {
        return status;
    }
    fd = open(made, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, files_mode_at(made));
    if (fd == -1) {
        return files_sys_err(err, "create", made);
    }
    errno = posix_fallocate(fd, 0, segment_bytes);
    if (errno != 0 || fsync(fd) == -1 || (link(made, path) == -1 && errno != EEXIST)) {
        status = files_sys_err(err, "make", path);
    }
    (void)close(fd);    /* It is synced, or has failed already. */
    (void)unlink(made); /* If it stays, the next time removes it. */
    return status == STATUS_OK ? file_sync_parent(path, err) : status;
}

enum status files_write_piece(
    const struct files *files, const struct files_piece *piece, uint8_t *wal, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = find_segment(files, piece, path, err);

    files_act_begin(files);
    if (status == STATUS_OK && !file_exists(path)) {
        status = make_segment(files, path, piece->shape.segment_bytes, err);
    }
    if (status == STATUS_OK) {
        status = transfer(path, piece, wal, TRANSFER_WRITE, err);
    }
    files_act_end(files);
    return status;
}

static bool has_segment(const struct files *files, const struct files_piece *piece)
{
    char path[FILES_PATH_SIZE];
    struct err err;
    bool exists;

    files_act_begin(files);
    exists = find_segment(files, piece, path, &err) == STATUS_OK && file_exists(path);
    files_act_end(files);
    return exists;
}

/* An archive may have the segment as it was, and would refuse this one for ever. */
static enum status end_segment(
    const struct files *files, const struct files_piece *fork, struct err *err)
{
    uint8_t no_length[sizeof(uint32_t)] = {0};
    char name[WAL_SEGMENT_NAME_SIZE];
    enum status status;

    ASSERT(fork->size_bytes == sizeof no_length);
    wal_segment_print(fork->at.timeline, fork->at.lsn, fork->shape, name);
    status = files_mark_archived(files, name, err);
    return status == STATUS_OK ? files_write_piece(files, fork, no_length, err) : status;
}

enum status files_end_at_forks(
    const struct files *files, struct wal_shape shape, uint32_t timeline, struct err *err)
{
    struct files_piece fork = {.shape = shape, .size_bytes = sizeof(uint32_t)};
    char *history = NULL;
    enum status status = files_read_history(files, timeline, &history, err);
    const char *rest = history;

    while (status == STATUS_OK && history_next_end(&rest, &fork.at)) {
        const char *later = rest;
        struct files_piece next = fork;

        next.at.timeline = history_next_end(&later, &next.at) ? next.at.timeline : timeline;
        next.at.lsn = fork.at.lsn;
        /* No record begins at an odd position, and a piece there could cross the segment's end. */
        if (fork.at.lsn % fork.size_bytes == 0 && has_segment(files, &fork) &&
            !has_segment(files, &next)) {
            status = end_segment(files, &fork, err);
        }
    }
    free(history);
    return status;
}

static enum status pad(const char *path, const char *name, const void *context, struct err *err)
{
    const struct wal_shape *shape = context;
    enum status status = STATUS_OK;
    uint32_t timeline = 0;
    struct stat about;
    int fd;

    if (!wal_segment_timeline(name, &timeline) || stat(path, &about) == -1 ||
        about.st_size >= (off_t)shape->segment_bytes) {
        return STATUS_OK;
    }
    log_warning("\"%s\" is too short for a WAL segment, and is padded with zeroes", path);
    fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd == -1) {
        return files_sys_err(err, "open", path);
    }
    errno = posix_fallocate(fd, 0, shape->segment_bytes);
    if (errno != 0 || fsync(fd) == -1) {
        status = files_sys_err(err, "fill", path);
    }
    (void)close(fd); /* It is synced, or has failed already. */
    return status;
}

void files_pad_wal(const struct files *files, struct wal_shape shape)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    files_act_begin(files);
    if (files_path(path, files->data_dir, "pg_wal", &err) != STATUS_OK ||
        files_each(path, pad, &shape, &err) != STATUS_OK) {
        log_warning("%s", err.text);
    }
    files_act_end(files);
}

/* The mark comes first: the archive must never get a part under the name of the whole. */
static enum status copy_partial(
    const struct files *files, const struct files_piece *piece, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char other[FILES_PATH_SIZE + 32];
    char made[FILES_PATH_SIZE];
    enum status status = find_segment(files, piece, path, err);

    (void)snprintf(other, sizeof other, "%s.partial", path);
    if (status != STATUS_OK || file_exists(path) || !file_exists(other)) {
        return status;
    }
    status = files_path(made, files->data_dir, NEW_SEGMENT, err);
    if (status == STATUS_OK) {
        status = file_remove(made, err);
    }
    if (status == STATUS_OK) {
        status = files_copy(other, made, err);
    }
    path_print(
        other, sizeof other, "%s/pg_wal/archive_status%s.done", files->data_dir,
        strrchr(path, '/'));
    if (status == STATUS_OK) {
        status = file_replace(other, "", 0, files_mode_at(other), err);
    }
    if (status == STATUS_OK) {
        status = file_rename(made, path, err);
    }
    (void)unlink(made); /* A part must not fill the disk. If it stays, the next time removes it. */
    return status;
}

enum status files_restore_partial(
    const struct files *files, uint32_t own, struct wal_shape shape, struct err *err)
{
    struct files_piece piece = {.shape = shape};
    char *history = NULL;
    enum status status = files_read_history(files, own, &history, err);

    if (status == STATUS_OK && history_ends_briefly(history, shape.segment_bytes, &piece.at)) {
        files_act_begin(files);
        status = copy_partial(files, &piece, err);
        files_act_end(files);
    }
    free(history);
    return status;
}

enum status files_find_whole_end(
    const struct files *files, struct pg_position limit, struct wal_shape shape, uint64_t start_lsn,
    uint64_t *end_lsn, struct err *err)
{
    struct files_piece piece = {.at = limit, .shape = shape, .size_bytes = shape.page_bytes};
    uint8_t *page = malloc(shape.page_bytes);
    char path[FILES_PATH_SIZE];
    enum status status = STATUS_OK;

    ASSERT(page != NULL && limit.lsn % shape.page_bytes == 0);
    files_act_begin(files);
    do {
        if (piece.at.lsn <= start_lsn) {
            status = ERR(err, NOT_FOUND, "there is no complete record in the WAL");
            break;
        }
        piece.at.lsn -= shape.page_bytes;
        status = find_segment(files, &piece, path, err);
        if (status == STATUS_OK) {
            status = transfer(path, &piece, page, TRANSFER_PEEK, err);
        }
    } while (status == STATUS_OK &&
             !wal_page_find_end(page, piece.at.lsn, shape, limit.lsn, end_lsn));
    files_act_end(files);
    free(page);
    return status;
}

bool files_end_in_shutdown(
    const struct files *files, struct pg_position end, struct wal_shape shape)
{
    struct files_piece piece = {.at = end, .shape = shape, .size_bytes = shape.page_bytes};
    uint8_t *pages;
    struct err err;
    bool is_shutdown;

    if (shape.page_bytes == 0 || end.lsn <= shape.page_bytes || end.lsn % sizeof(uint64_t) != 0) {
        return false;
    }
    pages = calloc(2, shape.page_bytes);
    ASSERT(pages != NULL);
    for (size_t i = 0; i < 2; i++) {
        piece.at.lsn = ((end.lsn - 1) / shape.page_bytes - 1 + i) * shape.page_bytes;
        if (files_read_piece(files, &piece, &pages[i * shape.page_bytes], &err) != STATUS_OK) {
            log_warning("could not read a page at the end of the WAL: %s", err.text);
        }
    }
    is_shutdown = wal_ends_in_shutdown(pages, shape, end.lsn);
    free(pages);
    return is_shutdown;
}
