/*
 * pg_verifybackup would read all data once more, and would complain of the node's own files. The
 * names and sizes are enough to show that nothing was lost on the way to its place.
 */
#include "pgctl/datadir/files_verify_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_places_sys.h"

/* The server writes one line for each file: { "Path": "base/5/1259", "Size": 114688, ... } */
#define BEFORE_PATH "{ \"Path\": \""
#define BEFORE_SIZE "\", \"Size\": "

static bool is_of_tables(const char *name)
{
    /* JSON escapes nothing in the names that PostgreSQL gives. */
    return strchr(name, '\\') == NULL &&
           (text_starts_with(name, "base/") || text_starts_with(name, "global/") ||
            text_starts_with(name, "pg_tblspc/") || text_starts_with(name, "pg_xact/"));
}

static enum status verify_line(const struct files *files, char *line, struct err *err)
{
    char *end = text_starts_with(line, BEFORE_PATH) ? strstr(line, BEFORE_SIZE) : NULL;
    char path[FILES_PATH_SIZE];
    const char *name;
    struct stat info;
    enum status status;

    if (end == NULL) {
        return STATUS_OK;
    }
    *end = '\0';
    name = &line[strlen(BEFORE_PATH)];
    status = files_path(path, files->data_dir, name, err);
    if (status != STATUS_OK || !is_of_tables(name) ||
        (stat(path, &info) == 0 && info.st_size == strtoll(&end[strlen(BEFORE_SIZE)], NULL, 10))) {
        return status;
    }
    return ERR(
        err, CORRUPT, "\"%s\" was sent by the source, but is missing or incomplete in the copy",
        name);
}

static enum status verify_manifest(const struct files *files, const char *path, struct err *err)
{
    FILE *manifest = fopen(path, "re");
    enum status status = STATUS_OK;
    char *line = NULL;
    size_t size = 0;

    if (manifest == NULL) {
        return errno == ENOENT ? STATUS_OK : files_sys_err(err, "open", path); /* no-manifest */
    }
    while (status == STATUS_OK && getline(&line, &size, manifest) != -1) {
        status = verify_line(files, line, err);
    }
    if (status == STATUS_OK && ferror(manifest) != 0) {
        status = files_sys_err(err, "read", path);
    }
    free(line);
    (void)fclose(manifest); /* Was only read. */
    return status;
}

enum status files_verify_copy(
    const struct files *files, bool is_base_backup, uint64_t source_lacks, struct err *err)
{
    char path[FILES_PATH_SIZE];
    struct files_missing missing;
    enum status status = files_find_missing_tablespace(files, source_lacks, &missing, err);

    if (status == STATUS_OK && missing.tablespaces != 0) {
        return ERR(
            err, CORRUPT,
            "the copy is missing the files of the tablespace in \"%s\": check the source and the "
            "clone method",
            missing.folder);
    }
    if (status != STATUS_OK || !is_base_backup) {
        return status;
    }
    status = files_path(path, files->data_dir, "backup_manifest", err);
    files_act_begin(files);
    status = status != STATUS_OK ? status : verify_manifest(files, path, err);
    files_act_end(files);
    return status;
}

static enum status refuse_table(
    const char *path, const char *name, const void *context, struct err *err)
{
    (void)context;
    return name[0] == 't' ? STATUS_OK : ERR(err, REFUSED, "\"%s\" belongs to a table", path);
}

static enum status refuse_database(
    const char *path, const char *name, const void *context, struct err *err)
{
    return name[strspn(name, "0123456789")] == '\0' ? files_each(path, refuse_table, context, err)
                                                    : STATUS_OK;
}

enum status files_verify_no_tables(const struct files *files, const char *dir, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = files_each(dir, refuse_database, NULL, err);
    files_act_end(files);
    return status;
}
