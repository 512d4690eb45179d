#include "daemon/vip/syn.h"

#include <string.h>

#define TCP_HEADER_BYTES 20
#define PROTOCOL_TCP     6
#define V4_IS_FRAGMENT   0x3FFF /* More fragments follow, or this is a later one. */

static uint16_t get_u16(const uint8_t *bytes)
{
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

/* These two return the size of the header, or 0 if no TCP follows it. */
static size_t read_v4(const uint8_t *bytes, struct ip *source, struct ip *destination)
{
    const size_t header = (size_t)(bytes[0] & 0x0F) * 4;

    if (header < SYN_V4_HEADER_BYTES || (get_u16(&bytes[6]) & V4_IS_FRAGMENT) != 0 ||
        bytes[9] != PROTOCOL_TCP) {
        return 0;
    }
    *source = ip_of_v4(&bytes[SYN_V4_SOURCE]);
    *destination = ip_of_v4(&bytes[SYN_V4_SOURCE + 4]);
    return header;
}

static size_t read_v6(const uint8_t *bytes, struct ip *source, struct ip *destination)
{
    if (bytes[6] != PROTOCOL_TCP) {
        return 0;
    }
    memcpy(source, &bytes[SYN_V6_SOURCE], sizeof *source);
    memcpy(destination, &bytes[SYN_V6_SOURCE + sizeof *source], sizeof *destination);
    return ip_is_v4(destination) ? 0 : SYN_V6_HEADER_BYTES;
}

size_t syn_read_ip(const uint8_t *bytes, size_t size, struct ip *source, struct ip *destination)
{
    size_t header = 0;

    if (size < SYN_V4_HEADER_BYTES + TCP_HEADER_BYTES) {
        return 0;
    }
    if (bytes[0] >> 4 == 4) {
        header = read_v4(bytes, source, destination);
    } else if (bytes[0] >> 4 == 6) {
        header = read_v6(bytes, source, destination);
    }
    return header + TCP_HEADER_BYTES > size ? 0 : header;
}

/* As the header of IP tells it. */
static size_t read_size(const uint8_t *bytes)
{
    return bytes[0] >> 4 == 4 ? get_u16(&bytes[2])
                              : SYN_V6_HEADER_BYTES + (size_t)get_u16(&bytes[4]);
}

bool syn_read(const uint8_t *bytes, size_t size, struct syn *syn)
{
    const size_t header = syn_read_ip(bytes, size, &syn->client, &syn->server);

    if (header == 0 || size > sizeof syn->bytes || size != read_size(bytes) ||
        (bytes[header + SYN_TCP_FLAGS] & (SYN_FLAG_SYN | SYN_FLAG_ACK)) != SYN_FLAG_SYN) {
        return false;
    }
    syn->client_port = get_u16(&bytes[header]);
    syn->server_port = get_u16(&bytes[header + SYN_TCP_SERVER_PORT]);
    syn->size = (uint32_t)size;
    memcpy(syn->bytes, bytes, size);
    return true;
}

bool syn_is_same(const struct syn *a, const struct syn *b)
{
    return a->client_port == b->client_port && a->server_port == b->server_port &&
           ip_equal(&a->client, &b->client) && ip_equal(&a->server, &b->server);
}
