#include "cli/kit/repository/archive_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "cli/kit/run_sys.h"
#include "conf/backup.h"

/* Two million files. Only the part that gets written takes memory. */
#define OUTPUT_SIZE ((size_t)256 << 20)

enum status repository_capture(
    const struct repository *repository, const char *line, uint64_t limit_ms, char **output,
    struct err *err)
{
    char said[2048];
    struct text text;
    struct text errors;
    const struct run run = {
        .argv = (const char *const[]){"/bin/sh", "-c", line, NULL},
        .user = RUN_POSTGRES,
        .dir = "/",
        .environment = repository->environment,
        .limit_ms = limit_ms,
        .output = &text,
        .errors = &errors,
    };
    const char *error;

    *output = malloc(OUTPUT_SIZE);
    ASSERT(*output != NULL);
    text_init(&text, *output, OUTPUT_SIZE);
    text_init(&errors, said, sizeof said);
    if (run_process(&run, err) == 0 && !text_overflowed(&text)) {
        *output = realloc(text.data, text.length + 1);
        ASSERT(*output != NULL);
        return STATUS_OK;
    }
    free(*output);
    *output = NULL;
    if (text_overflowed(&text)) {
        return ERR(err, FULL, "the repository has too many files; let old backups expire");
    }
    error = strstr(said, "ERROR: ");
    return error == NULL
               ? err->status
               : ERR(err, REFUSED, "pgBackRest says: %.*s", (int)text_line_length(error), error);
}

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
    if (repository_capture(repository, line, RUN_SHORT_MS, &listing, err) != STATUS_OK ||
        listing == NULL) {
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
