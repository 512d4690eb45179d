/*
 * pgctl/local/core/problem_uv.h - the one way to say what is wrong with this node.
 *
 * A module keeps the findings of its own topic (findings/table.h). Each call replaces all of them,
 * and returns true if something has changed.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_PROBLEM_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_PROBLEM_UV_H

#include "pgctl/local/local_impl_uv.h"

bool problem_tell(struct local *local, enum finding_topic topic, const struct findings *found);

/* problem_set(local, code, arguments...): this is the only finding of its topic. */
#define problem_set(local, ...) problem_set_with(local, FINDING_CALL(__VA_ARGS__, NULL))
bool problem_set_with(struct local *local, enum finding_code code, const char *const args[]);

/* Nothing is the matter any more. */
bool problem_end(struct local *local, enum finding_topic topic);
/* Nothing is known any more, so the log says nothing. */
bool problem_forget(struct local *local, enum finding_topic topic);

bool problem_stands(const struct local *local, enum finding_topic topic);
/* The sentence of the first finding of the topic, or "". It returns `target`. */
const char *problem_quote(
    const struct local *local, enum finding_topic topic, char target[PG_TEXT_SIZE]);

/* For a collector with room for one subject, which is the first argument of its row. An accepted
 * one has to make way for the next. */
bool problem_is_accepted(const struct local *local, enum finding_code code, const char *subject);

#endif
