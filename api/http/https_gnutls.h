/*
 * api/http/https_gnutls.h - TLS below HTTP: our certificate, and sessions with callers.
 *
 * Nothing blocks. A function that would have to wait for the socket returns HTTPS_AGAIN. Call it
 * again when the socket is ready.
 *
 * Callers may resume their sessions with tickets, which are valid only at the `struct https` that
 * has issued them. The certificate of a caller is verified again in each resumed session.
 */
#ifndef PGBATON_API_HTTPS_GNUTLS_H
#define PGBATON_API_HTTPS_GNUTLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "conf/conf.h"

struct https; /* Certificate, key, authorities, ciphers. */
struct https_session;

/* Reads the files of `restapi`, or else tls.node_file. NOT_FOUND if one is missing, INVALID if one
 * cannot be used. It also reads ctl.certfile, if it may. */
MUST_CHECK enum status https_open(const struct conf *conf, struct https **https, struct err *err);
void https_close(struct https *https); /* Its sessions go on until their end; NULL is fine. */

/* Begins a session on a connected socket, which still belongs to the caller. NULL: there is no
 * memory. */
struct https_session *https_session_open(struct https *https, int fd);
void https_session_close(struct https_session *session); /* NULL is fine. */

#define HTTPS_AGAIN  (-1) /* Wait for the socket. */
#define HTTPS_FAILED (-2)

/* 0: done. */
int https_handshake(struct https_session *session);

/* These return how many bytes they took, 0 at the end of the stream, or one of the values above. If
 * you have to send again, send the same bytes. */
int64_t https_receive(struct https_session *session, void *bytes, size_t size);
int64_t https_send(struct https_session *session, const void *bytes, size_t size);

/* Tells the other end that nothing more comes. It does not wait. */
void https_end(struct https_session *session);

/* What the caller has shown. A certificate that names no purposes is good for all. */
enum https_certificate {
    HTTPS_CERTIFICATE_NONE,   /* Nothing that one of our authorities has signed. */
    HTTPS_CERTIFICATE_CLIENT, /* One for clients, or the very one of our ctl.certfile. */
    HTTPS_CERTIFICATE_SERVER,
    HTTPS_CERTIFICATE_OTHER,
};
enum https_certificate https_certificate(struct https_session *session);

/* True if the caller's certificate names this host, and not only by a wildcard. */
bool https_names_host(const struct https_session *session, const char *host);

/* True if the certificate in this file is neither for clients nor for a server at `host`, which may
 * be "". False also if the file has no certificate that can be read. */
bool https_file_is_misused(const char *path, const char *host);

#endif
