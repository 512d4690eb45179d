/*
 * ha/ha.h - decides which node should be primary, and what this node does about it. An event goes
 * in, and an update comes out. Pure.
 *
 * Time and facts come with the events, and the update says what to do. `struct ha` is large. It is
 * in memory of the caller and has no pointers into itself.
 *
 * The parts, in reading order: cluster.h (replicated state), lease.h (rounds, waits),
 * choose.h (which node), rejoin.h (follow, rewind or clone), then ha.c (order of the checks),
 * grantee.c, standby.c (what this node's PostgreSQL should do), leader.c and its three
 * phases (what the Raft leader does), view.c (what the outside sees).
 *
 * The caller reports each change of the log before the next step, by ha_log_truncated(),
 * ha_log_appended(), ha_log_durable(), ha_restore() or ha_apply(). Then it calls ha_step() once. It
 * carries out the update before it hands in the next event.
 */
#ifndef PGBATON_HA_HA_H
#define PGBATON_HA_HA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/answer.h"
#include "ha/findings/operation.h"
#include "ha/rules/sites.h"
#include "ha/state/cluster.h"
#include "ha/state/message.h"
#include "pgctl/pgctl.h"

struct ha;

enum ha_sync_mode { /* In the order of the setting's words. */
    HA_SYNC_OFF,
    HA_SYNC_ON,
    HA_SYNC_QUORUM,
};

/* The part of the dynamic configuration on which decisions depend. The caller parses it from
 * cluster.config whenever ha_config_is_new() says so. */
struct ha_dynamic {
    uint64_t ttl_ms;
    uint64_t retry_timeout_ms;         /* How long a primary may be suspended; 0: not at all. */
    uint64_t maximum_lag_bytes;        /* maximum_lag_on_failover */
    uint64_t primary_start_timeout_ms; /* 0: do not start in place, but fail over at once. */
    uint64_t primary_stop_timeout_ms;  /* Of a planned stop that is not hard; 0: the default. */
    uint64_t primary_probe_timeout_ms; /* How long a primary may be unable to serve; 0: always. */
    enum ha_sync_mode sync_mode;
    bool sync_only_in_file;   /* bootstrap.dcs here asks for it, and the cluster never did. */
    bool sync_strict;         /* If there is no standby, commits wait for one. */
    bool strict_reads;        /* No primary begins while an older one could be read. */
    uint32_t sync_node_count; /* How many standbys must have a commit. */
    enum sites_mode cross_site;
    uint64_t maximum_sync_lag_bytes; /* A standby that lags more is not waited for. */
    bool keeps_primary;              /* keep_primary_after_crash */
    bool failsafe_mode;
    bool pause;
    bool use_pg_rewind;
    bool clone_after_failed_rewind;
    bool clone_diverged;    /* The same, and also where a rewind is not possible. */
    bool clone_without_wal; /* A replica that needs WAL which the primary has removed is cloned. */
    bool clone_without_primary;    /* A method of the settings restores backups. */
    bool standby_cluster;          /* The cluster follows a primary outside of it. */
    struct ha_operation operation; /* No decision reads it. */
    char accepted[4096];           /* accept_findings, a line for each. Only findings/ reads it. */
};

#define HA_SETTING_SIZE 64 /* Of the path of a setting. */

/* The only voter may go on by itself if it was away for less than this. An operator who goes on
 * without it has confirmed that it is away for longer (rule 42). */
#define HA_ALONE_MS 60000

/* A scheduled restart, as one daemon leaves it to the next. */
struct ha_schedule {
    struct ha_restart restart;
    uint64_t start_id; /* Of the server that is to be restarted. */
};

/* The ports at which clients log in. */
enum ha_port {
    HA_PORT_POOLER,
    HA_PORT_SERVER,
    HA_PORTS,
};

/* From the loss of the primary, new logins wait this long for the next one. */
#define HA_LOGINS_WAIT_MS 10000

struct ha_settings {
    uint64_t self;
    uint64_t start_id;            /* A random number that is not 0. */
    uint64_t start_wall_ms;       /* Older decisions are not logged as news; 0: all are. */
    struct cluster_member member; /* Name and addresses from the settings. `id` is this node. */
    bool witness;
    bool joins_only; /* Its cluster went on without its data, so no new one begins with them. */
    bool waits_for_partners; /* No new cluster begins without all listed nodes. */
    bool was_alone; /* The daemon before was the only voter, under HA_ALONE_MS ago in this boot. */
    struct ha_schedule schedule; /* Of the daemon before. Only ha_init() reads it. */
    bool can_bootstrap;    /* There is a section `bootstrap`, or initdb may run with defaults. */
    bool custom_bootstrap; /* It names a method of its own in place of initdb. */
    bool novote;           /* It stays a learner. */
    bool nofailover;
    int32_t failover_priority;
    bool noloadbalance;
    bool balances_if_delayed;         /* The tag noloadbalance is written as false. */
    bool nosync;                      /* Commits never wait for this node. */
    int32_t sync_priority;            /* Commits prefer nodes with a high one. */
    bool nostream;                    /* It gets its WAL from the archive, if there is one. */
    bool clonefrom;                   /* Other replicas may be cloned from this one. */
    char replicatefrom[PG_NAME_SIZE]; /* The member from which this node streams; "": the primary.
                                       */
    bool has_pooler;                  /* There is a PgBouncer beside this node. */
    uint64_t hold_after_crash_ms;     /* Its clients wait this long for the next primary. */
    uint64_t hold_patience_ms; /* A planned stop waits this long until clients are held back. */
    bool awaits_logins;        /* The caller follows ha_waiting_logins(), and answers it. */
    bool holds_logins;         /* They wait at the floating address, which needs this daemon. */
    uint64_t kill_budget_ms;   /* The fence begins this long before the lease ends; 0: by ttl. */
    struct ha_dynamic initial_dynamic; /* From initial_config, with defaults. */
    char tags[HA_TAGS_SIZE];
    char fault[PG_TEXT_SIZE];      /* Why a newer settings file is not in effect; "" if it is. */
    char waiting[HA_SETTING_SIZE]; /* One of it that needs a new daemon; "" if none does. */
    /* bootstrap.dcs as JSON text; borrowed as long as struct ha lives. NULL: there is none. */
    const char *initial_config;
    /* The same with the values that a new cluster stores; NULL: initial_config lacks none. */
    const char *new_config;
    /* The whole configuration that this node's data last ran with; NULL: it is not known. */
    const char *kept_config;
    bool is_kept_config_damaged;
};

/* What the daemon sees around PostgreSQL, for ha/findings/. */
struct ha_surroundings {
    char libc[32]; /* These five are as in struct ha_clients. */
    char tls_names[256];
    uint32_t ports_open;
    uint32_t ports_closed;
    uint32_t apis_closed;
    uint64_t wal_free_bytes; /* Of the disk of pg_wal. */
    uint64_t wal_size_bytes; /* 0: not known. */
    struct ha_restore_test restore_test;
    struct findings findings;
};

/* What ha/ must know of Raft. */
struct ha_raft_member {
    uint64_t id;
    bool voter;
    bool answers;   /* It is heard as a node of this cluster, with the store that is meant. */
    bool caught_up; /* It may get a vote. Only the leader knows this. */
    char address[PG_HOST_SIZE];
};

struct ha_raft {
    bool leader;        /* This node leads, and an entry of its term is committed. */
    uint64_t leader_id; /* 0: unknown. */
    uint64_t term;
    uint32_t cluster; /* A part of the id of the cluster; 0: there is none yet. */
    bool position_checked;
    bool member;   /* The newest membership of the log names this node with its present store. */
    bool retired;  /* The cluster went on without this node, and has another primary. */
    bool kept;     /* That cluster has kept it as a member. */
    bool is_full;  /* There is no room for another voter. */
    bool left_out; /* Another node has just said that this one is no member. */
    uint32_t member_count; /* Of the newest membership of the log. */
    struct ha_raft_member members[CLUSTER_MEMBERS_MAX];
    uint32_t decided_count; /* Of the last decided membership. Only failsafe_mode needs its ids. */
    uint64_t decided_ids[CLUSTER_MEMBERS_MAX];
    bool membership_settled; /* The newest membership is decided, so it may change again. */
    uint32_t stranger_count; /* Nodes that said HELLO and are not members with their store. */
    struct ha_stranger {
        uint64_t id;
        uint64_t incarnation;
        bool empty;
        uint64_t claims[CLUSTER_CLAIMS];
    } strangers[CLUSTER_MEMBERS_MAX];
    /* The address of a node that the settings list and that is no member yet; "": there is none. */
    char missing_partner[PG_HOST_SIZE];
    /* That of a listed node that belongs to another cluster for good; "": there is none. */
    char foreign_partner[PG_HOST_SIZE];
    /* That of a node that answers, of the cluster that went on without this one; "": none does. */
    char successor[PG_HOST_SIZE];
    /* Two empty nodes have the same setting of this name, so no cluster is formed. NULL: no. */
    const char *shared_setting;
};

#define HA_FEW_LOGINS 50 /* A postmaster accepts this many in less than a tenth of a second. */

enum ha_event_kind {
    HA_EVENT_TICK,
    HA_EVENT_MESSAGE,
    HA_EVENT_FACTS,          /* PostgreSQL facts changed. */
    HA_EVENT_DONE,           /* The action ended. */
    HA_EVENT_HELD,           /* PgBouncer has done what ha_pooler() says, or does not answer. */
    HA_EVENT_POOLER_QUIET,   /* Logins at this port wait, as ha_waiting_logins() says ... */
    HA_EVENT_SERVER_QUIET,   /* ... and at this one, and none is under way any more. */
    HA_EVENT_CROWD_WAITS,    /* More than HA_FEW_LOGINS wait at those ports. */
    HA_EVENT_SERVER_CROWDED, /* PostgreSQL has many logins under way; see crowd.h. */
    HA_EVENT_RAFT,
    HA_EVENT_PEER_DOWN, /* The last connection to another node was closed. */
    HA_EVENT_ASK,       /* Somebody outside wants the cluster to decide a command. */
    HA_EVENT_LOCAL,     /* Somebody outside wants something that only this node does. */
    HA_EVENT_SURROUNDINGS,
    HA_EVENT_SETTINGS, /* Tags and similar settings were reloaded. */
    HA_EVENT_DYNAMIC,  /* The dynamic configuration was parsed anew. */
};

enum ha_local_kind {
    HA_LOCAL_NONE,
    HA_LOCAL_RESTART,    /* Now, or at the time that it names. */
    HA_LOCAL_UNSCHEDULE, /* Forget the scheduled restart. */
    HA_LOCAL_REINIT,
    HA_LOCAL_RELOAD,
    HA_LOCAL_LEAVE, /* The daemon stops: hand over if primary, stop PostgreSQL, then update.left. */
};

struct ha_local {
    enum ha_local_kind kind;
    uint64_t id;               /* For the reply; 0: no caller waits. */
    struct ha_restart restart; /* RESTART */
    bool force;                /* REINIT: cancel a running action. */
    bool from_leader;          /* REINIT: clone only the primary, and only by pg_basebackup. */
};

struct ha_event {
    enum ha_event_kind kind;
    uint64_t now_ms;
    uint64_t wall_ms;
    const struct ha_message *message;
    const struct pg_facts *facts;
    const struct pg_action_done *done;
    const struct ha_raft *raft;
    const struct command
        *ask; /* REQUEST_SET, REQUEST_CLEAR, CONFIG_SET, MEMBER_REMOVE, RECOVERED; with its id. */
    const struct ha_local *local;
    const struct ha_surroundings *surroundings;
    const struct ha_settings *settings;
    const struct ha_dynamic *dynamic;
    uint64_t node; /* PEER_DOWN */
};

/* The reply to an ASK or a LOCAL event. */
struct ha_reply {
    uint64_t id;
    uint32_t code; /* Like that of HTTP. */
    enum answer_code meaning;
    char text[PG_TEXT_SIZE + 40]; /* What PostgreSQL or its files lack, after a few words. */
};

#define HA_NOTE_MAP(X)                                          \
    X(NONE, DEBUG, "nothing")                                   \
    X(GRANT_SEEN, INFO, "primary role assigned")                \
    X(SERVING, INFO, "primary is serving")                      \
    X(REVOKED, INFO, "primary role revoked")                    \
    X(HANDED_OVER, INFO, "handed over")                         \
    X(REVOKING, WARNING, "revoking the primary role")           \
    X(PRIMARY_LEFT, INFO, "the primary was shut down")          \
    X(CHOSEN, INFO, "chose the next primary")                   \
    X(NO_CANDIDATE, WARNING, "no node can be primary")          \
    X(HANDING_OVER, INFO, "handing over")                       \
    X(LEASE_TAKEN, INFO, "lease acquired")                      \
    X(LEASE_LOST, ERROR, "lease ended")                         \
    X(LEASE_IN_DOUBT, WARNING, "lease in doubt")                \
    X(SUSPENDED, WARNING, "suspended")                          \
    X(SUSPENSION_OVER, WARNING, "suspension is over")           \
    X(ROUND_REFUSED, DEBUG, "does not answer a lease round")    \
    X(PLEDGED, INFO, "reported WAL position")                   \
    X(ACTION, INFO, "action")                                   \
    X(ACTION_FAILED, ERROR, "action failed")                    \
    X(PG_DIED, ERROR, "PostgreSQL died")                        \
    X(UNFIT, ERROR, "PostgreSQL cannot serve")                  \
    X(REFUSES_GRANT, ERROR, "cannot become the primary")        \
    X(ADOPTED, INFO, "adopted a running PostgreSQL")            \
    X(INIT_CLAIMED, INFO, "may initialize the cluster")         \
    X(WRONG_SYSTEM, CRITICAL, "system identifier mismatch")     \
    X(DIVERGED, WARNING, "WAL diverged from the primary's")     \
    X(MEMBER_CHANGE, INFO, "membership")                        \
    X(NOT_ADMITTED, ERROR, "the cluster refuses this node")     \
    X(REQUEST, INFO, "request")                                 \
    X(CONFIG_CHANGED, INFO, "dynamic configuration changed")    \
    X(VOID_COMMAND, DEBUG, "void command")                      \
    X(UNKNOWN_COMMAND, ERROR, "a command of a newer version")   \
    X(TOO_OLD, ERROR, "a member's version is too old")          \
    X(TRANSFER, INFO, "handing Raft leadership to the primary") \
    X(PAUSE, INFO, "maintenance mode")                          \
    X(LEAVING, INFO, "leaving")

enum ha_note_kind {
#define X(code, level, text) HA_NOTE_##code,
    HA_NOTE_MAP(X)
#undef X
    HA_NOTE_KINDS
};

struct ha_note {
    enum ha_note_kind kind;
    uint64_t epoch;
    uint64_t node;
    char text[HA_WHY_SIZE]; /* The inputs and the reason, in one line. */
};

#define HA_NOTES_MAX     32
#define HA_MESSAGES_MAX  (2 * CLUSTER_MEMBERS_MAX)
#define HA_PROPOSALS_MAX 8
#define HA_REPLIES_MAX   8

struct ha_update {
    uint32_t message_count; /* If `to` is 0, the message goes to every other member. */
    const struct ha_message *messages;
    uint32_t proposal_count; /* There are some only if this node leads. */
    const struct command *proposals;

    const struct pg_action *action; /* NULL: none. */
    bool renew;                     /* Tell the guard these three: */
    uint64_t guard_epoch;
    uint64_t fence_at_ms;
    uint64_t deadline_ms;
    struct pg_order order; /* Tell it this after them. */

    bool slots_changed;
    struct pg_slots slots;
    bool sync_changed; /* Tell this before the action. */
    struct pg_sync sync;
    enum pg_callback callback; /* With callback_role. */
    const char *callback_role;
    bool watch_closely; /* True for as long as facts are needed often. */
    bool mark_forked;   /* True for as long as the record has to say `forked`, and does not. */
    struct pg_wal_loss wal_loss; /* The same for a loss that it has to name; all zero: none. */

    uint64_t transfer_to;   /* Raft leadership; 0: no. */
    uint64_t add_learner;   /* Id of a stranger; 0: no. */
    uint64_t promote_voter; /* 0: no. */
    bool promotes_absent;   /* That one is not there. */
    uint64_t demote_voter;  /* It becomes a learner; 0: no. */
    uint64_t remove_member; /* From Raft's membership; 0: no. */

    uint32_t reply_count;
    struct ha_reply replies[HA_REPLIES_MAX];
    bool left;       /* LEAVE is done, and the process may end. */
    bool start_over; /* The store must be emptied, so that this node joins the new era. */
    bool fatal;      /* The process must end with status 1. A CRITICAL note says why. */

    uint32_t note_count;
    struct ha_note notes[HA_NOTES_MAX];
    uint64_t wake_ms;
};

size_t ha_size(void);
struct ha *ha_init(void *memory, const struct ha_settings *settings, uint64_t now_ms);

/* These functions report changes of the log. `command` is NULL for Raft's own entries. */
void ha_log_truncated(struct ha *ha, uint64_t from_index);
void ha_log_appended(struct ha *ha, uint64_t index, uint64_t term, const struct command *command);
void ha_log_durable(struct ha *ha, uint64_t index);
void ha_apply(struct ha *ha, uint64_t index, uint64_t term, const struct command *command);
void ha_restore(struct ha *ha, uint64_t index, uint64_t term, const struct cluster *cluster);

/* True if the log has brought another configuration. Parse it before the next step, so that nothing
 * is decided by the old one, and say what it is; NULL: it cannot be read, and the old one stays. */
bool ha_config_is_new(const struct ha *ha);
void ha_take_config(struct ha *ha, const struct ha_dynamic *dynamic);

void ha_step(struct ha *ha, const struct ha_event *event, struct ha_update *update);

/* Raft did not accept a proposal of the last update. It will be made again soon. */
void ha_proposal_refused(struct ha *ha, enum command_kind kind);

/* Views. They are valid until the next call that changes something. */
/* True from the last step before a planned stop of another node's primary, until the next grant. */
bool ha_primary_stops_soon(const struct ha *ha);

const struct cluster *ha_cluster(const struct ha *ha);
uint64_t ha_applied_index(const struct ha *ha);
uint64_t ha_log_epoch(const struct ha *ha); /* The highest in the log, even if not decided. */

/* True if this node is the only voter, and knows that the others have not gone on without it. */
bool ha_is_alone(const struct ha *ha);

/* How this node goes on without a quorum (ha/era.c). */
struct ha_era {
    bool is_failover; /* It has a majority of the members, and keeps all of them. */
    uint32_t kept_count;
    uint64_t kept[CLUSTER_MEMBERS_MAX]; /* The other nodes that stay members. */
    uint64_t after_epoch;  /* Of the logs that it hears. A member joins only a higher era. */
    bool discards;         /* It gives up newer data, so the operator must have asked for that. */
    char why[HA_WHY_SIZE]; /* The refusal for an operator who has not. */
    bool is_early;         /* The reason for the refusal passes within seconds. */
};
/* Fills `era`, and returns NULL. Or returns why no era may begin here, and what helps. That text
 * may be in `era`. */
const char *ha_plan_era(const struct ha *ha, bool is_failover, struct ha_era *era);
/* Gives a COMMAND_RECOVERED its reason and its request. */
void ha_describe_era(const struct ha *ha, const struct ha_era *era, struct command *command);
/* Raft has begun this era. Call it before the next step. */
void ha_era_began(struct ha *ha, const struct ha_era *era);

const char *ha_note_text(enum ha_note_kind kind);

#endif
