#include "pgctl/format/tail.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/number.h"

#define SAMPLE_BIT (UINT32_C(1) << 31)

uint32_t tail_piece_bytes(const struct tail_message *message, uint32_t segment_bytes)
{
    uint64_t bytes;

    ASSERT(segment_bytes > 0 && message->from_lsn < message->end.lsn);
    bytes = u64_min(
        message->end.lsn - message->from_lsn, segment_bytes - message->from_lsn % segment_bytes);
    return (uint32_t)u64_min(bytes, TAIL_PIECE_BYTES_MAX);
}

void tail_put_header(const struct tail_message *message, uint8_t header[TAIL_HEADER_BYTES])
{
    put_u32(&header[0], (uint32_t)message->kind);
    put_u32(&header[4], message->end.timeline | (message->is_sample ? SAMPLE_BIT : 0));
    put_u64(&header[8], message->system_identifier);
    put_u64(&header[16], message->end.lsn);
    put_u64(&header[24], message->from_lsn);
}

bool tail_parse(const uint8_t *bytes, size_t size, struct tail_message *message)
{
    uint32_t kind;

    if (size < TAIL_HEADER_BYTES || size - TAIL_HEADER_BYTES > TAIL_PIECE_BYTES_MAX) {
        return false;
    }
    kind = get_u32(&bytes[0]);
    if (kind != TAIL_ANSWER && !(kind == TAIL_QUESTION && size == TAIL_HEADER_BYTES)) {
        return false;
    }
    *message = (struct tail_message){
        .kind = (enum tail_kind)kind,
        .is_sample = (get_u32(&bytes[4]) & SAMPLE_BIT) != 0,
        .system_identifier = get_u64(&bytes[8]),
        .end = {.timeline = get_u32(&bytes[4]) & ~SAMPLE_BIT, .lsn = get_u64(&bytes[16])},
        .from_lsn = get_u64(&bytes[24]),
        .size_bytes = (uint32_t)(size - TAIL_HEADER_BYTES),
        .wal = &bytes[TAIL_HEADER_BYTES],
    };
    return message->from_lsn < message->end.lsn &&
           message->size_bytes <= message->end.lsn - message->from_lsn;
}
