#include "api/user_sys.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/ip_sys.h"

struct question {
    struct nlmsghdr head;
    struct inet_diag_req_v2 body;
};

struct reply {
    struct nlmsghdr head;
    struct inet_diag_msg body;
};

static bool read_end(const struct sockaddr_storage *end, struct ip *address, in_port_t *port)
{
    *port = htons(ip_port_of(end));
    return ip_of_socket_address(end, address);
}

/* The connection as the other end sees it. */
static bool make_question(int fd, struct question *question)
{
    struct inet_diag_sockid *id = &question->body.id;
    struct sockaddr_storage ours = {0};
    struct sockaddr_storage theirs = {0};
    socklen_t ours_size = sizeof ours;
    socklen_t theirs_size = sizeof theirs;
    struct ip from;
    struct ip to;
    size_t skipped;

    *question = (struct question){
        .head =
            {
                   .nlmsg_len = sizeof *question,
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST,
                   },
        .body.sdiag_protocol = IPPROTO_TCP,
        .body.idiag_states = UINT32_MAX,
        .body.id.idiag_cookie = {INET_DIAG_NOCOOKIE,                             INET_DIAG_NOCOOKIE                                                    },
    };
    if (getsockname(fd, (struct sockaddr *)&ours, &ours_size) != 0 ||
        getpeername(fd, (struct sockaddr *)&theirs, &theirs_size) != 0 ||
        !read_end(&theirs, &from, &id->idiag_sport) || !read_end(&ours, &to, &id->idiag_dport)) {
        return false;
    }
    skipped = ip_is_v4(&from) ? IP_V4_OFFSET : 0;
    question->body.sdiag_family = skipped != 0 ? AF_INET : AF_INET6;
    memcpy(id->idiag_src, &from.bytes[skipped], sizeof from.bytes - skipped);
    memcpy(id->idiag_dst, &to.bytes[skipped], sizeof to.bytes - skipped);
    return true;
}

static bool ask_kernel(const struct question *question, struct reply *reply)
{
    const int kernel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    bool answered;

    if (kernel == -1) {
        return false;
    }
    /* The answer is there when send() returns. */
    answered = send(kernel, question, sizeof *question, 0) == (ssize_t)sizeof *question &&
               recv(kernel, reply, sizeof *reply, MSG_DONTWAIT) == (ssize_t)sizeof *reply &&
               reply->head.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    (void)close(kernel);
    return answered;
}

/*
 * A socket that its program has closed has no inode, and the kernel then calls root its user. If
 * there is no such connection on this machine, the kernel tells a program that listens at the port.
 */
bool user_find_peer(int fd, uint32_t *uid)
{
    struct question question;
    struct reply reply;

    if (!make_question(fd, &question) || !ask_kernel(&question, &reply) ||
        reply.body.idiag_inode == 0 || reply.body.idiag_state == TCP_LISTEN) {
        return false;
    }
    *uid = reply.body.idiag_uid;
    return true;
}
