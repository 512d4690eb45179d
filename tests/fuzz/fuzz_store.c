/*
 * A value of the Raft store: what is accepted has the same bytes when it is written again. Each
 * input gets its checksum here, because no change at random would find it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "raft/record.h"
#include "tests/fuzz/fuzz.h"

#define CRC_BYTES 4

static void read_value(const uint8_t *value, size_t size, uint8_t *again)
{
    struct raft_snapshot snapshot;
    struct record_entry entry;
    struct record_head head;

    if (record_get_head(value, size, &head)) {
        record_put_head(&head, again);
        ASSERT(memcmp(value, again, size) == 0);
    }
    if (record_get_entry(value, size, &entry)) {
        record_put_entry(&entry.entry, entry.chain, again);
        ASSERT(memcmp(value, again, size) == 0);
    }
    if (record_get_snapshot(value, size, &snapshot)) {
        ASSERT(record_snapshot_bytes(&snapshot) == size);
        record_put_snapshot(&snapshot, again);
        ASSERT(memcmp(value, again, size) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *value = malloc(CRC_BYTES + size);
    uint8_t *again = malloc(CRC_BYTES + size);

    ASSERT(value != NULL && again != NULL);
    put_u32(value, crc32c(0, data, size));
    memcpy(&value[CRC_BYTES], data, size);
    read_value(value, CRC_BYTES + size, again);
    free(value);
    free(again);
    return 0;
}
