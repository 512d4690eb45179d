#include "conf/network_sys.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/ip_sys.h"
#include "conf/limits.h"
#include "conf/value.h"

#define DIGITS       "0123456789"
#define NAME_LETTERS DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_"
#define V4_BITS      32U
#define V6_BITS      128U

/* `max` is the length of an address in bits. */
static bool parse_mask(const char *text, uint32_t max, uint32_t *bits)
{
    struct in_addr mask;
    int64_t count = 0;

    if (max == V4_BITS && inet_pton(AF_INET, text, &mask) == 1) {
        uint32_t rest = ntohl(mask.s_addr);

        for (*bits = 0; rest >> (V4_BITS - 1) != 0; rest <<= 1U) {
            (*bits)++;
        }
        return rest == 0;
    }
    if (text[strspn(text, DIGITS)] != '\0' || !value_count(text, &count) || count > max) {
        return false;
    }
    *bits = (uint32_t)count;
    return true;
}

bool network_parse(const char *text, struct network *network)
{
    const size_t length = strcspn(text, "/");
    char host[IP_TEXT_SIZE];
    const uint32_t max = memchr(text, ':', length) == NULL ? V4_BITS : V6_BITS;
    uint32_t bits;

    if (length >= sizeof host) {
        return false;
    }
    memcpy(host, text, length);
    host[length] = '\0';
    if (!ip_parse(host, &network->address)) {
        return false;
    }
    bits = max;
    if (text[length] == '/' && !parse_mask(&text[length + 1], max, &bits)) {
        return false;
    }
    network->prefix_bits = (uint8_t)(V6_BITS - max + bits);
    return true;
}

/* "10.0.0.300" and "10.0.0.1-10.0.0.9" are not. */
static bool is_name(const char *text)
{
    return text[strspn(text, NAME_LETTERS)] == '\0' && text[strspn(text, DIGITS ".-")] != '\0' &&
           strlen(text) < CONF_HOST_MAX;
}

void network_check_allowlist(const struct node *list, struct problems *problems)
{
    uint32_t names = 0;

    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        struct network network;

        if (network_parse(at->text, &network)) {
            continue;
        }
        if (!is_name(at->text)) {
            problem_mistake(
                problems, at,
                "\"%s\" matches no client; specify a host, an address, or a network such as "
                "10.0.0.0/24 (prefix length at most 32, or 128 for IPv6)",
                at->text);
        } else if (++names == LIMITS_ALLOWED_NAMES + 1) {
            problem_mistake(
                problems, list, "has too many host names; specify at most %d, or use networks",
                LIMITS_ALLOWED_NAMES);
        }
    }
}
