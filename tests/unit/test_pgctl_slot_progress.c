#include "pgctl/slot_progress.h"

#include "tests/lib/test.h"

#define LOOK_MS 3000
#define HOUR_MS 3600000

static struct slot_progress progress;
static struct slot_progress_sight sight;

static void begin(uint32_t pid)
{
    progress = (struct slot_progress){.failures = 0};
    sight = (struct slot_progress_sight){
        .now_ms = 1000, .end_lsn = 2000, .confirmed_lsn = 1000, .pid = pid};
    assert_int_equal(slot_progress_judge(&progress, &sight), SLOT_PROGRESS_FINE);
}

/* Other databases write all the time. */
static enum slot_progress_verdict look(void)
{
    sight.now_ms += LOOK_MS;
    sight.end_lsn += 1000;
    return slot_progress_judge(&progress, &sight);
}

/* The consumer reads all that there is. A transaction is decoded for it every `every_ms`. */
static enum slot_progress_verdict read_for(uint64_t ms, uint64_t every_ms)
{
    enum slot_progress_verdict worst = SLOT_PROGRESS_FINE;

    for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += LOOK_MS) {
        enum slot_progress_verdict verdict;

        sight.decoded += every_ms != 0 && passed_ms % every_ms == 0;
        sight.sent_lsn = sight.pid != 0 ? sight.end_lsn + 1000 : 0;
        verdict = look();
        worst = verdict != SLOT_PROGRESS_FINE ? verdict : worst;
    }
    return worst;
}

TEST(test_a_consumer_that_keeps_reconnecting_is_stuck_until_it_confirms)
{
    begin(0);
    assert_int_equal(read_for(18000, 6000), SLOT_PROGRESS_FINE);
    assert_int_equal(read_for(12000, 6000), SLOT_PROGRESS_FAILING);
    sight.confirmed_lsn++;
    assert_int_equal(look(), SLOT_PROGRESS_FINE);
}

TEST(test_a_consumer_that_has_given_up_is_only_away)
{
    begin(0);
    assert_int_equal(read_for(60000, 6000), SLOT_PROGRESS_FAILING);
    (void)read_for(SLOT_PROGRESS_AWAY_MS, 0);
    assert_int_equal(look(), SLOT_PROGRESS_FINE);
}

TEST(test_a_connected_consumer_has_five_minutes_to_confirm)
{
    begin(7);
    assert_int_equal(read_for(SLOT_PROGRESS_CONNECTED_MS, LOOK_MS), SLOT_PROGRESS_FINE);
    assert_int_equal(read_for(LOOK_MS, LOOK_MS), SLOT_PROGRESS_SILENT);
    /* The changes still wait when the writing has ended. */
    (void)read_for(HOUR_MS, 0);
    assert_int_equal(look(), SLOT_PROGRESS_SILENT);
}

TEST(test_a_consumer_that_does_not_read_is_stuck_without_statistics)
{
    begin(7);
    sight.sent_lsn = 1500;
    for (uint64_t ms = 0; ms <= SLOT_PROGRESS_CONNECTED_MS; ms += LOOK_MS) {
        assert_int_equal(look(), SLOT_PROGRESS_FINE);
    }
    assert_int_equal(look(), SLOT_PROGRESS_SILENT);
}

TEST(test_a_quiet_database_and_an_hourly_job_raise_nothing)
{
    begin(7);
    assert_int_equal(read_for(HOUR_MS, 0), SLOT_PROGRESS_FINE);
    assert_int_equal(read_for(HOUR_MS, 60000), SLOT_PROGRESS_FINE);
    begin(0);
    assert_int_equal(read_for(HOUR_MS, 0), SLOT_PROGRESS_FINE);
    assert_int_equal(read_for(UINT64_C(10) * HOUR_MS, HOUR_MS), SLOT_PROGRESS_FINE);
}
