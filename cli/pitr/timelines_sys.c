#include "cli/pitr/timelines_sys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"

#define HISTORY_BYTES ((size_t)16 << 20)
#define NO_HISTORY    "# The cluster has used the number of this timeline.\n"

void timelines_path(const char *dir, uint32_t timeline, char path[LINKS_FILE_SIZE])
{
    path_print(path, LINKS_FILE_SIZE, "%s/pg_wal/%08" PRIX32 ".history", dir, timeline);
}

enum status timelines_read(const char *dir, uint32_t timeline, char **text, struct err *err)
{
    char path[LINKS_FILE_SIZE];

    if (timeline == 1) {
        *text = calloc(1, 1);
        ASSERT(*text != NULL);
        return STATUS_OK;
    }
    timelines_path(dir, timeline, path);
    return file_read_alloc(path, HISTORY_BYTES, text, NULL, err);
}

static enum status lend_history(const struct recovery *recovery, uint32_t timeline, struct err *err)
{
    const bool is_later = timeline > recovery->plan.line;
    char path[LINKS_FILE_SIZE];
    const char *state =
        LINKS_PATH("%s/pg_wal/archive_status/%08" PRIX32 ".history", recovery->dir, timeline);
    char *lent = NULL;
    enum status status;

    if (is_later && file_exists(LINKS_PATH("%s.ready", state))) {
        return ERR(
            err, REFUSED,
            "an interrupted undo moved \"%s\" to timeline %" PRIu32
            ", and the cluster has since used that number. Use `restore --to` with the time of the "
            "restore",
            recovery->dir, timeline);
    }
    timelines_path(recovery->dir, timeline, path);
    if (file_exists(path)) {
        return STATUS_OK;
    }
    status = recovery->live == NULL ? STATUS_NOT_FOUND
                                    : timelines_read(recovery->live, timeline, &lent, err);
    if (status == STATUS_NOT_FOUND) {
        return is_later ? file_replace(path, NO_HISTORY, strlen(NO_HISTORY), 0600, err) : STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = file_replace(LINKS_PATH("%s.done", state), "", 0, 0600, err);
    }
    status = status != STATUS_OK ? status : file_replace(path, lent, strlen(lent), 0600, err);
    free(lent);
    return status;
}

/* PostgreSQL takes the first number without a history. The archive may lack some, because it is
 * younger than they are, or has failed. */
enum status timelines_lend(const struct recovery *recovery, struct err *err)
{
    enum status status = STATUS_OK;

    for (uint32_t at = 2; at <= recovery->plan.highest && status == STATUS_OK; at++) {
        status = lend_history(recovery, at, err);
    }
    return status;
}

static enum status remove_stand_in(const char *path, const char *name, void *none, struct err *err)
{
    char text[sizeof NO_HISTORY];
    struct err other;

    (void)none;
    return text_ends_with(name, ".history") &&
                   file_read(path, text, sizeof text, NULL, &other) == STATUS_OK &&
                   text_equal(text, NO_HISTORY)
               ? file_remove(path, err)
               : STATUS_OK;
}

enum status timelines_take_back(const struct recovery *recovery, struct err *err)
{
    return dirs_each(recovery_path(recovery, "pg_wal"), remove_stand_in, NULL, err);
}
