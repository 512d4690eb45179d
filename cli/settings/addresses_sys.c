#include "cli/settings/addresses_sys.h"

#include <stdio.h>
#include <string.h>

#include "api/http/listen_sys.h"
#include "base/ip_sys.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/place_sys.h"

#define KNOCK_MS 3000

/* Where a server listens, and where others look for it. */
struct pair {
    const struct conf_address *listen;
    const struct conf_address *told;
};

struct door {
    const char *listen_key;
    const char *told_key;
    struct pair old;
    struct pair wanted;
    bool opens_now; /* The command brings the change into effect. */
};

static bool is_same(const struct conf_address *a, const struct conf_address *b)
{
    return a->port == b->port && text_equal(a->host, b->host);
}

/* A daemon that cannot listen ends, and its primary with it. The old one has the old port open. */
static enum status check_listen(const struct door *door, struct err *err)
{
    const struct conf_address *wanted = door->wanted.listen;
    const bool is_same_port = door->old.listen->port == wanted->port;
    struct listen_sockets sockets;

    if (is_same(door->old.listen, wanted)) {
        return STATUS_OK;
    }
    if (listen_open(wanted->host, is_same_port ? 0 : wanted->port, 1, &sockets, err) != STATUS_OK) {
        err_add_context(
            err, "%s needs an address of this machine, and a free port", door->listen_key);
        return err->status;
    }
    listen_close(&sockets);
    return STATUS_OK;
}

/* `localhost` has an address of each family. */
static bool includes(const char *host, const char *address)
{
    char found[IP_TEXT_SIZE];

    return value_is_wildcard(host) ||
           (text_equal_nocase(host, "localhost") && value_is_loopback(address)) ||
           (place_find_address(host, found, sizeof found) && text_equal(found, address));
}

/* True if a caller at `told` comes to `listen` without a proxy or NAT. */
static bool leads_to(const struct conf_address *told, const struct conf_address *listen)
{
    char address[IP_TEXT_SIZE];

    if (told->port != listen->port || !place_find_address(told->host, address, sizeof address) ||
        !place_is_here(address)) {
        return false;
    }
    for (const char *at = listen->host; *at != '\0'; at += strspn(at, ", ")) {
        const size_t length = strcspn(at, ", ");

        if (includes(DIRS_PATH("%.*s", (int)length, at), address)) {
            return true;
        }
        at += length;
    }
    return false;
}

static bool answers(const struct conf_address *told)
{
    char address[IP_TEXT_SIZE];

    return place_find_address(told->host, address, sizeof address) &&
           place_knock(address, told->port, KNOCK_MS) == 0;
}

static bool would_be_lost(const struct door *door)
{
    const struct pair *wanted = &door->wanted;

    if (leads_to(wanted->told, wanted->listen)) {
        return false;
    }
    if (!is_same(door->old.listen, wanted->listen)) {
        return leads_to(wanted->told, door->old.listen); /* Then no proxy has that place. */
    }
    if (is_same(door->old.told, wanted->told)) {
        return false;
    }
    return door->opens_now ? !answers(wanted->told)
                           : leads_to(door->old.told, door->old.listen) &&
                                 wanted->told->port != wanted->listen->port;
}

static enum status check_door(const struct door *door, struct err *err)
{
    char listen[CONF_ADDRESS_TEXT_SIZE];
    char told[CONF_ADDRESS_TEXT_SIZE];

    if (door->opens_now && check_listen(door, err) != STATUS_OK) {
        return err->status;
    }
    if (!would_be_lost(door)) {
        return STATUS_OK;
    }
    value_print_address(door->wanted.listen, listen);
    value_print_address(door->wanted.told, told);
    (void)ERR(
        err, INVALID,
        "others would connect to this node at %s (%s), but it would listen on %s (%s); set both "
        "keys to matching values",
        told, door->told_key, listen, door->listen_key);
    if (door->opens_now) {
        return err->status;
    }
    (void)fprintf(stderr, "Warning: %s\n", err->text);
    return STATUS_OK;
}

enum status addresses_foresee(
    const struct conf *old, const struct conf *wanted, bool daemon_runs, struct err *err)
{
    const struct door doors[] = {
        {.listen_key = "restapi.listen",
         .told_key = "restapi.connect_address",
         .old = {&old->restapi.listen, &old->restapi.connect_address},
         .wanted = {&wanted->restapi.listen, &wanted->restapi.connect_address},
         .opens_now = daemon_runs},
        {.listen_key = "raft.bind_addr",
         .told_key = "raft.self_addr",
         .old = {&old->raft.bind_addr, &old->raft.self_addr},
         .wanted = {&wanted->raft.bind_addr, &wanted->raft.self_addr},
         .opens_now = daemon_runs},
        {.listen_key = "postgresql.listen",
         .told_key = "postgresql.connect_address",
         .old = {&old->postgresql.listen, &old->postgresql.connect_address},
         .wanted = {&wanted->postgresql.listen, &wanted->postgresql.connect_address},
         .opens_now = false      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(doors); i++) {
        if (check_door(&doors[i], err) != STATUS_OK) {
            return err->status;
        }
    }
    return STATUS_OK;
}
