/*
 * For test_syn_queue.py: a connection waits in the daemon's queue, and then goes on.
 * It is the only program of its machine, so it takes two addresses of the loopback interface.
 */
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/ip_sys.h"
#include "daemon/vip/syn_queue_sys.h"

#define PORT    5432
#define MOST_MS 60000

static void demand(bool is_so, const char *what)
{
    if (!is_so) {
        printf("failed: %s\n", what);
        exit(1);
    }
}

static int open_at(const char *address, uint16_t port)
{
    struct sockaddr_storage place;
    const socklen_t size = ip_socket_address(address, port, &place);
    const int fd = socket(place.ss_family, SOCK_STREAM | SOCK_NONBLOCK, 0);

    demand(fd != -1 && bind(fd, (struct sockaddr *)&place, size) == 0, address);
    return fd;
}

static bool is_connected(int fd, int patience_ms)
{
    struct pollfd wanted = {.fd = fd, .events = POLLOUT};

    return poll(&wanted, 1, patience_ms) == 1 && wanted.revents == POLLOUT;
}

int main(int argc, char *argv[])
{
    struct syn_addresses addresses = {.count = 1};
    struct syn_queue queue = {.is_open = false};
    struct sockaddr_storage server;
    socklen_t size;
    uint32_t count = 0;
    struct err err = {0};
    int client;

    demand(argc == 3 && ip_parse(argv[1], &addresses.items[0]), "name the server and the client");
    demand(listen(open_at(argv[1], PORT), 1) == 0, "listen");
    demand(syn_queue_open(&queue, &addresses, &err) == STATUS_OK, err.text);
    demand(syn_queue_hold(&queue, PORT, MOST_MS, &err) == STATUS_OK, err.text);

    client = open_at(argv[2], 0);
    size = ip_socket_address(argv[1], PORT, &server);
    demand(connect(client, (struct sockaddr *)&server, size) == -1, "the connection is under way");
    demand(!is_connected(client, 100), "the connection waits");

    demand(syn_queue_release(&queue, false, &count, &err) == STATUS_OK, err.text);
    demand(count == 1 && is_connected(client, MOST_MS), "the connection goes on");
    syn_queue_close(&queue);
    printf("%s has waited\n", argv[1]);
    return 0;
}
