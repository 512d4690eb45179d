/*
 * findings/older.h - the one place that reads our own sentences, and gives them codes. Pure.
 *
 * Old stores and Patroni have only sentences. The words are in base/words.h, and do not change.
 */
#ifndef PGBATON_FINDINGS_OLDER_H
#define PGBATON_FINDINGS_OLDER_H

#include <stdbool.h>

#include "base/answer.h"

/* True if the proof of a grant without a code covers every commit that a client was told of. */
bool older_proof_holds(const char *proof);

/* The code of an answer to an action that has none: such as that of Patroni. */
enum answer_code older_answer_code(const char *body);

#endif
