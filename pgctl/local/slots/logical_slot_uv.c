/*
 * One logical slot of a round, on the primary or on a standby; see logical_uv.c.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/version.h"

#define RESTART "`" CTL_NAME " restart` of this replica"

static const char waits_for_restart[] =
    "it is waiting for a restart of this replica, which is automatic when the slot is a minute "
    "old, at most every ten minutes; to copy it now, run " RESTART;
static const char waits_for_consumer[] =
    "it is copied when its consumer next advances; to copy it now, run " RESTART;
static const char waits_for_reader[] =
    "this replica is missing the old WAL that the slot needs, until its subscriber advances; run "
    "that consumer, or drop the slot if it is unused";
static const char waits_for_upstream[] = "the replica from which this one streams has no copy yet";
static const char waits_for_feedback[] =
    "the primary is not aware of the copy yet; check hot_standby_feedback";

static const char waits_for_postgres[] =
    "PostgreSQL has not copied it; see its log, or set sync_replication_slots: off";

static const char lacks_feedback[] = "hot_standby_feedback is set to off on this replica";
static const char name_is_taken[] = "this replica has another slot with that name; drop that one";

static const char lacks_space[] =
    "this replica dropped its copy to keep its disk from filling, and makes a new one after the "
    "consumer advances";

const char logical_lacks_room[] =
    "all replication slots are in use: raise max_replication_slots and restart";

/* A physical slot that waits for its copy is advanced when it keeps this much WAL in vain. */
#define SPARE_BYTES (UINT64_C(64) << 20)

/* The name under which a blocked slot is kept. A name has at most 63 bytes. */
#define KEPT_NAME "%.58s_kept"

struct logical_slot *logical_current(struct local *local)
{
    return &local->logical->slots[local->logical->at];
}

void logical_note_failure(struct local *local, const char *why)
{
    struct logical_slot *slot = logical_current(local);

    why = watch_words_of_server(why);
    if (!text_equal(slot->why, why)) {
        text_copy_cut(slot->why, sizeof slot->why, why);
        log_warning("logical slot \"%s\": %s", slot->name, slot->why);
    }
}

const char *logical_words_of(const struct sql_result *result)
{
    return text_equal(result->sqlstate, "53400") ? logical_lacks_room
                                                 : watch_words_of_server(result->text);
}

static void note_refusal(struct local *local, const struct sql_result *result)
{
    local->logical->has_lacked_room |= logical_words_of(result) == logical_lacks_room;
    logical_note_failure(local, logical_words_of(result));
}

/* PostgreSQL would log an error for each slot in each round. */
static bool has_room(struct local *local)
{
    if (logical_current(local)->here.kind == LOGICAL_KIND_NONE && slots_lack_room(local)) {
        local->logical->has_lacked_room = true;
        logical_note_failure(local, logical_lacks_room);
        return false;
    }
    return true;
}

struct mark_args {
    struct slot_copy *copies;
};

static enum status work_mark(struct job *job, struct err *err)
{
    struct mark_args *args = job_args(job, sizeof *args);

    return files_mark_slot(&job->files, args->copies->name, args->copies->is_ready, err);
}

static void after_mark(struct local *local, struct job *job)
{
    struct mark_args *args = job_args(job, sizeof *args);
    struct logical_slot *slot = logical_find(local->logical, args->copies->name);

    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    } else if (
        slot != NULL && slot->mark != LOGICAL_MARK_UNKNOWN &&
        slot->here.kind == LOGICAL_KIND_LOGICAL) {
        log_info(
            "the copy of the logical slot \"%s\" is %sready for a failover", slot->name,
            args->copies->is_ready ? "" : "not ");
    }
}

static void write_mark(struct local *local, const struct logical_slot *slot, bool is_ready)
{
    struct job *job = job_new(local, work_mark, after_mark);
    struct mark_args *args = job_args(job, sizeof *args);

    job->memory = args->copies = calloc(1, sizeof *args->copies);
    ASSERT(args->copies != NULL);
    text_copy_cut(args->copies->name, sizeof args->copies->name, slot->name);
    args->copies->is_ready = is_ready;
    job_submit(job);
}

static void keep_mark(struct local *local, struct logical_slot *slot)
{
    const enum logical_mark mark = slot->is_ready ? LOGICAL_MARK_READY : LOGICAL_MARK_UNREADY;

    if (slot->mark != mark) {
        slot->mark = mark;
        write_mark(local, slot, slot->is_ready);
    }
}

/* From version 16 on, PostgreSQL itself invalidates a copy that was ready once. */
static bool stays_ready(const struct local *local, const struct logical_slot *slot)
{
    return pg_decodes_on_standby(local->data_version) && !slot->here.is_unready;
}

static void judge(struct local *local, struct logical_slot *slot)
{
    if (stays_ready(local, slot)) {
        slot->is_ready = true;
        slot->why[0] = '\0';
        keep_mark(local, slot);
        return;
    }
    if (slot->barrier == 0) {
        slot->is_ready = false; /* It is not known yet, and what was noted still counts. */
        text_copy_cut(slot->why, sizeof slot->why, waits_for_feedback);
        return;
    }
    slot->is_ready = slot_xid_reaches(slot->here.catalog_xmin, slot->barrier);
    text_copy_cut(slot->why, sizeof slot->why, slot->is_ready ? "" : waits_for_reader);
    keep_mark(local, slot);
}

/* PostgreSQL no longer has what this copy needs, so it is made anew. */
static void begin_anew(struct logical_slot *slot)
{
    slot->here.is_lost = true;
    slot->is_ready = false;
}

static void on_statement(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct logical_slot *slot = logical_current(local);

    if (result->failure == SQL_FAILURE_AUTH) {
        (void)connect_other_way(local, local->logical->sql, result->failure, result->text);
    }
    local->logical->making_ms = 0;
    if (result->failure != SQL_FAILURE_NONE) {
        logical_hang_up(local);
    }
    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        note_refusal(local, result);
        if (local->facts.in_recovery &&
            (text_equal(result->sqlstate, "58P01") || text_equal(result->sqlstate, "55000"))) {
            begin_anew(slot);
        }
    } else if (!local->facts.in_recovery && slot->here.kind == LOGICAL_KIND_LOGICAL) {
        slot->here.kind = LOGICAL_KIND_PHYSICAL;
        log_warning(
            "a physical slot blocks the name \"%s\", and the logical slot is kept as \"" KEPT_NAME
            "\" until you drop it",
            slot->name, slot->name);
    } else if (!local->facts.in_recovery) {
        slot->why[0] = '\0';
        slot->here.kind = LOGICAL_KIND_LOGICAL;
        logical_set_unmade(local, slot, false);
        log_info(
            "logical replication slot created: %s; a subscriber of an older slot with this name is "
            "missing changes",
            slot->name);
    } else if (result->row_count == 1) {
        const char *xmin = sql_cell(result, 0, 0); /* The copy has moved. */

        slot->here.catalog_xmin = xmin == NULL ? 0 : (uint32_t)strtoul(xmin, NULL, 10);
        judge(local, slot);
    }
    local->logical->at++;
    logical_next_slot(local);
}

/* PostgreSQL works on a logical slot only in the database of the slot. The next slot may use the
 * same connection. */
bool logical_ask_database(
    struct local *local, const char *database, const char *statement, uint32_t timeout_ms,
    sql_callback *callback)
{
    struct logical *logical = local->logical;
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .database = database,
        .is_like_client = true,
    };
    enum status status = STATUS_OK;
    struct err err;

    if (logical->sql == NULL || !text_equal(logical->database, limits.database)) {
        logical_hang_up(local);
        text_copy_cut(logical->database, sizeof logical->database, limits.database);
        status = connect_here(local, limits, &logical_events, &logical->sql, &err);
    }
    if (status != STATUS_OK ||
        sql_query(logical->sql, statement, timeout_ms, callback, local, &err) != STATUS_OK) {
        logical_note_failure(local, err.text);
        logical_hang_up(local);
        return false;
    }
    return true;
}

/* False if the statement could not be sent. */
static bool ask_database(struct local *local, const char *statement)
{
    const struct logical_slot *slot = logical_current(local);
    const bool exists = slot->here.database[0] != '\0';

    return logical_ask_database(
        local, exists ? slot->here.database : slot->database, statement, 0, on_statement);
}

static void on_placed(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        note_refusal(local, result);
    } else {
        const struct logical_slot *slot = logical_current(local);

        /* Slots that come and go must not put off a restart for ever. */
        local->logical->has_placed |= !slot->is_ordinary || slot->there.care == SLOT_CARE_COPIED;
        local->slots_ms = 0; /* So slots_uv.c never takes it for the new slot of a user. */
        local->logical->is_asked = true; /* It lacks its notes yet. */
        if (!local->facts.in_recovery) {
            logical_current(local)->why[0] = '\0'; /* It may be from its time as a standby. */
        }
    }
    local->logical->at++;
    logical_next_slot(local);
}

void logical_add_place(const char *name, bool keeps_wal, struct text *sql)
{
    text_addf(
        sql,
        "SELECT pg_catalog.pg_drop_replication_slot(slot_name)"
        " FROM pg_catalog.pg_get_replication_slots() WHERE slot_name::pg_catalog.text"
        " OPERATOR(pg_catalog.=) '%s'; SELECT pg_catalog.pg_create_physical_replication_slot("
        "'%s', %s)",
        name, name, keeps_wal ? "true" : "false");
    ASSERT(!text_overflowed(sql));
}

/* The feedback for a copy would hold back VACUUM on the primary by the whole delay. */
static bool is_left_out(const struct local *local)
{
    return local->slots.needs_no_copies && local->facts.has_apply_delay;
}

static const char *why_replaced(const struct local *local, const struct logical_slot *slot)
{
    const char *why = slot->is_ordinary ? slot_care_why_left_out(slot->there.care) : NULL;

    if (!local->facts.in_recovery) {
        return "it was not ready when this server was promoted";
    }
    if (slot->is_ordinary && logical_refuses_feedback(local)) {
        return lacks_feedback;
    }
    if (is_left_out(local)) {
        return "this replica is delayed and never takes over";
    }
    return why != NULL ? why : "it has lost its WAL, or the primary now has a different slot";
}

/* False if no statement was sent. In a pause a standby drops no slot that keeps WAL. */
static bool place(struct local *local, bool keeps_wal)
{
    const struct logical_slot *slot = logical_current(local);
    const bool loses_wal =
        slot->here.kind == LOGICAL_KIND_LOGICAL || logical_keeps_wal(&slot->here);
    char statement[LOGICAL_PLACE_BYTES];
    struct text sql;
    struct err err;

    if ((local->dynamic.pause && local->facts.in_recovery && loses_wal) || !has_room(local)) {
        return false;
    }
    logical_hang_up(
        local); /* A promotion takes a round with a connection for one that it can end. */
    text_init(&sql, statement, sizeof statement);
    if (slot->is_found && slot->here.kind == LOGICAL_KIND_NONE) {
        /* The last look may have passed over a user's own slot of this name. */
        text_addf(
            &sql, "SELECT pg_catalog.pg_create_physical_replication_slot('%s', %s)", slot->name,
            keeps_wal ? "true" : "false");
    } else {
        logical_add_place(slot->name, keeps_wal, &sql);
    }
    if (sql_query(local->watch, statement, LOCAL_QUERY_MS, on_placed, local, &err) != STATUS_OK) {
        logical_note_failure(local, err.text);
        return false;
    }
    if (slot->here.kind == LOGICAL_KIND_LOGICAL) {
        log_warning(
            "the copy of the logical slot \"%s\" is dropped, because %s", slot->name,
            why_replaced(local, slot));
    }
    return true;
}

static bool make(struct local *local, const struct logical_slot *slot)
{
    char statement[512];
    struct text text;

    text_init(&text, statement, sizeof statement);
    text_add(&text, "SELECT pg_catalog.pg_create_logical_replication_slot(");
    sql_add_literal(&text, slot->name);
    text_add(&text, ", ");
    sql_add_literal(&text, slot->plugin);
    text_add(&text, ")");
    if (!has_room(local) || !ask_database(local, statement)) {
        return false;
    }
    local->logical->making_ms = clock_boot_ms();
    return true;
}

/* Never past what the subscriber has confirmed. PostgreSQL stops at what is replayed here, and
 * would log some lines each time. */
static bool move(struct local *local, const struct logical_slot *slot)
{
    const uint64_t target = u64_max(slot->here.confirmed_lsn, slot->there.confirmed_lsn);
    char advance[160];
    char statement[640];
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_print(target, lsn);
    sql_print(
        advance, sizeof advance, "SELECT pg_catalog.pg_replication_slot_advance('%s', '%s');",
        slot->name, lsn);
    /* The first time may bring its catalogue only a part of the way. */
    sql_print(
        statement, sizeof statement,
        "SET log_min_messages = fatal; %s%s"
        " SELECT catalog_xmin FROM pg_catalog.pg_get_replication_slots()"
        " WHERE slot_name::pg_catalog.text OPERATOR(pg_catalog.=) '%s'",
        advance, slot->is_ready ? "" : advance, slot->name);
    return ask_database(local, statement);
}

static bool is_moved(const struct local *local, const struct logical_slot *slot)
{
    return slot->here.confirmed_lsn > local->facts.replayed_lsn ||
           (logical_is_ready(slot) && slot->here.confirmed_lsn >= slot->there.confirmed_lsn &&
            !slot->here.is_expiring);
}

/* Each start and each new primary brings a new barrier. A copy that was ready before and has passed
 * it needs no move, which would cost a login in its database. */
static bool is_still_ready(const struct local *local, const struct logical_slot *slot)
{
    return !slot->here.is_unready && slot->here.confirmed_lsn <= local->facts.replayed_lsn &&
           (stays_ready(local, slot) ||
            (slot->barrier != 0 && slot_xid_reaches(slot->here.catalog_xmin, slot->barrier)));
}

void logical_forget_files(struct logical_slot *slot)
{
    slot->file.state.size = slot->next_file.state.size = 0;
}

/* A file can be loaded if the physical slot has kept all WAL that it needs, and this replica has
 * replayed up to it. Under load the newest file is always ahead, so it is kept until then. */
static void look_at_files(const struct local *local, struct logical_slot *slot)
{
    const char *unseeded = logical_why_unseeded(local, slot);
    const char *why = logical_uses_seed(local, slot) ? waits_for_consumer : waits_for_restart;

    if (slot->next_file.state.restart_lsn < slot->here.restart_lsn) {
        slot->next_file.state.size = 0;
    }
    if (slot->next_file.state.size != 0 &&
        slot->next_file.confirmed_lsn <= local->facts.replayed_lsn) {
        slot->file = slot->next_file;
        slot->next_file.state.size = 0;
    }
    if (slot->file.state.restart_lsn < slot->here.restart_lsn) {
        slot->file.state.size = 0;
    }
    if (slot->file.state.size == 0 && slot->next_file.state.size == 0) {
        why = waits_for_reader;
    }
    if (slot->failed_ms == 0 ||
        time_since(clock_boot_ms(), slot->failed_ms) > 2 * LOGICAL_RETRY_MS) {
        text_copy_cut(slot->why, sizeof slot->why, unseeded != NULL ? unseeded : why);
    }
}

static void on_advanced(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        note_refusal(local, result);
    }
    local->logical->at++;
    logical_next_slot(local);
}

static uint64_t oldest_lsn(const struct logical_file *file)
{
    return file->state.size != 0 ? file->state.restart_lsn : UINT64_MAX;
}

/* The copy may never come. It needs no older WAL than the original, or than a file of that. */
static bool advance_place(struct local *local, const struct logical_slot *slot)
{
    const uint64_t needed_lsn = u64_min(
        u64_min(slot->there.restart_lsn, local->facts.replayed_lsn),
        u64_min(oldest_lsn(&slot->file), oldest_lsn(&slot->next_file)));
    char lsn[PG_LSN_TEXT_SIZE];
    char statement[192];

    if (needed_lsn < slot->here.restart_lsn + SPARE_BYTES && !slot->here.is_expiring) {
        return false;
    }
    logical_hang_up(local);
    pg_lsn_print(u64_max(needed_lsn, slot->here.restart_lsn), lsn);
    sql_print(
        statement, sizeof statement, "SELECT pg_catalog.pg_replication_slot_advance('%s', '%s')",
        slot->name, lsn);
    return watch_ask(local, statement, on_advanced);
}

bool logical_is_alive(const struct logical_side *side)
{
    return side->kind == LOGICAL_KIND_LOGICAL && !side->is_lost;
}

bool logical_keeps_wal(const struct logical_side *side)
{
    return side->kind == LOGICAL_KIND_PHYSICAL && side->restart_lsn != 0 && !side->is_lost;
}

bool logical_is_awaited(const struct local *local, const struct logical_slot *slot)
{
    return local->upstream.is_standby && logical_keeps_wal(&slot->there);
}

/* A physical slot keeps WAL only while a copy is to be made. */
static bool release_wal(struct local *local, struct logical_slot *slot)
{
    logical_forget_files(slot);
    return logical_keeps_wal(&slot->here) && place(local, false);
}

static bool has_yielded(const struct logical_slot *slot)
{
    return slot->yielded_lsn != 0 && slot->there.confirmed_lsn <= slot->yielded_lsn;
}

/* True if this standby gets no copy of an ordinary slot, at least for now. */
static bool holds_only_name(const struct local *local, const struct logical_slot *slot)
{
    const bool has_no_source = slot->here.kind == LOGICAL_KIND_NONE &&
                               slot->there.kind != LOGICAL_KIND_LOGICAL &&
                               !logical_is_awaited(local, slot);

    if (has_yielded(slot)) {
        return true;
    }
    return slot->is_ordinary && slot->there.is_tracked &&
           (!slot_care_is_copied(slot->there.care) || logical_refuses_feedback(local) ||
            has_no_source);
}

/* The copy of a lost slot is the way back. But it keeps WAL, and nobody may want it any more. */
static bool hold_name(struct local *local, struct logical_slot *slot)
{
    const uint64_t now_ms = clock_boot_ms();
    const bool refuses = logical_refuses_feedback(local);

    logical_forget_files(slot);
    slot->is_ready = false;
    slot->mark = LOGICAL_MARK_UNKNOWN;
    text_copy_cut(slot->why, sizeof slot->why, refuses ? lacks_feedback : waits_for_upstream);
    if (has_yielded(slot)) {
        text_copy_cut(slot->why, sizeof slot->why, lacks_space);
    }
    if (slot->lost_ms != 0 && !refuses && logical_is_alive(&slot->here) && !slot->here.is_unready &&
        time_since(now_ms, slot->lost_ms) < (uint64_t)local->dynamic.member_slots_ttl_ms) {
        return false;
    }
    return (slot->here.kind != LOGICAL_KIND_PHYSICAL || logical_keeps_wal(&slot->here)) &&
           place(local, false);
}

bool logical_gets_copy(const struct local *local, const struct logical_slot *slot)
{
    return !local->slots.needs_no_copies && !slot->is_let_go &&
           (!slot->is_found || slot->there.is_tracked) && !logical_is_postgres_job(local, slot) &&
           !holds_only_name(local, slot);
}

/* A note can stand for the flag `failover`, but nothing can take that flag from a copy. */
static bool is_same(const struct logical_slot *slot)
{
    return text_equal(slot->here.identity, slot->there.identity) &&
           (!slot->here.has_failover || slot->here.lacks_flag || slot->there.has_failover);
}

/* True if a statement was sent for this slot. */
static bool tend_copy(struct local *local, struct logical_slot *slot)
{
    slot->care = SLOT_CARE_NONE;
    slot->first_ms = 0;
    time_watch(&slot->lost_ms, slot->there.care == SLOT_CARE_LOST, clock_boot_ms());
    slot->was_passed = slot->must_block =
        false; /* The next primary cannot know when it is mended. */
    if (logical_is_let_go(local, slot) || logical_is_postgres_job(local, slot)) {
        logical_forget_files(slot);
        slot->is_ready =
            slot->here.is_synced && !slot->here.is_temporary && logical_is_alive(&slot->here);
        text_copy_cut(
            slot->why, sizeof slot->why,
            logical_is_foreign(slot)  ? name_is_taken
            : slot->here.is_temporary ? waits_for_reader
                                      : waits_for_postgres);
        return false;
    }
    logical_mirror_notes(local, slot);
    /* A copy that is there already costs no restart, and the tag may be taken away again. */
    if (local->slots.needs_no_copies && slot->here.kind != LOGICAL_KIND_LOGICAL) {
        return release_wal(local, slot);
    }
    if (is_left_out(local)) {
        slot->is_ready = false;
        return place(local, false);
    }
    if (holds_only_name(local, slot)) {
        return hold_name(local, slot);
    }
    if (logical_is_awaited(local, slot) && slot->here.kind != LOGICAL_KIND_LOGICAL) {
        text_copy_cut(slot->why, sizeof slot->why, waits_for_upstream);
        return !logical_keeps_wal(&slot->here) && place(local, true);
    }
    /* A copy may outlive the slot. With it the subscriber goes on after a failover. */
    if (slot->there.kind != LOGICAL_KIND_LOGICAL ||
        (slot->there.is_lost && !logical_is_alive(&slot->here))) {
        return release_wal(local, slot);
    }
    if (logical_keeps_wal(&slot->here)) {
        look_at_files(local, slot);
        return logical_copy_from_seed(local, slot) || advance_place(local, slot);
    }
    logical_forget_files(slot);
    if (slot->here.kind != LOGICAL_KIND_LOGICAL || slot->here.is_lost || !is_same(slot)) {
        slot->is_ready = false;
        slot->mark = LOGICAL_MARK_UNKNOWN;
        slot->barrier = 0;
        return place(local, true);
    }
    if (!slot->is_ready && is_still_ready(local, slot)) {
        judge(local, slot);
    }
    return !is_moved(local, slot) && move(local, slot);
}

/*
 * A copy that PostgreSQL has made is sound. It is blocked only because its subscriber may be ahead,
 * which people can find out. So it is kept under another name. If that fails, the next round blocks
 * it all the same, because the subscriber must be told. It may have connected since the promotion.
 */
static bool keep_and_block(struct local *local, struct logical_slot *slot)
{
    char statement[LOGICAL_PLACE_BYTES + 640];
    struct text sql;

    text_init(&sql, statement, sizeof statement);
    if (!slot->tried_to_keep) {
        text_addf(
            &sql, "SELECT pg_catalog.pg_copy_logical_replication_slot('%s', '" KEPT_NAME "'); ",
            slot->name, slot->name);
    }
    text_addf(
        &sql,
        "SELECT pg_catalog.pg_terminate_backend(active_pid, 2000)"
        " FROM pg_catalog.pg_get_replication_slots()"
        " WHERE slot_name::pg_catalog.text OPERATOR(pg_catalog.=) '%s'; ",
        slot->name);
    logical_add_place(slot->name, false, &sql);
    if (!slot->tried_to_keep) {
        slot->tried_to_keep = true;
        return ask_database(local, statement);
    }
    logical_hang_up(local);
    return watch_ask(local, statement, on_placed);
}

/* This also blocks the names that the promotion could not block. */
static bool tend_own(struct local *local, struct logical_slot *slot)
{
    logical_forget_files(slot);
    slot->is_ready = slot->is_let_go = false;
    slot->mark = LOGICAL_MARK_UNKNOWN;
    slot->there = (struct logical_side){.kind = LOGICAL_KIND_NONE};
    slot->orphan_ms = slot->unready_ms = slot->lost_ms = 0;
    if (slot->here.kind == LOGICAL_KIND_NONE) {
        slot->was_passed = false;
        return slot->must_block
                   ? place(local, false)
                   : !slot->is_found && !logical_awaits_seeds(local, slot) && make(local, slot);
    }
    slot->why[0] = '\0';
    if (slot->here.kind == LOGICAL_KIND_PHYSICAL) {
        slot->must_block = slot->tried_to_keep = false;
        return false;
    }
    if (slot->here.is_unready || slot->must_block) {
        return slot->here.is_synced ? keep_and_block(local, slot) : place(local, false);
    }
    return slot->here.lacks_flag && !slot->here.is_lost && slot->pending_notes == 0 &&
           logical_set_failover(local, slot);
}

void logical_next_slot(struct local *local)
{
    struct logical *logical = local->logical;

    while (logical->at < logical->count) {
        struct logical_slot *slot = logical_current(local);

        if (slot->is_found && slot->here.kind == LOGICAL_KIND_PHYSICAL && !slot->here.is_unready &&
            !slot->here.is_blocked && (!slot->is_ordinary || slot->here.care != SLOT_CARE_NONE)) {
            write_mark(local, slot, false); /* By this the next daemon finds it. */
        }
        if (local->facts.in_recovery ? tend_copy(local, slot) : tend_own(local, slot)) {
            return;
        }
        logical->at++;
    }
    if (local->facts.in_recovery) {
        logical_tend_seeds(local);
    }
    logical_end_round(local);
}
