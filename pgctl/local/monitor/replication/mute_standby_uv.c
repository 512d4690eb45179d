/*
 * A standby that lets nobody in, although it has replayed its WAL.
 *
 * Before it takes connections, PostgreSQL must know which transactions run on the primary. The WAL
 * does not name all of them if one has more than 64 subtransactions, as a function has that catches
 * errors in a loop. A standby that starts meanwhile waits for the end of this transaction, and if
 * the primary is lost, there is no such end.
 *
 * A standby also has the exclusive locks of the primary's transactions. If the primary is lost
 * while one of them has locked the catalogue, as VACUUM FULL does, log-ins and queries wait until
 * the promotion.
 *
 * No session tells the state of such a standby. While it follows a server, the titles of its
 * processes do. After a cut its files tell where its WAL ends. It can be promoted like any other:
 * PostgreSQL then needs to know of no other server's transactions.
 *
 * With update_process_title = off the kernel shows which segments replay and the receiver have
 * open, and the files are measured again and again.
 */

#include "pgctl/local/monitor/replication/mute_standby_uv.h"

#include <string.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/replication/missing_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/os/proc_sys.h"

#define STANDSTILL_MS 1000 /* One that has just started is about to let us in. */

#define MEASURE_CLOSE_MS 100 /* While the primary changes. */

/* A standby that lets nobody in. */
struct mute {
    uint64_t idle_ms;     /* Since when nothing is left to replay; 0: something
                           * is ... */
    uint64_t lsn;         /* ... and the segment that was replayed last. */
    pid_t pid;            /* The idle receiver for which its WAL was measured; 0: none. */
    uint64_t measured_ms; /* When its WAL was last measured because no title tells its end. */
    bool is_outdated;     /* The measurement that runs began before the last cut. */
};
LOCAL_STATE(mute);

static pid_t find_startup(const struct local *local, char title[PROC_TITLE_SIZE])
{
    return children_find(local, "startup", title);
}

bool mute_has_no_titles(const struct local *local)
{
    char title[PROC_TITLE_SIZE];

    (void)find_startup(local, title);
    return sessions_have_no_titles(local) || text_ends_with(title, " startup ") ||
           text_ends_with(title, " startup");
}

bool mute_gets_wal(const struct local *local)
{
    char title[PROC_TITLE_SIZE];
    char segment[PROC_SEGMENT_SIZE];
    const pid_t receiver = children_find(local, "walreceiver", title);

    return mute_has_no_titles(local) ? proc_find_open_wal(receiver, segment)
                                     : strstr(title, "streaming") != NULL;
}

/* Replay closes its segment when it finds no more WAL. Its child would be a restore_command. */
static bool has_run_out(pid_t startup)
{
    char segment[PROC_SEGMENT_SIZE];

    return !proc_find_open_wal(startup, segment) && proc_waits_for_event(startup) &&
           !proc_has_children(startup);
}

/* The title is "recovering <segment>", or "waiting for <segment>" if it has replayed all before
 * this one. */
bool mute_read_replay(const struct local *local, struct pg_position *position)
{
    const struct wal_shape shape = {
        .segment_bytes = local->control.segment_bytes, .page_bytes = local->control.page_bytes};
    const struct pg_position end = local->facts.wal_end;
    char title[PROC_TITLE_SIZE];
    char segment[PROC_SEGMENT_SIZE];
    const pid_t pid = find_startup(local, title);

    if (pid == 0 || !local->control_known) {
        return false;
    }
    if (!mute_has_no_titles(local)) {
        return wal_segment_parse(
            strrchr(title, ' ') + 1, shape, &position->timeline, &position->lsn);
    }
    if (proc_find_open_wal(pid, segment)) {
        return wal_segment_parse(segment, shape, &position->timeline, &position->lsn);
    }
    if (end.lsn == 0 || !has_run_out(pid)) {
        return false;
    }
    *position = (struct pg_position){end.timeline, end.lsn - end.lsn % shape.segment_bytes};
    return true;
}

static bool is_consistent(const struct local *local, uint64_t lsn)
{
    return local->control.backup_start_lsn == 0 && lsn >= local->control.min_recovery.lsn;
}

static bool may_be_mute(const struct local *local)
{
    return !local->busy && !local->up.was_up && !local->facts.writable_start &&
           local->status.server_pid != 0;
}

static void tell(struct local *local, struct pg_position position, uint64_t replayed_lsn)
{
    struct pg_facts *facts = &local->facts;

    if (!facts->mute && local->up.is_locked) {
        text_copy_cut(
            facts->progress, sizeof facts->progress,
            "accepts no connections, perhaps because the old primary had locked the catalog; such "
            "a lock is released when this node is promoted or follows the next primary");
        facts->progress_ms = clock_boot_ms();
    } else if (!facts->mute) {
        log_warning("PostgreSQL accepts no connections: a transaction with more than 64 "
                    "subtransactions was open on the primary when this standby started");
        text_copy_cut(
            facts->progress, sizeof facts->progress,
            "accepts no connections until the primary's transactions with over 64 subtransactions "
            "end");
        facts->progress_ms = clock_boot_ms();
    }
    facts->mute = facts->in_recovery = facts->sql_ok = true;
    facts->position = position;
    facts->received_lsn = position.lsn;
    facts->replayed_lsn = replayed_lsn;
}

/* --- While it follows. --- */

/* PostgreSQL shows a position when it has written something new. On an idle cluster there is
 * nothing, and the server that is followed has told where its WAL ends; see missing_uv.c. */
static bool is_idle(const struct local *local)
{
    return local->following && local->missing->idle_pid != 0 &&
           local->missing->idle_pid == local->up.memory.receiver_pid;
}

/* True if it gets all WAL that there is. */
static bool read_stream(struct local *local, uint64_t *received_lsn)
{
    static const char streaming[] = "streaming ";
    char title[PROC_TITLE_SIZE];
    const pid_t pid = children_find(local, "walreceiver", title);
    const char *at = pid == 0 ? NULL : strstr(title, streaming);

    local->up.memory.receiver_pid = pid;
    local->facts.receiver_running = pid != 0;
    if (mute_has_no_titles(local) && mute_gets_wal(local)) {
        *received_lsn = local->facts.wal_end.lsn;
        return pid != local->start.stale_receiver && *received_lsn != 0;
    }
    if (at != NULL && !mute_has_no_titles(local)) {
        return pid != local->start.stale_receiver &&
               pg_lsn_parse(&at[strlen(streaming)], received_lsn);
    }
    *received_lsn = local->facts.wal_end.lsn;
    return is_idle(local) && *received_lsn == local->missing->end_lsn;
}

/* Its own WAL is measured once for each receiver. If it ends elsewhere, more is on its way. */
static void measure_idle(struct local *local)
{
    if (is_idle(local) && local->mute->pid != local->missing->idle_pid) {
        local->mute->pid = local->missing->idle_pid;
        local_announce(local, NEWS_WAL_END_WANTED);
    }
}

/* In place of the receiver's title. The last end is kept when the stream ends: in a switchover the
 * cluster waits for it. Each search begins near the end that the one before has found. */
static void measure_stream(struct local *local)
{
    struct pg_facts *facts = &local->facts;

    if (facts->mute && facts->wal_end.lsn > facts->position.lsn) {
        facts->position = facts->wal_end;
        facts->received_lsn = facts->wal_end.lsn;
    }
    if (!local->measure->running &&
        time_since(clock_boot_ms(), local->mute->measured_ms) >=
            (local->closely ? MEASURE_CLOSE_MS : LOCAL_TICK_MS) &&
        (mute_gets_wal(local) || has_run_out(find_startup(local, NULL)))) {
        local->mute->measured_ms = clock_boot_ms();
        local->measure->flushed = facts->wal_end;
        local_announce(local, NEWS_WAL_END_WANTED);
    }
}

/* It asks for a stream when it has replayed what is here. If it then stays near the end of the
 * stream and lets nobody in, it waits for nothing else. */
static void watch_stream(struct local *local)
{
    struct pg_facts *facts = &local->facts;
    struct pg_position replayed = {0};
    uint64_t received_lsn = 0;
    const bool is_near =
        read_stream(local, &received_lsn) && mute_read_replay(local, &replayed) &&
        (facts->mute || received_lsn <= replayed.lsn + 2 * (uint64_t)local->control.segment_bytes);

    facts->receiver_state[0] = '\0';
    facts->sql_ok = facts->mute;
    if (!is_near) {
        local->mute->idle_ms = 0;
        measure_idle(local);
    } else if (!is_consistent(local, received_lsn)) {
        local->mute->idle_ms = 0;
        if (!local->measure->running) {
            local_announce(local, NEWS_WAL_END_WANTED); /* The control file tells when it is. */
        }
    } else if (local->mute->idle_ms == 0) {
        local->mute->idle_ms = clock_boot_ms();
    } else if (time_since(clock_boot_ms(), local->mute->idle_ms) >= STANDSTILL_MS) {
        const struct pg_position received = {
            .timeline = mute_has_no_titles(local) ? facts->wal_end.timeline : replayed.timeline,
            .lsn = received_lsn};

        tell(local, received, u64_min(replayed.lsn, received_lsn));
        text_copy_cut(facts->receiver_state, sizeof facts->receiver_state, "streaming");
        watch_note_epoch(local, received);
    }
}

/* --- After a cut. --- */

static bool has_come_to_a_stand(const struct local *local)
{
    return local->cut && !local->facts.mute && may_be_mute(local) && local->mute->idle_ms != 0 &&
           time_since(clock_boot_ms(), local->mute->idle_ms) >= STANDSTILL_MS;
}

bool mute_wants_end(const struct local *local)
{
    return has_come_to_a_stand(local) ||
           (is_idle(local) && !local->facts.mute && may_be_mute(local)) ||
           (local->following && may_be_mute(local) && mute_has_no_titles(local));
}

void mute_take_end(struct local *local)
{
    const struct pg_position end = local->facts.wal_end;
    struct pg_position replayed;

    if (has_come_to_a_stand(local) && mute_read_replay(local, &replayed) &&
        is_consistent(local, end.lsn) &&
        end.lsn <= replayed.lsn + (uint64_t)local->control.segment_bytes) {
        tell(local, end, end.lsn);
        local->facts.replay_idle = true;
        local_announce(local, NEWS_SERVER_CHANGED);
    }
}

/* Its WAL is measured when replay has slept at the same segment for a moment. To read WAL while it
 * is replayed would only slow that down. */
static void watch_files(struct local *local)
{
    const pid_t startup = children_find(local, "startup", NULL);
    struct pg_position position = {0};
    /* Without titles the segment is known only when its WAL is measured. */
    const bool is_known =
        mute_read_replay(local, &position) || (mute_has_no_titles(local) && has_run_out(startup));

    local->mute->is_outdated = local->mute->is_outdated && local->measure->running;
    if (local->facts.mute) {
        local->facts.sql_ok = true;
        sync_tend_mute(local);
    } else if (
        !is_known || position.lsn != local->mute->lsn || !proc_is_asleep(startup) ||
        local->mute->is_outdated || local->mute->idle_ms == 0) {
        local->mute->lsn = position.lsn;
        local->mute->idle_ms = clock_boot_ms();
    } else if (has_come_to_a_stand(local)) {
        local_announce(local, NEWS_WAL_END_WANTED);
    }
}

void mute_watch(struct local *local)
{
    if (may_be_mute(local) && local->following) {
        if (mute_has_no_titles(local)) {
            measure_stream(local);
        }
        watch_stream(local);
    } else if (may_be_mute(local) && local->cut) {
        watch_files(local);
    }
}

void mute_forget(struct local *local)
{
    struct pg_facts *facts = &local->facts;

    local->mute->idle_ms = local->mute->lsn = 0;
    local->mute->pid = 0;
    local->mute->is_outdated = local->measure->running;
    if (facts->mute) {
        facts->mute = facts->sql_ok = facts->in_recovery = facts->replay_idle = false;
        facts->position = facts->wal_end = (struct pg_position){0};
        facts->received_lsn = facts->replayed_lsn = 0;
        facts->progress[0] = facts->receiver_state[0] = '\0';
        local_announce(local, NEWS_SERVER_CHANGED);
    }
}

void mute_forget_replay(struct local *local)
{
    local->mute->idle_ms = local->mute->lsn = 0;
}
