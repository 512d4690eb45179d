/*
 * base/site_help.h - what helps if a cluster would not outlast the loss of a site. The forecast and
 * `check` give the same advice.
 */
#ifndef PGBATON_BASE_SITE_HELP_H
#define PGBATON_BASE_SITE_HELP_H

#include "base/name.h"

#define SITE_HELP_VOTES                                                                     \
    "spread the voters over three sites, so that each site has fewer than half of them (a " \
    "witness counts as a voter)"
#define SITE_HELP_COMMITS                                         \
    "make commits wait for a replica in another site: `" CTL_NAME \
    " edit-config -s synchronous_cross_site=prefer_remote`"

#endif
