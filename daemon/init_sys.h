/*
 * daemon/init_sys.h - what the first process of a container has to do.
 *
 * The kernel gives every orphan to process 1, and kills all other processes when that one ends. The
 * daemon collects only its own children, and PostgreSQL has to outlive it. So it is never
 * process 1.
 */
#ifndef PGBATON_DAEMON_INIT_SYS_H
#define PGBATON_DAEMON_INIT_SYS_H

/*
 * Returns at once unless this is process 1. Then it returns in a child, which is to be the daemon.
 * Call it before there are threads.
 *
 * Process 1 stays inside. It collects orphans, passes SIGTERM, SIGINT and SIGHUP on, and replaces a
 * daemon that was killed. When the daemon ends by itself, process 1 gives all other processes time
 * to end in order, and exits with the daemon's status.
 */
void init_if_first_process(void);

#endif
