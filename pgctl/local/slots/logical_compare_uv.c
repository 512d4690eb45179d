/*
 * The last step before a switchover: the primary compares its logical slots with the copies of its
 * successor, while it still serves.
 *
 * The status of a replica tells of its last round, which is some seconds old. A slot that was made
 * since then has no copy. And the copy of a slot that was dropped and made again still stands where
 * the old slot stood, so the new subscriber would get rows that it has copied already.
 *
 * The successor only has to hold the name of an ordinary slot that is newer than the request, or
 * that gets no copies. The primary also waits a moment until it has dropped the copy of a slot that
 * is gone.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/slot_places.h"
#include "pgctl/version.h"

#define POLL_MS     100
#define PATIENCE_MS 6000 /* Unasked, a replica moves its copies every five seconds. */

enum demand {
    DEMAND_NOTHING,
    DEMAND_COPY,
    DEMAND_NAME,
    DEMAND_GONE, /* Not without this, unless it takes too long. */
};

struct compared_slot {
    enum demand demand;
    char name[PG_NAME_SIZE];
    char identity[LOGICAL_IDENTITY_SIZE];
    uint64_t restart_lsn;
    uint64_t confirmed_lsn;
};

/* The slots of the primary when the comparison began. */
struct comparison {
    local_step *next;
    uint64_t began_ms;
    bool has_passed;
    bool needs_copies;
    uint32_t count;
    struct compared_slot slots[];
};

enum column {
    COLUMN_NAME,
    COLUMN_PLUGIN,
    COLUMN_DATABASE,
    COLUMN_IDENTITY,
    COLUMN_RESTART_LSN,
    COLUMN_CONFIRMED_LSN,
    COLUMN_FAILOVER,
    COLUMN_USABLE, /* A subscriber could go on with it. */
    COLUMN_FINISHED,
};

/* A row for each slot. A subscriber that was ahead at a
 * failover has confirmed WAL that does not exist yet, and no copy could follow it there. */
static void ask(struct local *local, struct sql *connection, sql_next *next)
{
    char data[2048];
    struct text sql;

    text_init(&sql, data, sizeof data);
    text_addf(
        &sql,
        "SELECT slot_name, plugin, " LOGICAL_DATABASE ", %s, restart_lsn,"
        " CASE WHEN pg_catalog.pg_is_in_recovery() THEN confirmed_flush_lsn"
        " ELSE least(confirmed_flush_lsn, pg_catalog.pg_current_wal_flush_lsn()) END, %s,"
        " coalesce(" LOGICAL_IS_USABLE " AND NOT " LOGICAL_IS_UNREADY ", false),"
        " " LOGICAL_IS_FINISHED " FROM pg_catalog.pg_get_replication_slots()",
        logical_identity(local),
        pg_has_synced_slots(local->data_version) ? LOGICAL_HAS_FAILOVER : "false");
    ASSERT(!text_overflowed(&sql));
    step_sql(local, connection, data, LOCAL_QUERY_MS, next);
}

static bool read_flag(const struct sql_result *result, uint32_t row, enum column column)
{
    return text_equal(sql_cell(result, row, column), "t");
}

static bool has_name(const struct sql_result *result, const char *name)
{
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (text_equal(sql_cell(result, row, COLUMN_NAME), name)) {
            return true;
        }
    }
    return false;
}

static void ask_for_round(struct local *local)
{
    uint8_t message[SLOT_PLACES_HEADER_BYTES];

    put_u32(message, SLOT_PLACES_HURRY);
    local->events->send(local->owner, local->action.successor.node, message, sizeof message);
}

static void go_on(struct local *local)
{
    step_disconnect(local);
    local->logical->comparison->has_passed = true;
    local->logical->comparison->next(local);
}

/* The next round puts a new slot into the status. Then the replicas make their copies, and the
 * request waits for that. */
static void refuse(struct local *local, const struct compared_slot *slot, const char *what)
{
    local->logical->has_looked = false;
    local->logical->ended_ms = 0;
    local_fail(
        local, "\"%s\" has %s of the logical slot \"%s\": retry later, or request a failover",
        local->action.successor.name, what, slot->name);
}

/* Where the copy stands; 0: there is none. */
static uint64_t find_copy(const struct sql_result *result, const struct compared_slot *slot)
{
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (text_equal(sql_cell(result, row, COLUMN_NAME), slot->name) &&
            read_flag(result, row, COLUMN_USABLE) &&
            text_equal(sql_cell(result, row, COLUMN_IDENTITY), slot->identity)) {
            return logical_read_lsn(result, row, COLUMN_CONFIRMED_LSN);
        }
    }
    return 0;
}

static void ask_again(struct local *local);
static void go_on_uncompared(struct local *local);

static bool is_behind(
    const struct sql_result *result, const struct compared_slot *slot, uint64_t lsn)
{
    if (slot->demand == DEMAND_GONE) {
        return has_name(result, slot->name);
    }
    return lsn != 0 ? lsn < slot->confirmed_lsn : !has_name(result, slot->name);
}

/* In the end a copy may be a little behind, as after a failover. But one from before the oldest WAL
 * of the slot may be that of an earlier slot. */
static void on_copies(struct local *local, const struct sql_result *result)
{
    const struct comparison *comparison = local->logical->comparison;
    const bool is_patient = time_since(clock_boot_ms(), comparison->began_ms) < PATIENCE_MS;
    bool waits = false;

    if (result->failure != SQL_FAILURE_NONE && !comparison->needs_copies) {
        go_on_uncompared(local);
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(
            local, "could not read the logical slots of \"%s\": %s", local->action.successor.name,
            watch_words_of_server(result->text));
        return;
    }
    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct compared_slot *slot = &comparison->slots[i];
        const uint64_t lsn = find_copy(result, slot);

        if (slot->demand == DEMAND_NAME && !is_patient && !has_name(result, slot->name)) {
            refuse(local, slot, "not reserved the name");
            return;
        }
        if (slot->demand != DEMAND_COPY) {
            waits = waits || (is_patient && is_behind(result, slot, lsn));
            continue;
        }
        if (lsn == 0 || (!is_patient && lsn < slot->restart_lsn)) {
            refuse(local, slot, lsn == 0 ? "no usable copy" : "only an outdated copy");
            return;
        }
        waits = waits || (is_patient && lsn < slot->confirmed_lsn);
    }
    if (waits) {
        ask_for_round(local);
        step_poll(local, POLL_MS, ask_again);
    } else {
        go_on(local);
    }
}

static void ask_successor(struct local *local)
{
    ask(local, local->work, on_copies);
}

/* A job may have dropped its slot meanwhile. */
static void on_slots_again(struct local *local, const struct sql_result *result)
{
    struct comparison *comparison = local->logical->comparison;

    for (uint32_t i = 0; i < comparison->count && result->failure == SQL_FAILURE_NONE; i++) {
        if (!has_name(result, comparison->slots[i].name)) {
            comparison->slots[i].demand = DEMAND_GONE;
        }
    }
    ask_successor(local);
}

static void ask_again(struct local *local)
{
    if (watch_is_up(local)) {
        ask(local, local->watch, on_slots_again);
    } else {
        ask_successor(local);
    }
}

/* pg_hba_replica may keep the primary out. Then only the status of the successor tells. */
static void go_on_uncompared(struct local *local)
{
    log_warning(
        "the logical slots are not compared with their copies on \"%s\", so a slot created in the "
        "last few seconds may be lost",
        local->action.successor.name);
    go_on(local);
}

/* A slot that the last round has not seen is late only if that round knew of the request. */
static enum demand demand_ordinary(struct local *local, const char *name)
{
    const struct logical_slot *known = logical_find(local->logical, name);
    const enum slot_care care = known != NULL ? known->care : SLOT_CARE_LATE;

    if (care == SLOT_CARE_NO_ROOM) {
        return DEMAND_NOTHING;
    }
    return logical_refuses_feedback(local) ||
                   (care == SLOT_CARE_LATE && local->logical->is_change_seen)
               ? DEMAND_NAME
               : DEMAND_COPY;
}

static enum demand find_demand(struct local *local, const struct sql_result *result, uint32_t row)
{
    const char *name = sql_cell(result, row, COLUMN_NAME);

    if (!read_flag(result, row, COLUMN_USABLE)) {
        return DEMAND_NOTHING;
    }
    if (slots_is_logical_setting(local, name)) {
        return DEMAND_COPY;
    }
    if (!read_flag(result, row, COLUMN_FINISHED) ||
        !logical_may_keep(
            local, name, sql_cell(result, row, COLUMN_PLUGIN),
            sql_cell(result, row, COLUMN_DATABASE))) {
        return DEMAND_NOTHING;
    }
    return read_flag(result, row, COLUMN_FAILOVER) ? DEMAND_COPY : demand_ordinary(local, name);
}

/* The copy of a slot that was just dropped would keep WAL on the next primary for ever. */
static void add_dropped(const struct logical *logical, const struct sql_result *result)
{
    for (uint32_t i = 0; i < logical->count; i++) {
        if (logical->slots[i].is_ordinary && !has_name(result, logical->slots[i].name)) {
            struct compared_slot *slot = &logical->comparison->slots[logical->comparison->count++];

            *slot = (struct compared_slot){.demand = DEMAND_GONE};
            text_copy_cut(slot->name, sizeof slot->name, logical->slots[i].name);
        }
    }
}

static void on_slots(struct local *local, const struct sql_result *result)
{
    struct comparison *comparison = local->logical->comparison;

    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "could not read the logical slots: %s", result->text);
        return;
    }
    comparison = realloc(
        comparison, sizeof *comparison +
                        (result->row_count + local->logical->count) * sizeof *comparison->slots);
    ASSERT(comparison != NULL);
    local->logical->comparison = comparison;
    for (uint32_t row = 0; row < result->row_count; row++) {
        const enum demand demand = find_demand(local, result, row);

        if (demand != DEMAND_NOTHING) {
            struct compared_slot *slot = &comparison->slots[comparison->count++];

            slot->demand = demand;
            comparison->needs_copies = comparison->needs_copies || demand == DEMAND_COPY;
            text_copy_cut(slot->name, sizeof slot->name, sql_cell(result, row, COLUMN_NAME));
            text_copy_cut(
                slot->identity, sizeof slot->identity, sql_cell(result, row, COLUMN_IDENTITY));
            slot->restart_lsn = logical_read_lsn(result, row, COLUMN_RESTART_LSN);
            slot->confirmed_lsn = logical_read_lsn(result, row, COLUMN_CONFIRMED_LSN);
        }
    }
    add_dropped(local->logical, result);
    if (comparison->count == 0) {
        go_on(local);
        return;
    }
    ask_for_round(local);
    step_tell_preparing(
        local, "\"%s\" is updating its copies of logical slots", local->action.successor.name);
    step_try_there(local, action_rewind_user(local), ask_successor, go_on_uncompared);
}

void slots_compare(struct local *local, local_step *next)
{
    const bool may_have_slots = local->logical->count > 0 || logical_keeps_found(local);

    if (local->action.successor.node == 0 || !may_have_slots) {
        next(local);
        return;
    }
    /* Only a switchover names its next upstream. A daemon that leaves goes in any case, and so does
     * a primary that answers no queries. */
    if (local->action.upstream.node == 0 || !local->facts.sql_ok || !watch_is_up(local)) {
        ask_for_round(local);
        next(local);
        return;
    }
    free(local->logical->comparison);
    local->logical->comparison = malloc(sizeof *local->logical->comparison);
    ASSERT(local->logical->comparison != NULL);
    *local->logical->comparison = (struct comparison){.next = next, .began_ms = clock_boot_ms()};
    ask(local, local->watch, on_slots);
}

void slots_compare_again(struct local *local, local_step *next)
{
    if (local->logical->comparison != NULL && !local->logical->comparison->has_passed) {
        slots_compare(local, next);
    } else {
        next(local);
    }
}
