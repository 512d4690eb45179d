/*
 * All connections: accepts them, gives each its turn, and closes those that are too slow or too
 * many.
 *
 * Closed connections are freed at the end of a run, because events of the same run may still point
 * to them.
 */
#include "api/http/conn_impl_sys.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"

#define EVENTS_MAX    64
#define ACCEPTS_MAX   64   /* At a time, of each socket. */
#define SWEEP_MS      1000 /* How often deadlines are looked at. */
#define WARN_AGAIN_MS 60000

/* Lists. */

static void link_first(struct conn **list, struct conn *conn)
{
    conn->previous = NULL;
    conn->next = *list;
    if (*list != NULL) {
        (*list)->previous = conn;
    }
    *list = conn;
}

static void unlink_from(struct conn **list, struct conn *conn)
{
    if (conn->previous != NULL) {
        conn->previous->next = conn->next;
    } else {
        *list = conn->next;
    }
    if (conn->next != NULL) {
        conn->next->previous = conn->previous;
    }
}

/* Closing. */

void conn_shut(struct conn *conn)
{
    struct conns *conns = conn->conns;

    if (conn->state == CONN_CLOSED) {
        return;
    }
    if (conn->place.caller != NULL) {
        fair_leave(&conns->fair, &conn->place);
    }
    conn->state = CONN_CLOSED;
    https_session_close(conn->tls);
    /* close() alone leaves it in the set while a child that is being started has the socket too.
     * This fails only if it never got in. */
    (void)epoll_ctl(conns->epoll, EPOLL_CTL_DEL, conn->fd, NULL);
    (void)close(conn->fd);
    unlink_from(&conns->all, conn);
    link_first(&conns->closed, conn);
}

static void free_closed(struct conns *conns)
{
    struct conn *next;

    for (struct conn *conn = conns->closed; conn != NULL; conn = next) {
        next = conn->next;
        conn_text_drop(conn->text);
        free(conn->out);
        free(conn->body);
        free(conn->in);
        free(conn);
    }
    conns->closed = NULL;
}

/* Accepting. */

static void listen_again(struct conns *conns, int operation, bool deaf)
{
    conns->deaf = deaf;
    for (uint32_t i = 0; i < conns->sockets.count; i++) {
        struct epoll_event event = {.events = deaf ? 0 : EPOLLIN}; /* No pointer: a listener. */
        const int rc = epoll_ctl(conns->epoll, operation, conns->sockets.fds[i], &event);

        ASSERT(rc == 0);
    }
}

static void take_in(struct conns *conns, int fd, const struct sockaddr *from)
{
    const int yes = 1;
    struct conn *conn = calloc(1, sizeof *conn);
    struct fair_place *superfluous;
    struct ip to = {{0}};
    uint16_t port;

    ASSERT(conn != NULL);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    conn->conns = conns;
    conn->fd = fd;
    conn->state = conns->https == NULL ? CONN_HEAD : CONN_HANDSHAKE;
    (void)!ip_of_socket_address(from, &conn->from);
    (void)conn_to(conn, &to, &port);
    conn->caller = fair_caller_of(&conn->from, &to);
    conn_set_deadline(conn, CONN_HEAD_MS);
    link_first(&conns->all, conn);
    conn_watch(conn, EPOLL_CTL_ADD, 0);
    superfluous = fair_enter(&conns->fair, &conn->place, &conn->caller);
    if (superfluous != NULL) {
        struct conn *oldest = container_of(superfluous, struct conn, place);

        conns->dropped++;
        conns->dropped_from = oldest->from;
        conn_shut(oldest);
    }
}

/* Stops at `end_ms`: to close another connection for a new one takes time, above all with TLS. */
static void accept_some(struct conns *conns, uint64_t end_ms)
{
    for (uint32_t i = 0; i < conns->sockets.count; i++) {
        for (uint32_t count = 0; count < ACCEPTS_MAX; count++) {
            struct sockaddr_storage from = {0};
            socklen_t size = sizeof from;
            const int fd = accept4(
                conns->sockets.fds[i], (struct sockaddr *)&from, &size,
                SOCK_NONBLOCK | SOCK_CLOEXEC);

            if (fd >= 0) {
                take_in(conns, fd, (const struct sockaddr *)&from);
                if (clock_boot_ms() >= end_ms) {
                    return;
                }
                continue;
            }
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
                log_warning("http: could not accept a connection: %s", strerror(errno));
                listen_again(conns, EPOLL_CTL_MOD, true);
                return;
            }
            if (errno != ECONNABORTED && errno != EINTR) {
                break;
            }
        }
    }
}

/* Finds out which connections have something to do. */
static void look(struct conns *conns, uint64_t end_ms)
{
    struct epoll_event events[EVENTS_MAX];
    const int count = epoll_wait(conns->epoll, events, EVENTS_MAX, 0);
    bool callers = false;

    for (int i = 0; i < count; i++) {
        struct conn *conn = events[i].data.ptr;

        if (conn == NULL) {
            callers = true;
        } else if (conn->place.caller != NULL) {
            fair_ready(&conns->fair, &conn->place);
        } else if (conn->state == CONN_HELD && (events[i].events & (EPOLLHUP | EPOLLERR)) != 0) {
            conns->events->gone(conns->owner, conn);
            conn_shut(conn);
        }
    }
    if (callers) {
        accept_some(conns, end_ms);
    }
}

static void tell_dropped(struct conns *conns, uint64_t now_ms)
{
    char address[IP_TEXT_SIZE];

    if (conns->dropped == 0 ||
        (conns->warned_ms != 0 && now_ms - conns->warned_ms < WARN_AGAIN_MS)) {
        return;
    }
    ip_print(&conns->dropped_from, address, sizeof address);
    log_warning(
        "http: closed %u connections to accept new ones, the last one from %s: too many clients "
        "are slow or do not close their connections",
        conns->dropped, address);
    conns->dropped = 0;
    conns->warned_ms = now_ms;
}

static void sweep(struct conns *conns, uint64_t now_ms)
{
    conns->sweep_ms = now_ms + SWEEP_MS;
    for (struct conn *conn = conns->all; conn != NULL; conn = conn->next) {
        if (conn->state != CONN_HELD && now_ms >= conn->deadline_ms) {
            fair_ready(&conns->fair, &conn->place); /* Its turn closes it, because closing hundreds
                                                       at once takes too long. */
        }
    }
    if (conns->deaf) {
        listen_again(conns, EPOLL_CTL_MOD, false);
    }
    tell_dropped(conns, now_ms);
}

void conns_run(struct conns *conns)
{
    uint64_t now_ms = clock_boot_ms();
    const uint64_t end_ms = now_ms + CONN_TURN_MS;
    struct fair_place *place;

    if (now_ms >= conns->sweep_ms) {
        sweep(conns, now_ms);
    }
    do {
        look(conns, end_ms);
        for (uint32_t i = 0; i < EVENTS_MAX && now_ms < end_ms; i++) {
            place = fair_next(&conns->fair);
            if (place == NULL) {
                break;
            }
            if (conn_step(container_of(place, struct conn, place), now_ms)) {
                fair_ready(&conns->fair, place);
            }
            now_ms = clock_boot_ms();
        }
    } while (now_ms < end_ms && fair_has_ready(&conns->fair));
    free_closed(conns);
}

int conns_fd(const struct conns *conns)
{
    return conns->epoll;
}

uint64_t conns_timeout_ms(const struct conns *conns)
{
    if (fair_has_ready(&conns->fair)) {
        return 0;
    }
    return conns->all == NULL && !conns->deaf ? UINT64_MAX
                                              : time_since(conns->sweep_ms, clock_boot_ms());
}

struct conns *conns_open(
    const struct listen_sockets *sockets, struct https *https, const struct conn_events *events,
    void *owner)
{
    struct conns *conns = calloc(1, sizeof *conns);

    ASSERT(conns != NULL);
    conns->events = events;
    conns->owner = owner;
    conns->https = https;
    conns->sockets = *sockets;
    conns->epoll = epoll_create1(EPOLL_CLOEXEC);
    ASSERT(conns->epoll >= 0);
    fair_init(&conns->fair, listen_connection_cap(FAIR_PLACES_MAX));
    listen_again(conns, EPOLL_CTL_ADD, false);
    return conns;
}

void conns_set_https(struct conns *conns, struct https *https, bool takes_plain)
{
    https_close(conns->https);
    conns->https = https;
    conns->takes_plain = takes_plain;
}

void conns_close(struct conns *conns)
{
    while (conns->all != NULL) {
        conn_shut(conns->all);
    }
    free_closed(conns);
    listen_close(&conns->sockets);
    (void)close(conns->epoll);
    https_close(conns->https);
    free(conns);
}
