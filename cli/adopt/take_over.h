/*
 * cli/adopt/take_over.h - stops Patroni and starts the daemon, while PostgreSQL keeps running.
 *
 * The machines agree by Patroni's own pause. The one with the leader sets it when each node has
 * its settings, and each of the others waits for it. In a pause no Patroni touches PostgreSQL, so
 * it does not matter which one ends first. If the first Patroni cannot be stopped, the pause ends.
 *
 * A worker does this. Each step looks at who answers, so a second run can repeat all
 * of them.
 */
#ifndef PGBATON_CLI_TAKE_OVER_H
#define PGBATON_CLI_TAKE_OVER_H

#include "cli/adopt/patroni_sys.h"
#include "cli/ctl.h"
#include "cli/kit/operation_sys.h"

struct take_over {
    struct ctl *ctl; /* It speaks with Patroni. */
    struct operation operation;
    struct patroni patroni;
    const char *name;     /* Of this member. */
    struct node *cluster; /* GET /cluster and GET /config, as the settings were made from them. */
    struct node *config;
    bool is_first;       /* This is the machine of the leader. */
    char code[5];        /* The first letters tell two codes apart, and open nothing. */
    bool has_patroni;    /* Patroni answered on the first machine when this run began. */
    const char *started; /* When PostgreSQL was started, as Patroni told. */
    uint64_t stopped_ms;
};

/* The job of this operation is a struct take_over. */
extern const struct operation_kind take_over_kind;

enum take_over_stage {
    TAKE_OVER_NONE,    /* Patroni manages the cluster. */
    TAKE_OVER_WAITING, /* This machine waits for the first one, and Patroni has not ended there. */
    TAKE_OVER_BEGUN,
};

/* After operation_recall(): finds Patroni again, and how far the earlier run has come. */
enum take_over_stage take_over_recall(struct take_over *step, const struct place_user *user);

/* True if the daemon answers on the machine of the leader. */
bool take_over_has_begun(const struct take_over *step);

#endif
