/*
 * tests/years/offsite.h - a year with a second repository. Its nodes and their checks are those of
 * any year. The schedules of both repositories run in the place of daemon.c.
 */
#ifndef PGBATON_TESTS_YEARS_OFFSITE_H
#define PGBATON_TESTS_YEARS_OFFSITE_H

#include "backup/schedule/schedule.h"
#include "tests/years/nodes.h"

#define OFFSITE_DOZE_MS (6 * HOUR) /* Routine looks are skipped for up to this long. */

static inline struct fake_repository *offsite_repository(uint32_t number)
{
    return number == 1 ? &world.repository : &world.offsite;
}

/* --- offsite.c --- */

/* Returns when it has to run again. */
uint64_t offsite_run(void);
void offsite_wake(void);
void offsite_send(enum schedule_event_kind kind);
void offsite_replace_daemon(void);
/* What this node's daemon knows as repositories_several(). */
uint32_t offsite_several(const struct fake_node *node);

/* --- check_offsite.c --- */

/* For each step of time, and for an event after which backups may be late. */
void check_offsite_watch(void);
void check_offsite_disturb(void);
/* After each look of the daemons. */
void check_offsite_wal(void);
/* True if no repository has this file, although one has worked for a while. */
bool check_offsite_give_up(const struct wal_file *file);
/* While no task runs. */
void check_offsite_backups(const struct findings *found);

#endif
