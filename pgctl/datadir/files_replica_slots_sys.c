#include "pgctl/datadir/files_replica_slots_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/slot_block_sys.h"
#include "pgctl/version.h"

#define NOTE_NAME "replica-slots"
#define NOTE_SIZE (SLOT_NAMES_TEXT_SIZE + 128)

struct note {
    uint64_t data_dir_id;
    uint32_t major;
    struct slot_layout layout;
    struct slot_names names;
};

/* One call of a public function. It is on the heap. */
struct visit {
    const struct files *files;
    char path[FILES_PATH_SIZE];
    struct note old;
    struct note now;
    bool is_standby;
    const struct slot_names *copies;
    char text[NOTE_SIZE];
};

/* --- The note. --- */

/* Its first line has four numbers in hex, and its second line the names. */
static enum status read_note(struct visit *visit, struct err *err)
{
    struct note *note = &visit->old;
    char store_dir[FILES_PATH_SIZE];
    char *at = visit->text;
    enum status status;

    files_dir_of(visit->files->marker_path, store_dir);
    status = files_path(visit->path, store_dir, NOTE_NAME, err);
    status = status != STATUS_OK ? status : file_read(visit->path, at, NOTE_SIZE, NULL, err);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    note->data_dir_id = strtoull(at, &at, 16);
    note->major = (uint32_t)strtoul(at, &at, 16);
    note->layout.version = (uint32_t)strtoul(at, &at, 16);
    note->layout.size = (uint32_t)strtoul(at, &at, 16);
    if (!slot_names_parse(&note->names, &at[strcspn(at, "\n")])) {
        log_warning("\"%s\" is damaged, so the name of a slot may not be blocked", visit->path);
    }
    return STATUS_OK;
}

static enum status write_note(struct visit *visit, const struct note *note, struct err *err)
{
    struct text text;

    if (note->names.count == 0) {
        return file_exists(visit->path) ? file_remove(visit->path, err) : STATUS_OK;
    }
    text_init(&text, visit->text, sizeof visit->text);
    text_addf(
        &text, "%016" PRIx64 " %" PRIx32 " %" PRIx32 " %" PRIx32 "\n", note->data_dir_id,
        note->major, note->layout.version, note->layout.size);
    slot_names_print(&note->names, &text);
    text_add(&text, "\n");
    return file_replace_if_changed(visit->path, text.data, text.length, 0600, NULL, err);
}

static struct visit *begin_visit(const struct files *files)
{
    struct visit *visit = calloc(1, sizeof *visit);

    ASSERT(visit != NULL);
    visit->files = files;
    files_act_begin(files);
    visit->now.data_dir_id = files_peek_record(files->data_dir).data_dir_id;
    visit->now.major = files_read_version(files);
    files_act_end(files);
    return visit;
}

static bool is_replaced(const struct visit *visit)
{
    return visit->old.names.count > 0 && (visit->old.data_dir_id != visit->now.data_dir_id ||
                                          visit->old.major != visit->now.major);
}

/* --- The slots. --- */

static enum status each_slot(struct visit *visit, files_visitor *visitor, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    enum status status = files_path(dir, visit->files->data_dir, "pg_replslot", err);

    if (status == STATUS_OK) {
        files_act_begin(visit->files);
        status = files_each(dir, visitor, (const void *)&visit, err);
        files_act_end(visit->files);
    }
    return status;
}

static bool is_unmarked(const struct visit *visit, const struct slot_dir *slot)
{
    return pg_decodes_on_standby(visit->now.major) && slot->summary.is_logical &&
           !slot->summary.has_failover && !slot->is_of_cluster;
}

/* The recovery before a rewind makes the files of a standby look like a primary's. So a name that
 * is in the note stays there, whatever the role is. */
static enum status note_slot(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct visit *visit = *(struct visit *const *)context;
    const bool was_noted = slot_names_has(&visit->old.names, name);
    struct slot_dir slot;
    const enum status status = slot_dir_read(visit->files->data_dir, name, &slot, err);
    bool is_noted;

    (void)path;
    if (status == STATUS_OK) {
        is_noted =
            slot.is_blocked || (is_unmarked(visit, &slot) && (visit->is_standby || was_noted) &&
                                !slot_names_has(visit->copies, name));
        visit->now.layout = slot.layout;
    } else { /* A damaged file may be the reason for the clone. */
        is_noted = status != STATUS_NOT_FOUND && was_noted;
    }
    return !is_noted || slot_names_add(&visit->now.names, name)
               ? STATUS_OK
               : ERR(err, FULL, "this node has more than %d logical slots", SLOT_NAMES_MAX);
}

static enum status mark_former(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct visit *visit = *(struct visit *const *)context;
    struct slot_dir slot;
    const enum status status = slot_dir_read(visit->files->data_dir, name, &slot, err);

    (void)path;
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return is_unmarked(visit, &slot) && !slot_names_has(&visit->old.names, name)
               ? slot_dir_mark(visit->files->data_dir, name, SLOT_FORMER_FILE, err)
               : STATUS_OK;
}

/* NOT_FOUND if there is no such slot, and `may_create` is false. */
static enum status block(
    const struct visit *visit, const char *name, bool may_create, struct err *err)
{
    const char *data_dir = visit->files->data_dir;
    struct slot_dir slot;
    enum status status = slot_dir_read(data_dir, name, &slot, err);

    if (status == STATUS_NOT_FOUND && may_create) {
        status = slot_dir_block(data_dir, name, visit->old.layout, SLOT_BLOCK_HERE, err);
    } else if (
        status == STATUS_OK && !slot.summary.is_logical && slot.summary.restart_lsn == 0 &&
        !slot.is_of_cluster && !slot.is_blocked) {
        status = slot_dir_mark(data_dir, name, SLOT_BLOCKED_FILE, err);
    } else {
        return status;
    }
    if (status == STATUS_OK) {
        log_warning(
            "the logical slot \"%s\" was lost with the previous data of this node, so a physical "
            "slot blocks its name",
            name);
    }
    return status;
}

static enum status block_all(
    const struct visit *visit, bool may_create, char missing[PG_NAME_SIZE], struct err *err)
{
    enum status status = STATUS_OK;

    missing[0] = '\0';
    files_act_begin(visit->files);
    for (uint32_t i = 0; i < visit->old.names.count && status == STATUS_OK; i++) {
        status = block(visit, visit->old.names.items[i], may_create, err);
        if (status == STATUS_NOT_FOUND) {
            text_copy_cut(missing, PG_NAME_SIZE, visit->old.names.items[i]);
            status = STATUS_OK;
        }
    }
    files_act_end(visit->files);
    return status;
}

/* --- The two calls. --- */

static enum status note_slots(struct visit *visit, char missing[PG_NAME_SIZE], struct err *err)
{
    if (read_note(visit, err) != STATUS_OK ||
        (is_replaced(visit) && block_all(visit, false, missing, err) != STATUS_OK)) {
        return err->status;
    }
    if (missing[0] != '\0') {
        return STATUS_OK;
    }
    visit->now.layout = visit->old.layout;
    return each_slot(visit, note_slot, err) == STATUS_OK ? write_note(visit, &visit->now, err)
                                                         : err->status;
}

enum status files_note_replica_slots(
    const struct files *files, bool is_standby, const struct slot_names *copies,
    char missing[PG_NAME_SIZE], struct err *err)
{
    struct files_look look;
    struct visit *visit;
    enum status status;

    missing[0] = '\0';
    files_look_at(files, &look);
    if (look.data != PG_DATA_VALID) {
        return STATUS_OK;
    }
    visit = begin_visit(files);
    visit->is_standby = is_standby;
    visit->copies = copies;
    status = note_slots(visit, missing, err);
    free(visit);
    return status;
}

static enum status block_slots(struct visit *visit, bool is_demoted, struct err *err)
{
    char missing[PG_NAME_SIZE];

    if (read_note(visit, err) != STATUS_OK ||
        (is_demoted && each_slot(visit, mark_former, err) != STATUS_OK)) {
        return err->status;
    }
    if (!is_replaced(visit) || visit->old.major != visit->now.major) {
        return STATUS_OK;
    }
    if (block_all(visit, true, missing, err) != STATUS_OK) {
        return err->status;
    }
    visit->old.data_dir_id = visit->now.data_dir_id;
    return missing[0] == '\0' ? write_note(visit, &visit->old, err) : STATUS_OK;
}

enum status files_block_replica_slots(const struct files *files, bool is_demoted, struct err *err)
{
    struct visit *visit = begin_visit(files);
    const enum status status = block_slots(visit, is_demoted, err);

    free(visit);
    return status;
}
