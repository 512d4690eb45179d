/*
 * cli/support/machine_sys.h - what only this machine can tell a supporter.
 *
 * Any of it may hang, and its paths come from files that PostgreSQL's user may write. So each part
 * runs in a process of its own, with a time limit, and as the owner of what it reads.
 */
#ifndef PGBATON_CLI_SUPPORT_MACHINE_SYS_H
#define PGBATON_CLI_SUPPORT_MACHINE_SYS_H

#include "base/status.h"
#include "base/text.h"
#include "cli/ctl.h"

/* A path is NULL if the settings do not have it. The texts are borrowed. */
struct support_place {
    struct ctl *ctl;
    const char *settings_path;
    const char *data_dir;
    const char *store_dir;
    const char *log_dir;
    const char *username; /* These three are for a session with PostgreSQL. */
    const char *password;
    const char *database;
    bool has_full_logs; /* Otherwise users' statements and values are left out. */
};

/* A part prints what it finds, or why it finds nothing. */
typedef void support_part(const struct support_place *place);

support_part support_print_events; /* The file of the daemon, as GET /events has it. */
support_part support_print_sessions;
support_part support_print_daemon_log;
support_part support_print_postgres_log;
support_part support_print_journal;

/* Runs a part, and adds what it prints to `out`. A part that is cut off ends with a line that says
 * so. */
void support_capture(support_part *part, const struct support_place *place, struct text *out);

/* Makes a new file that only its owner can read. It never takes the place of another one. */
MUST_CHECK enum status support_create(const char *path, int *fd, struct err *err);

/* Writes and closes that file, and removes it after a failure. */
MUST_CHECK enum status support_write(
    const char *path, int fd, const struct text *text, struct err *err);

#endif
