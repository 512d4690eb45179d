/*
 * cli/kit/finish_sys.h - work that leaves a cluster in a bad state if it ends half way.
 *
 * A worker does it: a process in a session of its own, which writes to a log and has no terminal.
 * The command only shows that log. So Ctrl-C, a lost connection and a reader that is gone or stuck
 * do not reach the worker, or the programs that it runs.
 *
 * SIGKILL and a power cut do. So the command keeps a note of what a second run needs to go on.
 */
#ifndef PGBATON_CLI_KIT_FINISH_SYS_H
#define PGBATON_CLI_KIT_FINISH_SYS_H

#include <stdbool.h>

#include "cli/ctl.h"
#include "cli/kit/place_sys.h"

struct finish {
    char log[PLACE_PATH_SIZE];  /* DIR/COMMAND.log */
    char note[PLACE_PATH_SIZE]; /* DIR/COMMAND.json */
};

/* `dir` is that of the node's store. */
void finish_init(struct finish *finish, const char *dir, const char *command);

/* `note` becomes NULL if there is none. REFUSED if another user has written it, because root does
 * what it says. */
MUST_CHECK enum status finish_read(
    const struct finish *finish, struct tree *tree, struct node **note, struct err *err);

/* The note is on the disk when this returns, and only this user can read it. */
MUST_CHECK enum status finish_write(
    const struct finish *finish, const struct node *note, struct err *err);

/* Nothing is to go on: this removes the note, and kills the worker if that is another process. The
 * log stays. */
MUST_CHECK enum status finish_forget(const struct finish *finish, struct err *err);

/* True if a worker is at work. */
bool finish_is_running(const struct finish *finish);

/*
 * Lets a worker run `work`, shows what it prints, and returns its exit status. If a worker is at
 * work already, this shows that one. `work` cannot ask anything, and nothing that it changes in
 * memory is seen here. If it returns CTL_OK, the note is removed.
 *
 * After SIGINT, SIGHUP or SIGTERM this says that the work goes on, and the signal ends the process.
 */
int finish_run(const struct finish *finish, int (*work)(void *argument), void *argument);

#endif
