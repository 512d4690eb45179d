#include "daemon/vip/reset_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/time.h"
#include "daemon/vip/raw_packet_sys.h"
#include "daemon/vip/syn.h"
#include "pgctl/os/connection_sys.h"

#define BATCH     100 /* Segments in one go ... */
#define BATCH_MS  5   /* ... and how long their answers may hold up the next ones. */
#define ANSWER_MS 250 /* After the last segment. */

struct pass {
    const struct reset_list *list;
    int fd; /* The answers come here. */
    bool *is_awaited;
    uint32_t awaited_count;
    uint32_t reset_count;
    enum status status;
    struct err *err;
};

/* The filter compares the last four bytes of the destination, so that the traffic of a busy machine
 * does not crowd the answers out. Returns -1 after a failure. */
static int open_ear(const struct tickle_doors *doors)
{
    struct sock_filter steps[(3 * TICKLE_ADDRESSES_MAX) + 1];
    struct sock_fprog filter = {.len = 0, .filter = steps};
    const struct sockaddr_ll all = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
    const int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    for (uint32_t i = 0; i < doors->count; i++) {
        const struct ip *address = &doors->addresses[i];
        const uint32_t place = ip_is_v4(address) ? SYN_V4_SOURCE + 4 : SYN_V6_SOURCE + 28;
        const uint32_t last_bytes = get_u32(&address->bytes[IP_V4_OFFSET]);

        steps[filter.len++] = (struct sock_filter){BPF_LD | BPF_W | BPF_ABS, 0, 0, place};
        steps[filter.len++] = (struct sock_filter){BPF_JMP | BPF_JEQ | BPF_K, 0, 1, last_bytes};
        steps[filter.len++] = (struct sock_filter){BPF_RET | BPF_K, 0, 0, SYN_BYTES_MAX};
    }
    steps[filter.len++] = (struct sock_filter){BPF_RET | BPF_K, 0, 0, 0};
    if (fd != -1 && (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == -1 ||
                     bind(fd, (const struct sockaddr *)&all, sizeof all) == -1)) {
        const int error = errno;

        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

static bool send_to_client(
    struct pass *pass, const struct tickle_session *session, const uint8_t *packet, size_t size)
{
    const int error = raw_packet_send(&session->client, packet, size);
    char client[IP_TEXT_SIZE];

    if (error != 0) {
        ip_print(&session->client, client, sizeof client);
        pass->status =
            ERR(pass->err, IO,
                "could not send a TCP segment to %s (%s); check the firewall and the routes",
                client, strerror(error));
    }
    return error == 0;
}

/* A reset of ours may be lost, so only the client's own one ends the tries. */
static void take_answer(struct pass *pass, const struct tickle_answer *answer)
{
    const struct reset_list *list = pass->list;
    const uint32_t place = tickle_find(list->sessions, list->count, &answer->session);
    uint8_t packet[TICKLE_PACKET_MAX];

    if (place == list->count || !pass->is_awaited[place]) {
        return;
    }
    pass->is_awaited[place] = false;
    pass->awaited_count--;
    if (answer->is_reset) {
        list->tries_left[place] = 0;
    } else {
        pass->reset_count +=
            send_to_client(pass, &answer->session, packet, tickle_reset_packet(answer, packet));
    }
}

static void await_answers(struct pass *pass, uint64_t most_ms)
{
    const uint64_t end_ms = clock_boot_ms() + most_ms;
    struct pollfd wanted = {.fd = pass->fd, .events = POLLIN};

    for (uint64_t left_ms = most_ms; pass->awaited_count > 0 && left_ms > 0;
         left_ms = time_since(end_ms, clock_boot_ms())) {
        struct sockaddr_ll from = {0};
        socklen_t from_size = sizeof from;
        uint8_t bytes[SYN_BYTES_MAX];
        struct tickle_answer answer;
        const ssize_t size =
            recvfrom(pass->fd, bytes, sizeof bytes, 0, (struct sockaddr *)&from, &from_size);

        if (size == -1) {
            (void)poll(&wanted, 1, (int)left_ms);
        } else if (
            from.sll_pkttype == PACKET_HOST && tickle_read_answer(bytes, (size_t)size, &answer)) {
            take_answer(pass, &answer);
        }
    }
}

/* The answer of a client on this machine would never arrive, but our kernel can end its socket. For
 * every other client this fails. */
static bool abort_own_client(const struct tickle_session *session)
{
    const struct connection of_client = {
        .here = session->client,
        .here_port = session->client_port,
        .there = session->server,
        .there_port = session->server_port,
    };
    struct err why_not;

    return connection_abort(&of_client, &why_not) == STATUS_OK;
}

static void ask_client(struct pass *pass, uint32_t place)
{
    const struct tickle_session *session = &pass->list->sessions[place];
    uint8_t packet[TICKLE_PACKET_MAX];

    if (abort_own_client(session)) {
        pass->list->tries_left[place] = 0;
        pass->reset_count++;
    } else if (send_to_client(pass, session, packet, tickle_packet(session, packet))) {
        pass->is_awaited[place] = true;
        pass->awaited_count++;
    }
}

static void ask_clients(struct pass *pass, const uint32_t places[], uint32_t count)
{
    pass->is_awaited = calloc(pass->list->count, sizeof *pass->is_awaited);
    ASSERT(pass->is_awaited != NULL);
    for (uint32_t i = 0; i < count; i++) {
        ask_client(pass, places[i]);
        if (i % BATCH == BATCH - 1) {
            await_answers(pass, BATCH_MS);
        }
    }
    await_answers(pass, ANSWER_MS);
    free(pass->is_awaited);
}

enum status reset_sessions(
    const struct tickle_doors *doors, const struct reset_list *list, bool spares_open,
    uint32_t *reset_count, struct err *err)
{
    struct pass pass = {.list = list, .status = STATUS_OK, .err = err};
    uint32_t *places = malloc(((size_t)list->count + 1) * sizeof *places);
    uint32_t count = 0;

    ASSERT(places != NULL);
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->tries_left[i] > 0 && !(spares_open && tickle_may_be_open(&list->sessions[i]))) {
            list->tries_left[i]--;
            places[count++] = i;
        }
    }
    if (count > 0) {
        pass.fd = open_ear(doors);
        if (pass.fd == -1) {
            pass.status = ERR(
                err, REFUSED, "could not open a packet socket (%s); the daemon needs CAP_NET_RAW",
                strerror(errno));
        } else {
            ask_clients(&pass, places, count);
            (void)close(pass.fd);
        }
    }
    free(places);
    *reset_count = pass.reset_count;
    return pass.status;
}
