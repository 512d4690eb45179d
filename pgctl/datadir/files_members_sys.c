#include "pgctl/datadir/files_members_sys.h"

#include <string.h>

#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/record.h"

enum status files_read_members(const char *data_dir, struct members *members, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char text[MEMBERS_TEXT_SIZE];

    if (files_path(path, data_dir, RECORD_MEMBERS_FILE_NAME, err) != STATUS_OK ||
        !file_exists(path)) {
        return ERR(err, NOT_FOUND, "the data directory has no list of members");
    }
    if (file_read(path, text, sizeof text, NULL, err) != STATUS_OK) {
        return err->status;
    }
    return members_parse(text, members) ? STATUS_OK : ERR(err, CORRUPT, "\"%s\" is damaged", path);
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
