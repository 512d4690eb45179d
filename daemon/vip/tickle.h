/*
 * daemon/vip/tickle.h - the report of the sessions at a floating address, and the segment that ends
 * one of them. Pure. tickle_uv.c says what they are for.
 *
 *   0  kind, which is 1    2  epoch     18  groups, until the end
 *   1  flags              10  holder
 *
 * A group has the sessions between two machines: the floating address (16 bytes) and its port, the
 * address of the client, a count, and that many ports of the client. So a session of a pool costs
 * two bytes. Integers are big-endian. A reader skips a kind or a flag that it does not know.
 */
#ifndef PGBATON_DAEMON_VIP_TICKLE_H
#define PGBATON_DAEMON_VIP_TICKLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/ip.h"

#define TICKLE_REPORT_MAX    65536 /* Bytes. Rounds of the lease wait behind a report. */
#define TICKLE_SESSIONS_MAX  16384
#define TICKLE_SEGMENT_BYTES 20
#define TICKLE_PACKET_MAX    60 /* With the header of IPv6. */

struct tickle_session {
    struct ip server;
    struct ip client;
    uint16_t server_port;
    uint16_t client_port;
};

struct tickle_head {
    uint64_t epoch;
    uint64_t holder; /* The node that has the addresses in this epoch. */
    uint32_t count;  /* Of the sessions. */
    bool is_settled; /* It has ended the sessions of all earlier epochs. */
    bool is_partial; /* The holder may have had other sessions when it lost the addresses. */
};

/* What a client says to the segment. */
struct tickle_answer {
    struct tickle_session session;
    bool is_reset;     /* It has no such session. */
    uint32_t expected; /* Otherwise the number that it expects from the server. */
};

/* The order of the groups in a report, and that of its sessions. */
int tickle_compare_groups(const struct tickle_session *a, const struct tickle_session *b);
int tickle_compare(const struct tickle_session *a, const struct tickle_session *b);

/* Sorts the sessions, and keeps one of those that are the same. Returns how many are left. */
uint32_t tickle_unite(struct tickle_session sessions[], uint32_t count);

/* The place of a session among sorted ones; `count` if it is not there. */
uint32_t tickle_find(
    const struct tickle_session sessions[], uint32_t count, const struct tickle_session *wanted);

/* Sorts the sessions, so that the same ones give the same bytes, and returns the size of the
 * report. `head->count` becomes the number of those that had room. */
uint32_t tickle_encode(
    struct tickle_head *head, struct tickle_session sessions[], uint8_t bytes[TICKLE_REPORT_MAX]);

/* False if the bytes are no whole report, or if a session is not between two single machines. */
MUST_CHECK bool tickle_decode(const uint8_t *bytes, uint32_t size, struct tickle_head *head);

/* Copies at most `most` sessions of a report that tickle_decode() has accepted, from the one with
 * the number `first` on. Returns how many. */
uint32_t tickle_read(
    const uint8_t *bytes, uint32_t size, uint32_t first, struct tickle_session sessions[],
    uint32_t most);

/* Whether a report may have this session. */
bool tickle_is_possible(const struct tickle_session *session);

/* A TCP header from the server to the client, with SYN and ACK, and with wrong numbers. */
void tickle_segment(const struct tickle_session *session, uint8_t bytes[TICKLE_SEGMENT_BYTES]);

/* That segment behind a header of IP, whose checksum the kernel fills in. Returns the size. */
size_t tickle_packet(const struct tickle_session *session, uint8_t bytes[TICKLE_PACKET_MAX]);

/* The same for the reset that this client accepts. */
size_t tickle_reset_packet(const struct tickle_answer *answer, uint8_t bytes[TICKLE_PACKET_MAX]);

/* The bytes are the beginning of a packet. False unless TCP follows right behind the header of IP,
 * with ACK or RST. */
MUST_CHECK bool tickle_read_answer(const uint8_t *bytes, size_t size, struct tickle_answer *answer);

#endif
