/*
 * What a change of primary would do to the slots of a primary that has stopped or died.
 *
 * The files tell it, and not the last round of slots_uv.c. A slot may have been made a moment ago,
 * and the daemon may be younger than the end of the server.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/sql/slot_plan.h"

struct stopped_slot {
    char name[PG_NAME_SIZE];
    struct slot_summary summary;
    enum slot_care care;
};

/* It is the `memory` of the job, and grows with each slot. */
struct stopped_slots {
    uint32_t count;
    struct stopped_slot items[];
};

static void add_slot(
    void *context, const char *name, const struct slot_summary *summary, enum slot_care care)
{
    struct stopped_slots **slots = context;
    const uint32_t at = (*slots)->count;
    struct stopped_slots *grown = realloc(*slots, sizeof *grown + (at + 1) * sizeof *grown->items);

    ASSERT(grown != NULL);
    text_copy_cut(grown->items[at].name, sizeof grown->items[at].name, name);
    grown->items[at].summary = *summary;
    grown->items[at].care = care;
    grown->count++;
    *slots = grown;
}

static enum status work_read(struct job *job, struct err *err)
{
    struct stopped_slots *slots = calloc(1, sizeof *slots);
    enum status status;

    ASSERT(slots != NULL);
    status = files_each_slot(&job->files, add_slot, &slots, err);
    job->memory = slots;
    return status;
}

void slots_stopped_read(struct local *local, job_next *next)
{
    job_submit(job_new(local, work_read, next));
}

/* A daemon that has just started does not know the members' slots yet. But with use_slots, a
 * physical slot of another name does not last unless ignore_slots names it. */
static bool may_be_of_member(const struct local *local, const char *name)
{
    return local->slots_known
               ? slots_find(local, name) != NULL || slot_is_of_slotless(&local->slots, name)
               : local->pg.use_slots && !slots_is_ignored(local, name, NULL, NULL);
}

uint64_t slots_stopped_users_lsn(const struct local *local, const struct job *job)
{
    const struct stopped_slots *slots = job->memory;
    uint64_t oldest_lsn = UINT64_MAX;

    for (uint32_t i = 0; i < slots->count; i++) {
        const struct stopped_slot *slot = &slots->items[i];
        const bool is_users = slot->summary.is_logical || slots_is_permanent(local, slot->name) ||
                              !may_be_of_member(local, slot->name);

        if (is_users && slot->summary.restart_lsn != 0 && slot->summary.restart_lsn < oldest_lsn) {
            oldest_lsn = slot->summary.restart_lsn;
        }
    }
    return oldest_lsn;
}

static bool is_uncopied(struct local *local, const struct stopped_slot *slot)
{
    const struct logical_slot *known = logical_find(local->logical, slot->name);

    if (slot->summary.restart_lsn == 0 || slot_is_builtin(slot->name) ||
        slot_is_of_one_table(slot->name) || (known != NULL && !known->is_ordinary) ||
        slot->care == SLOT_CARE_COPIED ||
        (slot->summary.has_failover && logical_must_look(local) &&
         logical_may_keep(local, slot->name, "", NULL))) {
        return false;
    }
    return slot->summary.is_logical ||
           !(slots_is_permanent(local, slot->name) || may_be_of_member(local, slot->name));
}

static void judge(struct local *local, const struct stopped_slots *slots)
{
    struct pg_facts *facts = &local->facts;

    facts->uncopied_slot[0] = '\0';
    facts->unmade_slots = (struct pg_unmade_slots){.names_crc = 0};
    logical_take_settings(local);
    for (uint32_t i = 0; i < local->logical->count; i++) {
        logical_set_unmade(local, &local->logical->slots[i], true);
    }
    for (uint32_t i = 0; i < slots->count; i++) {
        const struct stopped_slot *slot = &slots->items[i];
        const struct logical_slot *setting = logical_find(local->logical, slot->name);

        if (setting != NULL) {
            logical_set_unmade(local, setting, false);
        }
        if (facts->uncopied_slot[0] == '\0' && is_uncopied(local, slot)) {
            text_copy_cut(facts->uncopied_slot, sizeof facts->uncopied_slot, slot->name);
        }
    }
}

void slots_stopped_take(struct local *local, struct job *job)
{
    struct pg_facts *facts = &local->facts;

    free(local->logical->stopped);
    local->logical->stopped = NULL;
    if (job->status != STATUS_OK) {
        log_warning("could not read the replication slots: %s", job->err.text);
        text_copy_cut(facts->uncopied_slot, sizeof facts->uncopied_slot, "?");
        facts->unmade_slots = (struct pg_unmade_slots){.names_crc = 0};
        return;
    }
    local->logical->stopped = job->memory;
    job->memory = NULL;
    judge(local, local->logical->stopped);
}

void slots_stopped_judge(struct local *local)
{
    if (local->logical->stopped != NULL && watch_is_gone(local) && local->facts.was_primary) {
        judge(local, local->logical->stopped);
        local_flush(local);
    }
}

void slots_stopped_warn(const struct local *local)
{
    if (local->logical->stopped != NULL && local->facts.uncopied_slot[0] != '\0') {
        log_warning(
            "a rewind or clone removes the replication slot \"%s\", of which the new primary has "
            "no copy",
            local->facts.uncopied_slot);
    }
}
