/*
 * ha/events/story.h - events in words. `why`, `list`, `check` and the status page all show these
 * sentences. Pure.
 */
#ifndef PGBATON_HA_EVENTS_STORY_H
#define PGBATON_HA_EVENTS_STORY_H

#include "base/text.h"
#include "ha/events/event.h"

#define STORY_TEXT_SIZE 640

/* The best cause that is known: that of the old primary, or else what the others have seen. */
enum event_cause story_cause(const struct event_change *change);
const char *story_cause_word(enum event_cause cause);
bool story_is_planned(const struct event_change *change);

/* When writes stopped, and for how long. */
uint64_t story_since_wall_ms(const struct event_change *change);
uint64_t story_duration_ms(const struct event_change *change);

/* When the new primary took over. For a change that is still open, when writes stopped. */
uint64_t story_wall_ms(const struct event_change *change);

/* True if nobody has seen the beginning or the end, so that it may have lasted longer ... */
bool story_is_minimum(const struct event_change *change);
/* ... but no longer than this; 0: there is no such bound. */
uint64_t story_most_ms(const struct event_change *change);

/* Whether the cluster was a standby cluster before a change, and after it. */
struct story_kinds {
    bool was_standby;
    bool is_standby;
};

/* The change does not record it, so it is looked up in the grants that the cluster still has. */
struct story_kinds story_find_kinds(
    const struct event_change *change, const struct cluster *cluster);

/* In the place of story_add_writes(), if either of the kinds is a standby cluster. */
void story_add_standby_writes(
    const struct event_change *change, struct story_kinds kinds, struct text *out);

/* Each of these adds one line without its end. A change that is still open has the id 0. */
void story_add_title(const struct event_change *change, struct story_kinds kinds, struct text *out);
void story_add_cause(const struct event_change *change, struct text *out); /* "its daemon ..." */
void story_add_writes(const struct event_change *change, struct text *out);
void story_add_note(const struct event_note *note, struct text *out);

/* Why a candidate was chosen or passed over, and where its WAL ended. */
void story_add_candidate(
    const struct event_change *change, const struct event_candidate *candidate, struct text *out);

/* What was lost, or why nothing was. `change` is NULL for a loss that no change explains. */
void story_add_loss(const struct event_change *change, struct event_loss loss, struct text *out);

/* Adds a sentence to that line if the change has emptied the unlogged tables, or may have. Nobody
 * has looked whether there are any. */
void story_add_unlogged(const struct event_change *change, struct text *out);

/* True if the old primary had long work, and its sessions have not outlived the change. */
bool story_has_ended_work(const struct event_change *change);

/* What to do about the indexes that this work was building; nothing if there were none. */
void story_add_invalid_indexes(const struct event_change *change, struct text *out);

/* "2026-08-01 03:00:30 UTC" */
void story_add_time(uint64_t wall_ms, struct text *out);

#endif
