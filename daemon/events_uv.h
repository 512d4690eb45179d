/*
 * daemon/events_uv.h - the events of this node: recorded, kept in a file, and sent to the others.
 *
 * None of this may delay a change of primary. So the file is written on a worker thread, and only
 * some time after the news. In peace nothing is written or sent.
 */
#ifndef PGBATON_DAEMON_EVENTS_UV_H
#define PGBATON_DAEMON_EVENTS_UV_H

#include "base/status.h"
#include "ha/events/event.h"
#include "ha/ha.h"

struct daemon;

/* Reads the file. Call this when the engine is open. Until then all other calls do nothing. */
void events_open(struct daemon *daemon);

/* Call this before each wait. */
void events_look(struct daemon *daemon);

void events_peer_up(struct daemon *daemon, uint64_t node);
void events_peer_down(struct daemon *daemon, uint64_t node, const struct err *why);
void events_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size);
void events_noted(struct daemon *daemon, const struct ha_note *note);
void events_replied(struct daemon *daemon, const struct ha_reply *reply);
void events_done(struct daemon *daemon, const struct pg_action_done *done);

/* NULL if they are not open. */
struct event_store *events_store(const struct daemon *daemon);

/* Call this before the connections are closed, and events_release() when the loop has ended. It
 * writes what is not in the file yet. */
void events_close(struct daemon *daemon);
void events_release(struct daemon *daemon);

#endif
