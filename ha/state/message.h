/*
 * ha/state/message.h - what the nodes tell each other outside the log.
 *
 * These messages are never written to disk. A status contains everything that a node has to say. So
 * the newest one is enough, and a lost one does no harm.
 */
#ifndef PGBATON_HA_MESSAGE_H
#define PGBATON_HA_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "findings/finding.h"
#include "ha/state/cluster.h"
#include "ha/state/suspension.h"
#include "pgctl/pgctl.h"

#define HA_TAGS_SIZE 4096
#define HA_WHY_SIZE  640 /* A sentence about all members. */

enum ha_message_kind {
    HA_MESSAGE_NONE,    /* None, or one that only a newer version knows. */
    HA_MESSAGE_RENEW,   /* From the grantee to every member: one round of the lease. */
    HA_MESSAGE_ANSWER,  /* From a member to the grantee. */
    HA_MESSAGE_STATUS,  /* From every node to every node, each second and after a change. */
    HA_MESSAGE_FORWARD, /* To the leader: a command that somebody asked for. */
    HA_MESSAGE_REFUSED, /* From the leader, back: why it will not propose the command. */
    HA_MESSAGE_RELEASE, /* From the primary: the daemon of `round.start_id` may end. */
    HA_MESSAGE_KINDS,
};

/* All fields together name a round. So an old answer is never mistaken for a new one. */
struct ha_round {
    uint64_t epoch;
    uint64_t grant_term;
    uint64_t grant_index;
    uint64_t start_id; /* A random number, new at every start of the grantee's daemon. */
    uint64_t number;   /* From 1. */
};

enum ha_member_role {
    HA_ROLE_UNINITIALIZED,
    HA_ROLE_REPLICA,
    HA_ROLE_PROMOTED, /* The promotion has begun and is not done. */
    HA_ROLE_PRIMARY,
    HA_ROLE_DEMOTED,
    HA_ROLE_WITNESS,
    HA_ROLE_STANDBY_LEADER, /* It follows the primary of another cluster. */
    HA_ROLE_UNKNOWN = 255,  /* One that only a newer version knows; never sent. */
};

/* The state of a member as the outside sees it. Programs read these numbers from the metrics. */
enum ha_member_state {
    HA_STATE_INITDB = 0,
    HA_STATE_INITDB_FAILED = 1,
    HA_STATE_CUSTOM_BOOTSTRAP = 2,
    HA_STATE_CUSTOM_BOOTSTRAP_FAILED = 3,
    HA_STATE_CREATING_REPLICA = 4,
    HA_STATE_RUNNING = 5,
    HA_STATE_STARTING = 6,
    HA_STATE_CUSTOM_BOOTSTRAP_STARTING = 7,
    HA_STATE_START_FAILED = 8,
    HA_STATE_RESTARTING = 9,
    HA_STATE_RESTART_FAILED = 10,
    HA_STATE_STOPPING = 11,
    HA_STATE_STOPPED = 12,
    HA_STATE_STOP_FAILED = 13,
    HA_STATE_CRASHED = 14,
    HA_STATE_SUSPENDED = 15, /* A primary without a majority, which is frozen. */
    HA_STATE_UNKNOWN = 255,  /* One that only a newer version knows; never sent. */
};

/* Why a primary that has ended starts again on its node, although another node has all its WAL. The
 * numbers are on the wire, so add new reasons only at the end. */
#define HA_STAY_MAP(X)                                  \
    X(NO_REASON, "")                                    \
    X(BY_HAND, "it was stopped manually")               \
    X(SETTING, "keep_primary_after_crash is set")       \
    X(SLOT, "a failover would lose a replication slot") \
    X(ARCHIVE, "it has WAL that is not archived yet")   \
    X(UNKNOWN, "of a reason that only a newer pgbaton version knows")

enum ha_stay {
#define X(code, text) HA_STAY_##code,
    HA_STAY_MAP(X)
#undef X
};

/* "The PostgreSQL that I ran writable in `epoch` is gone: no process of it is left." */
struct ha_stopped {
    uint64_t epoch;         /* 0: nothing to report. */
    bool planned;           /* It stopped for a switchover or restart. Otherwise it died. */
    bool restart;           /* This node itself wants to be the next primary. */
    enum ha_stay stay;      /* It is known in full when the end is final. */
    struct pg_position end; /* The end of its WAL; lsn 0: not known yet. */
    bool end_final;         /* The end was read from the files, and nothing comes after it. */
    bool fenced;            /* Its guard has ended it, because its lease was over. */
    uint64_t redo_bytes;    /* How much a start on this node would have to replay. */
};

#define HA_ROLE_SIZE 16

/* When, under which conditions and how the PostgreSQL of this node is restarted. */
struct ha_restart {
    uint64_t at_wall_ms;     /* 0: now. In a schedule 0 means that there is none. */
    bool pending_only;       /* Only if settings wait for a restart. */
    char role[HA_ROLE_SIZE]; /* Only if it is a "primary" or a "replica"; "": either. */
    uint32_t below_version;  /* Only if the server is older than this, such as 150004; 0: any. */
    uint64_t timeout_ms;     /* How long the start may take; 0: as configured. */
};

/* See ha/member/update.c. The numbers are on the wire. */
enum ha_update_turn {
    HA_UPDATE_NONE,
    HA_UPDATE_WAITS,
    HA_UPDATE_RESTARTS,
};

/* Whether a node has findings with the trait WRONG_ROWS. The numbers are on the wire. */
enum ha_wrong_rows {
    HA_ROWS_SOUND,
    HA_ROWS_ACCEPTED, /* accept_findings names each of them. */
    HA_ROWS_SUSPECT,
};

/* What clients meet at a node; see ha/findings/peers.c. */
struct ha_clients {
    /* Decisions read these three, and never the findings, which may be left out or unknown. */
    bool are_shut_out;   /* It has a finding with SHUTS_OUT. */
    bool ranks_last;     /* It has one with RANKS_LAST. */
    uint32_t wrong_rows; /* enum ha_wrong_rows */
    bool knows_vip;      /* These three are as in struct pg_clients. */
    char vip[PG_VIP_SIZE];
    char vip_here[PG_VIP_SIZE];
    uint32_t access_sum; /* Of the lines of pg_hba.conf for clients; 0: not known. */
    uint32_t access_count;
    uint32_t libraries_sum; /* As in struct pg_clients. */
    uint32_t crashes;       /* Of backends, in the last five minutes. */
    bool lacks_writes;      /* As in struct pg_clients. */
    bool sorts_differently; /* As in struct pg_clients. */
    char libc[34];       /* "glibc 2.36"; "": an older version, which tells neither of these two. */
    char tls_names[256]; /* With ", " between them; "*": it issues no certificate, or has too many.
                          */
    uint32_t access_source; /* These three are as in struct pg_clients. */
    char altered[PG_ALTERED_SIZE];
    char own_parameters[PG_OWN_PARAMETERS_SIZE];
    bool records_parameters;    /* As a primary it keeps the record of ALTER SYSTEM's values. */
    uint32_t installed_version; /* As in struct pg_facts. */
    uint32_t update_turn;       /* enum ha_update_turn */
    /* A bit for each place in the member table. */
    uint32_t ports_open;   /* I get a connection to the port of its PostgreSQL. */
    uint32_t ports_closed; /* I get none, although it says that its PostgreSQL runs. */
    uint32_t apis_closed;  /* I get none to its REST API any more. */

    struct pg_long_work long_work; /* As in struct pg_clients. */
};

/* When `backup test` has last ended on a node in each of its three ways; 0: never. */
struct ha_restore_test {
    uint64_t passed_wall_ms;
    uint64_t took_ms; /* The restore of that test. */
    uint64_t failed_wall_ms;
    uint64_t refused_wall_ms;
};

struct ha_status {
    uint64_t start_id;
    uint64_t start_wall_ms;       /* It only shows which of two starts is the older one. */
    uint64_t number;              /* It grows with every status of this start. */
    struct cluster_member member; /* Name and addresses of this node, for the member table. */

    /* Log. */
    uint64_t log_epoch; /* The highest epoch in my log on disk. This is my pledge as a voter. */
    uint64_t applied_index;
    bool position_checked;
    bool awaits_release;       /* My daemon stops as soon as the primary lets it. */
    bool lingers;              /* It would rather wait than have votes taken for it. */
    bool era_unserved;         /* My era waits for members, and has never served. */
    uint64_t log_index;        /* Of the last entry of my log. */
    uint64_t heard_primary_ms; /* A countdown from when I last heard a leader or primary. */
    uint64_t era_age_ms;       /* I have begun an era this long ago, and wait for members; 0: no. */
    uint64_t awaited_voter;    /* It alone has a vote in my log, and I do not hear it; 0: none. */

    /* Lease, as seen from here. */
    uint64_t suspects_epoch; /* I saw no completed round of this epoch for ttl / 2; 0: all well. */
    uint64_t wait_left_ms;   /* The time until my own wait (iii) is over; 0: it is over. */

    /* PostgreSQL. */
    enum pg_data data;
    enum pg_run run;
    uint64_t system_identifier;
    bool writable;
    uint64_t writable_epoch;     /* The epoch of its writable start or promotion; 0: none. */
    uint64_t bypassed_lsn;       /* As in struct pg_facts. It belongs to this epoch. */
    uint64_t old_copy_wall_ms;   /* As in struct pg_facts. */
    struct pg_wal_loss wal_loss; /* As in struct pg_record. */
    bool is_wal_unchecked;       /* See wal_loss_is_unchecked(). */
    bool in_recovery;
    bool left_alone; /* The cluster is paused, and nobody here stops or starts PostgreSQL. */
    struct pg_position position;
    uint64_t received_lsn;
    uint64_t replayed_lsn;
    int64_t replayed_wall_ms;
    bool receiver_running;
    bool streaming;
    bool replay_paused;
    bool replay_stands;       /* For some seconds, although WAL waits. */
    bool replay_hangs;        /* See replay_hangs(). */
    bool replay_held;         /* See replay_is_held(). */
    uint64_t replay_rate;     /* Bytes in a second; 0: not known. */
    uint64_t replay_stood_ms; /* For how long it stands, if it is not held. */
    bool restores_wal;        /* A restore_command is in effect. */
    bool commits_alone;       /* As in struct pg_facts. */
    bool was_primary;         /* Before the first epoch: my data directory was last a primary's. */
    bool restored;            /* See pg_record. */
    bool may_have_more;       /* I am being copied, or replay has not found the end of my WAL. */
    bool wants_clone;         /* The primary has removed WAL that I need, and I wait for my turn. */
    bool lacks_space;         /* My disk is too full to follow the primary, ... */
    bool is_full_but_whole;   /* ... and nothing else is wrong with my data. */
    struct pg_clone_size clone_size; /* As in struct pg_space. */
    uint64_t marker_epoch;           /* The newest epoch whose first commit is in my WAL. */
    uint64_t follows_epoch;
    char progress[PG_TEXT_SIZE];
    uint64_t progressed_ago_ms;

    /* The standby's half of the pledge: I receive nothing from an older primary any more. */
    uint64_t pledged_epoch;
    struct pg_position pledged_position;
    bool lost_wal;  /* That, or the end in `stopped`, is less than I had before. */
    bool was_reset; /* By pg_resetwal. Then `lost_wal` is true as well. */
    bool torn;      /* I wrote the lost WAL myself, so my tables may have its changes. */

    /* The grantee's reports. */
    uint64_t ready_epoch;        /* PostgreSQL is writable under this epoch ... */
    struct pg_position ready_at; /* ... and its first commit is here. */
    uint64_t refused_epoch;      /* I cannot take this grant: too little WAL, or other data. */
    struct ha_stopped stopped;
    struct ha_suspension_report suspension;
    uint64_t guarded_epoch; /* In this epoch my guard has a deadline again ... */
    uint64_t guarded_pause; /* ... after this PAUSE, for good. */
    bool wants_new_pause;   /* It has it for a change that did not happen. */
    bool guard_refuses_pause;
    uint64_t unfit_epoch; /* My PostgreSQL of this epoch could not serve: others go before me. */
    char why_unfit[PG_TEXT_SIZE]; /* What is or was wrong with it; "" if it is fit to serve. */
    uint64_t lacked_tablespaces;  /* As in struct pg_facts. */
    uint64_t disk_sync_ms;        /* See slow_disks_own_ms(). */

    /* For the choice of a primary, and for people. */
    bool novote; /* I stay a learner. */
    bool nofailover;
    int32_t failover_priority;
    bool noloadbalance; /* See status_takes_no_reads(). */
    bool nosync;
    int32_t sync_priority;
    bool nostream;  /* It follows the archive, and needs no slot. */
    bool may_fetch; /* I fetch what I lack of the WAL of the primary if its PostgreSQL dies. */
    bool clonefrom;
    char replicatefrom[PG_NAME_SIZE]; /* The tag; "": none. */
    uint64_t upstream;                /* The node that it follows in `follows_epoch`; 0: none. */
    bool can_bootstrap;
    bool has_first_config; /* The settings have bootstrap.dcs. */
    bool has_kept_config; /* I started without a Raft store, and my data have a configuration ... */
    bool is_kept_config_damaged; /* ... or had one. */
    bool shut_out;               /* PostgreSQL takes connections, and its daemon cannot log in. */
    bool is_crashing;            /* As in struct pg_facts. */
    bool watchdog_failed;
    uint32_t guard_rings;
    uint32_t server_version;
    enum ha_member_state state;
    enum ha_member_role role;
    bool pending_restart;
    bool reloading;  /* New settings are on their way to PostgreSQL. */
    bool leaving;    /* The daemon is being stopped. */
    bool stopping;   /* I am the primary, and a planned stop is prepared or in progress. */
    bool has_pooler; /* There is a PgBouncer beside me. */
    char preparing[PG_TEXT_SIZE]; /* As in struct pg_facts. */
    uint64_t successor;           /* I have prepared this node for my stop; 0: none. */
    uint64_t patient_request;     /* My caller waits for the whole preparation of this one. */
    struct ha_restart restart;    /* The restart that is scheduled on this node. */
    /* I am the primary and about to stop: hold the clients of PgBouncer back. It has a new value
     * each time; 0: nothing is asked for. */
    uint64_t hold;
    uint64_t held;         /* For this `hold` the PgBouncer beside me has done what it can. */
    uint64_t failed_epoch; /* I tried this grant and failed. */
    uint64_t rest_ms;      /* A grant failed or was refused. Do not grant me again for this time. */
    char why_failed[PG_TEXT_SIZE];
    char no_grant_reason[HA_WHY_SIZE]; /* Of the leader: why no node is primary, and what helps. */
    char pending_restart_reason[PG_PENDING_SIZE];
    char permanent_slots[PG_PERMANENT_SIZE]; /* Of the primary, as in struct pg_facts. */
    uint32_t permanent_slot_count;           /* The same. */
    struct pg_unmade_slots unmade_slots;     /* The same. */
    struct pg_position unarchived;           /* The same. */
    char archive_gap[PG_WAL_NAME_SIZE];      /* The same. */
    struct pg_backups backups;               /* Of each node, as in struct pg_facts. */
    struct ha_restore_test restore_test;     /* Of each node. */
    bool slots_wait;                         /* It wants to restart for copies of logical slots. */
    bool slots_unready;                      /* A failover to it would lose a logical slot. */
    bool stream_refused; /* It streams, but could not log in for a new stream. */
    bool stores_lost; /* Too many voters have come to it with a Raft store that is empty or old. */
    char lone_slot[PG_NAME_SIZE];      /* As in struct pg_facts. */
    bool has_failover_slots;           /* The same. */
    uint64_t failover_slots;           /* The same. */
    struct pg_slot_names risked_slots; /* The same. */
    bool slots_late;                   /* The same. */
    bool slots_consumed;               /* The same. */
    bool slots_spare_feedback;         /* None of `failover_slots` needs hot_standby_feedback. */
    /* Of the primary: what each member, by its place in the member table, had on disk when
     * `position` was read; 0: not known. */
    uint64_t confirmed[CLUSTER_MEMBERS_MAX];
    struct ha_clients clients;
    struct findings findings; /* What only it can know, without the details. */
    char tags[HA_TAGS_SIZE];  /* The text of a JSON object. */
    char version[16];         /* Of the daemon. */
};

struct ha_message {
    enum ha_message_kind kind;
    uint64_t from;
    uint64_t to;
    struct ha_round round;     /* RENEW, ANSWER */
    uint64_t completed_number; /* RENEW: the newest completed round of this start; 0: none. */
    uint64_t ttl_ms;           /* RENEW */
    bool served;               /* ANSWER: SERVING of this epoch is in my log and on disk. */
    struct ha_status status;   /* STATUS */
    uint64_t forward_id;       /* FORWARD, REFUSED */
    struct command command;    /* FORWARD: REQUEST_SET, REQUEST_CLEAR, CONFIG_SET, MEMBER_REMOVE. */
    struct cluster_outcome refusal; /* REFUSED */
};

#endif
