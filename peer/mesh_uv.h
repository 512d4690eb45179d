/*
 * peer/mesh_uv.h - frames to and from the other nodes.
 *
 * Each pair of nodes has two connections. We send on the connection that we opened, and we receive
 * on the one that the peer opened. A frame is delivered once or not at all, and in order while a
 * connection lasts. Raft is built for this.
 *
 * Frames of channel HA must arrive in time. While our own connection is held up, they also use the
 * connection of the peer. So they may arrive twice and in another order, and the lease is built for
 * this.
 *
 * A node that knows the password or has a certificate may send under any cluster id, even if it is
 * no member. The caller decides which senders it trusts.
 */
#ifndef PGBATON_PEER_MESH_UV_H
#define PGBATON_PEER_MESH_UV_H

#include <uv.h>

#include "base/status.h"
#include "peer/frame.h"
#include "peer/moves.h"
#include "raft/raft.h"

#define MESH_PEERS_MAX     (2 * RAFT_MEMBERS_MAX) /* Members, and nodes that want to join. */
#define MESH_STRANGERS_MAX 32    /* Connections without a greeting; one more closes the oldest. */
#define MESH_ACCEPTS_MAX   4     /* Connections in one turn of the loop; the others wait. */
#define MESH_WARN_AGAIN_MS 60000 /* The same trouble with the same host is logged this often. */
#define MESH_LOOK_MS       2000  /* How often the mesh looks whether a certificate is a new one. */

struct mesh_settings {
    const char *bind_addr;    /* "host:port"; the host "*" means all of IPv4; NULL: self_addr. */
    const char *self_addr;    /* The address by which the others know us. Its hash is our id. */
    const char *password;     /* Set either the password, or the three files, or `insecure`. */
    const char *old_password; /* See tls_gnutls.h. */
    const char *certfile;
    const char *keyfile;
    const char *cafile;
    bool insecure;
    bool has_far_partners; /* On other machines. Then a loopback address is worth a warning. */
    const char *scope;
    struct moves moves;
};

struct mesh_events {
    void (*received)(
        void *owner, uint64_t from_id, enum frame_channel channel, const uint8_t *bytes,
        uint32_t size);
    void (*peer_up)(void *owner, uint64_t id); /* From now on mesh_send() reaches it. */
    /* The connection broke, or one more try to open it has failed. */
    void (*peer_down)(void *owner, uint64_t id, const struct err *why);
    /* The peer at `listed` spells the same address as `own`, so it has another id. True if the
     * owner lists it in that way from now on. The function may be NULL. */
    bool (*peer_renamed)(void *owner, const char *listed, const char *own);
    void (*closed)(void *owner); /* The last event. The mesh does not exist any more. */
};

struct mesh_stats {
    uint64_t sent_count;
    uint64_t received_count;
    uint64_t dropped_count;       /* The peer was down, or its queue was full. */
    uint64_t wrong_cluster_count; /* These frames were delivered all the same. */
    uint64_t refused_count;       /* Connections that ended before or with the greeting. */
    uint32_t strangers;           /* Connections that have not greeted yet. */
    uint32_t accepted;            /* All incoming connections that are open. */
    uint32_t links_up;
};

struct mesh;

/*
 * Copies the settings. This function blocks: it looks up the name to bind, and it makes the key
 * from the password, which takes some tens of milliseconds. The status is INVALID if the settings
 * are wrong, and IO if the address cannot be bound.
 */
MUST_CHECK enum status mesh_open(
    uv_loop_t *loop, const struct mesh_settings *settings, const struct mesh_events *events,
    void *owner, struct mesh **mesh, struct err *err);

/* Sets what our frames say about us from now on. A number that is not known yet is 0. */
void mesh_set_identity(struct mesh *mesh, uint64_t cluster_id, uint64_t incarnation);

/*
 * Reads the certificates again, from the same files. New connections use them, and those that are
 * open stay. The mesh also does this by itself when one of the files changes. If the files cannot
 * be used, it logs the reason and keeps the old certificates.
 */
void mesh_renew_certificates(struct mesh *mesh);

/*
 * Sets the nodes to which the mesh keeps connections. It closes all other connections, without an
 * event. It skips our own address. It logs and skips an address that is not "host:port".
 */
void mesh_set_peers(struct mesh *mesh, const char *const addresses[], uint32_t count);

/*
 * True if the frame was queued. `channel` must not be GREETING, and `size` is at most
 * FRAME_PAYLOAD_MAX. The bytes are copied. Nothing is queued for a peer that is down, but a frame
 * of channel HA still uses the connection that the peer opened to us.
 */
MUST_CHECK bool mesh_send(
    struct mesh *mesh, uint64_t to_id, enum frame_channel channel, const uint8_t *bytes,
    uint32_t size);

/* The same over the connection that the node has opened to us. It need not be one of our peers. */
MUST_CHECK bool mesh_answer(
    struct mesh *mesh, uint64_t to_id, enum frame_channel channel, const uint8_t *bytes,
    uint32_t size);

/* True if our connection to this peer is up, and the daemon there has this store. */
bool mesh_reaches(const struct mesh *mesh, uint64_t id, uint64_t incarnation);

void mesh_stats(const struct mesh *mesh, struct mesh_stats *stats);

/* A node to which the mesh keeps a connection. The texts are borrowed until the next event. */
struct mesh_peer {
    const char *address;
    const char *host; /* The name or address at which it is called. */
    bool is_connected;
    const char *why; /* Why it is not connected; "" if it is, or if nothing has failed yet. */
};

/* Lists them and returns their number. */
uint32_t mesh_list(const struct mesh *mesh, struct mesh_peer peers[MESH_PEERS_MAX]);

void mesh_close(struct mesh *mesh);

#endif
