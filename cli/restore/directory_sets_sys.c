#include "cli/restore/directory_sets_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"

void sets_name(const char *data, const char *end, char dir[DIRS_PATH_SIZE])
{
    path_print(dir, DIRS_PATH_SIZE, "%s%s", data, end);
}

bool sets_exists(const char *data, const char *end)
{
    return file_exists(LINKS_PATH("%s%s", data, end));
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
