#include "daemon/syn_count_sys.h"

#include <linux/sock_diag.h>
#include <sys/socket.h>

#define BYTES_A_PACKET 1024 /* The kernel charges a socket 0.8 to 1.3 kB for a short message. */

uint32_t syn_count_waiting(int packets_fd)
{
    uint32_t memory[SK_MEMINFO_VARS] = {0};
    socklen_t size = sizeof memory;

    if (getsockopt(packets_fd, SOL_SOCKET, SO_MEMINFO, memory, &size) == -1) {
        return 0;
    }
    return memory[SK_MEMINFO_RMEM_ALLOC] / BYTES_A_PACKET;
}
