/*
 * peer/link_uv.h - the outgoing connection to one peer. It is opened again whenever it breaks.
 *
 * If the connection breaks or cannot be opened, the link tries again after 100 to 500 ms. It draws
 * this time at random, so that the nodes do not call each other in step. If the link knows that the
 * peer is there, it tries again at once.
 *
 * The addresses of a name come from base/hosts_sys.h, and the link tries them in turn.
 *
 * The owner provides the memory of the struct, from link_open() until the `closed` event.
 */
#ifndef PGBATON_PEER_LINK_UV_H
#define PGBATON_PEER_LINK_UV_H

#include <uv.h>

#include "base/prng.h"
#include "peer/conn_uv.h"

#define LINK_RETRY_MIN_MS 100
#define LINK_RETRY_MAX_MS 500
#define LINK_CONNECT_MS   1000
#define LINK_WHY_SIZE     160

struct link;

struct link_events {
    void (*up)(void *owner, struct link *link);
    void (*frame)(void *owner, struct link *link, const struct frame *frame); /* See conn_uv.h. */
    void (*down)(void *owner, struct link *link, const struct err *why);      /* It was up. */
    void (*missed)(void *owner, struct link *link, const struct err *why);    /* It was not up. */
    void (*closed)(void *owner, struct link *link);
};

enum link_state {
    LINK_WAITING,    /* It waits for the retry timer or for the name. */
    LINK_CONNECTING, /* The handle of `conn` is open, until it is closed. */
    LINK_UP,
};

struct link {
    char address[RAFT_ADDRESS_SIZE]; /* "host:port" */
    char host[RAFT_ADDRESS_SIZE];    /* Where the peer is now; see moves.h. */
    uint16_t port;
    uint64_t id;
    enum link_state state;
    bool closing;
    uint32_t handles_open;   /* Timer, conn. At 0 the link is closed. */
    uint32_t attempt;        /* Says which of the addresses is next. */
    uint64_t deadline_ms;    /* Until then it must be connected. */
    char why[LINK_WHY_SIZE]; /* Why it was not connected last time; for the owner to use. */
    uint64_t missed_ms;      /* Since when it is not connected; for the owner too. */
    uv_timer_t retry;
    uv_connect_t connect;
    struct conn conn;
    struct conn_settings settings;
    struct prng *prng; /* Borrowed. */
    const struct link_events *events;
    void *owner;
};

/* Splits "host:port" or "[host]:port"; false if `address` is neither. */
MUST_CHECK bool link_split_address(
    const char *address, char host[RAFT_ADDRESS_SIZE], char port[RAFT_ADDRESS_SIZE]);

/* False if `address` is not "host:port". Then there is nothing to close. */
MUST_CHECK bool link_open(
    struct link *link, const char *address, const struct conn_settings *settings, struct prng *prng,
    const struct link_events *events, void *owner);

/* The peer has just opened a connection to us, so it is there: a link that waits tries again
 * now. */
void link_hurry(struct link *link);

/* See conn_send(). */
MUST_CHECK bool link_send(
    struct link *link, enum frame_channel channel, const uint8_t *bytes, uint32_t size);

/* True if the link is not up, or if earlier frames are still on their way. */
bool link_is_behind(const struct link *link);

void link_check(struct link *link, uint64_t now_ms);
void link_close(struct link *link);

#endif
