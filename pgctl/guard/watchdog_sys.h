/*
 * pgctl/guard/watchdog_sys.h - the watchdog of the machine. It works even if no program cooperates.
 *
 * While the watchdog is open, it is armed. It is fed only when a lease begins or is renewed. So if
 * the guard hangs too, the machine is reset after the timeout. The guard closes the watchdog only
 * when no process of PostgreSQL is left. Then it writes the magic "V", which disarms the watchdog.
 *
 * A driver with `nowayout` cannot be disarmed. In the mode `automatic` such a device is not opened,
 * if the kernel tells that beforehand. Once it is open, the guard keeps it, and feeds it whenever
 * no PostgreSQL has a deadline. So only the end of the guard resets the machine, not each
 * switchover.
 *
 * If the guard is killed, the kernel closes the device, and feeds the watchdog one last time when
 * it does so. PostgreSQL could run on for another timeout. So the reaper has the device open, too.
 */
#ifndef PGBATON_PGCTL_GUARD_WATCHDOG_SYS_H
#define PGBATON_PGCTL_GUARD_WATCHDOG_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "pgctl/guard_proto.h"

struct watchdog {
    struct guard_watchdog wanted;
    int fd;       /* -1 if it is not open. */
    bool is_kept; /* It is not needed now, and could not be disarmed. */
    enum guard_watchdog_state state;
    uint32_t asked_s;          /* The timeout for which we asked last. */
    uint32_t timeout_s;        /* The timeout that the device reports. */
    char text[GUARD_TEXT_MAX]; /* What is wrong or unusual. */
    int shelf[2]; /* A device that was sent into the first socket is open while the pair is. */
};

/* Makes the pair of sockets. All processes that are forked after this have it, too. */
void watchdog_make_shelf(int shelf[2]);

void watchdog_init(struct watchdog *watchdog, const int shelf[2]);

/* Takes new settings. It closes an open device if they want none or another one. */
void watchdog_configure(struct watchdog *watchdog, const struct guard_watchdog *wanted);

/*
 * Opens the watchdog if it is wanted and not open, and applies a changed timeout. False if it is
 * required but does not work. Then no PostgreSQL may become writable, and `text` says why.
 */
MUST_CHECK bool watchdog_open(struct watchdog *watchdog);

/* Feeds the watchdog, and opens it first if necessary. */
void watchdog_feed(struct watchdog *watchdog);

/* Disarms and closes it. If it cannot be disarmed, it is fed instead and `is_kept`. Then call this
 * again within WATCHDOG_KEPT_MS. */
#define WATCHDOG_KEPT_MS 250
void watchdog_close(struct watchdog *watchdog);

#endif
