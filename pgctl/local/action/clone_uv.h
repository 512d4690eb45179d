/*
 * pgctl/local/action/clone_uv.h - what the other files of this folder do for a clone.
 */
#ifndef PGBATON_PGCTL_LOCAL_CLONE_UV_H
#define PGBATON_PGCTL_LOCAL_CLONE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Call this when an action is cancelled. It ends work on files that would take long. */
void clone_cancel(struct local *local);

/* Call this when an action has ended. If a clone did not succeed, the old files come back. */
void clone_note_end(struct local *local);

/* True until the facts tell of these files. No result is reported before that, because the owner
 * would decide for a node without data. */
bool clone_is_restoring(const struct local *local);

/* Call this when the facts have the result of a look at the data directory. */
void clone_note_look(struct local *local);

/* Empties `facts.why_not_kept` when its cause is gone. Call this regularly. */
void clone_watch(struct local *local);

/* The values of the settings that name something in the data directory, for files_stash_own(). The
 * caller frees the text. */
char *clone_list_paths(const struct local *local);

#endif
