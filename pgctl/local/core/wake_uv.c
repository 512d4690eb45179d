#include "pgctl/local/core/wake_uv.h"

#include "base/assert.h"
#include "base/clock_sys.h"

void local_announce(struct local *local, enum local_news news)
{
    local->roof->hear(local, news);
}

void local_flush(struct local *local)
{
    const int rc = local->closing ? 0 : uv_timer_start(&local->flush, local->roof->flush, 0, 0);

    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
}

void watch_soon(struct local *local)
{
    const int rc = local->closing ? 0 : uv_timer_start(&local->tick, local->roof->tick, 0, 0);

    ASSERT(rc == 0);
}

void watch_eagerly(struct local *local)
{
    local->eager_ms = clock_boot_ms();
    watch_soon(local);
}

/* Somebody has started it by hand, or the system has beside us. */
void watch_adopt(struct local *local)
{
    local->adopt_tried = false;
    watch_soon(local);
}

void local_hold(struct local *local)
{
    local->holds++;
}

void local_unhold(struct local *local)
{
    ASSERT(local->holds > 0);
    local->holds--;
    if (local->closing && local->holds == 0) {
        local->roof->finish_close(local);
    }
}
