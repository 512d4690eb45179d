#include "cli/pitr/repository/repository_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/owner.h"
#include "backup/pgbackrest/output.h"
#include "base/assert.h"
#include "base/layout_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "cli/kit/run_sys.h"
#include "cli/pitr/repository/share_sys.h"

#define LIMIT_MS    60000
#define ERRORS_SIZE 2048

/* Each Debian has a pgBackRest, but often an old one. Red Hat's own repositories have none. */
const char *repository_advise_install(uint32_t least)
{
    static char advice[256];
    const struct layout *layout = layout_find("");
    struct text text;

    text_init(&text, advice, sizeof advice);
    if (least == 0) {
        text_add(&text, "install the package " BACKUP_PROGRAM);
    } else {
        text_addf(&text, "install version 2.%u or later", (unsigned)least);
    }
    if (least != 0 || layout != layout_get(LAYOUT_DEBIAN)) {
        text_add(&text, " from the PostgreSQL package repository (PGDG)");
    }
    if (layout != NULL) {
        text_addf(&text, ": sudo %s install " BACKUP_PROGRAM, layout->installer);
    }
    return advice;
}

/* --- Calls --- */

static int run_call(
    const struct repository *repository, const struct backups_call *call, struct run how,
    struct err *err)
{
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1];

    if (call->overflow) {
        (void)ERR(err, INVALID, "the paths are too long for a pgBackRest command");
        return RUN_FAILED;
    }
    backups_call_list(call, argv);
    how.argv = argv;
    how.user = RUN_POSTGRES;
    how.dir = "/";
    how.environment = repository->environment;
    return run_process(&how, err);
}

static enum status judge(int code, const struct run *how, struct err *err)
{
    const char *errors = backups_skip_warnings(how->errors->data);
    char error[sizeof err->text];

    if (code == 0) {
        return STATUS_OK;
    }
    if (code == RUN_TIMED_OUT) {
        return ERR(
            err, TIMEOUT,
            "the repository did not respond within %d s; check that its server is running",
            (int)(how->limit_ms / 1000));
    }
    if (code == RUN_FAILED) {
        return err->status;
    }
    if (code == RUN_MISSING) {
        return ERR(
            err, NOT_FOUND, "pgBackRest is not installed on this machine; %s",
            repository_advise_install(0));
    }
    if (backups_find_error(how->output->data, errors, error, sizeof error)) {
        return ERR(err, REFUSED, "pgBackRest reports: %s", error);
    }
    if (errors[0] == '\0') {
        return ERR(err, REFUSED, "pgBackRest exited with status %d", code);
    }
    return ERR(err, REFUSED, "%.*s", (int)text_line_length(errors), errors);
}

/* `how` has a place for the output. */
static enum status run_quietly(
    const struct repository *repository, const struct backups_call *call, struct run how,
    struct err *err)
{
    char said[ERRORS_SIZE];
    struct text errors;

    text_init(&errors, said, sizeof said);
    how.errors = &errors;
    return judge(run_call(repository, call, how, err), &how, err);
}

static enum status capture(
    const struct repository *repository, const struct backups_call *call, struct run how,
    char **output, struct err *err)
{
    static char bytes[BACKUPS_JSON_MAX + 1];
    struct text text;
    enum status status;

    text_init(&text, bytes, sizeof bytes);
    how.output = &text;
    status = run_quietly(repository, call, how, err);
    if (text_overflowed(&text)) {
        return ERR(err, FULL, "the repository has too many files; expire old backups");
    }
    if (status == STATUS_OK && output != NULL) {
        *output = strdup(backups_skip_warnings(bytes));
        ASSERT(*output != NULL);
    }
    return status;
}

enum status repository_run(
    const struct repository *repository, const struct backups_call *call, char **output,
    struct err *err)
{
    return capture(repository, call, (struct run){.limit_ms = LIMIT_MS}, output, err);
}

enum status repository_run_slow(
    const struct repository *repository, const struct backups_call *call, char **output,
    struct err *err)
{
    return capture(repository, call, (struct run){.limit_ms = RUN_SHORT_MS}, output, err);
}

struct errand {
    repository_work *work;
    const void *argument;
};

static int run_errand(void *argument)
{
    const struct errand *errand = argument;
    struct err err;

    if (errand->work(errand->argument, &err) != STATUS_OK) {
        (void)fprintf(stderr, "%s\n", err.text);
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

enum status repository_do(
    const struct repository *repository, repository_work *work, const void *argument,
    struct err *err)
{
    struct errand errand = {work, argument};
    char said[ERRORS_SIZE];
    struct text text;
    const struct run how = {
        .work = run_errand,
        .argument = &errand,
        .user = RUN_POSTGRES,
        .dir = "/",
        .environment = repository->environment,
        .limit_ms = LIMIT_MS,
        .output = &text,
        .errors = &text,
    };

    text_init(&text, said, sizeof said);
    return judge(run_process(&how, err), &how, err);
}

enum status repository_stream(
    const struct repository *repository, const struct backups_call *call,
    const struct repository_reader *reader, struct err *err)
{
    char beginning[ERRORS_SIZE];
    char said[ERRORS_SIZE];
    struct text text;
    struct text errors;
    const struct run how = {
        .limit_ms = reader->standstill_ms,
        .limits_standstill = true,
        .output = &text,
        .errors = &errors,
        .take = reader->take,
        .argument = reader->owner,
    };
    int code;

    text_init(&text, beginning, sizeof beginning);
    text_init(&errors, said, sizeof said);
    code = run_call(repository, call, how, err);
    if (reader->exit_code != NULL) {
        *reader->exit_code = code;
    }
    return judge(code, &how, err);
}

int repository_run_shown(
    const struct repository *repository, const struct backups_call *call, const struct run *how)
{
    struct err err;
    const int status = run_call(repository, call, *how, &err);

    if (status < 0) {
        (void)fprintf(stderr, "Error: %s\n", err.text);
    }
    return status;
}

/* --- Another owner --- */

/* An error here only means that the cause stays unknown. */
static bool find_other_owner(const struct repository *repository, struct backups_uids *uids)
{
    char bytes[8 * REPOSITORY_OPTION_SIZE];
    struct backups_call call;
    struct share share;
    struct text output;
    struct err unknown;

    if (repository->backup.other_repo != 0 ||
        share_find(repository, &share, &unknown) != STATUS_OK || !share.is_mounted) {
        return false;
    }
    text_init(&output, bytes, sizeof bytes);
    backups_call_owners(&call, share.path, repository->backup.stanza);
    return run_quietly(
               repository, &call, (struct run){.limit_ms = LIMIT_MS, .output = &output},
               &unknown) != STATUS_TIMEOUT &&
           backups_find_other_owner(bytes, uids);
}

/* A new owner on the share would shut the other nodes out. */
static void name_owners(const struct backups_uids *uids, struct err *err)
{
    char cause[sizeof err->text];
    char refusal[sizeof err->text];

    if (uids->folder == BACKUPS_UID_UNKNOWN) {
        text_print(
            cause, sizeof cause,
            ". Its directories are owned by uid %u, which NFS shows for an owner that it cannot "
            "map, and " LAYOUT_USER " has uid %u here. Use the same uid for that user on all "
            "nodes, and check the export and idmapd.conf",
            (unsigned)uids->folder, (unsigned)uids->own);
    } else {
        text_print(
            cause, sizeof cause,
            ". Its directories are owned by uid %u, but " LAYOUT_USER
            " has uid %u here. If other nodes use uid %u, stop all processes of " LAYOUT_USER
            " here, run `sudo usermod -u %u " LAYOUT_USER
            "` and `sudo chown -R --from=%u " LAYOUT_USER
            " /etc /run /var/lib /var/log`. Change the directories' owner only if no node uses "
            "them",
            (unsigned)uids->folder, (unsigned)uids->own, (unsigned)uids->folder,
            (unsigned)uids->folder, (unsigned)uids->own);
    }
    text_copy_short(refusal, sizeof refusal - strlen(cause), err->text);
    text_print(err->text, sizeof err->text, "%s%s", refusal, cause);
}

void repository_explain_denial(const struct repository *repository, struct err *err)
{
    struct backups_uids uids;

    if (backups_error_is_denial(err->text) && find_other_owner(repository, &uids)) {
        name_owners(&uids, err);
    }
}

/* --- The stanza, and the program --- */

enum status repository_read(
    const struct repository *repository, struct backups *backups, struct err *err)
{
    struct backups_call call;
    char *json = NULL;
    enum status status = repository_check_named(repository, err);

    if (status != STATUS_OK) {
        return status;
    }
    backups_call_info(&call, &repository->backup);
    status = repository_run(repository, &call, &json, err);
    if (status == STATUS_OK) {
        status = backups_parse(json, strlen(json), backups, err);
        free(json);
    }
    if (status == STATUS_IO) {
        err_add_context(err, "pgBackRest cannot read the stanza %s", repository->backup.stanza);
        repository_explain_denial(repository, err);
    }
    return status;
}

enum status repository_read_version(
    const struct repository *repository, uint32_t *version, struct err *err)
{
    struct backups_call call;
    char *output = NULL;

    backups_call_init(&call, BACKUP_PROGRAM " version");
    if (repository_run(repository, &call, &output, err) != STATUS_OK) {
        return err->status;
    }
    *version = backups_read_version(output);
    free(output);
    return STATUS_OK;
}

struct backups_program repository_read_program(const struct repository *repository)
{
    struct backups_inquiry inquiry = {.question = BACKUPS_ASK_VERSION};
    struct backups_call call;
    struct err err; /* What is not known is 0, and the call that needs it says what is wrong. */

    while (backups_inquiry_ask(&inquiry, &repository->backup, &call)) {
        char *output = NULL;
        const enum status status = repository_run(repository, &call, &output, &err);

        backups_inquiry_answer(&inquiry, status == STATUS_OK ? output : NULL);
        free(output);
    }
    return inquiry.program;
}

/* True if this pgBackRest lists backups of that major version. */
static bool has_backups_of(const struct repository *repository, uint32_t major)
{
    struct backups found;
    struct err err; /* The caller then names the version, which is the likely cause. */
    bool has_some;

    if (repository->backup.stanza == NULL ||
        repository_read(repository, &found, &err) != STATUS_OK) {
        return false;
    }
    has_some = false;
    for (uint32_t i = 0; i < found.count; i++) {
        has_some |= found.items[i].major == major;
    }
    backups_free(&found);
    return has_some;
}

enum status repository_check_program(
    const struct repository *repository, uint32_t major, struct err *err)
{
    const uint32_t least = backups_least_version(major);
    uint32_t version = 0;

    if (repository_read_version(repository, &version, err) != STATUS_OK) {
        return err->status;
    }
    if (version == 0 || version >= least) {
        if (!backups_knows_major(major)) {
            (void)printf(
                "Warning: " PRODUCT_NAME
                " does not know which pgBackRest version PostgreSQL %u requires. A version that is "
                "too old archives nothing, so check the pgBackRest release notes.\n",
                (unsigned)major);
        }
        return STATUS_OK;
    }
    if (version >= BACKUPS_VERSION_MAY_TRY && has_backups_of(repository, major)) {
        (void)printf(
            "Warning: pgBackRest 2.%u may be too old for these backups of PostgreSQL %u; %s\n",
            (unsigned)version, (unsigned)major, repository_advise_install(least));
        return STATUS_OK;
    }
    return ERR(
        err, INVALID, "this machine has pgBackRest 2.%u, which is too old for PostgreSQL %u; %s",
        (unsigned)version, (unsigned)major, repository_advise_install(least));
}

/* --- Its options --- */

/* `how` may set a variable. */
static enum status read_option(
    const struct repository *repository, struct run how, const char *name,
    char value[REPOSITORY_OPTION_SIZE], struct err *err)
{
    struct backups_call call;
    char *help = NULL;
    const char *found;
    struct text text;

    how.limit_ms = LIMIT_MS;
    text_init(&text, value, REPOSITORY_OPTION_SIZE);
    backups_call_option(&call, &repository->backup, "backup", name);
    if (capture(repository, &call, how, &help, err) != STATUS_OK) {
        return err->status;
    }
    found = backups_find_own_value(help);
    if (found == NULL) {
        found = backups_find_default_value(help);
    }
    if (found != NULL) {
        text_add_bytes(&text, found, text_line_length(found));
    }
    free(help);
    if (text_overflowed(&text)) {
        return ERR(
            err, INVALID, "%s in pgbackrest.conf is too long; use at most %d bytes", name,
            REPOSITORY_OPTION_SIZE - 1);
    }
    return STATUS_OK;
}

enum status repository_read_option(
    const struct repository *repository, const char *name, char value[REPOSITORY_OPTION_SIZE],
    struct err *err)
{
    return read_option(repository, (struct run){.variable = NULL}, name, value, err);
}

/* pgBackRest shows a passphrase only if there is a cipher. */
bool repository_ignores_passphrase(const struct repository *repository)
{
    const struct run with_cipher = {
        .variable = "PGBACKREST_REPO1_CIPHER_TYPE", .value = "aes-256-cbc"};
    char value[REPOSITORY_OPTION_SIZE];
    struct err err; /* The daemon reports a pgBackRest that does not work. */

    return read_option(repository, with_cipher, "repo-cipher-pass", value, &err) == STATUS_OK &&
           value[0] != '\0' &&
           repository_read_option(repository, "repo-cipher-pass", value, &err) == STATUS_OK &&
           value[0] == '\0';
}

enum status repository_check_options(const struct repository *repository, struct err *err)
{
    char host[REPOSITORY_OPTION_SIZE];
    uint32_t minor = 0;

    if (repository_read_version(repository, &minor, err) != STATUS_OK ||
        repository_read_option(repository, "repo-host", host, err) != STATUS_OK) {
        return err->status;
    }
    if (host[0] != '\0' && minor != 0 && minor < BACKUPS_VERSION_FOR_HOST) {
        return ERR(
            err, REFUSED,
            "pgbackrest.conf sets repo1-host, so pgBackRest 2.%u can take backups only on %s; use "
            "a shared directory or S3, or, on that host and on each node, %s",
            (unsigned)minor, host, repository_advise_install(BACKUPS_VERSION_FOR_HOST));
    }
    if (repository_ignores_passphrase(repository)) {
        (void)printf("Warning: backups are not encrypted, because pgbackrest.conf has "
                     "repo1-cipher-pass without repo1-cipher-type. `" CTL_NAME
                     " check` shows how to fix this.\n");
    }
    return STATUS_OK;
}

enum status repository_check_named(const struct repository *repository, struct err *err)
{
    const unsigned number = repository->backup.other_repo;
    struct backups_call call;
    enum status status;

    if (number == 0) {
        return STATUS_OK;
    }
    backups_call_has_repository(&call, &repository->backup, number);
    status = repository_run(repository, &call, NULL, err);
    if (status == STATUS_REFUSED) {
        err_add_context(
            err, "pgbackrest.conf on this machine does not define a usable repo%u", number);
    }
    return status;
}

void repository_tell_of_others(const struct repository *repository)
{
    for (unsigned number = 2; number <= BACKUPS_REPOSITORIES; number++) {
        const struct repository other = {
            repos_conf(&repository->backup, number), repository->environment};
        struct err absent;

        if (other.backup.only_archives && repository_check_named(&other, &absent) == STATUS_OK) {
            (void)printf(
                "repo%u in pgbackrest.conf receives all WAL. To take backups there too, run "
                "`" CTL_NAME " backup enable repo%u` on the primary.\n",
                number, number);
        }
    }
}

/* `condition` is one of test(1). REFUSED if it is false. */
static enum status test_directory(
    const struct repository *repository, const char *condition, struct err *err)
{
    struct backups_call call;

    backups_call_init(&call, "test");
    backups_call_add(&call, "%s", condition);
    backups_call_add(&call, "%s", repository->backup.directory);
    return repository_run(repository, &call, NULL, err);
}

enum status repository_check_directory(const struct repository *repository, struct err *err)
{
    const char *dir = repository->backup.directory;
    struct backups_uids uids;
    enum status status;

    if (dir == NULL) {
        return STATUS_OK;
    }
    status = test_directory(repository, "-d", err);
    if (status == STATUS_REFUSED) {
        return ERR(
            err, REFUSED,
            "the user postgres cannot find the backup directory \"%s\"; mount a volume there that "
            "all nodes share",
            dir);
    }
    if (status == STATUS_OK) {
        status = test_directory(repository, "-w", err);
    }
    if (status == STATUS_REFUSED && find_other_owner(repository, &uids)) {
        (void)ERR(err, REFUSED, "the user postgres cannot write to \"%s\"", dir);
        name_owners(&uids, err);
        return STATUS_REFUSED;
    }
    if (status == STATUS_REFUSED) {
        return ERR(
            err, REFUSED,
            "the user postgres cannot write to \"%s\"; check that the shared volume is mounted "
            "there read-write, and then run: sudo chown postgres: %s && sudo chmod u+rwx %s",
            dir, dir, dir);
    }
    return status;
}
