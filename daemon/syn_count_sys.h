/*
 * daemon/syn_count_sys.h - about how many SYNs wait in a queue of vip/syn_queue_sys.h.
 */
#ifndef PGBATON_DAEMON_SYN_COUNT_SYS_H
#define PGBATON_DAEMON_SYN_COUNT_SYS_H

#include <stdint.h>

/* Only root may read the kernel's own number, so this goes by the memory of the queue's socket. A
 * SYN that was repeated counts again. It never waits, and returns 0 if the kernel does not tell. */
uint32_t syn_count_waiting(int packets_fd);

#endif
