/*
 * Ordinary logical slots: the settings do not name them, and they lack `failover`.
 *
 * They join the list of logical_uv.c like slots with `failover`, on every version of PostgreSQL.
 * pgctl/slot_care.h decides whether they can be copied. This file gives it what the
 * primary sees, and writes its word beside the slot.
 *
 * A standby holds the name of each such slot with a physical slot, even if it gets no copy. So a
 * promotion knows which names to block, also after a restart of the daemon. The word also tells a
 * copy from a slot that a user has created on the standby, which the daemon must never advance.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/tree.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/slot_places.h"
#include "pgctl/version.h"

#define PROBE_EVERY_MS 900 /* With each status query of a calm server. */

/* --- What the user has written. --- */

const struct node *logical_find_parameter(const struct local *local, const char *name)
{
    const struct node *const places[] = {
        local->pg.parameters_replica, local->pg.parameters, local->conf_files->dynamic_parameters};

    for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
        const struct node *value = places[i] == NULL ? NULL : tree_child_nocase(places[i], name);

        if (value != NULL && node_text(value) != NULL) {
            return value;
        }
    }
    return NULL;
}

bool logical_refuses_feedback(const struct local *local)
{
    const struct node *value = logical_find_parameter(local, "hot_standby_feedback");
    bool is_on = true;

    return local->logical->files_refuse_feedback ||
           (value != NULL &&
            node_bool(&(struct node){.kind = NODE_STRING, .text = node_text(value)}, &is_on) &&
            !is_on);
}

/* --- The notes beside a slot. --- */

struct note_args {
    char name[PG_NAME_SIZE];
    char word[SLOT_CARE_WORD_SIZE];
    bool lacks_flag;
};

static enum status work_notes(struct job *job, struct err *err)
{
    const struct note_args *args = job_args(job, sizeof *args);

    return files_note_slot(&job->files, args->name, args->word, args->lacks_flag, err);
}

/* The status omits the slots of the settings, and those that are newer than a switchover. */
static void tell_standbys(struct local *local)
{
    uint8_t message[SLOT_PLACES_HEADER_BYTES];

    put_u32(message, SLOT_PLACES_NEWS);
    for (uint32_t i = 0; i < local->slots.count; i++) {
        if (local->slots.items[i].node != 0) {
            local->events->send(local->owner, local->slots.items[i].node, message, sizeof message);
        }
    }
}

static void after_notes(struct local *local, struct job *job)
{
    const struct note_args *args = job_args(job, sizeof *args);
    struct logical_slot *slot = logical_find(local->logical, args->name);

    if (job->status == STATUS_OK) {
        local->logical->is_asked = true; /* The status tells only what the others can read. */
        watch_soon(local);
    } else if (slot != NULL && !slot->notes_have_failed) {
        log_warning("%s", job->err.text);
    }
    if (slot == NULL) {
        return;
    }
    slot->notes_have_failed = job->status != STATUS_OK;
    slot->pending_notes -= slot->pending_notes > 0;
    slot->noted_round = local->logical->round;
    if (local->facts.writable) {
        tell_standbys(local);
    }
}

void logical_write_notes(
    struct local *local, struct logical_slot *slot, const char *word, bool lacks_flag)
{
    struct job *job = job_new(local, work_notes, after_notes);
    struct note_args *args = job_args(job, sizeof *args);

    text_copy_cut(args->name, sizeof args->name, slot->name);
    text_copy_cut(args->word, sizeof args->word, word);
    args->lacks_flag = lacks_flag;
    slot->pending_notes++;
    job_submit(job);
}

/* A slot of the settings has a word too, so that it keeps its copies if it leaves the settings. */
static const char *word_of_setting(const struct logical_slot *slot)
{
    return slot->here.kind == LOGICAL_KIND_LOGICAL ? slot_care_word(SLOT_CARE_COPIED) : "";
}

void logical_mirror_notes(struct local *local, struct logical_slot *slot)
{
    const struct logical_side *here = &slot->here;
    const struct logical_side *there = &slot->there;
    const bool has_flag = here->has_failover && !here->lacks_flag;
    const bool lacks_flag = here->kind == LOGICAL_KIND_LOGICAL && there->has_failover && !has_flag;
    const char *word = there->word[0] != '\0' ? there->word : slot_care_word(there->care);

    if (here->kind == LOGICAL_KIND_NONE || logical_is_foreign(slot) ||
        !(slot->is_found ? there->is_tracked : there->kind == LOGICAL_KIND_LOGICAL)) {
        return;
    }
    /* A physical slot may have no word. Without its notes, a copy would pass for a user's slot. */
    if (here->kind == LOGICAL_KIND_LOGICAL && there->kind != LOGICAL_KIND_LOGICAL &&
        (word[0] == '\0' || here->has_failover)) {
        return;
    }
    if (there->has_failover) {
        word = "";
    } else if (!slot->is_found) {
        word = word_of_setting(slot);
    }
    if (!text_equal(here->word, word) || here->lacks_flag != lacks_flag) {
        logical_write_notes(local, slot, word, lacks_flag);
    }
}

bool logical_is_foreign(const struct logical_slot *slot)
{
    const struct logical_side *here = &slot->here;

    return slot->is_found && !here->is_tracked &&
           (here->is_blocked ||
            (here->kind == LOGICAL_KIND_LOGICAL && !here->is_synced && slot->pending_notes == 0));
}

/* --- The primary decides. --- */

static enum slot_care judge(struct local *local, struct logical_slot *slot)
{
    const struct logical_side *here = &slot->here;
    /* This round may have read the file before the last decision was in it. */
    const bool is_stale = slot->pending_notes != 0 || slot->noted_round == local->logical->round ||
                          slot->notes_have_failed;

    if (!slot->is_ordinary || here->kind == LOGICAL_KIND_NONE) {
        return SLOT_CARE_NONE;
    }
    if (here->kind == LOGICAL_KIND_PHYSICAL || here->is_unready) {
        return SLOT_CARE_LOST;
    }
    if (!here->may_keep) {
        return SLOT_CARE_NONE;
    }
    return slot_care_judge(
        &slot->first_ms, &(struct slot_sight){
                             .written = is_stale ? slot->care : here->care,
                             .now_ms = clock_boot_ms(),
                             .is_lost = here->is_lost,
                             .refuses_feedback = logical_refuses_feedback(local),
                             .needs_restart = !pg_decodes_on_standby(local->data_version),
                             .is_change_seen = local->logical->is_change_seen,
                         });
}

static void log_change(const struct logical_slot *slot, enum slot_care care)
{
    const char *why = slot_care_why_left_out(care);

    if (why != NULL && care != SLOT_CARE_LOST) {
        log_warning("the logical slot \"%s\" is not copied, because %s", slot->name, why);
    } else if (care == SLOT_CARE_COPIED && slot->here.care != SLOT_CARE_COPIED) {
        log_info("the logical slot \"%s\" is now copied to the replicas", slot->name);
    }
}

static void keep_word(struct local *local, struct logical_slot *slot)
{
    const char *word = slot->is_found ? slot_care_word(slot->care) : word_of_setting(slot);

    if (slot->here.kind != LOGICAL_KIND_NONE && !slot->here.has_failover &&
        (slot->is_ordinary || !slot->is_found) && !text_equal(slot->here.word, word)) {
        logical_write_notes(local, slot, word, false);
    }
}

void logical_judge_ordinary(struct local *local)
{
    struct logical *logical = local->logical;
    uint32_t room = slots_room_for_logical(local);
    enum slot_care *cares;

    if (!local->slots_known) {
        return;
    }
    cares = calloc(logical->count + 1, sizeof *cares);
    ASSERT(cares != NULL);
    for (uint32_t i = 0; i < logical->count; i++) {
        cares[i] = judge(local, &logical->slots[i]);
        room -= room > 0 && !logical->slots[i].is_ordinary ? 1 : 0;
    }
    slot_care_fit(cares, logical->count, room);
    for (uint32_t i = 0; i < logical->count; i++) {
        struct logical_slot *slot = &logical->slots[i];

        if (cares[i] != slot->care) {
            if (local->slots.count != 0) {
                log_change(slot, cares[i]);
            }
            slot->care = cares[i];
            local->slots_ms = 0; /* slots_uv.c names the slots that a failover would lose. */
        }
        keep_word(local, slot);
    }
    free(cares);
    logical->is_change_seen = logical->change_ms != 0 && logical->change_ms <= logical->began_ms;
}

/* --- A new slot is noticed within a second. --- */

static void on_probe(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct logical_probe *probe = &local->logical->probe;
    uint32_t sum = 0;

    probe->is_running = false;
    if (result->failure != SQL_FAILURE_NONE) {
        return; /* slots_uv.c finds the slot too, and logs why the server does not answer. */
    }
    for (uint32_t row = 0; row < result->row_count; row++) {
        const char *slot = sql_cell(result, row, 0);

        sum += crc32c(0, slot, strlen(slot));
    }
    if (sum != probe->sum) {
        probe->sum = sum;
        local->logical->is_asked = true;
        logical_tend(local);
    }
}

/* No replica can block a name of which it has not heard. The creation of a slot writes WAL, so an
 * idle server is not asked. */
void logical_probe(struct local *local)
{
    struct logical_probe *probe = &local->logical->probe;
    const uint64_t now_ms = clock_boot_ms();

    if (probe->is_running || !local->facts.writable || local->slots.count == 0 ||
        !logical_keeps_found(local) || local->facts.position.lsn == probe->lsn ||
        time_since(now_ms, probe->asked_ms) < PROBE_EVERY_MS) {
        return;
    }
    probe->lsn = local->facts.position.lsn;
    probe->asked_ms = now_ms;
    probe->is_running = watch_ask(
        local,
        "SELECT slot_name"
        " FROM pg_catalog.pg_get_replication_slots() WHERE " LOGICAL_IS_FINISHED,
        on_probe);
}
