/*
 * The HTTP server on real sockets, with a fake daemon behind it. Client and server share
 * one thread: while a client waits, it turns the server's loop.
 */
#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <netinet/in.h>
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "api/http/conn_sys.h"
#include "api/http/kept_sys.h"
#include "api/server_sys.h"
#include "api/server_uv.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "tests/fake/api_node.h"
#include "tests/lib/slow_key.h"

#define PATIENCE_MS UINT64_C(60000)
#define ANSWER_SIZE 65536

static struct api_node node;
/* As systemd numbers the sockets that it passes on. No other file gets this number. */
#define FIRST_KEPT_FD 3

static uv_loop_t loop;
static struct api_server *server;
static bool server_closed;
static uint64_t deadline_ms;

/* Time goes on: the loop turns, at most until the deadline. */
static void turn(void)
{
    const struct timespec pause = {.tv_nsec = 200000};

    (void)uv_run(&loop, UV_RUN_NOWAIT);
    if (clock_boot_ms() > deadline_ms) {
        fail_msg("nothing happened in time");
    }
    (void)nanosleep(&pause, NULL);
}

static void be_patient(void)
{
    deadline_ms = clock_boot_ms() + PATIENCE_MS;
}

static void open_server(void)
{
    struct err err;

    test_ok(api_server_open(&loop, &api_node_ops, &node, &node.conf, &server, &err), &err);
    assert_true(api_server_port(server) != 0);
}

static void note_closed(void *owner)
{
    assert_ptr_equal(owner, &node);
    server_closed = true;
}

static void close_server(void)
{
    server_closed = false;
    api_server_close(server, note_closed);
    server = NULL;
    be_patient();
    while (!server_closed) {
        turn();
    }
}

static void set_up(void)
{
    api_node_init(&node);
    assert_int_equal(dup2(STDERR_FILENO, FIRST_KEPT_FD), FIRST_KEPT_FD);
    assert_int_equal(uv_loop_init(&loop), 0);
    server = NULL;
    be_patient();
}

static void tear_down(void)
{
    if (server != NULL) {
        close_server();
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

AROUND_EACH_TEST(set_up, tear_down);

/* A client. */

static int dial_port(uint16_t port)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons(port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    return fd;
}

static int dial(void)
{
    return dial_port(api_server_port(server));
}

/* All of it, however long the server takes to read; false if it hangs up. */
static bool say_bytes(int fd, const char *bytes, size_t size)
{
    be_patient();
    while (size > 0) {
        const ssize_t sent = send(fd, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);

        if (sent == -1 && errno != EAGAIN) {
            return false;
        }
        if (sent > 0) {
            bytes += sent;
            size -= (size_t)sent;
        }
        turn();
    }
    return true;
}

static void say(int fd, const char *text)
{
    assert_true(say_bytes(fd, text, strlen(text)));
}

struct answer {
    int code;
    char head[8192];
    char body[ANSWER_SIZE];
};
static struct answer answer;

/* What has been read from a connection and belongs to no answer yet. */
struct inbox {
    int fd;
    bool ended;
    size_t size;
    char bytes[ANSWER_SIZE];
};
static struct inbox inbox;

static void listen_to(int fd)
{
    inbox = (struct inbox){.fd = fd};
}

static void read_some(void)
{
    const ssize_t got =
        recv(inbox.fd, &inbox.bytes[inbox.size], sizeof inbox.bytes - 1 - inbox.size, MSG_DONTWAIT);

    if (got > 0) {
        inbox.size += (size_t)got;
        inbox.bytes[inbox.size] = '\0';
    } else if (got == 0 || errno != EAGAIN) {
        inbox.ended = true;
    }
}

static size_t body_size(const char *head)
{
    const char *length = strstr(head, "\r\nContent-Length: ");

    return length == NULL ? 0 : strtoul(length + 18, NULL, 10);
}

/* The next answer; `bare`: to a HEAD, which names a length but has no body. */
static void hear(bool bare)
{
    char *end;
    size_t size;

    be_patient();
    while ((end = strstr(inbox.bytes, "\r\n\r\n")) == NULL) {
        assert_false(inbox.ended);
        turn();
        read_some();
    }
    end += 4;
    assert_true((size_t)(end - inbox.bytes) < sizeof answer.head);
    memcpy(answer.head, inbox.bytes, (size_t)(end - inbox.bytes));
    answer.head[end - inbox.bytes] = '\0';
    size = bare ? 0 : body_size(answer.head);
    while (inbox.size < (size_t)(end - inbox.bytes) + size) {
        assert_false(inbox.ended);
        turn();
        read_some();
    }
    memcpy(answer.body, end, size);
    answer.body[size] = '\0';
    inbox.size -= (size_t)(end - inbox.bytes) + size;
    memmove(inbox.bytes, end + size, inbox.size);
    inbox.bytes[inbox.size] = '\0';
    assert_int_equal(sscanf(answer.head, "HTTP/1.%*d %d ", &answer.code), 1);
}

static void hear_end(void)
{
    be_patient();
    while (!inbox.ended) {
        turn();
        read_some();
    }
}

/* One call on a connection of its own. */
static void call_with(const char *head, const char *body)
{
    char text[2048];
    const int fd = dial();

    (void)snprintf(
        text, sizeof text, "%s HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n%s", head,
        strlen(body), body);
    listen_to(fd);
    say(fd, text);
    hear(strncmp(head, "HEAD", 4) == 0);
    (void)close(fd);
}

static void call(const char *head)
{
    call_with(head, "");
}

static bool has_header(const char *line)
{
    char wanted[256];

    (void)snprintf(wanted, sizeof wanted, "\r\n%s\r\n", line);
    return strstr(answer.head, wanted) != NULL;
}

/* Health checks. */

TEST(test_a_connection_serves_many_calls)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    for (int i = 0; i < 50; i++) {
        say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n");
        hear(false);
        assert_int_equal(answer.code, 200);
        assert_non_null(strstr(answer.body, "\"role\": \"primary\""));
        say(fd, "GET /replica HTTP/1.1\r\nHost: x\r\n\r\n");
        hear(false);
        assert_int_equal(answer.code, 503);
        assert_non_null(strstr(answer.body, "\"role\": \"primary\""));
    }
    assert_true(has_header("Content-Type: application/json"));
    (void)close(fd);
}

TEST(test_calls_sent_in_one_go_are_answered_in_their_order)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n"
            "GET /history HTTP/1.1\r\nHost: x\r\n\r\n"
            "OPTIONS /replica HTTP/1.1\r\nHost: x\r\n\r\n"
            "GET /config HTTP/1.1\r\nHost: x\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    hear(false);
    assert_int_equal(answer.body[0], '[');
    hear(false);
    assert_int_equal(answer.code, 503);
    hear(false);
    assert_string_equal(answer.body, node.cluster.config);
    assert_true(has_header("ETag: \"1\""));
    (void)close(fd);
}

TEST(test_head_and_options_are_a_status_and_nothing_else)
{
    open_server();
    call("HEAD /primary");
    assert_int_equal(answer.code, 200);
    call("OPTIONS /master");
    assert_int_equal(answer.code, 200);
    assert_int_equal(body_size(answer.head), 0);
    call("HEAD /patroni");
    assert_int_equal(answer.code, 503);
    call("GET /liveness");
    assert_int_equal(answer.code, 200);
    assert_string_equal(answer.body, "");
    call("GET /readiness");
    assert_int_equal(answer.code, 200);
    assert_string_equal(answer.body, "");
}

TEST(test_arguments_narrow_a_health_check)
{
    api_node_be_standby(&node);
    node.health.tags = "{\"dc\": \"east side\"}";
    open_server();
    call("GET /replica?lag=1MB");
    assert_int_equal(answer.code, 200);
    call("GET /replica?lag=10");
    assert_int_equal(answer.code, 503);
    call("GET /replica?tag_dc=east%20side&lag=1MB");
    assert_int_equal(answer.code, 200);
    call("GET /replica?tag_dc=west");
    assert_int_equal(answer.code, 503);
    call("GET /replica?tag_dc");
    assert_int_equal(answer.code, 503);
    call("GET /readiness?mode=write&lag=10");
    assert_int_equal(answer.code, 503);
    call("GET /");
    assert_int_equal(answer.code, 503);
}

TEST(test_a_lost_lease_shows_in_the_very_next_answer)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    node.health.primary = false;
    node.health.lease = false;
    node.health.unlocked = true;
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 503);
    assert_non_null(strstr(answer.body, "\"cluster_unlocked\": true"));
    (void)close(fd);
}

TEST(test_positions_in_the_body_are_not_old)
{
    open_server();
    call("GET /primary");
    assert_non_null(strstr(answer.body, "\"location\": 83886176"));
    node.facts.position.lsn = 1234;
    be_patient();
    do {
        call("GET /primary");
        turn();
    } while (strstr(answer.body, "\"location\": 1234") == NULL);
}

TEST(test_whoever_has_changed_something_sees_it_in_the_next_view)
{
    open_server();
    for (int i = 1; i <= 20; i++) { /* Views are kept for a moment, so one of these would be old. */
        char location[32];

        call("GET /patroni");
        node.facts.position.lsn = (uint64_t)i;
        call("POST /reload");
        call("GET /patroni");
        (void)snprintf(location, sizeof location, "\"location\": %d}", i);
        assert_non_null(strstr(answer.body, location));
    }
}

TEST(test_old_clients_are_served_and_sent_away)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "OPTIONS /primary HTTP/1.0\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    hear_end();
    (void)close(fd);
}

TEST(test_the_server_says_what_it_is_and_what_it_was_told_to_say)
{
    struct node *headers;

    headers = tree_map(&node.tree);
    tree_put(&node.tree, headers, "X-Frame-Options", tree_string(&node.tree, "SAMEORIGIN"));
    tree_put(&node.tree, headers, "Bad\nName", tree_string(&node.tree, "x"));
    node.conf.restapi.http_extra_headers = headers;
    open_server();
    call("GET /cluster");
    assert_true(has_header("Server: pgbaton/0.9.0"));
    assert_true(has_header("X-Frame-Options: SAMEORIGIN"));
    node.conf.restapi.server_tokens = CONF_TOKENS_PRODUCT_ONLY;
    node.conf.restapi.http_extra_headers = NULL;
    api_server_set_conf(server, &node.conf);
    call("GET /primary");
    assert_true(has_header("Server: pgbaton"));
    assert_false(has_header("X-Frame-Options: SAMEORIGIN"));
}

/* Bad callers. */

TEST(test_garbage_is_refused_and_the_server_lives)
{
    static const struct {
        const char *text;
        int want;
    } cases[] = {
        {"\x16\x03\x01\x02",                                                           400},
        {"\x16\x03\x01\r\n\r\n",                                                       400},
        {"GET\r\n\r\n",                                                                400},
        {"GET / HTTP/9.9\r\n\r\n",                                                     505},
        {"POST /switchover HTTP/1.1\r\nHost: x\r\nContent-Length: -5\r\n\r\n",         400},
        {"POST /switchover HTTP/1.1\r\nHost: x\r\nContent-Length: many\r\n\r\n",       400},
        {"POST /switchover HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n", 411},
    };

    open_server();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const int fd = dial();

        listen_to(fd);
        say(fd, cases[i].text);
        hear(false);
        assert_int_equal(answer.code, cases[i].want);
        assert_true(has_header("Content-Type: text/plain"));
        hear_end();
        (void)close(fd);
        call("GET /primary");
        assert_int_equal(answer.code, 200);
    }
    assert_int_equal(node.ask_count, 0);
}

TEST(test_empty_lines_between_requests_are_skipped)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "\r\nGET /primary HTTP/1.1\r\nHost: x\r\n\r\n\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\nConnection: TE, close\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    hear_end();
    (void)close(fd);
}

TEST(test_who_hangs_up_in_the_middle_is_forgotten)
{
    static const char whole[] = "POST /switchover HTTP/1.1\r\nHost: x\r\nContent-Length: 16\r\n\r\n"
                                "{\"leader\": \"n1\"}";

    open_server();
    for (size_t size = 0; size < sizeof whole - 1; size++) {
        const int fd = dial();

        assert_true(say_bytes(fd, whole, size));
        (void)close(fd);
    }
    call("GET /primary");
    assert_int_equal(answer.code, 200);
    assert_int_equal(node.ask_count, 0);
}

/* Until it runs its program, a process that another thread starts has all our sockets. Only the
 * sanitizer is sure to notice an event for a connection that was freed. */
TEST(test_a_socket_that_a_child_still_has_brings_no_more_events)
{
    const struct linger reset = {.l_onoff = 1};
    int ends[2];
    pid_t child;
    char byte;
    int fd;

    open_server();
    fd = dial();
    say(fd, "GET /pri");
    call("GET /primary");
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    child = fork();
    if (child == 0) {
        (void)close(fd);
        (void)close(ends[0]);
        _exit(write(ends[1], "", 1) == 1 && read(ends[1], &byte, 1) == 0 ? 0 : 1);
    }
    assert_int_equal(read(ends[0], &byte, 1), 1);
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    call("GET /primary");
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    (void)close(fd);
    call("GET /primary");
    assert_int_equal(answer.code, 200);
    (void)close(ends[0]);
    (void)close(ends[1]);
    assert_int_equal(waitpid(child, NULL, 0), child);
}

TEST(test_headers_without_end_are_cut_off)
{
    static char header[4096];
    int fd;

    open_server();
    memset(header, 'x', sizeof header);
    fd = dial();
    listen_to(fd);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\nX-Long: ");
    be_patient();
    for (int i = 0; i < 64; i++) {
        if (!say_bytes(fd, header, sizeof header)) {
            break;
        }
    }
    hear_end();
    (void)close(fd);
    call("GET /primary");
    assert_int_equal(answer.code, 200);
}

TEST(test_a_head_may_fill_its_limit_and_no_more)
{
    static const char begin[] = "GET /liveness HTTP/1.1\r\nHost: x\r\nX: ";
    static char head[CONN_HEAD_MAX + 2];

    open_server();
    for (size_t size = CONN_HEAD_MAX; size <= CONN_HEAD_MAX + 1; size++) {
        const int fd = dial();

        memset(head, 'x', size);
        memcpy(head, begin, sizeof begin - 1);
        memcpy(&head[size - 4], "\r\n\r\n", 5);
        listen_to(fd);
        say(fd, head);
        hear(false);
        assert_int_equal(answer.code, size == CONN_HEAD_MAX ? 200 : 431);
        (void)close(fd);
    }
}

TEST(test_a_body_that_is_too_large_is_told_so)
{
    const size_t size = SERVER_BODY_MAX + 4000;
    char *body = malloc(size);
    char head[200];
    int fd;

    open_server();
    memset(body, 'x', size);
    (void)snprintf(
        head, sizeof head, "PATCH /config HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n",
        size);
    fd = dial();
    listen_to(fd);
    say(fd, head);
    assert_true(say_bytes(fd, body, size));
    hear(false);
    assert_int_equal(answer.code, 413);
    (void)close(fd);
    free(body);
}

TEST(test_a_body_without_end_is_cut_off)
{
    static char chunk[65536];
    bool open = true;
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "PATCH /config HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000000\r\n\r\n");
    for (int i = 0; i < 1000 && open; i++) {
        open = say_bytes(fd, chunk, sizeof chunk);
    }
    assert_false(open);
    (void)close(fd);
}

TEST(test_a_call_without_a_length_is_411)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "POST /switchover HTTP/1.1\r\nHost: x\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 411);
    (void)close(fd);
    call("POST /nothing");
    assert_int_equal(answer.code, 501);
}

TEST(test_a_body_of_a_get_is_not_taken_for_the_next_call)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\nContent-Length: 40\r\n\r\n"
            "GET /history HTTP/1.1\r\nHost: smuggler\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    assert_true(has_header("Connection: close"));
    hear_end();
    assert_int_equal(inbox.size, 0);
    (void)close(fd);
}

TEST(test_a_body_is_asked_for_where_the_caller_waits_for_that)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "PATCH /config HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\n"
            "Content-Length: 10\r\n\r\n");
    hear(true);
    assert_int_equal(answer.code, 100);
    say(fd, "{\"ttl\": 2}");
    hear(false);
    assert_int_equal(answer.code, 200);
    (void)close(fd);
}

/* Who may do what. */

TEST(test_changes_want_a_password_and_checks_do_not)
{
    node.conf.restapi.authentication.username = "admin";
    node.conf.restapi.authentication.password = "secret";
    open_server();
    call("POST /reload");
    assert_int_equal(answer.code, 401);
    assert_true(has_header("WWW-Authenticate: Basic realm=\"pgbaton\""));
    assert_true(text_starts_with(answer.body, "no auth header received"));
    call("POST /reload HTTP/1.1\r\nAuthorization: Basic YWRtaW46d3Jvbmc=\r\nX:");
    assert_int_equal(answer.code, 401);
    assert_true(text_starts_with(answer.body, "not authenticated"));
    call("POST /reload HTTP/1.1\r\nAuthorization: Basic %%%\r\nX:");
    assert_int_equal(answer.code, 401);
    assert_int_equal(node.local_count, 0);
    call("POST /reload HTTP/1.1\r\nAuthorization: Basic YWRtaW46c2VjcmV0\r\nX:");
    assert_int_equal(answer.code, 202);
    assert_int_equal(node.local_count, 1);
    call("GET /config");
    assert_int_equal(answer.code, 200);
    /* Another password after a reload. */
    node.conf.restapi.authentication.password = "wrong";
    api_server_set_conf(server, &node.conf);
    call("POST /reload HTTP/1.1\r\nAuthorization: Basic YWRtaW46d3Jvbmc=\r\nX:");
    assert_int_equal(answer.code, 202);
}

/* Calls of a program on this machine that are made for somebody else. */
TEST(test_without_a_login_nothing_that_was_passed_on_may_change_something)
{
    static const char *const refused[] = {
        "POST /reload HTTP/1.1\r\nX-Forwarded-For: 203.0.113.7\r\nX:",
        "POST /reload HTTP/1.1\r\nForwarded: for=203.0.113.7\r\nX:",
        "POST /reload HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /reload HTTP/1.1\r\nOrigin: http://evil.example\r\nX:",
        "POST /reload HTTP/1.1\r\nOrigin: null\r\nX:",
        "POST /reload HTTP/1.1\r\nSec-Fetch-Site: cross-site\r\nX:",
        "PATCH /config HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "PUT /config HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /switchover HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "DELETE /switchover HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /failover HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /restart HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "DELETE /restart HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /reinitialize HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "DELETE /members/n2 HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /sigterm HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
        "POST /failsafe HTTP/1.1\r\nVia: 1.1 proxy\r\nX:",
    };

    open_server();
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        call(refused[i]);
        assert_int_equal(answer.code, 403);
    }
    assert_non_null(strstr(answer.body, "restapi.authentication"));
    assert_int_equal(node.local_count + node.ask_count, 0);
    call("GET /primary HTTP/1.1\r\nX-Forwarded-For: 203.0.113.7\r\nX:");
    assert_int_equal(answer.code, 200);
    call("POST /reload");
    assert_int_equal(answer.code, 202);
}

#define STRANGER_UID 65534 /* nobody */

/* Calls as another user of this machine, and waits for no answer. */
static int ask_as(uid_t uid, const char *text)
{
    int fd;

    assert_int_equal(seteuid(uid), 0);
    fd = dial();
    assert_int_equal(seteuid(0), 0);
    say(fd, text);
    return fd;
}

TEST(test_without_a_login_other_users_of_the_machine_may_only_read)
{
    static const struct {
        uid_t uid;
        const char *what;
        int want;
    } cases[] = {
        {STRANGER_UID, "POST /reload",  403},
        {STRANGER_UID, "PATCH /config", 403},
        {STRANGER_UID, "GET /config",   200},
        {0,            "POST /reload",  403}, /* The daemon has the last word. */
        {1,            "POST /reload",  202},
    };

    if (geteuid() != 0) {
        skip();
    }
    node.trusted_uid = 1;
    open_server();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char text[128];
        int fd;

        (void)snprintf(
            text, sizeof text, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n",
            cases[i].what);
        fd = ask_as(cases[i].uid, text);
        listen_to(fd);
        hear(false);
        assert_int_equal(answer.code, cases[i].want);
        (void)close(fd);
    }
    assert_int_equal(node.local_count, 1);
}

/* To the kernel a socket without a program belongs to root. */
TEST(test_a_caller_that_has_hung_up_is_not_taken_for_root)
{
    const char *text = "POST /reload HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
    int fd;

    open_server();
    fd = dial();
    assert_int_equal(send(fd, text, strlen(text), 0), strlen(text));
    (void)close(fd);
    call("GET /primary"); /* Connections are served in the order in which they came. */
    assert_int_equal(node.local_count, 0);
}

static void set_allowlist(const char *entry)
{
    struct node *list = tree_list(&node.tree);

    tree_append(list, tree_string(&node.tree, entry));
    node.conf.restapi.allowlist = list;
    api_server_set_conf(server, &node.conf);
}

TEST(test_changes_come_from_where_they_may)
{
    open_server();
    set_allowlist("10.0.0.0/8");
    call("POST /reload");
    assert_int_equal(answer.code, 403);
    call("GET /primary");
    assert_int_equal(answer.code, 200);
    set_allowlist("127.0.0.0/8");
    call("POST /reload");
    assert_int_equal(answer.code, 202);
    /* A name is looked up behind our back. */
    set_allowlist("localhost");
    be_patient();
    do {
        turn();
        call("POST /reload");
    } while (answer.code == 403);
    assert_int_equal(answer.code, 202);
}

/* Answers that wait. */

static int ask_for_switchover(void)
{
    static const char body[] = "{\"leader\": \"n1\"}";
    const uint32_t before = node.ask_count;
    char text[256];
    const int fd = dial();

    (void)snprintf(
        text, sizeof text, "POST /switchover HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n%s",
        strlen(body), body);
    listen_to(fd);
    say(fd, text);
    be_patient();
    while (node.ask_count == before) {
        turn();
    }
    return fd;
}

TEST(test_an_answer_waits_for_its_reply)
{
    struct inbox waiting;
    int fd;

    open_server();
    fd = ask_for_switchover();
    waiting = inbox;
    for (int i = 0; i < 20; i++) { /* Others are served meanwhile. */
        call("GET /primary");
        assert_int_equal(answer.code, 200);
    }
    inbox = waiting;
    read_some();
    assert_int_equal(inbox.size, 0);
    api_reply(server, node.asked_id + 1, 200, "for somebody else");
    api_reply(server, node.asked_id, 200, "Successfully switched over to \"n2\"");
    hear(false);
    assert_int_equal(answer.code, 200);
    assert_string_equal(answer.body, "Successfully switched over to \"n2\"");
    assert_true(has_header("Content-Type: text/plain"));
    /* The connection goes on, and a second reply finds nobody. */
    api_reply(server, node.asked_id, 503, "too late");
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n");
    hear(false);
    assert_int_equal(answer.code, 200);
    (void)close(fd);
}

TEST(test_calls_behind_one_that_waits_wait_too)
{
    int fd;

    open_server();
    fd = ask_for_switchover();
    say(fd, "GET /history HTTP/1.1\r\nHost: x\r\n\r\n");
    api_reply(server, node.asked_id, 503, "Switchover failed");
    hear(false);
    assert_int_equal(answer.code, 503);
    hear(false);
    assert_int_equal(answer.body[0], '[');
    (void)close(fd);
}

static void reply_at_once(struct api_node *asked, uint64_t id)
{
    assert_ptr_equal(asked, &node);
    api_reply(server, id, 412, "at once");
}

TEST(test_a_reply_may_come_from_inside_the_call)
{
    int fd;

    node.on_asked = reply_at_once;
    open_server();
    fd = ask_for_switchover();
    hear(false);
    assert_int_equal(answer.code, 412);
    assert_string_equal(answer.body, "at once");
    (void)close(fd);
}

TEST(test_what_cannot_be_started_is_503)
{
    node.refuses = true;
    open_server();
    call_with("POST /switchover", "{\"leader\": \"n1\"}");
    assert_int_equal(answer.code, 503);
    call("POST /reload");
    assert_int_equal(answer.code, 503);
}

TEST(test_who_has_hung_up_is_forgotten)
{
    int fd;

    open_server();
    fd = ask_for_switchover();
    (void)close(fd);
    call("GET /primary");
    api_reply(server, node.asked_id, 200, "done");
    call("GET /primary");
    assert_int_equal(answer.code, 200);
}

/* Waits until the node is asked for the next time. */
static void wait_for_ask(uint32_t before)
{
    be_patient();
    while (node.ask_count == before) {
        turn();
    }
}

static void say_patch(int fd, const char *header, const char *body)
{
    char text[256];

    (void)snprintf(
        text, sizeof text, "PATCH /config HTTP/1.1\r\nHost: x\r\n%sContent-Length: %zu\r\n\r\n%s",
        header, strlen(body), body);
    say(fd, text);
}

TEST(test_a_new_configuration_is_shown_when_it_is_decided)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say_patch(fd, "", "{\"loop_wait\": 5}");
    wait_for_ask(0);
    api_reply(server, node.asked_id, 200, "");
    hear(false);
    assert_int_equal(answer.code, 200);
    assert_string_equal(answer.body, node.config);
    assert_true(has_header("ETag: \"2\""));
    assert_true(has_header("Content-Type: application/json"));
    /* This caller wants to know if somebody else was faster. */
    say_patch(fd, "If-Match: \"1\"\r\n", "{\"loop_wait\": 5}");
    wait_for_ask(1);
    api_reply(server, node.asked_id, 409, "changed meanwhile");
    hear(false);
    assert_int_equal(answer.code, 409);
    assert_string_equal(answer.body, "changed meanwhile");
    assert_null(strstr(answer.head, "ETag"));
    (void)close(fd);
}

/* Each caller names only what it wants to change, so nothing is lost. */
TEST(test_two_changes_of_the_configuration_at_the_same_time_both_succeed)
{
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say_patch(fd, "", "{\"loop_wait\": 5}");
    wait_for_ask(0);
    api_node_set_config(&node, "{\"ttl\": 9}");
    node.view.config_may_be_old = true; /* And a third one is on its way. */
    api_reply(server, node.asked_id, 409, "changed meanwhile");
    for (int i = 0; i < 20; i++) {
        turn();
    }
    assert_int_equal(node.ask_count, 1);
    node.view.config_may_be_old = false;
    wait_for_ask(1);
    assert_string_equal(node.config, "{\"ttl\": 9, \"loop_wait\": 5}");
    api_reply(server, node.asked_id, 200, "");
    hear(false);
    assert_int_equal(answer.code, 200);
    assert_true(has_header("ETag: \"3\""));
    (void)close(fd);
}

TEST(test_without_a_reply_the_status_is_unknown)
{
    api_node_be_standby(&node);
    open_server();
    call("POST /reinitialize");
    assert_int_equal(node.local_count, 1);
    assert_int_equal(answer.code, 503);
    assert_true(text_starts_with(answer.body, "status unknown"));
}

TEST(test_only_so_many_may_wait)
{
    static int fds[64];
    int fd;

    open_server();
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        fds[i] = ask_for_switchover();
    }
    call_with("POST /switchover", "{\"leader\": \"n1\"}");
    assert_int_equal(answer.code, 503);
    listen_to(fds[63]);
    api_reply(server, node.asked_id, 200, "done");
    hear(false);
    assert_int_equal(answer.code, 200);
    fd = ask_for_switchover(); /* There is a place again. */
    (void)close(fd);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        (void)close(fds[i]);
    }
}

/* What one node sends is what the other one gets. */
TEST(test_a_call_that_another_node_passed_on_is_answered_to_it)
{
    static const char call_text[] =
        "{\"id\":\"00000000000000ab\",\"method\":\"POST\",\"path\":\"%s\",\"text\":\"\"}";
    char text[256];

    open_server();
    (void)snprintf(text, sizeof text, call_text, "/restart");
    api_passed(server, API_NODE_N2, text, strlen(text));
    assert_int_equal(node.local_count, 1);
    assert_int_equal(node.sent_to, 0);
    api_reply(server, node.asked_id, 200, "restarted");
    assert_int_equal(node.sent_to, API_NODE_N2);
    assert_string_equal(
        node.sent,
        "{\"id\":\"00000000000000ab\",\"code\":200,\"answer\":\"plain\",\"text\":\"restarted\"}");
    (void)snprintf(text, sizeof text, call_text, "/config"); /* Not what this is for. */
    api_passed(server, API_NODE_N2, text, strlen(text));
    assert_non_null(strstr(node.sent, "\"code\":501"));
    (void)snprintf(text, sizeof text, call_text, "/restart");
    api_passed(server, 0x99, text, strlen(text)); /* No member. */
    api_passed(server, API_NODE_N2, "{}", 2);
    assert_int_equal(node.local_count, 1);
}

TEST(test_the_answer_of_another_node_is_passed_on)
{
    char text[256];
    int fd;

    open_server();
    fd = dial();
    listen_to(fd);
    say(fd, "POST /members/n2/restart HTTP/1.1\r\nHost: x\r\n\r\n");
    be_patient();
    while (node.sent_to == 0) {
        turn();
    }
    (void)snprintf(
        text, sizeof text, "{\"id\":\"%.16s\",\"code\":503,\"text\":\"busy\"}", &node.sent[7]);
    api_passed(server, API_NODE_N2, text, strlen(text));
    hear(false);
    assert_int_equal(answer.code, 503);
    assert_string_equal(answer.body, "busy");
    (void)close(fd);
    node.refuses = true; /* The member is not connected. */
    call("POST /members/n2/reload");
    assert_int_equal(answer.code, 503);
}

TEST(test_who_waits_is_told_when_the_server_ends)
{
    int fd;

    open_server();
    fd = ask_for_switchover();
    close_server();
    hear(false);
    assert_int_equal(answer.code, 503);
    hear_end();
    (void)close(fd);
}

/* Opening. */

TEST(test_an_address_in_use_is_refused)
{
    struct api_server *second = NULL;
    struct conf conf;
    struct err err;

    open_server();
    conf = node.conf;
    conf.restapi.listen.port = api_server_port(server);
    assert_int_equal(
        api_server_open(&loop, &api_node_ops, &node, &conf, &second, &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "127.0.0.1"));
}

/* A daemon that is replaced. This process is systemd, and both daemons. */

static void set_number(const char *variable, int value)
{
    char text[16];

    (void)snprintf(text, sizeof text, "%d", value);
    assert_int_equal(setenv(variable, text, 1), 0);
}

/* What the server has given to systemd is passed on to the next daemon. */
static void pass_on(int systemd)
{
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    char text[64] = "";
    struct iovec data = {.iov_base = text, .iov_len = sizeof text - 1};
    struct msghdr message = {
        .msg_iov = &data,
        .msg_iovlen = 1,
        .msg_control = control,
        .msg_controllen = sizeof control,
    };
    const struct cmsghdr *header;
    int fd = -1;

    assert_true(recvmsg(systemd, &message, MSG_DONTWAIT) > 0);
    assert_string_equal(text, "FDSTORE=1\nFDNAME=api");
    header = CMSG_FIRSTHDR(&message);
    if (header != NULL) {
        memcpy(&fd, CMSG_DATA(header), sizeof fd);
    }
    assert_int_equal(dup2(fd, FIRST_KEPT_FD), FIRST_KEPT_FD);
    (void)close(fd);
    set_number("LISTEN_PID", getpid());
    set_number("LISTEN_FDS", 1);
}

/* A daemon listens on `host` and is killed. Returns the port. */
static uint16_t lose_a_daemon(const char *host)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t size = sizeof address;
    const int systemd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    uint16_t port;

    /* With no more than a family, the kernel chooses a name. */
    assert_int_equal(bind(systemd, (const struct sockaddr *)&address, sizeof(sa_family_t)), 0);
    assert_int_equal(getsockname(systemd, (struct sockaddr *)&address, &size), 0);
    address.sun_path[0] = '@';
    assert_int_equal(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
    text_copy_cut(node.conf.restapi.listen.host, sizeof node.conf.restapi.listen.host, host);
    open_server();
    port = api_server_port(server);
    assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0); /* It gets no chance to say more. */
    close_server();
    pass_on(systemd);
    (void)close(systemd);
    return port;
}

static uint32_t asked_for_health;

static void know_health_later(void *owner, struct ha_health *health)
{
    api_node_ops.health(owner, health);
    health->primary = health->primary && asked_for_health++ > 0;
}

TEST(test_callers_wait_while_the_daemon_is_replaced)
{
    struct api_ops ops = api_node_ops;
    struct err err;
    int fd;

    node.conf.restapi.listen.port = lose_a_daemon("127.0.0.1");
    fd = dial_port(node.conf.restapi.listen.port);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n");

    ops.health = know_health_later;
    kept_take();
    test_ok(api_server_open(&loop, &ops, &node, &node.conf, &server, &err), &err);
    listen_to(fd);
    hear(false);
    assert_int_equal(answer.code, 200);
    assert_true(asked_for_health > 1);
    (void)close(fd);
}

static uint64_t fed_ms;

/* PostgreSQL is up, but only its next sample shows that it still receives WAL. */
static void be_fed_later(void *owner, struct ha_health *health)
{
    (void)owner;
    *health = (struct ha_health){
        .running = true,
        .replica = true,
        .cut_off = clock_boot_ms() < fed_ms,
        .replication_state = "streaming",
        .tags = "{}",
    };
}

TEST(test_callers_wait_until_a_new_daemon_knows_that_its_replica_gets_wal)
{
    struct api_ops ops = api_node_ops;
    struct err err;
    int fd;

    node.conf.restapi.listen.port = lose_a_daemon("127.0.0.1");
    fd = dial_port(node.conf.restapi.listen.port);
    say(fd, "GET /replica HTTP/1.1\r\nHost: x\r\n\r\n");

    ops.health = be_fed_later;
    fed_ms = clock_boot_ms() + 1000;
    kept_take();
    test_ok(api_server_open(&loop, &ops, &node, &node.conf, &server, &err), &err);
    listen_to(fd);
    hear(false);
    assert_int_equal(answer.code, 200);
    (void)close(fd);
}

TEST(test_the_next_daemon_may_have_another_address)
{
    node.conf.restapi.listen.port = lose_a_daemon("0.0.0.0");
    text_copy_cut(node.conf.restapi.listen.host, sizeof node.conf.restapi.listen.host, "127.0.0.1");
    kept_take();
    open_server();
    call("GET /primary");
    assert_int_equal(answer.code, 200);
}

TEST(test_several_addresses_are_listened_on)
{
    struct err err;

    text_copy_cut(
        node.conf.restapi.listen.host, sizeof node.conf.restapi.listen.host, "127.0.0.1,127.0.0.2");
    open_server();
    call("GET /primary");
    assert_int_equal(answer.code, 200);
    close_server();
    text_copy_cut(
        node.conf.restapi.listen.host, sizeof node.conf.restapi.listen.host,
        "127.0.0.1,no-such-host.invalid");
    assert_int_equal(
        api_server_open(&loop, &api_node_ops, &node, &node.conf, &server, &err), STATUS_IO);
    server = NULL;
    text_copy_cut(node.conf.restapi.listen.host, sizeof node.conf.restapi.listen.host, "*");
    open_server();
    call("GET /primary");
    assert_int_equal(answer.code, 200);
}

/* TLS. */

#define RECORD_HEAD 5u
#define RECORD_PART 64u

struct identity {
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t certificate;
};

static void check(int rc)
{
    if (rc < 0) {
        fail_msg("%s", gnutls_strerror(rc));
    }
}

/* Signed by `authority`, or by itself and an authority if that is NULL. */
static void make_identity(struct identity *id, const char *name, const struct identity *authority)
{
    const struct identity *signer = authority == NULL ? id : authority;
    static unsigned char serial = 0;

    serial++;
    check(gnutls_x509_privkey_init(&id->key));
    check(gnutls_x509_privkey_generate(
        id->key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0));
    check(gnutls_x509_crt_init(&id->certificate));
    check(gnutls_x509_crt_set_version(id->certificate, 3));
    check(gnutls_x509_crt_set_serial(id->certificate, &serial, 1));
    check(gnutls_x509_crt_set_activation_time(id->certificate, time(NULL) - 3600));
    check(gnutls_x509_crt_set_expiration_time(id->certificate, time(NULL) + 3600));
    check(gnutls_x509_crt_set_dn_by_oid(
        id->certificate, GNUTLS_OID_X520_COMMON_NAME, 0, name, (unsigned)strlen(name)));
    check(gnutls_x509_crt_set_key(id->certificate, id->key));
    check(gnutls_x509_crt_set_ca_status(id->certificate, authority == NULL));
    check(gnutls_x509_crt_sign2(
        id->certificate, signer->certificate, signer->key, GNUTLS_DIG_SHA256, 0));
}

static void drop_identity(struct identity *id)
{
    gnutls_x509_crt_deinit(id->certificate);
    gnutls_x509_privkey_deinit(id->key);
}

static void write_pem(const char *path, const gnutls_datum_t *pem)
{
    struct err err;

    test_ok(file_replace(path, pem->data, pem->size, 0600, &err), &err);
}

struct tls_files {
    char dir[TEST_PATH_SIZE];
    char certificate[TEST_PATH_SIZE];
    char key[TEST_PATH_SIZE];
    char authority[TEST_PATH_SIZE];
    struct identity root;
    struct identity server;
    struct identity client;
    struct identity stranger;
};
static struct tls_files tls;

static void write_server_files(void)
{
    gnutls_datum_t pem;

    check(gnutls_x509_crt_export2(tls.server.certificate, GNUTLS_X509_FMT_PEM, &pem));
    write_pem(tls.certificate, &pem);
    gnutls_free(pem.data);
    check(gnutls_x509_privkey_export2(tls.server.key, GNUTLS_X509_FMT_PEM, &pem));
    write_pem(tls.key, &pem);
    gnutls_free(pem.data);
}

static void make_files(void)
{
    gnutls_datum_t pem;

    test_dir_make(tls.dir);
    test_path(tls.certificate, tls.dir, "server.crt");
    test_path(tls.key, tls.dir, "server.key");
    test_path(tls.authority, tls.dir, "ca.crt");
    make_identity(&tls.root, "authority", NULL);
    make_identity(&tls.server, "server", &tls.root);
    make_identity(&tls.client, "client", &tls.root);
    make_identity(&tls.stranger, "stranger", NULL);
    write_server_files();
    check(gnutls_x509_crt_export2(tls.root.certificate, GNUTLS_X509_FMT_PEM, &pem));
    write_pem(tls.authority, &pem);
    gnutls_free(pem.data);
    node.conf.restapi.certfile = tls.certificate;
    node.conf.restapi.keyfile = tls.key;
}

static void set_up_tls(void)
{
    set_up();
    make_files();
}

static void tear_down_tls(void)
{
    tear_down();
    drop_identity(&tls.root);
    drop_identity(&tls.server);
    drop_identity(&tls.client);
    drop_identity(&tls.stranger);
    test_dir_remove(tls.dir);
}

static bool again(ssize_t rc)
{
    return rc == GNUTLS_E_AGAIN || rc == GNUTLS_E_INTERRUPTED;
}

/* What the server showed in the last call over TLS. */
static char shown[4096];
static size_t shown_bytes;

/* What the server refused us with in the last call over TLS, or -1. */
static int last_alert;
static char refused_for[512]; /* The body of the last 403 over TLS. */

static void note_certificate(gnutls_session_t session)
{
    unsigned count = 0;
    const gnutls_datum_t *peers = gnutls_certificate_get_peers(session, &count);

    assert_true(count > 0 && peers->size <= sizeof shown);
    memcpy(shown, peers->data, peers->size);
    shown_bytes = peers->size;
}

static void assert_shown(const struct identity *id)
{
    gnutls_datum_t der;

    check(gnutls_x509_crt_export2(id->certificate, GNUTLS_X509_FMT_DER, &der));
    assert_int_equal(shown_bytes, der.size);
    assert_memory_equal(shown, der.data, der.size);
    gnutls_free(der.data);
}

/* The versions and ciphers that the caller offers. */
static const char *offer = "NORMAL";

static int call_tls_with(const char *head, gnutls_certificate_credentials_t credentials)
{
    gnutls_session_t session;
    char text[512];
    ssize_t rc;
    int code = 0;
    const int fd = dial();

    last_alert = -1;
    check(gnutls_init(
        &session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL | GNUTLS_FORCE_CLIENT_CERT));
    check(gnutls_priority_set_direct(session, offer, NULL));
    check(gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials));
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    gnutls_transport_set_int(session, fd);
    be_patient();
    while (again(rc = gnutls_handshake(session))) {
        turn();
    }
    if (rc < 0) {
        goto out;
    }
    note_certificate(session);
    (void)snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n", head);
    while (again(rc = gnutls_record_send(session, text, strlen(text)))) {
        turn();
    }
    while (rc > 0 && again(rc = gnutls_record_recv(session, answer.head, 500))) {
        turn();
        rc = 1;
    }
    if (rc > 0) {
        answer.head[rc] = '\0';
        assert_int_equal(sscanf(answer.head, "HTTP/1.1 %d ", &code), 1);
    }
    /* The reason of a refusal may come in a record of its own. */
    while (code == 403 && text_ends_with(answer.head, "\r\n\r\n") &&
           again(gnutls_record_recv(session, memset(text, 0, sizeof text), sizeof text - 1))) {
        turn();
    }
    text_copy_cut(refused_for, sizeof refused_for, text);

out:
    if (rc == GNUTLS_E_FATAL_ALERT_RECEIVED) {
        last_alert = (int)gnutls_alert_get(session);
    }
    gnutls_deinit(session);
    gnutls_certificate_free_credentials(credentials);
    (void)close(fd);
    return code;
}

/* One call over TLS; 0 if the server would not speak with us. `id` NULL: no certificate. */
static int call_tls(const char *head, const struct identity *id)
{
    gnutls_certificate_credentials_t credentials;
    struct identity copy;

    check(gnutls_certificate_allocate_credentials(&credentials));
    if (id != NULL) {
        copy = *id;
        check(gnutls_certificate_set_x509_key(credentials, &copy.certificate, 1, copy.key));
    }
    return call_tls_with(head, credentials);
}

TEST_WITH(test_https_is_spoken_where_there_is_a_certificate, set_up_tls, tear_down_tls)
{
    int fd;

    open_server();
    assert_int_equal(call_tls("GET /primary", NULL), 200);
    assert_int_equal(call_tls("POST /reload", NULL), 202);
    fd = dial(); /* Plain HTTP is not. */
    listen_to(fd);
    say(fd, "GET /primary HTTP/1.1\r\nHost: x\r\n\r\n");
    hear_end();
    assert_null(strstr(inbox.bytes, "200 OK"));
    (void)close(fd);
    assert_int_equal(call_tls("GET /primary", NULL), 200);
}

TEST_WITH(test_optional_certificates_are_for_changes, set_up_tls, tear_down_tls)
{
    node.conf.restapi.cafile = tls.authority;
    node.conf.restapi.verify_client = CONF_VERIFY_OPTIONAL;
    open_server();
    assert_int_equal(call_tls("GET /primary", NULL), 200);
    assert_int_equal(call_tls("POST /reload", NULL), 403);
    assert_int_equal(call_tls("POST /reload", &tls.client), 202);
    assert_int_equal(call_tls("POST /reload", &tls.stranger), 403);
}

TEST_WITH(test_required_certificates_are_for_everything, set_up_tls, tear_down_tls)
{
    node.conf.restapi.cafile = tls.authority;
    node.conf.restapi.verify_client = CONF_VERIFY_REQUIRED;
    open_server();
    assert_int_equal(call_tls("GET /primary", NULL), 0);
    assert_int_equal(call_tls("GET /primary", &tls.stranger), 0);
    assert_int_equal(call_tls("GET /primary", &tls.client), 200);
    assert_int_equal(call_tls("POST /reload", &tls.client), 202);
}

static void make_caller(
    struct identity *id, const char *purpose, const char *host, const struct identity *signer)
{
    make_identity(id, "caller", signer);
    check(gnutls_x509_crt_set_key_purpose_oid(id->certificate, purpose, 0));
    check(gnutls_x509_crt_set_subject_alt_name(
        id->certificate, GNUTLS_SAN_DNSNAME, host, (unsigned)strlen(host), GNUTLS_FSAN_SET));
    check(gnutls_x509_crt_sign2(
        id->certificate, signer->certificate, signer->key, GNUTLS_DIG_SHA256, 0));
}

TEST_WITH(test_a_certificate_must_be_that_of_a_client_or_of_a_member, set_up_tls, tear_down_tls)
{
    static const struct {
        const char *purpose;
        const char *host;
        bool is_ctl_certfile;
        bool is_signed;
        bool is_taken;
    } cases[] = {
        {GNUTLS_KP_TLS_WWW_CLIENT, "www.db.example", false, true,  true },
        {GNUTLS_KP_TLS_WWW_SERVER, "www.db.example", false, true,  false},
        {GNUTLS_KP_TLS_WWW_SERVER, "*.db.example",   false, true,  false},
        {GNUTLS_KP_TLS_WWW_SERVER, "n2.db.example",  false, true,  true },
        {GNUTLS_KP_TLS_WWW_SERVER, "www.db.example", true,  true,  true },
        {GNUTLS_KP_TLS_WWW_SERVER, "n2.db.example",  true,  false, false},
        {GNUTLS_KP_CODE_SIGNING,   "n2.db.example",  false, true,  false},
    };
    struct cluster_member *member = &node.view.members[1].member;
    char path[TEST_PATH_SIZE];

    text_copy_cut(member->api_url, sizeof member->api_url, "https://n2.db.example:8008/patroni");
    test_path(path, tls.dir, "ctl.crt");
    node.conf.restapi.cafile = tls.authority;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
        const bool is_required = i % 2 == 1;
        const int refusal = is_required && !cases[i / 2].is_signed ? 0 : 403;
        const bool is_taken = cases[i / 2].is_taken;
        struct identity id;
        gnutls_datum_t pem;

        make_caller(
            &id, cases[i / 2].purpose, cases[i / 2].host,
            cases[i / 2].is_signed ? &tls.root : &tls.stranger);
        check(gnutls_x509_crt_export2(
            cases[i / 2].is_ctl_certfile ? id.certificate : tls.client.certificate,
            GNUTLS_X509_FMT_PEM, &pem));
        write_pem(path, &pem);
        gnutls_free(pem.data);
        node.conf.ctl.certfile = path;
        node.conf.restapi.verify_client = is_required ? CONF_VERIFY_REQUIRED : CONF_VERIFY_OPTIONAL;
        open_server();
        assert_int_equal(call_tls("GET /primary", &id), is_taken || !is_required ? 200 : refusal);
        assert_int_equal(call_tls("POST /reload", &id), is_taken ? 202 : refusal);
        if (!is_taken && cases[i / 2].is_signed) {
            assert_non_null(strstr(refused_for, "does not allow clientAuth"));
        }
        close_server();
        drop_identity(&id);
    }
    node.conf.ctl.certfile = NULL;
}

TEST_WITH(
    test_old_versions_of_tls_are_spoken_only_if_the_settings_name_them, set_up_tls, tear_down_tls)
{
    static const struct {
        const char *ciphers;
        const char *offer;
        int want;
    } cases[] = {
        {NULL,                  "NORMAL:-VERS-ALL:+VERS-TLS1.0", 0  },
        {NULL,                  "NORMAL:-VERS-ALL:+VERS-TLS1.1", 0  },
        {NULL,                  "NORMAL:-VERS-ALL:+VERS-TLS1.2", 200},
        {"PFS",                 "NORMAL:-VERS-ALL:+VERS-TLS1.1", 0  },
        {"NORMAL:+VERS-TLS1.1", "NORMAL:-VERS-ALL:+VERS-TLS1.1", 200},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int code;

        node.conf.restapi.ciphers = cases[i].ciphers;
        open_server();
        offer = cases[i].offer;
        code = call_tls("GET /primary", NULL);
        offer = "NORMAL";
        assert_int_equal(code, cases[i].want);
        close_server();
    }
}

/* The key is looked at before it is used. */
TEST_WITH(test_a_key_that_takes_long_to_use_is_refused, set_up_tls, tear_down_tls)
{
    node.conf.restapi.cafile = tls.authority;
    node.conf.restapi.verify_client = CONF_VERIFY_OPTIONAL;
    open_server();
    assert_int_equal(call_tls_with("GET /primary", slow_key_new(2048, 17)), 0);
    assert_int_equal(last_alert, GNUTLS_A_DECRYPT_ERROR); /* That one was used. */
    assert_int_equal(call_tls_with("GET /primary", slow_key_new(2048, 2047)), 0);
    assert_int_equal(last_alert, GNUTLS_A_BAD_CERTIFICATE);
    assert_int_equal(call_tls_with("GET /primary", slow_key_new(9000, 17)), 0);
    assert_int_equal(last_alert, GNUTLS_A_BAD_CERTIFICATE);
}

/* Sends the bytes of a record as many records. */
static ssize_t send_in_parts(gnutls_transport_ptr_t pointer, const void *bytes, size_t size)
{
    const uint8_t *record = bytes;
    const int *fd = pointer;
    char parts[8192];
    size_t length = 0;

    for (size_t at = RECORD_HEAD; at < size; at += RECORD_PART) {
        const size_t part = size - at < RECORD_PART ? size - at : RECORD_PART;

        assert_true(length + RECORD_HEAD + part <= sizeof parts);
        memcpy(&parts[length], record, RECORD_HEAD);
        parts[length + 3] = 0;
        parts[length + 4] = (char)part;
        memcpy(&parts[length + RECORD_HEAD], &record[at], part);
        length += RECORD_HEAD + part;
    }
    assert_int_equal(send(*fd, parts, length, MSG_NOSIGNAL), (ssize_t)length);
    return (ssize_t)size;
}

/* They come at once, so the socket reports only the first one. */
TEST_WITH(test_a_message_may_come_in_many_records, set_up_tls, tear_down_tls)
{
    gnutls_certificate_credentials_t credentials;
    gnutls_session_t session;
    int fd;

    open_server();
    fd = dial();
    check(gnutls_certificate_allocate_credentials(&credentials));
    check(gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NONBLOCK));
    check(gnutls_set_default_priority(session));
    check(gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials));
    gnutls_transport_set_ptr2(session, (gnutls_transport_ptr_t)(intptr_t)fd, &fd);
    gnutls_transport_set_push_function(session, send_in_parts);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(gnutls_handshake(session), GNUTLS_E_AGAIN);
    listen_to(fd);
    be_patient();
    while (inbox.size == 0) {
        assert_false(inbox.ended);
        turn();
        read_some();
    }
    gnutls_deinit(session);
    gnutls_certificate_free_credentials(credentials);
    (void)close(fd);
}

TEST_WITH(test_a_renewed_certificate_is_shown_after_a_reload, set_up_tls, tear_down_tls)
{
    struct err err;

    open_server();
    assert_int_equal(call_tls("GET /primary", NULL), 200);
    assert_shown(&tls.server);
    drop_identity(&tls.server);
    make_identity(&tls.server, "renewed", &tls.root);
    write_server_files();
    api_server_set_conf(server, &node.conf);
    assert_int_equal(call_tls("GET /primary", NULL), 200);
    assert_shown(&tls.server);
    /* One that was written by half changes nothing. */
    test_ok(file_replace(tls.certificate, "-----BEGIN", 10, 0600, &err), &err);
    api_server_set_conf(server, &node.conf);
    assert_int_equal(call_tls("GET /primary", NULL), 200);
    assert_shown(&tls.server);
}

TEST_WITH(test_certificates_that_cannot_be_used_are_refused, set_up_tls, tear_down_tls)
{
    char missing[TEST_PATH_SIZE];
    struct err err;

    test_path(missing, tls.dir, "missing.crt");
    node.conf.restapi.certfile = missing;
    assert_int_equal(
        api_server_open(&loop, &api_node_ops, &node, &node.conf, &server, &err), STATUS_NOT_FOUND);
    server = NULL;
    node.conf.restapi.certfile = tls.certificate;
    node.conf.restapi.keyfile = tls.authority; /* No key. */
    assert_int_equal(
        api_server_open(&loop, &api_node_ops, &node, &node.conf, &server, &err), STATUS_INVALID);
    server = NULL;
}
