#include "daemon/balancers.h"

#include "base/time.h"

static bool is_recent(uint64_t asked_ms, uint64_t now_ms)
{
    return asked_ms != 0 && time_since(now_ms, asked_ms) < BALANCERS_KNOWN_MS;
}

/* That of this address, or else one that is free. NULL: there is none. */
static struct balancer *find_place(
    struct balancers *balancers, const struct ip *address, uint64_t now_ms)
{
    struct balancer *unused = NULL;

    for (struct balancer *item = balancers->items; item < &balancers->items[BALANCERS_MAX];
         item++) {
        if (!is_recent(item->asked_ms, now_ms)) {
            unused = unused == NULL ? item : unused;
        } else if (ip_equal(&item->address, address)) {
            return item;
        }
    }
    if (unused != NULL) {
        *unused = (struct balancer){.address = *address};
    }
    return unused;
}

void balancers_note(
    struct balancers *balancers, const struct ip *address, bool may_come, uint64_t now_ms)
{
    struct balancer *item = find_place(balancers, address, now_ms);

    if (item == NULL) {
        balancers->overflowed_ms = now_ms;
        return;
    }
    item->asked_ms = now_ms;
    if (may_come) {
        item->refused_ms = 0;
    } else if (item->refused_ms == 0) {
        item->refused_ms = now_ms;
    }
}

bool balancers_watch(const struct balancers *balancers, uint64_t since_ms)
{
    for (uint32_t i = 0; i < BALANCERS_MAX; i++) {
        if (is_recent(balancers->items[i].asked_ms, since_ms)) {
            return true;
        }
    }
    return false;
}

bool balancers_know(const struct balancers *balancers, uint64_t since_ms, uint64_t now_ms)
{
    const uint64_t waited_ms = time_since(now_ms, since_ms);

    if (waited_ms >= BALANCERS_MOST_MS || !balancers_watch(balancers, since_ms)) {
        return true;
    }
    for (uint32_t i = 0; i < BALANCERS_MAX; i++) {
        const struct balancer *item = &balancers->items[i];

        if (is_recent(item->asked_ms, since_ms) &&
            (item->refused_ms == 0 || time_since(now_ms, item->refused_ms) < BALANCERS_ACT_MS)) {
            return false;
        }
    }
    return waited_ms >= BALANCERS_LEAST_MS && !is_recent(balancers->overflowed_ms, since_ms);
}
