#include "pgctl/datadir/files_self_signed_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/authority_gnutls.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "conf/tls.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/format/settings.h"

#define CONF_NAME  "self-signed.conf"
#define PATH_SIZE  (FILES_PATH_SIZE + 32)
#define LINES_SIZE (4 * PATH_SIZE + 128)

/* In raft.data_dir. But that of a daemon that runs as root may be closed to PostgreSQL's user, so
 * its files are beside the data directory. */
static void find_path(const struct files *files, const char *name, char path[PATH_SIZE])
{
    char store_dir[FILES_PATH_SIZE];

    if (files->change_user) {
        path_print(path, PATH_SIZE, "%s.%s", files->data_dir, name);
    } else {
        files_dir_of(files->marker_path, store_dir);
        path_print(path, PATH_SIZE, "%s/%s", store_dir, name);
    }
}

void files_include_self_signed(const struct files *files, struct text *out)
{
    char path[PATH_SIZE];

    find_path(files, CONF_NAME, path);
    settings_add(out, "include_if_exists", path);
}

static bool has_users_certificate(const struct files *files)
{
    static const char *const names[] = {"server.crt", "server.key"};
    char path[PATH_SIZE];
    bool has = false;

    files_act_begin(files);
    for (size_t i = 0; i < ARRAY_SIZE(names) && !has; i++) {
        path_print(path, sizeof path, "%s/%s", files->data_dir, names[i]);
        has = file_exists(path);
    }
    files_act_end(files);
    return has;
}

/* A sound file keeps its key, and only gets the right owner and mode. */
static enum status keep_certificate(const struct files *files, const char *path, struct err *err)
{
    char made[AUTHORITY_PEM_SIZE];
    char *found = NULL;
    struct err unreadable;
    enum status status = STATUS_OK;
    struct text text;
    bool is_sound;

    files_act_begin(files);
    is_sound = file_read_alloc(path, sizeof made, &found, NULL, &unreadable) == STATUS_OK &&
               authority_is_pair(found);
    files_act_end(files);
    if (!is_sound) {
        text_init(&text, made, sizeof made);
        status = authority_make_self_signed(&text, err);
    }
    if (status == STATUS_OK) {
        status = files_write_private(files, path, is_sound ? found : made, err);
    }
    free(found);
    return status;
}

enum status files_keep_self_signed(const struct files *files, const char *conf, struct err *err)
{
    char lines[LINES_SIZE];
    char path[PATH_SIZE];
    enum status status = STATUS_OK;
    struct text text;

    text_init(&text, lines, sizeof lines);
    files_include_self_signed(files, &text);
    if (conf == NULL || strstr(conf, lines) == NULL) {
        return STATUS_OK;
    }
    text_init(&text, lines, sizeof lines);
    settings_add(&text, "ssl", "on");
    if (!has_users_certificate(files)) {
        find_path(files, CONF_TLS_SELF_SIGNED_FILE, path);
        settings_add(&text, "ssl_cert_file", path);
        settings_add(&text, "ssl_key_file", path);
        status = keep_certificate(files, path, err);
    }
    if (status == STATUS_OK) {
        find_path(files, CONF_NAME, path);
        status = files_write_private(files, path, lines, err);
    }
    if (status != STATUS_OK) {
        err_add_context(err, "could not write the files for self_signed_tls");
    }
    return status;
}
