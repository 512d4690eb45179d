#include "pgctl/datadir/hba_own_sys.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_shared_sys.h"
#include "pgctl/datadir/hba_bans_sys.h"
#include "pgctl/datadir/hba_record_sys.h"

#define FILE_BYTES ((size_t)1 << 20)

static struct text new_text(void)
{
    char *bytes = malloc(FILE_BYTES);
    struct text text;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, FILE_BYTES);
    return text;
}

/* The record is written last and read first, so it never has a ban that the text is yet to get. */
enum status hba_own_read(
    const struct files *files, int64_t wall_ms, struct hba_edit *edit, char **text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status;

    *text = NULL;
    free(edit->written);
    status = hba_record_read(edit, HBA_RECORD_BANS, &edit->written, err);
    if (status == STATUS_OK) {
        status = files_path(path, files->config_dir, "pg_hba.conf", err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    edit->is_deferred = !files_shared_rests(path, 0);
    files_act_end(files);
    return hba_edits_read(files, wall_ms, text, err);
}

/* A replacement would cut a link, or give the file another owner. */
static enum status replace(
    const struct files *files, const char *path, const char *text, struct hba_edit *edit,
    uint64_t seen, struct err *err)
{
    const uid_t user = files->change_user ? files->user.uid : geteuid();
    struct stat info;

    if (lstat(path, &info) != 0) {
        return files_sys_err(err, "examine", path);
    }
    if (!S_ISREG(info.st_mode) || info.st_nlink > 1 || info.st_uid != user ||
        (info.st_mode & S_IWUSR) == 0) {
        return ERR(err, INVALID, "the file is a link, is read-only, or belongs to another user");
    }
    if (seen != edit->own && !files_shared_rests(path, edit->rest_ms)) {
        return ERR(err, REFUSED, "the file is being written");
    }
    return files_shared_replace(path, seen, text, info.st_mode & ACCESSPERMS, err);
}

/* `*file` is for free(). It gets the text that the file has afterwards, if that is known. */
static enum status update_file(
    const struct files *files, struct hba_edit *edit, const struct hba_own *own, char **file,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->config_dir, "pg_hba.conf", err);
    size_t length = 0;
    struct text next;
    bool has_all;
    bool differs;

    if (status == STATUS_OK) {
        status = file_read_alloc(path, FILE_BYTES, file, &length, err);
    }
    if (status != STATUS_OK) {
        *file = NULL;
        return status;
    }
    next = new_text();
    has_all = hba_bans_apply(edit, own, *file, &next);
    differs = !text_equal(next.data, *file);
    if (differs && (text_overflowed(&next) || length != strlen(*file))) {
        status = ERR(err, INVALID, "the file would become too large, or has a zero byte");
    } else if (differs) {
        status = replace(files, path, next.data, edit, files_shared_sum(*file), err);
        edit->seen = files_shared_sum(next.data);
        edit->has_changed_own = status == STATUS_OK;
    }
    free(edit->has_changed_own ? *file : next.data);
    *file = edit->has_changed_own ? next.data : *file;
    return status != STATUS_OK || has_all
               ? status
               : ERR(err, INVALID,
                     "the file lacks the exception that the primary has above a reject");
}

void hba_own_update(const struct files *files, struct hba_edit *edit)
{
    struct hba_own own;
    struct text record;
    char *file = NULL;
    char *old = NULL;
    struct err err;
    enum status status = hba_record_read(edit, HBA_RECORD_BANS, &old, &err);

    hba_record_note_role(files, edit);
    edit->seen = edit->own;
    edit->has_changed_own = false;
    edit->why[0] = '\0';
    if (status == STATUS_OK && old[0] == '\0' && edit->bans[0] == '\0') {
        free(old);
        return;
    }
    own = (struct hba_own){.record = edit->has_bans_key ? old : "", .major = hba_read_major(files)};
    files_act_begin(files);
    status = update_file(files, edit, &own, &file, &err);
    files_act_end(files);
    edit->is_deferred = status == STATUS_REFUSED;
    if (status != STATUS_OK && !edit->is_deferred) {
        text_copy_short(edit->why, sizeof edit->why, err.text);
    }
    record = new_text();
    hba_bans_record(edit, &own, file != NULL ? file : "", &record);
    if (!edit->is_deferred && !text_equal(record.data, old) &&
        hba_record_write(edit, HBA_RECORD_BANS, record.data, &err) != STATUS_OK) {
        text_copy_short(edit->why, sizeof edit->why, err.text);
        edit->leads = false;
    }
    free(record.data);
    free(file);
    free(old);
}
