#include "base/authority_gnutls.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/cache_file_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/name.h"
#include "base/number.h"

#define DAY_S       UINT64_C(86400)
#define FIRST_S     ((time_t)1)
#define NEVER_S     ((time_t)-1)
#define WRITTEN_S   UINT64_C(1767225600) /* 2026 begins. A clock before that is wrong. */
#define ID_BYTES    20
#define NAME_SIZE   256
#define PEM_BYTES   ((size_t)64 << 10)
#define KEY_OF_P256 GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1)

/* Of an authority or of a node. */
struct pair {
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t certificate;
};

static struct pair pair_new(void)
{
    struct pair pair;
    int rc = gnutls_x509_privkey_init(&pair.key);

    ASSERT(rc == 0);
    rc = gnutls_x509_crt_init(&pair.certificate);
    ASSERT(rc == 0);
    return pair;
}

static void pair_free(const struct pair *pair)
{
    gnutls_x509_privkey_deinit(pair->key);
    gnutls_x509_crt_deinit(pair->certificate);
}

static enum status result_of(int rc, const char *what, struct err *err)
{
    return rc >= 0 ? STATUS_OK : ERR(err, IO, "could not %s: %s", what, gnutls_strerror(rc));
}

/* --- Certificates --- */

/* The name of the key among others. */
static int find_id(gnutls_x509_privkey_t key, unsigned char id[ID_BYTES])
{
    size_t size = ID_BYTES;

    return gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA1, id, &size);
}

static bool is_for_key(gnutls_x509_crt_t certificate, gnutls_x509_privkey_t key)
{
    unsigned char wanted[ID_BYTES];
    unsigned char found[ID_BYTES];
    size_t size = sizeof found;

    return find_id(key, wanted) == 0 &&
           gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA1, found, &size) == 0 &&
           memcmp(wanted, found, sizeof found) == 0;
}

/* What each certificate has. Its key is a new one, and so the serial number can follow from it. */
static int describe(const struct pair *pair, const char *subject, time_t ends_s)
{
    gnutls_x509_crt_t made = pair->certificate;
    unsigned char id[ID_BYTES] = {0};
    int rc = find_id(pair->key, id);

    rc = rc < 0 ? rc : gnutls_x509_crt_set_version(made, 3);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_key(made, pair->key);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_subject_key_id(made, id, sizeof id);
    id[0] = 1; /* The number is positive, and does not begin with a zero. */
    rc = rc < 0 ? rc : gnutls_x509_crt_set_serial(made, id, 16);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_activation_time(made, FIRST_S);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_expiration_time(made, ends_s);
    return rc < 0 ? rc
                  : gnutls_x509_crt_set_dn_by_oid(
                        made, GNUTLS_OID_X520_COMMON_NAME, 0, subject, (unsigned)strlen(subject));
}

/* The signature has no random part, so an authority has the same bytes on all nodes. */
static int sign(gnutls_x509_crt_t certificate, const struct pair *authority)
{
    gnutls_privkey_t key = NULL;
    int rc = gnutls_privkey_init(&key);

    ASSERT(rc == 0);
    rc = gnutls_privkey_import_x509(key, authority->key, 0);
    rc = rc < 0 ? rc
                : gnutls_x509_crt_privkey_sign(
                      certificate, authority->certificate, key, GNUTLS_DIG_SHA256,
                      GNUTLS_PRIVKEY_FLAG_REPRODUCIBLE);
    gnutls_privkey_deinit(key);
    return rc;
}

static int add_certificate(gnutls_x509_crt_t certificate, struct text *out)
{
    gnutls_datum_t pem;
    const int rc = gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, &pem);

    if (rc == 0) {
        text_add_bytes(out, (const char *)pem.data, pem.size);
        gnutls_free(pem.data);
    }
    return rc;
}

static int add_with_key(const struct pair *pair, struct text *out)
{
    gnutls_datum_t key = {.data = NULL};
    int rc = add_certificate(pair->certificate, out);

    rc = rc < 0 ? rc
                : gnutls_x509_privkey_export2_pkcs8(
                      pair->key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, &key);
    if (rc >= 0) {
        text_add_bytes(out, (const char *)key.data, key.size);
        gnutls_free(key.data);
    }
    return rc;
}

/* Makes the key of a server, and its certificate without names or a signature. */
static int describe_server(const struct pair *pair, const char *subject, time_t ends_s)
{
    gnutls_x509_crt_t made = pair->certificate;
    int rc = gnutls_x509_privkey_generate(pair->key, GNUTLS_PK_ECDSA, KEY_OF_P256, 0);

    rc = rc < 0 ? rc : describe(pair, subject, ends_s);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_basic_constraints(made, 0, -1);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_key_usage(made, GNUTLS_KEY_DIGITAL_SIGNATURE);
    return rc < 0 ? rc : gnutls_x509_crt_set_key_purpose_oid(made, GNUTLS_KP_TLS_WWW_SERVER, 0);
}

static bool import_pair(const gnutls_datum_t *pem, const struct pair *pair)
{
    return pem->size > 0 &&
           gnutls_x509_crt_import(pair->certificate, pem, GNUTLS_X509_FMT_PEM) == 0 &&
           gnutls_x509_privkey_import(pair->key, pem, GNUTLS_X509_FMT_PEM) == 0 &&
           is_for_key(pair->certificate, pair->key);
}

/* --- Without an authority --- */

enum status authority_make_self_signed(struct text *out, struct err *err)
{
    const struct pair pair = pair_new();
    int rc = describe_server(&pair, PRODUCT_NAME " self-signed", NEVER_S);

    rc = rc < 0 ? rc : sign(pair.certificate, &pair);
    rc = rc < 0 ? rc : add_with_key(&pair, out);
    pair_free(&pair);
    return result_of(rc, "create a self-signed certificate", err);
}

bool authority_is_pair(const char *pem)
{
    char copy[AUTHORITY_PEM_SIZE];
    const gnutls_datum_t text = {.data = (unsigned char *)copy, .size = (unsigned)strlen(pem)};
    const struct pair pair = pair_new();
    const bool is_pair = text_copy(copy, sizeof copy, pem) && import_pair(&text, &pair);

    pair_free(&pair);
    return is_pair;
}

/* --- The authority --- */

enum status authority_make_secret(char secret[AUTHORITY_SECRET_SIZE], struct err *err)
{
    const struct pair pair = pair_new();
    gnutls_datum_t pem = {.data = NULL};
    struct text text;
    int rc = gnutls_x509_privkey_generate(pair.key, GNUTLS_PK_ECDSA, KEY_OF_P256, 0);

    rc = rc < 0 ? rc : gnutls_x509_privkey_export2(pair.key, GNUTLS_X509_FMT_PEM, &pem);
    text_init(&text, secret, AUTHORITY_SECRET_SIZE);
    /* It is what stands between the first and the last line. */
    for (const char *at = rc < 0 ? NULL : strchr((const char *)pem.data, '\n');
         at != NULL && at[1] != '-'; at = strchr(at + 1, '\n')) {
        text_add_bytes(&text, at + 1, strcspn(at + 1, "\n"));
    }
    gnutls_free(pem.data);
    pair_free(&pair);
    return result_of(rc, "create a CA key", err);
}

static bool read_secret(const char *secret, gnutls_x509_privkey_t key)
{
    char copy[AUTHORITY_SECRET_SIZE];
    const gnutls_datum_t base64 = {.data = (unsigned char *)copy, .size = (unsigned)strlen(secret)};
    gnutls_datum_t der = {.data = NULL};
    unsigned bits = 0;
    const bool is_key = text_copy(copy, sizeof copy, secret) &&
                        gnutls_base64_decode2(&base64, &der) == 0 &&
                        gnutls_x509_privkey_import(key, &der, GNUTLS_X509_FMT_DER) == 0 &&
                        gnutls_x509_privkey_get_pk_algorithm2(key, &bits) == GNUTLS_PK_ECDSA &&
                        bits == 256 && gnutls_x509_privkey_verify_params(key) == 0;

    gnutls_free(der.data);
    return is_key;
}

/* Clients keep this certificate for years, so its name must never change for a given key. */
static enum status open_authority(const char *secret, const struct pair *pair, struct err *err)
{
    unsigned char id[ID_BYTES] = {0};
    char subject[NAME_SIZE];
    int rc;

    if (!read_secret(secret, pair->key)) {
        return ERR(
            err, INVALID,
            "is not a valid CA key; copy the whole line from another node, or, for a new CA, use "
            "the output of `" CTL_NAME " tls new-secret`");
    }
    rc = find_id(pair->key, id);
    (void)snprintf(
        subject, sizeof subject, PRODUCT_NAME " authority %02x%02x%02x%02x", id[0], id[1], id[2],
        id[3]);
    rc = rc < 0 ? rc : describe(pair, subject, NEVER_S);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_basic_constraints(pair->certificate, 1, 0);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_key_usage(pair->certificate, GNUTLS_KEY_KEY_CERT_SIGN);
    rc = rc < 0 ? rc : sign(pair->certificate, pair);
    return result_of(rc, "create the CA certificate", err);
}

enum status authority_print(const char *secret, struct text *out, struct err *err)
{
    const struct pair pair = pair_new();
    enum status status = open_authority(secret, &pair, err);

    if (status == STATUS_OK) {
        status = result_of(add_certificate(pair.certificate, out), "print a certificate", err);
    }
    pair_free(&pair);
    return status;
}

/* The caller frees the data. A file that cannot be read is as good as an empty one. */
static gnutls_datum_t read_file(const char *path)
{
    char *text = NULL;
    size_t length = 0;
    struct err unreadable;

    if (file_read_alloc(path, PEM_BYTES, &text, &length, &unreadable) != STATUS_OK) {
        length = 0;
    }
    return (gnutls_datum_t){.data = (unsigned char *)text, .size = (unsigned)length};
}

static enum status keep_authorities(
    const struct authority_wish *wish, const char **change, struct err *err)
{
    const gnutls_datum_t found = read_file(wish->authority_file);
    char pem[AUTHORITY_PEM_SIZE];
    struct text text;
    enum status status;

    text_init(&text, pem, sizeof pem);
    status = authority_print(wish->secret, &text, err);
    if (status == STATUS_OK && wish->other_secret[0] != '\0') {
        status = authority_print(wish->other_secret, &text, err);
    }
    ASSERT(!text_overflowed(&text));
    if (status == STATUS_OK && (found.size == 0 || !text_equal((const char *)found.data, pem))) {
        status = cache_file_replace(wish->authority_file, pem, 0644, err);
        *change = status == STATUS_OK ? "the certificate authorities changed" : *change;
    }
    free(found.data);
    return status;
}

/* --- The certificate of a node --- */

/* Copies the next line of `names`, and moves behind it. False at the end. */
static bool take_name(const char **names, char name[NAME_SIZE])
{
    const size_t length = strcspn(*names, "\n");

    ASSERT(length < NAME_SIZE);
    memcpy(name, *names, length);
    name[length] = '\0';
    *names += length + ((*names)[length] == '\n');
    return length > 0;
}

static bool has_name(gnutls_x509_crt_t certificate, const char *name)
{
    char found[NAME_SIZE];
    int kind = 0;

    for (unsigned i = 0; kind >= 0; i++) {
        size_t size = sizeof found;

        kind = gnutls_x509_crt_get_subject_alt_name(certificate, i, found, &size, NULL);
        if (kind == GNUTLS_SAN_DNSNAME && text_equal_nocase(found, name)) {
            return true;
        }
    }
    return false;
}

/* An address also stands among the host names, because libpq looks only there before version 15. */
static int add_name(gnutls_x509_crt_t certificate, const char *name)
{
    struct ip ip;
    int rc = 0;

    if (has_name(certificate, name)) {
        return 0;
    }
    if (ip_parse(name, &ip)) {
        const unsigned skipped = ip_is_v4(&ip) ? IP_V4_OFFSET : 0;

        rc = gnutls_x509_crt_set_subject_alt_name(
            certificate, GNUTLS_SAN_IPADDRESS, &ip.bytes[skipped],
            (unsigned)sizeof ip.bytes - skipped, GNUTLS_FSAN_APPEND);
    }
    return rc < 0 ? rc
                  : gnutls_x509_crt_set_subject_alt_name(
                        certificate, GNUTLS_SAN_DNSNAME, name, (unsigned)strlen(name),
                        GNUTLS_FSAN_APPEND);
}

static int issue(
    const struct authority_wish *wish, const struct pair *authority, uint64_t ends_s,
    struct text *out)
{
    const struct pair node = pair_new();
    gnutls_x509_crt_t made = node.certificate;
    unsigned char id[ID_BYTES] = {0};
    char name[NAME_SIZE];
    int rc = describe_server(&node, wish->subject, (time_t)ends_s);

    rc = rc < 0 ? rc : find_id(authority->key, id);
    rc = rc < 0 ? rc : gnutls_x509_crt_set_authority_key_id(made, id, sizeof id);
    for (const char *names = wish->names; rc >= 0 && take_name(&names, name);) {
        rc = add_name(made, name);
    }
    rc = rc < 0 ? rc : sign(made, authority);
    rc = rc < 0 ? rc : add_with_key(&node, out);
    pair_free(&node);
    return rc;
}

/* GnuTLS verifies only with an authority that it has parsed, and not with one that it has built. */
static bool is_signed_by(gnutls_x509_crt_t certificate, const struct pair *authority)
{
    const unsigned flags =
        GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS;
    const struct pair parsed = pair_new();
    gnutls_datum_t der = {.data = NULL};
    unsigned flaws = 0;
    int rc = gnutls_x509_crt_export2(authority->certificate, GNUTLS_X509_FMT_DER, &der);

    rc = rc < 0 ? rc : gnutls_x509_crt_import(parsed.certificate, &der, GNUTLS_X509_FMT_DER);
    rc = rc < 0 ? rc : gnutls_x509_crt_verify(certificate, &parsed.certificate, 1, flags, &flaws);
    gnutls_free(der.data);
    pair_free(&parsed);
    return rc == 0 && flaws == 0;
}

/* Why the node needs a new certificate, or NULL. `ends_s` is the end of the present one. Names
 * beyond the wish are no reason: an address is missing from it while its host name is not found. */
static const char *find_flaw(
    const struct authority_wish *wish, const struct pair *authority, const struct pair *node,
    uint64_t now_s, uint64_t *ends_s)
{
    const gnutls_datum_t pem = read_file(wish->node_file);
    const bool is_whole = import_pair(&pem, node);
    const time_t found_s = is_whole ? gnutls_x509_crt_get_expiration_time(node->certificate) : 0;
    char name[NAME_SIZE];

    free(pem.data);
    *ends_s = found_s < 0 ? 0 : (uint64_t)found_s;
    if (!is_whole) {
        return "this node had no usable certificate";
    }
    if (!is_signed_by(node->certificate, authority)) {
        return "the certificate was signed by a different CA";
    }
    for (const char *names = wish->names; take_name(&names, name);) {
        if (!has_name(node->certificate, name)) {
            return "the certificate was missing a name or an address";
        }
    }
    return *ends_s < now_s + (AUTHORITY_RENEWAL_DAYS * DAY_S)
               ? "the certificate was due for renewal"
               : NULL;
}

/* A machine without a battery may boot in 1970. The others must accept its certificate even so. */
static uint64_t end_of_new(uint64_t now_s)
{
    const uint64_t life_s = AUTHORITY_LIFE_DAYS * DAY_S;

    return now_s < WRITTEN_S ? WRITTEN_S + (20 * life_s) : now_s + life_s;
}

static enum status renew(
    const struct authority_wish *wish, const struct pair *authority, uint64_t ends_s,
    struct err *err)
{
    char *pem = malloc(PEM_BYTES);
    struct text text;
    enum status status;

    ASSERT(pem != NULL);
    text_init(&text, pem, PEM_BYTES);
    status = result_of(issue(wish, authority, ends_s, &text), "issue a certificate", err);
    if (status == STATUS_OK) {
        status = text_overflowed(&text)
                     ? ERR(err, FULL, "the certificate would be too large; specify fewer names")
                     : cache_file_replace(wish->node_file, pem, 0600, err);
    }
    free(pem);
    return status;
}

enum status authority_keep(
    const struct authority_wish *wish, uint64_t now_wall_ms, const char **change, struct err *err)
{
    const uint64_t now_s = now_wall_ms / 1000;
    const struct pair authority = pair_new();
    const struct pair node = pair_new();
    enum status status = open_authority(wish->secret, &authority, err);
    const char *flaw = NULL;
    uint64_t ends_s = 0;

    *change = NULL;
    if (status == STATUS_OK) {
        status = keep_authorities(wish, change, err);
    }
    if (status == STATUS_OK) {
        flaw = find_flaw(wish, &authority, &node, now_s, &ends_s);
    }
    if (flaw != NULL) {
        status = renew(wish, &authority, u64_max(ends_s, end_of_new(now_s)), err);
        *change = status == STATUS_OK ? flaw : *change;
    }
    pair_free(&node);
    pair_free(&authority);
    return status;
}
