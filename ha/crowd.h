/*
 * ha/crowd.h - a crowd of logins must not keep the synchronous replicas out of a new primary.
 *
 * A replica logs in at the same port as the clients, and no commit ends before it has. So a crowd
 * that waits already lets the replicas go first. And if a crowd is in their way all the same, the
 * primary keeps waiting for them, and does not begin to commit alone.
 */
#ifndef PGBATON_HA_CROWD_H
#define PGBATON_HA_CROWD_H

#include <stdbool.h>
#include <stdint.h>

#define CROWD_WAIT_MS \
    1000 /* More than HA_FEW_LOGINS wait for the replicas for at most this long. */

/* Commits wait for at most this long for a replica that a crowd keeps out. Its kernel repeats a SYN
 * after 1, 3 and 7 s. */
#define CROWD_PATIENCE_MS 15000

struct ha;

/* True if the primary is new, and too few of its synchronous replicas stream from it yet. False if
 * sessions may still hang at the old one, because HAProxy ends those when the new one says yes. */
bool crowd_is_to_wait(const struct ha *ha, uint64_t now_ms);

/* True if this standby is pointed at the primary and does not stream yet, and CROWD_PATIENCE_MS are
 * not over. */
bool crowd_may_keep_out(const struct ha *ha, uint64_t node);

/* True if this node is the primary, and that holds for a standby that its commits wait for. Then
 * the caller counts the logins at the server, and reports many with HA_EVENT_SERVER_CROWDED. */
bool crowd_is_suspected(const struct ha *ha);

/* True if that event has come lately. */
bool crowd_was_seen(const struct ha *ha);

#endif
