/*
 * findings/slot_figures.h - the figures of a node's logical slots, for the metrics. Pure.
 */
#ifndef PGBATON_FINDINGS_SLOT_FIGURES_H
#define PGBATON_FINDINGS_SLOT_FIGURES_H

#include <stdbool.h>
#include <stdint.h>

#define SLOT_FIGURES_MAX 256

struct slot_figure {
    char name[64];
    bool is_active;
    uint64_t lag_bytes;      /* From the confirmed position to the end of this node's WAL. */
    uint64_t retained_bytes; /* The same from restart_lsn. */
};

/* If there are more slots, these retain the most WAL. */
struct slot_figures {
    uint32_t count;
    struct slot_figure items[SLOT_FIGURES_MAX];
};

#endif
