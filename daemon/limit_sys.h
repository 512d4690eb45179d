/*
 * daemon/limit_sys.h - how many file descriptors the process may use.
 */
#ifndef PGBATON_DAEMON_LIMIT_SYS_H
#define PGBATON_DAEMON_LIMIT_SYS_H

/* Raises the soft limit as far as the system allows, but not above what thousands of HTTP
 * connections need. A lower limit is no error, because the HTTP server respects it. */
void limit_raise_files(void);

#endif
