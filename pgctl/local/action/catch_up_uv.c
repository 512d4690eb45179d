/*
 * The primary commits a little WAL, and looks how long its successor needs to get and replay it. So
 * a standby tells its position even if no client writes.
 *
 * The same commits fill the WAL segment, because a change of primary sends segments and not
 * records. After a promotion each standby fetches the segment from its beginning, once on each
 * timeline, and synchronous commits wait for that. So the stop should come early in a segment. With
 * an archive the stop itself ends the segment, and sends its empty rest. Then it should come late.
 * pg_switch_wal() would send this rest in one piece, and synchronous commits would wait behind it.
 *
 * Logical decoding streams a large transaction before it knows that this is rolled back. It skips
 * those of other databases. So nothing is filled if a logical slot belongs to the daemon's
 * database.
 */
#include "pgctl/local/action/catch_up_uv.h"

#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/time.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/sql/session.h"
#include "pgctl/standby_name.h"
#include "pgctl/version.h"

#define MOMENT_MS     250  /* Replay that is not further behind does not hold up a promotion. */
#define STANDSTILL_MS 3000 /* For this long the successor has come no nearer. */
#define COMMIT_MS     10000
#define REST_MS       5000 /* Clients may have to wait this long for the replay that is left. */

#define OUTAGE_WEIGHT 2   /* A byte that is sent during the outage counts as this many before it. */
#define MEASURE_MS    500 /* Then the rate of the filling is known. */

#define EARLY_BYTES (256u << 10) /* From the beginning of a segment ... */
#define LATE_BYTES  (768u << 10) /* ... and from its end. Clients write on until the stop. */

/* Pieces of the filling grow while commits of clients wait less than this behind one. */
#define PIECE_MS        100
#define PIECE_BYTES_MIN (128u << 10)
#define PIECE_BYTES_MAX (8u << 20)

struct catch_up {
    local_step *next;
    bool fills;
    uint64_t from_lsn;     /* The filling began here ... */
    uint64_t from_ms;      /* ... and at this time; 0: it has not begun. */
    uint64_t piece_bytes;  /* 0: the last commit was an empty one. */
    uint64_t empty_ms;     /* An empty one gets to the successor in this time. */
    uint64_t commit_lsn;   /* The last commit ends here; 0: that is not known yet. */
    uint64_t commit_ms;    /* When it was begun ... */
    uint64_t arrived_ms;   /* ... and when the successor had it; 0: not yet. */
    uint64_t flushed_lsn;  /* Of the standby that it waits for ... */
    uint64_t flushed_ms;   /* ... and when it got there. */
    uint64_t least_bytes;  /* The least that it had to replay ... */
    uint64_t nearer_ms;    /* ... and when that was. */
    uint64_t nearer_lsn;   /* Its replay was here then. */
    uint64_t behind_lsn;   /* It was here ... */
    uint64_t behind_ms;    /* ... when it was first seen to be behind. */
    uint64_t vain_action;  /* In this action its replay did not catch up. */
    uint64_t stood_action; /* In this action a standby has got no WAL. */
};
LOCAL_STATE(catch_up);

struct places {
    uint64_t own_lsn;
    uint64_t flushed_lsn;
    uint64_t replayed_lsn;
    uint64_t slowest_lsn; /* Every standby that streams has flushed this. */
    bool archives;
    bool is_decoded; /* A logical slot belongs to the database of this session. */
};

#define ASK_PLACES                                                                        \
    "SELECT p.application_name, pg_current_wal_flush_lsn(), s.flush_lsn, s.replay_lsn,"   \
    " current_setting('archive_mode') <> 'off', EXISTS (SELECT FROM pg_replication_slots" \
    " WHERE database = current_database()) FROM pg_stat_get_wal_senders() s"              \
    " JOIN pg_stat_get_activity(NULL) p USING (pid) WHERE p.datid IS NULL"                \
    " AND s.state = 'streaming' AND p.application_name IS NOT NULL"                       \
    " AND s.flush_lsn IS NOT NULL AND s.replay_lsn IS NOT NULL"

static bool read_places(
    const struct local *local, const struct sql_result *result, struct places *places)
{
    bool has_successor = false;
    uint64_t lsn;

    if (result->failure != SQL_FAILURE_NONE) {
        log_warning("could not read the candidate's WAL position: %s", result->text);
        return false;
    }
    *places = (struct places){.slowest_lsn = UINT64_MAX};
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (!pg_lsn_parse(sql_cell(result, row, 2), &lsn)) {
            return false;
        }
        places->slowest_lsn = u64_min(places->slowest_lsn, lsn);
        if (standby_name_is_of(sql_cell(result, row, 0), local->action.successor.name)) {
            places->flushed_lsn = lsn;
            places->archives = text_equal(sql_cell(result, row, 4), "t") &&
                               (!local->conf_files->pauses_archiver ||
                                pg_switches_without_command(local->data_version));
            places->is_decoded = text_equal(sql_cell(result, row, 5), "t");
            has_successor = pg_lsn_parse(sql_cell(result, row, 1), &places->own_lsn) &&
                            pg_lsn_parse(sql_cell(result, row, 3), &places->replayed_lsn);
        }
    }
    return has_successor;
}

uint64_t catch_up_time_left(const struct local *local)
{
    return local->action.until_ms == 0 ? UINT64_MAX
                                       : time_since(local->action.until_ms, clock_boot_ms());
}

/* Only a switchover names its next upstream. A daemon that is stopped goes in any case. */
static bool is_switchover(const struct local *local)
{
    return local->action.upstream.node != 0;
}

static void end(struct local *local)
{
    step_disconnect(local);
    local->catch_up->next(local);
}

static void on_places(struct local *local, const struct sql_result *result);

static void look(struct local *local)
{
    step_sql(local, local->work, ASK_PLACES, LOCAL_QUERY_MS, on_places);
}

static void commit(struct local *local, uint64_t bytes)
{
    char sql[sizeof ASK_PLACES + 240];

    local->catch_up->commit_lsn = local->catch_up->arrived_ms = 0;
    local->catch_up->commit_ms = clock_boot_ms();
    sql_print(
        sql, sizeof sql, SESSION_COMMIT_MESSAGE("repeat(' ', %" PRIu64 ")") "; " ASK_PLACES, bytes);
    step_sql(local, local->work, sql, COMMIT_MS, on_places);
}

static void commit_empty(struct local *local)
{
    local->catch_up->piece_bytes = 0;
    commit(local, 0);
}

/* Even if its time is up, a switchover has to see how far its successor has replayed. */
static void await_arrival(struct local *local, uint64_t flushed_lsn)
{
    struct catch_up *catch_up = local->catch_up;

    if (flushed_lsn != catch_up->flushed_lsn) {
        catch_up->flushed_lsn = flushed_lsn;
        catch_up->flushed_ms = clock_boot_ms();
    }
    if (time_since(clock_boot_ms(), u64_max(catch_up->commit_ms, catch_up->flushed_ms)) <
            STANDSTILL_MS &&
        (catch_up_time_left(local) > 0 || (is_switchover(local) && catch_up->arrived_ms == 0))) {
        step_poll(local, LOCAL_POLL_MS, look);
    } else {
        catch_up->stood_action = local->action.id;
        end(local);
    }
}

/* How much WAL is missing up to a good place for the stop. */
static uint64_t find_unfilled(const struct local *local, const struct places *places)
{
    const uint64_t segment_bytes = local->control.segment_bytes;
    const uint64_t used_bytes = places->own_lsn % segment_bytes;
    const uint64_t rest_bytes = segment_bytes - used_bytes;

    if (local->catch_up->from_lsn / segment_bytes != places->own_lsn / segment_bytes ||
        places->is_decoded) {
        return 0;
    }
    if (places->archives) {
        return rest_bytes > LATE_BYTES + PIECE_BYTES_MIN ? rest_bytes - LATE_BYTES : 0;
    }
    /* Without the filling the used part is fetched twice. */
    return local->sync.wanted > 0 && used_bytes > EARLY_BYTES &&
                   rest_bytes <= 2 * used_bytes * OUTAGE_WEIGHT
               ? rest_bytes
               : 0;
}

/* With an archive each byte helps. Without one, a segment that is filled only in part does harm. */
static bool has_time_to_fill(const struct local *local, const struct places *places, uint64_t bytes)
{
    const uint64_t took_ms = time_since(clock_boot_ms(), local->catch_up->from_ms);
    const uint64_t done_bytes = u64_max(places->own_lsn - local->catch_up->from_lsn, 1);
    const uint64_t needed_ms =
        places->archives || took_ms < MEASURE_MS ? 0 : bytes * took_ms / done_bytes;

    return needed_ms < catch_up_time_left(local);
}

static void fill(struct local *local, const struct places *places)
{
    struct catch_up *catch_up = local->catch_up;
    const uint64_t took_ms = time_since(catch_up->arrived_ms, catch_up->commit_ms);
    uint64_t bytes;

    if (catch_up->from_ms == 0) {
        catch_up->from_lsn = places->own_lsn;
        catch_up->from_ms = clock_boot_ms();
    }
    bytes = find_unfilled(local, places);
    bytes = has_time_to_fill(local, places, bytes) ? bytes : 0;
    /* The stop waits until every standby has all WAL, and nobody can write then. */
    if (bytes == 0 && places->slowest_lsn < catch_up->commit_lsn &&
        catch_up->stood_action != local->action.id) {
        step_tell_preparing(local, "%s", "another replica is receiving the last WAL");
        await_arrival(local, places->slowest_lsn);
        return;
    }
    if (bytes == 0) {
        end(local);
        return;
    }
    catch_up->empty_ms = catch_up->piece_bytes == 0 ? took_ms : catch_up->empty_ms;
    catch_up->piece_bytes = time_since(took_ms, catch_up->empty_ms) < PIECE_MS
                                ? u64_min(catch_up->piece_bytes * 2, PIECE_BYTES_MAX)
                                : catch_up->piece_bytes / 2;
    catch_up->piece_bytes = u64_max(catch_up->piece_bytes, PIECE_BYTES_MIN);
    step_tell_preparing(
        local, "\"%s\" is receiving the rest of the WAL segment: %" PRIu64 " %%",
        local->action.successor.name, 100 - bytes * 100 / local->control.segment_bytes);
    commit(local, u64_min(bytes, catch_up->piece_bytes));
}

/* True if a promotion would replay these bytes within REST_MS. */
static bool is_short(const struct local *local, const struct places *places, uint64_t bytes)
{
    const struct catch_up *catch_up = local->catch_up;
    const uint64_t moving_rate = (places->replayed_lsn - catch_up->behind_lsn) * 1000 /
                                 u64_max(time_since(clock_boot_ms(), catch_up->behind_ms), 1);
    const bool stands = places->replayed_lsn == catch_up->nearer_lsn &&
                        time_has_lasted(catch_up->nearer_ms, STANDSTILL_MS, clock_boot_ms());

    return bytes / (REST_MS / 1000) <
           u64_max(stands ? 0 : moving_rate, local->action.successor.held_rate);
}

static void await_replay(struct local *local, const struct places *places)
{
    struct catch_up *catch_up = local->catch_up;
    const char *name = local->action.successor.name;
    const uint64_t bytes = catch_up->commit_lsn - places->replayed_lsn;
    bool is_in_vain;
    char size[32];
    struct text text;

    text_init(&text, size, sizeof size);
    amount_add_bytes(&text, bytes);
    if (catch_up->behind_ms == 0) {
        catch_up->behind_lsn = places->replayed_lsn;
        catch_up->behind_ms = clock_boot_ms();
    }
    if (bytes < catch_up->least_bytes) {
        catch_up->least_bytes = bytes;
        catch_up->nearer_lsn = places->replayed_lsn;
        catch_up->nearer_ms = clock_boot_ms();
    }
    is_in_vain = time_has_lasted(catch_up->nearer_ms, STANDSTILL_MS, clock_boot_ms());
    if ((is_in_vain || catch_up_time_left(local) == 0) &&
        (!is_switchover(local) || is_short(local, places, bytes))) {
        log_warning(
            "replay on \"%s\" is not catching up, so clients will wait while it replays %s", name,
            size);
        catch_up->vain_action = local->action.id;
    } else if (is_in_vain) {
        local_fail(
            local, "replay on \"%s\" is not catching up (%s): wait, or request a failover", name,
            size);
        return;
    }
    step_tell_preparing(local, "\"%s\" has %s of WAL to replay", name, size);
    commit_empty(local);
}

static void on_places(struct local *local, const struct sql_result *result)
{
    struct catch_up *catch_up = local->catch_up;
    struct places places;

    if (!read_places(local, result, &places)) {
        end(local);
        return;
    }
    catch_up->commit_lsn = catch_up->commit_lsn != 0 ? catch_up->commit_lsn : places.own_lsn;
    time_watch(&catch_up->arrived_ms, places.flushed_lsn >= catch_up->commit_lsn, clock_boot_ms());
    if (catch_up->arrived_ms == 0) {
        await_arrival(local, places.flushed_lsn);
    } else if (
        places.replayed_lsn < catch_up->commit_lsn && catch_up->vain_action != local->action.id) {
        if (time_has_lasted(catch_up->arrived_ms, MOMENT_MS, clock_boot_ms())) {
            await_replay(local, &places);
        } else {
            step_poll(local, LOCAL_POLL_MS, look);
        }
    } else if (catch_up->fills) {
        fill(local, &places);
    } else {
        end(local);
    }
}

static void begin(struct local *local, bool fills, local_step *next)
{
    const struct catch_up before = *local->catch_up;

    *local->catch_up = (struct catch_up){
        .next = next,
        .fills = fills,
        .least_bytes = UINT64_MAX,
        .vain_action = before.vain_action,
        .stood_action = before.stood_action,
    };
    if (local->action.successor.node == 0 || !local->facts.writable) {
        next(local);
    } else {
        step_try_here(local, commit_empty, end);
    }
}

void catch_up_replay(struct local *local, local_step *next)
{
    begin(local, false, next);
}

void catch_up_segment(struct local *local, local_step *next)
{
    begin(local, local->control_known && !local->facts.wal_lacks_room, next);
}
