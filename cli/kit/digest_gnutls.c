#include "cli/kit/digest_gnutls.h"

#include <gnutls/crypto.h>

#define SHA256_BYTES 32

bool digest_add_sha256(const struct text *text, struct text *out)
{
    unsigned char digest[SHA256_BYTES];

    if (gnutls_hash_fast(GNUTLS_DIG_SHA256, text->data, text->length, digest) != 0) {
        return false;
    }
    for (size_t i = 0; i < sizeof digest; i++) {
        text_addf(out, "%02x", digest[i]);
    }
    return true;
}
