/*
 * api/http/http.h - parses a request of HTTP/1.0 or 1.1, and prints the head of an answer.
 *
 * Pure. A request that two programs could understand differently is refused, because a proxy in
 * front of us must see the same requests as we do. A body needs a Content-Length.
 */
#ifndef PGBATON_API_HTTP_H
#define PGBATON_API_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/text.h"

/* The headers that api/ reads. */
enum http_header {
    HTTP_AUTHORIZATION,
    HTTP_CONNECTION,
    HTTP_CONTENT_LENGTH,
    HTTP_EXPECT,
    HTTP_FORWARDED, /* Any header that only a proxy writes. */
    HTTP_HOST,
    HTTP_IF_MATCH,
    HTTP_MEANT_CLUSTER,
    HTTP_MEANT_MEMBER,
    HTTP_ORIGIN,
    HTTP_SEC_FETCH_SITE,
    HTTP_SUDO_USER,
    HTTP_TRANSFER_ENCODING,
    HTTP_HEADERS,
};

/* All texts are in the bytes that were parsed. */
struct http_request {
    const char *method;
    const char *path; /* Decoded. */
    char *query;      /* What follows the first '?', as sent; http_argument() takes it apart. */
    const char *headers[HTTP_HEADERS]; /* NULL: there is none. */
    bool keep_alive;                   /* The caller wants to send more requests. */
    bool wants_close;                  /* A header says so, and it wins over all others. */
    bool is_old;                       /* HTTP/1.0 */
    bool is_head;                      /* The answer has no body. */
    bool has_body;                     /* The caller gave the length of a body, even if it is 0. */
    uint64_t body_bytes;
};

/* The length of the empty lines that a caller may send before a request. */
size_t http_blank_size(const char *bytes, size_t size);

/* Returns the length of the head at the beginning of `bytes`, with its empty line, or 0 if it is
 * not complete. `from` is how many bytes an earlier call has already searched. */
size_t http_head_size(const char *bytes, size_t size, size_t from);

/* The code with which to refuse a head that has no end in all these bytes. */
uint32_t http_refuse_long_head(const char *bytes, size_t size);

/* Parses a head in place. Returns 0, or the code with which to refuse the request. */
MUST_CHECK uint32_t http_parse(char *head, size_t size, struct http_request *request);

/* Decodes the next argument and moves `query` behind it. False if there are no more. */
bool http_argument(char **query, const char **name, const char **value);

/* Decodes the user name and the password of an Authorization header into `text`. False if the
 * header is not a valid one of the kind "Basic", or does not fit. */
bool http_login(
    const char *authorization, char *text, size_t size, const char **username,
    const char **password);

/* Prints the status line, the length, and whether the connection is closed after the answer. */
void http_print_head(struct text *out, uint32_t code, size_t body_bytes, bool keep_alive);

#endif
