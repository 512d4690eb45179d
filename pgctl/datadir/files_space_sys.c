#include "pgctl/datadir/files_space_sys.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/file_sys.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgfiles/conf_line.h"

#define CLONE_SEGMENTS 4 /* The WAL that comes with a clone, and that its first start needs. */
#define VOLUMES_MAX    (FILES_TABLESPACES_MAX + 2)
#define INCLUDES_DEEP  10 /* PostgreSQL's limit. */
#define CONF_BYTES_MAX ((size_t)16 << 20)

/* --- Volumes that are low. --- */

struct low_search {
    files_volume_judge *is_low;
    bool *has_one;
};

static enum status judge_volume(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct low_search *search = context;
    struct statvfs volume;

    (void)name;
    (void)err;
    if (statvfs(path, &volume) == 0) {
        *search->has_one |= search->is_low(
            (uint64_t)volume.f_bavail * volume.f_frsize,
            (uint64_t)(volume.f_blocks - volume.f_bfree + volume.f_bavail) * volume.f_frsize);
    }
    return STATUS_OK;
}

bool files_has_low_volume(const struct files *files, files_volume_judge *is_low)
{
    bool has_one = false;
    const struct low_search search = {.is_low = is_low, .has_one = &has_one};
    char path[FILES_PATH_SIZE];
    struct err err;
    enum status status;

    files_act_begin(files);
    (void)judge_volume(files->data_dir, "", &search, &err);
    path_print(path, sizeof path, "%s/pg_wal", files->data_dir);
    (void)judge_volume(path, "", &search, &err);
    path_print(path, sizeof path, "%s/pg_tblspc", files->data_dir);
    status = files_each(path, judge_volume, &search, &err);
    files_act_end(files);
    (void)status; /* Other checks report a data directory that cannot be read. */
    return has_one;
}

/* --- Sizes. --- */

struct volume {
    dev_t device;
    uint64_t room_bytes; /* Its free space, and what a clone would delete there. */
    bool has_tablespace;
};

struct survey {
    struct pg_space *space;
    uint64_t segment_bytes;
    char version_dir[24]; /* "PG_15_": a tablespace may also hold the files of other versions. */
    uint32_t volume_count;
    struct volume volumes[VOLUMES_MAX]; /* The first one has the data directory. */
};

/* Adds files that a clone would delete to the room of their volume. */
static enum status add_room(
    struct survey *survey, const char *path, uint64_t bytes, struct volume **found, struct err *err)
{
    struct stat info;
    uint32_t at = 0;

    if (stat(path, &info) != 0) {
        return files_sys_err(err, "stat", path);
    }
    while (at < survey->volume_count && survey->volumes[at].device != info.st_dev) {
        at++;
    }
    if (at == VOLUMES_MAX) {
        return ERR(err, REFUSED, "the tablespaces are on more than %d volumes", VOLUMES_MAX);
    }
    if (at == survey->volume_count) {
        survey->volumes[survey->volume_count++] =
            (struct volume){.device = info.st_dev, .room_bytes = files_free_bytes(path)};
    }
    survey->volumes[at].room_bytes += bytes;
    *found = &survey->volumes[at];
    return STATUS_OK;
}

/* `*tables_bytes` leaves out the temporary files, as a clone does. */
static enum status measure_tables(
    struct survey *survey, const char *dir, uint64_t *tables_bytes, struct volume **volume,
    struct err *err)
{
    uint64_t *sizes = survey->space->sizes.bytes;
    const uint64_t bytes = files_measure_tree(dir);
    char temporary[FILES_PATH_SIZE];
    uint64_t temporary_bytes;

    path_print(temporary, sizeof temporary, "%s/pgsql_tmp", dir);
    temporary_bytes = u64_min(files_measure_tree(temporary), bytes);
    sizes[SIZE_TEMPORARY] += temporary_bytes;
    sizes[SIZE_TABLES] += bytes - temporary_bytes;
    *tables_bytes += bytes - temporary_bytes;
    return add_room(survey, dir, bytes, volume, err);
}

static enum status visit_version_dir(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct survey *survey = *(struct survey *const *)context;
    struct volume *volume = NULL;
    enum status status = STATUS_OK;

    if (text_starts_with(name, survey->version_dir)) {
        status = measure_tables(survey, path, &survey->space->size.tablespace_bytes, &volume, err);
    }
    if (volume != NULL) {
        volume->has_tablespace = true;
    }
    return status;
}

static enum status visit_tablespace(
    const char *path, const char *name, const void *context, struct err *err)
{
    char real[FILES_PATH_SIZE];

    (void)name;
    files_resolve(path, real);
    return files_each(real, visit_version_dir, context, err);
}

static enum status visit_archive_status(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct survey *survey = *(struct survey *const *)context;

    (void)path;
    (void)err;
    if (text_ends_with(name, ".ready")) {
        survey->space->sizes.bytes[SIZE_QUEUE] += survey->segment_bytes;
    }
    return STATUS_OK;
}

static enum status visit_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct survey *survey = *(struct survey *const *)context;
    struct pg_space *space = survey->space;
    struct volume *volume;
    uint64_t bytes;

    if (text_equal(name, "base") || text_equal(name, "global")) {
        return measure_tables(survey, path, &space->size.data_bytes, &volume, err);
    }
    if (text_equal(name, "pg_tblspc")) {
        return files_each(path, visit_tablespace, context, err);
    }
    bytes = text_equal(name, "pg_wal") ? 0 : files_measure_tree(path);
    space->size.data_bytes += bytes;
    if (text_equal(name, "log") || text_equal(name, "pg_log")) {
        space->sizes.bytes[SIZE_LOGS] += bytes;
    }
    return STATUS_OK;
}

static enum status measure_wal(const struct files *files, struct survey *survey, struct err *err)
{
    const uint64_t needed_bytes = survey->segment_bytes * CLONE_SEGMENTS;
    uint64_t *bytes = &survey->space->sizes.bytes[SIZE_WAL];
    char path[FILES_PATH_SIZE];
    char real[FILES_PATH_SIZE];
    struct volume *volume = NULL;
    enum status status;

    path_print(path, sizeof path, "%s/pg_wal", files->data_dir);
    files_resolve(path, real);
    *bytes = files_measure_tree(real);
    status = add_room(survey, real, *bytes, &volume, err);
    if (volume == NULL) {
        return status;
    }
    if (volume->room_bytes < needed_bytes) {
        survey->volumes[0].room_bytes = 0; /* No clone fits. */
    } else {
        volume->room_bytes -= needed_bytes;
    }
    path_print(path, sizeof path, "%s/archive_status", real);
    return files_each(path, visit_archive_status, &survey, err);
}

static struct pg_clone_room find_room(const struct survey *survey)
{
    struct pg_clone_room room = {
        .data_bytes = survey->volumes[0].room_bytes, .tablespace_bytes = UINT64_MAX};

    for (uint32_t i = 1; i < survey->volume_count; i++) {
        if (survey->volumes[i].has_tablespace) {
            room.tablespace_bytes = u64_min(room.tablespace_bytes, survey->volumes[i].room_bytes);
        }
    }
    room.has_tablespace_beside_data =
        survey->volumes[0].has_tablespace || room.tablespace_bytes == UINT64_MAX;
    return room;
}

enum status files_measure_space(
    const struct files *files, uint64_t segment_bytes, struct pg_space *space, struct err *err)
{
    struct survey whole = {.space = space, .segment_bytes = segment_bytes};
    struct survey *survey = &whole;
    struct volume *volume;
    enum status status;

    space->sizes = (struct sizes){.measured_ms = 0};
    space->size = (struct pg_clone_size){.data_bytes = 0};
    files_act_begin(files);
    text_print(
        survey->version_dir, sizeof survey->version_dir, "PG_%u_",
        (unsigned)files_read_version(files));
    status = add_room(survey, files->data_dir, 0, &volume, err);
    status = status != STATUS_OK ? status : files_each(files->data_dir, visit_entry, &survey, err);
    status = status != STATUS_OK ? status : measure_wal(files, survey, err);
    files_act_end(files);
    space->room = find_room(survey);
    return status;
}

/* --- A delay in the files. Each function returns STATUS_OK only if there is none. --- */

static enum status find_delay(const char *path, uint32_t depth, struct err *err);

static enum status find_delay_in_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    return name[0] != '.' && text_ends_with(name, ".conf")
               ? find_delay(path, *(const uint32_t *)context, err)
               : STATUS_OK;
}

/* NOLINTNEXTLINE(misc-no-recursion): INCLUDES_DEEP limits it. */
static enum status find_delay_in_line(
    const char *path, const struct conf_line *line, uint32_t depth, struct err *err)
{
    char value[FILES_PATH_SIZE];
    char other[2 * FILES_PATH_SIZE];
    struct text text;

    text_init(&text, value, sizeof value);
    conf_line_get_value(line, &text);
    if (line->include == CONF_INCLUDE_NONE) {
        return conf_line_has_name(line, "recovery_min_apply_delay") &&
                       strpbrk(value, "123456789") != NULL
                   ? ERR(err, REFUSED, "\"%s\" sets a delay", path)
                   : STATUS_OK;
    }
    path_print(
        other, sizeof other, "%.*s%s", value[0] == '/' ? 0 : (int)(strrchr(path, '/') + 1 - path),
        path, value);
    return line->include == CONF_INCLUDE_DIR ? files_each(other, find_delay_in_entry, &depth, err)
                                             : find_delay(other, depth, err);
}

/* NOLINTNEXTLINE(misc-no-recursion): INCLUDES_DEEP limits it. */
static enum status find_delay(const char *path, uint32_t depth, struct err *err)
{
    char *content = NULL;
    enum status status = depth > INCLUDES_DEEP
                             ? ERR(err, REFUSED, "the includes are nested too deeply")
                             : file_read_alloc(path, CONF_BYTES_MAX, &content, NULL, err);
    struct conf_reader reader = conf_line_begin(status == STATUS_OK ? content : "");
    struct conf_line line;

    while (status == STATUS_OK && conf_line_next(&reader, &line)) {
        status = find_delay_in_line(path, &line, depth + 1, err);
    }
    free(content);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

bool files_may_delay_replay(const struct files *files)
{
    char path[2 * FILES_PATH_SIZE];
    struct err err;
    enum status status;

    files_act_begin(files);
    path_print(path, sizeof path, "%s/%s.conf", files->config_dir, files->base_name);
    status = find_delay(path, 0, &err);
    path_print(path, sizeof path, "%s/postgresql.auto.conf", files->data_dir);
    status = status != STATUS_OK ? status : find_delay(path, 0, &err);
    files_act_end(files);
    return status != STATUS_OK;
}
