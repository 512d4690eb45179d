#include <string.h>

#include "raft/raft_impl.h"
#include "tests/fake/raft_solo.h"
#include "tests/lib/test.h"

/* --- Position --- */

static void receive_plain_answer(struct raft_solo *solo, uint32_t from)
{
    const struct raft_message message = raft_solo_message(solo, from, RAFT_HELLO_ANSWER, 2);

    raft_solo_receive(solo, &message);
}

static void feed_link(struct raft_solo *solo, enum raft_event_kind kind, uint32_t member)
{
    raft_solo_feed(solo, (struct raft_event){.kind = kind, .member_id = raft_solo_id(member)});
}

/* How long a majority waits for the rest depends on the connections to them. */
TEST(test_the_position_is_checked_by_a_majority_and_all_that_it_reaches)
{
    static const struct {
        enum raft_event_kind links[2]; /* To members 3 and 4; TICK: it is still being opened. */
        uint64_t wait_ms;
    } cases[] = {
        {{RAFT_EVENT_PEER_LOST, RAFT_EVENT_PEER_LOST},   0  },
        {{RAFT_EVENT_PEER_LOST, RAFT_EVENT_TICK},        200},
        {{RAFT_EVENT_TICK, RAFT_EVENT_TICK},             200},
        {{RAFT_EVENT_PEER_LOST, RAFT_EVENT_PEER_FOUND},  900},
        {{RAFT_EVENT_PEER_FOUND, RAFT_EVENT_TICK},       900},
        {{RAFT_EVENT_PEER_FOUND, RAFT_EVENT_PEER_FOUND}, 900},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create(5, 0, 2, NULL, 0);

        feed_link(solo, cases[i].links[0], 3);
        feed_link(solo, cases[i].links[1], 4);
        receive_plain_answer(solo, 1);
        raft_solo_tick(solo, 20000);
        assert_false(raft_position_checked(solo->raft));
        receive_plain_answer(solo, 2);
        if (cases[i].wait_ms > 0) {
            raft_solo_tick(solo, cases[i].wait_ms - 1);
            assert_false(raft_position_checked(solo->raft));
            raft_solo_tick(solo, 1);
        }
        assert_true(raft_position_checked(solo->raft));
        raft_solo_destroy(solo);
    }
}

TEST(test_a_wait_ends_when_the_connection_is_lost)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);

    feed_link(solo, RAFT_EVENT_PEER_FOUND, 2);
    receive_plain_answer(solo, 1);
    assert_false(raft_position_checked(solo->raft));
    feed_link(solo, RAFT_EVENT_PEER_LOST, 2);
    assert_true(raft_position_checked(solo->raft));
    raft_solo_destroy(solo);
}

/* Our log: the membership in term 1, then entries of the terms 1, 2 and 2. */
TEST(test_a_restarted_node_learns_from_an_answer_what_is_decided)
{
    static const struct {
        const char *what;
        uint64_t term;
        uint64_t prev_index;
        uint64_t prev_term;
        uint64_t commit_index;
        uint64_t want;
    } cases[] = {
        {"the same log, and all is decided",    3, 4, 2, 4, 4},
        {"the same log, not all of it decided", 3, 4, 2, 3, 3},
        {"a longer log, more of it decided",    3, 4, 2, 9, 4},
        {"a shorter log",                       3, 3, 2, 3, 3},
        {"another entry at the same place",     3, 4, 3, 4, 0},
        {"an older entry at the same place",    3, 3, 1, 3, 0},
        {"an entry that we do not have",        3, 5, 2, 5, 0},
        {"a term that we do not know",          4, 4, 2, 4, 0},
        {"no log at all, or an older version",  3, 0, 0, 4, 0},
    };
    const uint64_t terms[] = {1, 2, 2};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create(3, 0, 3, terms, ARRAY_SIZE(terms));
        struct raft_message answer = raft_solo_message(solo, 1, RAFT_HELLO_ANSWER, cases[i].term);

        answer.prev_index = cases[i].prev_index;
        answer.prev_term = cases[i].prev_term;
        answer.commit_index = cases[i].commit_index;
        raft_solo_receive(solo, &answer);
        if (raft_commit_index(solo->raft) != cases[i].want) {
            fail_msg(
                "%s: %llu is decided", cases[i].what,
                (unsigned long long)raft_commit_index(solo->raft));
        }
        raft_solo_destroy(solo);
    }
}

/* The first answer may come from a later term, and then tells nothing. The other node is not silent
 * afterwards, because it says HELLO itself. */
TEST(test_a_voter_without_a_leader_asks_until_it_knows_what_is_decided)
{
    const uint64_t terms[] = {1, 2, 2};
    struct raft_solo *solo = raft_solo_create(3, 0, 3, terms, ARRAY_SIZE(terms));
    struct raft_message hello = raft_solo_message(solo, 1, RAFT_HELLO, 3);

    raft_solo_check_position(solo);
    raft_solo_tick(solo, 200);
    raft_solo_receive(solo, &hello);
    assert_null(raft_solo_sent(solo, RAFT_HELLO, 1));
    hello.commit_index = 4;
    raft_solo_receive(solo, &hello);
    assert_non_null(raft_solo_sent(solo, RAFT_HELLO, 1));
    raft_solo_destroy(solo);
}

TEST(test_an_answer_names_the_newest_entry_that_both_can_have)
{
    static const struct {
        uint64_t last_index;
        uint64_t prev_index;
        uint64_t prev_term;
    } cases[] = {
        {0, 0, 0},
        {2, 2, 1},
        {3, 3, 2},
        {4, 4, 2},
        {7, 4, 2}
    };
    const uint64_t terms[] = {1, 2, 2};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct raft_solo *solo = raft_solo_create(3, 0, 3, terms, ARRAY_SIZE(terms));
        struct raft_message hello = raft_solo_message(solo, 1, RAFT_HELLO, 3);
        const struct raft_message *answer;

        hello.last_index = cases[i].last_index;
        raft_solo_receive(solo, &hello);
        answer = raft_solo_sent(solo, RAFT_HELLO_ANSWER, 1);
        assert_non_null(answer);
        assert_int_equal(answer->prev_index, cases[i].prev_index);
        assert_int_equal(answer->prev_term, cases[i].prev_term);
        raft_solo_destroy(solo);
    }
}

TEST(test_the_position_is_checked_when_all_have_answered)
{
    struct raft_solo *solo = raft_solo_create(3, 1, 2, NULL, 0);

    for (uint32_t i = 1; i <= 3; i++) {
        assert_false(raft_position_checked(solo->raft));
        receive_plain_answer(solo, i);
    }
    assert_true(raft_position_checked(solo->raft));
    assert_true(raft_solo_noted(solo, RAFT_NOTE_POSITION_CHECKED));
    raft_solo_destroy(solo);
}

TEST(test_who_lost_its_memory_is_no_witness)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_HELLO_ANSWER, 2);

    message.from_incarnation = 9999;
    raft_solo_receive(solo, &message);
    raft_solo_tick(solo, 20000);
    assert_false(raft_position_checked(solo->raft));
    raft_solo_destroy(solo);
}

/* The membership in its log may be an old one, whose majority is gone for good. */
/* The lease of a restarted primary may depend on it. */
TEST(test_one_that_has_lost_its_store_is_not_waited_for)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 2, RAFT_HELLO_ANSWER, 2);

    feed_link(solo, RAFT_EVENT_PEER_FOUND, 2);
    receive_plain_answer(solo, 1);
    assert_false(raft_position_checked(solo->raft));
    message.from_incarnation = 9999;
    raft_solo_receive(solo, &message);
    assert_true(raft_position_checked(solo->raft));
    raft_solo_destroy(solo);
}

TEST(test_in_the_end_one_whose_log_is_ahead_will_do)
{
    struct raft_solo *solo = raft_solo_create(5, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_HELLO_ANSWER, 2);

    message.last_term = 2;
    message.last_index = 9;
    raft_solo_receive(solo, &message);
    raft_solo_tick(solo, RAFT_POSITION_WAIT_MS - 1);
    assert_false(raft_position_checked(solo->raft));
    raft_solo_tick(solo, 1);
    assert_true(raft_position_checked(solo->raft));
    raft_solo_destroy(solo);
}

/* --- HELLO and strangers --- */

TEST(test_who_is_silent_is_greeted)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);

    assert_non_null(raft_solo_sent(solo, RAFT_HELLO, 1)); /* In the first step. */
    raft_solo_tick(solo, RAFT_HELLO_START_MS);
    assert_non_null(raft_solo_sent(solo, RAFT_HELLO, 1));
    raft_solo_check_position(solo);
    raft_solo_tick(solo, 999);
    assert_null(raft_solo_sent(solo, RAFT_HELLO, 1));
    receive_plain_answer(solo, 1);
    raft_solo_tick(solo, 1001);
    raft_solo_tick(solo, 1000);
    assert_non_null(raft_solo_sent(solo, RAFT_HELLO, 2));
    assert_int_equal(raft_solo_sent(solo, RAFT_HELLO, 2)->to_incarnation, raft_solo_incarnation(2));
    raft_solo_destroy(solo);
}

TEST(test_strangers_are_those_who_speak_and_are_not_members)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_stranger strangers[4];
    struct raft_message hello = raft_solo_message(solo, 7, RAFT_HELLO, 0);

    raft_solo_check_position(solo);
    assert_int_equal(raft_strangers(solo->raft, strangers, 4), 0);
    hello.cluster_id = 0;
    hello.empty = true;
    raft_solo_receive(solo, &hello);
    assert_int_equal(raft_strangers(solo->raft, strangers, 4), 1);
    assert_int_equal(strangers[0].member.id, raft_solo_id(7));
    assert_int_equal(strangers[0].member.incarnation, raft_solo_incarnation(7));
    assert_string_equal(strangers[0].member.address, "member7:7000");
    assert_true(strangers[0].empty);

    hello = raft_solo_message(solo, 1, RAFT_HELLO, 0); /* A member that was wiped. */
    hello.from_incarnation = 9999;
    raft_solo_receive(solo, &hello);
    assert_int_equal(raft_strangers(solo->raft, strangers, 4), 2);
    assert_int_equal(raft_strangers(solo->raft, strangers, 1), 1);

    hello = raft_solo_message(solo, 8, RAFT_HELLO, 0);
    hello.cluster_id = SOLO_OTHER_CLUSTER; /* Of another cluster. */
    raft_solo_receive(solo, &hello);
    assert_int_equal(raft_strangers(solo->raft, strangers, 4), 2);
    raft_solo_tick(solo, RAFT_FRESH_MS); /* What was said long ago does not count. */
    assert_int_equal(raft_strangers(solo->raft, strangers, 4), 0);
    raft_solo_destroy(solo);
}

/* The daemon connects to strangers. Without that it could not answer a member that it does not
 * list. */
TEST(test_a_node_without_a_cluster_knows_no_other_cluster)
{
    const struct raft_loaded loaded = {.hard = {.incarnation = raft_solo_incarnation(0)}};
    struct raft_solo *solo = raft_solo_create_loaded(&loaded, 1);
    struct raft_message hello = raft_solo_message(solo, 2, RAFT_HELLO, 0);
    struct raft_stranger strangers[4];

    hello.cluster_id = SOLO_CLUSTER;
    raft_solo_receive(solo, &hello);
    assert_int_equal(raft_strangers(solo->raft, strangers, 4), 1);
    assert_int_equal(strangers[0].member.id, raft_solo_id(2));
    raft_solo_destroy(solo);
}

TEST(test_a_hello_that_cannot_be_is_dropped)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message cases[5];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cases[i] = raft_solo_message(solo, 7, RAFT_HELLO, 0);
    }
    cases[0].from++; /* Not the id of its address. */
    cases[1].from_incarnation = 0;
    memset(cases[2].address, 'a', sizeof cases[2].address);
    cases[3].formed_count = RAFT_MEMBERS_MAX + 1;
    cases[4] = raft_solo_message(solo, 0, RAFT_HELLO, 0); /* Our own, by an echo. */
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        raft_solo_receive(solo, &cases[i]);
        assert_int_equal(solo->update.message_count, 0);
    }
    raft_solo_destroy(solo);
}

/* However many nodes say HELLO, the members keep their places. */
TEST(test_strangers_are_bounded)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_stranger strangers[2 * RAFT_PEERS_MAX];

    raft_solo_check_position(solo);
    for (uint32_t i = 10; i < 10 + 2 * RAFT_PEERS_MAX; i++) {
        const struct raft_message hello = raft_solo_message(solo, i, RAFT_HELLO, 0);

        raft_solo_receive(solo, &hello);
    }
    assert_int_equal(
        raft_strangers(solo->raft, strangers, ARRAY_SIZE(strangers)), RAFT_PEERS_MAX - 2);
    raft_solo_elect(solo);
    raft_solo_destroy(solo);
}

TEST(test_who_is_taken_for_its_old_self_says_who_it_is)
{
    struct raft_solo *solo = raft_solo_create(3, 0, 2, NULL, 0);
    struct raft_message message = raft_solo_message(solo, 1, RAFT_APPEND, 2);

    raft_solo_check_position(solo);
    raft_solo_tick(solo, 500);
    message.to_incarnation--;
    raft_solo_receive(solo, &message);
    assert_non_null(raft_solo_sent(solo, RAFT_HELLO, 1));
    raft_solo_receive(solo, &message);
    assert_null(raft_solo_sent(solo, RAFT_HELLO, 1)); /* But not each time. */
    raft_solo_destroy(solo);
}
