/* A switchover avoids a node that sorts text differently, and a failover is never refused for it.
 */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "ha/request.h"

#define HOUR_MS 3600000u

static struct lab *lab;
static struct cluster_request request;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2000);
}

AROUND_EACH_TEST(set_up, NULL);

static void make_different(uint64_t node)
{
    lab_node(lab, node)->pg.facts.clients.sorts_differently = true;
    lab_run(lab, 2000);
}

static uint32_t check(enum cluster_request_kind kind, const char *to, uint64_t scheduled_ms)
{
    const struct ha *ha = lab_node(lab, 1)->ha;
    const char *from = kind == CLUSTER_REQUEST_SWITCHOVER ? "n1" : NULL;
    char text[1024] = "";
    uint32_t code = ha_check_request(
        ha, kind, from, to, NULL, scheduled_ms, lab->now_ms, &request, text, sizeof text);

    assert_int_equal(code, 0);
    code = ha_check_successor(ha, &request, false, text, sizeof text);
    assert_int_equal(strstr(text, "--allow-different-sort-order") != NULL, code != 0);
    return code;
}

TEST(test_among_equal_nodes_the_choice_stays_open)
{
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL, 0), 0);
    assert_int_equal(request.to, 0);
}

TEST(test_only_a_switchover_to_that_node_is_refused)
{
    make_different(2);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n2", 0), 412);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n2", lab->now_ms + HOUR_MS), 412);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n3", 0), 0);
    assert_int_equal(check(CLUSTER_REQUEST_FAILOVER, "n2", 0), 0);
}

TEST(test_without_a_candidate_the_other_node_is_taken)
{
    make_different(2);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL, 0), 0);
    assert_int_equal(request.to, 3);
    make_different(3);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL, 0), 412);
}

TEST(test_a_node_that_is_off_serves_only_a_later_switchover)
{
    make_different(2);
    lab_power_off(lab, 3);
    lab_run(lab, 10000);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL, 0), 412);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL, lab->now_ms + HOUR_MS), 0);
    assert_int_equal(request.to, 3);
}
