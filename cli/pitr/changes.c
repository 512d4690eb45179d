#include "cli/pitr/changes.h"

static uint64_t rows_of(const struct change *change)
{
    return change->deleted + change->updated;
}

void changes_add_other(struct change *change, struct change_other other)
{
    for (uint32_t i = 0; i < change->other_count; i++) {
        if (change->others[i].file == other.file) {
            change->others[i].deleted += other.deleted;
            change->others[i].updated += other.updated;
            return;
        }
    }
    if (change->other_count == CHANGES_OTHERS_MAX) {
        change->lacks_others = true;
        return;
    }
    change->others[change->other_count++] = other;
}

void changes_add(struct changes *changes, struct change change)
{
    uint32_t at = changes->count;

    if (changes->deleted == 0 && change.deleted != 0) {
        changes->first_delete = change;
    }
    if (changes->updated == 0 && change.updated != 0) {
        changes->first_update = change;
    }
    changes->deleted += change.deleted;
    changes->updated += change.updated;
    changes->seen_count++;
    if (changes->count < CHANGES_KEPT) {
        changes->count++;
    }
    for (; at > 0 && rows_of(&changes->largest[at - 1]) < rows_of(&change); at--) {
        if (at < CHANGES_KEPT) {
            changes->largest[at] = changes->largest[at - 1];
        }
    }
    if (at < CHANGES_KEPT) {
        changes->largest[at] = change;
    }
}
