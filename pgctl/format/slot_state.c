#include "pgctl/format/slot_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"

/*
 * The beginning of the file is the same in all versions of PostgreSQL that we run: four numbers of
 * the machine, the second of which is a checksum of all behind it, then the slot itself.
 */
#define MAGIC          UINT32_C(0x1051CA1)
#define CHECKSUM_AT    4
#define CHECKED_AT     8
#define LENGTH_AT      12
#define NAME_AT        16
#define NAME_SIZE      64
#define DATABASE_AT    80 /* A physical slot has none. */
#define PERSISTENCY_AT 84 /* 0: it survives a restart. */
#define RESTART_LSN_AT 96
#define SIZE_MIN       104
#define SYNCED_AT      193 /* Before version 17 these two are zero, or behind the end. */
#define FAILOVER_AT    194
#define INVALIDATED_AT 104 /* Why, or before version 16 where; 0: it is valid. */

static bool read_hex(const char *hex, uint8_t *bytes, uint32_t most, uint32_t *size)
{
    for (*size = 0; *hex != '\0'; hex += 2) {
        const char digits[] = {hex[0], hex[1], '\0'};

        if (strspn(digits, "0123456789abcdef") != 2 || *size == most) {
            return false;
        }
        bytes[(*size)++] = (uint8_t)strtoul(digits, NULL, 16);
    }
    return true;
}

static uint32_t number_at(const uint8_t *bytes, uint32_t at)
{
    uint32_t number;

    memcpy(&number, &bytes[at], sizeof number);
    return number;
}

static uint32_t find_checksum(const struct slot_state *state)
{
    return crc32c(0, &state->bytes[CHECKED_AT], state->size - CHECKED_AT);
}

static bool is_whole(const struct slot_state *state, const char *name)
{
    return number_at(state->bytes, 0) == MAGIC &&
           number_at(state->bytes, LENGTH_AT) == state->size - NAME_AT &&
           number_at(state->bytes, CHECKSUM_AT) == find_checksum(state) &&
           number_at(state->bytes, DATABASE_AT) != 0 &&
           number_at(state->bytes, PERSISTENCY_AT) == 0 &&
           strncmp((const char *)&state->bytes[NAME_AT], name, NAME_SIZE) == 0;
}

bool slot_state_read(const char *hex, const char *name, struct slot_state *state)
{
    state->snapshot_size = 0;
    if (!read_hex(hex, state->bytes, SLOT_STATE_SIZE, &state->size) || state->size < SIZE_MIN ||
        !is_whole(state, name)) {
        state->size = 0;
        return false;
    }
    memcpy(&state->restart_lsn, &state->bytes[RESTART_LSN_AT], sizeof state->restart_lsn);
    if (state->size > SYNCED_AT && state->bytes[SYNCED_AT] != 0) {
        uint32_t checksum;

        state->bytes[SYNCED_AT] = 0;
        checksum = find_checksum(state);
        memcpy(&state->bytes[CHECKSUM_AT], &checksum, sizeof checksum);
    }
    return true;
}

bool slot_state_add_snapshot(const char *hex, struct slot_state *state)
{
    return hex == NULL || read_hex(hex, state->snapshot, SLOT_SNAPSHOT_SIZE, &state->snapshot_size);
}

bool slot_state_summarize(const uint8_t *bytes, size_t size, struct slot_summary *summary)
{
    if (size < SIZE_MIN || number_at(bytes, 0) != MAGIC) {
        return false;
    }
    summary->is_logical = number_at(bytes, DATABASE_AT) != 0;
    summary->is_persistent = number_at(bytes, PERSISTENCY_AT) == 0;
    summary->has_failover = size > FAILOVER_AT && bytes[FAILOVER_AT] != 0;
    memcpy(&summary->restart_lsn, &bytes[RESTART_LSN_AT], sizeof summary->restart_lsn);
    if (size >= INVALIDATED_AT + sizeof(uint32_t) && number_at(bytes, INVALIDATED_AT) != 0) {
        summary->restart_lsn = 0;
    }
    return true;
}

void slot_state_make_physical(uint8_t *bytes, size_t size, const char *name)
{
    uint32_t checksum;

    memset(&bytes[NAME_AT], 0, size - NAME_AT);
    memcpy(&bytes[NAME_AT], name, strnlen(name, NAME_SIZE - 1));
    checksum = crc32c(0, &bytes[CHECKED_AT], size - CHECKED_AT);
    memcpy(&bytes[CHECKSUM_AT], &checksum, sizeof checksum);
}

bool slot_xid_reaches(uint32_t a, uint32_t b)
{
    return a - b < UINT32_C(0x80000000);
}
