#include "pgctl/datadir/hba_edits_sys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "conf/hba_file.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/format/settings.h"

#define FILE_BYTES ((size_t)1 << 20)

static bool is_edited(const char *text, const char *next)
{
    if (hba_file_judge(text) == HBA_FILE_AS_WRITTEN) {
        return false;
    }
    /* Releases up to 0.5.0 wrote no checksum. A file without our banner becomes the base file. */
    return next == NULL ||
           (strstr(text, SETTINGS_BANNER) != NULL && hba_file_sum(text) != hba_file_sum(next));
}

static enum status write_copy(const char *text, struct hba_edit *edit, struct err *err)
{
    char name[32];
    enum status status;

    text_print(name, sizeof name, "pg_hba.conf.edited-%08" PRIx32, hba_file_sum(text));
    status = files_path(edit->copy, edit->dir, name, err);
    if (status != STATUS_OK) {
        return status;
    }
    return file_replace_if_changed(edit->copy, text, strlen(text), 0600, NULL, err);
}

enum status hba_edits_keep(
    const struct files *files, const char *next, struct hba_edit *edit, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *text = NULL;
    enum status status = files_path(path, files->config_dir, "pg_hba.conf", err);

    edit->is_found = false;
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = file_read_alloc(path, FILE_BYTES, &text, NULL, err);
    files_act_end(files);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status == STATUS_OK && is_edited(text, next)) {
        edit->is_found = true;
        status = write_copy(text, edit, err);
    }
    free(text);
    return status;
}
