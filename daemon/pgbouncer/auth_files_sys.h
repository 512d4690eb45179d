/*
 * daemon/pgbouncer/auth_files_sys.h - the files of auth_uv.c. Only a worker thread calls this.
 */
#ifndef PGBATON_DAEMON_PGBOUNCER_AUTH_FILES_SYS_H
#define PGBATON_DAEMON_PGBOUNCER_AUTH_FILES_SYS_H

#include <limits.h>

#include "base/ip_sys.h"
#include "base/status.h"
#include "findings/finding.h"
#include "pgctl/pgbouncer/local_ini_sys.h"
#include "pgctl/pgbouncer/names.h"
#include "pgctl/pgbouncer/port_file_sys.h"

/* A file stays as it is if what it needs is "" or NULL. */
struct pgbouncer_auth_files {
    char data_dir[PATH_MAX];  /* Gets the addresses of this machine. */
    char directory[PATH_MAX]; /* Gets PgBouncer's files. */
    char password[POOLER_PASSWORD_SIZE];
    char *hba; /* In hex, and decoded in place. See struct pooler_hba for the next three. */
    char *interfaces;
    char own_address[IP_TEXT_SIZE];
    bool joins_lines;
    char members[POOLER_MEMBERS_SIZE]; /* The text of POOLER_MEMBERS_FILE. */

    /* The results. Without a password, `password` becomes that of the file. */
    bool needs_reload;
    struct findings rejects;
    char why_closed[PORT_FILE_WHY_SIZE]; /* "": the watcher has not closed the port. */
    char heading[LOCAL_INI_PLACE_SIZE];  /* Where the user repeats [pgbouncer]; "": nowhere. */
    struct err interfaces_err;           /* "": none. */
    struct err err;
};

void pgbouncer_auth_write(struct pgbouncer_auth_files *files);

#endif
