/*
 * cli/waiting.h - says why a member keeps a command waiting.
 */
#ifndef PGBATON_CLI_WAITING_H
#define PGBATON_CLI_WAITING_H

#include <stdint.h>

#include "cli/ctl.h"

struct waiting {
    struct ctl *ctl;
    const char *member;
    uint64_t asked_ms; /* When the command began to wait, or when the nodes were last asked. */
    char told[512];
    uint64_t moved_ms; /* When the command began to wait, or the member was last seen to get on. */
    uint64_t place;    /* The furthest position in the WAL that it has shown. */
    char segment[25];  /* The last segment that its replay has named at a start. */
};

/* `member` is borrowed for as long as `waiting` is used. */
void waiting_begin(struct waiting *waiting, struct ctl *ctl, const struct node *member);

/* Sets `moved_ms` if the replay of the member has got further than ever before. One that starts
 * again and again does not get on. `member` is from GET /cluster, and may be NULL. */
void waiting_note_progress(struct waiting *waiting, const struct node *member, uint64_t now_ms);

/* Call this often. Every few seconds it asks what is wrong with the member, and prints that on
 * standard error if it is news. `waiting` is a struct waiting. */
void waiting_tell(void *waiting);

#endif
