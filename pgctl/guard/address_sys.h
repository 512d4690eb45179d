/*
 * pgctl/guard/address_sys.h - addresses that only the primary has, on the interfaces of this
 * machine.
 *
 * It needs the capability CAP_NET_ADMIN, and CAP_NET_RAW to tell the neighbours.
 */
#ifndef PGBATON_PGCTL_GUARD_ADDRESS_SYS_H
#define PGBATON_PGCTL_GUARD_ADDRESS_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "pgctl/guard_proto.h"

/* The reaper of a guard that was killed removes them, so this struct is in memory that both share.
 */
struct address {
    struct guard_address wanted;
    bool is_here;
    uint32_t announcements_left;
};

/* Memory that a child process shares. The process ends if there is none. */
struct address *address_create(void);

/* Whether these are the addresses that are here, whatever the epoch. */
bool address_is_same(const struct address *address, const struct guard_address *wanted);

/* Takes the addresses, which are then here, and tells the neighbours. */
MUST_CHECK enum status address_take(
    struct address *address, const struct guard_address *wanted, struct err *err);

/* Removes them, also if a guard before this one has set them. */
void address_drop(struct address *address, const struct guard_address *wanted);

/* Whether address_take() would have its interfaces and rights. It sets nothing, and is only for
 * addresses that are not to be here. */
MUST_CHECK enum status address_try(const struct guard_address *wanted, struct err *err);

/* Tells the neighbours again, some times after the addresses were taken: one message may get lost.
 */
void address_remind(struct address *address);

#endif
