#include "api/caller_sys.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/allow_sys.h"
#include "base/text.h"
#include "conf/conf.h"

static bool is_loopback(const struct auth_address *address)
{
    struct auth_net v4;
    struct auth_net v6;

    return allow_parse("127.0.0.0/8", &v4) && allow_parse("::1", &v6) &&
           (auth_net_contains(&v4, address) || auth_net_contains(&v6, address));
}

static bool same_address(const struct auth_address *a, const struct auth_address *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

/* A call to the second address of an interface comes from the first one. */
static bool is_of_this_machine(const struct auth_address *address)
{
    struct ifaddrs *all = NULL;
    bool found = false;

    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *at = all; at != NULL && !found; at = at->ifa_next) {
        struct auth_address own;

        found = at->ifa_addr != NULL && allow_address(at->ifa_addr, &own) &&
                same_address(&own, address);
    }
    freeifaddrs(all);
    return found;
}

/* "n1" and 8008 of "n1:8008", "::1" of "[::1]"; port 0 if there is none. */
static bool split_host(const char *text, char *host, size_t size, unsigned long *port)
{
    const bool bracket = text[0] == '[';
    const char *start = bracket ? text + 1 : text;
    const size_t length = strcspn(start, bracket ? "]" : ":");
    const char *rest = start + length;

    if (length == 0 || length >= size || (bracket && *rest != ']')) {
        return false;
    }
    memcpy(host, start, length);
    host[length] = '\0';
    rest += bracket ? 1 : 0;
    *port = *rest == ':' ? strtoul(rest + 1, NULL, 10) : 0;
    return *rest == ':' || *rest == '\0';
}

/* A call without the header comes from a program: every browser sends it. */
static bool names_us(const struct caller *caller, const char *own_host)
{
    char host[CONF_HOST_MAX];
    struct auth_net literal;
    unsigned long port;

    if (caller->host == NULL) {
        return true;
    }
    if (!split_host(caller->host, host, sizeof host, &port) ||
        (port != 0 && port != caller->to_port)) {
        return false;
    }
    if (allow_parse(host, &literal)) {
        return is_loopback(&literal.address) || same_address(&literal.address, &caller->to);
    }
    return strchr(host, '.') == NULL || text_equal_nocase(host, own_host);
}

bool caller_is_local(const struct caller *caller, const char *own_host)
{
    return !caller->forwarded && names_us(caller, own_host) &&
           (is_loopback(&caller->from) || same_address(&caller->from, &caller->to) ||
            is_of_this_machine(&caller->from));
}

/* "n1:8008" of "http://n1:8008" is the host that was called. */
static bool is_own_origin(const char *origin, const char *host)
{
    const char *start = strstr(origin, "://");

    return start != NULL && host != NULL && text_equal_nocase(start + 3, host);
}

enum auth_page caller_page(const struct caller *caller)
{
    const char *site = caller->fetch_site;
    const bool typed = site == NULL || text_equal(site, "none");

    if (caller->origin == NULL && typed) {
        return AUTH_PAGE_NONE;
    }
    return (typed || text_equal(site, "same-origin")) &&
                   (caller->origin == NULL || is_own_origin(caller->origin, caller->host))
               ? AUTH_PAGE_OWN
               : AUTH_PAGE_FOREIGN;
}

void caller_describe(
    const struct auth_address *from, const uint32_t *uid, char text[CALLER_TEXT_SIZE])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    const bool is_v4 = memcmp(from->bytes, mapped, sizeof mapped) == 0;
    char address[INET6_ADDRSTRLEN] = "";

    /* It fails only if there is no room. */
    (void)inet_ntop(
        is_v4 ? AF_INET : AF_INET6, from->bytes + (is_v4 ? sizeof mapped : 0), address,
        sizeof address);
    if (uid == NULL || *uid == 0) {
        (void)snprintf(
            text, CALLER_TEXT_SIZE, "%s at %s", uid == NULL ? "a caller" : "root", address);
    } else {
        (void)snprintf(text, CALLER_TEXT_SIZE, "user %u at %s", *uid, address);
    }
}
