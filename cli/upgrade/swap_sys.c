#include "cli/upgrade/swap_sys.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file_sys.h"

#define PATH_SIZE 1100
#define OLD_SIZE  (PATH_SIZE + sizeof SWAP_END)

/* Without the first one there is no store. */
static const char *const store_files[] = {"data.mdb", "lock.mdb"};

static void old_path(const char *path, char old[OLD_SIZE])
{
    (void)snprintf(old, OLD_SIZE, "%s" SWAP_END, path);
}

static void store_path(const char *dir, size_t file, char path[PATH_SIZE])
{
    (void)snprintf(path, PATH_SIZE, "%s/%s", dir, store_files[file]);
}

/* With the owner and the rights that the file has. */
static enum status write_settings(const char *path, const char *text, struct err *err)
{
    struct stat info;
    enum status status;

    if (stat(path, &info) != 0) {
        return ERR(err, IO, "could not read \"%s\": %s", path, strerror(errno));
    }
    status = file_replace(path, text, strlen(text), info.st_mode & 0777, err);
    /* Only root can give a file away, and then nobody else can have changed the directory. */
    return status != STATUS_OK || geteuid() != 0 || lchown(path, info.st_uid, info.st_gid) == 0
               ? status
               : ERR(err, IO, "could not give \"%s\" to its owner: %s", path, strerror(errno));
}

enum status swap(const char *settings, const char *text, const char *store_dir, struct err *err)
{
    char path[PATH_SIZE];
    char old[OLD_SIZE];
    struct err ignored;
    enum status status;

    old_path(settings, old);
    if (link(settings, old) != 0) {
        return ERR(err, IO, "could not keep \"%s\" as \"%s\": %s", settings, old, strerror(errno));
    }
    status = write_settings(settings, text, err);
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
    const char *settings, const char *text, const char *store_dir, struct err *err)
{
    char path[PATH_SIZE];
    char old[OLD_SIZE];
    enum status status = write_settings(settings, text, err);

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

    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        store_path(store_dir, i, path);
        status = file_remove(path, err);
    }
    return status;
}
