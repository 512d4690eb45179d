/*
 * Whether replay can make a database of what pg_rewind has left.
 *
 * CREATE DATABASE with the strategy FILE_COPY (up to version 14 there is no other one) and ALTER
 * DATABASE SET TABLESPACE log only "copy this directory". After a rewind that directory is as it is
 * now, and not as it was then. Replay would copy the wrong files, and report no error.
 *
 * And pg_rewind keeps the blocks here that no WAL names. If the source has given the name of their
 * file to another table, their rows appear in that table.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/number.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_rewound_sys.h"
#include "pgfiles/wal_page.h"

#define LABEL_BYTES_MAX 4096

enum status files_read_backup_start(const struct files *files, uint64_t *lsn, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char start[PG_LSN_TEXT_SIZE];
    char *label = NULL;
    enum status status = files_path(path, files->data_dir, "backup_label", err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = file_read_alloc(path, LABEL_BYTES_MAX, &label, NULL, err);
        files_act_end(files);
    }
    if (status == STATUS_OK &&
        (sscanf(label, "START WAL LOCATION: %17s", start) != 1 || !pg_lsn_parse(start, lsn))) {
        status = ERR(err, INVALID, "\"%s\" has no start location for replay", path);
    }
    free(label);
    return status;
}

static enum status search_segment(
    const char *path, uint64_t lsn, struct wal_search *search, struct err *err)
{
    const uint32_t page_bytes = search->shape.page_bytes;
    enum status status = STATUS_OK;
    FILE *file = fopen(path, "re");
    uint8_t *page;

    if (file == NULL) { /* A server that runs may just have recycled the segment. */
        return errno == ENOENT ? STATUS_OK : files_sys_err(err, "open", path);
    }
    page = malloc(page_bytes);
    while (page != NULL && fread(page, page_bytes, 1, file) == 1 &&
           wal_search_page(search, page, lsn)) {
        lsn += page_bytes;
    }
    if (page == NULL || ferror(file) != 0) {
        status = files_sys_err(err, "read", path);
    }
    free(page);
    (void)fclose(file); /* It was only read. */
    return status;
}

/* The clock of a file system is coarse, so the two seconds before count too. */
static bool is_unchanged(const char *path, uint64_t since_wall_ms)
{
    struct stat info;

    return stat(path, &info) == 0 && (uint64_t)info.st_ctime + 2 < since_wall_ms / 1000;
}

/* In the order of their names, which is that of the timelines, and then that of the positions. */
static enum status search_segments(
    const char *dir, struct wal_search *search, uint64_t since_wall_ms, struct err *err)
{
    struct dirent **names = NULL;
    const int count = scandir(dir, &names, NULL, alphasort);
    enum status status = count < 0 ? files_sys_err(err, "read directory", dir) : STATUS_OK;

    for (int i = 0; i < count; i++) {
        char path[FILES_PATH_SIZE];
        uint32_t timeline = 0;
        uint64_t lsn = 0;

        if (status == STATUS_OK &&
            wal_segment_parse(names[i]->d_name, search->shape, &timeline, &lsn) &&
            lsn + search->shape.segment_bytes > search->from_lsn &&
            (search->to_lsn == 0 || lsn < search->to_lsn)) {
            status = files_path(path, dir, names[i]->d_name, err);
            if (status == STATUS_OK && !is_unchanged(path, since_wall_ms)) {
                status = search_segment(path, lsn, search, err);
            }
        }
        free(names[i]);
    }
    free(names);
    return status;
}

enum status files_search_wal(
    const struct files *files, struct wal_search *search, uint64_t since_wall_ms, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    enum status status = files_path(dir, files->data_dir, "pg_wal", err);

    files_act_begin(files);
    status = status == STATUS_OK ? search_segments(dir, search, since_wall_ms, err) : status;
    files_act_end(files);
    return status;
}

/* Without a from_lsn the search begins where replay does. */
static enum status refuse_file_copies(
    const struct files *files, struct wal_search *search, struct err *err)
{
    enum status status =
        search->from_lsn == 0 ? files_read_backup_start(files, &search->from_lsn, err) : STATUS_OK;

    status = status == STATUS_OK ? files_search_wal(files, search, 0, err) : status;
    if (status == STATUS_OK && wal_search_has_file_copy(search)) {
        return ERR(err, REFUSED, "a database was created or moved by file copy in the meantime");
    }
    return status;
}

enum status files_check_file_copies(
    const struct files *files, struct wal_shape shape, uint64_t from_lsn, struct err *err)
{
    struct wal_search search = {.shape = shape, .from_lsn = from_lsn};

    return refuse_file_copies(files, &search, err);
}

/* A database that is gone when the clone is consistent cannot have wrong rows. */
static enum status refuse_lasting_copies(
    const struct files *files, struct wal_shape shape, struct err *err)
{
    struct wal_search search = {.shape = shape};
    const enum status status = refuse_file_copies(files, &search, err);

    return status == STATUS_REFUSED && wal_search_drops_each_copy(&search) ? STATUS_OK : status;
}

/* Nobody has read the control file of a new copy yet, but each segment begins with its sizes. */
static enum status read_shape(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct wal_shape *shape = *(struct wal_shape *const *)context;
    enum status status = STATUS_OK;
    uint8_t header[WAL_HEADER_BYTES_MAX];
    uint32_t timeline = 0;
    FILE *file;

    if (shape->segment_bytes != 0 || !wal_segment_timeline(name, &timeline)) {
        return STATUS_OK;
    }
    file = fopen(path, "re");
    if (file == NULL) {
        return files_sys_err(err, "open", path);
    }
    if (fread(header, sizeof header, 1, file) == 1) {
        *shape = wal_page_read_shape(header);
    } else {
        status = files_sys_err(err, "read", path);
    }
    (void)fclose(file); /* It was only read. */
    return status;
}

enum status files_check_new_copy(const struct files *files, struct err *err)
{
    struct files copy = *files;
    struct wal_shape shape = {.segment_bytes = 0};
    struct wal_shape *const found = &shape;
    char dir[FILES_PATH_SIZE];
    enum status status = files_path(copy.data_dir, files->data_dir, FILES_NEW_NAME, err);

    status = status == STATUS_OK ? files_path(dir, copy.data_dir, "pg_wal", err) : status;
    files_act_begin(files);
    status = status == STATUS_OK ? files_each(dir, read_shape, &found, err) : status;
    files_act_end(files);
    if (status == STATUS_OK &&
        (shape.page_bytes <= WAL_HEADER_BYTES_MAX || shape.segment_bytes < shape.page_bytes)) {
        return ERR(err, INVALID, "\"%s\" has no WAL", dir);
    }
    return status == STATUS_OK ? refuse_lasting_copies(&copy, shape, err) : status;
}

struct walk {
    uint32_t depth;   /* Of the tables below this directory. */
    char version[16]; /* "PG_15_": a tablespace may have a directory of another server too. */
};

/* The file "16385_init" says that "16385", "16385.1", "16385_fsm" and so on are unlogged. */
static enum status remove_if_unlogged(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct walk walk = *(const struct walk *)context;
    const size_t digits = strspn(name, "0123456789");
    char init[FILES_PATH_SIZE + sizeof "_init"];

    if (walk.depth > 0) {
        const bool is_ours = name[digits] == '\0' || text_starts_with(name, walk.version);

        walk.depth--;
        return is_ours ? files_each(path, remove_if_unlogged, &walk, err) : STATUS_OK;
    }
    (void)snprintf(
        init, sizeof init, "%.*s_init", (int)(strlen(path) - strlen(name) + digits), path);
    return digits > 0 && !text_equal(init, path) && file_exists(init) ? file_remove(path, err)
                                                                      : STATUS_OK;
}

enum status files_empty_unlogged(const struct files *files, uint32_t major, struct err *err)
{
    struct walk walk = {.depth = 1};
    char dir[FILES_PATH_SIZE];
    enum status status = files_path(dir, files->data_dir, "base", err);

    (void)snprintf(walk.version, sizeof walk.version, "PG_%u_", major);
    files_act_begin(files);
    if (status == STATUS_OK) {
        status = files_each(dir, remove_if_unlogged, &walk, err);
    }
    if (status == STATUS_OK) {
        status = files_path(dir, files->data_dir, "pg_tblspc", err);
    }
    if (status == STATUS_OK) {
        walk.depth = 3;
        status = files_each(dir, remove_if_unlogged, &walk, err);
    }
    files_act_end(files);
    return status;
}

struct census {
    struct walk walk; /* Its depth is that of the databases. */
    uint64_t *newest_oid;
};

static enum status note_database(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct census census = *(const struct census *)context;
    const bool is_number = name[strspn(name, "0123456789")] == '\0';

    if (census.walk.depth > 0 && (is_number || text_starts_with(name, census.walk.version))) {
        census.walk.depth--;
        return files_each(path, note_database, &census, err);
    }
    if (is_number) {
        *census.newest_oid = u64_max(*census.newest_oid, strtoull(name, NULL, 10));
    }
    return STATUS_OK;
}

enum status files_find_newest_database(
    const struct files *files, uint32_t major, uint64_t *oid, struct err *err)
{
    struct census census = {.newest_oid = oid};
    char dir[FILES_PATH_SIZE];
    enum status status = files_path(dir, files->data_dir, "base", err);

    *oid = 0;
    (void)snprintf(census.walk.version, sizeof census.walk.version, "PG_%u_", major);
    files_act_begin(files);
    if (status == STATUS_OK) {
        status = files_each(dir, note_database, &census, err);
    }
    if (status == STATUS_OK) {
        status = files_path(dir, files->data_dir, "pg_tblspc", err);
    }
    if (status == STATUS_OK) {
        census.walk.depth = 2;
        status = files_each(dir, note_database, &census, err);
    }
    files_act_end(files);
    if (status == STATUS_OK && *oid == 0) {
        return ERR(err, NOT_FOUND, "\"%s\" has no database", files->data_dir);
    }
    return status;
}
