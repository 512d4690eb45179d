#include "pgfiles/position.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"

void pg_lsn_print(uint64_t lsn, char text[PG_LSN_TEXT_SIZE])
{
    const int length = snprintf(
        text, PG_LSN_TEXT_SIZE, "%" PRIX32 "/%" PRIX32, (uint32_t)(lsn >> 32), (uint32_t)lsn);

    ASSERT(length > 0 && length < PG_LSN_TEXT_SIZE);
}

/* One half: 1 to 8 hexadecimal digits. Returns what stands behind them, NULL if there are none. */
static const char *parse_half(const char *text, uint32_t *half)
{
    const size_t digits = strspn(text, "0123456789ABCDEFabcdef");

    if (digits == 0 || digits > 8) {
        return NULL;
    }
    *half = (uint32_t)strtoul(text, NULL, 16);
    return &text[digits];
}

bool pg_lsn_parse(const char *text, uint64_t *lsn)
{
    uint32_t high = 0;
    uint32_t low = 0;
    const char *rest = parse_half(text, &high);

    if (rest == NULL || *rest != '/') {
        return false;
    }
    rest = parse_half(&rest[1], &low);
    if (rest == NULL || *rest != '\0') {
        return false;
    }
    *lsn = ((uint64_t)high << 32) | low;
    return true;
}
