#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "api/http/https_gnutls.h"
#include "base/file_sys.h"
#include "tests/lib/test.h"

#define TURNS_MAX 20
#define VALID_S   600

static const char *const versions[] = {
    "NORMAL:-VERS-ALL:+VERS-TLS1.2", "NORMAL:-VERS-ALL:+VERS-TLS1.3"};

/* One certificate is the authority, that of the server and that of the caller. */
static char dir[TEST_PATH_SIZE];
static char certificate_path[TEST_PATH_SIZE];
static char key_path[TEST_PATH_SIZE];
static struct conf conf;
static time_t ahead_s;

struct caller {
    const char *version;
    bool has_certificate;
    gnutls_datum_t ticket; /* Of its last call that was accepted. */
    bool was_resumed;
    enum https_certificate judged;
};

static time_t shifted_time(time_t *out)
{
    const time_t now = time(NULL) + ahead_s;

    if (out != NULL) {
        *out = now;
    }
    return now;
}

static void check(int rc)
{
    if (rc < 0) {
        fail_msg("%s", gnutls_strerror(rc));
    }
}

static void write_pem(char path[TEST_PATH_SIZE], const char *name, gnutls_datum_t *pem)
{
    struct err err;

    test_path(path, dir, name);
    test_ok(file_replace(path, pem->data, pem->size, 0600, &err), &err);
    gnutls_free(pem->data);
}

static void set_up(void)
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t certificate;
    gnutls_datum_t pem;

    ahead_s = 0;
    gnutls_global_set_time_function(shifted_time);
    test_dir_make(dir);
    check(gnutls_x509_privkey_init(&key));
    check(gnutls_x509_privkey_generate(
        key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0));
    check(gnutls_x509_crt_init(&certificate));
    check(gnutls_x509_crt_set_version(certificate, 3));
    check(gnutls_x509_crt_set_serial(certificate, "\1", 1));
    check(gnutls_x509_crt_set_activation_time(certificate, time(NULL) - VALID_S));
    check(gnutls_x509_crt_set_expiration_time(certificate, time(NULL) + VALID_S));
    check(gnutls_x509_crt_set_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0, "n1", 2));
    check(gnutls_x509_crt_set_key(certificate, key));
    check(gnutls_x509_crt_set_ca_status(certificate, 1));
    check(gnutls_x509_crt_sign2(certificate, certificate, key, GNUTLS_DIG_SHA256, 0));
    check(gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, &pem));
    write_pem(certificate_path, "n1.crt", &pem);
    check(gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &pem));
    write_pem(key_path, "n1.key", &pem);
    gnutls_x509_crt_deinit(certificate);
    gnutls_x509_privkey_deinit(key);
    conf = (struct conf){
        .restapi = {.certfile = certificate_path, .keyfile = key_path, .cafile = certificate_path}
    };
}

static void tear_down(void)
{
    test_dir_remove(dir);
}

AROUND_EACH_TEST(set_up, tear_down);

static struct https *open_https(void)
{
    struct https *https;
    struct err err;

    test_ok(https_open(&conf, &https, &err), &err);
    return https;
}

/* True if the server has accepted the caller. */
static bool shake_hands(struct https_session *server, gnutls_session_t client)
{
    int client_rc = GNUTLS_E_AGAIN;
    int server_rc = HTTPS_AGAIN;

    for (int i = 0; i < TURNS_MAX; i++) {
        client_rc = client_rc == GNUTLS_E_AGAIN ? gnutls_handshake(client) : client_rc;
        server_rc = server_rc == HTTPS_AGAIN ? https_handshake(server) : server_rc;
    }
    assert_int_not_equal(server_rc, HTTPS_AGAIN);
    return server_rc == 0;
}

/* In TLS 1.3 the ticket comes with the first answer. */
static void take_ticket(
    struct https_session *server, gnutls_session_t client, struct caller *caller)
{
    ssize_t rc = GNUTLS_E_AGAIN;
    char byte;

    assert_int_equal(https_send(server, "x", 1), 1);
    for (int i = 0; i < TURNS_MAX && rc == GNUTLS_E_AGAIN; i++) {
        rc = gnutls_record_recv(client, &byte, 1);
    }
    assert_int_equal(rc, 1);
    gnutls_free(caller->ticket.data);
    check(gnutls_session_get_data2(client, &caller->ticket));
}

static bool call(struct https *https, struct caller *caller)
{
    gnutls_certificate_credentials_t credentials;
    struct https_session *server;
    gnutls_session_t client;
    bool is_accepted;
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    server = https_session_open(https, fds[0]);
    assert_non_null(server);
    check(gnutls_certificate_allocate_credentials(&credentials));
    if (caller->has_certificate) {
        check(gnutls_certificate_set_x509_key_file(
            credentials, certificate_path, key_path, GNUTLS_X509_FMT_PEM));
    }
    check(gnutls_init(&client, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL));
    check(gnutls_priority_set_direct(client, caller->version, NULL));
    check(gnutls_credentials_set(client, GNUTLS_CRD_CERTIFICATE, credentials));
    if (caller->ticket.data != NULL) {
        check(gnutls_session_set_data(client, caller->ticket.data, caller->ticket.size));
    }
    gnutls_transport_set_int(client, fds[1]);
    is_accepted = shake_hands(server, client);
    caller->was_resumed = gnutls_session_is_resumed(client) != 0;
    if (is_accepted) {
        caller->judged = https_certificate(server);
        take_ticket(server, client, caller);
    }
    gnutls_deinit(client);
    gnutls_certificate_free_credentials(credentials);
    https_session_close(server);
    (void)close(fds[0]);
    (void)close(fds[1]);
    return is_accepted;
}

TEST(test_a_caller_resumes_its_session_and_keeps_its_rights)
{
    struct https *https = open_https();

    for (size_t i = 0; i < 2 * ARRAY_SIZE(versions); i++) {
        struct caller caller = {.version = versions[i / 2], .has_certificate = i % 2 == 1};

        for (int number = 0; number < 4; number++) {
            assert_true(call(https, &caller));
            assert_int_equal(caller.was_resumed, number > 0);
            assert_int_equal(
                caller.judged,
                caller.has_certificate ? HTTPS_CERTIFICATE_CLIENT : HTTPS_CERTIFICATE_NONE);
        }
        gnutls_free(caller.ticket.data);
    }
    https_close(https);
}

/* So each caller sees a renewed certificate, and meets a new authority. */
TEST(test_after_a_reload_an_old_ticket_leads_to_a_full_handshake)
{
    struct https *before = open_https();
    struct https *after = open_https();

    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        struct caller caller = {.version = versions[i]};

        assert_true(call(before, &caller));
        assert_true(call(after, &caller));
        assert_false(caller.was_resumed);
        gnutls_free(caller.ticket.data);
    }
    https_close(before);
    https_close(after);
}

TEST(test_a_ticket_does_not_outlive_the_certificate_of_its_caller)
{
    struct https *https;

    conf.restapi.verify_client = CONF_VERIFY_REQUIRED;
    https = open_https();
    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        struct caller caller = {.version = versions[i], .has_certificate = true};

        ahead_s = 0;
        assert_true(call(https, &caller));
        assert_true(call(https, &caller));
        assert_true(caller.was_resumed);
        ahead_s = (time_t)2 * VALID_S;
        assert_false(call(https, &caller));
        gnutls_free(caller.ticket.data);
    }
    https_close(https);
}
