#include <string.h>

#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "tests/lib/found.h"
#include "tests/lib/test.h"

static struct ha *new_ha(void)
{
    static struct ha ha;

    memset(&ha, 0, sizeof ha);
    ha.now_ms = 1000;
    return &ha;
}

static void pass(struct ha *ha, uint64_t span_ms)
{
    stall_tick(ha);
    ha->now_ms += span_ms;
    stall_tick(ha);
}

TEST(test_a_log_that_gets_to_no_disk_is_told)
{
    struct ha *ha = new_ha();

    pass(ha, 60000);
    ha->log.appended_index = 9;
    pass(ha, 4000);
    ha->log.durable_index = 8; /* It is only slow. */
    pass(ha, 4000);
    assert_false(stall_holds_log(ha));
    pass(ha, 1000);
    assert_true(stall_holds_log(ha));
    ha->log.durable_index = 9;
    pass(ha, 60000);
    assert_false(stall_holds_log(ha));
}

TEST(test_replay_that_stands_counts_soon_and_is_told_late)
{
    struct ha *ha = new_ha();

    ha->facts.run = PG_RUN_UP;
    ha->facts.sql_ok = ha->facts.in_recovery = ha->facts.replay_idle = true;
    ha->facts.received_lsn = 8192; /* A part of a record. */
    pass(ha, 60000);
    assert_false(stall_holds_replay(ha));
    ha->facts.replay_idle = false;
    pass(ha, 3000);
    assert_true(stall_holds_replay(ha));
    assert_false(stall_holds_replay_for_long(ha));
    pass(ha, 60000);
    assert_in_range(stall_replay_stood_ms(ha), 63000, 64000);
    assert_true(stall_holds_replay_for_long(ha));
    ha->facts.replay_delayed = true;
    pass(ha, 1000);
    assert_int_equal(stall_replay_stood_ms(ha), 0);
    assert_false(stall_holds_replay_for_long(ha));
}

TEST(test_replay_that_waits_before_a_whole_record_stands)
{
    struct ha *ha = new_ha();

    ha->facts.run = PG_RUN_UP;
    ha->facts.sql_ok = ha->facts.in_recovery = ha->facts.replay_idle = true;
    ha->facts.received_lsn = ha->facts.whole_lsn = 8200;
    pass(ha, 60000);
    assert_true(stall_holds_replay(ha));
    assert_int_equal(stall_replay_stood_ms(ha), 60000);
    assert_false(stall_holds_replay_for_long(ha));
}

TEST(test_a_witness_tells_of_its_disk_too)
{
    static struct ha_member_view member = {.fresh = true, .member.witness = true};
    struct ha *ha = new_ha();
    struct findings found = {0};

    ha->settings.witness = true;
    ha->log.appended_index = 9;
    pass(ha, 5000);
    status_fill(ha, &member.status);
    collect_member(ha, &member, &found);
    assert_string_equal(found_codes(&found), "raft_disk_hangs");
}
