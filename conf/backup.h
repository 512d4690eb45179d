/*
 * conf/backup.h - the section auto_backup. Pure.
 */
#ifndef PGBATON_CONF_BACKUP_H
#define PGBATON_CONF_BACKUP_H

#include "base/text.h"
#include "conf/conf.h"

#define BACKUP_SECTION "auto_backup"

/* In the repository, BACKUP_MARKS/STANZA/NODE shows that this node could write there. */
#define BACKUP_MARKS "pgbaton"

#define BACKUP_DIRECTORY_MAX 500

/* NULL if the text can be used. Otherwise it says what would be right. */
const char *backup_why_no_stanza(const char *stanza);
const char *backup_why_no_directory(const char *directory);

/* Checks the section after its keys were read. If it is wrong, backups are off. */
void backup_settle(struct conf_dynamic *dynamic, struct problems *problems);

#endif
