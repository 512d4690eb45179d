/*
 * cli/kit/meet/meet.h - the nodes of a cluster do something together, while its daemons are
 * stopped.
 *
 * The same command runs on each node. One leads, and tells the others when it is time for the next
 * step. They meet again and again by the code that the first one has shown; see handout_sys.h.
 */
#ifndef PGBATON_CLI_MEET_H
#define PGBATON_CLI_MEET_H

#include "cli/ctl.h"
#include "cli/kit/meet/meeting.h"
#include "cli/kit/plan/plan.h"

#define INVITE_MS MEETING_MS

struct meet {
    const char *command; /* What to run on the other nodes, before the address. */
    const char *help;    /* What to do about a node that is late at a later meeting. */
    char address[PLAN_ADDRESS_SIZE];
    char code[HANDOUT_CODE_SIZE];
    struct handout_item
        items[PLAN_NODES_MAX]; /* The other nodes, with what each of them is told. */
    uint32_t count;
    uint64_t patience_ms;
};

/* Finds the other members, and makes a code. NOT_FOUND if one of them has no address. */
MUST_CHECK enum status meet_prepare(
    const struct node *cluster, const char *self, struct meet *meet, struct err *err);

/* Waits until each of them has come and was told its text. The first time it shows what to do
 * there. Returns an exit status. */
int meet_lead(struct meet *meet, bool is_first);

#endif
