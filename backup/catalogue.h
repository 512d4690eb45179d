/*
 * backup/catalogue.h - the backups that a stanza of pgBackRest has. Pure.
 *
 * The repository is the only memory. A backup that a failover has cut off is not in it, so it is
 * still due on whichever node is the primary next.
 */
#ifndef PGBATON_BACKUP_CATALOGUE_H
#define PGBATON_BACKUP_CATALOGUE_H

#include <stdbool.h>
#include <stdint.h>

#include "backup/note.h"
#include "conf/conf.h"
#include "pgfiles/position.h"

#define BACKUPS_DAY_MS       UINT64_C(86400000)
#define BACKUPS_HISTORY_MAX  16
#define BACKUPS_SEGMENT_SIZE 25

/* How a comment begins that a restore leaves in the history of its timeline. "N at MS" follows. */
#define BACKUPS_RESTORED "# pgbaton left timeline "

struct backups_item {
    char label[BACKUPS_LABEL_SIZE];
    bool is_full;
    bool is_current;    /* It is of the database that the stanza has now. */
    uint64_t system_id; /* Of its database. */
    uint32_t major;
    uint64_t start_wall_ms; /* pgBackRest knows only whole seconds. */
    uint64_t stop_wall_ms;
    uint32_t timeline;     /* 0: it was made while PostgreSQL was stopped. */
    uint64_t start_lsn;    /* 0: pgBackRest before 2.38 does not tell, ... */
    uint64_t stop_lsn;     /* ... and then this is the end of `stop_segment`. */
    uint64_t bytes;        /* Of the restored data. */
    uint64_t stored_bytes; /* What it adds to the repository. */
    char start_segment[BACKUPS_SEGMENT_SIZE];
    char stop_segment[BACKUPS_SEGMENT_SIZE];
    bool has_bad_pages; /* Their checksums were wrong on the node already. */
    bool is_broken;     /* The last verification has refused it, or its full backup. */
    bool lacks_wal;     /* Only backups_find_damage() sets this. */

    /* From its annotations. Without them all of these are 0. */
    uint32_t cluster; /* The upper half of its Raft id, which `recover` keeps. */
    char node[CONF_NAME_MAX];
    bool is_repair;
    bool follows_gap;
    bool is_scheduled;           /* An expiry was to follow this backup. */
    uint64_t tablespace_wall_ms; /* After this time a tablespace was made that older ones lack. */
};

struct backups {
    bool has_stanza; /* Otherwise only the next two may be set. */
    bool is_encrypted;
    bool is_locked; /* pgBackRest makes a backup on this machine. */
    uint64_t system_id;
    uint32_t major;
    uint64_t former_ids[BACKUPS_HISTORY_MAX]; /* Of the last databases before it; 0: none. */
    char archive_max[25];                     /* The last segment by name; "": none. */
    uint32_t count;
    struct backups_item *items;   /* The oldest one is first. */
    char archive_id[24];          /* The folder of the database's WAL, such as "15-1". */
    uint32_t segment_bytes;       /* As the backups suggest. Never 0 with a stanza. */
    struct backups_note verified; /* When the last verification began, and what it has refused. */
    struct backups_note damage;   /* When a primary last found new damage, and all that it knew. */
};

/* A hash of the stanza and its repository. */
uint32_t backups_place(const struct conf_backup *conf);

enum backups_owner {
    BACKUPS_NOBODYS, /* There is no such stanza. */
    BACKUPS_OURS,
    BACKUPS_INHERITED, /* Ours from before a major upgrade, or before the way back from one. */
    BACKUPS_FOREIGN,   /* To take it over would let the backups of another cluster expire. */
};

enum backups_owner backups_owner(
    const struct backups *backups, const struct conf_backup *conf, uint64_t system_id);

/* Of the database that the stanza has now. NULL: it has no backup. */
const struct backups_item *backups_oldest(const struct backups *backups);
const struct backups_item *backups_newest(const struct backups *backups);
const struct backups_item *backups_newest_full(const struct backups *backups);

/* True if backups say which cluster has made them, and none names this one. Each copy of a database
 * has its system identifier, so backups_owner() cannot tell. */
bool backups_belong_to_other(const struct backups *backups, uint32_t cluster);
/* NULL: there is none. */
const struct backups_item *backups_newest_foreign(const struct backups *backups, uint32_t cluster);
const struct backups_item *backups_oldest_own(const struct backups *backups, uint32_t cluster);

/* The size of a segment that fits each `start_lsn`. In doubt it is the usual one. */
uint32_t backups_find_segment_bytes(const struct backups *backups);

/* Sets `segment_bytes`, and with it `stop_lsn` of each item for which pgBackRest tells none. */
void backups_set_segment_bytes(struct backups *backups, uint32_t bytes);

/* Sets `is_broken` of each item by `verified`. */
void backups_mark_broken(struct backups *backups);

/* The first time that a recovery from this backup can reach. */
uint64_t backups_first_wall_ms(const struct backups_item *backup);

/* False if a restore has left this backup on an abandoned timeline, so that it cannot be recovered
 * up to the present. `history` is the history file of the server's timeline. */
bool backups_lead_to(const struct backups_item *item, uint32_t timeline, const char *history);

/* A comment BACKUPS_RESTORED. */
struct backups_left {
    uint32_t timeline;
    uint64_t wall_ms;
    uint64_t end_lsn; /* All commits of that timeline lie before this position; 0: not known. */
};

/* Reads the next one in a history, and moves `history` behind it. False after the last one. */
MUST_CHECK bool backups_next_left(const char **history, struct backups_left *left);

#endif
