/*
 * api/findings_json.h - the findings of the cluster and of all members, as one list.
 */
#ifndef PGBATON_API_FINDINGS_JSON_H
#define PGBATON_API_FINDINGS_JSON_H

#include <jansson.h>

#include "api/show.h"
#include "ha/report/view.h"

/* Puts `findings`, the worst first, and `findings_left_out` into `root`. The details are only for
 * callers who may change the cluster. */
void findings_put_json(json_t *root, const struct ha_view *view, bool with_details);

/* Puts the list `outlook`, unless it is empty. It also has the `losses` that `root` has. */
void findings_put_outlook(json_t *root, const struct show *show, bool is_paused);

#endif
