/*
 * Packets between the daemons: each may be lost, doubled, delayed and overtaken. What leaves is
 * bytes, made and read by the real codecs.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "tests/lib/chance.h"
#include "tests/sim/world.h"

#define STORM_LOSS     15
#define STORM_DELAY_US (300 * 1000)
#define STALL_LOSES_US (3 * SECOND) /* Then the kernel gives up the connection, with its data. */

static bool before(const struct sim_packet *a, const struct sim_packet *b)
{
    return a->due_us != b->due_us ? a->due_us < b->due_us : a->number < b->number;
}

static void swap(struct sim_packet *a, struct sim_packet *b)
{
    const struct sim_packet kept = *a;

    *a = *b;
    *b = kept;
}

static void push(struct world *world, struct sim_packet packet)
{
    uint32_t at = world->packet_count;

    if (at == world->packet_space) {
        world->packet_space = at == 0 ? 256 : 2 * at;
        world->packets = realloc(world->packets, world->packet_space * sizeof *world->packets);
        ASSERT(world->packets != NULL);
    }
    world->packets[world->packet_count++] = packet;
    while (at > 0 && before(&world->packets[at], &world->packets[(at - 1) / 2])) {
        swap(&world->packets[at], &world->packets[(at - 1) / 2]);
        at = (at - 1) / 2;
    }
}

static struct sim_packet pop(struct world *world)
{
    const struct sim_packet first = world->packets[0];
    uint32_t at = 0;

    world->packets[0] = world->packets[--world->packet_count];
    for (;;) {
        const uint32_t left = 2 * at + 1;
        uint32_t least = at;

        if (left < world->packet_count && before(&world->packets[left], &world->packets[least])) {
            least = left;
        }
        if (left + 1 < world->packet_count &&
            before(&world->packets[left + 1], &world->packets[least])) {
            least = left + 1;
        }
        if (least == at) {
            return first;
        }
        swap(&world->packets[at], &world->packets[least]);
        at = least;
    }
}

static bool is_storm(const struct world *world)
{
    return world->now_us < world->storm_us;
}

static void post(
    struct world *world, uint32_t from, uint32_t to, enum frame_channel channel,
    const uint8_t *bytes, size_t size)
{
    const uint64_t most_us = is_storm(world) ? STORM_DELAY_US : world->swarm.delay_max_us;
    struct sim_packet packet = {
        .due_us = world->now_us + prng_between(
                                      &world->prng, world->swarm.delay_min_us,
                                      u64_max(most_us, world->swarm.delay_min_us)),
        .sent_us = world->now_us,
        .from = from,
        .to = to,
        .channel = channel,
        .size = (uint32_t)size,
        .number = ++world->packet_number,
        .bytes = malloc(size),
    };

    ASSERT(packet.bytes != NULL);
    memcpy(packet.bytes, bytes, size);
    push(world, packet);
}

void net_send(
    struct sim_node *from, uint32_t to, enum frame_channel channel, const uint8_t *bytes,
    size_t size)
{
    struct world *world = from->world;
    const uint32_t loss = is_storm(world) ? STORM_LOSS : world->calm ? 0 : world->swarm.loss;

    ASSERT(size > 0);
    if (prng_chance(&world->prng, loss)) {
        return;
    }
    post(world, from->number, to, channel, bytes, size);
    if (prng_chance(&world->prng, world->calm ? 0 : world->swarm.twice)) {
        post(world, from->number, to, channel, bytes, size);
    }
}

static void wait_until(struct world *world, struct sim_packet packet, uint64_t until_us)
{
    packet.due_us = until_us + packet.number % 1000;
    push(world, packet);
}

void net_deliver(struct world *world)
{
    struct sim_packet packet = pop(world);
    struct sim_node *to = &world->nodes[packet.to];
    const uint64_t stalled_us = world->stalled_us[packet.from][packet.to];

    if (to->up && !sim_is_frozen(to) && to->paused_us != 0) {
        wait_until(world, packet, to->paused_us); /* In the socket. */
        return;
    }
    if (world->now_us < stalled_us && stalled_us - packet.sent_us < STALL_LOSES_US) {
        wait_until(world, packet, stalled_us);
        return;
    }
    if (to->up && !sim_is_frozen(to) && world->now_us >= stalled_us &&
        !net_is_blocked(world, packet.from, packet.to)) {
        engine_received(
            to->engine, node_time(to), world->nodes[packet.from].id, packet.channel, packet.bytes,
            packet.size);
    }
    free(packet.bytes);
}

/* Links of one direction, as bits of world.blocked. */
static uint32_t link_bit(uint32_t from, uint32_t to)
{
    _Static_assert(SIM_NODES_MAX * SIM_NODES_MAX <= 32, "each link has a bit");
    return 1U << (from * SIM_NODES_MAX + to);
}

bool net_is_blocked(const struct world *world, uint32_t from, uint32_t to)
{
    return (world->blocked & link_bit(from, to)) != 0;
}

bool net_reaches(const struct world *world, uint32_t from, uint32_t to)
{
    return !net_is_blocked(world, from, to) && !net_is_blocked(world, to, from);
}

void net_block(struct world *world, uint32_t from, uint32_t to, uint64_t span_us)
{
    world->blocked |= link_bit(from, to);
    world->blocked_us[from][to] = u64_max(world->blocked_us[from][to], world->now_us + span_us);
}

void net_stall(struct world *world, uint32_t from, uint32_t to, uint64_t span_us)
{
    const uint64_t until_us = u64_max(world->stalled_us[from][to], world->now_us + span_us);

    world->stalled_us[from][to] = until_us;
    world->link_bad_us[from][to] = u64_max(world->link_bad_us[from][to], until_us);
}

/* What was held up arrives. */
void net_end_stalls(struct world *world)
{
    const uint32_t count = world->packet_count;

    memset(world->stalled_us, 0, sizeof world->stalled_us);
    for (uint32_t i = 0; i < world->node_count; i++) {
        for (uint32_t j = 0; j < world->node_count; j++) {
            world->link_bad_us[i][j] = u64_min(world->link_bad_us[i][j], world->now_us);
        }
    }
    world->packet_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct sim_packet packet = world->packets[i];

        packet.due_us = u64_min(packet.due_us, world->now_us + packet.number % 1000);
        push(world, packet); /* To a place that was read already. */
    }
}

static void heal(struct world *world, uint32_t from, uint32_t to)
{
    struct sim_node *node = &world->nodes[from];

    world->blocked &= ~link_bit(from, to);
    world->link_bad_us[from][to] = u64_max(world->link_bad_us[from][to], world->now_us);
    trace(world, node, "reaches %s again", world->nodes[to].name);
    if (sim_is_awake(node) && sim_is_awake(&world->nodes[to]) && net_reaches(world, from, to)) {
        engine_peer_up(node->engine, node_time(node), world->nodes[to].id);
    }
}

void net_heal(struct world *world)
{
    for (uint32_t i = 0; i < world->node_count && world->blocked != 0; i++) {
        for (uint32_t j = 0; j < world->node_count; j++) {
            if (net_is_blocked(world, i, j) && world->now_us >= world->blocked_us[i][j]) {
                heal(world, i, j);
            }
        }
    }
}

uint64_t net_heals_us(const struct world *world)
{
    uint64_t heals_us = TIME_NEVER;

    for (uint32_t i = 0; i < world->node_count && world->blocked != 0; i++) {
        for (uint32_t j = 0; j < world->node_count; j++) {
            if (net_is_blocked(world, i, j)) {
                heals_us = u64_min(heals_us, world->blocked_us[i][j]);
            }
        }
    }
    return heals_us;
}

void net_clear(struct world *world)
{
    while (world->packet_count > 0) {
        free(world->packets[--world->packet_count].bytes);
    }
    free(world->packets);
    world->packets = NULL;
    world->packet_space = 0;
}

bool net_is_quiet(const struct world *world, uint32_t a, uint32_t b, uint64_t since_us)
{
    return net_reaches(world, a, b) && world->link_bad_us[a][b] < since_us &&
           world->link_bad_us[b][a] < since_us;
}
