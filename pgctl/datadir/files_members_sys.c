#include "pgctl/datadir/files_members_sys.h"

#include <string.h>

#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/record.h"

static enum status read_list(
    const char *data_dir, const char *name, struct members *members, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char text[MEMBERS_TEXT_SIZE];

    if (files_path(path, data_dir, name, err) != STATUS_OK || !file_exists(path)) {
        return ERR(err, NOT_FOUND, "the data directory has no list of members");
    }
    if (file_read(path, text, sizeof text, NULL, err) != STATUS_OK) {
        return err->status;
    }
    return members_parse(text, members) ? STATUS_OK : ERR(err, CORRUPT, "\"%s\" is damaged", path);
}

enum status files_read_members(const char *data_dir, struct members *members, struct err *err)
{
    return read_list(data_dir, RECORD_MEMBERS_FILE_NAME, members, err);
}

enum status files_read_last_members(const char *data_dir, struct members *members, struct err *err)
{
    const enum status status = files_read_members(data_dir, members, err);

    return status == STATUS_NOT_FOUND ? read_list(data_dir, RECORD_REMOVED_FILE_NAME, members, err)
                                      : status;
}

enum status files_write_members(
    const struct files *files, pid_t pid, const char *text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    struct files_socket socket;
    enum status status = files_path(path, files->data_dir, RECORD_MEMBERS_FILE_NAME, err);

    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = files_ask_server(files, pid, &socket) == FILES_SERVER_READY
                 ? file_replace_if_changed(path, text, strlen(text), files_mode_at(path), NULL, err)
                 : ERR(err, NOT_FOUND, "PostgreSQL is not running in the data directory");
    files_act_end(files);
    return status;
}
