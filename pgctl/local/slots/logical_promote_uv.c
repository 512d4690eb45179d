/*
 * Copies of logical slots, when a standby starts and when it becomes the primary; see logical_uv.c.
 */
#include "pgctl/local/slots/logical_promote_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/sql/slot_plan.h"
#include "pgctl/version.h"

#define POLL_MS 10

#define USUAL_SEGMENT_BYTES (UINT64_C(16) << 20)

/* --- A start of a standby. --- */

struct slot_copy *logical_take_copies(struct local *local, uint32_t *count)
{
    struct logical *logical = local->logical;
    struct slot_copy *copies = calloc(logical->count + 1, sizeof *copies);

    ASSERT(copies != NULL);
    *count = 0;
    for (uint32_t i = 0; i < logical->count; i++) {
        struct logical_slot *slot = &logical->slots[i];
        struct slot_copy *copy = &copies[*count];

        /* Another primary may not have the WAL to which it refers. */
        if (slot->file.state.size != 0 && logical->epoch == local->action.epoch) {
            text_copy_cut(copy->name, sizeof copy->name, slot->name);
            copy->state = slot->file.state;
            logical->loaded_ms = clock_boot_ms();
            (*count)++;
        } else if (logical_site_removes(local, slot)) {
            log_info(
                "removing the copy of the logical slot \"%s\", because PostgreSQL no longer "
                "advances it",
                slot->name);
            text_copy_cut(copies[(*count)++].name, sizeof copies->name, slot->name);
            slot->is_let_go = false;
        }
        logical_forget_files(slot);
        slot->mark = LOGICAL_MARK_UNKNOWN;
    }
    /* Nothing moves or drops this slot on a standby, and with hot_standby_feedback it would hold
     * back VACUUM on the primary. PostgreSQL makes it again after a promotion. */
    if (pg_has_conflict_slot(local->data_version)) {
        text_copy_cut(copies[(*count)++].name, sizeof copies->name, SLOT_OF_CONFLICTS);
    }
    return copies;
}

/* --- A promotion. --- */

/* The settings tell of the slots. A daemon that has just started has not looked at any yet. */
bool logical_may_be_passed(const struct local *local)
{
    if (logical_must_look(local) || local->facts.has_failover_slots ||
        local->logical->has_ignored || local->slots.failover_slots != 0) {
        return local->action.passed_lsn != 0;
    }
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        if (logical_is_kept(local, &local->dynamic.permanent.items[i])) {
            return local->action.passed_lsn != 0;
        }
    }
    return false;
}

/*
 * A logical subscriber may have got changes from the old primary that this server lacks. It asks us
 * only for what comes after them. So our first commits must not have positions that it has passed.
 * What it got in the last moments nobody may know: that is why some more is skipped.
 */
uint32_t promote_count_skipped(const struct local *local)
{
    const uint64_t segment_bytes =
        local->control.segment_bytes != 0 ? local->control.segment_bytes : USUAL_SEGMENT_BYTES;
    const uint64_t own_lsn = local->facts.position.lsn;
    const uint64_t passed_lsn = u64_max(own_lsn, local->action.passed_lsn) + segment_bytes / 4;
    /* The primary of a cluster that has just come to pgbaton only goes on. */
    const bool goes_on = local->record.marker_epoch == 0 && !local->awaits.holds_writes;

    return goes_on || !logical_may_be_passed(local)
               ? 0
               : (uint32_t)u64_min(
                     passed_lsn / segment_bytes - own_lsn / segment_bytes + 1, UINT32_MAX);
}

struct look_args {
    struct slot_copy *copies;
    uint32_t copy_count;
    struct pg_position end; /* Of the WAL, if a copy is from another site; otherwise 0. */
    struct wal_shape shape;
};

/*
 * Nobody here knows how far the subscribers of another site have read, so no skip of WAL is enough.
 * Only if that site's primary was shut down, and all its WAL is here, none of them is ahead. The
 * marks are on the disk before the promotion, so the next daemon blocks these slots too.
 */
static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);
    const bool has_all =
        args->end.lsn != 0 && files_end_in_shutdown(&job->files, args->end, args->shape);
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < args->copy_count; i++) {
        struct slot_copy *copy = &args->copies[i];

        copy->is_ready =
            copy->is_of_site ? has_all : !files_is_slot_unready(&job->files, copy->name);
        if (copy->is_of_site && status == STATUS_OK) {
            status = files_mark_slot(&job->files, copy->name, has_all, err);
        }
    }
    return status;
}

static void settle_next(struct local *local);

static void on_blocked(struct local *local, const struct sql_result *result)
{
    struct logical_slot *slot = &local->logical->slots[local->logical->at++];

    if (result->failure != SQL_FAILURE_NONE) {
        log_error("could not block the logical slot \"%s\": %s", slot->name, result->text);
    }
    slot->must_block = result->failure != SQL_FAILURE_NONE;
    settle_next(local);
}

/* One statement for each slot, so that one failure leaves no other slot open. A standby cannot drop
 * a copy that PostgreSQL has made, so that is left to the first round of the primary. */
static void settle_next(struct local *local)
{
    struct logical *logical = local->logical;
    local_step *next = logical->settled;
    char statement[LOGICAL_PLACE_BYTES];
    struct text sql;

    while (logical->at < logical->count && (!logical->slots[logical->at].must_block ||
                                            logical->slots[logical->at].here.is_synced)) {
        logical->at++;
    }
    if (logical->at == logical->count || !watch_is_up(local)) {
        logical->settled = NULL;
        next(local);
        return;
    }
    text_init(&sql, statement, sizeof statement);
    logical_add_place(logical->slots[logical->at].name, false, &sql);
    step_sql(local, local->watch, statement, LOCAL_QUERY_MS, on_blocked);
}

static bool has_row(const struct sql_result *result, const char *name, const char *type)
{
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (text_equal(sql_cell(result, row, 0), name)) {
            return text_equal(sql_cell(result, row, 1), type);
        }
    }
    return false;
}

/* A slot that the last primary did not have is not lost. It is made here, as it would have been
 * there. But a physical slot of its name may be all that tells of an earlier loss. */
static bool is_lost(
    const struct local *local, const struct sql_result *result, const struct logical_slot *slot)
{
    if (has_row(result, slot->name, "logical")) {
        return slot->mark == LOGICAL_MARK_UNREADY;
    }
    if (slot->is_found) {
        return slot->there.is_tracked || slot->here.is_tracked;
    }
    return has_row(result, slot->name, "physical") ||
           !logical_was_unmade(local->logical, &local->action.unmade_slots, slot);
}

static bool is_of_site(const struct local *local, const struct logical_slot *slot)
{
    return local->action.leaves_site && slot->here.is_synced && !slot->here.is_temporary;
}

/* The promotion has just asked for it. The facts may be a second old. */
static uint64_t replayed_lsn(const struct local *local)
{
    return u64_max(local->last_replayed, local->facts.replayed_lsn);
}

/* True if the last primary had blocked this name already. */
static bool was_blocked(const struct local *local, const struct logical_slot *slot)
{
    return slot->is_ordinary
               ? slot->there.care == SLOT_CARE_LOST || slot->here.care == SLOT_CARE_LOST
               : slot->there.kind == LOGICAL_KIND_PHYSICAL && !local->upstream.is_standby;
}

/* One event names all slots, because similar events are merged. */
static void record_losses(const struct local *local)
{
    char data[3 * (PG_NAME_SIZE + 4)] = "";
    struct text names;
    uint32_t named = 0;
    uint32_t count = 0;

    text_init(&names, data, sizeof data);
    for (uint32_t i = 0; i < local->logical->count; i++) {
        const struct logical_slot *slot = &local->logical->slots[i];

        if (!slot->must_block || was_blocked(local, slot)) {
            continue;
        }
        if (count++ == named && names.length + strlen(slot->name) < 2 * (size_t)PG_NAME_SIZE) {
            text_addf(&names, "%s\"%s\"", named++ == 0 ? "" : ", ", slot->name);
        }
    }
    if (count > named) {
        text_addf(&names, " and %u more", count - named);
    }
    if (count == 1) {
        act_record(ACT_SLOT_LOST, "the logical slot %s was lost, and its name is blocked", data);
    } else if (count > 1) {
        act_record(
            ACT_SLOT_LOST, "the logical slots %s were lost, and their names are blocked", data);
    }
}

static void on_found(struct local *local, const struct sql_result *result)
{
    struct logical *logical = local->logical;

    if (result->failure != SQL_FAILURE_NONE) {
        /* The promotion goes on. The first round of the primary blocks the copies that are not
         * ready, but it takes a missing slot for a new one. */
        log_error("could not maintain the logical slots: %s", result->text);
        logical->at = logical->count;
        settle_next(local);
        return;
    }
    for (uint32_t i = 0; i < logical->count; i++) {
        struct logical_slot *slot = &logical->slots[i];

        slot->must_block = is_lost(local, result, slot);
        if (slot->must_block && is_of_site(local, slot)) {
            char end[PG_LSN_TEXT_SIZE];

            pg_lsn_print(replayed_lsn(local), end);
            log_error(
                "the logical slot \"%s\" is blocked: the WAL from the other site ends at %s here, "
                "and a subscriber that has read further would skip the next commits; see \"A "
                "logical slot is lost\"",
                slot->name, end);
        } else if (slot->must_block) {
            log_error(
                "there is no ready copy of the logical slot \"%s\" here, or this server is missing "
                "too much WAL; a subscriber that used the slot is missing changes, so a physical "
                "slot blocks the name to keep that subscriber from continuing",
                slot->name);
        }
    }
    record_losses(local);
    logical->at = 0;
    settle_next(local);
}

static void settle(struct local *local, struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);
    const bool lacks_much = promote_count_skipped(local) > PROMOTE_SKIPPED_MAX;

    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    }
    for (uint32_t i = 0; i < args->copy_count; i++) {
        struct logical_slot *slot = logical_find(local->logical, args->copies[i].name);

        if (slot != NULL) {
            slot->mark =
                args->copies[i].is_ready && !lacks_much ? LOGICAL_MARK_READY : LOGICAL_MARK_UNREADY;
        }
    }
    step_sql(
        local, local->watch,
        "SELECT slot_name, slot_type FROM pg_catalog.pg_get_replication_slots() WHERE NOT "
        "temporary",
        LOCAL_QUERY_MS, on_found);
}

static void look_at_marks(struct local *local)
{
    struct logical *logical = local->logical;
    struct job *job;
    struct look_args *args;

    if (logical->count == 0) {
        logical->settled(local);
        return;
    }
    job = job_new(local, work_look, settle);
    args = job_args(job, sizeof *args);
    job->memory = args->copies = calloc(logical->count, sizeof *args->copies);
    ASSERT(args->copies != NULL);
    for (uint32_t i = 0; i < logical->count; i++) {
        text_copy_cut(args->copies[i].name, sizeof args->copies[i].name, logical->slots[i].name);
        args->copies[i].is_of_site = is_of_site(local, &logical->slots[i]);
        if (args->copies[i].is_of_site) {
            args->end = (struct pg_position){
                .timeline = local->facts.position.timeline, .lsn = replayed_lsn(local)};
        }
    }
    args->copy_count = logical->count;
    args->shape = archive_shape(local);
    job->may_fail = true;
    job_submit_action(job);
}

static void on_here(struct local *local, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_NONE) {
        logical_take_here(local, result);
    } else {
        log_error("could not list the logical slots: %s", result->text);
    }
    look_at_marks(local);
}

static void begin_settle(struct local *local)
{
    struct logical *logical = local->logical;
    char *question;

    if (logical->running && (logical->sql == NULL || logical->is_naming)) {
        step_poll(local, POLL_MS, begin_settle); /* Its statement is a short one. */
        return;
    }
    logical_hang_up(local);
    logical->running = false;
    logical_close_seeds(local);
    if (!logical_settle_claims(local)) {
        step_poll(local, POLL_MS, begin_settle);
        return;
    }
    logical_take_settings(local);
    logical->has_looked = logical->has_looked && !local->action.leaves_site;
    if (!logical_must_look(local)) {
        look_at_marks(local);
        return;
    }
    question = logical_question_here(local);
    step_sql(local, local->watch, question, LOCAL_QUERY_MS, on_here);
    free(question);
}

void logical_settle(struct local *local, local_step *next)
{
    /* The data of a cluster that has just come to pgbaton has all slots that there are. */
    if (local->record.marker_epoch == 0 && !local->action.leaves_site) {
        next(local);
        return;
    }
    local->logical->settled = next;
    begin_settle(local);
}
