/*
 * tests/vm/daemon.c - stands in for the daemon of a primary, where there is nothing but the guard:
 * it starts a server and renews its lease. SIGTERM is an orderly stop. SIGUSR1 takes the majority
 * away, and gives it back.
 *
 * Usage: daemon SOCKET TTL_MS required|automatic PROGRAM
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "pgctl/guard_proto.h"

#define EPOCH             1
#define DEFAULT_MARGIN_MS 5000 /* That of watchdog.safety_margin. */

static volatile sig_atomic_t is_asked_to_stop;
static volatile sig_atomic_t is_cut_off;

static void on_signal(int signal_number)
{
    if (signal_number == SIGTERM) {
        is_asked_to_stop = 1;
    } else {
        is_cut_off = !is_cut_off;
    }
}

static void wait_ms(uint64_t ms)
{
    const struct timespec time = {
        .tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};

    (void)nanosleep(&time, NULL); /* SIGTERM ends it early. */
}

static int connect_to_guard(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    ASSERT(fd != -1 && strlen(path) < sizeof address.sun_path);
    (void)strcpy(address.sun_path, path);
    for (int tries = 0; connect(fd, (struct sockaddr *)&address, sizeof address) == -1; tries++) {
        ASSERT(tries < 600);
        wait_ms(100); /* The guard was started together with us. */
    }
    return fd;
}

static void send_message(int fd, struct guard_message *message)
{
    static uint8_t bytes[GUARD_BYTES_MAX];
    static uint32_t last_request;
    size_t size;

    message->request = ++last_request;
    size = guard_encode(message, bytes);
    ASSERT(send(fd, bytes, size, MSG_NOSIGNAL) == (ssize_t)size);
}

/* The lease of a round that is completed now. */
static struct guard_deadline deadline_of(uint64_t ttl_ms)
{
    const uint64_t end_ms = clock_boot_ms() + ttl_ms * 99 / 100;

    return (struct guard_deadline){.fence_ms = end_ms - ttl_ms / 8, .end_ms = end_ms};
}

/* What the newest status of the guard says. */
static struct guard_freeze read_freeze(int fd)
{
    static uint8_t bytes[GUARD_BYTES_MAX];
    static struct guard_message message;
    static struct guard_freeze freeze;
    static size_t filled;
    const ssize_t count = recv(fd, bytes + filled, sizeof bytes - filled, MSG_DONTWAIT);
    struct err err;
    size_t used = 0;

    filled += count > 0 ? (size_t)count : 0;
    do {
        ASSERT(guard_decode(bytes, filled, &message, &used, &err) == STATUS_OK);
        if (used != 0 && message.type == GUARD_STATUS) {
            freeze = message.status.freeze;
        }
        filled -= used;
        memmove(bytes, bytes + used, filled);
    } while (used != 0);
    return freeze;
}

static void make_round(int fd, uint64_t ttl_ms)
{
    static struct guard_message message;
    const struct guard_freeze freeze = read_freeze(fd);
    const struct guard_deadline deadline = deadline_of(ttl_ms);

    message = (struct guard_message){
        .type = GUARD_HOLD, .hold = {EPOCH, deadline}
    };
    send_message(fd, &message);
    if (is_cut_off) {
        return;
    }
    if (freeze.is_frozen) {
        message = (struct guard_message){
            .type = GUARD_THAW, .thaw = {EPOCH, freeze.number, deadline}
        };
    } else {
        message = (struct guard_message){
            .type = GUARD_RENEW, .renew = {EPOCH, deadline}
        };
    }
    send_message(fd, &message);
    (void)printf("renewed %.2f\n", (double)clock_boot_ms() / 1000);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    static struct guard_message message; /* Large. */
    const uint64_t ttl_ms = argc == 5 ? strtoull(argv[2], NULL, 10) : 0;
    int fd;

    if (ttl_ms == 0) {
        (void)fputs("Usage: daemon SOCKET TTL_MS required|automatic PROGRAM\n", stderr);
        return EXIT_FAILURE;
    }
    (void)signal(SIGTERM, on_signal);
    (void)signal(SIGUSR1, on_signal);
    fd = connect_to_guard(argv[1]);

    message = (struct guard_message){.type = GUARD_WATCHDOG};
    message.watchdog = (struct guard_watchdog){
        .mode =
            strcmp(argv[3], "required") == 0 ? GUARD_WATCHDOG_REQUIRED : GUARD_WATCHDOG_AUTOMATIC,
        .timeout_s = guard_watchdog_timeout_s(ttl_ms, DEFAULT_MARGIN_MS),
        .device = "/dev/watchdog",
    };
    send_message(fd, &message);

    message = (struct guard_message){.type = GUARD_START};
    ASSERT(guard_start_set(&message.start, argv[4], "", ""));
    ASSERT(guard_start_add_arg(&message.start, argv[4]));
    message.start.mode = GUARD_START_WRITABLE;
    message.start.epoch = EPOCH;
    message.start.deadline = deadline_of(ttl_ms);
    send_message(fd, &message);

    while (!is_asked_to_stop) {
        wait_ms(ttl_ms / 10);
        make_round(fd, ttl_ms);
    }
    message = (struct guard_message){.type = GUARD_STOP, .stop = {.mode = GUARD_STOP_FAST}};
    send_message(fd, &message);
    wait_ms(ttl_ms / 5);
    message = (struct guard_message){.type = GUARD_SHUTDOWN};
    send_message(fd, &message);
    wait_ms(ttl_ms / 5);
    return EXIT_SUCCESS;
}
