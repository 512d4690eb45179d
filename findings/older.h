/*
 * findings/older.h - the one place that reads our own sentences, and gives them codes. Pure.
 *
 * Older nodes and stores have only sentences. The words are in base/words.h, and do not change any
 * more.
 */
#ifndef PGBATON_FINDINGS_OLDER_H
#define PGBATON_FINDINGS_OLDER_H

#include "base/answer.h"
#include "findings/finding.h"

/* The code for the `problem` or the `progress` of a node up to version 0.3.0. */
enum finding_code older_problem_code(const char *problem);

/* True if the proof of a grant without a code covers every commit that a client was told of. */
bool older_proof_holds(const char *proof);

/* The code of an answer to an action that has none: that of Patroni, or of a node before 0.5.0. */
enum answer_code older_answer_code(const char *body);

#endif
