/*
 * cli/adopt/take_over.h - stops Patroni and starts the daemon, while PostgreSQL keeps running.
 *
 * The machines agree by Patroni's own pause. The one with the leader sets it when each node has
 * its settings, and each of the others waits for it. In a pause no Patroni touches PostgreSQL, so
 * it does not matter which one ends first. If the first Patroni cannot be stopped, the pause ends.
 *
 * A worker does this (finish_sys.h). Each step looks at who answers, so a second run can repeat all
 * of them.
 */
#ifndef PGBATON_CLI_TAKE_OVER_H
#define PGBATON_CLI_TAKE_OVER_H

#include "cli/adopt/patroni_sys.h"
#include "cli/ctl.h"
#include "cli/kit/finish_sys.h"

struct take_over {
    struct ctl *ctl; /* It speaks with Patroni. */
    const struct patroni *patroni;
    const char *name; /* Of this member. */
    const struct node
        *cluster; /* GET /cluster and GET /config, as the settings were made from them. */
    const struct node *config;
    const struct finish *finish;
    bool is_first; /* This is the machine of the leader. */
};

enum take_over_stage {
    TAKE_OVER_NONE,    /* Patroni manages the cluster. */
    TAKE_OVER_WAITING, /* This machine waits for the first one, and Patroni has not ended there. */
    TAKE_OVER_BEGUN,
};

/* Notes what a second run needs, and does the work. Returns an exit status. */
int take_over_begin(struct take_over *step, const char *code);

/* Fills in the rest of `step` from the note of an earlier run, and finds how far that has come.
 * `step` has its `ctl` and its `finish`, and borrows `patroni`. */
enum take_over_stage take_over_recall(
    struct take_over *step, const struct node *note, const struct place_user *user,
    struct patroni *patroni);

/* Whether the earlier run has got its settings with this code. */
bool take_over_has_code(const struct node *note, const char *code);

/* Does the rest of the work, or shows the worker that does it. Returns an exit status. */
int take_over_go_on(struct take_over *step);

#endif
