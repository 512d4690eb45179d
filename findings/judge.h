/*
 * findings/judge.h - the one place that gives a finding its level. Pure.
 *
 * The daemon and `check` both ask here. `list`, the metrics and the status page show the result.
 */
#ifndef PGBATON_FINDINGS_JUDGE_H
#define PGBATON_FINDINGS_JUDGE_H

#include "findings/finding.h"

/* A member, or the cluster. */
struct party {
    const char *name;     /* "" for the cluster. */
    const char *accepted; /* The entries of accept_findings, a line for each; or NULL. */
    bool has_clients;
    bool is_down;     /* It does not do its work, so the findings about its state are wrong. */
    bool has_problem; /* These two are the result: a finding is more than a note ... */
    bool has_outage;  /* ... and keeps its clients from being served. */
};

/* Sets the level of a finding of this party, and the traits ACCEPTED and URGENT. */
void judge_one(struct party *party, struct finding *one);

/* Fills `judged` with all of `found` but the symptoms of other findings. */
void judge_all(struct party *party, const struct findings *found, struct findings *judged);

/* The label in `check` of a row that a daemon collects too. NULL: the row is no such one. */
const char *judge_shared_label(enum finding_code code);

/* The level of a finding that `check` has collected itself. */
enum finding_level judge_level_in_check(const struct finding *one);

/* True if `check` makes a note of this finding. It leaves those alone that only daemons collect,
 * because these have judged them. */
bool judge_accepts_in_check(const struct party *party, const char *name, const char *subject);

#endif
