/*
 * Where PostgreSQL's configuration files are, if the settings do not say it.
 *
 * Usually they are in the data directory. Debian's pg_createcluster puts them into
 * /etc/postgresql/<version>/<name>. A server that we take over reads them there until it is
 * restarted, so this is also where we write them.
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/layout.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_layout_sys.h"
#include "pgctl/format/opts.h"

static bool is_same_dir(const char *a, const char *b)
{
    struct stat info_a;
    struct stat info_b;

    return stat(a, &info_a) == 0 && stat(b, &info_b) == 0 && info_a.st_dev == info_b.st_dev &&
           info_a.st_ino == info_b.st_ino;
}

static bool has_file(const char *dir, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, dir, name, &err) == STATUS_OK && file_exists(path);
}

/*
 * The file that the last start of this data directory used, whoever made it. If the directory is a
 * copy, its postmaster.opts is still that of the original, whose files are not ours.
 */
static bool find_by_last_start(const struct files *files, char conf[FILES_PATH_SIZE])
{
    char path[FILES_PATH_SIZE];
    char started[FILES_PATH_SIZE];
    char dir[FILES_PATH_SIZE];
    char text[8192];
    struct err err;

    if (files_path(path, files->data_dir, "postmaster.opts", &err) != STATUS_OK ||
        file_read(path, text, sizeof text, NULL, &err) != STATUS_OK ||
        !opts_find_config(text, conf, started, sizeof started)) {
        return false;
    }
    files_dir_of(conf, dir);
    return started[0] == '\0' || is_same_dir(started, files->data_dir) || is_same_dir(started, dir);
}

/* A cluster of pg_createcluster that was never started, or whose postmaster.opts is gone. */
static bool find_by_debian(const struct files *files, char conf[FILES_PATH_SIZE])
{
    const char *name = strrchr(files->data_dir, '/');
    const char *version = name;

    if (has_file(files->data_dir, "postgresql.conf") ||
        has_file(files->data_dir, "postgresql.conf.backup")) {
        return false;
    }
    while (version > files->data_dir && version[-1] != '/') {
        version--;
    }
    return version > files->data_dir &&
           path_print(conf, FILES_PATH_SIZE, LAYOUT_DEBIAN_SERVERS "/%s/postgresql.conf", version);
}

/* It is there, and not in the data directory of another server. */
static bool is_usable(const char *conf, const char *dir)
{
    return file_exists(conf) && !has_file(dir, "PG_VERSION");
}

enum status files_find_config(struct files *files, struct err *err)
{
    char conf[FILES_PATH_SIZE];
    char dir[FILES_PATH_SIZE];
    const char *name;

    if (!has_file(files->data_dir, "PG_VERSION") ||
        (!find_by_last_start(files, conf) && !find_by_debian(files, conf))) {
        return STATUS_OK;
    }
    files_dir_of(conf, dir);
    if (is_same_dir(dir, files->data_dir) || !is_usable(conf, dir)) {
        return STATUS_OK;
    }
    name = &conf[strlen(dir) + 1];
    if (!text_ends_with(name, ".conf") ||
        strlen(name) - strlen(".conf") >= sizeof files->base_name) {
        return ERR(
            err, INVALID,
            "PostgreSQL was started with the configuration file \"%s\"; its name must end in "
            ".conf",
            conf);
    }
    text_copy_cut(files->config_dir, sizeof files->config_dir, dir);
    (void)snprintf(
        files->base_name, sizeof files->base_name, "%.*s", (int)(strlen(name) - strlen(".conf")),
        name);
    return STATUS_OK;
}
