/*
 * The files of this node in its data directory (owned.h), and how they survive a rewind or a clone.
 *
 * Both would replace them. So they wait in a stash outside of the data directory: beside it, or
 * else beside the Raft store. They are moved if that is the same mount, and copied otherwise. An
 * entry is in the stash whole or not at all, so a crash loses none. They come back when the data
 * directory is whole again, whether with the old database or with a new one.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_own_sys.h"
#include "pgctl/format/owned.h"
#include "pgfiles/conf_line.h"
#include "pgfiles/hba_line.h"

#define STASH_PLACES 2
#define PART_NAME    PRODUCT_NAME ".part" /* An entry that is being copied or removed. */

#define SMALL_BYTES      (UINT64_C(4) << 20) /* Settings and keys are smaller, and logs are not. */
#define SPARED_BYTES     (UINT64_C(256) << 20) /* A large copy leaves this much room on a volume. */
#define CONF_LIMIT_BYTES ((size_t)1024 * 1024)
#define CONF_FILES_MAX   1024 /* Files may include each other. */

/* --- The text of the configuration. --- */

struct reading {
    uint32_t count;
    char (*paths)[FILES_PATH_SIZE];
    bool has_rules[CONF_FILES_MAX]; /* The file has the grammar of pg_hba.conf. */
    bool adds_rules;                /* So have the files that are added now. */
};

static enum status add_file(
    struct reading *reading, const char *dir, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, name[0] == '/' ? "" : dir, name, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (reading->count == CONF_FILES_MAX) {
        return ERR(err, FULL, "it includes more than %d files", CONF_FILES_MAX);
    }
    reading->has_rules[reading->count] = reading->adds_rules;
    files_resolve(path, reading->paths[reading->count++]);
    return STATUS_OK;
}

static enum status add_if_conf(
    const char *path, const char *name, const void *context, struct err *err)
{
    struct reading *const *reading = context;

    return text_ends_with(name, ".conf") ? add_file(*reading, "", path, err) : STATUS_OK;
}

/* Returns the text behind the next line of pg_hba.conf or pg_ident.conf that includes; or NULL. */
static const char *next_include_of_rules(const char *text, struct text *path, bool *is_dir)
{
    struct hba_reader reader = hba_reader_begin(text, HBA_MAJOR_UNKNOWN);
    struct hba_include include;
    struct hba_line line;

    while (hba_next_line(&reader, &line)) {
        if (hba_read_include(line.span, &include)) {
            hba_add_word(path, include.path);
            *is_dir = include.is_dir;
            return reader.rest;
        }
    }
    return NULL;
}

static enum status add_includes(
    struct reading *reading, const char *file, const char *text, struct err *err)
{
    enum status status = STATUS_OK;
    char dir[FILES_PATH_SIZE];

    files_dir_of(file, dir);
    while (status == STATUS_OK) {
        char name[FILES_PATH_SIZE];
        char path[FILES_PATH_SIZE];
        struct text out;
        bool is_dir;

        text_init(&out, name, sizeof name);
        text = reading->adds_rules ? next_include_of_rules(text, &out, &is_dir)
                                   : conf_line_next_include(text, &out, &is_dir);
        if (text == NULL) {
            break;
        }
        status = files_path(path, name[0] == '/' ? "" : dir, name, err);
        if (status == STATUS_OK) {
            status = is_dir ? files_each(path, add_if_conf, (const void *)&reading, err)
                            : add_file(reading, "", path, err);
        }
    }
    return status;
}

static enum status add_first_files(
    const struct files *files, struct reading *reading, struct err *err)
{
    char conf[sizeof files->base_name + 8];
    const char *const names[] = {conf, "pg_hba.conf", "pg_ident.conf"};
    enum status status = add_file(reading, files->data_dir, "postgresql.auto.conf", err);

    (void)snprintf(conf, sizeof conf, "%s.conf", files->base_name);
    for (size_t i = 0; i < ARRAY_SIZE(names) && status == STATUS_OK; i++) {
        reading->adds_rules = names[i] != conf;
        status = add_file(reading, files->config_dir, names[i], err);
    }
    return status;
}

/* All files that PostgreSQL reads, in one heap block. A configuration that is broken must not keep
 * a node from being rebuilt, so what cannot be read is left out. */
static char *read_configuration(const struct files *files, const char *settings)
{
    struct reading reading = {.paths = malloc((size_t)CONF_FILES_MAX * FILES_PATH_SIZE)};
    char *all = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&all, &size);
    struct err err;
    enum status worst;

    ASSERT(out != NULL && reading.paths != NULL);
    (void)fprintf(out, "%s\n", settings); /* fclose() reports a failure. */
    worst = add_first_files(files, &reading, &err);
    for (uint32_t i = 0; i < reading.count; i++) {
        char *text = NULL;
        struct err why;
        enum status status = file_read_alloc(reading.paths[i], CONF_LIMIT_BYTES, &text, NULL, &why);

        if (status == STATUS_OK) {
            (void)fprintf(out, "%s\n", text);
            reading.adds_rules = reading.has_rules[i];
            status = add_includes(&reading, reading.paths[i], text, &why);
        }
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            worst = status;
            err = why;
        }
        free(text);
    }
    if (worst != STATUS_OK) {
        log_warning("could not read all of PostgreSQL's configuration: %s", err.text);
    }
    free((void *)reading.paths);
    if (fclose(out) != 0) {
        UNREACHABLE(); /* There is no memory left. */
    }
    return all;
}

/* --- The stash. --- */

struct stash {
    const struct files *files;
    char dir[FILES_PATH_SIZE];
    bool moves; /* It is on the mount of the data directory. */
    const char *configuration;
    bool keeps_strays;
    bool gives_way; /* What comes back replaces nothing. */
};

static enum status name_stash(struct stash *stash, int place, struct err *err)
{
    char store_dir[FILES_PATH_SIZE];

    files_dir_of(stash->files->marker_path, store_dir);
    return place == 0
               ? files_path_beside(stash->dir, stash->files->data_dir, OWNED_STASH_ENDING, err)
               : files_path(stash->dir, store_dir, "own", err);
}

static bool find_stash(const struct files *files, struct stash *stash)
{
    struct err err;

    *stash = (struct stash){.files = files};
    for (int place = 0; place < STASH_PLACES; place++) {
        if (name_stash(stash, place, &err) == STATUS_OK && files_is_users_dir(files, stash->dir)) {
            stash->moves = files_share_mount(stash->dir, files->data_dir);
            return true;
        }
    }
    return false;
}

bool files_own_is_away(const struct files *files)
{
    struct stash stash;

    return find_stash(files, &stash);
}

bool files_own_has(const struct files *files, const char *name)
{
    char dir[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    struct stash stash;
    struct err err;

    return find_stash(files, &stash) &&
           files_path(dir, stash.dir, OWNED_NODE_DIR, &err) == STATUS_OK &&
           files_path(path, dir, name, &err) == STATUS_OK && files_has_entry(path);
}

static enum status visit_kind(
    const struct stash *stash, const char *kind, files_visitor *visit, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    const enum status status = files_path(dir, stash->dir, kind, err);

    return status == STATUS_OK ? files_each(dir, visit, stash, err) : status;
}

/* `to` appears whole, and is on the disk. The copy is made in `work_dir`. */
static enum status copy_whole(
    const char *from, const char *work_dir, const char *to, struct err *err)
{
    char part[FILES_PATH_SIZE];
    enum status status = files_path(part, work_dir, PART_NAME, err);

    status = status != STATUS_OK ? status : file_remove_tree(part, err);
    status = status != STATUS_OK ? status : files_copy_tree(from, part, NULL, err);
    status = status != STATUS_OK ? status : files_sync_volume(work_dir, err);
    status = status != STATUS_OK ? status : file_remove_tree(to, err);
    return status != STATUS_OK ? status : file_rename(part, to, err);
}

static enum status refuse_if_inside(
    const char *link, const char *name, const void *context, struct err *err)
{
    (void)name;
    return files_lies_in(link, context) ? ERR(err, REFUSED, "\"%s\" points there", link)
                                        : STATUS_OK;
}

/* People do put WAL and tablespaces into the data directory. */
static bool holds_database(const struct files *files, const char *path)
{
    char link[FILES_PATH_SIZE];
    struct err err;

    return files_path(link, files->data_dir, "pg_wal", &err) != STATUS_OK ||
           files_lies_in(link, path) ||
           files_path(link, files->data_dir, "pg_tblspc", &err) != STATUS_OK ||
           files_each(link, refuse_if_inside, path, &err) == STATUS_REFUSED;
}

/* --- The way back. --- */

/* Half of an entry must never stay in the stash, where it would count as the whole one. */
static enum status discard(const struct stash *stash, const char *path, struct err *err)
{
    char part[FILES_PATH_SIZE];
    enum status status = files_path(part, stash->dir, PART_NAME, err);

    status = status != STATUS_OK ? status : file_remove_tree(part, err);
    return status != STATUS_OK ? status : file_rename(path, part, err);
}

static enum status return_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct stash *stash = context;
    char target[FILES_PATH_SIZE];
    enum status status = files_path(target, stash->files->data_dir, name, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (stash->gives_way && files_has_entry(target)) {
        log_info(
            "no setting refers to \"%s\", so it is treated as part of the PostgreSQL data, and "
            "this node's previous copy of it is discarded",
            target);
        return discard(stash, path, err);
    }
    if (files_is_users_dir(stash->files, target) && holds_database(stash->files, target)) {
        log_warning(
            "\"%s\" now contains WAL or a tablespace, so this node's previous contents are "
            "restored with the suffix " OWNED_STASH_ENDING,
            target);
        if (!path_print(
                target, sizeof target, "%s/%s" OWNED_STASH_ENDING, stash->files->data_dir, name)) {
            return ERR(
                err, INVALID, "path \"%s/%s" OWNED_STASH_ENDING "\" is too long",
                stash->files->data_dir, name);
        }
    }
    if (!stash->moves) {
        status = copy_whole(path, stash->files->data_dir, target, err);
        return status == STATUS_OK ? discard(stash, path, err) : status;
    }
    status = file_remove_tree(target, err);
    return status == STATUS_OK ? file_rename(path, target, err) : status;
}

enum status files_return_own(const struct files *files, struct err *err)
{
    struct stash stash;
    enum status status;

    if (!find_stash(files, &stash)) {
        return STATUS_OK;
    }
    files_act_begin(files);
    status = visit_kind(&stash, OWNED_NODE_DIR, return_entry, err);
    stash.gives_way = true;
    if (status == STATUS_OK) {
        status = visit_kind(&stash, OWNED_UNKNOWN_DIR, return_entry, err);
    }
    files_act_end(files);
    if (status == STATUS_OK) {
        status = files_remove_private_dir(files, stash.dir, err);
    }
    if (status != STATUS_OK) {
        err_add_context(err, "files of this node are still in \"%s\"", stash.dir);
    }
    return status;
}

/* A link is copied as what it leads to: pg_rewind fails at a link where its source has a file. The
 * program that misses one of these copies says so itself. */
static enum status lend_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct stash *stash = context;
    char target[FILES_PATH_SIZE];
    char real[FILES_PATH_SIZE];
    enum status status = files_path(target, stash->files->data_dir, name, err);

    if (status != STATUS_OK || files_has_entry(target)) {
        return status;
    }
    status = files_copy_tree(path, target, NULL, err);
    files_resolve(target, real);
    if (status == STATUS_OK && !files_lies_in(real, stash->files->data_dir) &&
        files_measure_tree(real) <= SMALL_BYTES) {
        status = file_remove(target, err);
        status = status != STATUS_OK ? status : files_copy_tree(real, target, NULL, err);
    }
    if (status != STATUS_OK) {
        log_warning("\"%s\" is missing until the data directory is complete: %s", name, err->text);
    }
    return STATUS_OK;
}

static enum status lend_if_small(
    const char *path, const char *name, const void *context, struct err *err)
{
    return files_measure_tree(path) <= SMALL_BYTES ? lend_entry(path, name, context, err)
                                                   : STATUS_OK;
}

enum status files_lend_own(const struct files *files, struct err *err)
{
    struct stash stash;
    enum status status;

    if (!find_stash(files, &stash)) {
        return STATUS_OK;
    }
    files_act_begin(files);
    status = visit_kind(&stash, OWNED_NODE_DIR, lend_if_small, err);
    files_act_end(files);
    return status;
}

/* --- The way there. --- */

/* What is mounted there cannot be moved, and a socket or a pipe has no content. */
static enum owned_by judge(const struct stash *stash, const char *path, const char *name)
{
    struct stat info;

    if (lstat(path, &info) == -1 ||
        !(S_ISREG(info.st_mode) || S_ISDIR(info.st_mode) || S_ISLNK(info.st_mode)) ||
        (!S_ISLNK(info.st_mode) && !files_share_mount(path, stash->files->data_dir)) ||
        (S_ISDIR(info.st_mode) && holds_database(stash->files, path))) {
        return OWNED_BY_DATABASE;
    }
    return owned_judge(name, S_ISDIR(info.st_mode), stash->configuration);
}

static enum status stash_entry(
    const char *path, const char *name, const void *context, struct err *err)
{
    const struct stash *stash = context;
    const enum owned_by owner = judge(stash, path, name);
    char dir[FILES_PATH_SIZE];
    char target[FILES_PATH_SIZE];
    uint64_t bytes;
    enum status status;

    if (owner == OWNED_BY_DATABASE || (owner != OWNED_BY_NODE && !stash->keeps_strays)) {
        return STATUS_OK;
    }
    status = files_path(
        dir, stash->dir, owner == OWNED_BY_UNKNOWN ? OWNED_UNKNOWN_DIR : OWNED_NODE_DIR, err);
    status = status != STATUS_OK ? status : file_make_dirs(dir, 0700, err);
    status = status != STATUS_OK ? status : files_path(target, dir, name, err);
    if (status != STATUS_OK || stash->moves) {
        return status != STATUS_OK ? status : file_rename(path, target, err);
    }
    bytes = files_measure_tree(path);
    if (bytes > SMALL_BYTES && files_lacks_room(dir, bytes + SPARED_BYTES)) {
        log_warning(
            "\"%s\" is not preserved, because there is not enough space for it in \"%s\": keep "
            "large files outside the data directory",
            path, stash->dir);
        return STATUS_OK;
    }
    return copy_whole(path, stash->dir, target, err);
}

static enum status fill(struct stash *stash, struct err *err)
{
    const struct files *files = stash->files;
    enum status status = files_make_private_dir(files, stash->dir, err);

    if (status != STATUS_OK) {
        return status;
    }
    stash->moves = files_share_mount(stash->dir, files->data_dir);
    status = file_sync_parent(stash->dir, err);
    files_act_begin(files);
    if (status == STATUS_OK) {
        status = files_each(files->data_dir, stash_entry, stash, err);
    }
    if (status == STATUS_FULL && stash->moves && files_use_reserve(files)) {
        status = files_each(files->data_dir, stash_entry, stash, err);
    }
    files_act_end(files);
    return status;
}

/* Originals that were only copied are still in their place. */
static enum status undo_fill(const struct stash *stash, struct err *err)
{
    if (!files_is_users_dir(stash->files, stash->dir)) {
        return STATUS_OK;
    }
    return stash->moves ? files_return_own(stash->files, err)
                        : files_remove_private_dir(stash->files, stash->dir, err);
}

enum status files_stash_own(
    const struct files *files, const char *settings, bool keeps_strays, struct err *err)
{
    struct stash stash;
    struct err first = {.status = STATUS_OK};
    enum status status = STATUS_OK;
    char *configuration;

    if (find_stash(files, &stash)) {
        return STATUS_OK; /* What is in the data directory now came with a copy that broke off. */
    }
    files_act_begin(files);
    configuration = read_configuration(files, settings);
    files_act_end(files);
    stash.configuration = configuration;
    stash.keeps_strays = keeps_strays;
    for (int place = 0; place < STASH_PLACES; place++) {
        status = name_stash(&stash, place, err);
        status = status != STATUS_OK ? status : fill(&stash, err);
        first = place == 0 && status != STATUS_OK ? *err : first;
        if (status == STATUS_OK || undo_fill(&stash, err) != STATUS_OK) {
            break;
        }
        *err = first;
    }
    free(configuration);
    if (status != STATUS_OK) {
        err_add_context(err, "could not preserve this node's own files");
    }
    return status;
}
