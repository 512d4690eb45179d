/*
 * One connection: its bytes, and the steps from the handshake to the last answer.
 *
 * An event of its socket makes a connection ready. It stays ready until there is nothing more to
 * read or no room to write.
 */
#include "api/http/conn_impl_sys.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "api/user_sys.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/time.h"

#define HEAD_FIRST  1024u
#define DRAIN_BYTES ((size_t)4 << 20) /* The most that is read after the last answer. */

/* Texts. */

struct conn_text *conn_text_new(char *text)
{
    struct conn_text *made = malloc(sizeof *made);

    ASSERT(made != NULL);
    *made = (struct conn_text){.users = 1, .bytes = strlen(text), .text = text};
    return made;
}

static struct conn_text *share(struct conn_text *text)
{
    text->users++;
    return text;
}

void conn_text_drop(struct conn_text *text)
{
    if (text == NULL || --text->users > 0) {
        return;
    }
    free(text->text);
    free(text);
}

/* Bytes in and out: more than 0, or one of these. */

#define AGAIN (-1) /* The socket has to be waited for. */
#define ENDED 0

static ssize_t result_of(ssize_t rc)
{
    if (rc < 0) {
        return errno == EAGAIN || errno == EINTR ? AGAIN : ENDED;
    }
    return rc;
}

static ssize_t take(struct conn *conn, void *bytes, size_t size)
{
    ssize_t got;

    if (conn->tls == NULL) {
        return result_of(recv(conn->fd, bytes, size, 0));
    }
    got = https_receive(conn->tls, bytes, size);
    return got == HTTPS_FAILED ? ENDED : got == HTTPS_AGAIN ? AGAIN : got;
}

static ssize_t give_tls(struct conn *conn)
{
    const bool in_head = conn->sent < conn->out_bytes;
    const char *from =
        in_head ? &conn->out[conn->sent] : &conn->text->text[conn->sent - conn->out_bytes];
    const size_t left =
        in_head ? conn->out_bytes - conn->sent : conn->out_bytes + conn->text->bytes - conn->sent;
    const ssize_t rc = https_send(conn->tls, from, left);

    return rc == HTTPS_FAILED ? ENDED : rc == HTTPS_AGAIN ? AGAIN : rc;
}

static ssize_t give(struct conn *conn)
{
    const size_t head_sent = u64_min(conn->sent, conn->out_bytes);
    const size_t text_sent = conn->sent - head_sent;
    struct iovec parts[2] = {
        {.iov_base = &conn->out[head_sent], .iov_len = conn->out_bytes - head_sent},
        {0                                },
    };
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};

    if (conn->tls != NULL) {
        return give_tls(conn);
    }
    if (conn->text != NULL) {
        parts[1].iov_base = &conn->text->text[text_sent];
        parts[1].iov_len = conn->text->bytes - text_sent;
    }
    return result_of(sendmsg(conn->fd, &message, MSG_NOSIGNAL));
}

void conn_watch(struct conn *conn, int operation, uint32_t events)
{
    struct epoll_event event = {
        .events = EPOLLIN | EPOLLRDHUP | EPOLLET | events,
        .data.ptr = conn,
    };
    const int rc = epoll_ctl(conn->conns->epoll, operation, conn->fd, &event);

    ASSERT(rc == 0 || errno == ENOMEM || errno == ENOSPC);
}

/* The steps of a connection. Each tells whether there may be more to do at once. */

void conn_set_deadline(struct conn *conn, uint64_t span_ms)
{
    conn->deadline_ms = clock_boot_ms() + span_ms;
}

static bool end(struct conn *conn)
{
    char dropped[4096];
    ssize_t got;

    /* If we closed the socket while it has unread bytes, the caller would lose the answer. */
    for (int i = 0; i < 16; i++) {
        got = take(conn, dropped, sizeof dropped);
        if (got == AGAIN) {
            return false;
        }
        conn->drained += (size_t)got;
        if (got == ENDED || conn->drained > DRAIN_BYTES) {
            conn_shut(conn);
            return false;
        }
    }
    return true;
}

static bool begin_end(struct conn *conn)
{
    if (conn->tls != NULL) {
        https_end(conn->tls);
    }
    (void)shutdown(conn->fd, SHUT_WR);
    conn->state = CONN_END;
    conn_set_deadline(conn, CONN_END_MS);
    return end(conn);
}

/* Some callers send an empty line after a body. That does not begin a request. */
static bool has_begun(const struct conn *conn)
{
    return conn->in_bytes > http_blank_size(conn->in, conn->in_bytes);
}

/* The bytes after the answered request are the beginning of the next one. */
static void begin_next(struct conn *conn)
{
    conn->in_bytes -= conn->head_bytes;
    memmove(conn->in, &conn->in[conn->head_bytes], conn->in_bytes);
    conn->head_bytes = 0;
    conn->looked_at = 0;
    conn->request.is_head = false;
    free(conn->body);
    conn->body = NULL;
    conn->body_bytes = 0;
    if (conn->in_bytes == 0 && conn->in_size > HEAD_FIRST) {
        free(conn->in);
        conn->in = NULL;
        conn->in_size = 0;
    }
    conn->state = CONN_HEAD;
    conn_set_deadline(conn, has_begun(conn) ? CONN_HEAD_MS : CONN_IDLE_MS);
}

static bool send_answer(struct conn *conn)
{
    const size_t size = conn->out_bytes + (conn->text == NULL ? 0 : conn->text->bytes);

    while (conn->sent < size) {
        const ssize_t gone = give(conn);

        if (gone == AGAIN) {
            conn_watch(conn, EPOLL_CTL_MOD, EPOLLOUT);
            return false;
        }
        if (gone == ENDED) {
            conn_shut(conn);
            return false;
        }
        conn->sent += (size_t)gone;
    }
    conn_text_drop(conn->text);
    free(conn->out);
    conn->text = NULL;
    conn->out = NULL;
    if (conn->close_after) {
        return begin_end(conn);
    }
    fair_renew(&conn->conns->fair, &conn->place);
    begin_next(conn);
    return true;
}

static bool hand_over(struct conn *conn)
{
    struct conns *conns = conn->conns;

    conn->state = CONN_HELD;
    conns->events->request(
        conns->owner, conn, &conn->request, conn->body == NULL ? "" : conn->body, conn->body_bytes);
    if (conn->state == CONN_HELD) {
        fair_leave(&conns->fair, &conn->place);
        return false;
    }
    return send_answer(conn);
}

static bool read_body(struct conn *conn)
{
    while (conn->body_bytes < conn->request.body_bytes) {
        const ssize_t got =
            take(conn, &conn->body[conn->body_bytes], conn->request.body_bytes - conn->body_bytes);

        if (got == AGAIN) {
            return false;
        }
        if (got == ENDED) {
            conn_shut(conn);
            return false;
        }
        conn->body_bytes += (size_t)got;
    }
    conn->body[conn->body_bytes] = '\0';
    return hand_over(conn);
}

static void invite_body(struct conn *conn)
{
    static const char text[] = "HTTP/1.1 100 Continue\r\n\r\n";
    const char *expect = conn->request.headers[HTTP_EXPECT];

    if (expect == NULL || conn->request.is_old || !text_equal_nocase(expect, "100-continue")) {
        return;
    }
    /* A caller that does not get this sends its body anyway after a while. */
    if (conn->tls != NULL) {
        (void)https_send(conn->tls, text, sizeof text - 1);
    } else {
        (void)send(conn->fd, text, sizeof text - 1, MSG_NOSIGNAL);
    }
}

static bool begin_body(struct conn *conn)
{
    const size_t there =
        (size_t)u64_min(conn->in_bytes - conn->head_bytes, conn->request.body_bytes);

    conn->body = malloc(conn->request.body_bytes + 1);
    ASSERT(conn->body != NULL);
    memcpy(conn->body, &conn->in[conn->head_bytes], there);
    memmove(
        &conn->in[conn->head_bytes], &conn->in[conn->head_bytes + there],
        conn->in_bytes - conn->head_bytes - there);
    conn->in_bytes -= there;
    conn->body_bytes = there;
    conn->state = CONN_BODY;
    conn_set_deadline(conn, CONN_BODY_MS);
    invite_body(conn);
    return read_body(conn);
}

static bool refuse(struct conn *conn, uint32_t code, const char *why)
{
    char *copy = strdup(why);
    struct conn_text *text;

    ASSERT(copy != NULL);
    text = conn_text_new(copy);
    conn->request.keep_alive = false;
    conn_answer(
        conn, &(struct conn_answer){
                  .code = code, .headers = "Content-Type: text/plain\r\n", .body = text});
    conn_text_drop(text);
    return send_answer(conn);
}

static const char *why_refused(uint32_t code)
{
    switch (code) {
    case 411:
        return "a body requires a Content-Length header; chunked encoding is not supported";
    case 413:
        return "the body is too large";
    case 414:
        return "the URL is longer than 16 KiB";
    case 431:
        return "the headers are longer than 16 KiB";
    case 505:
        return "this server supports only HTTP/1.0 and HTTP/1.1";
    default:
        return "this is not a valid HTTP request";
    }
}

static bool begin_request(struct conn *conn, size_t head_bytes)
{
    struct conns *conns = conn->conns;
    struct http_request *request = &conn->request;
    const uint32_t code = http_parse(conn->in, head_bytes, request);

    conn->head_bytes = head_bytes;
    if (code != 0) {
        return refuse(conn, code, why_refused(code));
    }
    if (request->body_bytes == 0) {
        return hand_over(conn);
    }
    if (request->body_bytes <= conns->events->body_limit(conns->owner, conn, request)) {
        return begin_body(conn);
    }
    request->keep_alive = false; /* The unread body must not be taken for a request. */
    return hand_over(conn);
}

static bool make_room(struct conn *conn)
{
    if (conn->in_bytes < conn->in_size) {
        return true;
    }
    if (conn->in_size == CONN_HEAD_MAX) {
        return false;
    }
    conn->in_size = conn->in_size == 0 ? HEAD_FIRST : 2 * conn->in_size;
    conn->in = realloc(conn->in, conn->in_size);
    ASSERT(conn->in != NULL);
    return true;
}

/* The first byte of a caller that speaks TLS. */
#define TLS_HANDSHAKE '\x16'

static bool read_head(struct conn *conn)
{
    size_t head_bytes;

    while ((head_bytes = http_head_size(conn->in, conn->in_bytes, conn->looked_at)) == 0) {
        const bool had_begun = has_begun(conn);
        ssize_t got;

        conn->looked_at = conn->in_bytes;
        if (!make_room(conn)) {
            const uint32_t code = http_refuse_long_head(conn->in, conn->in_bytes);

            conn->head_bytes = conn->in_bytes;
            return refuse(conn, code, why_refused(code));
        }
        got = take(conn, &conn->in[conn->in_bytes], conn->in_size - conn->in_bytes);
        if (got == AGAIN) {
            return false;
        }
        if (got == ENDED) {
            conn_shut(conn);
            return false;
        }
        conn->in_bytes += (size_t)got;
        if (!had_begun && has_begun(conn)) {
            conn_set_deadline(conn, CONN_HEAD_MS);
        }
        /* Such a caller sends no line: it waits for our part of the handshake. */
        if (conn->in[0] == TLS_HANDSHAKE) {
            conn->head_bytes = conn->in_bytes;
            return refuse(conn, 400, why_refused(400));
        }
    }
    return begin_request(conn, head_bytes);
}

static bool shake_hands(struct conn *conn)
{
    const struct conns *conns = conn->conns;
    char first = '\0';
    int rc;

    if (conn->tls == NULL && (conns->takes_plain || conns->https == NULL)) {
        if (result_of(recv(conn->fd, &first, 1, MSG_PEEK)) == AGAIN) {
            return false;
        }
        if (first != TLS_HANDSHAKE || conns->https == NULL) {
            conn->state = CONN_HEAD;
            return true;
        }
    }
    /* A session costs much more than a connection, so it begins when the caller has sent something.
     */
    if (conn->tls == NULL) {
        conn->tls = https_session_open(conns->https, conn->fd);
    }
    rc = conn->tls == NULL ? HTTPS_FAILED : https_handshake(conn->tls);
    if (rc == HTTPS_FAILED) {
        conn_shut(conn);
    }
    if (rc != 0) {
        return false;
    }
    conn->state = CONN_HEAD;
    return true; /* A handshake is work enough for one turn. */
}

static bool take_step(struct conn *conn)
{
    switch (conn->state) {
    case CONN_HANDSHAKE:
        return shake_hands(conn);
    case CONN_HEAD:
        return read_head(conn);
    case CONN_BODY:
        return read_body(conn);
    case CONN_ANSWER:
        return send_answer(conn);
    case CONN_END:
        return end(conn);
    case CONN_HELD:
    case CONN_CLOSED:
        return false;
    }
    UNREACHABLE();
}

/* TLS may want to be called again although more has come, for which there is no second event. */
static bool tls_left_some(const struct conn *conn)
{
    const bool reads = conn->state == CONN_HANDSHAKE || conn->state == CONN_HEAD ||
                       conn->state == CONN_BODY || conn->state == CONN_END;
    char byte;

    return conn->tls != NULL && reads && recv(conn->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) >= 0;
}

bool conn_step(struct conn *conn, uint64_t now_ms)
{
    if (now_ms >= conn->deadline_ms) {
        conn_shut(conn);
        return false;
    }
    return take_step(conn) || tls_left_some(conn);
}

/* What the owner does with a connection. */

void conn_answer(struct conn *conn, const struct conn_answer *answer)
{
    const size_t size = strlen(answer->headers) + 256;
    const size_t body_bytes = answer->body == NULL ? 0 : answer->body->bytes;
    struct text text;

    ASSERT(conn->state != CONN_ANSWER && conn->state != CONN_CLOSED);
    conn->out = malloc(size);
    ASSERT(conn->out != NULL);
    text_init(&text, conn->out, size);
    http_print_head(&text, answer->code, body_bytes, conn->request.keep_alive);
    text_addf(&text, "%s\r\n", answer->headers);
    ASSERT(!text_overflowed(&text));
    conn->out_bytes = text.length;
    conn->text = answer->body == NULL || conn->request.is_head ? NULL : share(answer->body);
    conn->sent = 0;
    conn->close_after = !conn->request.keep_alive;
    conn->state = CONN_ANSWER;
    conn_set_deadline(conn, CONN_ANSWER_MS);
    if (conn->place.caller == NULL) {
        /* It was held. The connection that should go for it stays: the owner may be using it now.
         */
        (void)fair_enter(&conn->conns->fair, &conn->place, &conn->caller);
        fair_ready(&conn->conns->fair, &conn->place);
    }
}

const struct ip *conn_from(const struct conn *conn)
{
    return &conn->from;
}

bool conn_to(const struct conn *conn, struct ip *to, uint16_t *port)
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof address;

    *port = listen_port(conn->fd);
    return getsockname(conn->fd, (struct sockaddr *)&address, &size) == 0 &&
           ip_of_socket_address(&address, to);
}

bool conn_user(const struct conn *conn, uint32_t *uid)
{
    return user_find_peer(conn->fd, uid);
}

struct https_session *conn_https(const struct conn *conn)
{
    return conn->tls;
}
