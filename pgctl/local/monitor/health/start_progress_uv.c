#include "pgctl/local/monitor/health/start_progress_uv.h"

#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/os/proc_sys.h"

#define LOOK_MS 250

/* Signals wake even a replay that hangs. So it works only if it does this much between two looks.
 */
#define REPLAY_LOOK_MS 1000
#define REPLAY_CPU_MS  20
#define REPLAY_BYTES   8192

/* No disk or script that works needs longer for one answer. */
#define REPLAY_WAIT_MS 60000

/* What the last look at the processes of a recovery has seen. */
struct progress {
    uint64_t looked_ms;
    uint32_t hash; /* Of what they had read and written. */
    bool was_awake;
    uint64_t replayed_lsn; /* These three are about the replay of a running standby. */
    struct proc_effort effort;
    uint64_t woke_ms;
};
LOCAL_STATE(progress);

static void on_settings(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct err err = {0};

    watch_note_failure(local, result->failure);
    /* For people to see: nothing else depends on it. */
    if (result->failure != SQL_FAILURE_NONE ||
        facts_pq_read_settings(&local->up.memory, result, &local->facts, &err) != STATUS_OK) {
        watch_note_trouble(
            local, "could not check for parameters that need a restart",
            result->failure != SQL_FAILURE_NONE ? result->text : err.text);
    }
    local_flush(local);
}

void watch_ask_settings(struct local *local)
{
    char query[FACTS_PQ_SETTINGS_SIZE];
    struct text text;

    /* The first answer also tells of the command line, on which synchronous commits depend. */
    if (local_is_in_haste(local) && local->up.memory.settings_wall_ms != 0) {
        return;
    }
    if (local->wanted_changed) {
        local->wanted_changed = false;
        local->up.memory.settings_wall_ms = 0;
    }
    if (!facts_pq_wants_settings(&local->up.memory) || local->up.is_locked) {
        return;
    }
    text_init(&text, query, sizeof query);
    facts_pq_settings_query(local->wanted, &text);
    (void)watch_ask(local, query, on_settings);
}

static bool is_awake(pid_t pid)
{
    return pid != 0 && !proc_is_asleep(pid) && !proc_is_stopped(pid);
}

/*
 * No position moves while PostgreSQL syncs the data directory, resets unlogged tables, or writes
 * the checkpoint that ends a recovery. But a process computes, waits for the disk, reads or writes.
 * A standby that only waits for WAL also wakes up and reads now and then. So one look is not
 * enough, and reading counts only in a crash recovery.
 */
static void watch_work(struct local *local)
{
    struct progress *progress = local->progress;
    struct pg_facts *facts = &local->facts;
    const bool recovers = facts->writable_start;
    const struct progress before = *progress;
    pid_t startup;
    pid_t checkpointer;

    if (facts->run != PG_RUN_STARTING ||
        time_since(clock_boot_ms(), progress->looked_ms) < LOOK_MS) {
        return;
    }
    startup = children_find(local, "startup", NULL);
    checkpointer = recovers ? children_find(local, "checkpointer", NULL) : 0;
    *progress = (struct progress){
        .looked_ms = clock_boot_ms(),
        .hash = recovers ? proc_hash_work(startup) * 31 + proc_hash_work(checkpointer) : 0,
        .was_awake = is_awake(startup) || is_awake(checkpointer),
    };
    if (progress->hash != before.hash || (progress->was_awake && before.was_awake)) {
        facts->worked_ms = progress->looked_ms;
        local_flush(local);
    }
}

/* A process that was runnable since the last look has only lacked a processor. */
static bool has_worked(const struct progress *now, const struct progress *before, pid_t startup)
{
    const bool has_slept = now->effort.waits != before->effort.waits;

    return now->effort.cpu_ms >= before->effort.cpu_ms + REPLAY_CPU_MS ||
           now->effort.bytes >= before->effort.bytes + REPLAY_BYTES ||
           (time_since(now->looked_ms, now->woke_ms) < REPLAY_WAIT_MS &&
            (proc_waits_for_disk(startup) || proc_has_children(startup) ||
             (!has_slept && is_awake(startup))));
}

/* The position stands during one large record, such as that of CREATE DATABASE, and while replay
 * waits for sessions. Neither is a hang (ha/rules/replay.h), nor is a process that we cannot see.
 */
static void watch_replay_work(struct local *local)
{
    struct progress *progress = local->progress;
    struct pg_facts *facts = &local->facts;
    const struct progress before = *progress;
    const uint64_t now_ms = clock_boot_ms();
    char title[PROC_TITLE_SIZE];
    pid_t startup;

    if (facts->run != PG_RUN_UP || !facts->in_recovery ||
        !(promote_is_under_way(local) || facts->received_lsn > facts->replayed_lsn) ||
        time_since(now_ms, before.looked_ms) < REPLAY_LOOK_MS) {
        return;
    }
    *progress = (struct progress){.looked_ms = now_ms, .replayed_lsn = facts->replayed_lsn};
    if (facts->replayed_lsn != before.replayed_lsn) {
        return;
    }
    startup = children_find(local, "startup", title);
    progress->effort = proc_read_effort(startup);
    progress->woke_ms = progress->effort.waits != before.effort.waits ? now_ms : before.woke_ms;
    if (startup == 0 || has_worked(progress, &before, startup) ||
        local->up.memory.replay_waits_for_all || text_ends_with(title, " waiting")) {
        facts->worked_ms = now_ms;
        local_flush(local);
    }
}

/* Replay at the start has no other voice than its process title, or the segment that it reads. */
static void show_title(struct local *local)
{
    char title[PROC_TITLE_SIZE];
    char segment[PROC_SEGMENT_SIZE];
    const pid_t startup =
        local->facts.run == PG_RUN_STARTING ? children_find(local, "startup", title) : 0;
    const char *what;

    if (startup == 0) {
        return;
    }
    if (mute_has_no_titles(local) && proc_find_open_wal(startup, segment)) {
        (void)snprintf(title, sizeof title, "startup recovering %s", segment);
    } else if (mute_has_no_titles(local) && text_starts_with(local->facts.progress, "startup")) {
        return; /* As a title would, it names the last segment while it waits for more. */
    }
    what = strstr(title, "startup");
    if (what != NULL && !text_equal(what, local->facts.progress)) {
        text_copy_cut(local->facts.progress, sizeof local->facts.progress, what);
        local->facts.progress_ms = local->facts.worked_ms = clock_boot_ms();
        local_flush(local);
    }
}

void watch_show_replay(struct local *local)
{
    show_title(local);
    watch_work(local);
    watch_replay_work(local);
}
