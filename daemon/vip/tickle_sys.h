/*
 * daemon/vip/tickle_sys.h - asks the kernel for the sessions at the floating addresses, and sends
 * the segments. The cost grows with the sessions, so only a worker thread calls these functions.
 *
 * They need CAP_NET_RAW and CAP_NET_ADMIN, as the addresses themselves do.
 */
#ifndef PGBATON_DAEMON_VIP_TICKLE_SYS_H
#define PGBATON_DAEMON_VIP_TICKLE_SYS_H

#include "base/status.h"
#include "daemon/vip/tickle.h"

#define TICKLE_ADDRESSES_MAX 4

/* Where clients connect. */
struct tickle_doors {
    uint32_t count;
    struct ip addresses[TICKLE_ADDRESSES_MAX];
    uint16_t ports[2]; /* Of PostgreSQL and PgBouncer. */
};

/* Whether the address is one of these. */
bool tickle_has_address(const struct tickle_doors *doors, const struct ip *ip);

struct tickle_list {
    struct tickle_session *sessions; /* The caller frees them, also after a failure. */
    uint32_t count;                  /* At most TICKLE_SESSIONS_MAX ... */
    uint32_t found;                  /* ... of these. */
    uint64_t cost_us;                /* Time of a processor. */
};

/* A hash that changes when a TCP connection of this machine begins or ends; 0: it is not known. It
 * costs much less than a list. */
uint64_t tickle_stamp(uint64_t seed);

/* Lists the sessions of this machine at these doors. */
MUST_CHECK enum status tickle_list(
    const struct tickle_doors *doors, struct tickle_list *list, struct err *err);

/* The same when the addresses have left. It also has the sessions whose handshake was under way. */
MUST_CHECK enum status tickle_list_last(
    const struct tickle_doors *doors, struct tickle_list *list, struct err *err);

/* False only if it is certain that this kernel has closed the session, or does not have it. */
bool tickle_may_be_open(const struct tickle_session *session);

/* Whether this process may send. It sends nothing. */
MUST_CHECK enum status tickle_try(const struct tickle_doors *doors, struct err *err);

/*
 * Sends a segment for each session that is at an address of `doors`, unless this kernel has the
 * session. A failure for one of them does not stop the others, and `err` has the last one. `sent`
 * counts the segments.
 */
MUST_CHECK enum status tickle_send(
    const struct tickle_doors *doors, const struct tickle_session sessions[], uint32_t count,
    uint32_t *sent, struct err *err);

/* False while the connection tracking of this machine is half full. Probes must not take the places
 * that real connections need. */
bool tickle_has_room(void);

/* As tickle_send(), for sessions that are only guessed (probe.h), and all between the same two
 * addresses. The first failure stops it. */
MUST_CHECK enum status tickle_probe(
    const struct tickle_doors *doors, const struct tickle_session sessions[], uint32_t count,
    uint32_t *sent, struct err *err);

#endif
