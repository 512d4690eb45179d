/*
 * Replication slots: those that are needed are made, and those that nobody needs are dropped.
 *
 * Every few seconds a round looks at the slots of this server, and pgctl/sql/slot_plan.h decides
 * what they need. Each step is a statement of its own. So a slot that PostgreSQL refuses does not
 * stop the others, and the status query does not wait for hundreds of slots.
 *
 * There is a physical slot for each other member, and there are the permanent ones. A standby moves
 * these slots to what their members and readers have. So after a promotion it still has the WAL
 * that they lack. It asks the daemon of the primary where the readers are. An older daemon does not
 * answer, and tells as many positions in its status as fit there.
 */

#include "pgctl/local/slots/slots_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/slot_block_sys.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/replica_slots_uv.h"
#include "pgctl/local/slots/slot_record_uv.h"
#include "pgctl/slot_places.h"
#include "pgctl/sql/slot_plan.h"
#include "pgctl/sql/standby_slots.h"
#include "pgctl/version.h"

#define EVERY_MS 5000

/* The round that looks after the physical slots. */
struct slot_keeping {
    struct slot_round *round; /* Private to slots_uv.c. */
};
LOCAL_STATE(slot_keeping);

struct slot_round {
    bool has_looked;
    struct slot_scene
        scene;             /* Of the last look. Its slots are on the heap, and it has no wishes. */
    struct slot_plan plan; /* Its steps are on the heap. */
    uint32_t wished;       /* This many slots of the members and of the settings are to exist. */
    uint32_t at;           /* The step that runs. */
    bool make_has_failed;  /* In this round ... */
    bool make_had_failed;  /* ... and in the one before, so the log has said why. */
    char *places;          /* Where the readers of the permanent slots are; NULL: not known. */
    uint64_t places_node;  /* The primary that has told this; 0: this server is the primary. */
    uint64_t asked_ms;     /* When the primary was last asked for them. */
};

static struct slot_round *round_of(struct local *local)
{
    if (local->slot_keeping->round == NULL) {
        local->slot_keeping->round = calloc(1, sizeof *local->slot_keeping->round);
        ASSERT(local->slot_keeping->round != NULL);
    }
    return local->slot_keeping->round;
}

void slots_free(struct local *local)
{
    slot_record_forget(local);
    if (local->slot_keeping->round != NULL) {
        free(local->slot_keeping->round->scene.found);
        free(local->slot_keeping->round->plan.steps);
        free(local->slot_keeping->round->places);
        free(local->slot_keeping->round);
        local->slot_keeping->round = NULL;
    }
}

/* --- What the settings say. --- */

static bool is_physical_here(const struct local *local, const struct conf_slot *slot)
{
    return slot->type == CONF_SLOT_PHYSICAL && local->pg.use_slots &&
           (slot->cluster_type == NULL || text_equal_nocase(slot->cluster_type, "primary"));
}

static const struct conf_slot *find_setting(const struct local *local, const char *name)
{
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        if (text_equal(local->dynamic.permanent.items[i].name, name)) {
            return &local->dynamic.permanent.items[i];
        }
    }
    return NULL;
}

bool slots_is_permanent(const struct local *local, const char *name)
{
    const struct conf_slot *slot = find_setting(local, name);

    return slot != NULL && is_physical_here(local, slot);
}

bool slots_is_logical_setting(const struct local *local, const char *name)
{
    const struct conf_slot *slot = find_setting(local, name);

    return slot != NULL && logical_is_kept(local, slot);
}

static bool matches(const char *rule, const char *value)
{
    return rule == NULL || (value != NULL && text_equal(rule, value));
}

bool slots_is_ignored(
    const struct local *local, const char *name, const char *plugin, const char *database)
{
    const int type = plugin != NULL ? CONF_SLOT_LOGICAL : CONF_SLOT_PHYSICAL;

    for (uint32_t i = 0; i < local->dynamic.ignored_slots.count; i++) {
        const struct conf_slot *rule = &local->dynamic.ignored_slots.items[i];

        if ((rule->type < 0 || rule->type == type) && matches(rule->name, name) &&
            matches(rule->plugin, plugin) && matches(rule->database, database)) {
            return true;
        }
    }
    return false;
}

/* --- Where the readers of the permanent slots are. --- */

static void ask_primary(struct local *local)
{
    struct slot_round *round = round_of(local);
    uint8_t question[SLOT_PLACES_HEADER_BYTES];
    bool has_physical = false;

    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        has_physical = has_physical || is_physical_here(local, &local->dynamic.permanent.items[i]);
    }
    if (has_physical && local->slots.primary != 0 &&
        time_since(clock_boot_ms(), round->asked_ms) >= EVERY_MS) {
        round->asked_ms = clock_boot_ms();
        put_u32(question, SLOT_PLACES_QUESTION);
        local->events->send(local->owner, local->slots.primary, question, sizeof question);
    }
}

static void answer_standby(struct local *local, uint64_t peer)
{
    const struct slot_round *round = round_of(local);
    size_t length;
    uint8_t *answer;

    if (!local->facts.writable || round->places == NULL || round->places_node != 0) {
        return;
    }
    length = strlen(round->places);
    answer = malloc(SLOT_PLACES_HEADER_BYTES + length + 1);
    ASSERT(answer != NULL);
    put_u32(answer, SLOT_PLACES_ANSWER);
    memcpy(&answer[SLOT_PLACES_HEADER_BYTES], round->places, length + 1);
    local->events->send(local->owner, peer, answer, (uint32_t)(SLOT_PLACES_HEADER_BYTES + length));
    free(answer);
}

static void take_answer(struct local *local, const char *text, size_t length)
{
    struct slot_round *round = round_of(local);
    char *places = strndup(text, length);

    ASSERT(places != NULL);
    if (round->places == NULL || !text_equal(places, round->places)) {
        local->slots_ms = 0; /* Look at once. */
    }
    free(round->places);
    round->places = places;
    round->places_node = local->slots.primary;
}

bool slots_receive(struct local *local, uint64_t peer, const uint8_t *bytes, uint32_t size)
{
    const uint32_t kind = size < SLOT_PLACES_HEADER_BYTES ? 0 : get_u32(bytes);

    if (kind == SLOT_PLACES_QUESTION) {
        answer_standby(local, peer);
    } else if (kind == SLOT_PLACES_ANSWER && peer == local->slots.primary) {
        take_answer(
            local, (const char *)&bytes[SLOT_PLACES_HEADER_BYTES], size - SLOT_PLACES_HEADER_BYTES);
    } else if (kind == SLOT_PLACES_HURRY && peer == local->slots.primary) {
        local_announce(local, NEWS_COPIES_AWAITED);
        logical_hurry(local);
    } else if (kind == SLOT_PLACES_NEWS && peer == local->slots.primary) {
        logical_hurry(local);
    } else if (kind == SLOT_PLACES_SNAPSHOT) {
        logical_log_snapshot(local);
    } else if (kind == SLOT_PLACES_SEEDED && size >= SLOT_PLACES_HEADER_BYTES + sizeof(uint32_t)) {
        logical_note_seeded(local, peer, get_u32(&bytes[SLOT_PLACES_HEADER_BYTES]));
    }
    return kind == SLOT_PLACES_QUESTION || kind == SLOT_PLACES_ANSWER ||
           (kind >= SLOT_PLACES_HURRY && kind <= SLOT_PLACES_SEEDED);
}

/* On the primary. */
static void note_places(struct local *local)
{
    struct slot_round *round = round_of(local);
    struct pg_facts *facts = &local->facts;
    const size_t size = (size_t)local->dynamic.permanent.count * SLOT_PLACE_BYTES_MAX + 1;
    struct text first;
    struct text all;

    free(round->places);
    round->places = malloc(size);
    ASSERT(round->places != NULL);
    round->places_node = 0;
    text_init(&all, round->places, size);
    text_init(&first, facts->permanent_slots, sizeof facts->permanent_slots);
    facts->permanent_slot_count = 0;
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        const struct conf_slot *setting = &local->dynamic.permanent.items[i];
        const struct slot_found *slot = slot_plan_find(&round->scene, setting->name);

        if (is_physical_here(local, setting) && slot != NULL && !slot->is_logical &&
            slot->restart_lsn != 0) {
            slot_places_add(&all, slot->name, slot->restart_lsn);
            slot_places_add(&first, slot->name, slot->restart_lsn);
            facts->permanent_slot_count++;
        }
    }
}

/* --- The slots that should be there. --- */

struct wishes {
    uint32_t count;
    struct slot_wish items[PG_SLOTS_MAX + CONF_SLOTS_MAX];
};

/* The settings may name the slot of a member. */
static void add_wish(struct wishes *wishes, const char *name, struct slot_wish more)
{
    struct slot_wish *wish = wishes->items;

    while (wish < &wishes->items[wishes->count] && !text_equal(wish->name, name)) {
        wish++;
    }
    if (wish == &wishes->items[wishes->count]) {
        *wish = (struct slot_wish){.lsn = 0};
        text_copy_cut(wish->name, sizeof wish->name, name);
        wishes->count++;
    }
    wish->is_kept = wish->is_kept || more.is_kept;
    wish->is_made = wish->is_made || more.is_made;
    wish->is_elsewhere = wish->is_elsewhere || more.is_elsewhere;
    wish->lsn = u64_max(wish->lsn, more.lsn);
}

/* A primary moves only the slots of members that stream from another standby. */
static void wish_members(const struct local *local, struct wishes *wishes)
{
    const uint64_t ttl_ms = (uint64_t)local->dynamic.member_slots_ttl_ms;
    const bool in_recovery = local->facts.in_recovery;

    for (uint32_t i = 0; i < local->slots.count; i++) {
        const struct pg_slot *slot = &local->slots.items[i];
        const bool is_kept = local->pg.use_slots && (ttl_ms != 0 || !in_recovery) &&
                             (slot->absent_ms == 0 || slot->absent_ms < ttl_ms);

        add_wish(
            wishes, slot->name,
            (struct slot_wish){
                .is_kept = is_kept,
                .is_made = is_kept,
                .is_elsewhere = slot->elsewhere,
                .lsn = is_kept && (slot->elsewhere || in_recovery) ? slot->lsn : 0,
            });
    }
}

/* A standby makes only those that its primary has. But it keeps the others, also while it becomes a
 * primary itself. In a standby cluster nobody would move them. */
static void wish_permanent(struct local *local, struct wishes *wishes)
{
    const struct slot_round *round = round_of(local);
    const bool in_recovery = local->facts.in_recovery;
    const bool is_kept = !(local->following && local->upstream.unproven);
    const bool is_told =
        in_recovery && round->places_node != 0 && round->places_node == local->slots.primary;
    char own[PG_NAME_SIZE];

    pg_slot_name(local->conf->name, own, sizeof own);
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        const struct conf_slot *slot = &local->dynamic.permanent.items[i];
        uint64_t lsn;

        if (!is_physical_here(local, slot) || text_equal(slot->name, own)) {
            continue;
        }
        lsn = is_told ? slot_places_find(round->places, slot->name) : 0;
        add_wish(
            wishes, slot->name,
            (struct slot_wish){
                .is_kept = is_kept,
                .is_made = is_kept && (!in_recovery || (lsn != 0 && !local->slots.needs_no_copies)),
                .is_elsewhere = lsn != 0,
                .lsn = lsn,
            });
    }
}

/* --- The steps. --- */

static void take_step(struct local *local);

static void note_failure(struct local *local, const struct slot_step *step, const char *why)
{
    static const char *const verbs[] = {
        [SLOT_DROP] = "drop", [SLOT_MAKE] = "create", [SLOT_MOVE] = "advance"};
    struct slot_round *round = local->slot_keeping->round;
    struct slot_found *slot = slot_plan_find(&round->scene, step->name);
    bool is_known = round->make_had_failed;

    if (step->verb == SLOT_MAKE) {
        round->make_has_failed = true;
    } else {
        is_known = slot->has_failed;
        slot->has_failed = true;
    }
    if (!is_known) {
        log_warning(
            "could not %s the replication slot \"%s\": %s", verbs[step->verb], step->name, why);
    }
}

static void on_step(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct slot_round *round = local->slot_keeping->round;
    const struct slot_step *step = &round->plan.steps[round->at++];

    if (result->failure != SQL_FAILURE_NONE) {
        note_failure(local, step, result->text);
    } else if (step->verb == SLOT_MOVE) {
        slot_plan_find(&round->scene, step->name)->has_failed = false;
    } else if (result->row_count == 1 && step->verb == SLOT_MAKE) {
        log_info("replication slot created: %s", step->name);
    } else if (result->row_count == 1) {
        log_info("replication slot \"%s\" dropped, because %s", step->name, step->why);
        act_record("slot", "the slot \"%s\" was dropped, because %s", step->name, step->why);
    }
    take_step(local);
}

/* A reader may have come since the look, so each statement looks again. */
void slots_add_statement(const struct slot_step *step, struct text *sql)
{
    static const char of_slot[] = " FROM pg_catalog.pg_get_replication_slots() WHERE"
                                  " slot_name::pg_catalog.text OPERATOR(pg_catalog.=) ";
    char lsn[PG_LSN_TEXT_SIZE];

    switch (step->verb) {
    case SLOT_DROP:
        text_addf(sql, "SELECT pg_catalog.pg_drop_replication_slot(slot_name)%s", of_slot);
        sql_add_literal(sql, step->name);
        text_add(sql, " AND NOT active");
        return;
    case SLOT_MAKE:
        text_add(sql, "SELECT pg_catalog.pg_create_physical_replication_slot(");
        sql_add_literal(sql, step->name);
        text_addf(sql, ", true) WHERE NOT EXISTS (SELECT%s", of_slot);
        sql_add_literal(sql, step->name);
        text_add(sql, ")");
        return;
    case SLOT_MOVE:
        pg_lsn_print(step->lsn, lsn);
        text_addf(
            sql, "SELECT pg_catalog.pg_replication_slot_advance(slot_name, '%s')%s", lsn, of_slot);
        sql_add_literal(sql, step->name);
        text_addf(sql, " AND NOT active AND restart_lsn OPERATOR(pg_catalog.<) '%s'", lsn);
        return;
    }
    UNREACHABLE();
}

/* The rest of a round is left to the next one if an action or a pause has begun meanwhile. */
static void take_step(struct local *local)
{
    const struct slot_round *round = local->slot_keeping->round;
    char data[1024];
    struct text sql;
    struct err err;

    local->slots_running = false;
    if (round->at == round->plan.count || !watch_is_up(local)) {
        return; /* If a slow disk has ended the session, other queries get their turn first. */
    }
    if (local->busy || local->dynamic.pause != round->scene.is_paused) {
        local->slots_ms = 0; /* A member may be waiting for its slot. */
        return;
    }
    text_init(&sql, data, sizeof data);
    slots_add_statement(&round->plan.steps[round->at], &sql);
    ASSERT(!text_overflowed(&sql));
    if (sql_query(local->watch, data, LOCAL_QUERY_MS, on_step, local, &err) == STATUS_OK) {
        local->slots_running = true;
    } else {
        log_debug("the replication slots have to wait: %s", err.text);
    }
}

/* --- The look. --- */

enum column {
    COLUMN_MOST,
    COLUMN_END_LSN,
    COLUMN_NAME, /* NULL in the only row of a server without slots. */
    COLUMN_PLUGIN,
    COLUMN_DATABASE,
    COLUMN_ACTIVE,
    COLUMN_LOST,
    COLUMN_HAS_XMIN,
    COLUMN_RESTART_LSN,
    COLUMN_POSTGRES_KEEPS, /* It is temporary, or PostgreSQL has copied it from the primary. */
    COLUMN_CONFIRMED_LSN,  /* NULL while a logical slot is being made. */
    COLUMN_FAILOVER,
    COLUMN_STANDBY_SLOTS,
    COLUMN_OF_CLUSTER, /* See struct slot_dir. */
    COLUMN_BLOCKED,
};

#define HAS_CLAIM                                                                               \
    "(pg_catalog.pg_stat_file(pg_catalog.concat('pg_replslot/', slot_name, '" SLOT_CLAIM_ENDING \
    "'),"                                                                                       \
    " true)).size IS NOT NULL"
#define HAS_CARE      LOGICAL_HAS_NOTE(SLOT_CARE_FILE)
#define HAS_FORMER    LOGICAL_HAS_NOTE(SLOT_FORMER_FILE)
#define IS_OF_CLUSTER HAS_CARE " OR " HAS_FORMER " OR " HAS_CLAIM " OR " LOGICAL_IS_UNREADY
#define IS_BLOCKED    "plugin IS NULL AND " LOGICAL_HAS_NOTE(SLOT_BLOCKED_FILE)

static void add_look(const struct local *local, struct text *sql)
{
    const bool syncs = pg_has_synced_slots(local->data_version);

    text_addf(
        sql,
        "SELECT pg_catalog.current_setting('max_replication_slots'),"
        " CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn()"
        " ELSE pg_catalog.pg_current_wal_flush_lsn() END, slot_name, plugin,"
        " CASE WHEN datoid IS NOT NULL THEN"
        " (pg_catalog.parse_ident((pg_catalog.pg_identify_object(1262, datoid, 0)).name))[1] END,"
        " active, wal_status OPERATOR(pg_catalog.=) 'lost', xmin IS NOT NULL, restart_lsn,"
        " temporary OR %s AND pg_catalog.pg_is_in_recovery(), confirmed_flush_lsn, %s,"
        " coalesce(pg_catalog.current_setting('" STANDBY_SLOTS_PARAMETER "', true), ''),"
        " " IS_OF_CLUSTER ", " IS_BLOCKED
        " FROM (SELECT) AS server LEFT JOIN pg_catalog.pg_get_replication_slots() ON true"
        " ORDER BY slot_name",
        syncs ? "synced" : "false", syncs ? LOGICAL_HAS_FAILOVER : "false");
}

static bool read_flag(const struct sql_result *result, uint32_t row, enum column column)
{
    const char *cell = sql_cell(result, row, column);

    return cell != NULL && text_equal(cell, "t");
}

static uint64_t read_lsn(const struct sql_result *result, uint32_t row, enum column column)
{
    const char *cell = sql_cell(result, row, column);
    uint64_t lsn = 0;

    return cell != NULL && pg_lsn_parse(cell, &lsn) ? lsn : 0;
}

static bool is_new_ordinary(
    const struct local *local, const struct sql_result *result, uint32_t row)
{
    const char *name = sql_cell(result, row, COLUMN_NAME);

    return !local->facts.in_recovery && read_lsn(result, row, COLUMN_CONFIRMED_LSN) != 0 &&
           !read_flag(result, row, COLUMN_POSTGRES_KEEPS) && !slot_is_of_one_table(name) &&
           logical_may_keep(
               local, name, sql_cell(result, row, COLUMN_PLUGIN),
               sql_cell(result, row, COLUMN_DATABASE));
}

/* True if logical_uv.c looks after this slot, or may do so when it has looked. */
static bool is_left_to_logical(struct local *local, const struct sql_result *result, uint32_t row)
{
    const char *name = sql_cell(result, row, COLUMN_NAME);
    const struct logical_slot *known = logical_find(local->logical, name);

    if (known != NULL && known->is_found) {
        return !known->is_let_go;
    }
    if (known == NULL && is_new_ordinary(local, result, row)) {
        local->logical->is_asked = true;
    }
    if (known == NULL && read_flag(result, row, COLUMN_FAILOVER)) {
        if (!logical_may_keep(
                local, name, sql_cell(result, row, COLUMN_PLUGIN),
                sql_cell(result, row, COLUMN_DATABASE))) {
            local->logical->has_ignored = true;
            return false;
        }
        local->logical->has_looked = false;
        local->logical->ended_ms = 0;
    }
    return slots_is_logical_setting(local, name) ||
           (logical_must_look(local) && slots_find(local, name) == NULL);
}

static void read_marks(
    const struct local *local, const struct sql_result *result, uint32_t row,
    struct slot_found *slot)
{
    const bool is_of_cluster = read_flag(result, row, COLUMN_OF_CLUSTER);
    const bool is_lasting = read_lsn(result, row, COLUMN_CONFIRMED_LSN) != 0 &&
                            !read_flag(result, row, COLUMN_POSTGRES_KEEPS);

    slot->is_blocked = read_flag(result, row, COLUMN_BLOCKED);
    slot->is_unmarked = is_lasting && pg_decodes_on_standby(local->data_version) &&
                        !is_of_cluster && !read_flag(result, row, COLUMN_FAILOVER);
    slot->is_for_changes = slot->is_logical
                               ? is_lasting && !slot_is_of_one_table(slot->name)
                               : is_of_cluster || slots_is_logical_setting(local, slot->name);
}

static void read_slot(
    struct local *local, const struct sql_result *result, uint32_t row, struct slot_found *slot)
{
    const char *name = sql_cell(result, row, COLUMN_NAME);
    const char *plugin = sql_cell(result, row, COLUMN_PLUGIN);
    const struct logical_slot *known = logical_find(local->logical, name);
    /* The daemon has created it for an ordinary slot, so ignore_slots does not protect it. */
    const bool is_copy = known != NULL && known->is_let_go && known->here.care != SLOT_CARE_NONE;

    *slot = (struct slot_found){
        .is_logical = plugin != NULL,
        .is_let_go = known != NULL && known->is_let_go && known->here.is_tracked &&
                     slots_find(local, name) == NULL && !slots_is_permanent(local, name),
        .is_active = read_flag(result, row, COLUMN_ACTIVE),
        .is_lost = read_flag(result, row, COLUMN_LOST),
        .has_xmin = read_flag(result, row, COLUMN_HAS_XMIN),
        .is_spared = is_left_to_logical(local, result, row) ||
                     read_flag(result, row, COLUMN_POSTGRES_KEEPS) ||
                     (!is_copy && slots_is_ignored(
                                      local, name, plugin, sql_cell(result, row, COLUMN_DATABASE))),
        .was_ours = slots_is_logical_setting(local, name) ||
                    (known != NULL && !logical_is_foreign(known) &&
                     (!known->is_ordinary || known->here.is_tracked || plugin == NULL)),
        .restart_lsn = read_lsn(result, row, COLUMN_RESTART_LSN),
    };
    text_copy_cut(slot->name, sizeof slot->name, name);
    read_marks(local, result, row, slot);
}

/* NULL if the replicas copy this logical slot, or if it is ignored. */
static const char *why_uncopied(struct local *local, const struct slot_found *slot)
{
    const struct logical_slot *known = logical_find(local->logical, slot->name);

    if (known != NULL && known->is_ordinary) {
        return slot_care_why_left_out(known->care);
    }
    return slot->is_spared || logical_may_keep(local, slot->name, "", NULL)
               ? NULL
               : "a physical slot has its name on the replicas";
}

/* This also sets facts.lone_slot. No failover loses a slot that is lost already. */
static void read_slots(
    struct local *local, const struct sql_result *result, struct slot_scene *scene)
{
    const bool has_heirs = local->pg.use_slots && !scene->in_recovery && local->slots.count != 0;
    const char *subscriber = NULL;
    const char *lone = "";

    local->logical->has_ignored = false;
    scene->found = calloc(result->row_count, sizeof *scene->found);
    ASSERT(scene->found != NULL);
    for (uint32_t row = 0; row < result->row_count; row++) {
        struct slot_found *slot = &scene->found[scene->found_count];

        if (sql_cell(result, row, COLUMN_NAME) == NULL) {
            continue;
        }
        read_slot(local, result, row, slot);
        scene->found_count++;
        if ((lone[0] == '\0' || problem_is_accepted(local, FINDING_SLOT_NOT_COPIED, lone)) &&
            has_heirs && slot->is_logical && why_uncopied(local, slot) != NULL && !slot->is_lost &&
            !slot_is_of_one_table(slot->name) && read_lsn(result, row, COLUMN_CONFIRMED_LSN) != 0) {
            lone = slot->name;
            text_copy_cut(
                local->facts.why_lone, sizeof local->facts.why_lone, why_uncopied(local, slot));
        }
        if (subscriber == NULL && slot->is_active && read_flag(result, row, COLUMN_FAILOVER)) {
            subscriber = slot->name;
        }
    }
    subscribers_note_wait(local, scene, subscriber, sql_cell(result, 0, COLUMN_STANDBY_SLOTS));
    text_copy_cut(local->facts.lone_slot, sizeof local->facts.lone_slot, lone);
}

static void note_room(struct local *local, uint32_t needed, uint32_t most)
{
    if (needed > most && !local->facts.slots_full) {
        log_warning(
            "some replication slots are missing: max_replication_slots is %u, but %u are needed",
            most, needed);
    }
    local->facts.slots_full = needed > most;
}

static void plan_round(struct local *local, const struct sql_result *result)
{
    struct slot_round *round = round_of(local);
    struct wishes wishes;
    struct slot_scene scene = {
        .wishes = wishes.items,
        .most = (uint32_t)strtoul(sql_cell(result, 0, COLUMN_MOST), NULL, 10),
        .end_lsn = read_lsn(result, 0, COLUMN_END_LSN),
        .now_ms = clock_boot_ms(),
        .patience_ms = (uint64_t)local->dynamic.member_slots_ttl_ms,
        .use_slots = local->pg.use_slots,
        .in_recovery = local->facts.in_recovery,
        .follows = local->following,
        .is_paused = local->dynamic.pause,
    };

    wishes.count = 0;
    wish_members(local, &wishes);
    wish_permanent(local, &wishes);
    scene.wish_count = wishes.count;
    round->wished = 0;
    for (uint32_t i = 0; i < wishes.count; i++) {
        round->wished += wishes.items[i].is_made ? 1 : 0;
    }
    read_slots(local, result, &scene);
    slot_plan_remember(&scene, round->has_looked ? &round->scene : NULL, &round->plan);
    free(round->plan.steps);
    round->plan.steps = calloc(scene.found_count + scene.wish_count + 1, sizeof *round->plan.steps);
    ASSERT(round->plan.steps != NULL);
    slot_plan_make(&scene, &round->plan);
    note_room(local, round->plan.needed, scene.most);
    replica_slots_take(local, &scene);
    slot_record_take(local, &scene);

    scene.wishes = NULL;
    scene.wish_count = 0;
    free(round->scene.found);
    round->scene = scene;
    round->has_looked = true;
    round->at = 0;
    round->make_had_failed = round->make_has_failed;
    round->make_has_failed = false;
}

static void on_look(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    local->slots_running = false;
    if (result->failure != SQL_FAILURE_NONE || result->row_count == 0) {
        watch_warn(local, "could not read the replication slots", result);
        return;
    }
    if (local->busy) {
        local->slots_ms = 0; /* The role may be another one by the end of the action. */
        return;
    }
    plan_round(local, result);
    if (!local->facts.in_recovery) {
        note_places(local);
    }
    local_flush(local);
    take_step(local);
}

bool slots_lack_room(const struct local *local)
{
    const struct slot_round *round = local->slot_keeping->round;

    return round != NULL && round->has_looked && round->plan.needed >= round->scene.most;
}

uint32_t slots_room_for_logical(const struct local *local)
{
    const struct slot_round *round = local->slot_keeping->round;

    if (round == NULL || !round->has_looked) {
        return UINT32_MAX;
    }
    return round->scene.most > round->wished ? round->scene.most - round->wished : 0;
}

void slots_tend(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();
    char data[3072];
    struct text sql;

    if (!local->slots_known || local->slots_running || local->busy || !watch_is_up(local) ||
        (!local->facts.in_recovery && !local->facts.writable)) {
        return;
    }
    ask_primary(local);
    subscribers_tend_files(local);
    if (local->slots_ms != 0 && time_since(now_ms, local->slots_ms) < EVERY_MS) {
        return;
    }
    text_init(&sql, data, sizeof data);
    add_look(local, &sql);
    ASSERT(!text_overflowed(&sql));
    local->slots_ms = now_ms;
    local->slots_running = watch_ask(local, data, on_look);
}

/* --- What ha/ tells. --- */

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

bool slots_misses_member(const struct local *local)
{
    for (uint32_t i = 0; i < local->slots.count; i++) {
        if (local->slots.items[i].absent_ms != 0) {
            return true;
        }
    }
    return false;
}

bool slots_has_full_member(const struct local *local)
{
    for (uint32_t i = 0; i < local->slots.count; i++) {
        if (local->slots.items[i].is_full) {
            return true;
        }
    }
    return false;
}

static bool is_only_for_member(const struct local *local, const char *name)
{
    return local->pg.use_slots && !slots_is_permanent(local, name) &&
           !slots_is_ignored(local, name, NULL, NULL);
}

bool slots_is_of_silent_member(const struct local *local, const char *name)
{
    const struct pg_slot *slot = slots_find(local, name);

    return slot != NULL && slot->absent_ms != 0 && is_only_for_member(local, name);
}

bool slots_is_of_full_member(const struct local *local, const char *name)
{
    const struct pg_slot *slot = slots_find(local, name);

    return slot != NULL && slot->is_full && is_only_for_member(local, name);
}

void slots_take(struct local *local, const struct pg_slots *slots)
{
    const bool needed_none = local->slots.needs_no_copies;
    const bool has_other = local->slots.failover_slots != slots->failover_slots;
    const bool has_other_request = slots->is_change_due != local->slots.is_change_due;
    bool is_news = !local->slots_known || slots->count != local->slots.count;

    ASSERT(slots->count <= PG_SLOTS_MAX);
    for (uint32_t i = 0; i < slots->count; i++) {
        const struct pg_slot *slot = &slots->items[i];
        const struct pg_slot *old = find_slot(&local->slots, slot->name);

        is_news = is_news || old == NULL || (old->absent_ms == 0) != (slot->absent_ms == 0);
    }
    local->slots = *slots;
    local->slots_known = true;
    if (!slots->needs_no_copies && (needed_none || (has_other && logical_lacks_news(local)))) {
        logical_look_again(local);
    }
    time_watch(&local->logical->change_ms, slots->is_change_due, clock_boot_ms());
    if (has_other_request) {
        local->logical->is_change_seen = false;
        local->logical->is_asked = true;
        local->facts.slots_wait = local->facts.slots_late = false; /* The next round tells. */
        local_flush(local);
    }
    if (has_other || has_other_request) {
        local->logical->ended_ms = 0;
        watch_soon(local);
    }
    logical_judge_feedback(local);
    slots_stopped_judge(local);
    if (is_news) {
        local->slots_ms = 0; /* Look at once. */
    }
}
