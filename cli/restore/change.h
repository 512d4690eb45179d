/*
 * cli/restore/change.h - gives the cluster other data, on the node of its primary.
 *
 * A worker does it (finish_sys.h). The note has what a second run needs, and the directories tell
 * how far the renames have come. The functions print what fails, and return exit statuses.
 */
#ifndef PGBATON_CLI_RESTORE_CHANGE_H
#define PGBATON_CLI_RESTORE_CHANGE_H

#include "cli/kit/finish_sys.h"
#include "cli/restore/restore.h"

#define CHANGE_UNDO "--undo"

/* The note has these numbers. */
enum change_step {
    CHANGE_BESIDE, /* The cluster serves as before. */
    CHANGE_HELD,   /* It may be paused, its primary stopped, and the directories renamed. */
    CHANGE_BACK,   /* That is being taken back. `facts.in` and `facts.out` have changed places. */
    CHANGE_SERVED, /* The other data have served, and the replicas have to follow. */
};

struct change {
    struct restore restore;
    struct finish finish;
    const char *what; /* The time as it was typed, or CHANGE_UNDO. NULL: there is no note. */
    enum change_step step;
    bool had_losses; /* The cluster had reported some before, which nobody has acknowledged. */
};

/* Fills all that an earlier run has noted. */
int change_recall(struct change *change);

/* Names the replicas that cannot be copied now. */
void change_tell_away(const struct change *change);

/* Notes a change that was planned, and carries it out. */
int change_begin(struct change *change);

/* Goes on with the one of the note, or shows its worker. */
int change_go_on(struct change *change);

/* Ends the one of the note. The cluster goes on with the data that it had before. */
int change_call_off(struct change *change);

#endif
