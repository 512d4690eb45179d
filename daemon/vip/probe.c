#include "daemon/vip/probe.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/number.h"
#include "base/time.h"

/* The default of net.ipv4.ip_local_port_range, which also applies to IPv6. */
#define LINUX_FIRST 32768U
#define LINUX_PORTS 28232U

#define ANY_FIRST 1024U
#define ANY_PORTS (65536U - ANY_FIRST)

/* --- The machines. --- */

static bool shares_bits(const uint8_t *a, const uint8_t *b, uint32_t bits)
{
    return memcmp(a, b, bits / 8) == 0 && (a[bits / 8] ^ b[bits / 8]) >> (8 - bits % 8) == 0;
}

/* A private address, or one in the same /24 or /48 as the server. Any scanner on the internet can
 * complete a handshake, and a public address may be a gateway for thousands of strangers. */
static bool is_nearby(const struct tickle_session *session)
{
    static const struct {
        bool is_v4;
        uint8_t bytes[3];
        uint32_t bits;
    } networks[] = {
        {true,  {10},       8 },
        {true,  {172, 16},  12},
        {true,  {192, 168}, 16},
        {true,  {100, 64},  10},
        {false, {0xfc},     7 },
    };
    const bool is_v4 = ip_is_v4(&session->client);
    const uint8_t *client = ip_plain_bytes(&session->client);
    bool found = shares_bits(client, ip_plain_bytes(&session->server), is_v4 ? 24 : 48);

    for (size_t i = 0; i < ARRAY_SIZE(networks) && !found; i++) {
        found =
            networks[i].is_v4 == is_v4 && shares_bits(client, networks[i].bytes, networks[i].bits);
    }
    return found;
}

static void forget_old(struct probe_clients *clients, uint64_t now_ms)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < clients->count; i++) {
        if (time_since(now_ms, clients->items[i].seen_ms) < PROBE_MEMORY_MS) {
            clients->items[kept++] = clients->items[i];
        }
    }
    clients->count = kept;
}

/* Adds the machine if it is new. NULL: it is left out. */
static struct probe_client *find_client(
    struct probe_clients *clients, const struct tickle_session *session)
{
    struct probe_client *items = clients->items;
    uint32_t low = 0;

    for (uint32_t high = clients->count; low < high;) {
        const uint32_t middle = (low + high) / 2;
        const int order = tickle_compare_groups(session, &items[middle].newest);

        if (order == 0) {
            return &items[middle];
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    if (clients->count == PROBE_CLIENTS_MAX || !is_nearby(session)) {
        return NULL;
    }
    memmove(&items[low + 1], &items[low], (clients->count++ - low) * sizeof *items);
    items[low] = (struct probe_client){.newest = *session};
    return &items[low];
}

/* Those that `known` lacks have just been opened. */
static void note_sessions(
    struct probe_clients *clients, struct probe_sessions sessions, struct probe_sessions known,
    uint64_t now_ms)
{
    struct probe_client *client = NULL;
    uint32_t at = 0;

    for (uint32_t i = 0; i < sessions.count; i++) {
        const struct tickle_session *session = &sessions.items[i];

        if (i == 0 || tickle_compare_groups(&sessions.items[i - 1], session) != 0) {
            client = find_client(clients, session);
        }
        while (at < known.count && tickle_compare(&known.items[at], session) < 0) {
            at++;
        }
        if (client == NULL) {
            continue;
        }
        client->seen_ms = now_ms;
        client->has_odd_port |= session->client_port % 2 == 1;
        client->has_other_port |=
            session->client_port < LINUX_FIRST || session->client_port >= LINUX_FIRST + LINUX_PORTS;
        if (at == known.count || tickle_compare(&known.items[at], session) != 0) {
            client->newest = *session;
            client->opened_ms = now_ms;
        }
    }
}

void probe_note(
    struct probe_clients *clients, struct probe_sessions before, struct probe_sessions after,
    uint64_t now_ms)
{
    /* A report comes only after a change, so the sessions of the last one have lasted until now. */
    note_sessions(clients, before, before, now_ms);
    forget_old(clients, now_ms);
    note_sessions(clients, after, before, now_ms);
}

/* --- The plan. --- */

static int compare_last_opened_first(const void *left, const void *right)
{
    const struct probe_client *a = left;
    const struct probe_client *b = right;

    if (a->opened_ms != b->opened_ms) {
        return a->opened_ms > b->opened_ms ? -1 : 1;
    }
    return tickle_compare_groups(&a->newest, &b->newest);
}

void probe_plan(const struct probe_clients *clients, uint64_t lost_ms, struct probe_plan *plan)
{
    const struct probe_client *items = plan->clients.items;

    plan->clients = *clients;
    plan->busy_count = plan->range = plan->next = 0;
    forget_old(&plan->clients, lost_ms);
    qsort(plan->clients.items, plan->clients.count, sizeof *items, compare_last_opened_first);
    while (plan->busy_count < u64_min(plan->clients.count, PROBE_BUSY_MAX) &&
           time_since(lost_ms, items[plan->busy_count].opened_ms) < PROBE_BUSY_MS) {
        plan->busy_count++;
    }
}

/* The ports `first + (offset + i * step) % ports`, for each i below `count`. */
struct range {
    const struct probe_client *client;
    uint32_t first;
    uint32_t ports;
    uint32_t offset;
    uint32_t step;
    uint32_t count;
};

/* First the near ports of the busy machines, then their whole ranges, then the near ports of the
 * others. `number` is below count_ranges(). */
static struct range find_range(const struct probe_plan *plan, uint32_t number)
{
    const uint32_t busy = plan->busy_count;
    const struct probe_client *client =
        &plan->clients.items[number < busy ? number : number - busy];
    struct range range = {
        .client = client,
        .first = client->has_other_port ? ANY_FIRST : LINUX_FIRST,
        .ports = client->has_other_port ? ANY_PORTS : LINUX_PORTS,
        .step = 1,
    };

    if (number < busy || number >= 2 * busy) {
        range.offset = client->newest.client_port + range.ports - range.first - PROBE_NEAR_PORTS;
        range.count = (2 * PROBE_NEAR_PORTS) + 1;
    } else if (!client->has_other_port) {
        range.step = client->has_odd_port ? 1 : 2;
        range.count = range.ports / range.step;
    }
    return range;
}

static uint32_t count_ranges(const struct probe_plan *plan)
{
    return plan->clients.count + plan->busy_count;
}

uint32_t probe_peek(const struct probe_plan *plan, struct tickle_session sessions[], uint32_t most)
{
    struct range range;
    uint32_t count = 0;

    if (plan->range == count_ranges(plan)) {
        return 0;
    }
    range = find_range(plan, plan->range);
    for (uint32_t i = plan->next; i < range.count && count < most; i++) {
        sessions[count] = range.client->newest;
        sessions[count++].client_port =
            (uint16_t)(range.first + ((range.offset + (i * range.step)) % range.ports));
    }
    return count;
}

void probe_skip_range(struct probe_plan *plan)
{
    plan->next = 0;
    do {
        plan->range++;
    } while (plan->range < count_ranges(plan) && find_range(plan, plan->range).count == 0);
}

void probe_advance(struct probe_plan *plan, uint32_t count)
{
    plan->next += count;
    if (plan->next >= find_range(plan, plan->range).count) {
        probe_skip_range(plan);
    }
}
