#include "cli/restore/blocked_slots_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "cli/pitr/consumers_sys.h"
#include "pgctl/datadir/slot_block_sys.h"
#include "pgctl/sql/slot_plan.h"

struct survey {
    const struct restore *restore;
    bool is_undo;
    struct slot_names configured;
    struct slot_names blocked;
    struct slot_layout layout;
    uint32_t coming_count; /* The slots that the data that come in will have. */
};

static bool is_coming(const struct survey *survey, const char *name)
{
    return file_exists(DIRS_PATH("%s/pg_replslot/%s", survey->restore->recovery.dir, name));
}

static enum status count_coming(const char *path, const char *name, void *context, struct err *err)
{
    (void)path;
    (void)err;
    ((struct survey *)context)->coming_count += slot_name_is_valid(name) ? 1 : 0;
    return STATUS_OK;
}

/* The daemon itself blocks a name again that was blocked only on this node. */
static bool has_consumer(const struct survey *survey, const char *name, const struct slot_dir *slot)
{
    if (slot->summary.is_logical) {
        return !slot_is_of_one_table(name);
    }
    return slot->is_of_cluster || slot_names_has(&survey->configured, name);
}

/* Damaged files are a reason for a restore, so they must not stop it. */
static enum status judge_going(const char *path, const char *name, void *context, struct err *err)
{
    struct survey *survey = context;
    struct slot_dir slot;
    const enum status status = slot_dir_read(survey->restore->data, name, &slot, err);

    (void)path;
    if (status != STATUS_OK) {
        if (status != STATUS_NOT_FOUND) {
            (void)printf("Warning: the name of the slot %s is not blocked: %s\n", name, err->text);
        }
        return STATUS_OK;
    }
    if (!has_consumer(survey, name, &slot) ||
        (survey->is_undo && slot.is_restored && is_coming(survey, name))) {
        return STATUS_OK;
    }
    survey->layout = slot.layout;
    survey->coming_count += is_coming(survey, name) ? 0 : 1;
    return slot_names_add(&survey->blocked, name)
               ? STATUS_OK
               : ERR(err, FULL, "there are more than %d logical slots", SLOT_NAMES_MAX);
}

static enum status take_survey(struct survey *survey, struct err *err)
{
    const struct restore *restore = survey->restore;
    struct tree *tree = &restore->ctl->tree;
    const uint32_t most = restore->facts.most_slots;
    struct node *config = NULL;

    /* Only a name of `slots` that was blocked already needs this file. */
    if (consumers_read_config(tree, restore->data, &config, err) == STATUS_OK) {
        consumers_add_configured(tree, config, &survey->configured);
    } else if (err->status != STATUS_NOT_FOUND) {
        (void)printf("Warning: a blocked slot of `slots` may be recreated: %s\n", err->text);
    }
    if (dirs_each(DIRS_PATH("%s/pg_replslot", restore->recovery.dir), count_coming, survey, err) !=
            STATUS_OK ||
        dirs_each(DIRS_PATH("%s/pg_replslot", restore->data), judge_going, survey, err) !=
            STATUS_OK) {
        return err->status;
    }
    /* PostgreSQL would not start with these data. */
    return survey->is_undo && most != 0 && survey->coming_count > most
               ? ERR(err, REFUSED,
                     "the previous data would have %" PRIu32 " replication slots, including the "
                     "blocked names. Raise max_replication_slots and restart, or drop the logical "
                     "slots that were created since the restore",
                     survey->coming_count)
               : STATUS_OK;
}

enum status blocked_slots_write(const struct restore *restore, struct err *err)
{
    struct survey *survey = calloc(1, sizeof *survey);
    enum status status;

    ASSERT(survey != NULL);
    survey->restore = restore;
    survey->is_undo = text_starts_with(restore->facts.in, RESTORE_BEFORE);
    status = take_survey(survey, err);
    for (uint32_t i = 0; status == STATUS_OK && i < survey->blocked.count; i++) {
        status = slot_dir_block(
            restore->recovery.dir, survey->blocked.items[i], survey->layout,
            survey->is_undo ? SLOT_BLOCK_LOST : SLOT_BLOCK_RESTORED, err);
    }
    if (status == STATUS_OK) {
        consumers_tell_blocked(&survey->blocked);
    }
    free(survey);
    return status;
}
