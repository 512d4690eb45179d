/*
 * cli/client_curl.h - sends one HTTP request and receives one answer.
 *
 * An answer with any code is a success here. The caller decides what the code means. If something
 * failed before the request was sent, the status is STATUS_IO, and the caller may ask another node.
 * If something failed later, it is STATUS_TIMEOUT: the node may have carried out the request.
 * A request that may change something is sent at most once.
 */
#ifndef PGBATON_CLI_CLIENT_CURL_H
#define PGBATON_CLI_CLIENT_CURL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/answer.h"
#include "base/status.h"

#define CLIENT_ETAG_SIZE 128

/* Texts are borrowed for the life of the client. NULL or an empty text: not set. */
struct client_settings {
    const char *username;
    const char *password;
    const char *cacert; /* File with the trusted certificates. Not set: those of the system. */
    const char *certfile;
    const char *keyfile;
    const char *keyfile_password;
    bool insecure;   /* The server's certificate is not checked. */
    bool only_https; /* A URL with http:// is called by HTTPS, at the same port. */
    bool verbose;    /* Each request is told on standard error. */
};

struct client_request {
    const char *method;
    const char *url;
    const char *body;     /* JSON; NULL: none. */
    const char *if_match; /* An entity tag from an earlier answer; NULL or empty: none. */
    /* A node that has other names than these does nothing, and answers 421. NULL or empty: any. */
    const char *cluster;
    const char *member;
    bool with_login;     /* Without it a GET has the login only over HTTPS. */
    uint64_t timeout_ms; /* For the whole exchange. */
    /* It is called about once a second until the answer comes, and may send other requests. NULL:
     * nothing is. */
    void (*waiting)(void *owner);
    void *owner;
};

struct client_answer {
    long code;
    char etag[CLIENT_ETAG_SIZE]; /* Empty if there was none. */
    char meaning[32];            /* The value of ANSWER_HEADER, or empty. */
    char kept[ANSWER_KEPT_SIZE]; /* The same for ANSWER_KEPT_HEADER. */
    char *body;                  /* It ends with a NUL. It is NULL only after a failure. */
    size_t length;               /* bytes */
};

struct client;

MUST_CHECK enum status client_create(
    const struct client_settings *settings, struct client **client, struct err *err);
void client_destroy(struct client *client);

/* Always give the answer to client_answer_deinit(), even after a failure. */
MUST_CHECK enum status client_call(
    struct client *client, const struct client_request *request, struct client_answer *answer,
    struct err *err);

/* True if the last node that was reached demands TLS, or has a certificate that is not trusted. */
bool client_lacks_tls(const struct client *client);

void client_answer_deinit(struct client_answer *answer);

#endif
