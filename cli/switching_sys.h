/*
 * cli/switching_sys.h - while a command waits for a switchover, it shows what the primary prepares,
 * and Ctrl-C calls the switchover off.
 */
#ifndef PGBATON_CLI_SWITCHING_SYS_H
#define PGBATON_CLI_SWITCHING_SYS_H

#include "cli/ctl.h"
#include "cli/output/progress_sys.h"

struct switching {
    struct ctl *ctl;
    struct progress progress;
    uint64_t asked_ms; /* When the nodes were last asked. */
    bool has_told;     /* That it tries to call the switchover off. */
    bool is_called_off;
};

/* Call this before you send `request`, which then borrows `switching`. */
void switching_begin(struct switching *switching, struct ctl *ctl, struct ctl_request *request);

/* Call this when you have printed the answer. After Ctrl-C it ends the program. */
void switching_end(void);

#endif
