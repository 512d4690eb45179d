#include <stdio.h>
#include <string.h>

#include "api/lag.h"
#include "tests/lib/test.h"

#define PRIMARY_LSN 1000000

static struct ha_view view;
static struct ha_health health;
static struct lag lag;

static void set_up(void)
{
    memset(&lag, 0, sizeof lag);
    memset(&view, 0, sizeof view);
    health.leader_lsn = PRIMARY_LSN;
    view.member_count = CLUSTER_MEMBERS_MAX;
    for (uint32_t i = 0; i < view.member_count; i++) {
        (void)snprintf(view.members[i].member.name, CLUSTER_NAME_SIZE, "n%u", i + 1);
        view.members[i].fresh = true;
    }
    view.members[0].leader = true;
}

AROUND_EACH_TEST(set_up, NULL);

/* n2 has received all but `bytes`, and its replay is twice as far behind. */
static void note(uint64_t second, uint64_t bytes)
{
    view.now_ms = second * 1000;
    view.members[1].status.received_lsn = PRIMARY_LSN - bytes;
    view.members[1].status.replayed_lsn = PRIMARY_LSN - 2 * bytes;
    lag_note(&lag, &(struct show){.view = &view, .health = &health});
}

static uint64_t received(uint32_t age)
{
    return lag_peak(&lag, &lag.members[0], LAG_RECEIVE, age);
}

TEST(each_step_keeps_its_peak_for_an_hour)
{
    note(0, 5);
    note(2, 70);
    note(4, 0);
    note(10, 0);
    assert_string_equal(lag.members[0].name, "n2");
    assert_int_equal(received(0), 0);
    assert_int_equal(received(1), 70);
    assert_int_equal(lag_peak(&lag, &lag.members[0], LAG_REPLAY, 1), 140);
    assert_int_equal(received(2), LAG_UNKNOWN);
    note(3590, 1);
    assert_int_equal(received(LAG_STEPS - 1), 70);
    note(3600, 2);
    assert_int_equal(received(0), 2);
    note(90000, 3); /* The machine was paused for a day. */
    for (uint32_t age = 1; age < LAG_STEPS; age++) {
        assert_int_equal(received(age), LAG_UNKNOWN);
    }
}

TEST(old_news_are_not_taken_for_a_lag)
{
    note(0, 5);
    view.members[1].fresh = false;
    note(10, 5);
    assert_int_equal(received(0), LAG_UNKNOWN);
    view.members[1].fresh = true;
    view.members[0].fresh = false;
    note(20, 0);
    assert_int_equal(received(0), LAG_UNKNOWN);
    assert_int_equal(received(2), 5);
}

TEST(a_removed_member_makes_room_and_leaves_no_trace)
{
    for (uint32_t i = 0; i < 3 * CLUSTER_MEMBERS_MAX; i++) {
        (void)snprintf(view.members[1].member.name, CLUSTER_NAME_SIZE, "new%u", i);
        note((uint64_t)i * 10, 9);
        assert_string_equal(lag.members[0].name, view.members[1].member.name);
        assert_int_equal(received(1), LAG_UNKNOWN);
    }
}
