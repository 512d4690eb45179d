/*
 * conf/problem.h - the list of all problems with some settings, and not only the first one. Pure.
 *
 * Each problem is one line: "file:line: path: what is wrong; what would be right". If a setting
 * does not come from a file, the line begins with the path.
 *
 * There are three grades. With an error the daemon does not start. A mistake is wrong too, but a
 * release has run with it, so the daemon starts and warns. `pgbatonctl check` calls it wrong, and
 * it is refused where it is new. A warning names what is allowed, but unwise or without effect.
 */
#ifndef PGBATON_CONF_PROBLEM_H
#define PGBATON_CONF_PROBLEM_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "conf/tree.h"

#define PROBLEMS_MAX 64

struct problem {
    bool is_error;   /* Otherwise it is a warning, and the settings can be used. */
    bool is_mistake; /* It counts among the warnings. */
    char text[400];
};

struct problems {
    uint32_t error_count; /* It counts errors even if `items` has no place left for them. */
    uint32_t warning_count;
    uint32_t count; /* Of `items`. */
    struct problem items[PROBLEMS_MAX];
};

void problems_init(struct problems *problems);

/* Adds an error, a warning or a mistake about a value. */
PRINTF(3, 4)
void problem_error(struct problems *problems, const struct node *node, const char *format, ...);
PRINTF(3, 4)
void problem_warning(struct problems *problems, const struct node *node, const char *format, ...);
PRINTF(3, 4)
void problem_mistake(struct problems *problems, const struct node *node, const char *format, ...);

/* Add an error (problem_missing) or a warning (problem_notice) about something that has no line in
 * the file. `file` may be NULL. */
PRINTF(3, 4)
void problem_missing(struct problems *problems, const char *file, const char *format, ...);

PRINTF(3, 4)
void problem_notice(struct problems *problems, const char *file, const char *format, ...);

/* True if further warnings are only counted. Then their texts need no care. */
bool problems_drop_warnings(const struct problems *problems);

/* Makes a mistake of each error from items[first] on. */
void problems_tolerate(struct problems *problems, uint32_t first);

/* Makes an error of each mistake from items[first] on. */
void problems_refuse_mistakes(struct problems *problems, uint32_t first);

/* Makes a warning of each error that `old` has in the same words. */
void problems_forgive(struct problems *problems, const struct problems *old);

#endif
