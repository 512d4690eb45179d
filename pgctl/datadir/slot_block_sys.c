#include "pgctl/datadir/slot_block_sys.h"

#include <string.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/slot_care.h"

#define STATE_FILE "state"
#define DIR_SIZE   (FILES_PATH_SIZE + PG_NAME_SIZE + 32)
#define PATH_SIZE  (DIR_SIZE + 32)

static void find_dir(const char *data_dir, const char *name, const char *ending, char dir[DIR_SIZE])
{
    path_print(dir, DIR_SIZE, "%s/pg_replslot/%s%s", data_dir, name, ending);
}

static bool has_file(const char *dir, const char *file)
{
    char path[PATH_SIZE];

    path_print(path, sizeof path, "%s/%s", dir, file);
    return file_exists(path);
}

static enum status put(
    const char *dir, const char *file, const void *bytes, size_t size, struct err *err)
{
    char path[PATH_SIZE];

    path_print(path, sizeof path, "%s/%s", dir, file);
    return file_replace(path, bytes, size, files_mode_at(path), err);
}

enum status slot_dir_read(
    const char *data_dir, const char *name, struct slot_dir *slot, struct err *err)
{
    char bytes[SLOT_STATE_SIZE + 1];
    char claim[DIR_SIZE];
    char dir[DIR_SIZE];
    char path[PATH_SIZE];
    size_t size = 0;

    find_dir(data_dir, name, "", dir);
    find_dir(data_dir, name, SLOT_CLAIM_ENDING, claim);
    path_print(path, sizeof path, "%s/" STATE_FILE, dir);
    if (!slot_name_is_valid(name)) {
        return ERR(err, NOT_FOUND, "\"%s\" is not a replication slot", dir);
    }
    if (file_read(path, bytes, sizeof bytes, &size, err) != STATUS_OK) {
        return err->status;
    }
    if (!slot_state_read_layout((const uint8_t *)bytes, size, &slot->layout) ||
        !slot_state_summarize((const uint8_t *)bytes, size, &slot->summary)) {
        return ERR(err, CORRUPT, "\"%s\" is damaged", path);
    }
    slot->is_of_cluster = has_file(dir, SLOT_CARE_FILE) || has_file(dir, FILES_UNREADY_NAME) ||
                          has_file(dir, SLOT_FORMER_FILE) || has_file(dir, FILES_FAILOVER_NAME) ||
                          file_exists(claim);
    slot->is_blocked = !slot->summary.is_logical && has_file(dir, SLOT_BLOCKED_FILE);
    slot->is_restored = !slot->summary.is_logical && has_file(dir, SLOT_RESTORED_FILE);
    return slot->summary.is_persistent ? STATUS_OK
                                       : ERR(err, NOT_FOUND, "the slot \"%s\" is temporary", name);
}

enum status slot_dir_mark(const char *data_dir, const char *name, const char *file, struct err *err)
{
    char dir[DIR_SIZE];

    find_dir(data_dir, name, "", dir);
    return put(dir, file, "", 0, err);
}

/* The state comes last. The daemon blocks a logical slot that has the marks of a lost one. */
static enum status fill(
    const char *dir, const struct slot_state *state, enum slot_block block, struct err *err)
{
    const char *word = slot_care_word(SLOT_CARE_LOST);
    char restored[PATH_SIZE];
    enum status status =
        put(dir, block == SLOT_BLOCK_HERE ? SLOT_BLOCKED_FILE : FILES_UNREADY_NAME, "", 0, err);

    if (status == STATUS_OK && block != SLOT_BLOCK_HERE) {
        status = put(dir, SLOT_CARE_FILE, word, strlen(word), err);
    }
    path_print(restored, sizeof restored, "%s/" SLOT_RESTORED_FILE, dir);
    if (status == STATUS_OK) {
        status = block == SLOT_BLOCK_RESTORED ? put(dir, SLOT_RESTORED_FILE, "", 0, err)
                                              : file_remove(restored, err);
    }
    return status != STATUS_OK ? status : put(dir, STATE_FILE, state->bytes, state->size, err);
}

/* PostgreSQL does not start with a slot that lacks its file, but it removes "<name>.tmp". */
enum status slot_dir_block(
    const char *data_dir, const char *name, struct slot_layout layout, enum slot_block block,
    struct err *err)
{
    struct slot_state state;
    char dir[DIR_SIZE];
    char unfinished[DIR_SIZE];

    if (!slot_state_make_physical(layout, name, &state)) {
        return ERR(err, INVALID, "could not build the file of the slot \"%s\"", name);
    }
    find_dir(data_dir, name, "", dir);
    if (file_exists(dir)) {
        return fill(dir, &state, block, err);
    }
    find_dir(data_dir, name, ".tmp", unfinished);
    if (file_remove_tree(unfinished, err) != STATUS_OK ||
        file_make_dirs(unfinished, files_has_group_access(data_dir) ? 0750 : 0700, err) !=
            STATUS_OK ||
        fill(unfinished, &state, block, err) != STATUS_OK) {
        return err->status;
    }
    return file_rename(unfinished, dir, err);
}
