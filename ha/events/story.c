#include "ha/events/story.h"

#include <inttypes.h>

#include "base/amount.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "base/when.h"

#define WAIT_WORTH_WORDS_MS 1000 /* The replicas need a moment after every change. */

static const struct {
    const char *word;
    bool is_planned;
    const char *text;
} causes[] = {
#define X(code, word, planned, text) [EVENT_CAUSE_##code] = {(word), (planned), (text)},
    EVENT_CAUSE_MAP(X)
#undef X
};

enum event_cause story_cause(const struct event_change *change)
{
    const enum event_cause own = change->testimony.cause;

    if (change->is_restore) {
        return EVENT_CAUSE_RESTORE;
    }
    return own == EVENT_CAUSE_UNKNOWN || causes[change->outage.cause].is_planned
               ? change->outage.cause
               : own;
}

const char *story_cause_word(enum event_cause cause)
{
    ASSERT(cause < EVENT_CAUSES);
    return causes[cause].word;
}

bool story_is_planned(const struct event_change *change)
{
    /* Its old primary may have been stopped in order, but no new era is a planned change. */
    return causes[story_cause(change)].is_planned &&
           cluster_era(change->head.id) <= cluster_era(change->from_epoch);
}

uint64_t story_since_wall_ms(const struct event_change *change)
{
    return time_since(change->outage.since_wall_ms, change->testimony.earlier_ms);
}

uint64_t story_duration_ms(const struct event_change *change)
{
    return time_add(
        time_add(change->outage.duration_ms, change->testimony.earlier_ms), change->wait.ms);
}

/* The replay before a promotion may end long after the grant. */
uint64_t story_wall_ms(const struct event_change *change)
{
    const struct event_outage *outage = &change->outage;

    return change->head.id == 0
               ? story_since_wall_ms(change)
               : u64_max(
                     change->head.wall_ms, time_add(outage->since_wall_ms, outage->duration_ms));
}

bool story_is_minimum(const struct event_change *change)
{
    return change->outage.is_minimum || change->wait.lasts;
}

uint64_t story_most_ms(const struct event_change *change)
{
    const uint64_t commit_ms = change->outage.last_commit_wall_ms;

    return commit_ms == 0 || change->wait.lasts
               ? 0
               : time_add(
                     story_duration_ms(change), time_since(story_since_wall_ms(change), commit_ms));
}

void story_add_time(uint64_t wall_ms, struct text *out)
{
    struct when when;

    when_from_wall_ms(wall_ms, 0, &when);
    text_addf(
        out, "%04d-%02d-%02d %02d:%02d:%02d UTC", when.year, when.month, when.day, when.hour,
        when.minute, when.second);
}

struct story_kinds story_find_kinds(
    const struct event_change *change, const struct cluster *cluster)
{
    const struct cluster_grant *from = cluster_grant_of(cluster, change->from_epoch);
    const struct cluster_grant *to =
        change->head.id == 0 ? NULL : cluster_grant_of(cluster, change->head.id);
    const bool was_standby =
        from != NULL ? from->standby : change->choice.proof == EVENT_PROOF_STANDBY;

    return (struct story_kinds){
        .was_standby = was_standby, .is_standby = to != NULL ? to->standby : was_standby};
}

void story_add_title(const struct event_change *change, struct story_kinds kinds, struct text *out)
{
    const enum event_cause cause = story_cause(change);
    const char *role = kinds.is_standby ? "standby leader" : "primary";

    if (change->head.id == 0) {
        text_addf(out, "No node is known to be %s. The last one was %s", role, change->from);
    } else if (change->restored_timeline != 0) {
        text_addf(out, "Restore on %s: the cluster was reverted to earlier data", change->to);
    } else if (kinds.was_standby != kinds.is_standby) {
        text_addf(
            out, "The cluster was %s, and %s became the %s",
            kinds.is_standby ? "demoted" : "promoted", change->to, role);
    } else if (change->outage.was_shutdown) {
        text_addf(
            out, "All nodes were shut down, and %s became the %s when they started again",
            change->to, role);
    } else if (change->outage.kept_serving) {
        text_addf(out, "%s stayed the %s, without a failover", change->to, role);
    } else if (text_equal(change->from, change->to)) {
        text_addf(out, "%s became the %s again after an interruption", change->to, role);
    } else {
        text_addf(
            out, "%s from %s to %s",
            story_is_planned(change) && cause != EVENT_CAUSE_FAILOVER ? "Switchover" : "Failover",
            change->from, change->to);
    }
}

void story_add_cause(const struct event_change *change, struct text *out)
{
    const struct event_testimony *own = &change->testimony;
    const enum event_cause cause = story_cause(change);

    text_add(out, causes[cause].text);
    if (cause == own->cause && own->detail[0] != '\0') {
        text_addf(out, " %s", own->detail);
    } else if (cause == change->outage.cause && change->outage.detail[0] != '\0') {
        text_addf(out, ": %s", change->outage.detail);
    }
    if (own->was_suspended) {
        text_add(out, "; PostgreSQL was frozen to prevent split brain");
    } else if (own->was_fenced || change->outage.cause == EVENT_CAUSE_GUARD) {
        text_add(out, "; PostgreSQL was stopped to prevent split brain");
    }
}

void story_add_writes(const struct event_change *change, struct text *out)
{
    if (change->outage.kept_serving) {
        text_add(out, "did not stop");
        return;
    }
    text_add(out, change->outage.is_minimum ? "stopped no later than " : "stopped at ");
    story_add_time(story_since_wall_ms(change), out);
    text_add(out, story_is_minimum(change) ? ", for at least " : ", for ");
    amount_add_span(out, story_duration_ms(change));
    if (story_most_ms(change) != 0) {
        text_add(out, " and at most ");
        amount_add_span(out, story_most_ms(change));
    }
    text_add(out, change->head.id == 0 ? " so far" : "");
    if (change->outage.is_minimum) {
        text_add(out, ". No running daemon saw when the writes stopped");
    }
    if (change->outage.last_commit_wall_ms != 0) {
        text_add(out, ", and the last known commit was at ");
        story_add_time(change->outage.last_commit_wall_ms, out);
    }
    if (change->wait.ms >= WAIT_WORTH_WORDS_MS) {
        text_addf(out, ". %s was the primary for the last ", change->to);
        amount_add_span(out, change->wait.ms);
        text_add(out, " of that time, but its commits waited for a synchronous replica");
    }
}

void story_add_standby_writes(
    const struct event_change *change, struct story_kinds kinds, struct text *out)
{
    if (!kinds.is_standby) {
        text_add(out, "began with the promotion");
    } else if (!kinds.was_standby) {
        text_add(out, "ended with the demotion, at ");
        story_add_time(story_since_wall_ms(change), out);
    } else {
        text_add(out, "a standby cluster accepts none; it had no leader for ");
        text_add(out, story_is_minimum(change) ? "at least " : "");
        amount_add_span(out, story_duration_ms(change));
        text_add(out, change->head.id == 0 ? " so far" : "");
    }
}

void story_add_note(const struct event_note *note, struct text *out)
{
    text_addf(out, "%s: %s", note->name, note->text);
    if (note->caller[0] != '\0') {
        text_addf(out, " by %s", note->caller);
    }
    if (note->repeats > 0) {
        text_addf(out, " (the last of %" PRIu64 " similar events)", (uint64_t)note->repeats + 1);
    }
}

static const char *judge(const struct event_change *change, const struct event_candidate *candidate)
{
    if (text_equal(candidate->name, change->to)) {
        return "was chosen";
    }
    if (candidate->why_not[0] != '\0') {
        return candidate->why_not;
    }
    if (change->head.id == 0) {
        return "may take over";
    }
    if (change->choice.request_id != 0 || text_equal(change->from, change->to)) {
        return "could have taken over too";
    }
    return candidate->lsn < change->start_lsn
               ? "had less WAL"
               : "had at least as much WAL, but ranked lower, for example by replay time, site or "
                 "failover_priority, or lost a tie";
}

void story_add_candidate(
    const struct event_change *change, const struct event_candidate *candidate, struct text *out)
{
    char lsn[PG_LSN_TEXT_SIZE];

    text_add(out, judge(change, candidate));
    if (candidate->lsn == 0) {
        return;
    }
    pg_lsn_print(candidate->lsn, lsn);
    text_addf(out, " (at %s", lsn);
    if (candidate->lag_bytes > 0) {
        text_add(out, ", ");
        amount_add_bytes(out, candidate->lag_bytes);
        text_add(out, " behind");
    }
    text_add(out, ")");
}

static void add_no_loss(const struct event_change *change, struct event_loss loss, struct text *out)
{
    switch (change->choice.proof) {
    case EVENT_PROOF_SAME_FILES:
        text_addf(out, "nothing: %s continued with its own files", change->to);
        return;
    case EVENT_PROOF_STANDBY:
        text_addf(out, "nothing: %s led a standby cluster, and accepted no writes", change->from);
        return;
    case EVENT_PROOF_SYNCHRONOUS:
        text_addf(out, "nothing that was acknowledged to a client: %s", change->proof);
        return;
    case EVENT_PROOF_ALL_WAL:
    case EVENT_PROOF_NONE:
    case EVENT_PROOFS:
        break;
    }
    if (change->testimony.lost_nothing && loss.bytes > 0) {
        text_addf(out, "nothing: the WAL that only %s had contains no transactions", change->from);
    } else {
        text_addf(out, "nothing: %s had all WAL of %s", change->to, change->from);
    }
}

void story_add_loss(const struct event_change *change, struct event_loss loss, struct text *out)
{
    if (change != NULL && change->restored_timeline != 0) {
        text_add(out, "everything written after the restored data, which the restore discarded");
        return;
    }
    if (loss.state == EVENT_LOSS_CERTAIN) {
        const struct pg_lost_wal *wal = &loss.report->wal;

        text_addf(
            out, "%" PRIu64 " transaction%s that only %s had (", wal->transactions,
            wal->transactions == 1 ? "" : "s", loss.report->name);
        amount_add_bytes(out, loss.bytes);
        text_add(out, " of WAL)");
        return;
    }
    ASSERT(change != NULL);
    if (loss.state == EVENT_LOSS_NONE) {
        add_no_loss(change, loss, out);
        return;
    }
    if (change->testimony.has_other_wal) {
        text_addf(
            out,
            "possibly all commits that only %s had since a snapshot or another loss of WAL, "
            "because %s has different WAL",
            change->from, change->to);
        return;
    }
    text_addf(out, "possibly the last commits of %s", change->from);
    if (loss.bytes > 0) {
        text_add(out, change->testimony.end_lsn != 0 ? " (" : " (at least ");
        amount_add_bytes(out, loss.bytes);
        text_add(out, " of WAL)");
    }
    text_addf(out, "; %s counts them when it is rewound or rebuilt", change->from);
}

/* True if PostgreSQL has ended without a shutdown checkpoint. */
static bool has_crashed(const struct event_change *change)
{
    const enum event_cause cause = story_cause(change);

    return cause == EVENT_CAUSE_DIED || cause == EVENT_CAUSE_KILLED ||
           cause == EVENT_CAUSE_REBOOTED || cause == EVENT_CAUSE_GUARD ||
           (change->testimony.was_fenced && !change->testimony.was_suspended);
}

/* They are in no WAL, so only a server that runs on, or restarts cleanly in place, keeps them. */
void story_add_unlogged(const struct event_change *change, struct text *out)
{
    if (change->outage.kept_serving) {
        return;
    }
    if (!text_equal(change->from, change->to) || change->restored_timeline != 0) {
        text_add(out, ". Unlogged tables, if you have any, were emptied");
    } else if (story_cause(change) != EVENT_CAUSE_RESTART || !change->testimony.was_shut_down) {
        text_add(out, ". Unlogged tables, if you have any, may have been emptied");
    }
}

/* A primary that was only frozen or not heard may get a new epoch with all its sessions. */
bool story_has_ended_work(const struct event_change *change)
{
    const enum event_cause cause = story_cause(change);

    if (change->work.text[0] == '\0' || change->head.id == 0 || change->outage.kept_serving) {
        return false;
    }
    return !text_equal(change->from, change->to) || has_crashed(change) ||
           causes[cause].is_planned || cause == EVENT_CAUSE_BY_HAND || cause == EVENT_CAUSE_UNFIT;
}

void story_add_invalid_indexes(const struct event_change *change, struct text *out)
{
    if (change->work.index_count > 0) {
        text_add(
            out, "an index whose concurrent build was interrupted stays invalid, and IF NOT EXISTS "
                 "does not rebuild it. In that database, run `SELECT indexrelid::regclass FROM "
                 "pg_index WHERE NOT indisvalid`. Remove that index with DROP INDEX CONCURRENTLY, "
                 "and repeat the statement");
    }
}
