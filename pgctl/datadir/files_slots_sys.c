/*
 * Copies of logical replication slots.
 *
 * PostgreSQL reads its slots only when it starts, so a copy is written before a start. It takes the
 * place of a physical slot of the same name, which has kept the WAL for it until then.
 *
 * A copy can be used only when the standby has passed all rows of the catalogue that the primary
 * may have removed before it knew of the copy. Until then a file beside the copy says so. Whatever
 * removes a slot removes its directory, and this file with it: a drop, a clone, a rewind.
 */
#include "pgctl/datadir/files_slots_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "pgctl/datadir/files_impl_sys.h"

static enum status slot_path(
    const struct files *files, const char *slot, const char *name, char path[FILES_PATH_SIZE],
    struct err *err)
{
    char tail[PG_NAME_SIZE + 48];

    (void)snprintf(tail, sizeof tail, "pg_replslot/%s/%s", slot, name);
    return files_path(path, files->data_dir, tail, err);
}

static bool has_file(const struct files *files, const char *slot, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return slot_path(files, slot, name, path, &err) == STATUS_OK && file_exists(path);
}

static enum status write_file(
    const struct files *files, const char *slot, const char *name, const void *bytes, size_t size,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = slot_path(files, slot, name, path, err);

    return status == STATUS_OK ? file_replace(path, bytes, size, files_mode_at(path), err) : status;
}

static enum status mark(const struct files *files, const char *slot, bool is_ready, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status;

    if (!is_ready) {
        return write_file(files, slot, FILES_UNREADY_NAME, "", 0, err);
    }
    status = slot_path(files, slot, FILES_UNREADY_NAME, path, err);
    return status == STATUS_OK ? file_remove(path, err) : status;
}

enum status files_mark_slot(
    const struct files *files, const char *slot, bool is_ready, struct err *err)
{
    enum status status = STATUS_OK;

    files_act_begin(files);
    if (has_file(files, slot, "state")) { /* Else it was dropped meanwhile. */
        status = mark(files, slot, is_ready, err);
    }
    files_act_end(files);
    return status;
}

/* NULL removes the file. */
static enum status set_note(
    const struct files *files, const char *slot, const char *name, const char *text,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = slot_path(files, slot, name, path, err);

    if (status != STATUS_OK || (text == NULL && file_is_missing(path))) {
        return status;
    }
    return text == NULL ? file_remove(path, err)
                        : write_file(files, slot, name, text, strlen(text), err);
}

/* A copy always has one of the two, by which the daemon knows it. */
enum status files_note_slot(
    const struct files *files, const char *slot, const char *word, bool lacks_failover,
    struct err *err)
{
    enum status status = STATUS_OK;

    files_act_begin(files);
    if (has_file(files, slot, "state")) {
        if (lacks_failover) {
            status = set_note(files, slot, FILES_FAILOVER_NAME, "", err);
        }
        if (status == STATUS_OK) {
            status = set_note(files, slot, SLOT_CARE_FILE, word[0] != '\0' ? word : NULL, err);
        }
        if (status == STATUS_OK && !lacks_failover) {
            status = set_note(files, slot, FILES_FAILOVER_NAME, NULL, err);
        }
    }
    files_act_end(files);
    return status;
}

#define CLAIM_SUFFIX ".claim"

static enum status claim_path(
    const struct files *files, const char *slot, char path[FILES_PATH_SIZE], struct err *err)
{
    char tail[PG_NAME_SIZE + 32];

    (void)snprintf(tail, sizeof tail, "pg_replslot/%s" CLAIM_SUFFIX, slot);
    return files_path(path, files->data_dir, tail, err);
}

static enum status copy_state(const char *from, const char *to, struct err *err)
{
    char bytes[SLOT_STATE_SIZE + 1];
    size_t size = 0;
    const enum status status = file_read(from, bytes, sizeof bytes, &size, err);

    return status == STATUS_OK ? file_replace(to, bytes, size, files_mode_at(to), err) : status;
}

enum status files_claim_slot(const struct files *files, const char *slot, struct err *err)
{
    char state[FILES_PATH_SIZE];
    char claim[FILES_PATH_SIZE];
    enum status status = slot_path(files, slot, "state", state, err);

    status = status != STATUS_OK ? status : claim_path(files, slot, claim, err);
    files_act_begin(files);
    status = status != STATUS_OK ? status : copy_state(state, claim, err);
    files_act_end(files);
    return status;
}

enum status files_release_slot(const struct files *files, const char *slot, struct err *err)
{
    char claim[FILES_PATH_SIZE];
    enum status status = claim_path(files, slot, claim, err);

    files_act_begin(files);
    status = status != STATUS_OK ? status : file_remove(claim, err);
    files_act_end(files);
    return status;
}

struct claim_walk {
    const struct files *files;
    bool is_stopped;
};

/* What has the name now may be a half-made copy, which the next start would remove. */
static enum status put_back(
    const struct files *files, const char *slot, const char *claim, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    char state[FILES_PATH_SIZE];
    enum status status = slot_path(files, slot, "state", state, err);

    (void)snprintf(dir, sizeof dir, "%.*s", (int)(strlen(claim) - strlen(CLAIM_SUFFIX)), claim);
    status = status != STATUS_OK ? status : file_make_dirs(dir, 0700, err);
    status = status != STATUS_OK ? status : copy_state(claim, state, err);
    return status == STATUS_OK ? file_sync_parent(dir, err) : status;
}

static enum status settle_claim(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct claim_walk *walk = context;
    char slot[PG_NAME_SIZE];
    enum status status = STATUS_OK;

    if (!text_ends_with(name, CLAIM_SUFFIX)) {
        return STATUS_OK;
    }
    (void)snprintf(slot, sizeof slot, "%.*s", (int)(strlen(name) - strlen(CLAIM_SUFFIX)), name);
    if (walk->is_stopped) {
        status = put_back(walk->files, slot, path, err);
    }
    if (status == STATUS_OK && has_file(walk->files, slot, "state")) {
        status = mark(walk->files, slot, false, err);
    }
    return status == STATUS_OK ? file_remove(path, err) : status;
}

enum status files_settle_claims(const struct files *files, bool is_stopped, struct err *err)
{
    const struct claim_walk walk = {.files = files, .is_stopped = is_stopped};
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_replslot", err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = files_each(path, settle_claim, &walk, err);
        files_act_end(files);
    }
    return status;
}

bool files_is_slot_unready(const struct files *files, const char *slot)
{
    bool is_unready;

    files_act_begin(files);
    is_unready = has_file(files, slot, FILES_UNREADY_NAME);
    files_act_end(files);
    return is_unready;
}

/* PostgreSQL looks for it by the position where the slot begins to read. */
static enum status write_snapshot(
    const struct files *files, const struct slot_state *state, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char name[64];
    enum status status;

    if (state->snapshot_size == 0) {
        return STATUS_OK;
    }
    (void)snprintf(
        name, sizeof name, "pg_logical/snapshots/%" PRIX32 "-%" PRIX32 ".snap",
        (uint32_t)(state->restart_lsn >> 32), (uint32_t)state->restart_lsn);
    status = files_path(path, files->data_dir, name, err);
    return status == STATUS_OK
               ? file_replace(path, state->snapshot, state->snapshot_size, files_mode_at(path), err)
               : status;
}

/* As PostgreSQL does it: its next start removes a directory with such a name. */
static enum status remove_slot(const struct files *files, const char *slot, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char gone[FILES_PATH_SIZE + 4];
    char tail[PG_NAME_SIZE + 16];
    enum status status;

    (void)snprintf(tail, sizeof tail, "pg_replslot/%s", slot);
    status = files_path(path, files->data_dir, tail, err);
    if (status != STATUS_OK) {
        return status;
    }
    (void)snprintf(gone, sizeof gone, "%s.tmp", path);
    return file_rename(path, gone, err);
}

enum status files_copy_slot(
    const struct files *files, const char *slot, const struct slot_state *state, struct err *err)
{
    enum status status = STATUS_OK;

    files_act_begin(files);
    if (has_file(files, slot, "state") && state->size == 0) {
        status = remove_slot(files, slot, err);
    } else if (has_file(files, slot, "state")) {
        status = mark(files, slot, false, err);
        if (status == STATUS_OK) {
            status = write_snapshot(files, state, err);
        }
        if (status == STATUS_OK) {
            status = write_file(files, slot, "state", state->bytes, state->size, err);
        }
    }
    files_act_end(files);
    return status;
}

/* slot_state_read() takes the mark out. What it refuses is no finished logical slot. */
static enum status own_slot(const char *dir, const char *name, const void *context, struct err *err)
{
    const struct files *files = context;
    char bytes[SLOT_STATE_SIZE + 1];
    char hex[2 * sizeof bytes + 1] = "";
    char path[FILES_PATH_SIZE];
    struct slot_state state;
    size_t size = 0;
    enum status status;

    if (!has_file(files, name, "state")) {
        return STATUS_OK;
    }
    status = files_path(path, dir, "state", err);
    status = status != STATUS_OK ? status : file_read(path, bytes, sizeof bytes, &size, err);
    for (size_t i = 0; status == STATUS_OK && i < size; i++) {
        (void)snprintf(&hex[2 * i], 3, "%02x", (unsigned)(uint8_t)bytes[i]);
    }
    if (status != STATUS_OK || !slot_state_read(hex, name, &state) ||
        memcmp(state.bytes, bytes, size) == 0) {
        return status;
    }
    return write_file(files, name, "state", state.bytes, state.size, err);
}

enum status files_own_slots(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_replslot", err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = files_each(path, own_slot, files, err);
        files_act_end(files);
    }
    return status;
}

/* A slot whose word cannot be read counts as one without copies. */
static enum slot_care read_care(const struct files *files, const char *slot)
{
    char word[SLOT_CARE_WORD_SIZE] = "";
    char path[FILES_PATH_SIZE];
    size_t size = 0;
    struct err err;

    return slot_path(files, slot, SLOT_CARE_FILE, path, &err) == STATUS_OK &&
                   file_read(path, word, sizeof word - 1, &size, &err) == STATUS_OK
               ? slot_care_read(word)
               : SLOT_CARE_NONE;
}

struct slot_walk {
    const struct files *files;
    files_slot_visit *visit;
    void *context;
};

/* PostgreSQL renames the directory to "<name>.tmp" while it makes or drops a slot. */
static enum status visit_slot(
    const char *dir, const char *name, const void *context, struct err *err)
{
    const struct slot_walk *walk = context;
    char bytes[SLOT_STATE_SIZE + 1];
    char path[FILES_PATH_SIZE];
    struct slot_summary summary;
    size_t size = 0;
    enum status status;

    if (text_ends_with(name, ".tmp") || !has_file(walk->files, name, "state")) {
        return STATUS_OK;
    }
    status = files_path(path, dir, "state", err);
    status = status != STATUS_OK ? status : file_read(path, bytes, sizeof bytes, &size, err);
    if (status != STATUS_OK) {
        return status;
    }
    if (!slot_state_summarize((const uint8_t *)bytes, size, &summary)) {
        return ERR(err, INVALID, "\"%s\" is not a replication slot file", path);
    }
    if (summary.is_persistent) {
        walk->visit(walk->context, name, &summary, read_care(walk->files, name));
    }
    return STATUS_OK;
}

enum status files_each_slot(
    const struct files *files, files_slot_visit *visit, void *context, struct err *err)
{
    const struct slot_walk walk = {.files = files, .visit = visit, .context = context};
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_replslot", err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = files_each(path, visit_slot, &walk, err);
        files_act_end(files);
    }
    return status;
}
