/*
 * findings/older.h - the one place that reads our own sentences, and gives them codes. Pure.
 *
 * Older nodes and stores have only sentences, and so have the answers over HTTP whose form the
 * releases have fixed. The words are in base/words.h, and do not change any more.
 */
#ifndef PGBATON_FINDINGS_OLDER_H
#define PGBATON_FINDINGS_OLDER_H

#include "findings/finding.h"

/* The code for the `problem` or the `progress` of a node up to version 0.3.0. */
enum finding_code older_problem_code(const char *problem);

/* True if the proof of a grant without a code covers every commit that a client was told of. */
bool older_proof_holds(const char *proof);

enum answer_code {
    ANSWER_PLAIN,     /* The status of HTTP says all. */
    ANSWER_TRY_AGAIN, /* An era is refused for a reason that passes within seconds. */
    ANSWER_BUSY,
    ANSWER_UNKNOWN, /* The request may still be carried out. */
    ANSWER_CALLED_OFF,
    ANSWER_RELOAD_FAILED,
    ANSWER_RELOAD_IN_PART,
    ANSWER_NOT_PENDING, /* These two are conditions of a restart. */
    ANSWER_NOT_LOWER,
};

/* The code of the answer to an action. */
enum answer_code older_answer_code(const char *body);

#endif
