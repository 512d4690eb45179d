#include "api/http/https_gnutls.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/handshake_gnutls.h"

#define DEFAULT_CIPHERS "NORMAL"
#define NO_OLD_VERSIONS ":-VERS-TLS1.0:-VERS-TLS1.1"
#define WARNINGS_MAX    4

struct https {
    uint32_t users; /* Whoever opened it, and its sessions: GnuTLS does not copy credentials. */
    gnutls_certificate_credentials_t credentials;
    gnutls_priority_t ciphers;
    gnutls_certificate_request_t request; /* Whether callers are asked for a certificate. */
};

struct https_session {
    gnutls_session_t tls;
    struct https *https;
    /* A certificate that names its purposes must name that of a client. GnuTLS keeps pointers. */
    gnutls_typed_vdata_st purpose;
    unsigned char purpose_name[sizeof GNUTLS_KP_TLS_WWW_CLIENT];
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

enum status https_open(const struct conf_restapi *settings, struct https **out, struct err *err)
{
    const char *ciphers = settings->ciphers == NULL ? DEFAULT_CIPHERS : settings->ciphers;
    struct https *https = calloc(1, sizeof *https);
    enum status status;
    int rc;

    ASSERT(https != NULL);
    https->users = 1;
    if (settings->verify_client == CONF_VERIFY_REQUIRED) {
        https->request = GNUTLS_CERT_REQUIRE;
    } else {
        https->request = settings->cafile == NULL ? GNUTLS_CERT_IGNORE : GNUTLS_CERT_REQUEST;
    }
    rc = gnutls_certificate_allocate_credentials(&https->credentials);
    ASSERT(rc == 0);
    status = load(https, settings, err);
    if (status == STATUS_OK && choose_ciphers(https, ciphers) != 0) {
        https->ciphers = NULL;
        status =
            ERR(err, INVALID, "restapi.ciphers: \"%s\" is no priority string of GnuTLS", ciphers);
    }
    if (status != STATUS_OK) {
        https_close(https);
        return status;
    }
    *out = https;
    return STATUS_OK;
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
    free(https);
}

/* Sessions. */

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
    memcpy(session->purpose_name, GNUTLS_KP_TLS_WWW_CLIENT, sizeof session->purpose_name);
    session->purpose =
        (gnutls_typed_vdata_st){.type = GNUTLS_DT_KEY_PURPOSE_OID, .data = session->purpose_name};
    if (gnutls_priority_set(session->tls, https->ciphers) != 0 ||
        gnutls_credentials_set(session->tls, GNUTLS_CRD_CERTIFICATE, https->credentials) != 0) {
        https_session_close(session);
        return NULL;
    }
    gnutls_certificate_server_set_request(session->tls, https->request);
    handshake_limit(session->tls);
    if (https->request == GNUTLS_CERT_REQUIRE) {
        gnutls_session_set_verify_cert2(session->tls, &session->purpose, 1, 0);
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

bool https_has_certificate(const struct https_session *session)
{
    gnutls_typed_vdata_st purpose = session->purpose;
    unsigned status = 0;

    return gnutls_certificate_type_get(session->tls) == GNUTLS_CRT_X509 &&
           gnutls_certificate_verify_peers(session->tls, &purpose, 1, &status) == 0 && status == 0;
}
