#include <string.h>

#include "daemon/address_move.h"
#include "tests/lib/test.h"

static struct move_message question;
static struct move_facts facts;

/* The leader is asked about a member that has been silent for long. */
static void set_up(void)
{
    question = (struct move_message){
        .kind = MOVE_ASK_TO_REMOVE,
        .cluster_id = 1,
        .old_id = 2,
        .incarnation = 3,
        .config_index = 7,
        .waited_ms = MOVE_WAIT_MS,
        .text = "n3",
    };
    facts = (struct move_facts){
        .commit_index = 20,
        .config_index = 7,
        .is_member = true,
        .is_absent = true,
        .name = "n3",
        .is_leader = true,
    };
}

AROUND_EACH_TEST(set_up, NULL);

static enum move_verdict verdict(void)
{
    const char *why = NULL;

    return move_judge(&question, &facts, &why);
}

TEST(test_only_the_leader_removes_a_member_that_has_moved)
{
    assert_int_equal(verdict(), MOVE_VERDICT_REMOVE);
    facts.is_leader = false;
    assert_int_equal(verdict(), MOVE_VERDICT_NONE);
}

TEST(test_both_sides_wait_for_the_original)
{
    facts.is_absent = false;
    assert_int_equal(verdict(), MOVE_VERDICT_WAIT);
    facts.is_absent = true;
    question.waited_ms--;
    assert_int_equal(verdict(), MOVE_VERDICT_WAIT);
}

TEST(test_nobody_is_removed_in_a_pause)
{
    facts.is_paused = true;
    assert_int_equal(verdict(), MOVE_VERDICT_WAIT);
}

TEST(test_a_connection_proves_a_copy_only_if_it_cannot_be_an_old_one)
{
    facts.is_connected = true;
    assert_int_equal(verdict(), MOVE_VERDICT_COPY);
    question.waited_ms = 0;
    assert_int_equal(verdict(), MOVE_VERDICT_WAIT);
    facts.is_self = true;
    assert_int_equal(verdict(), MOVE_VERDICT_COPY);
}

TEST(test_a_copy_never_gets_its_original_removed)
{
    facts.name = "n4";
    assert_int_equal(verdict(), MOVE_VERDICT_COPY);
    facts.name = "n3";
    question.kind = MOVE_ASK_IF_REMOVED;
    assert_int_equal(verdict(), MOVE_VERDICT_NONE);
}

TEST(test_a_store_is_given_up_only_when_the_removal_is_decided)
{
    facts.is_member = false;
    facts.config_index = 21;
    assert_int_equal(verdict(), MOVE_VERDICT_NONE);
    facts.commit_index = 21;
    assert_int_equal(verdict(), MOVE_VERDICT_REMOVED);
    facts.config_index = 1; /* This node has not heard yet that the member has joined. */
    facts.commit_index = 6;
    assert_int_equal(verdict(), MOVE_VERDICT_NONE);
}

TEST(test_a_message_has_the_bytes_of_version_1)
{
    static const uint8_t known[] = {0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0,    0,    0,   1,   0,
                                    0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0,    0,    3,   0,   0,
                                    0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0x27, 0x10, 'n', '3', 0};
    uint8_t bytes[MOVE_BYTES_MAX];
    struct move_message read;

    assert_true(move_decode(known, sizeof known, &read));
    assert_int_equal(move_encode(&read, bytes), sizeof known);
    assert_memory_equal(bytes, known, sizeof known);
    assert_int_equal(move_encode(&question, bytes), sizeof known);
    assert_memory_equal(bytes, known, sizeof known);
}

TEST(test_a_message_that_is_cut_or_unknown_is_refused)
{
    uint8_t bytes[MOVE_BYTES_MAX + 1];
    const uint32_t size = move_encode(&question, bytes);
    struct move_message read;

    for (uint32_t cut = 0; cut < size; cut++) {
        assert_false(move_decode(bytes, cut, &read));
    }
    bytes[7] = MOVE_REMOVED + 1;
    assert_false(move_decode(bytes, size, &read));
    bytes[7] = MOVE_WAIT;
    memset(&bytes[size - 1], 'x', sizeof bytes - size);
    bytes[MOVE_BYTES_MAX] = '\0';
    assert_false(move_decode(bytes, sizeof bytes, &read));
}
