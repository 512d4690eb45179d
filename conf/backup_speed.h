/*
 * conf/backup_speed.h - options that make pgBackRest quicker than its defaults. Pure.
 *
 * The command line would win over the user's file and environment. So these functions add text for
 * a shell, which first asks pgBackRest's help whether the user has set the option.
 */
#ifndef PGBATON_CONF_BACKUP_SPEED_H
#define PGBATON_CONF_BACKUP_SPEED_H

#include "base/text.h"
#include "conf/conf.h"

/* `processors` are those that this process may use. Without auto_backup.fast it adds nothing. */
void backup_speed_add_backup(
    struct text *out, const struct conf_backup *backup, uint64_t processors);
void backup_speed_add_restore(
    struct text *out, const struct conf_backup *backup, uint64_t processors);

#endif
