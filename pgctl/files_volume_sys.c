/*
 * The volume of the data directory.
 *
 * If it is not mounted when the machine boots, the data directory looks empty. A clone would then
 * fill the root disk, and vanish below the volume when somebody mounts it. So a file beside the
 * daemon's own store has two lines: the data directory, and where its volume was mounted.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/files_impl_sys.h"

#define NOTE_SIZE (2 * FILES_PATH_SIZE + 2)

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

enum status files_keep_volume(const struct files *files, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    char note[NOTE_SIZE];

    find_mount_point(files->data_dir, dir);
    if (dir[0] == '\0') {
        return files_forget_volume(files, err);
    }
    (void)snprintf(note, sizeof note, "%s\n%s\n", files->data_dir, dir);
    return file_replace_if_changed(files->volume_path, note, strlen(note), 0600, NULL, err);
}

bool files_lack_volume(const struct files *files, char dir[FILES_PATH_SIZE])
{
    char note[NOTE_SIZE];
    char *rest = NULL;
    const char *data_dir;
    const char *mounted;
    struct err err;

    if (file_read(files->volume_path, note, sizeof note, NULL, &err) != STATUS_OK) {
        return false; /* Nothing is known. */
    }
    data_dir = strtok_r(note, "\n", &rest);
    mounted = strtok_r(NULL, "\n", &rest);
    return mounted != NULL && text_equal(data_dir, files->data_dir) &&
           text_copy(dir, FILES_PATH_SIZE, mounted) && !is_mount_point(dir);
}

enum status files_forget_volume(const struct files *files, struct err *err)
{
    return file_exists(files->volume_path) ? file_remove(files->volume_path, err) : STATUS_OK;
}
