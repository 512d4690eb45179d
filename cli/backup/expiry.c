/*
 * A full backup by hand counts for `keep`, but nothing expires until the next scheduled backup.
 * This file asks the daemon's own rule what will go then, while the user can still prevent it.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/calendar.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "cli/backup/job.h"
#include "cli/pitr/timelines_sys.h"

/* Adds the next scheduled backup, as a sound one, and returns its time. */
static uint64_t add_next(struct backups *found, const struct conf_backup *conf)
{
    const uint64_t now_wall_ms = clock_wall_ms();
    const uint64_t wall_ms = u64_max(now_wall_ms, backups_due_wall_ms(found, conf, now_wall_ms));
    struct backups_item next = *backups_newest(found);
    struct backups_item *items;

    next.is_full = backups_want_full(found, conf, wall_ms);
    next.start_wall_ms = wall_ms;
    next.stop_wall_ms = wall_ms;
    items = realloc(found->items, (found->count + 1) * sizeof *items);
    ASSERT(items != NULL);
    items[found->count++] = next;
    found->items = items;
    found->verified.wall_ms = wall_ms;
    return wall_ms;
}

/* A label begins with that of its full backup. */
static bool is_expiring_full(const struct backups_item *item, const struct backups_expiry *expiry)
{
    return item->is_full &&
           (expiry->kept == NULL || !text_starts_with(expiry->kept->label, item->label));
}

static void tell(const struct backups_expiry_facts *facts)
{
    const struct backups_expiry expiry = backups_plan_expiry(facts);
    char time[WHEN_SIZE];
    bool has_named = false;

    if (expiry.edge == NULL || !backups_may_expire(facts->history, facts->now_wall_ms)) {
        return;
    }
    when_print(facts->now_wall_ms / 1000 * 1000, 'T', time);
    for (const struct backups_item *item = facts->backups->items; item < expiry.edge; item++) {
        if (is_expiring_full(item, &expiry)) {
            (void)printf(
                "The full backup %s expires with the next scheduled backup, at %s.\n", item->label,
                time);
            has_named = true;
        }
    }
    if (!has_named) {
        return;
    }
    when_print(backups_first_wall_ms(expiry.edge), 'T', time);
    (void)printf("The earliest restore point will then be %s. ", time);
    if (expiry.yields) {
        (void)printf("That covers less time than auto_backup.keep_days, because the volume is "
                     "nearly full.\n");
    } else {
        (void)printf("To keep more, run `" CTL_NAME
                     " edit-config -s auto_backup.keep_days=DAYS` before that backup.\n");
    }
}

static enum status forecast(
    const struct backup_job *job, const struct backups_program *program, struct backups *found,
    struct err *err)
{
    const struct backups_item *newest = backups_newest(found);
    struct backups_expiry_facts facts = {
        .backups = found, .conf = &job->repository.backup, .program = program};
    char *history = NULL;

    if (newest == NULL) {
        return ERR(err, NOT_FOUND, "the stanza lists no backup");
    }
    facts.timeline = newest->timeline;
    if (timelines_read(job->node.postgresql.data_dir, facts.timeline, &history, err) != STATUS_OK) {
        return err->status;
    }
    facts.history = history;
    facts.now_wall_ms = add_next(found, facts.conf);
    tell(&facts);
    free(history);
    return STATUS_OK;
}

void backup_tell_expiry(const struct backup_job *job, const struct backups_program *program)
{
    struct backups found;
    struct err err;
    enum status status;

    if (!program->expires) {
        return;
    }
    status = repository_read(&job->repository, &found, &err);
    if (status == STATUS_OK) {
        status = forecast(job, program, &found, &err);
        backups_free(&found);
    }
    if (status != STATUS_OK) {
        (void)printf("Warning: could not determine which backups expire next: %s\n", err.text);
    }
}
