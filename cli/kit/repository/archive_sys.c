#include "cli/kit/repository/archive_sys.h"

#include <stdlib.h>
#include <string.h>

#include "cli/kit/run_sys.h"
#include "conf/backup.h"

enum status repository_read_archive(
    const struct repository *repository, const struct backups *backups,
    struct backups_archive *archive, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    char *listing = NULL;
    const char *why;

    text_init(&text, line, sizeof line);
    text_add(&text, "exec ");
    backups_add_listing(&text, &repository->backup, backups);
    if (repository_capture(repository, line, RUN_SHORT_MS, &listing, err) != STATUS_OK) {
        return err->status;
    }
    memset(archive, 0, sizeof *archive);
    backups_archive_read(archive, backups, listing, strlen(listing));
    free(listing);
    why = backups_archive_why_unusable(archive);
    return why == NULL ? STATUS_OK : ERR(err, INVALID, "%s", why);
}

enum status repository_read_history(
    const struct repository *repository, const struct backups *backups, uint32_t timeline,
    char **history, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;

    text_init(&text, line, sizeof line);
    text_add(&text, "exec ");
    backups_add_history(&text, &repository->backup, backups, timeline);
    return repository_capture(repository, line, RUN_SHORT_MS, history, err);
}
