#include "api/http/fair.h"

#include <string.h>

#include "base/assert.h"
#include "base/attr.h"

#define NETWORK_BYTES 8 /* Of an IPv6 address. */

/* Rings. */

static void ring_init(struct fair_link *ring)
{
    ring->next = ring;
    ring->previous = ring;
}

static bool ring_is_empty(const struct fair_link *ring)
{
    return ring->next == ring;
}

static void ring_remove(struct fair_link *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    ring_init(link);
}

static void ring_add_last(struct fair_link *ring, struct fair_link *link)
{
    link->next = ring;
    link->previous = ring->previous;
    ring->previous->next = link;
    ring->previous = link;
}

/* Callers. */

struct ip fair_caller_of(const struct ip *from, const struct ip *to)
{
    struct ip address = *from;

    if (!ip_is_v4(from) && memcmp(from->bytes, to->bytes, NETWORK_BYTES) != 0) {
        memset(&address.bytes[NETWORK_BYTES], 0, sizeof address.bytes - NETWORK_BYTES);
    }
    return address;
}

/* Where a caller of this address is or would be linked. Anybody may choose addresses that meet
 * here: there are as many callers as connections at most. */
static struct fair_caller **find(struct fair *fair, const struct ip *address)
{
    struct fair_caller **at;
    uint32_t hash = 2166136261u;

    for (size_t i = 0; i < sizeof address->bytes; i++) {
        hash = (hash ^ address->bytes[i]) * 16777619u;
    }
    at = &fair->hash[hash % FAIR_HASH_SIZE];
    while (*at != NULL && memcmp(&(*at)->address, address, sizeof *address) != 0) {
        at = &(*at)->next;
    }
    return at;
}

static struct fair_caller *new_caller(struct fair *fair, const struct ip *address)
{
    struct fair_caller *caller = fair->unused;

    if (caller != NULL) {
        fair->unused = caller->next;
    } else {
        ASSERT(fair->used < ARRAY_SIZE(fair->callers));
        caller = &fair->callers[fair->used++];
    }
    *caller = (struct fair_caller){.address = *address};
    ring_init(&caller->own);
    ring_init(&caller->ready);
    ring_init(&caller->turn);
    ring_init(&caller->equal);
    return caller;
}

static void forget(struct fair *fair, struct fair_caller *caller)
{
    struct fair_caller **at = find(fair, &caller->address);

    ASSERT(*at == caller);
    *at = caller->next;
    caller->next = fair->unused;
    fair->unused = caller;
}

static void set_count(struct fair *fair, struct fair_caller *caller, uint32_t count)
{
    ASSERT(count < ARRAY_SIZE(fair->by_count));
    caller->count = count;
    ring_remove(&caller->equal);
    if (count > 0) {
        ring_add_last(&fair->by_count[count], &caller->equal);
    }
    if (count > fair->most) {
        fair->most = count;
    } else if (ring_is_empty(&fair->by_count[fair->most])) {
        fair->most--; /* It was the only one with as many. */
    }
}

/* Connections. */

void fair_init(struct fair *fair, uint32_t limit)
{
    ASSERT(limit > 0 && limit <= FAIR_PLACES_MAX);
    fair->limit = limit;
    fair->count = 0;
    fair->most = 0;
    fair->unused = NULL;
    fair->used = 0;
    memset(fair->hash, 0, sizeof fair->hash);
    ring_init(&fair->ages);
    ring_init(&fair->turns);
    for (size_t i = 0; i < ARRAY_SIZE(fair->by_count); i++) {
        ring_init(&fair->by_count[i]);
    }
}

static struct fair_place *oldest_of(const struct fair_caller *caller)
{
    return container_of(caller->own.next, struct fair_place, own);
}

/* The connection that has to go, if one has to. */
static struct fair_place *superfluous(const struct fair *fair, const struct fair_caller *newest)
{
    if (newest->count > FAIR_CALLER_MAX) {
        return oldest_of(newest);
    }
    if (fair->count <= fair->limit) {
        return NULL;
    }
    if (fair->most <= FAIR_SHARE) {
        return container_of(fair->ages.next, struct fair_place, age);
    }
    return oldest_of(container_of(fair->by_count[fair->most].next, struct fair_caller, equal));
}

struct fair_place *fair_enter(struct fair *fair, struct fair_place *place, const struct ip *address)
{
    struct fair_caller **at = find(fair, address);

    ASSERT(place->caller == NULL);
    if (*at == NULL) {
        *at = new_caller(fair, address);
    }
    place->caller = *at;
    place->is_ready = false;
    ring_init(&place->ready);
    ring_add_last(&fair->ages, &place->age);
    ring_add_last(&place->caller->own, &place->own);
    set_count(fair, place->caller, place->caller->count + 1);
    fair->count++;
    return superfluous(fair, place->caller);
}

static void be_ready(struct fair *fair, struct fair_place *place, bool ready)
{
    struct fair_caller *caller = place->caller;

    if (place->is_ready == ready) {
        return;
    }
    place->is_ready = ready;
    ring_remove(&place->ready);
    if (ready) {
        ring_add_last(&caller->ready, &place->ready);
    }
    if (ring_is_empty(&caller->ready)) {
        ring_remove(&caller->turn);
    } else if (ring_is_empty(&caller->turn)) {
        ring_add_last(&fair->turns, &caller->turn);
    }
}

void fair_leave(struct fair *fair, struct fair_place *place)
{
    struct fair_caller *caller = place->caller;

    ASSERT(caller != NULL);
    be_ready(fair, place, false);
    ring_remove(&place->age);
    ring_remove(&place->own);
    set_count(fair, caller, caller->count - 1);
    if (caller->count == 0) {
        forget(fair, caller);
    }
    fair->count--;
    place->caller = NULL;
}

void fair_renew(struct fair *fair, struct fair_place *place)
{
    ASSERT(place->caller != NULL);
    ring_remove(&place->age);
    ring_remove(&place->own);
    ring_add_last(&fair->ages, &place->age);
    ring_add_last(&place->caller->own, &place->own);
}

void fair_ready(struct fair *fair, struct fair_place *place)
{
    ASSERT(place->caller != NULL);
    be_ready(fair, place, true);
}

bool fair_has_ready(const struct fair *fair)
{
    return !ring_is_empty(&fair->turns);
}

struct fair_place *fair_next(struct fair *fair)
{
    struct fair_caller *caller;
    struct fair_place *place;

    if (ring_is_empty(&fair->turns)) {
        return NULL;
    }
    caller = container_of(fair->turns.next, struct fair_caller, turn);
    place = container_of(caller->ready.next, struct fair_place, ready);
    ring_remove(&caller->turn); /* The next one is another caller's. */
    be_ready(fair, place, false);
    return place;
}
