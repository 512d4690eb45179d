/*
 * The watcher asks who leads the cluster. The daemon of this node usually knows. If it does not,
 * the REST APIs of the others are asked, and then their servers, because a firewall or a demand for
 * certificates may keep us from those APIs. We are cut off only if their machines are silent.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/auth.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/path.h"
#include "base/time.h"
#include "cli/member.h"
#include "cli/nodes.h"
#include "cli/pgbouncer/watch_sys.h"
#include "conf/tree_json.h"
#include "pgctl/pgbouncer/names.h"

#define TREE_BYTES ((size_t)8 << 20) /* Touched only as far as it is used. */

enum door {
    DOOR_API,
    DOOR_SERVER,
    DOOR_COUNT,
};

struct peer {
    const char *name;
    const char *api_url;
    struct watch_server doors[DOOR_COUNT];
    int errors[DOOR_COUNT]; /* Of the knock; 0: the door is open. */
    bool is_self;
};

struct inquiry {
    struct watcher *watcher;
    struct watch_look *look;
    char file[POOLER_MEMBERS_SIZE];
    struct peer peers[NODES_MAX];
    uint32_t count;
    bool daemon_answers;
};

/* --- The file of the members --- */

static void add_peer(struct inquiry *inquiry, char *line)
{
    struct peer *peer = &inquiry->peers[inquiry->count];
    struct watch_server *api = &peer->doors[DOOR_API];
    struct watch_server *server = &peer->doors[DOOR_SERVER];
    const char *fields[4];
    const char *colon;

    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        fields[i] = line == NULL ? "" : strsep(&line, "\t");
    }
    peer->name = fields[0];
    peer->api_url = fields[1];
    peer->is_self = text_equal(peer->name, inquiry->watcher->node->file.conf.name);
    text_copy_cut(server->host, sizeof server->host, fields[2]);
    text_copy_cut(server->port, sizeof server->port, fields[3]);
    colon = strrchr(peer->api_url, ':');
    if (colon != NULL && auth_url_host(peer->api_url, api->host, sizeof api->host)) {
        text_copy_cut(api->port, sizeof api->port, &colon[1]);
    }
    inquiry->count += peer->name[0] != '\0';
}

/* Without the file there is nobody to ask, and so nothing closes. */
static void read_peers(struct inquiry *inquiry)
{
    char path[THIS_NODE_PATH_SIZE];
    char *rest = inquiry->file;
    struct err err;

    path_print(
        path, sizeof path, "%s/" POOLER_MEMBERS_FILE,
        inquiry->watcher->node->file.conf.pgbouncer.directory);
    if (file_read(path, inquiry->file, sizeof inquiry->file, NULL, &err) != STATUS_OK) {
        return;
    }
    while (rest != NULL && inquiry->count < NODES_MAX) {
        add_peer(inquiry, strsep(&rest, "\n"));
    }
}

/* --- The leader --- */

/* The daemon writes an address in place of a name that cannot be looked up. */
static bool is_server(const struct watch_server *server, const char *host, const char *port)
{
    bool is_same = text_equal(server->host, host);
    struct hosts_found found = {.count = 0};

    if (!is_same) {
        hosts_wait(host, WATCH_KNOCK_MS, &found);
    }
    for (uint32_t i = 0; i < found.count; i++) {
        is_same = is_same || text_equal(server->host, found.addresses[i]);
    }
    return is_same && text_equal(server->port, port);
}

static void name_leader(
    const struct inquiry *inquiry, const char *name, const char *host, const char *port)
{
    struct watcher *watcher = inquiry->watcher;

    text_copy_cut(watcher->leader, sizeof watcher->leader, name);
    inquiry->look->leader =
        is_server(&watcher->server, host, port) ? WATCH_LEADER_THERE : WATCH_LEADER_ELSEWHERE;
}

/* A silent member keeps the state "stopped", if that was its last one. */
static bool is_heard(const struct node *member)
{
    const char *state = member_field(member, "state");

    return !text_equal(state, "unknown") && !text_equal(state, "stopped");
}

/* True if this answer to GET /cluster settles the question. */
static bool take_answer(struct inquiry *inquiry, const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);
    const bool is_standby = leader != NULL && member_has_role(leader, "standby-leader");
    uint32_t count = 0;
    uint32_t heard = 0;

    if (member_find(cluster, inquiry->watcher->node->file.conf.name) == NULL) {
        inquiry->daemon_answers = false; /* It is removed, so it learns nothing any more. */
    }
    if (leader != NULL && (is_standby ? member_is_well(leader)
                                      : text_equal(member_field(leader, "state"), "running"))) {
        inquiry->look->is_standby_cluster = is_standby;
        name_leader(
            inquiry, member_field(leader, "name"), member_field(leader, "host"),
            member_field(leader, "port"));
        return true;
    }
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        count++;
        heard += is_heard(at);
    }
    /* Another member may hear a leader that this one does not hear. */
    if (2 * heard > count && (leader == NULL || is_heard(leader))) {
        inquiry->look->leader = WATCH_LEADER_NONE;
        return true;
    }
    return false;
}

/* The address of a member that has left may belong to another cluster by now. */
static bool ask_api(struct inquiry *inquiry, const struct peer *peer)
{
    struct watcher *watcher = inquiry->watcher;
    const char *path = strrchr(peer->api_url, '/');
    char url[2 * NODES_URL_SIZE];
    const struct client_request request = {
        .method = "GET", .url = url, .timeout_ms = WATCH_ANSWER_MS};
    struct client_answer answer = {0};
    char *memory = malloc(TREE_BYTES);
    struct node *cluster = NULL;
    bool is_settled = false;
    struct text text;
    struct tree tree;
    struct err err;

    ASSERT(memory != NULL);
    tree_init(&tree, memory, TREE_BYTES);
    text_init(&text, url, sizeof url);
    text_add_bytes(&text, peer->api_url, path == NULL ? 0 : (size_t)(path - peer->api_url));
    text_add(&text, "/cluster");
    if (client_call(watcher->client, &request, &answer, &err) == STATUS_OK && answer.code == 200 &&
        tree_json_parse(&tree, answer.body, answer.length, &cluster, &err) == STATUS_OK &&
        text_equal(member_field(cluster, "scope"), watcher->scope)) {
        inquiry->daemon_answers = inquiry->daemon_answers || peer->is_self;
        is_settled = take_answer(inquiry, cluster);
    }
    if (is_settled && !peer->is_self) {
        text_copy_cut(watcher->informant, sizeof watcher->informant, peer->name);
    }
    client_answer_deinit(&answer);
    free(memory);
    return is_settled;
}

static bool ask_api_of(struct inquiry *inquiry, const char *name)
{
    for (uint32_t i = 0; i < inquiry->count; i++) {
        if (text_equal(inquiry->peers[i].name, name)) {
            return ask_api(inquiry, &inquiry->peers[i]);
        }
    }
    return false;
}

static bool ask_server(const struct inquiry *inquiry, const struct peer *peer)
{
    const struct watch_server *server = &peer->doors[DOOR_SERVER];
    struct err err;

    /* A frozen primary has let us wait once in this look, which is enough. */
    if (inquiry->look->way == WATCH_WAY_CROWDED &&
        is_server(&inquiry->watcher->server, server->host, server->port)) {
        return false;
    }
    if (watch_look_at_server(inquiry->watcher, server, &err) != WATCH_WAY_WRITES) {
        return false;
    }
    name_leader(inquiry, peer->name, server->host, server->port);
    return true;
}

/* --- The machines --- */

/* The socket if the knock is under way, or else -1. */
static int begin_knock(const struct watch_server *door, int *error)
{
    struct hosts_found found = {.count = 0};
    struct sockaddr_storage address;
    socklen_t size = 0;
    int fd;

    if (door->host[0] != '\0') {
        hosts_find(door->host, &found);
    }
    if (found.count > 0) {
        size = ip_socket_address(
            found.addresses[0], (uint16_t)strtoul(door->port, NULL, 10), &address);
    }
    fd = size == 0 ? -1 : socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    *error = ETIMEDOUT;
    if (fd != -1 && connect(fd, (const struct sockaddr *)&address, size) != 0 &&
        errno != EINPROGRESS) {
        *error = errno;
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void end_knock(int fd, uint64_t deadline_ms, int *error)
{
    struct pollfd one = {.fd = fd, .events = POLLOUT};
    socklen_t size = sizeof *error;

    if (fd == -1) {
        return;
    }
    if (poll(&one, 1, (int)time_since(deadline_ms, clock_boot_ms())) == 1) {
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, error, &size);
    }
    (void)close(fd);
}

/* All at once, so that a look takes no longer with many silent members. */
static void knock(struct inquiry *inquiry)
{
    const uint64_t deadline_ms = clock_boot_ms() + WATCH_KNOCK_MS;
    int knocks[NODES_MAX * DOOR_COUNT];
    const uint32_t count = inquiry->count * DOOR_COUNT;

    for (uint32_t i = 0; i < count; i++) {
        struct peer *peer = &inquiry->peers[i / DOOR_COUNT];

        knocks[i] = begin_knock(&peer->doors[i % DOOR_COUNT], &peer->errors[i % DOOR_COUNT]);
    }
    for (uint32_t i = 0; i < count; i++) {
        end_knock(knocks[i], deadline_ms, &inquiry->peers[i / DOOR_COUNT].errors[i % DOOR_COUNT]);
    }
}

static bool is_there(const struct peer *peer)
{
    bool answers = peer->is_self;

    for (size_t door = 0; door < DOOR_COUNT; door++) {
        answers = answers || peer->errors[door] == 0 || peer->errors[door] == ECONNREFUSED;
    }
    return answers;
}

static void ask_all(struct inquiry *inquiry)
{
    uint32_t there = 0;

    knock(inquiry);
    for (uint32_t i = 0; i < inquiry->count; i++) {
        const struct peer *peer = &inquiry->peers[i];

        if (!peer->is_self && peer->errors[DOOR_API] == 0 && ask_api(inquiry, peer)) {
            return;
        }
    }
    for (uint32_t i = 0; i < inquiry->count; i++) {
        const struct peer *peer = &inquiry->peers[i];

        /* Its REST API may keep us out like the others. */
        inquiry->daemon_answers =
            inquiry->daemon_answers || (peer->is_self && peer->errors[DOOR_API] == 0);
        there += is_there(peer);
    }
    for (uint32_t i = 0; i < inquiry->count; i++) {
        if (inquiry->peers[i].errors[DOOR_SERVER] == 0 && ask_server(inquiry, &inquiry->peers[i])) {
            return;
        }
    }
    /* The silent ones can have a leader only if they are a majority. */
    inquiry->look->leader =
        2 * (inquiry->count - there) > inquiry->count ? WATCH_LEADER_UNKNOWN : WATCH_LEADER_NONE;
}

/* The kernel answers even for a daemon that gets no processor, or that listens elsewhere. That our
 * own daemon hears the leader would prove nothing, because Raft may have a network of its own. */
static bool reaches_leader(const struct inquiry *inquiry)
{
    struct watch_server door = inquiry->watcher->server;

    for (uint32_t i = 0; i < inquiry->count; i++) {
        const struct peer *peer = &inquiry->peers[i];

        if (text_equal(peer->name, inquiry->watcher->leader)) {
            int error;

            memcpy(door.port, peer->doors[DOOR_API].port, sizeof door.port);
            end_knock(begin_knock(&door, &error), clock_boot_ms() + WATCH_KNOCK_MS, &error);
            return error == 0 || error == ECONNREFUSED;
        }
    }
    return false;
}

void watch_ask_members(struct watcher *watcher, struct watch_look *look)
{
    struct inquiry *inquiry = calloc(1, sizeof *inquiry);

    ASSERT(inquiry != NULL);
    inquiry->watcher = watcher;
    inquiry->look = look;
    read_peers(inquiry);
    if (!ask_api_of(inquiry, watcher->node->file.conf.name) &&
        !ask_api_of(inquiry, watcher->informant)) {
        watcher->informant[0] = '\0';
        ask_all(inquiry);
    }
    if (look->way == WATCH_WAY_SILENT && look->leader == WATCH_LEADER_THERE) {
        look->leader_answers = reaches_leader(inquiry);
    }
    look->has_daemon = inquiry->daemon_answers;
    free(inquiry);
}
