/*
 * tests/years/repository.h - a fake pgBackRest with one stanza. It reads the real argument lists.
 *
 * tests/e2e/backup/test_fake_repository.py holds it against the real program.
 */
#ifndef PGBATON_TESTS_YEARS_REPOSITORY_H
#define PGBATON_TESTS_YEARS_REPOSITORY_H

#include "backup/pgbackrest/call.h"

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)

#define FAKE_BACKUPS_MAX   2048
#define FAKE_SEGMENTS_MAX  8192
#define FAKE_TIMELINES_MAX 128
#define FAKE_DATABASES_MAX 4
#define FAKE_OUTPUT_SIZE   (FAKE_SEGMENTS_MAX * 128)

/* What each thing takes on the share. */
#define FULL_BYTES           UINT64_C(1000000)
#define DIFF_BYTES           UINT64_C(20000)
#define STORED_SEGMENT_BYTES UINT64_C(2000)

struct fake_segment {
    uint32_t database;
    struct pg_position begin;
    uint32_t commit; /* The last one before its end. */
    char name[BACKUPS_SEGMENT_SIZE];
    char entry[120]; /* What repo-ls prints of it. */
    uint64_t arrived_wall_ms;
    uint64_t damaged_ms; /* 0: it is whole. */
};

struct fake_backup {
    struct backups_item item;
    char type;                      /* F, D or I, as in its label. */
    char prior[BACKUPS_LABEL_SIZE]; /* It needs the files of this one; or "". */
    uint32_t database;
    uint32_t commit; /* The last one before its start. */
    uint64_t begun_ms;
    uint64_t ended_ms;
    uint64_t damaged_ms; /* Since then a file that it needs is damaged; 0: none is. */
    struct backups_note verified;
    struct backups_note damage;
};

/* The options of an expiry. Each is 0 if it is not set. */
struct fake_retention {
    uint64_t full;
    bool is_by_days;
    uint64_t diff;
    uint64_t archive;
    const char *set;
};

struct fake_database {
    uint64_t system_id;
    uint32_t major;
    const char *histories[FAKE_TIMELINES_MAX]; /* Borrowed; NULL: the archive lacks it. */
};

/* What pgBackRest sees of PostgreSQL and of the clocks. */
struct fake_server {
    uint64_t now_ms;
    uint64_t wall_ms;
    uint64_t system_id;
    uint32_t major;
    struct pg_position at;
    uint32_t commit;
    bool has_bad_pages;
};

struct fake_repository {
    struct fake_retention file; /* These two are what pgbackrest.conf says. */
    bool never_expires;

    uint64_t total_bytes;
    bool is_filled; /* Somebody else takes each free byte. */
    bool is_absent;
    bool is_locked;

    uint32_t segment_bytes;
    uint32_t database; /* The current one, from 1 on; 0: there is no stanza. */
    struct fake_database databases[FAKE_DATABASES_MAX];
    uint32_t backup_count;
    struct fake_backup backups[FAKE_BACKUPS_MAX];
    uint32_t segment_count;
    struct fake_segment segments[FAKE_SEGMENTS_MAX]; /* By database, and then by name. */
};

enum fake_exit {
    FAKE_OK = 0,
    FAKE_FALSE = 1,
    FAKE_OTHER_STANZA = 28,
    FAKE_OLD_LABEL = 29,
    FAKE_LOCKED = 50,
    FAKE_OTHER_DATABASE = 51,
    FAKE_MISSING = 55,
    FAKE_NO_ROOM = 64,
    FAKE_BAD_SET = 75,
    FAKE_WAL_LATE = 82,
    FAKE_EXPIRY_FAILS = 104,
};

/* One run of a program. */
struct fake_process {
    struct backups_call call;
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1];
    const struct fake_command *command;
    uint64_t begun_ms;
    bool has_lock;
    bool makes_backup;
    struct fake_backup backup;
    enum fake_exit status;
    struct text out;
    char output[FAKE_OUTPUT_SIZE];
};

/* --- repository.c: the files. A search returns NULL if it finds nothing. --- */

uint64_t fake_free_bytes(const struct fake_repository *repository);
bool fake_takes_wal(const struct fake_repository *repository, const struct fake_server *server);
void fake_name_segment(const struct fake_repository *repository, struct pg_position at, char *name);
void fake_push(
    struct fake_repository *repository, struct pg_position begin, uint32_t commit,
    uint64_t wall_ms);
struct fake_segment *fake_find_segment(
    struct fake_repository *repository, uint32_t database, struct pg_position at);
struct fake_backup *fake_find_backup(struct fake_repository *repository, const char *label);
/* The newest backup of the current database that has one of these types. */
struct fake_backup *fake_newest(struct fake_repository *repository, const char *types);
void fake_remove_segment(struct fake_repository *repository, uint32_t index);
/* These two also hit the backups that build on this one. */
void fake_remove_backup(struct fake_repository *repository, uint32_t index);
void fake_damage_backup(struct fake_repository *repository, uint32_t index, uint64_t now_ms);
/* What backups_parse() makes of `info`. The caller frees the items. */
void fake_info(const struct fake_repository *repository, struct backups *found);

/* --- expire.c --- */

enum fake_exit fake_expire(
    struct fake_repository *repository, struct fake_retention retention, uint64_t wall_ms);

/* --- program.c. A process takes its lock when it begins, and acts when it ends. --- */

void fake_begin(
    struct fake_repository *repository, const struct fake_server *server,
    struct fake_process *process, const struct backups_call *call);
void fake_end(
    struct fake_repository *repository, const struct fake_server *server,
    struct fake_process *process);
void fake_kill(struct fake_repository *repository, struct fake_process *process);
const char *fake_failure(enum fake_exit status);

/* --- script.c --- */

int fake_follow_script(void);

#endif
