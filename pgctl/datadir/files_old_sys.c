/*
 * The old files of a data directory, which are kept until a clone is whole.
 *
 * The data directory, the directory of its WAL and the folder of each tablespace get a shelf, and
 * the old files are renamed into it. The shelf is beside the folder if that is the same mount, and
 * otherwise inside of it. pg_basebackup works in a directory of its own, so it does not mind. A
 * command of the user's would refuse such a folder, or empty it.
 *
 * The shelf of the data directory has a list of the other folders, and a link that names the state.
 * It changes only when all that it says is on the disk. So after a crash at any point the next look
 * can finish the work:
 *
 *   moving   Each old file is in its folder or on the shelf, and there is no new one. Move back.
 *   kept     All old files are on the shelves. Empty the folders, and go on with "moving".
 *   dropped  The data directory is whole without the shelves. Remove them.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/words.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_old_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/format/owned.h"

#define SHELF_ENDING "." PRODUCT_NAME "-old"
#define FOLDERS_MAX  (FILES_TABLESPACES_MAX * 3 + 2)
#define LIST_SIZE    ((size_t)FOLDERS_MAX * (FILES_PATH_SIZE + 16))

#define MOVING  "moving"
#define KEPT    "kept"
#define DROPPED "dropped"

/* A copy begins with little WAL, however much the old files have. */
#define NEW_WAL_BYTES (UINT64_C(48) << 20)
/* A copy goes on while the first old files are removed. This lasts for a second on a fast disk. */
#define RESERVE_BYTES_MAX (UINT64_C(1) << 30)

enum folder_kind {
    FOLDER_DATA,
    FOLDER_WAL,
    FOLDER_TABLESPACE, /* Only one of its entries is ours. */
    FOLDER_NEW,        /* It has no old files, and the copy writes there. */
    FOLDER_KINDS,
};

static const char *const kind_names[FOLDER_KINDS] = {"data", "wal", "tablespace", "new"};

struct folder {
    enum folder_kind kind;
    char path[FILES_PATH_SIZE]; /* Of a tablespace: our directory in its folder. */
};

/* The first folder is the data directory. */
struct old {
    const struct files *files;
    bool was_partial; /* No server could start with the old files either. */
    uint32_t count;
    struct folder folders[FOLDERS_MAX];
};

struct shelf {
    char folder[FILES_PATH_SIZE];
    char dir[FILES_PATH_SIZE];
    char files[FILES_PATH_SIZE]; /* In `dir`. */
};

/* --- Folders and their shelves. --- */

static void add_folder(struct old *old, enum folder_kind kind, const char *path)
{
    ASSERT(old->count < FOLDERS_MAX);
    old->folders[old->count].kind = kind;
    text_copy_cut(old->folders[old->count++].path, FILES_PATH_SIZE, path);
}

static struct old *new_old(const struct files *files)
{
    struct old *old = calloc(1, sizeof *old);

    ASSERT(old != NULL);
    old->files = files;
    add_folder(old, FOLDER_DATA, files->data_dir);
    return old;
}

/* What lies in another folder moves with that one. The WAL is named before the tablespaces. */
static void add_place(const char *path, bool has_wal, void *context)
{
    struct old *old = context;

    for (uint32_t i = 0; i < old->count; i++) {
        if (files_lies_in(path, old->folders[i].path)) {
            return;
        }
    }
    add_folder(old, has_wal ? FOLDER_WAL : FOLDER_TABLESPACE, path);
}

static enum status find_folders(struct old *old, struct files_plan *plan, struct err *err)
{
    const enum status status = files_each_place(old->files, plan, add_place, old, err);

    for (uint32_t i = 0; i < plan->tablespace_count; i++) {
        add_folder(old, FOLDER_NEW, plan->tablespaces[i].target);
    }
    return status;
}

static void name_folder(const struct folder *folder, char path[FILES_PATH_SIZE])
{
    if (folder->kind == FOLDER_TABLESPACE) {
        files_dir_of(folder->path, path);
    } else {
        text_copy_cut(path, FILES_PATH_SIZE, folder->path);
    }
}

static enum status name_shelf(
    const struct folder *folder, bool is_beside, struct shelf *shelf, struct err *err)
{
    enum status status;

    name_folder(folder, shelf->folder);
    status = is_beside ? files_path_beside(shelf->dir, shelf->folder, SHELF_ENDING, err)
                       : files_path(shelf->dir, shelf->folder, FILES_OLD_NAME, err);
    return status == STATUS_OK ? files_path(shelf->files, shelf->dir, "files", err) : status;
}

static bool has_shelf(const struct old *old, uint32_t index, bool is_beside, struct shelf *shelf)
{
    struct err err;

    return old->folders[index].kind != FOLDER_NEW &&
           name_shelf(&old->folders[index], is_beside, shelf, &err) == STATUS_OK &&
           files_is_users_dir(old->files, shelf->dir);
}

static bool find_shelf(const struct old *old, uint32_t index, struct shelf *shelf)
{
    return has_shelf(old, index, true, shelf) || has_shelf(old, index, false, shelf);
}

/* Root makes a directory only beside one that PostgreSQL's user has already. */
static bool make_beside(const struct old *old, uint32_t index, struct shelf *shelf)
{
    char real[FILES_PATH_SIZE];
    char parent[FILES_PATH_SIZE];
    struct err err;

    if (name_shelf(&old->folders[index], true, shelf, &err) != STATUS_OK) {
        return false;
    }
    files_resolve(shelf->folder, real);
    files_dir_of(shelf->dir, parent);
    return files_is_users_dir(old->files, real) && files_share_mount(real, parent) &&
           files_make_private_dir(old->files, shelf->dir, &err) == STATUS_OK;
}

/* If the group may read the data directory, PostgreSQL lets it read all new files too. */
static enum status copy_mode(const char *from, const char *to, struct err *err)
{
    struct stat info;

    return stat(from, &info) == -1 || chmod(to, info.st_mode & 07777) == 0
               ? STATUS_OK
               : files_sys_err(err, "set the mode of", to);
}

static enum status make_shelf(const struct old *old, uint32_t index, struct err *err)
{
    enum status status = STATUS_OK;
    struct shelf shelf;

    if (old->folders[index].kind == FOLDER_NEW) {
        return STATUS_OK;
    }
    if (!find_shelf(old, index, &shelf) && !make_beside(old, index, &shelf)) {
        status = name_shelf(&old->folders[index], false, &shelf, err);
    }
    files_act_begin(old->files);
    status = status != STATUS_OK ? status : file_make_dirs(shelf.files, 0700, err);
    if (status == STATUS_OK && index == 0) {
        status = copy_mode(shelf.folder, shelf.files, err);
    }
    status = status != STATUS_OK ? status : files_sync_dir(shelf.dir, err);
    files_act_end(old->files);
    return status != STATUS_OK ? status : file_sync_parent(shelf.dir, err);
}

/* --- The list and the state. --- */

static enum status path_of_note(
    const struct old *old, const char *name, char path[FILES_PATH_SIZE], struct err *err)
{
    struct shelf shelf;

    return find_shelf(old, 0, &shelf) ? files_path(path, shelf.dir, name, err)
                                      : ERR(err, NOT_FOUND, "no old files are kept");
}

static enum status write_list(const struct old *old, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *list = malloc(LIST_SIZE);
    enum status status = path_of_note(old, "list", path, err);
    struct text text;

    ASSERT(list != NULL);
    text_init(&text, list, LIST_SIZE);
    text_add(&text, old->was_partial ? "partial\n" : "whole\n");
    for (uint32_t i = 1; i < old->count; i++) {
        text_addf(&text, "%s %s\n", kind_names[old->folders[i].kind], old->folders[i].path);
    }
    files_act_begin(old->files);
    status = status != STATUS_OK ? status : file_replace(path, list, text.length, 0600, err);
    files_act_end(old->files);
    free(list);
    return status;
}

static enum status read_list(struct old *old, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *list = NULL;
    char *rest = NULL;
    enum status status = path_of_note(old, "list", path, err);

    files_act_begin(old->files);
    status = status != STATUS_OK ? status : file_read_alloc(path, LIST_SIZE, &list, NULL, err);
    files_act_end(old->files);
    if (status != STATUS_OK) {
        return status;
    }
    old->was_partial = text_starts_with(list, "partial\n");
    for (char *line = strtok_r(list, "\n", &rest); line != NULL && old->count < FOLDERS_MAX;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *name = strsep(&line, " ");

        for (int kind = FOLDER_WAL; kind < FOLDER_KINDS && line != NULL; kind++) {
            if (text_equal(name, kind_names[kind])) {
                add_folder(old, (enum folder_kind)kind, line);
            }
        }
    }
    free(list);
    return STATUS_OK;
}

/* Without a state (NULL) the shelves are left alone until the next clone. */
static enum status set_state(const struct old *old, const char *state, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = path_of_note(old, "state", path, err);

    files_act_begin(old->files);
    if (status == STATUS_OK) {
        status = state == NULL ? file_remove(path, err) : file_replace_by_link(path, state, err);
    }
    files_act_end(old->files);
    return status;
}

static bool is_in_state(const struct old *old, const char *state)
{
    char path[FILES_PATH_SIZE];
    char found[16] = "";
    struct err err;

    return path_of_note(old, "state", path, &err) == STATUS_OK &&
           readlink(path, found, sizeof found - 1) != -1 && text_equal(found, state);
}

/* --- Moves. --- */

static enum status move_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    char target[FILES_PATH_SIZE];
    const enum status status = files_path(target, context, name, err);

    if (status != STATUS_OK || files_is_lost_and_found(name) || text_equal(name, FILES_OLD_NAME) ||
        text_starts_with(name, OWNED_WAL_PREFIX)) {
        return status;
    }
    return rename(path, target) == 0 ? STATUS_OK : files_sys_err(err, "move", path);
}

static enum status move_folder(
    const struct folder *folder, const struct shelf *shelf, bool is_back, struct err *err)
{
    enum status status;

    if (is_back) {
        status = file_make_dirs(shelf->folder, 0700, err); /* A command may have removed it. */
        status =
            status != STATUS_OK ? status : files_each(shelf->files, move_entry, shelf->folder, err);
        if (status == STATUS_OK && folder->kind == FOLDER_DATA) {
            status = copy_mode(shelf->files, shelf->folder, err);
        }
    } else if (folder->kind == FOLDER_TABLESPACE) {
        status = move_entry(folder->path, strrchr(folder->path, '/') + 1, shelf->files, err);
    } else {
        status = files_each(shelf->folder, move_entry, shelf->files, err);
    }
    if (status == STATUS_OK && file_exists(shelf->files)) {
        status = files_sync_dir(shelf->files, err);
    }
    return status != STATUS_OK ? status : files_sync_dir(shelf->folder, err);
}

/*
 * No server may start with a part of the files. The data directory goes first and comes back last,
 * so that its links never lead to a folder which lacks something.
 */
static enum status move_all(const struct old *old, bool is_back, struct err *err)
{
    enum status status = STATUS_OK;

    files_act_begin(old->files);
    for (uint32_t n = 0; n < old->count && status == STATUS_OK; n++) {
        const uint32_t i = is_back ? old->count - 1 - n : n;
        struct shelf shelf;

        if (find_shelf(old, i, &shelf)) {
            status = move_folder(&old->folders[i], &shelf, is_back, err);
        }
    }
    files_act_end(old->files);
    return status;
}

/* The list and the state go last. */
static enum status remove_shelves(const struct old *old, struct err *err)
{
    enum status status = STATUS_OK;

    for (uint32_t i = old->count; i > 0 && status == STATUS_OK; i--) {
        struct shelf shelf;

        if (find_shelf(old, i - 1, &shelf)) {
            files_act_begin(old->files);
            status = file_remove_tree(shelf.files, err);
            files_act_end(old->files);
            status =
                status != STATUS_OK ? status : files_remove_private_dir(old->files, shelf.dir, err);
            status = status != STATUS_OK ? status : file_sync_parent(shelf.dir, err);
        }
    }
    return status;
}

/* --- The end of the old files. --- */

enum status files_drop_old(const struct files *files, struct err *err)
{
    struct old *old = new_old(files);
    struct shelf shelf;
    enum status status = STATUS_OK;

    if (find_shelf(old, 0, &shelf)) {
        log_info("removing the old files in \"%s\"", shelf.dir);
        status = read_list(old, err);
        if (status == STATUS_OK && !is_in_state(old, DROPPED)) {
            status = set_state(old, DROPPED, err);
        }
        if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
            status = remove_shelves(old, err);
        }
    }
    free(old);
    return status;
}

/* --- The way back. --- */

/* A copy that was broken off may not have made its links yet. */
static enum status remove_copy_in(const struct folder *folder, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    enum status status;

    name_folder(folder, dir);
    status = files_path(path, dir, FILES_NEW_NAME, err);
    status = status != STATUS_OK ? status : file_remove_tree(path, err);
    if (status == STATUS_OK && folder->kind == FOLDER_TABLESPACE) {
        status = file_remove_tree(folder->path, err);
    } else if (status == STATUS_OK && folder->kind != FOLDER_NEW) {
        status = files_empty(dir, err);
    }
    return status == STATUS_OK && file_exists(dir) ? files_sync_dir(dir, err) : status;
}

static enum status remove_copy(const struct old *old, struct err *err)
{
    struct files_plan *plan = calloc(1, sizeof *plan);
    enum status status = STATUS_OK;
    struct shelf shelf;

    ASSERT(plan != NULL);
    for (uint32_t i = 0; i < old->count && status == STATUS_OK; i++) {
        if (old->folders[i].kind != FOLDER_NEW && !find_shelf(old, i, &shelf)) {
            status =
                ERR(err, IO,
                    "the files of \"%s\" are missing: mount its disk, or run `" WORDS_REINIT "`",
                    old->folders[i].path);
        }
    }
    status = status != STATUS_OK ? status : files_make_dir(old->files, err);
    status = status != STATUS_OK ? status : files_wipe(old->files, plan, err);
    free(plan);
    files_act_begin(old->files);
    for (uint32_t i = 0; i < old->count && status == STATUS_OK; i++) {
        status = remove_copy_in(&old->folders[i], err);
    }
    files_act_end(old->files);
    return status == STATUS_OK ? set_state(old, MOVING, err) : status;
}

static enum status put_back(struct old *old, struct err *err)
{
    const struct files *files = old->files;
    enum status status = read_list(old, err);

    status = status != STATUS_OK ? status : files_check_volumes(files, NULL, err);
    status = status != STATUS_OK ? status : files_end_programs(files, err);
    if (status == STATUS_OK && is_in_state(old, KEPT)) {
        status = remove_copy(old, err);
    }
    status = status != STATUS_OK ? status : move_all(old, true, err);
    if (status == STATUS_OK && !old->was_partial) {
        status = files_clear_partial(files, err);
    }
    if (status != STATUS_OK) {
        err_add_context(err, "could not restore the old files");
        return status;
    }
    log_info(
        "the clone did not finish, so the old files were moved back to \"%s\"", files->data_dir);
    status = set_state(old, DROPPED, err);
    return status == STATUS_OK ? remove_shelves(old, err) : status;
}

/* Somebody has put another data directory there, or the daemon died at the very end of the clone.
 */
static enum status leave_alone(const struct old *old, struct err *err)
{
    struct shelf shelf;

    if (find_shelf(old, 0, &shelf)) {
        log_warning(
            "the data directory contains a complete PostgreSQL cluster, so the files from before "
            "its last clone are left in \"%s\": remove them if you do not need them",
            shelf.dir);
    }
    return set_state(old, NULL, err);
}

enum status files_put_back_old(const struct files *files, bool has_failed, struct err *err)
{
    struct old *old = new_old(files);
    const bool is_kept = is_in_state(old, KEPT);
    enum status status = STATUS_OK;
    struct files_look look;

    if (is_kept || is_in_state(old, MOVING)) {
        files_look_at(files, &look);
        if (is_kept && !has_failed && look.data == PG_DATA_VALID) {
            status = leave_alone(old, err);
        } else if (!look.server_runs || has_failed) {
            status = put_back(old, err);
        }
    } else if (is_in_state(old, DROPPED)) {
        status = files_drop_old(files, err);
    }
    free(old);
    return status;
}

/* --- The way there. --- */

static uint64_t guess_new_bytes(const struct folder *folder)
{
    char wal[FILES_PATH_SIZE];
    struct err err;
    uint64_t bytes;

    if (folder->kind == FOLDER_WAL || folder->kind == FOLDER_NEW) {
        return 0;
    }
    bytes = files_measure_tree(folder->path);
    if (folder->kind == FOLDER_DATA && files_path(wal, folder->path, "pg_wal", &err) == STATUS_OK) {
        const uint64_t wal_bytes = files_measure_tree(wal);

        bytes -= wal_bytes < bytes ? wal_bytes : bytes;
    }
    return bytes + bytes / 10; /* The database has grown since. */
}

static bool share_volume(const char *a, const char *b)
{
    struct stat first;
    struct stat second;

    return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev;
}

/* False if a volume lacks room for the new files of all its folders. Then `room` names it. */
static bool has_room(struct old *old, const char *wal_dir, struct files_room *room)
{
    uint64_t bytes[FOLDERS_MAX] = {0};

    files_resolve(old->files->data_dir, old->folders[0].path);
    for (uint32_t i = 0; i < old->count; i++) {
        bytes[i] = guess_new_bytes(&old->folders[i]);
    }
    for (uint32_t i = 0; i < old->count; i++) {
        const char *path = old->folders[i].path;
        uint64_t wanted = share_volume(path, wal_dir) ? NEW_WAL_BYTES : 0;

        for (uint32_t k = 0; k < old->count; k++) {
            wanted += share_volume(path, old->folders[k].path) ? bytes[k] : 0;
        }
        if (files_lacks_room(path, wanted)) {
            name_folder(&old->folders[i], room->dir);
            room->bytes = wanted;
            return false;
        }
    }
    return true;
}

enum status files_check_room(
    const struct files *files, struct files_plan *plan, struct files_room *room, struct err *err)
{
    struct old *old = new_old(files);
    enum status status = find_folders(old, plan, err);

    files_act_begin(files);
    if (status == STATUS_OK &&
        has_room(old, plan->wal_dir[0] != '\0' ? plan->wal_dir : files->data_dir, room)) {
        text_copy_cut(room->dir, sizeof room->dir, files->data_dir);
        room->bytes = files_free_bytes(files->data_dir);
    } else if (status == STATUS_OK) {
        status = ERR(err, FULL, "\"%s\" does not have enough space for a second copy", room->dir);
    }
    files_act_end(files);
    free(old);
    return status;
}

bool files_has_room(const struct files_room *room)
{
    return !files_lacks_room(room->dir, room->bytes);
}

static bool is_any_inside(const struct old *old)
{
    struct shelf shelf;

    for (uint32_t i = 0; i < old->count; i++) {
        if (has_shelf(old, i, false, &shelf)) {
            return true;
        }
    }
    return false;
}

static enum status make_shelves(const struct old *old, bool needs_empty, struct err *err)
{
    enum status status = make_shelf(old, 0, err);
    struct err ignored;

    status = status != STATUS_OK ? status : write_list(old, err);
    for (uint32_t i = 1; i < old->count && status == STATUS_OK; i++) {
        status = make_shelf(old, i, err);
    }
    if (status == STATUS_OK && needs_empty && is_any_inside(old)) {
        status = ERR(err, REFUSED, "the old files cannot be moved out of their directory");
    }
    if (status != STATUS_OK && remove_shelves(old, &ignored) != STATUS_OK) {
        log_warning("could not remove an empty directory: %s", ignored.text);
    }
    return status;
}

enum status files_keep_old(
    const struct files *files, struct files_plan *plan, bool needs_empty, struct err *err)
{
    struct old *old = new_old(files);
    enum status status = files_drop_old(files, err); /* Those that were left alone. */
    struct files_look look;

    files_look_at(files, &look);
    old->was_partial = look.data == PG_DATA_PARTIAL;
    status = status != STATUS_OK ? status : find_folders(old, plan, err);
    status = status != STATUS_OK ? status : make_shelves(old, needs_empty, err);
    status = status != STATUS_OK ? status : set_state(old, MOVING, err);
    status = status != STATUS_OK ? status : files_set_partial(files, err);
    status = status != STATUS_OK ? status : move_all(old, false, err);
    status = status != STATUS_OK ? status : set_state(old, KEPT, err);
    free(old);
    return status;
}

enum status files_set_old_partial(const struct files *files, bool is_partial, struct err *err)
{
    struct old *old = new_old(files);
    enum status status = STATUS_OK;

    if (is_in_state(old, KEPT)) {
        status = read_list(old, err);
        old->was_partial = is_partial;
        status = status != STATUS_OK ? status : write_list(old, err);
    }
    free(old);
    return status;
}

bool files_old_is_inside(const struct files *files)
{
    struct old *old = new_old(files);
    struct err err;
    const bool is_inside = read_list(old, &err) != STATUS_OK || is_any_inside(old);

    free(old);
    return is_inside;
}

/* The reserve is smaller on a small volume, and on one that had little room from the start. */
static bool is_nearly_full(const char *dir, uint64_t most_free_bytes)
{
    const uint64_t reserve_bytes = u64_min(most_free_bytes / 4, RESERVE_BYTES_MAX);
    struct statvfs volume;

    return statvfs(dir, &volume) == 0 &&
           files_lacks_room(
               dir, u64_min(reserve_bytes, (uint64_t)volume.f_blocks * volume.f_frsize / 10));
}

enum status files_old_is_in_the_way(
    const struct files *files, uint64_t *most_free_bytes, bool *is_in_the_way, struct err *err)
{
    struct old *old = new_old(files);
    enum status status = STATUS_OK;
    struct shelf shelf;

    *is_in_the_way = false;
    *most_free_bytes = u64_max(*most_free_bytes, files_free_bytes(files->data_dir));
    if (is_in_state(old, KEPT)) {
        status = read_list(old, err);
        for (uint32_t i = 0; i < old->count && status == STATUS_OK && !*is_in_the_way; i++) {
            *is_in_the_way =
                find_shelf(old, i, &shelf) && is_nearly_full(shelf.dir, *most_free_bytes);
        }
    }
    free(old);
    return status;
}

/* --- A copy for a method that makes use of the old files. --- */

struct loan {
    const char *folder;
    const atomic_bool *is_cancelled;
};

static enum status copy_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct loan *loan = context;
    char target[FILES_PATH_SIZE];
    const enum status status = files_path(target, loan->folder, name, err);

    return status == STATUS_OK ? files_copy_tree(path, target, loan->is_cancelled, err) : status;
}

enum status files_lend_old(
    const struct files *files, const atomic_bool *is_cancelled, struct err *err)
{
    struct old *old = new_old(files);
    enum status status = read_list(old, err);

    files_act_begin(files);
    for (uint32_t i = 0; i < old->count && status == STATUS_OK; i++) {
        struct shelf shelf;
        const struct loan loan = {.folder = shelf.folder, .is_cancelled = is_cancelled};

        if (find_shelf(old, i, &shelf)) {
            status = files_each(shelf.files, copy_entry, &loan, err);
        }
    }
    files_act_end(files);
    free(old);
    return status;
}
