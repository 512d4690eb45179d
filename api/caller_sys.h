/*
 * api/caller_sys.h - where a call comes from: this machine, a proxy, a web page.
 *
 * The two addresses of the connection are certain. A caller can write anything into the headers, so
 * headers only take trust away: they can show that a program on this machine calls for somebody
 * else.
 */
#ifndef PGBATON_API_CALLER_SYS_H
#define PGBATON_API_CALLER_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "api/auth.h"

struct caller {
    struct ip from;
    struct ip to; /* The address and port of ours that the caller reached. */
    uint16_t to_port;

    /* Headers; NULL: the call has none of that name. */
    const char *host;
    const char *origin;
    const char *fetch_site; /* Sec-Fetch-Site */
    bool forwarded;         /* There is a header that only proxies write. */
};

/*
 * True if a program on this machine made the call for itself. It comes from a loopback address or
 * from another address of this machine, no proxy passed it on, and it names this machine as its
 * host: `own_host` (restapi.connect_address), an address, or a name without a dot. A web page can
 * give a name of its own to our address, but none of these.
 */
bool caller_is_local(const struct caller *caller, const char *own_host);

/* Tells whether a browser calls for a web page; browsers say so in headers. */
enum auth_page caller_page(const struct caller *caller);

/* Says who calls, for people: "root at 127.0.0.1", or "a caller at 10.0.0.7". `uid` is NULL if
 * the user is not known. `sudo_user` is what the caller says of itself, or NULL: "alice (sudo) at
 * 10.0.0.7". The name of a login is left out, because everybody may read the text. */
#define CALLER_TEXT_SIZE 112
void caller_describe(
    const struct ip *from, const uint32_t *uid, const char *sudo_user, char text[CALLER_TEXT_SIZE]);

#endif
