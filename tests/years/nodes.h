/*
 * tests/years/nodes.h - the three nodes of a year, and the way of WAL from them into the archive.
 *
 * Only archive_daemon.c and its tasks know the core backup/archive/. All else is the world in which
 * that core lives, and the checks judge by this world alone.
 */
#ifndef PGBATON_TESTS_YEARS_NODES_H
#define PGBATON_TESTS_YEARS_NODES_H

#include "findings/finding.h"
#include "tests/years/world.h"

#define NODE_COUNT    3
#define WAL_FILES_MAX 1024
#define WAL_NAME_SIZE 48
#define DISK_SEGMENTS 80

#define EACH_NODE(each) for (struct fake_node *each = nodes; each < nodes + NODE_COUNT; each++)

enum mark {
    MARK_NONE,
    MARK_READY,
    MARK_DONE,
};

struct wal_name {
    struct pg_position begin; /* The LSN 0 stands for the history of the timeline. */
    bool is_partial;
};

struct wal_file {
    struct wal_name name;
    uint64_t end_lsn; /* Files with the same name and the same end have the same contents. */
    uint32_t commit;  /* The last one before that end. */
    enum mark mark;
    uint64_t marked_ms;
};

struct pg_wal {
    uint32_t count;
    uint32_t segment_count;
    uint32_t ready_count;
    struct wal_file files[WAL_FILES_MAX]; /* By name. */
    struct pg_position backup;            /* The newest ".backup" names this segment. */
    char backup_name[WAL_NAME_SIZE];
};

/* One run of archive_command. */
struct push {
    bool runs;
    struct wal_file file;
    uint64_t begun_ms;
    uint64_t end_ms; /* Unless the archive hangs. */
};

struct archiver {
    struct push push;
    bool is_paused; /* The daemon has emptied archive_command. */
    uint32_t attempts;
    uint64_t wake_ms;
    uint64_t segment_ms; /* It has last sent a segment then. */
    /* These are pg_stat_archiver. */
    uint64_t archived_count;
    uint64_t archived_ms;
    uint64_t failed_ms;
    struct wal_name failed;
    char failed_name[WAL_NAME_SIZE];
    bool has_failed; /* The last call has. */
};

enum role {
    ROLE_DOWN,
    ROLE_STANDBY,
    ROLE_PRIMARY,
    ROLE_STOPPING, /* A primary that only waits for its archiver. */
};

/* What others see of a daemon. */
struct shown {
    struct pg_position oldest; /* Its status names the oldest file that the archive may lack. */
    struct pg_position gap;    /* Its note names this file as lost. */
    bool has[FINDING_UNKNOWN]; /* Its findings, as a set and as a list. */
    uint32_t count;
    enum finding_code codes[8];
};

struct fake_node {
    const char *name;
    struct shown shown;
    uint64_t changed_ms;   /* Its daemon has started, or its server has got another role. */
    uint64_t refused_ms;   /* Its own calls have failed since then; 0: the last has not. */
    uint64_t lost_ms;      /* Its daemon has last ended then. */
    uint64_t back_ms;      /* The daemon starts then, ... */
    uint64_t follow_ms;    /* ... and it makes PostgreSQL follow no sooner than this. */
    uint64_t cut_until_ms; /* Until then neither WAL nor a status gets here. */

    uint64_t data_dir_id;
    enum role role;
    bool has_daemon;
    bool was_primary; /* Its control file says so. */
    bool follows;
    bool owes_last_wal; /* It was restarted as the last node, and no primary has come since. */
    uint64_t start_id;
    struct pg_position at;
    uint64_t looked_lsn; /* Where it was at the last look of its daemon. */
    uint32_t commit;
    bool has_heard; /* It has had time to note what the archive lacks for this directory. */
    bool was_short; /* Of room, since the archive last had all its WAL. */
    struct pg_wal wal;
    struct archiver archiver;

    uint64_t cloned_lsn;          /* It has never had the WAL before this position. */
    uint64_t raised_bytes;        /* Its daemon has raised wal_keep_size to this. */
    uint64_t daemon_ms;           /* That daemon has started then. */
    struct pg_position heard_gap; /* The primary has last told it of this gap, ... */
    uint64_t heard_gap_ms;        /* ... for the first time then. */

    uint64_t redo_lsn;
    uint64_t checkpointed_ms;
    uint64_t next_redo_lsn;
    uint64_t checkpoint_end_ms;   /* 0: none runs. */
    uint64_t forced_ms;           /* Since then the daemon waits for one; 0: it does not. */
    uint64_t last_forced_span_ms; /* It has waited this long for the last one. */
    uint32_t redo_timeline;
    bool is_checkpoint_owed; /* The one for which it waits has not begun yet. */

    bool lacks_room;         /* PostgreSQL is about to end, because it cannot make a segment. */
    uint32_t added_segments; /* The user has enlarged the disk by so much. */
    uint64_t full_ms;        /* PostgreSQL has ended on a full disk then; 0: it has run since. */

    uint64_t slot_lsns[NODE_COUNT]; /* For the other members; NEVER: there is no slot. */
    uint64_t seen_ms;               /* The primary has seen this member then. */
};

/* What the three nodes have in common. */
struct site {
    struct fake_node *primary; /* NULL: nobody can write ... */
    uint64_t lost_ms;          /* ... since then. */

    bool has_user_command; /* It refuses a file that the archive has. */
    bool has_restore_command;
    bool has_offsite;         /* There is a repo2, and only that one is ever slow or hangs. */
    bool hands_over;          /* hand_over_archiving */
    bool is_command_empty;    /* The user has paused the archiving. */
    uint32_t kept_segments;   /* wal_keep_size */
    uint32_t table_segments;  /* The tables take so much of each disk, ... */
    uint32_t import_segments; /* ... and an import so much more. */
    uint64_t checkpoint_ms;   /* No checkpoint takes longer. */
    uint64_t user_slot_lsn;   /* On the primary; NEVER: there is none. */

    bool restarts_daemon; /* The service manager has queued a restart or a reboot. */

    bool is_slow;
    bool hangs;
    uint64_t push_ms; /* A call takes up to this long while the archive is slow. */

    struct pg_position promised; /* The next primary must have the WAL up to here. */
};

extern struct fake_node nodes[NODE_COUNT];
extern struct site site;

static inline uint64_t segment_lsn(uint64_t lsn)
{
    return lsn - lsn % SEGMENT_BYTES;
}

static inline uint64_t bytes_of(uint64_t segments)
{
    return segments * SEGMENT_BYTES;
}

/* The wal_keep_size in effect. */
static inline uint64_t kept_bytes(const struct fake_node *node)
{
    return u64_max(bytes_of(site.kept_segments), node->raised_bytes);
}

static inline bool is_segment(struct wal_name name)
{
    return name.begin.lsn != 0 && !name.is_partial;
}

static inline bool is_cut(const struct fake_node *node)
{
    return node->cut_until_ms > now_ms();
}

static inline bool is_silent_for(const struct fake_node *member, const struct fake_node *node)
{
    return member != node && (!member->has_daemon || is_cut(member) || is_cut(node));
}

static inline bool misses_member(const struct fake_node *node)
{
    EACH_NODE (member) {
        if (is_silent_for(member, node)) {
            return true;
        }
    }
    return false;
}

static inline bool may_give_up(void)
{
    return world.conf.stanza != NULL && world.conf.allow_gap && !world.is_paused;
}

/* --- pg_wal.c: the files of one node. A search returns NULL if it finds nothing. --- */

/* The order of the names in a directory. */
int wal_compare(struct wal_name one, struct wal_name other);
/* Four results are valid at a time. */
const char *wal_print(struct wal_name name);
struct wal_file *wal_find(struct fake_node *node, struct wal_name name);
/* Adds the file, or replaces its contents. It keeps the mark of a file that it replaces. */
struct wal_file *wal_put(struct fake_node *node, const struct wal_file *file);
void wal_mark(struct fake_node *node, struct wal_file *file, enum mark mark);
void wal_remove(struct fake_node *node, struct wal_file *file);
uint32_t wal_count_waiting_segments(const struct fake_node *node);
uint32_t disk_total_segments(const struct fake_node *node);
uint32_t disk_free_segments(const struct fake_node *node);

/* --- archive.c: what archive_command and restore_command reach --- */

enum push_exit {
    PUSH_OK = 0,
    PUSH_REFUSED = 1,
    PUSH_OTHER_CONTENTS = 45,
    PUSH_FAILED = 104,
};

/* It takes files now, but it may be slow. */
bool archive_works(void);
/* auto_backup is on, and the repository does not know this database yet. */
bool archive_awaits_stanza(void);
/* This file has arrived whole at some time, even if it has expired or was damaged since. */
bool archive_has_got(struct wal_name name);
/* NULL: restore_command fails. The result is valid until the next call. */
const struct wal_file *archive_fetch(struct wal_name name);
/* A call that was killed has left this file there, whole or in part. */
bool archive_has_orphan(struct wal_name name);
void archive_remove(struct wal_name name);
void archive_begin_anew(void);
/* For one of several repositories. False if it does not take the file. */
bool archive_deliver(struct fake_repository *into, const struct wal_file *file);
void push_begin(struct push *push, const struct wal_file *file);
/* NEVER if none runs, or if it hangs. */
uint64_t push_end_ms(const struct push *push);
enum push_exit push_end(struct push *push);
void push_kill(struct push *push);

/* --- archiver.c: the archiver of PostgreSQL --- */

bool archiver_has_command(const struct fake_node *node);
const struct wal_file *archiver_next_file(const struct fake_node *node);
/* Its next file is one that a killed call has left in an archive that refuses it now. */
bool archiver_is_stuck(const struct fake_node *node);
void archiver_wake(struct fake_node *node);
/* Returns when it has to run again. */
uint64_t archiver_run(struct fake_node *node);

/* --- postgres.c: the server of one node --- */

/* Gives each node a new data directory that ends at the position of world.cluster.server. */
void postgres_replace_all(struct fake_node *primary);
/* The primary has written up to that position. */
void postgres_note_write(struct fake_node *node);
/* It does nothing but set `lacks_room` if the disk is full. */
void postgres_switch_segment(struct fake_node *node);
void postgres_note_backup(struct fake_node *node, uint64_t start_lsn);
bool postgres_can_start(const struct fake_node *node);
void postgres_start(struct fake_node *node, enum role role);
void postgres_begin_stop(struct fake_node *node);
void postgres_end_stop(struct fake_node *node);
void postgres_crash(struct fake_node *node);
void postgres_promote(struct fake_node *node);
bool postgres_has(const struct fake_node *node, struct pg_position position);
/* False if the primary has removed WAL that this node needs. */
bool postgres_follow(struct fake_node *node);
void postgres_rewind(struct fake_node *node);
void postgres_clone(struct fake_node *node);

/* --- checkpoint.c: checkpoints, restartpoints and slots --- */

/* Slots keep the WAL from here on; NEVER: there is none. */
uint64_t slots_oldest_lsn(const struct fake_node *node);
void checkpoint_begin(struct fake_node *node);
/* The command CHECKPOINT. */
void checkpoint_force(struct fake_node *node);
void checkpoint_at_once(struct fake_node *node);
/* Returns when it has to run again. */
uint64_t checkpoint_run(struct fake_node *node);

/* --- pulse.c: when the daemons look --- */

/* Something has changed, so the daemons look as often as real ones for a while. */
void pulse_quicken(void);
bool pulse_is_quick(void);
/* Lets the nodes do all that is due. Returns when this has to be called again. */
uint64_t pulse_run(void);

/* --- manager.c: what ha/ and the actions of pgctl/ do with the nodes --- */

enum change {
    CHANGE_SWITCHOVER,
    CHANGE_RESTART,     /* Of the primary's PostgreSQL. */
    CHANGE_STOP_DAEMON, /* The primary's daemon is stopped, and a replica takes over. */
    CHANGE_STOP_ALL,    /* The replicas are stopped first, and the primary last. */
};

void manager_set_up(void);
/* A primary serves, all nodes follow it, and no change is under way. */
bool manager_is_at_rest(void);
/* The machine is gone for this long. */
void manager_lose_node(struct fake_node *node, uint64_t away_ms);
/* The daemon is killed and starts again, while PostgreSQL goes on. */
void manager_kill_daemon(struct fake_node *node);
/* Restarts PostgreSQL on all nodes, so that a new archive_mode takes effect. */
void manager_restart_all(void);
/* After initdb, an upgrade or a restore, each node has a new data directory. */
void manager_replace_data(void);
void manager_clone(struct fake_node *node);
/* The next primary will be lost before any other node follows it. */
void manager_doom_next_primary(void);
/* For planned.c: the primary is gone. `successor` may be NULL. */
void manager_hand_over(struct fake_node *successor, bool is_planned);
void manager_end_server(struct fake_node *node);
void manager_end_daemon(struct fake_node *node, uint64_t away_ms);
uint64_t manager_run(void);

/* --- planned.c: the planned stops of a primary --- */

/* It does nothing if there is no primary, or another change is under way. */
void planned_begin(enum change change);
bool planned_is_under_way(void);
bool planned_has(const struct fake_node *node);
/* The primary is still shutting down. */
bool planned_holds_election(void);
/* This node's daemon or server has ended by force. */
void planned_abort(const struct fake_node *node);
uint64_t planned_run(void);

/* --- storms.c and writer.c: what befalls the nodes --- */

void storm_begin(void);
bool storm_is_under_way(void);
uint64_t storm_run(void);
/* False if the year has had nearly as many timelines as the fake can hold. */
bool storm_has_timelines(void);
void storm_fail_over(void);

void writer_begin_batch(void);
void writer_begin_import(void);
/* The time in which the running batch takes one more segment of a disk; NEVER: none runs. */
uint64_t writer_pace_ms(void);
uint64_t writer_run(void);

/* --- operator.c: what users do about a warning --- */

uint64_t operator_run(void);

#endif
