#include "pgctl/sql/hostaddr_sys.h"

#include <string.h>

#include "base/hosts_sys.h"
#include "base/number.h"
#include "pgctl/format/quote.h"

/* A WAL receiver keeps only 1024 bytes of its connection string, and much else has to fit. */
#define LIST_SIZE 256

/* libpq wants a name, an address and a port for each attempt. An address may be empty. */
struct lists {
    char hosts[LIST_SIZE];
    char addresses[LIST_SIZE];
    char ports[LIST_SIZE];
};

/* It takes `most` addresses of each name at most. False if it knows none, or if they do not fit. */
static bool make_lists(const char *hosts, const char *ports, uint32_t most, struct lists *lists)
{
    char name[HOSTS_NAME_SIZE];
    char port[HOSTS_NAME_SIZE] = "";
    struct text host_list;
    struct text address_list;
    struct text port_list;
    const char *comma = "";
    bool is_known = false;

    text_init(&host_list, lists->hosts, sizeof lists->hosts);
    text_init(&address_list, lists->addresses, sizeof lists->addresses);
    text_init(&port_list, lists->ports, sizeof lists->ports);
    while (hosts_take_item(&hosts, name)) {
        struct hosts_found found = {.count = 0};

        if (ports != NULL && !hosts_take_item(&ports, port)) { /* A single port is for all. */
            return false;
        }
        if (hosts_is_name(name) && !text_equal(name, "localhost")) {
            hosts_find(name, &found);
        }
        is_known = is_known || found.count > 0;
        for (uint32_t i = 0; i < u64_max(1, u64_min(found.count, most)); i++) {
            text_addf(&host_list, "%s%s", comma, name);
            text_addf(&address_list, "%s%s", comma, found.addresses[i]);
            text_addf(&port_list, "%s%s", comma, port);
            comma = ",";
        }
    }
    return is_known && !text_overflowed(&host_list) && !text_overflowed(&address_list) &&
           !text_overflowed(&port_list);
}

void hostaddr_add_conninfo(struct text *out, const char *hosts, const char *ports)
{
    struct lists lists;

    for (uint32_t most = 4; most > 0; most /= 2) {
        if (make_lists(hosts, ports, most, &lists)) {
            quote_conninfo(out, "host", lists.hosts);
            quote_conninfo(out, "port", strchr(ports, ',') == NULL ? ports : lists.ports);
            quote_conninfo(out, "hostaddr", lists.addresses);
            return;
        }
    }
    quote_conninfo(out, "host", hosts);
    quote_conninfo(out, "port", ports);
}

/* Its value has no blanks. */
static const char *find_hostaddr(const char *conninfo)
{
    const char *at = strstr(conninfo, " hostaddr=");

    return at == NULL ? "" : &at[1];
}

bool hostaddr_is_same(const char *a, const char *b)
{
    const char *in_a = find_hostaddr(a);
    const char *in_b = find_hostaddr(b);
    const size_t length = strcspn(in_a, " ");

    return length == strcspn(in_b, " ") && strncmp(in_a, in_b, length) == 0;
}
