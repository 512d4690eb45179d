/*
 * ha/state/suspension.h - what a node tells about the newest suspension of its primary. Pure.
 *
 * A suspended primary is frozen: its processes stay, and none of them runs. See
 * ha/member/suspension.h.
 */
#ifndef PGBATON_HA_STATE_SUSPENSION_H
#define PGBATON_HA_STATE_SUSPENSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The numbers are on the wire, so add new states only before UNKNOWN, which is never sent. */
#define HA_SUSPENSION_MAP(X)                                                                    \
    X(NONE, "none", "")                                                                         \
    X(FROZEN, "suspended", "")                                                                  \
    X(RESUMED, "resumed", "resumed with all its sessions")                                      \
    X(REPLACED, "replaced", "was killed, because another node took over")                       \
    X(TIMED_OUT, "timed out", "was killed, because no majority responded within retry_timeout") \
    X(STOPPED, "stopped",                                                                       \
      "was killed, because a stop was requested, or it could not remain the primary")           \
    X(UNKNOWN, "unknown", "ended in a way that only a newer version knows")

enum ha_suspension_state {
#define X(code, name, end) HA_SUSPENSION_##code,
    HA_SUSPENSION_MAP(X)
#undef X
};

/* The list of members tells of a suspension for this long after its end. */
#define HA_SUSPENSION_SHOWN_MS 600000

struct ha_suspension_report {
    bool possible; /* The guard of this node can freeze its server, or the next one. */
    enum ha_suspension_state state;
    uint64_t epoch;         /* In which it began. */
    uint64_t since_wall_ms; /* This also names it. */
    uint64_t lasted_ms;     /* Set when it has ended. */
    bool by_clock;          /* The wall clock jumped. Otherwise no majority answered. */
    uint64_t resumed_count; /* Both count since the start of the daemon. */
    uint64_t killed_count;
};

/* One or two words: "suspended", "resumed", "timed out" and so on. */
const char *ha_suspension_name(enum ha_suspension_state state);

/* A sentence about the primary, which fits into HA_SUSPENSION_TEXT_SIZE; "" if it was never
 * suspended. */
#define HA_SUSPENSION_TEXT_SIZE 160
void ha_suspension_describe(const struct ha_suspension_report *report, char *sentence, size_t size);

#endif
