/*
 * ha/report/view.h - what the outside may see of ha/. It is filled from memory on request. Pure.
 *
 * The structs are copies, or they borrow from struct ha until its next step. api/ turns them into
 * health codes, JSON and metrics.
 */
#ifndef PGBATON_HA_VIEW_H
#define PGBATON_HA_VIEW_H

#include "ha/findings/operation.h"
#include "ha/findings/verdict.h"
#include "ha/ha.h"
#include "ha/report/forecast.h"
#include "ha/rules/replay.h"
#include "ha/state/cluster.h"
#include "ha/state/message.h"

struct ha;

#define HA_PROBLEM_SIZE (4 * HA_WHY_SIZE)

/* This is small and fast, because health checks need it thousands of times a second. */
struct ha_health {
    bool lease;          /* The lease of this node runs, and its epoch is SERVING. */
    bool primary;        /* `lease`, and PostgreSQL is up, writable under this epoch, and serves. */
    bool standby_leader; /* `lease`, and PostgreSQL follows a primary outside of this cluster. */
    bool running;        /* PostgreSQL accepts connections. */
    bool awaits_replicas; /* This primary is new, and a crowd of logins would keep them out. */
    bool ends_soon;       /* Sessions of this primary go on, but new ones are to wait. */
    bool replica;         /* In recovery. */
    bool streaming;
    bool sync_standby;   /* Commits wait for this node. */
    bool quorum_standby; /* They wait for some of several nodes, and this is one of them. */
    bool cut_off;       /* The primary writes, but this replica has received nothing for a while. */
    bool isolated;      /* See supply_is_isolated(). */
    bool replay_stale;  /* Its replay has hung for REPLAY_STALE_MS. */
    bool wrong_rows;    /* It may have wrong rows, and the primary is sound. */
    bool noloadbalance; /* The tag is set, or recovery_min_apply_delay implies it. */
    bool pause_wanted;  /* Dynamic `pause`. */
    bool paused;        /* Nothing happens here by itself, and a primary needs no lease. */
    bool cluster_known; /* A leader was heard within `ttl`. */
    bool unlocked;      /* This node knows of no serving primary. */
    bool witness;
    bool failsafe; /* No majority answers. The lease of this node runs by failsafe_mode. */
    uint64_t received_lsn;
    uint64_t replayed_lsn;
    uint64_t
        leader_lsn; /* The newest known position of the primary, or of the last one; 0: unknown. */
    uint64_t maximum_lag_bytes;    /* Dynamic `maximum_lag_on_failover`. */
    const char *replication_state; /* "streaming", "in archive recovery" or "" */
    const char *tags;              /* JSON object text */
};
void ha_health(const struct ha *ha, uint64_t now_ms, struct ha_health *health);

struct ha_member_view {
    uint64_t id;
    struct cluster_member member;
    bool self;
    bool in_raft; /* It is in Raft's newest membership ... */
    bool voter;   /* ... with a vote. */
    bool known;   /* A status was heard since this daemon started ... */
    bool fresh;   /* ... and within the last ttl, but at least 2 and at most 5 seconds. */
    uint64_t heard_ago_ms;
    bool leader;       /* Grantee of a SERVING epoch. */
    bool sync_standby; /* As in struct ha_health. */
    bool quorum_standby;
    bool waits_for_none;      /* The leader, in a synchronous mode without a synchronous replica. */
    const char *takeover;     /* "may take over", or why not. The text follows the name. */
    bool candidate;           /* A switchover to it, for now, would be accepted. */
    struct findings findings; /* As the verdict has judged them. */
    char problem[HA_PROBLEM_SIZE]; /* The sentences of those that are no notes; or "". */
    enum verdict_level level;      /* How grave `problem` is. */
    struct ha_status status;       /* Zero unless known. */
};

struct ha_view {
    const struct cluster *cluster;
    uint64_t self;
    uint64_t now_ms;
    bool is_raft_leader;
    uint64_t raft_leader;
    uint64_t raft_term;
    uint64_t log_epoch;
    uint64_t applied_index;
    bool config_may_be_old; /* A newer one than that of `cluster` is in the log of this node. */
    uint64_t primary;       /* Node id of the grantee of a SERVING epoch; 0: none. */
    bool lease_runs;
    uint64_t lease_left_ms;
    uint64_t wanted_ttl_ms; /* That of the configuration. `cluster` gets there in steps. */
    uint64_t round_number;
    uint64_t completed_number;
    uint64_t completed_ago_ms;
    uint64_t longest_silence_ms; /* Between two completed rounds ... */
    uint64_t watched_ms;         /* ... in this time, which is at most a day. */
    const char *no_grant_reason; /* Why no node is granted, or "". */
    struct findings findings;    /* Of the cluster as a whole, as the verdict has judged them. */
    /* Why no node is primary, or that another cluster may have one too, and what helps; or "". */
    char problem[HA_PROBLEM_SIZE];
    bool needs_failover;      /* A majority of the members runs, and can elect no leader. */
    uint64_t emptied_primary; /* The last one, if it runs with an empty Raft store; or 0. */
    bool names_newest;        /* `problem` tells of an era that never served, and where to go on. */
    const struct pg_facts *facts; /* Of this node. */
    uint64_t wal_epoch;           /* The newest epoch of which this node has WAL ... */
    uint64_t wal_end;             /* ... and where it ends; 0: not known. */
    struct forecast forecast;
    struct forecast_sites sites;
    struct ha_verdict verdict;
    struct ha_operation operation;
    const char *accepted; /* accept_findings, a line for each. */
    uint32_t member_count;
    struct ha_member_view members[CLUSTER_MEMBERS_MAX]; /* Sorted by name. */
};

/* Fills `view`. It is large, so the caller keeps one. */
void ha_view(const struct ha *ha, uint64_t now_ms, struct ha_view *view);

/* clients.libraries_sum of the last primary; 0: it is not known. */
uint32_t ha_primary_libraries(const struct ha *ha);

/* True if all members have CLUSTER_LEVEL_SAFE_DEFAULTS. */
bool ha_has_safe_defaults(const struct ha *ha);

/* When the PostgreSQL of this node last read its settings; 0: it is not known. */
int64_t ha_server_reload_wall_ms(const struct ha *ha);

/* The restart that is scheduled on this node. Its time is 0 if there is none. */
struct ha_schedule ha_schedule(const struct ha *ha);

/* What the PgBouncer beside this node is to do. */
struct ha_pooler {
    bool holds; /* Clients wait, because the primary is about to stop and another one follows. */
    bool is_after_crash;                  /* They wait because it is lost. */
    bool is_awaited;                      /* HA_EVENT_HELD is to say when they do. */
    const struct cluster_member *primary; /* This is where they belong. NULL: nobody serves now. */
};
void ha_pooler(const struct ha *ha, struct ha_pooler *pooler);

/* Whether new logins at this node are to wait for the next primary. */
struct ha_waiting_logins {
    struct ha_waiting_port {
        uint64_t since_ms; /* 0: they do not wait. */
        uint64_t most_ms;  /* They never wait longer, even if this daemon hangs. */
        bool is_awaited;   /* The stop waits for the QUIET event of this port. */
    } ports[HA_PORTS];
    bool have_left; /* Those that have waited belong to another node, which has the address. */
};
void ha_waiting_logins(const struct ha *ha, struct ha_waiting_logins *waiting);

/* "streaming", "in archive recovery" or "", for a PostgreSQL in recovery. */
const char *ha_replication_state(bool streaming, bool restores_wal);
const char *ha_state_name(enum ha_member_state state); /* "running" and so on. */
const char *ha_role_name(enum ha_member_role role);    /* "primary", "replica", ... */

#endif
