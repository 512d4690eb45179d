/*
 * pgctl/datadir/files_left_sys.h - what a killed daemon or server leaves behind.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_LEFT_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_LEFT_SYS_H

#include "pgctl/datadir/files_sys.h"

/* Makes the directories of the sockets that are missing, such as one below /run after a reboot.
 * `conf` is the text of the settings. If this fails, PostgreSQL says the same when it starts. */
void files_make_socket_dirs(const struct files *files, const char *conf);

/*
 * Cleans up after a daemon that was killed: it ends the programs that this daemon had started and
 * that still write into the data directory. It also cleans up after a server that did not stop by
 * itself. A postmaster and its guard may both be gone while other processes of the server are left:
 * this ends them. It also removes lock files that would keep PostgreSQL from starting although
 * their server is gone. It does not touch a session in single-user mode, because a person is
 * working there. The status is TIMEOUT if a process does not end.
 */
MUST_CHECK enum status files_clean_up(const struct files *files, struct err *err);

#endif
