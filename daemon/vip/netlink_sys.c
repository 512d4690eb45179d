#include "daemon/vip/netlink_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"

static size_t size_of(const struct netlink_request *request)
{
    if (request->last == NULL) {
        return 0;
    }
    ASSERT(request->last->nlmsg_len <= NETLINK_MESSAGE_BYTES);
    return (size_t)((const uint8_t *)mnl_nlmsg_get_payload_tail(request->last) - request->bytes);
}

struct nlmsghdr *netlink_begin(
    struct netlink_request *request, uint16_t type, uint16_t flags, uint8_t family,
    uint16_t resource)
{
    const size_t size = size_of(request);
    struct nfgenmsg *body;

    ASSERT(size + NETLINK_MESSAGE_BYTES <= sizeof request->bytes);
    request->last = mnl_nlmsg_put_header(&request->bytes[size]);
    request->last->nlmsg_type = type;
    request->last->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
    body = mnl_nlmsg_put_extra_header(request->last, sizeof *body);
    *body = (struct nfgenmsg){.nfgen_family = family, .res_id = htons(resource)};
    return request->last;
}

int netlink_open(void)
{
    return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
}

bool netlink_has_tracking(void)
{
    return access("/proc/sys/net/netfilter/nf_conntrack_count", F_OK) == 0;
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

    if (send(fd, request->bytes, size_of(request), 0) == -1) {
        return errno;
    }
    while ((size = recv(fd, &answer, sizeof answer, MSG_DONTWAIT)) != -1) {
        if (error == 0 && size == sizeof answer && answer.head.nlmsg_type == NLMSG_ERROR) {
            error = -answer.body.error;
        }
    }
    return error != 0 || errno == EAGAIN ? error : errno;
}
