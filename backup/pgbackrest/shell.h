/*
 * backup/pgbackrest/shell.h - the calls that PostgreSQL makes, and therefore gives to a shell.
 * Pure.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_SHELL_H
#define PGBATON_BACKUP_PGBACKREST_SHELL_H

#include "base/text.h"
#include "conf/conf.h"

#define BACKUP_COMMAND_SIZE 8192 /* For each command line, with any data directory. */

#define BACKUP_PUSH "archive-push %p"
#define BACKUP_GET  "archive-get %f \"%p\""

/* Adds a text that is quoted for a shell. */
void backup_add_quoted(struct text *out, const char *value);

/* The same for a command in which PostgreSQL gives % a meaning. */
void backup_add_wal_word(struct text *out, const char *value);

/* Prints an archive_command or a restore_command, in which PostgreSQL replaces %f and %p.
 * `data_dir` is NULL if `words` name it. */
void backup_print_wal_command(
    const struct conf_backup *backup, const char *data_dir, const char *words,
    char command[BACKUP_COMMAND_SIZE]);

/* Prints the archive_command of auto_backup. With `locks` it holds a lock on the file meanwhile. */
void backup_print_push_command(
    const struct conf_backup *backup, const char *data_dir, bool locks,
    char command[BACKUP_COMMAND_SIZE]);

/* True if that gives this command. */
bool backup_is_push_command(
    const struct conf_backup *backup, const char *data_dir, bool locks, const char *command);

#endif
