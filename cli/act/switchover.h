/* cli/act/switchover.h - a switchover or a failover. The functions return exit statuses. */
#ifndef PGBATON_CLI_ACT_SWITCHOVER_H
#define PGBATON_CLI_ACT_SWITCHOVER_H

#include "base/when.h"
#include "cli/era.h"
#include "cli/long_work.h"

#define SWITCHOVER_NAME_SIZE 256

struct switchover {
    const char *action; /* "switchover" or "failover" */
    bool planned;       /* A switchover. */
    struct era_options options;
    bool without_quorum;   /* A failover that begins a new era. */
    const char *leader;    /* As typed; NULL: not said. */
    const char *candidate; /* As typed; NULL: not said; "": anybody. */
    const char *site;      /* As typed; NULL: not said. */
    const char *scheduled; /* As typed; NULL: not said. */
    struct long_work_defer defer;
    bool allows_different_sort_order;
    char leader_answer[SWITCHOVER_NAME_SIZE];
    char candidate_answer[SWITCHOVER_NAME_SIZE];
    char scheduled_at[WHEN_SIZE]; /* "" for now. */
};

/* The options have their place in `change`. What is left may name the cluster. */
int switchover_parse_and_run(
    struct ctl *ctl, int argc, char **argv, const char *usage, const struct options_spec *specs,
    size_t spec_count, struct switchover *change);

/* Switches over to this member, without a question. */
int switchover_to(struct ctl *ctl, const char *candidate);

/* Before a question whose answer stops the primary. `cluster` is the answer to GET /cluster. */
void switchover_warn_of_backup(const struct node *cluster);

#endif
