/*
 * pgctl/local/core/problem_uv.h - the one way to say what is wrong with this node.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_PROBLEM_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_PROBLEM_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Puts the sentence into the facts, and logs it if it is new. An empty one ends the problem. True
 * if something has changed. */
PRINTF(3, 4) bool problem_set(struct local *local, enum pg_problem kind, const char *format, ...);
/* Ends the problem without a word in the log. True if there was one. */
bool problem_forget(struct local *local, enum pg_problem kind);
bool problem_stands(const struct local *local, enum pg_problem kind);

#endif
