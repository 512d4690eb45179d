/*
 * The listener, the connections it accepted, the links, and one timer that looks after
 * all deadlines. Everything is on the heap, and given back in the close callbacks; the
 * mesh itself is gone when the last of its parts is.
 */
#include "peer/mesh_uv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "base/limit.h"
#include "base/log.h"
#include "base/prng.h"
#include "base/text.h"
#include "base/time.h"
#include "peer/link_uv.h"

#define ACCEPTED_MAX  (MESH_PEERS_MAX + MESH_STRANGERS_MAX)
#define SCRATCH_BYTES ((size_t)16 * 1024)
#define CHECK_MS      250
#define RESTART_MS    30000 /* A daemon that is away for longer is worth a warning. */
#define BACKLOG       64
#define HOST_SIZE     64

struct accepted {
    struct conn conn;
    struct mesh *mesh;
    char host[HOST_SIZE]; /* Numeric; without the port, which differs each time. */
};

/* A file that somebody may renew while the mesh runs. */
struct watched {
    uv_fs_poll_t poll;
    struct mesh *mesh;
    char *path;
};

enum {
    FILE_CERTIFICATE,
    FILE_KEY,
    FILE_AUTHORITY,
    FILES,
};

struct mesh {
    uv_loop_t *loop;
    uv_tcp_t listener;
    uv_timer_t timer;
    uv_timer_t next_turn;   /* Runs a millisecond after the first connection of a turn. */
    uint32_t turn_accepted; /* Connections in this turn. */
    bool turn_is_over;      /* A connection waits for the next turn. */
    struct conn_turn turn;
    bool closing;
    uint32_t parts_open; /* Listener, timers, links (also those being closed), accepted. */
    const struct mesh_events *events;
    void *owner;
    struct conn_self self;
    struct moves moves;
    struct tls_keys *keys;       /* NULL: insecure. */
    struct watched files[FILES]; /* Without paths if there are no certificates. */
    struct link *links[MESH_PEERS_MAX];
    uint32_t link_count;
    struct accepted *accepted[ACCEPTED_MAX];
    uint32_t accepted_count;
    struct mesh_stats stats;
    struct limit limit;
    struct limit refusals; /* Strangers must not use up the lines about our peers. */
    struct prng prng;
    uint8_t scratch[SCRATCH_BYTES];
};

static struct link *find_link(const struct mesh *mesh, uint64_t id)
{
    for (uint32_t i = 0; i < mesh->link_count; i++) {
        if (mesh->links[i]->id == id) {
            return mesh->links[i];
        }
    }
    return NULL;
}

static void finish_if_last(struct mesh *mesh)
{
    const struct mesh_events *events = mesh->events;
    void *owner = mesh->owner;

    ASSERT(mesh->parts_open > 0);
    mesh->parts_open--;
    if (!mesh->closing || mesh->parts_open > 0) {
        return;
    }
    tls_keys_destroy(mesh->keys);
    for (uint32_t i = 0; i < FILES; i++) {
        free(mesh->files[i].path);
    }
    free(mesh);
    events->closed(owner);
}

static struct conn_settings conn_settings(struct mesh *mesh, enum tls_side side)
{
    return (struct conn_settings){
        .loop = mesh->loop,
        .keys = mesh->keys,
        .self = &mesh->self,
        .moves = &mesh->moves,
        .side = side,
        .turn = &mesh->turn,
        .scratch = uv_buf_init((char *)mesh->scratch, SCRATCH_BYTES),
    };
}

/* The same words about the same host, once a minute. */
static bool may_warn(struct limit *limit, const char *host, const char *text)
{
    const uint64_t key = hash64(hash64(HASH64_SEED, host, strlen(host)), text, strlen(text));

    return limit_allows(limit, key, clock_boot_ms());
}

/* --------------------------------------------------------------------- incoming */

static bool is_stranger(const struct accepted *accepted)
{
    return accepted->conn.state <= CONN_GREETING;
}

/* All of them, or those of one host. */
static uint32_t count_strangers(const struct mesh *mesh, const char *host)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        const struct accepted *accepted = mesh->accepted[i];

        count += is_stranger(accepted) && (host == NULL || text_equal(accepted->host, host));
    }
    return count;
}

/* Forgets an accepted connection. Its memory is freed when it has closed. */
static void forget_accepted(struct mesh *mesh, const struct accepted *accepted)
{
    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        if (mesh->accepted[i] == accepted) {
            mesh->accepted[i] = mesh->accepted[--mesh->accepted_count];
            return;
        }
    }
}

/* The oldest of the host that has most: a flood comes from few hosts. NULL: there are none. */
static struct accepted *least_likely_peer(const struct mesh *mesh)
{
    struct accepted *found = NULL;
    uint32_t most = 0;

    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        struct accepted *accepted = mesh->accepted[i];
        const uint32_t count = count_strangers(mesh, accepted->host);

        if (is_stranger(accepted) &&
            (found == NULL || count > most ||
             (count == most && accepted->conn.deadline_ms < found->conn.deadline_ms))) {
            found = accepted;
            most = count;
        }
    }
    return found;
}

/* A peer greets within milliseconds. A connection that has been silent for longer makes room for
 * the newest one. */
static bool make_room(struct mesh *mesh)
{
    struct accepted *silent;
    struct err err;

    if (count_strangers(mesh, NULL) < MESH_STRANGERS_MAX && mesh->accepted_count < ACCEPTED_MAX) {
        return true;
    }
    silent = least_likely_peer(mesh);
    if (silent == NULL) {
        return false;
    }
    ERR(&err, REFUSED, "too many connections without a handshake");
    conn_fail(&silent->conn, &err);
    forget_accepted(mesh, silent);
    return true;
}

/* A node that has moved comes from another host once. Two machines with the same disk take turns.
 */
static void tell_copy(
    struct mesh *mesh, const struct accepted *older, const struct accepted *newest)
{
    const char *address = newest->conn.peer_address;
    const bool is_first = may_warn(&mesh->limit, address, "moved");

    if (!is_first && may_warn(&mesh->limit, address, "copy")) {
        log_warning(
            "node \"%s\" exists twice, at %s and at %s: one machine is a copy of the other. Stop "
            "the copy",
            address, older->host, newest->host);
    }
}

/* A peer that comes again has lost the connection it had: the older one is of no use. */
static void close_older(struct mesh *mesh, const struct accepted *newest)
{
    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        struct accepted *older = mesh->accepted[i];

        if (older == newest || older->conn.state != CONN_UP ||
            older->conn.peer_id != newest->conn.peer_id) {
            continue;
        }
        if (!text_equal(older->host, newest->host)) {
            tell_copy(mesh, older, newest);
        }
        conn_close(&older->conn);
    }
}

static uint32_t count_known(const struct mesh *mesh)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        count += mesh->accepted[i]->conn.state == CONN_UP;
    }
    return count;
}

/* A peer that has come back is deaf until it is called back. */
static void call_back(struct mesh *mesh, uint64_t peer_id)
{
    struct link *link = find_link(mesh, peer_id);

    if (link != NULL) {
        link_hurry(link);
    }
}

/* Somebody copied its settings: at its address we reach a node with another store. Listened to, it
 * would take the place of that node in the membership. */
static bool is_impostor(const struct mesh *mesh, const struct conn *conn)
{
    const struct link *link = find_link(mesh, conn->peer_id);

    return link != NULL && link->state == LINK_UP && link->conn.peer_incarnation != 0 &&
           conn->peer_incarnation != 0 && conn->peer_incarnation != link->conn.peer_incarnation;
}

static void on_accepted_up(void *owner, struct conn *conn)
{
    struct accepted *accepted = owner;
    struct err err;

    if (is_impostor(accepted->mesh, conn)) {
        ERR(&err, REFUSED,
            "its raft.self_addr \"%s\" is used by another node; each node needs its own",
            conn->peer_address);
        conn->peer_id = 0; /* Whoever it is. */
        conn_fail(conn, &err);
        return;
    }
    close_older(accepted->mesh, accepted);
    if (count_known(accepted->mesh) > MESH_PEERS_MAX) {
        ERR(&err, REFUSED, "too many peers");
        conn_fail(conn, &err);
        return;
    }
    call_back(accepted->mesh, conn->peer_id);
}

static void deliver(struct mesh *mesh, const struct conn *conn, const struct frame *frame)
{
    mesh->stats.received_count++;
    if (frame->cluster_id != mesh->self.cluster_id && frame->cluster_id != 0 &&
        mesh->self.cluster_id != 0) {
        mesh->stats.wrong_cluster_count++;
        if (may_warn(&mesh->limit, conn->peer_address, "cluster")) {
            log_warning(
                "peer \"%s\" belongs to another cluster: its cluster id is %016" PRIx64
                ", but this node's is %016" PRIx64,
                conn->peer_address, frame->cluster_id, mesh->self.cluster_id);
        }
    }
    mesh->events->received(
        mesh->owner, frame->sender_id, (enum frame_channel)frame->channel, frame->payload,
        frame->size_bytes);
}

static void on_accepted_frame(void *owner, struct conn *conn, const struct frame *frame)
{
    struct accepted *accepted = owner;

    deliver(accepted->mesh, conn, frame);
}

static void warn_refused(struct accepted *accepted, const struct err *why)
{
    accepted->mesh->stats.refused_count++;
    if (may_warn(&accepted->mesh->refusals, accepted->host, why->text)) {
        log_warning("refused a peer connection from %s: %s", accepted->host, why->text);
    }
}

static void on_accepted_closed(void *owner, struct conn *conn, const struct err *why)
{
    struct accepted *accepted = owner;
    struct mesh *mesh = accepted->mesh;

    if (why != NULL && conn->peer_id == 0) {
        warn_refused(accepted, why);
    }
    forget_accepted(mesh, accepted);
    free(accepted);
    finish_if_last(mesh);
}

static const struct conn_events accepted_events = {
    .up = on_accepted_up,
    .frame = on_accepted_frame,
    .closed = on_accepted_closed,
};

static void name_host(struct accepted *accepted)
{
    struct sockaddr_storage address;
    int size = sizeof address;
    struct ip ip;

    text_copy_cut(accepted->host, sizeof accepted->host, "unknown");
    if (uv_tcp_getpeername(&accepted->conn.tcp, (struct sockaddr *)&address, &size) == 0 &&
        ip_of_socket_address(&address, &ip)) {
        ip_print(&ip, accepted->host, sizeof accepted->host);
    }
}

static void accept_one(struct mesh *mesh)
{
    uv_stream_t *listener = (uv_stream_t *)&mesh->listener;
    const struct conn_settings settings = conn_settings(mesh, TLS_SERVER);
    struct accepted *accepted = calloc(1, sizeof *accepted);
    struct err err;
    int rc;

    ASSERT(accepted != NULL);
    accepted->mesh = mesh;
    conn_init(&accepted->conn, &settings, &accepted_events, accepted);
    mesh->parts_open++;
    rc = uv_accept(listener, (uv_stream_t *)&accepted->conn.tcp);
    name_host(accepted);
    if (rc != 0) {
        ERR(&err, IO, "could not accept: %s", uv_strerror(rc));
        conn_fail(&accepted->conn, &err);
    } else if (!make_room(mesh)) {
        ERR(&err, REFUSED, "too many connections");
        conn_fail(&accepted->conn, &err);
    } else {
        mesh->accepted[mesh->accepted_count++] = accepted;
        conn_start(&accepted->conn);
    }
}

static void on_connection(uv_stream_t *listener, int rc);

static void on_next_turn(uv_timer_t *timer)
{
    struct mesh *mesh = container_of(timer, struct mesh, next_turn);

    mesh->turn_accepted = 0;
    if (mesh->turn_is_over) {
        mesh->turn_is_over = false;
        on_connection((uv_stream_t *)&mesh->listener, 0);
    }
}

/*
 * libuv accepts connections until none is left. If they come faster than that, the turn would never
 * end, and the lease would. It stops as soon as we leave a connection to it, and continues when we
 * take it.
 */
static void on_connection(uv_stream_t *listener, int rc)
{
    struct mesh *mesh = container_of((uv_tcp_t *)listener, struct mesh, listener);

    if (rc != 0 || mesh->closing) {
        return; /* Out of descriptors, or the peer was gone at once: the next one counts. */
    }
    if (mesh->turn_accepted == MESH_ACCEPTS_MAX) {
        mesh->turn_is_over = true;
        return;
    }
    if (mesh->turn_accepted++ == 0) {
        rc = uv_timer_start(&mesh->next_turn, on_next_turn, 1, 0);
        ASSERT(rc == 0);
    }
    accept_one(mesh);
}

/* --------------------------------------------------------------------- outgoing */

static void on_link_up(void *owner, struct link *link)
{
    struct mesh *mesh = owner;

    link->why[0] = '\0';
    link->missed_ms = 0;
    mesh->events->peer_up(mesh->owner, link->id);
}

static void on_link_down(void *owner, struct link *link, const struct err *why)
{
    struct mesh *mesh = owner;

    text_copy_cut(link->why, sizeof link->why, why->text);
    mesh->events->peer_down(mesh->owner, link->id, why);
}

/* Its machine answers, and no daemon listens there: so it is at each start and each upgrade. */
static bool is_restarting(const struct link *link, const struct err *why)
{
    return (text_ends_with(why->text, uv_strerror(UV_ECONNREFUSED)) ||
            text_ends_with(why->text, uv_strerror(UV_ECONNRESET))) &&
           !time_has_lasted(link->missed_ms, RESTART_MS, clock_boot_ms());
}

static void on_link_missed(void *owner, struct link *link, const struct err *why)
{
    struct mesh *mesh = owner;
    const char *own = link->conn.peer_address;

    if (mesh->events->peer_renamed != NULL && !text_equal(own, link->address) &&
        address_same(own, link->address) &&
        mesh->events->peer_renamed(mesh->owner, link->address, own)) {
        return;
    }
    time_watch(&link->missed_ms, true, clock_boot_ms());
    if (is_restarting(link, why)) {
        if (may_warn(&mesh->limit, link->address, "")) {
            log_info("no connection to peer \"%s\" yet: %s", link->address, why->text);
        }
    } else if (may_warn(&mesh->limit, link->address, why->text)) {
        log_warning("no connection to peer \"%s\": %s", link->address, why->text);
    }
    text_copy_cut(link->why, sizeof link->why, why->text);
    mesh->events->peer_down(mesh->owner, link->id, why);
}

static void on_link_closed(void *owner, struct link *link)
{
    free(link);
    finish_if_last(owner);
}

static void on_link_frame(void *owner, struct link *link, const struct frame *frame)
{
    deliver(owner, &link->conn, frame);
}

static const struct link_events link_events = {
    .up = on_link_up,
    .frame = on_link_frame,
    .down = on_link_down,
    .missed = on_link_missed,
    .closed = on_link_closed,
};

static bool is_listed(uint64_t id, const char *const addresses[], uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (raft_id(addresses[i]) == id) {
            return true;
        }
    }
    return false;
}

static void close_unlisted(struct mesh *mesh, const char *const addresses[], uint32_t count)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < mesh->link_count; i++) {
        if (is_listed(mesh->links[i]->id, addresses, count)) {
            mesh->links[kept++] = mesh->links[i];
        } else {
            link_close(mesh->links[i]); /* Freed when it has closed. */
        }
    }
    mesh->link_count = kept;
}

static void add_link(struct mesh *mesh, const char *address)
{
    const struct conn_settings settings = conn_settings(mesh, TLS_CLIENT);
    struct link *link;

    if (mesh->link_count == MESH_PEERS_MAX) {
        log_warning("no connection to peer \"%s\": there are too many peers", address);
        return;
    }
    link = calloc(1, sizeof *link);
    ASSERT(link != NULL);
    if (!link_open(link, address, &settings, &mesh->prng, &link_events, mesh)) {
        log_warning("no connection to peer \"%s\": it is not host:port", address);
        free(link);
        return;
    }
    mesh->parts_open++;
    mesh->links[mesh->link_count++] = link;
}

void mesh_set_peers(struct mesh *mesh, const char *const addresses[], uint32_t count)
{
    ASSERT(!mesh->closing);
    close_unlisted(mesh, addresses, count);
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t id = raft_id(addresses[i]);

        if (id != mesh->self.id && find_link(mesh, id) == NULL) {
            add_link(mesh, addresses[i]);
        }
    }
}

bool mesh_answer(
    struct mesh *mesh, uint64_t to_id, enum frame_channel channel, const uint8_t *bytes,
    uint32_t size)
{
    bool sent = false;

    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        struct conn *conn = &mesh->accepted[i]->conn;

        sent |= conn->state == CONN_UP && conn->peer_id == to_id &&
                conn_send(conn, channel, bytes, size);
    }
    return sent;
}

/*
 * TCP sends nothing new behind what a bad network has swallowed a few times in a row, for seconds.
 * That two connections are held up at once is rare.
 */
static bool send_both_ways(
    struct mesh *mesh, struct link *link, enum frame_channel channel, const uint8_t *bytes,
    uint32_t size)
{
    const bool urgent = channel == FRAME_CHANNEL_HA && link_is_behind(link);
    const bool sent = link_send(link, channel, bytes, size);

    return (urgent && mesh_answer(mesh, link->id, channel, bytes, size)) || sent;
}

bool mesh_send(
    struct mesh *mesh, uint64_t to_id, enum frame_channel channel, const uint8_t *bytes,
    uint32_t size)
{
    struct link *link = find_link(mesh, to_id);

    ASSERT(channel != FRAME_CHANNEL_GREETING);
    if (link == NULL || !send_both_ways(mesh, link, channel, bytes, size)) {
        mesh->stats.dropped_count++;
        return false;
    }
    mesh->stats.sent_count++;
    return true;
}

bool mesh_reaches(const struct mesh *mesh, uint64_t id, uint64_t incarnation)
{
    const struct link *link = find_link(mesh, id);

    return link != NULL && link->state == LINK_UP && link->conn.peer_incarnation == incarnation;
}

void mesh_set_identity(struct mesh *mesh, uint64_t cluster_id, uint64_t incarnation)
{
    mesh->self.cluster_id = cluster_id;
    mesh->self.incarnation = incarnation;
}

void mesh_stats(const struct mesh *mesh, struct mesh_stats *stats)
{
    *stats = mesh->stats;
    stats->strangers = count_strangers(mesh, NULL);
    stats->accepted = mesh->accepted_count;
    for (uint32_t i = 0; i < mesh->link_count; i++) {
        stats->links_up += mesh->links[i]->state == LINK_UP;
    }
}

uint32_t mesh_list(const struct mesh *mesh, struct mesh_peer peers[MESH_PEERS_MAX])
{
    for (uint32_t i = 0; i < mesh->link_count; i++) {
        const struct link *link = mesh->links[i];

        peers[i] = (struct mesh_peer){
            .address = link->address,
            .host = link->host,
            .is_connected = link->state == LINK_UP,
            .why = link->why,
        };
    }
    return mesh->link_count;
}

/* ----------------------------------------------------------------- certificates */

void mesh_renew_certificates(struct mesh *mesh)
{
    const struct tls_settings settings = {
        .certfile = mesh->files[FILE_CERTIFICATE].path,
        .keyfile = mesh->files[FILE_KEY].path,
        .cafile = mesh->files[FILE_AUTHORITY].path,
    };
    struct tls_keys *keys;
    struct err err;

    if (settings.certfile == NULL) {
        return;
    }
    if (tls_keys_create(&settings, &keys, &err) != STATUS_OK) {
        /* Perhaps only one of the files is new yet. */
        log_warning("could not reload the Raft certificate; keeping the old one: %s", err.text);
        return;
    }
    tls_keys_destroy(mesh->keys);
    mesh->keys = keys;
    for (uint32_t i = 0; i < mesh->link_count; i++) {
        mesh->links[i]->settings.keys = keys;
        mesh->links[i]->conn.settings.keys = keys; /* It may still be connecting. */
    }
    log_info("reloaded the Raft certificate \"%s\"", settings.certfile);
}

static void on_file_changed(
    uv_fs_poll_t *poll, int rc, const uv_stat_t *before, const uv_stat_t *now)
{
    const struct watched *file = container_of(poll, struct watched, poll);

    (void)before;
    (void)now;
    if (rc == 0 && !file->mesh->closing) { /* Else it is gone, and the next one is on its way. */
        mesh_renew_certificates(file->mesh);
    }
}

static void watch_files(struct mesh *mesh)
{
    for (uint32_t i = 0; i < FILES && mesh->files[i].path != NULL; i++) {
        struct watched *file = &mesh->files[i];
        int rc = uv_fs_poll_init(mesh->loop, &file->poll);

        ASSERT(rc == 0);
        mesh->parts_open++;
        rc = uv_fs_poll_start(&file->poll, on_file_changed, file->path, MESH_LOOK_MS);
        ASSERT(rc == 0);
    }
}

static void on_watch_closed(uv_handle_t *handle)
{
    finish_if_last(container_of((uv_fs_poll_t *)handle, struct watched, poll)->mesh);
}

/* ---------------------------------------------------------------------- opening */

static void on_timer(uv_timer_t *timer)
{
    struct mesh *mesh = container_of(timer, struct mesh, timer);
    const uint64_t now_ms = clock_boot_ms();

    /* What is overdue is closed, which calls nobody and moves nothing in these lists. */
    for (uint32_t i = 0; i < mesh->link_count; i++) {
        link_check(mesh->links[i], now_ms);
    }
    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        conn_check(&mesh->accepted[i]->conn, now_ms);
    }
}

/* It may wait for the name server, because nothing runs yet. */
static enum status read_bind_address(
    const char *text, struct sockaddr_storage *address, struct err *err)
{
    struct hosts_found found;
    char host[RAFT_ADDRESS_SIZE];
    char port[RAFT_ADDRESS_SIZE];

    if (!link_split_address(text, host, port)) {
        return ERR(err, INVALID, "\"%s\" is not host:port", text);
    }
    if (text_equal(host, "*")) {
        text_copy_cut(host, sizeof host, "0.0.0.0");
    }
    hosts_wait_for_own(host, &found);
    if (found.count == 0 ||
        ip_socket_address(found.addresses[0], (uint16_t)strtoul(port, NULL, 10), address) == 0) {
        return ERR(err, INVALID, "could not look up \"%s\": %s", host, found.why);
    }
    return STATUS_OK;
}

/* In /etc/hosts of Debian and Ubuntu, the name of the machine stands for 127.0.1.1. */
static void warn_of_loopback(const struct sockaddr_storage *address, const char *text)
{
    char name[IP_TEXT_SIZE];
    struct ip ip;

    if (ip_of_socket_address(address, &ip) && ip_is_loopback(&ip)) {
        ip_print(&ip, name, sizeof name);
        log_warning(
            "\"%s\" resolves to %s on this machine, so the other nodes cannot reach this node; fix "
            "/etc/hosts, or specify its network address",
            text, name);
    }
}

static enum status listen_on(
    struct mesh *mesh, const struct sockaddr_storage *address, const char *text, struct err *err)
{
    int rc = uv_tcp_bind(&mesh->listener, (const struct sockaddr *)address, 0);

    if (rc == 0) {
        rc = uv_listen((uv_stream_t *)&mesh->listener, BACKLOG, on_connection);
    }
    if (rc == 0) {
        return STATUS_OK;
    }
    return ERR(
        err, IO, "could not listen on \"%s\": %s%s", text, uv_strerror(rc),
        rc == UV_EADDRINUSE      ? "; `ss -ltnp` shows which program uses the port"
        : rc == UV_EADDRNOTAVAIL ? "; this machine does not have this address"
                                 : "");
}

static enum status make_keys(
    struct mesh *mesh, const struct mesh_settings *settings, struct err *err)
{
    const struct tls_settings tls = {
        .password = settings->password,
        .old_password = settings->old_password,
        .scope = settings->scope,
        .certfile = settings->certfile,
        .keyfile = settings->keyfile,
        .cafile = settings->cafile,
    };
    const char *const paths[FILES] = {settings->certfile, settings->keyfile, settings->cafile};
    enum status status;

    if (settings->insecure) {
        return STATUS_OK;
    }
    if (settings->password == NULL && settings->certfile == NULL) {
        return ERR(err, INVALID, "connections between nodes require a password or a certificate");
    }
    status = tls_keys_create(&tls, &mesh->keys, err);
    for (uint32_t i = 0; status == STATUS_OK && settings->password == NULL && i < FILES; i++) {
        mesh->files[i].mesh = mesh;
        mesh->files[i].path = strdup(paths[i]);
        ASSERT(mesh->files[i].path != NULL);
    }
    return status;
}

static enum status read_settings(
    struct mesh *mesh, const struct mesh_settings *settings, struct sockaddr_storage *address,
    struct err *err)
{
    const char *bind_addr = settings->bind_addr == NULL ? settings->self_addr : settings->bind_addr;
    enum status status;

    if (!text_copy(mesh->self.address, sizeof mesh->self.address, settings->self_addr)) {
        return ERR(err, INVALID, "the address \"%s\" is too long", settings->self_addr);
    }
    mesh->self.id = raft_id(settings->self_addr);
    mesh->moves = settings->moves;
    status = read_bind_address(bind_addr, address, err);
    return status == STATUS_OK ? make_keys(mesh, settings, err) : status;
}

/* The handles of a mesh that cannot listen are closed by the loop, silently. */
static void on_closed_silently(void *owner)
{
    (void)owner;
}

static const struct mesh_events no_events = {.closed = on_closed_silently};

enum status mesh_open(
    uv_loop_t *loop, const struct mesh_settings *settings, const struct mesh_events *events,
    void *owner, struct mesh **mesh, struct err *err)
{
    const char *bind_addr = settings->bind_addr == NULL ? settings->self_addr : settings->bind_addr;
    struct mesh *made = calloc(1, sizeof *made);
    struct sockaddr_storage address;
    enum status status;
    int rc;

    ASSERT(made != NULL);
    *mesh = NULL;
    made->loop = loop;
    made->events = events;
    made->owner = owner;
    made->limit.span_ms = MESH_WARN_AGAIN_MS;
    made->refusals.span_ms = MESH_WARN_AGAIN_MS;
    prng_init(&made->prng, clock_random_u64());
    status = read_settings(made, settings, &address, err);
    if (status != STATUS_OK) {
        free(made); /* No handle is open yet, and the keys are made last. */
        return status;
    }
    if (settings->has_far_partners) {
        warn_of_loopback(&address, bind_addr);
    }
    rc = uv_tcp_init(loop, &made->listener);
    ASSERT(rc == 0); /* Without flags it only fills in the struct. */
    rc = uv_timer_init(loop, &made->timer);
    ASSERT(rc == 0);
    rc = uv_timer_init(loop, &made->next_turn);
    ASSERT(rc == 0);
    made->parts_open = 3;
    status = listen_on(made, &address, bind_addr, err);
    if (status != STATUS_OK) {
        made->events = &no_events;
        mesh_close(made);
        return status;
    }
    rc = uv_timer_start(&made->timer, on_timer, CHECK_MS, CHECK_MS);
    ASSERT(rc == 0);
    watch_files(made);
    *mesh = made;
    return STATUS_OK;
}

/* ---------------------------------------------------------------------- closing */

static void on_listener_closed(uv_handle_t *handle)
{
    finish_if_last(container_of((uv_tcp_t *)handle, struct mesh, listener));
}

static void on_timer_closed(uv_handle_t *handle)
{
    finish_if_last(container_of((uv_timer_t *)handle, struct mesh, timer));
}

static void on_next_turn_closed(uv_handle_t *handle)
{
    finish_if_last(container_of((uv_timer_t *)handle, struct mesh, next_turn));
}

void mesh_close(struct mesh *mesh)
{
    ASSERT(!mesh->closing);
    mesh->closing = true;
    uv_close((uv_handle_t *)&mesh->listener, on_listener_closed);
    uv_close((uv_handle_t *)&mesh->timer, on_timer_closed);
    uv_close((uv_handle_t *)&mesh->next_turn, on_next_turn_closed);
    for (uint32_t i = 0; i < FILES; i++) {
        if (uv_is_active((const uv_handle_t *)&mesh->files[i].poll) != 0) {
            uv_close((uv_handle_t *)&mesh->files[i].poll, on_watch_closed);
        }
    }
    close_unlisted(mesh, NULL, 0);
    for (uint32_t i = 0; i < mesh->accepted_count; i++) {
        conn_close(&mesh->accepted[i]->conn);
    }
}
