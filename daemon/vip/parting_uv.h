/*
 * daemon/vip/parting_uv.h - what the last holder of the floating addresses does for its sessions.
 *
 * Once the addresses have left, no session can begin here any more. So a list that is made then is
 * complete, and the next holder gets it. While there is no next holder, this node ends each session
 * itself that cannot go on (reset_sys.h).
 */
#ifndef PGBATON_DAEMON_VIP_PARTING_UV_H
#define PGBATON_DAEMON_VIP_PARTING_UV_H

#include <uv.h>

#include "daemon/vip/tickle_sys.h"

struct parting;

/* The last report of this holder. It comes once at most, and the bytes are borrowed. */
typedef void parting_report(
    void *owner, const struct tickle_head *head, const uint8_t *bytes, uint32_t size);

/* This node no longer serves, and the addresses may leave from now on. `bytes` is its newest report
 * of the epoch of `head`, and `size` is 0 if there is none. */
struct parting *parting_begin(
    uv_loop_t *loop, const struct tickle_doors *doors, const struct tickle_head *head,
    const uint8_t *bytes, uint32_t size, parting_report *report, void *owner);

/* The guard says that it has removed the addresses. */
void parting_note_removal(struct parting *parting);

/* True if the last report has been made. */
bool parting_has_reported(const struct parting *parting);

/* Which sessions are ended at last, if the addresses have left. */
enum parting_end {
    PARTING_END_NONE, /* A holder looks after them. */
    PARTING_END_DEAD, /* Those that this kernel has closed or forgotten. */
    PARTING_END_ALL,
};

/* No report comes after this call. `parting` frees itself, and keeps the loop alive until then. */
void parting_close(struct parting *parting, enum parting_end end);

#endif
