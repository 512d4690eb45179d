/*
 * api/server_uv.h - the HTTP server on the daemon's loop: what the daemon opens and closes.
 */
#ifndef PGBATON_API_SERVER_UV_H
#define PGBATON_API_SERVER_UV_H

#include <uv.h>

#include "api/api.h"
#include "base/status.h"

struct api_server;

/*
 * `conf` is borrowed until the next api_server_set_conf() or the end; `ops` and `owner` until
 * the end. REFUSED if the address is in use, INVALID or NOT_FOUND for certificates that
 * cannot be used or read.
 */
MUST_CHECK enum status api_server_open(
    uv_loop_t *loop, const struct api_ops *ops, void *owner, const struct conf *conf,
    struct api_server **server, struct err *err);

/* Takes the settings that can change while the server runs. For another address or another
 * certificate, close the server and open it again. */
void api_server_set_conf(struct api_server *server, const struct conf *conf);

/* The reply to the request with this id. It may come from inside a function of api_ops. */
void api_reply(struct api_server *server, uint64_t id, uint32_t code, const char *text);
void api_reply_as(
    struct api_server *server, uint64_t id, uint32_t code, enum answer_code meaning,
    const char *text);

/* What another node has sent by api_ops.send(): a call for this node, or the answer to one. */
void api_passed(struct api_server *server, uint64_t from, const char *bytes, size_t size);

/* The port that is really used, for tests that ask for port 0. */
uint16_t api_server_port(const struct api_server *server);

/* Closes the sockets at once. The loop calls `closed` later, when the memory is free. */
void api_server_close(struct api_server *server, void (*closed)(void *owner));

#endif
