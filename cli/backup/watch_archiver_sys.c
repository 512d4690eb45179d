/*
 * A backup may wait long for its WAL, because the archiver may be behind. pgBackRest cannot tell
 * that from an archiver that hangs or only reports success, so `backup now` watches the archiver
 * meanwhile.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/reach.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/time.h"
#include "cli/backup/job.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "pgctl/format/wal.h"

#define STANDSTILL_MS 60000 /* The default of pgBackRest's archive-timeout. */

struct watch {
    const struct backup_job *job;
    uint64_t archived; /* The archiver's count, ... */
    uint64_t moved_ms; /* ... and since when the backup may have waited for it to grow. */
    char current[WAL_SEGMENT_NAME_SIZE]; /* The segment that PostgreSQL writes. */
    char closed[WAL_SEGMENT_NAME_SIZE];  /* The last one that we saw it leave; or "". */
    char sent[WAL_SEGMENT_NAME_SIZE];    /* The repository should get this one, or "", ... */
    uint64_t sent_ms;                    /* ... and it has not waited since then. */
};

/* pgBackRest has processes with the role "local" only while it copies files. */
static bool may_copy(int pid)
{
    static const char role[] = "backup:local";
    char children[4096];
    char *rest = children;
    struct err unknown;

    if (file_read(
            DIRS_PATH("/proc/%d/task/%d/children", pid, pid), children, sizeof children, NULL,
            &unknown) != STATUS_OK) {
        return true;
    }
    for (long child; (child = strtol(rest, &rest, 10)) != 0;) {
        char words[2 * BACKUPS_CALL_SIZE];
        size_t length = 0;

        if (file_read(
                DIRS_PATH("/proc/%ld/cmdline", child), words, sizeof words, &length, &unknown) !=
                STATUS_OK ||
            memmem(words, length, role, strlen(role)) != NULL) {
            return true;
        }
    }
    return false;
}

/* --- What the server says --- */

enum watch_column {
    WATCH_ARCHIVED,
    WATCH_OLDEST_WAITING, /* "" if no file waits. */
    WATCH_CURRENT,
    WATCH_AWAITS_CHECKPOINT,
};

static const char question[] =
    "SELECT archived_count, (SELECT coalesce(min(name COLLATE \"C\"), '')"
    " FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'),"
    " pg_walfile_name(pg_current_wal_insert_lsn()), EXISTS (SELECT FROM pg_stat_activity"
    " WHERE application_name LIKE 'pgBackRest%' AND state = 'active')"
    " FROM pg_stat_archiver";

/* False if there is no answer. pgBackRest reports a server that is gone. */
static bool ask_server(struct watch *watch)
{
    const char *current;
    struct err unknown;

    if (query_run(watch->job->answer, question, &unknown) != STATUS_OK) {
        return false;
    }
    current = query_value(watch->job->answer, 0, WATCH_CURRENT);
    if (!text_equal(current, watch->current)) {
        memcpy(watch->closed, watch->current, sizeof watch->closed);
        text_copy_cut(watch->current, sizeof watch->current, current);
    }
    return true;
}

/* --- An archiver that stands still --- */

static bool stands_still(struct watch *watch, bool may_wait)
{
    const struct query *answer = watch->job->answer;
    const uint64_t before = watch->archived;

    if (may_wait) {
        watch->archived = strtoull(query_value(answer, 0, WATCH_ARCHIVED), NULL, 10);
    }
    if (!may_wait || watch->archived != before ||
        query_value(answer, 0, WATCH_OLDEST_WAITING)[0] == '\0') {
        watch->moved_ms = clock_boot_ms();
    }
    return time_since(clock_boot_ms(), watch->moved_ms) >= STANDSTILL_MS;
}

/* --- An archiver that only reports success --- */

/* False also if the repository cannot be asked, because pgBackRest reports that. */
static bool repository_lacks(const struct repository *repository, const char *segment)
{
    char folder[BACKUPS_FOLDER_DIGITS + 1];
    char file[WAL_SEGMENT_NAME_SIZE + 1];
    struct backups_call call;
    struct backups backups;
    struct err unknown;
    char *listing = NULL;
    bool lacks = false;

    if (repository_read(repository, &backups, &unknown) != STATUS_OK) {
        return false;
    }
    text_copy_cut(folder, sizeof folder, segment);
    text_print(file, sizeof file, "%s-", segment); /* Its checksum follows. */
    backups_call_listing(&call, &repository->backup, &backups, folder);
    if (repository_run(repository, &call, &listing, &unknown) == STATUS_OK) {
        lacks = strstr(listing, file) == NULL;
        free(listing);
    }
    backups_free(&backups);
    return lacks;
}

/* pgBackRest also copies nothing while it lists millions of files, so only the repository can tell
 * that the wait is in vain. */
static bool has_vanished(struct watch *watch, bool may_wait)
{
    const char *oldest = may_wait ? query_value(watch->job->answer, 0, WATCH_OLDEST_WAITING) : "";
    const bool may_be_waiting =
        oldest[0] != '\0' && strncmp(oldest, watch->sent, strlen(watch->sent)) <= 0;

    if (!may_wait || watch->sent[0] == '\0') {
        memcpy(watch->sent, watch->closed, sizeof watch->sent);
        watch->sent_ms = clock_boot_ms();
    } else if (may_be_waiting) {
        watch->sent_ms = clock_boot_ms();
    } else if (time_since(clock_boot_ms(), watch->sent_ms) >= STANDSTILL_MS) {
        if (repository_lacks(&watch->job->repository, watch->sent)) {
            return true;
        }
        watch->sent[0] = '\0';
    }
    return false;
}

/* --- The watch --- */

static bool gives_up(void *argument, int pid, struct err *err)
{
    struct watch *watch = argument;
    const bool may_wait =
        ask_server(watch) &&
        !text_equal(query_value(watch->job->answer, 0, WATCH_AWAITS_CHECKPOINT), "t") &&
        !may_copy(pid);

    if (stands_still(watch, may_wait)) {
        (void)ERR(
            err, TIMEOUT,
            "the backup is waiting for its WAL, but PostgreSQL has archived nothing for %d s; "
            "check that the repository responds, and see `" CTL_NAME " list`",
            STANDSTILL_MS / 1000);
        return true;
    }
    if (has_vanished(watch, may_wait)) {
        (void)ERR(
            err, TIMEOUT,
            "the backup is waiting for its WAL, but %s is missing from the repository, although "
            "PostgreSQL has reported it as archived for %d s; check that archive_command writes to "
            "this repository, and see `" CTL_NAME " list`",
            watch->sent, STANDSTILL_MS / 1000);
        return true;
    }
    return false;
}

int backup_run_watched(const struct backup_job *job, const struct backups_call *call, bool watches)
{
    const struct repository repository = {job->repository.backup, backup_make_environment(job)};
    struct watch watch = {.job = job, .moved_ms = clock_boot_ms()};
    const struct run how = {
        .password = job->node.postgresql.superuser.password,
        .variable = "PGHOST",
        .value = job->host,
        .gives_up = watches ? gives_up : NULL,
        .argument = &watch,
    };

    if (tree_full(&job->ctl->tree)) {
        (void)ctl_error("out of memory");
        return RUN_FAILED;
    }
    (void)ask_server(&watch); /* The backup begins by closing the segment that is current now. */
    return repository_run_shown(&repository, call, &how);
}
