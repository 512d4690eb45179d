#include "daemon/vip/raw_packet_sys.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/ip_sys.h"

/* Each packet has its own socket, so that those which wait for the answer to an ARP request hold up
 * no others. */
int raw_packet_send(const struct ip *destination, const uint8_t *bytes, size_t size)
{
    const int priority = RAW_PACKET_PRIORITY;
    struct sockaddr_storage to;
    char text[IP_TEXT_SIZE];
    socklen_t to_size;
    int error = 0;
    int fd;

    ip_print(destination, text, sizeof text);
    to_size = ip_socket_address(text, 0, &to);
    fd = socket(to.ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_RAW);
    if (fd == -1) {
        return errno;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof priority) == -1 ||
        sendto(fd, bytes, size, 0, (const struct sockaddr *)&to, to_size) == -1) {
        error = errno;
    }
    (void)close(fd);
    return error;
}
