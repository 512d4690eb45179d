/*
 * daemon/balancers.h - the load balancers that ask where new sessions are to go, and whether they
 * know that this primary is about to stop. Pure.
 *
 * Anybody may ask a health check, so nobody can hold a stop up for longer than BALANCERS_MOST_MS.
 */
#ifndef PGBATON_DAEMON_BALANCERS_H
#define PGBATON_DAEMON_BALANCERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/ip.h"

#define BALANCERS_MAX 64

#define BALANCERS_KNOWN_MS 2000 /* One that has not asked for this long is gone. */
#define BALANCERS_ACT_MS   15   /* It checks once more, and its last connections arrive. */
#define BALANCERS_LEAST_MS 50   /* Several of them may share an address. */
#define BALANCERS_MOST_MS  400

/* Begin with zeroes. */
struct balancers {
    struct balancer {
        struct ip address;
        uint64_t asked_ms;   /* 0: this place is free. */
        uint64_t refused_ms; /* When it got the first "no" since the last "yes"; 0: none. */
    } items[BALANCERS_MAX];
    uint64_t overflowed_ms; /* When one last found no place; 0: never. */
};

/* Call this with each answer. */
void balancers_note(
    struct balancers *balancers, const struct ip *address, bool may_come, uint64_t now_ms);

/* True if any has asked shortly before this time, or since. */
bool balancers_watch(const struct balancers *balancers, uint64_t since_ms);

/* The answer has been "no" since `since_ms`. True if none of them sends new sessions any more, or
 * if the time for that is over. */
bool balancers_know(const struct balancers *balancers, uint64_t since_ms, uint64_t now_ms);

#endif
