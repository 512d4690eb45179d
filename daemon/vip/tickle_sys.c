#include "daemon/vip/tickle_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/ip_sys.h"
#include "daemon/vip/netlink_sys.h"

#define ANSWER_BYTES 32768 /* The kernel fills no larger part of a list. */
#define EXPECT_S     3     /* A client has this long for its answer ... */
#define GUESS_S      1     /* ... and this long after a probe, of which there are thousands. */

/* In FIN_WAIT1 the client may not have heard of the end yet. */
#define STATES_OF_SESSIONS (1U << TCP_ESTABLISHED | 1U << TCP_FIN_WAIT1)
#define STATE_UNKNOWN      0 /* Those of the kernel begin with 1. */

static int family_of(const struct ip *ip)
{
    return ip_is_v4(ip) ? AF_INET : AF_INET6;
}

bool tickle_has_address(const struct tickle_doors *doors, const struct ip *ip)
{
    for (uint32_t i = 0; i < doors->count; i++) {
        if (ip_equal(&doors->addresses[i], ip)) {
            return true;
        }
    }
    return false;
}

/* --- The sockets of this machine. --- */

/* With this older form of the question, the kernel goes through its table once for both families.
 */
struct question {
    struct nlmsghdr head;
    struct inet_diag_req body;
};

static struct ip ip_of_kernel(uint8_t family, const void *bytes)
{
    struct ip ip;

    memcpy(&ip, bytes, sizeof ip);
    return family == AF_INET ? ip_of_v4(bytes) : ip;
}

static void add_session(
    const struct tickle_doors *doors, const struct inet_diag_msg *found, struct tickle_list *list)
{
    const struct tickle_session session = {
        .server = ip_of_kernel(found->idiag_family, found->id.idiag_src),
        .client = ip_of_kernel(found->idiag_family, found->id.idiag_dst),
        .server_port = ntohs(found->id.idiag_sport),
        .client_port = ntohs(found->id.idiag_dport),
    };

    if ((session.server_port == doors->ports[0] || session.server_port == doors->ports[1]) &&
        tickle_has_address(doors, &session.server) && tickle_is_possible(&session)) {
        list->found++;
        if (list->count < TICKLE_SESSIONS_MAX) {
            list->sessions[list->count++] = session;
        }
    }
}

/* 0, or the error. */
static int read_list(int fd, const struct tickle_doors *doors, struct tickle_list *list)
{
    _Alignas(struct nlmsghdr) char bytes[ANSWER_BYTES];

    for (;;) {
        const ssize_t size = recv(fd, bytes, sizeof bytes, 0);
        const struct nlmsghdr *head;

        if (size == -1 && errno != EINTR) {
            return errno;
        }
        for (ssize_t at = 0; at < size; at += NLMSG_ALIGN(head->nlmsg_len)) {
            head = (const void *)&bytes[at];
            if (head->nlmsg_type == NLMSG_DONE || head->nlmsg_type == NLMSG_ERROR) {
                return -*(const int *)(const void *)&head[1];
            }
            add_session(doors, (const void *)&head[1], list);
        }
    }
}

uint64_t tickle_stamp(uint64_t seed)
{
    static const char line[] = "\nTcp: ";
    const int words = 9; /* Up to CurrEstab. Those after it count segments. */
    const int fd = open("/proc/net/snmp", O_RDONLY | O_CLOEXEC);
    char text[4096];
    const ssize_t size = fd == -1 ? -1 : read(fd, text, sizeof text - 1);
    const char *at;

    if (fd != -1) {
        (void)close(fd);
    }
    text[size < 0 ? 0 : size] = '\0';
    at = strstr(text, line); /* This one has the names, and the next one the numbers. */
    at = at == NULL ? NULL : strstr(&at[1], line);
    for (int i = 0; i <= words && at != NULL; i++) {
        seed = hash64(seed, at, strcspn(&at[1], " ") + 1);
        at = strchr(&at[1], ' ');
    }
    return at == NULL ? 0 : seed;
}

static uint64_t thread_us(void)
{
    struct timespec now;
    const int rc = clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);

    ASSERT(rc == 0);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static enum status list_sessions(
    const struct tickle_doors *doors, uint32_t states, struct tickle_list *list, struct err *err)
{
    const struct question question = {
        .head.nlmsg_len = sizeof question,
        .head.nlmsg_type = TCPDIAG_GETSOCK,
        .head.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP,
        .body.idiag_states = states,
    };
    const uint64_t began_us = thread_us();
    int fd;
    int error;

    /* Only the pages that are written cost memory. */
    *list = (struct tickle_list){.sessions = malloc(TICKLE_SESSIONS_MAX * sizeof *list->sessions)};
    ASSERT(list->sessions != NULL);
    fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    error = fd == -1 || send(fd, &question, sizeof question, 0) == -1 ? errno
                                                                      : read_list(fd, doors, list);
    if (fd != -1) {
        (void)close(fd);
    }
    list->cost_us = thread_us() - began_us;
    if (error != 0) {
        return ERR(
            err, IO,
            "could not list TCP connections (%s); check that the kernel has the module tcp_diag",
            strerror(error));
    }
    return STATUS_OK;
}

enum status tickle_list(const struct tickle_doors *doors, struct tickle_list *list, struct err *err)
{
    return list_sessions(doors, STATES_OF_SESSIONS, list, err);
}

enum status tickle_list_last(
    const struct tickle_doors *doors, struct tickle_list *list, struct err *err)
{
    return list_sessions(doors, STATES_OF_SESSIONS | 1U << TCP_SYN_RECV, list, err);
}

/* TCP_CLOSE if the kernel has no such session. */
static int find_state(int fd, const struct tickle_session *session)
{
    struct question question = {
        .head.nlmsg_len = sizeof question,
        .head.nlmsg_type = TCPDIAG_GETSOCK,
        .head.nlmsg_flags = NLM_F_REQUEST,
        .body.idiag_family = (uint8_t)family_of(&session->server),
        .body.id.idiag_sport = htons(session->server_port),
        .body.id.idiag_dport = htons(session->client_port),
        .body.id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
    };
    struct {
        struct nlmsghdr head;
        union {
            struct inet_diag_msg body;
            struct nlmsgerr failure;
        };
    } answer = {0};

    memcpy(
        question.body.id.idiag_src, ip_plain_bytes(&session->server),
        ip_plain_size(&session->server));
    memcpy(
        question.body.id.idiag_dst, ip_plain_bytes(&session->client),
        ip_plain_size(&session->client));
    if (fd == -1 || send(fd, &question, sizeof question, 0) == -1 ||
        recv(fd, &answer, sizeof answer, MSG_DONTWAIT) == -1) {
        return STATE_UNKNOWN;
    }
    if (answer.head.nlmsg_type != TCPDIAG_GETSOCK) {
        return answer.failure.error == -ENOENT ? TCP_CLOSE : STATE_UNKNOWN;
    }
    return answer.body.idiag_state == TCP_LISTEN ? TCP_CLOSE : answer.body.idiag_state;
}

/* If the kernel does not tell, the segment goes out. A session that lives survives it, because this
 * kernel then takes the client's answer for an ordinary ACK. */
static bool is_here(int fd, const struct tickle_session *session)
{
    const int state = find_state(fd, session);

    return state != STATE_UNKNOWN && state != TCP_CLOSE;
}

bool tickle_may_be_open(const struct tickle_session *session)
{
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    const int state = find_state(fd, session);

    if (fd != -1) {
        (void)close(fd);
    }
    return state == STATE_UNKNOWN || state == TCP_ESTABLISHED;
}

/* --- The firewall of this machine. --- */

static void add_direction(
    struct nlmsghdr *message, uint16_t type, const struct ip *from, uint16_t from_port,
    const struct ip *to, uint16_t to_port)
{
    struct nlattr *tuple = mnl_attr_nest_start(message, type);
    struct nlattr *part = mnl_attr_nest_start(message, CTA_TUPLE_IP);

    mnl_attr_put(
        message, ip_is_v4(from) ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, ip_plain_size(from),
        ip_plain_bytes(from));
    mnl_attr_put(
        message, ip_is_v4(to) ? CTA_IP_V4_DST : CTA_IP_V6_DST, ip_plain_size(to),
        ip_plain_bytes(to));
    mnl_attr_nest_end(message, part);
    part = mnl_attr_nest_start(message, CTA_TUPLE_PROTO);
    mnl_attr_put_u8(message, CTA_PROTO_NUM, IPPROTO_TCP);
    mnl_attr_put_u16(message, CTA_PROTO_SRC_PORT, htons(from_port));
    mnl_attr_put_u16(message, CTA_PROTO_DST_PORT, htons(to_port));
    mnl_attr_nest_end(message, part);
    mnl_attr_nest_end(message, tuple);
}

/*
 * A firewall would count the answer of the client as a new connection, and `ufw limit` bans a
 * machine for six of them. So it learns of the session as one that has just been closed. That lets
 * the last segments pass, and a SYN from the same port still meets all rules. Returns 0, or the
 * error.
 */
static int expect_answer(int fd, const struct tickle_session *session, bool is_guess)
{
    const uint8_t bits = IP_CT_TCP_FLAG_BE_LIBERAL | IP_CT_TCP_FLAG_CLOSE_INIT;
    const struct nf_ct_tcp_flags flags = {.flags = bits, .mask = bits};
    struct netlink_request entry = {.last = NULL};
    struct nlmsghdr *message;
    struct nlattr *info;
    struct nlattr *tcp;
    int error;

    message = netlink_begin(
        &entry, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_NEW, NLM_F_CREATE | NLM_F_EXCL,
        (uint8_t)family_of(&session->server), 0);
    add_direction(
        message, CTA_TUPLE_ORIG, &session->client, session->client_port, &session->server,
        session->server_port);
    add_direction(
        message, CTA_TUPLE_REPLY, &session->server, session->server_port, &session->client,
        session->client_port);
    mnl_attr_put_u32(message, CTA_TIMEOUT, htonl(is_guess ? GUESS_S : EXPECT_S));
    if (is_guess) { /* Otherwise the client's reset would keep the entry for ten seconds. */
        mnl_attr_put_u32(message, CTA_STATUS, htonl(IPS_CONFIRMED | IPS_FIXED_TIMEOUT));
    }
    info = mnl_attr_nest_start(message, CTA_PROTOINFO);
    tcp = mnl_attr_nest_start(message, CTA_PROTOINFO_TCP);
    mnl_attr_put_u8(message, CTA_PROTOINFO_TCP_STATE, TCP_CONNTRACK_CLOSE);
    mnl_attr_put(message, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, sizeof flags, &flags);
    mnl_attr_put(message, CTA_PROTOINFO_TCP_FLAGS_REPLY, sizeof flags, &flags);
    mnl_attr_nest_end(message, tcp);
    mnl_attr_nest_end(message, info);
    error = netlink_ask(fd, &entry);
    return error == EEXIST ? 0 : error;
}

static enum status explain_refused_entry(int error, struct err *err)
{
    return ERR(
        err, IO,
        "the firewall may treat replies from clients as new connections, because the kernel "
        "rejected a conntrack entry (%s); the module nf_conntrack_netlink is required",
        strerror(error));
}

/* 0 if there is no such file. */
static uint64_t read_number(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    char text[32];
    const ssize_t size = fd == -1 ? -1 : read(fd, text, sizeof text - 1);

    if (fd != -1) {
        (void)close(fd);
    }
    text[size < 0 ? 0 : size] = '\0';
    return strtoull(text, NULL, 10);
}

bool tickle_has_room(void)
{
    const uint64_t most = read_number("/proc/sys/net/netfilter/nf_conntrack_max");

    return most == 0 || read_number("/proc/sys/net/netfilter/nf_conntrack_count") < most / 2;
}

/* --- The segments. --- */

static int open_raw(const struct ip *ip)
{
    return socket(family_of(ip), SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
}

enum status tickle_try(const struct tickle_doors *doors, struct err *err)
{
    for (uint32_t i = 0; i < doors->count; i++) {
        const int fd = open_raw(&doors->addresses[i]);

        if (fd == -1) {
            return ERR(
                err, REFUSED, "could not open a raw socket (%s); the daemon needs CAP_NET_RAW",
                strerror(errno));
        }
        (void)close(fd);
    }
    return STATUS_OK;
}

static socklen_t socket_address(const struct ip *ip, struct sockaddr_storage *address)
{
    char text[IP_TEXT_SIZE];

    ip_print(ip, text, sizeof text);
    return ip_socket_address(text, 0, address);
}

/* The sockets of one batch. */
struct sender {
    int sockets;
    int firewall; /* -1: the kernel tracks no connections. */
    int raw;      /* -1: the next segment opens it. */
};

static struct sender open_sender(void)
{
    return (struct sender){
        .sockets = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG),
        .firewall = netlink_has_tracking() ? netlink_open() : -1,
        .raw = -1,
    };
}

static void close_socket(int *fd)
{
    if (*fd != -1) {
        (void)close(*fd);
    }
    *fd = -1;
}

static void close_sender(struct sender *sender)
{
    close_socket(&sender->raw);
    close_socket(&sender->firewall);
    close_socket(&sender->sockets);
}

/* Returns 0, or the error. */
static int send_segment(struct sender *sender, const struct tickle_session *session)
{
    uint8_t segment[TICKLE_SEGMENT_BYTES];
    struct sockaddr_storage address;
    socklen_t size;

    if (sender->raw == -1) {
        size = socket_address(&session->server, &address);
        sender->raw = open_raw(&session->server);
        if (sender->raw == -1 || bind(sender->raw, (const struct sockaddr *)&address, size) == -1) {
            return errno;
        }
    }
    tickle_segment(session, segment);
    size = socket_address(&session->client, &address);
    return sendto(
               sender->raw, segment, sizeof segment, 0, (const struct sockaddr *)&address, size) ==
                   -1
               ? errno
               : 0;
}

static enum status explain_unsent(const struct tickle_session *session, int error, struct err *err)
{
    char client[IP_TEXT_SIZE];

    ip_print(&session->client, client, sizeof client);
    return ERR(
        err, IO, "could not send a TCP segment to %s (%s); check the firewall and the routes",
        client, strerror(error));
}

static bool needs_segment(
    const struct sender *sender, const struct tickle_doors *doors,
    const struct tickle_session *session)
{
    return tickle_has_address(doors, &session->server) && !is_here(sender->sockets, session);
}

enum status tickle_send(
    const struct tickle_doors *doors, const struct tickle_session sessions[], uint32_t count,
    uint32_t *sent, struct err *err)
{
    struct sender sender = open_sender();
    enum status status = STATUS_OK;

    *sent = 0;
    for (uint32_t i = 0; i < count; i++) {
        int error;

        if (!needs_segment(&sender, doors, &sessions[i])) {
            continue;
        }
        error = sender.firewall == -1 ? 0 : expect_answer(sender.firewall, &sessions[i], false);
        if (error != 0) {
            status = explain_refused_entry(error, err);
        }
        error = send_segment(&sender, &sessions[i]);
        /* Each has its own socket, so segments that wait for a dead client's ARP hold up no others.
         */
        close_socket(&sender.raw);
        *sent += error == 0;
        if (error != 0 && error != EADDRNOTAVAIL) { /* Then the guard has removed the address. */
            status = explain_unsent(&sessions[i], error, err);
        }
    }
    close_sender(&sender);
    return status;
}

/* Without its entry a probe stays unsent, because a guess must not get a client banned. */
static enum status send_probe(
    struct sender *sender, const struct tickle_session *session, struct err *err)
{
    int error = sender->firewall == -1 ? 0 : expect_answer(sender->firewall, session, true);

    if (error != 0) {
        return explain_refused_entry(error, err);
    }
    error = send_segment(sender, session);
    return error == 0 ? STATUS_OK : explain_unsent(session, error, err);
}

enum status tickle_probe(
    const struct tickle_doors *doors, const struct tickle_session sessions[], uint32_t count,
    uint32_t *sent, struct err *err)
{
    struct sender sender = open_sender();
    enum status status = STATUS_OK;

    *sent = 0;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (needs_segment(&sender, doors, &sessions[i])) {
            status = send_probe(&sender, &sessions[i], err);
            *sent += status == STATUS_OK;
        }
    }
    close_sender(&sender);
    return status;
}
