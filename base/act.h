/*
 * base/act.h - what the daemon does by itself to sessions, settings or slots.
 *
 * An act is an event that `pgbatonctl why` shows. Everybody may read events, so its message says no
 * more than `list` would: no query, and no address of a client. Use these functions only on the
 * thread of the loop.
 */
#ifndef PGBATON_BASE_ACT_H
#define PGBATON_BASE_ACT_H

#include <stdint.h>

#include "base/attr.h"

/* These two kinds tell why PostgreSQL has ended by itself. They become part of the story of a
 * change.
 */
#define ACT_CRASH    "crash"
#define ACT_OOM_KILL "oom_kill"

/* The beginning or the end of an outage that pgctl/effects/ has found on the primary. */
#define ACT_OUTAGE "outage"

/* Backups have left the repository. */
#define ACT_EXPIRY "expiry"

/* WAL was given up or removed, because its disk had no room. */
#define ACT_WAL "wal"

/* A promotion has blocked logical slots. This becomes part of the story of that change. */
#define ACT_SLOT_LOST "slot_lost"

/* `epoch` is that of act_log_crash(), and else 0. */
typedef void act_sink(void *owner, const char *kind, uint64_t epoch, const char *message);

/* Without a sink (NULL) no act is recorded. */
void act_set_sink(act_sink *sink, void *owner);

/* `kind` is one word that programs read: "session", "settings", "slot" or "stop". */
PRINTF(2, 3) void act_record(const char *kind, const char *format, ...);

/* Does the same, and also writes the message as a warning into the log. */
PRINTF(2, 3) void act_log(const char *kind, const char *format, ...);

/* The same for a server that has crashed as the primary of this epoch; 0: as a replica. */
void act_log_crash(const char *kind, uint64_t epoch, const char *message);

#endif
