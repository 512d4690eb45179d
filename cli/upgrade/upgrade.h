/*
 * cli/upgrade/upgrade.h - the programs and directories of both versions on one node.
 */
#ifndef PGBATON_CLI_UPGRADE_UPGRADE_H
#define PGBATON_CLI_UPGRADE_UPGRADE_H

#include <stdbool.h>
#include <stdint.h>

#define UPGRADE_PATH_SIZE 1024

/* For one of these directories and the name of a file in it. */
#define UPGRADE_FILE_SIZE (UPGRADE_PATH_SIZE + 512)

struct node;

struct upgrade {
    uint32_t from; /* 15 */
    uint32_t to;   /* 18 */
    const char *user;
    const char *password; /* NULL: none. */
    const char *store;    /* raft.data_dir */
    char old_programs[UPGRADE_PATH_SIZE];
    char new_programs[UPGRADE_PATH_SIZE];
    char old_data[UPGRADE_PATH_SIZE];
    char new_data[UPGRADE_PATH_SIZE];
    /* The directory of postgresql.conf; "": it is the data directory. */
    char old_config[UPGRADE_PATH_SIZE];
    char new_config[UPGRADE_PATH_SIZE];
    char base_name[256]; /* "postgresql" */
    /* Where pg_wal leads; "": it is no link, or stays within the data directory. */
    char old_wal[UPGRADE_PATH_SIZE];
    char new_wal[UPGRADE_PATH_SIZE];
    /* Where the option waldir of basebackup puts the WAL of a clone; "": there is none. */
    char old_clone_wal[UPGRADE_PATH_SIZE];
    char new_clone_wal[UPGRADE_PATH_SIZE];
    bool is_ours; /* An upgrade has made the new directories, so they may be removed. */
    bool has_auto_backup;
    const struct node *slots; /* `slots` of the configuration, or NULL. */
};

#endif
