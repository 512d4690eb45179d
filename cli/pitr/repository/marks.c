#include "cli/pitr/repository/marks.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/pitr/repository/share_sys.h"
#include "conf/backup.h"

bool marks_has(const char *marks, const char *node)
{
    for (const char *at = marks; *at != '\0'; at += *at == '\n') {
        const size_t length = strcspn(at, "\n");

        if (length == strlen(node) && memcmp(at, node, length) == 0) {
            return true;
        }
        at += length;
    }
    return false;
}

enum status marks_read(const struct repository *repository, char **marks, struct err *err)
{
    struct backups_call call;
    enum status status;

    backups_call_names(
        &call, &repository->backup, DIRS_PATH(BACKUP_MARKS "/%s", repository->backup.stanza));
    status = repository_run(repository, &call, marks, err);
    if (status != STATUS_OK) {
        repository_explain_denial(repository, err);
    }
    return status;
}

/* A node that has its mark already, from other data or an older release, writes beside it. */
static enum status leave_stanza(struct share_mark mark, struct err *err)
{
    const char *beside = DIRS_PATH("%s.again/%llu", mark.dir, (unsigned long long)clock_wall_ms());
    char *marks = NULL;

    if (marks_read(mark.repository, &marks, err) != STATUS_OK) {
        return err->status;
    }
    if (marks_has(marks, mark.name)) {
        mark.dir = beside;
    }
    free(marks);
    return share_write_stanza(&mark, err);
}

enum status marks_leave(
    const struct repository *repository, const char *node, const char *data_dir,
    const char *bin_dir, struct err *err)
{
    struct share_mark mark = {
        .repository = repository, .name = node, .data_dir = data_dir, .bin_dir = bin_dir};
    struct share share;
    enum status status;

    if (share_find(repository, &share, err) != STATUS_OK) {
        return err->status;
    }
    if (!share.is_mounted && repository->backup.directory != NULL) {
        return ERR(
            err, REFUSED,
            "repo1 in pgbackrest.conf is not a directory on this machine; to use that repository, "
            "specify the word pgbackrest.conf instead of the directory");
    }
    mark.dir = DIRS_PATH(
        "%s%s" BACKUP_MARKS "/%s", share.path, text_ends_with(share.path, "/") ? "" : "/",
        repository->backup.stanza);
    status = share.is_mounted ? share_write_file(&mark, err) : leave_stanza(mark, err);
    if (status != STATUS_OK) {
        err_add_context(err, "this machine cannot write to the repository");
        repository_explain_denial(repository, err);
    }
    return status;
}
