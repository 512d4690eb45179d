#include "cli/restore/plan_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/line.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/kit/place_sys.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/fit_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/pitr/scan_sys.h"
#include "cli/pitr/timelines_sys.h"
#include "cli/restore/directory_sets_sys.h"
#include "cli/restore/serving_primary_sys.h"

static enum status refuse_inside(const struct link *link, void *parent, struct err *err)
{
    return dirs_lies_in(parent, link->target)
               ? ERR(err, INVALID, "--into must not be inside \"%s\", which the cluster uses",
                     link->target)
               : STATUS_OK;
}

static enum status check_into(const struct restore *restore, struct err *err)
{
    const char *dir = restore->recovery.dir;
    struct link data = {.oid = NULL};
    char place[DIRS_PATH_SIZE];
    struct stat info;

    text_copy_cut(data.target, sizeof data.target, restore->data);
    text_copy_cut(place, sizeof place, dir);
    if (!file_exists(dir)) {
        strrchr(place, '/')[1] = '\0';
    }
    if (stat(place, &info) != 0 || !S_ISDIR(info.st_mode)) {
        return ERR(
            err, INVALID, "--into: \"%s\" is not a directory that the PostgreSQL user can access",
            place);
    }
    if (restore->recovery.live != NULL &&
        (refuse_inside(&data, place, err) != STATUS_OK ||
         links_each(restore->data, refuse_inside, place, err) != STATUS_OK)) {
        return err->status;
    }
    if (access(place, W_OK) != 0 || (file_exists(dir) && info.st_uid != geteuid())) {
        return ERR(
            err, INVALID,
            "--into: the PostgreSQL user must own \"%s\". Create it with: sudo install -d -m 700 "
            "-o postgres %s",
            dir, dir);
    }
    return place_is_empty(dir)
               ? STATUS_OK
               : ERR(err, INVALID, "--into: \"%s\" is not empty; specify a new directory", dir);
}

static enum status check_room(const struct restore *restore, uint64_t bytes, struct err *err)
{
    if (restore->recovery.use == RECOVERY_COPY) {
        return fit_check_room_at(restore->recovery.dir, bytes, err);
    }
    return fit_check_room(restore->data, restore->recovery.dir, bytes, err);
}

static enum status name_out(struct restore *restore, const char *kind, struct err *err)
{
    const char *data = restore->data;
    struct restore_facts *facts = &restore->facts;

    (void)snprintf(
        facts->out, sizeof facts->out, "%s%" PRIu32, kind, restore->recovery.plan.timeline);
    return sets_exists(data, facts->out)
               ? ERR(err, INVALID,
                     "\"%s%s\" already exists: move it, or remove it with `" CTL_NAME
                     " restore --done`",
                     data, facts->out)
               : fit_check_renames(data, err);
}

static enum status tell_cluster(const struct restore *restore, struct err *err)
{
    (void)printf(
        "The current data are kept in \"%s%s\". The cluster keeps its members and settings\n"
        "Unlogged tables are emptied. The replicas are rebuilt, and no failover is possible until "
        "the first one is ready\n",
        restore->data, restore->facts.out);
    return serving_tell_slots(restore, err);
}

/* Only the WAL tells whether the target is before a new tablespace. A real run reads it anyway. */
static enum status check_tablespaces(struct restore *restore, struct err *err)
{
    static struct fetch_tablespaces tablespaces;
    const enum status status = fetch_find_tablespaces(&restore->recovery, &tablespaces, err);

    if (status != STATUS_OK || tablespaces.newer[0] == '\0') {
        return status;
    }
    (void)serving_archive(restore);
    while (scan_tablespaces(&restore->recovery, err) != STATUS_OK) {
        if (recovery_fall_back(&restore->recovery, err) != STATUS_OK) {
            return err->status;
        }
    }
    return STATUS_OK;
}

/* A copy is wanted most when the cluster is broken. Then the files and the archive tell. */
static enum status find_timeline(struct restore *restore, struct err *err)
{
    const enum status status = serving_ask_timeline(restore, &restore->recovery.plan.timeline, err);

    return restore->recovery.use == RECOVERY_COPY ? check_into(restore, err) : status;
}

static enum status plan_recovery(struct restore *restore, struct err *err)
{
    struct recovery *recovery = &restore->recovery;

    if (recovery->target.kind == BACKUPS_TO_LATEST) {
        (void)serving_archive(restore); /* The plan fails if the archive lacks `written_lsn`. */
    }
    if (recovery_plan(recovery, err) != STATUS_OK ||
        (restore->only_check && check_tablespaces(restore, err) != STATUS_OK) ||
        check_room(restore, recovery->plan.bytes, err) != STATUS_OK) {
        return err->status;
    }
    if (recovery->use == RECOVERY_COPY) {
        (void)printf("The copy contains no later commits. The cluster is not changed\n");
        return STATUS_OK;
    }
    text_copy_cut(restore->facts.in, sizeof restore->facts.in, RESTORE_NEW);
    if (name_out(restore, RESTORE_BEFORE, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf("All commits after that time will be lost, in all databases, including those made "
                 "while the restore runs. Roles, passwords and sequences are reverted too\n"
                 "All replication slots will be lost. The daemon recreates the members' slots and "
                 "the physical ones in the setting `slots`\n");
    return tell_cluster(restore, err);
}

int plan_restore(struct restore *restore)
{
    if (serving_as_owner(restore, find_timeline) != CTL_OK) {
        return CTL_FAILED;
    }
    serving_await_backlog(restore);
    return serving_as_owner(restore, plan_recovery);
}

/* The undo needs no repository, so it works while that is down. */
enum status plan_undo_timeline(struct restore *restore, struct err *err)
{
    const struct repository repository = {.backup = restore->recovery.backup};
    struct recovery_plan *plan = &restore->recovery.plan;
    struct backups backups;

    if (serving_ask_timeline(restore, &plan->timeline, err) != STATUS_OK) {
        return err->status;
    }
    plan->highest = plan->timeline;
    if (repository.backup.stanza != NULL &&
        repository_read(&repository, &backups, err) == STATUS_OK) {
        plan->highest = line_highest(&backups, plan->timeline);
        backups_free(&backups);
    }
    return name_out(restore, RESTORE_UNDONE, err);
}

/* An undo takes back one restore. These data would take back the later ones too. */
static enum status check_is_last(const struct restore *restore, struct err *err)
{
    const char *data = restore->data;
    char node[CONF_NAME_MAX + 1];
    char *history = NULL;
    uint32_t kept;

    if (timelines_read(data, restore->recovery.plan.timeline, &history, err) != STATUS_OK) {
        err_add_context(err, "this node is not following the primary yet");
        return err->status;
    }
    kept = line_last_kept(history, node, sizeof node);
    free(history);
    return kept <= restore->recovery.plan.line
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "the data kept on this node are from before an older restore. The last "
                     "restore ran on node \"%s\", so run --undo there first. If its "
                     "\"" RESTORE_BEFORE "%" PRIu32
                     "\" no longer exists, only `restore --to` can undo that restore",
                     node, kept);
}

enum status plan_undo(struct restore *restore, struct err *err)
{
    const char *data = restore->data;
    struct restore_facts *facts = &restore->facts;
    char dir[DIRS_PATH_SIZE];
    char path[LINKS_FILE_SIZE];
    char time[WHEN_SIZE];
    struct controldata kept;
    struct controldata present;
    struct stat info;

    if (sets_find(data, RESTORE_BEFORE, UINT32_MAX, &restore->recovery.plan.line, err) !=
        STATUS_OK) {
        return err->status;
    }
    if (restore->recovery.plan.line == 0) {
        return ERR(
            err, NOT_FOUND,
            "this node has no data from before a restore. Run this command on the node where the "
            "restore ran. After --done, you can undo a restore only with `restore --to` and the "
            "time of the restore");
    }
    (void)snprintf(
        facts->in, sizeof facts->in, RESTORE_BEFORE "%" PRIu32, restore->recovery.plan.line);
    sets_name(data, facts->in, dir);
    path_print(path, sizeof path, "%s/global/pg_control", dir);
    if (server_read_version(dir) != restore->major || stat(path, &info) != 0 ||
        server_read_control(restore->programs, dir, &kept, err) != STATUS_OK ||
        server_read_control(restore->programs, data, &present, err) != STATUS_OK ||
        kept.system_identifier != present.system_identifier) {
        return ERR(err, INVALID, "\"%s\" is not a complete data directory of this cluster", dir);
    }
    if (server_may_run(dir)) {
        return ERR(err, INVALID, "PostgreSQL is running in \"%s\": stop it first", dir);
    }
    if (plan_undo_timeline(restore, err) != STATUS_OK || check_is_last(restore, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf(
        "The undo uses \"%s\", whose server stopped at %s\n"
        "All commits since that restore will be lost, and the replication slots revert to their "
        "state before it, unless they were recreated since\n",
        dir, recovery_print_time(&restore->recovery, (uint64_t)info.st_mtime * 1000000, time));
    return tell_cluster(restore, err);
}
