#include "pgctl/datadir/files_work_sys.h"

#include <stdio.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"

#define WORK_PATH_SIZE (FILES_PATH_SIZE + sizeof FILES_WORK_ENDING)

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
