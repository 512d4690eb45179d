#include "api/http/kept_sys.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/http/listen_sys.h"
#include "base/assert.h"
#include "base/notify_sys.h"

#define FIRST_FD 3 /* As sd_listen_fds(3) says. */
#define NAME     "\nFDNAME=api"
#define WAIT_MS  1000

static struct listen_sockets taken;
static struct listen_sockets given; /* systemd has copies of them. */

void kept_take(void)
{
    const char *process = getenv("LISTEN_PID");
    const char *count = getenv("LISTEN_FDS");

    if (process != NULL && count != NULL && strtol(process, NULL, 10) == (long)getpid()) {
        const int end = FIRST_FD + (int)strtol(count, NULL, 10);

        for (int fd = FIRST_FD; fd < end && taken.count < LISTEN_MAX; fd++) {
            if (fcntl(fd, F_SETFD, FD_CLOEXEC) == 0) {
                taken.fds[taken.count++] = fd;
            }
        }
    }
    given = taken;
    (void)unsetenv("LISTEN_PID"); /* If this process starts over, the numbers mean other files. */
}

uint32_t kept_count(void)
{
    return taken.count;
}

static bool is_bound_to(int fd, const struct sockaddr *address, socklen_t size)
{
    struct sockaddr_storage bound = {0};
    socklen_t bound_size = sizeof bound;

    return getsockname(fd, (struct sockaddr *)&bound, &bound_size) == 0 && bound_size == size &&
           memcmp(&bound, address, size) == 0;
}

int kept_find(const struct sockaddr *address, socklen_t size)
{
    for (uint32_t i = 0; i < taken.count; i++) {
        const int fd = taken.fds[i];

        if (is_bound_to(fd, address, size)) {
            taken.fds[i] = taken.fds[--taken.count];
            return fd;
        }
    }
    if (taken.count > 0) {
        kept_drop();
    }
    return -1;
}

void kept_give(const int fds[], uint32_t count)
{
    notify_with_files("FDSTORE=1" NAME, fds, count); /* It notices those that it has already. */
    ASSERT(count <= LISTEN_MAX);
    memcpy(given.fds, fds, count * sizeof *fds);
    given.count = count;
}

struct listen_sockets kept_all(void)
{
    return given;
}

void kept_drop(void)
{
    listen_close(&taken);
    if (given.count > 0) {
        notify_state("FDSTOREREMOVE=1" NAME);
        notify_wait(WAIT_MS);
        given.count = 0;
    }
}
