/*
 * Replication slots: those that are needed are made, and those that nobody needs are dropped.
 *
 * One statement does it, beside the status query. It makes a physical slot for each other member,
 * and the permanent ones. A standby moves these slots to what their members and readers have. So
 * after a promotion it still has the WAL that they lack.
 *
 * It drops other physical slots that are not in use, and on a standby also logical ones. Otherwise
 * they would keep WAL until the disk is full. For the same reason a member that is absent for too
 * long loses its slot. Slots that a rule of ignore_slots names are left alone.
 *
 * Without use_slots nothing is made or moved. Then the members' slots are dropped too, which may be
 * left from before, and physical slots of other names are somebody else's.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/version.h"

#define EVERY_MS  5000
#define SQL_BYTES ((size_t)16 * 1024)

static void add_name(struct text *sql, const char *name, bool *first)
{
    text_add(sql, *first ? "" : ", ");
    sql_add_literal(sql, name);
    *first = false;
}

static bool is_wanted(const struct local *local, uint32_t index)
{
    const uint64_t absent_ms = local->slots.items[index].absent_ms;
    const uint64_t ttl_ms = (uint64_t)local->dynamic.member_slots_ttl_ms;

    if (!local->pg.use_slots || (ttl_ms == 0 && local->facts.in_recovery)) {
        return false;
    }
    return absent_ms == 0 || absent_ms < ttl_ms;
}

/* The physical slots among the permanent ones. */
static void add_permanent(const struct local *local, struct text *sql, bool *first)
{
    char own[PG_NAME_SIZE];

    pg_slot_name(local->conf->name, own, sizeof own);
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        const struct conf_slot *slot = &local->dynamic.permanent.items[i];
        const bool elsewhere =
            slot->cluster_type != NULL && !text_equal_nocase(slot->cluster_type, "primary");

        if (slot->type == CONF_SLOT_PHYSICAL && slot->name != NULL && !elsewhere &&
            !text_equal(slot->name, own)) {
            add_name(sql, slot->name, first);
        }
    }
}

/* logical_uv.c looks after these, and after the physical slots that have their names. */
static void add_logical(const struct local *local, struct text *sql, bool *first)
{
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        if (logical_is_kept(local, &local->dynamic.permanent.items[i])) {
            add_name(sql, local->dynamic.permanent.items[i].name, first);
        }
    }
}

/* Names of the slots that should be there, as an array. A standby makes only those permanent ones
 * that its primary has. But it keeps them while it becomes a primary itself. */
static void add_wanted(const struct local *local, bool has_permanent, struct text *sql)
{
    bool first = true;

    text_add(sql, "ARRAY[");
    for (uint32_t i = 0; i < local->slots.count; i++) {
        if (is_wanted(local, i)) {
            add_name(sql, local->slots.items[i].name, &first);
        }
    }
    if (has_permanent && local->pg.use_slots) {
        add_permanent(local, sql, &first);
    }
    text_add(sql, "]::pg_catalog.text[]");
}

/*
 * The condition for an unused physical slot to be dropped. One that has lost its WAL is of no use,
 * and one with an xmin keeps dead rows if its member streams from another server. If they are
 * needed, they are made anew the next time.
 */
static void add_unneeded(const struct local *local, struct text *sql)
{
    bool first = true;

    if (local->pg.use_slots) {
        text_add(
            sql, "wal_status OPERATOR(pg_catalog.=) 'lost' OR xmin IS NOT NULL"
                 " AND name OPERATOR(pg_catalog.=) ANY (ARRAY[");
        for (uint32_t i = 0; i < local->slots.count; i++) {
            if (local->slots.items[i].elsewhere) {
                add_name(sql, local->slots.items[i].name, &first);
            }
        }
        text_add(sql, "]::pg_catalog.text[]) OR name OPERATOR(pg_catalog.<>) ALL (");
        /* In a standby cluster nobody would move the permanent slots from before. */
        add_wanted(local, !(local->following && local->upstream.unproven), sql);
        text_add(sql, ")");
        return;
    }
    text_add(sql, "name OPERATOR(pg_catalog.=) ANY (ARRAY[");
    for (uint32_t i = 0; i < local->slots.count; i++) {
        add_name(sql, local->slots.items[i].name, &first);
    }
    text_add(sql, "]::pg_catalog.text[])");
}

static void add_rule(struct text *sql, const char *column, const char *value)
{
    if (value != NULL) {
        text_addf(sql, " AND %s OPERATOR(pg_catalog.=) pg_catalog.quote_ident(", column);
        sql_add_literal(sql, value);
        text_add(sql, ")");
    }
}

/* Slots that are not to be touched. All that a rule of ignore_slots says must be true of a slot. */
static void add_ignored(const struct local *local, struct text *sql)
{
    text_add(sql, "(false");
    for (uint32_t i = 0; i < local->dynamic.ignored_slots.count; i++) {
        const struct conf_slot *slot = &local->dynamic.ignored_slots.items[i];
        const char *type = slot->type == CONF_SLOT_LOGICAL    ? "logical"
                           : slot->type == CONF_SLOT_PHYSICAL ? "physical"
                                                              : NULL;

        text_add(sql, " OR true");
        add_rule(sql, "name", slot->name);
        add_rule(sql, "slot_type", type);
        add_rule(sql, "plugin", slot->plugin);
        add_rule(sql, "database", slot->database);
    }
    text_add(sql, ")");
}

static void add_made(const struct local *local, struct text *sql)
{
    text_add(
        sql, "made AS (SELECT wanted, pg_catalog.pg_create_physical_replication_slot("
             "wanted::pg_catalog.name, true) FROM pg_catalog.unnest(");
    add_wanted(local, !local->facts.in_recovery, sql);
    text_addf(
        sql,
        ") AS wanted WHERE NOT EXISTS"
        " (SELECT FROM slot WHERE name OPERATOR(pg_catalog.=) wanted)%s)",
        local->slots_failed ? " AND false" : "");
}

/*
 * A logical slot that the settings do not name belongs to the primary. If that becomes a standby,
 * nobody reads the slot there, and it would keep WAL until the disk is full.
 */
static void add_dropped(const struct local *local, struct text *sql)
{
    bool first = true;

    text_add(
        sql, ", dropped AS (SELECT name, slot_type,"
             " pg_catalog.pg_drop_replication_slot(name::pg_catalog.name)"
             " FROM unused WHERE name OPERATOR(pg_catalog.<>) ALL (ARRAY[");
    add_logical(local, sql, &first);
    text_add(
        sql, "]::pg_catalog.text[]) AND CASE WHEN slot_type OPERATOR(pg_catalog.=) 'logical'"
             " THEN pg_catalog.pg_is_in_recovery()"
             " ELSE ");
    add_unneeded(local, sql);
    text_add(sql, " END AND NOT ");
    add_ignored(local, sql);
    text_addf(sql, "%s)", local->dynamic.pause ? " AND false" : "");
}

/* Never past what is here, and never back, which PostgreSQL refuses. A primary moves only the slots
 * of members that stream from another standby. */
static void add_moved(const struct local *local, struct text *sql)
{
    const char *end = local->facts.in_recovery ? "pg_catalog.pg_last_wal_replay_lsn()"
                                               : "pg_catalog.pg_current_wal_flush_lsn()";

    text_add(
        sql, ", known (member, lsn) AS (VALUES (''::pg_catalog.text, NULL::pg_catalog.pg_lsn)");
    for (uint32_t i = 0; i < local->slots.count; i++) {
        const struct pg_slot *slot = &local->slots.items[i];
        char lsn[PG_LSN_TEXT_SIZE];

        if (slot->lsn != 0 && is_wanted(local, i) &&
            (slot->elsewhere || local->facts.in_recovery)) {
            pg_lsn_print(slot->lsn, lsn);
            text_add(sql, ", (");
            sql_add_literal(sql, slot->name);
            text_addf(sql, ", '%s')", lsn);
        }
    }
    text_addf(
        sql,
        "), moved AS (SELECT pg_catalog.pg_replication_slot_advance(name::pg_catalog.name,"
        " least(lsn, %s)) FROM idle JOIN known"
        " ON member OPERATOR(pg_catalog.=) name WHERE xmin IS NULL"
        " AND wal_status OPERATOR(pg_catalog.<>) 'lost' AND restart_lsn"
        " OPERATOR(pg_catalog.<) least(lsn, %s))",
        end, end);
}

/* How far their readers are. The primary tells it to the standbys. */
static void add_places(const struct local *local, struct text *sql)
{
    bool first = true;

    text_add(
        sql, ", (SELECT pg_catalog.string_agg(pg_catalog.concat(name, ' ', restart_lsn), ',')"
             " FROM slot WHERE slot_type OPERATOR(pg_catalog.=) 'physical'"
             " AND restart_lsn IS NOT NULL AND name OPERATOR(pg_catalog.=) ANY (ARRAY[");
    if (!local->facts.in_recovery && local->pg.use_slots) {
        add_permanent(local, sql, &first);
    }
    text_add(sql, "]::pg_catalog.text[]))");
}

/* A logical slot that only the primary has. PostgreSQL itself makes some while it copies tables,
 * and from version 17 on it can copy slots to the standbys. */
static void add_lone(const struct local *local, struct text *sql)
{
    bool first = true;

    text_add(
        sql, ", (SELECT pg_catalog.min(name) FROM slot"
             " WHERE slot_type OPERATOR(pg_catalog.=) 'logical' AND NOT temporary AND NOT failover"
             " AND name OPERATOR(pg_catalog.!~) '^pg_[0-9]+_sync_'"
             " AND name OPERATOR(pg_catalog.<>) ALL (ARRAY[");
    add_logical(local, sql, &first);
    text_add(sql, "]::pg_catalog.text[]) AND NOT ");
    add_ignored(local, sql);
    text_addf(
        sql, "%s)",
        local->pg.use_slots && !local->facts.in_recovery && local->slots.count != 0 ? ""
                                                                                    : " AND false");
}

static void note_lone(struct local *local, const char *name)
{
    char *known = local->facts.lone_slot;

    if (!text_equal(name, known)) {
        text_copy_cut(known, sizeof local->facts.lone_slot, name);
        local_flush(local);
    }
}

static void log_names(const char *what, const char *names)
{
    if (names != NULL) {
        log_info("%s: %s", what, names);
    }
}

static void on_slots(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    local->slots_running = false;
    if (result->failure != SQL_FAILURE_NONE) {
        log_warning("could not update the replication slots: %s", result->text);
        if (text_equal(result->sqlstate, "53400")) {
            local->facts.slots_full = true;
            local_flush(local);
        }
        /* If there is no room for one more the others must be moved on and dropped all the same. */
        local->slots_failed = !local->slots_failed;
        return;
    }
    local->facts.slots_full = local->facts.slots_full && local->slots_failed;
    local->slots_failed = false;
    if (result->row_count == 1) {
        const char *places = sql_cell(result, 0, 4);

        text_copy_cut(
            local->facts.permanent_slots, sizeof local->facts.permanent_slots,
            places == NULL ? "" : places);
        note_lone(local, sql_cell(result, 0, 5) != NULL ? sql_cell(result, 0, 5) : "");
        log_names("replication slots made", sql_cell(result, 0, 0));
        log_names("replication slots dropped, because nobody needs them", sql_cell(result, 0, 1));
        log_names(
            "logical replication slots dropped, because they would only keep WAL on a replica;"
            " ignore_slots keeps them",
            sql_cell(result, 0, 2));
    }
}

void slots_tend(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();
    struct text sql;
    struct err err;
    char *data;

    if (!local->slots_known || local->slots_running || local->busy || !watch_is_up(local) ||
        (!local->facts.in_recovery && !local->facts.writable) ||
        (local->slots_ms != 0 && time_since(now_ms, local->slots_ms) < EVERY_MS)) {
        return;
    }
    data = malloc(SQL_BYTES);
    ASSERT(data != NULL);
    text_init(&sql, data, SQL_BYTES);
    text_addf(
        &sql,
        "WITH slot AS MATERIALIZED (SELECT slot_name::pg_catalog.text AS name, slot_type,"
        " pg_catalog.quote_ident(plugin) AS plugin, CASE WHEN datoid IS NOT NULL THEN"
        " (pg_catalog.pg_identify_object(1262, datoid, 0)).name END AS database,"
        " active, temporary, wal_status, xmin, restart_lsn, %s AS failover"
        " FROM pg_catalog.pg_get_replication_slots()%s),"
        " unused AS (SELECT * FROM slot WHERE NOT active AND NOT temporary),"
        " idle AS (SELECT * FROM unused WHERE slot_type OPERATOR(pg_catalog.=) 'physical'), ",
        pg_has_synced_slots(local->data_version) ? "failover" : "false",
        pg_has_synced_slots(local->data_version) ? " WHERE NOT synced" : "");
    add_made(local, &sql);
    add_dropped(local, &sql);
    add_moved(local, &sql);
    text_add(
        &sql, " SELECT (SELECT pg_catalog.string_agg(wanted, ', ') FROM made),"
              " (SELECT pg_catalog.string_agg(name, ', ') FROM dropped"
              " WHERE slot_type OPERATOR(pg_catalog.=) 'physical'),"
              " (SELECT pg_catalog.string_agg(name, ', ') FROM dropped"
              " WHERE slot_type OPERATOR(pg_catalog.=) 'logical'),"
              " (SELECT pg_catalog.count(*) FROM moved)");
    add_places(local, &sql);
    add_lone(local, &sql);
    local->slots_ms = now_ms;
    if (text_overflowed(&sql)) {
        log_error("there are too many replication slots in the settings");
    } else if (sql_query(local->watch, data, LOCAL_QUERY_MS, on_slots, local, &err) == STATUS_OK) {
        local->slots_running = true;
    }
    free(data);
}

static const struct pg_slot *find_slot(const struct pg_slots *slots, const char *name)
{
    for (uint32_t i = 0; i < slots->count; i++) {
        if (text_equal(slots->items[i].name, name)) {
            return &slots->items[i];
        }
    }
    return NULL;
}

const struct pg_slot *slots_find(const struct local *local, const char *name)
{
    return find_slot(&local->slots, name);
}

void local_set_slots(struct local *local, const struct pg_slots *slots)
{
    bool is_news = !local->slots_known || slots->count != local->slots.count;

    ASSERT(slots->count <= PG_SLOTS_MAX);
    for (uint32_t i = 0; i < slots->count; i++) {
        const struct pg_slot *slot = &slots->items[i];
        const struct pg_slot *old = find_slot(&local->slots, slot->name);

        is_news = is_news || old == NULL || (old->absent_ms == 0) != (slot->absent_ms == 0);
    }
    local->slots = *slots;
    local->slots_known = true;
    backlog_take(local, slots->unarchived);
    if (is_news) {
        local->slots_ms = 0; /* Look at once. */
    }
}
