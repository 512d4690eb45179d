#include "cli/kit/repository/repository_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "cli/kit/run_sys.h"
#include "conf/backup.h"

#define LIMIT_MS    60000
#define ERRORS_SIZE 2048

/* The first version of pgBackRest 2 that knows a version of PostgreSQL. */
static const struct {
    uint32_t major;
    uint32_t least;
} needs[] = {
    {18, 55},
    {17, 52},
    {16, 46},
    {0,  33}, /* It has the option --repo. */
};

static int run_shell(
    const struct repository *repository, const char *line, struct run how, struct err *err)
{
    const char *const argv[] = {"/bin/sh", "-c", line, NULL};

    how.argv = argv;
    how.user = RUN_POSTGRES;
    how.dir = "/";
    how.environment = repository->environment;
    return run_process(&how, err);
}

static enum status judge(int code, const char *errors, struct err *err)
{
    const char *error = strstr(errors, "ERROR: ");

    if (code == 0) {
        return STATUS_OK;
    }
    if (code == RUN_TIMED_OUT) {
        return ERR(
            err, TIMEOUT, "the repository does not answer for %d s; see whether its server runs",
            LIMIT_MS / 1000);
    }
    if (code == RUN_FAILED) {
        return err->status;
    }
    if (code == RUN_MISSING) {
        return ERR(
            err, NOT_FOUND, "this machine has no pgBackRest; install the package " BACKUP_PROGRAM);
    }
    errors = error == NULL ? errors : error + strlen("ERROR: ");
    return ERR(
        err, REFUSED, "%s%.*s",
        error == NULL ? "" : "pgBackRest says: ", (int)text_line_length(errors),
        errors[0] == '\0' ? "pgBackRest has failed" : errors);
}

/* `output` may be NULL. Otherwise the caller frees it after a success. */
static enum status run(
    const struct repository *repository, const char *line, char **output, struct err *err)
{
    char *bytes = malloc(BACKUPS_JSON_MAX + 1);
    char said[ERRORS_SIZE];
    struct text texts[2];
    const struct run how = {.limit_ms = LIMIT_MS, .output = &texts[0], .errors = &texts[1]};
    enum status status;

    ASSERT(bytes != NULL);
    text_init(&texts[0], bytes, BACKUPS_JSON_MAX + 1);
    text_init(&texts[1], said, sizeof said);
    status = judge(run_shell(repository, line, how, err), said, err);
    if (status == STATUS_OK && output != NULL) {
        *output = bytes;
    } else {
        free(bytes);
    }
    return status;
}

static void begin_line(const struct repository *repository, struct text *text, char *line)
{
    text_init(text, line, BACKUP_COMMAND_SIZE);
    text_add(text, "exec ");
    backup_add_command(text, &repository->backup, NULL);
}

enum status repository_read(
    const struct repository *repository, struct backups *backups, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    char *json = NULL;
    enum status status;

    begin_line(repository, &text, line);
    text_add(&text, BACKUP_INFO);
    status = run(repository, line, &json, err);
    if (status == STATUS_OK) {
        status = backups_parse(json, strlen(json), backups, err);
        free(json);
    }
    if (status == STATUS_IO) {
        err_add_context(err, "pgBackRest cannot read the stanza %s", repository->backup.stanza);
    }
    return status;
}

enum status repository_check_program(
    const struct repository *repository, uint32_t major, struct err *err)
{
    static const char begin[] = "pgBackRest 2.";
    char *version = NULL;
    enum status status = run(repository, "exec " BACKUP_PROGRAM " version", &version, err);
    size_t i = 0;

    if (status != STATUS_OK) {
        return status;
    }
    while (needs[i].major > major) {
        i++;
    }
    if (text_starts_with(version, begin) &&
        strtoul(version + strlen(begin), NULL, 10) < needs[i].least) {
        status = ERR(
            err, INVALID,
            "this machine has %.*s, which is too old for PostgreSQL %u; install version 2.%u or "
            "later",
            (int)text_line_length(version), version, (unsigned)major, (unsigned)needs[i].least);
    }
    free(version);
    return status;
}

enum status repository_check_directory(const struct repository *repository, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;

    if (repository->backup.directory == NULL) {
        return STATUS_OK;
    }
    text_init(&text, line, sizeof line);
    text_add(&text, "d=");
    backup_add_quoted(&text, repository->backup.directory);
    text_add(
        &text, "; if test ! -d \"$d\"; then"
               " echo \"the user postgres finds no directory \\\"$d\\\" for the backups;"
               " mount there a volume that all nodes share\";"
               " elif test ! -w \"$d\"; then"
               " echo \"the user postgres may not write to \\\"$d\\\"; mount the shared volume"
               " there, and then run: sudo chown postgres: $d\";"
               " else exit 0; fi >&2; exit 1");
    return run(repository, line, NULL, err);
}

enum status repository_mark(const struct repository *repository, const char *node, struct err *err)
{
    const struct conf_backup *backup = &repository->backup;
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    enum status status;

    begin_line(repository, &text, line);
    text_addf(&text, BACKUP_QUIET " --repo=1 repo-put " BACKUP_MARKS "/%s/", backup->stanza);
    backup_add_quoted(&text, node);
    status = run(repository, line, NULL, err);
    if (status != STATUS_OK) {
        err_add_context(err, "this machine cannot write to the repository");
    }
    if (status != STATUS_OK || backup->directory == NULL) {
        return status;
    }
    text_init(&text, line, sizeof line);
    text_add(&text, "test -d ");
    backup_add_quoted(&text, backup->directory);
    text_addf(
        &text,
        "/" BACKUP_MARKS "/%s || { echo 'pgbackrest.conf says that repo1 is no directory of this "
        "machine; to use that repository, run `backup enable` without a directory' >&2; exit 1; }",
        backup->stanza);
    return run(repository, line, NULL, err);
}

enum status repository_read_marks(
    const struct repository *repository, char **names, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;

    begin_line(repository, &text, line);
    text_addf(
        &text, BACKUP_QUIET " --repo=1 repo-ls " BACKUP_MARKS "/%s", repository->backup.stanza);
    return run(repository, line, names, err);
}

bool repository_run_shown(
    const struct repository *repository, const char *line, const char *password)
{
    struct err err;
    const int status = run_shell(repository, line, (struct run){.password = password}, &err);

    if (status < 0) {
        (void)fprintf(stderr, "Error: %s\n", err.text);
    }
    return status == 0;
}
