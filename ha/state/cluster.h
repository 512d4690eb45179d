/*
 * ha/state/cluster.h - the replicated state and the log entries that change it.
 *
 * This is a deterministic state machine: the same commands in the same order give the same state on
 * every node. A command names the state that it expects (an epoch and its phase, or a version). In
 * any other state it is void, which means that it has no effect. So two leaders may propose the
 * same step, and it still happens only once. Commands carry times of the wall clock for people.
 * These times decide only whether a scheduled request was due.
 */
#ifndef PGBATON_HA_CLUSTER_H
#define PGBATON_HA_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "pgctl/pgctl.h"
#include "pgfiles/position.h"

#define CLUSTER_MEMBERS_MAX    16
#define CLUSTER_HISTORY_MAX    64
#define CLUSTER_OUTCOMES_MAX   16
#define CLUSTER_RECOVERIES_MAX 16
#define CLUSTER_NAME_SIZE      64
#define CLUSTER_URL_SIZE       160
#define CLUSTER_HOST_SIZE      128
#define CLUSTER_REASON_SIZE    120
#define CLUSTER_PROOF_SIZE     160
#define CLUSTER_CONFIG_SIZE    393216u
#define CLUSTER_UNKNOWN_SIZE   16384u

/* Each grant that fails may add a rule to the list, until one serves again. So there is room for
 * many. If the list is full all the same, some rules are merged. */
#define CLUSTER_SYNC_MAX 32

/* Each member reports its level. A behaviour that the previous release would get wrong begins when
 * all members have the level that adds it. Stored member tables have levels from 0 on. */
#define CLUSTER_LEVEL               8
#define CLUSTER_LEVEL_SAFE_DEFAULTS 8

/* What the cluster knows of one member. Raft has its own membership. */
struct cluster_member {
    uint64_t id;          /* raft_id() of its peer address; 0: a free place. */
    uint64_t data_dir_id; /* 0: none yet, or a witness. */
    bool witness;         /* It votes and runs no PostgreSQL. */
    bool has_voted;       /* It votes when the cluster is whole, even if it has no vote now. */
    uint16_t pg_port;
    uint32_t level;          /* The CLUSTER_LEVEL that it has reported. */
    uint64_t absent_wall_ms; /* Since when the leader does not hear it; 0: it does. */
    char name[CLUSTER_NAME_SIZE];
    char site[CLUSTER_NAME_SIZE]; /* "": it has none. */
    char pg_host[CLUSTER_HOST_SIZE];
    char api_url[CLUSTER_URL_SIZE]; /* http[s]://connect_address/patroni */
};

/* What no two members may share. */
enum cluster_claim {
    CLUSTER_CLAIM_NAME,
    CLUSTER_CLAIM_API,
    CLUSTER_CLAIM_POSTGRES,
    CLUSTER_CLAIMS,
};

enum cluster_phase {
    CLUSTER_NONE,    /* There was no REVOKE and no GRANT yet. */
    CLUSTER_REVOKED, /* No new primary may serve yet. Pledges are collected. */
    CLUSTER_GRANTED, /* The grantee prepares. It may promote under its lease. */
    CLUSTER_SERVING, /* The grantee is the primary. */
};

/* A standby with the data directory that is meant. If it gets another one, that one may lack
 * commits that this one had. */
struct cluster_standby {
    uint64_t node;
    uint64_t data_dir_id;
};

/* A rule for commits: `owner` acknowledges a commit when `wanted` of these standbys have it on
 * disk. If it waits for nobody, it is its own standby, and only its data prove that nothing is
 * lost. */
struct cluster_sync {
    uint64_t owner;
    uint64_t data_dir_id; /* Of the owner. */
    uint32_t wanted;      /* 0: no standby is waited for, and a failover may lose commits. */
    uint32_t count;
    struct cluster_standby standbys[CLUSTER_MEMBERS_MAX];
};

/* What the sentence `proof` of a grant says. Only the events read it. The numbers are stored. */
enum cluster_cover {
    CLUSTER_COVER_UNTOLD, /* There is no sentence, or an older version has made or passed it on. */
    CLUSTER_COVER_NONE,
    CLUSTER_COVER_PART, /* Commits with a lower synchronous_commit may be lost. */
    CLUSTER_COVER_ALL,
};

/* One grant in the history. */
struct cluster_grant {
    uint64_t epoch; /* 0: none. */
    uint64_t node;
    uint64_t data_dir_id;
    uint64_t grant_term; /* The (term, index) of its log entry names the grant. */
    uint64_t grant_index;
    uint64_t parent; /* The epoch whose WAL the grantee continued (its marker); 0 for the first. */
    struct pg_position start; /* The end of its WAL at the time of the grant. */
    bool fenced;              /* Nothing older can still run, so voters need not wait. */
    /* An older primary may still run, but no commit of it can be acknowledged any more, and the
     * grantee has all that was. So voters need not wait either. */
    bool proven;
    bool promotes; /* The grantee ran as a standby, so it begins a timeline. */
    bool torn;     /* Its tables may have changes of WAL that it has lost (rule 35). */
    bool standby;  /* The grantee follows a primary outside of this cluster. */
    bool served;   /* SERVING was decided. */
    /* At a later GRANT, no replica was known to have the commits for which it waited for nobody. */
    bool ended_alone;
    struct pg_position served_at; /* The timeline and the end of the epoch's first commit. */
    uint64_t wall_ms;
    char name[CLUSTER_NAME_SIZE]; /* The name of the node at that time. */
    char reason[CLUSTER_REASON_SIZE];
    char proof[CLUSTER_PROOF_SIZE]; /* For people: why no synchronous commit was lost. */
    enum cluster_cover cover;
};

/*
 * A node that goes on alone does not know what the lost ones have decided. So it begins a new era:
 * its epochs and timelines have numbers that the lost nodes have not used, and no epoch of theirs
 * is mistaken for one of the new cluster.
 */
#define CLUSTER_ERA_EPOCHS    1000000
#define CLUSTER_ERA_CHOICES   100000
#define CLUSTER_ERA_TIMELINES 8 /* Each leaves a small file, so there are not many. */

static inline uint64_t cluster_era(uint64_t epoch)
{
    return epoch / CLUSTER_ERA_EPOCHS;
}

/*
 * The first epoch of a later era. If people let two nodes go on alone, each begins an era, and data
 * of one of them must not pass for that of the other. So the number is chosen at random.
 */
static inline uint64_t cluster_next_era(uint64_t epoch, uint64_t random)
{
    return (cluster_era(epoch) + 1 + random % CLUSTER_ERA_CHOICES) * CLUSTER_ERA_EPOCHS + 1;
}

/* One node went on alone, because the majority was lost (raft/recover.c). */
struct cluster_recovery {
    uint64_t epoch; /* The newest one at that time. */
    uint64_t wall_ms;
    char name[CLUSTER_NAME_SIZE];
    char reason[CLUSTER_REASON_SIZE];
};

enum cluster_request_kind {
    CLUSTER_REQUEST_NONE,
    CLUSTER_REQUEST_SWITCHOVER,
    CLUSTER_REQUEST_FAILOVER,
};

struct cluster_request {
    enum cluster_request_kind kind;
    uint64_t id;                  /* A random number. With it a repeated request does no harm. */
    uint64_t from;                /* The node that must be primary now; 0: any. */
    uint64_t to;                  /* Candidate; 0: the best. */
    char site[CLUSTER_NAME_SIZE]; /* Without a candidate: the best of this site; "": of any. */
    uint64_t scheduled_wall_ms;   /* 0: now. */
    uint64_t set_wall_ms;         /* When a leader took it, and its entry in the log. ... */
    uint64_t set_index;           /* ... Both are 0 in the snapshot of an older version. */
    uint64_t granted_epoch;       /* Granted for it. When this epoch serves, the request ends. */
};

/* How a request or a change of the configuration ended, for the caller that waits for it. */
struct cluster_outcome {
    uint64_t id;
    uint32_t code; /* As HTTP. */
    char text[CLUSTER_REASON_SIZE];
};

struct cluster {
    uint64_t system_identifier; /* 0: PostgreSQL was not initialised yet. */
    uint64_t init_node;         /* The node that may run initdb; 0: none. */
    struct cluster_member members[CLUSTER_MEMBERS_MAX];

    uint64_t epoch;
    enum cluster_phase phase;
    char revoke_reason[CLUSTER_REASON_SIZE];
    struct cluster_grant last; /* The newest grant. While REVOKED it is that of an older epoch. */
    uint32_t history_count;    /* Oldest first; the newest is `last`. */
    struct cluster_grant history[CLUSTER_HISTORY_MAX];
    /* The newest grant that served. It stays here even if the history no longer has it. Its epoch
     * is 0 if no grant has served. */
    struct cluster_grant served;
    /* Oldest first. Unlike the grants, these stay for ever. If there were ever more, the first ones
     * stay. */
    uint32_t recovery_count;
    struct cluster_recovery recoveries[CLUSTER_RECOVERIES_MAX];
    uint64_t era_epoch;   /* The next epoch is this one or a later one. */
    uint64_t over_epoch;  /* Leases older than this epoch are over; see cluster_older_is_over(). */
    uint64_t flushed_lsn; /* The highest LSN that its primary is known to have had on disk. */
    /* The primary of this epoch was shut down, and its WAL ends at `flushed_lsn`. It counts while
     * no later epoch has served (rule 41). */
    uint64_t shutdown_epoch;
    bool era_has_kept;       /* The newest era has kept members of the one before. */
    bool has_removed_member; /* One with PostgreSQL, which may stream on (rule 34). */

    uint64_t ttl_ms;       /* In force. */
    uint64_t ttl_other_ms; /* 0, or the value beside it while it changes. */
    uint64_t ttl_index;    /* Index of the entry that put it there. */

    uint64_t pause_index; /* Index of the PAUSE that stands; 0: the cluster is not paused. */

    /*
     * A new primary must satisfy all these rules. An older rule stays until the standbys of the
     * newest one have every commit that was acknowledged by it. The last rule is the newest one. If
     * there is none, replication is asynchronous.
     */
    uint64_t sync_version; /* Grows when there is a newer rule. */
    uint32_t sync_count;
    struct cluster_sync sync[CLUSTER_SYNC_MAX];

    struct cluster_request request;
    uint32_t outcome_next;
    struct cluster_outcome outcomes[CLUSTER_OUTCOMES_MAX]; /* A ring. */

    uint64_t config_version;
    uint32_t config_size;             /* Without the NUL. */
    char config[CLUSTER_CONFIG_SIZE]; /* JSON text of the dynamic configuration. */

    /* Fields that only a newer version knows. They stay as they came (command_msgpack.c). */
    uint32_t unknown_count;
    uint32_t unknown_size;
    uint8_t unknown[CLUSTER_UNKNOWN_SIZE];
};

/* The comments say which state each command expects, and what it then does. The names in them are
 * fields of the command. */
enum command_kind {
    COMMAND_NONE, /* No command, or one that only a newer version knows. */
    COMMAND_MEMBER_SET,
    COMMAND_MEMBER_REMOVE,
    COMMAND_INIT,          /* There is no system identifier yet. `node` may run initdb. */
    COMMAND_REVOKE,        /* `epoch` - 1, and its phase is not REVOKED. `fenced`: its primary was
                            * shut down, and its WAL ends at `position`. */
    COMMAND_GRANT,         /* `epoch` is REVOKED. */
    COMMAND_SERVING,       /* `epoch` is GRANTED. */
    COMMAND_HANDOVER,      /* `epoch` - 1 is SERVING, or GRANTED and fenced, on the node `from`, and
                            * `pause` is the one that stands. `proven`: older leases may still run.
                            */
    COMMAND_REQUEST_SET,   /* No other request is under way (cluster_request_stands()). */
    COMMAND_REQUEST_CLEAR, /* The request that `outcome` names is pending. It ends. */
    COMMAND_CONFIG_SET,    /* The configuration has the version `config_version`. */
    COMMAND_TTL_BESIDE,    /* There is only one ttl. `ttl_ms` comes beside it. */
    COMMAND_TTL_ALONE,     /* `ttl_ms` is the one beside. It replaces the other. */
    COMMAND_POSITION,      /* `parent` is the newest epoch that served. Its primary was this far. */
    COMMAND_SYNC_BESIDE,   /* `epoch` is GRANTED or SERVING, with `sync_version`. Adds a rule. */
    COMMAND_SYNC_ALONE,    /* The same state. Only the newest rule stays. */
    COMMAND_PAUSE,         /* `epoch` is SERVING, and no pause stands. */
    COMMAND_RESUME,        /* `epoch` is SERVING, and the pause of the entry `pause` stands. */
    COMMAND_RECOVERED, /* `node` went on alone. `epoch` is the first one of the new era. 0: by an
                        * older version, which only noted it. A `request` names the first primary of
                        * an era that keeps other members. */
    COMMAND_OVER,      /* `epoch` is GRANTED or SERVING, and older leases may still run. */
    COMMAND_KINDS,
};

struct command {
    enum command_kind kind;
    uint64_t epoch;
    uint64_t node; /* The grantee, or the member that is meant. */
    uint64_t from; /* HANDOVER */
    uint64_t data_dir_id;
    uint64_t parent; /* REVOKE, POSITION: the epoch whose WAL has the position. */
    struct pg_position position;
    bool fenced;
    bool proven;                /* GRANT, HANDOVER */
    bool promotes;              /* GRANT */
    bool torn;                  /* GRANT */
    bool unpaused;              /* REQUEST_SET: the node that was asked knew of no pause then. */
    bool is_patient;            /* REQUEST_SET: its caller has any time. This is not sent. */
    bool may_discard;           /* RECOVERED: newer data may be given up. It is not stored. */
    bool is_new_cluster;        /* RECOVERED: an empty node is to form one. It is not stored. */
    bool standby;               /* GRANT, HANDOVER: nothing becomes writable under it. */
    uint64_t system_identifier; /* GRANT, SERVING: the cluster takes it if it has none. */
    uint64_t wall_ms;
    uint64_t ttl_ms;
    uint64_t pause; /* RESUME, HANDOVER: the entry of the pause that stands; 0: none. */
    char reason[CLUSTER_REASON_SIZE];
    char proof[CLUSTER_PROOF_SIZE]; /* GRANT */
    enum cluster_cover cover;       /* GRANT */
    struct cluster_member member;
    uint64_t sync_version;
    struct cluster_sync sync; /* GRANT, HANDOVER, SYNC_BESIDE: the grantee's; owner is not set. */
    struct cluster_request request;
    struct cluster_outcome outcome; /* REQUEST_CLEAR: of the request that its id names. */
    uint64_t
        id; /* CONFIG_SET, REQUEST_CLEAR, MEMBER_REMOVE, RECOVERED: id of the request; 0: none. */
    uint64_t config_version;
    uint32_t config_size;
    const char *config; /* Borrowed; NUL-terminated text. */
};

void cluster_init(struct cluster *cluster, uint64_t ttl_ms);

/* Each claim as a number that nodes can compare. 0: the member has none. */
void cluster_member_claims(const struct cluster_member *member, uint64_t claims[CLUSTER_CLAIMS]);
/* The setting that a claim comes from. */
const char *cluster_claim_name(enum cluster_claim claim);

/* False if the command was void in this state. (term, index) is that of its log entry. */
bool cluster_apply(
    struct cluster *cluster, const struct command *command, uint64_t term, uint64_t index);

/* Says what is wrong with a state that no sequence of commands can make, or returns NULL. The text
 * follows "the cluster state: ". Call this for every state that comes from a disk or from another
 * node. */
const char *cluster_flaw(const struct cluster *cluster);

/* The epoch of the command, or 0 if it has none. The highest one in the log is the member's
 * epoch. */
uint64_t command_epoch(const struct command *command);

/* True if the daemon must apply this command before it acts on anything (rule 19). */
bool command_is_binding(const struct command *command);

const struct cluster_member *cluster_find(const struct cluster *cluster, uint64_t id);

/*
 * The name of the replication slot of a member. Two members such as db-1 and db.1 would have the
 * same one. Then the id of the later member is added to the name of its slot.
 */
void cluster_slot_name(
    const struct cluster *cluster, const struct cluster_member *member, char slot[PG_NAME_SIZE]);
const struct cluster_member *cluster_find_name(const struct cluster *cluster, const char *name);
const struct cluster_grant *cluster_grant_of(const struct cluster *cluster, uint64_t epoch);
const struct cluster_outcome *cluster_outcome(const struct cluster *cluster, uint64_t id);

/* True if a request is under way. A request that is scheduled for later does not count, because any
 * other request replaces it. */
bool cluster_request_stands(const struct cluster *cluster, uint64_t wall_ms);

/* The grantee of the newest epoch, which serves or prepares now. 0 while REVOKED. */
uint64_t cluster_grantee(const struct cluster *cluster);

/*
 * Rules 11, 23: true if every lease that is older than the newest grant has ended. A grant that is
 * fenced says so, and so does SERVING if the voters have waited before. After a proven grant the
 * entry OVER says it.
 */
bool cluster_older_is_over(const struct cluster *cluster);

/* Rule 4: true if the newest grant is for the node of the epoch before, and no lease that is older
 * than that epoch can still run. */
bool cluster_goes_on(const struct cluster *cluster);

/* True if both say the same of a member. Its id is not compared. */
bool cluster_same_member(const struct cluster_member *a, const struct cluster_member *b);

/* The longest ttl that this state names. A wait must cover it. */
uint64_t cluster_ttl_max(const struct cluster *cluster);

/*
 * The ttl that follows `from_ms` on the way to `wanted_ms`. A long ttl cannot be taken back before
 * it has passed. So a step at most doubles it, and a mistake costs about as long as it stood. The
 * first configuration needs no steps, because a new cluster must not begin with a ttl that is too
 * short for its network.
 */
uint64_t cluster_next_ttl(const struct cluster *cluster, uint64_t from_ms, uint64_t wanted_ms);

/* What the next REVOKE or HANDOVER begins. */
uint64_t cluster_next_epoch(const struct cluster *cluster);

/* The grant whose WAL this one continued. NULL if there is none or the history no longer has it. */
const struct cluster_grant *cluster_parent_of(
    const struct cluster *cluster, const struct cluster_grant *grant);
/*
 * Take WAL that contains the first commit of `epoch` and ends at `end`. This is the newest epoch
 * whose first commit it contains. It is a later one than `epoch` if the server that a standby
 * follows went on in place, or was promoted again: the standby keeps streaming, so it has the next
 * epoch before its node hears of it. `record` is that of the files, NULL if it is not known.
 */
uint64_t cluster_marker_at(
    const struct cluster *cluster, uint64_t epoch, const struct pg_record *record,
    struct pg_position end);
/*
 * Rule 9: true if WAL with the marker of `epoch` may go on with WAL from outside, on a timeline
 * with the number of this grant's: a standby cluster follows a primary that numbers its timelines
 * itself, and so did lost nodes of an older era. It is not foreign if the files are the grantee's,
 * or if they followed its server when it had these files already.
 */
bool cluster_may_be_foreign(
    const struct cluster *cluster, const struct cluster_grant *grant, uint64_t epoch,
    const struct pg_record *record);
/* True if the same node went on with the same files. On the same timeline it went on in place. */
bool cluster_has_same_files(const struct cluster_grant *grant, const struct cluster_grant *parent);
/* Up to this position two epochs have the same WAL, as far as the history shows. UINT64_MAX: all of
 * it is the same. */
uint64_t cluster_shared_lsn(const struct cluster *cluster, uint64_t a, uint64_t b);
/* True if a grant to torn files is on the line of only one of these epochs. Then their tables
 * differ in more than their WAL shows. False if the history does not have both epochs. */
bool cluster_has_tear_between(const struct cluster *cluster, uint64_t a, uint64_t b);
/* True if a marker is that of a cluster before this one, although this one has an epoch of the same
 * number. A cluster that is begun anew counts from 1 again. `end` is where that WAL ends. Until an
 * epoch has served, `primary_timeline` stands for its timeline; 0: it is not known. */
bool cluster_is_namesake(
    const struct cluster *cluster, uint32_t primary_timeline, uint64_t marker,
    struct pg_position end);
/* The rule that the newest grantee follows; NULL: its replication is asynchronous. */
const struct cluster_sync *cluster_newest_sync(const struct cluster *cluster);
/* True if both wait for the same number of the same standbys. The owners may differ. */
bool cluster_same_standbys(const struct cluster_sync *a, const struct cluster_sync *b);
/* The newest grant that served, even if the history no longer has it. NULL: no grant has served. */
const struct cluster_grant *cluster_last_served(const struct cluster *cluster);
/* True if the last primary that served was shut down, and the state tells where its WAL ends. */
static inline bool cluster_was_shut_down(const struct cluster *cluster)
{
    return cluster->shutdown_epoch != 0 && cluster->shutdown_epoch == cluster->served.epoch;
}
/* True from the begin of an era until one of its epochs has served. */
static inline bool cluster_begins_era(const struct cluster *cluster)
{
    return cluster->era_epoch > cluster->served.epoch;
}
/* True if some grant after this epoch is one that the next grant did not continue. */
bool cluster_has_branch_after(const struct cluster *cluster, uint64_t epoch);
/* The timeline that the newest grant may begin: no grant before it can have begun the same one. */
uint32_t cluster_free_timeline(const struct cluster *cluster);
/* True if the files with this record follow a primary of this cluster, and no grant can have
 * brought them to `timeline`. False if the grants do not tell. The grants of the node `unpromoted`
 * are known to have begun no timeline; 0: there is no such node. */
bool cluster_disowns_timeline(
    const struct cluster *cluster, const struct pg_record *record, uint32_t timeline,
    uint64_t unpromoted);

const char *cluster_phase_name(enum cluster_phase phase);
const char *command_name(enum command_kind kind);

#endif
