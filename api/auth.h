/*
 * api/auth.h - may this caller change something?
 *
 * Pure. The order of the checks is that of Patroni: the address, the certificate, then the name and
 * password. A call that only reads is never refused.
 *
 * A caller that may change the configuration can run commands on every node, because the
 * configuration has callbacks and a restore_command. So if the settings ask for no check, only
 * programs on this machine may change something, and only those of root and of the users that
 * PostgreSQL and the daemon run as. A web page may never change anything without a login, because a
 * browser also runs pages of strangers.
 *
 * Everybody knows a sample password. So it counts only for those programs of this machine, and
 * beside a client certificate.
 */
#ifndef PGBATON_API_AUTH_H
#define PGBATON_API_AUTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"

struct auth_net {
    struct ip address;
    uint8_t prefix_bits; /* 0 to 128 */
};

bool auth_net_contains(const struct auth_net *net, const struct ip *address);

/* Copies the host of a URL, "n1" of "https://n1:8008/patroni", without the brackets of an IPv6
 * address. False if the URL has no host or the host does not fit. */
bool auth_url_host(const char *url, char *host, size_t size);

struct auth_rules {
    bool check_address;
    bool check_certificate;
    const char *username; /* NULL: no login is needed. */
    const char *password;
    const char *next_password; /* It counts too. NULL: there is none. */
};

/* True if only those programs of this machine may change something. */
bool auth_has_no_rule(const struct auth_rules *rules);

/* Does a browser make the call for a web page? */
enum auth_page {
    AUTH_PAGE_NONE,
    AUTH_PAGE_OWN, /* The page came from this host and port, or its name was pointed at this node.
                    */
    AUTH_PAGE_FOREIGN,
};

struct auth_caller {
    bool local; /* caller_is_local() of caller_sys.h, and by a user that may stop PostgreSQL. */
    enum auth_page page;
    bool address_allowed;
    bool certificate_ok;
    bool certificate_is_misused; /* Our authority has signed it, but for another purpose. */
    bool has_login;
    const char *username; /* NULL: none. */
    const char *password;
};

enum auth_verdict {
    AUTH_OK,
    AUTH_ADDRESS,     /* 403 */
    AUTH_CERTIFICATE, /* 403 */
    AUTH_PURPOSE,     /* 403 */
    AUTH_PAGE,        /* 403 */
    AUTH_NOT_LOCAL,   /* 403 */
    AUTH_SAMPLE,      /* 403 */
    AUTH_NO_LOGIN,    /* 401 */
    AUTH_WRONG_LOGIN, /* 401 */
};

/* Takes the same time whether the first or the last byte of a password is wrong. */
enum auth_verdict auth_judge(const struct auth_rules *rules, const struct auth_caller *caller);

/* Whoever may change the configuration sees its secrets, and so does a `local` caller, which could
 * read them in the files. */
bool auth_sees_secrets(const struct auth_rules *rules, const struct auth_caller *caller);

uint32_t auth_code(enum auth_verdict verdict);
const char *auth_text(enum auth_verdict verdict);

#endif
