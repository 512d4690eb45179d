#include "cli/kit/recovery/fetch_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/info_yaml.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/recovery/links_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "conf/backup.h"
#include "conf/backup_speed.h"
#include "conf/size_sys.h"
#include "conf/tree_json.h"
#include "findings/collect/restore_sys.h"

#define COMMAND_SIZE (BACKUP_COMMAND_SIZE + (size_t)FETCH_TABLESPACES_MAX * 2 * DIRS_PATH_SIZE)
#define MB           UINT64_C(1000000)

#define SEGMENT_BYTES_MAX ((size_t)1 << 30)

/* Exit statuses of pgBackRest. */
enum {
    NOT_ARCHIVED = 1,
    BAD_CHECKSUM = 26,
    BAD_FORMAT = 29,
    BAD_READ = 42,
    FILE_MISSING = 55,
    BAD_CIPHER = 95
};

/* One call of pgBackRest. */
struct call {
    const struct recovery *recovery;
    struct await progress;
    struct text command;
    struct text output;
};

/* With exec the program ends together with this process. */
static struct call begin_call(const struct recovery *recovery, const char *data)
{
    static char command[COMMAND_SIZE];
    static char output[BACKUPS_JSON_MAX];
    struct call call = {.recovery = recovery, .progress = await_begin(NULL, AWAIT_FOR_EVER, 0)};

    text_init(&call.output, output, sizeof output);
    text_init(&call.command, command, sizeof command);
    text_add(&call.command, "exec ");
    backup_add_command(&call.command, &recovery->backup, data);
    return call;
}

static void tell_progress(void *argument)
{
    struct call *call = argument;

    if (await_is_late(&call->progress)) {
        (void)printf(
            "%" PRIu64 " of %" PRIu64 " MB are restored\n",
            links_used_bytes(call->recovery->dir) / MB, call->recovery->plan.bytes / MB);
    }
}

static enum status run_call(struct call *call, bool is_long, struct err *err)
{
    const struct run run = {
        .argv = (const char *const[]){"/bin/sh", "-c", call->command.data, NULL},
        .argument = call,
        .limit_ms = is_long ? 0 : RUN_SHORT_MS,
        .output = &call->output,
        .tick = is_long ? tell_progress : NULL
    };

    if (text_overflowed(&call->command)) {
        return ERR(err, INVALID, "the paths are too long for a command of pgBackRest");
    }
    switch (run_process(&run, err)) {
    case 0:
        return STATUS_OK;
    case NOT_ARCHIVED:
        return ERR(err, NOT_FOUND, "the archive lacks a file. %s", call->output.data);
    case BAD_CHECKSUM:
    case BAD_FORMAT:
    case BAD_READ:
    case FILE_MISSING:
    case BAD_CIPHER:
        (void)fputs(call->output.data, stderr);
        return ERR(err, CORRUPT, "a file of the repository is missing or damaged");
    default:
        (void)fputs(call->output.data, stderr);
        return ERR(err, IO, "pgBackRest has failed or was interrupted");
    }
}

enum status fetch_wal(
    const struct recovery *recovery, const char *data, const char *name, char **bytes,
    size_t *length, struct err *err)
{
    struct call call = begin_call(recovery, data);
    char dir[] = "/tmp/" PRODUCT_NAME ".XXXXXX";
    char path[LINKS_FILE_SIZE];
    enum status status;
    struct err why;

    if (mkdtemp(dir) == NULL) {
        return ERR(err, IO, "could not make a directory in /tmp: %s", strerror(errno));
    }
    (void)snprintf(path, sizeof path, "%s/wal", dir);
    text_addf(&call.command, " --no-archive-async" BACKUP_QUIET " archive-get %s %s", name, path);
    status = run_call(&call, false, err);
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
    const struct node *info, struct fetch_tablespaces *tablespaces, struct err *err)
{
    const struct node *backups = info->first == NULL ? NULL : tree_child(info->first, "backup");
    const struct node *list = backups == NULL ? NULL : tree_child(backups->first, "tablespace");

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

static enum status ask_for_tablespaces(
    const struct recovery *recovery, struct fetch_tablespaces *tablespaces, struct err *err)
{
    static char memory[BACKUPS_JSON_MAX];
    struct call call = begin_call(recovery, NULL);
    struct node *info = NULL;
    struct tree tree;
    enum status status;

    tablespaces->count = 0;
    tablespaces->newer[0] = '\0';
    tree_init(&tree, memory, sizeof memory);
    backup_add_option(&call.command, "set", recovery->plan.label);
    text_add(&call.command, " --log-level-console=off --log-level-stderr=error --output=json info");
    status = run_call(&call, false, err);
    if (status == STATUS_OK) {
        status = tree_json_parse(&tree, call.output.data, call.output.length, &info, err);
    }
    return status != STATUS_OK ? status : read_tablespaces(info, tablespaces, err);
}

/* pgBackRest reads the whole manifest for each answer. A backup never changes, and a command
 * restores from one stanza, so the last answer is kept. */
enum status fetch_find_tablespaces(
    const struct recovery *recovery, struct fetch_tablespaces *tablespaces, struct err *err)
{
    static struct fetch_tablespaces known;
    static char label[sizeof recovery->plan.label];

    if (label[0] == '\0' || !text_equal(label, recovery->plan.label)) {
        if (ask_for_tablespaces(recovery, tablespaces, err) != STATUS_OK) {
            return err->status;
        }
        known = *tablespaces;
        text_copy_cut(label, sizeof label, recovery->plan.label);
    }
    *tablespaces = known;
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

/* pgBackRest's own file may have options for a restore in place. Without them it writes only into
 * empty directories, and only into those that are named here. */
enum status fetch_backup(struct recovery *recovery, struct err *err)
{
    static const char options[] =
        " --no-delta --no-link-all --reset-link-map --reset-tablespace-map-all --reset-db-include"
        " --reset-db-exclude --reset-recovery-option --target-timeline=current" BACKUP_QUIET
        " restore";
    static struct fetch_tablespaces tablespaces;
    const bool is_copy = recovery->use == RECOVERY_COPY;
    /* A copy has its tablespaces in its data directory, which pgBackRest would refuse. */
    const char *data =
        LINKS_PATH("%s%s", recovery->dir, is_copy ? "/" PRODUCT_NAME ".fetched" : "");
    struct call call;

    if (fetch_find_tablespaces(recovery, &tablespaces, err) != STATUS_OK) {
        return err->status;
    }
    call = begin_call(recovery, data);
    backup_add_option(&call.command, "set", recovery->plan.label);
    /* A restore empties the spool, which the primary may use. */
    backup_add_option(&call.command, "spool-path", recovery_path(recovery, "no-spool"));
    for (uint32_t i = 0; i < tablespaces.count && recovery->use != RECOVERY_ALONE; i++) {
        const struct fetch_tablespace *item = &tablespaces.items[i];
        const char *place = is_copy ? LINKS_PATH("%s/tablespace-%s", recovery->dir, item->oid)
                                    : LINKS_PATH("%s" RESTORE_NEW, item->place);

        backup_add_option(&call.command, "tablespace-map", LINKS_PATH("%s=%s", item->oid, place));
    }
    backup_speed_add_restore(&call.command, &recovery->backup, size_own().processors);
    text_add(&call.command, options);
    (void)printf("Restoring the backup into \"%s\"\n", recovery->dir);
    if (run_call(&call, true, err) != STATUS_OK) {
        /* A label begins with that of its full backup. */
        const size_t full = strcspn(recovery->plan.label, "_");

        if (strstr(call.output.data, LINKS_PATH("/%.*s/", (int)full, recovery->plan.label)) !=
            NULL) {
            recovery->plan.label[full] = '\0';
        }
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
