/*
 * The majority of a cluster is lost, one node goes on alone, and then the others come back.
 * raft_cluster.c checks after each event that no two nodes decide different things.
 */
#include "raft/raft.h"
#include "tests/fake/raft_cluster.h"
#include "tests/fake/raft_solo.h"
#include "tests/lib/test.h"

#define SURVIVOR 0

static enum raft_proposal_result recover(struct raft_cluster_node *node)
{
    return raft_cluster_request(node, RAFT_EVENT_RECOVER, 0).proposal;
}

/* A cluster with something in its log, of which only one node is left. */
static struct raft_cluster *lose_majority(uint32_t count, uint64_t seed)
{
    struct raft_cluster *cluster = raft_cluster_create(count, seed);
    struct raft_cluster_node *leader;

    raft_cluster_start_all(cluster);
    leader = raft_cluster_run_to_leader(cluster, 5000);
    assert_non_null(leader);
    assert_int_equal(raft_cluster_propose(leader).proposal, RAFT_PROPOSAL_TAKEN);
    raft_cluster_run(cluster, 1000);
    for (uint32_t i = 0; i < count; i++) {
        if (i != SURVIVOR) {
            raft_cluster_crash(&cluster->nodes[i]);
        }
    }
    raft_cluster_run(cluster, 5000);
    assert_null(raft_cluster_leader(cluster));
    return cluster;
}

static void assert_leads_alone(const struct raft_cluster *cluster)
{
    const struct raft *survivor = cluster->nodes[SURVIVOR].raft;

    assert_true(raft_leader_ready(survivor));
    assert_int_equal(raft_config(survivor)->count, 1);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        assert_true(i == SURVIVOR || raft_role(cluster->nodes[i].raft) != RAFT_LEADER);
    }
}

TEST(test_one_node_goes_on_with_the_log_that_it_has)
{
    struct raft_cluster *cluster = lose_majority(3, 1);
    struct raft_cluster_node *survivor = &cluster->nodes[SURVIVOR];
    const uint64_t before = raft_commit_index(survivor->raft);

    assert_int_equal(recover(survivor), RAFT_PROPOSAL_TAKEN);
    raft_cluster_run(cluster, 500);
    assert_true(raft_leader_ready(survivor->raft));
    assert_true(raft_commit_index(survivor->raft) > before);
    assert_int_equal(raft_cluster_propose(survivor).proposal, RAFT_PROPOSAL_TAKEN);
    assert_int_equal(recover(survivor), RAFT_PROPOSAL_INVALID); /* It has a majority now. */

    raft_cluster_crash(survivor);
    raft_cluster_start(survivor);
    raft_cluster_run(cluster, 2000);
    assert_true(raft_leader_ready(survivor->raft));
    raft_cluster_destroy(cluster);
}

TEST(test_it_is_refused_while_another_voter_answers)
{
    struct raft_cluster *cluster = lose_majority(5, 2);
    struct raft_cluster_node *survivor = &cluster->nodes[SURVIVOR];

    raft_cluster_start(&cluster->nodes[3]);
    raft_cluster_run(cluster, 2000);
    assert_int_equal(recover(survivor), RAFT_PROPOSAL_BUSY);
    assert_string_equal(raft_answering_voter(survivor->raft, NULL, 0), cluster->nodes[3].address);
    assert_int_equal(raft_config(survivor->raft)->count, 5);
    raft_cluster_destroy(cluster);
}

/* Their machines run, but their stores are new ones. They have no vote, and join again. */
TEST(test_nodes_that_lost_their_stores_do_not_count)
{
    struct raft_cluster *cluster = lose_majority(3, 3);
    struct raft_cluster_node *survivor = &cluster->nodes[SURVIVOR];

    cluster->admits = true;
    raft_cluster_wipe(&cluster->nodes[1]);
    raft_cluster_wipe(&cluster->nodes[2]);
    raft_cluster_start_all(cluster);
    raft_cluster_run(cluster, 5000);
    assert_null(raft_cluster_leader(cluster));
    assert_int_equal(recover(survivor), RAFT_PROPOSAL_TAKEN);
    raft_cluster_run(cluster, 10000);
    assert_int_equal(raft_config_voter_count(raft_config(survivor->raft)), 3);
    raft_cluster_destroy(cluster);
}

/* All others come back at once, which is a majority of the old cluster. */
TEST(test_old_members_never_form_a_majority_again)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct raft_cluster *cluster = lose_majority(seed % 2 == 0 ? 3 : 5, seed);

        cluster->admits = true; /* The new cluster takes in everybody who may join. */
        assert_int_equal(recover(&cluster->nodes[SURVIVOR]), RAFT_PROPOSAL_TAKEN);
        raft_cluster_run(cluster, 500);
        raft_cluster_start_all(cluster);
        for (uint32_t i = 0; i < 50; i++) {
            raft_cluster_run(cluster, 200);
            assert_leads_alone(cluster);
        }
        for (uint32_t i = 1; i < cluster->node_count; i++) {
            assert_true(raft_is_retired(cluster->nodes[i].raft));
            assert_true(raft_is_left_out(cluster->nodes[i].raft));
        }
        raft_cluster_destroy(cluster);
    }
}

/* They do not forget it, even if the new cluster is not there when they start again. */
TEST(test_a_restart_does_not_bring_them_back)
{
    struct raft_cluster *cluster = lose_majority(3, 7);

    assert_int_equal(recover(&cluster->nodes[SURVIVOR]), RAFT_PROPOSAL_TAKEN);
    raft_cluster_run(cluster, 500);
    raft_cluster_block(cluster, SURVIVOR, 2, true);
    raft_cluster_block(cluster, 2, SURVIVOR, true);
    raft_cluster_start_all(cluster);
    raft_cluster_run(cluster, 3000);
    assert_true(raft_is_retired(cluster->nodes[2].raft)); /* It heard of it from the other one. */

    for (uint32_t i = 0; i < 3; i++) {
        raft_cluster_crash(&cluster->nodes[i]);
    }
    raft_cluster_start(&cluster->nodes[1]);
    raft_cluster_start(&cluster->nodes[2]);
    raft_cluster_run(cluster, 10000);
    assert_null(raft_cluster_leader(cluster));
    raft_cluster_destroy(cluster);
}

TEST(test_an_emptied_member_joins_the_new_cluster)
{
    struct raft_cluster *cluster = lose_majority(3, 8);
    struct raft_cluster_node *back = &cluster->nodes[1];

    assert_int_equal(recover(&cluster->nodes[SURVIVOR]), RAFT_PROPOSAL_TAKEN);
    cluster->admits = true;
    raft_cluster_wipe(back);
    raft_cluster_start_all(cluster);
    raft_cluster_run(cluster, 5000);
    assert_true(raft_is_voter(back->raft));
    assert_false(raft_is_voter(cluster->nodes[2].raft));
    raft_cluster_destroy(cluster);
}

/* Of two clusters with one origin the later one counts, and of two that began at the same time the
 * one with the larger number. So one of them always gives way. */
TEST(test_a_node_retires_for_a_later_cluster_of_its_own_origin)
{
    static const struct {
        uint64_t heard;
        bool retires;
        bool is_foreign; /* Neither of the two gives way, so people have to know. */
    } cases[] = {
        {SOLO_CLUSTER,                                false, false},
        {SOLO_CLUSTER + 0x01000000,                   true,  false},
        {SOLO_CLUSTER + 0x01000000 - 1,               true,  false}, /* Of a node that has retired. */
        {SOLO_CLUSTER + 2,                            true,  false},
        {SOLO_CLUSTER - 2,                            false, false},
        {SOLO_CLUSTER - 0x01000000,                   false, false},
        {SOLO_CLUSTER + UINT64_C(0x0000000100000000), false, true }, /* Of another origin. */
        {0,                                           false, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create(3, 0, 1, NULL, 0);
        struct raft_message hello = raft_solo_message(solo, 1, RAFT_HELLO, 1);

        hello.cluster_id = cases[i].heard;
        raft_solo_receive(solo, &hello);
        assert_int_equal(raft_is_retired(solo->raft), cases[i].retires);
        assert_int_equal(raft_solo_noted(solo, RAFT_NOTE_RETIRED), cases[i].retires);
        assert_int_equal(raft_foreign_partner(solo->raft)[0] != '\0', cases[i].is_foreign);
        raft_solo_receive(solo, &hello); /* Each second, for years. */
        assert_false(raft_solo_noted(solo, RAFT_NOTE_RETIRED));
        assert_int_equal(solo->update.persist.number, 0);
        raft_solo_destroy(solo);
    }
}

/* It waits for a snapshot of the new cluster, and hears an old member that nobody has emptied yet.
 */
TEST(test_who_joins_does_not_turn_back_to_the_old_cluster)
{
    static const struct {
        uint64_t heard;
        bool gives_up;
    } cases[] = {
        {SOLO_CLUSTER - 0x01000000, false},
        {SOLO_CLUSTER - 1,          false}, /* It has retired for this one. */
        {SOLO_CLUSTER + 0x01000000, true },
        {SOLO_OTHER_CLUSTER,        true },
    };
    const struct raft_loaded joined = {
        .hard = {.term = 2, .cluster_id = SOLO_CLUSTER, .incarnation = raft_solo_incarnation(0)},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create_loaded(&joined, 2);
        struct raft_message hello = raft_solo_message(solo, 2, RAFT_HELLO, 0);

        hello.cluster_id = cases[i].heard;
        hello.commit_index = 9;
        raft_solo_receive(solo, &hello);
        assert_int_equal(solo->update.lost_memory, cases[i].gives_up);
        raft_solo_destroy(solo);
    }
}

static enum raft_proposal_result recover_with(struct raft_cluster *cluster, uint32_t kept)
{
    const struct raft_event event = {
        .kind = RAFT_EVENT_RECOVER, .kept = &cluster->nodes[kept].id, .kept_count = 1};

    return raft_cluster_feed(&cluster->nodes[SURVIVOR], event).proposal;
}

TEST(test_a_member_that_is_kept_retires_and_learns_that_it_may_join)
{
    struct raft_cluster *cluster = lose_majority(5, 2);
    struct raft_cluster_node *kept = &cluster->nodes[3];
    const struct raft *survivor = cluster->nodes[SURVIVOR].raft;
    const struct raft_member *member;

    raft_cluster_start(kept);
    raft_cluster_run(cluster, 2000);
    assert_int_equal(recover_with(cluster, 2), RAFT_PROPOSAL_BUSY);
    assert_int_equal(recover_with(cluster, 3), RAFT_PROPOSAL_TAKEN);
    member = raft_config_find(raft_config(survivor), kept->id);
    assert_int_equal(raft_config(survivor)->count, 2);
    assert_int_equal(member->kind, RAFT_MEMBER_LEARNER);
    assert_false(raft_member_answers(survivor, member)); /* That was in the old cluster. */

    raft_cluster_start(&cluster->nodes[2]);
    raft_cluster_run(cluster, 3000);
    assert_true(raft_is_kept(kept->raft));
    assert_false(raft_member_answers(survivor, member));
    assert_true(raft_is_retired(cluster->nodes[2].raft));
    assert_false(raft_is_kept(cluster->nodes[2].raft));

    raft_cluster_crash(&cluster->nodes[SURVIVOR]);
    raft_cluster_run(cluster, 5000);
    assert_false(raft_is_kept(kept->raft)); /* Its store is all that is left of the cluster. */
    raft_cluster_destroy(cluster);
}

/* Rule 42. */
TEST(test_a_member_answers_only_with_its_store_and_in_this_cluster)
{
    static const struct {
        uint64_t cluster_id;
        uint64_t other_store;
        uint64_t ago_ms;
        bool answers;
    } cases[] = {
        {SOLO_CLUSTER,              0, 2000, true },
        {SOLO_CLUSTER,              0, 3000, false},
        {SOLO_CLUSTER,              1, 0,    false},
        {0,                         0, 0,    false},
        {SOLO_CLUSTER - 0x01000000, 0, 0,    false},
    };
    const struct raft_member self = raft_solo_member(0, RAFT_MEMBER_VOTER);
    const struct raft_member member = raft_solo_member(1, RAFT_MEMBER_LEARNER);

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create(1, 2, 1, NULL, 0);
        struct raft_message hello = raft_solo_message(solo, 1, RAFT_HELLO, 1);

        assert_true(raft_member_answers(solo->raft, &self));
        assert_false(raft_member_answers(solo->raft, &member));
        hello.cluster_id = cases[i].cluster_id;
        hello.from_incarnation += cases[i].other_store;
        raft_solo_receive(solo, &hello);
        raft_solo_tick(solo, cases[i].ago_ms);
        assert_int_equal(raft_member_answers(solo->raft, &member), cases[i].answers);
        raft_solo_destroy(solo);
    }
}
