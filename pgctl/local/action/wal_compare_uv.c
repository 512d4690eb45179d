/*
 * The daemon of the other node sends pieces of its WAL, from the last one backwards, until both
 * share a commit. Most often the first piece has one. No PostgreSQL has to run on either side.
 */
#include "pgctl/local/action/wal_compare_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/wal_compare.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/monitor/integrity/high_water_uv.h"
#include "pgctl/local/monitor/integrity/segment_end_uv.h"
#include "pgctl/local/monitor/integrity/wrong_rows_uv.h"
#include "pgctl/local/service/record_uv.h"

#define ANSWER_MS    2000
#define PIECE_BYTES  65536
#define EQUAL_PIECES 4  /* So many are enough without a commit, as in a bulk load. */
#define SEGMENTS_MAX 4  /* The search passes the unused rest of so many segments. */
#define REPEATS_MAX  15 /* Before files are replaced, a question is repeated so often. */

struct compare {
    struct tail_message question; /* For the piece whose turn it is. */
    uint64_t awaited_id;          /* The action that waits for the answer; 0: none does. */
    uint64_t end_lsn;
    uint32_t equal_pieces;
    struct wal_comparison found;
    local_step *next;  /* NULL: the comparison is the whole action. */
    bool guards_files; /* `next` replaces the files of this node. */
    uint32_t repeats;
    uint8_t ours[PIECE_BYTES];
};
LOCAL_STATE(compare);

struct peek_args {
    struct files_piece piece;
    uint32_t newest_timeline;
    uint64_t peer; /* The node that has asked for the piece. */
};

static enum status work_peek(struct job *job, struct err *err)
{
    const struct peek_args *args = job_args(job, sizeof *args);
    uint8_t *message = job->memory;

    return files_peek_piece(
        &job->files, args->piece, args->newest_timeline, &message[TAIL_HEADER_BYTES], err);
}

/* The job reads the piece into its memory, behind the header of the message. */
static struct job *new_peek(
    struct local *local, const struct tail_message *message, uint64_t peer, job_next *next)
{
    struct job *job = job_new(local, work_peek, next);
    struct peek_args *args = job_args(job, sizeof *args);

    args->piece.at.timeline = message->end.timeline;
    args->piece.at.lsn = message->from_lsn;
    args->piece.shape = archive_shape(local);
    args->piece.size_bytes = tail_piece_bytes(message, local->control.segment_bytes);
    args->newest_timeline = pg_facts_timeline(&local->facts);
    args->peer = peer;
    job->memory = calloc(1, TAIL_HEADER_BYTES + args->piece.size_bytes);
    ASSERT(job->memory != NULL);
    job->may_fail = true;
    tail_put_header(message, job->memory);
    return job;
}

/* --- The node that is asked. --- */

static void send_answer(struct local *local, struct job *job)
{
    const struct peek_args *args = job_args(job, sizeof *args);
    const uint32_t wal_bytes = job->status == STATUS_OK ? args->piece.size_bytes : 0;

    if (job->status != STATUS_OK) {
        log_info("could not send WAL to another node for comparison: %s", job->err.text);
    }
    if (!local->closing) {
        local->events->send(local->owner, args->peer, job->memory, TAIL_HEADER_BYTES + wal_bytes);
    }
}

/* A refusal would count as "that WAL is gone", so a node that is not ready says nothing. */
static void answer(struct local *local, uint64_t peer, struct tail_message message)
{
    if (local->control.segment_bytes != 0 && !watch_makes_directory(local) &&
        local->facts.system_identifier == message.system_identifier) {
        message.kind = TAIL_ANSWER;
        job_submit(new_peek(local, &message, peer, send_answer));
    }
}

/* --- The node that asks. --- */

static void fail_for_kept_files(struct local *local, struct job *job)
{
    char end[PG_LSN_TEXT_SIZE];

    (void)job;
    pg_lsn_print(local->compare->end_lsn, end);
    local_fail(
        local, "\"%s\" has different WAL before %s, so this node keeps its files",
        local->action.upstream.name, end);
}

static void conclude(struct local *local)
{
    const struct compare *compare = local->compare;
    const char *name = local->action.upstream.name;
    const bool has_compared = compare->found.shares_record || compare->equal_pieces > 0;
    char end[PG_LSN_TEXT_SIZE];

    pg_lsn_print(compare->end_lsn, end);
    if (wal_has_diverged(&compare->found) && compare->guards_files) {
        record_keep_files(local, false, fail_for_kept_files);
    } else if (wal_has_diverged(&compare->found)) {
        if (compare->next == NULL) {
            high_water_put_out_of_reach(local);
        }
        local_finish(
            local, PG_RESULT_DIVERGED, local->action.end,
            "\"%s\" has different WAL before %s, as happens when a primary is reverted to a "
            "snapshot",
            name, end);
    } else if (compare->next != NULL) {
        if (compare->guards_files && !has_compared) {
            log_warning(
                "\"%s\" sent no WAL before %s, so this node continues without comparing its WAL",
                name, end);
        }
        compare->next(local);
    } else if (has_compared) {
        doubt_rule_out_snapshot(local);
        local_ok(local);
    } else {
        local_finish(
            local, PG_RESULT_REFUSED, local->action.end,
            "the WAL before %s is gone, or \"%s\" is not responding, so this node continues "
            "without comparing its WAL; run `pgbatonctl reinit` if this node was reverted to a "
            "snapshot",
            end, name);
    }
}

static void ask(struct local *local, struct job *job);

static void await_answer(struct local *local)
{
    struct compare *compare = local->compare;
    const char *name = local->action.upstream.name;

    if (time_since(clock_boot_ms(), local->step_ms) < ANSWER_MS) {
        step_poll(local, LOCAL_POLL_MS, await_answer);
        return;
    }
    compare->awaited_id = 0;
    if (!compare->guards_files) {
        local_fail(local, "\"%s\" did not send WAL for comparison", name);
    } else if (compare->repeats++ < REPEATS_MAX) {
        job_submit_action(new_peek(local, &compare->question, 0, ask));
    } else {
        conclude(local);
    }
}

static void read_earlier_piece(struct local *local);

static void ask(struct local *local, struct job *job)
{
    const struct peek_args *args = job_args(job, sizeof *args);
    struct compare *compare = local->compare;
    const uint8_t *message = job->memory;

    memcpy(compare->ours, &message[TAIL_HEADER_BYTES], args->piece.size_bytes);
    if (job->status != STATUS_OK ||
        !wal_page_is_used(compare->ours, args->piece.at.lsn, args->piece.size_bytes)) {
        read_earlier_piece(local); /* Our WAL ends earlier, or the segment was switched. */
        return;
    }
    compare->awaited_id = local->action.id;
    local->step_ms = clock_boot_ms();
    await_answer(local);
    local->events->send(local->owner, local->action.upstream.node, message, TAIL_HEADER_BYTES);
}

static void read_earlier_piece(struct local *local)
{
    struct compare *compare = local->compare;
    const uint64_t lsn = compare->question.from_lsn;

    if (wal_has_diverged(&compare->found) || compare->found.shares_commit || lsn == 0 ||
        compare->equal_pieces == EQUAL_PIECES ||
        compare->end_lsn - lsn >= (uint64_t)SEGMENTS_MAX * local->control.segment_bytes) {
        conclude(local);
        return;
    }
    compare->question.end.lsn = lsn;
    compare->question.from_lsn = (lsn - 1) / PIECE_BYTES * PIECE_BYTES;
    job_submit_action(new_peek(local, &compare->question, 0, ask));
}

/* The next step takes the place of await_answer(). */
static void take(struct local *local, const struct tail_message *message)
{
    struct compare *compare = local->compare;

    compare->awaited_id = 0;
    if (message->size_bytes != message->end.lsn - message->from_lsn) {
        step_poll(local, 0, conclude);
        return;
    }
    wal_compare(
        &compare->found, message->from_lsn, compare->ours, message->wal, message->size_bytes);
    compare->equal_pieces += memcmp(compare->ours, message->wal, message->size_bytes) == 0;
    step_poll(local, 0, read_earlier_piece);
}

void compare_receive(struct local *local, uint64_t peer, const struct tail_message *message)
{
    const struct compare *compare = local->compare;

    if (message->kind == TAIL_QUESTION) {
        answer(local, peer, *message);
    } else if (
        local->busy && !local->next_waits && local->action.id == compare->awaited_id &&
        peer == local->action.upstream.node && message->from_lsn == compare->question.from_lsn &&
        message->end.lsn == compare->question.end.lsn &&
        message->end.timeline == compare->question.end.timeline) {
        take(local, message);
    } else {
        segment_end_receive(local, peer, message);
    }
}

static void begin(struct local *local, struct pg_position end)
{
    struct compare *compare = local->compare;

    compare->question = (struct tail_message){
        .kind = TAIL_QUESTION,
        .is_sample = true,
        .system_identifier = local->facts.system_identifier,
        .end = end,
        .from_lsn = end.lsn};
    compare->found = (struct wal_comparison){.shape = archive_shape(local)};
    compare->end_lsn = end.lsn;
    compare->equal_pieces = compare->repeats = 0;
    read_earlier_piece(local);
}

void compare_before(struct local *local, struct pg_position end, local_step *next)
{
    local->compare->next = next;
    local->compare->guards_files = false;
    begin(local, end);
}

/* Replaces the newest timeline by the one that has the WAL before this position. */
static enum status work_find_timeline(struct job *job, struct err *err)
{
    struct pg_position *fork = job_args(job, sizeof *fork);
    char *history = NULL;
    const enum status status = files_read_history(&job->files, fork->timeline, &history, err);

    if (status == STATUS_OK) {
        fork->timeline = wal_history_timeline(history, fork->lsn - 1, fork->timeline);
    }
    free(history);
    return status;
}

static void after_find_timeline(struct local *local, struct job *job)
{
    const struct pg_position *fork = job_args(job, sizeof *fork);

    if (job->status != STATUS_OK) {
        log_warning("could not compare this node's WAL with the primary's: %s", job->err.text);
    }
    if (fork->timeline == local->facts.wal_end.timeline) {
        local->compare->next(local);
    } else {
        begin(local, *fork);
    }
}

void compare_before_rebuild(struct local *local, local_step *next)
{
    const struct pg_action *action = &local->action;
    const struct pg_position fork = {
        .timeline = local->facts.wal_end.timeline, .lsn = action->shared_lsn};
    struct job *job;

    if (fork.lsn == 0 || fork.timeline <= 1 || action->is_reinit || action->shares_more ||
        action->upstream.remote || action->upstream.node == 0 || !local->control_known ||
        local->record.forked || local->record.marker_epoch == 0) {
        next(local);
        return;
    }
    local->compare->next = next;
    local->compare->guards_files = true;
    job = JOB_NEW(local, work_find_timeline, after_find_timeline, fork);
    job->may_fail = true;
    job_submit_action(job);
}

void action_compare(struct local *local)
{
    if (local->control_known) {
        compare_before(local, local->action.end, NULL);
    } else {
        local_fail(local, "its control file has not been read yet");
    }
}
