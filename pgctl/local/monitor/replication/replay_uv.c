/*
 * Sessions of users on a standby that hold up its replay.
 *
 * They read what the next record changes. PostgreSQL cancels them after
 * max_standby_streaming_delay, but not all: a session whose client reads nothing notices only
 * SIGTERM, and one that computes for hours in one step notices nothing, see sessions_uv.c. Or a
 * database or tablespace was dropped: then replay waits, without a limit, until every session has
 * closed its files.
 *
 * Such a standby cannot be promoted. And if its primary changes, it gets no WAL from the new one,
 * because replay has to ask for it. This file finds the sessions, and sessions_uv.c decides whether
 * they are ended.
 */
#include "pgctl/local/monitor/replication/replay_uv.h"

#include <inttypes.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/os/proc_sys.h"

#define PATIENCE_MS 10000 /* For PostgreSQL to cancel them, and for them to end. */

/* While nobody is primary. */
#define PLEDGE_PATIENCE_MS 500

#define HURRY_MS 1000 /* A primary that still waits says so more often. */

#define NAMED_MS       5000 /* Then people read for which query replay waits. */
#define LOOK_MS        250
#define LAST_RESORT_MS 3000 /* Until then only the sessions that SQL names are ended. */

/* We do not know what each session reads, so all that are in a transaction may be the one. Those
 * that send a base backup are in none. */
#define MAY_HOLD_UP                                                                    \
    "backend_type OPERATOR(pg_catalog.~) '^(client backend|walsender)$'"               \
    " AND (xact_start IS NOT NULL OR wait_event OPERATOR(pg_catalog.=) 'ClientWrite')" \
    " AND pid OPERATOR(pg_catalog.<>) pg_catalog.pg_backend_pid()"

#define BLOCKERS                                                               \
    "SELECT pid FROM pg_catalog.pg_stat_get_activity(NULL) WHERE " MAY_HOLD_UP \
    " AND " REPLAY_IS_HELD_UP " ORDER BY backend_start, pid"

#define WAITS_FOR_ALL                                      \
    "SELECT FROM pg_catalog.pg_stat_get_activity(NULL)"    \
    " WHERE backend_type OPERATOR(pg_catalog.=) 'startup'" \
    " AND wait_event OPERATOR(pg_catalog.=) 'ProcSignalBarrier'"

#define REPLAY "replay on this replica"

/* Sessions that hold up the replay of a standby. */
struct replay {
    uint64_t lsn;         /* Replay stands here ... */
    uint64_t since_ms;    /* ... since then, or it has a reason to. */
    uint64_t freed_ms;    /* PROMOTE: when it began, or such sessions were last ended. */
    local_step *next;     /* See replay_free(). */
    uint64_t streamed_ms; /* When it last had a WAL receiver. */
    uint64_t logins_ms;   /* When it was last looked for log-ins that hold it up. */
    uint64_t looked_ms;   /* When replay_end_clients() last looked. */
    uint64_t held_ms;     /* For how long clients have held up this change of the primary. */
    uint64_t awaited_ms;  /* The primary has called for replay_hurry() since then ... */
    uint64_t hurried_ms;  /* ... and last at this time. */
    struct told told;
};
LOCAL_STATE(replay);

/* --- How far replay has to get. --- */

struct find_whole_args {
    struct pg_position record_at;
    uint64_t whole_lsn; /* See files_find_whole_end(). */
    struct files_piece piece;
};

static enum status work_find_whole(struct job *job, struct err *err)
{
    struct find_whole_args *args = job_args(job, sizeof *args);

    return files_find_whole_end(
        &job->files, args->piece.at, args->piece.shape, args->record_at.lsn, &args->whole_lsn, err);
}

uint64_t replay_found_whole(struct job *job)
{
    struct find_whole_args *args = job_args(job, sizeof *args);

    return job->status == STATUS_OK ? args->whole_lsn : args->piece.at.lsn;
}

struct job *replay_find_whole(
    struct local *local, uint64_t received, uint64_t replayed, uint64_t *whole_lsn, job_next *next)
{
    const struct wal_shape shape = {
        .segment_bytes = local->control.segment_bytes, .page_bytes = local->control.page_bytes};
    uint64_t page_lsn;
    struct job *job;
    struct find_whole_args *args;

    *whole_lsn = replayed;
    if (replayed >= received || !local->control_known) {
        return NULL;
    }
    page_lsn = received - received % shape.page_bytes;
    if (received > wal_record_begin(page_lsn, shape)) {
        *whole_lsn = received;
        return NULL;
    }
    if (replayed >= page_lsn) {
        return NULL;
    }
    job = job_new(local, work_find_whole, next);
    args = job_args(job, sizeof *args);
    args->piece = (struct files_piece){
        .at = {.timeline = local->facts.position.timeline, .lsn = page_lsn},
          .shape = shape
    };
    args->record_at.lsn = replayed - replayed % shape.page_bytes;
    return job;
}

/* --- Clients that never send their password. They close no files for a minute. --- */

static void on_waits_for_all(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const struct obstacle obstacle = {
        .who = "incomplete logins",
        .what = REPLAY,
        .holds_change = sessions_change_is_under_way(local),
    };

    if (result->failure == SQL_FAILURE_NONE && result->row_count > 0) {
        sessions_end_logins(local, "authentication", &obstacle);
    }
}

static void end_unfinished_logins(struct local *local)
{
    (void)watch_ask(local, WAITS_FOR_ALL, on_waits_for_all);
}

static void end_rows(struct local *local, const struct sql_result *result, bool holds_change)
{
    const struct obstacle obstacle = {
        .what = REPLAY, .holds_change = holds_change, .told = &local->held->told};

    (void)sessions_end_rows(local, result, &obstacle);
}

/* --- Before a promotion: at once. --- */

static void on_blockers(struct local *local, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_NONE) {
        end_rows(local, result, true);
    }
    local->replay->next(local); /* What went wrong here goes wrong there, too. */
}

void replay_free(struct local *local, local_step *next)
{
    local->replay->freed_ms = clock_boot_ms();
    local->replay->next = next;
    end_unfinished_logins(local);
    step_sql(local, local->watch, BLOCKERS, LOCAL_QUERY_MS, on_blockers);
}

/* --- While it follows: only those that PostgreSQL should have ended. --- */

static void on_stalled(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("%s", result->text); /* Asked again with the next answer. */
    } else if (!local->busy) {
        end_rows(local, result, false);
    }
}

/* It is cut off for a pledge, and its WAL came from files. Only replay finds where that ends. */
static bool keeps_pledge(const struct local *local)
{
    /* The daemon before this one may have cut it off. */
    const bool is_cut = local->cut || (!local->following && !local->facts.conninfo_set &&
                                       local->sync.id != 0 && !local->dynamic.pause);

    return is_cut && local->facts.received_lsn < local->facts.replayed_lsn;
}

/* It asks for a new stream only when replay has come to the end of its WAL. Commits may wait for
 * that. If the primary is still the same, queries get some time to end by themselves. */
static bool keeps_commits(const struct local *local)
{
    const bool has_lost_stream =
        !local->conf->tags.nostream && !local->upstream.remote && local->replay->streamed_ms != 0 &&
        time_since(clock_boot_ms(), local->replay->streamed_ms) >= PATIENCE_MS;

    return local->following && local->sync.holds && !local->conf->tags.nosync &&
           !local->facts.receiver_running &&
           (has_lost_stream || local->facts.position.timeline < local->upstream.timeline);
}

static void on_pledge_held(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure == SQL_FAILURE_NONE && !local->busy) {
        end_rows(local, result, sessions_change_is_under_way(local));
    }
}

/* No session is killed, because the standby would end with it while the primary can still stay. */
static void on_switchover_held(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const struct obstacle obstacle = {.what = REPLAY, .holds_change = true};

    if (result->failure == SQL_FAILURE_NONE && !local->busy) {
        (void)sessions_end_rows(local, result, &obstacle);
    }
}

void replay_hurry(struct local *local)
{
    struct replay *replay = local->replay;

    if (time_since(clock_boot_ms(), replay->hurried_ms) >= HURRY_MS) {
        replay->awaited_ms = clock_boot_ms();
    }
    replay->hurried_ms = clock_boot_ms();
}

/* A single call ends nobody: the copies may be far enough, or the switchover may be refused. */
static bool keeps_switchover(const struct replay *replay)
{
    return time_since(clock_boot_ms(), replay->hurried_ms) < HURRY_MS &&
           time_since(replay->hurried_ms, replay->awaited_ms) >= PLEDGE_PATIENCE_MS;
}

/* The session that has the lock, or else the one that sees the oldest rows. */
static const char culprit_query[] =
    "SELECT pid, pg_catalog.pg_get_userbyid(usesysid) FROM pg_catalog.pg_stat_get_activity(NULL)"
    " WHERE " MAY_HOLD_UP " AND " REPLAY_IS_HELD_UP " ORDER BY pid OPERATOR(pg_catalog.=) ANY ("
    "SELECT has.pid FROM pg_catalog.pg_lock_status() has, pg_catalog.pg_lock_status() waits"
    " WHERE has.granted AND NOT waits.granted AND has.relation OPERATOR(pg_catalog.=) "
    "waits.relation"
    " AND has.database OPERATOR(pg_catalog.=) waits.database) DESC,"
    " pg_catalog.age(backend_xmin) DESC NULLS LAST, xact_start, pid LIMIT 1";

static void on_culprit(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const char *role;

    if (result->failure != SQL_FAILURE_NONE || result->row_count == 0) {
        return; /* Replay has a look every so often, and waits for nobody in that moment. */
    }
    role = sql_cell(result, 0, 1);
    (void)problem_set(
        local, FINDING_QUERY_HOLDS_REPLAY, role == NULL ? "somebody" : role,
        sql_cell(result, 0, 0));
}

static bool is_moving(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    return !facts->in_recovery || facts->mute || facts->replay_idle || facts->replay_paused ||
           facts->replay_delayed || facts->replayed_lsn != local->replay->lsn || local->busy;
}

/* As long as WAL still comes, a session that computes may finish: to kill it ends all others. */
void replay_watch(struct local *local)
{
    struct replay *replay = local->replay;
    const uint64_t now_ms = clock_boot_ms();
    char query[2000];

    if (local->facts.receiver_running || replay->streamed_ms == 0) {
        replay->streamed_ms = now_ms;
    }
    if (is_moving(local)) {
        replay->lsn = local->facts.replayed_lsn;
        replay->since_ms = now_ms;
        (void)problem_forget(local, TOPIC_REPLAY);
        return;
    }
    if (time_since(now_ms, replay->since_ms) < PLEDGE_PATIENCE_MS) {
        return;
    }
    end_unfinished_logins(local);
    if (keeps_pledge(local) || keeps_commits(local)) {
        (void)watch_ask(local, BLOCKERS, on_pledge_held);
        return;
    }
    if (keeps_switchover(replay)) {
        (void)watch_ask(local, BLOCKERS, on_switchover_held);
        return;
    }
    if (time_since(now_ms, replay->since_ms) >= NAMED_MS) {
        (void)watch_ask(local, culprit_query, on_culprit);
    }
    if (time_since(now_ms, replay->since_ms) < PATIENCE_MS) {
        return;
    }
    sql_print(
        query, sizeof query,
        "SELECT pid FROM pg_catalog.pg_stat_get_activity(NULL) WHERE " MAY_HOLD_UP
        " AND (wait_event OPERATOR(pg_catalog.=) 'ClientWrite' OR %s)"
        " AND query_start OPERATOR(pg_catalog.<) (pg_catalog.clock_timestamp()"
        " OPERATOR(pg_catalog.-) '10 seconds'::pg_catalog.interval)"
        " AND " REPLAY_IS_HELD_UP " AND (EXISTS (" WAITS_FOR_ALL ")"
        " OR EXISTS (SELECT FROM pg_catalog.pg_show_all_settings()"
        " WHERE name OPERATOR(pg_catalog.=) 'max_standby_streaming_delay'"
        " AND setting OPERATOR(pg_catalog.<>) '-1'"
        " AND setting::pg_catalog.int8 OPERATOR(pg_catalog.<) %" PRIu64 "))"
        " ORDER BY backend_start, pid",
        local->facts.receiver_running ? "false" : "true",
        time_since(now_ms, replay->since_ms) - PATIENCE_MS);
    (void)watch_ask(local, query, on_stalled);
}

/*
 * A log-in reads several tables of the catalogue. It may have a lock that replay needs next, and
 * wait for one that replay has. PostgreSQL does not end this deadlock, and it may be our own
 * log-in.
 */
void replay_end_logins(struct local *local)
{
    const struct obstacle obstacle = {
        .who = "logins waiting for the catalog",
        .what = REPLAY,
        .holds_change = sessions_change_is_under_way(local),
    };
    char title[PROC_TITLE_SIZE];

    if (local->facts.writable ||
        time_since(clock_boot_ms(), local->replay->logins_ms) < PLEDGE_PATIENCE_MS) {
        return;
    }
    local->replay->logins_ms = clock_boot_ms();
    if (children_find(local, "startup", title) != 0 && text_ends_with(title, " waiting")) {
        sessions_end_logins(local, "startup waiting", &obstacle);
        sessions_end_logins(local, "authentication waiting", &obstacle);
    }
}

/* --- The last resort, which needs no SQL. --- */

bool replay_keeps_next_primary(const struct local *local)
{
    return !local->facts.writable && (promote_is_under_way(local) || keeps_pledge(local) ||
                                      keeps_commits(local) || (local->cut && local->up.is_locked));
}

/* Replay that has no stream closes its segment before it waits for more WAL. */
static bool sleeps_in_segment(const struct local *local, pid_t startup)
{
    const struct pg_facts *facts = &local->facts;
    char segment[PROC_SEGMENT_SIZE];

    return !facts->receiver_running && !facts->replay_paused && !facts->replay_delayed &&
           proc_waits_for_event(startup) && !proc_has_children(startup) &&
           proc_find_open_wal(startup, segment);
}

static bool waits_for_clients(const struct local *local)
{
    char title[PROC_TITLE_SIZE];
    const pid_t startup = children_find(local, "startup", title);

    if (mute_has_no_titles(local) ? sleeps_in_segment(local, startup)
                                  : text_ends_with(title, " waiting")) {
        return true;
    }
    /* The title does not show the wait for all sessions. Without a session we have to guess. */
    if (local->facts.mute) {
        return promote_is_under_way(local) && local->run == NULL && proc_is_asleep(startup);
    }
    return startup != 0 && local->facts.sql_ok && local->up.memory.replay_waits_for_all;
}

/*
 * No view shows a client that is still logging in. And if replay waits for a lock on the catalogue,
 * our question for the sessions waits behind it. The waits of replay are added up, because a client
 * can come back for the next record.
 */
void replay_end_clients(struct local *local)
{
    struct replay *replay = local->replay;
    const uint64_t passed_ms = time_since(clock_boot_ms(), replay->looked_ms);
    const bool is_urgent = replay_keeps_next_primary(local);

    if (passed_ms < LOOK_MS) {
        return;
    }
    replay->looked_ms = clock_boot_ms();
    if (!is_urgent) {
        replay->held_ms = 0;
    }
    if (!is_urgent || !waits_for_clients(local)) {
        replay->told = (struct told){.pid = 0};
        return;
    }
    replay->held_ms += u64_min(passed_ms, LOCAL_TICK_MS);
    if (replay->held_ms >= LAST_RESORT_MS) {
        const struct obstacle obstacle = {
            .who = "all clients",
            .what = REPLAY ", as far as the daemon can tell",
            .holds_change = sessions_change_is_under_way(local),
            .told = &replay->told,
        };

        (void)sessions_end_suspects(local, NULL, &obstacle);
    }
}

void replay_forget(struct local *local)
{
    local->replay->held_ms = 0;
    (void)problem_forget(local, TOPIC_REPLAY);
}

void replay_begin_promotion(struct local *local)
{
    local->replay->freed_ms = clock_boot_ms();
}

uint64_t replay_unfreed_ms(const struct local *local)
{
    return time_since(clock_boot_ms(), local->replay->freed_ms);
}
