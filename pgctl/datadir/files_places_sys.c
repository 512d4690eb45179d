/*
 * The parts of a data directory that are elsewhere: pg_wal and the tablespaces may be links.
 *
 * What these links lead to belongs to the directory, and is emptied with it. But the links are gone
 * when a clone breaks off, or when the disk of the data directory is lost and another one is not.
 * So a list of these places is kept beside the daemon's own store. It has the inode of each, so
 * that a directory that somebody else made there later is not taken for ours.
 *
 * initdb and pg_basebackup want empty directories. But a mount point has lost+found, and the folder
 * of a tablespace may have the files of another version. So they work in a new directory inside of
 * each place. When all is complete, its entries move up.
 *
 * WAL and tablespaces may lie inside of the data directory, and inside of each other. But nothing
 * that has to outlive a clone may lie in a place that the clone empties.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_tablespace_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/format/owned.h"
#include "pgfiles/controldata.h"
#include "pgfiles/version_file.h"

#define PLACES_MAX       (FILES_TABLESPACES_MAX * 2)
#define PLACES_TEXT_SIZE ((size_t)PLACES_MAX * (FILES_PATH_SIZE + 32))

/* A directory elsewhere in which everything is ours. */
struct place {
    bool has_wal;   /* Else a tablespace's, such as "/tablespaces/PG_15_202209061". */
    bool is_unused; /* A tablespace that has no tables. */
    bool was_used;  /* It had tables at an earlier look. */
    uint64_t inode;
    char path[FILES_PATH_SIZE];
};

struct places {
    const char *only_in; /* Unless it is NULL, places outside of this directory are left out. */
    uint32_t count;
    struct place items[PLACES_MAX];
};

static bool find_inode(const char *path, uint64_t *inode)
{
    struct stat info;

    if (stat(path, &info) == -1 || !S_ISDIR(info.st_mode)) {
        return false;
    }
    *inode = info.st_ino;
    return true;
}

static const struct place *find_place(const struct places *places, const char *path)
{
    for (uint32_t i = 0; i < places->count; i++) {
        if (text_equal(places->items[i].path, path)) {
            return &places->items[i];
        }
    }
    return NULL;
}

static enum status add_place(struct places *places, bool has_wal, const char *path, struct err *err)
{
    struct place *place = &places->items[places->count];

    if (find_place(places, path) != NULL || !find_inode(path, &place->inode) ||
        (places->only_in != NULL && !files_lies_in(path, places->only_in))) {
        return STATUS_OK;
    }
    if (places->count + 1 == PLACES_MAX) { /* keep_wal_dir() needs the last one. */
        return ERR(err, FULL, "the data directory has more than %d tablespaces", PLACES_MAX - 1);
    }
    place->has_wal = has_wal;
    place->is_unused = false;
    place->was_used = false;
    text_copy_cut(place->path, sizeof place->path, path);
    places->count++;
    return STATUS_OK;
}

/* --- The links of a data directory. --- */

static bool is_new(const char *path)
{
    return text_ends_with(path, "/" FILES_NEW_NAME);
}

/* Where a link leads; "" if it is none. */
static void read_link(const char *path, char target[FILES_PATH_SIZE])
{
    const ssize_t length = readlink(path, target, FILES_PATH_SIZE - 1);

    target[length > 0 ? length : 0] = '\0';
}

/* 0: it cannot be read. */
static uint32_t read_catalog_version(const char *control_path)
{
    uint8_t head[CONTROLDATA_HEAD_BYTES] = {0};
    FILE *file = fopen(control_path, "re");
    const size_t size = file == NULL ? 0 : fread(head, 1, sizeof head, file);

    if (file != NULL) {
        (void)fclose(file); /* Was only read. */
    }
    return controldata_read_head(head, size).catalog_version;
}

/* The directory of a server in each of its tablespaces. Where the control file is missing only the
 * beginning is known, and without PG_VERSION nothing. */
struct version_dir {
    char name[FILES_VERSION_DIR_SIZE];
    bool is_whole;
};

static enum status find_version_dir(
    const char *data_dir, struct version_dir *version, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char text[16];
    struct version_file file;
    uint32_t catalog = 0;
    enum status status = files_path(path, data_dir, "global/pg_control", err);

    *version = (struct version_dir){0};
    if (status == STATUS_OK) {
        catalog = read_catalog_version(path);
        status = files_path(path, data_dir, "PG_VERSION", err);
    }
    if (status != STATUS_OK || file_read(path, text, sizeof text, NULL, err) != STATUS_OK) {
        return status;
    }
    file = version_file_parse(text);
    version->is_whole = catalog != 0;
    if (version->is_whole) {
        (void)snprintf(
            version->name, sizeof version->name, "PG_%.*s_%" PRIu32, file.name_length, file.name,
            catalog);
    } else {
        (void)snprintf(
            version->name, sizeof version->name, "PG_%.*s_", file.name_length, file.name);
    }
    return STATUS_OK;
}

struct search {
    struct places *places;
    struct version_dir version;
};

/* Another server may have its files in the same folder, such as the one before a pg_upgrade. */
static enum status add_version_dir(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct search *search = context;
    const struct version_dir *version = &search->version;
    const bool is_ours =
        version->is_whole ? text_equal(name, version->name) : text_starts_with(name, version->name);

    return version->name[0] != '\0' && is_ours ? add_place(search->places, false, path, err)
                                               : STATUS_OK;
}

static enum status add_tablespace(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct search *search = context;
    char target[FILES_PATH_SIZE];

    (void)name;
    read_link(path, target);
    if (target[0] != '/') {
        return STATUS_OK;
    }
    return is_new(target) ? add_place(search->places, false, target, err)
                          : files_each(target, add_version_dir, context, err);
}

static enum status add_links(
    const char *data_dir, const char *version_dir, struct places *places, struct err *err)
{
    struct search search = {.places = places};
    char path[FILES_PATH_SIZE];
    char target[FILES_PATH_SIZE];
    enum status status = find_version_dir(data_dir, &search.version, err);

    if (!search.version.is_whole && version_dir[0] != '\0') {
        search.version.is_whole = true;
        text_copy_cut(search.version.name, sizeof search.version.name, version_dir);
    }
    if (status == STATUS_OK) {
        status = files_path(path, data_dir, "pg_wal", err);
    }
    if (status == STATUS_OK) {
        read_link(path, target);
        status = target[0] == '/' ? add_place(places, !is_new(target), target, err) : STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = files_path(path, data_dir, "pg_tblspc", err);
    }
    return status == STATUS_OK ? files_each(path, add_tablespace, &search, err) : status;
}

/* --- The list. --- */

/* "wal 1234 /path". The other words are "tablespace", "unused" and "unused-now". */
static bool parse_place(char *line, struct place *place)
{
    const char *number = line + strcspn(line, " ");
    char *path = strchr(line, '/');
    char *end = NULL;

    place->inode = strtoull(number, &end, 10);
    if (path == NULL || end == number) {
        return false;
    }
    place->has_wal = text_starts_with(line, "wal ");
    place->was_used = !text_starts_with(line, "unused ");
    place->is_unused = !place->was_used || text_starts_with(line, "unused-now ");
    text_copy_cut(place->path, sizeof place->path, path);
    return true;
}

/* The places of the list that are still what they were; and the path of the WAL in any case. */
static enum status add_listed(
    const struct files *files, struct places *places, char wal_dir[FILES_PATH_SIZE],
    struct err *err)
{
    char *text = NULL;
    char *rest = NULL;
    enum status status = file_read_alloc(files->places_path, PLACES_TEXT_SIZE, &text, NULL, err);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    for (char *line = strtok_r(text, "\n", &rest); line != NULL && status == STATUS_OK;
         line = strtok_r(NULL, "\n", &rest)) {
        struct place place;
        uint64_t inode = 0;

        if (!parse_place(line, &place)) {
            continue;
        }
        if (place.has_wal && wal_dir[0] == '\0') {
            text_copy_cut(wal_dir, FILES_PATH_SIZE, place.path);
        }
        files_act_begin(files);
        if (find_inode(place.path, &inode) && inode == place.inode) {
            status = add_place(places, place.has_wal, place.path, err);
        }
        files_act_end(files);
    }
    free(text);
    return status;
}

/* The whole text, in a heap block. It is empty if there is no list. */
static enum status read_list(const struct files *files, char **list, struct err *err)
{
    const enum status status =
        file_read_alloc(files->places_path, PLACES_TEXT_SIZE, list, NULL, err);

    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    *list = calloc(1, 1);
    return *list != NULL ? STATUS_OK : ERR(err, FULL, "out of memory for an empty list");
}

/* False if the list has no line for this path. */
static bool find_listed(const char *list, const char *path, struct place *place)
{
    char line[FILES_PATH_SIZE + 32];

    for (const char *at = list; *at != '\0'; at += strspn(at, "\n")) {
        const size_t length = strcspn(at, "\n");

        (void)snprintf(line, sizeof line, "%.*s", (int)length, at);
        if (parse_place(line, place) && text_equal(place->path, path)) {
            return true;
        }
        at += length;
    }
    return false;
}

static const char *name_kind(const struct place *place)
{
    if (place->has_wal) {
        return "wal";
    }
    if (!place->is_unused) {
        return "tablespace";
    }
    return place->was_used ? "unused-now" : "unused";
}

static enum status write_list(
    const struct files *files, const struct places *places, struct err *err)
{
    struct text out;
    enum status status;
    char *text;

    if (places->count == 0 && !file_exists(files->places_path)) {
        return STATUS_OK;
    }
    text = malloc(PLACES_TEXT_SIZE);
    if (text == NULL) {
        return ERR(err, FULL, "out of memory for \"%s\"", files->places_path);
    }
    text_init(&out, text, PLACES_TEXT_SIZE);
    for (uint32_t i = 0; i < places->count; i++) {
        const struct place *place = &places->items[i];

        text_addf(&out, "%s %" PRIu64 " %s\n", name_kind(place), place->inode, place->path);
    }
    ASSERT(!text_overflowed(&out));
    status = file_replace_if_changed(files->places_path, text, out.length, 0600, NULL, err);
    free(text);
    return status;
}

static struct places *new_places(struct err *err, enum status *status)
{
    struct places *places = calloc(1, sizeof *places);

    *status = places == NULL
                  ? ERR(err, FULL, "out of memory for the locations of the data directory")
                  : STATUS_OK;
    return places;
}

/* Each tablespace leads to a folder in which this server has a directory. */
struct absence {
    const struct files *files;
    const char *list; /* NULL: each tablespace counts. */
    const char *version_dir;
    uint64_t excused;
    struct files_missing *missing;
};

uint64_t files_tablespace_bit(const char *oid)
{
    return UINT64_C(2) << (strtoull(oid, NULL, 10) % 63);
}

/* Replay makes the directory anew there. The note about the volumes is the daemon's own. */
static bool is_below_mount_point(const struct files *files, const char *dir)
{
    struct err err;
    bool is_below;

    files_act_end(files);
    is_below = files_check_volumes(files, dir, &err) != STATUS_OK;
    files_act_begin(files);
    return is_below;
}

/* PostgreSQL runs without a tablespace that had no tables, so only its volume is waited for. */
static bool is_lost(const struct absence *absence, const char *folder, const char *dir)
{
    struct place listed;
    uint64_t inode = 0;

    if (absence->list == NULL) {
        return !file_exists(dir) || is_below_mount_point(absence->files, dir);
    }
    if (!find_listed(absence->list, dir, &listed)) {
        return false;
    }
    if (!find_inode(dir, &inode)) {
        return !listed.is_unused || !file_exists(folder) ||
               is_below_mount_point(absence->files, folder);
    }
    /* Nothing tells a whole copy from one that broke off, so only a person can vouch for it. */
    return is_below_mount_point(absence->files, dir);
}

static enum status find_absent(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct absence *absence = context;
    char target[FILES_PATH_SIZE];
    char dir[FILES_PATH_SIZE];
    enum status status;

    read_link(path, target);
    if (target[0] != '/' || (files_tablespace_bit(name) & absence->excused) != 0) {
        return STATUS_OK;
    }
    status = files_path(dir, target, absence->version_dir, err);
    if (status == STATUS_OK && is_lost(absence, target, dir)) {
        absence->missing->tablespaces |= files_tablespace_bit(name);
        text_copy_cut(absence->missing->folder, FILES_PATH_SIZE, target);
        if (absence->missing->count < FILES_TABLESPACES_MAX) {
            absence->missing->oids[absence->missing->count++] = (uint32_t)strtoul(name, NULL, 10);
        }
    }
    return status;
}

static enum status search_absent(
    const struct files *files, const char *list, uint64_t excused, struct files_missing *missing,
    struct err *err)
{
    struct version_dir version;
    const struct absence absence = {
        .files = files,
        .list = list,
        .version_dir = version.name,
        .excused = excused,
        .missing = missing};
    char path[FILES_PATH_SIZE];
    enum status status;

    *missing = (struct files_missing){.tablespaces = 0};
    files_act_begin(files);
    status = find_version_dir(files->data_dir, &version, err);
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, "pg_tblspc", err);
    }
    if (status == STATUS_OK && version.is_whole) {
        status = files_each(path, find_absent, &absence, err);
    }
    files_act_end(files);
    return status;
}

enum status files_find_unmounted(
    const struct files *files, char folder[FILES_PATH_SIZE], struct err *err)
{
    char *list = NULL;
    enum status status = read_list(files, &list, err);
    struct files_missing missing = {.tablespaces = 0};

    status = status != STATUS_OK ? status : search_absent(files, list, 0, &missing, err);
    text_copy_cut(folder, FILES_PATH_SIZE, missing.folder);
    free(list);
    return status;
}

enum status files_find_missing_tablespace(
    const struct files *files, uint64_t excused, struct files_missing *missing, struct err *err)
{
    return search_absent(files, NULL, excused, missing, err);
}

void files_find_tablespace_folder(
    const struct files *files, uint32_t oid, char folder[FILES_PATH_SIZE])
{
    char link[FILES_PATH_SIZE + 32];

    path_print(link, sizeof link, "%s/pg_tblspc/%" PRIu32, files->data_dir, oid);
    files_act_begin(files);
    read_link(link, folder);
    files_act_end(files);
}

static enum status check_remake(
    const struct files *files, const char *folder, const char *dir, struct err *err)
{
    char *list = NULL;
    struct place listed;
    struct err unmounted;
    enum status status = read_list(files, &list, err);

    if (status == STATUS_OK && find_listed(list, dir, &listed) && !listed.is_unused) {
        status = ERR(err, REFUSED, "it had tables when the daemon last saw it");
    }
    free(list);
    if (status == STATUS_OK &&
        (files_check_volumes(files, folder, &unmounted) != STATUS_OK ||
         files_check_listed_volume(FILES_FSTAB, folder, &unmounted) != STATUS_OK)) {
        return ERR(err, REFUSED, "its volume is not mounted");
    }
    return status;
}

/* Where the server has its directory in this tablespace, or would have it. */
static enum status find_own_dir(
    const struct files *files, uint32_t oid, char dir[FILES_PATH_SIZE], struct err *err)
{
    char folder[FILES_PATH_SIZE];
    struct version_dir version;
    enum status status;

    files_find_tablespace_folder(files, oid, folder);
    files_act_begin(files);
    status = find_version_dir(files->data_dir, &version, err);
    files_act_end(files);
    return status != STATUS_OK ? status : files_path(dir, folder, version.name, err);
}

enum status files_check_never_used(const struct files *files, uint32_t oid, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    struct place listed;
    char *list = NULL;
    enum status status = find_own_dir(files, oid, dir, err);

    status = status != STATUS_OK ? status : read_list(files, &list, err);
    if (status == STATUS_OK && !find_listed(list, dir, &listed)) {
        status = ERR(err, REFUSED, "the daemon has never seen the files of the tablespace");
    } else if (status == STATUS_OK && listed.was_used) {
        status = ERR(err, REFUSED, "the tablespace once had tables");
    }
    free(list);
    return status;
}

/* It has the mode that PostgreSQL gives it, whatever the umask is. */
static enum status make_version_dir(const struct files *files, const char *dir, struct err *err)
{
    const mode_t mode = files_has_group_access(files->data_dir) ? 0750 : 0700;

    if (mkdir(dir, mode) == -1 || chmod(dir, mode) == -1) {
        return ERR(err, IO, "\"%s\" could not be created (%s)", dir, strerror(errno));
    }
    log_warning("\"%s\" was missing and was recreated, because its tablespace has no tables", dir);
    return file_sync_parent(dir, err);
}

enum status files_remake_tablespace(const struct files *files, uint32_t oid, struct err *err)
{
    char folder[FILES_PATH_SIZE];
    char dir[FILES_PATH_SIZE];
    struct version_dir version;
    bool exists;
    enum status status;

    files_find_tablespace_folder(files, oid, folder);
    if (folder[0] != '/') {
        return STATUS_OK;
    }
    files_act_begin(files);
    status = find_version_dir(files->data_dir, &version, err);
    status = status != STATUS_OK ? status : files_path(dir, folder, version.name, err);
    exists = status == STATUS_OK && file_exists(dir);
    files_act_end(files);
    if (status == STATUS_OK && !version.is_whole) {
        return ERR(err, IO, "the control file cannot be read");
    }
    status = status != STATUS_OK ? status : check_remake(files, folder, dir, err);
    if (status == STATUS_OK && !exists) {
        files_act_begin(files);
        status = make_version_dir(files, dir, err);
        files_act_end(files);
    }
    return status;
}

/* What is on the list survives a power cut. Else a new tablespace could seem to be unmounted. */
static enum status sync_new_places(
    const struct files *files, const struct places *places, struct err *err)
{
    char *list = NULL;
    enum status status = read_list(files, &list, err);

    for (uint32_t i = 0; i < places->count && status == STATUS_OK; i++) {
        struct place listed;

        if (!find_listed(list, places->items[i].path, &listed)) {
            status = file_sync_parent(places->items[i].path, err);
        }
    }
    free(list);
    return status;
}

static enum status keep_volumes(
    const struct files *files, const struct places *places, struct err *err)
{
    const char *paths[PLACES_MAX];

    for (uint32_t i = 0; i < places->count; i++) {
        paths[i] = places->items[i].path;
    }
    return files_keep_volumes(files, paths, places->count, err);
}

/*
 * pg_basebackup and pg_rewind read every directory, and fail at one that only root may open. mkfs
 * makes such a one on each volume. An empty one is of no use, because fsck makes it again.
 */
static enum status remove_lost_and_found(
    const char *dir, const char *name, const void *context, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, dir, "lost+found", err);
    const int fd = status == STATUS_OK ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

    (void)name;
    (void)context;
    if (fd != -1) {
        (void)close(fd); /* Nothing was written. */
    }
    if (status != STATUS_OK || fd != -1 || errno != EACCES) {
        return status;
    }
    if (rmdir(path) == -1) {
        return ERR(
            err, IO,
            "PostgreSQL cannot read \"%s\", so clones and rewinds fail: move it away, or change "
            "its owner to PostgreSQL's user",
            path);
    }
    log_info("removed the empty \"%s\", because PostgreSQL cannot read it", path);
    return STATUS_OK;
}

static enum status clear_volumes(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status;

    files_act_begin(files);
    status = remove_lost_and_found(files->data_dir, "", NULL, err);
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, "pg_wal", err);
    }
    if (status == STATUS_OK) {
        status = remove_lost_and_found(path, "", NULL, err);
    }
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, "pg_tblspc", err);
    }
    if (status == STATUS_OK) {
        status = files_each(path, remove_lost_and_found, NULL, err);
    }
    files_act_end(files);
    return status;
}

/* Files that are being removed look like no tables too, so an earlier look is not forgotten. */
static enum status recall_use(const struct files *files, struct places *places, struct err *err)
{
    char *list = NULL;
    const enum status status = read_list(files, &list, err);

    for (uint32_t i = 0; i < places->count && status == STATUS_OK; i++) {
        struct place *place = &places->items[i];
        struct place listed;

        place->was_used = find_listed(list, place->path, &listed) && listed.was_used;
    }
    free(list);
    return status;
}

/* An emptied tablespace keeps its line until it has its directory back, or is dropped. */
static enum status recall_emptied(const struct files *files, struct places *places, struct err *err)
{
    struct files_missing missing;
    char dir[FILES_PATH_SIZE];
    char *list = NULL;
    enum status status = files_find_missing_tablespace(files, 0, &missing, err);

    status = status != STATUS_OK ? status : read_list(files, &list, err);
    for (uint32_t i = 0; status == STATUS_OK && i < missing.count; i++) {
        status = find_own_dir(files, missing.oids[i], dir, err);
        if (status == STATUS_OK && places->count < PLACES_MAX && find_place(places, dir) == NULL &&
            find_listed(list, dir, &places->items[places->count])) {
            places->count++;
        }
    }
    free(list);
    return status;
}

static enum status keep_places(const struct files *files, struct places *places, struct err *err)
{
    enum status status;
    uint32_t present;

    files_act_begin(files);
    status = add_links(files->data_dir, "", places, err);
    present = places->count;
    for (uint32_t i = 0; i < places->count; i++) {
        struct place *place = &places->items[i];

        place->is_unused = !place->has_wal && !files_tablespace_has_tables(place->path);
    }
    files_act_end(files);
    if (status == STATUS_OK) {
        status = recall_use(files, places, err);
    }
    if (status == STATUS_OK) {
        status = sync_new_places(files, places, err);
    }
    if (status == STATUS_OK) {
        status = recall_emptied(files, places, err);
    }
    if (status == STATUS_OK) {
        status = write_list(files, places, err);
    }
    places->count = present;
    if (status == STATUS_OK) {
        status = keep_volumes(files, places, err);
    }
    if (status == STATUS_OK) {
        status = files_keep_store_volume(files, err);
    }
    if (status == STATUS_OK) {
        status = files_keep_reserve(files, err);
    }
    return status == STATUS_OK ? clear_volumes(files, err) : status;
}

enum status files_keep_places(const struct files *files, struct err *err)
{
    char unmounted[FILES_PATH_SIZE];
    char control[FILES_PATH_SIZE];
    enum status status;
    struct places *places = new_places(err, &status);

    if (status == STATUS_OK) {
        status = files_path(control, files->data_dir, "global/pg_control", err);
    }
    if (status == STATUS_OK) {
        status = files_find_unmounted(files, unmounted, err);
    }
    /* What is gone or not mounted is still on the list. */
    if (status == STATUS_OK && unmounted[0] == '\0' && !files_wal_is_unmounted(files) &&
        file_exists(control)) {
        status = keep_places(files, places, err);
    }
    free(places);
    return status;
}

/* --- Emptying. --- */

bool files_is_lost_and_found(const char *name)
{
    return text_equal(name, "lost+found");
}

static bool stays(const char *name)
{
    return files_is_lost_and_found(name) || text_equal(name, FILES_OLD_NAME) ||
           text_starts_with(name, OWNED_WAL_PREFIX);
}

static enum status remove_content(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)context;
    return stays(name) ? STATUS_OK : file_remove_tree(path, err);
}

enum status files_empty(const char *dir, struct err *err)
{
    return files_each(dir, remove_content, NULL, err);
}

static enum status remove_new(const char *dir, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, dir, FILES_NEW_NAME, err);

    return status == STATUS_OK ? file_remove_tree(path, err) : status;
}

static enum status remove_all(
    const struct files *files, const struct files_plan *plan, const struct places *places,
    struct err *err)
{
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < places->count && status == STATUS_OK; i++) {
        const struct place *place = &places->items[i];

        status =
            place->has_wal ? files_empty(place->path, err) : file_remove_tree(place->path, err);
    }
    for (uint32_t i = 0; i < plan->tablespace_count && status == STATUS_OK; i++) {
        status = remove_new(plan->tablespaces[i].target, err);
    }
    if (status == STATUS_OK && plan->wal_dir[0] != '\0') {
        status = remove_new(plan->wal_dir, err);
    }
    return status == STATUS_OK ? files_empty(files->data_dir, err) : status;
}

static enum status refuse_content(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)context;
    if (stays(name) || text_equal(name, FILES_NEW_NAME)) {
        return STATUS_OK;
    }
    return ERR(
        err, INVALID,
        "\"%s\" may belong to another server, so the data directory is not created: if no other "
        "server uses that path, remove it",
        path);
}

static enum status refuse_inside(
    const char *key, const char *path, const char *emptied, struct err *err)
{
    return emptied[0] == '\0' || !files_lies_in(path, emptied)
               ? STATUS_OK
               : ERR(err, INVALID,
                     "%s is inside \"%s\", which a clone empties: move one of the two", key,
                     emptied);
}

/* Neither the daemon's store nor the data directory, with the old files beside it, would survive.
 */
static enum status check_apart(
    const struct files *files, const struct files_plan *plan, const struct places *places,
    struct err *err)
{
    char store_dir[FILES_PATH_SIZE];
    enum status status;

    files_dir_of(files->marker_path, store_dir);
    status = refuse_inside("raft.data_dir", store_dir, files->data_dir, err);
    for (uint32_t i = 0; i <= places->count && status == STATUS_OK; i++) {
        const char *emptied = i < places->count ? places->items[i].path : plan->wal_dir;

        status = refuse_inside("raft.data_dir", store_dir, emptied, err);
        if (status == STATUS_OK) {
            status = refuse_inside("postgresql.data_dir", files->data_dir, emptied, err);
        }
    }
    return status;
}

/* The removal would stop at the mount point, when the files before it are gone. A system without
 * this table has no other way to tell. */
static enum status refuse_mount_in(const char *emptied, struct err *err)
{
    FILE *table = setmntent("/proc/self/mounts", "re");
    enum status status = STATUS_OK;
    char real[FILES_PATH_SIZE];
    char line[4 * FILES_PATH_SIZE];
    struct mntent entry;

    files_resolve(emptied, real);
    while (table != NULL && status == STATUS_OK &&
           getmntent_r(table, &entry, line, sizeof line) != NULL) {
        if (text_starts_with(entry.mnt_dir, real) && entry.mnt_dir[strlen(real)] == '/' &&
            file_exists(entry.mnt_dir) && !files_share_mount(entry.mnt_dir, real)) {
            status =
                ERR(err, INVALID,
                    "a clone cannot remove the mount point \"%s\": mount that volume elsewhere",
                    entry.mnt_dir);
        }
    }
    if (table != NULL) {
        (void)endmntent(table); /* Was only read. */
    }
    return status;
}

static enum status check_mounts(
    const struct files *files, const struct places *places, struct err *err)
{
    enum status status = refuse_mount_in(files->data_dir, err);

    for (uint32_t i = 0; i < places->count && status == STATUS_OK; i++) {
        status = refuse_mount_in(places->items[i].path, err);
    }
    return status;
}

/* What lies in the data directory or in another place is emptied with that one. */
static bool is_ours(const struct files *files, const struct places *places, const char *path)
{
    for (uint32_t i = 0; i < places->count; i++) {
        if (files_lies_in(path, places->items[i].path)) {
            return true;
        }
    }
    return files_lies_in(path, files->data_dir);
}

/* Nothing that is not known to be ours is in the way. */
static enum status check_free(
    const struct files *files, const struct files_plan *plan, const struct places *places,
    struct err *err)
{
    enum status status = STATUS_OK;

    if (plan->wal_dir[0] != '\0' && !is_ours(files, places, plan->wal_dir)) {
        status = files_each(plan->wal_dir, refuse_content, NULL, err);
    }
    for (uint32_t i = 0; i < plan->tablespace_count && status == STATUS_OK; i++) {
        char path[FILES_PATH_SIZE];

        status = files_path(path, plan->tablespaces[i].target, plan->version_dir, err);
        if (status == STATUS_OK && !is_ours(files, places, path) && file_exists(path)) {
            status = refuse_content(path, plan->version_dir, NULL, err);
        }
    }
    return status;
}

/* The links of the directory, and of a new one in it that was not finished. */
static enum status add_all_links(
    const struct files *files, const struct files_plan *plan, struct places *places,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = add_links(files->data_dir, plan->version_dir, places, err);

    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, FILES_NEW_NAME, err);
    }
    return status == STATUS_OK ? add_links(path, plan->version_dir, places, err) : status;
}

static void find_wal_dir(const struct places *places, char wal_dir[FILES_PATH_SIZE])
{
    for (uint32_t i = 0; i < places->count && wal_dir[0] == '\0'; i++) {
        if (places->items[i].has_wal) {
            text_copy_cut(wal_dir, FILES_PATH_SIZE, places->items[i].path);
        }
    }
}

/* The next try has to know it, even if its disk is a new one. */
static void keep_wal_dir(struct places *places, const char *wal_dir)
{
    if (wal_dir[0] != '\0' && find_place(places, wal_dir) == NULL) {
        struct place *place = &places->items[places->count++];

        *place = (struct place){.has_wal = true};
        text_copy_cut(place->path, sizeof place->path, wal_dir);
    }
}

/* They are gone, and another server may get their paths and inodes. The WAL's directory stays. */
static void forget_tablespaces(struct places *places)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < places->count; i++) {
        if (places->items[i].has_wal) {
            places->items[count++] = places->items[i];
        }
    }
    places->count = count;
}

static enum status find_places(
    const struct files *files, struct files_plan *plan, struct places *places, struct err *err)
{
    enum status status = plan->gives_up_volumes ? STATUS_OK : files_check_volumes(files, NULL, err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = add_all_links(files, plan, places, err);
        files_act_end(files);
    }
    if (status == STATUS_OK) {
        find_wal_dir(places, plan->wal_dir);
        status = add_listed(files, places, plan->wal_dir, err);
    }
    if (status == STATUS_OK) {
        status = check_apart(files, plan, places, err);
    }
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = check_free(files, plan, places, err);
        files_act_end(files);
    }
    if (status == STATUS_OK) {
        keep_wal_dir(places, plan->wal_dir);
        status = write_list(files, places, err); /* Before the links go. */
    }
    return status;
}

enum status files_each_place(
    const struct files *files, struct files_plan *plan, files_place_visitor *visit, void *context,
    struct err *err)
{
    enum status status;
    struct places *places = new_places(err, &status);

    if (status == STATUS_OK) {
        status = find_places(files, plan, places, err);
    }
    for (uint32_t i = 0; status == STATUS_OK && i < places->count; i++) {
        const struct place *place = &places->items[i];

        if (place->inode != 0 && !is_new(place->path)) {
            visit(place->path, place->has_wal, context);
        }
    }
    free(places);
    return status;
}

enum status files_check_wipe(const struct files *files, struct files_plan *plan, struct err *err)
{
    enum status status;
    struct places *places = new_places(err, &status);

    status = status != STATUS_OK ? status : find_places(files, plan, places, err);
    status = status != STATUS_OK ? status : check_mounts(files, places, err);
    free(places);
    return status;
}

enum status files_wipe(const struct files *files, struct files_plan *plan, struct err *err)
{
    enum status status;
    struct places *places = new_places(err, &status);

    if (status == STATUS_OK) {
        status = find_places(files, plan, places, err);
    }
    if (status == STATUS_OK) {
        status = files_set_partial(files, err);
    }
    if (status == STATUS_OK && plan->gives_up_volumes) {
        status = files_forget_volumes(files, err);
    }
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = remove_all(files, plan, places, err);
        files_act_end(files);
    }
    if (status == STATUS_OK) {
        forget_tablespaces(places);
        status = write_list(files, places, err);
    }
    free(places);
    return status;
}

/* --- The end of a new directory. --- */

struct move {
    const char *to;
    const struct places *settled; /* They have their new files already; NULL: there is none. */
};

static enum status move_into(const char *dir, const struct move *move, struct err *err);

static bool is_plain_dir(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

/* The settled place that is `dir`, or else one that lies below it; NULL if there is none. */
static const char *find_settled(const struct places *settled, const char *dir)
{
    const char *found = NULL;

    for (uint32_t i = 0; settled != NULL && i < settled->count && is_plain_dir(dir); i++) {
        const char *place = settled->items[i].path;

        if (files_lies_in(place, dir) && (found == NULL || files_lies_in(dir, place))) {
            found = place;
        }
    }
    return found;
}

/*
 * The copy of a data directory has the folders that lead to a place inside of it. For the place
 * itself it has nothing, or what a reader of its files found while the source wrote there.
 */
static enum status move_around(
    const char *path, const char *target, const char *place, const struct places *settled,
    struct err *err)
{
    const struct move move = {.to = target, .settled = settled};

    if (files_lies_in(target, place)) {
        return file_remove_tree(path, err);
    }
    return is_plain_dir(path)
               ? move_into(path, &move, err)
               : ERR(err, INVALID, "the copy has a link or a file that conflicts with \"%s\"",
                     place);
}

static enum status move_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct move *move = context;
    char target[FILES_PATH_SIZE];
    enum status status = files_path(target, move->to, name, err);
    const char *place = status == STATUS_OK ? find_settled(move->settled, target) : NULL;

    if (status == STATUS_OK && text_equal(name, FILES_OLD_NAME)) {
        return file_remove_tree(path, err); /* It is the source's, and ours has this name. */
    }
    if (place != NULL) {
        return move_around(path, target, place, move->settled, err);
    }
    if (status == STATUS_OK && !files_is_lost_and_found(name)) {
        status = file_remove_tree(target, err); /* See files_lend_own(). */
    }
    if (status == STATUS_OK && rename(path, target) == -1) {
        return files_sys_err(err, "move into place", path);
    }
    return status;
}

/* `dir` is gone already if the WAL and a tablespace share their folder. */
static enum status move_into(const char *dir, const struct move *move, struct err *err)
{
    const enum status status = files_each(dir, move_entry, move, err);

    if (status == STATUS_OK && rmdir(dir) == -1 && errno != ENOENT) {
        return files_sys_err(err, "remove", dir);
    }
    return status;
}

/* `dir` ends with FILES_NEW_NAME. */
static enum status move_up(const char *dir, const struct places *settled, struct err *err)
{
    char parent[FILES_PATH_SIZE];
    const struct move move = {.to = parent, .settled = settled};

    files_dir_of(dir, parent);
    return move_into(dir, &move, err);
}

/* A link to a new directory becomes one to the directory above it, with all that was in it. */
static enum status settle_link(
    const char *path, const char *name, const void *context, struct err *err)
{
    char target[FILES_PATH_SIZE];
    char link[FILES_PATH_SIZE + 8];
    enum status status;

    (void)name;
    (void)context;
    read_link(path, target);
    if (!is_new(target)) {
        return STATUS_OK;
    }
    status = move_up(target, NULL, err);
    if (status != STATUS_OK) {
        return status;
    }
    *strrchr(target, '/') = '\0';
    (void)snprintf(link, sizeof link, "%s.link", path);
    if (symlink(target, link) == -1 || rename(link, path) == -1) {
        return files_sys_err(err, "create link", path);
    }
    return STATUS_OK;
}

static enum status settle(const struct files *files, struct places *inside, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    struct stat info;
    enum status status = files_path(dir, files->data_dir, FILES_NEW_NAME, err);

    if (status != STATUS_OK || stat(dir, &info) == -1) {
        return status; /* A command of the settings has filled the data directory itself. */
    }
    status = files_path(path, dir, "pg_wal", err);
    if (status == STATUS_OK) {
        status = settle_link(path, "", NULL, err);
    }
    if (status == STATUS_OK) {
        status = files_path(path, dir, "pg_tblspc", err);
    }
    if (status == STATUS_OK) {
        status = files_each(path, settle_link, NULL, err);
    }
    if (status == STATUS_OK) {
        inside->only_in = files->data_dir;
        status = add_links(dir, "", inside, err);
    }
    /* It may be open to the group, if the cluster is. */
    if (status == STATUS_OK && chmod(files->data_dir, info.st_mode & 0750) == -1) {
        return files_sys_err(err, "set the mode of", files->data_dir);
    }
    return status == STATUS_OK ? move_up(dir, inside, err) : status;
}

enum status files_settle(const struct files *files, struct err *err)
{
    enum status status;
    struct places *inside = new_places(err, &status);

    files_act_begin(files);
    status = status != STATUS_OK ? status : settle(files, inside, err);
    files_act_end(files);
    free(inside);
    return status;
}
