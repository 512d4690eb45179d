#include "cli/restore/coming_data_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "backup/line.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/number.h"
#include "base/path.h"
#include "cli/kit/carry_sys.h"
#include "cli/output/visible.h"
#include "cli/pitr/consumers_sys.h"
#include "cli/pitr/timelines_sys.h"
#include "cli/restore/blocked_slots_sys.h"
#include "cli/restore/copy_logins_sys.h"
#include "cli/restore/directory_sets_sys.h"
#include "cli/restore/serving_primary_sys.h"
#include "pgctl/record.h"

/* The daemon must be able to log in, whatever the passwords were at that time. */
static enum status give_logins(const struct restore *restore, struct err *err)
{
    const enum status status =
        recovery_run_secret(&restore->recovery, "template1", restore->facts.roles, err);

    if (status != STATUS_OK) {
        err_add_context(err, "could not set up the daemon's logins in these data");
    }
    return status != STATUS_OK ? status : serving_stop(restore, restore->recovery.dir, err);
}

static enum status disable_subscriptions(
    const struct restore *restore, const char *slots, struct err *err)
{
    const enum status status =
        consumers_disable_subscriptions(&restore->recovery, "template1", slots, err);

    if (status != STATUS_OK) {
        err_add_context(err, "could not disable the subscriptions in these data");
    }
    return status;
}

/* They keep their locks, and no client is left that would finish them. */
static void tell_prepared(const struct recovery *recovery)
{
    static const char sql[] =
        "SELECT format('in database %I: ROLLBACK PREPARED %L;', database, gid)"
        " FROM pg_prepared_xacts ORDER BY prepared";
    struct query *query;
    struct err err;
    enum status status = recovery_ask(recovery, "template1", sql, &query, &err);

    if (status != STATUS_OK) { /* A copy may be from the time when template1 was gone. */
        query_close(query);
        status = recovery_ask(recovery, "postgres", sql, &query, &err);
    }
    if (status != STATUS_OK) {
        (void)printf("Warning: could not check for prepared transactions: %s\n", err.text);
    } else if (query_row_count(query) > 0) {
        (void)printf(
            "Warning: the restored data have prepared transactions. They hold their locks, "
            "so queries can hang.\nRoll each one back, or use COMMIT PREPARED to keep its "
            "changes:\n");
    }
    for (uint32_t row = 0; status == STATUS_OK && row < query_row_count(query); row++) {
        char line[2048];
        struct text text;

        text_init(&text, line, sizeof line);
        visible_add(&text, query_value(query, row, 0));
        (void)printf("    %s\n", line);
    }
    query_close(query);
}

static enum status recover(struct recovery *recovery, struct err *err)
{
    const enum status status = recovery_run(recovery, err);

    if (status == STATUS_OK) {
        tell_prepared(recovery);
    }
    return status;
}

enum status coming_discard(struct restore *restore, struct err *err)
{
    char dir[DIRS_PATH_SIZE];
    enum status status = serving_stop(restore, restore->recovery.dir, err);

    sets_name(restore->data, RESTORE_NEW, dir);
    status = status != STATUS_OK ? status : serving_stop(restore, dir, err);
    return status != STATUS_OK ? status : sets_remove(restore->data, RESTORE_NEW, err);
}

enum status coming_recover(struct restore *restore, struct err *err)
{
    const struct recovery_plan *plan = &restore->recovery.plan;
    enum status status;

    /* The plan has checked `latest`, but the question may have waited for a long time. */
    if (restore->recovery.target.kind != BACKUPS_TO_LATEST) {
        (void)serving_archive(restore);
    } else if (
        restore->recovery.use != RECOVERY_COPY && plan->line == plan->timeline &&
        !serving_archive(restore)) {
        return ERR(
            err, REFUSED,
            "`latest` would lose commits that are not archived yet. Fix WAL archiving, or specify "
            "a time");
    }
    if (restore->recovery.use == RECOVERY_COPY) {
        copy_logins_choose(restore);
        return recover(&restore->recovery, err);
    }
    status = coming_discard(restore, err);
    status = status != STATUS_OK ? status : recover(&restore->recovery, err);
    status = status != STATUS_OK ? status : disable_subscriptions(restore, "", err);
    status = status != STATUS_OK ? status : serving_ask_roles(restore, err);
    return status != STATUS_OK ? status : give_logins(restore, err);
}

/* Clients commit until the primary stops. An orderly stop archives all WAL before its checkpoint,
 * which begins a segment. After another end only the time before the pause is sure. */
static struct backups_left find_left(const struct restore *restore)
{
    const uint64_t header_bytes = 40; /* Of a segment. */
    struct backups_left left = {restore->recovery.plan.timeline, restore->facts.left_wall_ms, 0};
    struct controldata control;
    struct stat info;
    struct err none;

    if (server_read_control(restore->programs, restore->data, &control, &none) == STATUS_OK &&
        control.state == CONTROL_STATE_SHUT_DOWN &&
        stat(LINKS_PATH("%s/global/pg_control", restore->data), &info) == 0) {
        left.wall_ms = u64_max(
            left.wall_ms,
            (uint64_t)info.st_mtim.tv_sec * 1000 + (uint64_t)info.st_mtim.tv_nsec / 1000000);
        left.end_lsn = control.checkpoint_lsn - header_bytes;
    }
    return left;
}

/* The file waits for the archiver of the cluster, so the archive gets it with the comments. */
static enum status note_left(const struct restore *restore, uint32_t timeline, struct err *err)
{
    char path[LINKS_FILE_SIZE];
    char *own = NULL;
    char *left = NULL;
    enum status status = timelines_read(restore->recovery.dir, timeline, &own, err);

    if (status == STATUS_OK) {
        status = timelines_read(restore->data, restore->recovery.plan.timeline, &left, err);
    }
    if (status == STATUS_OK) {
        const size_t size = strlen(own) + strlen(left) + CONF_NAME_MAX + 256;
        char *bytes = malloc(size);
        struct text text;

        ASSERT(bytes != NULL);
        text_init(&text, bytes, size);
        text_add(&text, own);
        line_add_left(&text, left, find_left(restore));
        if (text_equal(restore->facts.in, RESTORE_NEW)) {
            line_add_kept(&text, restore->recovery.plan.timeline, restore->node.file.conf.name);
        }
        timelines_path(restore->recovery.dir, timeline, path);
        status = file_replace(path, bytes, text.length, 0600, err);
        free(bytes);
    }
    free(own);
    free(left);
    return status;
}

static enum status check_timelines(
    const struct restore *restore, uint32_t *timeline, struct err *err)
{
    struct controldata coming;
    struct controldata going;

    if (server_read_control(restore->programs, restore->recovery.dir, &coming, err) != STATUS_OK ||
        server_read_control(restore->programs, restore->data, &going, err) != STATUS_OK) {
        return err->status;
    }
    *timeline = coming.timeline;
    if (coming.state != CONTROL_STATE_SHUT_DOWN) {
        return ERR(
            err, REFUSED, "the server in \"%s\" did not shut down cleanly", restore->recovery.dir);
    }
    return going.timeline <= restore->recovery.plan.timeline &&
                   coming.timeline > restore->recovery.plan.highest
               ? STATUS_OK
               : ERR(err, REFUSED, "the cluster started another timeline in the meantime");
}

/* The files get a new id and no marker. They keep the note that they were left to their users,
 * without which a power cut would end the pause. */
static enum status give_record(const struct restore *restore, struct err *err)
{
    char path[LINKS_FILE_SIZE];
    char text[RECORD_TEXT_SIZE];
    struct pg_record going;

    path_print(path, sizeof path, "%s/" RECORD_FILE_NAME, restore->data);
    if (file_read(path, text, sizeof text, NULL, err) != STATUS_OK ||
        record_parse(text, &going, err) != STATUS_OK) {
        return err->status;
    }
    record_print(
        &(struct pg_record){.data_dir_id = clock_random_u64(), .free_epoch = going.free_epoch},
        text);
    return file_replace(
        recovery_path(&restore->recovery, RECORD_FILE_NAME), text, strlen(text), 0600, err);
}

enum status coming_seal(struct restore *restore, struct err *err)
{
    const struct recovery *recovery = &restore->recovery;
    uint32_t timeline = 0;
    enum status status = serving_stop(restore, restore->data, err);

    if (status == STATUS_OK && text_starts_with(restore->facts.in, RESTORE_BEFORE)) {
        status = serving_stop(restore, recovery->dir, err);
        status = status != STATUS_OK ? status : recovery_replay(recovery, err);
        /* A subscription continues if the restored data have not used its slot. */
        if (status == STATUS_OK) {
            status = disable_subscriptions(restore, restore->facts.subscribed, err);
        }
        status = status != STATUS_OK ? status : give_logins(restore, err);
    }
    status = status != STATUS_OK ? status : recovery_end(recovery, err);
    status = status != STATUS_OK ? status : check_timelines(restore, &timeline, err);
    status = status != STATUS_OK ? status : blocked_slots_write(restore, err);
    status = status != STATUS_OK ? status : note_left(restore, timeline, err);
    status = status != STATUS_OK ? status : give_record(restore, err);
    return status != STATUS_OK ? status
                               : carry_over(restore->data, restore->config.dir, recovery->dir, err);
}
