/*
 * pgctl/local/action/clone_uv.h - what the other files of this folder do for a clone.
 */
#ifndef PGBATON_PGCTL_LOCAL_CLONE_UV_H
#define PGBATON_PGCTL_LOCAL_CLONE_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_clone(struct local *local);

/* Ends INITDB, CLONE and REWIND. Before that, the facts get the present state of the directory. */
void action_end_with_look(struct local *local);

/* PostgreSQL's programs have flags without a value. A script gets the value "true" or "false". */
enum action_options {
    ACTION_OPTIONS_PROGRAM,
    ACTION_OPTIONS_SCRIPT,
};

/* Adds options of the settings as arguments: flags and {option: value}, except those that `skip`
 * names. */
void action_add_options(
    const struct node *options, bool (*skip)(const char *option), enum action_options kind,
    struct run_spec *spec);

/* Begins the plan of a new data directory; `options` are those of the program that makes it. */
void action_plan(struct local *local, const struct node *options);

/* Tells a program that makes a data directory not to sync it, because files_sync() does this
 * faster. It does nothing on a kernel whose syncfs() reports no errors. */
void action_leave_sync(struct run_spec *spec);

/* Call this when an action is cancelled. It ends work on files that would take long. */
void clone_cancel(struct local *local);

/* Call this when an action has ended. If a clone did not succeed, the old files come back. */
void clone_note_end(struct local *local);

/* True until the facts tell of these files. No result is reported before that, because the owner
 * would decide for a node without data. */
bool clone_is_restoring(const struct local *local);

/* True if pg_basebackup has met a damaged page. It will fail at its end, so the old files stay. */
bool clone_meets_damage(const struct local *local);

/* Call this when the facts have the result of a look at the data directory. */
void clone_note_look(struct local *local);

/* Empties `facts.why_not_kept` when its cause is gone. Call this regularly. */
void clone_watch(struct local *local);

/* The values of the settings that name something in the data directory, for files_stash_own(). The
 * caller frees the text. */
char *clone_list_paths(const struct local *local);

/* A step of an action whose session is at the source. The action fails if the source says that it
 * lacks a tablespace in which this node has tables. */
void clone_check_source(struct local *local);

#endif
