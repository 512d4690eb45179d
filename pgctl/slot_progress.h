/*
 * pgctl/slot_progress.h - decides whether the consumer of a logical slot is stuck. Pure.
 *
 * A position that stands still proves nothing: the consumer may be an hourly job, or its database
 * may be quiet while others write. So a consumer is stuck only if PostgreSQL keeps offering it
 * changes, and it confirms none of them.
 */
#ifndef PGBATON_PGCTL_SLOT_PROGRESS_H
#define PGBATON_PGCTL_SLOT_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

/* A connected consumer may confirm rarely. Kafka Connect does so once a minute. */
#define SLOT_PROGRESS_CONNECTED_MS 300000
/* One that disconnects this often, for this long, fails at the same change each time. */
#define SLOT_PROGRESS_FAILURES   4
#define SLOT_PROGRESS_FAILING_MS 20000
/* After this time without a session the consumer is simply away. */
#define SLOT_PROGRESS_AWAY_MS 90000

/* One look at the slot. */
struct slot_progress_sight {
    uint64_t now_ms;
    uint64_t end_lsn; /* Of the WAL that can be decoded. */
    uint64_t confirmed_lsn;
    uint64_t sent_lsn; /* Of its WAL sender; 0: none streams. */
    /* It changes whenever PostgreSQL has decoded a transaction for the slot, even the same one
     * again. Before version 14 it is always 0. */
    uint64_t decoded;
    uint32_t pid; /* Of the session that has the slot; 0: none. */
};

/* What the looks so far have shown. All zero is the state before the first one. */
struct slot_progress {
    struct slot_progress_sight last;
    uint64_t present_ms;     /* When a consumer was last seen. */
    uint64_t first_offer_ms; /* When changes were first seen waiting for it; 0: none are. */
    uint64_t last_offer_ms;
    uint32_t failures; /* Sessions that have got changes since then, and have ended. */
    bool has_offer;    /* The present session has got changes. */
};

enum slot_progress_verdict {
    SLOT_PROGRESS_FINE,
    SLOT_PROGRESS_SILENT,  /* It stays connected, and confirms nothing. */
    SLOT_PROGRESS_FAILING, /* It keeps reconnecting. */
};

enum slot_progress_verdict slot_progress_judge(
    struct slot_progress *progress, const struct slot_progress_sight *sight);

#endif
