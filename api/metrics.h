/*
 * api/metrics.h - GET /metrics: the text format of Prometheus.
 *
 * Pure. Metrics that Patroni has keep their names, because dashboards use them. The names of our
 * own metrics begin with the name of the product.
 */
#ifndef PGBATON_API_METRICS_H
#define PGBATON_API_METRICS_H

#include "api/show.h"
#include "base/text.h"

#define METRICS_SIZE 1048576u /* Enough even with the longest names, and full lists. */

void metrics_print(const struct show *show, struct text *out);

#endif
