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
 *
 * If both are on the missing volume, only /etc/fstab tells of it. Without a line there the node
 * begins anew below the mount point, and the real files may appear at any moment.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_volume_sys.h"

#define NOTE_SIZE ((size_t)8 * FILES_PATH_SIZE)
#define END_MS    5000

/* Releases up to 0.7.0 have put this line before a note that names a bind mount. */
#define BIND_MARK "With bind mounts:\n"

/* The entry in the parent still has the inode of the directory that a mount covers. */
static bool covers_another(const char *dir, const char *parent, ino_t inode)
{
    const char *slash = strrchr(dir, '/');
    DIR *entries = slash == NULL ? NULL : opendir(parent);
    const struct dirent *entry;
    bool covers = false;

    if (entries == NULL) {
        return false;
    }
    while (!covers && (entry = file_next_entry(entries)) != NULL) {
        covers = text_equal(entry->d_name, &slash[1]) && entry->d_ino != inode;
    }
    (void)closedir(entries); /* Was only read. */
    return covers;
}

static enum status read_note(const char *path, char note[NOTE_SIZE], struct err *err)
{
    char text[sizeof BIND_MARK + NOTE_SIZE];
    const enum status status = file_read(path, text, sizeof text, NULL, err);

    if (status == STATUS_OK) {
        text_copy_cut(
            note, NOTE_SIZE, &text[text_starts_with(text, BIND_MARK) ? strlen(BIND_MARK) : 0]);
    }
    return status;
}

/* A directory that is mounted on itself does not count: the sandbox of a service is made of such.
 * No number of a device is kept, because it may be another one after a boot. */
static bool is_mount_point(const char *dir)
{
    char parent[FILES_PATH_SIZE + 3];
    struct stat above;
    struct stat info;

    path_print(parent, sizeof parent, "%s/..", dir);
    return stat(dir, &info) == 0 && stat(parent, &above) == 0 &&
           (info.st_dev != above.st_dev ||
            (!files_share_mount(dir, parent) && covers_another(dir, parent, info.st_ino)));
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

static bool is_below(const char *path, const char *dir)
{
    const size_t length = strlen(dir);

    return text_starts_with(path, dir) && (path[length] == '\0' || path[length] == '/');
}

/* Wherever its links lead. */
static bool lies_below(const char *place, const char *dir)
{
    char *real = realpath(place, NULL);
    const bool lies = real != NULL && is_below(real, dir);

    free(real);
    return lies;
}

enum status files_check_volumes(const struct files *files, const char *place, struct err *err)
{
    char note[NOTE_SIZE];
    char *rest = NULL;
    const char *line;

    if (read_note(files->volume_path, note, err) != STATUS_OK) {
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
                "its volume is not mounted at \"%s\": mount it, or run `" CTL_NAME
                " reinit` to continue without it",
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

/* --- Volumes that come late. --- */

/* Cuts `dir` down to the part of it that exists. */
static void find_existing(char dir[FILES_PATH_SIZE])
{
    char *slash;

    while (!file_exists(dir) && (slash = strrchr(dir, '/')) != NULL && slash != dir) {
        *slash = '\0';
    }
}

/* 0: it cannot be told. Before Linux 5.8 the device has to do. */
static uint64_t find_mount(const char *path)
{
    struct statx info;

    if (statx(AT_FDCWD, path, 0, STATX_MNT_ID, &info) == -1) {
        return 0;
    }
    return (info.stx_mask & STATX_MNT_ID) != 0 ? info.stx_mnt_id + 1
                                               : makedev(info.stx_dev_major, info.stx_dev_minor);
}

enum status files_check_listed_volume(const char *fstab, const char *dir, struct err *err)
{
    FILE *table = setmntent(fstab, "re");
    enum status status = STATUS_OK;
    char existing[FILES_PATH_SIZE];
    char line[2 * FILES_PATH_SIZE];
    struct mntent entry;

    text_copy_cut(existing, sizeof existing, dir);
    find_existing(existing);
    while (table != NULL && status == STATUS_OK &&
           getmntent_r(table, &entry, line, sizeof line) != NULL) {
        while (text_ends_with(entry.mnt_dir, "/")) {
            entry.mnt_dir[strlen(entry.mnt_dir) - 1] = '\0';
        }
        /* Other mount points are not touched: one of a server that is down would hang. */
        if (entry.mnt_dir[0] == '/' && strstr(entry.mnt_opts, "bind") == NULL &&
            (is_below(dir, entry.mnt_dir) || lies_below(existing, entry.mnt_dir)) &&
            !is_mount_point(entry.mnt_dir)) {
            status =
                ERR(err, INVALID,
                    "no volume is mounted at \"%s\": mount it, or remove its line from %s",
                    entry.mnt_dir, fstab);
        }
    }
    if (table != NULL) {
        (void)endmntent(table); /* Was only read. */
    }
    return status;
}

uint64_t files_find_mount(const struct files *files)
{
    char dir[FILES_PATH_SIZE];

    text_copy_cut(dir, sizeof dir, files->data_dir);
    find_existing(dir);
    return find_mount(dir);
}

enum status files_check_mount(const struct files *files, uint64_t mount_id, struct err *err)
{
    return mount_id == 0 || files_find_mount(files) == mount_id
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the data directory is now on a different volume, because a volume was "
                     "mounted or unmounted; nothing there was changed: check that the right volume "
                     "is mounted");
}

/* A copy may have only begun. */
static bool has_database(const struct files *files)
{
    static const char *const names[] = {"PG_VERSION", "base", "global"};
    char path[FILES_PATH_SIZE];
    struct err err;

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (files_path(path, files->data_dir, names[i], &err) == STATUS_OK && file_exists(path)) {
            return true;
        }
    }
    return false;
}

bool files_are_covered(const struct files *files, pid_t server)
{
    struct stat named;
    struct stat used;
    bool is_covered;

    files_act_begin(files);
    is_covered = stat(files->data_dir, &named) == 0 && proc_stat_link(server, "cwd", &used) &&
                 (named.st_dev != used.st_dev || named.st_ino != used.st_ino) &&
                 has_database(files);
    files_act_end(files);
    return is_covered;
}

enum status files_end_covered(
    const struct files *files, const char *used_dir, uint64_t start_wall_ms, bool *is_spoilt,
    struct err *err)
{
    const enum status status = proc_end_all(used_dir, files->program, END_MS, err);
    struct files_look look;
    struct err unmarked;

    files_look_at(files, &look);
    /* If a server runs there, the settings name the directory of another one. */
    *is_spoilt = !look.server_runs && look.control_mtime_ns / 1000000 >= (int64_t)start_wall_ms;
    if (!*is_spoilt) {
        return status;
    }
    look.record.data_dir_id = clock_random_u64();
    look.record.forked = look.record.fork_has_data = true;
    if (files_write_record(files, &look.record, &unmarked) != STATUS_OK) {
        *err = unmarked; /* This is the worse one. */
        return err->status;
    }
    return status;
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
    status =
        volume[0] == '\0' || text_equal(volume, own_volume)
            ? file_remove(path, err)
            : file_replace_if_changed(path, note, strlen(note), files_mode_at(path), NULL, err);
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
        read_note(path, note, err) != STATUS_OK || !text_starts_with(note, head)) {
        return STATUS_OK; /* Nothing is known. */
    }
    note[length + strcspn(&note[length], "\n")] = '\0';
    return is_mount_point(&note[length])
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the volume of raft.data_dir is not mounted at \"%s\": mount it. If it is "
                     "permanently lost, delete " FILES_STORE_NOTE_NAME " in postgresql.data_dir",
                     &note[length]);
}
