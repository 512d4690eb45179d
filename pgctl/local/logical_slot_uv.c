/*
 * One logical slot of a round, on the primary or on a standby; see logical_uv.c.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "pgctl/local/logical_uv.h"

static const char waits_for_restart[] = "it waits for a restart of this replica";
static const char waits_for_reader[] =
    "this replica lacks old WAL for it, until its subscriber reads on";
static const char waits_for_upstream[] = "the replica from which it streams has no copy yet";
static const char waits_for_feedback[] =
    "the primary does not know of it yet; look at hot_standby_feedback";

static struct logical_slot *current(struct local *local)
{
    return &local->logical.slots[local->logical.at];
}

static void note_failure(struct local *local, const char *why)
{
    struct logical_slot *slot = current(local);

    why = watch_words_of_server(why);
    if (!text_equal(slot->why, why)) {
        text_copy_cut(slot->why, sizeof slot->why, why);
        log_warning("logical slot \"%s\": %s", slot->name, slot->why);
    }
}

static enum status work_mark(struct job *job, struct err *err)
{
    return files_mark_slot(&job->files, job->copies->name, job->copies->is_ready, err);
}

static void after_mark(struct local *local, struct job *job)
{
    struct logical_slot *slot = logical_find(&local->logical, job->copies->name);

    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    } else if (slot != NULL && slot->mark != LOGICAL_MARK_UNKNOWN) {
        log_info(
            "the copy of the logical slot \"%s\" is %sready for a failover", slot->name,
            job->copies->is_ready ? "" : "not ");
    }
}

static void keep_mark(struct local *local, struct logical_slot *slot)
{
    const enum logical_mark mark = slot->is_ready ? LOGICAL_MARK_READY : LOGICAL_MARK_UNREADY;
    struct job *job;

    if (slot->mark == mark) {
        return;
    }
    slot->mark = mark;
    job = job_new(local, work_mark, after_mark);
    job->copies = calloc(1, sizeof *job->copies);
    ASSERT(job->copies != NULL);
    job->copy_count = 1;
    text_copy_cut(job->copies->name, sizeof job->copies->name, slot->name);
    job->copies->is_ready = slot->is_ready;
    job_submit(job);
}

/* The copy has moved. Where is its catalogue now? */
static void judge(struct local *local, struct logical_slot *slot, const char *xmin)
{
    slot->here.catalog_xmin = xmin == NULL ? 0 : (uint32_t)strtoul(xmin, NULL, 10);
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
    struct logical_slot *slot = current(local);

    if (result->failure == SQL_FAILURE_AUTH) {
        (void)connect_other_way(local, local->logical.sql, result->failure, result->text);
    }
    logical_hang_up(local);
    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        note_failure(local, result->text);
        if (local->facts.in_recovery &&
            (text_equal(result->sqlstate, "58P01") || text_equal(result->sqlstate, "55000"))) {
            begin_anew(slot);
        }
    } else if (!local->facts.in_recovery) {
        slot->why[0] = '\0';
        slot->here.kind = LOGICAL_KIND_LOGICAL;
        log_info(
            "logical replication slot made: %s; a subscriber of an older slot of this name lacks "
            "changes",
            slot->name);
    } else if (result->row_count == 1) {
        judge(local, slot, sql_cell(result, 0, 0));
    }
    local->logical.at++;
    logical_next_slot(local);
}

/* PostgreSQL works on a logical slot only in the database of the slot. */
static void ask_database(struct local *local, const char *statement)
{
    const struct logical_slot *slot = current(local);
    const bool exists = slot->here.database[0] != '\0';
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS, .database = exists ? slot->here.database : slot->database};
    struct err err;

    if (connect_here(local, limits, &logical_events, &local->logical.sql, &err) != STATUS_OK ||
        sql_query(local->logical.sql, statement, 0, on_statement, local, &err) != STATUS_OK) {
        note_failure(local, err.text);
        logical_end_round(local);
    }
}

static void on_placed(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        note_failure(local, result->text);
    }
    local->logical.at++;
    logical_next_slot(local);
}

/* Puts a physical slot in the place of whatever is there. */
static void place(struct local *local, bool keeps_wal)
{
    const char *name = current(local)->name; /* a to z, 0 to 9 and _ */
    char statement[640];
    struct err err;

    (void)snprintf(
        statement, sizeof statement,
        "SELECT pg_catalog.pg_drop_replication_slot(slot_name)"
        " FROM pg_catalog.pg_get_replication_slots() WHERE slot_name::pg_catalog.text"
        " OPERATOR(pg_catalog.=) '%s'; SELECT pg_catalog.pg_create_physical_replication_slot("
        "'%s', %s)",
        name, name, keeps_wal ? "true" : "false");
    if (sql_query(local->watch, statement, LOCAL_QUERY_MS, on_placed, local, &err) != STATUS_OK) {
        note_failure(local, err.text);
        logical_end_round(local);
    }
}

static void make(struct local *local, const struct logical_slot *slot)
{
    char statement[512];
    struct text text;

    text_init(&text, statement, sizeof statement);
    text_add(&text, "SELECT pg_catalog.pg_create_logical_replication_slot(");
    sql_add_literal(&text, slot->name);
    text_add(&text, ", ");
    sql_add_literal(&text, slot->plugin);
    text_add(&text, ")");
    local->logical.making_ms = clock_boot_ms();
    ask_database(local, statement);
}

/* Never past what the subscriber has confirmed, and never past what is replayed here. PostgreSQL
 * would log some lines each time. */
static void move(struct local *local, const struct logical_slot *slot)
{
    const uint64_t target = u64_max(
        slot->here.confirmed_lsn, u64_min(slot->there.confirmed_lsn, local->facts.replayed_lsn));
    char advance[160];
    char statement[640];
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_print(target, lsn);
    (void)snprintf(
        advance, sizeof advance, "SELECT pg_catalog.pg_replication_slot_advance('%s', '%s');",
        slot->name, lsn);
    /* The first time may bring its catalogue only a part of the way. */
    (void)snprintf(
        statement, sizeof statement,
        "SET log_min_messages = fatal; %s%s"
        " SELECT catalog_xmin FROM pg_catalog.pg_get_replication_slots()"
        " WHERE slot_name::pg_catalog.text OPERATOR(pg_catalog.=) '%s'",
        advance, slot->is_ready ? "" : advance, slot->name);
    ask_database(local, statement);
}

static bool is_moved(const struct local *local, const struct logical_slot *slot)
{
    return slot->here.confirmed_lsn > local->facts.replayed_lsn ||
           (logical_is_ready(slot) && slot->here.confirmed_lsn >= slot->there.confirmed_lsn);
}

/* The physical slot has kept all WAL that the copy needs, and this replica has come to where the
 * subscriber is. */
static void look_at_copy(const struct local *local, struct logical_slot *slot)
{
    if (slot->copy.size != 0 && slot->copy.restart_lsn >= slot->here.restart_lsn &&
        slot->there.confirmed_lsn <= local->facts.replayed_lsn) {
        slot->copy_epoch = local->upstream.epoch;
        text_copy_cut(slot->why, sizeof slot->why, waits_for_restart);
        return;
    }
    slot->copy.size = 0;
    text_copy_cut(slot->why, sizeof slot->why, waits_for_reader);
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

/* True if a statement was sent for this slot. */
static bool tend_copy(struct local *local, struct logical_slot *slot)
{
    const bool is_same = text_equal(slot->here.identity, slot->there.identity);

    slot->was_passed = false; /* The next primary cannot know when it is mended. */
    if (slot->here.is_synced) {
        slot->is_ready = true; /* PostgreSQL does all of this by itself. */
        return false;
    }
    if (logical_is_awaited(local, slot) && slot->here.kind != LOGICAL_KIND_LOGICAL) {
        text_copy_cut(slot->why, sizeof slot->why, waits_for_upstream);
        if (logical_keeps_wal(&slot->here)) {
            return false;
        }
        place(local, true);
        return true;
    }
    /* A copy may outlive the slot. With it the subscriber goes on after a failover. */
    if (slot->there.kind != LOGICAL_KIND_LOGICAL ||
        (slot->there.is_lost && !logical_is_alive(&slot->here))) {
        slot->copy.size = 0;
        if (logical_keeps_wal(&slot->here)) {
            place(local, false);
            return true;
        }
        return false;
    }
    if (logical_keeps_wal(&slot->here)) {
        look_at_copy(local, slot);
        return false;
    }
    if (slot->here.kind != LOGICAL_KIND_LOGICAL || slot->here.is_lost || !is_same) {
        slot->is_ready = false;
        slot->mark = LOGICAL_MARK_UNKNOWN;
        place(local, true);
        return true;
    }
    if (is_moved(local, slot)) {
        return false;
    }
    move(local, slot);
    return true;
}

static bool tend_own(struct local *local, struct logical_slot *slot)
{
    slot->copy.size = 0;
    slot->is_ready = false;
    slot->mark = LOGICAL_MARK_UNKNOWN;
    if (slot->here.kind == LOGICAL_KIND_NONE) {
        slot->was_passed = false;
        make(local, slot);
        return true;
    }
    slot->why[0] = '\0';
    if (slot->here.kind == LOGICAL_KIND_LOGICAL && slot->here.is_unready) {
        place(local, false); /* The promotion could not do it. */
        return true;
    }
    return false;
}

void logical_next_slot(struct local *local)
{
    struct logical *logical = &local->logical;

    while (logical->at < logical->count) {
        struct logical_slot *slot = current(local);

        if (local->facts.in_recovery ? tend_copy(local, slot) : tend_own(local, slot)) {
            return;
        }
        logical->at++;
    }
    logical_end_round(local);
}
