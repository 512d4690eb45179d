/*
 * ha/events/event_msgpack.h - events as bytes, for the other nodes and for the file.
 *
 * The rules of ha/state/fields_msgpack.h hold: add keys, and never change the meaning of one.
 */
#ifndef PGBATON_HA_EVENTS_EVENT_MSGPACK_H
#define PGBATON_HA_EVENTS_EVENT_MSGPACK_H

#include "base/status.h"
#include "ha/events/event.h"

/* A full store fits into this. All releases take a frame of 1 MiB, and a file of 2 MiB. */
#define EVENT_BYTES_MAX ((size_t)640 << 10)

#define EVENT_FILE_NAME      "events"              /* In raft.data_dir. */
#define EVENT_FILE_BYTES_MAX (4 * EVENT_BYTES_MAX) /* A newer version may keep more. */

enum event_selection {
    EVENT_UNSENT,   /* What this node has changed. From then on it counts as sent. */
    EVENT_ALL,      /* For a node that may have missed something. */
    EVENT_FOR_FILE, /* Also the time without a primary that still lasts. */
};

/* `bytes` has room for EVENT_BYTES_MAX. Returns their number. */
size_t event_encode(struct event_store *store, enum event_selection selection, uint8_t *bytes);

/* Merges the records into the store. A file is read into an empty one. The status is REFUSED for
 * the events of another cluster. */
MUST_CHECK enum status event_decode(
    const uint8_t *bytes, size_t size, bool is_file, struct event_store *store, struct err *err);

#endif
