/*
 * What ha/ is told of Raft's membership when there is no more room in it.
 */
#include "node/raft_view.h"

#include <string.h>

#include "base/text.h"
#include "tests/fake/raft_solo.h"
#include "tests/lib/test.h"

static struct raft_solo *leader(uint32_t voters, uint32_t learners)
{
    struct raft_solo *solo = raft_solo_create(voters, learners, 2, NULL, 0);

    raft_solo_elect(solo);
    raft_solo_persisted(solo);
    for (uint32_t i = 1; i < voters + learners; i++) {
        raft_solo_acknowledge(solo, i, raft_last_index(solo->raft));
    }
    assert_true(raft_leader_ready(solo->raft));
    return solo;
}

static bool may_get_vote(uint32_t voters)
{
    struct raft_solo *solo = leader(voters, 1);
    struct ha_raft view;

    raft_view_fill(solo->raft, &view);
    raft_solo_destroy(solo);
    return view.members[voters].caught_up;
}

TEST(test_no_node_is_proposed_for_a_vote_too_many)
{
    assert_true(may_get_vote(RAFT_VOTERS_MAX - 1));
    assert_false(may_get_vote(RAFT_VOTERS_MAX));
}

static uint32_t count_strangers(uint32_t members)
{
    struct raft_solo *solo = leader(3, members - 3);
    struct raft_message hello = raft_solo_message(solo, 20, RAFT_HELLO, 0);
    struct ha_raft view;

    text_copy_cut(
        hello.address, sizeof hello.address, raft_solo_member(20, RAFT_MEMBER_LEARNER).address);
    hello.cluster_id = 0;
    hello.empty = true;
    raft_solo_receive(solo, &hello);
    raft_view_fill(solo->raft, &view);
    raft_solo_destroy(solo);
    return view.stranger_count;
}

TEST(test_a_full_cluster_sees_the_node_that_it_has_to_refuse)
{
    assert_int_equal(count_strangers(RAFT_MEMBERS_MAX - 1), 1);
    assert_int_equal(count_strangers(RAFT_MEMBERS_MAX), 1);
}
