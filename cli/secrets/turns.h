/*
 * cli/secrets/turns.h - the host of a rotation tells its guests which step to take, and when.
 *
 * An order has the passwords and the name of a step. A guest confirms it only once it has taken
 * that step. Until then it hangs up, works, and comes again. So the end of a meeting tells the host
 * that the step is done, even if a guest was started anew meanwhile.
 */
#ifndef PGBATON_CLI_SECRETS_TURNS_H
#define PGBATON_CLI_SECRETS_TURNS_H

#include "cli/secrets/rotate.h"

enum turns_pace {
    TURNS_FIRST, /* Shows the code, and then as the next one. */
    TURNS_TOGETHER,
    TURNS_ONE_BY_ONE,
};

/* On the host: returns when all guests have taken the step that is under way. */
MUST_CHECK enum status turns_lead(struct rotation *rotation, enum turns_pace pace, struct err *err);

/* On a guest: returns when the host asks for the step that is under way, or for a later one. The
 * first call sets rotation->order. */
MUST_CHECK enum status turns_await(struct rotation *rotation, struct err *err);

/* On a guest: tells the host that the step under way, which is the last one, is done. */
MUST_CHECK enum status turns_finish(struct rotation *rotation, struct err *err);

/* What the order says about one secret. Both are NULL if that is to stay. */
struct secret_change turns_change(const struct rotation *rotation, size_t id);

#endif
