/*
 * api/http/fair.h - decides which connection is served next, and which one is closed if there are
 * too many.
 *
 * Pure. A caller is an address, see fair_caller_of(). The callers take turns, however many
 * connections each of them has. If there are too many connections, the caller with the most of them
 * loses its oldest one. If all callers have few, the oldest connection of all is closed. So a load
 * balancer that makes short health checks is always served.
 */
#ifndef PGBATON_API_FAIR_H
#define PGBATON_API_FAIR_H

#include <stdbool.h>
#include <stdint.h>

#include "api/auth.h"

#define FAIR_PLACES_MAX 2000
#define FAIR_CALLER_MAX 500 /* Connections of one caller. */
#define FAIR_SHARE      16  /* A caller with no more than this many has few connections. */
#define FAIR_SPARE      128 /* The owner may exceed the limits by this many for a while. */
#define FAIR_HASH_SIZE  1024

/* A ring with its owner in it; an empty one is linked to itself. */
struct fair_link {
    struct fair_link *next;
    struct fair_link *previous;
};

/* Part of a connection; zero outside of fair_enter() and fair_leave(). */
struct fair_place {
    struct fair_caller *caller;
    struct fair_link age;   /* Of all callers, oldest first. */
    struct fair_link own;   /* The same of its caller. */
    struct fair_link ready; /* Linked while the connection has something to do. */
    bool is_ready;
};

struct fair_caller {
    struct ip address;
    uint32_t count;
    struct fair_link own;
    struct fair_link ready;
    struct fair_link turn;  /* Among the callers with something to do. */
    struct fair_link equal; /* Among those with as many connections. */
    struct fair_caller *next;
};

struct fair {
    uint32_t limit;
    uint32_t count;
    uint32_t most; /* Connections of the caller that has the most. */
    struct fair_link ages;
    struct fair_link turns;
    struct fair_link by_count[FAIR_CALLER_MAX + FAIR_SPARE];
    struct fair_caller *hash[FAIR_HASH_SIZE];
    struct fair_caller *unused;
    uint32_t used;
    struct fair_caller callers[FAIR_PLACES_MAX + FAIR_SPARE];
};

/*
 * The address that a connection counts for. Of IPv6 it is the first 64 bits, because one machine
 * can have all addresses that begin with them. But in the network of `to`, our own address, it is
 * the whole address: a load balancer must not share its turns with all its neighbours.
 */
struct ip fair_caller_of(const struct ip *from, const struct ip *to);

/* `limit`: connections of all callers, up to FAIR_PLACES_MAX. */
void fair_init(struct fair *fair, uint32_t limit);

/* Adds a connection of a caller. Returns the connection that has to be closed for it, or NULL if
 * there is room. */
struct fair_place *fair_enter(
    struct fair *fair, struct fair_place *place, const struct ip *address);
void fair_leave(struct fair *fair, struct fair_place *place);

/* Makes the connection the youngest one, because it has completed a request. */
void fair_renew(struct fair *fair, struct fair_place *place);

/* Says that the connection has something to do. */
void fair_ready(struct fair *fair, struct fair_place *place);

/* Returns the connection whose turn it is, and marks it as not ready. NULL if none is ready. */
struct fair_place *fair_next(struct fair *fair);
bool fair_has_ready(const struct fair *fair);

#endif
