/*
 * The HTTP server under attack. The callers are processes of their own: an attacker, and a load
 * balancer that asks for the health of the node all the while.
 *
 * How fast the machine is decides nothing. The server has a clock that goes on when the server
 * looks at it, which it does with each step of a connection. So the test counts steps: how many
 * there are before the rest of the loop has its turn, which stands for the lease rounds, and how
 * many before a health check is answered.
 */
#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "api/http/conn_sys.h"
#include "api/http/fair.h"
#include "api/server_uv.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "tests/fake/api_node.h"

#define PATIENCE_S 280 /* The runner has less. */
#define CHECKS     100 /* Of the load balancer, while the attack is on. */

/* Looks at the clock that make a millisecond of it. */
#define LOOKS_PER_MS 8
/* A run ends after CONN_TURN_MS, and the step in which that time ends may look some times more. */
#define TURN_LOOKS_MAX (2 * (CONN_TURN_MS + 1) * LOOKS_PER_MS)
/* Each connection that there can be may have a turn before a check has its own ones. */
#define CHECK_LOOKS_MAX (8 * FAIR_PLACES_MAX)

#define ATTACKER 0x7f010001u /* 127.1.0.1 and, where it has several, those that follow. */
#define BALANCER 0x7f000063u

struct shared {
    atomic_uint under_way; /* The attack is. */
    atomic_uint checks;
    atomic_uint failures;
    atomic_uint worst_check;
    atomic_ulong looks;
};

static struct api_node node;
static struct shared *shared;
static uint16_t port;

/* In place of base/clock_sys.c. */

uint64_t clock_boot_ms(void)
{
    return UINT64_C(1000000) + atomic_fetch_add(&shared->looks, 1) / LOOKS_PER_MS;
}

uint64_t clock_wall_ms(void)
{
    return UINT64_C(1785542400000);
}

uint64_t clock_random_u64(void)
{
    static uint64_t last;

    return ++last;
}

/* Callers. */

static int dial_from(uint32_t address)
{
    const struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    const struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons(port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    const struct timeval patience = {.tv_sec = 5};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    const int yes = 1;

    /* One port may be used to several ends: else an attacker runs out of them first. */
    if (fd < 0 || setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof yes) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) != 0 ||
        bind(fd, (const struct sockaddr *)&from, sizeof from) != 0 ||
        connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return -1;
    }
    return fd;
}

static void say(int fd, const char *text)
{
    (void)send(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
}

static bool is_healthy(void)
{
    char answer[256] = "";
    const int fd = dial_from(BALANCER);
    bool healthy;

    say(fd, "OPTIONS /primary HTTP/1.0\r\n\r\n");
    healthy = fd >= 0 && recv(fd, answer, sizeof answer - 1, 0) > 0 &&
              text_starts_with(answer, "HTTP/1.1 200 ");
    (void)close(fd);
    return healthy;
}

/* GnuTLS returns GNUTLS_E_AGAIN after each session ticket. */
static bool receive_by_tls(gnutls_session_t session, char *answer, size_t size)
{
    ssize_t rc = GNUTLS_E_AGAIN;

    for (int i = 0; i < 4 && rc == GNUTLS_E_AGAIN; i++) {
        rc = gnutls_record_recv(session, answer, size);
    }
    return rc > 0;
}

/* A handshake, which is what costs the server, and the same question. */
static bool is_healthy_by_tls(void)
{
    static const char request[] = "OPTIONS /primary HTTP/1.0\r\n\r\n";
    gnutls_certificate_credentials_t credentials;
    gnutls_session_t session;
    char answer[256] = "";
    const int fd = dial_from(BALANCER);
    bool healthy;

    (void)gnutls_certificate_allocate_credentials(&credentials);
    (void)gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL);
    (void)gnutls_set_default_priority(session);
    (void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials);
    gnutls_transport_set_int(session, fd);
    healthy = fd >= 0 && gnutls_handshake(session) == 0 &&
              gnutls_record_send(session, request, sizeof request - 1) > 0 &&
              receive_by_tls(session, answer, sizeof answer - 1) &&
              text_starts_with(answer, "HTTP/1.1 200 ");
    gnutls_deinit(session);
    gnutls_certificate_free_credentials(credentials);
    (void)close(fd);
    return healthy;
}

static void balance(void)
{
    for (;;) {
        const uint64_t start = atomic_load(&shared->looks);
        const bool healthy =
            node.conf.restapi.certfile == NULL ? is_healthy() : is_healthy_by_tls();
        const uint32_t took = (uint32_t)(atomic_load(&shared->looks) - start);

        if (atomic_load(&shared->under_way) == 0) {
            continue;
        }
        if (took > atomic_load(&shared->worst_check)) {
            atomic_store(&shared->worst_check, took);
        }
        atomic_fetch_add(&shared->failures, healthy ? 0 : 1);
        atomic_fetch_add(&shared->checks, 1);
    }
}

/* Attackers; none returns. */

static int crowd[2100];

/* `addresses`: from how many the connections come. */
static void gather(size_t count, uint32_t addresses)
{
    for (size_t i = 0; i < count; i++) {
        crowd[i] = dial_from(ATTACKER + (uint32_t)i % addresses);
    }
    atomic_store(&shared->under_way, 1);
}

static void redial_dropped(size_t count, uint32_t addresses)
{
    for (size_t i = 0; i < count; i++) {
        char byte;
        const ssize_t got = crowd[i] < 0 ? 0 : recv(crowd[i], &byte, 1, MSG_DONTWAIT | MSG_PEEK);

        if (got == 0 || (got < 0 && errno != EAGAIN)) {
            (void)close(crowd[i]);
            crowd[i] = dial_from(ATTACKER + (uint32_t)i % addresses);
        }
    }
}

/* Headers that come byte by byte. */
static void be_slow(uint32_t addresses)
{
    gather(ARRAY_SIZE(crowd), addresses);
    for (;;) {
        for (size_t i = 0; i < ARRAY_SIZE(crowd); i++) {
            say(crowd[i], "G");
        }
        redial_dropped(ARRAY_SIZE(crowd), addresses);
    }
}

static void be_slow_from_one_address(void)
{
    be_slow(1);
}

static void be_slow_from_a_thousand_addresses(void)
{
    be_slow(1000);
}

/* Everybody asks for the longest view at once, again and again. */
static void ask_for_views(void)
{
    static char answer[65536];

    gather(1900, 20);
    for (;;) {
        for (size_t i = 0; i < 1900; i++) {
            say(crowd[i], "GET /state HTTP/1.1\r\nHost: x\r\n\r\n");
        }
        for (size_t i = 0; i < 1900; i++) {
            while (recv(crowd[i], answer, sizeof answer, MSG_DONTWAIT) > 0) {
            }
        }
        redial_dropped(1900, 20);
    }
}

/* Many requests in one go, and no answer is ever read. */
static void ask_and_never_listen(void)
{
    static const char request[] = "GET /state HTTP/1.1\r\nHost: x\r\n\r\n";
    static char requests[200 * sizeof request];

    for (size_t i = 0; i < 200; i++) {
        (void)strcat(&requests[i * (sizeof request - 1)], request);
    }
    gather(1000, 5);
    for (;;) {
        for (size_t i = 0; i < 1000; i++) {
            say(crowd[i], requests);
        }
        redial_dropped(1000, 5);
    }
}

static void send_bodies_without_end(void)
{
    static char body[65536];

    gather(500, 1);
    for (;;) {
        for (size_t i = 0; i < 500; i++) {
            say(crowd[i], "PATCH /config HTTP/1.1\r\nHost: x\r\nVia: x\r\n"
                          "Content-Length: 1000000000\r\n\r\n");
            (void)send(crowd[i], body, sizeof body, MSG_NOSIGNAL | MSG_DONTWAIT);
        }
        redial_dropped(500, 1);
    }
}

static void open_and_close(void)
{
    atomic_store(&shared->under_way, 1);
    for (uint32_t i = 0;; i++) {
        (void)close(dial_from(ATTACKER + i % 100));
    }
}

/* The first message of a handshake, to be said again and again: it costs nothing to say. */
static struct {
    size_t size;
    uint8_t bytes[4096];
} hello;

static ssize_t keep_hello(gnutls_transport_ptr_t pointer, const void *bytes, size_t size)
{
    (void)pointer;
    assert_true(size <= sizeof hello.bytes - hello.size);
    memcpy(&hello.bytes[hello.size], bytes, size);
    hello.size += size;
    return (ssize_t)size;
}

static ssize_t hear_nothing(gnutls_transport_ptr_t pointer, void *bytes, size_t size)
{
    (void)pointer;
    (void)bytes;
    (void)size;
    return 0;
}

static void begin_handshakes(void)
{
    gnutls_certificate_credentials_t credentials;
    gnutls_session_t session;

    (void)gnutls_certificate_allocate_credentials(&credentials);
    (void)gnutls_init(&session, GNUTLS_CLIENT);
    /* The other groups would double the time of the test, and add no step. */
    (void)gnutls_priority_set_direct(session, "NORMAL:-GROUP-ALL:+GROUP-X25519", NULL);
    (void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials);
    gnutls_transport_set_push_function(session, keep_hello);
    gnutls_transport_set_pull_function(session, hear_nothing);
    (void)gnutls_handshake(session);
    for (;;) {
        gather(500, 10);
        for (size_t i = 0; i < 500; i++) {
            (void)send(crowd[i], hello.bytes, hello.size, MSG_NOSIGNAL | MSG_DONTWAIT);
        }
        for (size_t i = 0; i < 500; i++) {
            (void)close(crowd[i]);
        }
    }
}

/* The server. */

static uint64_t last_turn;
static uint64_t worst_turn;

/* Once in each turn of the loop. */
static void on_turn(uv_prepare_t *prepare)
{
    const uint64_t looks = atomic_load(&shared->looks);

    if (atomic_load(&shared->under_way) != 0 && looks - last_turn > worst_turn) {
        worst_turn = looks - last_turn;
    }
    last_turn = looks;
    if (atomic_load(&shared->checks) >= CHECKS) {
        uv_stop(prepare->loop);
    }
}

static pid_t begin(void (*run)(void))
{
    const pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)alarm(PATIENCE_S);
        run();
        _exit(0);
    }
    return pid;
}

static void finish(pid_t pid)
{
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
}

static void withstand(void (*attack)(void))
{
    struct api_server *server = NULL;
    uv_prepare_t turn;
    pid_t attacker;
    pid_t balancer;
    uv_loop_t loop;
    struct err err;

    memset(shared, 0, sizeof *shared);
    last_turn = worst_turn = 0;
    assert_int_equal(uv_loop_init(&loop), 0);
    test_ok(api_server_open(&loop, &api_node_ops, &node, &node.conf, &server, &err), &err);
    port = api_server_port(server);
    attacker = begin(attack);
    balancer = begin(balance);

    assert_int_equal(uv_prepare_init(&loop, &turn), 0);
    assert_int_equal(uv_prepare_start(&turn, on_turn), 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT);

    finish(balancer);
    finish(attacker);
    api_server_close(server, NULL);
    uv_close((uv_handle_t *)&turn, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);

    print_message(
        "%u health checks, %u failed, at most %u looks at the clock before an answer, %lu in a "
        "turn\n",
        shared->checks, shared->failures, shared->worst_check, worst_turn);
    assert_true(shared->checks >= CHECKS);
    assert_int_equal(shared->failures, 0);
    assert_true(shared->worst_check <= CHECK_LOOKS_MAX);
    assert_true(worst_turn <= TURN_LOOKS_MAX);
}

TEST(test_slow_callers_from_one_address)
{
    withstand(be_slow_from_one_address);
}

TEST(test_slow_callers_from_a_thousand_addresses)
{
    withstand(be_slow_from_a_thousand_addresses);
}

TEST(test_callers_that_all_want_a_long_view)
{
    withstand(ask_for_views);
}

TEST(test_callers_that_ask_and_never_listen)
{
    withstand(ask_and_never_listen);
}

TEST(test_bodies_without_end)
{
    withstand(send_bodies_without_end);
}

TEST(test_connections_that_are_opened_and_closed)
{
    withstand(open_and_close);
}

static void write_pem(
    char path[TEST_PATH_SIZE], const char *dir, const char *name, gnutls_datum_t pem)
{
    struct err err;

    test_path(path, dir, name);
    test_ok(file_replace(path, pem.data, pem.size, 0600, &err), &err);
    gnutls_free(pem.data);
}

/* With an RSA key, whose signatures take longest. */
TEST(test_handshakes_that_are_begun_and_left)
{
    static char certificate[TEST_PATH_SIZE];
    static char key[TEST_PATH_SIZE];
    gnutls_x509_privkey_t private;
    gnutls_x509_crt_t public;
    char dir[TEST_PATH_SIZE];
    gnutls_datum_t pem;

    test_dir_make(dir);
    assert_int_equal(gnutls_x509_privkey_init(&private), 0);
    assert_int_equal(gnutls_x509_privkey_generate(private, GNUTLS_PK_RSA, 2048, 0), 0);
    assert_int_equal(gnutls_x509_crt_init(&public), 0);
    assert_int_equal(gnutls_x509_crt_set_version(public, 3), 0);
    assert_int_equal(gnutls_x509_crt_set_serial(public, "1", 1), 0);
    assert_int_equal(gnutls_x509_crt_set_activation_time(public, time(NULL) - 3600), 0);
    assert_int_equal(gnutls_x509_crt_set_expiration_time(public, time(NULL) + 3600), 0);
    assert_int_equal(gnutls_x509_crt_set_key(public, private), 0);
    assert_int_equal(gnutls_x509_crt_sign2(public, public, private, GNUTLS_DIG_SHA256, 0), 0);
    assert_int_equal(gnutls_x509_crt_export2(public, GNUTLS_X509_FMT_PEM, &pem), 0);
    write_pem(certificate, dir, "api.crt", pem);
    assert_int_equal(gnutls_x509_privkey_export2(private, GNUTLS_X509_FMT_PEM, &pem), 0);
    write_pem(key, dir, "api.key", pem);
    gnutls_x509_crt_deinit(public);
    gnutls_x509_privkey_deinit(private);
    node.conf.restapi.certfile = certificate;
    node.conf.restapi.keyfile = key;
    withstand(begin_handshakes);
    test_dir_remove(dir);
}

static void set_up(void)
{
    api_node_init(&node);
}

AROUND_EACH_TEST(set_up, NULL);

static void set_up_all(void)
{
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = limit.rlim_max < 65536 ? limit.rlim_max : 65536;
    assert_true(limit.rlim_cur >= 4000);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(shared != MAP_FAILED);
}

AROUND_ALL_TESTS(set_up_all, NULL);
