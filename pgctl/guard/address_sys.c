#include "pgctl/guard/address_sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>
#include <linux/if_packet.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/log.h"

#define ANNOUNCEMENTS 5
#define FOR_EVER      0xFFFFFFFFU

#define GIVE_RIGHT                                                            \
    "copy vip.conf (packages have it in /usr/share/doc/pgbaton/examples) to " \
    "/etc/systemd/system/pgbaton.service.d, run systemctl daemon-reload, and restart the service"
#define NO_RIGHT "the service may not set addresses; " GIVE_RIGHT

struct place {
    int family;
    unsigned char address[sizeof(struct in6_addr)];
    size_t bytes;
    int interface;
};

struct address *address_create(void)
{
    struct address *address =
        mmap(NULL, sizeof *address, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    ASSERT(address != MAP_FAILED);
    return address;
}

static enum status find_place(
    const struct guard_address_item *item, struct place *place, struct err *err)
{
    *place = (struct place){
        .family = strchr(item->address, ':') != NULL ? AF_INET6 : AF_INET,
        .interface = (int)if_nametoindex(item->interface),
    };
    place->bytes = place->family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    if (inet_pton(place->family, item->address, place->address) != 1) {
        return ERR(err, INVALID, "\"%s\" is not an address", item->address);
    }
    if (place->interface == 0) {
        return ERR(err, NOT_FOUND, "there is no interface \"%s\"", item->interface);
    }
    return STATUS_OK;
}

/* --- The kernel. --- */

struct change {
    struct nlmsghdr head;
    struct ifaddrmsg body;
    char attributes[96];
};

static void add_attribute(struct change *change, unsigned short type, const void *data, size_t size)
{
    struct rtattr *attribute =
        (struct rtattr *)(void *)((char *)change + NLMSG_ALIGN(change->head.nlmsg_len));

    attribute->rta_type = type;
    attribute->rta_len = (unsigned short)RTA_LENGTH(size);
    memcpy(RTA_DATA(attribute), data, size);
    change->head.nlmsg_len =
        (uint32_t)(NLMSG_ALIGN(change->head.nlmsg_len) + RTA_ALIGN(attribute->rta_len));
    ASSERT(change->head.nlmsg_len <= sizeof *change);
}

/* 0, or the error. The answer is there when send() returns. */
static int ask_kernel(struct change *change)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr body;
        char rest[256];
    } answer = {0};
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int error;

    if (fd == -1) {
        return errno;
    }
    if (send(fd, change, change->head.nlmsg_len, 0) == -1 ||
        recv(fd, &answer, sizeof answer, 0) == -1) {
        error = errno;
    } else {
        error = answer.head.nlmsg_type == NLMSG_ERROR ? -answer.body.error : EPROTO;
    }
    (void)close(fd);
    return error;
}

static int change_address(const struct place *place, uint32_t bits, unsigned short type)
{
    const uint32_t flags = IFA_F_NODAD | IFA_F_NOPREFIXROUTE; /* It is used at once. */
    /* Connections that begin here have the address of the node: this one will go away. */
    const struct ifa_cacheinfo lifetime = {.ifa_prefered = 0, .ifa_valid = FOR_EVER};
    struct change change = {
        .head =
            {
                   .nlmsg_len = NLMSG_LENGTH(sizeof(struct ifaddrmsg)),
                   .nlmsg_type = type,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK |
                               (type == RTM_NEWADDR ? NLM_F_CREATE | NLM_F_EXCL : 0),
                   },
        .body =
            {
                   .ifa_family = (unsigned char)place->family,
                   .ifa_prefixlen = (unsigned char)bits,
                   .ifa_index = (unsigned)place->interface,
                   },
    };

    add_attribute(&change, IFA_LOCAL, place->address, place->bytes);
    add_attribute(&change, IFA_ADDRESS, place->address, place->bytes);
    add_attribute(&change, IFA_FLAGS, &flags, sizeof flags);
    add_attribute(&change, IFA_CACHEINFO, &lifetime, sizeof lifetime);
    return ask_kernel(&change);
}

/* --- The neighbours. --- */

static bool read_mac(const char *interface, unsigned char mac[ETH_ALEN])
{
    struct ifreq request = {0};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool found;

    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%s", interface);
    found = fd != -1 && ioctl(fd, SIOCGIFHWADDR, &request) == 0;
    if (fd != -1) {
        (void)close(fd);
    }
    memcpy(mac, request.ifr_hwaddr.sa_data, ETH_ALEN);
    return found;
}

static bool send_to(int fd, const void *message, size_t size, const void *to, socklen_t to_size)
{
    const bool sent = fd != -1 && sendto(fd, message, size, MSG_DONTWAIT, to, to_size) != -1;

    if (fd != -1) {
        (void)close(fd);
    }
    return sent;
}

/* ARP (RFC 826): a request for the own address, to all. RFC 5227 calls it an announcement. */
static bool announce_v4(const struct place *place, const unsigned char mac[ETH_ALEN])
{
    struct ether_arp message = {
        .ea_hdr =
            {
                     .ar_hrd = htons(ARPHRD_ETHER),
                     .ar_pro = htons(ETHERTYPE_IP),
                     .ar_hln = ETH_ALEN,
                     .ar_pln = sizeof(struct in_addr),
                     .ar_op = htons(ARPOP_REQUEST),
                     },
    };
    struct sockaddr_ll all = {
        .sll_family = AF_PACKET,
        .sll_protocol = htons(ETHERTYPE_ARP),
        .sll_ifindex = place->interface,
        .sll_halen = ETH_ALEN,
    };

    memcpy(message.arp_sha, mac, ETH_ALEN);
    memcpy(message.arp_spa, place->address, sizeof message.arp_spa);
    memcpy(message.arp_tpa, place->address, sizeof message.arp_tpa);
    memset(all.sll_addr, 0xFF, ETH_ALEN);
    return send_to(
        socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0), &message, sizeof message, &all,
        sizeof all);
}

/* An unsolicited neighbour advertisement (RFC 4861, 7.2.6), to all nodes. */
static bool announce_v6(const struct place *place, const unsigned char mac[ETH_ALEN])
{
    struct {
        struct nd_neighbor_advert advert;
        struct nd_opt_hdr option;
        unsigned char mac[ETH_ALEN];
    } message = {
        .advert = {.nd_na_hdr = {.icmp6_type = ND_NEIGHBOR_ADVERT}},
        .option = { .nd_opt_type = ND_OPT_TARGET_LINKADDR,                                .nd_opt_len = 1},
    };
    const struct sockaddr_in6 all = {
        .sin6_family = AF_INET6,
        .sin6_addr = {.s6_addr = {0xFF, 0x02, [15] = 1}},
        .sin6_scope_id = (uint32_t)place->interface,
    };
    const int hops = 255;
    const int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);

    message.advert.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
    memcpy(&message.advert.nd_na_target, place->address, sizeof message.advert.nd_na_target);
    memcpy(message.mac, mac, ETH_ALEN);
    if (fd != -1) {
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops);
    }
    return send_to(fd, &message, sizeof message, &all, sizeof all);
}

static bool announce(const struct guard_address *wanted)
{
    bool all = true;

    for (uint32_t i = 0; i < wanted->count; i++) {
        unsigned char mac[ETH_ALEN];
        struct place place;
        struct err err;

        all = find_place(&wanted->items[i], &place, &err) == STATUS_OK &&
              read_mac(wanted->items[i].interface, mac) &&
              (place.family == AF_INET ? announce_v4(&place, mac) : announce_v6(&place, mac)) &&
              all;
    }
    return all;
}

/* --- Both. --- */

bool address_is_same(const struct address *address, const struct guard_address *wanted)
{
    const struct guard_address *here = &address->wanted;
    bool is_same = here->count == wanted->count;

    for (uint32_t i = 0; i < wanted->count && is_same; i++) {
        is_same = strcmp(here->items[i].address, wanted->items[i].address) == 0 &&
                  strcmp(here->items[i].interface, wanted->items[i].interface) == 0 &&
                  here->items[i].bits == wanted->items[i].bits;
    }
    return is_same;
}

enum status address_take(
    struct address *address, const struct guard_address *wanted, struct err *err)
{
    const bool was_here = address->is_here;

    for (uint32_t i = 0; i < wanted->count; i++) {
        const struct guard_address_item *item = &wanted->items[i];
        struct place place;
        enum status status = find_place(item, &place, err);
        int error;

        if (status != STATUS_OK) {
            return status;
        }
        address->wanted = *wanted; /* First, for the reaper. */
        address->is_here = true;
        error = change_address(&place, item->bits, RTM_NEWADDR);
        if (error == EPERM) {
            return ERR(err, REFUSED, "%s: " NO_RIGHT, item->address);
        }
        if (error != 0 && error != EEXIST) {
            return ERR(err, IO, "%s on %s: %s", item->address, item->interface, strerror(error));
        }
    }
    address->announcements_left = was_here ? 1 : ANNOUNCEMENTS;
    address_remind(address);
    return STATUS_OK;
}

void address_drop(struct address *address, const struct guard_address *wanted)
{
    for (uint32_t i = 0; i < wanted->count; i++) {
        const struct guard_address_item *item = &wanted->items[i];
        struct place place;
        struct err err;
        int error;

        if (find_place(item, &place, &err) != STATUS_OK) {
            continue; /* Where there is no such interface, it has no address. */
        }
        error = change_address(&place, item->bits, RTM_DELADDR);
        if (error != 0 && error != EADDRNOTAVAIL && address->is_here) {
            log_error("could not remove the address %s: %s", item->address, strerror(error));
        }
    }
    address->is_here = false;
    address->announcements_left = 0;
}

/* The kernel asks for the same right before it removes an address, even one that is not there. */
enum status address_try(const struct guard_address *wanted, struct err *err)
{
    for (uint32_t i = 0; i < wanted->count; i++) {
        const struct guard_address_item *item = &wanted->items[i];
        struct place place;
        const enum status status = find_place(item, &place, err);
        int fd;

        if (status != STATUS_OK) {
            return status;
        }
        if (change_address(&place, item->bits, RTM_DELADDR) == EPERM) {
            return ERR(err, REFUSED, "%s: " NO_RIGHT, item->address);
        }
        fd = place.family == AF_INET ? socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0)
                                     : socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);
        if (fd == -1) {
            return ERR(err, REFUSED, "the service may not announce addresses; " GIVE_RIGHT);
        }
        (void)close(fd);
    }
    return STATUS_OK;
}

void address_remind(struct address *address)
{
    if (address->announcements_left == 0) {
        return;
    }
    address->announcements_left--;
    if (!announce(&address->wanted) && address->announcements_left == 0) {
        log_warning("could not announce the VIP to the local network: %s", strerror(errno));
    }
}
