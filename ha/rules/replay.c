#include "ha/rules/replay.h"

#include "base/amount.h"
#include "base/number.h"
#include "base/time.h"

#define MEASURE_LEAST_MS 500   /* A shorter time tells more about our looks than about replay. */
#define MEASURE_MOST_MS  10000 /* Then the older half is forgotten. */

#define LOOK_MOST_MS 2000 /* A longer gap means that this daemon stood still, and saw nothing. */

#define LEFT_MOST_MS (UINT64_C(100) * 24 * 3600 * 1000) /* So that sums cannot overflow. */

bool replay_is_held(const struct pg_facts *facts)
{
    return facts->replay_paused || facts->replay_delayed || facts->replay_conflicts;
}

static uint64_t find_rate(const struct replay_pace *pace, uint64_t span_ms)
{
    return span_ms < MEASURE_LEAST_MS ? 0
                                      : u64_max((pace->lsn - pace->from_lsn) * 1000 / span_ms, 1);
}

/* WAL has waited ever since the measurement began. */
static void note_busy(struct replay_pace *pace, uint64_t span_ms)
{
    if (span_ms >= MEASURE_LEAST_MS) {
        pace->rate = find_rate(pace, span_ms);
    }
    if (span_ms >= MEASURE_MOST_MS) {
        pace->from_lsn += (pace->lsn - pace->from_lsn) / 2;
        pace->from_ms += span_ms / 2;
    }
}

/* It may have been idle, so it is at least this fast. What made it slow is over. */
static void note_caught_up(struct replay_pace *pace, uint64_t span_ms)
{
    const uint64_t rate = u64_max(pace->rate, find_rate(pace, span_ms));

    pace->rate = rate > REPLAY_ASSUMED_RATE ? rate : 0;
}

static void note_hang(struct replay_pace *pace, const struct pg_facts *facts, uint64_t now_ms)
{
    const bool is_standby = facts->run == PG_RUN_UP && facts->in_recovery && !facts->mute;
    const bool has_worked = facts->replayed_lsn != pace->lsn || facts->worked_ms != pace->worked_ms;

    /* A part of a record is no work: a lost primary leaves one behind for good. The fact falls back
     * whenever the received WAL ends with a page, so we keep its highest value. */
    pace->whole_lsn = is_standby ? u64_max(pace->whole_lsn, facts->whole_lsn) : 0;
    if (!is_standby || has_worked || replay_is_held(facts) ||
        pace->whole_lsn <= facts->replayed_lsn) {
        pace->hung_ms = 0;
    } else if (facts->sql_ok) {
        pace->hung_ms += u64_min(time_since(now_ms, pace->looked_ms), LOOK_MOST_MS);
    }
    pace->looked_ms = now_ms;
    pace->worked_ms = facts->worked_ms;
}

bool replay_hangs(const struct replay_pace *pace)
{
    return pace->hung_ms >= REPLAY_HANGS_MS;
}

void replay_measure(struct replay_pace *pace, const struct pg_facts *facts, uint64_t now_ms)
{
    const bool has_moved = facts->replayed_lsn != pace->lsn;
    const bool had_work = facts->replayed_lsn < pace->end_lsn;
    const uint64_t span_ms = time_since(now_ms, pace->from_ms);
    /* The position of a mute one is only that of a segment. */
    const bool is_measured = facts->run == PG_RUN_UP && facts->in_recovery && !facts->mute &&
                             !replay_is_held(facts) && facts->replayed_lsn >= pace->lsn;

    note_hang(pace, facts, now_ms);
    pace->held_ms = replay_is_held(facts) ? now_ms : pace->held_ms;
    pace->from_ms = is_measured ? pace->from_ms : 0;
    if (!has_moved) {
        return;
    }
    pace->lsn = facts->replayed_lsn;
    pace->moved_ms = now_ms;
    pace->end_lsn = facts->position.lsn;
    if (pace->from_ms != 0 && had_work) {
        note_busy(pace, span_ms);
        return;
    }
    if (pace->from_ms != 0) {
        note_caught_up(pace, span_ms);
    }
    pace->from_lsn = pace->lsn;
    pace->from_ms = is_measured ? now_ms : 0;
}

uint64_t replay_left_bytes(const struct ha_status *status)
{
    return status->run == PG_RUN_UP && status->in_recovery && status->replayed_lsn != 0
               ? status->position.lsn - u64_min(status->position.lsn, status->replayed_lsn)
               : 0;
}

uint64_t replay_left_ms(const struct ha_status *status)
{
    const uint64_t rate = status->replay_rate != 0 ? status->replay_rate : REPLAY_ASSUMED_RATE;
    const uint64_t left_bytes = u64_min(replay_left_bytes(status), UINT64_MAX / 1000);

    return left_bytes == 0
               ? 0
               : u64_min(time_add(left_bytes * 1000 / rate, status->replay_stood_ms), LEFT_MOST_MS);
}

void replay_describe(uint64_t left_bytes, uint64_t left_ms, struct text *out)
{
    const unsigned long long seconds = (left_ms + 500) / 1000;

    amount_add_bytes(out, left_bytes);
    if (seconds < 120) {
        text_addf(out, ", which takes about %llu s", seconds);
    } else {
        text_addf(out, ", which takes about %llu min", (seconds + 30) / 60);
    }
}
