#include "pgctl/os/listen_sys.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/hosts_sys.h"
#include "base/ip_sys.h"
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
static bool fails_with(const char *address, uint16_t port, int failure)
{
    struct sockaddr_storage storage;
    const socklen_t size = ip_socket_address(address, port, &storage);
    const int on = 1;
    const int fd = size == 0 ? -1 : socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool fails;

    if (fd == -1) {
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on); /* IPv4 has no such option. */
    fails = bind(fd, (const struct sockaddr *)&storage, size) == -1 && errno == failure;
    (void)close(fd); /* Nothing was sent. */
    return fails;
}

static bool is_in_use(const char *host, uint16_t port)
{
    struct hosts_found found;
    bool in_use = false;

    if (text_equal(host, "*")) {
        return fails_with("0.0.0.0", port, EADDRINUSE) || fails_with("::", port, EADDRINUSE);
    }
    hosts_wait(host, HOSTS_FIRST_MS, &found);
    for (uint32_t i = 0; i < found.count && !in_use; i++) {
        in_use = fails_with(found.addresses[i], port, EADDRINUSE);
    }
    return in_use;
}

enum status listen_check_free(const char *hosts, uint16_t port, struct err *err)
{
    char host[HOSTS_NAME_SIZE];

    while (hosts_take_item(&hosts, host)) {
        if (host[0] != '\0' && is_in_use(host, port)) {
            return ERR(
                err, REFUSED,
                "a program that is not running in postgresql.data_dir uses port %u, and may be a "
                "primary: stop it",
                (unsigned)port);
        }
    }
    return STATUS_OK;
}

enum status listen_check(const char *host, struct err *err)
{
    struct hosts_found found;
    bool is_here = false;

    hosts_wait_for_own(host, &found);
    for (uint32_t i = 0; i < found.count && !is_here; i++) {
        is_here = !fails_with(found.addresses[i], 0, EADDRNOTAVAIL);
    }
    if (is_here) {
        return STATUS_OK;
    }
    return ERR(
        err, NOT_FOUND,
        "this machine does not have the address %s in postgresql.listen: bring up its network, or "
        "fix the setting",
        host);
}

void listen_look_up(const char *hosts)
{
    char host[HOSTS_NAME_SIZE];
    struct hosts_found found;

    while (hosts_take_item(&hosts, host)) {
        if (hosts_is_name(host)) {
            hosts_wait(host, HOSTS_PATIENCE_MS, &found);
        }
    }
}

void listen_add_usable(const char *hosts, struct text *out)
{
    char host[HOSTS_NAME_SIZE];
    const char *const given = hosts;
    const size_t start = out->length;
    bool is_changed = false;

    for (const char *comma = ""; hosts_take_item(&hosts, host); comma = ",") {
        struct hosts_found found = {.count = 0};

        if (hosts_is_name(host) && !text_equal(host, "localhost")) {
            hosts_peek(host, &found);
        }
        if (found.count == 0 || !(found.is_stale || found.pending_ms >= HOSTS_PATIENCE_MS)) {
            text_addf(out, "%s%s", comma, host);
            continue;
        }
        is_changed = true;
        for (uint32_t i = 0; i < found.count; i++) {
            text_addf(out, "%s%s", i == 0 ? comma : ",", found.addresses[i]);
        }
    }
    if (!is_changed) { /* Other blanks than in the file would count as a pending restart. */
        out->length = start;
        text_add(out, given);
    }
}
