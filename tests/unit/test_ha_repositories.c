/* What a node concludes from the backup repositories of the other members. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "ha/repositories.h"
#include "ha/request.h"

#define REPO2 (1u << 2)
#define REPO3 (1u << 3)

static struct lab *lab;
static struct cluster_request request;

/* The node has a backup in each of its first `count` repositories. */
static void define(uint64_t node, uint32_t count)
{
    struct pg_backups *backups = &lab_node(lab, node)->pg.facts.backups;

    *backups = (struct pg_backups){.looked_wall_ms = count};
    for (uint32_t i = 0; i < count && count > 1; i++) {
        backups->repositories[i] =
            (struct pg_repository){.flags = PG_REPOSITORY_EXISTS, .last_wall_ms = 1};
    }
    lab_run(lab, 5000);
}

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    for (uint64_t node = 1; node <= 3; node++) {
        define(node, 2);
    }
}

AROUND_EACH_TEST(set_up, NULL);

static uint32_t check(enum cluster_request_kind kind, const char *to)
{
    char text[1024] = "";
    const struct ha *ha = lab_node(lab, 1)->ha;
    uint32_t code =
        ha_check_request(ha, kind, "n1", to, NULL, 0, lab->now_ms, &request, text, sizeof text);

    assert_int_equal(code, 0); /* The switchover of a VIP without a link asks only this. */
    code = ha_check_successor(ha, &request, false, text, sizeof text);
    assert_int_equal(strstr(text, "pgbackrest.conf") != NULL, code != 0);
    return code;
}

static struct pg_slots heard_by(uint64_t node)
{
    struct pg_slots slots;

    ha_find_repositories(lab_node(lab, node)->ha, &slots);
    return slots;
}

TEST(test_only_a_switchover_to_a_node_that_lacks_one_is_refused)
{
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL), 0);
    assert_int_equal(request.to, 0);
    define(2, 1);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n2"), 412);
    assert_int_equal(check(CLUSTER_REQUEST_FAILOVER, "n2"), 0);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL), 0);
    assert_int_equal(request.to, 3);
    define(1, 3);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL), 412);
}

TEST(test_the_choice_avoids_both_a_lacking_repository_and_another_sort_order)
{
    lab = lab_new(5);
    lab_until(lab, lab_all_is_well, 10000);
    lab_node(lab, 3)->pg.facts.clients.sorts_differently = true;
    lab_node(lab, 4)->pg.facts.clients.sorts_differently = true;
    define(1, 2);
    define(2, 1);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, NULL), 0);
    assert_int_equal(request.to, 5);
}

TEST(test_a_node_that_has_not_looked_yet_or_has_more_is_not_refused)
{
    define(2, 0);
    define(3, 3);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n2"), 0);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n3"), 0);
}

TEST(test_a_repository_counts_until_the_last_other_member_has_retired_it)
{
    define(1, 3);
    assert_int_equal(heard_by(2).repositories, REPO2 | REPO3);
    define(1, 1);
    assert_int_equal(heard_by(2).repositories, REPO2);
    define(3, 1);
    assert_int_equal(heard_by(2).repositories, 0);
    assert_true(heard_by(2).knows_repositories);
    define(3, 0);
    assert_false(heard_by(2).knows_repositories);
}
