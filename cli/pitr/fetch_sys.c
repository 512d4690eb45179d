#include "cli/pitr/fetch_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/info_yaml.h"
#include "backup/pgbackrest/output.h"
#include "base/assert.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/kit/await.h"
#include "cli/kit/run_sys.h"
#include "cli/pitr/contents_sys.h"
#include "cli/pitr/links_sys.h"
#include "cli/pitr/pages_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/pitr/retry_sys.h"
#include "conf/size_sys.h"
#include "findings/collect/restore_sys.h"

#define MAP_OPTION "--tablespace-map="
#define MB         UINT64_C(1000000)

#define SEGMENT_BYTES_MAX ((size_t)1 << 30)

/* One call of pgBackRest. */
struct call {
    const struct recovery *recovery;
    struct await progress;
    struct backups_call words;
    bool retries;
    const char *lock_dir; /* NULL: pgBackRest's own. */
    /* These come before the last word. They can be more and longer than `words` takes. */
    char **options;
    size_t option_count;
    struct text output;
    struct text errors;
};

static void add_option(struct call *call, const char *option)
{
    char **grown = realloc(call->options, (call->option_count + 1) * sizeof *grown);
    char *copy = strdup(option);

    ASSERT(grown != NULL && copy != NULL);
    grown[call->option_count++] = copy;
    call->options = grown;
}

static void free_options(struct call *call)
{
    for (size_t i = 0; i < call->option_count; i++) {
        free(call->options[i]);
    }
    free(call->options);
}

static struct call begin_call(const struct recovery *recovery)
{
    static char output[BACKUPS_JSON_MAX];
    static char errors[BACKUPS_JSON_MAX];
    struct call call = {.recovery = recovery, .progress = await_begin(NULL, AWAIT_FOR_EVER, 0)};

    text_init(&call.output, output, sizeof output);
    text_init(&call.errors, errors, sizeof errors);
    return call;
}

static void tell_progress(void *argument)
{
    struct call *call = argument;

    if (call->recovery->plan.part == RECOVERY_NONE) {
        await_tell(&call->progress, "Fetching the control file and the shared catalogs");
    } else if (await_is_late(&call->progress)) {
        (void)printf(
            "Restored %" PRIu64 " of %" PRIu64 " MB\n", links_used_bytes(call->recovery->dir) / MB,
            call->recovery->plan.bytes / MB);
    }
}

static enum status judge(const struct call *call, int code, struct err *err)
{
    if (code == 0) {
        return STATUS_OK;
    }
    if (code == BACKUPS_EXIT_NOT_ARCHIVED) {
        return ERR(err, NOT_FOUND, "a file is missing from the archive. %s", call->errors.data);
    }
    (void)fprintf(stderr, "%s%s", call->output.data, call->errors.data);
    switch (code) {
    case RUN_TIMED_OUT:
        return err->status;
    case BACKUPS_EXIT_BAD_CHECKSUM:
    case BACKUPS_EXIT_BAD_FORMAT:
    case BACKUPS_EXIT_BAD_READ:
    case BACKUPS_EXIT_FILE_MISSING:
    case BACKUPS_EXIT_BAD_CIPHER:
        return ERR(err, CORRUPT, "a file in the repository is missing or damaged");
    default:
        return ERR(err, IO, "pgBackRest failed or was interrupted");
    }
}

static enum status run_call(struct call *call, bool is_long, struct err *err)
{
    const char **argv = calloc(BACKUPS_CALL_WORDS_MAX + call->option_count + 1, sizeof *argv);
    const uint32_t last = call->words.count - 1;
    const struct run run = {
        .argv = argv,
        .argument = call,
        .variable = call->lock_dir != NULL ? "PGBACKREST_LOCK_PATH" : NULL,
        .value = call->lock_dir,
        .limit_ms = is_long ? 0 : RUN_SHORT_MS,
        .output = &call->output,
        .errors = &call->errors,
        .tick = is_long ? tell_progress : NULL,
    };
    int code;

    ASSERT(argv != NULL);
    if (call->words.overflow) {
        free(argv);
        return ERR(err, INVALID, "the paths are too long for a pgBackRest command");
    }
    backups_call_list(&call->words, argv);
    argv[last + call->option_count] = argv[last];
    for (size_t i = 0; i < call->option_count; i++) {
        argv[last + i] = call->options[i];
    }
    code = call->retries ? retry_run(&run, err) : run_process(&run, err);
    free(argv);
    return judge(call, code, err);
}

enum status fetch_wal_to(
    const struct recovery *recovery, const char *data, const char *name, const char *path,
    struct err *err)
{
    struct call call = begin_call(recovery);

    call.retries = true;
    backups_call_get_wal(&call.words, &recovery->backup, data, name, path);
    return run_call(&call, false, err);
}

enum status fetch_wal(
    const struct recovery *recovery, const char *data, const char *name, char **bytes,
    size_t *length, struct err *err)
{
    char dir[] = "/tmp/" PRODUCT_NAME ".XXXXXX";
    char path[LINKS_FILE_SIZE];
    enum status status;
    struct err why;

    if (mkdtemp(dir) == NULL) {
        return ERR(err, IO, "could not create a directory in /tmp: %s", strerror(errno));
    }
    path_print(path, sizeof path, "%s/wal", dir);
    status = fetch_wal_to(recovery, data, name, path, err);
    status =
        status != STATUS_OK ? status : file_read_alloc(path, SEGMENT_BYTES_MAX, bytes, length, err);
    if (file_remove_tree(dir, &why) != STATUS_OK) {
        (void)ctl_fail(&why);
    }
    return status;
}

static enum status match_tablespace(const struct link *link, void *context, struct err *err)
{
    struct fetch_tablespaces *tablespaces = context;

    for (uint32_t i = 0; i < tablespaces->count && link->oid != NULL; i++) {
        if (text_equal(tablespaces->items[i].oid, link->oid)) {
            text_copy_cut(tablespaces->items[i].place, DIRS_PATH_SIZE, link->target);
            return STATUS_OK;
        }
    }
    (void)err;
    if (link->oid != NULL) {
        text_copy_cut(tablespaces->newer, sizeof tablespaces->newer, link->target);
    }
    return STATUS_OK;
}

enum status fetch_find_tablespaces(
    const struct recovery *recovery, struct fetch_tablespaces *tablespaces, struct err *err)
{
    const struct contents *contents = NULL;

    tablespaces->count = 0;
    tablespaces->newer[0] = '\0';
    if (contents_read(&recovery->backup, recovery->plan.label, &contents, err) != STATUS_OK) {
        return err->status;
    }
    if (contents->tablespace_count > FETCH_TABLESPACES_MAX) {
        return ERR(
            err, INVALID, "a restore supports at most %d tablespaces", FETCH_TABLESPACES_MAX);
    }
    for (size_t i = 0; i < contents->tablespace_count; i++) {
        struct fetch_tablespace *item = &tablespaces->items[tablespaces->count++];

        text_print(item->oid, sizeof item->oid, "%" PRIu32, contents->tablespaces[i].oid);
        if (!text_copy(item->place, sizeof item->place, contents->tablespaces[i].place)) {
            return ERR(err, INVALID, "the path of the tablespace %s is too long", item->oid);
        }
    }
    return recovery->live == NULL ? STATUS_OK
                                  : links_each(recovery->live, match_tablespace, tablespaces, err);
}

/* The WAL gets a directory on the volume that the node has for it. */
static enum status link_wal(const struct link *link, void *context, struct err *err)
{
    const struct recovery *recovery = context;
    const char *wal = recovery_path(recovery, "pg_wal");
    const char *dir = LINKS_PATH("%s" RESTORE_NEW, link->target);
    enum status status;

    if (link->oid != NULL) {
        return STATUS_OK;
    }
    status = file_remove_tree(wal, err);
    status = status != STATUS_OK ? status : file_replace_by_link(wal, dir, err);
    status = status != STATUS_OK ? status : dirs_make(dir, link->target, err);
    return status != STATUS_OK ? status
                               : dirs_make(LINKS_PATH("%s/archive_status", dir), link->target, err);
}

static enum status move_up(const char *path, const char *name, void *context, struct err *err)
{
    return file_rename(path, recovery_path(context, name), err);
}

/* If the question fails, the restore itself says why. */
uint64_t fetch_count_processors(const struct recovery *recovery, const char *command)
{
    const struct repository repository = {.backup = recovery->backup};
    struct backups_call call;
    char *help = NULL;
    struct err err;
    bool is_unset;

    backups_call_option(&call, &recovery->backup, command, "process-max");
    is_unset = repository_run(&repository, &call, &help, &err) == STATUS_OK &&
               backups_find_own_value(help) == NULL;
    free(help);
    return is_unset ? size_own().processors : 0;
}

static void map_tablespace(struct call *call, const struct fetch_tablespace *item)
{
    if (call->recovery->use == RECOVERY_COPY) {
        add_option(
            call,
            DIRS_PATH(MAP_OPTION "%s=%s/tablespace-%s", item->oid, call->recovery->dir, item->oid));
    } else {
        add_option(call, DIRS_PATH(MAP_OPTION "%s=%s" RESTORE_NEW, item->oid, item->place));
    }
}

static bool is_of_user(const struct contents_database *database)
{
    return database->has_files && !backups_is_built_in(database->name, database->oid);
}

/* Without --db-exclude, the least that a restore takes is the smallest database of a user. */
static uint32_t include_smallest(const struct contents *contents)
{
    const struct contents_database *smallest = NULL;

    for (size_t i = 0; i < contents->database_count; i++) {
        const struct contents_database *database = &contents->databases[i];

        if (is_of_user(database) && (smallest == NULL || database->bytes < smallest->bytes)) {
            smallest = database;
        }
    }
    if (smallest == NULL) {
        return 0;
    }
    (void)printf(
        "pgBackRest before 2.%d cannot exclude all databases, so it also fetches the smallest one "
        "(%" PRIu64 " MB)\n",
        BACKUPS_VERSION_EXCLUDES, smallest->bytes / MB);
    return smallest->oid;
}

/* pgBackRest has no option for "only the built-in databases", so then each other one is named. */
static void select_databases(
    struct call *call, const struct contents *contents, struct backups_fetch *fetch)
{
    const struct recovery_plan *plan = &call->recovery->plan;

    for (size_t i = 0; i < contents->database_count; i++) {
        if (contents->databases[i].oid == plan->database_oid &&
            is_of_user(&contents->databases[i])) {
            fetch->database = plan->database_oid;
            return;
        }
    }
    if (fetch->is_oldest) {
        fetch->database = include_smallest(contents);
        return;
    }
    for (size_t i = 0; i < contents->database_count; i++) {
        const struct contents_database *database = &contents->databases[i];

        if (is_of_user(database) || (database->has_files && plan->part == RECOVERY_NONE)) {
            add_option(call, DIRS_PATH("--db-exclude=%" PRIu32, database->oid));
            fetch->excludes = true;
        }
    }
}

static bool refuses_bad_pages(const struct repository *repository)
{
    struct backups_call call;
    struct err unknown; /* An older version lacks the option. */
    char *help = NULL;
    bool refuses;

    backups_call_option(&call, &repository->backup, "restore", BACKUPS_PAGE_ERROR);
    refuses = repository_run(repository, &call, &help, &unknown) == STATUS_OK &&
              backups_refuses_bad_pages(help);
    free(help);
    return refuses;
}

/* Newer versions allow one restore of a stanza on a machine, so `backup test` would make that of
 * the cluster fail. A version without that lock ignores the variable. */
static enum status run_restore(struct call *call, struct err *err)
{
    char dir[DIRS_PATH_SIZE];
    enum status status;
    struct err why; /* Without such a directory the usual lock may still be free. */

    call->lock_dir = pages_make_scratch(dir, &why) == STATUS_OK ? dir : NULL;
    status = run_call(call, true, err);
    if (call->lock_dir != NULL && file_remove_tree(dir, &why) != STATUS_OK) {
        (void)ctl_fail(&why);
    }
    call->lock_dir = NULL;
    return status;
}

static enum status restore_into(struct recovery *recovery, const char *data, struct err *err)
{
    static struct fetch_tablespaces tablespaces;
    struct backups_fetch fetch = {
        .label = recovery->plan.label,
        .data_dir = data,
        .spool_dir = LINKS_PATH("%s/no-spool", recovery->dir),
        .processors = fetch_count_processors(recovery, "restore"),
    };
    const struct repository repository = {.backup = recovery->backup};
    const struct contents *contents = NULL;
    uint32_t version = 0;
    struct call call;
    enum status status;

    /* Before 2.35 pgBackRest does not make the directory. */
    if (fetch_find_tablespaces(recovery, &tablespaces, err) != STATUS_OK ||
        contents_read(&recovery->backup, recovery->plan.label, &contents, err) != STATUS_OK ||
        repository_read_version(&repository, &version, err) != STATUS_OK ||
        file_make_dirs(data, 0700, err) != STATUS_OK) {
        return err->status;
    }
    fetch.is_oldest = version != 0 && version < BACKUPS_VERSION_EXCLUDES;
    fetch.refuses_bad_pages = refuses_bad_pages(&repository);
    call = begin_call(recovery);
    if (recovery->plan.part != RECOVERY_ALL) {
        select_databases(&call, contents, &fetch);
    }
    backups_call_restore(&call.words, &recovery->backup, &fetch);
    for (uint32_t i = 0; i < tablespaces.count && recovery->use != RECOVERY_ALONE; i++) {
        map_tablespace(&call, &tablespaces.items[i]);
    }
    if (recovery->plan.part != RECOVERY_NONE) {
        (void)printf("Restoring the backup into \"%s\"\n", recovery->dir);
    }
    status = run_restore(&call, err);
    free_options(&call);
    if (status != STATUS_OK) {
        /* A label begins with that of its full backup. */
        const size_t full = strcspn(recovery->plan.label, "_");

        if (strstr(call.errors.data, LINKS_PATH("/%.*s/", (int)full, recovery->plan.label)) !=
            NULL) {
            recovery->plan.label[full] = '\0';
        }
    }
    return status;
}

enum status fetch_backup(struct recovery *recovery, struct err *err)
{
    const bool is_copy = recovery->use == RECOVERY_COPY;
    /* A copy has its tablespaces in its data directory, which pgBackRest would refuse. */
    const char *data =
        LINKS_PATH("%s%s", recovery->dir, is_copy ? "/" PRODUCT_NAME ".fetched" : "");

    if (restore_into(recovery, data, err) != STATUS_OK) {
        return err->status;
    }
    if (!is_copy) {
        return recovery->live == NULL ? STATUS_OK
                                      : links_each(recovery->live, link_wal, recovery, err);
    }
    if (dirs_each(data, move_up, recovery, err) != STATUS_OK) {
        return err->status;
    }
    return file_remove_tree(data, err);
}
