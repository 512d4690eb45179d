#include "api/allow_sys.h"

#include <string.h>
#include <sys/socket.h>

#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "base/sparse.h"
#include "base/text.h"
#include "conf/network_sys.h"

bool allow_parse(const char *text, struct auth_net *net)
{
    struct network network;

    if (!network_parse(text, &network)) {
        return false;
    }
    net->address = network.address;
    net->prefix_bits = network.prefix_bits;
    return true;
}

static const struct allow_host *find_host(const struct allow *allow, const char *name)
{
    for (uint32_t i = 0; i < allow->host_count; i++) {
        if (text_equal_nocase(allow->hosts[i].name, name)) {
            return &allow->hosts[i];
        }
    }
    return NULL;
}

/* A network, an address, or a host to be looked up. */
static bool add(struct allow *allow, const char *text)
{
    struct allow_host *host;
    struct auth_net net;

    if (allow_parse(text, &net)) {
        if (allow->net_count == ALLOW_NETS_MAX) {
            return false;
        }
        allow->nets[allow->net_count++] = net;
        return true;
    }
    if (find_host(allow, text) != NULL) {
        return true;
    }
    if (allow->host_count == ALLOW_HOSTS_MAX) {
        return false;
    }
    host = &allow->hosts[allow->host_count];
    if (!text_copy(host->name, sizeof host->name, text)) {
        return false;
    }
    allow->host_count++;
    return true;
}

bool allow_set(struct allow *allow, const struct conf_restapi *settings, const struct ha_view *view)
{
    const struct node *list = settings->allowlist;
    bool fits = true;

    sparse_clear(allow, sizeof *allow);
    allow->active = (list != NULL && list->count > 0) || settings->allowlist_include_members;
    for (const struct node *item = list == NULL ? NULL : list->first; item != NULL;
         item = item->next) {
        const char *text = node_text(item);

        fits = (text == NULL || add(allow, text)) && fits;
    }
    for (uint32_t i = 0; settings->allowlist_include_members && i < view->member_count; i++) {
        char host[CONF_HOST_MAX];

        if (auth_url_host(view->members[i].member.api_url, host, sizeof host)) {
            fits = add(allow, host) && fits;
        }
    }
    return fits;
}

void allow_find_hosts(struct allow *allow)
{
    _Static_assert(HOSTS_ADDRESSES_MAX <= ALLOW_ADDRESSES_MAX, "each address has a place");
    for (uint32_t i = 0; i < allow->host_count; i++) {
        struct allow_host *host = &allow->hosts[i];
        struct hosts_found found;

        hosts_peek(host->name, &found);
        host->count = 0;
        for (uint32_t j = 0; j < found.count && !found.is_denied; j++) {
            struct sockaddr_storage address;

            if (ip_socket_address(found.addresses[j], 0, &address) != 0 &&
                ip_of_socket_address(&address, &host->addresses[host->count])) {
                host->count++;
            }
        }
    }
}

bool allow_contains(const struct allow *allow, const struct ip *address)
{
    for (uint32_t i = 0; i < allow->net_count; i++) {
        if (auth_net_contains(&allow->nets[i], address)) {
            return true;
        }
    }
    for (uint32_t i = 0; i < allow->host_count; i++) {
        const struct allow_host *host = &allow->hosts[i];

        for (uint32_t j = 0; j < host->count; j++) {
            if (memcmp(&host->addresses[j], address, sizeof *address) == 0) {
                return true;
            }
        }
    }
    return !allow->active;
}
