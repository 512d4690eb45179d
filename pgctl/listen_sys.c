#include "pgctl/listen_sys.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/text.h"

static bool is_word(const char *at, size_t length, const char *word)
{
    return length == strlen(word) && strncmp(at, word, length) == 0;
}

static bool is_loopback(const char *at, size_t length)
{
    return text_starts_with(at, "127.") || is_word(at, length, "::1") ||
           is_word(at, length, "localhost");
}

static bool is_name(const char *at)
{
    const size_t length = strcspn(at, ", ");

    return strspn(at, "0123456789.*") < length && strcspn(at, ":") >= length;
}

char *listen_find_needed(const char *hosts, const char *host)
{
    const char *outer = NULL;
    uint32_t outer_count = 0;
    bool is_listed = false;
    char *needed;

    for (const char *at = hosts; *at != '\0'; at += strspn(at, ", ")) {
        const size_t length = strcspn(at, ", ");

        is_listed = is_listed || is_word(at, length, host);
        if (!is_loopback(at, length)) {
            outer = at;
            outer_count++;
        }
        at += length;
    }
    if (strchr(hosts, ',') == NULL ||
        (!is_listed && (outer_count != 1 || !is_name(outer) || is_loopback(host, strlen(host))))) {
        return NULL;
    }
    needed = is_listed ? strdup(host) : strndup(outer, strcspn(outer, ", "));
    ASSERT(needed != NULL);
    return needed;
}

/* Binds as PostgreSQL does. Of any other failure than this one it will tell itself. */
static bool fails_with(const struct addrinfo *address, int failure)
{
    const int on = 1;
    const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool fails;

    if (fd == -1) {
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on); /* IPv4 has no such option. */
    fails = bind(fd, address->ai_addr, address->ai_addrlen) == -1 && errno == failure;
    (void)close(fd); /* Nothing was sent. */
    return fails;
}

static bool is_in_use(const char *host, uint16_t port)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *found = NULL;
    char service[8];
    bool in_use = false;

    (void)snprintf(service, sizeof service, "%u", (unsigned)port);
    if (getaddrinfo(text_equal(host, "*") ? NULL : host, service, &hints, &found) == 0) {
        for (const struct addrinfo *at = found; at != NULL && !in_use; at = at->ai_next) {
            in_use = fails_with(at, EADDRINUSE);
        }
        freeaddrinfo(found);
    }
    return in_use;
}

enum status listen_check_free(const char *hosts, uint16_t port, struct err *err)
{
    for (const char *at = hosts; *at != '\0'; at += strspn(at, ", ")) {
        const size_t length = strcspn(at, ", ");
        char host[NI_MAXHOST];

        (void)snprintf(host, sizeof host, "%.*s", (int)length, at);
        if (is_in_use(host, port)) {
            return ERR(
                err, REFUSED,
                "a program that does not run in postgresql.data_dir has port %u, and may be a "
                "primary: stop it",
                (unsigned)port);
        }
        at += length;
    }
    return STATUS_OK;
}

enum status listen_check(const char *host, struct err *err)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    bool is_here = false;

    if (getaddrinfo(host, NULL, &hints, &found) == 0) {
        for (const struct addrinfo *at = found; at != NULL && !is_here; at = at->ai_next) {
            is_here = !fails_with(at, EADDRNOTAVAIL);
        }
        freeaddrinfo(found);
    }
    if (is_here) {
        return STATUS_OK;
    }
    return ERR(
        err, NOT_FOUND,
        "this machine does not have the address %.60s of postgresql.listen: bring its network up, "
        "or correct the setting",
        host);
}
