#include <string.h>

#include "daemon/vip/tickle.h"
#include "tests/lib/test.h"

static uint8_t bytes[TICKLE_REPORT_MAX];
static struct tickle_session sessions[TICKLE_SESSIONS_MAX];

static struct tickle_session session(uint32_t client, uint16_t port)
{
    return (struct tickle_session){
        .server = ip_of_v4((const uint8_t[]){10, 0, 0, 50}),
        .client = ip_of_v4((const uint8_t[]){10, 1, (uint8_t)(client >> 8), (uint8_t)client}),
        .server_port = 5432,
        .client_port = port,
    };
}

static uint32_t encode(uint32_t count)
{
    struct tickle_head head = {.epoch = 7, .holder = 9, .count = count, .is_settled = true};

    return tickle_encode(&head, sessions, bytes);
}

TEST(test_a_report_has_the_same_bytes_in_whichever_order_the_sessions_come)
{
    static const char wanted[] = "\1\1"
                                 "\0\0\0\0\0\0\0\7"
                                 "\0\0\0\0\0\0\0\x09"
                                 "\0\0\0\0\0\0\0\0\0\0\xff\xff\x0a\0\0\x32\x15\x38"
                                 "\0\0\0\0\0\0\0\0\0\0\xff\xff\x0a\1\0\3"
                                 "\0\2\1\0\1\1";

    for (uint32_t first = 0; first < 2; first++) {
        sessions[first] = session(3, 256);
        sessions[1 - first] = session(3, 257);
        assert_int_equal(encode(2), sizeof wanted - 1);
        assert_memory_equal(bytes, wanted, sizeof wanted - 1);
    }
}

TEST(test_a_report_says_whether_sessions_may_be_missing)
{
    struct tickle_head head = {.epoch = 7, .is_partial = true};
    struct tickle_head read;

    assert_true(tickle_decode(bytes, tickle_encode(&head, sessions, bytes), &read));
    assert_int_equal(bytes[1], 2);
    assert_true(read.is_partial && !read.is_settled);
    assert_true(tickle_decode(bytes, encode(0), &read));
    assert_false(read.is_partial);
}

TEST(test_batches_give_each_session_once)
{
    struct tickle_session batch[7];
    struct tickle_head head;
    uint32_t size;
    uint32_t next = 0;
    uint32_t count;

    for (uint16_t i = 0; i < 100; i++) {
        sessions[i] = session(1 + i % 9U, (uint16_t)(40000 + i));
    }
    size = encode(100);
    assert_true(tickle_decode(bytes, size, &head));
    assert_true(head.epoch == 7 && head.holder == 9 && head.count == 100 && head.is_settled);
    while ((count = tickle_read(bytes, size, next, batch, 7)) > 0) {
        assert_memory_equal(batch, &sessions[next], count * sizeof *batch);
        next += count;
    }
    assert_int_equal(next, 100);
}

TEST(test_a_full_report_says_how_many_sessions_had_room)
{
    struct tickle_head head = {.epoch = 7, .count = 2000};
    struct tickle_head read;

    for (uint32_t i = 0; i < head.count; i++) {
        sessions[i] = session(i, 40000);
    }
    assert_true(tickle_decode(bytes, tickle_encode(&head, sessions, bytes), &read));
    assert_int_equal(head.count, 1724);
    assert_int_equal(read.count, 1724);
}

TEST(test_a_report_that_is_cut_or_of_another_kind_is_refused)
{
    struct tickle_head head;
    uint32_t size;

    sessions[0] = session(1, 40000);
    size = encode(1);
    for (uint32_t cut = 0; cut <= size + 1; cut++) {
        assert_int_equal(tickle_decode(bytes, cut, &head), cut == 18 || cut == size);
    }
    bytes[0] = 2;
    assert_false(tickle_decode(bytes, size, &head));
}

TEST(test_a_report_names_only_single_machines_of_one_family)
{
    const struct ip wrong[] = {
        ip_of_v4((const uint8_t[]){127, 0, 0, 1}),
        ip_of_v4((const uint8_t[]){224, 0, 0, 1}),
        ip_of_v4((const uint8_t[]){255, 255, 255, 255}),
        {.bytes = {0xfd, [15] = 1}},
    };
    struct tickle_head head;

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        sessions[0] = session(1, 40000);
        sessions[0].client = wrong[i];
        assert_false(tickle_decode(bytes, encode(1), &head));
    }
}

TEST(test_two_lists_become_one_in_which_each_session_is_found)
{
    const struct tickle_session absent = session(2, 7);

    for (uint16_t i = 0; i < 9; i++) {
        sessions[i] = session(1, (uint16_t)(9 - (i % 5)));
    }
    assert_int_equal(tickle_unite(sessions, 9), 5);
    for (uint16_t i = 0; i < 5; i++) {
        const struct tickle_session wanted = session(1, (uint16_t)(5 + i));

        assert_int_equal(tickle_find(sessions, 5, &wanted), i);
    }
    assert_int_equal(tickle_find(sessions, 5, &absent), 5);
}

TEST(test_a_reset_has_the_number_that_the_answer_expects)
{
    /* From 10.1.0.3:256 to 10.0.0.50:5432, cut behind the header of TCP. */
    uint8_t packet[] = "\x45\0\0\x34\0\0\x40\0\x40\6\0\0\x0a\1\0\3\x0a\0\0\x32"
                       "\1\0\x15\x38\0\0\0\0\xfe\xdc\xba\x98\x80\x10\0\0\0\0\0\0";
    const struct tickle_session asked = session(3, 256);
    struct tickle_answer answer;

    assert_false(tickle_read_answer(packet, 39, &answer));
    assert_true(tickle_read_answer(packet, 40, &answer));
    assert_int_equal(tickle_find(&asked, 1, &answer.session), 0);
    assert_false(answer.is_reset);
    assert_int_equal(tickle_reset_packet(&answer, bytes), 40);
    assert_memory_equal(
        &bytes[12], "\x0a\0\0\x32\x0a\1\0\3\x15\x38\1\0\xfe\xdc\xba\x98\0\0\0\0\x50\4", 22);
    packet[33] = 0x04;
    assert_true(tickle_read_answer(packet, 40, &answer) && answer.is_reset);
    packet[33] = 0x02; /* The SYN of a new session. */
    assert_false(tickle_read_answer(packet, 40, &answer));
}
