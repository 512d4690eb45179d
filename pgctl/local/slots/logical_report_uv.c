/*
 * What a round of logical_uv.c has found: the findings, and the facts by which ha/ ranks this
 * standby and restarts it.
 */
#include <string.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"

/* A replica for reports always has a long transaction, and would never get its copies. */
#define WORK_MOST_MS 3600000

static void add_risked(struct pg_slot_names *names, const char *name)
{
    const size_t length = strlen(names->first);

    if (length + 1 + strlen(name) < sizeof names->first) {
        text_print(
            &names->first[length], sizeof names->first - length, "%s%s", length == 0 ? "" : ",",
            name);
    }
    names->count++;
}

/* --- A primary. --- */

/* Somebody has made the slot by hand, or changed the settings after it was made. */
static bool is_as_set(const struct logical_slot *slot)
{
    const size_t length = strlen(slot->plugin);

    return slot->is_found || slot->here.database[0] == '\0' ||
           (text_equal(slot->here.database, slot->database) &&
            text_starts_with(slot->here.identity, slot->plugin) &&
            slot->here.identity[length] == ' ');
}

static void explain_primary(const struct logical_slot *slot, struct findings *found)
{
    if (slot->why[0] != '\0') {
        findings_add(found, FINDING_SLOT_NOT_MADE, slot->name, slot->why);
    } else if (slot->here.kind == LOGICAL_KIND_PHYSICAL) {
        findings_add(found, FINDING_SLOT_LOST_IN_FAILOVER, slot->name);
    } else if (slot->here.is_lost) {
        findings_add(found, FINDING_SLOT_LOST_WAL, slot->name);
    } else if (slot->was_passed) {
        findings_add(found, FINDING_SUBSCRIBER_AHEAD, slot->name);
    } else if (!is_as_set(slot)) {
        findings_add(found, FINDING_SLOT_DIFFERS, slot->name);
    }
}

static void report_primary(struct local *local, struct findings *found)
{
    struct logical *logical = local->logical;

    *found = logical->wait.found;
    for (uint32_t i = 0; i < logical->count; i++) {
        const struct logical_slot *slot = &logical->slots[i];

        explain_primary(slot, found);
        if (slot->is_ordinary && slot->care != SLOT_CARE_NONE && slot->care != SLOT_CARE_LOST) {
            local->facts.slots_consumed = true;
            if (!slot_care_is_copied(slot->care)) {
                add_risked(&local->facts.risked_slots, slot->name);
            }
        }
        if (!slot->is_found && slot->here.kind == LOGICAL_KIND_NONE &&
            logical_awaits_seeds(local, slot)) {
            logical->is_calm = false;
        }
    }
}

/* --- A standby. --- */

static bool is_lacking(const struct local *local, const struct logical_slot *slot)
{
    if (local->slots.needs_no_copies || logical_is_ready(slot)) {
        return false;
    }
    return slot->is_ordinary
               ? slot_care_is_copied(slot->there.care)
               : (!slot->is_found || slot->there.is_tracked) &&
                     (logical_is_alive(&slot->there) || logical_is_awaited(local, slot));
}

static bool is_late(const struct logical_slot *slot)
{
    return slot->is_ordinary && slot->there.care == SLOT_CARE_LATE;
}

/* Any start loads all files that there are. This says whether one of them is worth a restart. */
static bool needs_restart(const struct local *local, const struct logical_slot *slot)
{
    return slot->file.state.size != 0 &&
           slot_care_is_worth_restart(&(struct slot_restart){
               .care = slot->is_ordinary ? slot->there.care : SLOT_CARE_NONE,
               .has_seed = logical_uses_seed(local, slot),
               .is_active = slot->there.is_active,
               .now_ms = clock_boot_ms(),
               .change_ms = local->logical->change_ms,
               .loaded_ms = local->logical->loaded_ms,
           });
}

/* As long as it is not known which slots there are, none can be relied on. */
static bool explain_trouble(const struct local *local, struct findings *found)
{
    const struct logical *logical = local->logical;

    if (logical->trouble_ms == 0 || logical->stays_ready) {
        return false;
    }
    if (time_since(clock_boot_ms(), logical->trouble_ms) >= LOGICAL_PATIENT_MS) {
        findings_add(
            found, FINDING_SLOTS_UNTOLD, local->upstream.name,
            watch_words_of_server(logical->trouble));
    }
    return true;
}

static void explain_lack(struct local *local, struct logical_slot *slot, struct findings *found)
{
    add_risked(&local->facts.risked_slots, slot->name);
    if (time_since(clock_boot_ms(), slot->unready_ms) < LOGICAL_PATIENT_MS) {
        local->logical->is_calm = false;
    } else if (slot->why[0] != '\0' && !needs_restart(local, slot)) {
        /* Without a reason of its own, the upstream has not answered: see explain_trouble(). */
        findings_add(found, FINDING_SLOT_COPY_FAILS, slot->name, slot->why);
    }
}

/* Returns true if the copies need a restart. */
static bool report_standby(struct local *local, struct findings *found)
{
    struct logical *logical = local->logical;
    struct pg_facts *facts = &local->facts;
    bool lacks_awaited = !local->slots.needs_no_copies &&
                         (explain_trouble(local, found) || logical_lacks_news(local));
    bool restarts = false;

    logical->is_calm = !lacks_awaited && logical->change_ms == 0;
    for (uint32_t i = 0; i < logical->count; i++) {
        struct logical_slot *slot = &logical->slots[i];

        time_watch(&slot->unready_ms, is_lacking(local, slot), clock_boot_ms());
        if (slot->unready_ms != 0) {
            explain_lack(local, slot, found);
            lacks_awaited = lacks_awaited || !is_late(slot);
        } else {
            logical_explain_found(local, slot, found);
        }
        restarts = restarts || needs_restart(local, slot);
    }
    facts->slots_unready = lacks_awaited || facts->risked_slots.count != 0;
    facts->slots_late = facts->slots_unready && !lacks_awaited;
    facts->slots_ready = logical->count > 0 && !facts->slots_unready;
    return restarts;
}

static bool report_site(const struct local *local, struct findings *found)
{
    bool restarts = false;

    for (uint32_t i = 0; i < local->logical->count; i++) {
        restarts = logical_site_explain(local, &local->logical->slots[i], found) || restarts;
    }
    return restarts;
}

void logical_report(struct local *local)
{
    struct logical *logical = local->logical;
    struct pg_facts *facts = &local->facts;
    const bool is_site = logical_is_in_standby_cluster(local);
    struct findings found = {0};
    bool restarts = false;

    facts->slots_consumed = facts->slots_unready = facts->slots_late = facts->slots_ready = false;
    facts->risked_slots = (struct pg_slot_names){.count = 0};
    logical->is_calm = true;
    if (facts->in_recovery) {
        restarts = is_site ? report_site(local, &found) : report_standby(local, &found);
    } else {
        report_primary(local, &found);
    }
    time_watch(&logical->wanted_ms, restarts, clock_boot_ms());
    /* One restart should bring all copies, and more of them may be a round behind. */
    facts->slots_wait = restarts && !logical->has_placed;
    if (restarts && logical->working_pid != 0 &&
        time_since(clock_boot_ms(), logical->wanted_ms) < WORK_MOST_MS) {
        facts->slots_wait = false;
        findings_add(
            &found, is_site ? FINDING_SLOT_REMOVAL_WAITS : FINDING_SLOT_RESTART_WAITS,
            finding_number(logical->working_pid), local->conf->name);
    }
    logical->is_calm = logical->is_calm && !facts->slots_wait;
    (void)problem_tell(local, TOPIC_SLOTS, &found);
    local_flush(local);
}
