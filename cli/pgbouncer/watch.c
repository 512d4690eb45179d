#include "cli/pgbouncer/watch.h"

#include "base/time.h"

#define REST_MS        1000
#define LONG_REST_MS   5000 /* Each look at a closed port may cost a line in the primary's log. */
#define LONG_CLOSED_MS 60000
#define BAD_LOOKS      3 /* Time alone proves nothing, because this machine may have stood still. */

bool watch_needs_members(enum watch_way way)
{
    return way != WATCH_WAY_UNKNOWN && way != WATCH_WAY_WRITES;
}

/* A primary that admits us counts, whatever the members say. Their REST API may be out of reach. */
static bool serves(const struct watch_look *look)
{
    return look->way == WATCH_WAY_WRITES ||
           (look->way == WATCH_WAY_READS && look->leader == WATCH_LEADER_THERE &&
            look->is_standby_cluster);
}

/* For a way that does not serve: would its clients be better off on another node? */
static bool is_lost(const struct watch_look *look)
{
    if (look->way == WATCH_WAY_UNKNOWN || look->leader == WATCH_LEADER_NONE) {
        return false;
    }
    if (look->way == WATCH_WAY_PAUSED) {
        /* After RESUME the clients would reach no leader either. */
        return look->leader == WATCH_LEADER_UNKNOWN ||
               (look->leader == WATCH_LEADER_ELSEWHERE && !look->has_daemon);
    }
    if (look->leader != WATCH_LEADER_THERE) {
        return true;
    }
    if (look->way == WATCH_WAY_REFUSED) {
        /* A daemon keeps the password fresh, so then the other nodes are likely refused too. The
         * sessions that are logged in still work. */
        return !look->has_daemon;
    }
    if (look->way == WATCH_WAY_SILENT) {
        /* An overloaded server drops new connections from every node, and serves the old ones. */
        return !look->leader_answers && !look->has_traffic;
    }
    return look->way != WATCH_WAY_CROWDED;
}

static uint64_t patience_ms(const struct watch *watch, const struct watch_look *look)
{
    return !watch->has_served && look->leader == WATCH_LEADER_ELSEWHERE &&
                   look->way != WATCH_WAY_PAUSED
               ? WATCH_FIRST_PATIENCE_MS
               : WATCH_PATIENCE_MS;
}

enum watch_act watch_step(struct watch *watch, const struct watch_look *look, uint64_t now_ms)
{
    if (serves(look)) {
        watch->has_served = true;
        watch->bad_count = 0;
        return watch->is_closed ? WATCH_OPEN : WATCH_LEAVE;
    }
    if (watch->is_closed || !is_lost(look)) {
        watch->bad_count = 0;
        return WATCH_LEAVE;
    }
    if (watch->bad_count == 0) {
        watch->bad_ms = now_ms;
    }
    watch->bad_count += watch->bad_count < BAD_LOOKS;
    return watch->bad_count == BAD_LOOKS &&
                   time_since(now_ms, watch->bad_ms) >= patience_ms(watch, look)
               ? WATCH_CLOSE
               : WATCH_LEAVE;
}

uint64_t watch_rest_ms(uint64_t closed_ms)
{
    return closed_ms < LONG_CLOSED_MS ? REST_MS : LONG_REST_MS;
}
