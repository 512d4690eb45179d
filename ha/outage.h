/*
 * ha/outage.h - an outage is a time in which this node has heard nobody. The silence of the primary
 * then says nothing about the primary, so it counts from the end of the outage.
 *
 * The links come back one by one. Two replicas may find each other first, and would replace a
 * primary that can go on with all its sessions. So the leader also gives that one a moment to be
 * heard. If only the primary is lost, the others hear each other all the time, and nobody waits.
 */
#ifndef PGBATON_HA_OUTAGE_H
#define PGBATON_HA_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

struct ha;

struct ha_outage {
    uint64_t heard_ms;  /* When this node last heard another one; 0: never. */
    uint64_t over_ms;   /* When the last outage ended; 0: there was none ... */
    uint64_t lasted_ms; /* ... and how long it was. */
    uint64_t called_ms; /* When this node last sent a status only to be heard. */
};

/* True if the settings allow a suspension, and every member knows what that is. */
bool outage_may_suspend(const struct ha *ha);

/* Call it for each message, before the message changes anything. */
void outage_hear(struct ha *ha);

/* True if all nodes are to get a status now. Ask in each step, and again at outage_wake(). */
bool outage_take_call(struct ha *ha);
uint64_t outage_wake(const struct ha *ha);

/* When the last outage ended. That is now while one lasts, and 0 if there was none. */
uint64_t outage_end_ms(const struct ha *ha);

/* True if the leader must not yet replace a primary for its silence. */
bool outage_awaits_primary(const struct ha *ha);

#endif
