/*
 * pgctl/pgctl.h - one PostgreSQL: the facts that we observe, and the actions for which we can ask.
 * Pure.
 *
 * ha/ uses these words to decide, pgctl/local/ applies them to the real PostgreSQL, and the
 * simulator has a model that uses them too. Facts are reported whenever they change. Actions run
 * one at a time, and each ends with exactly one result.
 */
#ifndef PGBATON_PGCTL_PGCTL_H
#define PGBATON_PGCTL_PGCTL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/text.h"
#include "findings/finding.h"
#include "findings/sizes.h"
#include "pgfiles/position.h"

#define PG_NAME_SIZE 64
#define PG_HOST_SIZE 128
#define PG_TEXT_SIZE 512

enum pg_data {
    PG_DATA_UNKNOWN, /* We have not looked at it yet. */
    PG_DATA_EMPTY,   /* There is no directory, or it is empty. */
    PG_DATA_VALID,   /* It has a control file that can be read. */
    PG_DATA_PARTIAL, /* An initdb, clone or rewind did not end. It must be made again. */
    PG_DATA_BROKEN,  /* It has other files, lacks some, or cannot be read. We do not touch it. */
};

/* What is missing from a BROKEN data directory of this cluster. Without it no server may start. */
enum pg_lost {
    PG_LOST_NOTHING,
    PG_LOST_DISK, /* Its volume is not mounted, or there is nothing where the link of pg_wal or of a
                   * tablespace leads. The disk may come back. */
    PG_LOST_FILES, /* The control file or the WAL, for example. They do not come back. */
};

/* The state of the server process. The state of the member that users see is made from it. */
enum pg_run {
    PG_RUN_UNKNOWN,
    PG_RUN_STOPPED,  /* No process of the tree is left. */
    PG_RUN_STARTING, /* It does not accept connections yet. */
    PG_RUN_UP,       /* It accepts connections, or all of them are in use. */
    PG_RUN_STOPPING,
    PG_RUN_DYING, /* The postmaster is gone, but some of its processes are left. */
};

/* Why files may have wrong rows. Records keep these numbers. */
enum pg_doubt {
    PG_DOUBT_NONE,
    PG_DOUBT_FILE_COPY,
    PG_DOUBT_WAL_CHANGED,
    PG_DOUBT_SIGNAL_REPLACED,
};

/* The words after "because", also for a number of a newer release. */
const char *pg_doubt_reason(uint64_t doubt);

/* A primary has lost WAL outside the protocol, and has continued without it (ha/wal_loss.c). */
struct pg_wal_loss {
    uint64_t wall_ms; /* When it was started without that WAL. This names the loss; 0: none. */
    uint64_t epoch;
    uint64_t lsn; /* Its other WAL begins here. */
    bool is_kept; /* These files are older than the loss. Otherwise they lack that WAL. */
};

/* What the daemon has found when it first saw this start of a writable server. */
struct pg_wal_start {
    uint64_t wall_ms; /* That start, as in postmaster_start_wall_ms. */
    uint64_t checkpoint_lsn;
    uint64_t reset_lsn; /* Its oldest segment is here, and pg_resetwal or initdb made it; or 0. */
};

/*
 * The daemon's own record in the data directory. It is synced before its content can matter. A
 * clone or rewind copies it and gives it a new data_dir_id. The record says which epoch is the
 * newest one whose first commit is in this WAL. It is `marker_epoch`. It is `follow_epoch` if the
 * WAL, which streams from the grantee of that epoch, has passed follow_lsn on follow_timeline.
 */
struct pg_record {
    uint64_t data_dir_id; /* A random number; 0: there is no record. */
    uint64_t marker_epoch;
    uint64_t follow_epoch;
    uint32_t follow_timeline;
    uint64_t follow_lsn;
    bool partial; /* A clone is running or was interrupted. */
    /* These are files of a standby with WAL that no other server has, on a timeline that others
     * have too. PostgreSQL would follow with them and leave out what the primary wrote meanwhile.
     */
    bool forked;
    bool fork_has_data; /* Clients may have written there. Else it is only a checkpoint. */
    /* It was made from a backup while there was no primary, and has followed none since. Nobody
     * knows how much it lacks. */
    bool restored;
    /* Its cluster went on without it. No new cluster begins with it, unless people want that. */
    bool left_behind;
    uint64_t free_epoch; /* It is left to its users as the primary of this epoch; 0: it is not. */
    /* A promotion began before replay had come here, and nobody has seen that it did; 0: none. */
    uint64_t promised_lsn;
    bool has_own_signal; /* Its standby.signal had the daemon's text when it began to follow. */
    uint64_t doubt;      /* An enum pg_doubt. */
    uint64_t doubt_id;   /* The second in which it arose, by which accept_findings names it. */
    /* The doubt is only about this database, and about newer ones, which may be copies of it; 0: it
     * is about all. */
    uint64_t doubt_oid;
    /* With this marker the files had other WAL than the primary before their fork; 0: never. Only
     * `reinit` replaces them while they have that marker. */
    uint64_t kept_epoch;
    bool is_kept_alone; /* They are kept for another reason: see pg_action.keeps_commits. */
    struct pg_wal_loss wal_loss; /* The last one that these files were on either side of. */
};

/* How far the WAL of a data directory has reached on its disk, in whole records. The daemon keeps
 * this outside of the directory, so it shows when the directory has lost some WAL. */
struct pg_high_water {
    uint64_t data_dir_id;
    uint64_t marker_epoch; /* Of the record at that time. */
    uint64_t lsn;
    uint32_t timeline; /* 0: not known. */
};

/* The mark of files that are known to have lost WAL, in every mode. */
#define PG_OUT_OF_REACH_LSN (UINT64_MAX / 2)

struct pg_replica {
    char application_name[PG_NAME_SIZE];
    char user_name[PG_NAME_SIZE];
    char client_address[PG_NAME_SIZE];
    char state[16];
    char sync_state[16];
    int sync_priority;
    uint64_t flushed_lsn;    /* It has told that it has this on disk. */
    char slot[PG_NAME_SIZE]; /* "" if it has none, or if no commit waits for its name. */
};

#define PG_WAL_NAME_SIZE  25
#define PG_REPLICAS_MAX   16
#define PG_PENDING_SIZE   4096
#define PG_PERMANENT_SIZE 512

/* Why a server that lives cannot serve. That all connections are in use is no such reason, and
 * neither is a log-in that pg_hba.conf, a password or a limit of the users forbids. */
enum pg_unfit {
    PG_FIT,
    PG_UNFIT_SHUTTING, /* Somebody has begun a smart shutdown: nobody can log in any more. */
    PG_UNFIT_SILENT,   /* A log-in or a commit does not come back, or the status is not told. */
    PG_UNFIT_BROKEN,   /* Files that it needs are gone, or it reports damage. */
    PG_UNFIT_LACKING,  /* It lacks a tablespace; a primary, one for temporary tables. It runs on. */
    PG_UNFIT_REFUSING, /* Every log-in fails for another reason. Old sessions may work on. */
};

#define PG_LACKS_NONE UINT64_C(1) /* See pg_facts.lacked_tablespaces. */

/* Who has begun a timeline, as the name in its history file tells (history_cluster()). */
struct pg_origin {
    uint32_t timeline; /* 0: no history has been read. */
    uint32_t cluster;  /* As in pg_action; 0: the timeline has no name. */
};

/* The logical slots of the settings that a primary does not have, so that no failover loses them.
 */
struct pg_unmade_slots {
    uint32_t names_crc; /* Of the names of all logical slots of the settings, in their order. */
    uint64_t bits[4];   /* One for each of these names. */
};

struct pg_slot_names {
    uint64_t count;
    char first[512]; /* As many whole names as fit, with commas between them. */
};

#define PG_VIP_SIZE   192
#define PG_ACCESS_MAX 64

#define PG_ALTERED_SIZE        1024
#define PG_OWN_PARAMETERS_SIZE 500

#define PG_SLOT_TOLD_BYTES (UINT64_C(32) << 20) /* A slot that keeps less harms no disk. */

/* Something of which clients use much, and who has the largest part in it. */
struct pg_use {
    char name[PG_NAME_SIZE];
    uint64_t used; /* 0: there is nothing to tell. */
    uint64_t limit;
};

enum pg_use_kind {
    PG_USE_CONNECTIONS, /* What max_connections leaves to ordinary roles. It names a role. */
    PG_USE_ROLE,        /* A role that is at its CONNECTION LIMIT. */
    PG_USE_DATABASE,    /* The same for a database. */
    PG_USE_SLOT,        /* The bytes of WAL that a primary keeps for a slot without a reader. */
    PG_USE_READ_ONLY,   /* A primary's files set default_transaction_read_only. It names one. */
    PG_USE_KINDS,
};

#define PG_CRASH_LOOP 3 /* So many crashes within minutes are no chance. */

/* The numbers are on the wire. */
enum pg_long_work_state {
    PG_LONG_WORK_UNTOLD,  /* Nodes up to 0.6.0 do not look for it. */
    PG_LONG_WORK_UNKNOWN, /* There is no recent look at the sessions. */
    PG_LONG_WORK_KNOWN,
};

/* What a stop of the primary would end. pgctl/sql/effects_pq.c says which sessions count. */
struct pg_long_work {
    uint32_t state; /* enum pg_long_work_state */
    uint32_t count;
    uint32_t index_count;    /* So many of them would leave an invalid index. */
    char text[PG_TEXT_SIZE]; /* Their roles, databases and ages. It quotes no statement. */
};

/* What clients meet at this node. ha/findings/clients.c reads it. */
struct pg_clients {
    struct pg_use uses[PG_USE_KINDS];
    bool knows_vip;
    char vip[PG_VIP_SIZE];      /* The addresses of the setting, with ", " between them. */
    char vip_here[PG_VIP_SIZE]; /* Those that the guard has set on this machine. */
    uint32_t libraries_sum;     /* Of the names of the libraries of PostgreSQL; 0: not known. */
    bool sorts_differently;     /* It is a standby, and sorts indexed text unlike the primary. */
    bool knows_access;
    uint32_t access_count; /* The lines of pg_hba.conf for clients on other machines. */
    struct pg_access {
        uint32_t crc;      /* Of what the line says. The last one stands for all that follow. */
        uint32_t host_crc; /* Of its address or host name. */
    } access[PG_ACCESS_MAX];
    /* A checksum of the cluster's pg_hba as it was when that file was written; 0: not known. */
    uint32_t access_source;
    char altered[PG_ALTERED_SIZE]; /* See findings/alter_system.h. */
    /* The parameters that are set for this node or for a role, with a blank around each name. */
    char own_parameters[PG_OWN_PARAMETERS_SIZE];
    char failed_callback[16]; /* "on_start", if the last callback has failed; else "". */
    int callback_exit_code;
    bool lacks_writes;      /* No client has committed a write lately. */
    char unbound[48];       /* An address of `listen` at which the server does not listen; or "". */
    int64_t reload_wall_ms; /* When the server last read its settings and its certificate. */
    uint64_t crash_ms[PG_CRASH_LOOP]; /* When backends last crashed, the newest first; 0: never. */
    struct pg_long_work long_work;
    uint64_t long_work_ms; /* That look at the sessions began no earlier. No status carries it. */
};

/* What the guard says about a suspension of the primary; see ha/member/suspension.h. */
struct pg_freeze {
    bool possible;     /* It can freeze this server, or the next one if none runs. */
    bool is_frozen;    /* The server is UP and may be thawed. None of its processes runs. */
    bool by_clock;     /* It was frozen because the wall clock jumped. */
    uint64_t number;   /* Of the newest freeze. Each jump of the clock counts as a new one. */
    uint64_t since_ms; /* When it was last frozen. */
};

enum pg_order_kind {
    PG_ORDER_NONE,
    PG_ORDER_HOLD,    /* Freeze it at the fence. Begin to kill it at `fence_at_ms` of this order. */
    PG_ORDER_RELEASE, /* The hold ends now. */
    PG_ORDER_THAW,    /* It goes on under `epoch`, and these are the times of its lease. */
};

/* What the guard is to do about a suspension. It is no action, and has no result. */
struct pg_order {
    enum pg_order_kind kind;
    uint64_t epoch;
    uint64_t freeze; /* THAW: pg_freeze.number. */
    uint64_t fence_at_ms;
    uint64_t deadline_ms;
};

#define PG_WINDOWS_MAX 4

/* The times that a restore reaches, the oldest first. Only a primary finds them out. */
struct pg_windows {
    bool are_known;
    bool is_open; /* The last one grows with the archive. */
    uint32_t count;
    struct pg_window {
        uint64_t from_wall_ms;
        uint64_t to_wall_ms;
    } items[PG_WINDOWS_MAX];
};

/* Older versions of pgBackRest have no more than this, and newer ones are rarely given more. */
#define PG_REPOSITORIES 4

enum pg_repository_flag {
    PG_REPOSITORY_EXISTS = 1 << 0, /* pgbackrest.conf names it, and at least one other. */
    PG_REPOSITORY_FAILS = 1 << 1,
    PG_REPOSITORY_ENCRYPTS = 1 << 2,
};

/* One of several repositories. A time is 0 if there is none. */
struct pg_repository {
    uint32_t flags;
    uint64_t looked_wall_ms;
    uint64_t last_wall_ms;
    struct pg_window window; /* The newest one. */
};

/* What this node has found in the repository of auto_backup. A time is 0 if there is none. */
struct pg_backups {
    uint64_t looked_wall_ms; /* When the last look began that has succeeded. */
    uint64_t oldest_wall_ms; /* The first time to which a restore can go back. */
    uint64_t last_wall_ms;
    uint64_t verified_wall_ms;
    struct pg_windows windows;
    bool is_damaged; /* Files are damaged or lost, even if a newer backup does without them. */
    bool is_running;
    struct pg_repository repositories[PG_REPOSITORIES]; /* The fields above are about the first. */
};

/* What a clone of this server would need, without WAL. */
struct pg_clone_size {
    uint64_t data_bytes; /* 0: it is not known. */
    uint64_t tablespace_bytes;
};

/* The space for a clone once the tables and the WAL here are deleted. All 0: it is not known. */
struct pg_clone_room {
    uint64_t data_bytes;       /* Some segments of WAL are taken off. */
    uint64_t tablespace_bytes; /* The least of all other volumes; UINT64_MAX: there is none. */
    bool has_tablespace_beside_data; /* Also true if there is no other volume. */
};

/* Sizes are known only while a disk is low, or while pg_slots.wants_size asks for them. */
struct pg_space {
    bool is_full; /* It does not serve writes, and a volume has no space for WAL or tables. */
    bool is_low;  /* As for the finding disk_low. */
    bool was_full_at_crash; /* Its last crash was for lack of space. */
    bool files_have_delay;  /* Its configuration files set recovery_min_apply_delay. */
    struct sizes sizes;
    struct pg_clone_size size;
    struct pg_clone_room room;
};

struct pg_facts {
    enum pg_data data;
    enum pg_lost lost;
    char why_broken[PG_TEXT_SIZE]; /* Why `data` is BROKEN; "" if it is not. */
    /* Why the old files could not be kept during a clone; "" if nothing speaks against it. */
    char why_not_kept[PG_TEXT_SIZE];
    uint64_t no_rewind_epoch; /* A rewind to this epoch would give wrong data; 0: none is known. */
    uint64_t system_identifier; /* From the control file; 0 unknown. */
    struct pg_record record;
    struct pg_high_water high_water;
    struct pg_origin origin; /* Of pg_facts_timeline(). It comes a moment after that timeline. */

    enum pg_run run;
    uint64_t start_id;   /* From the guard, new for every start of a postmaster; 0: none. */
    bool writable_start; /* It was started writable or promoted, in `start_epoch`. */
    uint64_t start_epoch;
    bool foreign;            /* Somebody else has started it here, where only the guard should. */
    bool crashed;            /* It is STOPPED although nobody asked for it. */
    bool ended_from_outside; /* With `crashed`: somebody has shut it down or killed it. */
    int end_signal; /* With `crashed`: the signal that ended the postmaster; 0: none, or not known.
                     */
    bool is_crashing;     /* It runs, and has said that one of its processes has crashed. */
    bool stopped_by_hand; /* Somebody else has asked this primary to stop, in whatever mode. */
    uint64_t stopped_since_ms;
    /* A standby that ended again and again was started to find out why. Its log is for the daemon
     * only. */
    bool observed;
    bool files_at_fault;          /* It ended because its files are damaged or incomplete. */
    char why_ended[PG_TEXT_SIZE]; /* Its first error; "" if it runs, or said nothing. */

    /* From the control file, while STOPPED. */
    bool shut_down_cleanly; /* "shut down" or "shut down in recovery". */
    bool is_backup; /* A base backup that was not started yet, and that this daemon has not made. */
    bool is_minimal;                /* See struct controldata. */
    bool was_reset;                 /* See controldata_was_reset(). */
    bool was_primary;               /* The control file has a primary's state; no standby.signal. */
    struct pg_position control_end; /* The WAL reaches at least this far (controldata_end()). */
    struct pg_position wal_end;     /* The end of valid WAL in the files; lsn 0: not known. */
    uint64_t redo_bytes;            /* From the redo position of the last checkpoint to wal_end. */
    bool wal_waits; /* A whole segment waits for the archive. It is known before wal_end is. */

    /* From SQL, while UP. */
    bool sql_ok;         /* The last status query succeeded. */
    uint64_t looks;      /* Successful ones while PostgreSQL was watched closely. */
    enum pg_unfit unfit; /* As a log-in and a commit of our own have shown, see probe_uv.c ... */
    uint64_t unfit_since_ms;
    char why_unfit[PG_TEXT_SIZE]; /* ... and what is wrong; "" if it is fit. */
    bool lost_shared_memory;      /* Log-ins fail, and its files in /dev/shm were deleted. */
    /* The tablespaces whose files were missing when the server last ran. Each has the bit
     * files_tablespace_bit(), and PG_LACKS_NONE is always set. 0: it is not known. */
    uint64_t lacked_tablespaces;
    /* Primary: for how long no WAL got to its disk although a process tried it, as two status
     * queries have shown. A server that is only slow moves on. */
    uint64_t wal_stood_ms;
    /* A process of the server has not come back from its disk between two looks. No signal ends it.
     */
    bool waits_for_disk;
    /* Test syncs in pg_wal, while a primary is SILENT or pg_slots.times_disk asks for them. */
    uint64_t disk_sync_took_ms;  /* The last one that succeeded; 0: none. */
    uint64_t disk_sync_began_ms; /* The one that runs; 0: none. */
    uint64_t probe_committed_ms; /* When a test commit last completed; 0: never. */
    bool mute; /* A standby that lets nobody in yet, not even the daemon. Its files and the titles
                * of its processes tell what SQL would. */
    bool keeps_clients_out; /* A standby that was killed for a session lets only the daemon in. */
    bool in_recovery;
    bool in_production; /* While it is up and SQL fails: the control file says that it can write. */
    bool writable;      /* Not in recovery and the marker of start_epoch is written. */
    struct pg_position position; /* Primary: written and flushed. Standby: the greater of received
                                    and replayed; timeline of the WAL that was received last. */
    uint64_t received_lsn;       /* Flushed by the receiver; 0 null. */
    uint64_t replayed_lsn;
    uint64_t
        whole_lsn; /* A record ends here, and all WAL before is on disk; 0: none is known now. */
    int64_t replayed_wall_ms; /* Commit time of the last replayed transaction; 0 null. */
    bool replay_paused;
    /* Replay is paused because a parameter such as max_connections is lower than on the primary.
     * The server has to be started again. It cannot be promoted, and ends if replay is resumed. */
    bool replay_blocked;
    bool replay_idle;      /* All WAL on this node is replayed, and the server waits for more. */
    bool replay_delayed;   /* It is held back by recovery_min_apply_delay. */
    bool has_apply_delay;  /* That parameter is not 0, even if no WAL waits now. */
    bool replay_conflicts; /* It waits for a query. */
    /* The server that is followed has removed WAL that this standby needs next, and the archive
     * does not have it either. */
    bool wal_missing;
    bool receiver_running;   /* A WAL receiver process exists. */
    char receiver_state[16]; /* "streaming", ... */
    bool conninfo_set;       /* primary_conninfo or restore_command is in a file or in effect. */
    bool restores_wal;       /* A restore_command is in effect. */
    bool commits_alone;      /* With this synchronous_commit some sessions wait for no standby. */
    uint64_t marker_lsn;     /* Primary: where the first commit of start_epoch ended. */
    uint64_t sync_id;        /* The newest pg_sync that is known to be in effect; 0: none. */
    uint64_t sync_lsn;       /* This was on disk before any commit followed that pg_sync; 0: it
                              * was in effect before this server could write. */
    uint64_t unconfirmed_commits; /* Seen by this daemon: they did not wait for the standbys. */
    bool commits_wait;            /* For seconds the standbys have confirmed no commit ... */
    uint64_t commits_wait_ms;     /* ... since then; 0: they do, or it is not known. */
    bool has_sync_option;         /* Its command line overrides for whom commits wait. */
    bool sync_failed; /* The newest pg_sync could not be written; `progress` says why. */
    /* No synchronous standby gets WAL, and since then no write to the disk has succeeded. */
    bool disk_in_doubt;
    /* Somebody else has set synchronous_standby_names. So commits up to here may have been
     * acknowledged without a standby; 0: none. */
    uint64_t bypassed_lsn;
    uint32_t server_version; /* 150018 */
    /* Another minor version that the next start would run; 0: there is none. */
    uint32_t installed_version;
    bool cannot_load_receiver; /* That version's WAL receiver does not fit this standby. */
    uint64_t postmaster_start_wall_ms;
    struct pg_wal_start wal_start;
    /* The last loss of WAL that this daemon has found on its own primary; 0: none. */
    uint64_t old_copy_wall_ms;
    char doubted_database[64]; /* The oldest one from record.doubt_oid on; "": it is not known. */
    bool pending_restart;
    char pending_restart_reason[PG_PENDING_SIZE]; /* The text of a JSON object; "" if there is none.
                                                   */
    /* Others reach the server at this port until its restart, and not at that of connect_address.
     * 0: the port has not changed. */
    uint16_t former_port;
    struct findings findings; /* See pgctl/local/core/problem_uv.h. */
    struct pg_clients clients;
    bool stream_refused; /* It streams, but its upstream would not let it log in again. */
    /* The oldest file that the archive of this cluster may lack, as in wal_file_print(). The
     * timeline is 0 if that is not known. */
    struct pg_position unarchived;
    char archive_gap[PG_WAL_NAME_SIZE]; /* The newest file that it has lost; "": none. */
    struct pg_backups backups;
    struct pg_space space;
    bool archive_diverged;         /* The archive of the other site goes on without our last WAL. */
    char unreadable[PG_NAME_SIZE]; /* Of a primary; see files_find_unreadable(). */
    char overridden[80];           /* What ALTER SYSTEM has set and the cluster decides. */
    char vain_restore[PG_NAME_SIZE]; /* "file:line" of a restore_command that ours overrides. */
    /* The WAL behind this position, which only this node had, has no transaction of a user; 0: not
     * known. */
    uint64_t nothing_lost_lsn;
    bool cannot_rewind;      /* Its settings lack what pg_rewind needs. */
    bool checkpoint_stuck;   /* A session keeps a page locked that it has to write. */
    bool wal_lacks_room;     /* Its volume was nearly full when a server last ran. */
    bool files_commit_alone; /* synchronous_commit of the files waits for no standby. */
    bool fsync_off;          /* The setting: commits are not on disk. */
    bool set_read_only;      /* ALTER SYSTEM has set default_transaction_read_only. */
    /* A standby has read a logical slot of its primary. The copy takes effect with a restart. */
    bool slots_wait;
    bool slots_full;    /* A slot could not be made: max_replication_slots is reached. */
    bool slots_ready;   /* All copies of logical slots can be used. */
    bool slots_unready; /* A failover to this standby would lose a logical slot. */
    bool slots_late;    /* ... but only one that is newer than the switchover that waits. */
    /* The slots that a failover to this standby, or any failover from this primary, would lose. */
    struct pg_slot_names risked_slots;
    bool slots_consumed;          /* This primary has a usable ordinary logical slot. */
    bool slots_need_feedback;     /* Copies of logical slots need hot_standby_feedback. */
    char lone_slot[PG_NAME_SIZE]; /* A logical slot that only this primary has; or "". */
    char why_lone[96];
    /* A checksum of the names of the logical slots outside the settings that this primary
     * has, or that this standby has found on its upstream; 0: there are none. */
    uint32_t failover_slots;
    bool has_failover_slots; /* This server has such slots, or copies of them. */
    /* A STOPPED primary: a slot in its files of which replicas get no copy, so that a failover
     * loses it; "" if there is none. It is set before `wal_end`. */
    char uncopied_slot[PG_NAME_SIZE];
    struct pg_unmade_slots unmade_slots; /* Of the last time that this server was the primary. */
    uint32_t permanent_slot_count;       /* `permanent_slots` has only the first ones of these. */
    char permanent_slots[PG_PERMANENT_SIZE]; /* Primary: "name lsn,name lsn", where they are. */
    uint32_t replica_count;                  /* pg_stat_replication of this server. */
    struct pg_replica replicas[PG_REPLICAS_MAX];

    char progress[PG_TEXT_SIZE]; /* Of a clone, rewind, replay: "35 % of 12 GB"; "" if none. */
    /* What PREPARE_STOP does now. It is "" from before_stop on, when it is too late to call it off.
     */
    char preparing[PG_TEXT_SIZE];
    uint64_t progress_ms; /* When one of these two last changed. */
    bool may_stop;        /* PREPARE_STOP has found nothing against the stop, and goes on. */
    /* When a start or a promotion was last seen at work, even if no position moved; 0: never. */
    uint64_t worked_ms;

    /* Guard. */
    bool guard_ok;
    uint64_t free_pause;   /* FREE was done for this pause; 0: PostgreSQL is not left to users. */
    uint64_t guard_epoch;  /* The guard is armed for this epoch; 0: it is not armed. */
    uint64_t guard_fenced; /* The highest epoch whose fence has begun; 0: none. */
    uint32_t guard_rings;  /* GUARD_RING_* bits of guard_proto.h. */
    bool watchdog_failed;  /* The watchdog is required and does not work. */
    struct pg_freeze freeze;
};

static inline bool pg_is_streaming(const struct pg_facts *facts)
{
    return text_equal(facts->receiver_state, "streaming");
}

/* True if a running standby has told where its WAL ends. What was received is known to the byte.
 * Without a receiver since the start, the end is known when replay has come to it. */
static inline bool pg_has_told_end(const struct pg_facts *facts)
{
    return facts->replay_idle ||
           (facts->received_lsn != 0 && facts->received_lsn >= facts->replayed_lsn);
}

/* The timeline on which the WAL ends; 0: it is not known. */
static inline uint32_t pg_facts_timeline(const struct pg_facts *facts)
{
    return facts->run == PG_RUN_STOPPED ? facts->wal_end.timeline : facts->position.timeline;
}

#define PG_LOST_MAX       16 /* So many reports are kept. */
#define PG_LOST_TIME_SIZE 40

/* Transactions that only this node had when it was rewound or cloned. */
struct pg_lost_wal {
    char name[PG_NAME_SIZE]; /* Of the directory with the report and the WAL. */
    uint64_t wall_ms;
    uint32_t timeline;
    uint64_t from_lsn; /* The primary has the WAL before this. */
    uint64_t to_lsn;
    uint64_t transactions;                /* That were committed or prepared. */
    char first_commit[PG_LOST_TIME_SIZE]; /* As pg_waldump writes it. */
    char last_commit[PG_LOST_TIME_SIZE];
    bool wal_kept;
    bool is_spare; /* It is in "<raft.data_dir>/lost", not in "<data_dir>.lost". */
};

#define PG_STANDBYS_MAX 16
#define PG_SYNC_SIZE    ((size_t)PG_STANDBYS_MAX * 2 * PG_NAME_SIZE) /* Of all names, quoted. */

struct pg_standby {
    uint64_t node;
    char name[PG_NAME_SIZE]; /* Its application_name. */
};

/* For which standbys a commit waits before it is acknowledged. */
struct pg_sync {
    uint64_t id;     /* Grows with each change. PostgreSQL follows it when facts.sync_id says so. */
    bool holds;      /* Every commit waits until there is another rule: this is a standby. */
    bool any;        /* Any `wanted` of them count. Otherwise all of them are wanted. */
    bool strict;     /* synchronous_mode_strict is why they wait for as long as it takes. */
    bool begins;     /* By an older rule, which still counts, commits have waited for nobody. */
    uint32_t wanted; /* 0: no commit waits. */
    uint32_t count;
    struct pg_standby standbys[PG_STANDBYS_MAX];
};

enum pg_action_kind {
    PG_ACTION_NONE,
    PG_ACTION_INITDB,        /* Create the first data directory of the cluster. Do not start it. */
    PG_ACTION_START_STANDBY, /* Without an upstream: no primary_conninfo, no restore_command. */
    PG_ACTION_START_PRIMARY, /* Start it writable under `epoch`, and then write the marker. */
    PG_ACTION_PROMOTE,       /* Finish replay, run pre_promote, promote, and write the marker. */
    PG_ACTION_FOLLOW,        /* Point the standby at `upstream`, by reload where possible. */
    PG_ACTION_CUT, /* Remove primary_conninfo and restore_command everywhere, end the receiver. */
    /* Do everything in a planned stop that may take long, while the server still serves:
     * checkpoints, the replay and the cache of `successor`, then before_stop. Every other action
     * may cancel this one. It fails if this node could not follow `upstream` afterwards. Of a
     * standby it only asks whether it would start. */
    PG_ACTION_PREPARE_STOP,
    PG_ACTION_STOP,   /* As `stop` says. It ends when no process of the tree is left. */
    PG_ACTION_REWIND, /* To `upstream`. No server runs. After a failure data may be PARTIAL. */
    /* Copy `upstream`. The old files come back if that fails, and it is REFUSED if they cannot be
     * kept. If its node is 0, there is nothing to copy: restore a backup, and recover it as far as
     * the archive goes. */
    PG_ACTION_CLONE,
    /* The standby gets the WAL up to `end` from the daemon of `upstream`, whose server has died,
     * and replays it. It gives up as soon as nothing moves. */
    PG_ACTION_FETCH,
    /* Compare our WAL before `end` with that of `upstream`, whose daemon sends it. If it is
     * DIVERGED, the high-water mark is out of reach. REFUSED: there is nothing to compare. */
    PG_ACTION_COMPARE,
    PG_ACTION_RELOAD,        /* Write the configuration files anew and reload. */
    PG_ACTION_BOOTSTRAP_SQL, /* After initdb, while it is writable: roles, users, post_bootstrap. */
    /* The cluster is paused: the primary of `epoch` is left to its users. They may stop it and
     * start it again, and it is a primary without a deadline. REFUSED: it was taken back. */
    PG_ACTION_FREE,
    PG_ACTION_TAKE_BACK, /* The end of that. If it runs, the guard gets a deadline for it. */
    PG_ACTION_CALL_OFF,  /* It cancels PREPARE_STOP, and does nothing else. */
};

enum pg_stop {
    PG_STOP_FAST,
    PG_STOP_IMMEDIATE,
    PG_STOP_KILL, /* Kill every process now. */
};

struct pg_upstream {
    uint64_t node;           /* Raft id; 0: no server, see PG_ACTION_CLONE. */
    bool remote;             /* The primary of another cluster, as `standby_cluster` names it. */
    bool unproven;           /* FOLLOW: ask this server first whether its WAL goes on from ours. */
    bool end_is_open;        /* ... but ours may go on behind the end that it is asked about. */
    char slot[PG_NAME_SIZE]; /* The slot of this node there; "": it has the name of the node. */
    char own_name[PG_NAME_SIZE]; /* Its application_name there; "": the name of its settings. */
    char name[PG_NAME_SIZE];
    char host[PG_HOST_SIZE];
    uint16_t port;
    uint64_t epoch;      /* It is the grantee of this epoch ... */
    uint32_t timeline;   /* ... on this timeline ... */
    uint64_t marker_lsn; /* ... and its first commit ended here. pg_record.follow_* keeps it. */
    bool is_standby;     /* FOLLOW: it follows this grantee, and passes its WAL on. */
};

/* True if the server that is followed has no WAL of its own. */
static inline bool pg_follows_standby(const struct pg_upstream *upstream)
{
    return upstream->is_standby || (upstream->unproven && !upstream->remote);
}

/* The standby that is to take over in a planned change. */
struct pg_successor {
    uint64_t node; /* 0: there is none, or the change is urgent. */
    char name[PG_NAME_SIZE];
    bool can_archive; /* As the primary it will archive the WAL that this one leaves. */
    /* A pause, a delay or a query holds its replay up. A promotion ends that, and then it replays
     * this many bytes in a second. 0: nothing of the kind is known. */
    uint64_t held_rate;
};

#define PG_FORKS_MAX 8

/* Where a line of WAL has left its earlier timelines, newest first. */
struct pg_forks {
    uint32_t count;
    struct pg_position items[PG_FORKS_MAX];
};

/* Whether a demotion of the cluster ends when this node follows the other site. That site has to
 * get all WAL first, because people promote it next. */
enum pg_demotion {
    PG_DEMOTION_NONE,
    PG_DEMOTION_OWN,       /* These files were the last primary's. */
    PG_DEMOTION_TAKEN_OVER /* The last primary was lost before it had followed. */
};

struct pg_action {
    enum pg_action_kind kind;
    uint64_t id; /* From 1, growing. */
    uint64_t epoch;
    uint64_t pause; /* FREE, TAKE_BACK: the log entry that pauses the cluster. */
    /* START_PRIMARY, PROMOTE, TAKE_BACK: the guard gets these times before anything starts. */
    uint64_t fence_at_ms;
    uint64_t deadline_ms;
    /* PROMOTE: it begins this timeline or a later one. Other nodes may have begun those before, and
     * the last one that served is `served_timeline`. 0: whatever PostgreSQL chooses. */
    uint32_t timeline;
    uint32_t served_timeline;
    uint32_t cluster; /* PROMOTE: stands for this cluster in the name of the new timeline. */
    /* PROMOTE: the newest epoch whose first commit is in its WAL. Its record has to say so first,
     * because on a timeline of its own the position does not tell it any more. */
    uint64_t marker_epoch;
    /* START_PRIMARY, PROMOTE: so far the primary before it is known to have written, and
     * subscribers may have read all of that; 0: it was this server. */
    uint64_t passed_lsn;
    struct pg_unmade_slots unmade_slots; /* PROMOTE: as the last primary has told them. */
    bool leaves_site; /* PROMOTE: until now the cluster has followed another one. */
    bool inherits;    /* PROMOTE: it takes over the values of format/inheritance.h. */
    enum pg_stop stop;
    bool hurries;   /* CUT: from now on nothing delays replay. PREPARE_STOP: only before_stop. */
    bool observed;  /* START_STANDBY: see pg_facts. */
    bool recovers;  /* START_STANDBY: a restored backup is first recovered to its target. */
    bool renews_id; /* START_STANDBY: the data directory first gets another data_dir_id. */
    bool prepared;  /* STOP: PREPARE_STOP came before, so do not run before_stop again. */
    bool restarts; /* PREPARE_STOP: the same server starts again. REFUSED: its files forbid that. */
    bool is_replaced;      /* TAKE_BACK: another node is the primary already. */
    bool basebackup_only;  /* CLONE: use no other method of the settings. */
    bool is_reinit;        /* CLONE: an operator has asked for it, so the old files may go first. */
    bool has_spare_copies; /* CLONE: the old files may go first if they cannot be kept. */
    /* CLONE, REWIND: if the WAL behind `shared_lsn` may have a commit, the action fails, and the
     * record gets `kept_epoch`. */
    bool keeps_commits;
    enum pg_demotion demotion; /* FOLLOW the other site. */
    /* FOLLOW an unproven server: where the WAL of this node ends. FETCH: where that of `upstream`
     * does. */
    struct pg_position end;
    /* FOLLOW, START_STANDBY: those between the end of our WAL and the server to follow. */
    struct pg_forks forks;
    uint64_t shared_lsn; /* CLONE, REWIND: only this node has the WAL behind it; 0: it has none. */
    bool shares_more;    /* After a restore the grants do not tell how much more WAL both have. */
    struct pg_upstream upstream;
    /* PREPARE_STOP: work that only shortens the outage ends by this time; 0: there is no limit. */
    uint64_t until_ms;
    struct pg_successor successor; /* PREPARE_STOP */
    uint64_t system_identifier;    /* CLONE, FOLLOW: refuse another one. */
};

enum pg_result {
    PG_RESULT_OK,
    PG_RESULT_FAILED,  /* `text` says why. The action may be tried again. */
    PG_RESULT_REFUSED, /* The guard, pre_promote or a wrong system identifier forbids it. */
    PG_RESULT_CANCELLED,
    PG_RESULT_DAMAGED,  /* CLONE: the source has a damaged page. `text` is its file. */
    PG_RESULT_DIVERGED, /* FOLLOW: `position` is where the WAL of both parts. */
};

struct pg_action_done {
    uint64_t id;
    enum pg_action_kind kind;
    enum pg_result result;
    struct pg_position
        position; /* STOP: end of WAL (the shutdown checkpoint's end when clean);
                     START_PRIMARY, PROMOTE: timeline and end of the marker commit. */
    char text[PG_TEXT_SIZE];
};

/*
 * The slots that should exist on this server. There is one for each other member that runs
 * PostgreSQL, and on a standby also one for each permanent slot of the primary. So after a failover
 * the new primary still has the WAL that a member or a reader lacks.
 */
#define PG_SLOTS_MAX 32
struct pg_slot {
    char name[PG_NAME_SIZE];
    uint64_t node;      /* Its member; 0: it is a permanent slot. */
    uint64_t absent_ms; /* For how long the member is silent. See member_slots_ttl. */
    bool elsewhere;     /* Its member or reader does not stream from this server. */
    bool is_idle;       /* Its member says that it has no stream. */
    bool is_full;       /* Its member lacks the disk space to follow. */
    uint64_t lsn;       /* On a standby the slot moves forward to here; 0: it does not move. */
};

struct pg_slots {
    uint32_t count;
    struct pg_slot items[PG_SLOTS_MAX];
    uint64_t primary;     /* The node that knows where the readers of permanent slots are. */
    bool needs_no_copies; /* Of logical slots: no failover would gain from them. */
    struct pg_position unarchived;      /* For a standby: what the facts of its primary say. */
    char archive_gap[PG_WAL_NAME_SIZE]; /* The same. */
    uint32_t failover_slots;            /* The same. */
    bool is_primary_away;               /* No other node is known to be writable. */
    bool needs_feedback;     /* The copies of the primary's slots need hot_standby_feedback. */
    bool is_change_due;      /* A switchover waits, so new slots are copied at once. */
    bool wants_size;         /* A member waits to hear pg_space.size. */
    bool times_disk;         /* The primary waits to hear how long a sync takes here. */
    uint32_t repositories;   /* Other members have backups in these; bit 2 stands for repo2. ... */
    bool knows_repositories; /* ... They use no others. */
    /* The slot names of the members that never stream from this server, itself among them. */
    uint32_t slotless_count;
    char slotless[PG_STANDBYS_MAX][PG_NAME_SIZE];
};

/* Callbacks of the settings: on_start, on_stop, on_restart, on_reload, on_role_change. */
enum pg_callback {
    PG_CALLBACK_NONE,
    PG_CALLBACK_START,
    PG_CALLBACK_STOP,
    PG_CALLBACK_RESTART,
    PG_CALLBACK_RELOAD,
    PG_CALLBACK_ROLE_CHANGE,
};

/* True if two machines confirm WAL to this server under this application_name. */
bool pg_has_twins(const struct pg_facts *facts, const char *name);

/* Makes the value of synchronous_standby_names. */
void pg_sync_names(const struct pg_sync *sync, struct text *out);

const char *pg_data_name(enum pg_data data);
const char *pg_run_name(enum pg_run run);
const char *pg_action_name(enum pg_action_kind kind);
const char *pg_result_name(enum pg_result result);

/* Makes the name of the replication slot from the name of the member. It is in lower case, - and .
 * become _, and other characters become u<code>. */
void pg_slot_name(const char *member, char *slot, unsigned long size);

#endif
