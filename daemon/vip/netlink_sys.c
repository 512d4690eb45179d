#include "daemon/vip/netlink_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/bytes.h"

struct message_head {
    struct nlmsghdr head;
    struct nfgenmsg body;
};

static size_t aligned(size_t size)
{
    return (size + 3) / 4 * 4;
}

static void append(struct netlink_request *request, const void *data, size_t size)
{
    uint32_t length;

    ASSERT(request->size + aligned(size) <= sizeof request->bytes);
    memcpy(&request->bytes[request->size], data, size);
    request->size += (uint32_t)aligned(size);
    length = request->size - request->last;
    memcpy(&request->bytes[request->last], &length, sizeof length);
}

void netlink_begin(
    struct netlink_request *request, uint16_t type, uint16_t flags, uint8_t family,
    uint16_t resource)
{
    const struct message_head message = {
        .head = {.nlmsg_type = type,     .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags)},
        .body = {.nfgen_family = family, .res_id = htons(resource)                       },
    };

    request->last = request->size;
    append(request, &message, sizeof message);
}

void netlink_add(struct netlink_request *request, uint16_t type, const void *data, size_t size)
{
    const struct nlattr head = {.nla_len = (uint16_t)(sizeof head + size), .nla_type = type};

    append(request, &head, sizeof head);
    append(request, data, size);
}

void netlink_add_text(struct netlink_request *request, uint16_t type, const char *text)
{
    netlink_add(request, type, text, strlen(text) + 1);
}

void netlink_add_u16(struct netlink_request *request, uint16_t type, uint16_t value)
{
    const uint16_t sent = htons(value);

    netlink_add(request, type, &sent, sizeof sent);
}

void netlink_add_u32(struct netlink_request *request, uint16_t type, uint32_t value)
{
    uint8_t bytes[sizeof value];

    put_u32(bytes, value);
    netlink_add(request, type, bytes, sizeof bytes);
}

void netlink_add_u64(struct netlink_request *request, uint16_t type, uint64_t value)
{
    uint8_t bytes[sizeof value];

    put_u64(bytes, value);
    netlink_add(request, type, bytes, sizeof bytes);
}

uint32_t netlink_begin_nest(struct netlink_request *request, uint16_t type)
{
    const uint32_t nest = request->size;

    netlink_add(request, (uint16_t)(type | NLA_F_NESTED), "", 0);
    return nest;
}

void netlink_end_nest(struct netlink_request *request, uint32_t nest)
{
    const uint16_t length = (uint16_t)(request->size - nest);

    memcpy(&request->bytes[nest], &length, sizeof length);
}

int netlink_open(void)
{
    return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
}

/* No message asks for an acknowledgement, so the kernel answers only with errors. */
int netlink_ask(int fd, const struct netlink_request *request)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr body;
    } answer;
    ssize_t size;
    int error = 0;

    if (send(fd, request->bytes, request->size, 0) == -1) {
        return errno;
    }
    while ((size = recv(fd, &answer, sizeof answer, MSG_DONTWAIT)) != -1) {
        if (error == 0 && size == sizeof answer && answer.head.nlmsg_type == NLMSG_ERROR) {
            error = -answer.body.error;
        }
    }
    return error != 0 || errno == EAGAIN ? error : errno;
}

const uint8_t *netlink_find(const uint8_t *message, size_t size, uint16_t type, size_t *data_size)
{
    struct nlattr head;

    for (size_t at = sizeof(struct message_head); at + sizeof head <= size;
         at += aligned(head.nla_len)) {
        memcpy(&head, &message[at], sizeof head);
        if (head.nla_len < sizeof head || at + head.nla_len > size) {
            break;
        }
        if ((head.nla_type & NLA_TYPE_MASK) == type) {
            *data_size = head.nla_len - sizeof head;
            return &message[at + sizeof head];
        }
    }
    return NULL;
}
