#include "daemon/vip/syn.h"

#include <string.h>

#include "tests/lib/test.h"

/* From 10.0.0.9:40000 to 10.0.0.50:5432, and the same from fd00::9 to fd00::50. */
static const uint8_t v4[] = "\x45\0\0\x28\0\0\x40\0\x40\x06\0\0\x0a\0\0\x09\x0a\0\0\x32"
                            "\x9c\x40\x15\x38\0\0\0\x01\0\0\0\0\x50\x02\xff\xff\0\0\0\0";
static const uint8_t v6[] = "\x60\0\0\0\0\x14\x06\x40\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x09"
                            "\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x50"
                            "\x9c\x40\x15\x38\0\0\0\x01\0\0\0\0\x50\x02\xff\xff\0\0\0\0";

static bool reads_with(const uint8_t *packet, size_t size, size_t at, uint8_t byte, struct syn *syn)
{
    uint8_t changed[SYN_BYTES_MAX];

    memcpy(changed, packet, size);
    changed[at] = byte;
    return syn_read(changed, size, syn);
}

TEST(test_a_syn_of_each_family_is_read)
{
    const struct ip server = ip_of_v4((const uint8_t[]){10, 0, 0, 50});
    struct syn syn;

    assert_true(syn_read(v4, sizeof v4 - 1, &syn));
    assert_true(ip_equal(&syn.server, &server) && syn.client.bytes[15] == 9);
    assert_true(syn.client_port == 40000 && syn.server_port == 5432 && syn.size == 40);
    assert_memory_equal(syn.bytes, v4, syn.size);

    assert_true(syn_read(v6, sizeof v6 - 1, &syn));
    assert_true(syn.server.bytes[15] == 0x50 && syn.client.bytes[15] == 9);
    assert_true(syn.client_port == 40000 && syn.server_port == 5432 && syn.size == 60);
}

TEST(test_a_packet_that_is_cut_off_is_no_syn)
{
    struct syn syn;

    for (size_t size = 0; size < sizeof v6 - 1; size++) {
        assert_false(syn_read(v6, size, &syn));
        assert_false(size < sizeof v4 - 1 && syn_read(v4, size, &syn));
    }
}

TEST(test_other_packets_are_no_syn)
{
    struct syn syn;

    assert_false(reads_with(v4, sizeof v4 - 1, 0, 0x4F, &syn));  /* Its header is too long. */
    assert_false(reads_with(v4, sizeof v4 - 1, 0, 0x41, &syn));  /* ... or too short. */
    assert_false(reads_with(v4, sizeof v4 - 1, 3, 0x80, &syn));  /* It had more bytes. */
    assert_false(reads_with(v4, sizeof v4 - 1, 6, 0x20, &syn));  /* A fragment. */
    assert_false(reads_with(v4, sizeof v4 - 1, 9, 17, &syn));    /* UDP. */
    assert_false(reads_with(v4, sizeof v4 - 1, 33, 0x12, &syn)); /* SYN and ACK. */
    assert_false(reads_with(v6, sizeof v6 - 1, 6, 0, &syn));     /* Another header follows. */
}

TEST(test_a_repeated_syn_is_of_the_same_connection)
{
    struct syn first;
    struct syn second;

    assert_true(syn_read(v4, sizeof v4 - 1, &first));
    assert_true(reads_with(v4, sizeof v4 - 1, 5, 1, &second) && syn_is_same(&first, &second));
    assert_true(reads_with(v4, sizeof v4 - 1, 21, 1, &second) && !syn_is_same(&first, &second));
    assert_true(reads_with(v4, sizeof v4 - 1, 15, 1, &second) && !syn_is_same(&first, &second));
}
