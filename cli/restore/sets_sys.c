#include "cli/restore/sets_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"

#define OTHER_WAY "Without that, --into still works, and so does `setup --from-backup`"

void sets_name(const char *data, const char *end, char dir[DIRS_PATH_SIZE])
{
    (void)snprintf(dir, DIRS_PATH_SIZE, "%s%s", data, end);
}

bool sets_exists(const char *data, const char *end)
{
    return file_exists(LINKS_PATH("%s%s", data, end));
}

/* --- Whether it can be renamed --- */

/* A bind mount has the same device as its parent. But the kernel refuses a rename across mounts
 * before it looks for the file, so a file that does not exist tells. */
static bool is_mount_point(const char *dir, const char *parent)
{
    const char *inside = LINKS_PATH("%s/pgbaton.no-such-file", dir);

    return !file_exists(inside) &&
           rename(inside, LINKS_PATH("%s/pgbaton.no-such-file", parent)) == -1 && errno == EXDEV;
}

static enum status check_dir(const char *dir, struct err *err)
{
    char parent[DIRS_PATH_SIZE];

    dirs_find_parent(dir, parent);
    if (strlen(dir) + 64 > DIRS_PATH_SIZE) {
        return ERR(err, INVALID, "the path \"%s\" is too long. " OTHER_WAY, dir);
    }
    if (is_mount_point(dir, parent)) {
        return ERR(
            err, INVALID,
            "a restore renames \"%s\", which is a mount point: use a subdirectory of that "
            "volume. " OTHER_WAY,
            dir);
    }
    return access(parent, W_OK) == 0
               ? STATUS_OK
               : ERR(err, INVALID,
                     "a restore needs a directory beside \"%s\": let PostgreSQL's user write to "
                     "\"%s\" if that holds nothing else, or use --into",
                     dir, parent);
}

static enum status count_versions(const char *path, const char *name, void *count, struct err *err)
{
    (void)path;
    (void)err;
    *(uint32_t *)count += text_starts_with(name, "PG_") ? 1 : 0;
    return STATUS_OK;
}

static enum status check_link(const struct link *link, void *data, struct err *err)
{
    struct stat info;
    uint32_t versions = 0;

    if (link->target[0] != '/' || lstat(link->target, &info) != 0 || !S_ISDIR(info.st_mode) ||
        dirs_lies_in(link->target, data)) {
        return ERR(
            err, INVALID,
            "the link \"%s\" must lead, by a whole path and without a further link, to a directory "
            "outside of the data directory. " OTHER_WAY,
            link->path);
    }
    if (dirs_each(link->target, count_versions, &versions, err) != STATUS_OK) {
        return err->status;
    }
    return versions > 1 ? ERR(err, INVALID,
                              "a restore renames the tablespace \"%s\", which also has files of "
                              "another version of PostgreSQL: remove those first, for example with "
                              "`upgrade --done`. " OTHER_WAY,
                              link->target)
                        : check_dir(link->target, err);
}

enum status sets_check(const char *data, struct err *err)
{
    char dir[DIRS_PATH_SIZE];
    char wal[LINKS_FILE_SIZE];
    struct stat info;

    text_copy_cut(dir, sizeof dir, data);
    (void)snprintf(wal, sizeof wal, "%s/pg_wal", data);
    if (lstat(wal, &info) == 0 && S_ISDIR(info.st_mode) && is_mount_point(wal, data)) {
        return ERR(
            err, INVALID,
            "a volume is mounted at \"%s\", and would move away with the present data: mount it "
            "elsewhere, and link to a subdirectory of it. " OTHER_WAY,
            wal);
    }
    return check_dir(data, err) == STATUS_OK ? links_each(data, check_link, dir, err) : err->status;
}

/* --- Renames --- */

struct ends {
    const char *from; /* One of them is "". */
    const char *to;
};

/* If the target is missing, an earlier try has renamed it. A tablespace that the recovery has
 * created has its plain name already. */
static enum status move_link(const struct link *link, void *context, struct err *err)
{
    const struct ends *ends = context;
    char target[LINKS_FILE_SIZE];

    if (ends->to[0] == '\0' ? !text_ends_with(link->target, ends->from)
                            : text_ends_with(link->target, ends->to)) {
        return STATUS_OK;
    }
    (void)snprintf(
        target, sizeof target, "%.*s%s", (int)(strlen(link->target) - strlen(ends->from)),
        link->target, ends->to);
    return file_rename(link->target, target, err) == STATUS_OK
               ? file_replace_by_link(link->path, target, err)
               : err->status;
}

enum status sets_take_out(const char *data, const char *out, struct err *err)
{
    const char *going = LINKS_PATH("%s%s", data, out);

    if (!file_exists(going)) {
        return file_rename(data, going, err);
    }
    return sets_exists(data, "/PG_VERSION")
               ? ERR(err, REFUSED, "both \"%s\" and \"%s\" have data", data, going)
               : STATUS_OK;
}

enum status sets_move_links(const char *data, const char *in, const char *out, struct err *err)
{
    struct ends outwards = {.from = "", .to = out};
    struct ends inwards = {.from = in, .to = ""};

    return links_each(LINKS_PATH("%s%s", data, out), move_link, &outwards, err) == STATUS_OK
               ? links_each(LINKS_PATH("%s%s", data, in), move_link, &inwards, err)
               : err->status;
}

enum status sets_bring_in(const char *data, const char *in, struct err *err)
{
    return file_rename(LINKS_PATH("%s%s", data, in), data, err);
}

/* --- The sets that are not in use --- */

enum status sets_remove(const char *data, const char *end, struct err *err)
{
    const char *dir = LINKS_PATH("%s%s", data, end);

    return links_empty(dir, end, err) == STATUS_OK ? file_remove_tree(dir, err) : err->status;
}

struct search {
    char start[DIRS_PATH_SIZE];
    uint32_t below;
    uint32_t found;
};

static enum status note_set(const char *path, const char *name, void *context, struct err *err)
{
    struct search *search = context;
    const char *digits = text_starts_with(name, search->start) ? name + strlen(search->start) : "";
    const unsigned long timeline = strtoul(digits, NULL, 10);

    (void)path;
    (void)err;
    if (digits[strspn(digits, "0123456789")] == '\0' && timeline < search->below &&
        timeline > search->found) {
        search->found = (uint32_t)timeline;
    }
    return STATUS_OK;
}

enum status sets_find(
    const char *data, const char *kind, uint32_t below, uint32_t *timeline, struct err *err)
{
    struct search search = {.below = below};
    char parent[DIRS_PATH_SIZE];
    enum status status;

    dirs_find_parent(data, parent);
    sets_name(strrchr(data, '/') + 1, kind, search.start);
    status = dirs_each(parent, note_set, &search, err);
    *timeline = search.found;
    return status;
}
