/*
 * cli/kit/digest_gnutls.h - the SHA-256 of a text.
 */
#ifndef PGBATON_CLI_KIT_DIGEST_GNUTLS_H
#define PGBATON_CLI_KIT_DIGEST_GNUTLS_H

#include "base/text.h"

/* Adds 64 hexadecimal digits to `out`. False if the library fails. */
MUST_CHECK bool digest_add_sha256(const struct text *text, struct text *out);

#endif
