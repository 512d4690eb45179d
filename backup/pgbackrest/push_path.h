/*
 * backup/pgbackrest/push_path.h - the data directory that a user's archive_command gives to
 * pgBackRest. Pure.
 *
 * `archive-push` fails unless pg1-path is the directory of the server. Nodes often share one
 * pgbackrest.conf, and a replica runs no archive_command, so only a failover would show that.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_PUSH_PATH_H
#define PGBATON_BACKUP_PGBACKREST_PUSH_PATH_H

#include "backup/pgbackrest/call.h"
#include "findings/finding.h"

#define PUSH_PATH_SIZE 1024

struct push_path {
    bool is_in_command;       /* Otherwise pgbackrest.conf or a variable has it. */
    char dir[PUSH_PATH_SIZE]; /* "": it is not set. */
};

/* Makes the call that asks pgBackRest for the path, with the options of the command. False unless
 * the command is a plain `archive-push %p`: only a shell knows what any other one does. If the
 * command has the path, `path` is complete, and the call is not needed. */
MUST_CHECK bool push_path_ask(
    const char *command, struct push_path *path, struct backups_call *call);

/* Takes the output of that call. False if it has an unknown form. */
MUST_CHECK bool push_path_answer(const char *output, struct push_path *path);

/* The finding for a path that does not lead to `data_dir`. */
void push_path_blame(const struct push_path *path, const char *data_dir, struct finding *finding);

#endif
