/*
 * base/authority_gnutls.h - the cluster's own certificate authority, and what it issues to a node.
 *
 * The authority is nothing but its private key, which the settings hold as a secret: a key on the
 * curve P-256, in DER and then in base64. Its certificate follows from the key. So each node makes
 * the same authority, and issues its own certificate without asking another node.
 */
#ifndef PGBATON_BASE_AUTHORITY_GNUTLS_H
#define PGBATON_BASE_AUTHORITY_GNUTLS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/text.h"

#define AUTHORITY_SECRET_SIZE 512
#define AUTHORITY_PEM_SIZE    2048 /* For the certificates of two authorities. */

/* A node's certificate lasts this long, and is renewed when less than the second time is left. */
#define AUTHORITY_LIFE_DAYS    365
#define AUTHORITY_RENEWAL_DAYS 120

MUST_CHECK enum status authority_make_secret(char secret[AUTHORITY_SECRET_SIZE], struct err *err);

/* Adds the certificate of the authority in PEM. INVALID if the secret is no such key. No error of
 * this file quotes a secret. */
MUST_CHECK enum status authority_print(const char *secret, struct text *out, struct err *err);

/* Adds a new self-signed certificate that never expires, and its key, in PEM. Both fit into
 * AUTHORITY_PEM_SIZE. */
MUST_CHECK enum status authority_make_self_signed(struct text *out, struct err *err);

/* True if the text has a certificate and the key that belongs to it. */
bool authority_is_pair(const char *pem);

/* The files that a node should have. */
struct authority_wish {
    char secret[AUTHORITY_SECRET_SIZE];       /* This authority signs. */
    char other_secret[AUTHORITY_SECRET_SIZE]; /* This one is only trusted; "": none. */
    char authority_file[256];
    char node_file[256]; /* It has the key and the certificate, so that both change at once. */
    char subject[64];
    char names[16384]; /* Host names and addresses, each with a line feed after it. */
};

/*
 * Writes those of the two files that are not as they should be at this wall time. `change` says
 * why, or is NULL if nothing was written. It is set even after a failure, which leaves a file whole
 * and as it was. If root calls this, the files belong to the owner of their directory.
 *
 * A certificate is valid from 1970 on, and never ends before the one that it replaces. So no wrong
 * clock makes a node spoil a good certificate.
 */
MUST_CHECK enum status authority_keep(
    const struct authority_wish *wish, uint64_t now_wall_ms, const char **change, struct err *err);

#endif
