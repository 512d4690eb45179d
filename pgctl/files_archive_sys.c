/*
 * Which files wait for archive_command. PostgreSQL notes this in pg_wal/archive_status: an empty
 * file "<name>.ready" becomes "<name>.done".
 */
#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/files_impl_sys.h"

#define STATUS_DIR "pg_wal/archive_status"
#define READY      ".ready"
#define DONE       ".done"

/* Longer names are those of partial segments and of backups. Replay asks for neither. */
static enum status keep_oldest(
    const char *path, const char *name, const void *context, struct err *err)
{
    char *const oldest = *(char *const *)context;
    char waiting[WAL_SEGMENT_NAME_SIZE];

    (void)path;
    (void)err;
    if (text_ends_with(name, READY) && strlen(name) - strlen(READY) < sizeof waiting) {
        (void)snprintf(waiting, sizeof waiting, "%.*s", (int)(strlen(name) - strlen(READY)), name);
        if (oldest[0] == '\0' || strcmp(waiting, oldest) < 0) {
            memcpy(oldest, waiting, sizeof waiting);
        }
    }
    return STATUS_OK;
}

static enum status state_path(
    const struct files *files, const char *name, const char *state, char path[FILES_PATH_SIZE],
    struct err *err)
{
    char below[64];

    (void)snprintf(below, sizeof below, STATUS_DIR "/%.24s%s", name, state);
    return files_path(path, files->data_dir, below, err);
}

enum status files_find_unarchived(
    const struct files *files, char name[WAL_SEGMENT_NAME_SIZE], struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = state_path(files, name, DONE, path, err);

    files_act_begin(files);
    if (status == STATUS_OK && file_exists(path)) {
        name[0] = '\0';
    }
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, STATUS_DIR, err);
    }
    if (status == STATUS_OK) {
        status = files_each(path, keep_oldest, &name, err);
    }
    files_act_end(files);
    return status;
}

enum status files_mark_archived(const struct files *files, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = state_path(files, name, DONE, path, err);

    files_act_begin(files);
    if (status == STATUS_OK) {
        status = file_replace(path, "", 0, 0600, err);
    }
    if (status == STATUS_OK) {
        status = state_path(files, name, READY, path, err);
    }
    if (status == STATUS_OK) {
        status = file_remove(path, err);
    }
    files_act_end(files);
    return status;
}
