#include "ha/member/space_wait.h"

#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

#define MINUTE_MS 60000

void space_wait_explain(struct ha *ha, uint64_t backoff_ms)
{
    const uint64_t stuck_ms = time_since(ha->now_ms, ha->space.since_ms);

    /* After that time space_explain() gives the reason. */
    if (ha->space.since_ms == 0 || stuck_ms >= SPACE_STUCK_MS) {
        return;
    }
    if (space_why_kept(ha) != NULL) {
        text_print(
            ha->why_failed, sizeof ha->why_failed,
            "it ran out of disk space, and is not cloned automatically while %s; %s",
            space_why_kept(ha), ha->facts.why_not_kept);
        return;
    }
    text_print(
        ha->why_failed, sizeof ha->why_failed,
        "it ran out of disk space, and will be cloned automatically in about %u min",
        (unsigned)((u64_max(SPACE_STUCK_MS - stuck_ms, backoff_ms) - 1) / MINUTE_MS + 1));
}
