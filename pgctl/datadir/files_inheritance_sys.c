#include "pgctl/datadir/files_inheritance_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_shared_sys.h"
#include "pgctl/format/inheritance.h"

#define AUTO_CONF   "postgresql.auto.conf"
#define LIMIT_BYTES ((size_t)1024 * 1024)

enum status files_read_auto_conf(const struct files *files, char **text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, AUTO_CONF, err);

    *text = NULL;
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = file_read_alloc(path, LIMIT_BYTES, text, NULL, err);
    files_act_end(files);
    if (status == STATUS_NOT_FOUND) {
        *text = strdup("");
        ASSERT(*text != NULL);
        return STATUS_OK;
    }
    return status;
}

static enum status write_auto_conf(
    const struct files *files, const char *old, const char *text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, AUTO_CONF, err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = files_shared_replace(
            path, files_shared_sum(file_is_missing(path) ? NULL : old), text, files_mode_at(path),
            err);
        files_act_end(files);
    }
    return status;
}

enum status files_inherit(
    const struct files *files, const char *record, uint32_t skipped, uint32_t *changed,
    struct err *err)
{
    char *old = NULL;
    enum status status = files_read_auto_conf(files, &old, err);
    struct text out;
    size_t size;
    char *made;

    *changed = 0;
    if (status != STATUS_OK) {
        return status;
    }
    size = strlen(old) + INHERITANCE_BYTES;
    made = malloc(size);
    ASSERT(made != NULL);
    text_init(&out, made, size);
    *changed = inheritance_apply(old, record, skipped, &out);
    ASSERT(!text_overflowed(&out));
    if (!text_equal(old, made)) {
        status = write_auto_conf(files, old, made, err);
    }
    free(made);
    free(old);
    return status;
}
