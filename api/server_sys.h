/*
 * api/server_sys.h - answers the requests of callers: health checks, views, changes.
 *
 * The owner polls server_fd() for reading and calls server_run() when it is ready, when
 * server_timeout_ms() has passed, and soon after server_reply(). All calls come from one thread.
 *
 * Health checks and views are answered from memory. All callers share one body of each view. It is
 * made anew when an important fact has changed, and otherwise at most every 50 ms.
 */
#ifndef PGBATON_API_SERVER_SYS_H
#define PGBATON_API_SERVER_SYS_H

#include "api/allow_sys.h"
#include "api/api.h"
#include "base/status.h"

#define SERVER_BODY_MAX    1048576u /* bytes; more is answered with 413. */
#define SERVER_PENDING_MAX 64       /* Answers that wait; one more is answered with 503. */

struct server;

/*
 * Listens as conf->restapi says. `conf` is borrowed until server_close() or the next
 * server_set_conf(); `ops` and `owner` until server_close().
 */
MUST_CHECK enum status server_open(
    const struct api_ops *ops, void *owner, const struct conf *conf, struct server **server,
    struct err *err);

/* Takes the settings that need no new sockets: login, allowlist, headers. */
void server_set_conf(struct server *server, const struct conf *conf);

/* True if callers may have waited since the last daemon ended. */
bool server_has_waiting(const struct server *server);

int server_fd(const struct server *server);
uint16_t server_port(const struct server *server); /* The first one, as opened. */

/* UINT64_MAX: only an event. */
uint64_t server_timeout_ms(const struct server *server);
void server_run(struct server *server);

/* The reply to the request with this id. It is dropped if no caller waits for it any more. */
void server_reply(
    struct server *server, uint64_t id, uint32_t code, enum answer_code meaning, const char *text);

/* A text that another node has sent with api_ops.send(). */
void server_passed(struct server *server, uint64_t from, const char *bytes, size_t size);

/* The current allowlist. Call it from time to time, so that the addresses of its hosts are fresh
 * when a caller comes. */
struct allow *server_allow(struct server *server);

/* api_note_lag() of api.h. */
void server_note_lag(struct server *server);

/* Callers that still wait get 503. */
void server_close(struct server *server);

#endif
