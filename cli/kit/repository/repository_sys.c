#include "cli/kit/repository/repository_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "base/text.h"
#include "cli/kit/run_sys.h"
#include "conf/backup.h"

#define LIMIT_MS       60000
#define ERRORS_SIZE    2048
#define LEAST_FOR_HOST 55
#define LISTING_SIZE   ((size_t)256 << 20) /* For two million files. Unused pages cost nothing. */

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

static enum status judge(int code, uint64_t limit_ms, const char *errors, struct err *err)
{
    const char *error = strstr(errors, "ERROR: ");

    if (code == 0) {
        return STATUS_OK;
    }
    if (code == RUN_TIMED_OUT) {
        return ERR(
            err, TIMEOUT, "the repository does not answer for %d s; see whether its server runs",
            (int)(limit_ms / 1000));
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

static enum status capture(
    const struct repository *repository, const char *line, uint64_t limit_ms, size_t size,
    char **output, struct err *err)
{
    char *bytes = malloc(size);
    char said[ERRORS_SIZE];
    struct text text;
    struct text errors;
    const struct run how = {.limit_ms = limit_ms, .output = &text, .errors = &errors};
    enum status status;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, size);
    text_init(&errors, said, sizeof said);
    status = judge(run_shell(repository, line, how, err), limit_ms, said, err);
    if (text_overflowed(&text)) {
        status = ERR(err, FULL, "the repository has too many files; let old backups expire");
    }
    if (status == STATUS_OK && output != NULL) {
        *output = realloc(bytes, text.length + 1);
        ASSERT(*output != NULL);
    } else {
        free(bytes);
    }
    return status;
}

enum status repository_run(
    const struct repository *repository, const char *line, char **output, struct err *err)
{
    return capture(repository, line, LIMIT_MS, BACKUPS_JSON_MAX + 1, output, err);
}

enum status repository_capture(
    const struct repository *repository, const char *line, uint64_t limit_ms, char **output,
    struct err *err)
{
    return capture(repository, line, limit_ms, LISTING_SIZE, output, err);
}

enum status repository_read(
    const struct repository *repository, struct backups *backups, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    char *json = NULL;
    enum status status;

    text_init(&text, line, sizeof line);
    text_add(&text, "exec ");
    backup_add_command(&text, &repository->backup, NULL);
    text_add(&text, BACKUP_INFO);
    status = repository_run(repository, line, &json, err);
    if (status == STATUS_OK) {
        status = backups_parse(json, strlen(json), backups, err);
        free(json);
    }
    if (status == STATUS_IO) {
        err_add_context(err, "pgBackRest cannot read the stanza %s", repository->backup.stanza);
    }
    return status;
}

/* 45 for version 2.45. A version after 2 counts as new enough. */
static enum status read_version(
    const struct repository *repository, uint32_t *minor, struct err *err)
{
    static const char begin[] = "pgBackRest 2.";
    char *version = NULL;
    const enum status status =
        repository_run(repository, "exec " BACKUP_PROGRAM " version", &version, err);

    *minor = status == STATUS_OK && text_starts_with(version, begin)
                 ? (uint32_t)strtoul(version + strlen(begin), NULL, 10)
                 : UINT32_MAX;
    free(version);
    return status;
}

enum status repository_check_program(
    const struct repository *repository, uint32_t major, struct err *err)
{
    uint32_t minor = 0;
    const enum status status = read_version(repository, &minor, err);
    size_t i = 0;

    while (needs[i].major > major) {
        i++;
    }
    return minor >= needs[i].least
               ? status
               : ERR(err, INVALID,
                     "this machine has pgBackRest 2.%u, which is too old for PostgreSQL %u; "
                     "install version 2.%u or later",
                     (unsigned)minor, (unsigned)major, (unsigned)needs[i].least);
}

/* `help` ends with "current: VALUE" and "default: VALUE". With several repositories, newer versions
 * put a line "repoN: VALUE" for each below "current:". `before` sets variables. */
static enum status read_option(
    const struct repository *repository, const char *before, const char *name,
    char value[REPOSITORY_OPTION_SIZE], struct err *err)
{
    static const char *const labels[] = {"\n  repo1: ", "\ncurrent: ", "\ndefault: "};
    char line[BACKUP_COMMAND_SIZE];
    char *help = NULL;
    struct text text;
    enum status status;

    text_init(&text, line, sizeof line);
    text_addf(&text, "%sexec ", before);
    backup_add_command(&text, &repository->backup, NULL);
    text_addf(&text, " help backup %s", name);
    status = repository_run(repository, line, &help, err);
    text_init(&text, value, REPOSITORY_OPTION_SIZE);
    for (size_t i = 0; i < ARRAY_SIZE(labels) && status == STATUS_OK && text.length == 0; i++) {
        const char *found = strstr(help, labels[i]);

        if (found != NULL) {
            found += strlen(labels[i]);
            text_add_bytes(&text, found, text_line_length(found));
        }
    }
    free(help);
    return text_overflowed(&text)
               ? ERR(err, INVALID, "%s in pgbackrest.conf is too long; give at most %d bytes", name,
                     REPOSITORY_OPTION_SIZE - 1)
               : status;
}

enum status repository_read_option(
    const struct repository *repository, const char *name, char value[REPOSITORY_OPTION_SIZE],
    struct err *err)
{
    return read_option(repository, "", name, value, err);
}

/* pgBackRest shows a passphrase only if there is a cipher. */
bool repository_ignores_passphrase(const struct repository *repository)
{
    static const char with_cipher[] = "export PGBACKREST_REPO1_CIPHER_TYPE=aes-256-cbc; ";
    char value[REPOSITORY_OPTION_SIZE];
    struct err err; /* The daemon reports a pgBackRest that does not work. */

    return read_option(repository, with_cipher, "repo-cipher-pass", value, &err) == STATUS_OK &&
           value[0] != '\0' &&
           read_option(repository, "", "repo-cipher-pass", value, &err) == STATUS_OK &&
           value[0] == '\0';
}

enum status repository_check_options(const struct repository *repository, struct err *err)
{
    char host[REPOSITORY_OPTION_SIZE];
    uint32_t minor = 0;

    if (read_version(repository, &minor, err) != STATUS_OK ||
        repository_read_option(repository, "repo-host", host, err) != STATUS_OK) {
        return err->status;
    }
    if (host[0] != '\0' && minor < LEAST_FOR_HOST) {
        return ERR(
            err, REFUSED,
            "pgbackrest.conf has repo1-host, and pgBackRest 2.%u can then make backups only on %s; "
            "install version 2.%d or later there and on each node, or use a shared directory or S3",
            (unsigned)minor, host, LEAST_FOR_HOST);
    }
    if (repository_ignores_passphrase(repository)) {
        (void)printf("Warning: backups are not encrypted, because pgbackrest.conf has "
                     "repo1-cipher-pass without repo1-cipher-type. `" CTL_NAME
                     " check` has the remedy.\n");
    }
    return STATUS_OK;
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
    return repository_run(repository, line, NULL, err);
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
