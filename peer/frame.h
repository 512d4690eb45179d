/*
 * peer/frame.h - the envelope of all messages between nodes. Pure.
 *
 *   0  magic, 3 bytes       8  CRC-32C of all but itself   16  sender id
 *   3  protocol version    12  channel                     24  cluster id
 *   4  payload length      13  reserved, 3 bytes           32  incarnation
 *                                                          40  payload
 *
 * Integers are big-endian. Reserved bytes are sent as zero, and the receiver ignores them. The
 * checksum protects against faulty hardware and bugs. TLS protects against people. The bytes belong
 * to the caller, and the payload of a decoded frame points into them.
 */
#ifndef PGBATON_PEER_FRAME_H
#define PGBATON_PEER_FRAME_H

#include <stddef.h>
#include <stdint.h>

#define FRAME_VERSION      1
#define FRAME_HEADER_BYTES 40
#define FRAME_PAYLOAD_MAX  (1u << 20)

/* These numbers are on the wire. A node skips a channel that it does not know, because a newer node
 * may have more channels. */
enum frame_channel {
    FRAME_CHANNEL_GREETING, /* The first frame of each side. Its payload is the sender's address. */
    FRAME_CHANNEL_RAFT,     /* See raft/wire.h. */
    FRAME_CHANNEL_HA,       /* See ha/state/message_msgpack.h. */
    FRAME_CHANNEL_API,      /* See api/passed_json.h. */
    FRAME_CHANNEL_WAL,      /* See pgctl/format/tail.h. */
    FRAME_CHANNEL_MOVE,     /* See daemon/address_move.h. */
    FRAME_CHANNEL_EVENTS,   /* See ha/events/event_msgpack.h. */
    FRAME_CHANNEL_SESSIONS, /* See daemon/vip/tickle.h. */
    FRAME_CHANNELS,
};

struct frame {
    uint8_t channel;
    uint64_t sender_id;
    uint64_t cluster_id; /* 0: the sender has none yet. */
    uint64_t incarnation;
    uint32_t size_bytes; /* Of the payload. */
    const uint8_t *payload;
};

enum frame_result {
    FRAME_MORE,  /* The bytes are the beginning of a frame; more are needed. */
    FRAME_READY, /* The first FRAME_HEADER_BYTES + size_bytes are a frame. */
    FRAME_NOT_OURS,
    FRAME_OTHER_VERSION, /* frame_version() says which one. */
    FRAME_TOO_LONG,
    FRAME_BAD_CHECKSUM,
    FRAME_RESULTS,
};

/* What a refusal means, in words for a log line. */
const char *frame_result_text(enum frame_result result);

/* Writes the header of `frame`. On the wire the payload follows it unchanged. */
void frame_put_header(const struct frame *frame, uint8_t header[FRAME_HEADER_BYTES]);

/*
 * Looks at the beginning of a stream and fills `frame` when it is READY. It refuses as early as the
 * bytes allow: a foreign protocol at the first byte, and a wrong length at the eighth.
 */
enum frame_result frame_parse(const uint8_t *bytes, size_t size, struct frame *frame);

/* The version of the sender, after frame_parse() has said OTHER_VERSION. */
uint8_t frame_version(const uint8_t *bytes);

#endif
