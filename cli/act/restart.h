/* cli/act/restart.h - restarts PostgreSQL on members, one after the other. */
#ifndef PGBATON_CLI_ACT_RESTART_H
#define PGBATON_CLI_ACT_RESTART_H

#include "base/when.h"
#include "cli/long_work.h"
#include "cli/select.h"

struct restart {
    const char *role;
    const char *scheduled;
    const char *version;
    const char *timeout;
    bool any;
    bool pending;
    bool force;
    bool switches_over;
    struct long_work_defer defer;
    char version_answer[64];
    char scheduled_at[WHEN_SIZE]; /* "" for now. */
};

/* Asks for what `restart` leaves open, unless it has `force`. Returns an exit status. */
int restart_run(struct ctl *ctl, struct select_arguments arguments, struct restart *restart);

#endif
