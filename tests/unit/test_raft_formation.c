#include <string.h>

#include "raft/raft_impl.h"
#include "tests/fake/raft_cluster.h"
#include "tests/fake/raft_solo.h"
#include "tests/lib/test.h"

static uint32_t count_in_a_cluster(const struct raft_cluster *cluster)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->node_count; i++) {
        count += cluster->nodes[i].up && raft_cluster_id(cluster->nodes[i].raft) != 0;
    }
    return count;
}

TEST(test_all_listed_nodes_form_a_cluster_at_once)
{
    for (uint32_t count = 1; count <= 5; count++) {
        struct raft_cluster *cluster = raft_cluster_create(count, count);
        struct raft_cluster_node *leader;

        raft_cluster_start_all(cluster);
        leader = raft_cluster_run_to_leader(cluster, 1000);
        assert_non_null(leader);
        assert_int_equal(raft_config_voter_count(raft_config(leader->raft)), count);
        assert_int_equal(raft_cluster_notes(cluster, RAFT_NOTE_FORMED), 1);
        assert_int_equal(leader->notes[RAFT_NOTE_FORMED], 1); /* And its maker leads first. */
        for (uint32_t i = 0; i < count; i++) {
            assert_true(leader->id <= cluster->nodes[i].id); /* The smallest id. */
        }
        raft_cluster_destroy(cluster);
    }
}

TEST(test_a_majority_waits_for_the_others_and_then_forms)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 11);
    struct raft_cluster_node *leader;

    raft_cluster_start(&cluster->nodes[0]);
    raft_cluster_start(&cluster->nodes[1]);
    raft_cluster_run(cluster, 2900);
    assert_int_equal(count_in_a_cluster(cluster), 0);
    leader = raft_cluster_run_to_leader(cluster, 2000);
    assert_non_null(leader);
    assert_int_equal(raft_config(leader->raft)->count, 2);

    cluster->admits = true;
    raft_cluster_start(&cluster->nodes[2]);
    raft_cluster_run(cluster, 3000);
    assert_true(raft_is_voter(cluster->nodes[2].raft));
    assert_int_equal(raft_cluster_notes(cluster, RAFT_NOTE_FORMED), 1);
    raft_cluster_destroy(cluster);
}

TEST(test_a_seed_with_another_spelling_counts_once)
{
    static const char *const spellings[] = {"A:1", "a.:1", "a:1"};
    struct raft_solo *solo =
        raft_solo_create_loaded(&(struct raft_loaded){.hard.incarnation = 1}, 2);
    uint64_t id = raft_solo_id(1);

    for (size_t i = 0; i < ARRAY_SIZE(spellings); i++) {
        struct raft_event event = {.kind = RAFT_EVENT_SEED_RENAMED, .member_id = id};
        uint32_t seeds = 0;

        memcpy(event.member.address, spellings[i], strlen(spellings[i]));
        raft_solo_feed(solo, event);
        id = raft_id(spellings[i]);
        assert_true(raft_peer_find(solo->raft, id)->seed);
        for (uint32_t k = 0; k < solo->raft->peer_count; k++) {
            seeds += solo->raft->peers[k].seed;
        }
        assert_int_equal(seeds, solo->raft->settings.seed_count);
    }
    raft_solo_destroy(solo);
}

TEST(test_a_minority_never_forms)
{
    struct raft_cluster *cluster = raft_cluster_create(4, 12);

    raft_cluster_start(&cluster->nodes[0]);
    raft_cluster_start(&cluster->nodes[1]); /* Two of four. */
    raft_cluster_run(cluster, 30000);
    assert_int_equal(count_in_a_cluster(cluster), 0);
    raft_cluster_destroy(cluster);
}

/* One such node in the pair is enough, whether or not it has the smaller id. */
TEST(test_a_node_that_waits_for_its_seeds_forms_only_with_all)
{
    for (uint32_t waiting = 1; waiting <= 3; waiting++) {
        struct raft_cluster *cluster = raft_cluster_create(3, 11);

        for (uint32_t i = 0; i < 2; i++) {
            cluster->nodes[i].seeds_awaited_until_ms = (waiting >> i & 1) != 0 ? UINT64_MAX : 0;
            raft_cluster_start(&cluster->nodes[i]);
        }
        raft_cluster_run(cluster, 30000);
        assert_int_equal(count_in_a_cluster(cluster), 0);
        raft_cluster_start(&cluster->nodes[2]);
        raft_cluster_run(cluster, 10000);
        assert_int_equal(count_in_a_cluster(cluster), 3);
        raft_cluster_destroy(cluster);
    }
}

TEST(test_a_majority_forms_when_its_wait_for_the_seeds_is_over)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 11);

    for (uint32_t i = 0; i < 2; i++) {
        cluster->nodes[i].seeds_awaited_until_ms = cluster->now_ms + 30000;
        raft_cluster_start(&cluster->nodes[i]);
    }
    raft_cluster_run(cluster, 29000);
    assert_int_equal(count_in_a_cluster(cluster), 0);
    raft_cluster_run(cluster, 10000);
    assert_int_equal(count_in_a_cluster(cluster), 2);
    raft_cluster_destroy(cluster);
}

static void start_waiting(struct raft_cluster_node *node)
{
    node->seeds_awaited_until_ms = UINT64_MAX;
    raft_cluster_start(node);
}

static enum raft_proposal_result force(struct raft_cluster_node *node)
{
    return raft_cluster_request(node, RAFT_EVENT_FORM, 0).proposal;
}

/* The first three list each other. The fourth was added later, and only the third lists it. */
TEST(test_the_longest_list_is_waited_for)
{
    for (uint32_t knows = 0; knows < 3; knows++) {
        struct raft_cluster *cluster = raft_cluster_create(3, 11);

        start_waiting(&cluster->nodes[(knows + 1) % 3]);
        start_waiting(&cluster->nodes[(knows + 2) % 3]);
        (void)raft_cluster_add_node(cluster);
        start_waiting(&cluster->nodes[knows]);
        raft_cluster_run(cluster, 30000);
        assert_int_equal(count_in_a_cluster(cluster), 0);
        assert_string_equal(
            raft_missing_partner(cluster->nodes[knows].raft), cluster->nodes[3].address);
        raft_cluster_destroy(cluster);
    }
}

TEST(test_one_forced_node_takes_the_waiting_ones_along)
{
    for (uint32_t asked = 0; asked < 2; asked++) {
        struct raft_cluster *cluster = raft_cluster_create(5, 11);
        struct raft_cluster_node *leader;

        start_waiting(&cluster->nodes[0]);
        start_waiting(&cluster->nodes[1]);
        assert_int_equal(force(&cluster->nodes[asked]), RAFT_PROPOSAL_BUSY); /* It heard nobody. */
        raft_cluster_run(cluster, 10000);
        assert_int_equal(force(&cluster->nodes[asked]), RAFT_PROPOSAL_TAKEN);
        leader = raft_cluster_run_to_leader(cluster, 2000);
        assert_non_null(leader);
        assert_int_equal(raft_config_voter_count(raft_config(leader->raft)), 2);
        assert_int_equal(force(&cluster->nodes[1 - asked]), RAFT_PROPOSAL_INVALID);

        start_waiting(&cluster->nodes[2]);
        raft_cluster_run(cluster, 10000);
        assert_int_equal(force(&cluster->nodes[2]), RAFT_PROPOSAL_BUSY);
        assert_string_equal(raft_missing_partner(cluster->nodes[2].raft), "");
        assert_int_equal(raft_cluster_notes(cluster, RAFT_NOTE_FORMED), 1);
        raft_cluster_destroy(cluster);
    }
}

TEST(test_two_nodes_that_are_forced_at_once_make_no_two_clusters)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 11);

    start_waiting(&cluster->nodes[0]);
    start_waiting(&cluster->nodes[1]);
    raft_cluster_run(cluster, 10000);
    assert_int_equal(force(&cluster->nodes[0]), RAFT_PROPOSAL_TAKEN);
    assert_int_equal(force(&cluster->nodes[1]), RAFT_PROPOSAL_TAKEN);
    assert_null(raft_cluster_run_to_leader(cluster, 30000));
    assert_int_equal(force(&cluster->nodes[0]), RAFT_PROPOSAL_TAKEN); /* Both have started over. */
    assert_non_null(raft_cluster_run_to_leader(cluster, 2000));
    raft_cluster_destroy(cluster);
}

/* With either order of the ids, and whether or not the other one waits. */
TEST(test_a_node_that_adopts_needs_only_a_majority)
{
    for (uint32_t i = 0; i < 4; i++) {
        struct raft_cluster *cluster = raft_cluster_create(3, 11);
        struct raft_cluster_node *other = &cluster->nodes[1 - (i % 2)];

        cluster->nodes[i % 2].adopts = true;
        raft_cluster_start(&cluster->nodes[i % 2]);
        raft_cluster_run(cluster, 30000);
        assert_int_equal(count_in_a_cluster(cluster), 0);
        other->seeds_awaited_until_ms = i < 2 ? UINT64_MAX : 0;
        raft_cluster_start(other);
        assert_non_null(raft_cluster_run_to_leader(cluster, 10000));
        assert_int_equal(count_in_a_cluster(cluster), 2);
        assert_int_equal(raft_cluster_notes(cluster, RAFT_NOTE_FORMED), 1);
        raft_cluster_destroy(cluster);
    }
}

/* Each pair in turn, so that the smallest id is once among them and once not. */
/* Their cluster went on without them, and may only be away for a moment. */
TEST(test_who_only_joins_is_not_counted)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 11);

    cluster->nodes[0].joins_only = cluster->nodes[1].joins_only = true;
    raft_cluster_start(&cluster->nodes[0]);
    raft_cluster_start(&cluster->nodes[1]);
    raft_cluster_run(cluster, 10000);
    raft_cluster_start(&cluster->nodes[2]);
    raft_cluster_run(cluster, 10000);
    assert_int_equal(count_in_a_cluster(cluster), 0);
    raft_cluster_destroy(cluster);
}

TEST(test_nobody_forms_while_two_have_the_same_claim)
{
    for (uint32_t other = 0; other < 3; other++) {
        struct raft_cluster *cluster = raft_cluster_create(3, 16);
        struct raft_cluster_node *copy = &cluster->nodes[(other + 1) % 3];
        struct raft_rivals rivals;

        for (uint32_t i = 0; i < 3; i++) {
            cluster->nodes[i].claim = i + 1;
        }
        copy->claim = other + 1;
        raft_cluster_start_all(cluster);
        raft_cluster_run(cluster, 10000);
        assert_int_equal(count_in_a_cluster(cluster), 0);
        for (uint32_t i = 0; i < 3; i++) {
            assert_true(raft_find_rivals(cluster->nodes[i].raft, &rivals));
            assert_int_equal(rivals.claim, 0);
            assert_string_not_equal(rivals.addresses[0], rivals.addresses[1]);
        }

        raft_cluster_crash(copy);
        copy->claim = 9;
        raft_cluster_start(copy);
        assert_non_null(raft_cluster_run_to_leader(cluster, 5000));
        assert_false(raft_find_rivals(copy->raft, &rivals));
        raft_cluster_destroy(cluster);
    }
}

TEST(test_nobody_forms_while_it_is_not_heard)
{
    for (uint32_t from = 0; from < 2; from++) { /* Either way. */
        struct raft_cluster *cluster = raft_cluster_create(2, 13);

        raft_cluster_block(cluster, from, 1 - from, true);
        raft_cluster_start_all(cluster);
        raft_cluster_run(cluster, 30000);
        assert_int_equal(count_in_a_cluster(cluster), 0);
        raft_cluster_heal(cluster);
        assert_non_null(raft_cluster_run_to_leader(cluster, 2000));
        raft_cluster_destroy(cluster);
    }
}

/* Two nodes came back empty; the one that holds the data is reachable. */
TEST(test_nobody_forms_while_somebody_holds_something)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 14);

    raft_cluster_start_all(cluster);
    assert_non_null(raft_cluster_run_to_leader(cluster, 2000));
    raft_cluster_run(cluster, 1000);
    for (uint32_t i = 0; i < 2; i++) {
        raft_cluster_crash(&cluster->nodes[i]);
        raft_cluster_wipe(&cluster->nodes[i]);
        raft_cluster_start(&cluster->nodes[i]);
    }
    raft_cluster_run(cluster, 30000);
    assert_int_equal(count_in_a_cluster(cluster), 1);
    assert_int_equal(raft_cluster_notes(cluster, RAFT_NOTE_FORMED), 1);
    raft_cluster_destroy(cluster);
}

/* A and B do not see each other, C sees both: there is one cluster, whoever forms it. */
TEST(test_two_that_do_not_see_each_other_form_one_cluster)
{
    for (uint32_t seed = 1; seed < 50; seed++) {
        struct raft_cluster *cluster = raft_cluster_create(3, seed);
        struct raft_cluster_node *leader;

        cluster->admits = true;
        cluster->weather.delay_max_ms = 100;
        raft_cluster_block(cluster, seed % 3, (seed + 1) % 3, true);
        raft_cluster_block(cluster, (seed + 1) % 3, seed % 3, true);
        raft_cluster_start_all(cluster);
        raft_cluster_run(cluster, 10000);
        raft_cluster_heal(cluster);
        raft_cluster_run(cluster, 10000);
        leader = raft_cluster_run_to_leader(cluster, 5000);
        assert_non_null(leader);
        for (uint32_t i = 0; i < 3; i++) {
            assert_true(raft_is_voter(cluster->nodes[i].raft));
            assert_int_equal(
                raft_cluster_id(cluster->nodes[i].raft), raft_cluster_id(leader->raft));
        }
        raft_cluster_destroy(cluster);
    }
}

/* Formed, and lost before anybody had joined. */
TEST(test_a_formation_that_leads_nowhere_is_given_up)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 15);
    struct raft_cluster_node *maker = NULL;

    raft_cluster_start_all(cluster);
    while (maker == NULL) {
        raft_cluster_run(cluster, 1);
        for (uint32_t i = 0; i < 3; i++) {
            if (cluster->nodes[i].notes[RAFT_NOTE_FORMED] > 0) {
                maker = &cluster->nodes[i];
            }
        }
    }
    raft_cluster_isolate(cluster, maker->number, true);
    raft_cluster_run(cluster, 100);
    for (uint32_t i = 0; i < 3; i++) {
        if (&cluster->nodes[i] != maker) {
            raft_cluster_crash(&cluster->nodes[i]);
            raft_cluster_wipe(&cluster->nodes[i]);
            raft_cluster_start(&cluster->nodes[i]);
        }
    }
    cluster->admits = true;
    raft_cluster_run(cluster, 10000); /* The two others form without it. */
    raft_cluster_heal(cluster);
    raft_cluster_run(cluster, 10000);
    assert_int_equal(maker->notes[RAFT_NOTE_FORMATION_DROPPED], 1);
    assert_non_null(raft_cluster_leader(cluster));
    assert_true(raft_is_voter(maker->raft));
    raft_cluster_destroy(cluster);
}

/* Who made a formation, and hears for `span_ms` of member 1 as that incarnation in that cluster. */
static bool maker_gives_up(uint64_t incarnation, uint64_t cluster_id, uint64_t span_ms)
{
    struct raft_solo *solo = raft_solo_create(2, 0, 1, NULL, 0);
    const uint64_t end_ms = solo->now_ms + span_ms;
    struct raft_message hello = raft_solo_message(solo, 1, RAFT_HELLO, 0);
    bool given_up = false;

    hello.from_incarnation = incarnation;
    hello.cluster_id = cluster_id;
    while (solo->now_ms < end_ms && !given_up) {
        raft_solo_receive(solo, &hello);
        raft_solo_tick(solo, 100);
        given_up = raft_solo_noted(solo, RAFT_NOTE_FORMATION_DROPPED);
        assert_int_equal(solo->update.lost_memory, given_up);
    }
    raft_solo_destroy(solo);
    return given_up;
}

TEST(test_a_maker_gives_up_when_those_it_needs_are_gone)
{
    const uint64_t same = raft_solo_incarnation(1);

    assert_false(maker_gives_up(same, 0, 20000)); /* It may still vote for us. */
    assert_false(maker_gives_up(same, SOLO_CLUSTER, 20000));
    assert_false(maker_gives_up(same + 1, 0, RAFT_FORM_WAIT_MS - 200));
    assert_true(maker_gives_up(same + 1, 0, RAFT_FORM_WAIT_MS + 200));
    assert_true(maker_gives_up(same, SOLO_OTHER_CLUSTER, RAFT_FORM_WAIT_MS + 200));
}

/* Who voted, holds nothing, and hears for 20 s of the two others in these clusters. */
static bool joiner_gives_up(uint64_t first_cluster, uint64_t second_cluster)
{
    const struct raft_loaded loaded = {
        .hard = {.term = 2, .cluster_id = SOLO_CLUSTER, .incarnation = raft_solo_incarnation(0)},
    };
    struct raft_solo *solo = raft_solo_create_loaded(&loaded, 2);
    bool given_up = false;

    for (uint32_t i = 0; i < 200 && !given_up; i++) {
        struct raft_message hello = raft_solo_message(solo, 1, RAFT_HELLO, 0);

        hello.cluster_id = first_cluster;
        raft_solo_receive(solo, &hello);
        hello = raft_solo_message(solo, 2, RAFT_HELLO, 0);
        hello.cluster_id = second_cluster;
        raft_solo_receive(solo, &hello);
        raft_solo_tick(solo, 100);
        given_up = raft_solo_noted(solo, RAFT_NOTE_FORMATION_DROPPED);
    }
    raft_solo_destroy(solo);
    return given_up;
}

TEST(test_who_joined_gives_up_when_nobody_else_is_there)
{
    assert_true(joiner_gives_up(0, 0));
    assert_true(joiner_gives_up(0, SOLO_OTHER_CLUSTER));
    assert_false(joiner_gives_up(0, SOLO_CLUSTER));
    assert_false(joiner_gives_up(SOLO_CLUSTER, SOLO_OTHER_CLUSTER));
}

/* --- Joining --- */

TEST(test_an_empty_node_joins_who_knows_it)
{
    const struct raft_loaded loaded = {.hard = {.incarnation = raft_solo_incarnation(0)}};
    struct raft_solo *solo = raft_solo_create_loaded(&loaded, 2);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_PREVOTE, 2);

    message.last_term = 1;
    message.last_index = 1;
    raft_solo_receive(solo, &message);
    assert_true(raft_solo_sent(solo, RAFT_PREVOTE_ANSWER, 1)->accepted);
    assert_int_equal(raft_cluster_id(solo->raft), 0); /* That was no promise. */
    message.kind = RAFT_VOTE;
    message.to_incarnation++;
    raft_solo_receive(solo, &message);
    assert_int_equal(raft_cluster_id(solo->raft), 0);
    message.to_incarnation--;
    raft_solo_receive(solo, &message);
    assert_true(raft_solo_noted(solo, RAFT_NOTE_JOINED));
    assert_int_equal(solo->update.persist.hard.cluster_id, SOLO_CLUSTER);
    assert_true(raft_solo_sent(solo, RAFT_VOTE_ANSWER, 1)->accepted);
    message.cluster_id = SOLO_OTHER_CLUSTER; /* Another one comes too late. */
    message.term++;
    raft_solo_receive(solo, &message);
    assert_null(raft_solo_sent(solo, RAFT_VOTE_ANSWER, 1));
    raft_solo_destroy(solo);
}
