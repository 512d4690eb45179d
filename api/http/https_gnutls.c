#include "api/http/https_gnutls.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/handshake_gnutls.h"
#include "base/time.h"

#define DEFAULT_CIPHERS "NORMAL"
#define NO_OLD_VERSIONS ":-VERS-TLS1.0:-VERS-TLS1.1"
#define WARNINGS_MAX    4
#define PURPOSE_SIZE    128

/* The key of the tickets could decrypt recorded sessions of TLS 1.2, so it does not live long. */
#define TICKET_KEY_MS 3600000

struct https {
    uint32_t users; /* Whoever opened it, and its sessions: GnuTLS does not copy credentials. */
    gnutls_certificate_credentials_t credentials;
    gnutls_priority_t ciphers;
    gnutls_certificate_request_t request; /* Whether callers are asked for a certificate. */
    gnutls_x509_crt_t own_client;         /* That of ctl.certfile, or NULL. */
    gnutls_datum_t ticket_key;            /* Only in memory. A reload voids all tickets. */
    uint64_t ticket_key_ms;               /* When it was made. */
};

struct https_session {
    gnutls_session_t tls;
    struct https *https;
    bool is_judged;
    enum https_certificate certificate;
};

/* Certificates. */

static enum status check_file(const char *key, const char *path, int rc, struct err *err)
{
    if (rc >= 0) {
        return STATUS_OK;
    }
    if (rc == GNUTLS_E_FILE_ERROR && file_check_readable(path, err) != STATUS_OK) {
        err_add_context(err, "%s", key);
        return STATUS_NOT_FOUND;
    }
    return ERR(err, INVALID, "%s: could not use \"%s\": %s", key, path, gnutls_strerror(rc));
}

static enum status load(
    const struct https *https, const struct conf_restapi *settings, struct err *err)
{
    const char *key = settings->keyfile == NULL ? settings->certfile : settings->keyfile;
    const int rc = gnutls_certificate_set_x509_key_file2(
        https->credentials, settings->certfile, key, GNUTLS_X509_FMT_PEM,
        settings->keyfile_password, 0);
    const bool has_certificate = file_check_readable(settings->certfile, err) == STATUS_OK;
    enum status status = check_file(
        has_certificate ? "restapi.keyfile" : "restapi.certfile",
        has_certificate ? key : settings->certfile, rc, err);

    if (status == STATUS_OK && settings->cafile != NULL) {
        status = check_file(
            "restapi.cafile", settings->cafile,
            gnutls_certificate_set_x509_trust_file(
                https->credentials, settings->cafile, GNUTLS_X509_FMT_PEM),
            err);
    }
    return status;
}

/* From the cluster's own authority. */
static enum status load_issued(const struct https *https, const char *path, struct err *err)
{
    const int rc =
        gnutls_certificate_set_x509_key_file(https->credentials, path, path, GNUTLS_X509_FMT_PEM);

    return check_file("tls.authority_secret", path, rc, err);
}

/* NULL if the bytes are no certificate. */
static gnutls_x509_crt_t import(const gnutls_datum_t *bytes, gnutls_x509_crt_fmt_t format)
{
    gnutls_x509_crt_t certificate = NULL;

    if (gnutls_x509_crt_init(&certificate) != 0) {
        return NULL;
    }
    if (gnutls_x509_crt_import(certificate, bytes, format) != 0) {
        gnutls_x509_crt_deinit(certificate);
        return NULL;
    }
    return certificate;
}

/* The first certificate of the file, or NULL. The command line complains of a file that it cannot
 * use, and the daemon need not have the right to read it. */
static gnutls_x509_crt_t import_file(const char *path)
{
    gnutls_x509_crt_t certificate = NULL;
    gnutls_datum_t pem;

    if (path != NULL && gnutls_load_file(path, &pem) == 0) {
        certificate = import(&pem, GNUTLS_X509_FMT_PEM);
        gnutls_free(pem.data);
    }
    return certificate;
}

static bool names_host(gnutls_x509_crt_t certificate, const char *host)
{
    return host[0] != '\0' && gnutls_x509_crt_check_hostname2(
                                  certificate, host, GNUTLS_VERIFY_DO_NOT_ALLOW_WILDCARDS) != 0;
}

bool https_file_is_misused(const char *path, const char *host)
{
    gnutls_x509_crt_t certificate = import_file(path);
    bool is_misused;

    if (certificate == NULL) {
        return false;
    }
    is_misused =
        gnutls_x509_crt_check_key_purpose(certificate, GNUTLS_KP_TLS_WWW_CLIENT, 0) == 0 &&
        (gnutls_x509_crt_check_key_purpose(certificate, GNUTLS_KP_TLS_WWW_SERVER, 0) == 0 ||
         !names_host(certificate, host));
    gnutls_x509_crt_deinit(certificate);
    return is_misused;
}

/* TLS before 1.2 is spoken only if the settings add versions by name. */
static int choose_ciphers(struct https *https, const char *ciphers)
{
    const size_t size = strlen(ciphers) + sizeof NO_OLD_VERSIONS;
    char *all = malloc(size);
    int rc;

    ASSERT(all != NULL);
    (void)snprintf(
        all, size, "%s%s", ciphers, strstr(ciphers, "+VERS-") != NULL ? "" : NO_OLD_VERSIONS);
    rc = gnutls_priority_init(&https->ciphers, all, NULL);
    free(all);
    return rc;
}

enum status https_open(const struct conf *conf, struct https **out, struct err *err)
{
    const struct conf_restapi *settings = &conf->restapi;
    const char *ciphers = settings->ciphers == NULL ? DEFAULT_CIPHERS : settings->ciphers;
    struct https *https = calloc(1, sizeof *https);
    enum status status;
    int rc;

    ASSERT(https != NULL);
    https->users = 1;
    if (settings->verify_client == CONF_VERIFY_REQUIRED) {
        https->request = GNUTLS_CERT_REQUIRE;
    } else {
        https->request = settings->cafile == NULL || settings->certfile == NULL
                             ? GNUTLS_CERT_IGNORE
                             : GNUTLS_CERT_REQUEST;
    }
    rc = gnutls_certificate_allocate_credentials(&https->credentials);
    ASSERT(rc == 0);
    status = settings->certfile != NULL ? load(https, settings, err)
                                        : load_issued(https, conf->tls.node_file, err);
    if (status == STATUS_OK && choose_ciphers(https, ciphers) != 0) {
        https->ciphers = NULL;
        status =
            ERR(err, INVALID, "restapi.ciphers: \"%s\" is not a GnuTLS priority string", ciphers);
    }
    if (status != STATUS_OK) {
        https_close(https);
        return status;
    }
    https->own_client = import_file(conf->ctl.certfile);
    *out = https;
    return STATUS_OK;
}

static void forget_ticket_key(struct https *https)
{
    if (https->ticket_key.data != NULL) {
        gnutls_memset(https->ticket_key.data, 0, https->ticket_key.size);
        gnutls_free(https->ticket_key.data);
        https->ticket_key.data = NULL;
    }
}

void https_close(struct https *https)
{
    if (https == NULL || --https->users > 0) {
        return;
    }
    gnutls_certificate_free_credentials(https->credentials);
    if (https->ciphers != NULL) {
        gnutls_priority_deinit(https->ciphers);
    }
    if (https->own_client != NULL) {
        gnutls_x509_crt_deinit(https->own_client);
    }
    forget_ticket_key(https);
    free(https);
}

/* The certificates of callers. */

/* What speaks against the caller's certificate, or 0. With "" any purpose will do. */
static unsigned find_flaws(const struct https_session *session, const char *purpose)
{
    char name[PURPOSE_SIZE];
    gnutls_typed_vdata_st wanted = {
        .type = GNUTLS_DT_KEY_PURPOSE_OID, .data = (unsigned char *)name};
    unsigned flaws = 0;

    (void)snprintf(name, sizeof name, "%s", purpose);
    if (gnutls_certificate_type_get(session->tls) != GNUTLS_CRT_X509 ||
        gnutls_certificate_verify_peers(session->tls, &wanted, name[0] != '\0', &flaws) != 0) {
        return GNUTLS_CERT_INVALID;
    }
    return flaws;
}

static const gnutls_datum_t *shown_by_caller(const struct https_session *session)
{
    unsigned count = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session->tls, &count);

    return count == 0 ? NULL : chain;
}

static enum https_certificate judge(const struct https_session *session)
{
    const unsigned flaws = find_flaws(session, GNUTLS_KP_TLS_WWW_CLIENT);
    gnutls_x509_crt_t own = session->https->own_client;

    if (flaws == 0) {
        return HTTPS_CERTIFICATE_CLIENT;
    }
    if ((flaws & GNUTLS_CERT_PURPOSE_MISMATCH) == 0 || find_flaws(session, "") != 0) {
        return HTTPS_CERTIFICATE_NONE;
    }
    if (own != NULL && gnutls_x509_crt_equals2(own, shown_by_caller(session)) != 0) {
        return HTTPS_CERTIFICATE_CLIENT;
    }
    return find_flaws(session, GNUTLS_KP_TLS_WWW_SERVER) == 0 ? HTTPS_CERTIFICATE_SERVER
                                                              : HTTPS_CERTIFICATE_OTHER;
}

enum https_certificate https_certificate(struct https_session *session)
{
    if (!session->is_judged) {
        session->certificate = judge(session);
        session->is_judged = true;
    }
    return session->certificate;
}

bool https_names_host(const struct https_session *session, const char *host)
{
    const gnutls_datum_t *shown = shown_by_caller(session);
    gnutls_x509_crt_t certificate = shown == NULL ? NULL : import(shown, GNUTLS_X509_FMT_DER);
    bool names = false;

    if (certificate != NULL) {
        names = names_host(certificate, host);
        gnutls_x509_crt_deinit(certificate);
    }
    return names;
}

/* A wrong purpose does not end the handshake, because only an answer can say what is wrong. */
static int require_certificate(gnutls_session_t tls)
{
    return https_certificate(gnutls_session_get_ptr(tls)) == HTTPS_CERTIFICATE_NONE
               ? GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR
               : 0;
}

/* Sessions. */

/* A load balancer connects for each health check. With a ticket it resumes its last session, which
 * saves the signature: milliseconds of the loop with a large RSA key. The session copies the key.
 */
static bool offer_tickets(struct https *https, gnutls_session_t tls)
{
    const uint64_t now_ms = clock_boot_ms();

    if (https->ticket_key.data == NULL ||
        time_since(now_ms, https->ticket_key_ms) >= TICKET_KEY_MS) {
        forget_ticket_key(https);
        https->ticket_key_ms = now_ms;
        if (gnutls_session_ticket_key_generate(&https->ticket_key) != 0) {
            return false;
        }
    }
    return gnutls_session_ticket_enable_server(tls, &https->ticket_key) == 0;
}

struct https_session *https_session_open(struct https *https, int fd)
{
    struct https_session *session = calloc(1, sizeof *session);

    ASSERT(session != NULL);
    if (gnutls_init(&session->tls, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) != 0) {
        free(session);
        return NULL;
    }
    session->https = https;
    https->users++;
    if (gnutls_priority_set(session->tls, https->ciphers) != 0 ||
        gnutls_credentials_set(session->tls, GNUTLS_CRD_CERTIFICATE, https->credentials) != 0 ||
        !offer_tickets(https, session->tls)) {
        https_session_close(session);
        return NULL;
    }
    gnutls_certificate_server_set_request(session->tls, https->request);
    handshake_limit(session->tls);
    if (https->request == GNUTLS_CERT_REQUIRE) {
        gnutls_session_set_ptr(session->tls, session);
        gnutls_session_set_verify_function(session->tls, require_certificate);
    }
    gnutls_transport_set_int(session->tls, fd);
    return session;
}

void https_session_close(struct https_session *session)
{
    if (session != NULL) {
        gnutls_deinit(session->tls);
        https_close(session->https);
        free(session);
    }
}

static bool is_again(int64_t rc)
{
    return rc == GNUTLS_E_AGAIN || rc == GNUTLS_E_INTERRUPTED;
}

int https_handshake(struct https_session *session)
{
    int rc = 0;

    /* A warning is no failure. A caller that sends nothing else would keep us here. */
    for (int i = 0; i < WARNINGS_MAX; i++) {
        rc = gnutls_handshake(session->tls);
        /* GnuTLS verifies nothing in a resumed session, whose certificate may have expired. */
        if (rc == 0 && session->https->request == GNUTLS_CERT_REQUIRE) {
            rc = require_certificate(session->tls);
        }
        if (rc == 0) {
            return 0;
        }
        if (is_again(rc) || gnutls_error_is_fatal(rc) != 0) {
            break;
        }
    }
    if (is_again(rc)) {
        return HTTPS_AGAIN;
    }
    (void)gnutls_alert_send_appropriate(session->tls, rc); /* It tells the caller why. */
    return HTTPS_FAILED;
}

static int64_t result_of(int64_t rc)
{
    if (rc >= 0) {
        return rc;
    }
    return is_again(rc) ? HTTPS_AGAIN : HTTPS_FAILED;
}

int64_t https_receive(struct https_session *session, void *bytes, size_t size)
{
    return result_of(gnutls_record_recv(session->tls, bytes, size));
}

int64_t https_send(struct https_session *session, const void *bytes, size_t size)
{
    return result_of(gnutls_record_send(session->tls, bytes, size));
}

void https_end(struct https_session *session)
{
    (void)gnutls_bye(session->tls, GNUTLS_SHUT_WR);
}
