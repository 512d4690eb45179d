/*
 * pgctl/os/logins_sys.h - the logins that a postmaster has under way, by the titles of its
 * children.
 */
#ifndef PGBATON_PGCTL_OS_LOGINS_SYS_H
#define PGBATON_PGCTL_OS_LOGINS_SYS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* True if a child of the postmaster that has this title has not let its client in yet. */
bool logins_title_is_under_way(const char *title);

/*
 * Waits until the logins that are under way have ended, and their clients have had a moment for
 * their first statements. It does not wait for logins that begin later. It gives up when all of
 * them have only waited for their clients for `idle_ms`, and after `most_ms` in any case. Call it
 * on a thread.
 */
void logins_await(pid_t postmaster, uint64_t idle_ms, uint64_t most_ms);

/* The connections in the accept queues of this port, and those of the postmaster's newest children
 * that are in their login. What the kernel does not show counts as none. Call it on a thread. */
uint32_t logins_count(pid_t postmaster, uint16_t port);

#endif
