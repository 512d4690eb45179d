/*
 * The kernel keeps each packet, and puts a copy with a finished checksum into our socket. Nobody
 * reads that socket before the release, so a flood of SYNs costs the daemon no time.
 */
#include "daemon/vip/syn_queue_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_queue.h>
#include <linux/netlink.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/ip_sys.h"
#include "daemon/vip/netlink_sys.h"
#include "daemon/vip/raw_packet_sys.h"
#include "daemon/vip/syn.h"
#include "daemon/vip/syn_rules_sys.h"

/* Other programs begin their queues at 0. Each daemon of a machine takes the next free one. */
#define FIRST_QUEUE 54320
#define QUEUES      32

#define SOCKET_BYTES_A_PACKET 1024 /* The kernel doubles it. */
#define LOOPBACK              1    /* The index of this interface, in each network namespace. */

/* The backlog of PgBouncer's port has room for 128 connections. */
#define BATCH    100
#define BATCH_MS 5

/* --- The queue. --- */

static struct nlmsghdr *begin_message(
    struct netlink_request *request, uint16_t kind, uint16_t number)
{
    return netlink_begin(request, (uint16_t)(NFNL_SUBSYS_QUEUE << 8 | kind), 0, AF_UNSPEC, number);
}

static int bind_queue(int fd, uint16_t number)
{
    const struct nfqnl_msg_config_cmd command = {.command = NFQNL_CFG_CMD_BIND};
    const struct nfqnl_msg_config_params copy = {
        .copy_range = htonl(SYN_BYTES_MAX), .copy_mode = NFQNL_COPY_PACKET};
    struct netlink_request request = {.last = NULL};
    struct nlmsghdr *message = begin_message(&request, NFQNL_MSG_CONFIG, number);

    mnl_attr_put(message, NFQA_CFG_CMD, sizeof command, &command);
    mnl_attr_put(message, NFQA_CFG_PARAMS, sizeof copy, &copy);
    mnl_attr_put_u32(message, NFQA_CFG_QUEUE_MAXLEN, htonl(SYN_QUEUE_PACKETS_MAX));
    return netlink_ask(fd, &request);
}

/* Returns 0, or the error. A queue of another process gives EPERM, as a missing right does. */
static int take_queue(struct syn_queue *queue)
{
    const int room = SYN_QUEUE_PACKETS_MAX * SOCKET_BYTES_A_PACKET;
    const int on = 1;
    int error = EPERM;

    if (setsockopt(queue->packets_fd, SOL_NETLINK, NETLINK_NO_ENOBUFS, &on, sizeof on) == -1) {
        return errno;
    }
    /* Only the host may force it. In a container fewer SYNs wait, and the others are repeated. */
    if (setsockopt(queue->packets_fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room) == -1 &&
        setsockopt(queue->packets_fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof room) == -1) {
        return errno;
    }
    for (uint16_t i = 0; i < QUEUES && (error == EPERM || error == EBUSY); i++) {
        queue->number = (uint16_t)(FIRST_QUEUE + i);
        error = bind_queue(queue->packets_fd, queue->number);
    }
    return error;
}

static enum status make_table(struct syn_queue *queue, struct err *err)
{
    int error = take_queue(queue);

    if (error != 0) {
        return ERR(
            err, IO, "could not create a packet queue (%s); the daemon needs %s", strerror(error),
            error == EPERM ? "CAP_NET_ADMIN" : "the module nfnetlink_queue");
    }
    error = syn_rules_create(
        queue->rules_fd, queue->number, queue->addresses.items, queue->addresses.count);
    if (error != 0) {
        return ERR(
            err, IO,
            "could not create the daemon's nftables table (%s); this requires Linux 5.12 or later, "
            "with the modules nf_tables and nft_queue",
            strerror(error));
    }
    if (netlink_has_tracking()) {
        queue->nat_error = syn_rules_bypass_nat(
            queue->rules_fd, queue->number, queue->addresses.items, queue->addresses.count);
    }
    return STATUS_OK;
}

enum status syn_queue_open(
    struct syn_queue *queue, const struct syn_addresses *addresses, struct err *err)
{
    enum status status;

    ASSERT(!queue->is_open);
    *queue = (struct syn_queue){.is_open = true, .packets_fd = -1, .addresses = *addresses};
    queue->rules_fd = netlink_open();
    if (queue->rules_fd != -1) {
        queue->packets_fd = netlink_open();
    }
    if (queue->packets_fd == -1) {
        status = ERR(err, IO, "could not open a netfilter socket (%s)", strerror(errno));
    } else {
        status = make_table(queue, err);
    }
    if (status != STATUS_OK) {
        syn_queue_close(queue);
    }
    return status;
}

enum status syn_queue_hold(
    const struct syn_queue *queue, uint16_t port, uint64_t most_ms, struct err *err)
{
    const int error = syn_rules_add_port(queue->rules_fd, queue->number, port, most_ms);

    if (error != 0) {
        return ERR(
            err, IO, "could not add an nftables rule for port %u (%s)", port, strerror(error));
    }
    return STATUS_OK;
}

/* The table goes first, because its name is free only then. */
void syn_queue_close(struct syn_queue *queue)
{
    if (queue->is_open && queue->rules_fd != -1) {
        (void)close(queue->rules_fd);
    }
    if (queue->is_open && queue->packets_fd != -1) {
        (void)close(queue->packets_fd);
    }
    queue->is_open = false;
}

/* --- The release. --- */

struct packet {
    uint32_t id;
    uint32_t interface; /* By which it came. */
    bool is_syn;        /* Otherwise `syn` says nothing, and the packet stays on this machine. */
    struct syn syn;
};

static int keep_attribute(const struct nlattr *attribute, void *table)
{
    const struct nlattr **found = table;

    if (mnl_attr_get_type(attribute) <= NFQA_MAX) {
        found[mnl_attr_get_type(attribute)] = attribute;
    }
    return MNL_CB_OK;
}

static bool has_u32(const struct nlattr *attribute)
{
    return attribute != NULL && mnl_attr_get_payload_len(attribute) >= sizeof(uint32_t);
}

static bool read_packet(const struct nlmsghdr *message, int size, struct packet *packet)
{
    const struct nlattr *found[NFQA_MAX + 1] = {NULL};
    const struct nlattr *payload;

    if (!mnl_nlmsg_ok(message, size) ||
        message->nlmsg_type != (NFNL_SUBSYS_QUEUE << 8 | NFQNL_MSG_PACKET) ||
        mnl_attr_parse(message, sizeof(struct nfgenmsg), keep_attribute, found) != MNL_CB_OK ||
        !has_u32(found[NFQA_PACKET_HDR])) {
        return false;
    }
    *packet = (struct packet){.id = ntohl(mnl_attr_get_u32(found[NFQA_PACKET_HDR]))};
    if (has_u32(found[NFQA_IFINDEX_INDEV])) {
        packet->interface = ntohl(mnl_attr_get_u32(found[NFQA_IFINDEX_INDEV]));
    }
    payload = found[NFQA_PAYLOAD];
    packet->is_syn =
        payload != NULL &&
        syn_read(mnl_attr_get_payload(payload), mnl_attr_get_payload_len(payload), &packet->syn);
    return true;
}

/* A firewall that counts new connections, as `ufw limit` does, is to see each of them once. */
static uint32_t find_place(const struct packet packets[], uint32_t count, const struct packet *next)
{
    for (uint32_t i = 0; i < count && next->is_syn; i++) {
        if (packets[i].is_syn && syn_is_same(&packets[i].syn, &next->syn)) {
            return i;
        }
    }
    return count;
}

static uint32_t read_packets(int fd, struct packet packets[SYN_QUEUE_PACKETS_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < SYN_QUEUE_PACKETS_MAX; i++) {
        union {
            struct nlmsghdr head;
            uint8_t bytes[NETLINK_MESSAGE_BYTES];
        } message;
        const ssize_t size = recv(fd, &message, sizeof message, MSG_DONTWAIT);
        struct packet next;

        if (size == -1) {
            break;
        }
        if (read_packet(&message.head, (int)size, &next)) {
            const uint32_t place = find_place(packets, count, &next);

            packets[place] = next;
            count += place == count;
        }
    }
    return count;
}

/* The next primary takes it for a SYN from the network of the address, and its firewall may trust
 * that network. So one that came by another interface is not sent there. */
static bool may_send(const struct syn_addresses *addresses, const struct packet *packet)
{
    for (uint32_t i = 0; i < addresses->count && packet->is_syn; i++) {
        if (ip_equal(&addresses->items[i], &packet->syn.server)) {
            return packet->interface == addresses->interfaces[i] || packet->interface == LOOPBACK;
        }
    }
    return false;
}

/* These two return 0, or the error. */
static int accept_here(const struct syn_queue *queue, const struct packet *packet)
{
    const struct nfqnl_msg_verdict_hdr verdict = {
        .verdict = htonl(NF_ACCEPT), .id = htonl(packet->id)};
    struct netlink_request request = {.last = NULL};
    struct nlmsghdr *message = begin_message(&request, NFQNL_MSG_VERDICT, queue->number);
    int error;

    mnl_attr_put(message, NFQA_VERDICT_HDR, sizeof verdict, &verdict);
    error = netlink_ask(queue->packets_fd, &request);
    return error == ENOENT ? 0 : error; /* The reload of a firewall has emptied all queues. */
}

/* The packet keeps the address of its client. */
static int send_on(const struct syn *syn)
{
    return raw_packet_send(&syn->server, syn->bytes, syn->size);
}

static enum status pass_on(
    const struct syn_queue *queue, const struct packet *packet, bool have_left, struct err *err)
{
    const bool is_sent = have_left && may_send(&queue->addresses, packet);
    int error;

    /* A SYN that is dropped costs its client a second. One that is masqueraded ends its login. */
    if (is_sent && queue->nat_error != 0) {
        return ERR(
            err, IO,
            "could not forward a SYN to the next primary, because the kernel rejected the rule "
            "that exempts it from NAT (%s); the module nft_ct is required",
            strerror(queue->nat_error));
    }
    error = is_sent ? send_on(&packet->syn) : accept_here(queue, packet);
    if (error == 0) {
        return STATUS_OK;
    }
    if (is_sent) {
        return ERR(
            err, IO,
            "could not forward a SYN to the next primary (%s); allow outgoing packets for the VIP "
            "in the firewall",
            strerror(error));
    }
    return ERR(err, IO, "could not return a SYN to the kernel (%s)", strerror(error));
}

enum status syn_queue_release(
    const struct syn_queue *queue, bool have_left, uint32_t *count, struct err *err)
{
    /* Only the pages that are written cost memory. */
    struct packet *packets = malloc(SYN_QUEUE_PACKETS_MAX * sizeof *packets);
    const int error = syn_rules_flush(queue->rules_fd, queue->number);
    enum status status = STATUS_OK;

    ASSERT(packets != NULL);
    if (error != 0) {
        status = ERR(err, IO, "the kernel did not remove a rule in time (%s)", strerror(error));
    }
    *count = read_packets(queue->packets_fd, packets);
    for (uint32_t i = 0; i < *count; i++) {
        const enum status passed = pass_on(queue, &packets[i], have_left, err);

        status = passed == STATUS_OK ? status : passed;
        if (i % BATCH == BATCH - 1) {
            (void)poll(NULL, 0, BATCH_MS);
        }
    }
    free(packets);
    return status;
}
