#include "pgctl/os/logins_sys.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/os/proc_sys.h"

#define NEWEST        128 /* Older children are through with their login, or hang in it. */
#define LOOK_EVERY_MS 4
#define ARRIVAL_MS    40 /* A connection that was made before the wait has its process by then. */
#define CALM_MS       20 /* A driver sends its first statements in this time. */

/* A process stays in this list. The kernel's list of children may skip one while another ends, and
 * a title says nothing for a moment while it changes. */
struct watched {
    pid_t pids[NEWEST];
    uint32_t count;
    uint32_t under_way; /* At the last look. */
    bool some_work;     /* One of those runs, or waits for a processor or a disk. */
};

/* Until it has read the client's first packet, a child has the title of the postmaster. So that
 * covers the handshake of TLS. */
bool logins_title_is_under_way(const char *title)
{
    if (!text_starts_with(title, "postgres: ")) {
        return title[0] != '\0';
    }
    return proc_title_is_session(title) &&
           (text_ends_with(title, " initializing") || text_ends_with(title, " authentication") ||
            text_ends_with(title, " startup"));
}

static bool is_under_way(pid_t pid)
{
    char title[PROC_TITLE_SIZE];

    return proc_read_title(pid, title) && logins_title_is_under_way(title);
}

static void watch_if_under_way(void *context, pid_t pid)
{
    struct watched *watched = context;

    for (uint32_t i = 0; i < watched->count; i++) {
        if (watched->pids[i] == pid) {
            return;
        }
    }
    if (watched->count < NEWEST && is_under_way(pid)) {
        watched->pids[watched->count++] = pid;
    }
}

static void look(struct watched *watched)
{
    watched->under_way = 0;
    watched->some_work = false;
    for (uint32_t i = 0; i < watched->count; i++) {
        if (is_under_way(watched->pids[i])) {
            watched->under_way++;
            watched->some_work = watched->some_work || !proc_is_asleep(watched->pids[i]);
        }
    }
}

static int add_queue(const struct nlmsghdr *message, void *count)
{
    const struct inet_diag_msg *listener = mnl_nlmsg_get_payload(message);

    *(uint32_t *)count += listener->idiag_rqueue;
    return MNL_CB_OK;
}

/* The kernel answers at once, and the few sockets that listen at one port fit into one datagram. */
static uint32_t count_unaccepted(uint8_t family, uint16_t port)
{
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } question = {
        .head.nlmsg_len = sizeof question,
        .head.nlmsg_type = SOCK_DIAG_BY_FAMILY,
        .head.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP,
        .body.sdiag_family = family,
        .body.sdiag_protocol = IPPROTO_TCP,
        .body.idiag_states = 1U << TCP_LISTEN,
        .body.id.idiag_sport = htons(port),
    };
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    _Alignas(struct nlmsghdr) uint8_t answer[4096];
    uint32_t count = 0;
    ssize_t size = 0;

    if (fd == -1) {
        return 0;
    }
    if (send(fd, &question, sizeof question, 0) != -1) {
        size = recv(fd, answer, sizeof answer, MSG_DONTWAIT);
    }
    (void)close(fd);
    if (size <= 0 || mnl_cb_run(answer, (size_t)size, 0, 0, add_queue, &count) == MNL_CB_ERROR) {
        return 0;
    }
    return count;
}

uint32_t logins_count(pid_t postmaster, uint16_t port)
{
    struct watched watched = {.count = 0};

    proc_each_newest(postmaster, NEWEST, watch_if_under_way, &watched);
    return watched.count + count_unaccepted(AF_INET, port) + count_unaccepted(AF_INET6, port);
}

void logins_await(pid_t postmaster, uint64_t idle_ms, uint64_t most_ms)
{
    const uint64_t began_ms = clock_boot_ms();
    struct watched watched = {.count = 0};
    uint64_t accepted_ms = 0; /* When the postmaster was first seen with nothing left to accept. */
    uint64_t busy_ms = began_ms;
    uint64_t moved_ms = began_ms;
    bool takes_new_ones = true;

    for (;;) {
        const uint64_t now_ms = clock_boot_ms();
        const uint32_t before = watched.under_way;

        /* They were under way until some time after the last look. */
        busy_ms = before > 0 || accepted_ms == 0 ? now_ms : busy_ms;
        if (accepted_ms == 0 && proc_is_asleep(postmaster)) {
            accepted_ms = now_ms;
        }
        if (takes_new_ones) {
            proc_each_newest(postmaster, NEWEST, watch_if_under_way, &watched);
            takes_new_ones = accepted_ms == 0 || time_since(now_ms, accepted_ms) < ARRIVAL_MS;
        }
        look(&watched);
        moved_ms = watched.some_work || watched.under_way != before ? now_ms : moved_ms;
        if ((watched.under_way == 0 && time_since(now_ms, busy_ms) >= CALM_MS) ||
            time_since(now_ms, moved_ms) >= idle_ms || time_since(now_ms, began_ms) >= most_ms) {
            return;
        }
        (void)poll(NULL, 0, LOOK_EVERY_MS);
    }
}
