#include "ha/state/suspension.h"

#include "base/assert.h"
#include "base/text.h"

static const struct {
    const char *name;
    const char *end;
} words[] = {
#define X(code, name, end) [HA_SUSPENSION_##code] = {(name), (end)},
    HA_SUSPENSION_MAP(X)
#undef X
};

const char *ha_suspension_name(enum ha_suspension_state state)
{
    ASSERT(state <= HA_SUSPENSION_UNKNOWN);
    return words[state].name;
}

void ha_suspension_describe(const struct ha_suspension_report *report, char *sentence, size_t size)
{
    const char *cause = report->by_clock ? "after its clock jumped" : "for lack of a quorum";
    struct text text;

    ASSERT(report->state <= HA_SUSPENSION_UNKNOWN);
    text_init(&text, sentence, size);
    if (report->state == HA_SUSPENSION_FROZEN) {
        text_addf(&text, "PostgreSQL is suspended %s, and keeps its sessions", cause);
    } else if (report->state != HA_SUSPENSION_NONE) {
        text_addf(
            &text, "PostgreSQL was suspended for %llu.%llu s %s, and %s",
            (unsigned long long)(report->lasted_ms / 1000),
            (unsigned long long)(report->lasted_ms % 1000 / 100), cause, words[report->state].end);
    }
}
