/*
 * Group access (initdb --allow-group-access). A backup then runs as another user of the group, and
 * fails at the first file that it cannot read. PostgreSQL goes by the mode of the data directory,
 * and gives all directories below it the same one.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/format/owned.h"

#define PRIVATE_FILE 0600
#define GROUP_FILE   0640

bool files_has_group_access(const char *dir)
{
    struct stat info;

    return stat(dir, &info) == 0 && (info.st_mode & 0777) == 0750;
}

mode_t files_mode_at(const char *path)
{
    char dir[FILES_PATH_SIZE];

    files_dir_of(path, dir);
    return files_has_group_access(dir) ? GROUP_FILE : PRIVATE_FILE;
}

/* Other files are the user's. PostgreSQL even refuses a private key that the group may read. */
static bool may_be_ours(const char *name)
{
    return strstr(name, ".conf") != NULL || owned_judge(name, false, "") == OWNED_BY_DATABASE;
}

static enum status open_file(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct stat info;

    (void)context;
    if (!may_be_ours(name) || lstat(path, &info) == -1 || !S_ISREG(info.st_mode) ||
        (info.st_mode & 0777) != PRIVATE_FILE || chmod(path, GROUP_FILE) == 0) {
        return STATUS_OK;
    }
    /* It is gone, or it belongs to another user and so is none of ours. */
    return errno == ENOENT || errno == EPERM ? STATUS_OK
                                             : files_sys_err(err, "set the mode of", path);
}

enum status files_open_to_group(const struct files *files, struct err *err)
{
    return files_has_group_access(files->data_dir)
               ? files_each(files->data_dir, open_file, NULL, err)
               : STATUS_OK;
}
