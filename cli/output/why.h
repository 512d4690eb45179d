/*
 * cli/output/why.h - the events of GET /events, for people. Pure.
 *
 * The daemon makes all sentences. `events` is the list, newest first.
 */
#ifndef PGBATON_CLI_WHY_H
#define PGBATON_CLI_WHY_H

#include <stdint.h>

#include "base/text.h"
#include "conf/tree.h"

/* The change to this epoch, or the one that the epoch was a step of. For the epoch 0 it is the
 * newest change, suspension or time without a primary. NULL: there is none. */
const struct node *why_find(const struct node *events, uint64_t epoch);

/* Adds this event with all its lines, and then what has happened between it and the next change. */
void why_add_story(const struct node *events, const struct node *event, struct text *out);

/* Adds one line for each event, oldest first. */
void why_add_all(const struct node *events, struct text *out);

/* Adds the last times without a primary after which the same node went on. They begin no timeline,
 * so the table of the history has no row for them. */
void why_add_interruptions(const struct node *events, struct text *out);

#endif
