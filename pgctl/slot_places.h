/*
 * pgctl/slot_places.h - the text that says where the readers of permanent slots are. Pure.
 *
 * It has the form "name lsn,name lsn". A status carries its beginning, and a message between the
 * daemons carries all of it. That message shares its channel with those of pgctl/format/tail.h:
 *
 *   0  kind, big-endian     4  ANSWER: the text, without a NUL
 *                              SEEDED: the checksum of these slots' names, big-endian
 */
#ifndef PGBATON_PGCTL_SLOT_PLACES_H
#define PGBATON_PGCTL_SLOT_PLACES_H

#include "pgctl/pgctl.h"

#define SLOT_PLACES_HEADER_BYTES 4
#define SLOT_PLACE_BYTES_MAX     (PG_NAME_SIZE + PG_LSN_TEXT_SIZE)

/* These numbers are on the wire, and go on from those of enum tail_kind. */
enum slot_places_kind {
    SLOT_PLACES_QUESTION = 3,
    SLOT_PLACES_ANSWER = 4,
    /* 5 and 6 are those of pgctl/format/prewarm_ranges.h. */
    SLOT_PLACES_HURRY = 7, /* The primary waits until its successor has moved its logical copies. */
    SLOT_PLACES_NEWS = 8,  /* The primary has a slot of which its status does not tell. */
    SLOT_PLACES_SNAPSHOT = 9, /* A standby asks the primary to log its running transactions. */
    SLOT_PLACES_SEEDED = 10,  /* A standby is ready for the logical slots of the settings. */
};

/* Adds the place of one slot if all of it fits, and nothing otherwise. */
void slot_places_add(struct text *places, const char *name, uint64_t lsn);

/* The position of this slot; 0 if the text does not have it. */
uint64_t slot_places_find(const char *places, const char *name);

#endif
