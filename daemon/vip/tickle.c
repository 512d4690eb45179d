#include "daemon/vip/tickle.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "daemon/vip/syn.h"

#define KIND_REPORT  1
#define FLAG_SETTLED 1
#define FLAG_PARTIAL 2
#define HEAD_BYTES   18

/* Places in a group. */
#define AT_PORT     16
#define AT_CLIENT   18
#define AT_COUNT    34
#define GROUP_BYTES 36

#define PROTOCOL_TCP 6
#define SYN_AND_ACK  0x12
#define FLAG_RST     0x04
#define HOP_LIMIT    64

static void put_u16(uint8_t *bytes, uint32_t value)
{
    bytes[0] = (uint8_t)(value >> 8);
    bytes[1] = (uint8_t)value;
}

static uint16_t get_u16(const uint8_t *bytes)
{
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

int tickle_compare_groups(const struct tickle_session *a, const struct tickle_session *b)
{
    int order = memcmp(&a->server, &b->server, sizeof a->server);

    if (order == 0) {
        order = a->server_port - b->server_port;
    }
    return order != 0 ? order : memcmp(&a->client, &b->client, sizeof a->client);
}

int tickle_compare(const struct tickle_session *a, const struct tickle_session *b)
{
    const int order = tickle_compare_groups(a, b);

    return order != 0 ? order : a->client_port - b->client_port;
}

static int compare_sessions(const void *left, const void *right)
{
    return tickle_compare(left, right);
}

uint32_t tickle_unite(struct tickle_session sessions[], uint32_t count)
{
    uint32_t kept = 0;

    qsort(sessions, count, sizeof *sessions, compare_sessions);
    for (uint32_t i = 0; i < count; i++) {
        if (kept == 0 || compare_sessions(&sessions[kept - 1], &sessions[i]) != 0) {
            sessions[kept++] = sessions[i];
        }
    }
    return kept;
}

uint32_t tickle_find(
    const struct tickle_session sessions[], uint32_t count, const struct tickle_session *wanted)
{
    const struct tickle_session *found =
        bsearch(wanted, sessions, count, sizeof *sessions, compare_sessions);

    return found == NULL ? count : (uint32_t)(found - sessions);
}

uint32_t tickle_encode(
    struct tickle_head *head, struct tickle_session sessions[], uint8_t bytes[TICKLE_REPORT_MAX])
{
    uint32_t size = HEAD_BYTES;
    uint8_t *group = NULL;

    bytes[0] = KIND_REPORT;
    bytes[1] =
        (uint8_t)((head->is_settled ? FLAG_SETTLED : 0) | (head->is_partial ? FLAG_PARTIAL : 0));
    put_u64(&bytes[2], head->epoch);
    put_u64(&bytes[10], head->holder);
    qsort(sessions, head->count, sizeof *sessions, compare_sessions);
    for (uint32_t i = 0; i < head->count; i++) {
        const bool is_first =
            group == NULL || tickle_compare_groups(&sessions[i - 1], &sessions[i]) != 0;

        if (size + (is_first ? GROUP_BYTES : 0) + 2 > TICKLE_REPORT_MAX) {
            head->count = i;
            break;
        }
        if (is_first) {
            group = &bytes[size];
            memcpy(group, &sessions[i].server, sizeof(struct ip));
            put_u16(&group[AT_PORT], sessions[i].server_port);
            memcpy(&group[AT_CLIENT], &sessions[i].client, sizeof(struct ip));
            put_u16(&group[AT_COUNT], 0);
            size += GROUP_BYTES;
        }
        put_u16(&group[AT_COUNT], get_u16(&group[AT_COUNT]) + 1U);
        put_u16(&bytes[size], sessions[i].client_port);
        size += 2;
    }
    return size;
}

/* All but the port of the client. Returns how many of those follow. */
static uint32_t read_group(const uint8_t *group, struct tickle_session *session)
{
    memcpy(&session->server, group, sizeof(struct ip));
    session->server_port = get_u16(&group[AT_PORT]);
    memcpy(&session->client, &group[AT_CLIENT], sizeof(struct ip));
    return get_u16(&group[AT_COUNT]);
}

bool tickle_is_possible(const struct tickle_session *session)
{
    return ip_is_of_one_machine(&session->server) && ip_is_of_one_machine(&session->client) &&
           ip_is_v4(&session->server) == ip_is_v4(&session->client);
}

bool tickle_decode(const uint8_t *bytes, uint32_t size, struct tickle_head *head)
{
    uint32_t at = HEAD_BYTES;

    if (size < HEAD_BYTES || size > TICKLE_REPORT_MAX || bytes[0] != KIND_REPORT) {
        return false;
    }
    *head = (struct tickle_head){
        .epoch = get_u64(&bytes[2]),
        .holder = get_u64(&bytes[10]),
        .is_settled = (bytes[1] & FLAG_SETTLED) != 0,
        .is_partial = (bytes[1] & FLAG_PARTIAL) != 0,
    };
    while (at + GROUP_BYTES <= size) {
        struct tickle_session session;
        const uint32_t ports = read_group(&bytes[at], &session);

        at += GROUP_BYTES + 2 * ports;
        head->count += ports;
        if (!tickle_is_possible(&session)) {
            return false;
        }
    }
    return at == size && head->epoch != 0;
}

uint32_t tickle_read(
    const uint8_t *bytes, uint32_t size, uint32_t first, struct tickle_session sessions[],
    uint32_t most)
{
    uint32_t count = 0;

    for (uint32_t at = HEAD_BYTES; at < size && count < most;) {
        struct tickle_session session;
        const uint32_t ports = read_group(&bytes[at], &session);

        for (uint32_t i = first; i < ports && count < most; i++) {
            session.client_port = get_u16(&bytes[at + GROUP_BYTES + 2 * i]);
            sessions[count++] = session;
        }
        first -= first < ports ? first : ports;
        at += GROUP_BYTES + 2 * ports;
    }
    return count;
}

static uint32_t sum_words(const uint8_t *bytes, size_t size)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < size; i += 2) {
        sum += get_u16(&bytes[i]);
    }
    return sum;
}

static void put_segment(
    const struct tickle_session *session, uint8_t flags, uint32_t number, uint8_t *bytes)
{
    uint32_t sum = PROTOCOL_TCP + TICKLE_SEGMENT_BYTES;

    memset(bytes, 0, TICKLE_SEGMENT_BYTES);
    put_u16(&bytes[0], session->server_port);
    put_u16(&bytes[2], session->client_port);
    put_u32(&bytes[4], number);
    if ((flags & SYN_FLAG_ACK) != 0) {
        put_u32(&bytes[8], 1); /* With 0 a fresh entry of a firewall would see a new handshake. */
    }
    bytes[12] = (TICKLE_SEGMENT_BYTES / 4) << 4;
    bytes[SYN_TCP_FLAGS] = flags;
    put_u16(&bytes[14], 1024); /* The window. */
    /* The ffff before an IPv4 address is a zero in this sum, so it fits both families. */
    sum += sum_words(session->server.bytes, sizeof(struct ip)) +
           sum_words(session->client.bytes, sizeof(struct ip)) +
           sum_words(bytes, TICKLE_SEGMENT_BYTES);
    while (sum > UINT16_MAX) {
        sum = (sum & UINT16_MAX) + (sum >> 16);
    }
    put_u16(&bytes[16], ~sum);
}

/* A firewall that follows connections drops a bare ACK with wrong numbers, and lets this pass. */
void tickle_segment(const struct tickle_session *session, uint8_t bytes[TICKLE_SEGMENT_BYTES])
{
    put_segment(session, SYN_AND_ACK, 0, bytes);
}

/* Returns the size of the header. */
static size_t put_ip_header(const struct tickle_session *session, uint8_t *bytes)
{
    const bool is_v4 = ip_is_v4(&session->server);
    const size_t size = is_v4 ? SYN_V4_HEADER_BYTES : SYN_V6_HEADER_BYTES;
    const size_t width = ip_plain_size(&session->server);
    uint8_t *source = &bytes[is_v4 ? SYN_V4_SOURCE : SYN_V6_SOURCE];

    memset(bytes, 0, size);
    if (is_v4) {
        bytes[0] = 4 << 4 | SYN_V4_HEADER_BYTES / 4;
        put_u16(&bytes[2], SYN_V4_HEADER_BYTES + TICKLE_SEGMENT_BYTES);
        bytes[8] = HOP_LIMIT;
        bytes[9] = PROTOCOL_TCP;
    } else {
        bytes[0] = 6 << 4;
        put_u16(&bytes[4], TICKLE_SEGMENT_BYTES);
        bytes[6] = PROTOCOL_TCP;
        bytes[7] = HOP_LIMIT;
    }
    memcpy(source, ip_plain_bytes(&session->server), width);
    memcpy(&source[width], ip_plain_bytes(&session->client), width);
    return size;
}

size_t tickle_packet(const struct tickle_session *session, uint8_t bytes[TICKLE_PACKET_MAX])
{
    const size_t header = put_ip_header(session, bytes);

    tickle_segment(session, &bytes[header]);
    return header + TICKLE_SEGMENT_BYTES;
}

size_t tickle_reset_packet(const struct tickle_answer *answer, uint8_t bytes[TICKLE_PACKET_MAX])
{
    const size_t header = put_ip_header(&answer->session, bytes);

    put_segment(&answer->session, FLAG_RST, answer->expected, &bytes[header]);
    return header + TICKLE_SEGMENT_BYTES;
}

bool tickle_read_answer(const uint8_t *bytes, size_t size, struct tickle_answer *answer)
{
    struct tickle_session *session = &answer->session;
    const size_t header = syn_read_ip(bytes, size, &session->client, &session->server);
    const uint8_t *tcp = &bytes[header];

    if (header == 0 || (tcp[SYN_TCP_FLAGS] & (SYN_FLAG_ACK | FLAG_RST)) == 0) {
        return false;
    }
    session->client_port = get_u16(&tcp[0]);
    session->server_port = get_u16(&tcp[SYN_TCP_SERVER_PORT]);
    answer->is_reset = (tcp[SYN_TCP_FLAGS] & FLAG_RST) != 0;
    answer->expected = get_u32(&tcp[8]);
    return true;
}
