#include "cli/kit/swap_sys.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "conf/history_file.h"

#define PATH_SIZE 1100
#define OLD_SIZE  (PATH_SIZE + sizeof SWAP_END)

/* Without the first one there is no store. The last one is no part of it, but belongs to it. */
static const char *const store_files[] = {"data.mdb", "lock.mdb", "events", HISTORY_FILE_NAME};
#define HISTORY_FILE (ARRAY_SIZE(store_files) - 1)

/* The daemon's list of directories that it empties before a clone; see files_places_sys.c. */
#define PLACES_NAME "places"
#define PLACES_WAL  "wal "

static void old_path(const char *path, char old[OLD_SIZE])
{
    (void)snprintf(old, OLD_SIZE, "%s" SWAP_END, path);
}

static void store_path(const char *dir, size_t file, char path[PATH_SIZE])
{
    (void)snprintf(path, PATH_SIZE, "%s/%s", dir, store_files[file]);
}

enum status swap(
    const char *settings, const struct settings_file *edited, const char *store_dir,
    struct err *err)
{
    char path[PATH_SIZE];
    char old[OLD_SIZE];
    struct err ignored;
    enum status status;

    old_path(settings, old);
    if (link(settings, old) != 0) {
        return ERR(err, IO, "could not keep \"%s\" as \"%s\": %s", settings, old, strerror(errno));
    }
    status = settings_file_write(settings, edited, err);
    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        store_path(store_dir, i, path);
        old_path(path, old);
        status = file_rename(path, old, err);
    }
    if (status != STATUS_OK && swap_back(settings, store_dir, &ignored) != STATUS_OK) {
        err_add_context(err, "%s", ignored.text);
    }
    return status;
}

bool swap_is_done(const char *settings)
{
    char old[OLD_SIZE];

    old_path(settings, old);
    return file_exists(old);
}

/* The settings come last, because they tell whether there is something to put back. */
enum status swap_back(const char *settings, const char *store_dir, struct err *err)
{
    char path[PATH_SIZE];
    char old[OLD_SIZE];
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        store_path(store_dir, i, path);
        old_path(path, old);
        status = file_rename(old, path, err);
    }
    old_path(settings, old);
    return status == STATUS_OK ? file_rename(old, settings, err) : status;
}

enum status swap_forget(
    const char *settings, const struct settings_file *edited, const char *store_dir,
    struct err *err)
{
    char path[PATH_SIZE];
    char old[OLD_SIZE];
    enum status status = settings_file_write(settings, edited, err);

    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        store_path(store_dir, i, path);
        old_path(path, old);
        status = file_remove(old, err);
    }
    old_path(settings, old);
    return status == STATUS_OK ? file_remove(old, err) : status;
}

enum status swap_empty(const char *store_dir, struct err *err)
{
    char path[PATH_SIZE];
    enum status status = STATUS_OK;

    for (size_t i = 0; i < HISTORY_FILE && status == STATUS_OK; i++) {
        store_path(store_dir, i, path);
        status = file_remove(path, err);
    }
    return status;
}

enum status swap_put_history(const char *store_dir, const char *json, struct err *err)
{
    char path[PATH_SIZE];

    store_path(store_dir, HISTORY_FILE, path);
    if (json == NULL && file_exists(path)) {
        return STATUS_OK;
    }
    json = json == NULL ? "[]" : json;
    return file_replace(path, json, strlen(json), 0600, err);
}

/* With the inode 0 the daemon takes nothing there for its own. */
enum status swap_put_wal(const char *store_dir, const char *wal, struct err *err)
{
    char path[PATH_SIZE];
    char line[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" PLACES_NAME, store_dir);
    (void)snprintf(line, sizeof line, PLACES_WAL "0 %s\n", wal);
    return wal[0] == '\0' ? file_remove(path, err)
                          : file_replace(path, line, strlen(line), 0600, err);
}

void swap_read_wal(const char *store_dir, char *wal, size_t size)
{
    char path[PATH_SIZE];
    char line[PATH_SIZE];
    FILE *file;

    wal[0] = '\0';
    (void)snprintf(path, sizeof path, "%s/" PLACES_NAME, store_dir);
    file = fopen(path, "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (text_starts_with(line, PLACES_WAL) && strchr(line, '/') != NULL) {
            text_copy_cut(wal, size, strchr(line, '/'));
        }
    }
    if (file != NULL) {
        (void)fclose(file); /* Was only read. */
    }
}
