#include "cli/kit/carry_sys.h"

#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/dirs_sys.h"
#include "pgctl/format/owned.h"

/* A larger file gets a second name, which takes no time. It is no key and no configuration. */
#define SMALL_BYTES ((off_t)256 << 10)
#define COPY_BYTES  ((size_t)64 << 20)

static bool is_configuration(const char *name)
{
    return strstr(name, ".conf") != NULL;
}

static enum status fail(struct err *err, const char *path)
{
    return ERR(err, IO, "could not copy \"%s\": %s", path, strerror(errno));
}

/* --- Copies --- */

static enum status write_moved(
    const struct carry *carry, const char *text, const char *to, mode_t mode, struct err *err)
{
    char *moved = malloc(COPY_BYTES);
    enum status status;
    struct text out;

    ASSERT(moved != NULL);
    text_init(&out, moved, COPY_BYTES);
    moves_apply(&carry->moves, text, &out);
    status = text_overflowed(&out) ? ERR(err, FULL,
                                         "the copy \"%s\" would exceed %zu MB after its paths are "
                                         "updated; shorten the original",
                                         to, COPY_BYTES >> 20)
                                   : file_replace(to, moved, out.length, mode, err);
    free(moved);
    return status;
}

static enum status copy_file(
    const struct carry *carry, const FTSENT *entry, const char *to, struct err *err)
{
    const struct stat *info = entry->fts_statp;
    /* The group may read a key of root. PostgreSQL refuses one of its own user with that mode. */
    const mode_t mode = info->st_mode & (info->st_uid == geteuid() ? 0777 : 0700);
    const bool is_text = is_configuration(entry->fts_name);
    char *bytes = NULL;
    size_t length = 0;
    enum status status;

    if (!is_text && (info->st_size > SMALL_BYTES || strstr(entry->fts_name, ".log") != NULL) &&
        link(entry->fts_path, to) == 0) {
        return STATUS_OK;
    }
    status = file_read_alloc(entry->fts_path, COPY_BYTES, &bytes, &length, err);
    if (status == STATUS_OK) {
        status = is_text && strlen(bytes) == length ? write_moved(carry, bytes, to, mode, err)
                                                    : file_replace(to, bytes, length, mode, err);
    }
    free(bytes);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status; /* A log may be gone by now. */
}

/* A relative link that leads outside would lead elsewhere from the new directory. */
static enum status copy_link(
    const struct carry *carry, const char *from, const char *to, struct err *err)
{
    char target[PATH_MAX];
    char moved[PATH_MAX];
    const ssize_t length = readlink(from, target, sizeof target - 1);
    struct text out;

    if (length <= 0) {
        return fail(err, from);
    }
    target[length] = '\0';
    if (text_starts_with(target, "..") && file_exists(from) && realpath(from, target) == NULL) {
        return fail(err, from);
    }
    text_init(&out, moved, sizeof moved);
    moves_apply(&carry->moves, target, &out);
    return file_replace_by_link(to, moved, err);
}

static enum status copy_entry(
    const struct carry *carry, const FTSENT *entry, dev_t volume, struct err *err)
{
    char to[PATH_MAX];

    if (snprintf(to, sizeof to, "%s%s", carry->to, entry->fts_path + strlen(carry->from)) >=
        (int)sizeof to) {
        return ERR(
            err, INVALID,
            "a path in \"%s\" is too long: its copy would have %d bytes or more. Rename or remove "
            "that file",
            carry->from, PATH_MAX);
    }
    switch (entry->fts_info) {
    case FTS_D:
        return entry->fts_statp->st_dev == volume
                   ? dirs_make(to, entry->fts_path, err)
                   : ERR(err, INVALID,
                         "a volume is mounted at \"%s\", and cannot be moved; mount it elsewhere, "
                         "and put a symbolic link in its place",
                         entry->fts_path);
    case FTS_F:
        return copy_file(carry, entry, to, err);
    case FTS_SL:
    case FTS_SLNONE:
        return copy_link(carry, entry->fts_path, to, err);
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS:
        errno = entry->fts_errno;
        return errno == ENOENT ? STATUS_OK : fail(err, entry->fts_path);
    default:
        return STATUS_OK; /* The end of a directory, a socket or a pipe. */
    }
}

static enum status copy_tree(const struct carry *carry, const char *path, struct err *err)
{
    char root[PATH_MAX];
    char *const roots[] = {root, NULL};
    enum status status = STATUS_OK;
    struct stat top;
    FTS *tree;

    text_copy_cut(root, sizeof root, path);
    tree = stat(carry->from, &top) == 0 ? fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
    if (tree == NULL) {
        return fail(err, path);
    }
    for (const FTSENT *entry = NULL; status == STATUS_OK && (entry = fts_read(tree)) != NULL;) {
        status = copy_entry(carry, entry, top.st_dev, err);
    }
    (void)fts_close(tree); /* Was only read. */
    return status;
}

static bool is_dir(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

/* pg_wal may be a link to a directory beside it. */
static bool holds_wal(const char *data, const char *path)
{
    return is_dir(path) && dirs_lies_in(DIRS_PATH("%s/pg_wal", data), path);
}

/* The daemon makes its copies of configuration files anew. */
static enum status copy_of_data(const char *path, const char *name, void *context, struct err *err)
{
    const struct carry *carry = context;

    return owned_judge(name, is_dir(path), "") == OWNED_BY_DATABASE ||
                   holds_wal(carry->from, path) || text_ends_with(name, ".conf.backup") ||
                   text_equal(name, "pg_upgrade_output.d")
               ? STATUS_OK
               : copy_tree(carry, path, err);
}

static enum status find_configuration(
    const char *path, const char *name, void *context, struct err *err)
{
    (void)path;
    (void)err;
    *(bool *)context |= text_ends_with(name, ".conf");
    return STATUS_OK;
}

/* In a directory that others share, a folder comes along only if it is one for included files. */
static bool is_for_includes(const char *new_data, const char *path, const char *name)
{
    bool has_configuration = text_ends_with(name, ".d");
    struct err err;

    return !file_exists(DIRS_PATH("%s/PG_VERSION", path)) && !dirs_lies_in(new_data, path) &&
           dirs_each(path, find_configuration, &has_configuration, &err) == STATUS_OK &&
           has_configuration;
}

static enum status copy_of_config(
    const char *path, const char *name, void *context, struct err *err)
{
    const struct carry *carry = context;
    const bool is_wanted =
        carry->shared_with == NULL ||
        (is_dir(path) ? is_for_includes(carry->shared_with, path, name) : access(path, R_OK) == 0);

    return is_wanted && !text_equal(name, "lost+found") ? copy_tree(carry, path, err) : STATUS_OK;
}

enum status carry_data(struct carry *carry, struct err *err)
{
    return dirs_make(carry->to, carry->from, err) == STATUS_OK
               ? dirs_each(carry->from, copy_of_data, carry, err)
               : err->status;
}

enum status carry_config(struct carry *carry, struct err *err)
{
    return dirs_make(carry->to, carry->from, err) == STATUS_OK
               ? dirs_each(carry->from, copy_of_config, carry, err)
               : err->status;
}

/* --- The stash --- */

struct stashing {
    const char *data;
    char dir[PATH_MAX + 32];
    char *configuration;
};

/* What cannot be read names no directory, and that one then gives way to the one of the clone. */
static enum status add_text(const char *path, const char *name, void *context, struct err *err)
{
    char *text = NULL;

    if (is_dir(path) && text_ends_with(name, ".d")) {
        (void)fprintf(context, "%s\n", name);
    } else if (
        is_configuration(name) &&
        file_read_alloc(path, COPY_BYTES, &text, NULL, err) == STATUS_OK) {
        (void)fprintf(context, "%s\n", text);
    }
    free(text);
    return STATUS_OK;
}

static enum status stash_entry(const char *path, const char *name, void *context, struct err *err)
{
    const struct stashing *stashing = context;
    const enum owned_by owner = owned_judge(name, is_dir(path), stashing->configuration);
    const char *kind = owner == OWNED_BY_UNKNOWN ? OWNED_UNKNOWN_DIR : OWNED_NODE_DIR;
    enum status status;

    if (owner == OWNED_BY_DATABASE || holds_wal(stashing->data, path)) {
        return STATUS_OK;
    }
    status = file_make_dirs(DIRS_PATH("%s/%s", stashing->dir, kind), 0700, err);
    return status != STATUS_OK
               ? status
               : file_rename(path, DIRS_PATH("%s/%s/%s", stashing->dir, kind, name), err);
}

/* The caller frees `configuration`, even after a failure. */
static enum status read_configuration(
    const char *data, const char *config, char **configuration, struct err *err)
{
    size_t size = 0;
    FILE *out = open_memstream(configuration, &size);
    enum status status;

    ASSERT(out != NULL);
    status = dirs_each(data, add_text, out, err);
    status = status != STATUS_OK ? status : dirs_each(config, add_text, out, err);
    if (fclose(out) != 0) {
        UNREACHABLE(); /* There is no memory left. */
    }
    return status;
}

enum status carry_to_stash(const char *data, const char *config, struct err *err)
{
    struct stashing stashing = {.data = data};
    char real[PATH_MAX];
    enum status status = read_configuration(data, config, &stashing.configuration, err);

    path_print(
        stashing.dir, sizeof stashing.dir, "%s" OWNED_STASH_ENDING,
        realpath(data, real) != NULL ? real : data);
    status = status != STATUS_OK ? status : dirs_each(data, stash_entry, &stashing, err);
    free(stashing.configuration);
    return status;
}

/* --- For a restore --- */

struct replacing {
    struct carry carry;
    char *configuration;
};

/* The daemon finds the configuration by postmaster.opts, if its settings do not name it. */
static enum status replace_entry(const char *path, const char *name, void *context, struct err *err)
{
    const struct replacing *replacing = context;
    const enum owned_by owner = owned_judge(name, is_dir(path), replacing->configuration);
    char to[2 * PATH_MAX];

    path_print(to, sizeof to, "%s/%s", replacing->carry.to, name);
    if ((owner == OWNED_BY_DATABASE && !text_equal(name, "postmaster.opts")) ||
        (owner == OWNED_BY_UNKNOWN && file_exists(to))) {
        return STATUS_OK;
    }
    return file_remove_tree(to, err) == STATUS_OK ? copy_tree(&replacing->carry, path, err)
                                                  : err->status;
}

enum status carry_over(const char *data, const char *config, const char *to, struct err *err)
{
    struct replacing replacing = {
        .carry = {.from = data, .to = to}
    };
    enum status status = read_configuration(data, config, &replacing.configuration, err);

    if (status == STATUS_OK) {
        status = dirs_each(data, replace_entry, &replacing, err);
    }
    free(replacing.configuration);
    return status;
}
