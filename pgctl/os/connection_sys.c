#include "pgctl/os/connection_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct question {
    struct nlmsghdr head;
    struct inet_diag_req_v2 body;
};

struct answer {
    struct nlmsghdr head;
    union {
        struct inet_diag_msg found;
        struct nlmsgerr failure;
    };
};

/* 0, or the error. */
static int ask(int fd, const struct question *question, struct answer *answer)
{
    if (send(fd, question, sizeof *question, 0) == -1 ||
        recv(fd, answer, sizeof *answer, MSG_DONTWAIT) == -1) {
        return errno;
    }
    return answer->head.nlmsg_type == NLMSG_ERROR ? -answer->failure.error : 0;
}

static enum status find_and_abort(int fd, struct question *question, struct err *err)
{
    struct answer answer = {0};
    int error = ask(fd, question, &answer);

    /* In the place of a connection that is gone, the kernel finds the socket that listens. */
    if (error == 0 && answer.found.idiag_state == TCP_LISTEN) {
        error = ENOENT;
    }
    if (error != 0) {
        return ERR(
            err, NOT_FOUND, "could not look up a connection in the kernel: %s", strerror(error));
    }
    if (answer.found.idiag_rqueue > 0) {
        return ERR(err, REFUSED, "a connection has %u unread bytes", answer.found.idiag_rqueue);
    }
    question->head.nlmsg_type = SOCK_DESTROY;
    question->head.nlmsg_flags |= NLM_F_ACK;
    question->body.id.idiag_cookie[0] = answer.found.id.idiag_cookie[0];
    question->body.id.idiag_cookie[1] = answer.found.id.idiag_cookie[1];
    error = ask(fd, question, &answer);
    if (error != 0) {
        return ERR(err, IO, "the kernel could not close a connection: %s", strerror(error));
    }
    return STATUS_OK;
}

enum status connection_abort(const struct connection *connection, struct err *err)
{
    const bool is_v4 = ip_is_v4(&connection->here);
    const size_t skip = is_v4 ? IP_V4_OFFSET : 0;
    struct question question = {
        .head.nlmsg_len = sizeof question,
        .head.nlmsg_type = SOCK_DIAG_BY_FAMILY,
        .head.nlmsg_flags = NLM_F_REQUEST,
        .body.sdiag_family = is_v4 ? AF_INET : AF_INET6,
        .body.sdiag_protocol = IPPROTO_TCP,
        .body.id.idiag_sport = htons(connection->here_port),
        .body.id.idiag_dport = htons(connection->there_port),
        .body.id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
    };
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    enum status status;

    if (fd == -1) {
        return ERR(err, IO, "could not query the kernel about connections: %s", strerror(errno));
    }
    memcpy(question.body.id.idiag_src, &connection->here.bytes[skip], sizeof(struct ip) - skip);
    memcpy(question.body.id.idiag_dst, &connection->there.bytes[skip], sizeof(struct ip) - skip);
    status = find_and_abort(fd, &question, err);
    (void)close(fd);
    return status;
}
