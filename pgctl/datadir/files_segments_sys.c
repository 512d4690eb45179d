/*
 * PostgreSQL may rename or remove any of these files meanwhile, so one that is gone is no error.
 */
#include "pgctl/datadir/files_segments_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "pgctl/datadir/files_impl_sys.h"

#define SEGMENT_DIR "pg_wal"
#define STATUS_DIR  "pg_wal/archive_status"
#define GROWTH      1024 /* The list grows by this many items. */

static enum status find_path(
    const struct files *files, const char *dir, const char *name, const char *suffix,
    char path[FILES_PATH_SIZE], struct err *err)
{
    char below[64];

    path_print(below, sizeof below, "%s/%s%s", dir, name, suffix);
    return files_path(path, files->data_dir, below, err);
}

struct listing {
    const struct files *files;
    struct wal_shape shape;
    struct files_segments **segments;
};

static enum status add_segment(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct listing *listing = context;
    struct files_segments *segments = *listing->segments;
    char ready[FILES_PATH_SIZE];
    struct pg_position begin;

    (void)path;
    if (strlen(name) != WAL_SEGMENT_NAME_SIZE - 1 ||
        !wal_segment_parse(name, listing->shape, &begin.timeline, &begin.lsn)) {
        return STATUS_OK;
    }
    if (find_path(listing->files, STATUS_DIR, name, ".ready", ready, err) != STATUS_OK) {
        return err->status;
    }
    if (segments->count % GROWTH == 0) {
        segments = realloc(
            segments, sizeof *segments + (segments->count + GROWTH) * sizeof *segments->items);
        ASSERT(segments != NULL);
        *listing->segments = segments;
    }
    segments->items[segments->count++] = (struct files_segment){begin, file_exists(ready)};
    return STATUS_OK;
}

static int compare_segments(const void *one, const void *other)
{
    const struct files_segment *a = one;
    const struct files_segment *b = other;

    return (a->begin.lsn > b->begin.lsn) - (a->begin.lsn < b->begin.lsn);
}

enum status files_list_segments(
    const struct files *files, struct wal_shape shape, struct files_segments **segments,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    struct statvfs volume;
    enum status status;

    *segments = calloc(1, sizeof **segments);
    ASSERT(*segments != NULL);
    if (files_path(path, files->data_dir, SEGMENT_DIR, err) != STATUS_OK) {
        return err->status;
    }
    files_act_begin(files);
    if (statvfs(path, &volume) == 0) {
        (*segments)->total_bytes = (uint64_t)volume.f_blocks * volume.f_frsize;
        (*segments)->free_bytes = (uint64_t)volume.f_bavail * volume.f_frsize;
        status = files_each(path, add_segment, &(struct listing){files, shape, segments}, err);
    } else {
        status = files_sys_err(err, "measure", path);
    }
    files_act_end(files);
    qsort((*segments)->items, (*segments)->count, sizeof *(*segments)->items, compare_segments);
    return status;
}

enum status files_release_segment(const struct files *files, const char *name, struct err *err)
{
    char ready[FILES_PATH_SIZE];
    char done[FILES_PATH_SIZE];
    enum status status = STATUS_OK;

    if (find_path(files, STATUS_DIR, name, ".ready", ready, err) != STATUS_OK ||
        find_path(files, STATUS_DIR, name, ".done", done, err) != STATUS_OK) {
        return err->status;
    }
    files_act_begin(files);
    if (rename(ready, done) != 0) {
        status = errno == ENOENT ? STATUS_NOT_FOUND : files_sys_err(err, "rename", ready);
    }
    files_act_end(files);
    return status;
}

static enum status remove_with_marks(const struct files *files, const char *name, struct err *err)
{
    static const struct {
        const char *dir;
        const char *suffix;
    } parts[] = {
        {SEGMENT_DIR, ""      },
        {STATUS_DIR,  ".ready"},
        {STATUS_DIR,  ".done" }
    };
    char path[FILES_PATH_SIZE];

    if (files_path(path, files->data_dir, "backup_label", err) != STATUS_OK) {
        return err->status;
    }
    if (file_exists(path)) {
        return ERR(err, REFUSED, "the recovery of a backup may need %s", name);
    }
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        if (find_path(files, parts[i].dir, name, parts[i].suffix, path, err) != STATUS_OK) {
            return err->status;
        }
        if (unlink(path) != 0 && errno != ENOENT) {
            return files_sys_err(err, "remove", path);
        }
    }
    return STATUS_OK;
}

enum status files_remove_segment(const struct files *files, const char *name, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = remove_with_marks(files, name, err);
    files_act_end(files);
    return status;
}
