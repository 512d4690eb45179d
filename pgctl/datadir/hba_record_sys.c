#include "pgctl/datadir/hba_record_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/hba_bans_sys.h"

#define FILE_BYTES ((size_t)1 << 20)

enum status hba_record_read(
    const struct hba_edit *edit, const char *name, char **record, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, edit->dir, name, err);

    if (status == STATUS_OK) {
        status = file_read_alloc(path, FILE_BYTES, record, NULL, err);
    }
    if (status != STATUS_OK) {
        *record = strdup("");
        ASSERT(*record != NULL);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status hba_record_write(
    const struct hba_edit *edit, const char *name, const char *record, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, edit->dir, name, err);

    if (status != STATUS_OK) {
        return status;
    }
    return record[0] == '\0' ? file_remove(path, err)
                             : file_replace(path, record, strlen(record), 0600, err);
}

enum status hba_record_narrow(
    const struct hba_edit *edit, const char *local, uint32_t major, const char *file,
    struct err *err)
{
    char *bytes = malloc(FILE_BYTES);
    enum status status = STATUS_OK;
    struct text next;

    ASSERT(bytes != NULL);
    text_init(&next, bytes, FILE_BYTES);
    hba_bans_add_local(edit, file, major, local, &next);
    if (!text_equal(bytes, local)) {
        status = hba_record_write(edit, HBA_RECORD_LOCAL, bytes, err);
    }
    free(bytes);
    return status;
}

void hba_record_note_role(const struct files *files, const struct hba_edit *edit)
{
    char *local = NULL;
    char *file = NULL;
    struct err err;
    enum status status = hba_record_read(edit, HBA_RECORD_LOCAL, &local, &err);
    const bool was_replica = text_equal(local, HBA_ALL_LOCAL);

    if (!edit->leads && !was_replica) {
        status = hba_record_write(edit, HBA_RECORD_LOCAL, HBA_ALL_LOCAL, &err);
    } else if (edit->leads && was_replica) {
        status = hba_edits_read(files, INT64_MAX, &file, &err);
        if (status == STATUS_OK) {
            status = hba_record_narrow(
                edit, local, hba_read_major(files), file != NULL ? file : "", &err);
        }
    }
    if (status != STATUS_OK) {
        log_warning("could not record which rejects of pg_hba.conf stay local: %s", err.text);
    }
    free(file);
    free(local);
}
