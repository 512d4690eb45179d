#include "base/ip_sys.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"

bool ip_parse(const char *text, struct ip *ip)
{
    uint8_t v4[sizeof(struct in_addr)];

    if (inet_pton(AF_INET, text, v4) == 1) {
        *ip = ip_of_v4(v4);
        return true;
    }
    return inet_pton(AF_INET6, text, ip->bytes) == 1;
}

void ip_print(const struct ip *ip, char *text, size_t size)
{
    const char *printed = ip_is_v4(ip)
                              ? inet_ntop(AF_INET, &ip->bytes[IP_V4_OFFSET], text, (socklen_t)size)
                              : inet_ntop(AF_INET6, ip->bytes, text, (socklen_t)size);

    ASSERT(printed != NULL);
}

static bool split(const struct sockaddr *from, struct ip *ip, uint16_t *port)
{
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;

    if (from != NULL && from->sa_family == AF_INET) {
        memcpy(&v4, from, sizeof v4);
        *ip = ip_of_v4((const uint8_t *)&v4.sin_addr);
        *port = ntohs(v4.sin_port);
        return true;
    }
    if (from != NULL && from->sa_family == AF_INET6) {
        memcpy(&v6, from, sizeof v6);
        memcpy(ip->bytes, &v6.sin6_addr, sizeof ip->bytes);
        *port = ntohs(v6.sin6_port);
        return true;
    }
    return false;
}

bool ip_of_socket_address(const void *socket_address, struct ip *ip)
{
    uint16_t port;

    return split(socket_address, ip, &port);
}

uint16_t ip_port_of(const void *socket_address)
{
    struct ip ip;
    uint16_t port;

    return split(socket_address, &ip, &port) ? port : 0;
}

socklen_t ip_socket_address(const char *text, uint16_t port, struct sockaddr_storage *out)
{
    const struct addrinfo hints = {
        .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char service[8];
    socklen_t size;

    (void)snprintf(service, sizeof service, "%u", (unsigned)port);
    if (getaddrinfo(text, service, &hints, &found) != 0) {
        return 0;
    }
    size = found->ai_addrlen;
    ASSERT(size <= sizeof *out);
    memset(out, 0, sizeof *out);
    memcpy(out, found->ai_addr, size);
    freeaddrinfo(found);
    return size;
}
