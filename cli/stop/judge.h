/*
 * cli/stop/judge.h - whether a cluster can do without one of its members now. Pure.
 */
#ifndef PGBATON_CLI_STOP_JUDGE_H
#define PGBATON_CLI_STOP_JUDGE_H

#include "base/text.h"
#include "conf/conf.h"

enum stop_answer {
    STOP_OK,
    STOP_NOT_NOW,
    STOP_NEVER, /* The layout or the configuration forbids it, so waiting does not help. */
};

struct stop_question {
    const char *name;
    const struct node *cluster; /* GET /cluster */
    const struct node *state;   /* GET /state */
    const struct conf_dynamic *dynamic;
};

/* Adds the reason to `why`, and for a no also what helps. */
enum stop_answer stop_judge(const struct stop_question *question, struct text *why);

#endif
