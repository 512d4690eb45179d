/*
 * What the scripts of a primary hear of a suspension. The tests change the facts of the daemon
 * themselves.
 */
#include "tests/lib/ha_lab.h"

#include "ha/ha_impl.h"
#include "ha/member/member.h"

static struct lab *lab;
static struct ha *ha;

static void start(void)
{
    lab = lab_new(1);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 1000);
    assert_string_equal(lab_node(lab, 1)->callbacks, "start primary");
    ha = lab_node(lab, 1)->ha;
}

AROUND_EACH_TEST(start, NULL);

static enum pg_callback tick(void)
{
    ha->update = &lab_node(lab, 1)->update;
    ha->update->callback = PG_CALLBACK_NONE;
    callbacks_tick(ha);
    return ha->update->callback;
}

static void assert_told_once(enum pg_callback callback, const char *role)
{
    assert_int_equal(tick(), callback);
    assert_string_equal(ha->update->callback_role, role);
    assert_int_equal(tick(), PG_CALLBACK_NONE);
}

TEST(test_a_freeze_is_a_stop_and_a_thaw_is_a_start)
{
    ha->facts.freeze.is_frozen = true;
    assert_told_once(PG_CALLBACK_STOP, "primary");
    ha->facts.freeze.is_frozen = false;
    assert_told_once(PG_CALLBACK_START, "primary");
}

TEST(test_a_restart_that_has_not_begun_hides_neither)
{
    ha->restart.wanted = true;
    ha->restart.start_id = ha->facts.start_id;
    test_a_freeze_is_a_stop_and_a_thaw_is_a_start();
    ha->facts.run = PG_RUN_STOPPED;
    assert_int_equal(tick(), PG_CALLBACK_NONE);
}

TEST(test_the_kill_of_a_frozen_server_is_no_second_stop)
{
    ha->facts.freeze.is_frozen = true;
    assert_told_once(PG_CALLBACK_STOP, "primary");
    ha->facts.freeze.is_frozen = false;
    ha->facts.run = PG_RUN_STOPPED;
    assert_int_equal(tick(), PG_CALLBACK_NONE);
    ha->facts.run = PG_RUN_UP;
    ha->facts.start_id++;
    ha->facts.in_recovery = true;
    assert_told_once(PG_CALLBACK_ROLE_CHANGE, "replica");
}
