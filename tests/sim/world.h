/*
 * tests/sim/world.h - a few nodes of the real raft/ and ha/ in one process, with virtual time and
 * with faults of everything around them.
 *
 * One seed determines everything: how the world is made (swarm.c), what fails and when (faults.c),
 * and each delay. Reading order: world.c (time and its events), node.c (one daemon: the engine of
 * node/ and what surrounds it), net.c, check_raft.c and check_ha.c (what must always be true),
 * end.c (what must become true after the faults), sync.c, suspension.c, majority.c, alone.c,
 * coverage.c, trace.c, main.c.
 *
 * True time is in microseconds; a node sees milliseconds of its own clock. A check that fails
 * ends the process.
 */
#ifndef PGBATON_TESTS_SIM_WORLD_H
#define PGBATON_TESTS_SIM_WORLD_H

#include "base/attr.h"
#include "base/prng.h"
#include "ha/ha.h"
#include "ha/ha_impl.h"
#include "node/engine.h"
#include "tests/fake/disk.h"
#include "tests/fake/pg_model.h"

#define SIM_NODES_MAX  5
#define SIM_LOG_MAX    16384 /* Indexes and terms that a run may reach. */
#define SIM_EPOCHS_MAX 12288
#define SIM_ERA        (SIM_EPOCHS_MAX / 3) /* A run has three eras at most. */
#define SIM_ROUNDS     128
#define SIM_STATES_MAX 12 /* Of one state machine. */
#define SECOND         UINT64_C(1000000)
#define SIM_WALL_MS    UINT64_C(1700000000000)

/* The dynamic configuration, in place of JSON. */
#define SIM_CONFIG_READ                                                                    \
    "ttl_ms=%llu lag_bytes=%llu start_ms=%llu stop_ms=%llu failsafe=%u rewind=%u sync=%u " \
    "pause=%u standby=%u count=%u strict=%u"
#define SIM_CONFIG_BYTES 170

/* --- How a world is made, drawn from the seed --- */

enum sim_fault {
    SIM_FAULT_ISOLATE,
    SIM_FAULT_ONE_WAY,
    SIM_FAULT_SPLIT,
    SIM_FAULT_NO_WITNESS, /* The witness is cut off from one node. failsafe_mode is for this. */
    SIM_FAULT_FLAP,
    SIM_FAULT_STORM, /* Loss and delay for a while. */
    SIM_FAULT_STALL, /* Messages in one direction arrive much later, all at once. */
    SIM_FAULT_KILL_DAEMON,
    SIM_FAULT_PAUSE_DAEMON,
    SIM_FAULT_CRASH_NODE,
    SIM_FAULT_POWER_CUT, /* Of all nodes. */
    SIM_FAULT_SUSPEND,
    SIM_FAULT_STANDSTILL, /* A hypervisor pauses the machine, and its clocks stand still. */
    SIM_FAULT_DISK_SLOW,
    SIM_FAULT_DISK_STUCK,
    SIM_FAULT_DISK_FAILS,
    SIM_FAULT_WIPE_STORE,
    SIM_FAULT_ROLL_BACK_STORE,
    SIM_FAULT_ROT,             /* Of a store; its next start finds it. */
    SIM_FAULT_ALL_DISKS_STUCK, /* The leader's daemon is killed too, if it is not the primary's. */
    SIM_FAULT_PG_CRASH,
    SIM_FAULT_PG_POSTMASTER,
    SIM_FAULT_PG_SQL_STUCK,
    SIM_FAULT_PG_REPLAY_STUCK,
    SIM_FAULT_PG_NO_START,
    SIM_FAULT_PG_NO_STOP,
    SIM_FAULT_PG_NO_PROMOTE,
    SIM_FAULT_PG_WIPE,
    SIM_FAULT_PG_SWAP,    /* A grantee's data directory, before it has used its grant. */
    SIM_FAULT_PG_STRANGE, /* Another cluster's data directory. */
    SIM_FAULT_GUARD_PAUSE,
    SIM_FAULT_GUARD_KILL,
    SIM_FAULT_DRIFT,
    SIM_FAULT_WALL_CLOCK, /* Somebody sets it. */
    SIM_FAULT_SWITCHOVER,
    SIM_FAULT_FAILOVER,
    SIM_FAULT_RESTART,
    SIM_FAULT_REINIT,
    SIM_FAULT_LEAVE, /* The daemon is asked to stop, and started again. */
    SIM_FAULT_CONFIG,
    SIM_FAULT_REMOVE_MEMBER,
    SIM_FAULT_PG_BY_HAND,  /* Somebody starts PostgreSQL past the daemon. */
    SIM_FAULT_PG_UNFIT,    /* It lives and cannot serve. */
    SIM_FAULT_UPGRADE,     /* The primary's daemon is restarted while a node is down. */
    SIM_FAULT_REMOTE,      /* The primary outside fails over, or cannot be reached for a while. */
    SIM_FAULT_PG_NO_NAMES, /* Somebody empties synchronous_standby_names past the daemon. */
    SIM_FAULT_PG_WAL_ROTS, /* A node loses power, and the end of the WAL on its disk. */
    SIM_FAULT_SYNC_CONFIG, /* Another mode, number of standbys, or synchronous_mode_strict. */
    SIM_FAULT_SYNC_STEP,   /* A daemon dies after a step of the next change of the rule. */
    SIM_FAULT_TEST_COPY,   /* An archive brings a replica the timeline of a copy of the cluster. */
    SIM_FAULT_OUTAGE,      /* Of all links. They come back one by one. */
    SIM_FAULT_ORDERLY,     /* Any set of daemons is stopped in order, and stays down a while. */
    SIM_FAULT_SITE_OFF,    /* All nodes of a site lose their power. */
    SIM_FAULT_SITE_CUT,    /* They reach only each other. */
    SIM_FAULT_SNAPSHOT,    /* The primary returns to one, and writes WAL of its own. */
    SIM_FAULTS,
};

/* How far a new synchronous rule has come. */
enum sim_step {
    SIM_STEP_NONE,
    SIM_STEP_PROPOSED,
    SIM_STEP_BESIDE, /* It is decided, and PostgreSQL does not know it. */
    SIM_STEP_TOLD,   /* PostgreSQL follows it, and the daemon has not seen that. */
    SIM_STEP_IN_EFFECT,
    SIM_STEP_ALONE_PROPOSED,
    SIM_STEP_ALONE,
    SIM_STEPS,
};

/* How it differs from the rule before it. */
enum sim_change {
    SIM_CHANGE_GRANT,
    SIM_CHANGE_MODE,
    SIM_CHANGE_NUMBER,
    SIM_CHANGE_JOIN,
    SIM_CHANGE_LEAVE,
    SIM_CHANGE_SWAP,
    SIM_CHANGES,
};

/* Other cases of the synchronous modes that are counted. coverage.c describes them. */
enum sim_case {
    SIM_CASE_COUNT,
    SIM_CASE_STRICT,
    SIM_CASE_NOSYNC,
    SIM_CASE_PRIORITY,
    SIM_CASE_LAG,
    SIM_CASE_RECOVERY_LASTS,
    SIM_CASE_RECOVERY_LOSES,
    SIM_CASE_HUNG_REPLAY,
    SIM_CASE_QUICK,
    SIM_CASE_SHUTDOWN,
    SIM_CASE_ERA_FAILOVER,
    SIM_CASE_ERA_KEEPS,
    SIM_CASE_ERA_ADVISED,
    SIM_CASE_ERA_UNSERVED,
    SIM_CASE_ERA_REFUSED,
    SIM_CASE_ERA_REINIT,
    SIM_CASE_LONE_REINIT,
    SIM_CASE_SLOW_DISK,
    SIM_CASE_SHORT_OUTAGE,
    SIM_CASE_CROSS_SITE,
    SIM_CASE_SITE_FORECAST,
    SIM_CASE_SNAPSHOT_MEMORY,
    SIM_CASES,
};

struct swarm {
    uint32_t node_count;
    uint32_t late_mask; /* Nodes that are started late, perhaps after the cluster was formed. */
    uint32_t witness_mask;
    uint64_t ttl_ms;
    uint64_t maximum_lag_bytes;
    uint64_t primary_start_timeout_ms;
    uint64_t primary_stop_timeout_ms;
    uint64_t primary_probe_timeout_ms;
    bool keeps_primary;
    enum ha_sync_mode sync_mode;
    bool sync_strict;
    bool strict_reads;
    uint32_t sync_node_count;
    uint64_t maximum_sync_lag_bytes;
    bool nosync[SIM_NODES_MAX];
    uint8_t sync_priority[SIM_NODES_MAX];
    uint8_t site[SIM_NODES_MAX]; /* From 1; 0: none. */
    enum sites_mode cross_site;
    uint64_t steady_us; /* The faults begin this much later. */
    bool pauses;        /* Some changes of the configuration pause the cluster. */
    bool standbys;      /* Some make it a standby cluster, or promote it. */
    bool begins_as_standby;
    bool failsafe_mode;
    bool use_pg_rewind;
    uint64_t heartbeat_ms;
    uint32_t
        replicatefrom[SIM_NODES_MAX];  /* The tag: the node with this number, from 1; 0: none. */
    uint32_t fault_weight[SIM_FAULTS]; /* 0: never. */
    uint64_t fault_every_us;
    uint64_t fault_span_us; /* The longest time of a fault that passes by itself. */
    uint64_t faults_us;     /* The phase of faults. */
    uint32_t loss;          /* Percent. */
    uint32_t twice;
    uint64_t delay_min_us;
    uint64_t delay_max_us;
    uint64_t disk_min_us;
    uint64_t disk_max_us;
    uint32_t slow_disk_mask; /* Nodes whose disks are slow to the end of the run. */
    uint64_t slow_sync_us;   /* A sync takes up to this time there. */
    uint64_t client_us;      /* Between commits. */
    uint32_t drift_ppm;      /* Clocks drift by at most this much. */
    uint32_t snapshot_entries;
    uint32_t pooler_mask;    /* Nodes with a PgBouncer, ... */
    uint64_t transaction_ms; /* ... whose clients need so long to come to an end. */
    bool alone_early;        /* A node goes on alone before the cluster is well again. */
    bool service;            /* The system starts PostgreSQL with the machine, before the daemon. */
    uint32_t freezer_mask;   /* Nodes whose guard has a cgroup. */
    uint64_t retry_timeout_ms;
    struct pg_model_weather pg;
};

void swarm_draw(struct swarm *swarm, uint64_t seed);

/* --- Parts --- */

struct sim_clock {
    uint64_t from_us;    /* True time at which ... */
    uint64_t local_us;   /* ... it showed this; it goes on ... */
    int32_t ppm;         /* ... too fast or too slow by so much. */
    bool stands;         /* Until its machine goes on. */
    uint64_t stopped_us; /* Since when it stands. Its drift may change meanwhile. */
};

struct sim_packet {
    uint64_t due_us;
    uint64_t sent_us;
    uint64_t number; /* If two are due at the same time, the lower one is first. */
    uint32_t from;
    uint32_t to;
    enum frame_channel channel;
    uint32_t size;
    uint8_t *bytes;
};

/* A lease round as the grantee sent it, in true time. */
struct sim_round {
    uint64_t number;
    uint64_t start_id;
    uint64_t sent_us;
    uint64_t ttl_ms;
    uint32_t answered; /* Nodes whose answer was delivered. */
    bool failsafe; /* failsafe_mode was on when it was sent: it may have been completed by it. */
    bool completed;
};

/* State machines whose edges are counted, as each node goes through them. */
enum sim_machine {
    SIM_MACHINE_ROLE,   /* Raft's role and the phase of the epoch. */
    SIM_MACHINE_GRANT,  /* The phase, and whether the newest grant is this node's. */
    SIM_MACHINE_SERVER, /* PostgreSQL. */
    SIM_MACHINES,
};

struct world;

struct sim_commit {
    uint64_t id;
    uint64_t at; /* Place in the WAL. */
    uint64_t epoch;
    bool synchronous; /* No failover may lose it. */
    bool bypassed;    /* The same, but only if the leader has heard that no standby was asked. */
    bool rotten;      /* A disk has lost it, and its high-water mark had not come so far. */
    uint64_t destroyed_dir_id; /* These files had it, and have returned to a snapshot; 0: none. */
};

struct sim_node {
    struct world *world;
    uint32_t number;
    uint64_t id;
    char name[16];
    char address[32];
    bool witness;
    uint64_t due_us; /* When this node has something to do next. */
    struct sim_clock clock;
    uint64_t wall_ms; /* How far its wall clock is ahead of its own clock. */

    /* Machine. */
    bool powered;
    uint64_t power_us;     /* When it comes back. */
    uint64_t suspended_us; /* Until; 0: not. */
    uint64_t woke_us;      /* When its clocks last ran again after a standstill; 0: never. */
    uint64_t beside_us;    /* Since when it writes beside its successor; 0: it does not. */
    uint64_t jumped_us;    /* When its wall clock was last set far ahead; 0: never. */
    uint64_t misled_us;    /* Until when an old lease may run by its own clock. */

    /* Disk of the raft store. */
    struct store store;
    struct disk disk;
    struct disk old_disk;   /* As it was some time ago. */
    uint64_t disk_slow_us;  /* Until. */
    uint64_t disk_stuck_us; /* Until. */
    uint64_t batch_us;      /* When a slow disk begins its newest transaction ... */
    uint64_t batch_end_us;  /* ... and when it ends it. */
    bool disk_fails;        /* The next write. */
    bool rotten;            /* A checksum of the store does not fit any more. */
    struct sim_commit
        given_up;            /* Its files have this commit, and a new era lacks it; id 0: none. */
    uint64_t snapshot_index; /* Of the last one that it has taken or restored. */
    uint64_t snapshot_hash;
    bool damaged; /* Its store was lost; not a voter again yet. */
    bool strange; /* Its data directory is another cluster's. */

    /* Daemon. */
    bool up;
    uint64_t start_us;     /* When it is started again. */
    uint64_t kept_down_us; /* For this long after it has left in order. */
    uint64_t paused_us;    /* Until; 0: not. */
    uint64_t alone_ms;     /* When it was last the only voter in this boot; 0: never. */
    bool start_over;
    bool ended;   /* It ended in this step and must be taken down. */
    bool gave_up; /* Its operator has to look at it. */
    uint64_t boot;
    void *engine_memory;
    struct engine *engine;
    const struct raft *raft; /* It belongs to the engine. Checks read it. */
    const struct ha *ha;
    struct ha_dynamic dynamic; /* The configuration that it read last. */
    uint64_t epoch_seen;       /* After the entry that was applied last. */
    enum cluster_phase phase_seen;
    uint64_t applied_index;
    uint64_t commit_seen;
    uint64_t config_seen;
    uint64_t config_us; /* Since when its log has this membership. */
    uint64_t grant_seen;
    uint64_t grant_us; /* Since when its disk has this grant. */

    struct pg_model pg;
    uint64_t snapshot_lsn; /* It is to return to a snapshot behind this position; 0: it is not. */
    uint64_t returned_dir_id;    /* These files have returned to one, ... */
    uint64_t returned_epoch;     /* ... and lack WAL on which this epoch began. */
    struct sim_commit last_copy; /* A primary lacks it, so these files must stay; id 0: none. */
    bool has_found_its_end; /* While it had these files, its daemon knew where their WAL ends. */
    uint64_t held_ms;       /* Since when its PgBouncer holds clients back; 0: it does not. */
    uint64_t held_since_ms; /* As its daemon counts. */

    bool was_left_alone; /* A synchronous rule has been proposed by which it waits for nobody. */
    struct sim_commit lone_commit; /* Its last commit by such a rule; id 0: none. */
    uint64_t lone_async_index;     /* world.async_index at that time. */

    /* What the checks remember of this node. */
    bool observed;
    uint32_t states[SIM_MACHINES];
    struct sim_round rounds[SIM_ROUNDS];
    uint64_t told_gave_up; /* Epoch that its newest status gives up, ... */
    uint64_t gave_up_us;   /* ... and when it first did. */
    uint64_t unguarded_us; /* Since when it could end its unguarded server; 0: no. */
    uint64_t told_gone;    /* Rule 14: newest epoch whose server it has reported as gone. */
    uint64_t frozen_us;    /* When its guard last froze its server, ... */
    uint64_t frozen_epoch; /* ... and under which epoch. */
    uint64_t disturbed_us; /* Since when nothing is wrong with its daemon, machine or PostgreSQL. */
    uint64_t upgraded_us;  /* When its daemon was ended for a moment, while it was primary ... */
    uint64_t upgraded_boot;                 /* ... which was this start of the daemon ... */
    uint64_t upgraded_epoch;                /* ... and this epoch. */
    uint64_t given_us[SIM_NODES_MAX];       /* Until when a lease with its answer may run, ... */
    uint64_t given_epoch[SIM_NODES_MAX];    /* ... and for which epoch that was. */
    uint64_t answered_us[SIM_NODES_MAX];    /* The same even for answers to old rounds, ... */
    uint64_t answered_epoch[SIM_NODES_MAX]; /* ... and for which epoch that was. */
    uint64_t reported_lsn[SIM_NODES_MAX];   /* What each node was last heard to have written, ... */
    uint64_t reported_epoch[SIM_NODES_MAX]; /* ... as the writable server of this epoch. */
    uint64_t bypassed_lsn[SIM_NODES_MAX]; /* The same for commits that no standby was asked for. */
    uint64_t bypassed_epoch[SIM_NODES_MAX];
    bool saw_close[SIM_NODES_MAX]; /* The last sign of each node was that its daemon ended. */
    bool gets_wal;                 /* The newest facts show more WAL than those before. */
    uint64_t no_stream_us;         /* When the facts last showed no stream. */
};

/* A commit that waits for its standbys. */
#define SIM_WAITING_MAX 64
struct sim_waiting {
    struct sim_commit commit;
    uint32_t node;
    uint64_t start_id; /* Of the server: if that ends, the outcome is not known. */
};

/* What a leader knew of the last primary that served when it proposed a grant. */
struct sim_proposal {
    uint64_t term; /* 0: a free place. */
    uint64_t known_epoch;
    uint64_t known_lsn;
    uint64_t bypassed_epoch;
    uint64_t bypassed_lsn;
    uint64_t maximum_lag_bytes;
    bool requested;
};

/* What is known of an epoch on any node. */
struct sim_epoch {
    uint32_t armed;         /* Nodes that began to be writable under it. */
    enum command_kind kind; /* Of its grant; NONE: not decided yet. */
    uint64_t node;
    bool fenced;
    bool proven; /* Older leases may still run. */
    bool standby;
    bool served;
    uint64_t served_us;   /* When the first node applied SERVING. */
    uint64_t flushed_lsn; /* Of its WAL, as the log says. A restarted node knows it too. */
    uint32_t timeline;    /* That it began by a promotion; 0: none. */
    bool torn;            /* Its tables have changes of WAL that is lost. */
    uint32_t proposal_count;
    struct sim_proposal proposals[4];
    struct sim_proposal proposal; /* The one that was decided. */
};

struct world {
    uint64_t seed;
    struct swarm swarm;
    struct prng prng;
    uint64_t now_us;
    uint64_t steps;
    bool calm;            /* No faults any more. */
    bool has_returned;    /* Some node has returned to a snapshot. */
    bool has_lost_copies; /* A node has then taken over, and no other copy was within reach. */
    bool stops_in_order;  /* Nothing else happens, so no lease may end. */

    uint32_t node_count;
    struct sim_node nodes[SIM_NODES_MAX];

    uint32_t blocked;                                   /* A bit for each link, see net.c. */
    uint64_t blocked_us[SIM_NODES_MAX][SIM_NODES_MAX];  /* Heals at. */
    uint64_t link_bad_us[SIM_NODES_MAX][SIM_NODES_MAX]; /* Was last not perfect at. */
    uint64_t stalled_us[SIM_NODES_MAX][SIM_NODES_MAX];  /* Nothing arrives before. */
    uint64_t storm_us;
    struct sim_node *restoring; /* From a copy of the whole machine; NULL: none. */
    uint32_t test_copies;       /* So many have written to the archive. */
    bool swap_wanted;           /* Of the next grantee's data directory. */
    uint32_t packet_count;
    uint32_t packet_space;
    struct sim_packet *packets; /* A heap. */
    uint64_t packet_number;

    uint64_t next_fault_us;
    uint64_t next_client_us;
    uint64_t next_copy_us;
    uint64_t removal_us; /* Until when somebody may ask to remove a member. */
    struct {
        uint32_t from, to;
        uint64_t next_us, until_us;
    } flap;
    struct {
        enum sim_step step;     /* The next daemon that reaches it dies. */
        struct sim_node *node;  /* It has just reached that step; NULL: none. */
        enum sim_change change; /* The newest one that was proposed. */
        uint64_t index;         /* The newest entry that a grantee has applied. */
    } aim;

    struct pg_model remote; /* The primary that a standby cluster follows. Without data: none. */
    uint64_t remote_us;     /* Nobody reaches it before. */

    /* History. */
    uint64_t next_record_id;
    uint64_t commit_count; /* Acknowledged and not known to be lost. */
    uint64_t commit_space;
    struct sim_commit *commits;
    struct sim_node *torn; /* A primary that has lost WAL, and that an operator will name. */
    uint64_t rot_us; /* When SIM_FAULT_PG_WAL_ROTS strikes, which it does once; 0: not planned. */
    struct sim_node *doomed;   /* It loses power when its synchronous_standby_names are set back. */
    uint64_t sync_ended_index; /* The newest entry that ended synchronous replication. */
    uint64_t async_index;      /* The newest change of the rules that left an asynchronous one. */
    uint32_t waiting_count;
    struct sim_waiting waiting[SIM_WAITING_MAX];
    uint64_t acknowledged;
    uint64_t lost;
    uint64_t config_number;
    uint64_t next_ask_id;
    uint64_t reply_id; /* The newest request that was replied to, by anybody. */
    uint32_t reply_code;

    uint64_t cluster_id; /* Of the node that went on alone; 0: nobody has. What the other nodes had
                          * decided does not count then. */
    uint64_t committed_count;
    struct {
        uint64_t term;
        uint64_t decided_term; /* The term of the node that applied it first. */
        uint64_t hash;
        uint64_t snapshot_hash;
    } committed[SIM_LOG_MAX];
    uint64_t leaders[SIM_LOG_MAX]; /* Incarnation, by term. */
    struct sim_epoch epochs[SIM_EPOCHS_MAX];
    uint64_t armed_place; /* Of the newest epoch under which a node was writable. */

    /* Buffers. */
    char first_config[SIM_CONFIG_BYTES];
    struct command command;
    char *config_text; /* Of that command. */
};

/* --- world.c --- */

struct world *world_create(uint64_t seed);
void world_run_faults(struct world *world);
void world_run_to(struct world *world, uint64_t end_us);
void world_run_one(struct world *world, uint64_t end_us); /* The next event, or none till then. */

uint64_t clock_ms(const struct sim_node *node);
/* True time at which the node's clock will show `ms`. */
uint64_t clock_when_us(const struct sim_node *node, uint64_t ms);
void clock_set_drift(struct sim_node *node, int32_t ppm);
void clock_stop(struct sim_node *node);

/* Where an epoch stands in the tables. Later epochs stand behind it. */
static inline uint64_t sim_place(uint64_t epoch)
{
    return cluster_era(epoch) * SIM_ERA + epoch % CLUSTER_ERA_EPOCHS;
}

/* True if nothing of the node runs now. */
static inline bool sim_is_frozen(const struct sim_node *node)
{
    return !node->powered || node->suspended_us != 0;
}

/* True if its clocks stand still, or did so a moment ago. Then its lease may be over although its
 * clock says that it runs. */
bool sim_is_misled(const struct sim_node *node);

/* True if its daemon takes events. */
static inline bool sim_is_awake(const struct sim_node *node)
{
    return node->up && !sim_is_frozen(node) && node->paused_us == 0;
}

struct sim_node *sim_find(struct world *world, uint64_t id);

/* Fills `text` with a configuration. What no operator changes is taken from the swarm. */
void world_config(const struct world *world, const struct ha_dynamic *dynamic, char *text);
/* Somebody makes a copy of this cluster the primary. If that was done before and the cluster
 * follows it, that one fails over, and may lose its last records. */
void world_found_remote(struct world *world, bool follows);

/* --- node.c --- */

void node_init(struct sim_node *node);
void node_init_remote(struct world *world);
void node_start(struct sim_node *node);
/* Ends the daemon. What it did not have on disk is lost. */
void node_stop(struct sim_node *node, uint64_t restart_after_us);
void node_power_off(struct sim_node *node, uint64_t off_us);
struct engine_time node_time(const struct sim_node *node);
void node_finish_write(struct sim_node *node); /* The oldest one. */
void node_tick(struct sim_node *node);
uint64_t node_wake_us(const struct sim_node *node);
/* The highest epoch in Raft's log, even if the entry is not applied or not on disk. */
uint64_t node_log_epoch(struct sim_node *node);

/* --- net.c --- */

void net_send(
    struct sim_node *from, uint32_t to, enum frame_channel channel, const uint8_t *bytes,
    size_t size);
void net_deliver(struct world *world);
bool net_is_blocked(const struct world *world, uint32_t from, uint32_t to);
bool net_reaches(const struct world *world, uint32_t from, uint32_t to); /* And back. */
/* The link has been perfect in both directions since that time. */
bool net_is_quiet(const struct world *world, uint32_t a, uint32_t b, uint64_t since_us);
void net_block(struct world *world, uint32_t from, uint32_t to, uint64_t span_us);
void net_stall(struct world *world, uint32_t from, uint32_t to, uint64_t span_us);
void net_end_stalls(struct world *world);
void net_heal(struct world *world);
uint64_t net_heals_us(const struct world *world); /* When something does next. */
void net_clear(struct world *world);

/* --- faults.c --- */

void faults_inject(struct world *world);
void faults_tick(struct world *world);
uint64_t faults_wake_us(const struct world *world);
void faults_end(struct world *world);
void faults_ask(struct sim_node *node, struct command *command);
void faults_ask_local(struct sim_node *node, enum ha_local_kind kind);
const char *fault_name(enum sim_fault fault);

/* --- sync.c --- */

void sim_sync_aim(struct world *world);    /* Draws the step of `world->aim`. */
void sim_sync_strike(struct world *world); /* Call this between events, if the aim has a node. */
void sim_sync_see_proposed(struct sim_node *node, const struct command *command);
void sim_sync_see_applied(struct sim_node *node, uint64_t index, const struct command *command);
void sim_sync_see_names(struct sim_node *node, enum sim_step step);
/* True if the newest rule is what the settings and the tags ask for while all nodes stream. */
bool sim_sync_fits_settings(const struct sim_node *primary);
/* Call this when the node says that it suspects the primary of this epoch. */
void sim_sync_check_suspicion(struct sim_node *node, uint64_t epoch);

/* snapshot.c. `primary` may be NULL. Call the second one between events. */
void sim_snapshot_begin(struct sim_node *primary);
void sim_snapshot_watch(struct sim_node *node);
/* An operator runs `reinit` for each node that says that it keeps its files after a snapshot. */
void sim_snapshot_rebuild_kept(struct world *world);
void sim_snapshot_check_memory(struct sim_node *primary);

/* --- suspension.c --- */

void sim_suspension_draw(struct swarm *swarm, uint64_t seed);
void sim_outage(struct world *world, uint64_t span_us);
/* From now on the wall clock is this far ahead of the node's own clock. */
void sim_set_wall_clock(struct sim_node *node, uint64_t wall_ms);
void sim_suspension_see_frozen(struct sim_node *node, uint64_t epoch);
void sim_suspension_see_thawed(struct sim_node *node, uint64_t epoch);
void sim_suspension_see_order(struct sim_node *node, const struct pg_order *order);
void sim_suspension_see_status(struct sim_node *node, const struct ha_status *status);
void sim_suspension_see_proposed(struct sim_node *node, const struct command *command);
/* In a cluster that is well, all links fail for some seconds. The primary has to survive that. */
void sim_suspension_sit_out(struct sim_node *primary);
/* The same for about a second. Then not even the epoch may change. */
void sim_suspension_sit_out_short(struct sim_node *primary);

/* --- end.c --- */

void end_check(struct world *world);
/* An operator ends a pause, and a standby cluster if `keep_standby` is false. */
void end_pause(struct world *world, bool keep_standby);

/* --- orderly.c --- */

bool orderly_may_stop(const struct world *world);
void orderly_stop_some(struct world *world);
void orderly_see_fenced(const struct sim_node *node);
const struct sim_node *orderly_find_serving(const struct world *world);
bool orderly_is_network_good(const struct world *world);
/* Stops these nodes in a random order and waits for their end. `within_us`: all are told within
 * this time; 0: it may take many seconds. */
void orderly_stop_all_of(struct world *world, uint32_t nodes, uint64_t within_us);
/* Stops some nodes of a cluster that is well, and starts them again. */
void orderly_check(struct world *world);

/* --- alone.c --- */

/* If the node that is drawn cannot go on, nothing happens. */
void alone_check(struct world *world);
/* As an operator does it with `failover` or `recover`. False if the node refuses. */
bool alone_begin_era(struct sim_node *node, bool is_failover);
/* The same, but the checks go on with the old cluster, because this era will never serve. */
bool alone_begin_unseen(struct sim_node *node, bool is_failover);
/* The newest acknowledged commit that a running node has and this one lacks; NULL: none. */
const struct sim_commit *alone_find_lacking(const struct sim_node *node);
/* Only `reinit` may replace files with commits that an era has given up ... */
void alone_check_rebuild(struct sim_node *node, const struct pg_action *action);
/* ... so the operator runs it where `list` asks for it. */
void alone_rebuild_diverged(struct world *world);
/* A node that the new era has not kept returns, and its operator empties its store. */
void alone_bring_back(struct sim_node *node);

/* --- majority.c --- */

/* Stops, kills and starts the nodes of a cluster that is well. A majority must always have a way.
 */
void majority_check(struct world *world);

/* --- check_raft.c --- */

/* True for a member of the old cluster after another node went on alone. */
bool check_is_given_up(const struct sim_node *node);
void check_sent(struct sim_node *node, const struct raft_message *message);
void check_applied(struct sim_node *node, const struct raft_entry *entry);
void check_snapshot(struct sim_node *node, uint64_t index, const uint8_t *bytes, size_t size);
void check_raft(struct sim_node *node);

/* --- check_ha.c --- */

void check_world(struct world *world); /* After every event. */
void check_command(
    struct sim_node *node, uint64_t term, uint64_t index, const struct command *command);
void check_grant_proposed(struct sim_node *node, const struct command *command);
/* True if another node was writable under a newer epoch. */
bool check_has_successor(const struct sim_node *node, uint64_t epoch);
bool check_has_named_successor(const struct sim_node *node, uint64_t epoch);
/* Call this for each commit that a client was told of. */
void check_acknowledged(struct sim_node *node, uint64_t epoch);
void check_membership_change(struct sim_node *node, uint64_t promoted);
void check_ha_sent(struct sim_node *node, const struct ha_message *message);
void check_ha_received(struct sim_node *node, const struct ha_message *message);
void check_ha_log(struct sim_node *node); /* When it may have changed. */
void check_wait(struct sim_node *node, uint64_t epoch);
bool check_is_completed(const struct sim_node *node, const struct sim_round *round);
void check_lease(struct sim_node *node, uint64_t deadline_ms);
void check_start(struct sim_node *node, const struct pg_action *action);
void check_armed(struct sim_node *node, uint64_t epoch);
void check_wal_rotted(const struct sim_node *victim, uint64_t had_count);
void check_writable(struct sim_node *node, uint64_t epoch);
void check_fenced(struct sim_node *node, uint64_t epoch);
void check_upgrade_begins(struct sim_node *node);

/* --- coverage.c --- */

/* It has only numbers, because coverage_add() adds them one by one. */
struct coverage {
    uint64_t runs;
    uint64_t events;
    uint64_t virtual_us;
    uint64_t ha_notes[HA_NOTE_KINDS];
    uint64_t raft_notes[RAFT_NOTE_KINDS];
    uint64_t commands[COMMAND_KINDS];
    uint64_t actions[PG_ACTION_TAKE_BACK + 1][PG_RESULT_DIVERGED + 1];
    uint64_t verdicts[LEASE_REFUSE_WAIT + 1];
    uint64_t faults[SIM_FAULTS];
    uint64_t deaths[SIM_CHANGES][SIM_STEPS];
    uint64_t cases[SIM_CASES];
    uint64_t forecasts[FORECAST_NONE + 1]; /* That were held against what happened. */
    uint64_t thaws[2];                     /* In the same epoch, and in the next one. */
    uint64_t edges[SIM_MACHINES][SIM_STATES_MAX][SIM_STATES_MAX];
    uint64_t acknowledged;
    uint64_t lost;
    uint64_t runs_with_lost_copies;
};

extern struct coverage *coverage; /* Of this process. */

const char *coverage_step_name(enum sim_step step);
void coverage_add(struct coverage *to, const struct coverage *from);
void coverage_observe(struct sim_node *node); /* After every event. */
void coverage_report(void); /* Prints how much was reached, and what was never reached. */

/* --- trace.c --- */

enum trace_mode {
    TRACE_OFF,
    TRACE_RING, /* The last lines are kept, and printed when a check fails. */
    TRACE_ALL,
};

void trace_open(enum trace_mode mode);
bool trace_wanted(void);
PRINTF(3, 4)
void trace(const struct world *world, const struct sim_node *node, const char *format, ...);
void trace_dump(void);
NORETURN PRINTF(3, 4) void sim_fail(
    const struct world *world, const struct sim_node *node, const char *format, ...);

#define CHECK(node, condition, ...)                       \
    do {                                                  \
        if (!(condition)) {                               \
            sim_fail((node)->world, (node), __VA_ARGS__); \
        }                                                 \
    } while (0)

#endif
