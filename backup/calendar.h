/*
 * backup/calendar.h - when the next backup is due, and of which kind. Pure.
 *
 * Backups are due at fixed times, the slots. Any backup serves a slot, whoever has made it. But
 * only a full backup serves the slot at which a full one is due.
 */
#ifndef PGBATON_BACKUP_CALENDAR_H
#define PGBATON_BACKUP_CALENDAR_H

#include "backup/catalogue.h"

/* Since when a backup is due. It is after `now_wall_ms` if none is, and 0 if there is no backup. */
uint64_t backups_due_wall_ms(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms);

/* True if the next backup is to be a full one. One beside the schedule is not, if it can be helped,
 * because each full backup lets an older one expire. */
bool backups_want_full(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms);

/* True if any backup, or a full one, has been due for longer than it can take. False if there is
 * none yet. */
bool backups_are_overdue(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms);
bool backups_full_is_overdue(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms);

/* The usual time from one full backup to the next. */
uint64_t backups_full_step_ms(const struct conf_backup *conf);

/* False for a day after a repair. */
bool backups_may_repair(const struct backups *backups, uint64_t now_wall_ms);

#endif
