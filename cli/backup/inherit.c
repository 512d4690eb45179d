/*
 * A major upgrade, and the way back from one, begin a Raft cluster with a new number. If backups
 * were off meanwhile, those in the stanza still have an old one. A copy of the database shares the
 * system identifier and the timelines, so only the numbers that `upgrade` has noted tell whose they
 * are. They get the new number, and then each daemon and command knows them.
 */
#include <stdio.h>
#include <stdlib.h>

#include "cli/backup/job.h"

static bool is_inherited(const struct backup_job *job, const struct backups_item *item)
{
    return item->is_current && item->cluster != job->cluster &&
           swap_is_former(&job->formers, item->cluster);
}

bool backup_has_inherited(const struct backup_job *job, const struct backups *found)
{
    for (uint32_t i = 0; i < found->count; i++) {
        if (is_inherited(job, &found->items[i])) {
            return true;
        }
    }
    return false;
}

bool backup_is_upgraded_from(const struct backup_job *job, const struct backups *found)
{
    const struct backups_item *newest = backups_newest(found);
    const uint32_t major = (uint32_t)strtoul(query_value(job->answer, 0, COLUMN_MAJOR), NULL, 10);

    return newest != NULL && newest->cluster != 0 && found->major < major &&
           (newest->cluster == job->cluster || is_inherited(job, newest));
}

/* The newest one is first. An older number behind ours would look like a copy at work. */
enum status backup_inherit(
    const struct backup_job *job, const struct backups *found, struct err *err)
{
    for (uint32_t i = found->count; i > 0; i--) {
        const struct backups_item *item = &found->items[i - 1];
        struct backups_call call;

        if (!is_inherited(job, item)) {
            continue;
        }
        backups_call_claim(&call, &job->repository.backup, item, job->cluster);
        if (repository_run_slow(&job->repository, &call, NULL, err) != STATUS_OK) {
            err_add_context(err, "could not take over the backup %s", item->label);
            return err->status;
        }
    }
    (void)printf("This cluster took over its backups from before the major upgrade.\n");
    return STATUS_OK;
}
