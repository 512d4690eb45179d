/*
 * Logical slots that the settings do not name: those with `failover` (PostgreSQL 17 and later), and
 * the ordinary ones of logical_ordinary_uv.c.
 *
 * They join the list of logical_uv.c when a round finds them. From then on they are copied, judged
 * and blocked like those of the settings. Three things differ:
 *
 * - Their owners make and drop them. So a copy goes when the slot is gone from the primary.
 * - No setting remembers their names. So a physical slot that stands for one has the file of a copy
 *   that is not ready, and is found by that.
 * - With sync_replication_slots PostgreSQL copies those with `failover`, and the daemon judges. It
 *   cannot do so on a standby that follows another standby, so there the daemon does.
 *
 * The daemon does not turn that parameter on. Its worker needs a line in pg_hba.conf and
 * hot_standby_feedback in clusters without any such slot, and a promotion waits for its end.
 *
 * A standby asks its upstream only if one of them has such slots, which the primary tells in its
 * status. So a cluster without them pays nothing.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/tree.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/sql/slot_plan.h"
#include "pgctl/version.h"

bool logical_keeps_found(const struct local *local)
{
    const struct node *level = logical_find_parameter(local, "wal_level");

    return local->pg.use_slots &&
           (pg_has_synced_slots(local->data_version) || local->control.is_logical ||
            (level != NULL && text_equal_nocase(node_text(level), "logical")));
}

bool logical_must_look(const struct local *local)
{
    return logical_keeps_found(local) && !local->logical->has_looked;
}

/* On the other nodes, the name of a member belongs to the physical slot of that member. */
bool logical_may_keep(
    const struct local *local, const char *name, const char *plugin, const char *database)
{
    return logical_keeps_found(local) && slots_find(local, name) == NULL &&
           !slot_is_of_slotless(&local->slots, name) && !slots_is_permanent(local, name) &&
           !slots_is_ignored(local, name, plugin, database);
}

struct logical_slot *logical_add_found(struct logical *logical, const char *name)
{
    struct logical_slot *slots = realloc(logical->slots, (logical->count + 1) * sizeof *slots);
    struct logical_slot *slot;

    ASSERT(slots != NULL);
    logical->slots = slots;
    slot = &slots[logical->count++];
    *slot = (struct logical_slot){.is_found = true};
    text_copy_cut(slot->name, sizeof slot->name, name);
    return slot;
}

/* What a standby knows of its upstream's slots is for its promotion, and ends with that. */
static bool is_there_still(const struct local *local, const struct logical_slot *slot)
{
    return slot->here.is_tracked || slot->here.kind == LOGICAL_KIND_PHYSICAL ||
           (local->facts.writable ? slot->must_block : slot->there.is_tracked);
}

/* It changes with the word of an ordinary slot, so that the standbys look at once. They hold no
 * name for which there is no room, so one that follows a standby would never hear of that slot. A
 * late slot must not make them unfit for the switchover that waits. */
static uint32_t hash_slot(const char *name, const struct logical_side *original)
{
    const char *word = original->care == SLOT_CARE_NONE ? "" : original->word;

    return original->care == SLOT_CARE_NO_ROOM || original->care == SLOT_CARE_LATE
               ? 0
               : crc32c(crc32c(0, name, strlen(name)), word, strlen(word));
}

/* A standby first has to look at a slot of its own, which tells whether the files refuse it. */
static bool needs_feedback(const struct local *local, const struct logical_slot *slot)
{
    const bool has_copy = local->facts.in_recovery && logical_is_alive(&slot->here) &&
                          (slot->here.is_tracked || !slot->is_found);

    if (slot->is_ordinary && logical_refuses_feedback(local)) {
        return false;
    }
    if (local->facts.in_recovery && local->slots.needs_no_copies) {
        return has_copy;
    }
    return slot->is_ordinary ? slot_care_is_copied(slot->here.care) || has_copy : slot->is_found;
}

void logical_judge_feedback(struct local *local)
{
    bool is_needed = local->slots.needs_feedback && !local->slots.needs_no_copies &&
                     !logical_refuses_feedback(local);

    for (uint32_t i = 0; i < local->logical->count; i++) {
        is_needed = is_needed || needs_feedback(local, &local->logical->slots[i]);
    }
    local->facts.slots_need_feedback = is_needed;
}

void logical_sum_up_found(struct local *local)
{
    struct logical *logical = local->logical;
    uint32_t count = 0;
    uint32_t sum = 0;

    for (uint32_t i = 0; i < logical->count; i++) {
        struct logical_slot *slot = &logical->slots[i];
        const struct logical_side *original = local->facts.writable ? &slot->here : &slot->there;

        if (slot->is_found && original->is_tracked) {
            sum += hash_slot(slot->name, original);
            slot->is_ordinary = original->care != SLOT_CARE_NONE;
        } else if (slot->is_found && slot->here.is_tracked) {
            slot->is_ordinary = slot->here.care != SLOT_CARE_NONE;
        }
        if (!slot->is_found || is_there_still(local, slot)) {
            logical->slots[count++] = *slot;
        }
    }
    logical->count = count;
    local->facts.has_failover_slots = count > 0 && logical->slots[count - 1].is_found;
    local->facts.failover_slots = sum;
    logical_judge_feedback(local);
}

bool logical_lacks_news(const struct local *local)
{
    return local->slots.failover_slots != 0 &&
           local->slots.failover_slots != local->facts.failover_slots;
}

bool logical_is_postgres_job(const struct local *local, const struct logical_slot *slot)
{
    return slot->here.is_synced || (slot->is_found && !slot->is_ordinary &&
                                    local->logical->postgres_copies && !local->upstream.is_standby);
}

/*
 * A slot that this primary had a moment ago was dropped by its owner. One that it may never have
 * had may be lost, and then this copy is the only way back. But it may also have been dropped while
 * this standby was away, so the copy is not kept for ever.
 */
static bool is_orphan_over(const struct local *local, const struct logical_slot *slot)
{
    const bool was_dropped = slot->seen_epoch == local->upstream.epoch &&
                             (!local->upstream.is_standby || !logical_lacks_news(local));

    return was_dropped || !logical_is_alive(&slot->here) ||
           slot->there.kind == LOGICAL_KIND_LOGICAL ||
           time_since(clock_boot_ms(), slot->orphan_ms) >=
               (uint64_t)local->dynamic.member_slots_ttl_ms;
}

bool logical_is_let_go(struct local *local, struct logical_slot *slot)
{
    const bool was_let_go = slot->is_let_go;

    if (slot->there.is_tracked) {
        slot->seen_epoch = local->upstream.epoch;
    }
    if (!slot->is_found) {
        return false;
    }
    if (slot->there.is_tracked) {
        slot->orphan_ms = 0;
        /* PostgreSQL copies no slot at all while one of these names is taken. */
        slot->is_let_go = logical_is_postgres_job(local, slot) && logical_is_alive(&slot->there) &&
                          slot->here.kind != LOGICAL_KIND_NONE && !slot->here.is_synced;
        slot->is_let_go =
            slot->is_let_go || logical_is_foreign(slot) || slot->there.care == SLOT_CARE_NO_ROOM;
    } else {
        slot->orphan_ms = slot->orphan_ms == 0 ? clock_boot_ms() : slot->orphan_ms;
        slot->is_let_go = !slot->here.is_synced && is_orphan_over(local, slot);
    }
    if (slot->is_let_go && !was_let_go) {
        local->slots_ms = 0; /* slots_uv.c drops it. */
    }
    return slot->is_let_go;
}

void logical_explain_found(
    const struct local *local, const struct logical_slot *slot, struct findings *found)
{
    if (slot->here.is_synced && !slot->here.is_temporary && local->upstream.is_standby) {
        findings_add(found, FINDING_SLOT_COPY_BEHIND_REPLICA, slot->name);
    } else if (
        slot->here.is_synced && !slot->here.is_temporary && !local->logical->postgres_copies) {
        findings_add(
            found, FINDING_SLOT_COPY_STANDS, slot->name,
            "enable sync_replication_slots, or run reinit");
    } else if (slot->orphan_ms != 0 && !slot->is_let_go && !slot->here.is_synced) {
        findings_add(found, FINDING_SLOT_ONLY_ON_REPLICA, slot->name);
    }
}
