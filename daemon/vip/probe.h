/*
 * daemon/vip/probe.h - which ports of which clients get the segment of tickle.h on a guess, after a
 * holder of the virtual IP was lost before it could report all its sessions. Pure.
 *
 * Linux gives the connections to one server nearly consecutive ports, so the ports near the newest
 * known one come first. But since 5.18 it jumps to a random port every ten seconds. So a machine
 * that was opening sessions shortly before the loss also gets its whole range.
 *
 * To a firewall this looks like a port scan, so the plan is small, and leaves the internet alone.
 */
#ifndef PGBATON_DAEMON_VIP_PROBE_H
#define PGBATON_DAEMON_VIP_PROBE_H

#include "daemon/vip/tickle.h"

#define PROBE_CLIENTS_MAX 1024
#define PROBE_MEMORY_MS   600000 /* A machine is known for this long after its last session. */
#define PROBE_NEAR_PORTS  1000   /* On each side. */
#define PROBE_BUSY_MS     60000  /* A machine that opened a session this long before the loss ... */
#define PROBE_BUSY_MAX    16     /* ... gets its whole range, if it is among the last this many. */

/* One machine, at one address and port of the server. */
struct probe_client {
    struct tickle_session newest;
    uint64_t opened_ms; /* When that session was first reported. */
    uint64_t seen_ms;
    bool has_odd_port;   /* connect() prefers even ports, and bind() odd ones. */
    bool has_other_port; /* One outside of Linux's default range: another system, or NAT. */
};

/* Begin with zeroes. */
struct probe_clients {
    uint32_t count;
    struct probe_client items[PROBE_CLIENTS_MAX];
};

/* The sessions of a report, in its order. */
struct probe_sessions {
    const struct tickle_session *items;
    uint32_t count;
};

/* The report `after` has replaced `before`. If all places have machines that are still known, a
 * further one is left out. */
void probe_note(
    struct probe_clients *clients, struct probe_sessions before, struct probe_sessions after,
    uint64_t now_ms);

struct probe_plan {
    struct probe_clients clients; /* The busy ones come first. */
    uint32_t busy_count;
    uint32_t range; /* The next probe is in the range with this number ... */
    uint32_t next;  /* ... and has this place in it. */
};

void probe_plan(const struct probe_clients *clients, uint64_t lost_ms, struct probe_plan *plan);

/* Copies at most `most` of the next probes, which are all for one machine. Returns how many; 0: the
 * plan is done. They stay the next ones until one of the following functions is called. */
uint32_t probe_peek(const struct probe_plan *plan, struct tickle_session sessions[], uint32_t most);

void probe_advance(struct probe_plan *plan, uint32_t count);
void probe_skip_range(struct probe_plan *plan);

#endif
