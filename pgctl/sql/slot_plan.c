#include "pgctl/sql/slot_plan.h"

#include <string.h>

#include "base/number.h"
#include "base/time.h"

bool slot_is_builtin(const char *name)
{
    return text_equal(name, SLOT_OF_CONFLICTS); /* On a subscriber, from version 19 on. */
}

bool slot_is_of_one_table(const char *name)
{
    const size_t digits = text_starts_with(name, "pg_") ? strspn(&name[3], "0123456789") : 0;

    return digits > 0 && text_starts_with(&name[3 + digits], "_sync_");
}

bool slot_is_of_slotless(const struct pg_slots *slots, const char *name)
{
    for (uint32_t i = 0; i < slots->slotless_count; i++) {
        if (text_equal(slots->slotless[i], name)) {
            return true;
        }
    }
    return false;
}

struct slot_found *slot_plan_find(const struct slot_scene *scene, const char *name)
{
    for (uint32_t i = 0; i < scene->found_count; i++) {
        if (text_equal(scene->found[i].name, name)) {
            return &scene->found[i];
        }
    }
    return NULL;
}

static const struct slot_wish *find_wish(const struct slot_scene *scene, const char *name)
{
    for (uint32_t i = 0; i < scene->wish_count; i++) {
        if (text_equal(scene->wishes[i].name, name)) {
            return &scene->wishes[i];
        }
    }
    return NULL;
}

/* The reader of a slot that is seen for the first time may be about to connect. But the readers of
 * the primary's logical slots do not come back to a standby, so such a slot is new only if the
 * server was a standby at the look before. */
static uint64_t last_use(
    const struct slot_scene *scene, const struct slot_found *slot, const struct slot_found *known,
    bool was_standby)
{
    if (slot->was_ours || (slot->is_logical && !scene->in_recovery)) {
        return 0;
    }
    if (slot->is_active || (known == NULL && (!slot->is_logical || was_standby))) {
        return scene->now_ms;
    }
    return known != NULL ? known->used_ms : 0;
}

static bool makes(const struct slot_plan *plan, const char *name)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].verb == SLOT_MAKE && text_equal(plan->steps[i].name, name)) {
            return true;
        }
    }
    return false;
}

void slot_plan_remember(
    struct slot_scene *scene, const struct slot_scene *before, const struct slot_plan *planned)
{
    for (uint32_t i = 0; i < scene->found_count; i++) {
        struct slot_found *slot = &scene->found[i];
        const struct slot_found *known = before == NULL ? NULL : slot_plan_find(before, slot->name);

        slot->was_ours = slot->was_ours || find_wish(scene, slot->name) != NULL ||
                         (known != NULL && known->was_ours) || makes(planned, slot->name);
        slot->used_ms = last_use(scene, slot, known, before != NULL && before->in_recovery);
        slot->has_failed = known != NULL && known->has_failed;
    }
}

static bool awaits_reader(const struct slot_scene *scene, const struct slot_found *slot)
{
    return slot->used_ms != 0 && !slot->is_lost &&
           time_since(scene->now_ms, slot->used_ms) < scene->patience_ms;
}

/* NULL: the slot stays. */
static const char *why_drop(const struct slot_scene *scene, const struct slot_found *slot)
{
    const struct slot_wish *wish = find_wish(scene, slot->name);

    if (scene->is_paused || slot->is_active || slot->is_spared || slot_is_builtin(slot->name) ||
        slot->is_blocked || awaits_reader(scene, slot)) {
        return NULL;
    }
    if (slot->is_let_go && scene->in_recovery && scene->follows) {
        return "its logical slot on the primary is gone, or is no longer copied by the daemon";
    }
    if (slot->is_logical) {
        const bool is_users = slot->is_unmarked && !slot->was_ours;

        return scene->in_recovery && scene->follows && !is_users
                   ? "it is logical, and would only retain WAL on a replica. To keep such a slot, "
                     "list it in ignore_slots"
                   : NULL;
    }
    if (wish == NULL) {
        return scene->use_slots ? "no member needs it, it is not in `slots`, and it has no "
                                  "consumer. To keep such a slot, list it in ignore_slots"
                                : NULL;
    }
    if (!wish->is_kept) {
        return "its member has been absent for member_slots_ttl, or the settings keep no such slot "
               "here";
    }
    if (slot->is_lost) {
        return "it has lost its WAL";
    }
    return slot->has_xmin && wish->is_elsewhere
               ? "its consumer now streams from another server. This is routine, and keeps the "
                 "slot from holding back VACUUM"
               : NULL;
}

static void add_step(struct slot_plan *plan, const char *name, struct slot_step step)
{
    text_copy_cut(step.name, sizeof step.name, name);
    plan->steps[plan->count++] = step;
}

/* Never past what is here, and never back, which PostgreSQL refuses. */
static void add_move(
    const struct slot_scene *scene, const struct slot_wish *wish, const struct slot_found *slot,
    struct slot_plan *plan)
{
    const uint64_t lsn = u64_min(wish->lsn, scene->end_lsn);

    if (!slot->is_logical && !slot->is_active && !slot->is_lost && !slot->has_xmin &&
        slot->restart_lsn != 0 && slot->restart_lsn < lsn) {
        add_step(plan, wish->name, (struct slot_step){.verb = SLOT_MOVE, .lsn = lsn});
    }
}

void slot_plan_make(const struct slot_scene *scene, struct slot_plan *plan)
{
    plan->count = 0;
    for (uint32_t i = 0; i < scene->found_count; i++) {
        const char *why = why_drop(scene, &scene->found[i]);

        if (why != NULL) {
            add_step(plan, scene->found[i].name, (struct slot_step){.verb = SLOT_DROP, .why = why});
        }
    }
    plan->needed = scene->found_count - plan->count;
    for (uint32_t i = 0; i < scene->wish_count; i++) {
        const struct slot_wish *wish = &scene->wishes[i];
        const struct slot_found *slot = slot_plan_find(scene, wish->name);

        if (slot != NULL && why_drop(scene, slot) == NULL) {
            add_move(scene, wish, slot, plan);
        } else if (wish->is_made) {
            plan->needed++;
            if (plan->needed <= scene->most) {
                add_step(plan, wish->name, (struct slot_step){.verb = SLOT_MAKE});
            }
        }
    }
}
