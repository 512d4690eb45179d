/*
 * ha/findings/verdict.h - whether clients are served now, and would be after a failover. Pure.
 *
 * It sums up what judge.c says of the findings of all members. No decision depends on it.
 */
#ifndef PGBATON_HA_FINDINGS_VERDICT_H
#define PGBATON_HA_FINDINGS_VERDICT_H

#include <stdbool.h>

struct ha;
struct ha_view;

enum verdict_level {
    VERDICT_OK,
    VERDICT_WARNING, /* It serves, but not all clients, or not for long, or not after a failover. */
    VERDICT_WRONG,   /* It does not do its work now. */
};

struct ha_verdict {
    /* WRONG: there is no primary, or it does not serve its clients, or a partner has another
     * cluster of the same name. WARNING: a member has a problem. */
    enum verdict_level level;
    bool successor_is_flawed; /* The next primary would keep clients out. */
};

/* Completes a view whose members and forecast are made: it collects and judges all findings, and
 * adds to the forecast. */
void verdict_make(const struct ha *ha, struct ha_view *view);

/* "ok", "warning" or "wrong" */
const char *verdict_level_name(enum verdict_level level);

#endif
