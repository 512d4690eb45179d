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

/* What a node knows of the cluster's repositories, as sets of backup/repos.h. Begin with zeros. */
struct backup_repositories {
    uint32_t own;    /* Those of its pgbackrest.conf if there are several, or else 0. */
    uint32_t others; /* See pg_slots.repositories. */
    bool knows_others;
};

/* Adds what the other members have reported. `is_all`: each of them has. */
void backup_hear_repositories(
    const struct conf_backup *backup, uint32_t reported, bool is_all,
    struct backup_repositories *known);

/* The further repositories that must get each segment, even if the file here lacks them. */
uint32_t backup_find_required(
    const struct conf_backup *backup, const struct backup_repositories *known);

/* Prints the archive_command of auto_backup. With several repositories it holds a lock on the file
 * meanwhile. It fails while pgbackrest.conf lacks a required one, so the WAL waits for that. */
void backup_print_push_command(
    const struct conf_backup *backup, const char *data_dir, const struct backup_repositories *known,
    char command[BACKUP_COMMAND_SIZE]);

/* True if that can give this command. `locks` says which of its two forms is meant. */
bool backup_is_push_command(
    const struct conf_backup *backup, const char *data_dir, bool locks, const char *command);

#endif
