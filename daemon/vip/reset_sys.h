/*
 * daemon/vip/reset_sys.h - ends sessions at a floating address that no machine has.
 *
 * The kernel sends nothing from an address that it has lost, and a client takes a reset only if it
 * has the right number. So we send the segment of tickle.h ourselves. The client's answer has
 * that number, and still comes to this machine, because nobody else has announced the address.
 *
 * The address stays off the machine. The work waits for clients, so only a worker thread does it.
 */
#ifndef PGBATON_DAEMON_VIP_RESET_SYS_H
#define PGBATON_DAEMON_VIP_RESET_SYS_H

#include "daemon/vip/tickle_sys.h"

/* The caller has both arrays. */
struct reset_list {
    struct tickle_session *sessions; /* As tickle_unite() leaves them. */
    uint8_t *tries_left;             /* For each of them; 0: nothing is left to do. */
    uint32_t count;
};

/*
 * Uses up one try of each session. With `spares_open` it leaves those alone that are still open in
 * this kernel, because they go on if the address comes back. `reset_count` counts the clients that
 * still had their session. A failure for one does not stop the others, and `err` has the last one.
 */
MUST_CHECK enum status reset_sessions(
    const struct tickle_doors *doors, const struct reset_list *list, bool spares_open,
    uint32_t *reset_count, struct err *err);

#endif
