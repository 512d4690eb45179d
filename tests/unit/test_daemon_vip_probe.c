#include <string.h>

#include "daemon/vip/probe.h"
#include "tests/lib/test.h"

#define START_MS    UINT64_C(1000000)
#define NEAR_COUNT  ((2 * PROBE_NEAR_PORTS) + 1)
#define LINUX_PORTS 28232
#define BATCH       100

static struct probe_clients clients;
static struct probe_plan plan;
static uint8_t probed[UINT16_MAX + 1]; /* How often each port of one machine is probed. */

static struct tickle_session session(uint32_t client, uint16_t port)
{
    return (struct tickle_session){
        .server = ip_of_v4((const uint8_t[]){10, 0, 0, 50}),
        .client = ip_of_v4((const uint8_t[]){10, 1, (uint8_t)(client >> 8), (uint8_t)client}),
        .server_port = 5432,
        .client_port = port,
    };
}

static void report_new(struct tickle_session one, uint64_t now_ms)
{
    probe_note(
        &clients, (struct probe_sessions){NULL, 0}, (struct probe_sessions){&one, 1}, now_ms);
}

/* Returns the number of all probes. */
static uint32_t run_plan(uint64_t lost_ms, uint32_t client)
{
    const struct tickle_session wanted = session(client, 0);
    struct tickle_session batch[BATCH];
    uint32_t total = 0;
    uint32_t count;

    memset(probed, 0, sizeof probed);
    probe_plan(&clients, lost_ms, &plan);
    while ((count = probe_peek(&plan, batch, BATCH)) > 0) {
        for (uint32_t i = 0; i < count; i++) {
            assert_int_equal(tickle_compare_groups(&batch[i], &batch[0]), 0);
            if (tickle_compare_groups(&batch[i], &wanted) == 0) {
                probed[batch[i].client_port]++;
            }
        }
        total += count;
        probe_advance(&plan, count);
    }
    return total;
}

static void set_up(void)
{
    clients.count = 0;
}

AROUND_EACH_TEST(set_up, NULL);

TEST(test_a_quiet_machine_gets_the_ports_around_its_newest_session)
{
    const struct tickle_session before[] = {session(1, 35000), session(1, 55000)};
    const struct tickle_session after[] = {before[0], session(1, 40000), before[1]};

    probe_note(
        &clients, (struct probe_sessions){before, 2}, (struct probe_sessions){after, 3}, START_MS);
    assert_int_equal(run_plan(START_MS + PROBE_BUSY_MS, 1), NEAR_COUNT);
    for (uint32_t port = 39000; port <= 41000; port++) {
        assert_int_equal(probed[port], 1);
    }
}

TEST(test_the_near_ports_wrap_around_as_in_linux)
{
    report_new(session(1, 60998), START_MS);
    assert_int_equal(run_plan(START_MS + PROBE_BUSY_MS, 1), NEAR_COUNT);
    assert_true(probed[60999] && !probed[61000] && probed[32768] && probed[33766]);
}

TEST(test_a_busy_machine_gets_each_port_that_linux_could_have_chosen)
{
    report_new(session(1, 40000), START_MS);
    assert_int_equal(run_plan(START_MS + 1, 1), NEAR_COUNT + (LINUX_PORTS / 2));
    for (uint32_t port = 32768; port <= 60999; port += 2) {
        assert_int_not_equal(probed[port], 0);
    }
    report_new(session(1, 40001), START_MS);
    assert_int_equal(run_plan(START_MS + 1, 1), NEAR_COUNT + LINUX_PORTS);
    assert_true(probed[32768] && probed[32769] && probed[60999]);
}

TEST(test_a_machine_with_other_ports_gets_only_the_near_ones)
{
    report_new(session(1, 65535), START_MS);
    report_new(session(2, 80), START_MS);
    assert_int_equal(run_plan(START_MS, 1), 2 * NEAR_COUNT);
    assert_true(probed[64535] && probed[65535] && probed[1024] && !probed[1023] && !probed[0]);
}

TEST(test_only_the_machines_that_opened_sessions_last_get_their_whole_range)
{
    const uint32_t count = PROBE_BUSY_MAX + 1;

    for (uint32_t i = 0; i < count; i++) {
        report_new(session(i, 40000), START_MS + i);
    }
    assert_int_equal(
        run_plan(START_MS + count, 0), (count * NEAR_COUNT) + (PROBE_BUSY_MAX * LINUX_PORTS / 2));
    assert_true(probed[40000] && !probed[50000]);
}

TEST(test_a_machine_is_forgotten_ten_minutes_after_its_last_session)
{
    const struct tickle_session lasting = session(1, 40000);
    const uint64_t closed_ms = START_MS + (UINT64_C(3) * PROBE_MEMORY_MS);

    report_new(lasting, START_MS);
    probe_note(
        &clients, (struct probe_sessions){&lasting, 1}, (struct probe_sessions){NULL, 0},
        closed_ms);
    assert_int_equal(run_plan(closed_ms + PROBE_MEMORY_MS - 1, 1), NEAR_COUNT);
    assert_int_equal(run_plan(closed_ms + PROBE_MEMORY_MS, 1), 0);
}

TEST(test_a_full_table_takes_a_machine_only_when_another_is_forgotten)
{
    for (uint32_t i = 0; i <= PROBE_CLIENTS_MAX; i++) {
        report_new(session(PROBE_CLIENTS_MAX - i, 40000), START_MS);
    }
    assert_int_equal(clients.count, PROBE_CLIENTS_MAX);
    report_new(session(0, 40000), START_MS + PROBE_MEMORY_MS);
    assert_int_equal(clients.count, 1);
}

static bool is_kept(struct ip server, struct ip client)
{
    clients.count = 0;
    report_new((struct tickle_session){server, client, 5432, 40000}, START_MS);
    return clients.count == 1;
}

static bool is_kept_v4(uint8_t a, uint8_t b, uint8_t c)
{
    return is_kept(
        ip_of_v4((const uint8_t[]){192, 0, 2, 50}), ip_of_v4((const uint8_t[]){a, b, c, 1}));
}

TEST(test_a_public_address_is_probed_only_in_the_network_of_the_server)
{
    const struct ip server = {
        {0x20, 0x01, 0x0d, 0xb8, 0, 1, [15] = 50}
    };

    assert_true(is_kept_v4(10, 255, 0) && is_kept_v4(172, 31, 0) && is_kept_v4(192, 168, 7));
    assert_true(is_kept_v4(100, 127, 0) && is_kept_v4(192, 0, 2));
    assert_false(is_kept_v4(198, 51, 100) || is_kept_v4(172, 32, 0) || is_kept_v4(100, 128, 0));
    assert_true(is_kept(
        server, (struct ip){
                    {0xfd, 0x77, [15] = 1}
    }));
    assert_true(is_kept(
        server, (struct ip){
                    {0x20, 0x01, 0x0d, 0xb8, 0, 1, 9, [15] = 1}
    }));
    assert_false(is_kept(
        server, (struct ip){
                    {0x20, 0x01, 0x0d, 0xb8, 0, 2, [15] = 1}
    }));
}

TEST(test_after_a_failure_the_next_machine_gets_its_turn)
{
    const struct tickle_session next = session(1, 39000);
    struct tickle_session first;

    report_new(session(1, 40000), START_MS);
    report_new(session(2, 40000), START_MS + 1);
    probe_plan(&clients, START_MS + 1, &plan);
    probe_skip_range(&plan);
    assert_int_equal(probe_peek(&plan, &first, 1), 1);
    assert_int_equal(tickle_compare(&first, &next), 0);
}
