/*
 * Seeds: how a standby gets copies without a restart, from PostgreSQL 16 on.
 *
 * Such a standby can create a logical slot itself, but that slot begins at the present, and
 * PostgreSQL silently forwards a consumer that is behind it. So the slot is only a seed, with a
 * name of its own. logical_copy_uv.c copies it to the name of an original once the consumer has
 * passed it. One seed serves all slots of its database.
 *
 * A seed is a temporary slot, so nothing is left of it after a crash. Its creation waits for the
 * open transactions of the primary. So it has a session of its own, and holds up nothing else. The
 * creation also waits for the primary to log its running transactions, which the standby asks for.
 *
 * Nobody may advance an original but its consumer. So the primary creates a slot of the settings
 * only after the seeds, and its copies then need no consumer.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/slot_places.h"
#include "pgctl/version.h"

#define RETRY_MS      5000  /* After a failure, and twice as long after each further one ... */
#define RETRY_MOST_MS 60000 /* ... up to this. */
#define SNAPSHOT_MS   200   /* The primary logs its running transactions at most this often. */
#define AWAIT_MS      5000 /* How long the primary waits for the seeds of a slot of the settings. */
#define UNMADE_MS     30000 /* A primary that has not created such a slot by then may never do so. */

static const char waits_for_transactions[] =
    "its copy is waiting for open transactions on the primary to finish; see pg_stat_activity and "
    "pg_prepared_xacts";

static void ask_for_round(struct local *local)
{
    local->logical->is_asked = true;
    watch_soon(local);
}

/* --- One seed. --- */

/* The session ends the slot. */
static void end_session(struct logical_seed *seed)
{
    seed->lsn = 0;
    connect_close(&seed->sql);
}

/* Another one is created after a pause. */
static void fail(struct local *local, struct logical_seed *seed, const char *why)
{
    if (!text_equal(seed->why, why) && watch_is_up(local) && !local->busy) {
        log_warning(
            "could not prepare the copies of logical slots in the database \"%s\": %s",
            seed->database, why);
    }
    text_copy_cut(seed->why, sizeof seed->why, why);
    seed->failed_ms = clock_boot_ms();
    seed->failure_count++;
    end_session(seed);
}

static void on_created(void *owner, const struct sql_result *result)
{
    struct logical_seed *seed = owner;

    if (result->failure == SQL_FAILURE_AUTH) {
        (void)connect_other_way(seed->local, seed->sql, result->failure, result->text);
    }
    if (result->failure != SQL_FAILURE_NONE) {
        fail(seed->local, seed, logical_words_of(result));
        return;
    }
    text_copy_cut(seed->name, sizeof seed->name, sql_cell(result, 0, 0));
    seed->lsn = logical_read_lsn(result, 0, 1);
    seed->why[0] = '\0';
    ask_for_round(seed->local);
}

static void on_connected(void *owner)
{
    const struct logical_seed *seed = owner;

    watch_soon(seed->local); /* The next status asks for a snapshot. */
}

/* PostgreSQL ends the session of an invalidated seed, and of one in a dropped database. */
static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct logical_seed *seed = owner;

    (void)failure;
    fail(seed->local, seed, err->text);
}

static void on_closed(void *owner)
{
    struct logical_seed *seed = owner;
    struct local *local = seed->local;

    if (--seed->holds == 0) {
        free(seed);
    }
    local_unhold(local);
}

static void create(struct local *local, struct logical_seed *seed)
{
    static const struct sql_events events = {
        .connected = on_connected, .failed = on_failed, .closed = on_closed};
    /* Without the check, a creation that waits would outlive its session. */
    static const char statement[] =
        "SET client_connection_check_interval = 1000; SELECT slot_name, lsn FROM"
        " pg_catalog.pg_create_logical_replication_slot(pg_catalog.concat('pgbaton_seed_',"
        " pg_catalog.pg_backend_pid())::pg_catalog.name, 'pgoutput', true)";
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = seed->database,
        .owner = seed,
    };
    struct err err;

    if (connect_here(local, limits, &events, &seed->sql, &err) != STATUS_OK) {
        fail(local, seed, err.text);
        return;
    }
    seed->holds++;
    local_hold(local);
    if (sql_query(seed->sql, statement, 0, on_created, seed, &err) != STATUS_OK) {
        fail(local, seed, err.text);
    }
}

static bool is_being_created(const struct logical_seed *seed)
{
    return seed->sql != NULL && seed->lsn == 0;
}

/* --- Which seeds there are. --- */

/* Such a slot is created by the primary in a moment. */
static bool is_coming(const struct logical_slot *slot)
{
    return !slot->is_found && slot->there.kind != LOGICAL_KIND_LOGICAL &&
           time_since(clock_boot_ms(), slot->listed_ms) < UNMADE_MS;
}

static const char *database_of(const struct logical_slot *slot)
{
    return slot->there.database[0] != '\0' ? slot->there.database : slot->database;
}

/* Only pgoutput has an option that gives a copy the flag two_phase. */
bool logical_uses_seed(const struct local *local, const struct logical_slot *slot)
{
    return local->logical->has_seeds &&
           (!slot->there.has_two_phase || text_equal(slot->there.plugin, "pgoutput"));
}

/* A seed keeps WAL, so none waits for a slot that cannot be copied, as without its plugin. */
static bool wants_seed(const struct local *local, const struct logical_slot *slot)
{
    return logical_uses_seed(local, slot) && !logical_has_failed(slot) &&
           logical_gets_copy(local, slot) && slot->here.kind != LOGICAL_KIND_LOGICAL &&
           (logical_is_alive(&slot->there) || is_coming(slot));
}

struct logical_seed *logical_find_seed(const struct local *local, const struct logical_slot *slot)
{
    struct logical_seed *seed = local->logical->seeds;

    while (seed != NULL && !text_equal(seed->database, database_of(slot))) {
        seed = seed->next;
    }
    return seed;
}

static struct logical_seed *add_seed(struct local *local, const struct logical_slot *slot)
{
    struct logical_seed *seed = calloc(1, sizeof *seed);

    ASSERT(seed != NULL);
    *seed = (struct logical_seed){.next = local->logical->seeds, .local = local, .holds = 1};
    text_copy_cut(seed->database, sizeof seed->database, database_of(slot));
    local->logical->seeds = seed;
    return seed;
}

static void remove_seed(struct logical_seed **link)
{
    struct logical_seed *seed = *link;

    *link = seed->next;
    end_session(seed);
    if (--seed->holds == 0) {
        free(seed);
    }
}

void logical_close_seeds(struct local *local)
{
    while (local->logical->seeds != NULL) {
        remove_seed(&local->logical->seeds);
    }
}

/* A seed takes no place that a member's slot or the name of a logical slot needs. */
static void tend_seed(struct local *local, struct logical_seed *seed, bool is_crowded)
{
    const uint64_t pause_ms = time_pause(RETRY_MS, seed->failure_count, RETRY_MOST_MS);

    if (is_crowded || (seed->sql == NULL && slots_lack_room(local))) {
        end_session(seed);
        text_copy_cut(seed->why, sizeof seed->why, logical_lacks_room);
    } else if (seed->sql == NULL && time_since(clock_boot_ms(), seed->failed_ms) >= pause_ms) {
        create(local, seed);
    }
}

static void tell_primary(struct local *local, enum slot_places_kind kind)
{
    uint8_t message[SLOT_PLACES_HEADER_BYTES + sizeof(uint32_t)];

    put_u32(message, kind);
    put_u32(&message[SLOT_PLACES_HEADER_BYTES], local->logical->names_crc);
    if (local->slots.primary != 0) {
        local->events->send(local->owner, local->slots.primary, message, sizeof message);
    }
}

void logical_tend_seeds(struct local *local)
{
    struct logical *logical = local->logical;
    const bool is_crowded = local->facts.slots_full || logical->has_lacked_room;
    bool has_coming = false;
    bool is_creating = false;

    for (uint32_t i = 0; i < logical->count; i++) {
        const struct logical_slot *slot = &logical->slots[i];
        struct logical_seed *seed = logical_find_seed(local, slot);

        has_coming = has_coming || is_coming(slot);
        if (wants_seed(local, slot)) {
            (seed != NULL ? seed : add_seed(local, slot))->is_wanted = true;
        }
    }
    for (struct logical_seed **link = &logical->seeds; *link != NULL;) {
        struct logical_seed *seed = *link;

        if (!seed->is_wanted) {
            remove_seed(link);
            continue;
        }
        seed->is_wanted = false;
        tend_seed(local, seed, is_crowded);
        is_creating = is_creating || is_being_created(seed);
        link = &seed->next;
    }
    if (has_coming && !is_creating) {
        tell_primary(local, SLOT_PLACES_SEEDED);
    }
}

const char *logical_why_unseeded(const struct local *local, const struct logical_slot *slot)
{
    const struct logical_seed *seed = logical_find_seed(local, slot);

    if (seed == NULL || seed->lsn != 0) {
        return NULL;
    }
    return is_being_created(seed) ? waits_for_transactions : seed->why;
}

/* --- What the standbys and the primary say to each other. --- */

/* The oldest WAL of an original also moves only to such a snapshot. */
static bool awaits_snapshot(const struct local *local, const struct logical_slot *slot)
{
    const struct logical_seed *seed = logical_find_seed(local, slot);

    return seed != NULL && wants_seed(local, slot) &&
           (is_being_created(seed) ||
            (seed->lsn != 0 && slot->there.has_two_phase && slot->there.is_active &&
             slot->there.confirmed_lsn >= seed->lsn));
}

void logical_ask_for_snapshot(struct local *local)
{
    for (uint32_t i = 0; i < local->logical->count; i++) {
        if (awaits_snapshot(local, &local->logical->slots[i])) {
            tell_primary(local, SLOT_PLACES_SNAPSHOT);
            return;
        }
    }
}

static void on_logged(void *owner, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(owner, "could not log the running transactions for a replica", result);
    }
}

void logical_log_snapshot(struct local *local)
{
    struct logical *logical = local->logical;

    if (local->facts.writable && watch_is_up(local) && !local->busy &&
        pg_decodes_on_standby(local->data_version) &&
        time_since(clock_boot_ms(), logical->snapshot_ms) >= SNAPSHOT_MS &&
        watch_ask(local, "SELECT pg_catalog.pg_log_standby_snapshot()", on_logged)) {
        logical->snapshot_ms = clock_boot_ms();
    }
}

static bool has_seeded(const struct logical *logical, uint64_t node)
{
    for (uint32_t i = 0; i < logical->seeded.count; i++) {
        if (logical->seeded.nodes[i] == node) {
            return logical->seeded.names_crc == logical->names_crc;
        }
    }
    return false;
}

void logical_note_seeded(struct local *local, uint64_t node, uint32_t names_crc)
{
    struct logical *logical = local->logical;

    if (names_crc != logical->names_crc || has_seeded(logical, node)) {
        return;
    }
    if (logical->seeded.names_crc != names_crc) {
        logical->seeded = (struct logical_seeded){.names_crc = names_crc};
    }
    if (logical->seeded.count < PG_SLOTS_MAX) {
        logical->seeded.nodes[logical->seeded.count++] = node;
    }
    ask_for_round(local);
}

bool logical_awaits_seeds(const struct local *local, const struct logical_slot *slot)
{
    if (!pg_decodes_on_standby(local->data_version) ||
        time_since(clock_boot_ms(), slot->listed_ms) >= AWAIT_MS) {
        return false;
    }
    for (uint32_t i = 0; i < local->slots.count; i++) {
        const struct pg_slot *member = &local->slots.items[i];

        if (member->node != 0 && member->absent_ms == 0 && !member->is_idle &&
            !has_seeded(local->logical, member->node)) {
            return true;
        }
    }
    return false;
}
