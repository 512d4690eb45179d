#include "base/ip.h"

#include <string.h>

#define V4_LOOPBACK    127
#define V4_FIRST_GROUP 224
#define V6_GROUP       0xff

static const struct ip v4_any = {
    .bytes = {[10] = 0xff, [11] = 0xff}
};
static const struct ip v6_any;
static const struct ip v6_loopback = {.bytes = {[15] = 1}};

struct ip ip_of_v4(const uint8_t bytes[4])
{
    struct ip ip = v4_any;

    memcpy(&ip.bytes[IP_V4_OFFSET], bytes, sizeof ip.bytes - IP_V4_OFFSET);
    return ip;
}

bool ip_is_v4(const struct ip *ip)
{
    return memcmp(ip->bytes, v4_any.bytes, IP_V4_OFFSET) == 0;
}

size_t ip_plain_size(const struct ip *ip)
{
    return sizeof ip->bytes - (ip_is_v4(ip) ? IP_V4_OFFSET : 0);
}

const uint8_t *ip_plain_bytes(const struct ip *ip)
{
    return &ip->bytes[sizeof ip->bytes - ip_plain_size(ip)];
}

bool ip_equal(const struct ip *a, const struct ip *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

bool ip_is_loopback(const struct ip *ip)
{
    return ip_is_v4(ip) ? ip->bytes[IP_V4_OFFSET] == V4_LOOPBACK : ip_equal(ip, &v6_loopback);
}

bool ip_is_link_local(const struct ip *ip)
{
    return ip->bytes[0] == 0xfe && (ip->bytes[1] & 0xc0) == 0x80;
}

bool ip_is_of_one_machine(const struct ip *ip)
{
    if (ip_is_loopback(ip)) {
        return false;
    }
    if (ip_is_v4(ip)) {
        return ip->bytes[IP_V4_OFFSET] != 0 && ip->bytes[IP_V4_OFFSET] < V4_FIRST_GROUP;
    }
    return !ip_equal(ip, &v6_any) && !ip_is_link_local(ip) && ip->bytes[0] != V6_GROUP;
}

bool ip_is_in_network(const struct ip *other, const struct ip *own, const struct ip *netmask)
{
    for (size_t i = 0; i < sizeof own->bytes; i++) {
        if (((other->bytes[i] ^ own->bytes[i]) & netmask->bytes[i]) != 0) {
            return false;
        }
    }
    return ip_is_v4(other) == ip_is_v4(own);
}
