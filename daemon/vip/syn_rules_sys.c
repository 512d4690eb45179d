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
 *       chain send_logins {
 *           type filter hook output priority raw - 10
 *           ip daddr 10.0.0.50 ip saddr != 10.0.0.50 meta priority 0:d430 notrack
 *       }
 *   }
 *
 * The first chain comes before routing, because the address leaves while the SYNs still come. It
 * also comes before the connection tracking and the firewall, so a SYN that goes on here meets both
 * as if it had just arrived.
 *
 * The second chain keeps NAT away from the SYNs that are sent on. A node that masquerades would
 * give them its own address, and the next primary would answer this node instead of the client.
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
#include "daemon/vip/raw_packet_sys.h"
#include "daemon/vip/syn.h"

#define CHAIN      "hold_logins"
#define SEND_CHAIN "send_logins"
#define PORTS      "ports"
#define PORTS_ID   1
#define PRIORITY   (-310)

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
static struct nlmsghdr *begin_change(
    struct netlink_request *request, uint16_t kind, uint16_t flags, uint16_t queue)
{
    struct nlmsghdr *message = netlink_begin(
        request, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | kind), flags, NFPROTO_INET, 0);
    char table[32];

    text_print(table, sizeof table, "pgbaton_%u", queue);
    mnl_attr_put_strz(message, NFTA_TABLE_NAME, table);
    return message;
}

static void add_value(struct nlmsghdr *message, uint16_t type, const void *data, size_t size)
{
    struct nlattr *nest = mnl_attr_nest_start(message, type);

    mnl_attr_put(message, NFTA_DATA_VALUE, size, data);
    mnl_attr_nest_end(message, nest);
}

/* --- The expressions of a rule. They all work on one register. --- */

struct expression {
    struct nlattr *element;
    struct nlattr *data;
};

static struct expression begin_expression(struct nlmsghdr *message, const char *name)
{
    struct expression expression = {.element = mnl_attr_nest_start(message, NFTA_LIST_ELEM)};

    mnl_attr_put_strz(message, NFTA_EXPR_NAME, name);
    expression.data = mnl_attr_nest_start(message, NFTA_EXPR_DATA);
    return expression;
}

static void end_expression(struct nlmsghdr *message, struct expression expression)
{
    mnl_attr_nest_end(message, expression.data);
    mnl_attr_nest_end(message, expression.element);
}

static void load_meta(struct nlmsghdr *message, uint32_t key)
{
    const struct expression expression = begin_expression(message, "meta");

    mnl_attr_put_u32(message, NFTA_META_DREG, htonl(NFT_REG_1));
    mnl_attr_put_u32(message, NFTA_META_KEY, htonl(key));
    end_expression(message, expression);
}

static void load_bytes(struct nlmsghdr *message, uint32_t header, uint32_t offset, uint32_t size)
{
    const struct expression expression = begin_expression(message, "payload");

    mnl_attr_put_u32(message, NFTA_PAYLOAD_DREG, htonl(NFT_REG_1));
    mnl_attr_put_u32(message, NFTA_PAYLOAD_BASE, htonl(header));
    mnl_attr_put_u32(message, NFTA_PAYLOAD_OFFSET, htonl(offset));
    mnl_attr_put_u32(message, NFTA_PAYLOAD_LEN, htonl(size));
    end_expression(message, expression);
}

static void keep_bits(struct nlmsghdr *message, uint8_t mask)
{
    const struct expression expression = begin_expression(message, "bitwise");

    mnl_attr_put_u32(message, NFTA_BITWISE_SREG, htonl(NFT_REG_1));
    mnl_attr_put_u32(message, NFTA_BITWISE_DREG, htonl(NFT_REG_1));
    mnl_attr_put_u32(message, NFTA_BITWISE_LEN, htonl(1));
    add_value(message, NFTA_BITWISE_MASK, &mask, 1);
    add_value(message, NFTA_BITWISE_XOR, &(uint8_t){0}, 1);
    end_expression(message, expression);
}

static void compare(struct nlmsghdr *message, uint32_t how, const void *data, size_t size)
{
    const struct expression expression = begin_expression(message, "cmp");

    mnl_attr_put_u32(message, NFTA_CMP_SREG, htonl(NFT_REG_1));
    mnl_attr_put_u32(message, NFTA_CMP_OP, htonl(how));
    add_value(message, NFTA_CMP_DATA, data, size);
    end_expression(message, expression);
}

static void look_up_port(struct nlmsghdr *message)
{
    const struct expression expression = begin_expression(message, "lookup");

    mnl_attr_put_u32(message, NFTA_LOOKUP_SREG, htonl(NFT_REG_1));
    mnl_attr_put_strz(message, NFTA_LOOKUP_SET, PORTS);
    mnl_attr_put_u32(message, NFTA_LOOKUP_SET_ID, htonl(PORTS_ID));
    end_expression(message, expression);
}

static void enqueue(struct nlmsghdr *message, uint16_t queue, enum way way)
{
    const struct xt_NFQ_info_v3 target = {
        .queuenum = queue, .queues_total = 1, .flags = NFQ_FLAG_BYPASS};
    const struct expression expression =
        begin_expression(message, way == WAY_OF_NFTABLES ? "queue" : "target");

    if (way == WAY_OF_NFTABLES) {
        mnl_attr_put_u16(message, NFTA_QUEUE_NUM, htons(queue));
        mnl_attr_put_u16(message, NFTA_QUEUE_FLAGS, htons(NFT_QUEUE_FLAG_BYPASS));
    } else {
        mnl_attr_put_strz(message, NFTA_TARGET_NAME, "NFQUEUE");
        mnl_attr_put_u32(message, NFTA_TARGET_REV, htonl(3));
        mnl_attr_put(message, NFTA_TARGET_INFO, sizeof target, &target);
    }
    end_expression(message, expression);
}

/* --- The table. --- */

/* A client on this machine may have got the floating address as its own. It could not go on
 * without that address, so it is refused at once. */
static void match_address(struct nlmsghdr *message, const struct ip *address)
{
    const bool is_v4 = ip_is_v4(address);
    const uint8_t family = is_v4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
    const uint32_t size = (uint32_t)ip_plain_size(address);
    const uint32_t source = is_v4 ? SYN_V4_SOURCE : SYN_V6_SOURCE;

    load_meta(message, NFT_META_NFPROTO);
    compare(message, NFT_CMP_EQ, &family, 1);
    load_bytes(message, NFT_PAYLOAD_NETWORK_HEADER, source + size, size);
    compare(message, NFT_CMP_EQ, ip_plain_bytes(address), size);
    load_bytes(message, NFT_PAYLOAD_NETWORK_HEADER, source, size);
    compare(message, NFT_CMP_NEQ, ip_plain_bytes(address), size);
}

static void add_rule(
    struct netlink_request *request, uint16_t queue, const struct ip *address, enum way way)
{
    struct nlmsghdr *message =
        begin_change(request, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, queue);
    struct nlattr *expressions;

    mnl_attr_put_strz(message, NFTA_RULE_CHAIN, CHAIN);
    expressions = mnl_attr_nest_start(message, NFTA_RULE_EXPRESSIONS);
    match_address(message, address);
    load_meta(message, NFT_META_L4PROTO);
    compare(message, NFT_CMP_EQ, &(uint8_t){IPPROTO_TCP}, 1);
    load_bytes(message, NFT_PAYLOAD_TRANSPORT_HEADER, SYN_TCP_FLAGS, 1);
    keep_bits(message, SYN_FLAG_SYN | SYN_FLAG_ACK);
    compare(message, NFT_CMP_EQ, &(uint8_t){SYN_FLAG_SYN}, 1);
    load_bytes(message, NFT_PAYLOAD_TRANSPORT_HEADER, SYN_TCP_SERVER_PORT, 2);
    look_up_port(message);
    enqueue(message, queue, way);
    mnl_attr_nest_end(message, expressions);
}

static void add_chain(
    struct netlink_request *request, uint16_t queue, const char *name, uint32_t hook_number)
{
    struct nlmsghdr *message = begin_change(request, NFT_MSG_NEWCHAIN, NLM_F_CREATE, queue);
    struct nlattr *hook;

    mnl_attr_put_strz(message, NFTA_CHAIN_NAME, name);
    mnl_attr_put_strz(message, NFTA_CHAIN_TYPE, "filter");
    hook = mnl_attr_nest_start(message, NFTA_CHAIN_HOOK);
    mnl_attr_put_u32(message, NFTA_HOOK_HOOKNUM, htonl(hook_number));
    mnl_attr_put_u32(message, NFTA_HOOK_PRIORITY, htonl((uint32_t)PRIORITY));
    mnl_attr_nest_end(message, hook);
}

static void add_frame(struct netlink_request *request, uint16_t queue)
{
    struct nlmsghdr *message;

    message = begin_change(request, NFT_MSG_NEWTABLE, NLM_F_CREATE | NLM_F_EXCL, queue);
    mnl_attr_put_u32(message, NFTA_TABLE_FLAGS, htonl(TABLE_HAS_OWNER));

    message = begin_change(request, NFT_MSG_NEWSET, NLM_F_CREATE, queue);
    mnl_attr_put_strz(message, NFTA_SET_NAME, PORTS);
    mnl_attr_put_u32(message, NFTA_SET_ID, htonl(PORTS_ID));
    mnl_attr_put_u32(message, NFTA_SET_FLAGS, htonl(NFT_SET_TIMEOUT));
    mnl_attr_put_u32(message, NFTA_SET_KEY_TYPE, htonl(TYPE_INET_SERVICE));
    mnl_attr_put_u32(message, NFTA_SET_KEY_LEN, htonl(sizeof(uint16_t)));

    add_chain(request, queue, CHAIN, NF_INET_PRE_ROUTING);
}

static int create(int fd, uint16_t queue, const struct ip addresses[], uint32_t count, enum way way)
{
    struct netlink_request request = {.last = NULL};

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

static void add_notrack(struct netlink_request *request, uint16_t queue, const struct ip *address)
{
    const uint32_t priority = RAW_PACKET_PRIORITY;
    struct nlmsghdr *message =
        begin_change(request, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, queue);
    struct nlattr *expressions;

    mnl_attr_put_strz(message, NFTA_RULE_CHAIN, SEND_CHAIN);
    expressions = mnl_attr_nest_start(message, NFTA_RULE_EXPRESSIONS);
    match_address(message, address);
    load_meta(message, NFT_META_PRIORITY);
    compare(message, NFT_CMP_EQ, &priority, sizeof priority);
    end_expression(message, begin_expression(message, "notrack"));
    mnl_attr_nest_end(message, expressions);
}

int syn_rules_bypass_nat(int fd, uint16_t queue, const struct ip addresses[], uint32_t count)
{
    struct netlink_request request = {.last = NULL};

    begin_batch(&request);
    add_chain(&request, queue, SEND_CHAIN, NF_INET_LOCAL_OUT);
    for (uint32_t i = 0; i < count; i++) {
        add_notrack(&request, queue, &addresses[i]);
    }
    return commit(fd, &request);
}

int syn_rules_add_port(int fd, uint16_t queue, uint16_t port, uint64_t most_ms)
{
    struct netlink_request request = {.last = NULL};
    const uint16_t key = htons(port);
    struct nlmsghdr *message;
    struct nlattr *elements;
    struct nlattr *element;

    begin_batch(&request);
    message = begin_change(&request, NFT_MSG_NEWSETELEM, NLM_F_CREATE, queue);
    mnl_attr_put_strz(message, NFTA_SET_ELEM_LIST_SET, PORTS);
    elements = mnl_attr_nest_start(message, NFTA_SET_ELEM_LIST_ELEMENTS);
    element = mnl_attr_nest_start(message, NFTA_LIST_ELEM);
    add_value(message, NFTA_SET_ELEM_KEY, &key, sizeof key);
    mnl_attr_put_u64(message, NFTA_SET_ELEM_TIMEOUT, htobe64(most_ms));
    mnl_attr_nest_end(message, element);
    mnl_attr_nest_end(message, elements);
    return commit(fd, &request);
}

int syn_rules_flush(int fd, uint16_t queue)
{
    struct netlink_request request = {.last = NULL};

    begin_batch(&request);
    mnl_attr_put_strz(begin_change(&request, NFT_MSG_DELRULE, 0, queue), NFTA_RULE_CHAIN, CHAIN);
    return commit(fd, &request);
}
