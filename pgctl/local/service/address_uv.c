/*
 * The addresses that only the primary has (`vip`). The daemon says when this node may have them;
 * the guard sets them, and removes them even if the daemon is dead. A guard that is told not to
 * have them tries whether it could, so that people hear of a missing right before a failover.
 */
#include "pgctl/local/service/address_uv.h"

#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/value.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/os/vip_interface_sys.h"

/* An interface may come up later, or lose its addresses when its link or its settings change. And a
 * neighbour that did not hear of the change still sends to the old primary. */
#define AGAIN_MS 5000

/* The addresses of the primary. */
struct addresses {
    /* For which epoch the guard was told that this node has the addresses of the primary; 0: it has
     * none. */
    uint64_t told;
    uint64_t told_ms;
    uint64_t links_ms; /* When watch_links() looks again. */
    bool lacks_link;
    bool missing;            /* No interface was found for one of them. */
    bool done;               /* The guard has done all that it was told. */
    char asked[PG_VIP_SIZE]; /* Those that it was told to set. */
};
LOCAL_STATE(addresses);

#define ADDRESS_UNTOLD UINT64_MAX /* This guard has not heard of them from us. */

static void watch_links(struct local *local)
{
    struct addresses *addresses = local->addresses;
    struct guard_address_item item;
    struct findings found = {0};

    addresses->lacks_link = false;
    for (const struct node *at = local->conf->vip->first; at != NULL; at = at->next) {
        if (value_network(node_text(at), item.address, sizeof item.address, &item.bits) &&
            interface_find(local->conf->vip_interface, &item) == INTERFACE_DOWN) {
            findings_add(&found, FINDING_VIP_LINK_DOWN, item.interface, item.address);
            addresses->lacks_link = true;
        }
    }
    addresses->links_ms = clock_boot_ms() + (addresses->lacks_link ? AGAIN_MS / 10 : AGAIN_MS);
    (void)problem_tell(local, TOPIC_LINK, &found);
}

bool local_lacks_link(const struct local *local)
{
    return local->addresses->lacks_link;
}

/* In one spelling, because the members compare them. */
static void add_address(struct text *list, const char *address)
{
    char plain[IP_TEXT_SIZE];
    struct ip ip;

    if (ip_parse(address, &ip)) {
        ip_print(&ip, plain, sizeof plain);
        text_addf(list, "%s%s", list->length == 0 ? "" : ", ", plain);
    }
}

static void note_setting(struct local *local)
{
    const struct node *vip = local->conf->vip;
    struct pg_clients *clients = &local->facts.clients;
    struct guard_address_item item;
    struct text list;

    text_init(&list, clients->vip, sizeof clients->vip);
    for (const struct node *at = vip == NULL ? NULL : vip->first; at != NULL; at = at->next) {
        if (value_network(node_text(at), item.address, sizeof item.address, &item.bits)) {
            add_address(&list, item.address);
        }
    }
    clients->knows_vip = true;
    local_flush(local);
}

static void note_here(struct local *local, const char *addresses)
{
    char *here = local->facts.clients.vip_here;

    if (!text_equal(here, addresses)) {
        text_copy_cut(here, PG_VIP_SIZE, addresses);
        local_flush(local);
    }
}

static void tell_guard(struct local *local, uint64_t epoch)
{
    const struct node *vip = local->conf->vip;
    struct guard_address wanted = {.epoch = epoch};
    struct text asked;

    text_init(&asked, local->addresses->asked, sizeof local->addresses->asked);
    local->addresses->missing = local->addresses->done = false;
    for (const struct node *at = vip == NULL ? NULL : vip->first;
         at != NULL && wanted.count < GUARD_ADDRESSES_MAX; at = at->next) {
        struct guard_address_item *item = &wanted.items[wanted.count];

        if (!value_network(node_text(at), item->address, sizeof item->address, &item->bits)) {
            continue; /* The settings were refused. */
        }
        if (interface_find(local->conf->vip_interface, item) == INTERFACE_NONE &&
            local->conf->vip_interface == NULL) {
            (void)problem_set(local, FINDING_VIP_WITHOUT_INTERFACE, node_text(at));
            local->addresses->missing = true;
            continue;
        }
        add_address(&asked, item->address);
        wanted.count++;
    }
    if (wanted.count > 0) {
        (void)guard_client_address(&local->guard, &wanted);
    } else {
        note_here(local, "");
    }
}

void address_begin(struct local *local)
{
    static const struct guard_address none;

    local->addresses->told = ADDRESS_UNTOLD;
    note_setting(local);
    if (local->conf->vip == NULL) {
        (void)guard_client_address(&local->guard, &none);
    }
}

/* `pg_ctl stop` returns before the last process is gone, and until then the guard refuses to exit.
 * The addresses are named, because this guard may not be the one that has added them. */
void address_end(struct local *local)
{
    char path[FILES_PATH_SIZE + sizeof "/postmaster.pid"];

    path_print(path, sizeof path, "%s/postmaster.pid", local->files.data_dir);
    if (local->conf->vip != NULL && guard_client_is_up(&local->guard) && !file_exists(path)) {
        tell_guard(local, 0);
    }
}

void address_answered(struct local *local, const struct guard_refused *refused)
{
    if (local->conf->vip == NULL) {
        return;
    }
    note_here(local, refused == NULL && local->addresses->told != 0 ? local->addresses->asked : "");
    local->addresses->done = refused == NULL && !local->addresses->missing;
    if (local->addresses->done) {
        (void)problem_end(local, TOPIC_ADDRESS);
    } else if (refused == NULL) {
        return; /* It was said which one is missing. */
    } else if (refused->refusal != GUARD_REFUSAL_NOT_ARMED) { /* Then it is the turn of another. */
        (void)problem_set(local, FINDING_VIP_NOT_SET, refused->text);
    }
}

void local_set_address(struct local *local, uint64_t epoch)
{
    /* A daemon that has just started does not know yet whether its server is the primary. The guard
     * removes the addresses by itself when the server ends. */
    const bool may_serve = local->status.armed_epoch != 0 || local->is_free;
    const uint64_t now_ms = clock_boot_ms();
    const bool is_told = epoch == local->addresses->told &&
                         ((epoch == 0 && local->addresses->done) ||
                          time_since(now_ms, local->addresses->told_ms) < AGAIN_MS);

    if (local->conf->vip != NULL && now_ms >= local->addresses->links_ms) {
        watch_links(local);
    }
    if (local->conf->vip == NULL || is_told || !guard_client_is_up(&local->guard) ||
        (epoch == 0 && may_serve)) {
        return;
    }
    local->addresses->told = epoch;
    local->addresses->told_ms = now_ms;
    tell_guard(local, epoch);
}
