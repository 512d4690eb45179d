#include "ha/findings/cause.h"

#include "base/time.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

#define DEATH_MS 30000 /* A server that is up for this long has other reasons not to stream. */
#define RETRY_MS 10000 /* An attempt that lasts for this long has got past the last failure. */

void cause_tick(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    struct ha_cause *cause = &ha->cause;
    const bool is_up = facts->run == PG_RUN_UP;
    const bool is_stopped = facts->run == PG_RUN_STOPPED;

    time_watch(&cause->again_ms, is_up && cause->has_died, ha->now_ms);
    /* A stop of ours goes another way. The daemon ends what a dead postmaster has left. */
    if (cause->was_up && (facts->run == PG_RUN_DYING || (is_stopped && facts->crashed))) {
        *cause = (struct ha_cause){.has_died = true, .start_id = facts->start_id};
    }
    cause->was_up = is_up;
    if (is_stopped && cause->has_died && facts->start_id == cause->start_id) {
        /* A postmaster that somebody has asked to stop ends from outside, and without a signal. */
        cause->has_died = facts->end_signal != 0 || !facts->ended_from_outside;
        cause->signal = facts->end_signal;
        cause->is_known = true;
    } else if (
        is_up && (facts->writable || pg_is_streaming(facts) ||
                  time_has_lasted(cause->again_ms, DEATH_MS, ha->now_ms))) {
        cause->has_died = false;
    }
}

/* The same action has failed before, and the daemon waits to try it again, or has just begun to. */
static bool fails_again(const struct ha *ha, enum pg_action_kind kind, uint32_t failures)
{
    const bool has_got_on = ha->action.kind != PG_ACTION_NONE &&
                            time_since(ha->now_ms, ha->actions.since_ms) >= RETRY_MS;

    return ha->actions.failed_kind == kind && ha->actions.failures >= failures &&
           ha->why_failed[0] != '\0' && ha->facts.run != PG_RUN_UP && !has_got_on;
}

void collect_cause(const struct ha *ha, struct findings *found)
{
    const struct ha_cause *cause = &ha->cause;
    const bool has_died = cause->has_died && cause->is_known && ha->why_failed[0] == '\0';

    /* In a pause nothing is tried again, so the state of the server tells the rest. A full disk and
     * broken data are causes already. */
    if (ha->dynamic.pause || ha->facts.data == PG_DATA_BROKEN ||
        findings_have_topic(found, TOPIC_ROOM)) {
        return;
    }
    if (fails_again(ha, PG_ACTION_CLONE, 1)) {
        findings_add(found, FINDING_CLONE_FAILS, ha->why_failed);
    } else if (fails_again(ha, PG_ACTION_START_STANDBY, 2)) {
        findings_add(found, FINDING_STANDBY_START_FAILS, ha->why_failed);
    } else if (has_died && ha->facts.space.was_full_at_crash) {
        struct finding one;

        finding_make(&one, FINDING_SERVER_CRASHED, "it ran out of disk space");
        one.traits |= FINDING_CAUSE;
        findings_put(found, &one);
    } else if (has_died && cause->signal != 0) {
        findings_add(found, FINDING_SERVER_KILLED, finding_number((uint64_t)cause->signal));
    } else if (has_died) {
        findings_add(found, FINDING_BACKEND_CRASHED);
    }
}
