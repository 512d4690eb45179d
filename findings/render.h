/*
 * findings/render.h - the two summaries of a member's findings in GET /state. Pure.
 */
#ifndef PGBATON_FINDINGS_RENDER_H
#define PGBATON_FINDINGS_RENDER_H

#include "findings/finding.h"

struct finding_texts {
    char settings[512]; /* A setting that is not in effect. */
    char trouble[512];  /* Anything else that people have to mend. */
};

/* Each text gets as many whole sentences as fit. Notes and details are in none. */
void findings_to_texts(const struct findings *list, struct finding_texts *texts);

#endif
