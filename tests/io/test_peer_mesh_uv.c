/*
 * Meshes that talk to each other on the loopback device, on one loop; and clients that
 * are none of theirs, on plain sockets.
 */
#include "peer/mesh_uv.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/limit.h"
#include "base/log.h"
#include "base/text.h"
#include "peer/conn_uv.h"
#include "peer/link_uv.h"
#include "tests/lib/slow_key.h"
#include "tests/lib/test.h"

#define DEADLINE_MS 60000
#define NODES_MAX   3

struct node {
    struct world *world;
    struct mesh *mesh;
    char address[64];
    int reserved_fd;
    uint64_t id;
    bool is_up; /* The newest peer event was that one is up. */
    uint32_t ups;
    uint32_t downs;
    struct err why;
    uint32_t received;
    uint64_t from_id;
    enum frame_channel channel;
    uint8_t bytes[64];
    uint32_t size;
    bool in_order; /* Frames carried 1, 2, 3 ... */
    bool close_when_received;
    bool closed;
};

struct world {
    uv_loop_t loop;
    uv_timer_t tick;
    struct node nodes[NODES_MAX];
    char dir[TEST_PATH_SIZE];
};

/* ------------------------------------------------------------------------- log lines */

static char log_text[8192];

static void keep_log(enum log_level level, const char *message)
{
    const size_t used = strlen(log_text);

    (void)level;
    (void)snprintf(&log_text[used], sizeof log_text - used, "%s\n", message);
}

static int count_in_log(const char *words)
{
    int count = 0;

    for (const char *at = strstr(log_text, words); at != NULL; at = strstr(at + 1, words)) {
        count++;
    }
    return count;
}

/* ------------------------------------------------------------------------- the world */

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

/* Turns the loop until the condition holds; fails the test if it never does. */
#define RUN_UNTIL(world, condition)                                    \
    do {                                                               \
        const uint64_t until_ms = clock_boot_ms() + DEADLINE_MS;       \
                                                                       \
        while (!(condition)) {                                         \
            if (clock_boot_ms() > until_ms) {                          \
                fail_msg("not in time: %s\n%s", #condition, log_text); \
            }                                                          \
            (void)uv_run(&(world)->loop, UV_RUN_ONCE);                 \
        }                                                              \
    } while (0)

static void on_received(
    void *owner, uint64_t from_id, enum frame_channel channel, const uint8_t *bytes, uint32_t size)
{
    struct node *node = owner;
    uint32_t number = 0;

    node->received++;
    node->from_id = from_id;
    node->channel = channel;
    node->size = size;
    memcpy(node->bytes, bytes, size < sizeof node->bytes ? size : sizeof node->bytes);
    if (size >= sizeof number) {
        memcpy(&number, bytes, sizeof number);
    }
    node->in_order = node->in_order && number == node->received;
    if (node->close_when_received) {
        node->close_when_received = false;
        mesh_close(node->mesh);
    }
}

static void on_peer_up(void *owner, uint64_t id)
{
    struct node *node = owner;

    (void)id;
    node->is_up = true;
    node->ups++;
}

static void on_peer_down(void *owner, uint64_t id, const struct err *why)
{
    struct node *node = owner;

    (void)id;
    node->is_up = false;
    node->why = *why;
    node->downs++;
}

static void on_closed(void *owner)
{
    struct node *node = owner;

    node->mesh = NULL;
    node->closed = true;
}

static const struct mesh_events events = {
    .received = on_received,
    .peer_up = on_peer_up,
    .peer_down = on_peer_down,
    .closed = on_closed,
};

/* Others may bind the same port, and one of them may listen there. */
static int bind_shared(uint16_t port, int flags)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    const int fd = socket(AF_INET, SOCK_STREAM | flags, 0);
    const int yes = 1;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_true(fd != -1);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

/* The address must be known before the node opens. The kernel gives its port to nobody else. */
static void reserve_address(struct node *node)
{
    struct sockaddr_in address = {0};
    socklen_t size = sizeof address;

    node->reserved_fd = bind_shared(0, 0);
    assert_int_equal(getsockname(node->reserved_fd, (struct sockaddr *)&address, &size), 0);
    (void)snprintf(node->address, sizeof node->address, "127.0.0.1:%u", ntohs(address.sin_port));
}

static void set_up(void)
{
    static struct world world;

    world = (struct world){0};
    log_text[0] = '\0';
    log_set_sink(keep_log);
    test_dir_make(world.dir);
    assert_int_equal(uv_loop_init(&world.loop), 0);
    assert_int_equal(uv_timer_init(&world.loop, &world.tick), 0);
    assert_int_equal(uv_timer_start(&world.tick, on_tick, 5, 5), 0);
    for (int i = 0; i < NODES_MAX; i++) {
        struct node *node = &world.nodes[i];

        node->world = &world;
        reserve_address(node);
        node->id = raft_id(node->address);
    }
    test_state = &world;
}

static void close_node(struct node *node)
{
    if (node->mesh != NULL) {
        mesh_close(node->mesh);
        RUN_UNTIL(node->world, node->closed);
    }
}

static void tear_down(void)
{
    struct world *world = test_state;

    for (int i = 0; i < NODES_MAX; i++) {
        close_node(&world->nodes[i]);
        assert_int_equal(close(world->nodes[i].reserved_fd), 0);
    }
    uv_close((uv_handle_t *)&world->tick, NULL);
    (void)uv_run(&world->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&world->loop), 0); /* Nothing was left open. */
    test_dir_remove(world->dir);
}

AROUND_EACH_TEST(set_up, tear_down);

static const struct mesh_settings insecure = {.insecure = true, .scope = "demo"};
static const struct mesh_settings secret = {.password = "secret", .scope = "demo"};

static void open_node(struct node *node, const struct mesh_settings *how)
{
    struct mesh_settings settings = *how;
    struct err err;

    settings.self_addr = node->address;
    node->closed = node->is_up = false;
    node->in_order = true;
    node->received = 0;
    test_ok(mesh_open(&node->world->loop, &settings, &events, node, &node->mesh, &err), &err);
    mesh_set_identity(node->mesh, 42, node->id ^ 1);
}

static void connect_to(struct node *node, const struct node *peer)
{
    const char *const addresses[] = {node->address, peer->address}; /* Our own is skipped. */

    mesh_set_peers(node->mesh, addresses, 2);
}

static void open_pair(struct world *world, const struct mesh_settings *how)
{
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    open_node(a, how);
    open_node(b, how);
    connect_to(a, b);
    connect_to(b, a);
    RUN_UNTIL(world, a->ups == 1 && b->ups == 1);
}

static void send_text(struct node *from, const struct node *to, const char *words)
{
    assert_true(mesh_send(
        from->mesh, to->id, FRAME_CHANNEL_HA, (const uint8_t *)words, (uint32_t)strlen(words)));
}

static void assert_pair_talks(struct world *world)
{
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    send_text(a, b, "from a to b");
    send_text(b, a, "from b to a");
    RUN_UNTIL(world, a->received == 1 && b->received == 1);
    assert_true(b->from_id == a->id);
    assert_true(a->from_id == b->id);
    assert_int_equal(b->channel, FRAME_CHANNEL_HA);
    assert_int_equal(b->size, strlen("from a to b"));
    assert_memory_equal(b->bytes, "from a to b", b->size);
    assert_memory_equal(a->bytes, "from b to a", a->size);
}

static uint64_t refused(const struct node *node)
{
    struct mesh_stats stats;

    mesh_stats(node->mesh, &stats);
    return stats.refused_count;
}

/* ------------------------------------------------------------------------ two meshes */

TEST(test_two_nodes_talk_in_plain_text)
{
    open_pair(test_state, &insecure);
    assert_pair_talks(test_state);
}

TEST(test_two_nodes_talk_with_a_password)
{
    open_pair(test_state, &secret);
    assert_pair_talks(test_state);
}

/* Opens two meshes that will not agree, and waits until both have noticed. */
static void assert_pair_refused(
    struct world *world, const struct mesh_settings *a_how, const struct mesh_settings *b_how,
    const char *words)
{
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    open_node(a, a_how);
    open_node(b, b_how);
    connect_to(a, b);
    RUN_UNTIL(world, refused(b) >= 3 && count_in_log("no connection to peer") > 0);
    assert_int_equal(a->ups + b->ups, 0);
    assert_false(mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, (const uint8_t *)"x", 1));
    if (strstr(log_text, words) == NULL) {
        fail_msg("\"%s\" is not in:\n%s", words, log_text);
    }
    assert_int_equal(count_in_log("refused a peer connection from 127.0.0.1"), 1); /* Not thrice. */
}

TEST(test_a_wrong_password_is_refused_and_named)
{
    const struct mesh_settings wrong = {.password = "guess", .scope = "demo"};

    assert_pair_refused(
        test_state, &wrong, &secret,
        "refused a peer connection from 127.0.0.1: wrong password, or its scope is not \"demo\"");
    assert_null(strstr(log_text, "guess"));
    assert_null(strstr(log_text, "secret"));
}

/* A copy of the settings of `b`, on another machine. */
TEST(test_a_node_with_the_address_of_another_is_refused)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    struct node *copy = &world->nodes[2];
    struct mesh_settings elsewhere = insecure;
    char own_address[sizeof copy->address];

    open_pair(world, &insecure);
    memcpy(own_address, copy->address, sizeof own_address);
    elsewhere.bind_addr = own_address;
    memcpy(copy->address, b->address, sizeof copy->address);
    open_node(copy, &elsewhere);
    mesh_set_identity(copy->mesh, 0, 77);
    connect_to(copy, a);
    RUN_UNTIL(world, refused(a) > 0);
    assert_int_equal(count_in_log("is used by another node; each node needs its own"), 1);
    assert_int_equal(b->downs, 0);
    assert_pair_talks(world);
}

TEST(test_a_node_is_reached_where_it_is_now)
{
    static const char known[] = "192.0.2.1:2222"; /* For documentation: nobody has it. */
    struct mesh_settings settings = {.insecure = true, .scope = "demo", .moves = {.count = 1}};
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    text_copy_cut(settings.moves.items[0].known, RAFT_ADDRESS_SIZE, known);
    text_copy_cut(settings.moves.items[0].now, RAFT_ADDRESS_SIZE, b->address);
    open_node(a, &settings);
    settings.bind_addr = settings.moves.items[0].now;
    text_copy_cut(b->address, sizeof b->address, known);
    b->id = raft_id(known);
    open_node(b, &settings);
    connect_to(a, b);
    connect_to(b, a);
    RUN_UNTIL(world, a->ups == 1 && b->ups == 1);
    assert_pair_talks(world);
}

/* In each step the node that has the newer settings must understand the other one. */
TEST(test_a_password_is_changed_node_by_node)
{
    static const struct mesh_settings steps[] = {
        {.password = "before", .scope = "demo"         },
        {.password = "after",  .old_password = "before", .scope = "demo"},
        {.password = "after",                    .scope = "demo"                         },
    };
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    for (size_t i = 0; i + 1 < ARRAY_SIZE(steps); i++) {
        open_node(a, &steps[i]);
        open_node(b, &steps[i + 1]);
        connect_to(a, b);
        connect_to(b, a);
        RUN_UNTIL(world, a->is_up && b->is_up);
        assert_pair_talks(world);
        close_node(a);
        close_node(b);
    }
    assert_int_equal(count_in_log("no connection to peer"), 0);
}

TEST(test_another_scope_is_refused_and_named)
{
    const struct mesh_settings other = {.password = "secret", .scope = "another"};

    assert_pair_refused(
        test_state, &other, &secret, "its scope is \"another\", but this node's is \"demo\"");
}

TEST(test_a_scope_that_is_no_text_does_not_break_the_log)
{
    const struct mesh_settings other = {.password = "secret", .scope = "a\n\"b\x1b"};

    assert_pair_refused(
        test_state, &other, &secret, "its scope is \"a??b?\", but this node's is \"demo\"");
}

TEST(test_plain_text_is_refused_by_tls)
{
    assert_pair_refused(
        test_state, &insecure, &secret, "refused a peer connection from 127.0.0.1: not TLS");
}

TEST(test_tls_is_refused_by_plain_text)
{
    assert_pair_refused(test_state, &secret, &insecure, "it uses TLS");
}

TEST(test_a_thousand_frames_arrive_in_order)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    uint8_t bytes[3000] = {0};

    open_pair(world, &secret);
    for (uint32_t i = 1; i <= 1000; i++) {
        memcpy(bytes, &i, sizeof i);
        assert_true(mesh_send(
            a->mesh, b->id, FRAME_CHANNEL_RAFT, bytes, (uint32_t)(sizeof i + i * 7 % 2900)));
    }
    RUN_UNTIL(world, b->received == 1000);
    assert_true(b->in_order);
}

TEST(test_the_largest_frame_passes_and_a_larger_one_is_not_taken)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    uint8_t *bytes = calloc(1, FRAME_PAYLOAD_MAX + 1);

    assert_non_null(bytes);
    open_pair(world, &secret);
    assert_false(mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, bytes, FRAME_PAYLOAD_MAX + 1));
    assert_true(mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, bytes, FRAME_PAYLOAD_MAX));
    RUN_UNTIL(world, b->received == 1);
    assert_int_equal(b->size, FRAME_PAYLOAD_MAX);
    free(bytes);
}

/* The loop does not turn, so nothing is taken away: the newest are dropped and counted. */
TEST(test_a_full_queue_drops_the_newest)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    uint8_t *bytes = calloc(1, FRAME_PAYLOAD_MAX);
    struct mesh_stats stats;
    uint32_t taken = 0;

    assert_non_null(bytes);
    open_pair(world, &insecure);
    for (uint32_t i = 1; i <= 100; i++) {
        memcpy(bytes, &i, sizeof i);
        taken += mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, bytes, FRAME_PAYLOAD_MAX);
    }
    assert_in_range(taken, 3, 20);
    mesh_stats(a->mesh, &stats);
    assert_int_equal(stats.dropped_count, 100 - taken);
    RUN_UNTIL(world, b->received == taken);
    assert_true(b->in_order); /* What was taken are the first ones. */
    assert_true(mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, bytes, 10));
    free(bytes);
}

TEST(test_a_node_that_comes_back_is_found_again)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    open_pair(world, &secret);
    for (uint32_t round = 1; round <= 3; round++) {
        a->downs = 0;
        close_node(b);
        RUN_UNTIL(world, a->downs > 0);
        assert_true(strlen(a->why.text) > 0);
        assert_false(mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, (const uint8_t *)"x", 1));
        open_node(b, &secret);
        RUN_UNTIL(world, a->ups == round + 1);
        send_text(a, b, "again");
        RUN_UNTIL(world, b->received == 1);
    }
}

/* Milliseconds from the loss of `b` to the connection to its next start. */
static uint64_t time_to_call_back(struct world *world, struct node *a, struct node *b)
{
    const uint32_t ups = a->ups;
    const uint32_t downs = a->downs;
    uint64_t lost_ms;

    close_node(b);
    RUN_UNTIL(world, a->downs > downs);
    lost_ms = clock_boot_ms();
    open_node(b, &insecure);
    connect_to(b, a);
    RUN_UNTIL(world, a->ups > ups);
    return clock_boot_ms() - lost_ms;
}

TEST(test_a_peer_that_comes_back_is_called_back_at_once)
{
    struct world *world = test_state;
    uint32_t tries = 0;

    open_pair(world, &insecure);
    /* Whoever waits for the next attempt never does it in less. Whoever calls at once may be held
     * up, but not each time. */
    while (time_to_call_back(world, &world->nodes[0], &world->nodes[1]) >= LINK_RETRY_MIN_MS) {
        assert_true(++tries < 100);
    }
}

TEST(test_what_is_urgent_goes_over_the_peers_own_connection_while_ours_is_down)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    struct mesh_settings elsewhere = secret;

    elsewhere.bind_addr = world->nodes[2].address; /* Where `a` does not look for it. */
    open_node(a, &secret);
    open_node(b, &elsewhere);
    connect_to(a, b);
    connect_to(b, a);
    RUN_UNTIL(world, b->ups == 1);
    assert_int_equal(a->ups, 0);
    assert_false(mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, (const uint8_t *)"x", 1));
    assert_pair_talks(world);
}

TEST(test_a_peer_that_is_not_listed_any_more_is_left)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    struct mesh_stats stats;

    open_pair(world, &insecure);
    mesh_set_peers(a->mesh, NULL, 0);
    assert_false(mesh_send(a->mesh, b->id, FRAME_CHANNEL_HA, (const uint8_t *)"x", 1));
    do {
        (void)uv_run(&world->loop, UV_RUN_ONCE);
        mesh_stats(b->mesh, &stats);
    } while (stats.accepted > 0);
    assert_int_equal(a->downs, 0); /* It was asked for: no event. */
    connect_to(a, b);
    RUN_UNTIL(world, a->ups == 2);
}

TEST(test_a_name_is_looked_up)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    (void)snprintf(b->address, sizeof b->address, "localhost:%s", strrchr(b->address, ':') + 1);
    b->id = raft_id(b->address);
    open_pair(world, &secret);
    assert_pair_talks(world);
    assert_true(a->id != b->id);
}

TEST(test_a_peer_under_another_name_is_not_the_peer)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    char other[64];
    const char *const addresses[] = {other};

    (void)snprintf(other, sizeof other, "localhost:%s", strrchr(b->address, ':') + 1);
    open_node(a, &secret);
    open_node(b, &secret);
    mesh_set_peers(a->mesh, addresses, 1);
    RUN_UNTIL(world, count_in_log("it identifies itself") > 0);
    assert_int_equal(a->ups, 0);
}

TEST(test_frames_of_another_cluster_are_delivered_and_counted)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    struct mesh_stats stats;

    open_pair(world, &insecure);
    mesh_set_identity(a->mesh, 43, 1);
    send_text(a, b, "hello");
    RUN_UNTIL(world, b->received == 1);
    mesh_stats(b->mesh, &stats);
    assert_int_equal(stats.wrong_cluster_count, 1);
    assert_int_equal(
        count_in_log(
            "belongs to another cluster: its cluster id is 000000000000002b, but this node's"),
        1);
}

/* ----------------------------------------------------------------------- certificates */

/* An authority "ca", certificates "good" for the loopback address and "other" for a name. */
static const char make_certificates[] =
    "cd %s && exec >openssl.log 2>&1 && "
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 "
    "  -subj /CN=ca -keyout ca.key -out ca.pem && "
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 "
    "  -subj /CN=foreign -keyout foreign.key -out foreign.pem && "
    "for pair in good=IP:127.0.0.1 other=DNS:db9.example; do name=${pair%%%%=*}; "
    "  openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=$name "
    "    -keyout $name.key -out $name.csr && "
    "  printf 'subjectAltName=%%s\\n' ${pair#*=} >$name.ext && "
    "  openssl x509 -req -in $name.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 "
    "    -extfile $name.ext -out $name.pem || exit 1; "
    "done";

struct certificate_paths {
    char cert[2 * TEST_PATH_SIZE];
    char key[2 * TEST_PATH_SIZE];
    char ca[2 * TEST_PATH_SIZE];
};

static void make_all_certificates(const struct world *world)
{
    char command[2048];

    (void)snprintf(command, sizeof command, make_certificates, world->dir);
    assert_int_equal(system(command), 0);
}

static struct mesh_settings with_certificate(
    const struct world *world, const char *name, const char *authority,
    struct certificate_paths *paths)
{
    (void)snprintf(paths->cert, sizeof paths->cert, "%s/%s.pem", world->dir, name);
    (void)snprintf(paths->key, sizeof paths->key, "%s/%s.key", world->dir, name);
    (void)snprintf(paths->ca, sizeof paths->ca, "%s/%s.pem", world->dir, authority);
    return (struct mesh_settings){
        .certfile = paths->cert, .keyfile = paths->key, .cafile = paths->ca, .scope = "demo"};
}

TEST(test_two_nodes_talk_with_certificates)
{
    struct world *world = test_state;
    struct certificate_paths paths;
    struct mesh_settings good;

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &paths);
    open_pair(world, &good);
    assert_pair_talks(world);
}

TEST(test_a_certificate_of_another_authority_is_refused)
{
    struct world *world = test_state;
    struct certificate_paths good_paths;
    struct certificate_paths foreign_paths;
    struct mesh_settings good;
    struct mesh_settings foreign;

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &good_paths);
    /* It trusts the others, but they do not trust it. */
    foreign = with_certificate(world, "foreign", "ca", &foreign_paths);
    assert_pair_refused(
        world, &foreign, &good, "refused a peer connection from 127.0.0.1: its certificate is not");
}

TEST(test_a_node_does_not_call_one_of_another_authority)
{
    struct world *world = test_state;
    struct certificate_paths good_paths;
    struct certificate_paths foreign_paths;
    struct mesh_settings good;
    struct mesh_settings foreign;

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &good_paths);
    foreign = with_certificate(world, "foreign", "ca", &foreign_paths);
    assert_pair_refused(world, &good, &foreign, "its certificate is not valid");
}

TEST(test_a_certificate_for_another_host_is_refused)
{
    struct world *world = test_state;
    struct certificate_paths good_paths;
    struct certificate_paths other_paths;
    struct mesh_settings good;
    struct mesh_settings other;

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &good_paths);
    other = with_certificate(world, "other", "ca", &other_paths);
    assert_pair_refused(world, &other, &good, "its certificate is not for \"127.0.0.1\"");
}

/* The first one is of another authority, as good as one that has expired. */
TEST(test_a_renewed_certificate_is_used_for_new_connections)
{
    struct world *world = test_state;
    struct certificate_paths old_paths;
    struct certificate_paths good_paths;
    struct mesh_settings old;
    struct mesh_settings good;
    char command[9 * TEST_PATH_SIZE];

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &good_paths);
    old = with_certificate(world, "foreign", "ca", &old_paths);
    assert_pair_refused(
        world, &old, &good, "refused a peer connection from 127.0.0.1: its certificate is not");
    (void)snprintf(
        command, sizeof command, "cp %s %s && cp %s %s", good_paths.key, old_paths.key,
        good_paths.cert, old_paths.cert);
    assert_int_equal(system(command), 0);
    connect_to(&world->nodes[1], &world->nodes[0]);
    RUN_UNTIL(world, world->nodes[0].ups > 0 && world->nodes[1].ups > 0); /* It has noticed. */
    assert_pair_talks(world);
}

TEST(test_a_password_is_no_certificate)
{
    struct world *world = test_state;
    struct certificate_paths paths;
    struct mesh_settings good;

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &paths);
    assert_pair_refused(world, &secret, &good, "refused a peer connection from 127.0.0.1");
}

/* -------------------------------------------------------------------------- strangers */

static uint16_t port_of(const struct node *node)
{
    return (uint16_t)atoi(strrchr(node->address, ':') + 1);
}

static int connect_from(const struct node *node, in_addr_t host)
{
    struct sockaddr_in from = {.sin_family = AF_INET};
    struct sockaddr_in address = {.sin_family = AF_INET};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    from.sin_addr.s_addr = htonl(host);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(port_of(node));
    assert_true(fd != -1);
    assert_int_equal(bind(fd, (struct sockaddr *)&from, sizeof from), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static int connect_plainly(const struct node *node)
{
    return connect_from(node, INADDR_LOOPBACK);
}

static bool is_hung_up(int fd)
{
    char byte;

    /* An alert may come first; a reset is an end, too. */
    for (;;) {
        const ssize_t count = recv(fd, &byte, 1, MSG_DONTWAIT);

        if (count == 0) {
            return true;
        }
        if (count == -1) {
            return errno != EAGAIN;
        }
    }
}

static void assert_hung_up_on(struct node *node, const char *bytes, size_t size, const char *words)
{
    const int fd = connect_plainly(node);
    const uint64_t before = refused(node);

    assert_int_equal(send(fd, bytes, size, MSG_NOSIGNAL), (ssize_t)size);
    RUN_UNTIL(node->world, refused(node) == before + 1 && is_hung_up(fd));
    if (strstr(log_text, words) == NULL) {
        fail_msg("\"%s\" is not in:\n%s", words, log_text);
    }
    assert_int_equal(close(fd), 0);
}

TEST(test_garbage_is_hung_up_on)
{
    struct world *world = test_state;
    struct node *plain = &world->nodes[0];
    struct node *safe = &world->nodes[1];

    open_node(plain, &insecure);
    open_node(safe, &secret);
    assert_hung_up_on(plain, "GET / HTTP/1.1\r\n\r\n", 18, "unrecognized protocol");
    assert_hung_up_on(plain, "\xb7RM\x02", 4, "different protocol version: it uses 2, this node 1");
    assert_hung_up_on(plain, "\xb7RM\x01\xff\xff\xff\xff", 8, "longer than allowed");
    assert_hung_up_on(safe, "GET / HTTP/1.1\r\n\r\n", 18, "not TLS");
    assert_hung_up_on(safe, "\x17\x03\x03\x00\x05hello", 10, "TLS failed");
}

TEST(test_a_frame_that_lies_about_its_sender_is_hung_up_on)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    char bytes[FRAME_HEADER_BYTES + 64];
    struct frame frame = {
        .channel = FRAME_CHANNEL_GREETING,
        .sender_id = 4711,
        .size_bytes = 3,
        .payload = (const uint8_t *)"a:1",
    };

    open_node(node, &insecure);
    frame_put_header(&frame, (uint8_t *)bytes);
    memcpy(&bytes[FRAME_HEADER_BYTES], "a:1", 3);
    assert_hung_up_on(node, bytes, FRAME_HEADER_BYTES + 3, "does not match its address");

    frame.channel = FRAME_CHANNEL_RAFT;
    frame.sender_id = raft_id("a:1");
    frame_put_header(&frame, (uint8_t *)bytes);
    assert_hung_up_on(node, bytes, FRAME_HEADER_BYTES + 3, "sent no handshake");
    assert_int_equal(node->received, 0);
}

/* Greets in plain text as "a:1", from any host. */
static int greet_from(struct node *node, in_addr_t host)
{
    const struct frame frame = {
        .channel = FRAME_CHANNEL_GREETING,
        .sender_id = raft_id("a:1"),
        .size_bytes = 3,
        .payload = (const uint8_t *)"a:1",
    };
    uint8_t bytes[FRAME_HEADER_BYTES + 3];
    const int fd = connect_from(node, host);

    frame_put_header(&frame, bytes);
    memcpy(&bytes[FRAME_HEADER_BYTES], "a:1", 3);
    assert_int_equal(send(fd, bytes, sizeof bytes, MSG_NOSIGNAL), sizeof bytes);
    RUN_UNTIL(node->world, recv(fd, bytes, 1, MSG_DONTWAIT) == 1); /* It greets us. */
    return fd;
}

TEST(test_a_copy_of_a_machine_is_named)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    int fds[4];

    open_node(node, &insecure);
    fds[0] = greet_from(node, INADDR_LOOPBACK);
    fds[1] = greet_from(node, INADDR_LOOPBACK + 1); /* It has moved, as far as one can tell. */
    fds[2] = greet_from(node, INADDR_LOOPBACK + 1);
    assert_int_equal(count_in_log("exists twice"), 0);
    fds[3] = greet_from(node, INADDR_LOOPBACK);
    assert_int_equal(count_in_log("\"a:1\" exists twice, at 127.0.0.2 and at 127.0.0.1"), 1);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        assert_int_equal(close(fds[i]), 0);
    }
}

TEST(test_a_silent_client_is_hung_up_on)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    int fd;

    open_node(node, &secret);
    fd = connect_plainly(node);
    RUN_UNTIL(world, refused(node) == 1 && is_hung_up(fd));
    assert_non_null(strstr(log_text, "no handshake within"));
    assert_int_equal(close(fd), 0);
}

#define FLOOD (MESH_STRANGERS_MAX + 8)

static uint32_t strangers(const struct node *node)
{
    struct mesh_stats stats;

    mesh_stats(node->mesh, &stats);
    return stats.strangers;
}

/* More silent clients than are borne. */
static void flood(struct node *node, int fds[FLOOD])
{
    const uint64_t before = refused(node);

    for (size_t i = 0; i < FLOOD; i++) {
        fds[i] = connect_plainly(node);
    }
    RUN_UNTIL(node->world, refused(node) >= before + 8);
    assert_true(strangers(node) <= MESH_STRANGERS_MAX);
}

static void end_flood(const int fds[FLOOD])
{
    for (size_t i = 0; i < FLOOD; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
}

/* The lease is renewed on the same loop. */
TEST(test_many_new_clients_do_not_keep_the_loop_busy)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    int fds[FLOOD];

    open_node(node, &secret);
    for (size_t i = 0; i < FLOOD; i++) {
        fds[i] = connect_plainly(node);
    }
    for (uint32_t before = 0; before < MESH_STRANGERS_MAX; before = strangers(node)) {
        (void)uv_run(&world->loop, UV_RUN_NOWAIT);
        assert_true(strangers(node) <= before + MESH_ACCEPTS_MAX);
    }
    end_flood(fds);
}

/* They have waited for it, and now all of them say something that has to be looked at. */
TEST(test_many_clients_that_speak_at_once_do_not_keep_the_loop_busy)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    int fds[MESH_STRANGERS_MAX];

    open_node(node, &secret);
    for (size_t i = 0; i < MESH_STRANGERS_MAX; i++) {
        fds[i] = connect_plainly(node);
    }
    RUN_UNTIL(world, strangers(node) == MESH_STRANGERS_MAX);
    for (size_t i = 0; i < MESH_STRANGERS_MAX; i++) {
        assert_int_equal(send(fds[i], "x", 1, MSG_NOSIGNAL), 1);
    }
    for (uint64_t before = 0; before < MESH_STRANGERS_MAX; before = refused(node)) {
        (void)uv_run(&world->loop, UV_RUN_NOWAIT);
        assert_true(refused(node) <= before + CONN_STRANGERS_MAX);
    }
    for (size_t i = 0; i < MESH_STRANGERS_MAX; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
}

/* The key is looked at before it is used, and before the certificate is judged. */
TEST(test_a_key_that_takes_long_to_use_is_refused)
{
    gnutls_certificate_credentials_t credentials = slow_key_new(2048, 2047);
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    struct certificate_paths paths;
    gnutls_session_t session;
    struct mesh_settings good;
    int fd;

    make_all_certificates(world);
    good = with_certificate(world, "good", "ca", &paths);
    open_node(node, &good);
    fd = connect_plainly(node);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_FORCE_CLIENT_CERT), 0);
    assert_int_equal(gnutls_set_default_priority(session), 0);
    assert_int_equal(gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials), 0);
    gnutls_transport_set_int(session, fd);
    RUN_UNTIL(world, gnutls_handshake(session) == 0);
    RUN_UNTIL(world, refused(node) == 1);
    assert_int_equal(count_in_log("TLS failed: Error in the certificate"), 1);
    gnutls_deinit(session);
    gnutls_certificate_free_credentials(credentials);
    assert_int_equal(close(fd), 0);
}

TEST(test_silent_clients_are_few_and_do_not_keep_known_peers_out)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    int fds[FLOOD];

    open_pair(world, &secret);
    flood(node, fds);
    assert_pair_talks(world);
    end_flood(fds);
}

TEST(test_silent_clients_do_not_keep_a_peer_out_that_comes_back)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    struct node *peer = &world->nodes[1];
    uint64_t began_ms;
    int fds[FLOOD];

    open_pair(world, &secret);
    close_node(peer);
    began_ms = clock_boot_ms();
    flood(node, fds);
    open_node(peer, &secret);
    connect_to(peer, node);
    RUN_UNTIL(world, peer->is_up);
    /* Not because the others have been given up, which happens only after a while. */
    assert_true(
        strangers(node) >= MESH_STRANGERS_MAX - 1 ||
        clock_boot_ms() - began_ms >= CONN_GREETING_MS);
    end_flood(fds);
}

TEST(test_of_many_silent_clients_those_of_one_host_go_first)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    uint64_t began_ms;
    int fds[FLOOD];
    int other;

    open_node(node, &secret);
    began_ms = clock_boot_ms();
    other = connect_from(node, INADDR_LOOPBACK + 1);
    RUN_UNTIL(world, strangers(node) == 1);
    for (size_t i = 0; i < FLOOD; i++) {
        fds[i] = connect_plainly(node);
    }
    RUN_UNTIL(world, refused(node) >= 9);
    if (clock_boot_ms() - began_ms >= CONN_GREETING_MS) {
        skip(); /* This machine was held up, and all of them are given up by now. */
    }
    assert_false(is_hung_up(other));
    assert_true(is_hung_up(fds[0]));
    assert_false(is_hung_up(fds[FLOOD - 1]));
    assert_int_equal(close(other), 0);
    end_flood(fds);
}

TEST(test_strangers_do_not_hide_what_is_wrong_with_a_peer)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];

    open_node(node, &secret);
    for (uint32_t i = 0; i < LIMIT_KEYS_MAX; i++) {
        const int fd = connect_from(node, INADDR_LOOPBACK + 1 + i);

        assert_int_equal(send(fd, "x", 1, MSG_NOSIGNAL), 1);
        RUN_UNTIL(world, refused(node) == i + 1);
        assert_int_equal(close(fd), 0);
    }
    connect_to(node, &world->nodes[1]); /* It is not there. */
    RUN_UNTIL(world, count_in_log("no connection to peer") == 1);
}

TEST(test_a_client_that_sends_a_byte_at_a_time_is_understood)
{
    struct world *world = test_state;
    struct node *node = &world->nodes[0];
    uint8_t bytes[2 * (FRAME_HEADER_BYTES + 3)];
    struct frame frame = {
        .channel = FRAME_CHANNEL_GREETING,
        .sender_id = raft_id("a:1"),
        .size_bytes = 3,
        .payload = (const uint8_t *)"a:1",
    };
    int fd;

    open_node(node, &insecure);
    frame_put_header(&frame, bytes);
    memcpy(&bytes[FRAME_HEADER_BYTES], "a:1", 3);
    frame.channel = FRAME_CHANNEL_HA;
    frame_put_header(&frame, &bytes[FRAME_HEADER_BYTES + 3]);
    memcpy(&bytes[2 * FRAME_HEADER_BYTES + 3], "a:1", 3);
    fd = connect_plainly(node);
    for (size_t i = 0; i < sizeof bytes; i++) {
        assert_int_equal(send(fd, &bytes[i], 1, MSG_NOSIGNAL), 1);
        (void)uv_run(&world->loop, UV_RUN_ONCE);
    }
    RUN_UNTIL(world, node->received == 1);
    assert_true(node->from_id == raft_id("a:1"));
    assert_int_equal(close(fd), 0);
}

/* A peer of ours in all but that it never reads again. */
static int accept_and_greet(struct world *world, int listener, const struct node *as)
{
    uint8_t bytes[FRAME_HEADER_BYTES + sizeof as->address];
    struct frame frame = {
        .channel = FRAME_CHANNEL_GREETING,
        .sender_id = as->id,
        .size_bytes = (uint32_t)strlen(as->address),
        .payload = (const uint8_t *)as->address,
    };
    int fd = -1;

    RUN_UNTIL(world, (fd = accept(listener, NULL, NULL)) != -1);
    frame_put_header(&frame, bytes);
    memcpy(&bytes[FRAME_HEADER_BYTES], as->address, frame.size_bytes);
    assert_true(send(fd, bytes, FRAME_HEADER_BYTES + frame.size_bytes, MSG_NOSIGNAL) > 0);
    return fd;
}

static int listen_plainly(const struct node *node)
{
    const int fd = bind_shared(port_of(node), SOCK_NONBLOCK);

    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

TEST(test_a_peer_that_takes_no_data_is_given_up_and_called_again)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    const int listener = listen_plainly(b);
    uint8_t *bytes = calloc(1, FRAME_PAYLOAD_MAX);
    int stuck;
    int fresh;

    assert_non_null(bytes);
    open_node(a, &insecure);
    connect_to(a, b);
    stuck = accept_and_greet(world, listener, b);
    RUN_UNTIL(world, a->ups == 1);
    do { /* Until the kernel takes no more, and our own queue is full. */
        (void)uv_run(&world->loop, UV_RUN_NOWAIT);
    } while (mesh_send(a->mesh, b->id, FRAME_CHANNEL_RAFT, bytes, FRAME_PAYLOAD_MAX));
    RUN_UNTIL(world, a->downs == 1);
    assert_non_null(strstr(a->why.text, "accepted no data"));
    fresh = accept_and_greet(world, listener, b);
    RUN_UNTIL(world, a->ups == 2);
    assert_int_equal(close(stuck) + close(fresh) + close(listener), 0);
    free(bytes);
}

TEST(test_a_peer_that_does_not_greet_is_given_up)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    const int listener = listen_plainly(b);

    open_node(a, &secret);
    connect_to(a, b);
    RUN_UNTIL(world, count_in_log("no handshake within") == 1);
    assert_int_equal(a->ups, 0);
    assert_int_equal(close(listener), 0);
}

TEST(test_a_mesh_can_be_closed_at_any_time)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    /* After each number of turns of the loop: while looking up, connecting, greeting, and up. */
    (void)snprintf(b->address, sizeof b->address, "localhost:%s", strrchr(b->address, ':') + 1);
    b->id = raft_id(b->address);
    open_node(b, &secret);
    for (int turns = 0; turns < 25 || a->ups == 0; turns++) {
        assert_true(turns < 10000);
        open_node(a, &secret);
        connect_to(a, b);
        connect_to(b, a);
        for (int i = 0; i < turns; i++) {
            (void)uv_run(&world->loop, UV_RUN_ONCE);
        }
        close_node(a);
    }
}

TEST(test_a_mesh_can_be_closed_by_what_it_receives)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];

    open_pair(world, &secret);
    b->close_when_received = true;
    send_text(a, b, "one");
    send_text(a, b, "two");
    RUN_UNTIL(world, b->closed && a->downs == 1);
    assert_int_equal(b->received, 1);
}

/* ---------------------------------------------------------------------------- settings */

TEST(test_settings_that_make_no_sense_are_refused)
{
    static const struct {
        struct mesh_settings settings;
        enum status want;
    } cases[] = {
        {{.self_addr = "127.0.0.1:0"},                                       STATUS_INVALID}, /* Neither secret nor insecure. */
        {{.self_addr = "127.0.0.1:0", .password = "", .scope = "x"},         STATUS_INVALID},
        {{.self_addr = "127.0.0.1:0", .certfile = "/nonexistent"},           STATUS_INVALID},
        {{.self_addr = "127.0.0.1:0",
          .certfile = "/nonexistent",
          .keyfile = "/nonexistent",
          .cafile = "/nonexistent"},
         STATUS_INVALID                                                                    },
        {{.self_addr = "127.0.0.1", .insecure = true},                       STATUS_INVALID},
        {{.self_addr = "127.0.0.1:http", .insecure = true},                  STATUS_INVALID},
        {{.self_addr = "a:1", .bind_addr = "192.0.2.1:1", .insecure = true}, STATUS_IO     },
    };
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct mesh *mesh;
        struct err err;
        const enum status status =
            mesh_open(&world->loop, &cases[i].settings, &events, &world->nodes[0], &mesh, &err);

        if (status != cases[i].want) {
            fail_msg("case %zu: status %d", i, (int)status);
        }
        assert_null(mesh);
    }
    assert_false(world->nodes[0].closed); /* The handles go without an event. */
}

TEST(test_an_address_that_is_none_is_skipped)
{
    struct world *world = test_state;
    struct node *a = &world->nodes[0];
    struct node *b = &world->nodes[1];
    const char *const addresses[] = {"nonsense", ":5", "x:", "x:y", b->address};

    open_node(a, &insecure);
    open_node(b, &insecure);
    mesh_set_peers(a->mesh, addresses, ARRAY_SIZE(addresses));
    RUN_UNTIL(world, a->ups == 1);
    assert_int_equal(count_in_log("it is not host:port"), 4);
}
