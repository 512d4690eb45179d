/*
 * findings/collect/growth.h - how long the space of a disk lasts, and what takes it. Pure.
 */
#ifndef PGBATON_FINDINGS_COLLECT_GROWTH_H
#define PGBATON_FINDINGS_COLLECT_GROWTH_H

#include "findings/collect/machine.h"
#include "findings/sizes.h"

#define GROWTH_WINDOWS 2 /* One for a runaway statement, and one for slow growth. */

/* All zero is the state before the first look. */
struct growth {
    /* Each look is compared with the older of two samples, so a window is never empty. */
    struct growth_window {
        struct growth_sample {
            uint64_t at_ms; /* 0: there is none. */
            uint32_t disk_count;
            uint64_t free_bytes[MACHINE_DISKS_MAX];
        } older, newer;
        struct growth_sized {
            struct sizes sizes;
            uint64_t free_bytes[MACHINE_DISKS_MAX];
        } older_sized, newer_sized;
    } windows[GROWTH_WINDOWS];
    struct growth_fall {
        uint64_t at_ms;      /* When the free space last fell by more than noise. */
        uint64_t free_bytes; /* The most that was free since then. */
    } falls[MACHINE_DISKS_MAX];
};

/* Call it after each look at the machine. It sets the `outlook` of each disk that is low, such as
 * "at the current rate it is full in about 2 hours, because tables are growing". A disk that is
 * full, or has stopped filling, gets only the cause. `sizes` may be NULL. */
void growth_describe(
    struct growth *growth, struct machine *machine, const struct sizes *sizes, uint64_t now_ms);

#endif
