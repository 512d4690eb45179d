/* A message between two nodes about their PostgreSQL servers, after its frame. */
#include <string.h>

#include "base/assert.h"
#include "ha/state/message_msgpack.h"
#include "pgctl/format/tail.h"
#include "tests/fuzz/fuzz.h"

#define BYTES_MAX ((size_t)CLUSTER_CONFIG_SIZE + 65536)

/* Whoever answers it, or takes its WAL, stays in one segment and before the end. */
static void try_as_tail(const uint8_t *data, size_t size)
{
    const uint32_t segment_bytes = 1 << 20;
    uint8_t header[TAIL_HEADER_BYTES];
    struct tail_message message;
    uint32_t bytes;

    if (!tail_parse(data, size, &message)) {
        return;
    }
    bytes = tail_piece_bytes(&message, segment_bytes);
    ASSERT(bytes > 0 && bytes <= message.end.lsn - message.from_lsn);
    ASSERT(message.from_lsn % segment_bytes + bytes <= segment_bytes);
    tail_put_header(&message, header);
    ASSERT(memcmp(header, data, sizeof header) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char text[CLUSTER_CONFIG_SIZE];
    static uint8_t first[BYTES_MAX];
    static uint8_t second[BYTES_MAX];
    static struct ha_message message;
    struct err err;
    size_t length;

    try_as_tail(data, size);
    if (ha_message_decode(data, size, &message, text, &err) != STATUS_OK) {
        ASSERT(err.status != STATUS_OK);
        return 0;
    }
    if (message.kind == HA_MESSAGE_NONE ||
        (message.kind == HA_MESSAGE_FORWARD && message.command.kind == COMMAND_NONE)) {
        return 0; /* Of a newer version. Nobody here writes it again. */
    }
    length = ha_message_encode(&message, first, sizeof first);
    ASSERT(length > 0);
    ASSERT(ha_message_decode(first, length, &message, text, &err) == STATUS_OK);
    ASSERT(ha_message_encode(&message, second, sizeof second) == length);
    ASSERT(memcmp(first, second, length) == 0);
    return 0;
}
