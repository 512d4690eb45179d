#include "pgfiles/hba_address.h"

#include <arpa/inet.h>
#include <string.h>

/* inet_aton() ignores all that follows a blank, and getaddrinfo() does not. */
static bool parse_v4(const char *text, struct hba_ip *address)
{
    struct in_addr v4;

    address->is_unusual = inet_pton(AF_INET, text, &v4) != 1;
    if (strpbrk(text, " \t\n\v\f\r") != NULL || inet_aton(text, &v4) == 0) {
        return false;
    }
    address->ip = ip_of_v4((const uint8_t *)&v4);
    return true;
}

static bool parse_v6(const char *text, struct hba_ip *address)
{
    const size_t length = strcspn(text, "%");
    char plain[INET6_ADDRSTRLEN] = "";

    address->is_unusual = text[length] == '%';
    if (length >= sizeof plain || strcmp(&text[length], "%") == 0) {
        return false;
    }
    memcpy(plain, text, length);
    return inet_pton(AF_INET6, plain, address->ip.bytes) == 1;
}

bool hba_ip_parse(const char *text, struct hba_ip *address)
{
    *address = (struct hba_ip){.is_v4 = strchr(text, ':') == NULL};
    return address->is_v4 ? parse_v4(text, address) : parse_v6(text, address);
}
