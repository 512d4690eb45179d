/*
 * cli/output/outlook.h - the forecast and the losses of GET /cluster, as lines for people. Pure.
 *
 * If the answer has neither, nothing is added.
 */
#ifndef PGBATON_CLI_OUTLOOK_H
#define PGBATON_CLI_OUTLOOK_H

#include "base/name.h"
#include "base/text.h"
#include "conf/tree.h"

/* What helps against a loss that nobody has acknowledged. */
#define OUTLOOK_LOSS_HELP "see `" CTL_NAME " lost`, and then run `" CTL_NAME " lost --acknowledge`"

/* What helps against a replica that is behind in replay. */
#define OUTLOOK_REPLAY_HELP \
    "look for a paused or delayed replay, long queries, or a slow disk on the replica"

/* True if the forecast is that of a healthy cluster: a node takes over at once and keeps the
 * slots, or there are too few members for any failover. */
bool outlook_is_usual(const struct node *cluster);

/* Adds the lines below the table of members. */
void outlook_add_footer(const struct node *cluster, bool with_forecast, struct text *out);

/* Adds a line for each of these losses. Each begins with `indent`. `losses` may be NULL. */
void outlook_add_losses(const struct node *losses, const char *indent, struct text *out);

/* Adds a line that says what a failover to this member would lose, if that is known. */
void outlook_add_failover(const struct node *cluster, const char *name, struct text *out);

/* Adds lines that say from when to when a restore works, if `backup` of GET /cluster tells. */
void outlook_add_windows(const struct node *backup, const char *indent, struct text *out);

#endif
