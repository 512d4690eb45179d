/* The bytes of a log entry: a command that is accepted says the same when it is written again. */
#include <string.h>

#include "base/assert.h"
#include "ha/state/command_msgpack.h"
#include "tests/fuzz/fuzz.h"

#define BYTES_MAX ((size_t)CLUSTER_CONFIG_SIZE + 65536)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char text[CLUSTER_CONFIG_SIZE];
    static uint8_t first[BYTES_MAX];
    static uint8_t second[BYTES_MAX];
    static struct command command;
    struct err err;
    size_t length;

    if (command_decode(data, size, &command, text, &err) != STATUS_OK) {
        ASSERT(err.status != STATUS_OK);
        return 0;
    }
    if (command.kind == COMMAND_NONE) {
        return 0; /* Of a newer version. Nobody here writes it again. */
    }
    length = command_encode(&command, first, sizeof first);
    ASSERT(length > 0);
    ASSERT(command_decode(first, length, &command, text, &err) == STATUS_OK);
    ASSERT(command_encode(&command, second, sizeof second) == length);
    ASSERT(memcmp(first, second, length) == 0);
    return 0;
}
