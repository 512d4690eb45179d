/*
 * The events of all sockets are behind one descriptor, which is polled; one timer stands for the
 * nearest deadline of all. A second timer keeps the addresses of the allowlist fresh, and a
 * third one notes the lag.
 */
#include "api/server_uv.h"

#include <stdlib.h>
#include <string.h>

#include "api/lag.h"
#include "api/server_sys.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"

#define LOOKUP_EVERY_MS 30000
#define LOOKUP_FIRST_MS 100

/* HAProxy marks a node down after two checks without an answer, which take a second each. An early
 * 503 would do that at once. */
#define SETTLE_MS       1600
#define SETTLE_EVERY_MS 5

struct api_server {
    struct server *http; /* NULL once it is being closed. */
    void *owner;
    void (*closed)(void *owner);
    uint32_t handles_open;

    uv_poll_t poll;
    uv_timer_t deadline;

    const struct api_ops *ops;
    uv_timer_t settle;
    uint64_t settled_ms; /* At this time at the latest. */

    uv_timer_t lookup_timer;
    uv_timer_t lag_timer;
};

/* Running. */

static void arm(struct api_server *server);

static void on_deadline(uv_timer_t *timer)
{
    struct api_server *server = container_of(timer, struct api_server, deadline);

    server_run(server->http);
    arm(server);
}

static void arm(struct api_server *server)
{
    const uint64_t timeout_ms = server_timeout_ms(server->http);
    int rc;

    if (timeout_ms == UINT64_MAX) {
        rc = uv_timer_stop(&server->deadline);
    } else {
        uv_update_time(server->deadline.loop);
        /* One that is due at once would run again before anything else on the loop. */
        rc = uv_timer_start(&server->deadline, on_deadline, u64_max(timeout_ms, 1), 0);
    }
    ASSERT(rc == 0);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct api_server *server = container_of(poll, struct api_server, poll);

    (void)events;
    if (status < 0) {
        log_error("could not wait for HTTP requests: %s", uv_strerror(status));
    }
    server_run(server->http);
    arm(server);
}

static void start_polling(struct api_server *server)
{
    const int rc = uv_poll_start(&server->poll, UV_READABLE, on_ready);

    ASSERT(rc == 0);
}

/*
 * A new daemon does not know yet that its node is the primary, or a replica that receives WAL. If a
 * health check that has waited for this daemon got 503, HAProxy would close all sessions.
 */
static void on_settle(uv_timer_t *timer)
{
    struct api_server *server = container_of(timer, struct api_server, settle);
    struct ha_health health;
    int rc;

    server->ops->health(server->owner, &health);
    if (health.primary || (health.replica && !health.cut_off) || health.witness ||
        uv_now(timer->loop) >= server->settled_ms) {
        rc = uv_timer_stop(timer);
        ASSERT(rc == 0);
        start_polling(server);
    }
}

/* Answers are sent from the loop: they may have come from inside the call that is answered. */
static void run_soon(struct api_server *server)
{
    const int rc = uv_timer_start(&server->deadline, on_deadline, 0, 0);

    ASSERT(rc == 0);
}

void api_reply(struct api_server *server, uint64_t id, uint32_t code, const char *text)
{
    api_reply_as(server, id, code, ANSWER_PLAIN, text);
}

void api_reply_as(
    struct api_server *server, uint64_t id, uint32_t code, enum answer_code meaning,
    const char *text)
{
    if (server->http != NULL) {
        server_reply(server->http, id, code, meaning, text);
        run_soon(server);
    }
}

void api_passed(struct api_server *server, uint64_t from, const char *bytes, size_t size)
{
    if (server->http != NULL) {
        server_passed(server->http, from, bytes, size);
        run_soon(server);
    }
}

static void on_lag_timer(uv_timer_t *timer)
{
    server_note_lag(container_of(timer, struct api_server, lag_timer)->http);
}

/* Hosts of the allowlist. */

static void on_lookup_timer(uv_timer_t *timer)
{
    struct api_server *server = container_of(timer, struct api_server, lookup_timer);

    (void)server_allow(server->http); /* It asks for the addresses of its hosts. */
}

static void start_lookups(struct api_server *server, const struct conf *conf)
{
    const struct node *list = conf->restapi.allowlist;
    const bool needed =
        (list != NULL && list->count > 0) || conf->restapi.allowlist_include_members;
    const int rc =
        needed ? uv_timer_start(
                     &server->lookup_timer, on_lookup_timer, LOOKUP_FIRST_MS, LOOKUP_EVERY_MS)
               : uv_timer_stop(&server->lookup_timer);

    ASSERT(rc == 0);
}

/* Opening and closing. */

static void init_timer(struct api_server *server, uv_loop_t *loop, uv_timer_t *timer)
{
    const int rc = uv_timer_init(loop, timer);

    ASSERT(rc == 0);
    server->handles_open++;
}

enum status api_server_open(
    uv_loop_t *loop, const struct api_ops *ops, void *owner, const struct conf *conf,
    struct api_server **out, struct err *err)
{
    struct api_server *server = calloc(1, sizeof *server);
    enum status status;
    int rc;

    ASSERT(server != NULL);
    server->ops = ops;
    server->owner = owner;
    status = server_open(ops, owner, conf, &server->http, err);
    if (status != STATUS_OK) {
        free(server);
        return status;
    }
    init_timer(server, loop, &server->deadline);
    init_timer(server, loop, &server->lookup_timer);
    init_timer(server, loop, &server->settle);
    init_timer(server, loop, &server->lag_timer);
    rc = uv_timer_start(&server->lag_timer, on_lag_timer, LAG_EVERY_MS, LAG_EVERY_MS);
    ASSERT(rc == 0);
    rc = uv_poll_init(loop, &server->poll, server_fd(server->http));
    ASSERT(rc == 0);
    server->handles_open++;
    if (server_has_waiting(server->http)) {
        uv_update_time(loop);
        server->settled_ms = uv_now(loop) + SETTLE_MS;
        rc = uv_timer_start(&server->settle, on_settle, 0, SETTLE_EVERY_MS);
        ASSERT(rc == 0);
    } else {
        start_polling(server);
    }
    start_lookups(server, conf);
    arm(server);
    *out = server;
    return STATUS_OK;
}

void api_server_set_conf(struct api_server *server, const struct conf *conf)
{
    server_set_conf(server->http, conf);
    start_lookups(server, conf);
}

uint16_t api_server_port(const struct api_server *server)
{
    return server_port(server->http);
}

static void finish_if_last(struct api_server *server)
{
    if (server->http == NULL && server->handles_open == 0) {
        void (*closed)(void *owner) = server->closed;
        void *owner = server->owner;

        free(server);
        if (closed != NULL) {
            closed(owner);
        }
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct api_server *server = handle->data;

    server->handles_open--;
    finish_if_last(server);
}

static void close_handle(struct api_server *server, uv_handle_t *handle)
{
    handle->data = server;
    uv_close(handle, on_handle_closed);
}

void api_server_close(struct api_server *server, void (*closed)(void *owner))
{
    struct server *http = server->http;

    ASSERT(http != NULL);
    server->closed = closed;
    server->http = NULL;
    close_handle(server, (uv_handle_t *)&server->poll);
    close_handle(server, (uv_handle_t *)&server->deadline);
    close_handle(server, (uv_handle_t *)&server->lookup_timer);
    close_handle(server, (uv_handle_t *)&server->settle);
    close_handle(server, (uv_handle_t *)&server->lag_timer);
    server_close(http);
}
