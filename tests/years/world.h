/*
 * tests/years/world.h - one simulated year: a cluster, the schedule of its backups, and a
 * repository.
 *
 * Each year has a process of its own, so the world is global, and begins as all zeros. A time with
 * `wall` in its name is of the clock that jumps.
 */
#ifndef PGBATON_TESTS_YEARS_WORLD_H
#define PGBATON_TESTS_YEARS_WORLD_H

#include "base/assert.h"
#include "base/number.h"
#include "tests/years/repository.h"

#define NEVER         UINT64_MAX
#define SEGMENT_BYTES (UINT32_C(1) << 28) /* So a folder of the archive fills in a few days. */
#define RECORD_BYTES  64
#define COMMITS_MAX   8192
#define HISTORY_SIZE  16384
#define DOZE_MS       (12 * HOUR) /* The simulator skips routine looks for up to this long. */

/* The number of a commit stands for all data up to it. */
struct commit {
    uint32_t parent;
    struct pg_position at;
    uint64_t wall_ms;
};

struct timeline {
    uint32_t parent;
    uint64_t begin_lsn;
    char history[HISTORY_SIZE];
};

struct fake_cluster {
    struct fake_server server;
    uint32_t number;
    bool archives;
    uint32_t running_backups;
    uint32_t backup_count;
    uint64_t backup_ms; /* When the last one has stopped. */
    uint64_t restored_wall_ms;
    char verified[2000]; /* What `backup verify` has left for the daemon. */
    struct timeline timelines[FAKE_TIMELINES_MAX];
    uint32_t commit_count;
    struct commit commits[COMMITS_MAX];
};

/* A program that takes time. */
struct job {
    uint64_t end_ms; /* 0: none runs. */
    struct fake_process process;
};

/* The checks take each excuse from here, and none from the schedule's own state. */
struct truth {
    uint64_t troubled_ms; /* The last event, or the last moment at which no backup could work. */
    uint64_t harmed_ms;   /* The last event that may split a window. */
    uint64_t changed_ms;  /* A file has gone, or a verification has ended. */
    uint64_t surveyed_ms; /* The `info` before the daemon's last listing. */
    uint64_t
        verified_ms;    /* The beginning of the last verification whose result still exists, ... */
    uint64_t stored_ms; /* ... and of the last one that was followed by an annotation. */
    uint64_t jumped_ms; /* This daemon has seen the clock jump ahead. */
    uint64_t unexplained_ms; /* The backup that followed a gap has expired. */
    uint64_t branched_ms;    /* WAL beyond a fork was left behind, or has reached the archive. */
    uint64_t branched_wall_ms;
    uint64_t latest_wall_ms;
    uint64_t free_bytes; /* What `stat` has last told the daemon. */
};

struct world {
    struct conf_backup conf;
    bool is_paused;
    const char *cron; /* The arguments of the user's daily backup, or NULL. */
    struct truth truth;
    struct fake_cluster cluster;
    struct fake_repository repository;
    struct fake_repository offsite; /* repo2, in the years of offsite.h. */
};

extern struct world world;

static inline uint64_t now_ms(void)
{
    return world.cluster.server.now_ms;
}

static inline uint64_t now_wall_ms(void)
{
    return world.cluster.server.wall_ms;
}

/* --- story.c --- */

void story_open(void);
void story_begin(uint64_t seed);
uint64_t draw(uint64_t low, uint64_t high);
bool one_in(uint64_t count);
PRINTF(1, 2) void tell(const char *format, ...);
/* Adds to the first line, which has the settings. */
PRINTF(1, 2) void tell_setting(const char *format, ...);
/* These count `what`, which must be a literal. The second one tells it too. */
void tally(const char *what);
void happen(const char *what);
PRINTF(1, 2) NORETURN void fail(const char *format, ...);
/* Four results are valid at a time. */
const char *date(uint64_t wall_ms);
void story_print(uint32_t line_count);
void story_print_counts(void);

/* --- cluster.c --- */

void cluster_init_database(void);
void cluster_commit(void);
void cluster_switch_segment(void);
/* Call this when the archive may take files again. */
void cluster_archive(void);
/* Begins the next timeline at this position. */
void cluster_promote(struct pg_position fork);
/* Goes back to just before this commit. */
void cluster_restore(uint32_t commit);
void cluster_set_clock_back(uint64_t ms);
bool cluster_saw_twice(uint64_t wall_ms);
uint32_t cluster_served(uint64_t wall_ms);
/* The timeline that has this LSN, on the way to `timeline`. */
uint32_t cluster_timeline_at(uint32_t timeline, uint64_t lsn);
void job_begin(struct job *job, const struct backups_call *call);
void job_end(struct job *job);
void job_kill(struct job *job);

/* --- daemon.c --- */

uint64_t daemon_next_ms(void);
void daemon_run(void);
void daemon_wake(void);
/* The clock has jumped ahead. A daemon that has not read it before cannot know that. */
void daemon_note_jump(void);
void daemon_reload(void);
void daemon_stop_postgres(void);
void daemon_replace(void);

/* --- people.c --- */

void people_set_up(void);
uint64_t people_next_ms(void);
void people_run(void);
void people_back_up(bool is_full);
void people_verify(void);
void people_kill_job(void);
/* The last time up to `wall_ms` at which a backup became due. */
uint64_t last_slot_wall_ms(uint64_t wall_ms);

/* --- events.c --- */

void events_live_year(uint64_t seed);
/* It is away for up to an hour. */
void events_lose_share(void);
/* Sometimes brings the next event forward, so that it meets a task of this length. */
void events_aim(uint64_t within_ms);

/* --- restore.c --- */

struct restored {
    const char *failure; /* NULL: it has worked. */
    char label[BACKUPS_LABEL_SIZE];
    bool has_avoided; /* It has passed over a backup with damaged pages. */
    uint32_t commit;
    uint32_t next_commit; /* Replay has stopped before this one; 0: it came to the end. */
};

/* Restores on an empty machine. NEVER stands for the end of the archive. */
struct restored restore_to(uint64_t wall_ms);
/* True while a restore may need --timeline, because a failover has left WAL behind. */
bool restore_may_branch(void);
bool is_damage_known(uint64_t damaged_ms);
/* Of the current database. NULL: it is missing, or known to be damaged. */
const struct fake_segment *readable_segment(struct pg_position at);

/* --- check_windows.c, check_expiry.c and check_calendar.c --- */

struct pg_windows;

void check_windows(const struct pg_windows *windows);
void check_before_expiry(void);
void check_after_expiry(void);
void check_bounds(void);
bool is_calm_for(uint64_t ms);
void check_due_backups(void);
void check_new_backup(const struct fake_backup *backup);

#endif
