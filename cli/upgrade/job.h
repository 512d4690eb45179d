/*
 * cli/upgrade/job.h - an upgrade, or its way back, as one node does it together with the others.
 *
 * The new version has another system identifier, so a new cluster begins, with the configuration of
 * the old one. It must not meet members of the old one, which would take its nodes back. So the
 * nodes meet three times: when each of them is ready, when pg_upgrade is done, and when all have
 * left the old cluster. Users can write until the first of these, and again after the last.
 *
 * The first node has the data that all others follow. These come to each meeting until its daemon
 * runs again, so a second run there can repeat a meeting.
 */
#ifndef PGBATON_CLI_UPGRADE_JOB_H
#define PGBATON_CLI_UPGRADE_JOB_H

#include "cli/kit/meet/meeting.h"
#include "cli/kit/operation_sys.h"
#include "cli/upgrade/upgrade_node.h"

#define JOB_POLL_MS    200
#define JOB_PRESENT_MS 60000 /* Each node asks twice a second whether it is time. */
#define JOB_START_MS   600000
#define JOB_WORD_SIZE  96

/* What the others are told. The greeting of the first meeting has the direction, the version and
 * the first node: "on:18 n1". */
#define JOB_WAIT  "wait"
#define JOB_STAY  "stay"
#define JOB_KEEP  "keep" /* The replica copies, and its old data are the way back. */
#define JOB_COPY  "copy"
#define JOB_REUSE "reuse"

struct job {
    struct ctl *ctl;
    struct operation operation;
    struct upgrade_node node;
    struct meeting meeting;

    const char *direction; /* "on" or "back" */
    const char *to;
    const char *bin_dir;
    const char *data_dir;
    bool no_way_back;
    bool force;

    char first[JOB_WORD_SIZE]; /* The name of the first node; our own until another one greets. */
    char how[JOB_WORD_SIZE];   /* On another node: what it was told last. */
    const char *keeper;        /* The replica whose old data are the way back, or NULL. */
    bool can_reuse;            /* Replicas can keep their tables. */
    bool is_back_already;      /* An earlier run has given this node its old settings again. */
    uint64_t stopped_ms;       /* When this run has stopped the primary; 0: it has not. */
};

/* The tables of first.c and follow.c. */
const struct operation_step *first_steps(const struct job *job);
const struct operation_step *follow_steps(void);

/* The step "wait" of a node that follows, for a second run. */
int follow_wait(void *argument);

/* Sets `operation`, when the node has been read. */
void job_init(struct job *job);

bool job_is_back(const struct job *job);

/* What follows the name of the program, with `last` at its end. The next call overwrites it. */
const char *job_command(const struct job *job, const char *last);

/* What to do about another node that does not go on, and if this one breaks off. */
const char *job_help_there(const struct job *job);
void job_say_what_helps(const struct job *job);

/* Takes this node out of its cluster, and onto the other version. */
int job_leave(struct job *job, bool is_first, bool reuses);

/* --back: finds out how far the upgrade has come, and takes the way that fits; see back.c. With
 * `has_prepared` a journal has said that the new directories are those of this upgrade. */
int back_run(struct job *job, bool has_prepared);

#endif
