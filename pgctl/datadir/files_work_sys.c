#include "pgctl/datadir/files_work_sys.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"

#define WORK_PATH_SIZE (FILES_PATH_SIZE + sizeof FILES_WORK_ENDING)

#define LINKED_LEVELS    2
#define LINKED_DIR_BYTES 32768 /* A larger directory is something like an archive of WAL. */

static void name_work_dir(const struct files *files, char path[WORK_PATH_SIZE])
{
    (void)snprintf(path, WORK_PATH_SIZE, "%s" FILES_WORK_ENDING, files->data_dir); /* It fits. */
}

static bool has_database(const char *dir)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, dir, "PG_VERSION", &err) == STATUS_OK && file_exists(path);
}

bool files_has_database(const struct files *files)
{
    bool has;

    files_act_begin(files);
    has = has_database(files->data_dir);
    files_act_end(files);
    return has;
}

enum status files_drop_work(const struct files *files, struct err *err)
{
    char path[WORK_PATH_SIZE];
    enum status status;

    name_work_dir(files, path);
    files_act_begin(files);
    status = files_has_entry(path) ? file_remove_tree(path, err) : STATUS_OK;
    files_act_end(files);
    return status;
}

enum status files_begin_work(const struct files *files, struct err *err)
{
    char path[WORK_PATH_SIZE];
    enum status status = files_drop_work(files, err);
    bool is_made;

    name_work_dir(files, path);
    files_act_begin(files);
    is_made = status == STATUS_OK && mkdir(path, 0700) == 0;
    files_act_end(files);
    if (!is_made) {
        return status;
    }
    status = files_remove_empty_dir(files, err);
    return status == STATUS_OK && file_exists(files->data_dir) ? files_drop_work(files, err)
                                                               : status;
}

struct linking {
    const char *to;
    dev_t device; /* Of the daemon's working directory. */
    int levels;   /* That are left below this one. */
};

static bool may_hold_scripts(const char *path, const struct stat *info, dev_t device)
{
    const int fd = S_ISDIR(info->st_mode) && info->st_dev == device
                       ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                       : -1;

    if (fd != -1) {
        (void)close(fd); /* Nothing was written. */
    }
    return fd != -1 && info->st_size <= LINKED_DIR_BYTES && !has_database(path) &&
           !text_ends_with(path, FILES_WORK_ENDING);
}

static enum status link_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct linking *linking = context;
    char target[FILES_PATH_SIZE];
    const struct linking below = {
        .to = target, .device = linking->device, .levels = linking->levels - 1};
    const enum status status = files_path(target, linking->to, name, err);
    struct stat info;

    if (status != STATUS_OK || stat(path, &info) == -1) {
        return status; /* The command would not find it either. */
    }
    if (S_ISREG(info.st_mode)) {
        return symlink(path, target) == 0 ? STATUS_OK : files_sys_err(err, "create link", target);
    }
    if (below.levels < 0 || !may_hold_scripts(path, &info, linking->device)) {
        return STATUS_OK;
    }
    return mkdir(target, 0700) == 0 ? files_each(path, link_entry, &below, err)
                                    : files_sys_err(err, "create directory", target);
}

enum status files_link_work(const struct files *files, struct err *err)
{
    char path[WORK_PATH_SIZE];
    char daemon_dir[FILES_PATH_SIZE];
    struct linking linking = {.to = path, .levels = LINKED_LEVELS};
    enum status status = STATUS_OK;
    struct stat info;

    name_work_dir(files, path);
    if (getcwd(daemon_dir, sizeof daemon_dir) == NULL || stat(daemon_dir, &info) == -1) {
        return files_sys_err(err, "stat the working directory", ".");
    }
    linking.device = info.st_dev;
    files_act_begin(files);
    if (files_has_entry(path)) {
        status = files_each(daemon_dir, link_entry, &linking, err);
    }
    files_act_end(files);
    return status;
}

enum status files_end_work(const struct files *files, enum files_work *work, struct err *err)
{
    char path[WORK_PATH_SIZE];
    enum status status = STATUS_OK;

    name_work_dir(files, path);
    files_act_begin(files);
    *work = files_has_entry(path) ? FILES_WORK_USED : FILES_WORK_NONE;
    if (has_database(path) && !has_database(files->data_dir)) {
        *work = FILES_WORK_MISTAKEN;
        if (!files_has_entry(files->data_dir)) {
            status = file_rename(path, files->data_dir, err);
        }
    }
    files_act_end(files);
    return status == STATUS_OK ? files_drop_work(files, err) : status;
}
