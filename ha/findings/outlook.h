/*
 * ha/findings/outlook.h - what needs a person although it leaves the verdict alone, such as a
 * pause. Pure.
 *
 * `check` collects the same codes itself, because the daemons may be older.
 */
#ifndef PGBATON_HA_FINDINGS_OUTLOOK_H
#define PGBATON_HA_FINDINGS_OUTLOOK_H

#include "findings/finding.h"

struct ha_view;

struct outlook {
    const struct ha_view *view;
    const char *scope;
    bool is_paused;
    /* Gets each finding when it is judged. `member` is "" for the cluster. */
    void (*take)(void *owner, const char *member, const struct finding *one);
    void *owner;
};

/* Hands over all that the view tells. */
void outlook_collect(const struct outlook *outlook);

/* Hands over a loss of commits. Only the events know of these. */
void outlook_collect_loss(
    const struct outlook *outlook, const char *member, const char *text, bool is_certain);

#endif
