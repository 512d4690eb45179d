/*
 * cli/each.h - sends the same request to several members and prints a line about each answer.
 */
#ifndef PGBATON_CLI_EACH_H
#define PGBATON_CLI_EACH_H

#include "cli/ctl.h"
#include "cli/select.h"

/* What an answer with a certain code means. The name of the member follows the text. */
struct each_meaning {
    long code;
    bool success;
    const char
        *text; /* "restart on member". "Success: " comes first, unless it begins with a capital. */
    enum answer_code answer; /* The meaning is only that of such an answer; PLAIN: of any. */
};

struct each_call {
    struct ctl_request request;
    const char *action;                  /* "restart", for answers that `meanings` does not have. */
    const struct each_meaning *meanings; /* All other codes are failures. */
    uint32_t meaning_count;
};

/* Sends the request to one member and prints the result. Returns CTL_FAILED if it failed. */
MUST_CHECK int each_send_one(
    struct ctl *ctl, const struct node *member, const struct each_call *call);

/* The same for a request about this member that the cluster decides. Any node takes it. */
MUST_CHECK int each_send_about(
    struct ctl *ctl, const struct node *member, const struct each_call *call);

/*
 * Sends the request to all selected members, one after the other, and prints each result. Returns
 * CTL_FAILED if it failed for any of them.
 */
MUST_CHECK int each_send(
    struct ctl *ctl, const struct selection *selection, const struct each_call *call);

#endif
