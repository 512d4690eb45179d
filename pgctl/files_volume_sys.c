/*
 * The volumes of the data directory, of its WAL and of its tablespaces.
 *
 * If one is not mounted, its place looks empty. A clone would then fill the root disk, and vanish
 * below the volume when somebody mounts it. So a file beside the daemon's own store names the data
 * directory in its first line. Each further line says where one of these volumes was mounted.
 *
 * The volume of the store may be missing too. The node would begin with an empty store, and if all
 * nodes do, they make a new cluster of which the old stores know nothing. So a file in the data
 * directory says where that volume was mounted.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "pgctl/files_impl_sys.h"

#define NOTE_SIZE ((size_t)8 * FILES_PATH_SIZE)

/* Bind mounts do not count: the sandbox of a service is made of them. */
static bool is_mount_point(const char *dir)
{
    char parent[FILES_PATH_SIZE + 3];
    struct stat above;
    struct stat info;

    (void)snprintf(parent, sizeof parent, "%s/..", dir);
    return stat(dir, &info) == 0 && stat(parent, &above) == 0 && info.st_dev != above.st_dev;
}

/* `dir` becomes "" if the directory is on the root disk. */
static void find_mount_point(const char *data_dir, char dir[FILES_PATH_SIZE])
{
    char *real = realpath(data_dir, NULL);

    if (real == NULL || !text_copy(dir, FILES_PATH_SIZE, real)) {
        dir[0] = '\0';
    }
    free(real);
    while (dir[0] != '\0' && !is_mount_point(dir)) {
        *strrchr(dir, '/') = '\0';
    }
}

/* Each volume once. What does not fit any more is not watched. */
static void add_volume(char note[NOTE_SIZE], const char *place)
{
    const size_t length = strlen(note);
    char line[FILES_PATH_SIZE + 2];
    char dir[FILES_PATH_SIZE];

    find_mount_point(place, dir);
    (void)snprintf(line, sizeof line, "\n%s\n", dir);
    if (dir[0] != '\0' && strstr(note, line) == NULL && length + strlen(line) < NOTE_SIZE) {
        (void)snprintf(&note[length], NOTE_SIZE - length, "%s\n", dir);
    }
}

enum status files_keep_volumes(
    const struct files *files, const char *const *places, uint32_t count, struct err *err)
{
    char note[NOTE_SIZE];
    const size_t head = (size_t)snprintf(note, sizeof note, "%s\n", files->data_dir);

    add_volume(note, files->data_dir);
    for (uint32_t i = 0; i < count; i++) {
        add_volume(note, places[i]);
    }
    if (strlen(note) == head) {
        return files_forget_volumes(files, err);
    }
    return file_replace_if_changed(files->volume_path, note, strlen(note), 0600, NULL, err);
}

static bool lies_below(const char *place, const char *dir)
{
    char *real = realpath(place, NULL);
    const size_t length = strlen(dir);
    const bool is_below = real != NULL && text_starts_with(real, dir) &&
                          (real[length] == '\0' || real[length] == '/');

    free(real);
    return is_below;
}

enum status files_check_volumes(const struct files *files, const char *place, struct err *err)
{
    char note[NOTE_SIZE];
    char *rest = NULL;
    const char *line;

    if (file_read(files->volume_path, note, sizeof note, NULL, err) != STATUS_OK) {
        return STATUS_OK; /* Nothing is known. */
    }
    line = strtok_r(note, "\n", &rest);
    if (line == NULL || !text_equal(line, files->data_dir)) {
        return STATUS_OK;
    }
    while ((line = strtok_r(NULL, "\n", &rest)) != NULL) {
        if (!is_mount_point(line) && (place == NULL || lies_below(place, line))) {
            return ERR(
                err, INVALID,
                "its volume is not mounted at \"%.60s\": mount it, or run `" CTL_NAME
                " reinit` to go on without it",
                line);
        }
    }
    return STATUS_OK;
}

bool files_wal_is_unmounted(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, files->data_dir, "pg_wal", &err) == STATUS_OK &&
           files_check_volumes(files, path, &err) != STATUS_OK &&
           files_check_volumes(files, files->data_dir, &err) == STATUS_OK;
}

enum status files_forget_volumes(const struct files *files, struct err *err)
{
    return file_exists(files->volume_path) ? file_remove(files->volume_path, err) : STATUS_OK;
}

/* --- The volume of the Raft store. --- */

/* Clones and backups bring the note to other machines. There it says nothing. */
static size_t print_store_head(const char *store_dir, char note[NOTE_SIZE])
{
    char machine[HOST_NAME_MAX + 1] = "";

    (void)gethostname(machine, sizeof machine - 1); /* The buffer is large enough. */
    return (size_t)snprintf(
        note, NOTE_SIZE, "On %s, the Raft store %s is on the volume at\n", machine, store_dir);
}

enum status files_keep_store_volume(const struct files *files, struct err *err)
{
    char store_dir[FILES_PATH_SIZE];
    char volume[FILES_PATH_SIZE];
    char own_volume[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    char note[NOTE_SIZE];
    size_t length;
    enum status status = files_path(path, files->data_dir, FILES_STORE_NOTE_NAME, err);

    if (status != STATUS_OK) {
        return status;
    }
    files_dir_of(files->volume_path, store_dir);
    find_mount_point(store_dir, volume);
    find_mount_point(files->data_dir, own_volume);
    length = print_store_head(store_dir, note);
    (void)snprintf(&note[length], NOTE_SIZE - length, "%s\n", volume);
    files_act_begin(files);
    status = volume[0] == '\0' || text_equal(volume, own_volume)
                 ? file_remove(path, err)
                 : file_replace_if_changed(path, note, strlen(note), 0600, NULL, err);
    files_act_end(files);
    return status;
}

enum status files_check_store_volume(const char *data_dir, const char *store_dir, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char head[NOTE_SIZE];
    char note[NOTE_SIZE];
    const size_t length = print_store_head(store_dir, head);

    if (files_path(path, data_dir, FILES_STORE_NOTE_NAME, err) != STATUS_OK ||
        file_read(path, note, sizeof note, NULL, err) != STATUS_OK ||
        !text_starts_with(note, head)) {
        return STATUS_OK; /* Nothing is known. */
    }
    note[length + strcspn(&note[length], "\n")] = '\0';
    return is_mount_point(&note[length])
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the volume of raft.data_dir is not mounted at \"%.60s\": mount it. If it is "
                     "lost for good, delete " FILES_STORE_NOTE_NAME " in postgresql.data_dir",
                     &note[length]);
}
