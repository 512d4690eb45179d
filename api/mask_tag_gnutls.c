#include "api/mask_tag.h"

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/sample_passwords.h"

/* Somebody who knows a masked value could try passwords on its tag. That must be as hopeless as on
 * a recorded handshake of Raft. */
#define KEY_ROUNDS     100000
#define PASSWORD_LEAST 16

void mask_key_derive(struct mask_key *key, const struct conf *conf)
{
    const char *password = conf->raft.password;
    unsigned char salt[] = "masks of the configuration";
    gnutls_datum_t input;
    int rc;

    *key = (struct mask_key){.is_secret = false};
    if (password == NULL || strlen(password) < PASSWORD_LEAST || sample_passwords_have(password)) {
        return;
    }
    /* The library's type has no const, though it only reads. */
    input = (gnutls_datum_t){(unsigned char *)strdup(password), (unsigned int)strlen(password)};
    ASSERT(input.data != NULL);
    rc = gnutls_pbkdf2(
        GNUTLS_MAC_SHA256, &input, &(gnutls_datum_t){salt, sizeof salt - 1}, KEY_ROUNDS, key->bytes,
        sizeof key->bytes);
    gnutls_memset(input.data, 0, input.size);
    free(input.data);
    key->is_secret = rc == 0;
    if (rc != 0) {
        log_warning("could not derive a key for masks from raft.password: %s", gnutls_strerror(rc));
    }
}

static uint32_t make_tag(const void *owner, const char *place, const char *value, uint32_t number)
{
    const struct mask_key *key = owner;
    char occurrence[64];
    const char *subject = key->is_secret ? value : occurrence;
    gnutls_hmac_hd_t hmac;
    uint8_t sum[32];
    int rc = gnutls_hmac_init(&hmac, GNUTLS_MAC_SHA256, key->bytes, sizeof key->bytes);

    ASSERT(rc == 0); /* Only a lack of memory makes these fail. */
    text_print(
        occurrence, sizeof occurrence, "%" PRIu64 " %" PRIu64 " %" PRIu32, key->cluster_id,
        key->config_version, number);
    rc = gnutls_hmac(hmac, place, strlen(place) + 1);
    rc = rc != 0 ? rc : gnutls_hmac(hmac, subject, strlen(subject));
    ASSERT(rc == 0);
    gnutls_hmac_deinit(hmac, sum);
    return (uint32_t)sum[0] << 24 | (uint32_t)sum[1] << 16 | (uint32_t)sum[2] << 8 | sum[3];
}

struct secrets_tagger mask_key_tagger(const struct mask_key *key)
{
    return (struct secrets_tagger){make_tag, key};
}
