/*
 * Which files wait for archive_command. PostgreSQL notes this in pg_wal/archive_status: an empty
 * file "<name>.ready" becomes "<name>.done".
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/format/history.h"

#define STATUS_DIR     "pg_wal/archive_status"
#define READY          ".ready"
#define DONE           ".done"
#define NOTE_SIZE      80
#define OWED_SUFFIX    "-command"
#define OWED_BYTES_MAX 65536

/* Longer names are those of partial segments and of backups. Replay asks for neither. */
static enum status keep_oldest(
    const char *path, const char *name, const void *context, struct err *err)
{
    char *const oldest = *(char *const *)context;
    char waiting[WAL_SEGMENT_NAME_SIZE];

    (void)path;
    (void)err;
    if (text_ends_with(name, READY) && strlen(name) - strlen(READY) < sizeof waiting) {
        (void)snprintf(waiting, sizeof waiting, "%.*s", (int)(strlen(name) - strlen(READY)), name);
        if (oldest[0] == '\0' || strcmp(waiting, oldest) < 0) {
            memcpy(oldest, waiting, sizeof waiting);
        }
    }
    return STATUS_OK;
}

static enum status state_path(
    const struct files *files, const char *name, const char *state, char path[FILES_PATH_SIZE],
    struct err *err)
{
    char below[64];

    (void)snprintf(below, sizeof below, STATUS_DIR "/%.32s%s", name, state);
    return files_path(path, files->data_dir, below, err);
}

enum status files_find_unarchived(
    const struct files *files, char name[WAL_SEGMENT_NAME_SIZE], struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = state_path(files, name, DONE, path, err);

    files_act_begin(files);
    if (status == STATUS_OK && file_exists(path)) {
        name[0] = '\0';
    }
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, STATUS_DIR, err);
    }
    if (status == STATUS_OK) {
        status = files_each(path, keep_oldest, &name, err);
    }
    files_act_end(files);
    return status;
}

static enum status note_segment(
    const char *path, const char *name, const void *context, struct err *err)
{
    bool *const waits = *(bool *const *)context;

    (void)path;
    (void)err;
    *waits = *waits || (text_ends_with(name, READY) &&
                        strlen(name) - strlen(READY) == WAL_SEGMENT_NAME_SIZE - 1);
    return STATUS_OK;
}

enum status files_find_waiting_segment(const struct files *files, bool *waits, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, STATUS_DIR, err);

    *waits = false;
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = files_each(path, note_segment, &waits, err);
        files_act_end(files);
    }
    return status;
}

static enum status mark(const struct files *files, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = state_path(files, name, DONE, path, err);

    if (status == STATUS_OK && !file_exists(path)) {
        status = file_replace(path, "", 0, files_mode_at(path), err);
    }
    if (status == STATUS_OK) {
        status = state_path(files, name, READY, path, err);
    }
    if (status == STATUS_OK) {
        status = file_exists(path) ? file_remove(path, err) : STATUS_OK;
    }
    return status;
}

enum status files_mark_archived(const struct files *files, const char *name, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = mark(files, name, err);
    files_act_end(files);
    return status;
}

struct before {
    const struct files *files;
    const char *name;
    bool spares_waiting;
};

static enum status mark_if_before(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct before *before = context;
    char ready[FILES_PATH_SIZE];
    uint32_t timeline;

    (void)path;
    if (!wal_segment_timeline(name, &timeline) || strcmp(name, before->name) >= 0) {
        return STATUS_OK;
    }
    if (state_path(before->files, name, READY, ready, err) != STATUS_OK) {
        return err->status;
    }
    return before->spares_waiting && file_exists(ready) ? STATUS_OK
                                                        : mark(before->files, name, err);
}

enum status files_mark_archived_before(
    const struct files *files, const char *name, bool spares_waiting, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_wal", err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status =
            files_each(path, mark_if_before, &(struct before){files, name, spares_waiting}, err);
        files_act_end(files);
    }
    return status;
}

enum status files_look_at_wal(
    const struct files *files, const char *name, enum files_wal_file *found, struct err *err)
{
    char below[64];
    char path[FILES_PATH_SIZE];
    char ready[FILES_PATH_SIZE];
    enum status status = state_path(files, name, READY, ready, err);

    (void)snprintf(below, sizeof below, "pg_wal/%.24s", name);
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, below, err);
    }
    if (status == STATUS_OK) {
        files_act_begin(files);
        *found = !file_exists(path)   ? FILES_WAL_REMOVED
                 : file_exists(ready) ? FILES_WAL_WAITS
                                      : FILES_WAL_THERE;
        files_act_end(files);
    }
    return status;
}

enum status files_mark_waiting(const struct files *files, const char *name, struct err *err)
{
    char done[FILES_PATH_SIZE];
    char ready[FILES_PATH_SIZE];
    enum files_wal_file found = FILES_WAL_THERE;
    enum status status = state_path(files, name, DONE, done, err);

    if (status == STATUS_OK) {
        status = state_path(files, name, READY, ready, err);
    }
    files_act_begin(files);
    if (status == STATUS_OK && rename(done, ready) != 0) {
        status = errno == ENOENT ? file_replace(ready, "", 0, files_mode_at(ready), err)
                                 : files_sys_err(err, "rename", done);
    }
    files_act_end(files);
    if (status == STATUS_OK) {
        status = files_look_at_wal(files, name, &found, err);
    }
    return found == FILES_WAL_REMOVED ? ERR(err, NOT_FOUND, "%s has been removed", name) : status;
}

#define OTHER_CONTENTS "the file in the archive has different contents"

static bool have_same_bytes(FILE *a, FILE *b)
{
    char bytes_a[BUFSIZ];
    char bytes_b[BUFSIZ];
    size_t count;

    do {
        count = fread(bytes_a, 1, sizeof bytes_a, a);
        if (fread(bytes_b, 1, sizeof bytes_b, b) != count || memcmp(bytes_a, bytes_b, count) != 0) {
            return false;
        }
    } while (count > 0);
    return ferror(a) == 0 && ferror(b) == 0;
}

static enum status compare(const char *own_path, const char *restored_path, struct err *err)
{
    FILE *own = fopen(own_path, "re");
    FILE *restored = own != NULL ? fopen(restored_path, "re") : NULL;
    enum status status = STATUS_OK;

    if (restored == NULL) {
        status = files_sys_err(err, "open", own == NULL ? own_path : restored_path);
    } else {
        if (!have_same_bytes(own, restored)) {
            status = ERR(err, REFUSED, OTHER_CONTENTS);
        }
        (void)fclose(restored); /* Both were only read. */
    }
    if (own != NULL) {
        (void)fclose(own);
    }
    return status;
}

static enum status compare_histories(
    const char *own_path, const char *restored_path, struct err *err)
{
    char *own = NULL;
    char *restored = NULL;
    enum status status = file_read_alloc(own_path, HISTORY_BYTES_MAX, &own, NULL, err);

    if (status == STATUS_OK) {
        status = file_read_alloc(restored_path, HISTORY_BYTES_MAX, &restored, NULL, err);
    }
    if (status == STATUS_OK && !history_is_same(own, restored)) {
        status = ERR(err, REFUSED, OTHER_CONTENTS);
    }
    free(own);
    free(restored);
    return status;
}

enum status files_compare_restored(const struct files *files, const char *name, struct err *err)
{
    char below[64];
    char own[FILES_PATH_SIZE];
    char restored[FILES_PATH_SIZE];
    enum status status = files_path(restored, files->data_dir, "pg_wal/" FILES_RESTORED, err);

    (void)snprintf(below, sizeof below, "pg_wal/%.24s", name);
    if (status == STATUS_OK) {
        status = files_path(own, files->data_dir, below, err);
    }
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = text_ends_with(name, ".history") ? compare_histories(own, restored, err)
                                                  : compare(own, restored, err);
        (void)unlink(restored); /* If it stays, the next command replaces it. */
        files_act_end(files);
    }
    return status;
}

static enum status give_up(const char *path, const char *name, const void *context, struct err *err)
{
    const char *end = context;
    char done[FILES_PATH_SIZE];

    if (!text_ends_with(name, READY) || strlen(name) - strlen(READY) >= WAL_SEGMENT_NAME_SIZE ||
        strcmp(name, end) >= 0) {
        return STATUS_OK;
    }
    (void)snprintf(done, sizeof done, "%.*s" DONE, (int)(strlen(path) - strlen(READY)), path);
    return rename(path, done) == 0 || errno == ENOENT ? STATUS_OK
                                                      : files_sys_err(err, "rename", path);
}

static enum status give_up_history(
    const char *path, const char *name, const void *context, struct err *err)
{
    return text_ends_with(name, ".history" READY) ? give_up(path, name, context, err) : STATUS_OK;
}

static enum status give_up_before(
    const struct files *files, uint32_t timeline, files_visitor *visit, struct err *err)
{
    char end[WAL_SEGMENT_NAME_SIZE];
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, STATUS_DIR, err);

    (void)snprintf(end, sizeof end, "%08" PRIX32, timeline);
    if (status == STATUS_OK) {
        files_act_begin(files);
        status = files_each(path, visit, end, err);
        files_act_end(files);
    }
    return status;
}

enum status files_give_up_archiving(const struct files *files, uint32_t timeline, struct err *err)
{
    return give_up_before(files, timeline, give_up, err);
}

enum status files_give_up_histories(const struct files *files, uint32_t timeline, struct err *err)
{
    return give_up_before(files, timeline, give_up_history, err);
}

enum status files_write_unarchived(
    const struct files *files, uint64_t data_dir_id, struct pg_position oldest, const char *gap,
    struct err *err)
{
    char text[NOTE_SIZE];
    const int length = snprintf(
        text, sizeof text, "%016" PRIx64 " %" PRIx32 " %" PRIx64 "%s%s\n", data_dir_id,
        oldest.timeline, oldest.lsn, gap[0] == '\0' ? "" : " ", gap);

    return file_replace(files->unarchived_path, text, (size_t)length, 0600, err);
}

enum status files_read_unarchived(
    const struct files *files, uint64_t data_dir_id, struct pg_position *oldest,
    char gap[WAL_SEGMENT_NAME_SIZE], struct err *err)
{
    char text[NOTE_SIZE];
    char *rest = text;
    const enum status status = file_read(files->unarchived_path, text, sizeof text, NULL, err);

    *oldest = (struct pg_position){0};
    gap[0] = '\0';
    if (status == STATUS_OK && strtoull(rest, &rest, 16) == data_dir_id) {
        oldest->timeline = (uint32_t)strtoul(rest, &rest, 16);
        oldest->lsn = strtoull(rest, &rest, 16);
        rest += strspn(rest, " ");
        rest[strcspn(rest, " \n")] = '\0';
        text_copy_cut(gap, WAL_SEGMENT_NAME_SIZE, rest);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status files_write_owed_command(
    const struct files *files, const char *command, struct err *err)
{
    char path[FILES_PATH_SIZE + sizeof OWED_SUFFIX];

    path_print(path, sizeof path, "%s" OWED_SUFFIX, files->unarchived_path);
    if (command != NULL) {
        return file_replace(path, command, strlen(command), 0600, err);
    }
    return file_exists(path) ? file_remove(path, err) : STATUS_OK;
}

enum status files_read_owed_command(const struct files *files, char **command, struct err *err)
{
    char path[FILES_PATH_SIZE + sizeof OWED_SUFFIX];
    enum status status;

    path_print(path, sizeof path, "%s" OWED_SUFFIX, files->unarchived_path);
    *command = NULL;
    status = file_read_alloc(path, OWED_BYTES_MAX, command, NULL, err);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
