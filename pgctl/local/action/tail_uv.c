/*
 * The tail of the WAL of a primary whose PostgreSQL has died: its daemon reads it from the files,
 * and the daemon of a standby writes it into pg_wal.
 *
 * A standby that gets nothing from its upstream looks into pg_wal again and again. So it replays
 * the tail as if it had received it, and checks each record as always.
 */
#include "pgctl/local/action/tail_uv.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/format/tail.h"
#include "pgctl/local/action/prewarm_uv.h"
#include "pgctl/local/action/wal_compare_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/proc_sys.h"

#define WAKE_MS   50
#define ANSWER_MS 2000 /* The disk of the primary may stand still for a moment. */

/* Replay that sleeps through so many answers to the status query, and for this long, has no use for
 * what it got. Time alone does not show that, because the whole machine may have stood still. */
#define IDLE_LOOKS 25
#define IDLE_MS    500

#define STANDSTILL_MS 5000 /* Replay that is not asleep, but does not get on either. */

/* The WAL that a standby fetches from the daemon of a dead primary. */
struct tail {
    uint64_t next_lsn; /* The next piece begins here; 0: none was asked for yet. */
    bool waits;        /* For this piece. */
    bool has_written;
    uint64_t woken_ms;   /* When replay was last told to look for more. */
    uint32_t idle_looks; /* Answers to the status query through which replay has slept, ... */
    uint64_t looked_ms;  /* ... and when the last one came. */
};
LOCAL_STATE(tail);

struct read_args {
    struct files_piece piece;
    uint8_t *message; /* With the WAL of the piece. */
    uint64_t peer;    /* The node that has asked for it. */
};

/* The job gets a message with room for the piece that this question asks for. */
static struct job *new_piece_job(
    struct local *local, const struct tail_message *question, job_work *work, job_next *next)
{
    struct job *job = job_new(local, work, next);
    struct read_args *args = job_args(job, sizeof *args);
    const struct controldata *control = &local->control;

    args->piece = (struct files_piece){
        .at = {.timeline = question->end.timeline,      .lsn = question->from_lsn        },
        .shape = {.segment_bytes = control->segment_bytes, .page_bytes = control->page_bytes},
        .size_bytes = tail_piece_bytes(question, control->segment_bytes),
    };
    job->memory = args->message = malloc(TAIL_HEADER_BYTES + args->piece.size_bytes);
    ASSERT(args->message != NULL);
    return job;
}

static bool is_same_end(struct pg_position a, struct pg_position b)
{
    return a.timeline == b.timeline && a.lsn == b.lsn;
}

/* --- The primary. --- */

static enum status work_read(struct job *job, struct err *err)
{
    struct read_args *args = job_args(job, sizeof *args);

    return files_read_piece(&job->files, &args->piece, &args->message[TAIL_HEADER_BYTES], err);
}

static void after_read(struct local *local, struct job *job)
{
    struct read_args *args = job_args(job, sizeof *args);
    const uint32_t wal_bytes = job->status == STATUS_OK ? args->piece.size_bytes : 0;

    if (job->status != STATUS_OK) {
        log_warning("could not send the last WAL to a standby: %s", job->err.text);
    }
    if (!local->closing) {
        local->events->send(local->owner, args->peer, args->message, TAIL_HEADER_BYTES + wal_bytes);
    }
}

/* Only while the files are those whose end the standby was told. */
static bool may_answer(const struct local *local, const struct tail_message *question)
{
    return watch_is_gone(local) && !watch_makes_directory(local) && local->control_known &&
           local->facts.system_identifier == question->system_identifier &&
           is_same_end(local->facts.wal_end, question->end);
}

static void answer(struct local *local, uint64_t peer, struct tail_message message)
{
    uint8_t refusal[TAIL_HEADER_BYTES];
    struct job *job;
    struct read_args *args;

    message.kind = TAIL_ANSWER;
    if (!may_answer(local, &message)) {
        tail_put_header(&message, refusal);
        local->events->send(local->owner, peer, refusal, sizeof refusal);
        return;
    }
    job = new_piece_job(local, &message, work_read, after_read);
    args = job_args(job, sizeof *args);
    args->peer = peer;
    tail_put_header(&message, args->message);
    job_submit(job);
}

/* --- The standby. --- */

static void ask(struct local *local)
{
    const struct tail_message question = {
        .kind = TAIL_QUESTION,
        .system_identifier = local->facts.system_identifier,
        .end = local->action.end,
        .from_lsn = local->tail->next_lsn,
    };
    uint8_t bytes[TAIL_HEADER_BYTES];

    local->tail->waits = true;
    tail_put_header(&question, bytes);
    local->events->send(local->owner, local->action.upstream.node, bytes, sizeof bytes);
}

static enum status work_write(struct job *job, struct err *err)
{
    struct read_args *args = job_args(job, sizeof *args);

    return files_write_piece(&job->files, &args->piece, args->message, err);
}

static void note_progress(struct local *local)
{
    local->step_ms = clock_boot_ms();
    local->tail->idle_looks = 0;
}

static void after_write(struct local *local, struct job *job)
{
    struct read_args *args = job_args(job, sizeof *args);

    note_progress(local);
    local->tail->next_lsn += args->piece.size_bytes;
    local->tail->has_written = true;
    if (local->tail->next_lsn < local->action.end.lsn) {
        ask(local);
    } else {
        local->tail->woken_ms = 0;
        watch_eagerly(local);
    }
    step_poll_now(local);
}

static bool is_awaited(const struct local *local, uint64_t peer, const struct tail_message *message)
{
    return local->busy && !local->next_waits && local->action.kind == PG_ACTION_FETCH &&
           local->tail->waits && peer == local->action.upstream.node &&
           is_same_end(message->end, local->action.end) &&
           message->from_lsn == local->tail->next_lsn;
}

static void take(struct local *local, const struct tail_message *message)
{
    struct job *job;
    struct read_args *args;

    local->tail->waits = false;
    if (message->size_bytes != tail_piece_bytes(message, local->control.segment_bytes)) {
        local_fail(local, "\"%s\" did not send its last WAL", local->action.upstream.name);
        return;
    }
    job = new_piece_job(local, message, work_write, after_write);
    args = job_args(job, sizeof *args);
    memcpy(args->message, message->wal, message->size_bytes);
    job_submit_action(job);
}

/* While it has a receiver, the startup process waits for that one. Without one it sleeps. */
static void wake_replay(struct local *local)
{
    const pid_t receiver = children_find(local, "walreceiver", NULL);
    const pid_t startup = children_find(local, "startup", NULL);

    local->tail->woken_ms = clock_boot_ms();
    if (receiver != 0) {
        (void)proc_signal(receiver, SIGTERM); /* It may have ended by itself. */
    }
    if (startup != 0) {
        (void)proc_signal(startup, SIGHUP);
    }
}

/* NULL: there is hope. */
static const char *why_give_up(struct local *local)
{
    const uint64_t still_ms = time_since(clock_boot_ms(), local->step_ms);
    struct tail *tail = local->tail;

    if (!watch_is_up(local)) {
        return "PostgreSQL on this node stopped responding";
    }
    if (tail->waits) {
        return still_ms >= ANSWER_MS ? "there was no response" : NULL;
    }
    if (tail->looked_ms != local->query_ms) {
        tail->looked_ms = local->query_ms;
        tail->idle_looks += proc_is_asleep(children_find(local, "startup", NULL));
    }
    return still_ms >= (tail->idle_looks >= IDLE_LOOKS ? IDLE_MS : STANDSTILL_MS)
               ? "replay is not advancing"
               : NULL;
}

/* It asks only when replay has caught up. So WAL does not lie in the files for long without
 * PostgreSQL telling of it. */
static void await_replay(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const uint64_t now_ms = clock_boot_ms();
    struct tail *tail = local->tail;
    const char *why;

    if (facts->position.lsn >= local->action.end.lsn) {
        local_ok(local);
        return;
    }
    if (facts->replayed_lsn != local->last_replayed) {
        local->last_replayed = facts->replayed_lsn;
        note_progress(local);
    }
    why = why_give_up(local);
    if (why != NULL) {
        local_fail(local, "%s", why);
        return;
    }
    if (tail->next_lsn == 0 && facts->replay_idle && local->control_known) {
        tail->next_lsn = facts->position.lsn;
        ask(local);
    } else if (tail->has_written && time_since(now_ms, tail->woken_ms) >= WAKE_MS) {
        wake_replay(local);
    }
    step_poll(local, LOCAL_POLL_MS, await_replay);
}

void action_fetch(struct local *local)
{
    *local->tail = (struct tail){.next_lsn = 0};
    local_raise_priority(local);
    watch_eagerly(local);
    /* Rule 45: replay would take the tail of another history, if its records begin where ours do.
     */
    compare_before(
        local,
        (struct pg_position){
            .timeline = local->action.end.timeline, .lsn = local->facts.position.lsn},
        await_replay);
}

void local_receive(struct local *local, uint64_t peer, const uint8_t *bytes, uint32_t size)
{
    struct tail_message message;

    if (local->closing || slots_receive(local, peer, bytes, size) ||
        warm_receive(local, peer, bytes, size)) {
        return;
    }
    if (!tail_parse(bytes, size, &message)) {
        log_debug("a message about WAL is not understood");
    } else if (message.is_sample) {
        compare_receive(local, peer, &message);
    } else if (message.kind == TAIL_QUESTION) {
        answer(local, peer, message);
    } else if (is_awaited(local, peer, &message)) {
        take(local, &message);
    }
}
