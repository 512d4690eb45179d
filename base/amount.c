#include "base/amount.h"

#include <inttypes.h>

#define FOUR_DIGITS 10240 /* From here on the next unit is used. */

void amount_add_bytes(struct text *out, uint64_t bytes)
{
    static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB"};
    size_t unit = 0;

    while (bytes >= FOUR_DIGITS && unit + 1 < ARRAY_SIZE(units)) {
        bytes = bytes / 1024 + (bytes % 1024 >= 512 ? 1 : 0);
        unit++;
    }
    text_addf(out, "%" PRIu64 " %s", bytes, unit == 0 && bytes == 1 ? "byte" : units[unit]);
}

void amount_add_span(struct text *out, uint64_t span_ms)
{
    const uint64_t seconds = span_ms / 1000;

    if (seconds == 0) {
        text_addf(out, "0.%02" PRIu64 " s", span_ms / 10);
    } else if (seconds < 120) {
        text_addf(out, "%" PRIu64 ".%" PRIu64 " s", seconds, span_ms % 1000 / 100);
    } else if (seconds < 3600) {
        text_addf(out, "%" PRIu64 " min %" PRIu64 " s", seconds / 60, seconds % 60);
    } else {
        text_addf(out, "%" PRIu64 " h %" PRIu64 " min", seconds / 3600, seconds % 3600 / 60);
    }
}
