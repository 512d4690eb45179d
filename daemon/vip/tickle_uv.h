/*
 * daemon/vip/tickle_uv.h - the node that takes the floating address over ends the dead sessions of
 * the old holder. On a node without `vip` these functions do nothing.
 */
#ifndef PGBATON_DAEMON_VIP_TICKLE_UV_H
#define PGBATON_DAEMON_VIP_TICKLE_UV_H

#include <stdint.h>

struct api_tickle;
struct daemon;

void tickle_open(struct daemon *daemon);
void tickle_close(struct daemon *daemon);

/* `addresses` are those that the guard has set, with ", " between them. */
void tickle_note_addresses(struct daemon *daemon, const char *addresses);

void tickle_keep(struct daemon *daemon); /* Call this before each wait of the loop. */
void tickle_peer_up(struct daemon *daemon, uint64_t node);
void tickle_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size);

/* For GET /state. The texts are borrowed until the next event. */
void tickle_show(const struct daemon *daemon, struct api_tickle *shown);

#endif
