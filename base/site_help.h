/*
 * base/site_help.h - what helps if a cluster would not outlast the loss of a site. The forecast and
 * `check` give the same advice.
 */
#ifndef PGBATON_BASE_SITE_HELP_H
#define PGBATON_BASE_SITE_HELP_H

#include "base/name.h"

#define SITE_HELP_VOTES                                                                         \
    "spread the votes over three sites, so that each has less than half of them (a witness is " \
    "enough for a vote)"
#define SITE_HELP_COMMITS                                        \
    "let commits wait for a replica in another site: `" CTL_NAME \
    " edit-config -s synchronous_cross_site=prefer_remote`"

#endif
