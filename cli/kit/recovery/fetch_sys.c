#include "cli/kit/recovery/fetch_sys.h"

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
#include "cli/kit/await.h"
#include "cli/kit/recovery/links_sys.h"
#include "cli/kit/recovery/retry_sys.h"
#include "cli/kit/repository/repository_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "conf/size_sys.h"
#include "conf/tree_json.h"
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
            "%" PRIu64 " of %" PRIu64 " MB are restored\n",
            links_used_bytes(call->recovery->dir) / MB, call->recovery->plan.bytes / MB);
    }
}

static enum status judge(const struct call *call, int code, struct err *err)
{
    if (code == 0) {
        return STATUS_OK;
    }
    if (code == BACKUPS_EXIT_NOT_ARCHIVED) {
        return ERR(err, NOT_FOUND, "the archive lacks a file. %s", call->errors.data);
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
        return ERR(err, CORRUPT, "a file of the repository is missing or damaged");
    default:
        return ERR(err, IO, "pgBackRest has failed or was interrupted");
    }
}

static enum status run_call(struct call *call, bool is_long, struct err *err)
{
    const char **argv = calloc(BACKUPS_CALL_WORDS_MAX + call->option_count + 1, sizeof *argv);
    const uint32_t last = call->words.count - 1;
    const struct run run = {
        .argv = argv,
        .argument = call,
        .limit_ms = is_long ? 0 : RUN_SHORT_MS,
        .output = &call->output,
        .errors = &call->errors,
        .tick = is_long ? tell_progress : NULL,
    };
    int code;

    ASSERT(argv != NULL);
    if (call->words.overflow) {
        free(argv);
        return ERR(err, INVALID, "the paths are too long for a command of pgBackRest");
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
        return ERR(err, IO, "could not make a directory in /tmp: %s", strerror(errno));
    }
    (void)snprintf(path, sizeof path, "%s/wal", dir);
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

static enum status read_tablespaces(
    const struct node *list, struct fetch_tablespaces *tablespaces, struct err *err)
{
    tablespaces->count = 0;
    tablespaces->newer[0] = '\0';
    if (list == NULL) {
        return ERR(
            err, INVALID,
            "pgBackRest does not list the tablespaces of the backup: install a newer one");
    }
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        struct fetch_tablespace *item = &tablespaces->items[tablespaces->count];

        if (tablespaces->count++ == FETCH_TABLESPACES_MAX) {
            return ERR(
                err, INVALID, "a restore takes at most %d tablespaces", FETCH_TABLESPACES_MAX);
        }
        text_copy_cut(item->oid, sizeof item->oid, member_field(at, "oid"));
        text_copy_cut(item->place, sizeof item->place, member_field(at, "destination"));
    }
    return STATUS_OK;
}

static enum status ask_for_details(
    const struct recovery *recovery, struct node **info, struct err *err)
{
    static char memory[BACKUPS_JSON_MAX];
    struct call call = begin_call(recovery);
    const char *answer;
    struct tree tree;

    tree_init(&tree, memory, sizeof memory);
    backups_call_info(&call.words, &recovery->backup, recovery->plan.label);
    if (run_call(&call, false, err) != STATUS_OK) {
        return err->status;
    }
    answer = backups_skip_warnings(call.output.data);
    return tree_json_parse(&tree, answer, strlen(answer), info, err);
}

/* pgBackRest reads the whole manifest for each answer. A backup never changes, and a command
 * restores from one stanza, so the last answer is kept. */
static enum status find_detail(
    const struct recovery *recovery, const char *key, const struct node **detail, struct err *err)
{
    static char label[sizeof recovery->plan.label];
    static struct node *info;
    const struct node *backup = NULL;

    if (label[0] == '\0' || !text_equal(label, recovery->plan.label)) {
        label[0] = '\0';
        if (ask_for_details(recovery, &info, err) != STATUS_OK) {
            return err->status;
        }
        text_copy_cut(label, sizeof label, recovery->plan.label);
    }
    if (info != NULL && info->first != NULL) {
        backup = member_first(info->first, "backup");
    }
    *detail = backup == NULL ? NULL : tree_child(backup, key);
    return STATUS_OK;
}

enum status fetch_find_databases(
    const struct recovery *recovery, const struct node **first, struct err *err)
{
    const struct node *list = NULL;

    if (find_detail(recovery, "database-ref", &list, err) != STATUS_OK) {
        return err->status;
    }
    if (list == NULL) {
        return ERR(
            err, INVALID,
            "pgBackRest does not list the databases of the backup %s; `" CTL_NAME
            " backup verify` tells whether it is damaged",
            recovery->plan.label);
    }
    *first = list->first;
    return STATUS_OK;
}

enum status fetch_find_tablespaces(
    const struct recovery *recovery, struct fetch_tablespaces *tablespaces, struct err *err)
{
    const struct node *list = NULL;

    if (find_detail(recovery, "tablespace", &list, err) != STATUS_OK ||
        read_tablespaces(list, tablespaces, err) != STATUS_OK) {
        return err->status;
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

static bool is_built_in(const struct node *database)
{
    return backups_is_built_in(
        member_field(database, "name"), (uint32_t)member_number(database, "oid"));
}

static void take_manifest(void *owner, const char *bytes, size_t count)
{
    backups_manifest_read(owner, bytes, count);
}

enum status fetch_manifest(
    const struct recovery *recovery, struct backups_manifest *manifest, struct err *err)
{
    const struct repository repository = {.backup = recovery->backup};
    const struct repository_reader reader = {take_manifest, manifest, RUN_SHORT_MS};
    struct backups_call call;

    backups_call_manifest(&call, &recovery->backup, recovery->plan.label);
    return repository_stream(&repository, &call, &reader, err);
}

/* One for each database of this list, in a heap block. If the manifest cannot be read, all count
 * as having files, and the restore itself says what is wrong. */
static struct backups_database *find_files(
    const struct recovery *recovery, const struct node *first)
{
    struct backups_manifest manifest = {.database_count = 0};
    size_t i = 0;
    struct err err;

    for (const struct node *at = first; at != NULL; at = at->next) {
        manifest.database_count++;
    }
    manifest.databases = calloc(manifest.database_count + 1, sizeof *manifest.databases);
    ASSERT(manifest.databases != NULL);
    for (const struct node *at = first; at != NULL; at = at->next) {
        manifest.databases[i++].oid = (uint32_t)member_number(at, "oid");
    }
    if (fetch_manifest(recovery, &manifest, &err) != STATUS_OK) {
        for (i = 0; i < manifest.database_count; i++) {
            manifest.databases[i].has_files = true;
        }
    }
    return manifest.databases;
}

/* pgBackRest has no option for "only the built-in databases", so then each other one is named. */
static void select_databases(
    struct call *call, const struct node *first, struct backups_fetch *fetch)
{
    const struct recovery_plan *plan = &call->recovery->plan;
    struct backups_database *databases = find_files(call->recovery, first);
    const struct backups_database *database = databases;

    for (const struct node *at = first; at != NULL; at = at->next, database++) {
        if (database->has_files && database->oid == plan->database_oid && !is_built_in(at)) {
            fetch->database = plan->database_oid;
        }
    }
    database = databases;
    for (const struct node *at = first; at != NULL; at = at->next, database++) {
        if (database->has_files && fetch->database == 0 &&
            (plan->part == RECOVERY_NONE || !is_built_in(at))) {
            add_option(call, DIRS_PATH("--db-exclude=%" PRIu32, database->oid));
            fetch->excludes = true;
        }
    }
    free(databases);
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
    const struct node *databases = NULL;
    struct call call;
    enum status status;

    if (fetch_find_tablespaces(recovery, &tablespaces, err) != STATUS_OK ||
        (recovery->plan.part != RECOVERY_ALL &&
         fetch_find_databases(recovery, &databases, err) != STATUS_OK)) {
        return err->status;
    }
    call = begin_call(recovery);
    if (databases != NULL) {
        select_databases(&call, databases, &fetch);
    }
    backups_call_restore(&call.words, &recovery->backup, &fetch);
    for (uint32_t i = 0; i < tablespaces.count && recovery->use != RECOVERY_ALONE; i++) {
        map_tablespace(&call, &tablespaces.items[i]);
    }
    if (recovery->plan.part != RECOVERY_NONE) {
        (void)printf("Restoring the backup into \"%s\"\n", recovery->dir);
    }
    status = run_call(&call, true, err);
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
