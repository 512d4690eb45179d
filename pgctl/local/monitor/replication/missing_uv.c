/*
 * Whether the server that we follow still has the WAL that this standby needs next.
 *
 * A standby asks for WAL that was removed again and again, for ever. Why it gets none only its log
 * says. So when nothing has come for some seconds, we ask the same server for the same WAL, as the
 * same user. If it is removed, PostgreSQL says so in words of its own, and so it does where the
 * history of a timeline between ours and its own is removed. Every other answer only tells people
 * what is wrong: a password, a line that pg_hba.conf lacks, no free WAL sender. So does WAL that
 * comes and cannot be replayed.
 *
 * The archive comes first. While restore_command runs the standby does not wait for more WAL, and
 * one that fails may succeed a little later.
 */
#include "pgctl/local/monitor/replication/missing_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/login_advice.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/os/proc_sys.h"

LOCAL_STATE(missing);

#define PATIENCE_MS         3000
#define ARCHIVE_PATIENCE_MS 60000
#define ASK_AGAIN_MS        3000
#define ANSWERS             2 /* In a row, before we believe it. */

/* "UNDEFINED FILE". A WAL sender says it of a segment or a history file that it does not have. */
static const char removed[] = "58P01";

/* --- The end. --- */

static void note_removed(struct local *local, const char *what)
{
    struct missing *missing = local->missing;

    missing->why[0] = '\0';
    if (++missing->answers < ANSWERS || local->facts.wal_missing) {
        return;
    }
    log_warning("this replica needs WAL that \"%s\" no longer has: %s", local->upstream.name, what);
    local->facts.wal_missing = true;
    local_flush(local);
}

/*
 * A server sends only what it has on disk. So a standby that has more than this has it from nowhere
 * in this cluster. It would stream again as soon as the other one has written as much, and lack all
 * of that.
 */
static void note_ahead(struct local *local)
{
    /* While the primary changes, this server may have been rewound since we were told to follow. */
    if (local->closely) {
        log_info("\"%s\" has less WAL than this replica; will check again", local->upstream.name);
    } else {
        watch_mark_forked(local, "its WAL extends beyond the end of the primary's");
    }
    connect_close(&local->missing->sql);
}

/* Replay waits for more, as it did at the last look, although more was received. */
static bool replay_stands(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    return facts->run == PG_RUN_UP && facts->replay_idle &&
           facts->received_lsn > facts->replayed_lsn &&
           facts->replayed_lsn == local->missing->replayed_lsn;
}

static void give_up(struct local *local, const char *why)
{
    struct missing *missing = local->missing;
    char text[sizeof missing->why];

    text_print(
        text, sizeof text, "\"%s\" is not sending it WAL: %s", local->upstream.name,
        watch_words_of_server(why));
    if (!text_equal(text, missing->why)) {
        text_copy_cut(missing->why, sizeof missing->why, text);
        log_warning("%s", text);
    }
    missing->answers = 0;
    connect_close(&local->missing->sql);
}

static void judge(struct local *local, const struct sql_result *result)
{
    if (text_equal(result->sqlstate, removed)) {
        note_removed(local, result->text);
        connect_close(&local->missing->sql);
    } else {
        give_up(local, result->text);
    }
}

/* --- 3. The WAL itself. --- */

/* It begins to stream, or says that it cannot. If it does, the standby gets all that there is, up
 * to the end that this server has told. */
static void on_stream(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_STREAMS) {
        judge(local, result);
        return;
    }
    /* Either copy of that WAL may be damaged. If it is the primary's, only the replicas have some
     * commits on a disk until its next checkpoint. So nothing is cloned without being asked. */
    text_copy_cut(
        local->missing->why, sizeof local->missing->why,
        replay_stands(local)
            ? "cannot replay WAL that it has received; if its log reports invalid WAL, run "
              "CHECKPOINT on the primary, then restart this node, and as a last resort reinit it"
            : "");
    local->missing->answers = 0;
    local->missing->idle_pid = local->up.memory.receiver_pid;
    connect_close(&local->missing->sql);
}

static void ask(struct local *local, const char *command, sql_callback *callback)
{
    struct err err;

    if (sql_query(local->missing->sql, command, LOCAL_QUERY_MS, callback, local, &err) !=
        STATUS_OK) {
        give_up(local, err.text);
    }
}

/* As a WAL receiver does: from the beginning of the segment. */
static void ask_for_stream(struct local *local)
{
    const struct pg_position *need = &local->missing->need;
    char command[96];
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_print(need->lsn - need->lsn % local->control.segment_bytes, lsn);
    (void)snprintf(
        command, sizeof command, "START_REPLICATION PHYSICAL %s TIMELINE %u", lsn, need->timeline);
    ask(local, command, on_stream);
}

/* --- 2. Histories. --- */

static void ask_for_next_history(struct local *local);

static void on_next_history(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure == SQL_FAILURE_NONE) {
        local->missing->history++;
        ask_for_next_history(local);
    } else {
        judge(local, result);
    }
}

/* A receiver fetches those between its timeline and the newest one first. */
static void ask_for_next_history(struct local *local)
{
    struct missing *missing = local->missing;
    char command[48];

    if (missing->history >= missing->newest) {
        ask_for_stream(local);
        return;
    }
    (void)snprintf(command, sizeof command, "TIMELINE_HISTORY %u", missing->history);
    ask(local, command, on_next_history);
}

/* Without it nobody could be cloned from there either. */
static void on_newest_history(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct missing *missing = local->missing;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 || result->column_count < 2) {
        give_up(local, result->text);
        return;
    }
    missing->need.timeline =
        wal_history_timeline(sql_cell(result, 0, 1), missing->need.lsn, missing->newest);
    missing->history = missing->need.timeline + 1;
    ask_for_next_history(local);
}

/* --- 1. Which timelines there are. --- */

/* Replay had nothing left to do. So what it has not replayed is a part of a record, which the last
 * primary never finished. The standby needs WAL from the beginning of that record. */
static bool is_ahead(struct local *local)
{
    struct missing *missing = local->missing;

    if (missing->need.lsn > missing->end_lsn && local->facts.replayed_lsn != 0) {
        missing->need.lsn = u64_min(missing->need.lsn, local->facts.replayed_lsn);
    }
    return missing->need.lsn > missing->end_lsn;
}

/* A standby of the other site may lag, and get the same WAL later. */
static void on_role(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        give_up(local, result->text);
    } else if (text_equal(sql_cell(result, 0, 0), "on")) {
        give_up(
            local, "that server is a standby with less WAL than this node, so promoting it would "
                   "lose commits; wait until it has caught up, or fix its replication");
    } else {
        note_ahead(local);
    }
}

static void on_system(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct missing *missing = local->missing;
    char command[48];

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 || result->column_count < 3) {
        give_up(local, result->text);
        return;
    }
    missing->idle_pid = 0;
    if (pg_lsn_parse(sql_cell(result, 0, 2), &missing->end_lsn) && is_ahead(local)) {
        if (local->upstream.is_standby) {
            connect_close(&local->missing->sql); /* The primary has it. */
        } else if (local->upstream.remote) {
            ask(local, remote_standby_question(local), on_role);
        } else {
            note_ahead(local);
        }
        return;
    }
    missing->newest = (uint32_t)strtoul(sql_cell(result, 0, 1), NULL, 10);
    if (missing->newest <= 1) {
        missing->need.timeline = missing->history = missing->newest;
        ask_for_stream(local);
        return;
    }
    (void)snprintf(command, sizeof command, "TIMELINE_HISTORY %u", missing->newest);
    ask(local, command, on_newest_history);
}

static void on_connected(void *owner)
{
    (void)owner; /* The first question waits in its queue. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    char why[PG_TEXT_SIZE];
    char advice[LOGIN_ADVICE_SIZE];

    if (local->missing->sql != NULL) { /* Else the question has failed, which has ended it. */
        text_print(
            why, sizeof why, "%s; %s", watch_words_of_server(err->text),
            login_advise(&local->pg, &local->pg.replication, err->text, advice));
        give_up(local, failure == SQL_FAILURE_AUTH ? why : err->text);
    }
}

/* `lsn` is what it needs next. */
static void begin(struct local *local, uint64_t lsn)
{
    static const struct sql_events events = {
        .connected = on_connected, .failed = on_failed, .closed = connect_on_closed};
    struct missing *missing = local->missing;
    struct err err;

    if ((local->upstream.remote && !remote_has_server(local)) ||
        (local->conf->tags.nostream && archive_has_restore(local))) {
        return; /* It has an archive, and nobody who could be asked. */
    }
    missing->asked_ms = clock_boot_ms();
    missing->need.lsn = lsn;
    if (connect_there(
            local, &local->upstream, &local->pg.replication, &events, &missing->sql, &err) !=
        STATUS_OK) {
        log_debug("%s", err.text);
        return;
    }
    ask(local, "IDENTIFY_SYSTEM", on_system);
}

/* --- When. --- */

void missing_forget(struct local *local)
{
    struct missing *missing = local->missing;

    connect_close(&local->missing->sql);
    missing->answers = 0;
    missing->since_ms = 0;
    missing->why[0] = '\0';
    missing->idle_pid = 0;
    local->facts.wal_missing = false;
}

/* Where WAL is removed a receiver is seen to stream for a moment, each time it asks. */
static bool gets_wal(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    struct missing *missing = local->missing;
    /* It begins anew with the segment, and is soon where it was: else the other one has no more. */
    const bool streams = pg_is_streaming(facts) && facts->received_lsn >= facts->replayed_lsn;
    const bool has_streamed = missing->streamed;
    const bool has_moved = facts->position.lsn != missing->lsn;
    const bool is_useless =
        replay_stands(local) && (facts->whole_lsn > facts->replayed_lsn || !streams);

    missing->replayed_lsn = facts->replayed_lsn;
    missing->streamed = streams;
    missing->lsn = facts->position.lsn;
    return !is_useless && (has_moved || (streams && has_streamed));
}

void missing_watch(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();
    const uint64_t patience_ms =
        local->facts.restores_wal ? ARCHIVE_PATIENCE_MS : (uint64_t)PATIENCE_MS;
    struct missing *missing = local->missing;

    if (gets_wal(local) || !local->facts.in_recovery || !local->following ||
        local->put_off_ms != 0) {
        missing_forget(local);
        return;
    }
    missing->since_ms = missing->since_ms == 0 ? now_ms : missing->since_ms;
    if (!local->busy && missing->sql == NULL && local->facts.replay_idle && local->control_known &&
        time_since(now_ms, missing->since_ms) >= patience_ms &&
        time_since(now_ms, missing->asked_ms) >= ASK_AGAIN_MS) {
        begin(local, local->facts.position.lsn);
    }
}

/* --- A standby that accepts no connections yet. --- */

/* The segment at which replay has come to a stand; at first where it has to begin. */
static uint64_t find_need(const struct local *local)
{
    struct pg_position replay;

    return mute_read_replay(local, &replay) ? replay.lsn : local->control.redo_lsn;
}

/* Replay that takes long uses the processor or waits for a disk now and then. */
static bool is_at_work(const struct local *local, pid_t startup)
{
    return mute_gets_wal(local) || !proc_is_asleep(startup);
}

void missing_watch_start(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();
    const uint64_t patience_ms =
        archive_has_restore(local) ? ARCHIVE_PATIENCE_MS : (uint64_t)PATIENCE_MS;
    struct missing *missing = local->missing;
    char title[PROC_TITLE_SIZE];
    uint64_t need;
    pid_t startup;

    if (local->facts.run != PG_RUN_STARTING || !local->following || !local->control_known) {
        return;
    }
    startup = children_find(local, "startup", title);
    need = find_need(local);
    /* "waiting for <segment>" says that it has nothing to replay, whatever it does. */
    if (startup == 0 || need != missing->lsn ||
        (strstr(title, "waiting for ") == NULL && is_at_work(local, startup))) {
        missing->lsn = need;
        missing->since_ms = now_ms;
    } else if (
        !local->busy && missing->sql == NULL &&
        time_since(now_ms, missing->since_ms) >= patience_ms &&
        time_since(now_ms, missing->asked_ms) >= ASK_AGAIN_MS) {
        begin(local, need);
    }
}

const char *missing_explain(const struct local *local)
{
    return local->missing->why;
}
