/* The bytes of a snapshot: a state that is accepted is the same when it is written again. */
#include <string.h>

#include "base/assert.h"
#include "ha/state/command_msgpack.h"
#include "tests/fuzz/fuzz.h"

#define BYTES_MAX ((size_t)4 << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t first[BYTES_MAX];
    static uint8_t second[BYTES_MAX];
    static struct cluster cluster;
    struct err err;
    size_t length;

    if (cluster_decode(data, size, &cluster, &err) != STATUS_OK) {
        ASSERT(err.status != STATUS_OK);
        return 0;
    }
    length = cluster_encode(&cluster, first, sizeof first);
    ASSERT(length > 0);
    ASSERT(cluster_decode(first, length, &cluster, &err) == STATUS_OK);
    ASSERT(cluster_encode(&cluster, second, sizeof second) == length);
    ASSERT(memcmp(first, second, length) == 0);
    return 0;
}
