/*
 * A firewall lets old connections live, and the daemon talks to its own PostgreSQL through a
 * socket. So only a new connection from another node shows whether clients get in.
 *
 * We knock as the checks of HAProxy do: the last step of the handshake is held back, and a reset is
 * sent in its place. The server never sees a connection, so it starts no process and logs nothing.
 *
 * But a firewall counts each knock. `ufw limit` bans an address at its sixth connection in 30
 * seconds, to all limited ports together, and for as long as that address keeps trying. So the
 * ports of a member take turns, and not even a failure brings the next knock forward.
 */
#include "daemon/open_ports_uv.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "api/auth.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "base/path.h"
#include "base/time.h"
#include "ha/ha_impl.h"

#define HEARD_MS 2500 /* A machine that is gone has no closed ports, however long the ttl is. */
#define FAILURES 3    /* In a row. A server that restarts, or a lost packet, causes fewer. */

struct door {
    struct knock *knock; /* NULL: none is under way. */
    uint32_t failures;   /* In a row. */
    bool was_open;       /* At any time since this daemon has started. */
    bool is_open;
};

struct knock {
    uv_poll_t poll;
    int fd;
    struct door *door;
};

struct neighbour {
    uint64_t node;
    struct door port; /* Of its PostgreSQL. */
    struct door api;
    const struct door *last; /* Of the last knock; NULL: there was none. */
    uint64_t knocked_ms;
};

struct open_ports {
    uv_loop_t *loop;
    struct neighbour neighbours[CLUSTER_MEMBERS_MAX];
    struct door poolers[CONF_POOLERS_MAX];
};

/* --- One door. --- */

static void note(struct door *door, bool is_open)
{
    door->failures = is_open ? 0 : door->failures + (door->failures < FAILURES);
    door->is_open = is_open || (door->is_open && door->failures < FAILURES);
    door->was_open = door->was_open || is_open;
}

static bool is_closed(const struct door *door)
{
    return door->failures >= FAILURES;
}

static void free_data(uv_handle_t *handle)
{
    free(handle->data);
}

static void end_knock(struct door *door)
{
    if (door->knock != NULL) {
        uv_close((uv_handle_t *)&door->knock->poll, free_data);
        (void)close(door->knock->fd); /* libuv allows this as soon as the handle is closing. */
        door->knock = NULL;
    }
}

/* Nothing is known of it for now. */
static void leave(struct door *door)
{
    end_knock(door);
    door->failures = 0;
    door->is_open = false;
}

/* The knock of the last tick has had its time. */
static void give_up(struct door *door)
{
    if (door->knock != NULL) {
        note(door, false);
        end_knock(door);
    }
}

static void on_answer(uv_poll_t *poll, int status, int events)
{
    struct door *door = ((struct knock *)poll->data)->door;

    (void)events;
    note(door, status == 0); /* A refusal is an error of the socket. */
    end_knock(door);
}

static int open_socket(int family)
{
    const struct linger reset = {.l_onoff = 1, .l_linger = 0};
    const int no = 0;
    const int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd != -1 && (setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &no, sizeof no) != 0 ||
                     setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* A lack of this machine, such as of a name or a descriptor, says nothing of the door. Neither does
 * one of several addresses, because clients try them all. */
static void knock_at(uv_loop_t *loop, struct door *door, const char *host, uint16_t port)
{
    struct sockaddr_storage address;
    struct hosts_found found;
    struct knock *knock;
    socklen_t size;
    int fd;

    hosts_peek(host, &found);
    size = found.count == 1 ? ip_socket_address(found.addresses[0], port, &address) : 0;
    fd = size == 0 || port == 0 ? -1 : open_socket(address.ss_family);
    if (fd == -1) {
        leave(door);
        return;
    }
    knock = malloc(sizeof *knock);
    ASSERT(knock != NULL);
    *knock = (struct knock){.fd = fd, .door = door};
    if ((connect(fd, (const struct sockaddr *)&address, size) != 0 && errno != EINPROGRESS) ||
        uv_poll_init(loop, &knock->poll, fd) != 0) {
        note(door, false);
        (void)close(fd);
        free(knock);
        return;
    }
    knock->poll.data = door->knock = knock;
    if (uv_poll_start(&knock->poll, UV_WRITABLE, on_answer) != 0) {
        leave(door);
    }
}

/* --- The other members. --- */

/* Of "http://n1:8008/patroni"; 0: it has none. */
static uint16_t port_of(const char *url)
{
    const char *colon = strrchr(url, ':');

    return colon == NULL ? 0 : (uint16_t)strtoul(&colon[1], NULL, 10);
}

/* A door that has begun to fail keeps the turn until it counts as closed. */
static bool is_turn_of_port(const struct neighbour *other)
{
    const bool is_in_doubt =
        other->last != NULL && other->last->failures > 0 && !is_closed(other->last);

    return (other->last == &other->port) == is_in_doubt;
}

/* The status of the member at this place if it is another node, and is heard; else NULL. */
static const struct ha_status *whom_to_try(const struct ha *ha, uint32_t place)
{
    const uint64_t node = ha->cluster.members[place].id;

    /* A witness needs none of these ports, so a firewall may well keep it out. */
    if (node == 0 || node == ha->self || ha->settings.witness) {
        return NULL;
    }
    return ha_silent_ms(ha, node) < HEARD_MS ? ha_known_status(ha, node) : NULL;
}

static void try_member(
    struct open_ports *open_ports, const struct ha *ha, uint64_t interval_ms, uint32_t place)
{
    const struct ha_status *status = interval_ms == 0 ? NULL : whom_to_try(ha, place);
    const uint64_t node = ha_cluster(ha)->members[place].id;
    const bool runs = status != NULL && status->run == PG_RUN_UP;
    struct neighbour *other = &open_ports->neighbours[place];
    char host[HOSTS_NAME_SIZE];

    give_up(&other->port);
    give_up(&other->api);
    if (other->node != node) {
        *other = (struct neighbour){.node = node};
    }
    if (!runs) {
        leave(&other->port);
    }
    if (status == NULL) {
        leave(&other->api);
        return;
    }
    /* Half a tick is spared, because a tick may come a moment early. */
    if (other->last != NULL &&
        time_since(clock_boot_ms(), other->knocked_ms) + OPEN_PORTS_EVERY_MS / 2 < interval_ms) {
        return;
    }
    other->knocked_ms = clock_boot_ms();
    other->last = runs && is_turn_of_port(other) ? &other->port : &other->api;
    if (other->last == &other->port) {
        knock_at(
            open_ports->loop, &other->port, status->member.pg_host,
            (uint16_t)status->member.pg_port);
    } else if (auth_url_host(status->member.api_url, host, sizeof host)) {
        knock_at(open_ports->loop, &other->api, host, port_of(status->member.api_url));
    } else {
        leave(&other->api);
    }
}

void open_ports_try_members(
    struct open_ports *open_ports, const struct ha *ha, uint64_t interval_ms,
    struct ha_surroundings *around)
{
    for (uint32_t place = 0; place < CLUSTER_MEMBERS_MAX; place++) {
        const struct neighbour *other = &open_ports->neighbours[place];

        try_member(open_ports, ha, interval_ms, place);
        around->ports_open |= (uint32_t)other->port.is_open << place;
        around->ports_closed |= (uint32_t)is_closed(&other->port) << place;
        /* The members do not need it, so it may be open only to HAProxy on purpose. */
        around->apis_closed |= (uint32_t)(other->api.was_open && is_closed(&other->api)) << place;
    }
}

/* --- This machine. --- */

/* A socket of another type is refused with EPROTOTYPE if a program listens, which notices nothing.
 */
static bool is_socket_dead(const char *dir, int port)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const bool fits =
        path_print(address.sun_path, sizeof address.sun_path, "%s/.s.PGSQL.%d", dir, port);
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const bool is_dead = fd != -1 && fits &&
                         connect(fd, (const struct sockaddr *)&address, sizeof address) != 0 &&
                         (errno == ENOENT || errno == ECONNREFUSED);

    if (fd != -1) {
        (void)close(fd);
    }
    return is_dead;
}

void open_ports_try_poolers(
    struct open_ports *open_ports, const struct conf_pgbouncer *conf, struct findings *found)
{
    const struct node *at = conf->hosts == NULL ? NULL : conf->hosts->first;

    for (uint32_t i = 0; at != NULL && i < CONF_POOLERS_MAX; i++, at = at->next) {
        const char *host = node_text(at);

        give_up(&open_ports->poolers[i]);
        if (host[0] == '/') {
            note(&open_ports->poolers[i], !is_socket_dead(host, (int)conf->port));
        } else if (host[0] != '@') {
            knock_at(open_ports->loop, &open_ports->poolers[i], host, (uint16_t)conf->port);
        }
        if (is_closed(&open_ports->poolers[i])) {
            findings_add(found, FINDING_POOLER_DOWN, host);
        }
    }
}

struct open_ports *open_ports_create(uv_loop_t *loop)
{
    struct open_ports *open_ports = calloc(1, sizeof *open_ports);

    ASSERT(open_ports != NULL);
    open_ports->loop = loop;
    return open_ports;
}

void open_ports_destroy(struct open_ports *open_ports)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        end_knock(&open_ports->neighbours[i].port);
        end_knock(&open_ports->neighbours[i].api);
    }
    for (uint32_t i = 0; i < CONF_POOLERS_MAX; i++) {
        end_knock(&open_ports->poolers[i]);
    }
    free(open_ports);
}
