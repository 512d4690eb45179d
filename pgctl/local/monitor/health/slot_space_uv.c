/*
 * A look asks for all slots. If one of them retains much WAL, it then measures pg_wal, and
 * backup/archive/slot_room.h decides whether slots are dropped. pgctl/slot_progress.h judges the
 * consumers.
 *
 * An idle server that has only the slots of the members is not asked.
 */
#include "pgctl/local/monitor/health/slot_space_uv.h"

#include <stdlib.h>

#include "backup/archive/slot_room.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "findings/slot_figures.h"
#include "pgctl/datadir/files_segments_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/monitor/health/slot_drop_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/slot_progress.h"
#include "pgctl/version.h"

#define CALM_MS 2900 /* With every third status query. */
#define NEAR_MS 400

/* A slot is reported from the same amounts on as in slot_forgotten. */
#define TOLD_PARTS 10
#define TOLD_BYTES (UINT64_C(10) << 30)

/* The temporary slots from which a replica makes its copies. They end when no copy is awaited. */
#define SEED_PREFIX PRODUCT_NAME "_seed_"

struct seen_slot {
    char name[PG_NAME_SIZE];
    bool is_logical;
    bool is_copy;
    bool is_of_user;  /* It is no member's slot, and no temporary slot of the daemon. */
    bool was_dropped; /* It has replaced a logical slot that was filling the disk. */
    struct slot_room_slot room;
    struct slot_progress progress;
    enum slot_progress_verdict verdict;
};

struct slot_space {
    bool is_asking;    /* A query of a look or of a drop runs ... */
    uint64_t hang_ups; /* ... in this session of the watch. */
    bool is_measuring;
    uint64_t serial; /* It changes with the server, so that an older measurement is ignored. */
    uint64_t asked_ms;
    uint64_t asked_lsn;

    /* The last look. */
    struct seen_slot *slots; /* On the heap. The one that retains the most WAL comes first. */
    uint32_t count;
    uint64_t end_lsn;
    bool was_primary;
    bool has_own_limit; /* The user has set max_slot_wal_keep_size. */
    bool has_users;     /* A slot has `is_of_user`. */
    struct slot_figures figures;

    struct slot_room room;
    struct slot_room_verdict verdict;
    uint64_t free_bytes;
    uint32_t at; /* The next slot that may be dropped. */
    bool owes_checkpoint;
    uint64_t checkpoint_ms;      /* How long the running checkpoint has taken so far, ... */
    uint64_t last_checkpoint_ms; /* ... and how long the one before it took. */
};
LOCAL_STATE(slot_space);

static uint64_t bytes_since(const struct slot_space *space, uint64_t lsn)
{
    return lsn == 0 ? 0 : space->end_lsn - u64_min(lsn, space->end_lsn);
}

static struct seen_slot *find_slot(const struct slot_space *space, const char *name)
{
    for (uint32_t i = 0; i < space->count; i++) {
        if (text_equal(space->slots[i].name, name)) {
            return &space->slots[i];
        }
    }
    return NULL;
}

static bool allows_gap(const struct local *local)
{
    return local->dynamic.backup.stanza != NULL && local->dynamic.backup.allow_gap;
}

static bool may_drop(const struct local *local)
{
    const struct slot_space *space = local->slot_space;

    return local->pg.use_slots && local->slots_known && !local->dynamic.pause &&
           !space->has_own_limit && !local->busy && watch_is_up(local) &&
           (space->was_primary ? local->facts.writable : local->facts.in_recovery);
}

/* --- The findings. --- */

static void tell_slots(struct local *local)
{
    const struct slot_space *space = local->slot_space;
    struct findings found = {0};

    for (uint32_t i = 0; i < space->count; i++) {
        const struct seen_slot *slot = &space->slots[i];

        if (slot->was_dropped && space->was_primary) {
            findings_add(&found, FINDING_SLOT_DROPPED_FOR_SPACE, slot->name);
        } else if (!slot->is_copy && slot_room_is_chosen(&space->verdict, &slot->room)) {
            findings_add(&found, FINDING_SLOT_FILLS_DISK, slot->name);
        }
        if (slot->verdict != SLOT_PROGRESS_FINE) {
            findings_add(
                &found, FINDING_SLOT_CONSUMER_STUCK, slot->name,
                slot->verdict == SLOT_PROGRESS_FAILING ? "keeps reconnecting" : "is connected");
        }
    }
    (void)problem_tell(local, TOPIC_SLOT_CONSUMERS, &found);
}

/* The primary reports a slot of which the replicas have copies, unless their own space is short. */
static bool is_worth_telling(
    const struct local *local, const struct slot_room_scene *scene, const struct seen_slot *slot)
{
    const struct slot_space *space = local->slot_space;
    const uint64_t bytes = bytes_since(space, slot->room.restart_lsn);
    const uint64_t part_bytes = u64_min(scene->look->total_bytes / TOLD_PARTS, space->free_bytes);
    const bool is_read_here = space->was_primary || (slot->is_logical && !slot->is_copy);

    return slot->is_of_user && (is_read_here || space->verdict.is_near) &&
           bytes >= PG_SLOT_TOLD_BYTES && bytes >= u64_min(part_bytes, TOLD_BYTES) &&
           !slot_room_keeps_up(&space->room, scene, &slot->room) &&
           !problem_is_accepted(local, FINDING_SLOT_FORGOTTEN, slot->name);
}

/* A slot that is accepted makes way for the next one. slot_forgotten reports an inactive one. */
static void tell_largest(struct local *local, const struct slot_room_scene *scene)
{
    const struct slot_space *space = local->slot_space;
    struct findings found = {0};

    for (uint32_t i = 0; i < space->count; i++) {
        const struct seen_slot *slot = &space->slots[i];

        if (!is_worth_telling(local, scene, slot)) {
            continue;
        }
        if (!text_equal(local->facts.clients.uses[PG_USE_SLOT].name, slot->name)) {
            findings_add(
                &found, FINDING_SLOT_RETAINS_WAL, slot->name,
                finding_bytes(bytes_since(space, slot->room.restart_lsn)),
                finding_bytes(space->free_bytes));
        }
        if (!problem_is_accepted(local, FINDING_SLOT_RETAINS_WAL, slot->name)) {
            break;
        }
    }
    (void)problem_tell(local, TOPIC_SLOT_WAL, &found);
}

/* --- Checkpoints and drops. --- */

static void tend_checkpoint(struct local *local)
{
    struct slot_space *space = local->slot_space;

    if (local->checkpoint->sql != NULL) {
        space->checkpoint_ms = time_since(clock_boot_ms(), local->checkpoint->began_ms);
        return; /* It may have passed the files already, so an owed one follows it. */
    }
    if (space->checkpoint_ms != 0) {
        space->last_checkpoint_ms = space->checkpoint_ms;
        space->checkpoint_ms = 0;
    }
    if ((slot_drop_takes_checkpoint(local) || space->owes_checkpoint) && local->facts.writable &&
        !local->busy) {
        checkpoint_begin(local);
    }
    space->owes_checkpoint = false;
}

static void end_drops(struct local *local)
{
    local->slot_space->is_asking = false;
    tend_checkpoint(local);
}

/* After a failure the next look decides again, because the other drops alone may free nothing. */
static void drop_next(struct local *local)
{
    struct slot_space *space = local->slot_space;

    while (space->at < space->count && may_drop(local) && slot_drop_in_doubt(local) == NULL) {
        const struct seen_slot *slot = &space->slots[space->at++];
        struct slot_victim victim = {
            .is_copy = slot->is_copy,
            .restart_lsn = slot->room.restart_lsn,
            .confirmed_lsn = slot->room.confirmed_lsn,
            .retained_bytes = bytes_since(space, slot->room.restart_lsn),
            .free_bytes = space->free_bytes,
        };

        if (!slot_room_is_chosen(&space->verdict, &slot->room)) {
            continue;
        }
        text_copy_cut(victim.name, sizeof victim.name, slot->name);
        if (!slot_drop_begin(local, &victim, drop_next)) {
            break;
        }
        space->is_asking = true;
        space->hang_ups = local->hang_ups;
        return;
    }
    end_drops(local);
}

/* True if a statement was sent for it. */
static bool settle_doubt(struct local *local)
{
    const char *name = slot_drop_in_doubt(local);
    const struct seen_slot *slot = name == NULL ? NULL : find_slot(local->slot_space, name);
    enum slot_drop_found found = SLOT_DROP_FOUND_NOTHING;

    if (slot != NULL) {
        found = !slot->is_logical && slot->room.restart_lsn == 0 ? SLOT_DROP_FOUND_PLACEHOLDER
                                                                 : SLOT_DROP_FOUND_SLOT;
    }
    return name != NULL && slot_drop_settle(local, found, end_drops);
}

/* --- The volume. --- */

static void judge(struct local *local, const struct room_look *look)
{
    struct slot_space *space = local->slot_space;
    struct slot_room_slot *slots = calloc(space->count + 1, sizeof *slots);
    const struct slot_room_scene scene = {
        .look = look,
        .slots = slots,
        .count = space->count,
        .now_ms = clock_boot_ms(),
        .checkpoint_ms = u64_max(space->checkpoint_ms, space->last_checkpoint_ms),
        .is_primary = space->was_primary,
        .is_allowed = may_drop(local),
        .allows_gap = allows_gap(local),
    };

    ASSERT(slots != NULL);
    for (uint32_t i = 0; i < space->count; i++) {
        slots[i] = space->slots[i].room;
    }
    space->free_bytes = look->room_bytes;
    space->verdict = slot_room_judge(&space->room, &scene);
    space->owes_checkpoint = space->verdict.wants_checkpoint && local->checkpoint->sql == NULL;
    tell_largest(local, &scene);
    tell_slots(local);
    free(slots);
    space->at = space->verdict.is_due ? 0 : space->count;
    drop_next(local);
}

struct measure_args {
    uint64_t serial;
    struct wal_shape shape;
    struct room_look look;
};

static enum status work_measure(struct job *job, struct err *err)
{
    struct measure_args *args = job_args(job, sizeof *args);
    struct files_segments *segments = NULL;
    const enum status status = files_list_segments(&job->files, args->shape, &segments, err);

    job->memory = segments;
    if (status != STATUS_OK) {
        return status;
    }
    room_look_set_volume(&args->look, segments->total_bytes, segments->free_bytes);
    for (size_t i = 0; i < segments->count; i++) {
        room_look_add_segment(&args->look, segments->items[i].begin.lsn, segments->items[i].waits);
    }
    return STATUS_OK;
}

static void after_measure(struct local *local, struct job *job)
{
    const struct measure_args *args = job_args(job, sizeof *args);

    local->slot_space->is_measuring = false;
    if (job->status != STATUS_OK) {
        log_debug("it is not known whether a slot fills the disk: %s", job->err.text);
    } else if (args->serial == local->slot_space->serial) {
        judge(local, &args->look);
    }
}

/* --- The slots. --- */

enum column {
    COLUMN_WRITTEN_LSN,
    COLUMN_END_LSN,
    COLUMN_RESTARTPOINT_LSN, /* NULL on a primary. */
    COLUMN_KEEP_BYTES,
    COLUMN_CYCLE_BYTES,
    COLUMN_HAS_OWN_LIMIT,
    COLUMN_NAME, /* NULL in the only row of a server without slots. */
    COLUMN_PLUGIN,
    COLUMN_DATABASE,
    COLUMN_PID,
    COLUMN_RESTART_LSN,
    COLUMN_CONFIRMED_LSN,
    COLUMN_TEMPORARY,
    COLUMN_SYNCED,
    COLUMN_MARKED, /* A file says that it stands for a slot of the primary. */
    COLUMN_DROPPED,
    COLUMN_SENT_LSN,
    COLUMN_DECODED,
};

#define HAS_CARE_FILE LOGICAL_HAS_NOTE(SLOT_CARE_FILE)

/* It calls only functions, because any user can lock a view. */
static const char look_query[] =
    "WITH server AS MATERIALIZED (SELECT standby, CASE WHEN standby"
    " THEN pg_catalog.pg_last_wal_replay_lsn() ELSE pg_catalog.pg_current_wal_flush_lsn() END"
    " AS end_lsn, CASE WHEN standby THEN pg_catalog.pg_last_wal_receive_lsn()"
    " ELSE pg_catalog.pg_current_wal_insert_lsn() END AS written_lsn"
    " FROM pg_catalog.pg_is_in_recovery() AS standby)"
    " SELECT greatest(written_lsn, end_lsn), end_lsn,"
    " CASE WHEN standby THEN (SELECT redo_lsn FROM pg_catalog.pg_control_checkpoint()) END,"
    " pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_keep_size')),"
    " pg_catalog.pg_size_bytes(pg_catalog.current_setting('max_wal_size')),"
    " CASE WHEN %s THEN (SELECT source OPERATOR(pg_catalog.<>) 'default'"
    " FROM pg_catalog.pg_show_all_settings()"
    " WHERE name OPERATOR(pg_catalog.=) 'max_slot_wal_keep_size') END,"
    " slot_name, plugin, CASE WHEN datoid IS NOT NULL THEN"
    " (pg_catalog.parse_ident((pg_catalog.pg_identify_object(1262, datoid, 0)).name))[1] END,"
    " active_pid, CASE WHEN wal_status OPERATOR(pg_catalog.<>) 'lost' THEN restart_lsn END,"
    " confirmed_flush_lsn, temporary, %s,"
    " standby AND (" LOGICAL_IS_UNREADY " OR " HAS_CARE_FILE "),"
    " plugin IS NULL AND restart_lsn IS NULL AND " LOGICAL_WAS_DROPPED ","
    " CASE WHEN plugin IS NOT NULL THEN (SELECT sent_lsn FROM pg_catalog.pg_stat_get_wal_senders()"
    " WHERE pid OPERATOR(pg_catalog.=) active_pid) END, %s"
    " FROM server LEFT JOIN pg_catalog.pg_get_replication_slots() AS slot ON true"
    " ORDER BY 11, slot_name";

static const char decoded_column[] =
    "CASE WHEN plugin IS NOT NULL THEN (SELECT total_txns OPERATOR(pg_catalog.+) spill_count"
    " OPERATOR(pg_catalog.+) stream_count"
    " FROM pg_catalog.pg_stat_get_replication_slot(slot.slot_name::pg_catalog.text)) END";

static bool read_flag(const struct sql_result *result, uint32_t row, enum column column)
{
    const char *cell = sql_cell(result, row, column);

    return cell != NULL && text_equal(cell, "t");
}

static uint64_t read_number(const struct sql_result *result, uint32_t row, enum column column)
{
    const char *cell = sql_cell(result, row, column);

    return cell == NULL ? 0 : strtoull(cell, NULL, 10);
}

static bool is_copy(
    const struct local *local, const struct sql_result *result, uint32_t row, const char *name)
{
    const struct logical_slot *known = logical_find(local->logical, name);

    return !local->slot_space->was_primary &&
           (read_flag(result, row, COLUMN_MARKED) || read_flag(result, row, COLUMN_SYNCED) ||
            (known != NULL && !logical_is_foreign(known)));
}

/* PostgreSQL refuses to drop a copy that it has made. It does so when the original is gone. */
static enum slot_room_hold find_hold(
    const struct local *local, const struct sql_result *result, uint32_t row,
    const struct seen_slot *slot)
{
    const bool is_primary = local->slot_space->was_primary;
    const bool is_finished = slot->is_logical ? slot->room.confirmed_lsn != 0 : slot->is_copy;

    if (read_flag(result, row, COLUMN_TEMPORARY)) {
        return slot->is_of_user ? SLOT_ROOM_STAYS : SLOT_ROOM_YIELDS;
    }
    if (!slot->is_logical && sql_cell(result, row, COLUMN_PID) == NULL &&
        (slots_is_of_full_member(local, slot->name) ||
         (allows_gap(local) && slots_is_of_silent_member(local, slot->name)))) {
        return SLOT_ROOM_YIELDS;
    }
    if (!is_finished || slots_is_ignored(
                            local, slot->name, sql_cell(result, row, COLUMN_PLUGIN),
                            sql_cell(result, row, COLUMN_DATABASE))) {
        return SLOT_ROOM_STAYS;
    }
    return !is_primary && (read_flag(result, row, COLUMN_SYNCED) || logical_must_look(local))
               ? SLOT_ROOM_STAYS
               : SLOT_ROOM_MAY_GO;
}

static void read_slot(
    const struct local *local, const struct sql_result *result, uint32_t row,
    struct seen_slot *slot)
{
    const char *name = sql_cell(result, row, COLUMN_NAME);
    const struct seen_slot *known = find_slot(local->slot_space, name);
    const bool is_seed =
        read_flag(result, row, COLUMN_TEMPORARY) && text_starts_with(name, SEED_PREFIX);
    const struct slot_progress_sight sight = {
        .now_ms = clock_boot_ms(),
        .end_lsn = local->slot_space->end_lsn,
        .confirmed_lsn = logical_read_lsn(result, row, COLUMN_CONFIRMED_LSN),
        .sent_lsn = logical_read_lsn(result, row, COLUMN_SENT_LSN),
        .decoded = read_number(result, row, COLUMN_DECODED),
        .pid = (uint32_t)read_number(result, row, COLUMN_PID),
    };

    text_copy_cut(slot->name, sizeof slot->name, name);
    slot->is_logical = sql_cell(result, row, COLUMN_PLUGIN) != NULL;
    slot->is_copy = is_copy(local, result, row, name);
    slot->is_of_user = !is_seed && (slot->is_logical || slots_find(local, name) == NULL);
    slot->was_dropped = read_flag(result, row, COLUMN_DROPPED);
    slot->room.restart_lsn = logical_read_lsn(result, row, COLUMN_RESTART_LSN);
    slot->room.confirmed_lsn = sight.confirmed_lsn;
    slot->room.moved_ms = known != NULL && known->room.restart_lsn == slot->room.restart_lsn
                              ? known->room.moved_ms
                              : sight.now_ms;
    slot->room.hold = find_hold(local, result, row, slot);
    slot->progress = known != NULL ? known->progress : (struct slot_progress){.failures = 0};
    slot->verdict = slot_progress_judge(&slot->progress, &sight);
    if (sight.confirmed_lsn == 0 || slot->room.restart_lsn == 0 || slot->is_copy || is_seed) {
        slot->verdict = SLOT_PROGRESS_FINE;
    }
}

static void read_slots(struct local *local, const struct sql_result *result)
{
    struct slot_space *space = local->slot_space;
    struct seen_slot *slots = calloc(result->row_count, sizeof *slots);
    uint32_t count = 0;

    ASSERT(slots != NULL);
    space->end_lsn = logical_read_lsn(result, 0, COLUMN_END_LSN);
    space->was_primary = sql_cell(result, 0, COLUMN_RESTARTPOINT_LSN) == NULL;
    /* The first look at a user's slot has not asked, and so drops nothing. */
    space->has_own_limit = sql_cell(result, 0, COLUMN_HAS_OWN_LIMIT) == NULL ||
                           read_flag(result, 0, COLUMN_HAS_OWN_LIMIT);
    space->has_users = false;
    space->figures.count = 0;
    for (; count < result->row_count && sql_cell(result, count, COLUMN_NAME) != NULL; count++) {
        struct seen_slot *slot = &slots[count];

        read_slot(local, result, count, slot);
        space->has_users = space->has_users || slot->is_of_user;
        if (slot->is_logical && slot->is_of_user && !read_flag(result, count, COLUMN_TEMPORARY) &&
            space->figures.count < SLOT_FIGURES_MAX) {
            struct slot_figure *figure = &space->figures.items[space->figures.count++];

            text_copy_cut(figure->name, sizeof figure->name, slot->name);
            figure->is_active = !slot->is_copy && slot->progress.last.pid != 0;
            figure->lag_bytes = bytes_since(space, slot->room.confirmed_lsn);
            figure->retained_bytes = bytes_since(space, slot->room.restart_lsn);
        }
    }
    free(space->slots);
    space->slots = slots;
    space->count = count;
}

static void measure(struct local *local, const struct sql_result *result)
{
    struct slot_space *space = local->slot_space;
    struct measure_args args = {.serial = space->serial, .shape = archive_shape(local)};

    room_look_begin(
        &args.look, local->control.segment_bytes, logical_read_lsn(result, 0, COLUMN_WRITTEN_LSN),
        read_number(result, 0, COLUMN_KEEP_BYTES));
    args.look.cycle_bytes = read_number(result, 0, COLUMN_CYCLE_BYTES);
    if (!space->was_primary) {
        args.look.kept_lsn =
            u64_min(args.look.kept_lsn, logical_read_lsn(result, 0, COLUMN_RESTARTPOINT_LSN));
    }
    for (uint32_t i = 0; i < space->count; i++) {
        if (space->slots[i].room.restart_lsn != 0) {
            room_look_add_slot(
                &args.look, space->slots[i].name, space->slots[i].room.restart_lsn, false);
        }
    }
    space->is_measuring = true;
    job_submit_aside(JOB_NEW(local, work_measure, after_measure, args));
}

static void on_look(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct slot_space *space = local->slot_space;

    space->is_asking = false;
    if (result->failure != SQL_FAILURE_NONE || result->row_count == 0) {
        log_debug("the WAL of the slots is not known: %s", result->text); /* It is asked again. */
        return;
    }
    read_slots(local, result);
    if (!local->busy && settle_doubt(local)) {
        space->is_asking = true;
    } else if (slot_space_most_bytes(local) >= PG_SLOT_TOLD_BYTES) {
        measure(local, result);
    } else {
        space->room = (struct slot_room){.most_room_bytes = 0};
        space->verdict = (struct slot_room_verdict){.is_calm = true};
        space->last_checkpoint_ms = 0;
        (void)problem_end(local, TOPIC_SLOT_WAL);
        tell_slots(local);
    }
}

/* The creation of a logical slot writes WAL, but its drop does not. */
static bool is_due(const struct local *local)
{
    const struct slot_space *space = local->slot_space;

    return (space->has_users || space->asked_lsn != local->facts.position.lsn ||
            slot_drop_in_doubt(local) != NULL) &&
           time_since(clock_boot_ms(), space->asked_ms) >=
               (space->verdict.is_calm ? CALM_MS : NEAR_MS);
}

void slot_space_watch(struct local *local)
{
    struct slot_space *space = local->slot_space;
    char query[sizeof look_query + sizeof decoded_column + 16];

    if (space->is_measuring || (space->is_asking && space->hang_ups == local->hang_ups)) {
        return;
    }
    tend_checkpoint(local);
    if (!local->control_known || !local->slots_known || !is_due(local)) {
        return;
    }
    sql_print(
        query, sizeof query, look_query, space->has_users ? "true" : "false",
        pg_has_synced_slots(local->data_version) ? "synced" : "false",
        pg_has_slot_statistics(local->data_version) ? decoded_column : "0");
    space->asked_ms = clock_boot_ms();
    space->asked_lsn = local->facts.position.lsn;
    space->hang_ups = local->hang_ups;
    space->is_asking = watch_ask(local, query, on_look);
}

void slot_space_forget(struct local *local)
{
    struct slot_space *space = local->slot_space;

    free(space->slots);
    *space = (struct slot_space){.is_measuring = space->is_measuring, .serial = space->serial + 1};
    slot_drop_forget(local);
    (void)problem_forget(local, TOPIC_SLOT_WAL);
    (void)problem_forget(local, TOPIC_SLOT_CONSUMERS);
}

uint64_t slot_space_most_bytes(const struct local *local)
{
    const struct slot_space *space = local->slot_space;

    for (uint32_t i = 0; i < space->count; i++) {
        if (space->slots[i].is_of_user) {
            return bytes_since(space, space->slots[i].room.restart_lsn);
        }
    }
    return 0;
}

const struct slot_figures *local_slot_figures(const struct local *local)
{
    return &local->slot_space->figures;
}
