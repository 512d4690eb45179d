/*
 * ha/rules/choose.h - decides whether a node may become primary, gives the reason if not, and
 * chooses one of the nodes that may. Pure.
 *
 * All code asks this same question: the choice after a revocation, a planned change, a request for
 * now or for later, and every text that a person reads. candidates.c turns the reports of the
 * members into candidates, and everything here depends only on these.
 *
 * Nodes are compared by (epoch of the newest marker in their WAL, LSN), then by whether they are
 * ready, whether they have the logical slots and no known flaw, by their site, and by
 * failover_priority. Of those that are not ready, the one that is ready first goes before the
 * priority. Timelines are not compared, because two nodes that were promoted apart from each other
 * can take the same one (rule 9).
 *
 * A node whose replay hangs gets no planned change and no hand-over. After a revocation it is the
 * last resort: it goes first only if it has more WAL, and may give way later (member/overdue.c).
 */
#ifndef PGBATON_HA_CHOOSE_H
#define PGBATON_HA_CHOOSE_H

#include <stdbool.h>
#include <stdint.h>

#include "ha/state/cluster.h"
#include "pgfiles/position.h"

/* What a node needs to be chosen depends on the state of the old primary. */
enum choose_moment {
    CHOOSE_SERVING, /* It serves. The next one must stream and lack little. */
    CHOOSE_STOPPED, /* It stopped or died under its grant. The next one must have all its WAL. */
    CHOOSE_REVOKED, /* Its grant is revoked. The next one must have pledged, and lack no more than
                       is allowed. */
    CHOOSE_AGAIN,   /* It has stopped, or has lost only its lease or its guard. May it be granted
                       again where it is? It has all of its own WAL. */
};

/* How long a reason against a node lasts. */
enum choose_lasts {
    CHOOSE_PASSES,   /* Usually it passes by itself in a moment, and a request waits for that. */
    CHOOSE_FOR_NOW,  /* A request for now is refused, but a request for later is accepted. */
    CHOOSE_BY_RIGHT, /* Somebody has decided this. Every request is refused. */
};

/*
 * How long each reason lasts, its text, which follows the name of the node, and what an operator
 * can do if no other node can be chosen either. The nearer a node is to being chosen, the later its
 * reason stands here: the last one of all members is shown first.
 */
#define CHOOSE_WHY_NOT_MAP(X)                                                                      \
    X(ELIGIBLE, PASSES, "may take over", "")                                                       \
    X(NO_MEMBER, BY_RIGHT, "is not a member of the cluster", "add a node")                         \
    X(WITNESS, BY_RIGHT, "is a witness and runs no PostgreSQL", "add a node that runs PostgreSQL") \
    X(PRIMARY, BY_RIGHT, "is already the leader", "")                                              \
    X(UNREACHABLE, FOR_NOW, "is not reachable", "start another node, or fix the network")          \
    X(NO_DATA, FOR_NOW, "has no usable data directory", "start a node that has data")              \
    X(WRONG_SYSTEM, BY_RIGHT, "has data with a different system identifier",                       \
      "start a node that has the data of this cluster")                                            \
    X(LEAVING, FOR_NOW, "is being stopped", "start its daemon again")                              \
    X(WATCHDOG, FOR_NOW, "has a required watchdog that does not work", "fix the watchdog")         \
    X(FAILED, PASSES, "failed to take over, and is waiting for a retry", "check its log")          \
    X(NOT_RUNNING, FOR_NOW, "is not running PostgreSQL as a standby", "check its log")             \
    X(UNFIT, FOR_NOW, "has a PostgreSQL that hangs, is damaged, or refuses logins",                \
      "check its log")                                                                             \
    X(NO_PLEDGE, PASSES, "has not reported yet where its WAL ends", "check its log")               \
    X(NOFAILOVER, BY_RIGHT, "is tagged nofailover", "run a failover with a candidate")             \
    X(NOVOTE, BY_RIGHT, "only serves reads (tag novote)", "run a failover with a candidate")       \
    X(OTHER_LINE, PASSES, "is not on the timeline of the last primary", "check its log")           \
    X(NOT_STREAMING, PASSES, "is not streaming from the primary", "check its log")                 \
    X(INCOMPLETE, PASSES, "is missing the last WAL of the stopped primary", "check its log")       \
    X(TORN, PASSES, "has lost WAL, so its tables may be damaged",                                  \
      "start the other nodes; if none has data, run a failover with a candidate")                  \
    X(UNPROVEN, PASSES, "may be missing acknowledged commits",                                     \
      "start the other nodes, or run a failover with a candidate")                                 \
    X(TOO_FAR_BEHIND, PASSES, "lags more than maximum_lag_on_failover",                            \
      "run a failover with a candidate")                                                           \
    X(REPLAY_HANGS, FOR_NOW, "has stopped replaying WAL", "restart its PostgreSQL")                \
    X(NO_FOLLOWER, PASSES, "would have no replicas: the replication role cannot log in",           \
      "run a failover with a candidate")                                                           \
    X(NO_SLOTS, PASSES, "has no usable copy of a logical slot yet",                                \
      "run a failover with a candidate")

enum choose_why_not {
#define X(code, lasts, text, help) CHOOSE_##code,
    CHOOSE_WHY_NOT_MAP(X)
#undef X
    CHOOSE_WHY_NOTS
};

struct choose_candidate {
    uint64_t node;
    bool member;
    bool witness;
    bool heard; /* The node was heard lately. Otherwise nothing below is known. */
    bool has_data;
    bool runs; /* PostgreSQL is up and in recovery. */
    bool streaming;
    bool pledged;
    bool nofailover;
    bool novote; /* The tag from which `nofailover` follows, for the reason that people read. */
    bool watchdog_failed; /* The watchdog is required and does not work. */
    bool unfit;           /* Its PostgreSQL lives and cannot serve. */
    bool failed;          /* It was granted lately and could not do it: others go before it ... */
    bool rests;           /* ... and it waits for a while in any case. */
    bool leaving;
    bool wrong_system;
    bool strayed;     /* Its data are from a node that went on alone elsewhere. */
    bool old_primary; /* Grantee of the newest grant. */
    bool unproven;    /* REVOKED: it may lack a synchronous commit, or it is from a backup. */
    bool torn;        /* Its tables may have changes of WAL that it has lost. */
    uint64_t marker_epoch;
    struct pg_position position;
    uint64_t shared_lsn; /* Up to here its WAL and that of the last primary are the same. */
    bool replays_long;   /* It has all this WAL, and would need seconds or minutes to replay it. */
    uint64_t replay_ms;  /* See replay_left_ms(). */
    bool replay_hangs;   /* Its promotion would probably never end. */
    bool lacks_slots;    /* Subscribers of a logical slot could not go on there. */
    bool slots_late;     /* ... but each is newer than the request, which does not wait for it. */
    bool flawed;         /* As the primary it would keep clients out; see peers_find_flawed(). */
    bool is_suspect;     /* It may have wrong rows, and nobody has accepted that. */
    bool is_unlike;      /* That is accepted, or it differs from the primary; see drift_rank(). */
    bool is_local;       /* It is in the site of the last primary that served. */
    int32_t priority;
    enum choose_why_not why_not; /* Result. */
};

struct choose_input {
    enum choose_moment moment;
    uint32_t count;
    struct choose_candidate candidates[CLUSTER_MEMBERS_MAX];
    /* The node that an operator has named in a failover; 0: none. It wins if it can take over,
     * even if it is tagged nofailover, and after a revocation even if it lacks WAL. */
    uint64_t named;
    /* STOPPED: the node that the primary prepared for a switchover; 0: none. Only its copies of
     * logical slots were compared, so any other node must report usable ones. That includes idle
     * slots, because a stopped primary cannot tell which ones have a consumer. */
    uint64_t prepared;
    uint64_t last_marker;       /* Marker and newest known position of the last primary: the */
    uint64_t last_lsn;          /* reference of the lag; 0: unknown. */
    uint64_t maximum_lag_bytes; /* UINT64_MAX: no limit. */
    bool covered;               /* REVOKED: all commits were synchronous, so a lag loses none. */
    bool is_forecast;     /* REVOKED: a node that would be chosen and not serve is left out. */
    bool streams_refused; /* SERVING: no replica could log in at the next primary. */
    bool prefers_old;     /* REVOKED: the cluster is promoted or demoted. */
    bool clean_end;       /* STOPPED: it shut down cleanly, so no node can have more WAL. */
};

/* Says why this candidate may not be chosen, or CHOOSE_ELIGIBLE. */
enum choose_why_not choose_judge(
    const struct choose_input *input, const struct choose_candidate *candidate);

/* Returns the chosen node, or 0. It fills why_not of each candidate. */
uint64_t choose_primary(struct choose_input *input);

/* True if `candidate` goes before `node` for a better reason than its number. */
bool choose_prefers(
    const struct choose_input *input, const struct choose_candidate *candidate, uint64_t node);

/* The bytes that `candidate` lacks. They would be lost if it were chosen. */
uint64_t choose_lag(const struct choose_input *input, const struct choose_candidate *candidate);

/* The candidate that has the most WAL, if it has more than `node` has; NULL: there is none. */
const struct choose_candidate *choose_ahead_of(const struct choose_input *input, uint64_t node);

const char *choose_why_not_text(enum choose_why_not why_not);
/* What an operator can do about it, as an order. */
const char *choose_why_not_help(enum choose_why_not why_not);
enum choose_lasts choose_why_not_lasts(enum choose_why_not why_not);

#endif
