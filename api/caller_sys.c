#include "api/caller_sys.h"

#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/allow_sys.h"
#include "base/ip_sys.h"
#include "base/text.h"
#include "base/url.h"
#include "conf/conf.h"

/* A call to the second address of an interface comes from the first one. */
static bool is_of_this_machine(const struct ip *address)
{
    struct ifaddrs *all = NULL;
    bool found = false;

    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *at = all; at != NULL && !found; at = at->ifa_next) {
        struct ip own;

        found = ip_of_socket_address(at->ifa_addr, &own) && ip_equal(&own, address);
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
        return ip_is_loopback(&literal.address) || ip_equal(&literal.address, &caller->to);
    }
    return strchr(host, '.') == NULL || text_equal_nocase(host, own_host);
}

bool caller_is_local(const struct caller *caller, const char *own_host)
{
    return !caller->forwarded && names_us(caller, own_host) &&
           (ip_is_loopback(&caller->from) || ip_equal(&caller->from, &caller->to) ||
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
    const struct ip *from, const uint32_t *uid, const char *sudo_user, char text[CALLER_TEXT_SIZE])
{
    char address[IP_TEXT_SIZE];

    ip_print(from, address, sizeof address);
    if (url_is_user(sudo_user)) {
        text_print(text, CALLER_TEXT_SIZE, "%s (sudo) at %s", sudo_user, address);
    } else if (uid == NULL || *uid == 0) {
        (void)snprintf(
            text, CALLER_TEXT_SIZE, "%s at %s", uid == NULL ? "a caller" : "root", address);
    } else {
        (void)snprintf(text, CALLER_TEXT_SIZE, "user %u at %s", *uid, address);
    }
}
