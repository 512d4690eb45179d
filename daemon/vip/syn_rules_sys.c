/*
 * `nft list ruleset` shows this:
 *
 *   table inet pgbaton_54320 {
 *       flags owner
 *       set ports { type inet_service; flags timeout; elements = { 5432 timeout 11s } }
 *       chain hold_logins {
 *           type filter hook prerouting priority raw - 10
 *           ip daddr 10.0.0.50 ip saddr != 10.0.0.50 tcp flags & (syn | ack) == syn
 *               tcp dport @ports queue flags bypass to 54320
 *       }
 *   }
 *
 * The chain comes before routing, because the address leaves while the SYNs still come. It also
 * comes before the connection tracking and the firewall, so a SYN that goes on here meets both as
 * if it had just arrived.
 */
#include "daemon/vip/syn_rules_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/xt_NFQUEUE.h>
#include <linux/netlink.h>
#include <stdbool.h>

#include "base/text.h"
#include "daemon/vip/netlink_sys.h"
#include "daemon/vip/syn.h"

#define CHAIN    "hold_logins"
#define PORTS    "ports"
#define PORTS_ID 1
#define PRIORITY (-310)

#define TABLE_HAS_OWNER   2  /* NFT_TABLE_F_OWNER, which older headers lack. */
#define TYPE_INET_SERVICE 13 /* With it `nft` prints the elements as ports. */

/* Some kernels are built with only one of the two ways into a queue. */
enum way {
    WAY_OF_NFTABLES,
    WAY_OF_IPTABLES,
};

/* --- Messages. --- */

static void begin_batch(struct netlink_request *request)
{
    netlink_begin(request, NFNL_MSG_BATCH_BEGIN, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
}

static int commit(int fd, struct netlink_request *request)
{
    netlink_begin(request, NFNL_MSG_BATCH_END, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
    return netlink_ask(fd, request);
}

/* Each kind of message names its table in the attribute 1. */
static void begin_change(
    struct netlink_request *request, uint16_t kind, uint16_t flags, uint16_t queue)
{
    char table[32];

    text_print(table, sizeof table, "pgbaton_%u", queue);
    netlink_begin(request, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | kind), flags, NFPROTO_INET, 0);
    netlink_add_text(request, NFTA_TABLE_NAME, table);
}

static void add_value(struct netlink_request *request, uint16_t type, const void *data, size_t size)
{
    const uint32_t nest = netlink_begin_nest(request, type);

    netlink_add(request, NFTA_DATA_VALUE, data, size);
    netlink_end_nest(request, nest);
}

/* --- The expressions of a rule. They all work on one register. --- */

struct expression {
    uint32_t element;
    uint32_t data;
};

static struct expression begin_expression(struct netlink_request *request, const char *name)
{
    struct expression expression = {.element = netlink_begin_nest(request, NFTA_LIST_ELEM)};

    netlink_add_text(request, NFTA_EXPR_NAME, name);
    expression.data = netlink_begin_nest(request, NFTA_EXPR_DATA);
    return expression;
}

static void end_expression(struct netlink_request *request, struct expression expression)
{
    netlink_end_nest(request, expression.data);
    netlink_end_nest(request, expression.element);
}

static void load_meta(struct netlink_request *request, uint32_t key)
{
    const struct expression expression = begin_expression(request, "meta");

    netlink_add_u32(request, NFTA_META_DREG, NFT_REG_1);
    netlink_add_u32(request, NFTA_META_KEY, key);
    end_expression(request, expression);
}

static void load_bytes(
    struct netlink_request *request, uint32_t header, uint32_t offset, uint32_t size)
{
    const struct expression expression = begin_expression(request, "payload");

    netlink_add_u32(request, NFTA_PAYLOAD_DREG, NFT_REG_1);
    netlink_add_u32(request, NFTA_PAYLOAD_BASE, header);
    netlink_add_u32(request, NFTA_PAYLOAD_OFFSET, offset);
    netlink_add_u32(request, NFTA_PAYLOAD_LEN, size);
    end_expression(request, expression);
}

static void keep_bits(struct netlink_request *request, uint8_t mask)
{
    const struct expression expression = begin_expression(request, "bitwise");

    netlink_add_u32(request, NFTA_BITWISE_SREG, NFT_REG_1);
    netlink_add_u32(request, NFTA_BITWISE_DREG, NFT_REG_1);
    netlink_add_u32(request, NFTA_BITWISE_LEN, 1);
    add_value(request, NFTA_BITWISE_MASK, &mask, 1);
    add_value(request, NFTA_BITWISE_XOR, &(uint8_t){0}, 1);
    end_expression(request, expression);
}

static void compare(struct netlink_request *request, uint32_t how, const void *data, size_t size)
{
    const struct expression expression = begin_expression(request, "cmp");

    netlink_add_u32(request, NFTA_CMP_SREG, NFT_REG_1);
    netlink_add_u32(request, NFTA_CMP_OP, how);
    add_value(request, NFTA_CMP_DATA, data, size);
    end_expression(request, expression);
}

static void look_up_port(struct netlink_request *request)
{
    const struct expression expression = begin_expression(request, "lookup");

    netlink_add_u32(request, NFTA_LOOKUP_SREG, NFT_REG_1);
    netlink_add_text(request, NFTA_LOOKUP_SET, PORTS);
    netlink_add_u32(request, NFTA_LOOKUP_SET_ID, PORTS_ID);
    end_expression(request, expression);
}

static void enqueue(struct netlink_request *request, uint16_t queue, enum way way)
{
    const struct xt_NFQ_info_v3 target = {
        .queuenum = queue, .queues_total = 1, .flags = NFQ_FLAG_BYPASS};
    const struct expression expression =
        begin_expression(request, way == WAY_OF_NFTABLES ? "queue" : "target");

    if (way == WAY_OF_NFTABLES) {
        netlink_add_u16(request, NFTA_QUEUE_NUM, queue);
        netlink_add_u16(request, NFTA_QUEUE_FLAGS, NFT_QUEUE_FLAG_BYPASS);
    } else {
        netlink_add_text(request, NFTA_TARGET_NAME, "NFQUEUE");
        netlink_add_u32(request, NFTA_TARGET_REV, 3);
        netlink_add(request, NFTA_TARGET_INFO, &target, sizeof target);
    }
    end_expression(request, expression);
}

/* --- The table. --- */

/* A client on this machine may have got the floating address as its own. It could not go on
 * without that address, so it is refused at once. */
static void match_address(struct netlink_request *request, const struct ip *address)
{
    const bool is_v4 = ip_is_v4(address);
    const uint8_t family = is_v4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
    const uint32_t size = (uint32_t)ip_plain_size(address);
    const uint32_t source = is_v4 ? SYN_V4_SOURCE : SYN_V6_SOURCE;

    load_meta(request, NFT_META_NFPROTO);
    compare(request, NFT_CMP_EQ, &family, 1);
    load_bytes(request, NFT_PAYLOAD_NETWORK_HEADER, source + size, size);
    compare(request, NFT_CMP_EQ, ip_plain_bytes(address), size);
    load_bytes(request, NFT_PAYLOAD_NETWORK_HEADER, source, size);
    compare(request, NFT_CMP_NEQ, ip_plain_bytes(address), size);
}

static void add_rule(
    struct netlink_request *request, uint16_t queue, const struct ip *address, enum way way)
{
    uint32_t expressions;

    begin_change(request, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, queue);
    netlink_add_text(request, NFTA_RULE_CHAIN, CHAIN);
    expressions = netlink_begin_nest(request, NFTA_RULE_EXPRESSIONS);
    match_address(request, address);
    load_meta(request, NFT_META_L4PROTO);
    compare(request, NFT_CMP_EQ, &(uint8_t){IPPROTO_TCP}, 1);
    load_bytes(request, NFT_PAYLOAD_TRANSPORT_HEADER, SYN_TCP_FLAGS, 1);
    keep_bits(request, SYN_FLAG_SYN | SYN_FLAG_ACK);
    compare(request, NFT_CMP_EQ, &(uint8_t){SYN_FLAG_SYN}, 1);
    load_bytes(request, NFT_PAYLOAD_TRANSPORT_HEADER, SYN_TCP_SERVER_PORT, 2);
    look_up_port(request);
    enqueue(request, queue, way);
    netlink_end_nest(request, expressions);
}

static void add_frame(struct netlink_request *request, uint16_t queue)
{
    uint32_t hook;

    begin_change(request, NFT_MSG_NEWTABLE, NLM_F_CREATE | NLM_F_EXCL, queue);
    netlink_add_u32(request, NFTA_TABLE_FLAGS, TABLE_HAS_OWNER);

    begin_change(request, NFT_MSG_NEWSET, NLM_F_CREATE, queue);
    netlink_add_text(request, NFTA_SET_NAME, PORTS);
    netlink_add_u32(request, NFTA_SET_ID, PORTS_ID);
    netlink_add_u32(request, NFTA_SET_FLAGS, NFT_SET_TIMEOUT);
    netlink_add_u32(request, NFTA_SET_KEY_TYPE, TYPE_INET_SERVICE);
    netlink_add_u32(request, NFTA_SET_KEY_LEN, sizeof(uint16_t));

    begin_change(request, NFT_MSG_NEWCHAIN, NLM_F_CREATE, queue);
    netlink_add_text(request, NFTA_CHAIN_NAME, CHAIN);
    netlink_add_text(request, NFTA_CHAIN_TYPE, "filter");
    hook = netlink_begin_nest(request, NFTA_CHAIN_HOOK);
    netlink_add_u32(request, NFTA_HOOK_HOOKNUM, NF_INET_PRE_ROUTING);
    netlink_add_u32(request, NFTA_HOOK_PRIORITY, (uint32_t)PRIORITY);
    netlink_end_nest(request, hook);
}

static int create(int fd, uint16_t queue, const struct ip addresses[], uint32_t count, enum way way)
{
    struct netlink_request request = {.size = 0};

    begin_batch(&request);
    add_frame(&request, queue);
    for (uint32_t i = 0; i < count; i++) {
        add_rule(&request, queue, &addresses[i], way);
    }
    return commit(fd, &request);
}

int syn_rules_create(int fd, uint16_t queue, const struct ip addresses[], uint32_t count)
{
    /* A way that fails costs a search for its module, and the kernel needs time to take the batch
     * back. Only one thread at a time comes here. */
    static enum way way = WAY_OF_NFTABLES;
    int error = create(fd, queue, addresses, count, way);

    if (error == ENOENT) {
        way = way == WAY_OF_NFTABLES ? WAY_OF_IPTABLES : WAY_OF_NFTABLES;
        error = create(fd, queue, addresses, count, way);
    }
    return error;
}

int syn_rules_add_port(int fd, uint16_t queue, uint16_t port, uint64_t most_ms)
{
    struct netlink_request request = {.size = 0};
    const uint16_t key = htons(port);
    uint32_t elements;
    uint32_t element;

    begin_batch(&request);
    begin_change(&request, NFT_MSG_NEWSETELEM, NLM_F_CREATE, queue);
    netlink_add_text(&request, NFTA_SET_ELEM_LIST_SET, PORTS);
    elements = netlink_begin_nest(&request, NFTA_SET_ELEM_LIST_ELEMENTS);
    element = netlink_begin_nest(&request, NFTA_LIST_ELEM);
    add_value(&request, NFTA_SET_ELEM_KEY, &key, sizeof key);
    netlink_add_u64(&request, NFTA_SET_ELEM_TIMEOUT, most_ms);
    netlink_end_nest(&request, element);
    netlink_end_nest(&request, elements);
    return commit(fd, &request);
}

int syn_rules_flush(int fd, uint16_t queue)
{
    struct netlink_request request = {.size = 0};

    begin_batch(&request);
    begin_change(&request, NFT_MSG_DELRULE, 0, queue);
    netlink_add_text(&request, NFTA_RULE_CHAIN, CHAIN);
    return commit(fd, &request);
}
