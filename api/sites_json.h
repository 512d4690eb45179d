/*
 * api/sites_json.h - the forecast for each site as JSON.
 */
#ifndef PGBATON_API_SITES_JSON_H
#define PGBATON_API_SITES_JSON_H

#include <jansson.h>

#include "api/show.h"

/* Adds `votes` and `sites` to the forecast. Adds nothing unless the members differ in their site.
 */
void sites_put_forecasts(json_t *forecast, const struct show *show);

#endif
