#include "pgctl/datadir/files_tablespace_sys.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"

/* --- Tables. A visitor ends the search with an error when it has found one. --- */

static enum status refuse_table(
    const char *path, const char *name, const void *context, struct err *err)
{
    const bool is_temporary = name[0] == 't';

    (void)context;
    return is_temporary ? STATUS_OK : ERR(err, REFUSED, "\"%s\" is a table", path);
}

static enum status search_database(
    const char *path, const char *name, const void *context, struct err *err)
{
    return text_equal(name, "pgsql_tmp") ? STATUS_OK : files_each(path, refuse_table, context, err);
}

bool files_tablespace_has_tables(const char *dir)
{
    struct err found;

    return files_each(dir, search_database, NULL, &found) != STATUS_OK;
}

/* --- A move --- */

/* The beginning of pg_control, which is the same in all versions. */
struct control_head {
    uint64_t system_identifier;
    uint32_t format;
    uint32_t catalog_version;
    uint32_t state;
};

#define STATE_SHUT_DOWN             1
#define STATE_SHUT_DOWN_IN_RECOVERY 2

/* False unless the server was shut down cleanly. */
static bool find_shutdown(const struct files *files, struct statx_timestamp *time)
{
    char path[FILES_PATH_SIZE];
    struct control_head head;
    struct statx info;
    struct err err;
    FILE *file;
    bool is_read;

    if (files_path(path, files->data_dir, "global/pg_control", &err) != STATUS_OK) {
        return false;
    }
    file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    is_read = fread(&head, sizeof head, 1, file) == 1 &&
              statx(fileno(file), "", AT_EMPTY_PATH, STATX_MTIME, &info) == 0;
    (void)fclose(file); /* Was only read. */
    if (!is_read) {
        return false;
    }
    *time = info.stx_mtime;
    return head.state == STATE_SHUT_DOWN || head.state == STATE_SHUT_DOWN_IN_RECOVERY;
}

static bool is_later(struct statx_timestamp a, struct statx_timestamp b)
{
    return a.tv_sec > b.tv_sec || (a.tv_sec == b.tv_sec && a.tv_nsec > b.tv_nsec);
}

bool files_tablespace_was_moved(const struct files *files, const char *dir, bool is_known)
{
    struct statx_timestamp shutdown;
    struct statx info;

    if (!find_shutdown(files, &shutdown) ||
        statx(AT_FDCWD, dir, 0, STATX_CTIME | STATX_BTIME, &info) == -1) {
        return false;
    }
    /* A chown changes an old copy too, so a change counts only for the directory that was ours. */
    if (is_known) {
        return is_later(info.stx_ctime, shutdown);
    }
    return (info.stx_mask & STATX_BTIME) != 0 && is_later(info.stx_btime, shutdown);
}
