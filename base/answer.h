/*
 * base/answer.h - what the answer to an action means, where its HTTP status does not say enough.
 *
 * The body is a sentence, as Patroni's is. So the code travels beside it, by its name.
 */
#ifndef PGBATON_BASE_ANSWER_H
#define PGBATON_BASE_ANSWER_H

#define ANSWER_HEADER "Pgbaton-Answer"

/* After a change of the configuration: the keys whose masks have kept the stored value. */
#define ANSWER_KEPT_HEADER "Pgbaton-Kept"
#define ANSWER_KEPT_SIZE   1024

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
    ANSWER_MASKED, /* The configuration has masks in place of secrets. */
};

/* A constant, which never changes. */
const char *answer_code_name(enum answer_code code);

/* ANSWER_PLAIN for a name that only a newer release knows. */
enum answer_code answer_code_find(const char *name);

#endif
