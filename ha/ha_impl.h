/*
 * ha/ha_impl.h - struct ha and what the files of ha/ share. Only ha/ and its tests use it.
 */
#ifndef PGBATON_HA_HA_IMPL_H
#define PGBATON_HA_HA_IMPL_H

#include "base/text.h"
#include "ha/era.h"
#include "ha/findings/cause.h"
#include "ha/ha.h"
#include "ha/leave.h"
#include "ha/member/space.h"
#include "ha/member/suspension.h"
#include "ha/outage.h"
#include "ha/report/view.h"
#include "ha/rules/choose.h"
#include "ha/rules/flaws.h"
#include "ha/rules/lease.h"
#include "ha/rules/replay.h"
#include "ha/rules/silence.h"
#include "ha/rules/turn.h"

#define HA_TAIL_MAX 1024 /* As many entries as Raft's log may hold. */
#define HA_ASKS_MAX 4

/* How long one checkpoint or a script of the user may take while the primary serves. A long time
 * does no harm, but they may hang, and somebody waits for the stop. This is the default of
 * checkpoint_timeout: what gathers in that time can also be written in that time. */
#define HA_PREPARE_STOP_MS 300000

/* The reason for which a standby with blocked replay is started again. */
#define HA_WHY_BLOCKED \
    "it needs a restart, because max_connections or a similar setting is higher on the primary"

/* The same proposal is made again if it is not decided in this time, or if Raft did not accept
 * it. */
#define HA_PROPOSE_AGAIN_MS 1000
#define HA_REFUSED_AGAIN_MS 20

/* After this silence a node is absent. */
#define HA_ABSENT_MS 10000

/* The parts of a log entry that matter here, until it is applied. */
struct ha_tail_entry {
    uint64_t index;
    uint64_t term;
    enum command_kind kind;
    uint64_t ask_id; /* Of the request from outside that it stands for; 0: none. */
    uint64_t epoch;
    uint64_t ttl_ms;
    uint64_t server; /* MEMBER_SET: a member that is not a witness; 0: none. */
    bool is_at_once; /* A grant that is fenced or proven: no voter waits. */
    bool binding;
};

struct ha_peer {
    uint64_t id;
    uint64_t heard_ms; /* 0: never. */
    uint64_t down_ms;  /* When its last connection was closed; 0: never. */
    struct ha_status status;
    /* The newest epoch in which it was writable, and the highest LSN that it reported then. We keep
     * them here, because its next daemon does not know them. */
    uint64_t told_epoch;
    uint64_t told_lsn;
    uint64_t writable_start_id; /* Of the daemon that last said that its server is writable. */
    uint64_t streamed_ms;       /* When it was last known to stream from the newest primary, ... */
    uint64_t streamed_lsn;      /* ... what it had then, ... */
    uint64_t gained_ms;         /* ... and when it last got more, or lacked nothing. */
    uint64_t trailing_ms; /* Since when it lags too much behind the best standby; 0: it does not. */
    uint64_t flushed_lsn; /* The highest LSN that is safe from a power cut, as it ran then. */
    uint64_t flushed_start_id; /* Of the daemon that has reported that LSN. */
    /* The newest bypassed_lsn that it has reported, and its epoch; 0: none. */
    uint64_t bypassed_epoch;
    uint64_t bypassed_lsn;
};

/* A request from outside whose caller waits. */
struct ha_ask {
    uint64_t id; /* 0: free place. */
    uint64_t since_ms;
    uint64_t next_send_ms;
    bool was_sent; /* A leader may have it. */
    bool is_called_off;
    struct command command;
    char config[CLUSTER_CONFIG_SIZE];
};

/* Whether this replica gets WAL; see supply.c. */
struct ha_supply {
    uint64_t lsn;          /* Where its WAL ended at the last look. */
    uint64_t hungry_ms;    /* Since when it lacks WAL and gets none; 0: it gets all. */
    uint64_t contact_ms;   /* When it last had WAL, its primary or a majority; 0: never. */
    uint64_t fed_start_id; /* The newest server that has got WAL, or has lacked none in a stream. */
    struct turn turn;      /* Of such clones. */
    uint64_t clone_epoch;  /* In this epoch it is being cloned for this reason; 0: it is not. */
    bool is_copied;        /* The copy is there. It still has to start. */
    bool is_for_space;     /* This clone began because of space.c. */
    uint32_t copy_count;   /* Clones for whatever reason since it last streamed, ... */
    uint64_t copied_ms;    /* ... when the last one ended, and whose primary was copied. */
    uint64_t copied_epoch;
};

/* A replica that follows another one; see cascade.c. */
struct ha_cascade {
    uint64_t lost_ms;    /* Since when the other one is no good source; 0: it is one. */
    uint64_t starved_ms; /* Since when no WAL comes from there; 0: it comes. */
    uint64_t left_ms;    /* When this one last went back to the primary for that; 0: never. */
};

/* Clients that wait during a planned change; see hold.c. */
struct ha_hold {
    /* As the primary: since when it asks all nodes to hold their clients back; 0: it does not. This
     * time is also the name of what it asks for. */
    uint64_t asked_ms;
    uint64_t asked_epoch;
    /* As each node. */
    uint64_t id;       /* The newest one that it knows. */
    uint64_t since_ms; /* Since when clients are to wait; 0: they are not. */
    bool is_done;      /* They do, or PgBouncer does not answer. */
    bool had_primary;  /* One has served since the last loss. */
    uint64_t lost_ms;  /* Since when clients wait because it is lost; 0: they do not. */
};

/* New logins that wait while this node hands over or restarts; see logins.c. */
struct ha_logins {
    uint64_t epoch;              /* In which they began to wait. */
    uint64_t since_ms[HA_PORTS]; /* 0: they do not wait at this port. */
    bool is_quiet[HA_PORTS];     /* The daemon has said that they do. */
    uint64_t lost_ms;            /* When this primary ceased to serve; 0: it has not. */
    bool are_many;               /* The daemon has said that a crowd waits. */
    bool has_served;             /* It served in the last step. */
    bool have_left;              /* The last ones that waited belong to another node. */
};

/* A standby that ends again and again; see damage.c. */
struct ha_damage {
    uint32_t deaths;            /* How often it has ended since it was last steady. */
    bool failed_to_start;       /* The last time, it ended before it took connections. */
    uint64_t up_start_id;       /* The last server that has taken connections; 0: none. */
    uint64_t steady_ms;         /* Since when it streams and keeps up; 0: it does not. */
    uint64_t replaced_start_id; /* The last server before the files were replaced; 0: none. */
    uint64_t unobserved_epoch;  /* In which its observation was ended for a failover; 0: none. */
};

/* Work that waits; see stall.c. */
struct ha_stall {
    uint64_t done;     /* How far it has come. */
    uint64_t since_ms; /* Since when it has not come further; 0: none waits. */
};

/* How this node sees its log; see ha.c. */
struct ha_log {
    uint64_t applied_index;
    uint64_t serving_index; /* The entry with SERVING of cluster.last; 0: it was in a snapshot. */
    uint64_t durable_index;
    uint64_t appended_index; /* Of the last entry that entered the log since this daemon started. */
    uint32_t tail_count;
    struct ha_tail_entry tail[HA_TAIL_MAX];
    uint64_t phase_index;    /* The entry that made the present epoch and phase. */
    uint64_t phase_since_ms; /* When the newest grant, revoke or SERVING was applied here. */
    uint64_t granted_ms;     /* When the newest GRANT or HANDOVER was applied here. */
    uint64_t raft_entry_ms;  /* The same for a new membership, or the first entry of a leader. */
    uint64_t config_ms;      /* The same for a change of the configuration; 0: there was none. */
};

/* What the rounds have told; see rounds.c and suspicion.c. */
struct ha_rounds {
    bool lease_was_running;
    uint64_t seen_start_id; /* The newest completed round of the primary that this node knows. */
    uint64_t seen_number;
    uint64_t seen_ms;
    uint64_t heard_ms;       /* When the last grantee was heard last, with whatever round. */
    uint64_t writing_ms;     /* When a grantee last said that its grant waits for its disk. */
    uint64_t looked_seen_ms; /* Since this completed round, PostgreSQL was looked at ... */
    uint32_t idle_looks;     /* ... this often after it had got anything. */
    bool upstream_ended;     /* Its WAL receiver has lost the connection since that round. */
    uint64_t served_epoch;   /* Another node has SERVING of this epoch in its log ... */
    uint64_t served_ms;      /* ... and said so at this time. */
};

/* The wall clock, which shows that the machine was paused; see standstill.c. */
struct ha_vm_pause {
    bool clocks_compared;
    int64_t wall_ahead_ms; /* Of the boot clock, when they were compared last. */
    uint64_t doubt_ms;     /* The wall clock jumped then; 0: never. See standstill.c. */
};

/* The running action, and those that have failed; see postgres.c. */
struct ha_actions {
    uint64_t since_ms;
    uint64_t last_id;
    uint64_t retry_ms; /* The last action failed, so no new one begins before this time. */
    uint32_t failures; /* How often `failed_kind` has failed in a row. */
    enum pg_action_kind failed_kind;
};

/* What actions have brought; see postgres.c. */
struct ha_done {
    uint64_t fetched_epoch;  /* It has fetched the tail of the WAL of this epoch, or tried to. */
    uint64_t compared_epoch; /* In this epoch its WAL was compared with that of another node. */
    uint64_t made_system_id; /* Of our initdb, until it has become writable; 0: there is none. */
    uint64_t followed_epoch; /* This daemon has set the upstream for this epoch ... */
    struct pg_upstream followed;      /* ... and this is it. */
    uint64_t followed_ms;             /* When the upstream was set last. */
    uint64_t rewound_epoch;           /* pg_rewind was successful in this epoch. */
    uint64_t strayed_epoch;           /* The server that it was to follow has other WAL ... */
    uint64_t strayed_lsn;             /* ... from here on. */
    uint64_t no_rewind_epoch;         /* In this epoch pg_rewind was refused ... */
    uint32_t no_rewind_count;         /* ... this often ... */
    uint64_t no_rewind_ms;            /* ... the last time at this time ... */
    char why_no_rewind[PG_TEXT_SIZE]; /* ... and this is the newest reason. */
    uint64_t cut_epoch;               /* The upstream was removed for this epoch. */
    uint64_t bootstrapped_epoch;      /* BOOTSTRAP_SQL was done in this epoch. */
    uint64_t initdb_again_ms; /* This node's initdb failed, and is not tried before this time. */
    bool was_stopped;         /* An action of ours has ended the server or made its files anew. */
    uint64_t prepared_epoch;  /* PREPARE_STOP was done in this epoch ... */
    uint64_t prepared_ms;     /* ... at this time. */
};

/* What a standby knows of its WAL; see standby.c. */
struct ha_standby {
    /* Where the WAL of a standby ended when it was started; lsn 0: it has got more since. */
    struct pg_position started_end;
    bool started_end_is_exact;  /* Otherwise the control file told it, and there may be more. */
    uint64_t replayed_start_id; /* This start of a standby has replayed its WAL ... */
    uint64_t replayed_end_lsn;  /* ... which ended here. */
    uint64_t forked_dir_id;     /* This data directory has WAL that the primary has dropped. */
    uint64_t backup_epoch;      /* The marker of a base backup that somebody has put here. */
    uint64_t disowned_ms;       /* Since when the leader tells of no grant for its timeline. */
    uint64_t ahead_ms;          /* Since when its timeline is later than that of the primary. */
    uint64_t sought_epoch;      /* It was restarted in this epoch, to forget a timeline. */
    uint64_t diverged_epoch;    /* It may not follow in this epoch, and waits for a person. */
};

/* How the primary checks the starts of its server; see wal_loss.c. */
struct ha_wal_check {
    uint64_t epoch;           /* 0: this node is not the primary. */
    uint64_t start_wall_ms;   /* This start was checked last. */
    struct pg_position had;   /* Its WAL has come this far in this epoch. */
    uint64_t heard_lsn;       /* The same, as the replicas told it while it was stopped, ... */
    uint64_t heard_wall_ms;   /* ... for the first time then. */
    uint64_t down_ms;         /* It was last seen down in a pause then, and is unchecked; or 0. */
    struct pg_wal_loss found; /* The record does not name this loss yet. */
};

/* How the grants to this node have gone; see grantee.c and postgres.c. */
struct ha_grant {
    uint64_t sync_awaited_epoch; /* The promotion waits for the rule of this grant ... */
    uint64_t sync_awaited_ms;    /* ... since then. */
    uint64_t race_epoch;         /* It recovers in place only because that seemed quicker. */
    uint64_t ready_epoch;
    struct pg_position ready_at;
    uint64_t refused_epoch;
    uint64_t failed_epoch;
    uint64_t failed_ms;       /* When this node refused the newest grant or failed at it. */
    uint32_t failed_in_a_row; /* How many grants failed since the last one that served. */
    bool tries_again;         /* The last failure is no reason to prefer another node. */
    uint64_t stopping_epoch;  /* A planned stop of the primary of this epoch has begun ... */
    uint64_t stopping_ms;     /* ... at this time. */
    uint64_t successor;       /* The node that was prepared for this stop ... */
    uint64_t successor_epoch; /* ... in this epoch. */
};

/* WAL of a stopped primary that has not arrived; see tail.c. */
struct ha_lacking {
    uint64_t epoch;    /* Its primary has stopped as planned, and this node lacks WAL ... */
    uint64_t since_ms; /* ... since this time, or since its last try to fetch it. */
    uint32_t tries;
};

/* The newest pledge of this node; see pledge.c. */
struct ha_pledged {
    uint64_t epoch;
    struct pg_position position;
};

/* The guard of this node in a pause; see paused.c. */
struct ha_pause {
    /* In this epoch the guard has a deadline again, and is not free any more for this PAUSE. */
    uint64_t guarded_epoch;
    uint64_t guarded_pause;
    uint32_t free_refusals; /* How often in a row the guard has refused to drop its deadline. */
};

/* A primary that cannot serve, or dies; see unfit.c. */
struct ha_unfit {
    uint64_t died_ms[2];    /* When the primary here died for the last two times; 0: it did not. */
    uint64_t died_epoch;    /* Its primary has died here, and that is not counted yet; 0: none. */
    uint64_t epoch;         /* In this epoch the primary here could not serve, and gave way. */
    char why[PG_TEXT_SIZE]; /* Why it could not, or cannot now; "" if all is well. */
    uint64_t moved_epoch;   /* The last earlier epoch whose primary gave way, on any node ... */
    uint64_t moved_ms;      /* ... and when this node heard of it; 0: of none. */
    uint64_t told_ms;       /* The refusal or slowness that began then was told to people. */
    uint64_t excused_ms;    /* When slow_disks_excuse() was last true; 0: never. */
    uint64_t primary_lacks; /* The last lacked_tablespaces that a primary has told; 0: none. */
};

/* A restart that somebody has asked for; see local.c. */
struct ha_restarting {
    bool wanted;
    uint64_t reply;              /* The id of the request; 0: no caller waits. */
    uint64_t start_id;           /* The server that will be replaced. */
    bool is_tried;               /* PREPARE_STOP has found nothing against the next start. */
    uint64_t gone_ms;            /* When this server was gone; 0: not yet. */
    uint64_t timeout_ms;         /* 0: as configured. */
    struct ha_restart scheduled; /* The restart that is scheduled for later. */
    uint64_t scheduled_start_id; /* The server that ran when it was scheduled. */
    uint64_t missed_wall_ms;     /* No daemon ran at this time of a schedule; 0: none. */
    bool is_inherited;           /* The daemon before took the schedule. */
};

/* A new copy that somebody has asked for; see local.c. */
struct ha_reinit {
    bool wanted;
    uint64_t since_ms; /* Since when. */
    bool forced;       /* It may cancel a running action. */
    bool from_leader;
    uint64_t damaged_node;   /* The last clone has met a damaged page there; 0: it has not. */
    uint64_t damaged_dir_id; /* The data directory of that node, ... */
    char damaged_file[128];  /* ... and the file in it. */
};

/* What the Raft leader remembers; see leader/. */
struct ha_leader {
    uint64_t request_id;      /* The pending request. */
    uint64_t request_due_ms;  /* When this leader first saw that the request was due. */
    uint64_t suspected_epoch; /* The log already says why this epoch is revoked. */
    uint64_t majority_ms;     /* When a majority had pledged; 0: not yet. */
    uint64_t nobody_ms;       /* When the waits were over and no node could be granted; 0: no. */
    uint64_t handover_ms;     /* When the report of a stop in this epoch was known; 0: no. */
    uint64_t regranted_ms;    /* When the old primary was last granted again; 0: never. */
    uint64_t bootstrap_ms;    /* When the first epoch became possible; 0: not yet. */
    char no_grant_reason[HA_WHY_SIZE]; /* Empty if this node does not lead. */
};

/* When the leader has last seen to members, position and ttl; see upkeep.c. */
struct ha_upkeep {
    uint64_t transfer_ms;
    uint64_t membership_ms;
    uint64_t position_ms; /* When the position of the primary was last proposed; 0: never. */
    uint64_t ttl_index;   /* The last change of ttl. */
    uint64_t ttl_epoch;   /* The epoch whose primary knows this change ... */
    uint64_t ttl_seen_ms; /* ... since this time. */
};

/* Nodes that the cluster refuses; see admission.c. */
struct ha_admission {
    uint64_t refused_node;     /* The node that was last told that it cannot be a member ... */
    uint64_t refused_ms;       /* ... and when. */
    uint64_t not_admitted_ms;  /* When this node last said that the cluster refuses it; 0: never. */
    char refusal[HA_WHY_SIZE]; /* What it said then. */
};

/* The status that this node has sent last; see status.c. */
struct ha_told {
    uint64_t number;
    uint64_t sent_ms;
    uint64_t wake_ms; /* When news may leave that came too soon after the last status. */
    struct ha_status status;
};

/* What the callbacks were told last; see callbacks.c. */
struct ha_callbacks {
    enum ha_member_role role;
    uint64_t start_id;
};

/* Where the WAL of a replica should end by now: how far the others had come a moment ago. See
 * sync.c. */
struct ha_aim {
    uint64_t lsn;
    uint64_t next_lsn;
    uint64_t set_ms;
};

struct ha {
    struct ha_settings settings;
    struct ha_dynamic dynamic;
    uint64_t self;
    uint64_t now_ms;
    uint64_t wall_ms;
    uint64_t start_ms;
    struct ha_vm_pause vm_pause;

    /* The log. */
    struct cluster cluster;
    struct ha_log log;

    struct ha_raft raft;
    bool was_removed;      /* It was left out, and has had no leader since. */
    uint64_t led_since_ms; /* Since when this node leads. It counts only while raft.leader. */

    /* Lease. */
    struct lease_voter voter;
    struct lease_holder holder;
    struct ha_rounds rounds;
    struct silence silence;
    struct ha_suspension suspension;
    struct ha_outage outage;

    /* The others. */
    uint32_t peer_count;
    struct ha_peer peers[CLUSTER_MEMBERS_MAX];

    /* PostgreSQL. */
    bool facts_known;
    struct pg_facts facts;
    struct pg_action action; /* The running action; kind NONE: there is none. */
    struct ha_actions actions;
    struct ha_done done;
    struct ha_lacking lacking;
    struct ha_grant grant;

    struct ha_standby standby;
    struct ha_wal_check wal_check;
    struct ha_pledged pledged;
    char why_failed[PG_TEXT_SIZE];
    struct ha_stopped stopped;
    /* This daemon has reported a stop while its log had no newer epoch. A stop that it sees while
     * it applies its log anew does not count. */
    bool has_told_stop;
    bool was_primary; /* Of the status; to start it as a standby does not change this. */
    struct ha_supply supply;
    struct ha_damage damage;
    struct ha_space space;
    struct ha_cause cause;
    struct ha_surroundings surroundings;
    struct replay_pace pace;
    struct ha_stall replay_stall;
    struct ha_stall log_stall;
    struct ha_stall grantee_stall;
    struct turn slot_restart;      /* For copies of logical slots; see copies.c. */
    uint64_t slot_restart_held_ms; /* Since when the cluster cannot spare this node for that. */

    struct turn update_restart;     /* After a minor update; see update.c. */
    uint32_t restarted_for_version; /* 0: it has streamed since. */

    struct ha_cascade cascade;
    struct ha_hold hold;
    struct ha_logins logins;
    uint64_t foreign_ms;   /* Since when a standby runs that somebody else started; 0: none. */
    uint64_t unguarded_ms; /* Since when a writable server runs without a deadline; 0: none. */
    struct ha_pause pause;
    struct ha_unfit unfit;

    uint64_t by_hand_epoch; /* Somebody else has begun the stop of the primary of this epoch. */
    struct ha_restarting restart;
    bool reload_wanted; /* PostgreSQL's files must be written again. */
    struct ha_reinit reinit;
    bool leaving;
    uint64_t leaving_ms;
    bool leaves_at_once; /* It was told a second time. */
    struct ha_leave leave;
    uint64_t fatal_ms; /* When this daemon ends, because it has another database; 0: never. */

    /* Leader. */
    struct {
        uint64_t key;
        uint64_t at_ms;        /* 0: there is no such proposal. */
    } proposed[COMMAND_KINDS]; /* Proposals that are not repeated for some time. */
    struct ha_leader leader;
    struct ha_upkeep upkeep;
    struct ha_admission admission;
    struct ha_votes votes;
    struct ha_alone alone;

    struct ha_told told;

    struct ha_callbacks callbacks;
    bool config_dirty;
    struct pg_slots slots;
    uint64_t slots_told_ms;
    struct pg_sync sync;    /* What PostgreSQL was told last; id 0: nothing. */
    uint64_t covered_epoch; /* In this epoch the standbys here have had everything. */
    uint64_t crowded_ms;    /* When HA_EVENT_SERVER_CROWDED last came; 0: never. */
    struct ha_aim aim;

    struct {
        uint32_t count;
        struct ha_note notes[HA_NOTES_MAX];
    } pending_notes;

    struct { /* The values at the end of the last step, for invariants.c. */
        uint64_t epoch;
        uint64_t last_epoch;
        enum cluster_phase phase;
        uint64_t applied_index;
        uint64_t sync_id;
    } before;

    /* Update under construction. */
    struct ha_update *update;

    /* From here on ha_init() clears nothing but the ids of the requests. */
    struct ha_ask asks[HA_ASKS_MAX];
    struct ha_message messages[HA_MESSAGES_MAX];
    struct command proposals[HA_PROPOSALS_MAX];
};

/* update.c: what goes into the update of this step. */
PRINTF(5, 6)
void ha_note(
    struct ha *ha, enum ha_note_kind kind, uint64_t epoch, uint64_t node, const char *format, ...);
struct ha_message *ha_message_new(struct ha *ha, enum ha_message_kind kind, uint64_t to);
void asks_reply_as(
    struct ha *ha, uint64_t id, uint32_t code, enum answer_code meaning, const char *text);
void asks_reply(struct ha *ha, uint64_t id, uint32_t code, const char *text);
/* Proposes the command, unless the same proposal is already on its way. */
bool leader_propose(struct ha *ha, const struct command *command);

/* known.c: what this node knows of its log and of the others. */
/* True if every voter is in the member table. */
bool ha_knows_all_voters(const struct ha *ha);
/* True if, in addition, every member of the table has reported this CLUSTER_LEVEL_*. */
bool leader_all_have_level(const struct ha *ha, uint32_t needed);
const char *ha_name(const struct ha *ha, uint64_t node);
/* "" if the node has no site, or is not known. */
const char *ha_site(const struct ha *ha, uint64_t node);
/* The shortest ttl that the log names. Rounds are sent with it. A wait uses the longest one
 * (cluster_ttl_max()). So no lease outlives a wait while the log names two values (rule 3). */
uint64_t ha_ttl(const struct ha *ha);
/* True if every entry of the log about epochs and the membership is applied, and the membership
 * names this node with its present store (rule 19). Nor may it still have to ask the members. */
bool ha_settled(const struct ha *ha);
/* True if no entry about epochs and the membership waits in the log. */
bool ha_has_applied_all(const struct ha *ha);
/* Rules 42 and 43: true while this node decides nothing and answers no round, because the other
 * members may have gone on without it. */
bool ha_must_ask_members(const struct ha *ha);
/* True if the log says that an epoch has served, even if that is not applied yet. */
bool ha_some_epoch_served(const struct ha *ha);
/* The newest status of a node, or NULL if it was not heard within ttl / 2. It works for this node
 * too. */
const struct ha_status *ha_fresh_status(const struct ha *ha, uint64_t node);
const struct ha_status *ha_known_status(const struct ha *ha, uint64_t node);
/* What is remembered of a node; NULL: nothing. */
const struct ha_peer *ha_peer(const struct ha *ha, uint64_t node);
/* True if the node was not heard for longer than a status takes to arrive. It does not depend on
 * ttl. */
bool ha_is_absent(const struct ha *ha, uint64_t node);
/* The time since its newest status; UINT64_MAX: there was none. */
uint64_t ha_silent_ms(const struct ha *ha, uint64_t node);
/* When this leader last knew it to stream from the newest primary; 0: never. */
uint64_t ha_streamed_ms(const struct ha *ha, uint64_t node);
/* When its stream last brought something, or there was nothing to bring; 0: never. */
uint64_t ha_gained_ms(const struct ha *ha, uint64_t node);
/* The highest LSN that the node reported for this epoch or a later one; 0: it was not heard. */
uint64_t ha_told_lsn(const struct ha *ha, uint64_t node, uint64_t epoch);
uint64_t ha_flushed_lsn(const struct ha *ha, uint64_t node, uint64_t epoch);
bool ha_in_raft(const struct ha *ha, uint64_t node);
bool ha_is_voter(const struct ha *ha, uint64_t node);
/* True if it has a vote, or has one when the cluster is whole. */
bool ha_votes_when_whole(const struct ha *ha, const struct ha_raft_member *member);
/* The number of these members. */
uint32_t ha_count_whole(const struct ha *ha);
/* True if the loss of this site takes the node with it. NULL stands for no site. */
bool ha_is_lost_with(const struct ha *ha, const char *site, uint64_t node);
/* The node with this id that is heard with another store than the membership names; NULL: none. */
const struct ha_stranger *ha_find_stranger(const struct ha *ha, uint64_t node);
/* True if it is connected with its store, and its daemon is not being stopped. */
bool ha_stays(const struct ha *ha, uint64_t node);
/* True if another node than `except` stays that runs PostgreSQL. */
bool ha_some_server_stays(const struct ha *ha, uint64_t except);
/* A voter whose store is a new one counts again when a majority has let it in. If too many have
 * lost theirs, this never happens. */
bool ha_majority_has_lost_its_stores(const struct ha *ha);
uint32_t ha_count_voters(const struct ha *ha);
/* True if its last two statuses are not missing, and it has not closed its connections since. */
bool ha_is_connected(const struct ha *ha, uint64_t node);
/* True if it is decided that the node is a witness. An unknown node counts as one that runs
 * PostgreSQL. */
bool ha_is_witness(const struct ha *ha, uint64_t node);
bool ha_is_moving(const struct ha *ha);
/* How long before the end of its lease the guard begins to stop PostgreSQL. */
uint64_t rounds_kill_budget(const struct ha *ha);
/* How long a grantee may take to become writable. */
uint64_t ha_time_to_prepare(const struct ha *ha);
/* True if the applied grant names this node. That is enough to keep serving. The logs of the
 * voters decide whether the lease continues, and a log that cannot decide anything must not stop
 * a primary. */
bool ha_is_granted(const struct ha *ha);
/* True if the applied grant names this node, the log has nothing newer, and all of it is
 * applied. */
bool ha_is_mine(const struct ha *ha);
/* True if the newest grant is for a standby cluster and the settings are not, or the other way
 * round. In a pause this waits. */
bool ha_is_changing_kind(const struct ha *ha);

/* in_place.c: a start of the last primary on its own node. */
/* How long the old primary may take to start again. */
uint64_t leader_time_to_start(const struct ha *ha);
/* Why the last primary goes before other nodes; NULL: it does not. `successor` has
 * all its WAL; 0: no node has. */
const char *leader_why_stay(const struct ha *ha, uint64_t successor);
/* Why the primary of the newest grant could not serve; NULL if it gave no such reason. */
const char *leader_why_unfit(const struct ha *ha);
/* How long its crash recovery will probably take. */
uint64_t leader_recovery_ms(const struct ha_stopped *stopped);
/* True if its recovery would take longer than leader_time_to_start(), and a standby is quicker. */
bool leader_start_takes_too_long(const struct ha *ha, const struct ha_stopped *stopped);

/* invariants.c: asserts what holds at the end of each step. */
void invariants_check(struct ha *ha);

/* rounds.c: lease rounds, both sides. */
void rounds_receive(struct ha *ha, const struct ha_message *message);
void rounds_answer(struct ha *ha, const struct ha_message *message);
void rounds_tick(struct ha *ha);
uint64_t rounds_wake(const struct ha *ha);
/* True if the lease of this node runs, and a majority of the newest membership has given it (rule
 * 25). */
bool rounds_lease_stands(const struct ha *ha);

/* suspicion.c: what the silence of the primary means. */
bool rounds_suspect(const struct ha *ha);
void rounds_hear_status(struct ha *ha, const struct ha_message *message);
/* If a proof can replace the wait for the lease, a primary that has completed no round for this
 * time may have a successor. */
uint64_t rounds_soon(const struct ha *ha);
/* True if completed rounds of the primary are missing, which may mean nothing yet. */
bool rounds_misses_some(const struct ha *ha);
/* New facts about PostgreSQL come in, and these are the old ones. */
void rounds_look(struct ha *ha, const struct pg_facts *facts);
uint64_t rounds_silent_ms(const struct ha *ha);
uint64_t rounds_wait_left(const struct ha *ha);
/* The same without the time that allows for drift. No grant may go by it. */
uint64_t rounds_lease_left(const struct ha *ha);
/* True if the newest grantee has sent no round for so long that it may be suspected, whether its
 * rounds complete or not. */
bool rounds_ceased(const struct ha *ha);
/* The next moment at which that silence means more than now. */
uint64_t rounds_next_doubt_ms(const struct ha *ha);

/* status.c */
void status_fill(const struct ha *ha, struct ha_status *status);
/* The tag noloadbalance is set, or recovery_min_apply_delay implies it. */
bool status_takes_no_reads(const struct ha *ha);
void status_receive(struct ha *ha, const struct ha_message *message);
void status_tick(struct ha *ha);
void status_peer_down(struct ha *ha, uint64_t node);
void status_tell(struct ha *ha, uint64_t node); /* Now, and only to that node. */

/* pause.c: a paused cluster. */
/* True if the newest entry about it in the log of this node is a PAUSE. */
bool pause_is_set(const struct ha *ha);
/* True if the newest epoch in the log serves. */
bool pause_has_primary(const struct ha *ha);
/* True while a node serves in a pause. On its node: until the guard has a deadline again. */
bool pause_stands(const struct ha *ha);
/* True if the guard of this node has a deadline again, for as long as this epoch lasts. */
bool pause_is_guarded(const struct ha *ha);
/* True if PostgreSQL of this node is the primary, and the guard has no deadline for it. */
bool pause_is_free(const struct ha *ha);
/* For the leader: no pause stands, or the primary has said that its guard has a deadline again.
 * Only then it counts that its PostgreSQL is gone. */
bool pause_is_known_guarded(const struct ha *ha, const struct ha_status *primary);
/* For the leader: makes the entries of what people ask for. */
void pause_keep(struct ha *ha);
/* For the leader: true if an operator takes the grant of a primary that is lost. */
bool pause_is_overruled(const struct ha *ha);

/* stall.c: a disk or a replay that stands still. */
void stall_tick(struct ha *ha);
/* On the leader: SERVING is decided, and the log of the grantee has long stood still before it. */
bool stall_holds_grantee(const struct ha *ha);
/* True if this standby has replayed nothing for some seconds, although WAL waits. */
bool stall_holds_replay(const struct ha *ha);
/* For how long, if nothing holds it that a promotion would end; else 0. */
uint64_t stall_replay_stood_ms(const struct ha *ha);
/* True if one of them has stood still for so long that people are told. */
bool stall_holds_log(const struct ha *ha);
bool stall_holds_replay_for_long(const struct ha *ha);

/* sync.c: synchronous commits. */
/* Keeps the rule up to date, on a leader that is also the primary. */
void sync_tick(struct ha *ha);
/* What this node says in `slots_wait`: only the other replicas can still hold up its restart. */
bool copies_is_announced(const struct ha *ha);
/* True if this replica knows of a request for another node, so that it does not restart. */
bool request_holds_back(const struct ha *ha, const struct ha_status *status);
/* The rule that a node is to follow if it is granted now. */
void sync_choose_for_grant(const struct ha *ha, uint64_t node, struct cluster_sync *rule);
/* True if no synchronous commit is lost when this node becomes primary now (rules 10, 21). */
bool sync_has_everything(const struct ha *ha, uint64_t node);
/* The same if the primary were lost now, and each standby pledged what it has. */
bool sync_would_have_everything(const struct ha *ha, uint64_t node);
/* True if the standby with this status receives the WAL of this epoch. */
bool sync_streams(const struct ha *ha, const struct ha_status *status);
/* True if this primary was started again after a crash, and clients should not read there yet. */
bool sync_keeps_clients_off(const struct ha *ha, uint64_t now_ms);
/* Says where the WAL of each node ends, for whom commits waited, and if the grantee may lack some:
 * somebody named it, or the mode was asynchronous a moment ago. "" in asynchronous mode. */
enum cluster_cover sync_describe_proof(
    const struct ha *ha, uint64_t grantee, char *proof, size_t size);
/* True if every rule on the list is a synchronous one. Then sync_has_everything() decides whether
 * something is lost, and not how far a node lags. */
bool sync_covers_all(const struct ha *ha);
/* True if the primary can acknowledge no commit without a standby, and strict_reads is off. */
bool sync_standbys_prove(const struct ha *ha);
/* True if a node that has everything may serve under this rule although an older primary may still
 * run (rules 23, 24). That one can acknowledge no commit any more: so many standbys have pledged,
 * or it is gone. */
bool sync_may_be_proven(const struct ha *ha, const struct cluster_sync *rule);
/* True if every rule on the list names this node. So commits of the newest primary wait for it,
 * alone or among others. */
bool sync_waits_for(const struct ha *ha, uint64_t node);
/* True if a commit may have been acknowledged because this data directory has it. */
bool sync_counts_on_data(const struct ha *ha);
/* True if the settings ask for synchronous commits, and this is no standby cluster. */
bool sync_is_wanted(const struct ha *ha);
/* True if the mode is synchronous, but the primary has no standby to wait for. So what it
 * acknowledges proves no other node. */
bool sync_waits_for_nobody(const struct ha *ha);
/* Replicas stream, and synchronous_cross_site allows none of them. */
bool sync_is_kept_from_all(const struct ha *ha);
/* True if commits wait for any of several nodes, and not for chosen ones. */
bool sync_is_quorum(const struct ha *ha);
/* Tells PostgreSQL of this node for which standbys its commits have to wait. */
void sync_tell(struct ha *ha);
/* True if PostgreSQL follows what it was told. */
bool sync_is_in_effect(const struct ha *ha);

/* explain.c: sentences for people. */
/* Why no node is granted, and what helps; "" if one is, or will be in a moment. */
const char *explain_no_grant(const struct ha *ha, uint64_t now_ms);
/* What is under way while there is no such reason. */
void explain_change(const struct ha *ha, bool has_leader, struct text *out);

/* candidates.c: turns the reports of the members into candidates for choose.h. */
enum choose_moment candidates_moment(const struct ha *ha);
/* Makes the input with all members. */
void candidates_find(const struct ha *ha, enum choose_moment moment, struct choose_input *input);
/* Only the candidate or the site that the request names. NULL names none. */
void candidates_find_asked(
    const struct ha *ha, enum choose_moment moment, const struct cluster_request *request,
    struct choose_input *input);
/* Makes the input that the choice would have if the primary were lost now. */
void candidates_foresee(const struct ha *ha, struct choose_input *input);
/* Where the WAL of this standby would end then; false if it could not tell. */
bool candidates_foresee_end(const struct ha *ha, uint64_t node, struct pg_position *end);
/* Make the input with single nodes, which need not be members. */
void candidates_begin(const struct ha *ha, enum choose_moment moment, struct choose_input *input);
void candidates_add(const struct ha *ha, struct choose_input *input, uint64_t node);
/* Says why the last primary may not be granted again where it is, or CHOOSE_ELIGIBLE. `status` is
 * its report; NULL: it was not heard lately. */
enum choose_why_not candidates_judge_again(const struct ha *ha, const struct ha_status *status);
/* Another node may take over, and lacks no more than maximum_lag_on_failover. */
bool candidates_have_replacement(const struct ha *ha);
/* The newest position that is known of the last epoch that served; 0: none is known. */
uint64_t candidates_last_lsn(const struct ha *ha);
/* True if another node has more of the WAL that `primary` wrote than its own files, where it ends
 * at `end`. Then these files are an old copy. A status of `primary` must be known. */
bool candidates_outrun(const struct ha *ha, uint64_t primary, struct pg_position end);
/* STOPPED: true if the candidate has all WAL of the last primary, or may still get it. */
bool candidates_may_complete(
    const struct choose_input *input, const struct choose_candidate *candidate);

/* request.c: requests for a switchover or failover. */
void request_tick(struct ha *ha);
/* True if the time of the request has come, and the primary is the one that it was meant for. */
bool request_is_due(const struct ha *ha);
/* True if the time of the request had already passed before it could begin. */
bool request_is_late(const struct ha *ha);
/* False if the request names another candidate or site than this node's. It may be NULL. */
bool request_allows(const struct ha *ha, const struct cluster_request *request, uint64_t node);
/* True if each node that a switchover allows has long to replay, and another one is ready. A
 * primary whose daemon leaves cannot wait for that replay, so its clients would. */
bool request_is_slower_than_others(const struct ha *ha, enum choose_moment moment);
/*
 * The node that an operator has named in a failover; 0: none. We follow the operator: the node may
 * lack much WAL and may be tagged nofailover. A switchover is different, because people use it to
 * lose nothing. This works only if the primary stops for the switchover. If it dies instead, a node
 * that lacks much must not win only because the request named it.
 */
uint64_t request_named(const struct ha *ha);
/* The last word of the primary was that it serves and knows the request. So whoever asked has
 * counted on a hand-over. */
bool request_met_primary(const struct ha *ha);
/* The primary is at it, and has limits of its own for that. */
bool request_is_being_carried_out(const struct ha *ha);
/* Returns CHOOSE_ELIGIBLE if the request could be carried out now. Otherwise it returns the mildest
 * reason against it, and writes all reasons into `why` for people. */
enum choose_why_not request_judge(
    const struct ha *ha, const struct cluster_request *request, char *why, size_t size);

/* asks.c */
uint64_t asks_id(const struct command *command);
void asks_add(struct ha *ha, const struct command *command);
void asks_forwarded(struct ha *ha, const struct ha_message *message);
void asks_cleared(struct ha *ha, const struct command *clear); /* When that has been applied. */
void asks_refused(struct ha *ha, const struct ha_message *message);
void asks_tick(struct ha *ha);

#endif
