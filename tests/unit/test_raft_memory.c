#include <string.h>

#include "raft/raft_impl.h"
#include "tests/fake/raft_cluster.h"
#include "tests/fake/raft_solo.h"
#include "tests/lib/test.h"

static struct raft_message remembers(
    const struct raft_solo *solo, uint32_t from, uint64_t term, uint64_t index, uint64_t entry_term)
{
    struct raft_message message = raft_solo_message(solo, from, RAFT_HELLO_ANSWER, 2);

    message.seen_term = term;
    message.seen_index = index;
    message.hint_term = entry_term;
    return message;
}

TEST(test_a_store_that_shows_less_is_found_out)
{
    static const uint64_t terms[] = {2, 2};
    static const struct {
        uint64_t term;
        uint64_t index;
        uint64_t entry_term;
        bool lost;
    } cases[] = {
        {2, 3, 2, false},
        {2, 3, 0, false},
        {2, 2, 2, false},
        {2, 4, 2, true }, /* An entry that is gone. */
        {3, 0, 0, true }, /* A term that is gone, and maybe a vote. */
        {1, 9, 1, false}, /* Cut off since, by a later term. */
        {2, 3, 1, true }, /* The tail is one that was cut off since. */
        {0, 0, 0, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create(3, 0, 2, terms, 2);
        const struct raft_message message =
            remembers(solo, 1, cases[i].term, cases[i].index, cases[i].entry_term);

        raft_solo_receive(solo, &message);
        assert_int_equal(solo->update.lost_memory, cases[i].lost);
        assert_int_equal(raft_solo_noted(solo, RAFT_NOTE_AMNESIA), cases[i].lost);
        if (cases[i].lost) {
            assert_int_equal(solo->update.message_count, 0);
            raft_solo_tick(solo, 5000); /* And says nothing more. */
            assert_int_equal(solo->update.message_count, 0);
        }
        raft_solo_destroy(solo);
    }
}

TEST(test_a_store_that_shows_less_than_its_mark_does_nothing_at_all)
{
    static const uint64_t terms[] = {2, 2};
    static const struct {
        struct raft_memory mark;
        bool lost;
    } cases[] = {
        {{0},             false},
        {{1000, 2, 3, 2}, false},
        {{1000, 2, 2, 2}, false}, /* The power went before the mark was raised. */
        {{1000, 1, 9, 1}, false}, /* Cut off since, by a later term. */
        {{1000, 2, 4, 2}, true }, /* An entry that is gone. */
        {{1000, 3, 0, 0}, true }, /* A term that is gone, and maybe a vote. */
        {{1000, 2, 3, 1}, true }, /* The tail is one that was cut off since. */
        {{7777, 9, 9, 9}, false}, /* Of a store that was set aside. */
    };

    assert_int_equal(raft_solo_incarnation(0), 1000);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create_marked(3, 0, 2, terms, 2, &cases[i].mark);

        assert_int_equal(solo->update.lost_memory, cases[i].lost);
        assert_int_equal(raft_solo_noted(solo, RAFT_NOTE_AMNESIA), cases[i].lost);
        raft_solo_tick(solo, 5000);
        assert_int_equal(solo->update.message_count == 0, cases[i].lost);
        raft_solo_destroy(solo);
    }
}

/* Its membership may be that of a time before the others joined. */
TEST(test_the_mark_is_believed_by_a_single_voter_too)
{
    const struct raft_memory mark = {raft_solo_incarnation(0), 3, 1, 1};
    struct raft_solo *solo = raft_solo_create_marked(1, 0, 2, NULL, 0, &mark);

    assert_true(solo->update.lost_memory);
    raft_solo_destroy(solo);
}

static void assert_mark(
    const struct raft_solo *solo, uint64_t term, uint64_t index, uint64_t entry_term)
{
    const struct raft_memory *mark = &solo->update.persist.mark;

    assert_int_not_equal(solo->update.persist.number, 0);
    assert_int_equal(mark->incarnation, raft_solo_incarnation(0));
    assert_int_equal(mark->term, term);
    assert_int_equal(mark->index, index);
    assert_int_equal(mark->entry_term, entry_term);
}

TEST(test_a_persist_marks_what_its_answers_will_say)
{
    static const uint64_t terms[] = {2, 2};
    const struct raft_memory loaded = {raft_solo_incarnation(0), 2, 3, 2};
    struct raft_solo *solo = raft_solo_create_marked(3, 0, 2, terms, 2, &loaded);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_APPEND, 2);

    raft_solo_check_position(solo);
    message.prev_index = 1;
    message.prev_term = 1;
    message.commit_index = 1;
    raft_solo_receive(solo, &message);
    raft_solo_feed(
        solo, (struct raft_event){
                  .kind = RAFT_EVENT_SNAPSHOT_TAKEN,
                  .index = 1,
                  .data = (const uint8_t *)"state",
                  .size_bytes = 5,
              });
    assert_mark(solo, 2, 3, 2); /* Not yet seen again, and not forgotten. */
    message.prev_index = 3;
    message.prev_term = 2;
    message.entry_count = 1;
    message.entries[0] = (struct raft_entry){.term = 2, .index = 4};
    raft_solo_receive(solo, &message);
    assert_mark(solo, 2, 4, 2);
    message = raft_solo_message(solo, 2, RAFT_VOTE, 3);
    message.last_index = 9;
    message.last_term = 2;
    raft_solo_tick(solo, 600);
    raft_solo_receive(solo, &message);
    assert_mark(solo, 3, 1, 1); /* What is not decided may be cut off in the new term. */
    raft_solo_destroy(solo);
}

TEST(test_what_is_said_to_another_is_not_about_us)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = remembers(solo, 1, 9, 9, 9);

    message.to_incarnation++;
    raft_solo_receive(solo, &message);
    assert_false(solo->update.lost_memory);
    message.to_incarnation--;
    message.cluster_id = SOLO_OTHER_CLUSTER;
    raft_solo_receive(solo, &message);
    assert_false(solo->update.lost_memory);
    raft_solo_destroy(solo);
}

TEST(test_a_single_member_goes_on_with_what_it_has)
{
    struct raft_solo *solo = raft_solo_create(1, 0, 2, NULL, 0);

    assert_true(raft_position_checked(solo->raft));
    raft_solo_destroy(solo);
}

/* Its machine may be a copy from a time when the others had left, and they may vote by now. */
TEST(test_a_single_voter_believes_its_learners)
{
    struct raft_solo *solo = raft_solo_create(1, 1, 2, NULL, 0);
    const struct raft_message message = remembers(solo, 1, 9, 9, 9);

    assert_false(raft_position_checked(solo->raft));
    raft_solo_receive(solo, &message);
    assert_true(solo->update.lost_memory);
    raft_solo_destroy(solo);
}

TEST(test_a_single_voter_that_finds_a_newer_term_in_a_log_is_an_old_copy)
{
    struct raft_solo *solo = raft_solo_create(1, 1, 2, NULL, 0);
    struct raft_message message = remembers(solo, 1, 0, 0, 0);

    message.last_index = 2; /* It may have sent this entry before its own disk had it. */
    message.last_term = 2;
    raft_solo_receive(solo, &message);
    assert_false(solo->update.lost_memory);
    message.last_term = 3;
    raft_solo_receive(solo, &message);
    assert_true(solo->update.lost_memory);
    raft_solo_destroy(solo);
}

TEST(test_a_single_voter_does_not_wait_for_learners_that_are_down)
{
    struct raft_solo *solo = raft_solo_create(1, 1, 2, NULL, 0);

    raft_solo_feed(
        solo, (struct raft_event){.kind = RAFT_EVENT_PEER_LOST, .member_id = raft_solo_id(1)});
    assert_true(raft_position_checked(solo->raft));
    raft_solo_destroy(solo);
}

static const struct raft_message *ask_memory(struct raft_solo *solo, uint32_t from)
{
    const struct raft_message hello = raft_solo_message(solo, from, RAFT_HELLO, 1);

    raft_solo_receive(solo, &hello);
    assert_non_null(raft_solo_sent(solo, RAFT_HELLO_ANSWER, from));
    return raft_solo_sent(solo, RAFT_HELLO_ANSWER, from);
}

TEST(test_a_leader_remembers_what_was_acknowledged)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message hello;

    raft_solo_elect(solo);
    raft_solo_acknowledge(solo, 1, 2);
    assert_int_equal(ask_memory(solo, 1)->seen_term, 3);
    assert_int_equal(ask_memory(solo, 1)->seen_index, 2);
    assert_int_equal(ask_memory(solo, 1)->hint_term, 3);
    hello = raft_solo_message(solo, 1, RAFT_HELLO, 0);
    hello.from_incarnation = 9999; /* Somebody new in the same place. */
    raft_solo_receive(solo, &hello);
    assert_int_equal(raft_solo_sent(solo, RAFT_HELLO_ANSWER, 1)->seen_term, 0);
    assert_int_equal(raft_solo_sent(solo, RAFT_HELLO_ANSWER, 1)->to_incarnation, 9999);
    assert_int_equal(ask_memory(solo, 1)->seen_index, 2); /* Which is not forgotten for that. */
    raft_solo_destroy(solo);
}

TEST(test_a_follower_remembers_what_the_leader_tells)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_APPEND, 3);

    raft_solo_check_position(solo);
    message.prev_index = 1;
    message.prev_term = 1;
    message.entry_count = 1;
    message.entries[0] = (struct raft_entry){.term = 3, .index = 2};
    message.seen_count = 3;
    for (uint32_t i = 0; i < 3; i++) {
        message.seen_ids[i] = raft_solo_id(i);
    }
    message.seen_indexes[2] = 2;
    raft_solo_receive(solo, &message);
    raft_solo_receive(solo, &message); /* The next heartbeat, with the entry verified. */
    assert_int_equal(ask_memory(solo, 2)->seen_term, 3);
    assert_int_equal(ask_memory(solo, 2)->seen_index, 2);
    assert_int_equal(ask_memory(solo, 2)->hint_term, 3);
    raft_solo_destroy(solo);
}

/* 0 is what a leader knows of a member that has not answered it. */
TEST(test_no_answer_is_no_acknowledgement)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_APPEND, 3);

    message.prev_index = 1;
    message.prev_term = 1;
    message.seen_count = 1;
    message.seen_ids[0] = raft_solo_id(2);
    raft_solo_receive(solo, &message);
    assert_int_equal(ask_memory(solo, 2)->seen_term, 1); /* Of its HELLO. */
    raft_solo_destroy(solo);
}

/* What a leader that does not know the newest membership says may be of who a member was before. */
TEST(test_a_list_of_an_older_membership_is_not_believed)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_APPEND, 3);

    message.seen_count = 1;
    message.seen_ids[0] = raft_solo_id(2);
    message.seen_indexes[0] = 1;
    raft_solo_receive(solo, &message); /* In front of the membership, which is entry 1. */
    assert_int_equal(ask_memory(solo, 2)->seen_index, 0);
    message.prev_index = 1;
    message.prev_term = 1;
    raft_solo_receive(solo, &message);
    assert_int_equal(ask_memory(solo, 2)->seen_index, 1);
    raft_solo_destroy(solo);
}

/* The leader of the term has our word for an entry that we do not have. */
TEST(test_a_leader_that_knows_better_is_believed)
{
    static const uint64_t terms[] = {2, 2};
    struct raft_solo *solo = raft_solo_create(3, 0, 3, terms, 2);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_APPEND, 3);

    message.prev_index = 3;
    message.prev_term = 3;
    message.seen_count = 1;
    message.seen_ids[0] = raft_solo_id(0);
    message.seen_indexes[0] = 2; /* Nothing wrong with that. */
    raft_solo_receive(solo, &message);
    assert_false(solo->update.lost_memory);
    message.seen_indexes[0] = 3;
    raft_solo_receive(solo, &message);
    assert_true(solo->update.lost_memory);
    raft_solo_destroy(solo);
}

TEST(test_a_store_rolled_back_by_its_backup_is_readmitted)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 16);
    struct raft_cluster_node *leader;
    struct raft_cluster_node *node;

    cluster->admits = true;
    raft_cluster_start_all(cluster);
    leader = raft_cluster_run_to_leader(cluster, 2000);
    assert_non_null(leader);
    node = &cluster->nodes[(leader->number + 1) % 3];
    raft_cluster_run(cluster, 1000);
    raft_cluster_copy_disk(node);
    raft_cluster_propose(leader);
    raft_cluster_run(cluster, 1000);
    raft_cluster_crash(node);
    raft_cluster_roll_back(node, true);
    raft_cluster_start(node);
    raft_cluster_run(cluster, 3000);
    assert_int_equal(node->notes[RAFT_NOTE_AMNESIA], 1);
    assert_true(raft_is_voter(node->raft));
    assert_int_not_equal(raft_incarnation(node->raft), node->old_disk.hard.incarnation);
    raft_cluster_destroy(cluster);
}

/*
 * The vote of node `voter` is known to the candidate alone, which is cut off; then the store of
 * the voter is rolled back to before that vote. The third node finds nothing wrong with it.
 */
TEST(test_a_vote_that_only_the_cut_off_candidate_knows_is_not_given_again)
{
    struct raft_cluster *cluster = raft_cluster_create(3, 17);
    struct raft_cluster_node *third;
    struct raft_cluster_node *candidate;
    struct raft_cluster_node *voter;

    cluster->admits = true;
    raft_cluster_start_all(cluster);
    third = raft_cluster_run_to_leader(cluster, 2000);
    assert_non_null(third);
    raft_cluster_run(cluster, 1000);
    raft_cluster_copy_disk(&cluster->nodes[(third->number + 1) % 3]);
    raft_cluster_copy_disk(&cluster->nodes[(third->number + 2) % 3]);
    raft_cluster_isolate(cluster, third->number, true);
    raft_cluster_run(cluster, 3000);
    candidate = raft_cluster_leader(cluster);
    assert_true(candidate != NULL && candidate != third);
    voter = &cluster->nodes[3 - third->number - candidate->number];
    raft_cluster_crash(voter);
    raft_cluster_heal(cluster);
    raft_cluster_isolate(cluster, candidate->number, true);
    raft_cluster_roll_back(voter, false);
    raft_cluster_start(voter);
    raft_cluster_run(cluster, 20000); /* Two leaders of a term end the test. */
    assert_int_equal(voter->notes[RAFT_NOTE_AMNESIA], 1);
    assert_false(raft_is_voter(voter->raft));
    raft_cluster_heal(cluster);
    raft_cluster_run(cluster, 5000);
    assert_true(raft_is_voter(voter->raft));
    raft_cluster_destroy(cluster);
}
