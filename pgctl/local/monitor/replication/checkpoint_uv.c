/*
 * Checkpoints, on a connection of their own: the status query goes on beside it.
 *
 * After a promotion, beside all actions. PostgreSQL itself asks for one, and takes its time over
 * it. Until it is done the control file names the old timeline, for which whoever has to rewind
 * from here would have to wait; and a crash would replay from before the promotion.
 *
 * Before a planned stop: what is written then need not be written by the stop, when nobody is
 * served.
 */
#include "pgctl/local/monitor/replication/checkpoint_uv.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"

LOCAL_STATE(checkpoint);

#define STANDBYS_MS 500

/* The action goes on in the next turn of the loop: the function that ends this may be in the middle
 * of something, or be that action itself. */
static void end(struct local *local)
{
    if (local->awaits.checkpointed != NULL) {
        step_poll(local, 0, local->awaits.checkpointed);
        local->awaits.checkpointed = NULL;
    }
}

static void drop(struct local *local)
{
    connect_close(&local->checkpoint->sql);
    end(local);
}

static void on_checkpoint(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure == SQL_FAILURE_NONE) {
        local->has_checkpointed = true;
        log_info(
            "checkpoint done after %llu ms",
            (unsigned long long)time_since(clock_boot_ms(), local->checkpoint->began_ms));
    } else {
        watch_warn(local, "checkpoint failed", result);
    }
    drop(local);
}

/*
 * If the old primary died in the middle of a record, the others may have a part of it too. If that
 * part reaches into the next segment, a standby asks for WAL from there on. There is none until we
 * get that far, so it looked as if the standby had WAL of its own. We go there at once. PostgreSQL
 * still tells, after a promotion, how far it had received and replayed.
 */
static const char pass_cut_record[] =
    "SELECT pg_catalog.pg_switch_wal()"
    " WHERE pg_catalog.pg_last_wal_receive_lsn() OPERATOR(pg_catalog.>)"
    " pg_catalog.pg_last_wal_replay_lsn(); CHECKPOINT";

static void on_connected(void *owner)
{
    struct local *local = owner;
    const char *query = local->awaits.checkpointed == NULL ? pass_cut_record : "CHECKPOINT";
    struct err err;

    connect_note_success(local);
    if (sql_query(local->checkpoint->sql, query, 0, on_checkpoint, local, &err) != STATUS_OK) {
        log_warning("could not run a checkpoint: %s", err.text);
        drop(local);
    }
}

static void open_connection(struct local *local);

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    struct sql *sql = local->checkpoint->sql;

    if (sql == NULL) {
        return; /* Its query has failed, which said so. */
    }
    if (connect_other_way(local, sql, failure, err->text)) {
        sql_close(sql);
        open_connection(local);
        return;
    }
    /* After a restart the daemon could not log in either. */
    if (failure == SQL_FAILURE_AUTH && local->awaits.checkpointed != NULL) {
        text_copy_cut(local->why_not, sizeof local->why_not, err->text);
    }
    log_warning("could not run a checkpoint: %s", err->text);
    drop(local);
}

static const struct sql_events checkpoint_events = {
    .connected = on_connected,
    .failed = on_failed,
    .closed = connect_on_closed,
};

static void open_connection(struct local *local)
{
    const struct connect_limits limits = {.connect_ms = LOCAL_QUERY_MS};
    struct err err;

    if (connect_here(local, limits, &checkpoint_events, &local->checkpoint->sql, &err) !=
        STATUS_OK) {
        log_warning("could not run a checkpoint: %s", err.text);
        end(local);
    }
}

void checkpoint_begin(struct local *local)
{
    if (local->checkpoint->sql != NULL) {
        return; /* It is younger than the promotion, or is one of the same server. */
    }
    local->checkpoint->began_ms = clock_boot_ms();
    open_connection(local);
}

/* The first commits wait until a standby has got the last segment once more. The checkpoint would
 * take the disk from them. But that standby may wait for pass_cut_record. */
static bool waits_for_standbys(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const bool may_have_cut_record = local->was_mute || local->promised_for_lsn > local->kept_lsn;
    uint32_t count = 0;

    for (uint32_t i = 0; i < facts->replica_count; i++) {
        count += facts->replicas[i].flushed_lsn >= facts->marker_lsn;
    }
    return count < local->sync.wanted && !may_have_cut_record &&
           time_since(clock_boot_ms(), local->logical->promoted_ms) < STANDBYS_MS;
}

void checkpoint_after_promotion(struct local *local)
{
    if (local->start.checkpoint_due && local->facts.writable && !waits_for_standbys(local)) {
        local->start.checkpoint_due = false;
        checkpoint_begin(local);
    }
}

static void on_timeline(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    /* In doubt, one more checkpoint does no harm. */
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        strtoul(sql_cell(result, 0, 0), NULL, 10) < local->facts.position.timeline) {
        local->start.checkpoint_due = true;
    }
}

void checkpoint_take_over(struct local *local)
{
    if (!watch_ask(
            local, "SELECT timeline_id FROM pg_catalog.pg_control_checkpoint()", on_timeline)) {
        local->start.checkpoint_due = true;
    }
}

/* --- One that stands still. A session can keep a page locked while it runs a user's function. ---
 */

#define LOOK_EVERY_MS 10000
#define LOOK_AGAIN_MS 1000
#define STUCK_LOOKS   3 /* Under load it waits for pages too, but only for a moment. */

static const char waits_for_page[] =
    "SELECT FROM pg_catalog.pg_stat_get_activity(NULL)"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'checkpointer'"
    " AND wait_event OPERATOR(pg_catalog.~) '^Buffer(Content|Share|Exclusive)'";

static void on_looked(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const bool was_stuck = local->facts.checkpoint_stuck;

    if (result->failure != SQL_FAILURE_NONE) {
        return; /* It is asked again. */
    }
    local->checkpoint->waits = result->row_count > 0 ? local->checkpoint->waits + 1 : 0;
    local->facts.checkpoint_stuck = local->checkpoint->waits >= STUCK_LOOKS;
    if (local->facts.checkpoint_stuck && !was_stuck) {
        log_warning("the checkpoint is stalled, because a session holds a lock on a page");
    }
    if (local->facts.checkpoint_stuck && local->awaits.checkpointed != NULL) {
        checkpoint_cancel(local); /* The stop gets rid of that session. */
    }
    local_flush(local);
}

void checkpoint_watch(struct local *local)
{
    const bool is_urgent = local->awaits.checkpointed != NULL || local->checkpoint->waits > 0;

    if (!local->facts.writable || time_since(clock_boot_ms(), local->checkpoint->look_ms) <
                                      (is_urgent ? LOOK_AGAIN_MS : LOOK_EVERY_MS)) {
        return;
    }
    local->checkpoint->look_ms = clock_boot_ms();
    (void)watch_ask(local, waits_for_page, on_looked);
}

void checkpoint_cancel(struct local *local)
{
    if (local->checkpoint->sql != NULL) {
        drop(local);
    }
}

void checkpoint_forget(struct local *local)
{
    local->checkpoint->waits = 0;
    local->facts.checkpoint_stuck = false;
}
