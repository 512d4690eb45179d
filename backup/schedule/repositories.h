/*
 * backup/schedule/repositories.h - one schedule for each repository of pgbackrest.conf. Pure.
 *
 * The schedules run side by side, so a repository that hangs holds up no look at another. They only
 * take turns at work that needs pgBackRest's lock.
 *
 * A *part* is the schedule of the repository with that number, or with 0 the search for further
 * repositories. The events of a task go to its part, and all other events to each part in order.
 */
#ifndef PGBATON_BACKUP_SCHEDULE_REPOSITORIES_H
#define PGBATON_BACKUP_SCHEDULE_REPOSITORIES_H

#include "backup/schedule/state.h"

#define REPOSITORIES_SEARCH 0
#define REPOSITORIES_PARTS  (BACKUPS_REPOSITORIES + 1)

/* All zero is the state of a new daemon. Only repositories.c uses the fields. */
struct repositories {
    struct repositories_search {
        bool is_known;
        uint32_t further;     /* The set that the last search has found. */
        uint64_t searched_ms; /* When the last one began; 0: a search is wanted. */
        uint32_t asks_for;    /* The number in the question that runs; 0: none does. */
        uint32_t found;
        bool was_primary;
        bool was_stuck;
    } search;
    uint32_t last_backup; /* The repository of the daemon's last backup; 0: there was none. */
    struct repositories_item {
        uint64_t last_wall_ms; /* Of its newest backup, when it last had the stanza. */
        bool is_plain;         /* It was not encrypted then. */
        bool met_file_copy;
        char gap[BACKUPS_SEGMENT_SIZE]; /* No backup there has begun behind this one. */
        struct schedule schedule;
    } items[BACKUPS_REPOSITORIES];
};

/* As the functions of schedule.h. `conf` of the facts is the section auto_backup. */
void repositories_step(
    struct repositories *all, uint32_t part, const struct schedule_facts *facts,
    const struct schedule_event *event, struct schedule_update *update);
uint64_t repositories_wake_ms(const struct repositories *all, const struct schedule_facts *facts);
void repositories_report(
    const struct repositories *all, const struct schedule_facts *facts, struct pg_backups *shown,
    struct findings *found);

/* Call it before a tick. While off-site backups are scheduled, it makes the search due twice a
 * minute, because nothing else shows that a repository has been removed from the file. */
void repositories_recheck(struct repositories *all, const struct schedule_facts *facts);

const struct schedule *repositories_schedule(const struct repositories *all, uint32_t number);

/* The set of all repositories if there are several, and otherwise the empty one. */
uint32_t repositories_several(const struct repositories *all);

/* The set of those that are known not to be encrypted. */
uint32_t repositories_plain(const struct repositories *all);

#endif
