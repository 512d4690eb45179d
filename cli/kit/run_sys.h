/*
 * cli/kit/run_sys.h - runs a short program and reads what it prints.
 */
#ifndef PGBATON_CLI_KIT_RUN_SYS_H
#define PGBATON_CLI_KIT_RUN_SYS_H

#include <stddef.h>

/* `arguments` begins with the program and ends with NULL. `output` becomes what it wrote, to
 * standard output and to standard error, cut to its size. Returns the exit status; -1: it did not
 * run. */
int run_program(const char *const arguments[], char *output, size_t size);

/*
 * Becomes the owner of this file or directory for the rest of the process, if this process is root.
 * The daemon runs as the owner of its settings, and root may read and write what the daemon may
 * not.
 */
void run_become_owner(const char *path);

/*
 * Runs `work` in a process of its own, as the owner of this file or directory if this process is
 * root. Returns what `work` returns, or -1 if that process was killed. Nothing that it changes in
 * memory is seen here.
 *
 * Ctrl-C and a lost connection end only the programs that `work` runs. So it sees that they have
 * failed, and can put things in order.
 */
int run_as_owner(const char *path, int (*work)(void *argument), void *argument);

#endif
