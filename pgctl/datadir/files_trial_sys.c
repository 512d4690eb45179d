/*
 * The directory of a trial: see trial.h. It has what a start reads before it comes to the data. It
 * is beside the password file and not in the data directory, which may be emptied or copied
 * meanwhile.
 *
 * A relative path in the settings begins in the directory of the server. So the trial has links to
 * all files there that are not PostgreSQL's own, such as server.crt. A relative include begins
 * beside the configuration file, so it also has links to the files there.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_trial_sys.h"
#include "pgctl/format/owned.h"
#include "pgctl/format/settings.h"
#include "pgctl/format/trial.h"
#include "pgfiles/conf_line.h"

#define CONF_LIMIT_BYTES ((size_t)1024 * 1024)
#define READS_MAX        5

/* The files live for a second: nothing is synced. */
static enum status put_file(
    const char *dir, const char *name, const void *data, size_t size, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, dir, name, err);
    ssize_t count;
    int fd;

    if (status != STATUS_OK) {
        return status;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    count = fd == -1 ? -1 : write(fd, data, size);
    if (count != (ssize_t)size) {
        errno = count == -1 ? errno : ENOSPC;
        status = files_sys_err(err, "write", path);
    }
    if (fd != -1) {
        (void)close(fd);
    }
    return status;
}

static enum status put_dirs(const char *trial, struct err *err)
{
    static const char *const names[] = {"global",      "base",        "pg_notify",
                                        "pg_dynshmem", "pg_stat_tmp", "pg_replslot",
                                        "pg_tblspc",   "pg_stat",     "pg_logical"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        char path[FILES_PATH_SIZE];
        const enum status status = files_path(path, trial, names[i], err);

        if (status != STATUS_OK) {
            return status;
        }
        if (mkdir(path, 0700) == -1) {
            return files_sys_err(err, "create directory", path);
        }
    }
    return STATUS_OK;
}

/* A server that runs may write the control file meanwhile: two reads agree if it did not. */
static enum status copy_steady(
    const struct files *files, const char *trial, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *last = NULL;
    size_t last_size = 0;
    bool steady = false;
    enum status status = files_path(path, files->data_dir, name, err);

    for (int i = 0; i < READS_MAX && status == STATUS_OK && !steady; i++) {
        char *data = NULL;
        size_t size = 0;

        status = file_read_alloc(path, CONF_LIMIT_BYTES, &data, &size, err);
        steady = status == STATUS_OK && last != NULL && size == last_size &&
                 memcmp(data, last, size) == 0;
        free(last);
        last = data;
        last_size = size;
    }
    if (status == STATUS_OK) {
        status = put_file(trial, name, last, last_size, err);
    }
    free(last);
    return status;
}

/* A trial must not write to these, or would take them for its own. */
static bool is_postgresqls(const char *name)
{
    return owned_judge(name, false, "") == OWNED_BY_DATABASE || text_equal(name, "log") ||
           text_equal(name, "postgresql.auto.conf");
}

/* A file that the trial has already stays. */
static enum status link_other(
    const char *path, const char *name, const void *trial, struct err *err)
{
    char to[FILES_PATH_SIZE];
    const enum status status = files_path(to, trial, name, err);

    if (status == STATUS_OK && !is_postgresqls(name) && symlink(path, to) == -1 &&
        errno != EEXIST) {
        return files_sys_err(err, "create link", to);
    }
    return status;
}

/* What the generated file includes: the user's own, or what will become that when it is first
 * written. */
static void add_include(
    const struct files *files, const char *conf, const char *live, struct text *out)
{
    const bool is_users = live != NULL && !settings_is_generated(live);
    char name[96];
    char path[FILES_PATH_SIZE];
    struct err err;

    (void)snprintf(name, sizeof name, "%s%s.conf", files->base_name, is_users ? "" : ".base");
    if (conf_line_first(conf).include != CONF_INCLUDE_FILE &&
        files_path(path, files->config_dir, name, &err) == STATUS_OK && file_exists(path)) {
        conf_line_add_include(out, path);
    }
}

static enum status put_conf(
    const struct files *files, const char *trial, const char *conf, char **live, struct err *err)
{
    const size_t size = strlen(conf) + (size_t)2 * FILES_PATH_SIZE + 16;
    char path[FILES_PATH_SIZE];
    char name[96];
    char *data = malloc(size);
    enum status status;
    struct text text;

    if (data == NULL) {
        return ERR(err, FULL, "out of memory for a configuration check");
    }
    (void)snprintf(name, sizeof name, "%s.conf", files->base_name);
    status = files_path(path, files->config_dir, name, err);
    if (status == STATUS_OK) {
        status = file_read_alloc(path, CONF_LIMIT_BYTES, live, NULL, err);
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        const struct conf_line first = conf_line_first(conf);
        /* The file of self_signed_tls comes before those of the user, which override it. */
        const size_t ours = first.include == CONF_INCLUDE_IF_EXISTS ? first.span.length : 0;

        text_init(&text, data, size);
        text_add_bytes(&text, conf, ours);
        add_include(files, &conf[ours], *live, &text);
        text_add(&text, &conf[ours]);
        status = put_file(trial, "postgresql.conf", data, text.length, err);
    }
    free(data);
    return status;
}

/* What ALTER SYSTEM has set, without what the daemon itself has there. Each trial gets the lines
 * for TLS, because these are never taken back. */
static enum status put_auto(
    const struct files *files, const char *trial, bool is_whole, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *data = NULL;
    char *made = NULL;
    enum status status = files_path(path, files->data_dir, "postgresql.auto.conf", err);
    struct text text;

    if (status == STATUS_OK) {
        status = file_read_alloc(path, CONF_LIMIT_BYTES, &data, NULL, err);
    }
    made = status == STATUS_OK ? malloc(strlen(data) + 1) : NULL;
    if (made != NULL) {
        text_init(&text, made, strlen(data) + 1);
        (is_whole ? settings_strip_auto : settings_keep_tls)(data, &text);
        status = put_file(trial, "postgresql.auto.conf", made, text.length, err);
    }
    free(made);
    free(data);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status make(
    const struct files *files, const struct files_settings *settings, const char *trial,
    char **live, struct err *err)
{
    const struct {
        const char *name;
        const char *text;
    } lines[] = {
        {"pg_hba.conf",   settings->hba  },
        {"pg_ident.conf", settings->ident},
    };
    enum status status = put_dirs(trial, err);

    if (status == STATUS_OK) {
        status = copy_steady(files, trial, "PG_VERSION", err);
    }
    if (status == STATUS_OK) {
        status = copy_steady(files, trial, "global/pg_control", err);
    }
    for (size_t i = 0; i < ARRAY_SIZE(lines) && status == STATUS_OK; i++) {
        if (lines[i].text != NULL) {
            status = put_file(trial, lines[i].name, lines[i].text, strlen(lines[i].text), err);
        }
    }
    if (status == STATUS_OK) {
        status = put_auto(files, trial, settings->with_auto, err);
    }
    if (status == STATUS_OK) {
        status = put_conf(files, trial, settings->conf, live, err);
    }
    if (status == STATUS_OK) {
        status = files_each(files->data_dir, link_other, trial, err);
    }
    return status == STATUS_OK ? files_each(files->config_dir, link_other, trial, err) : status;
}

enum status files_make_trial(
    const struct files *files, const struct files_settings *settings, char **live, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "global/pg_control", err);
    bool has_data;

    *live = NULL;
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    has_data = file_exists(path);
    files_act_end(files);
    if (!has_data) {
        return ERR(err, NOT_FOUND, "there is no data directory yet");
    }
    status = files_remove_private_dir(files, files->trial_dir, err);
    if (status == STATUS_OK) {
        status = files_make_private_dir(files, files->trial_dir, err);
    }
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = make(files, settings, files->trial_dir, live, err);
        files_act_end(files);
    }
    return status;
}

/* A file without a name: nothing is left of it. Not every file system has them. */
static bool takes_files(const char *dir)
{
    const int fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd != -1) {
        (void)close(fd);
    }
    return fd != -1 || (errno != ENOENT && errno != ENOTDIR && errno != EACCES && errno != EROFS);
}

void files_try_log_dir(const struct files *files, const char *dir, char *why, size_t size)
{
    char path[FILES_PATH_SIZE];
    struct err err;
    bool works;
    int cause;

    why[0] = '\0';
    if (dir[0] == '/') {
        text_copy_cut(path, sizeof path, dir);
    } else if (files_path(path, files->data_dir, dir, &err) != STATUS_OK) {
        return;
    }
    files_act_begin(files);
    works = takes_files(path);
    if (!works && errno == ENOENT) { /* PostgreSQL makes the last part itself. */
        path[strlen(path) - strlen(strrchr(path, '/')) + 1] = '\0';
        works = takes_files(path);
    }
    cause = errno;
    files_act_end(files);
    if (!works) {
        text_print(why, size, "log_directory \"%s\": %s", dir, strerror(cause));
    }
}
