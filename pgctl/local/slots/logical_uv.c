/*
 * Logical slots that survive a failover.
 *
 * The primary makes the logical slots of the settings. Each standby that may take over has a copy
 * of each lasting slot, which it moves to where the subscriber is. It first makes a physical slot
 * of the same name, which holds the name and keeps the WAL for the copy.
 *
 * From PostgreSQL 16 on, the copy comes from a seed as soon as the subscriber has passed that; see
 * logical_seed_uv.c. The other way is to copy the file of the slot, which needs no subscriber:
 *
 * 1. As soon as the original needs no older WAL than the physical slot, its file is read.
 * 2. At its next start PostgreSQL finds this file in place of the physical slot; see start_uv.c.
 *    logical_report_uv.c says whether that is worth a restart, and ha/ chooses the moment.
 * 3. The copy is ready when it has passed all rows of the catalogue that the primary may have
 *    removed before it knew of the copy. After that, hot_standby_feedback keeps them.
 *
 * Everything that must be remembered is in the directory of the slot. So the daemon may die between
 * any two steps, and a drop, a clone or a rewind begins anew with the first one.
 *
 * A copy that is not ready must not be used, because its subscriber would lose changes and nobody
 * would notice. So a promotion replaces it by a physical slot, which refuses all subscribers. It
 * does the same for a slot that is missing, since an empty new one would lose changes too. But a
 * slot that the last primary did not have either is simply made.
 *
 * This file holds a round, which begins every few seconds: it asks this server, then the one that
 * is followed, for their slots. logical_slot_uv.c then does what each slot needs next, and
 * logical_promote_uv.c what a start and a promotion need. logical_found_uv.c adds the slots that
 * the settings do not name, logical_ordinary_uv.c decides on those without `failover`, and
 * logical_site_uv.c looks after them in a standby cluster. logical_compare_uv.c is the last look
 * before a switchover.
 */
#include "pgctl/local/slots/logical_uv.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/slot_block_sys.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/version.h"

LOCAL_STATE(logical);

#define HURRY_MS  1000  /* While a copy is not ready, or subscribers come to a new primary. */
#define RETURN_MS 60000 /* Subscribers have found a new primary by then. */

/* --- The slots of the settings. --- */

/* A demotion may be refused, and then the cluster goes on with its primary. */
bool logical_is_in_standby_cluster(const struct local *local)
{
    return local->dynamic.standby_cluster.active &&
           (local->following ? local->upstream.unproven : !local->facts.writable_start);
}

bool logical_is_kept(const struct local *local, const struct conf_slot *slot)
{
    const bool elsewhere =
        slot->cluster_type != NULL && !text_equal_nocase(slot->cluster_type, "primary");

    return slot->type == CONF_SLOT_LOGICAL && !elsewhere && local->pg.use_slots &&
           !logical_is_in_standby_cluster(local);
}

struct logical_slot *logical_find(struct logical *logical, const char *name)
{
    for (uint32_t i = 0; i < logical->count; i++) {
        if (text_equal(logical->slots[i].name, name)) {
            return &logical->slots[i];
        }
    }
    return NULL;
}

/* 0 if the settings name no logical slot. */
static uint32_t hash_settings(const struct local *local, uint32_t *count)
{
    uint32_t crc = 0;

    *count = 0;
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        const struct conf_slot *slot = &local->dynamic.permanent.items[i];

        if (logical_is_kept(local, slot)) {
            crc = crc32c(crc, slot->name, strlen(slot->name) + 1);
            (*count)++;
        }
    }
    return crc;
}

void logical_take_settings(struct local *local)
{
    struct logical *logical = local->logical;
    uint32_t count;
    const uint32_t names_crc = hash_settings(local, &count);
    struct logical_slot *slots = calloc(count + logical->count + 1, sizeof *slots);
    struct logical_slot *slot = slots;

    ASSERT(slots != NULL);
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        const struct conf_slot *wanted = &local->dynamic.permanent.items[i];
        struct logical_slot *known = logical_find(logical, wanted->name);

        if (!logical_is_kept(local, wanted)) {
            continue;
        }
        if (known != NULL) {
            known->is_found = known->is_ordinary = known->is_let_go = false;
            known->orphan_ms = 0;
            *slot = *known;
            known->name[0] = '\0'; /* It is taken. */
        } else {
            slot->listed_ms = clock_boot_ms();
        }
        text_copy_cut(slot->name, sizeof slot->name, wanted->name);
        text_copy_cut(slot->database, sizeof slot->database, wanted->database);
        text_copy_cut(slot->plugin, sizeof slot->plugin, wanted->plugin);
        slot++;
    }
    for (uint32_t i = 0; i < logical->count && logical_keeps_found(local); i++) {
        const struct logical_slot *old = &logical->slots[i];

        /* A standby may have made a physical slot since its last look. */
        if (old->name[0] != '\0' &&
            (old->is_found || old->here.kind == LOGICAL_KIND_LOGICAL || local->facts.in_recovery)) {
            slots[count] = *old;
            slots[count++].is_found = true;
        }
    }
    /* A slot that has left the settings keeps its copies, like any other. */
    logical->has_looked =
        logical->has_looked && logical_keeps_found(local) && logical->names_crc == names_crc;
    free(logical->slots);
    logical->slots = slots;
    logical->count = count;
    logical->names_crc = names_crc;
}

static_assert(
    CONF_SLOTS_MAX <= 8 * sizeof((struct pg_unmade_slots *)NULL)->bits, "a bit for each slot");

void logical_set_unmade(struct local *local, const struct logical_slot *slot, bool is_unmade)
{
    struct pg_unmade_slots *unmade = &local->facts.unmade_slots;
    const size_t at = (size_t)(slot - local->logical->slots);
    const uint64_t bit = UINT64_C(1) << at % 64;

    if (slot->is_found) {
        return;
    }
    if (unmade->names_crc != local->logical->names_crc) {
        *unmade = (struct pg_unmade_slots){.names_crc = local->logical->names_crc};
    }
    unmade->bits[at / 64] = is_unmade ? unmade->bits[at / 64] | bit : unmade->bits[at / 64] & ~bit;
    local_flush(local);
}

bool logical_was_unmade(
    const struct logical *logical, const struct pg_unmade_slots *unmade,
    const struct logical_slot *slot)
{
    const size_t at = (size_t)(slot - logical->slots);

    return !slot->is_found && unmade->names_crc == logical->names_crc &&
           (unmade->bits[at / 64] >> at % 64 & 1) != 0;
}

/* Adds an SQL array with the names of the slots for which `is_listed` is true. */
static void add_names(
    const struct logical *logical, bool (*is_listed)(const struct logical_slot *slot),
    struct text *sql)
{
    const char *comma = "";

    text_add(sql, "ARRAY[");
    for (uint32_t i = 0; i < logical->count; i++) {
        if (is_listed(&logical->slots[i])) {
            text_add(sql, comma);
            sql_add_literal(sql, logical->slots[i].name);
            comma = ", ";
        }
    }
    text_add(sql, "]::pg_catalog.text[]");
}

/* --- The connection of a round. --- */

static void on_connected(void *owner)
{
    connect_note_success(owner); /* The statement waits in its queue. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)owner; /* Its statement has failed with it, which has gone on from there. */
    (void)failure;
    (void)err;
}

const struct sql_events logical_events = {
    .connected = on_connected, .failed = on_failed, .closed = connect_on_closed};

void logical_hang_up(struct local *local)
{
    local->logical->making_ms = 0;
    local->logical->database[0] = '\0';
    connect_close(&local->logical->sql);
}

/* --- The end of a round. --- */

bool logical_is_ready(const struct logical_slot *slot)
{
    return slot->here.kind == LOGICAL_KIND_LOGICAL && slot->is_ready;
}

void logical_end_round(struct local *local)
{
    logical_hang_up(local);
    local->logical->running = local->logical->is_naming = false;
    local->logical->ended_ms = clock_boot_ms();
    if (watch_is_up(local) && !local->busy) {
        logical_report(local);
    }
}

/* An action changes the server, and perhaps what it follows. */
bool logical_is_over(struct local *local)
{
    if (local->busy || !watch_is_up(local)) {
        logical_end_round(local);
        return true;
    }
    return false;
}

/* --- The slots of the server that is followed. --- */

uint64_t logical_read_lsn(const struct sql_result *result, uint32_t row, uint32_t column)
{
    const char *cell = sql_cell(result, row, column);
    uint64_t lsn = 0;

    return cell != NULL && pg_lsn_parse(cell, &lsn) ? lsn : 0;
}

#define TWO_PHASE " two_phase"

const char *logical_identity(const struct local *local)
{
    return pg_has_two_phase_slots(local->data_version)
               ? "pg_catalog.concat(plugin, ' ', datoid, CASE WHEN two_phase THEN '" TWO_PHASE
                 "' END)"
               : "pg_catalog.concat(plugin, ' ', datoid)";
}

enum column {
    COLUMN_NAME,
    COLUMN_PLUGIN,
    COLUMN_IDENTITY,
    COLUMN_CATALOG_XMIN,
    COLUMN_RESTART_LSN,
    COLUMN_CONFIRMED_LSN,
    COLUMN_LOST,
    COLUMN_UNREADY,
    COLUMN_SYNCED,
    COLUMN_DATABASE,
    COLUMN_TEMPORARY,
    COLUMN_FAILOVER,
    COLUMN_ACTIVE,
    COLUMN_CARE,
    COLUMN_LACKS_FLAG,
    COLUMN_DROPPED,
    COLUMN_BLOCKED,
    COLUMN_STATE, /* Of the server that is followed. */
    COLUMN_SNAPSHOT,
    COLUMN_AHEAD = COLUMN_STATE, /* Of this server. */
    COLUMN_NO_FEEDBACK,
    COLUMN_EXPIRING,
};

static bool read_flag(const struct sql_result *result, uint32_t row, enum column column)
{
    return text_equal(sql_cell(result, row, column), "t");
}

/* A slot here that has a word stays in the list even if it is ignored by now. Then the primary
 * removes that word, and a standby its copy. */
static enum slot_care read_care(
    const struct local *local, const char *word, const struct logical_side *side, bool is_here)
{
    return side->may_keep || (is_here && side->word[0] != '\0' && logical_keeps_found(local))
               ? slot_care_read(word)
               : SLOT_CARE_NONE;
}

/* Returns the slot of the list that this row tells of, or NULL. One that is to be tracked is added.
 */
static struct logical_slot *read_side(
    struct local *local, const struct sql_result *result, uint32_t row, bool is_here,
    struct logical_side *side)
{
    const char *name = sql_cell(result, row, COLUMN_NAME);
    const char *plugin = sql_cell(result, row, COLUMN_PLUGIN);
    const char *xmin = sql_cell(result, row, COLUMN_CATALOG_XMIN);
    const char *database = sql_cell(result, row, COLUMN_DATABASE);
    const char *word = sql_cell(result, row, COLUMN_CARE);
    struct logical_slot *slot = logical_find(local->logical, name);

    side->kind = plugin != NULL ? LOGICAL_KIND_LOGICAL : LOGICAL_KIND_PHYSICAL;
    text_copy_cut(side->identity, sizeof side->identity, sql_cell(result, row, COLUMN_IDENTITY));
    side->catalog_xmin = xmin == NULL ? 0 : (uint32_t)strtoul(xmin, NULL, 10);
    side->restart_lsn = logical_read_lsn(result, row, COLUMN_RESTART_LSN);
    side->confirmed_lsn = logical_read_lsn(result, row, COLUMN_CONFIRMED_LSN);
    side->is_lost = read_flag(result, row, COLUMN_LOST);
    side->is_unready = read_flag(result, row, COLUMN_UNREADY);
    side->is_synced = read_flag(result, row, COLUMN_SYNCED);
    side->is_temporary = read_flag(result, row, COLUMN_TEMPORARY);
    side->is_active = read_flag(result, row, COLUMN_ACTIVE);
    side->is_blocked = plugin == NULL && read_flag(result, row, COLUMN_BLOCKED);
    side->was_dropped = read_flag(result, row, COLUMN_DROPPED);
    side->may_keep = plugin != NULL ? logical_may_keep(local, name, plugin, database)
                                    : logical_keeps_found(local);
    side->is_expiring = is_here && read_flag(result, row, COLUMN_EXPIRING);
    side->has_two_phase = text_ends_with(side->identity, TWO_PHASE);
    side->has_failover = read_flag(result, row, COLUMN_FAILOVER);
    side->lacks_flag = read_flag(result, row, COLUMN_LACKS_FLAG);
    text_copy_cut(side->word, sizeof side->word, word != NULL ? word : "");
    side->care = side->has_failover ? SLOT_CARE_NONE : read_care(local, word, side, is_here);
    side->is_tracked = side->care != SLOT_CARE_NONE ||
                       (side->may_keep && (side->has_failover || side->is_unready));
    text_copy_cut(side->plugin, sizeof side->plugin, plugin != NULL ? plugin : "");
    text_copy_cut(side->database, sizeof side->database, database != NULL ? database : "");
    return slot == NULL && side->is_tracked ? logical_add_found(local->logical, name) : slot;
}

static bool wants_copy(const struct logical_slot *slot)
{
    return logical_keeps_wal(&slot->here) && slot->next_file.state.size == 0;
}

/* A row for each slot of this server, or of the one that is followed. */
static void add_question(const struct local *local, bool is_here, struct text *sql)
{
    const bool syncs = pg_has_synced_slots(local->data_version);

    text_addf(
        sql,
        "SELECT slot_name, plugin, %s, catalog_xmin,"
        " restart_lsn, confirmed_flush_lsn,"
        " coalesce(wal_status OPERATOR(pg_catalog.=) 'lost', false),"
        " " LOGICAL_IS_UNREADY ", %s, " LOGICAL_DATABASE ", temporary, %s, active, " LOGICAL_CARE
        ", " LOGICAL_HAS_NOTE(FILES_FAILOVER_NAME),
        logical_identity(local), syncs ? "synced" : "false",
        syncs ? LOGICAL_HAS_FAILOVER : "false");
    text_add(sql, ", " LOGICAL_WAS_DROPPED ", " LOGICAL_HAS_NOTE(SLOT_BLOCKED_FILE));
    if (!is_here) {
        text_add(sql, ", CASE WHEN slot_name::pg_catalog.text OPERATOR(pg_catalog.=) ANY (");
        add_names(local->logical, wants_copy, sql);
        text_addf(
            sql,
            ") THEN pg_catalog.encode(pg_catalog.pg_read_binary_file(" LOGICAL_SLOT_DIR
            "state'), 0, %d, true),"
            " 'hex') END, CASE WHEN slot_name::pg_catalog.text OPERATOR(pg_catalog.=) ANY (",
            SLOT_STATE_SIZE);
        add_names(local->logical, wants_copy, sql);
        text_addf(
            sql,
            ") THEN pg_catalog.encode(pg_catalog.pg_read_binary_file(" SLOT_SNAPSHOT_PATH_SQL
            ", 0, %d, true), 'hex') END",
            SLOT_SNAPSHOT_SIZE + 1);
    } else {
        /* The slots are read before the position, which only grows. */
        text_add(
            sql, ", CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN confirmed_flush_lsn"
                 " OPERATOR(pg_catalog.>) pg_catalog.pg_current_wal_insert_lsn() END,"
                 " (SELECT setting OPERATOR(pg_catalog.=) 'off' AND sourcefile IS NOT NULL"
                 " FROM pg_catalog.pg_settings"
                 " WHERE name OPERATOR(pg_catalog.=) 'hot_standby_feedback'), ");
        text_add(
            sql, pg_has_idle_slot_timeout(local->data_version)
                     ? "coalesce(pg_catalog.now() OPERATOR(pg_catalog.-) inactive_since"
                       " OPERATOR(pg_catalog.>) (NULLIF(pg_catalog.current_setting("
                       "'idle_replication_slot_timeout'), '0')::pg_catalog.interval"
                       " OPERATOR(pg_catalog./) 4), false)"
                     : "false");
    }
    text_add(sql, " FROM pg_catalog.pg_get_replication_slots()");
}

static char *make_question(const struct local *local, bool is_here)
{
    /* The question has the names of all slots twice, each in quotes and with a comma. */
    const size_t size = 8192 + (size_t)local->logical->count * 2 * (PG_NAME_SIZE + 4);
    char *data = malloc(size);
    struct text sql;

    ASSERT(data != NULL);
    text_init(&sql, data, size);
    add_question(local, is_here, &sql);
    ASSERT(!text_overflowed(&sql));
    return data;
}

char *logical_question_here(const struct local *local)
{
    return make_question(local, true);
}

static enum status ask(
    struct local *local, struct sql *connection, bool is_here, sql_callback *callback,
    struct err *err)
{
    char *question = make_question(local, is_here);
    const enum status status =
        sql_query(connection, question, LOCAL_QUERY_MS, callback, local, err);

    free(question);
    return status;
}

/*
 * The server that is followed keeps all rows that our own slot there names. So from now on nothing
 * is removed that a copy needs which has come to where the original is now.
 *
 * PostgreSQL never moves that slot back, so it may be ahead of the copy of an idle original. The
 * original itself keeps those rows, until its subscriber has confirmed all changes that need them.
 */
static void set_barrier(struct logical_slot *slot, uint32_t kept_xmin)
{
    const bool is_kept = slot->here.kind == LOGICAL_KIND_LOGICAL &&
                         slot->there.kind == LOGICAL_KIND_LOGICAL && !slot->there.is_unready;

    if (kept_xmin == 0) {
        slot->barrier = 0; /* It has lost our slot, or does not hear from it. */
        slot->is_ready = false;
    } else if (slot->barrier == 0 && is_kept) {
        slot->barrier = slot->there.catalog_xmin;
    }
}

static void forget_barriers(struct logical *logical)
{
    for (uint32_t i = 0; i < logical->count; i++) {
        logical->slots[i].barrier = 0;
        logical->slots[i].is_ready = false;
    }
}

static void own_name(const struct local *local, char name[PG_NAME_SIZE])
{
    text_copy_cut(name, PG_NAME_SIZE, local->upstream.slot);
    if (name[0] == '\0') {
        pg_slot_name(local->conf->name, name, PG_NAME_SIZE);
    }
}

void logical_note_trouble(struct local *local, const char *why)
{
    struct logical *logical = local->logical;

    if (!text_equal(logical->trouble, why)) {
        text_copy_cut(logical->trouble, sizeof logical->trouble, why);
        log_warning("could not read the logical slots of \"%s\": %s", local->upstream.name, why);
    }
}

/* Each of the other failures is the answer of a server that lives. */
static bool may_have_died(enum sql_failure failure)
{
    return failure == SQL_FAILURE_REFUSED || failure == SQL_FAILURE_STARTING ||
           failure == SQL_FAILURE_TIMEOUT || failure == SQL_FAILURE_LOST ||
           failure == SQL_FAILURE_OTHER;
}

/*
 * A round may come to a dead server before the stream from there ends. That server has changed no
 * slot, and the failover prefers a replica with ready copies. So these stay ready for a while.
 */
static void take_failure(struct local *local, const struct sql_result *result)
{
    struct logical *logical = local->logical;
    const uint64_t now_ms = clock_boot_ms();

    logical_note_trouble(local, result->text);
    logical->trouble_ms = logical->trouble_ms == 0 ? now_ms : logical->trouble_ms;
    logical->stays_ready = !local->facts.slots_unready && may_have_died(result->failure) &&
                           time_since(now_ms, logical->trouble_ms) < LOGICAL_PATIENT_MS;
    if (!logical->stays_ready) {
        forget_barriers(logical);
    }
}

/* Of the settings, of this server, or of the primary. */
static bool has_slots(const struct local *local)
{
    return local->logical->count > 0 || local->slots.failover_slots != 0;
}

/* The slot may have moved on between the two reads, and is then asked for again. */
static void take_file(struct logical_slot *slot, const struct sql_result *result, uint32_t row)
{
    struct logical_file *file = &slot->next_file;

    if (!slot_state_read(sql_cell(result, row, COLUMN_STATE), slot->name, &file->state)) {
        log_warning("could not parse the file of the logical slot \"%s\"", slot->name);
    }
    if (file->state.restart_lsn != slot->there.restart_lsn ||
        !slot_state_add_snapshot(sql_cell(result, row, COLUMN_SNAPSHOT), &file->state)) {
        file->state.size = 0;
    }
    file->confirmed_lsn = slot->there.confirmed_lsn;
}

static void take_there(struct logical_slot *slot, const struct logical_side *side)
{
    if (!text_equal(slot->there.identity, side->identity) || slot->first_lsn == 0) {
        logical_forget_files(slot);
        slot->first_lsn = side->confirmed_lsn;
    }
    slot->there = *side;
}

static void on_there(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct logical *logical = local->logical;
    uint32_t kept_xmin = 0;
    char own[PG_NAME_SIZE];

    logical_hang_up(local);
    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        /* Otherwise a primary that is about to stop has only asked for a last look. */
        if (has_slots(local)) {
            take_failure(local, result);
        }
        logical_end_round(local);
        return;
    }
    logical->trouble[0] = '\0';
    logical->trouble_ms = 0;
    own_name(local, own);
    for (uint32_t i = 0; i < logical->count; i++) {
        logical->slots[i].there.kind = LOGICAL_KIND_NONE;
    }
    for (uint32_t i = 0; i < result->row_count; i++) {
        struct logical_side side;
        struct logical_slot *slot = read_side(local, result, i, false, &side);

        if (text_equal(sql_cell(result, i, COLUMN_NAME), own)) {
            kept_xmin = side.catalog_xmin;
        } else if (slot != NULL) {
            take_there(slot, &side);
            if (sql_cell(result, i, COLUMN_STATE) != NULL && logical_is_alive(&side) &&
                side.confirmed_lsn != 0) {
                take_file(slot, result, i);
            }
        }
    }
    for (uint32_t i = 0; i < logical->count; i++) {
        if (logical->slots[i].there.kind == LOGICAL_KIND_NONE) {
            take_there(&logical->slots[i], &(struct logical_side){.kind = LOGICAL_KIND_NONE});
        }
    }
    logical_sum_up_found(local);
    for (uint32_t i = 0; i < logical->count; i++) {
        set_barrier(&logical->slots[i], kept_xmin);
    }
    logical_next_slot(local);
}

void logical_ask_there(struct local *local)
{
    struct logical *logical = local->logical;
    struct err err;

    if (logical->epoch != local->upstream.epoch || logical->node != local->upstream.node) {
        logical->epoch = local->upstream.epoch;
        logical->node = local->upstream.node;
        logical->loaded_ms = 0;
        forget_barriers(logical);
        for (uint32_t i = 0; i < logical->count; i++) {
            logical_forget_files(&logical->slots[i]);
            logical->slots[i].first_lsn = logical->slots[i].unready_ms = 0;
        }
    }
    if (connect_there(
            local, &local->upstream, action_rewind_user(local), &logical_events, &logical->sql,
            &err) != STATUS_OK ||
        ask(local, logical->sql, false, on_there, &err) != STATUS_OK) {
        log_warning("%s", err.text);
        logical_end_round(local);
    }
}

/* --- The slots of this server. --- */

/* The skip after a promotion was too short: the old primary had sent more than anybody knew. The
 * subscriber asks only for what comes after that. It is said until the slot is dropped. */
static void note_passed(struct logical_slot *slot, const char *is_ahead)
{
    slot->was_passed = slot->was_passed || (is_ahead != NULL && text_equal(is_ahead, "t"));
}

void logical_take_here(struct local *local, const struct sql_result *result)
{
    struct logical *logical = local->logical;

    for (uint32_t i = 0; i < logical->count; i++) {
        logical->slots[i].here = (struct logical_side){.kind = LOGICAL_KIND_NONE};
    }
    for (uint32_t i = 0; i < result->row_count; i++) {
        struct logical_side side;
        struct logical_slot *slot = read_side(local, result, i, true, &side);

        if (slot != NULL) {
            slot->here = side;
            note_passed(slot, sql_cell(result, i, COLUMN_AHEAD));
        }
    }
    logical->files_refuse_feedback =
        result->row_count > 0 && read_flag(result, 0, COLUMN_NO_FEEDBACK);
    logical->has_looked = true;
    logical_sum_up_found(local);
}

static bool has_role(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    return facts->in_recovery ? local->following &&
                                    (pg_is_streaming(facts) || logical_is_in_standby_cluster(local))
                              : facts->writable;
}

static bool needs_copies(const struct local *local)
{
    return has_slots(local) && !logical_is_in_standby_cluster(local);
}

static void on_here(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct logical *logical = local->logical;

    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(local, "could not read the logical slots", result);
        logical_end_round(local);
        return;
    }
    logical_take_here(local, result);
    if (!has_role(local)) { /* It has only looked what a promotion would have to take care of. */
        logical->running = false;
        return;
    }
    logical->at = 0;
    logical->has_placed = logical->has_lacked_room = false;
    if (local->facts.in_recovery && (has_slots(local) || logical->is_hurried)) {
        logical->is_hurried = false;
        logical_ask_work(local);
        return;
    }
    if (!local->facts.in_recovery) {
        logical_judge_ordinary(local);
    }
    for (uint32_t i = 0; i < logical->count; i++) {
        const struct logical_slot *slot = &logical->slots[i];

        logical_set_unmade(local, slot, slot->here.kind == LOGICAL_KIND_NONE && !slot->must_block);
    }
    logical_next_slot(local);
}

/* --- When. --- */

static bool is_due(const struct local *local)
{
    const bool is_new = local->logical->promoted_ms != 0 &&
                        time_since(clock_boot_ms(), local->logical->promoted_ms) < RETURN_MS;
    const bool hurries =
        is_new || (local->facts.in_recovery ? local->facts.slots_unready && !local->logical->is_calm
                                            : !local->logical->is_calm);
    const uint64_t every_ms = hurries ? HURRY_MS : LOGICAL_EVERY_MS;
    uint32_t count;

    return local->logical->ended_ms == 0 || local->logical->is_asked ||
           hash_settings(local, &count) != local->logical->names_crc ||
           time_since(clock_boot_ms(), local->logical->ended_ms) >= every_ms;
}

/* The round stands still meanwhile, for as long as the oldest transaction lasts. */
static void explain_making(struct local *local)
{
    const struct logical *logical = local->logical;

    if (time_has_lasted(logical->making_ms, LOGICAL_EVERY_MS, clock_boot_ms())) {
        (void)problem_set(local, FINDING_SLOT_WAITS, logical->slots[logical->at].name);
    }
}

void logical_tend(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    struct err err;

    explain_making(local);
    if (!facts->in_recovery || logical_is_in_standby_cluster(local)) {
        logical_close_seeds(local);
    }
    logical_ask_for_snapshot(local);
    if (watch_is_up(local)) {
        free(local->logical->stopped);
        local->logical->stopped = NULL;
    }
    if (facts->in_recovery && local->following) {
        local->facts.unmade_slots = (struct pg_unmade_slots){.names_crc = 0};
    }
    if (local->logical->running || local->busy || !watch_is_up(local) ||
        !logical_settle_claims(local) || !(has_role(local) || logical_must_look(local))) {
        return;
    }
    if (!is_due(local)) {
        logical_probe(local);
        return;
    }
    logical_take_settings(local);
    if (!has_slots(local) && !logical_must_look(local) && !local->logical->is_asked) {
        local->logical->trouble_ms = 0;
        logical_close_seeds(local);
        logical_sum_up_found(local);
        logical_end_round(local);
        logical_probe(local);
    } else if (ask(local, local->watch, true, on_here, &err) == STATUS_OK) {
        local->logical->running = true;
        local->logical->round++;
        local->logical->began_ms = clock_boot_ms();
        local->logical->is_asked = false;
    }
}

void logical_look_again(struct local *local)
{
    local->logical->ended_ms = 0;
    local->facts.slots_unready = local->facts.in_recovery && needs_copies(local);
    local->facts.slots_late = false;
    local_flush(local);
}

/* PostgreSQL's worker for copies sleeps for up to 30 s, or until it gets a signal. */
void logical_hurry(struct local *local)
{
    if (local->logical->postgres_copies && watch_is_up(local)) {
        (void)proc_signal(children_find(local, "slotsync", NULL), SIGUSR1); /* It may not run. */
    }
    local->logical->is_asked = true;
    local->logical->is_hurried = !logical_is_in_standby_cluster(local);
    watch_soon(local);
}

/* The connections are closed, so nothing comes back any more. What was read of the primary is for
 * the next start. */
void logical_forget(struct local *local)
{
    logical_hang_up(local);
    logical_close_seeds(local);
    local->logical->running = local->logical->is_naming = false;
    local->logical->ended_ms = local->logical->wanted_ms = 0;
    local->logical->trouble_ms = 0;
    for (uint32_t i = 0; i < local->logical->count; i++) {
        local->logical->slots[i].unready_ms = 0;
    }
    forget_barriers(local->logical);
    local->logical->probe.is_running = false;
    local->facts.slots_wait = local->facts.slots_ready = local->facts.slots_late = false;
    local->facts.risked_slots.count = 0;
    local->facts.risked_slots.first[0] = '\0';
    local->facts.slots_unready = needs_copies(local); /* As long as nobody has looked. */
    local->logical->wait = (struct logical_wait){.since_ms = 0};
    (void)problem_forget(local, TOPIC_SLOTS);
}

void logical_free(struct local *local)
{
    slots_free(local);
    free(local->logical->comparison);
    local->logical->comparison = NULL;
    free(local->logical->stopped);
    local->logical->stopped = NULL;
    free(local->logical->slots);
    local->logical->slots = NULL;
    local->logical->count = 0;
}
