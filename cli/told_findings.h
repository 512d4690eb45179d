/*
 * cli/told_findings.h - the findings that GET /cluster tells. Pure.
 */
#ifndef PGBATON_CLI_TOLD_FINDINGS_H
#define PGBATON_CLI_TOLD_FINDINGS_H

#include "base/text.h"
#include "conf/tree.h"
#include "findings/finding.h"

/* Fills `found` with the findings of a member of `cluster`, or with those of the cluster as a whole
 * if `member` is NULL. */
void told_read(const struct node *cluster, const struct node *member, struct findings *found);

/* The item of the list `findings` after `item`, or the first one after NULL, that is about the
 * member with this name; "" is the cluster as a whole. NULL: there is none. */
const struct node *told_next(const struct node *cluster, const char *name, const struct node *item);

/* True if a finding with this code makes the verdict wrong when the primary has it. Even short
 * outputs show such a finding if it is accepted, so that no outage passes in silence. */
bool told_is_outage(const char *code);

/* Adds a line for each finding of this member that is no note, or is an accepted outage. Without
 * such findings its `problem` is the line. */
void told_add_lines(const struct node *cluster, const struct node *member, struct text *out);

/* Adds " [code, code]" for the findings that make the `problem` of the cluster, or nothing. */
void told_add_codes(const struct node *cluster, struct text *out);

/* Adds a line with the codes of the notes that nobody has accepted, except for those of
 * told_add_unlike(); or nothing. */
void told_add_notes(const struct node *cluster, struct text *out);

/* Adds a line for each note that says what a change of the primary would alter or undo, unless it
 * is accepted. */
void told_add_unlike(const struct node *cluster, struct text *out);

/* True if the member has this finding. */
bool told_has(const struct node *cluster, const struct node *member, enum finding_code code);
/* Gets that finding. False if the member lacks it, or accept_findings names it. */
bool told_unaccepted(
    const struct node *cluster, const struct node *member, enum finding_code code,
    struct finding *one);
/* True if any member has it. */
bool told_anywhere(const struct node *cluster, enum finding_code code);

/* Gets the finding about the operation that holds the pause. False if there is none. */
bool told_operation(const struct node *cluster, struct finding *one);
/* Adds a line with that finding, or nothing. */
void told_add_operation(const struct node *cluster, const char *before, struct text *out);

#endif
