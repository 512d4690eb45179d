#include "pgctl/format/tail.h"

#include "tests/lib/test.h"

#define SEGMENT_BYTES 0x1000000

static const struct tail_message question = {
    .kind = TAIL_QUESTION,
    .system_identifier = UINT64_C(7400000000000000001),
    .end = {.timeline = 3, .lsn = 0x5000100},
    .from_lsn = 0x50000F0,
};

TEST(test_a_piece_ends_with_the_wal_with_its_segment_or_at_its_limit)
{
    struct tail_message message = question;

    assert_int_equal(tail_piece_bytes(&message, SEGMENT_BYTES), 0x10);
    message.from_lsn = 0x4FFFF00;
    assert_int_equal(tail_piece_bytes(&message, SEGMENT_BYTES), 0x100);
    message.from_lsn = 0x4000000;
    assert_int_equal(tail_piece_bytes(&message, SEGMENT_BYTES), TAIL_PIECE_BYTES_MAX);
}

TEST(test_an_answer_repeats_the_question_and_has_the_wal)
{
    uint8_t bytes[TAIL_HEADER_BYTES + 0x10] = {0};
    struct tail_message answer = question;
    struct tail_message parsed;

    answer.kind = TAIL_ANSWER;
    tail_put_header(&answer, bytes);
    assert_true(tail_parse(bytes, sizeof bytes, &parsed));
    assert_int_equal(parsed.kind, TAIL_ANSWER);
    assert_int_equal(parsed.system_identifier, question.system_identifier);
    assert_int_equal(parsed.end.timeline, question.end.timeline);
    assert_int_equal(parsed.end.lsn, question.end.lsn);
    assert_int_equal(parsed.from_lsn, question.from_lsn);
    assert_int_equal(parsed.size_bytes, 0x10);
    assert_ptr_equal(parsed.wal, &bytes[TAIL_HEADER_BYTES]);
}

TEST(test_nothing_lies_behind_the_end)
{
    uint8_t bytes[TAIL_HEADER_BYTES + 0x11] = {0};
    struct tail_message message = question;
    struct tail_message parsed;

    message.kind = TAIL_ANSWER;
    tail_put_header(&message, bytes);
    assert_false(tail_parse(bytes, sizeof bytes, &parsed));
    message.from_lsn = message.end.lsn;
    tail_put_header(&message, bytes);
    assert_false(tail_parse(bytes, TAIL_HEADER_BYTES, &parsed));
}

TEST(test_other_bytes_are_no_message)
{
    uint8_t bytes[TAIL_HEADER_BYTES + 1] = {0};
    struct tail_message parsed;

    tail_put_header(&question, bytes);
    assert_true(tail_parse(bytes, TAIL_HEADER_BYTES, &parsed));
    assert_false(tail_parse(bytes, TAIL_HEADER_BYTES - 1, &parsed));
    assert_false(tail_parse(bytes, TAIL_HEADER_BYTES + 1, &parsed)); /* A question has no WAL. */
    bytes[3] = TAIL_ANSWER + 1;
    assert_false(tail_parse(bytes, TAIL_HEADER_BYTES, &parsed));
}
