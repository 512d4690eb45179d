/*
 * base/url.h - how a name travels in a URL or in a header. Pure.
 */
#ifndef PGBATON_BASE_URL_H
#define PGBATON_BASE_URL_H

#include "base/text.h"

/* The headers in which a request says for which cluster and for which member it is meant. Their
 * values are escaped by url_add_escaped(). */
#define URL_HEADER_CLUSTER "Pgbaton-Cluster"
#define URL_HEADER_MEMBER  "Pgbaton-Member"

/* The user who ran the command through sudo, for the events. It is not escaped. */
#define URL_HEADER_SUDO "Pgbaton-Sudo-User"
#define URL_USER_MAX    32

/* True for a name that this header may carry: at most URL_USER_MAX letters, digits or . _ - @ \ $.
 * False for NULL. */
bool url_is_user(const char *name);

/* Adds `name`, with "%xx" in the place of each byte that is no ASCII letter, digit, - or _. */
void url_add_escaped(struct text *text, const char *name);

#endif
