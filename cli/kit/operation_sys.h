/*
 * cli/kit/operation_sys.h - a long command as a table of steps, which can go on or go back after a
 * crash.
 *
 * The command itself runs the first steps, which look and ask. A worker runs the others
 * (worker_sys.h), and the journal names each of these before it begins. So a second run repeats the
 * step that was under way. Each `run` and each `undo` must bear that it has run before, in part or
 * in whole, and an `undo` must bear that its `run` has done nothing.
 *
 * Steps and the functions that return an int print what fails, and return exit statuses.
 *
 * For tests, the variable PGBATONCTL_KILL_AT kills the process at "before:STEP", "after:STEP" or
 * "undone:STEP". At each of them the journal names that step.
 */
#ifndef PGBATON_CLI_KIT_OPERATION_SYS_H
#define PGBATON_CLI_KIT_OPERATION_SYS_H

#include <limits.h>
#include <stddef.h>

#include "cli/ctl.h"

/* A step may also return these. The command fails, and no further step is undone. */
#define OPERATION_STUCK (-2) /* The journal stays, for a second run. */
#define OPERATION_ENDED (-3) /* The journal goes, so the next run begins anew. */

/* A table has its steps in this order. After a failure, that step and all before it are undone. */
enum operation_phase {
    OPERATION_CHECK, /* The command runs it, without a journal. --check runs only these. */
    OPERATION_ASK,   /* The same, but not for --check. Only such a step may ask the user. */
    OPERATION_WORK,  /* The worker runs it. */
    OPERATION_FINAL, /* The same, but a failure counts as OPERATION_STUCK. */
};

struct operation_step {
    const char *name; /* The journal has it, so it never changes. NULL ends the table. */
    int (*run)(void *job);
    int (*undo)(void *job); /* NULL: there is nothing to undo. */
    enum operation_phase phase;
    /* Only for reading a journal of release 0.4.0, which has a number in "step" and no name. It
     * continues at the worker's first step that has at least that number. */
    uint32_t number;
};

enum operation_type {
    OPERATION_TEXT,   /* const char *, which may be NULL */
    OPERATION_CHARS,  /* char[] */
    OPERATION_NUMBER, /* uint32_t, uint64_t or an enum */
    OPERATION_FLAG,   /* bool */
    OPERATION_TREE,   /* struct node *, which may be NULL */
};

/* A member of the job that the journal keeps. */
struct operation_field {
    const char *key; /* NULL ends the table. */
    enum operation_type type;
    size_t offset;
    size_t size;
};

#define OPERATION_FIELD(key, type, job, member)                                                   \
    {                                                                                             \
        (key), OPERATION_##type, offsetof(job, member), sizeof(__typeof__(((job *)NULL)->member)) \
    }

struct operation_kind {
    const char *name; /* "restore" has the files restore.json and restore.log. */
    /* The table of this job. The choice may depend only on what the journal keeps. */
    const struct operation_step *(*steps)(const void *job);
    const struct operation_field *fields; /* NULL: none. */
    /* Says how to go on or back, when a failure leaves the journal. May be NULL. */
    void (*advise)(const void *job);
};

struct operation {
    const struct operation_kind *kind;
    struct ctl *ctl;
    void *job;
    char journal[PATH_MAX];
    char log[PATH_MAX];
    bool is_recalled; /* An earlier run has left the journal. */
    bool had_worker;  /* Its worker was running then. */
    uint32_t version; /* Of that journal; 0 is that of release 0.4.0. */
    uint32_t at;      /* The index of the step that is under way. */
    bool is_undoing;
};

/* `dir` is that of the node's store. It may be NULL if the worker has no steps. */
void operation_init(
    struct operation *operation, const struct operation_kind *kind, struct ctl *ctl,
    const char *dir, void *job);

/* If there is a journal, this sets the last five members of `operation` and all fields of the job.
 * It refuses a journal that is damaged, that is of a newer format, or that another user has made.
 */
MUST_CHECK enum status operation_recall(struct operation *operation, struct err *err);

/* For --check: runs the steps of that phase, and undoes them. */
int operation_check(struct operation *operation);

/* Runs all steps. When the worker's turn comes, this refuses if another worker runs, and else
 * replaces the journal. The caller sees nothing that the worker changes in memory. */
int operation_begin(struct operation *operation);

/* After operation_recall(): shows the worker, or starts one at step `at`. If the earlier run was
 * undoing its steps, this finishes that and fails. */
int operation_go_on(struct operation *operation);

/* For --undo, after operation_recall(): undoes step `at` and all before it, of whichever phase.
 * If a worker runs, this first kills it and recalls the journal again. */
int operation_undo(struct operation *operation);

/* For --done, and whenever nothing is to go on: kills the worker and removes the journal. */
int operation_forget(const struct operation *operation);

/* For a step whose fields must be on the disk before it ends. */
MUST_CHECK enum status operation_save(const struct operation *operation, struct err *err);

/* True if the worker of another run is at work. */
bool operation_is_running(const struct operation *operation);

/* The step that is under way, and the index of a step that the job's table has. */
const struct operation_step *operation_step(const struct operation *operation);
uint32_t operation_index(const struct operation *operation, const char *name);

#endif
