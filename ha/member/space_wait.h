/*
 * ha/member/space_wait.h - what people read while a stuck replica waits for its clone. Pure.
 */
#ifndef PGBATON_HA_MEMBER_SPACE_WAIT_H
#define PGBATON_HA_MEMBER_SPACE_WAIT_H

#include <stdint.h>

struct ha;

/* A checkpoint of the primary, or somebody who enlarges the volume, may help until then. */
#define SPACE_STUCK_MS UINT64_C(300000)

/* Call it if a clone is held back because the old files cannot be kept. For a stuck replica that
 * lasts only until it is overdue, and `why_failed` then says so. `backoff_ms`: no clone begins
 * sooner than this. */
void space_wait_explain(struct ha *ha, uint64_t backoff_ms);

#endif
