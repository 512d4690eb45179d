/*
 * ha/rules/silence.h - the longest silence of the primary in the last day. Pure.
 *
 * A silence is the time between two completed rounds. It tells an operator how short a ttl the
 * network would bear. Only the part beyond the usual time between two rounds is kept, so that a
 * silence from before a change of ttl stays comparable. No decision depends on it.
 */
#ifndef PGBATON_HA_SILENCE_H
#define PGBATON_HA_SILENCE_H

#include <stdint.h>

#define SILENCE_HOURS   24
#define SILENCE_HOUR_MS ((uint64_t)60 * 60 * 1000)

/* A zeroed one has seen nothing. */
struct silence {
    struct {
        uint64_t number; /* Of the hour, on the clock of this node. */
        uint64_t overdue_ms;
    } hours[SILENCE_HOURS];
};

/* The last round was completed `silent_ms` ago. */
void silence_note(struct silence *silence, uint64_t now_ms, uint64_t silent_ms, uint64_t ttl_ms);

/* The longest one in this hour and the 23 before it, with the rounds of the present `ttl_ms`. */
uint64_t silence_longest_ms(const struct silence *silence, uint64_t now_ms, uint64_t ttl_ms);

#endif
