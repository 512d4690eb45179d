#include "cli/check/here_sys.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/magic.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "api/http/listen_sys.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/check/here_postgres_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/installed_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"

/* The service makes it when it starts: StateDirectory in its unit. */
#define SERVICE_DIR "/var/lib/" PRODUCT_NAME

#define CONNECT_MS  2000
#define SYNC_WRITES 8
#define PATH_SIZE   1024

/* --- Addresses. --- */

static void list_own_hosts(struct here *here)
{
    struct ifaddrs *list = NULL;
    struct text text;

    text_init(&text, here->own_hosts, sizeof here->own_hosts);
    if (getifaddrs(&list) == 0) {
        for (const struct ifaddrs *at = list; at != NULL; at = at->ifa_next) {
            char address[IP_TEXT_SIZE];
            struct ip ip;

            if (ip_of_socket_address(at->ifa_addr, &ip) && ip_is_of_one_machine(&ip)) {
                ip_print(&ip, address, sizeof address);
                text_addf(&text, "%s%s", text.length == 0 ? "" : ", ", address);
            }
        }
        freeifaddrs(list);
    }
    if (text.length == 0) {
        text_add(&text, "no network address");
    }
}

/* Only an own address can be bound. The port does not matter: the system chooses one. */
static enum here_host judge_address(const struct addrinfo *found)
{
    const int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct ip ip;
    bool is_ours;

    if (fd == -1) {
        return HERE_HOST_FOREIGN; /* Such as IPv6 where it is switched off. */
    }
    is_ours = bind(fd, found->ai_addr, found->ai_addrlen) == 0;
    (void)close(fd);
    if (!is_ours) {
        return HERE_HOST_FOREIGN;
    }
    return ip_of_socket_address(found->ai_addr, &ip) && ip_is_loopback(&ip) ? HERE_HOST_LOOPBACK
                                                                            : HERE_HOST_OURS;
}

static enum here_host judge_host(const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    enum here_host kind;

    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        return HERE_HOST_UNKNOWN;
    }
    kind = judge_address(found); /* The daemon takes the first one, too. */
    freeaddrinfo(found);
    return kind;
}

/* `own` is the address that the others use, and `listen` the one at which the daemon listens. */
static void look_at_port(
    struct here *here, const char *setting, const struct conf_address *own,
    const struct conf_address *listen)
{
    struct here_port *port = &here->ports[here->port_count++];
    struct listen_sockets sockets;
    struct err err;

    *port = (struct here_port){
        .setting = setting,
        .host = own->host,
        .kind = judge_host(own->host),
        .is_behind = !text_equal(own->host, listen->host),
        .port = listen->port,
    };
    if (listen_open(listen->host, listen->port, 1, &sockets, &err) == STATUS_OK) {
        listen_close(&sockets);
    } else {
        port->is_taken = err.status == STATUS_REFUSED;
        port->is_elsewhere = !port->is_taken;
    }
}

/* --- Partners. --- */

static void look_at_partner(const struct conf_address *address, struct here_partner *partner)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char host[NI_MAXHOST] = "";
    int code;

    value_print_address(address, partner->address);
    code = getaddrinfo(address->host, NULL, &hints, &found);
    partner->reach = HERE_REACH_SILENT;
    if (code != 0) {
        text_copy_cut(partner->why, sizeof partner->why, gai_strerror(code));
        return;
    }
    code = getnameinfo(
               found->ai_addr, found->ai_addrlen, host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0
               ? place_knock(host, address->port, CONNECT_MS)
               : EINVAL;
    freeaddrinfo(found);
    if (code == 0 || code == ECONNREFUSED) {
        partner->reach = code == 0 ? HERE_REACH_OPEN : HERE_REACH_REFUSED;
    } else {
        text_copy_cut(partner->why, sizeof partner->why, strerror(code));
    }
}

/* --- Directories. --- */

static void look_at_dir(const char *path, struct here_dir *dir, char found[PATH_SIZE])
{
    struct statfs volume;

    *dir = (struct here_dir){.path = path, .exists = file_exists(path)};
    dirs_find_existing(DIRS_PATH("%s/.", path), found);
    dir->can_write =
        access(found, W_OK | X_OK) == 0 || (!dir->exists && text_equal(path, SERVICE_DIR));
    dir->is_memory = statfs(found, &volume) == 0 &&
                     (volume.f_type == TMPFS_MAGIC || volume.f_type == RAMFS_MAGIC);
}

/* The average time of a write that is synced, as the store of Raft does it. */
static uint32_t measure_sync(const char *dir)
{
    static const char block[4096] = "This file is of no use. Remove it.\n";
    char path[PATH_SIZE + 32];
    uint64_t start_ms;
    uint64_t end_ms;
    int fd;

    path_print(path, sizeof path, "%s/pgbaton.check.XXXXXX", dir);
    fd = mkstemp(path);
    if (fd == -1) {
        return HERE_NOT_MEASURED; /* The directory is not there yet. */
    }
    (void)unlink(path);
    (void)!pwrite(fd, block, sizeof block, 0);
    (void)fdatasync(fd); /* The first one makes the file, which takes longer. */
    start_ms = clock_boot_ms();
    for (int i = 0; i < SYNC_WRITES; i++) {
        (void)!pwrite(fd, block, sizeof block, 0);
        (void)fdatasync(fd);
    }
    end_ms = clock_boot_ms();
    (void)close(fd);
    return (uint32_t)((end_ms - start_ms) / SYNC_WRITES);
}

bool here_is_container(void)
{
    char name[32] = "";
    struct err err;

    return file_read("/proc/1/comm", name, sizeof name, NULL, &err) == STATUS_OK &&
           text_equal(name, PRODUCT_NAME "\n");
}

enum here_service here_service(const char *name)
{
    const char *const arguments[] = {"systemctl", "is-enabled", name, NULL};
    char output[64];

    (void)run_program(arguments, output, sizeof output);
    if (text_equal(output, "enabled\n")) {
        return HERE_SERVICE_ENABLED;
    }
    return text_equal(output, "disabled\n") ? HERE_SERVICE_DISABLED : HERE_SERVICE_UNKNOWN;
}

static void look_at_postgresql(const struct conf_postgresql *postgresql, struct here *here)
{
    char found[PATH_SIZE];

    look_at_port(
        here, "postgresql.connect_address", &postgresql->connect_address, &postgresql->listen);
    if (postgresql->data_dir != NULL) {
        look_at_dir(postgresql->data_dir, &here->data_dir, found);
        here->data_major = server_read_version(postgresql->data_dir);
        here->has_other_files = here->data_major == 0 && here->data_dir.can_write &&
                                !place_is_empty(postgresql->data_dir);
        /* The daemon was stopped or killed, and its PostgreSQL still runs. */
        if (file_exists(DIRS_PATH("%s/postmaster.pid", postgresql->data_dir))) {
            here->ports[here->port_count - 1].is_taken = false;
        }
    }
    if (here->ports[here->port_count - 1].is_taken) {
        (void)installed_find_service("active", here->ports[here->port_count - 1].service);
    }
    here_look_at_programs(postgresql, here);
}

/* Where the daemon would call this partner. */
static struct conf_address follow_move(
    const struct conf_raft *raft, const struct conf_address *known)
{
    struct conf_address now = *known;
    char address[CONF_ADDRESS_TEXT_SIZE];
    const char *moved;

    value_print_address(known, address);
    moved = node_text(tree_child(raft->moved_addrs, address));
    return moved != NULL && value_address(moved, known->port, &now) ? now : *known;
}

void here_look(const struct conf *conf, const struct conf_postgresql *postgresql, struct here *here)
{
    const struct conf_raft *raft = &conf->raft;
    char found[PATH_SIZE];

    *here = (struct here){
        .is_on_one_machine = conf_is_on_one_machine(conf), .is_witness = conf->witness};
    list_own_hosts(here);
    look_at_port(here, "raft.self_addr", &raft->self_addr, &raft->bind_addr);
    look_at_port(
        here, "restapi.connect_address", &conf->restapi.connect_address, &conf->restapi.listen);
    for (uint32_t i = 0; i < raft->partner_addrs.count; i++) {
        const struct conf_address partner = follow_move(raft, &raft->partner_addrs.items[i]);

        look_at_partner(&partner, &here->partners[here->partner_count++]);
    }
    if (raft->data_dir != NULL) {
        look_at_dir(raft->data_dir, &here->store_dir, found);
        here->was_member = this_node_was_member(raft->data_dir);
        here->sync_ms = here->store_dir.can_write ? measure_sync(found) : HERE_NOT_MEASURED;
    }
    if (!conf->witness) {
        look_at_postgresql(postgresql, here);
    }
}
